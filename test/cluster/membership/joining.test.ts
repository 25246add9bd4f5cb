// Tests which nodes are admitted to the cluster. Both sides of a refusal report its reason. A boot
// id (`boot`) identifies one process of a node, and is higher for a process that started later.

import { describe, expect, test } from "vitest";
import type { RefusedEvent } from "../../../cluster/membership/events.ts";
import { hashName } from "../../../cluster/membership/incarnation-file.ts";
import {
  encodeDatagram,
  encodePart,
  type Part,
} from "../../../cluster/membership/member-messages.ts";
import {
  CLUSTER,
  createMemberDatagram,
  createSuspect,
  MemberHarness,
  NO_META,
} from "./member-harness.ts";
import { createVirtualTime } from "./virtual-time.ts";

const JOIN = { kind: "join", cluster: CLUSTER, wallMs: 0, detector: "swim" } as const;

function listRefusals(me: MemberHarness): RefusedEvent[] {
  return me.events.filter((item): item is RefusedEvent => item.kind === "refused");
}

/** Connects real members with unique names, by delivering their datagrams every millisecond. */
function connect(...members: readonly [string, MemberHarness][]): void {
  const time = members[0]![1].time;
  const deliver = (): void => {
    for (const [from, me] of members) {
      for (const { to, parts } of me.takeSent()) {
        const cluster = hashName(me.cluster);
        const { boot, incarnation } = me.getView(from)!;
        const bytes = encodeDatagram({ cluster, boot, incarnation }, parts.map(encodePart));
        for (const [name, other] of members) {
          if (name === to && other !== me) other.membership.receive(from, bytes);
        }
      }
    }
    // The event kind "plain" means that the callback leaves no promises pending.
    time.scheduler.schedule(1000, deliver, "plain");
  };
  deliver();
}

describe("a joining node", () => {
  test("sends join requests to its seeds, except itself, until one admits it", async () => {
    const me = new MemberHarness({ seeds: ["me", "s1", "s2"] });
    await me.membership.start();
    await me.time.pass(3500);
    const joinRequests = me.takeSent().filter(({ parts }) => parts[0]!.kind === "join");
    expect(joinRequests.map(({ to }) => to)).toEqual(["s1", "s2", "s1", "s2", "s1", "s2"]);
    expect(me.events).toEqual([]);
    const header = { kind: "exchange", list: "welcome" } as const;
    me.deliver(
      "s2",
      header,
      { kind: "welcome", wallMs: 3500, members: 2 },
      me.createState("a", "alive", 1),
    );
    expect(me.events[0]).toEqual({ kind: "joined", atMs: 3500, node: "me", by: "s2" });
    expect(me.describeMember("a")).toBe("alive 1");
  });

  test("repeats the request if it received fewer members than the cluster has", async () => {
    const me = new MemberHarness({ seeds: ["s"] });
    await me.membership.start();
    me.takeSent();
    const header = { kind: "exchange", list: "welcome" } as const;
    me.deliver(
      "s",
      header,
      { kind: "welcome", wallMs: 0, members: 3 },
      me.createState("s", "alive", 1),
    );
    await me.time.pass(1500);
    expect(me.takeParts("join")).toHaveLength(1);
    me.deliver(
      "s",
      header,
      { kind: "welcome", wallMs: 0, members: 3 },
      me.createState("a", "alive", 1),
    );
    await me.time.pass(15_000);
    expect(me.takeParts("join")).toEqual([]);
    // It does not send further requests when members die later.
    await me.time.pass(60_000);
    expect([me.describeMember("a"), me.takeParts("join")]).toEqual(["dead 1", []]);
  });

  test("without other seeds becomes the first member", async () => {
    const me = new MemberHarness({ seeds: ["me"] });
    await me.membership.start();
    expect(me.events).toEqual([{ kind: "joined", atMs: 0, node: "me", by: "me" }]);
    expect(me.membership.isUp("me")).toBe(true);
  });

  test("receives the complete member list, in datagrams within the size limit", async () => {
    const me = new MemberHarness();
    await me.membership.start();
    const meta = new Uint8Array(100).fill(7);
    for (let i = 0; i < 100; i++) me.deliver(`n${i}`, me.createAlive(`n${i}`, 1, meta));
    await me.time.pass(20_000);
    me.takeSent();
    me.boots.set("new", 5);
    me.deliver("new", JOIN, me.createAlive("new", 1));
    const pages = me.takeSent().filter(({ to }) => to === "new");
    expect(pages.length).toBeGreaterThan(8);
    const states = pages.flatMap(({ parts }) => parts).filter((item) => item.kind === "state");
    expect(states).toHaveLength(102);
    for (const { parts } of pages) {
      expect(parts[0]).toEqual({ kind: "exchange", list: "welcome" });
      expect(parts[1]).toMatchObject({ kind: "welcome", members: 102 });
      expect(createMemberDatagram(1, ...(parts as Part[])).length).toBeLessThanOrEqual(1400);
    }
  });
});

