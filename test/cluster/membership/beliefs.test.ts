// Tests how each message changes a node's view of the members. The cases follow memberlist's
// state_test.go and its issue 311. The node under test is named "me".

import { describe, expect, test } from "vitest";
import { dead, knowing, started, suspect } from "./one-member.ts";

describe("an alive message", () => {
  test("about a new node adds it as up, and is gossiped", async () => {
    const me = await started();
    me.hear("x", me.alive("a", 1, Uint8Array.from([104, 105])));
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
    const me = await knowing("a", "b", "c");
    me.hear("x", me.alive("a", 11));
    expect([me.held("a"), me.events]).toEqual(["alive 11", []]);
    me.hear("x", suspect("a", 11, "b"));
    me.hear("x", me.alive("a", 11));
    expect(me.held("a")).toBe("suspect 11");
    me.hear("x", dead("a", 11, "b"));
    me.hear("x", me.alive("a", 11));
    expect(me.held("a")).toBe("dead 11");
    me.hear("x", me.alive("a", 12));
    expect(me.held("a")).toBe("alive 12");
    expect(me.kinds()).toEqual(["suspect", "dead", "alive"]);
    expect(me.changes).toEqual([
      ["a", false],
      ["a", true],
    ]);
  });

  test("with new metadata and a higher incarnation reports the metadata change", async () => {
    const me = await knowing("a");
    me.metas.length = 0;
    me.hear("x", me.alive("a", 11, Uint8Array.from([65])));
    expect(me.metas).toEqual([]);
    me.hear("x", me.alive("a", 12, Uint8Array.from([65])));
    me.hear("x", me.alive("a", 13, Uint8Array.from([65])));
    expect(me.metas).toEqual([["a", "A"]]);
    expect(me.events).toEqual([]);
  });

  test("refutes a suspicion, which then never times out", async () => {
    const me = await knowing("a", "b");
    me.hear("x", suspect("a", 11, "b"));
    me.hear("x", me.alive("a", 12));
    await me.time.pass(200);
    expect(me.held("a")).toBe("alive 12");
  });

  test("that is stale and sent by its subject is answered with the accusation", async () => {
    const me = await knowing("a", "b");
    me.hear("x", dead("a", 100, "b"));
    await me.time.pass(50_000);
    me.take();
    me.boots.set("a", 2);
    me.hear("a", me.alive("a", 1));
    const answers = me.take().filter(({ to }) => to === "a");
    expect(answers.at(-1)!.parts).toContainEqual(dead("a", 100, "b"));
    expect(me.held("a")).toBe("dead 100");
    // The same stale message from a different node gets no response.
    me.take();
    me.hear("x", me.alive("a", 1));
    expect(me.take()).toEqual([]);
  });

  test("from a restarted node with too low an incarnation gets the known state back", async () => {
    const me = await knowing("a");
    me.boots.set("a", 2);
    me.hear("a", me.alive("a", 3));
    const [answer] = me.take();
    expect(answer!.to).toBe("a");
    expect(answer!.parts[0]).toMatchObject({ node: "a", incarnation: 11, boot: 1 });
    me.hear("a", me.alive("a", 12));
    expect(me.view("a")).toMatchObject({ state: "alive", incarnation: 12, boot: 2 });
  });
});

describe("a suspect message", () => {
  test("about an unknown node is ignored", async () => {
    const me = await knowing("a");
    me.hear("x", suspect("z", 1, "a"));
    expect(me.held("z")).toBe("unknown");
  });

  test("with an old incarnation is ignored", async () => {
    const me = await knowing("a", "b");
    me.hear("x", suspect("a", 10, "b"));
    expect(me.held("a")).toBe("alive 11");
  });

  test("repeated by the same accuser is not gossiped again", async () => {
    const me = await knowing("a", "b");
    me.hear("x", suspect("a", 11, "b"));
    await me.time.pass(1600);
    expect(me.takeParts("suspect").length).toBeGreaterThan(0);
    me.hear("x", suspect("a", 11, "b"));
    await me.time.pass(300);
    const told = me.take().flatMap(({ to, parts }) => (to === "a" ? [] : parts));
    expect(told.filter(({ kind }) => kind === "suspect")).toEqual([]);
    expect(me.kinds().filter((kind) => kind === "suspect")).toHaveLength(1);
  });

  test("with a higher incarnation restarts the suspicion", async () => {
    const me = await knowing("a", "b");
    me.hear("x", suspect("a", 11, "b"));
    me.hear("x", suspect("a", 13, "b"));
    expect(me.held("a")).toBe("suspect 13");
    me.hear("x", me.alive("a", 12));
    expect(me.held("a")).toBe("suspect 13");
  });

  test("does not revive a dead node with the same incarnation", async () => {
    const me = await knowing("a", "b");
    me.hear("x", dead("a", 11, "b"));
    me.hear("x", suspect("a", 11, "b"));
    expect(me.held("a")).toBe("dead 11");
  });

  test("leads to the node being declared dead after the timeout", async () => {
    const me = await knowing("a", "b");
    // Two other members are too few for the expected confirmations, so the minimum timeout of 4
    // seconds applies.
    me.hear("x", suspect("a", 11, "b"));
    await me.time.pass(3900);
    me.take();
    await me.time.pass(200);
    // The suspect gets a final ping, and one probe timeout in which to refute.
    const asked = me.take().filter(({ to }) => to === "a");
    const accused = asked.filter(({ parts }) => {
      return parts[0]!.kind === "suspect" && parts[1]!.kind === "ping";
    });
    expect(accused.length).toBeGreaterThan(0);
    expect(me.held("a")).toBe("suspect 11");
    await me.time.pass(500);
    expect(me.held("a")).toBe("dead 11");
    expect(me.events.at(-1)).toMatchObject({ kind: "dead", node: "a", by: "me" });
  });

  test("about this node is refuted with a higher incarnation, and lowers its health", async () => {
    const me = await knowing("a");
    const own = me.view("me")!.incarnation;
    me.hear("a", suspect("me", own, "a"));
    expect(me.held("me")).toBe(`alive ${own + 1}`);
    me.hear("a", suspect("me", own + 50, "a"));
    expect(me.held("me")).toBe(`alive ${own + 51}`);
    const refuted = me.events.filter(({ kind }) => kind === "refuted");
    expect(refuted).toHaveLength(2);
    expect(refuted[1]).toMatchObject({ node: "me", incarnation: own + 51, by: "a" });
    const [answer] = me.take();
    expect(answer!.to).toBe("a");
    expect(answer!.parts[0]).toMatchObject({ node: "me", incarnation: own + 1 });
    // The health score is now 2, so the following probes are further apart.
    await me.time.pass(10_000);
    const pings = me.take().filter(({ parts }) => parts.some((it) => it.kind === "ping"));
    expect(pings.length).toBeLessThan(5);
  });

  test("about this node that is stale is answered with its current incarnation", async () => {
    const me = await knowing("a");
    me.hear("a", suspect("me", me.view("me")!.incarnation + 5, "b"));
    me.take();
    const own = me.view("me")!.incarnation;
    me.hear("b", suspect("me", own - 1, "b"));
    expect(me.held("me")).toBe(`alive ${own}`);
    const [answer] = me.take();
    expect(answer!.to).toBe("b");
    expect(answer!.parts[0]).toMatchObject({ node: "me", incarnation: own });
  });
});

