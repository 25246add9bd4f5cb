import { describe, expect, test } from "vitest";
import type { NodeNetwork } from "../../../cluster/runtime.ts";
import { LocalNetwork } from "../../../cluster/transport/local.ts";
import { Random } from "../../../workloads/random.ts";

/** An event loop that the test advances manually. */
class ManualEventLoop {
  readonly microtasks: (() => void)[] = [];
  readonly tickCallbacks: (() => void)[] = [];

  microtask(callback: () => void): void {
    this.microtasks.push(callback);
  }

  nextTurn(callback: () => void): void {
    this.tickCallbacks.push(callback);
  }

  /** Runs one delivery round if one is scheduled, and returns whether it did. */
  runRound(): boolean {
    const round = this.microtasks.shift() ?? this.tickCallbacks.shift();
    round?.();
    return round !== undefined;
  }

  runAll(): void {
    while (this.runRound());
  }
}

const bytes = (...list: number[]): Uint8Array => Uint8Array.from(list);

function createPair() {
  const eventLoop = new ManualEventLoop();
  const network = new LocalNetwork(eventLoop);
  const a = network.networkOf("a");
  const b = network.networkOf("b");
  return { eventLoop, network, a, b };
}

/** Records the datagrams that arrive, as "sender:first byte". */
function listen(port: NodeNetwork): string[] {
  const received: string[] = [];
  port.onDatagram((from, datagram) => received.push(`${from}:${datagram[0]}`));
  return received;
}

describe("the in-process network", () => {
  test("delivers the same bytes, in send order, after the send call returns", () => {
    const { eventLoop, a, b } = createPair();
    const received = listen(b);
    let last: Uint8Array | undefined;
    const datagram = bytes(3);
    a.send("b", bytes(1));
    b.send("b", bytes(2));
    a.send("b", datagram);
    expect(received).toEqual([]);
    eventLoop.runAll();
    expect(received).toEqual(["a:1", "b:2", "a:3"]);
    b.onDatagram((_from, received) => {
      last = received;
    });
    a.send("b", datagram);
    eventLoop.runAll();
    expect(last).toBe(datagram);
  });

  test("delivers a datagram that is sent during a round in the next round", () => {
    const { eventLoop, a, b } = createPair();
    const received = listen(a);
    b.onDatagram((from, datagram) => b.send(from, datagram));
    a.send("b", bytes(1));
    a.send("b", bytes(2));
    expect(eventLoop.microtasks).toHaveLength(1);
    eventLoop.runRound();
    expect(received).toEqual([]);
    expect(eventLoop.microtasks).toHaveLength(1);
    eventLoop.runRound();
    expect(received).toEqual(["b:1", "b:2"]);
    expect(eventLoop.runRound()).toBe(false);
  });

  test("yields to the event loop regularly during an endless exchange", () => {
    const { eventLoop, a, b } = createPair();
    let delivered = 0;
    const createResponder = (port: NodeNetwork, to: string) => () => {
      delivered++;
      port.send(to, bytes(1));
    };
    a.onDatagram(createResponder(a, "b"));
    b.onDatagram(createResponder(b, "a"));
    for (let i = 0; i < 10; i++) a.send("b", bytes(1));
    let ticks = 0;
    let deliveredSinceTick = 0;
    let deliveredPerTickMax = 0;
    for (let i = 0; i < 10_000; i++) {
      const before = delivered;
      const isTick = eventLoop.microtasks.length === 0;
      expect(eventLoop.microtasks.length + eventLoop.tickCallbacks.length).toBe(1);
      eventLoop.runRound();
      if (isTick) {
        ticks++;
        deliveredSinceTick = 0;
      }
      deliveredSinceTick += delivered - before;
      deliveredPerTickMax = Math.max(deliveredPerTickMax, deliveredSinceTick);
    }
    expect(ticks).toBeGreaterThan(50);
    expect(deliveredPerTickMax).toBeLessThanOrEqual(1024);
  });

  test("silently drops datagrams for unknown nodes and nodes without a handler", () => {
    const { eventLoop, a, b } = createPair();
    a.send("unknown", bytes(1));
    expect(eventLoop.microtasks).toHaveLength(0);
    a.send("b", bytes(1));
    eventLoop.runAll();
    const received = listen(b);
    a.send("b", bytes(2));
    eventLoop.runAll();
    expect(received).toEqual(["a:2"]);
  });

  test("cuts off a detached node, and does not pass its datagrams to its replacement", () => {
    const { eventLoop, network, a, b } = createPair();
    const received = listen(b);
    const receivedByA = listen(a);
    a.send("b", bytes(1));
    b.send("a", bytes(2));
    network.detach("b");
    network.detach("b");
    b.send("a", bytes(3));
    const receivedByReplacement = listen(network.networkOf("b"));
    a.send("b", bytes(4));
    eventLoop.runAll();
    expect(received).toEqual([]);
    // This datagram was already in flight when its sender was detached.
    expect(receivedByA).toEqual(["b:2"]);
    expect(receivedByReplacement).toEqual(["a:4"]);
    expect(() => network.networkOf("b")).toThrow("b is already attached");
  });

  test("still delivers the other datagrams when a handler throws", () => {
    const { eventLoop, a, b } = createPair();
    const received: number[] = [];
    b.onDatagram((_from, datagram) => {
      if (datagram[0] === 1) throw new Error("broken");
      received.push(datagram[0]!);
    });
    for (const first of [1, 2, 1, 3]) a.send("b", bytes(first));
    expect(() => eventLoop.runRound()).toThrow("broken");
    expect(() => eventLoop.runRound()).toThrow("broken");
    eventLoop.runAll();
    expect(received).toEqual([2, 3]);
  });

  test.each([1, 2, 3])("delivers each datagram once, in order (seed %i)", (seed) => {
    const random = new Random(seed);
    const eventLoop = new ManualEventLoop();
    const network = new LocalNetwork(eventLoop);
    const names = ["a", "b", "c"];
    const ports = names.map((name) => network.networkOf(name));
    const sent = new Map(names.map((name) => [name, [] as string[]]));
    const received = new Map(names.map((name) => [name, [] as string[]]));
    let number = 0;
    let budget = 20_000;
    const send = (from: number): void => {
      if (budget-- <= 0) return;
      const to = names[random.nextBelow(3)]!;
      const datagram = new Uint8Array(Int32Array.of(++number).buffer);
      sent.get(to)!.push(`${names[from]}:${number}`);
      ports[from]!.send(to, datagram);
    };
    ports.forEach((port, i) => {
      port.onDatagram((from, datagram) => {
        const [value] = new Int32Array(datagram.buffer);
        received.get(names[i]!)!.push(`${from}:${value}`);
        const replies = random.nextBelow(3);
        for (let k = 0; k < replies; k++) send(i);
      });
    });
    while (budget > 0) {
      const burst = random.nextBelow(700);
      for (let i = 0; i < burst; i++) send(random.nextBelow(3));
      for (let i = random.nextBelow(4); i > 0; i--) eventLoop.runRound();
    }
    eventLoop.runAll();
    expect(received).toEqual(sent);
  });
});
