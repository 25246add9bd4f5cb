// Tests the probes of one real member. The test plays the other members.

import { describe, expect, test } from "vitest";
import type { NodeId } from "../../../cluster/runtime.ts";
import { OneMember, type Sent } from "./one-member.ts";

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
async function run(
  others: Readonly<Record<NodeId, Behaviour>>,
  forMs: number,
  onSent: (me: OneMember, sent: Sent) => void = () => {},
): Promise<OneMember> {
  const me = new OneMember();
  await me.membership.start();
  for (const node of Object.keys(others)) me.hear(node, me.alive(node, 1));
  const { scheduler } = me.time;
  const answer = (): void => {
    for (const sent of me.take()) {
      onSent(me, sent);
      for (const part of sent.parts) {
        const behaviour = others[sent.to];
        if (part.kind === "ping" && behaviour === "acks") {
          me.hear(sent.to, { kind: "ack", number: part.number });
        }
        if (part.kind !== "pingRequest") continue;
        const isThere = ["acks", "cut"].includes(others[part.target]!);
        const reaches = isThere ? "ack" : "nack";
        const { number } = part;
        if (behaviour !== "acks" && behaviour !== "nacks") continue;
        const kind = behaviour === "nacks" ? "nack" : reaches;
        const delayMs = kind === "nack" ? 400 : 1;
        scheduler.schedule(delayMs * 1000, () => me.hear(sent.to, { kind, number }), "plain");
      }
    }
    scheduler.schedule(1000, answer, "plain");
  };
  answer();
  await me.time.pass(forMs);
  return me;
}

/** Starts a member whose peers respond only when the test delivers a message. */
async function alone(...others: readonly NodeId[]): Promise<OneMember> {
  const me = new OneMember();
  await me.membership.start();
  for (const node of others) me.hear(node, me.alive(node, 1));
  return me;
}

function pings(sent: readonly Sent[]): number {
  return sent.filter(({ parts }) => parts.some(({ kind }) => kind === "ping")).length;
}

describe("a probe", () => {
  test("goes to every other member in each round, and an ack prevents suspicion", async () => {
    const asked: NodeId[] = [];
    const me = await run({ a: "acks", b: "acks", c: "acks" }, 9500, (_, { to, parts }) => {
      if (parts.some(({ kind }) => kind === "ping")) asked.push(to);
    });
    expect(asked.length).toBeGreaterThanOrEqual(9);
    for (let round = 0; round < 3; round++) {
      expect(asked.slice(3 * round, 3 * round + 3).sort()).toEqual(["a", "b", "c"]);
    }
    expect(me.kinds()).not.toContain("suspect");
  });

  test("without an ack is repeated indirectly, and then makes the target suspect", async () => {
    let askedAtMs: number[] = [];
    const me = await run({ a: "silent", b: "acks", c: "acks" }, 4000, (_, { atMs, parts }) => {
      if (parts.some(({ kind }) => kind === "pingRequest")) askedAtMs.push(atMs);
    });
    const found = me.events.find(({ kind }) => kind === "suspect")!;
    expect(found).toMatchObject({ node: "a", incarnation: 1, by: "me" });
    askedAtMs = askedAtMs.filter((atMs) => atMs < found.atMs);
    // Both helpers are asked 500 ms after the ping, which is 500 ms before the suspicion.
    expect(askedAtMs.map((atMs) => Math.round(found.atMs - atMs))).toEqual([500, 500]);
    // Both helpers sent a nack, so the failed probe does not worsen this node's health score.
    expect(me.held("a")).toBe("suspect 1");
  });

  test("that succeeds indirectly causes no suspicion", async () => {
    const me = await run({ a: "cut", b: "acks" }, 20_000);
    expect(me.kinds()).not.toContain("suspect");
  });

  test("is sent less and less often by a node that gets no responses at all", async () => {
    const pingsOf = async (behaviour: Behaviour): Promise<number> => {
      let asked = 0;
      // The run is short enough for the members to stay suspect rather than become dead.
      await run({ a: behaviour, b: behaviour, c: behaviour }, 16_000, (_, sent) => {
        asked += pings([sent]);
      });
      return asked;
    };
    expect(await pingsOf("acks")).toBeGreaterThanOrEqual(15);
    // The gaps are one interval, then five after the helpers stayed silent, then eight.
    expect(await pingsOf("silent")).toBeLessThanOrEqual(7);
  });

  test("worsens the health score for each missing nack, but not for a received nack", async () => {
    const healthOf = async (helpers: Behaviour): Promise<number> => {
      let asked = 0;
      await run({ a: "silent", b: helpers, c: helpers, d: helpers }, 30_000, (me, sent) => {
        if (me.time.clock.nowMs() > 10_000) asked += pings([sent]);
      });
      return asked;
    };
    // Members that send nacks ignore pings in this test, so they become suspect too.
    expect(await healthOf("nacks")).toBeGreaterThan(await healthOf("silent"));
  });

  test("on behalf of another node relays the ack, or sends a nack before it ends", async () => {
    const me = await alone("a", "b");
    me.take();
    me.hear("b", { kind: "pingRequest", number: 77, target: "a" });
    const [ping] = me.takeParts("ping");
    await me.time.pass(100);
    me.hear("a", { kind: "ack", number: ping!.number });
    const answer = me.take().at(-1)!;
    expect([answer.to, answer.parts[0]]).toEqual(["b", { kind: "ack", number: 77 }]);
    me.hear("b", { kind: "pingRequest", number: 78, target: "a" });
    await me.time.pass(399);
    expect(me.takeParts("nack")).toEqual([]);
    await me.time.pass(2);
    expect(me.takeParts("nack")).toEqual([{ kind: "nack", number: 78 }]);
  });

  test("is acknowledged, and an unknown sender is asked for its state", async () => {
    const me = await alone("a");
    me.take();
    me.hear("a", { kind: "ping", number: 5 });
    expect(me.take()[0]!.parts[0]).toEqual({ kind: "ack", number: 5 });
    me.hear("z", { kind: "ping", number: 6 });
    const [{ to, parts }] = me.take() as [Sent];
    expect(to).toBe("z");
    expect(parts.slice(0, 2)).toEqual([
      { kind: "ack", number: 6 },
      { kind: "want", nodes: ["z"] },
    ]);
    // A new process with a known name is asked for its state too.
    me.boots.set("a", 9);
    me.hear("a", { kind: "ping", number: 7 });
    expect(me.takeParts("want")).toEqual([{ kind: "want", nodes: ["a"] }]);
    // A request for many members is answered in several datagrams, each within the size limit.
    for (let i = 0; i < 40; i++) me.hear("x", me.alive(`n${i}`, 1, new Uint8Array(100)));
    me.take();
    me.hear("a", { kind: "want", nodes: Array.from({ length: 40 }, (_, i) => `n${i}`) });
    expect(me.take().length).toBeGreaterThan(3);
    me.hear("a", { kind: "want", nodes: ["me", "nobody"] });
    expect(me.takeParts("alive")[0]).toMatchObject({ node: "me", incarnation: 1 });
  });

  test("from a suspect is answered with the accusation (buddy system)", async () => {
    const me = await alone("a", "b");
    me.hear("b", { kind: "suspect", node: "a", incarnation: 1, by: "b" });
    me.take();
    me.hear("a", { kind: "ping", number: 5 });
    expect(me.take()[0]!.parts).toContainEqual({
      kind: "suspect",
      node: "a",
      incarnation: 1,
      by: "b",
    });
  });
});
