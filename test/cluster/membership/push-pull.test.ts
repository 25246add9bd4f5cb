// Tests how a node's view of the members changes through other members' lists, across restarts, and
// after a long time.

import { describe, expect, test } from "vitest";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";
import { dead, knowing, started, suspect } from "./one-member.ts";

describe("merging another member's list (memberlist's MergeState)", () => {
  test("applies alive and left entries directly, but treats dead entries as suspect", async () => {
    const me = await knowing("a", "b", "c", "d", "e");
    me.hear("x", suspect("a", 11, "x"));
    me.events.length = 0;
    const head = { kind: "exchange", list: "plain" } as const;
    me.hear(
      "x",
      ...[
        head,
        me.state("a", "alive", 12),
        me.state("b", "suspect", 11),
        me.state("c", "dead", 11),
      ],
      ...[me.state("d", "alive", 1), me.state("e", "left", 11), me.state("new", "alive", 1)],
      ...[me.state("unknown-dead", "dead", 1), me.state("unknown-left", "left", 1)],
      me.state("unknown-suspect", "suspect", 4),
    );
    expect(["a", "b", "c", "d", "e", "new"].map((node) => me.held(node))).toEqual([
      ...["alive 12", "suspect 11", "suspect 11", "alive 11", "left 11", "alive 1"],
    ]);
    const unknown = ["unknown-dead", "unknown-left", "unknown-suspect"];
    expect(unknown.map((node) => me.held(node))).toEqual(["unknown", "unknown", "suspect 4"]);
    expect(me.changes.map(([node]) => node)).toEqual(["e", "new", "unknown-suspect"]);
  });

  test("keeps a member dead if both lists agree, with the higher incarnation", async () => {
    const me = await knowing("a");
    me.hear("x", dead("a", 11, "b"));
    me.hear("x", me.state("a", "dead", 14));
    expect(me.held("a")).toBe("dead 14");
  });

  test("refutes an entry that declares this node dead", async () => {
    const me = await knowing("a");
    const own = me.view("me")!.incarnation;
    me.hear("a", me.state("me", "dead", own + 3));
    expect(me.held("me")).toBe(`alive ${own + 4}`);
  });

  test("does not gossip the members that it learned from its welcome", async () => {
    const me = await started({ seeds: ["x"] });
    const head = { kind: "exchange", list: "welcome" } as const;
    // The node ignores messages until it has been admitted.
    me.hear("x", me.alive("z", 1));
    me.hear("x", head, me.state("z", "alive", 1));
    const welcome = { kind: "welcome", wallMs: 0, members: 3 } as const;
    me.hear("x", head, welcome, me.state("a", "alive", 1), me.state("b", "alive", 1));
    me.hear("x", { kind: "exchange", list: "plain" }, me.state("c", "alive", 1));
    await me.time.pass(3000);
    const told = new Set(me.takeParts("alive").map(({ node }) => node));
    expect([...told].sort()).toEqual(["c", "me"]);
    expect(me.held("z")).toBe("unknown");
  });
});

describe("after a restart", () => {
  test("the incarnation continues above its previous value", async () => {
    const disk = new MemoryDisk();
    const first = await started({ disk });
    first.hear("a", first.alive("a", 1));
    first.hear("a", suspect("me", 5, "a"));
    expect(first.held("me")).toBe("alive 6");
    first.membership.stop();
    disk.kill();
    const second = await started({ disk, wallMs: () => 77 });
    expect(second.view("me")!.incarnation).toBeGreaterThan(6);
    expect(second.view("me")!.boot).not.toBe(first.bootOf("me"));
  });

  test("a node with a new disk moves above the incarnation that others remember", async () => {
    const me = await started();
    const boot = me.view("me")!.boot;
    me.hear("a", { ...me.alive("me", 900), boot: boot - 1 } as never);
    expect(me.held("me")).toBe("alive 901");
    me.hear("a", dead("me", 2000, "a"));
    expect(me.held("me")).toBe("alive 2001");
  });

  test("a node does not mistake its own alive messages for those of another process", async () => {
    const me = await knowing("a");
    const { incarnation, boot } = me.view("me")!;
    me.hear("a", { ...me.alive("me", incarnation), boot } as never);
    me.hear("a", { ...me.alive("me", incarnation - 1), boot } as never);
    expect([me.held("me"), me.events, me.take()]).toEqual([`alive ${incarnation}`, [], []]);
  });
});

test("dead members are removed after reapMs", async () => {
  const me = await started({ profile: { reapMs: 60_000 } });
  for (const node of ["a", "b"]) me.hear("x", me.alive(node, 1));
  me.hear("x", dead("a", 1, "b"), dead("b", 1, "b"));
  await me.time.pass(59_000);
  expect(me.held("a")).toBe("dead 1");
  await me.time.pass(15_000);
  expect([me.held("a"), me.held("b"), me.held("me")]).toEqual(["unknown", "unknown", "alive 1"]);
  expect(me.events.filter(({ kind }) => kind === "reaped").map(({ node }) => node)).toEqual([
    ...["a", "b"],
  ]);
});