describe("a dead message", () => {
  test("about an unknown node is ignored", async () => {
    const me = await knowing("a");
    me.hear("x", dead("z", 1, "a"));
    expect(me.held("z")).toBe("unknown");
  });

  test("with an old incarnation is ignored", async () => {
    const me = await knowing("a", "b");
    me.hear("x", dead("a", 1, "b"));
    expect([me.held("a"), me.events]).toEqual(["alive 11", []]);
  });

  test("overrides alive and suspect at the same incarnation", async () => {
    const me = await knowing("a", "b", "c");
    me.hear("x", dead("a", 11, "c"));
    me.hear("x", suspect("b", 11, "c"));
    me.hear("x", dead("b", 11, "c"));
    expect([me.held("a"), me.held("b")]).toEqual(["dead 11", "dead 11"]);
    await me.time.pass(60_000);
    expect(me.kinds().filter((kind) => kind === "dead").length).toBeGreaterThanOrEqual(2);
  });

  test("that is repeated causes one event, but its higher incarnation is stored", async () => {
    const me = await knowing("a", "b");
    me.hear("x", dead("a", 11, "b"));
    me.hear("x", dead("a", 11, "c"));
    me.hear("x", dead("a", 13, "c"));
    expect(me.held("a")).toBe("dead 13");
    expect(me.kinds()).toEqual(["dead"]);
    me.hear("x", me.alive("a", 13));
    expect(me.held("a")).toBe("dead 13");
  });

  test("sent by its subject means that it left, which overrides dead", async () => {
    const me = await knowing("a", "b");
    me.hear("x", dead("a", 11, "a"));
    expect(me.held("a")).toBe("left 11");
    me.hear("x", dead("a", 11, "b"));
    expect(me.held("a")).toBe("left 11");
    me.hear("x", dead("b", 11, "a"));
    me.hear("x", dead("b", 11, "b"));
    expect(me.held("b")).toBe("left 11");
    me.hear("a", me.alive("a", 12));
    expect(me.held("a")).toBe("alive 12");
  });

  test("from every other member ends this node's leave, and each is notified of it", async () => {
    const me = await knowing("a", "b");
    let hasLeft = false;
    const left = me.membership.leave().then(() => {
      hasLeft = true;
    });
    for (const node of ["a", "b"]) {
      await Promise.resolve();
      expect(hasLeft).toBe(false);
      me.take();
      me.hear(node, dead(node, 11, node));
      const told = me.take().filter(({ to }) => to === node);
      expect(told.flatMap(({ parts }) => parts)).toContainEqual(
        expect.objectContaining({ kind: "dead", node: "me", by: "me" }),
      );
    }
    await left;
  });

  test("from the last peer, during the final gossip of a leave, ends the leave once", async () => {
    // The number of transmissions before the last depends on the cluster size, so try every number.
    for (let told = 0; told < 20; told++) {
      const me = await knowing("a");
      const left = me.membership.leave();
      for (let i = 0; i < told; i++) me.hear("a", { kind: "ping", number: i });
      me.hear("a", dead("a", 11, "a"));
      await left;
    }
  });

  test("about this node is refuted, unless this node is leaving", async () => {
    const me = await knowing("a");
    const own = me.view("me")!.incarnation;
    me.hear("a", dead("me", own, "a"));
    expect(me.held("me")).toBe(`alive ${own + 1}`);
    const left = me.membership.leave();
    me.hear("a", dead("me", own + 1, "a"));
    me.hear("a", suspect("me", own + 1, "a"));
    // A metadata update does not override the leave message either.
    me.membership.updateMeta();
    expect(me.held("me")).toBe(`left ${own + 1}`);
    await me.time.pass(6000);
    await left;
    expect(me.membership.members()).toEqual([]);
    expect(me.membership.isUp("me")).toBe(false);
  });
});