describe("a join is refused, and both sides report the reason", () => {
  test("if the node belongs to another cluster", async () => {
    const time = createVirtualTime();
    const inside = new MemberHarness({ time, node: "inside" });
    const outside = new MemberHarness({ time, node: "out", cluster: "there", seeds: ["inside"] });
    connect(["inside", inside], ["out", outside]);
    await inside.membership.start();
    await outside.membership.start();
    await time.pass(5000);
    expect(listRefusals(inside)).toHaveLength(1);
    expect(listRefusals(inside)[0]).toMatchObject({ node: "out", by: "inside", reason: "cluster" });
    expect(listRefusals(outside)[0]).toMatchObject({
      node: "out",
      by: "inside",
      reason: "cluster",
    });
    expect(listRefusals(outside)[0]!.message).toBe(
      'out was refused by inside: this node belongs to cluster "there", but the other node ' +
        'belongs to cluster "here"; use the same cluster name on both nodes, or remove the ' +
        "other node from the seeds",
    );
    expect([inside.describeMember("out"), outside.describeMember("inside")]).toEqual([
      "unknown",
      "unknown",
    ]);
  });

  test("if the node's clock is far ahead or behind", async () => {
    for (const aheadMs of [61_000, -61_000]) {
      const time = createVirtualTime();
      const createWallClock = (offsetMs: number) => () => 1e12 + time.clock.nowMs() + offsetMs;
      const inside = new MemberHarness({ time, node: "inside", wallMs: createWallClock(0) });
      const outside = new MemberHarness({
        time,
        node: "out",
        wallMs: createWallClock(aheadMs),
        seeds: ["inside"],
      });
      connect(["inside", inside], ["out", outside]);
      await inside.membership.start();
      await outside.membership.start();
      await time.pass(5000);
      const [refusal] = listRefusals(outside);
      expect(refusal).toMatchObject({ node: "out", by: "inside", reason: "clock" });
      const direction = aheadMs > 0 ? "behind" : "ahead of";
      expect(refusal!.message).toMatch(
        new RegExp(`6[01]\\d+ ms ${direction} this node's clock, and the limit is 60000 ms`),
      );
      expect(listRefusals(inside)[0]).toMatchObject({ node: "out", by: "inside", reason: "clock" });
      expect([inside.describeMember("out"), outside.describeMember("inside")]).toEqual([
        "unknown",
        "unknown",
      ]);
    }
  });

  test("if the welcome comes from a seed whose clock is far off", async () => {
    const me = new MemberHarness({ seeds: ["s"] });
    await me.membership.start();
    const header = { kind: "exchange", list: "welcome" } as const;
    me.deliver(
      "s",
      header,
      { kind: "welcome", wallMs: 1e9, members: 1 },
      me.createState("s", "alive", 1),
    );
    expect(me.describeMember("s")).toBe("unknown");
    expect(listRefusals(me)[0]).toMatchObject({ node: "me", by: "s", reason: "clock" });
  });

  test("if the node uses a different failure detector", async () => {
    const time = createVirtualTime();
    const inside = new MemberHarness({ time, node: "inside" });
    const outside = new MemberHarness({ time, node: "out", detector: "phi", seeds: ["inside"] });
    connect(["inside", inside], ["out", outside]);
    await inside.membership.start();
    await outside.membership.start();
    await time.pass(3000);
    expect(listRefusals(outside)[0]).toMatchObject({ node: "out", reason: "detector" });
    expect(listRefusals(inside)[0]).toMatchObject({ node: "out", reason: "detector" });
  });
});

