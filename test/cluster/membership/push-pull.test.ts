// Tests how a node's view of the members changes through other members' lists, across restarts, and
// after a long time. A view is written as a state and an incarnation, such as "alive 11".
//
// An "exchange" message begins a member list: a "welcome" list admits a joining node, and a "plain"
// list needs no response. A boot id (`boot`) identifies one process of a node.

import { describe, expect, test } from "vitest";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { createDead, createSuspect, startMember, startMemberWithPeers } from "./member-harness.ts";

describe("merging another member's list (memberlist's MergeState)", () => {
  test("applies alive and left entries directly, but treats dead entries as suspect", async () => {
    const me = await startMemberWithPeers("a", "b", "c", "d", "e");
    me.deliver("x", createSuspect("a", 11, "x"));
    me.events.length = 0;
    const header = { kind: "exchange", list: "plain" } as const;
    me.deliver(
      "x",
      ...[
        header,
        me.createState("a", "alive", 12),
        me.createState("b", "suspect", 11),
        me.createState("c", "dead", 11),
      ],
      ...[
        me.createState("d", "alive", 1),
        me.createState("e", "left", 11),
        me.createState("new", "alive", 1),
      ],
      ...[me.createState("unknown-dead", "dead", 1), me.createState("unknown-left", "left", 1)],
      me.createState("unknown-suspect", "suspect", 4),
    );
    expect(["a", "b", "c", "d", "e", "new"].map((node) => me.describeMember(node))).toEqual([
      ...["alive 12", "suspect 11", "suspect 11", "alive 11", "left 11", "alive 1"],
    ]);
    const unknown = ["unknown-dead", "unknown-left", "unknown-suspect"];
    expect(unknown.map((node) => me.describeMember(node))).toEqual([
      "unknown",
      "unknown",
      "suspect 4",
    ]);
    expect(me.changes.map(([node]) => node)).toEqual(["e", "new", "unknown-suspect"]);
  });

  test("keeps a member dead if both lists agree, with the higher incarnation", async () => {
    const me = await startMemberWithPeers("a");
    me.deliver("x", createDead("a", 11, "b"));
    me.deliver("x", me.createState("a", "dead", 14));
    expect(me.describeMember("a")).toBe("dead 14");
  });

  test("refutes an entry that declares this node dead", async () => {
    const me = await startMemberWithPeers("a");
    const ownIncarnation = me.getView("me")!.incarnation;
    me.deliver("a", me.createState("me", "dead", ownIncarnation + 3));
    expect(me.describeMember("me")).toBe(`alive ${ownIncarnation + 4}`);
  });

  test("does not gossip the members that it learned of when it was admitted", async () => {
    const me = await startMember({ seeds: ["x"] });
    const header = { kind: "exchange", list: "welcome" } as const;
    // The node ignores messages until it has been admitted.
    me.deliver("x", me.createAlive("z", 1));
    me.deliver("x", header, me.createState("z", "alive", 1));
    const welcome = { kind: "welcome", wallMs: 0, members: 3 } as const;
    me.deliver(
      "x",
      header,
      welcome,
      me.createState("a", "alive", 1),
      me.createState("b", "alive", 1),
    );
    me.deliver("x", { kind: "exchange", list: "plain" }, me.createState("c", "alive", 1));
    await me.time.pass(3000);
    const gossiped = new Set(me.takeParts("alive").map(({ node }) => node));
    expect([...gossiped].sort()).toEqual(["c", "me"]);
    expect(me.describeMember("z")).toBe("unknown");
  });
});

describe("after a restart", () => {
  test("the incarnation continues above its previous value", async () => {
    const disk = new MemoryDisk();
    const first = await startMember({ disk });
    first.deliver("a", first.createAlive("a", 1));
    first.deliver("a", createSuspect("me", 5, "a"));
    expect(first.describeMember("me")).toBe("alive 6");
    first.membership.stop();
    disk.kill();
    const second = await startMember({ disk, wallMs: () => 77 });
    expect(second.getView("me")!.incarnation).toBeGreaterThan(6);
    expect(second.getView("me")!.boot).not.toBe(first.getBootId("me"));
  });

  test("a node with a new disk moves above the incarnation that others remember", async () => {
    const me = await startMember();
    const boot = me.getView("me")!.boot;
    me.deliver("a", { ...me.createAlive("me", 900), boot: boot - 1 } as never);
    expect(me.describeMember("me")).toBe("alive 901");
    me.deliver("a", createDead("me", 2000, "a"));
    expect(me.describeMember("me")).toBe("alive 2001");
  });

  test("a node does not mistake its own alive messages for those of another process", async () => {
    const me = await startMemberWithPeers("a");
    const { incarnation, boot } = me.getView("me")!;
    me.deliver("a", { ...me.createAlive("me", incarnation), boot } as never);
    me.deliver("a", { ...me.createAlive("me", incarnation - 1), boot } as never);
    expect([me.describeMember("me"), me.events, me.takeSent()]).toEqual([
      `alive ${incarnation}`,
      [],
      [],
    ]);
  });
});

test("dead members are removed after reapMs", async () => {
  const me = await startMember({ profile: { reapMs: 60_000 } });
  for (const node of ["a", "b"]) me.deliver("x", me.createAlive(node, 1));
  me.deliver("x", createDead("a", 1, "b"), createDead("b", 1, "b"));
  await me.time.pass(59_000);
  expect(me.describeMember("a")).toBe("dead 1");
  await me.time.pass(15_000);
  expect([me.describeMember("a"), me.describeMember("b"), me.describeMember("me")]).toEqual([
    "unknown",
    "unknown",
    "alive 1",
  ]);
  expect(me.events.filter(({ kind }) => kind === "reaped").map(({ node }) => node)).toEqual([
    ...["a", "b"],
  ]);
});
