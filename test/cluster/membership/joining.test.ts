// Tests which nodes are admitted to the cluster. Both sides of a refusal report its reason.

import { describe, expect, test } from "vitest";
import type { RefusedEvent } from "../../../cluster/membership/events.ts";
import { hashName } from "../../../cluster/membership/incarnation-file.ts";
import {
  encodeDatagram,
  encodePart,
  type Part,
} from "../../../cluster/membership/member-messages.ts";
import { CLUSTER, datagramOf, NO_META, OneMember, suspect } from "./one-member.ts";
import { createTime } from "./virtual-time.ts";

const JOIN = { kind: "join", cluster: CLUSTER, wallMs: 0, detector: "swim" } as const;

function refusals(me: OneMember): RefusedEvent[] {
  return me.events.filter((it): it is RefusedEvent => it.kind === "refused");
}

/** Connects real members with unique names, by delivering their datagrams every millisecond. */
function connect(...members: readonly [string, OneMember][]): void {
  const time = members[0]![1].time;
  const deliver = (): void => {
    for (const [from, me] of members) {
      for (const { to, parts } of me.take()) {
        const cluster = hashName(me.cluster);
        const { boot, incarnation } = me.view(from)!;
        const bytes = encodeDatagram({ cluster, boot, incarnation }, parts.map(encodePart));
        for (const [name, other] of members) {
          if (name === to && other !== me) other.membership.receive(from, bytes);
        }
      }
    }
    time.scheduler.schedule(1000, deliver, "plain");
  };
  deliver();
}

describe("a joining node", () => {
  test("sends join requests to its seeds, except itself, until one admits it", async () => {
    const me = new OneMember({ seeds: ["me", "s1", "s2"] });
    await me.membership.start();
    await me.time.pass(3500);
    const asked = me.take().filter(({ parts }) => parts[0]!.kind === "join");
    expect(asked.map(({ to }) => to)).toEqual(["s1", "s2", "s1", "s2", "s1", "s2"]);
    expect(me.events).toEqual([]);
    const head = { kind: "exchange", list: "welcome" } as const;
    me.hear("s2", head, { kind: "welcome", wallMs: 3500, members: 2 }, me.state("a", "alive", 1));
    expect(me.events[0]).toEqual({ kind: "joined", atMs: 3500, node: "me", by: "s2" });
    expect(me.held("a")).toBe("alive 1");
  });

  test("repeats the request if it received fewer members than the cluster has", async () => {
    const me = new OneMember({ seeds: ["s"] });
    await me.membership.start();
    me.take();
    const head = { kind: "exchange", list: "welcome" } as const;
    me.hear("s", head, { kind: "welcome", wallMs: 0, members: 3 }, me.state("s", "alive", 1));
    await me.time.pass(1500);
    expect(me.takeParts("join")).toHaveLength(1);
    me.hear("s", head, { kind: "welcome", wallMs: 0, members: 3 }, me.state("a", "alive", 1));
    await me.time.pass(15_000);
    expect(me.takeParts("join")).toEqual([]);
    // It does not send further requests when members die later.
    await me.time.pass(60_000);
    expect([me.held("a"), me.takeParts("join")]).toEqual(["dead 1", []]);
  });

  test("without other seeds becomes the first member", async () => {
    const me = new OneMember({ seeds: ["me"] });
    await me.membership.start();
    expect(me.events).toEqual([{ kind: "joined", atMs: 0, node: "me", by: "me" }]);
    expect(me.membership.isUp("me")).toBe(true);
  });

  test("receives the complete member list, in datagrams within the size limit", async () => {
    const me = new OneMember();
    await me.membership.start();
    const meta = new Uint8Array(100).fill(7);
    for (let i = 0; i < 100; i++) me.hear(`n${i}`, me.alive(`n${i}`, 1, meta));
    await me.time.pass(20_000);
    me.take();
    me.boots.set("new", 5);
    me.hear("new", JOIN, me.alive("new", 1));
    const pages = me.take().filter(({ to }) => to === "new");
    expect(pages.length).toBeGreaterThan(8);
    const states = pages.flatMap(({ parts }) => parts).filter((it) => it.kind === "state");
    expect(states).toHaveLength(102);
    for (const { parts } of pages) {
      expect(parts[0]).toEqual({ kind: "exchange", list: "welcome" });
      expect(parts[1]).toMatchObject({ kind: "welcome", members: 102 });
      expect(datagramOf(1, ...(parts as Part[])).length).toBeLessThanOrEqual(1400);
    }
  });
});

