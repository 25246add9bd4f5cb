import { expect, test } from "vitest";
import { WanNetwork } from "../../../cluster/transport/wan.ts";

const CENTRES: Readonly<Record<string, string>> = { near: "eu", far: "us" };

/** A process in eu, 40 ms from us. The test sets the clock, and fires the timer when it likes. */
function createProcess(isClient: boolean) {
  const log: string[] = [];
  const timers = new Set<() => void>();
  let nowMs = 0;
  let receive = (_from: string, _datagram: Uint8Array): void => {};
  const wan = new WanNetwork({
    wanMs: 40,
    dc: "eu",
    isClient,
    findCentre: (peer) => CENTRES[peer],
    clock: { nowMs: () => nowMs, wallMs: () => nowMs },
    timers: {
      after: (_, callback) => {
        timers.add(callback);
        return () => void timers.delete(callback);
      },
    },
    network: {
      send: (to, [n]) => void log.push(`${n} to ${to} at ${nowMs}`),
      onDatagram: (handler) => {
        receive = handler;
      },
    },
  });
  wan.onDatagram((from, [n]) => void log.push(`${n} from ${from} at ${nowMs}`));
  const fireAt = (ms: number): void => {
    nowMs = ms;
    for (const callback of [...timers]) if (timers.delete(callback)) callback();
  };
  const arrive = (from: string, n: number) => receive(from, Uint8Array.of(n));
  return { wan, log, timers, fireAt, arrive };
}

test("a node delays only what it receives from other data centres, in order, never less", () => {
  const { wan, log, fireAt, arrive } = createProcess(false);
  for (const [n, from] of ["far", "near", "client", "far"].entries()) arrive(from, n);
  wan.send("far", Uint8Array.of(4));
  fireAt(10);
  arrive("far", 5);
  for (const ms of [39.5, 40, 50]) fireAt(ms);
  expect(log).toEqual([
    ...["1 from near at 0", "2 from client at 0", "4 to far at 0"],
    ...["0 from far at 40", "3 from far at 40", "5 from far at 50"],
  ]);
});

test("a client also delays what it sends to other data centres", () => {
  const { wan, log, fireAt } = createProcess(true);
  wan.send("far", Uint8Array.of(0));
  wan.send("near", Uint8Array.of(1));
  fireAt(40);
  expect(log).toEqual(["1 to near at 0", "0 to far at 40"]);
});

test("closing drops what is held, and leaves no timer", () => {
  const { wan, log, timers, arrive } = createProcess(false);
  arrive("far", 0);
  wan.close();
  arrive("far", 1);
  expect([log, timers.size]).toEqual([[], 0]);
});