describe("if a node name is already in use", () => {
  /**
   * A second process joins as node a. `responderBoot` is the boot id of the process that responds
   * to the ping for that name, if any.
   */
  async function joinWithDuplicateName(responderBoot: number | undefined): Promise<MemberHarness> {
    const me = new MemberHarness();
    await me.membership.start();
    me.boots.set("a", 1);
    me.deliver("a", me.createAlive("a", 5));
    await me.time.pass(3000);
    me.takeSent();
    me.membership.receive(
      "a",
      createMemberDatagram(2, JOIN, { ...me.createAlive("a", 9), boot: 2 } as Part),
    );
    expect(me.getView("a")!.boot).toBe(1);
    const [ping] = me.takeParts("ping");
    if (responderBoot === undefined) await me.time.pass(600);
    else {
      me.membership.receive(
        "a",
        createMemberDatagram(responderBoot, { kind: "ack", number: ping!.number }),
      );
    }
    return me;
  }

  test("and the known process responds, the new process is refused", async () => {
    const me = await joinWithDuplicateName(1);
    expect(me.getView("a")).toMatchObject({ incarnation: 5, boot: 1 });
    expect(listRefusals(me)).toHaveLength(1);
    expect(listRefusals(me)[0]).toMatchObject({ node: "a", by: "me", reason: "duplicate" });
    const [refused] = me.takeParts("refused");
    expect(refused).toMatchObject({ boot: 2, reason: "duplicate" });
  });

  test.each([2, undefined])(
    "by an earlier process of the node, the new one is admitted",
    async (item) => {
      const me = await joinWithDuplicateName(item);
      expect(me.getView("a")).toMatchObject({ incarnation: 9, boot: 2 });
      expect(me.takeParts("welcome").length).toBeGreaterThan(0);
      expect(listRefusals(me)).toEqual([]);
    },
  );

  test("the refused process stops, but other processes ignore the refusal", async () => {
    const me = new MemberHarness({ seeds: ["s"] });
    await me.membership.start();
    const refused = { kind: "refused", reason: "duplicate", cluster: CLUSTER, wallMs: 0 } as const;
    me.deliver("s", { ...refused, boot: 12345 });
    expect(me.membership.isUp("me")).toBe(true);
    me.deliver("s", { ...refused, boot: me.getView("me")!.boot });
    expect(me.membership.members()).toEqual([]);
    expect(listRefusals(me)[0]!.message).toMatch(
      /another process is already using this node name; use a unique name/,
    );
    me.takeSent();
    await me.time.pass(20_000);
    expect(me.takeSent()).toEqual([]);
  });

  test("and both processes were admitted, the one that started later stops", async () => {
    for (const isLater of [true, false]) {
      const me = new MemberHarness({ wallMs: () => 1e12 });
      await me.membership.start();
      const { boot } = me.getView("me")!;
      const otherBoot = isLater ? boot - 1 : boot + 1;
      for (let i = 0; i < 3; i++) {
        const incarnation = (me.getView("me")?.incarnation ?? 0) + 1;
        me.deliver("x", { kind: "alive", node: "me", incarnation, boot: otherBoot, meta: NO_META });
      }
      expect(listRefusals(me)[0]).toMatchObject({ node: "me", reason: "duplicate" });
      expect(me.membership.isUp("me")).toBe(!isLater);
    }
  });

  test("messages from an earlier process of this node are not treated as a conflict", async () => {
    const me = new MemberHarness({ wallMs: () => 1e12 });
    await me.membership.start();
    const { boot } = me.getView("me")!;
    for (const incarnation of [900, 950, 900, 950, 300]) {
      const fields = { node: "me", incarnation, boot: boot - 7, meta: NO_META };
      me.deliver("x", { kind: "alive", ...fields });
    }
    expect([me.describeMember("me"), listRefusals(me)]).toEqual(["alive 951", []]);
  });
});

describe("a member ignores", () => {
  test("an entire datagram if any part of it is malformed", async () => {
    const me = new MemberHarness();
    await me.membership.start();
    me.deliver("x", me.createAlive("a", 1));
    me.takeSent();
    const good = createMemberDatagram(1, createSuspect("a", 1, "b"));
    const broken = Uint8Array.from([...good, 99]);
    expect(() => me.membership.receive("x", broken)).toThrow(
      expect.objectContaining({ code: "CLUSTER_MESSAGE", position: good.length }),
    );
    expect([me.describeMember("a"), me.takeSent()]).toEqual(["alive 1", []]);
  });

  test("all messages before it starts and after it stops", async () => {
    const me = new MemberHarness();
    me.deliver("x", me.createAlive("a", 1));
    await me.membership.start();
    expect(me.describeMember("a")).toBe("unknown");
    me.membership.stop();
    me.deliver("x", me.createAlive("a", 1));
    await me.time.pass(10_000);
    expect([me.membership.members(), me.takeSent()]).toEqual([[], []]);
    await me.time.pass(60_000);
    expect(me.time.scheduler.pending).toBe(0);
    await me.membership.leave();
  });
});
