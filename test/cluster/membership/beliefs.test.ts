// Tests how each message changes a node's view of the members. The cases follow memberlist's
// state_test.go and its issue 311. The node under test is named "me". A view is written as a state
// and an incarnation, such as "alive 11". A boot id (`boots`) identifies one process of a node.

import { describe, expect, test } from "vitest";
import { createDead, createSuspect, startMember, startMemberWithPeers } from "./member-harness.ts";

describe("an alive message", () => {
  test("about a new node adds it as up, and is gossiped", async () => {
    const me = await startMember();
    me.deliver("x", me.createAlive("a", 1, Uint8Array.from([104, 105])));
    expect(me.events).toEqual([
      expect.objectContaining({ kind: "joined", node: "me", by: "me" }),
      { kind: "alive", atMs: 0, node: "a", incarnation: 1, by: "a" },
    ]);
    expect(me.metas).toEqual([["a", "hi"]]);
    expect([me.membership.isUp("a"), me.membership.isUp("b")]).toEqual([true, false]);
    await me.time.pass(1000);
    expect(me.takeParts("alive")[0]).toMatchObject({ node: "a", incarnation: 1 });
  });

  test("that is replayed changes nothing, whether the node is alive, suspect or dead", async () => {
    const me = await startMemberWithPeers("a", "b", "c");
    me.deliver("x", me.createAlive("a", 11));
    expect([me.describeMember("a"), me.events]).toEqual(["alive 11", []]);
    me.deliver("x", createSuspect("a", 11, "b"));
    me.deliver("x", me.createAlive("a", 11));
    expect(me.describeMember("a")).toBe("suspect 11");
    me.deliver("x", createDead("a", 11, "b"));
    me.deliver("x", me.createAlive("a", 11));
    expect(me.describeMember("a")).toBe("dead 11");
    me.deliver("x", me.createAlive("a", 12));
    expect(me.describeMember("a")).toBe("alive 12");
    expect(me.listEventKinds()).toEqual(["suspect", "dead", "alive"]);
    expect(me.changes).toEqual([
      ["a", false],
      ["a", true],
    ]);
  });

  test("with new metadata and a higher incarnation reports the metadata change", async () => {
    const me = await startMemberWithPeers("a");
    me.metas.length = 0;
    me.deliver("x", me.createAlive("a", 11, Uint8Array.from([65])));
    expect(me.metas).toEqual([]);
    me.deliver("x", me.createAlive("a", 12, Uint8Array.from([65])));
    me.deliver("x", me.createAlive("a", 13, Uint8Array.from([65])));
    expect(me.metas).toEqual([["a", "A"]]);
    expect(me.events).toEqual([]);
  });

  test("refutes a suspicion, which then never times out", async () => {
    const me = await startMemberWithPeers("a", "b");
    me.deliver("x", createSuspect("a", 11, "b"));
    me.deliver("x", me.createAlive("a", 12));
    await me.time.pass(200);
    expect(me.describeMember("a")).toBe("alive 12");
  });

  test("that is stale, from the node declared dead, gets the dead message back", async () => {
    const me = await startMemberWithPeers("a", "b");
    me.deliver("x", createDead("a", 100, "b"));
    await me.time.pass(50_000);
    me.takeSent();
    me.boots.set("a", 2);
    me.deliver("a", me.createAlive("a", 1));
    const responses = me.takeSent().filter(({ to }) => to === "a");
    expect(responses.at(-1)!.parts).toContainEqual(createDead("a", 100, "b"));
    expect(me.describeMember("a")).toBe("dead 100");
    // The same stale message from a different node gets no response.
    me.takeSent();
    me.deliver("x", me.createAlive("a", 1));
    expect(me.takeSent()).toEqual([]);
  });

  test("from a restarted node with too low an incarnation gets the stored entry back", async () => {
    const me = await startMemberWithPeers("a");
    me.boots.set("a", 2);
    me.deliver("a", me.createAlive("a", 3));
    const [response] = me.takeSent();
    expect(response!.to).toBe("a");
    expect(response!.parts[0]).toMatchObject({ node: "a", incarnation: 11, boot: 1 });
    me.deliver("a", me.createAlive("a", 12));
    expect(me.getView("a")).toMatchObject({ state: "alive", incarnation: 12, boot: 2 });
  });
});

