// Tests the probes of one real member. The test plays the other members. A "helper" is a member
// that is asked to probe indirectly, and a "want" message requests the state of the listed members.

import { describe, expect, test } from "vitest";
import type { NodeId } from "../../../cluster/runtime.ts";
import { MemberHarness, type SentDatagram } from "./member-harness.ts";

/**
 * How a simulated member behaves:
 *  - `acks`: responds to pings, and relays the result of indirect probes;
 *  - `silent`: never responds;
 *  - `nacks`: ignores pings, and responds to every indirect probe request with a nack;
 *  - `cut`: is reachable by all members except the node under test.
 */
type Behaviour = "acks" | "silent" | "nacks" | "cut";

/**
 * Runs the member for `forMs`. The other members respond according to their behaviour, both to
 * pings and to requests for indirect probes.
 */
async function runWithPeers(
  others: Readonly<Record<NodeId, Behaviour>>,
  forMs: number,
  onSent: (me: MemberHarness, sent: SentDatagram) => void = () => {},
): Promise<MemberHarness> {
  const me = new MemberHarness();
  await me.membership.start();
  for (const node of Object.keys(others)) me.deliver(node, me.createAlive(node, 1));
  // The event kind "plain" means that a callback leaves no promises pending.
  const { scheduler } = me.time;
  const respond = (): void => {
    for (const sent of me.takeSent()) {
      onSent(me, sent);
      for (const part of sent.parts) {
        const behaviour = others[sent.to];
        if (part.kind === "ping" && behaviour === "acks") {
          me.deliver(sent.to, { kind: "ack", number: part.number });
        }
        if (part.kind !== "pingRequest") continue;
        const isReachable = ["acks", "cut"].includes(others[part.target]!);
        const relayed = isReachable ? "ack" : "nack";
        const { number } = part;
        if (behaviour !== "acks" && behaviour !== "nacks") continue;
        const kind = behaviour === "nacks" ? "nack" : relayed;
        const delayMs = kind === "nack" ? 400 : 1;
        scheduler.schedule(delayMs * 1000, () => me.deliver(sent.to, { kind, number }), "plain");
      }
    }
    scheduler.schedule(1000, respond, "plain");
  };
  respond();
  await me.time.pass(forMs);
  return me;
}

/** Starts a member whose peers respond only when the test delivers a message. */
async function startWithSilentPeers(...others: readonly NodeId[]): Promise<MemberHarness> {
  const me = new MemberHarness();
  await me.membership.start();
  for (const node of others) me.deliver(node, me.createAlive(node, 1));
  return me;
}

function countPings(sent: readonly SentDatagram[]): number {
  return sent.filter(({ parts }) => parts.some(({ kind }) => kind === "ping")).length;
}