describe("a join is refused, and both sides report the reason", () => {
  test("if the node belongs to another cluster", async () => {
    const time = createTime();
    const inside = new OneMember({ time, node: "inside" });
    const outside = new OneMember({ time, node: "out", cluster: "there", seeds: ["inside"] });
    connect(["inside", inside], ["out", outside]);
    await inside.membership.start();
    await outside.membership.start();
    await time.pass(5000);
    expect(refusals(inside)).toHaveLength(1);
    expect(refusals(inside)[0]).toMatchObject({ node: "out", by: "inside", reason: "cluster" });
    expect(refusals(outside)[0]).toMatchObject({ node: "out", by: "inside", reason: "cluster" });
    expect(refusals(outside)[0]!.message).toBe(
      'out was refused by inside: this node belongs to cluster "there", but the other node ' +
        'belongs to cluster "here"; use the same cluster name on both nodes, or remove the ' +
        "other node from the seeds",
    );
    expect([inside.held("out"), outside.held("inside")]).toEqual(["unknown", "unknown"]);
  });

  test("if the node's clock is far ahead or behind", async () => {
    for (const aheadMs of [61_000, -61_000]) {
      const time = createTime();
      const wall = (byMs: number) => () => 1e12 + time.clock.nowMs() + byMs;
      const inside = new OneMember({ time, node: "inside", wallMs: wall(0) });
      const outside = new OneMember({
        time,
        node: "out",
        wallMs: wall(aheadMs),
        seeds: ["inside"],
      });
      connect(["inside", inside], ["out", outside]);
      await inside.membership.start();
      await outside.membership.start();
      await time.pass(5000);
      const [told] = refusals(outside);
      expect(told).toMatchObject({ node: "out", by: "inside", reason: "clock" });
      const where = aheadMs > 0 ? "behind" : "ahead of";
      expect(told!.message).toMatch(
        new RegExp(`6[01]\\d+ ms ${where} this node's clock, and the limit is 60000 ms`),
      );
      expect(refusals(inside)[0]).toMatchObject({ node: "out", by: "inside", reason: "clock" });
      expect([inside.held("out"), outside.held("inside")]).toEqual(["unknown", "unknown"]);
    }
  });

  test("if the welcome comes from a seed whose clock is far off", async () => {
    const me = new OneMember({ seeds: ["s"] });
    await me.membership.start();
    const head = { kind: "exchange", list: "welcome" } as const;
    me.hear("s", head, { kind: "welcome", wallMs: 1e9, members: 1 }, me.state("s", "alive", 1));
    expect(me.held("s")).toBe("unknown");
    expect(refusals(me)[0]).toMatchObject({ node: "me", by: "s", reason: "clock" });
  });

  test("if the node uses a different failure detector", async () => {
    const time = createTime();
    const inside = new OneMember({ time, node: "inside" });
    const outside = new OneMember({ time, node: "out", detector: "phi", seeds: ["inside"] });
    connect(["inside", inside], ["out", outside]);
    await inside.membership.start();
    await outside.membership.start();
    await time.pass(3000);
    expect(refusals(outside)[0]).toMatchObject({ node: "out", reason: "detector" });
    expect(refusals(inside)[0]).toMatchObject({ node: "out", reason: "detector" });
  });
});