describe("a suspect message", () => {
  test("about an unknown node is ignored", async () => {
    const me = await startMemberWithPeers("a");
    me.deliver("x", createSuspect("z", 1, "a"));
    expect(me.describeMember("z")).toBe("unknown");
  });

  test("with an old incarnation is ignored", async () => {
    const me = await startMemberWithPeers("a", "b");
    me.deliver("x", createSuspect("a", 10, "b"));
    expect(me.describeMember("a")).toBe("alive 11");
  });

  test("repeated by the same accuser is not gossiped again", async () => {
    const me = await startMemberWithPeers("a", "b");
    me.deliver("x", createSuspect("a", 11, "b"));
    await me.time.pass(1600);
    expect(me.takeParts("suspect").length).toBeGreaterThan(0);
    me.deliver("x", createSuspect("a", 11, "b"));
    await me.time.pass(300);
    const transmitted = me.takeSent().flatMap(({ to, parts }) => (to === "a" ? [] : parts));
    expect(transmitted.filter(({ kind }) => kind === "suspect")).toEqual([]);
    expect(me.listEventKinds().filter((kind) => kind === "suspect")).toHaveLength(1);
  });

  test("with a higher incarnation restarts the suspicion", async () => {
    const me = await startMemberWithPeers("a", "b");
    me.deliver("x", createSuspect("a", 11, "b"));
    me.deliver("x", createSuspect("a", 13, "b"));
    expect(me.describeMember("a")).toBe("suspect 13");
    me.deliver("x", me.createAlive("a", 12));
    expect(me.describeMember("a")).toBe("suspect 13");
  });

  test("does not revive a dead node with the same incarnation", async () => {
    const me = await startMemberWithPeers("a", "b");
    me.deliver("x", createDead("a", 11, "b"));
    me.deliver("x", createSuspect("a", 11, "b"));
    expect(me.describeMember("a")).toBe("dead 11");
  });

  test("leads to the node being declared dead after the timeout", async () => {
    const me = await startMemberWithPeers("a", "b");
    // Two other members are too few for the expected confirmations, so the minimum timeout of 4
    // seconds applies.
    me.deliver("x", createSuspect("a", 11, "b"));
    await me.time.pass(3900);
    me.takeSent();
    await me.time.pass(200);
    // The suspect gets a final ping, and one probe timeout in which to refute.
    const sentToSuspect = me.takeSent().filter(({ to }) => to === "a");
    const accused = sentToSuspect.filter(({ parts }) => {
      return parts[0]!.kind === "suspect" && parts[1]!.kind === "ping";
    });
    expect(accused.length).toBeGreaterThan(0);
    expect(me.describeMember("a")).toBe("suspect 11");
    await me.time.pass(500);
    expect(me.describeMember("a")).toBe("dead 11");
    expect(me.events.at(-1)).toMatchObject({ kind: "dead", node: "a", by: "me" });
  });

  test("about this node is refuted with a higher incarnation, and lowers its health", async () => {
    const me = await startMemberWithPeers("a");
    const ownIncarnation = me.getView("me")!.incarnation;
    me.deliver("a", createSuspect("me", ownIncarnation, "a"));
    expect(me.describeMember("me")).toBe(`alive ${ownIncarnation + 1}`);
    me.deliver("a", createSuspect("me", ownIncarnation + 50, "a"));
    expect(me.describeMember("me")).toBe(`alive ${ownIncarnation + 51}`);
    const refuted = me.events.filter(({ kind }) => kind === "refuted");
    expect(refuted).toHaveLength(2);
    expect(refuted[1]).toMatchObject({ node: "me", incarnation: ownIncarnation + 51, by: "a" });
    const [response] = me.takeSent();
    expect(response!.to).toBe("a");
    expect(response!.parts[0]).toMatchObject({ node: "me", incarnation: ownIncarnation + 1 });
    // The health score is now 2, so the following probes are further apart.
    await me.time.pass(10_000);
    const pings = me.takeSent().filter(({ parts }) => parts.some((part) => part.kind === "ping"));
    expect(pings.length).toBeLessThan(5);
  });

  test("about this node that is stale is answered with its current incarnation", async () => {
    const me = await startMemberWithPeers("a");
    me.deliver("a", createSuspect("me", me.getView("me")!.incarnation + 5, "b"));
    me.takeSent();
    const ownIncarnation = me.getView("me")!.incarnation;
    me.deliver("b", createSuspect("me", ownIncarnation - 1, "b"));
    expect(me.describeMember("me")).toBe(`alive ${ownIncarnation}`);
    const [response] = me.takeSent();
    expect(response!.to).toBe("b");
    expect(response!.parts[0]).toMatchObject({ node: "me", incarnation: ownIncarnation });
  });
});

