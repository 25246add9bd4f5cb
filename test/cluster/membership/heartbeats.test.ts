// Tests the phi accrual detector: heartbeats spread by gossip, but each node decides locally which
// members are down. A view of a member is written as its state and incarnation, such as "dead 1". A
// "want" message requests the state of the listed members.

import { describe, expect, test } from "vitest";
import type { Part } from "../../../cluster/membership/member-messages.ts";
import { createDead, MemberHarness } from "./member-harness.ts";

async function startPhiMember(options: ConstructorParameters<typeof MemberHarness>[0] = {}) {
  const me = new MemberHarness({ detector: "phi", ...options });
  await me.membership.start();
  for (const node of ["a", "b"]) me.deliver("x", me.createAlive(node, 1));
  return me;
}

function createHeartbeat(
  node: string,
  heartbeat: number,
  incarnation = 1,
  wantsAnswer = false,
): Part {
  return { kind: "beats", wantsAnswer, beats: [{ node, incarnation, heartbeat }] };
}

/**
 * Delivers one heartbeat per second for each of the nodes a and b, for the given number of seconds.
 */
async function deliverHeartbeats(me: MemberHarness, seconds: number, from = 1): Promise<void> {
  for (let i = from; i < from + seconds; i++) {
    me.deliver("b", createHeartbeat("a", i));
    me.deliver("b", createHeartbeat("b", i));
    await me.time.pass(1000);
  }
}

describe("with the phi accrual detector", () => {
  test("a node silent for 18.42 mean intervals is dead locally, without gossip", async () => {
    const me = await startPhiMember();
    await deliverHeartbeats(me, 60);
    const lastMs = me.time.clock.nowMs() - 1000;
    me.takeSent();
    for (let i = 61; i < 90; i++) {
      me.deliver("b", createHeartbeat("b", i));
      await me.time.pass(1000);
    }
    const deadEvent = me.events.find(({ kind }) => kind === "dead")!;
    expect(deadEvent).toMatchObject({ node: "a", by: "me", incarnation: 1 });
    expect(deadEvent.atMs - lastMs).toBeGreaterThan(18_000);
    expect(deadEvent.atMs - lastMs).toBeLessThan(21_000);
    expect(me.changes.at(-1)).toEqual(["a", false]);
    expect([me.describeMember("a"), me.describeMember("b")]).toEqual(["dead 1", "alive 1"]);
    const sentKinds = me.takeSent().flatMap(({ parts }) => parts.map(({ kind }) => kind));
    expect(sentKinds).not.toContain("suspect");
    expect(sentKinds).not.toContain("dead");
    // A single new heartbeat, relayed by any node, revives the member.
    me.deliver("b", createHeartbeat("a", 61));
    expect([me.describeMember("a"), me.membership.isUp("a")]).toEqual(["alive 1", true]);
  });

  test("an old heartbeat, or one from an earlier incarnation, is ignored", async () => {
    const me = await startPhiMember();
    await deliverHeartbeats(me, 40);
    for (let i = 0; i < 30; i++) {
      me.deliver(
        "b",
        createHeartbeat("a", 40),
        createHeartbeat("a", 99, 0),
        createHeartbeat("b", 41 + i),
      );
      await me.time.pass(1000);
    }
    expect(me.describeMember("a")).toBe("dead 1");
  });

  test("the receiver returns newer heartbeats, and requests unknown members' state", async () => {
    const me = await startPhiMember();
    await deliverHeartbeats(me, 3);
    me.takeSent();
    me.deliver(
      "b",
      createHeartbeat("a", 1, 1, true),
      createHeartbeat("z", 1),
      createHeartbeat("b", 9, 4),
    );
    const sent = me.takeSent();
    const [beats] = sent.flatMap(({ parts }) => parts).filter((part) => part.kind === "beats");
    expect(beats).toEqual(createHeartbeat("a", 3));
    const wantParts = sent.flatMap(({ parts }) => parts).filter((part) => part.kind === "want");
    expect(wantParts.flatMap((part) => (part.kind === "want" ? part.nodes : []))).toEqual([
      "z",
      "b",
    ]);
    me.deliver("b", createHeartbeat("a", 1));
    expect(me.takeSent()).toEqual([]);
  });

  test("a node increments and sends its own heartbeat in every round", async () => {
    const me = await startPhiMember();
    await me.time.pass(5500);
    const beats = me.takeParts("beats").flatMap((part) => part.beats);
    const ownHeartbeats = beats
      .filter(({ node }) => node === "me")
      .map(({ heartbeat }) => heartbeat);
    expect(ownHeartbeats).toEqual([1, 2, 3, 4, 5, 6].slice(0, ownHeartbeats.length));
    expect(ownHeartbeats.length).toBeGreaterThanOrEqual(5);
  });

  test("no member is declared dead for five intervals after a local stall", async () => {
    const me = await startPhiMember();
    await deliverHeartbeats(me, 30);
    // Stall this node for 30 seconds, during which not even its timers fire.
    let stalledUntilMs = 0;
    const { timers } = me.time;
    const after = timers.after;
    (timers as { after: typeof after }).after = (delayMs, callback) => {
      return after(Math.max(delayMs, stalledUntilMs - me.time.clock.nowMs()), callback);
    };
    stalledUntilMs = me.time.clock.nowMs() + 30_000;
    await me.time.pass(30_900);
    await deliverHeartbeats(me, 10, 31);
    expect(me.listEventKinds()).not.toContain("dead");
    expect(me.listEventKinds().filter((kind) => kind === "stalled").length).toBe(1);
    // The probe counts liveness checks that were skipped because this node had just stalled.
    expect(me.probes.marks()["membership reached no verdict after a stall"]).toBeGreaterThan(0);
  });

  test("a node silent for reapMs is declared dead to all members, and later removed", async () => {
    const me = await startPhiMember({ profile: { reapMs: 60_000 } });
    const runRounds = async (seconds: number, from: number): Promise<void> => {
      for (let i = from; i < from + seconds; i++) {
        me.deliver("b", createHeartbeat("b", i));
        await me.time.pass(1000);
      }
    };
    await runRounds(90, 1);
    expect(me.describeMember("a")).toBe("dead 1");
    expect(me.takeParts("dead")).toEqual([]);
    await runRounds(30, 91);
    const deadMessages = me.takeParts("dead");
    expect(deadMessages[0]).toEqual(createDead("a", 1, "me"));
    // Another member's list does not revive the node.
    me.deliver("b", me.createState("a", "alive", 1));
    expect(me.describeMember("a")).toBe("dead 1");
    await runRounds(60, 121);
    expect([me.describeMember("a"), me.describeMember("b")]).toEqual(["unknown", "alive 1"]);
  });

  test("a member that has left is neither declared dead nor revived by a heartbeat", async () => {
    const me = await startPhiMember();
    me.deliver("x", createDead("a", 1, "a"));
    await me.time.pass(60_000);
    expect(me.describeMember("a")).toBe("left 1");
    expect(me.describeMember("b")).toBe("dead 1");
    me.deliver("b", createHeartbeat("a", 50));
    expect(me.describeMember("a")).toBe("left 1");
  });
});