describe("if a node name is already in use", () => {
  /**
   * A second process joins as node a. `responderBoot` is the boot id of the process that responds
   * to the ping for that name, if any.
   */
  async function joinAgain(answers: number | undefined): Promise<OneMember> {
    const me = new OneMember();
    await me.membership.start();
    me.boots.set("a", 1);
    me.hear("a", me.alive("a", 5));
    await me.time.pass(3000);
    me.take();
    me.membership.receive("a", datagramOf(2, JOIN, { ...me.alive("a", 9), boot: 2 } as Part));
    expect(me.view("a")!.boot).toBe(1);
    const [ping] = me.takeParts("ping");
    if (answers === undefined) await me.time.pass(600);
    else {
      me.membership.receive("a", datagramOf(answers, { kind: "ack", number: ping!.number }));
    }
    return me;
  }

  test("and the known process responds, the new process is refused", async () => {
    const me = await joinAgain(1);
    expect(me.view("a")).toMatchObject({ incarnation: 5, boot: 1 });
    expect(refusals(me)).toHaveLength(1);
    expect(refusals(me)[0]).toMatchObject({ node: "a", by: "me", reason: "duplicate" });
    const [refused] = me.takeParts("refused");
    expect(refused).toMatchObject({ boot: 2, reason: "duplicate" });
  });

  test.each([2, undefined])(
    "by an earlier process of the node, the new one is admitted",
    async (it) => {
      const me = await joinAgain(it);
      expect(me.view("a")).toMatchObject({ incarnation: 9, boot: 2 });
      expect(me.takeParts("welcome").length).toBeGreaterThan(0);
      expect(refusals(me)).toEqual([]);
    },
  );

  test("the refused process stops, but other processes ignore the refusal", async () => {
    const me = new OneMember({ seeds: ["s"] });
    await me.membership.start();
    const refused = { kind: "refused", reason: "duplicate", cluster: CLUSTER, wallMs: 0 } as const;
    me.hear("s", { ...refused, boot: 12345 });
    expect(me.membership.isUp("me")).toBe(true);
    me.hear("s", { ...refused, boot: me.view("me")!.boot });
    expect(me.membership.members()).toEqual([]);
    expect(refusals(me)[0]!.message).toMatch(
      /another process is already using this node name; use a unique name/,
    );
    me.take();
    await me.time.pass(20_000);
    expect(me.take()).toEqual([]);
  });

  test("and both processes were admitted, the one that started later stops", async () => {
    for (const isLater of [true, false]) {
      const me = new OneMember({ wallMs: () => 1e12 });
      await me.membership.start();
      const { boot } = me.view("me")!;
      const rival = isLater ? boot - 1 : boot + 1;
      for (let i = 0; i < 3; i++) {
        const incarnation = (me.view("me")?.incarnation ?? 0) + 1;
        me.hear("x", { kind: "alive", node: "me", incarnation, boot: rival, meta: NO_META });
      }
      expect(refusals(me)[0]).toMatchObject({ node: "me", reason: "duplicate" });
      expect(me.membership.isUp("me")).toBe(!isLater);
    }
  });

  test("messages from an earlier process of this node are not treated as a conflict", async () => {
    const me = new OneMember({ wallMs: () => 1e12 });
    await me.membership.start();
    const { boot } = me.view("me")!;
    for (const incarnation of [900, 950, 900, 950, 300]) {
      const word = { node: "me", incarnation, boot: boot - 7, meta: NO_META };
      me.hear("x", { kind: "alive", ...word });
    }
    expect([me.held("me"), refusals(me)]).toEqual(["alive 951", []]);
  });
});

describe("a member ignores", () => {
  test("an entire datagram if any part of it is malformed", async () => {
    const me = new OneMember();
    await me.membership.start();
    me.hear("x", me.alive("a", 1));
    me.take();
    const good = datagramOf(1, suspect("a", 1, "b"));
    const broken = Uint8Array.from([...good, 99]);
    expect(() => me.membership.receive("x", broken)).toThrow(
      expect.objectContaining({ code: "CLUSTER_MESSAGE", position: good.length }),
    );
    expect([me.held("a"), me.take()]).toEqual(["alive 1", []]);
  });

  test("all messages before it starts and after it stops", async () => {
    const me = new OneMember();
    me.hear("x", me.alive("a", 1));
    await me.membership.start();
    expect(me.held("a")).toBe("unknown");
    me.membership.stop();
    me.hear("x", me.alive("a", 1));
    await me.time.pass(10_000);
    expect([me.membership.members(), me.take()]).toEqual([[], []]);
    await me.time.pass(60_000);
    expect(me.time.scheduler.pending).toBe(0);
    await me.membership.leave();
  });
});