describe("a dead message", () => {
  test("about an unknown node is ignored", async () => {
    const me = await startMemberWithPeers("a");
    me.deliver("x", createDead("z", 1, "a"));
    expect(me.describeMember("z")).toBe("unknown");
  });

  test("with an old incarnation is ignored", async () => {
    const me = await startMemberWithPeers("a", "b");
    me.deliver("x", createDead("a", 1, "b"));
    expect([me.describeMember("a"), me.events]).toEqual(["alive 11", []]);
  });

  test("overrides alive and suspect at the same incarnation", async () => {
    const me = await startMemberWithPeers("a", "b", "c");
    me.deliver("x", createDead("a", 11, "c"));
    me.deliver("x", createSuspect("b", 11, "c"));
    me.deliver("x", createDead("b", 11, "c"));
    expect([me.describeMember("a"), me.describeMember("b")]).toEqual(["dead 11", "dead 11"]);
    await me.time.pass(60_000);
    expect(me.listEventKinds().filter((kind) => kind === "dead").length).toBeGreaterThanOrEqual(2);
  });

  test("that is repeated causes one event, but its higher incarnation is stored", async () => {
    const me = await startMemberWithPeers("a", "b");
    me.deliver("x", createDead("a", 11, "b"));
    me.deliver("x", createDead("a", 11, "c"));
    me.deliver("x", createDead("a", 13, "c"));
    expect(me.describeMember("a")).toBe("dead 13");
    expect(me.listEventKinds()).toEqual(["dead"]);
    me.deliver("x", me.createAlive("a", 13));
    expect(me.describeMember("a")).toBe("dead 13");
  });

  test("that a node sends about itself means that it left, which overrides dead", async () => {
    const me = await startMemberWithPeers("a", "b");
    me.deliver("x", createDead("a", 11, "a"));
    expect(me.describeMember("a")).toBe("left 11");
    me.deliver("x", createDead("a", 11, "b"));
    expect(me.describeMember("a")).toBe("left 11");
    me.deliver("x", createDead("b", 11, "a"));
    me.deliver("x", createDead("b", 11, "b"));
    expect(me.describeMember("b")).toBe("left 11");
    me.deliver("a", me.createAlive("a", 12));
    expect(me.describeMember("a")).toBe("alive 12");
  });

  test("from every peer ends this node's leave, and each peer learns of the leave", async () => {
    const me = await startMemberWithPeers("a", "b");
    let hasLeft = false;
    const left = me.membership.leave().then(() => {
      hasLeft = true;
    });
    for (const node of ["a", "b"]) {
      await Promise.resolve();
      expect(hasLeft).toBe(false);
      me.takeSent();
      me.deliver(node, createDead(node, 11, node));
      const transmitted = me.takeSent().filter(({ to }) => to === node);
      expect(transmitted.flatMap(({ parts }) => parts)).toContainEqual(
        expect.objectContaining({ kind: "dead", node: "me", by: "me" }),
      );
    }
    await left;
  });

  test("from the last peer ends this node's leave, at any point of its final gossip", async () => {
    // Each ping makes this node retransmit its leave message. The retransmit limit depends on the
    // cluster size, so try every number of transmissions before the peer leaves.
    for (let transmitted = 0; transmitted < 20; transmitted++) {
      const me = await startMemberWithPeers("a");
      const left = me.membership.leave();
      for (let i = 0; i < transmitted; i++) me.deliver("a", { kind: "ping", number: i });
      me.deliver("a", createDead("a", 11, "a"));
      await left;
    }
  });

  test("about this node is refuted, unless this node is leaving", async () => {
    const me = await startMemberWithPeers("a");
    const ownIncarnation = me.getView("me")!.incarnation;
    me.deliver("a", createDead("me", ownIncarnation, "a"));
    expect(me.describeMember("me")).toBe(`alive ${ownIncarnation + 1}`);
    const left = me.membership.leave();
    me.deliver("a", createDead("me", ownIncarnation + 1, "a"));
    me.deliver("a", createSuspect("me", ownIncarnation + 1, "a"));
    // A metadata update does not override the leave message either.
    me.membership.updateMeta();
    expect(me.describeMember("me")).toBe(`left ${ownIncarnation + 1}`);
    await me.time.pass(6000);
    await left;
    expect(me.membership.members()).toEqual([]);
    expect(me.membership.isUp("me")).toBe(false);
  });
});