describe("a probe", () => {
  test("goes to every other member in each round, and an ack prevents suspicion", async () => {
    const pinged: NodeId[] = [];
    const me = await runWithPeers({ a: "acks", b: "acks", c: "acks" }, 9500, (_, { to, parts }) => {
      if (parts.some(({ kind }) => kind === "ping")) pinged.push(to);
    });
    expect(pinged.length).toBeGreaterThanOrEqual(9);
    for (let round = 0; round < 3; round++) {
      expect(pinged.slice(3 * round, 3 * round + 3).sort()).toEqual(["a", "b", "c"]);
    }
    expect(me.listEventKinds()).not.toContain("suspect");
  });

  test("without an ack is repeated indirectly, and then makes the target suspect", async () => {
    let requestTimesMs: number[] = [];
    const me = await runWithPeers(
      { a: "silent", b: "acks", c: "acks" },
      4000,
      (_, { atMs, parts }) => {
        if (parts.some(({ kind }) => kind === "pingRequest")) requestTimesMs.push(atMs);
      },
    );
    const suspectEvent = me.events.find(({ kind }) => kind === "suspect")!;
    expect(suspectEvent).toMatchObject({ node: "a", incarnation: 1, by: "me" });
    requestTimesMs = requestTimesMs.filter((atMs) => atMs < suspectEvent.atMs);
    // Both helpers are asked 500 ms after the ping, which is 500 ms before the suspicion.
    expect(requestTimesMs.map((atMs) => Math.round(suspectEvent.atMs - atMs))).toEqual([500, 500]);
    // Both helpers sent a nack, so the failed probe does not worsen this node's health score.
    expect(me.describeMember("a")).toBe("suspect 1");
  });

  test("that succeeds indirectly causes no suspicion", async () => {
    const me = await runWithPeers({ a: "cut", b: "acks" }, 20_000);
    expect(me.listEventKinds()).not.toContain("suspect");
  });

  test("is sent less and less often by a node that gets no responses at all", async () => {
    const countPingsWith = async (behaviour: Behaviour): Promise<number> => {
      let pinged = 0;
      // The run is short enough for the members to stay suspect rather than become dead.
      await runWithPeers({ a: behaviour, b: behaviour, c: behaviour }, 16_000, (_, sent) => {
        pinged += countPings([sent]);
      });
      return pinged;
    };
    expect(await countPingsWith("acks")).toBeGreaterThanOrEqual(15);
    // The gap between pings is one probe interval at first, five intervals after the helpers have
    // stayed silent, and then eight intervals.
    expect(await countPingsWith("silent")).toBeLessThanOrEqual(7);
  });

  test("worsens the health score for each missing nack, but not for a received nack", async () => {
    const countLatePings = async (helpers: Behaviour): Promise<number> => {
      let pinged = 0;
      await runWithPeers(
        { a: "silent", b: helpers, c: helpers, d: helpers },
        30_000,
        (me, sent) => {
          if (me.time.clock.nowMs() > 10_000) pinged += countPings([sent]);
        },
      );
      return pinged;
    };
    // Members that send nacks ignore pings in this test, so they become suspect too.
    expect(await countLatePings("nacks")).toBeGreaterThan(await countLatePings("silent"));
  });

  test("on behalf of another node relays the ack, or sends a nack before the timeout", async () => {
    const me = await startWithSilentPeers("a", "b");
    me.takeSent();
    me.deliver("b", { kind: "pingRequest", number: 77, target: "a" });
    const [ping] = me.takeParts("ping");
    await me.time.pass(100);
    me.deliver("a", { kind: "ack", number: ping!.number });
    const answer = me.takeSent().at(-1)!;
    expect([answer.to, answer.parts[0]]).toEqual(["b", { kind: "ack", number: 77 }]);
    me.deliver("b", { kind: "pingRequest", number: 78, target: "a" });
    await me.time.pass(399);
    expect(me.takeParts("nack")).toEqual([]);
    await me.time.pass(2);
    expect(me.takeParts("nack")).toEqual([{ kind: "nack", number: 78 }]);
  });

  test("is acknowledged, and an unknown sender is asked for its state", async () => {
    const me = await startWithSilentPeers("a");
    me.takeSent();
    me.deliver("a", { kind: "ping", number: 5 });
    expect(me.takeSent()[0]!.parts[0]).toEqual({ kind: "ack", number: 5 });
    me.deliver("z", { kind: "ping", number: 6 });
    const [{ to, parts }] = me.takeSent() as [SentDatagram];
    expect(to).toBe("z");
    expect(parts.slice(0, 2)).toEqual([
      { kind: "ack", number: 6 },
      { kind: "want", nodes: ["z"] },
    ]);
    // A new process with a known name is asked for its state too.
    me.boots.set("a", 9);
    me.deliver("a", { kind: "ping", number: 7 });
    expect(me.takeParts("want")).toEqual([{ kind: "want", nodes: ["a"] }]);
    // A request for many members is answered in several datagrams, each within the size limit.
    for (let i = 0; i < 40; i++) me.deliver("x", me.createAlive(`n${i}`, 1, new Uint8Array(100)));
    me.takeSent();
    me.deliver("a", { kind: "want", nodes: Array.from({ length: 40 }, (_, i) => `n${i}`) });
    expect(me.takeSent().length).toBeGreaterThan(3);
    me.deliver("a", { kind: "want", nodes: ["me", "nobody"] });
    expect(me.takeParts("alive")[0]).toMatchObject({ node: "me", incarnation: 1 });
  });

  test("from a suspected node is answered with the suspect message (buddy system)", async () => {
    const me = await startWithSilentPeers("a", "b");
    me.deliver("b", { kind: "suspect", node: "a", incarnation: 1, by: "b" });
    me.takeSent();
    me.deliver("a", { kind: "ping", number: 5 });
    expect(me.takeSent()[0]!.parts).toContainEqual({
      kind: "suspect",
      node: "a",
      incarnation: 1,
      by: "b",
    });
  });
});
