import { describe, expect, test } from "vitest";
import { Member, MemberList } from "../../../cluster/membership/member.ts";
import { Random } from "../../../workloads/random.ts";

function createMember(node: string): Member {
  return new Member(node, 1, 1, new Uint8Array(0), 0);
}

function createList(count: number, seed: number): MemberList {
  const list = new MemberList({
    self: "n0",
    random: new Random(seed),
    keepsOrder: false,
    isLongGone: (entry) => entry.state === "dead",
  });
  for (let i = 0; i < count; i++) list.add(createMember(`n${i}`));
  return list;
}

describe("the member list", () => {
  test("drops long-dead members from the probe order in the next round", () => {
    const states = ["dead", "alive", "dead", "left", "left", "alive", "dead", "alive"] as const;
    const longGone = new Set(["n1", "n5", "n7"]);
    const list = new MemberList({
      self: "n0",
      random: new Random(1),
      keepsOrder: true,
      isLongGone: (entry) => longGone.has(entry.node),
    });
    states.forEach((state, i) => {
      const member = createMember(`n${i + 1}`);
      member.state = state;
      list.add(member);
    });
    const probed = Array.from({ length: 6 }, () => list.nextToProbe()!.node);
    expect(probed).toEqual(["n2", "n6", "n8", "n8", "n2", "n6"]);
    expect(list.length).toBe(5);
    expect([...list.all()]).toHaveLength(8);
  });

  test.each([1, 2, 3])("probes every member once per round (seed %i)", (seed) => {
    const list = createList(10, seed);
    const rounds = [0, 1, 2].map(() => Array.from({ length: 9 }, () => list.nextToProbe()!.node));
    for (const round of rounds) expect([...round].sort()).toEqual(rounds[0]!.toSorted());
    expect(rounds[0]).not.toContain("n0");
    expect(rounds[1]).not.toEqual(rounds[0]);
  });

  test("probes every member within 2n - 1 probes, even while members join", () => {
    for (let seed = 1; seed <= 50; seed++) {
      const list = createList(8, seed);
      const lastProbeIndex = new Map<string, number>();
      let joined = 8;
      for (let probeIndex = 0; probeIndex < 400; probeIndex++) {
        if (probeIndex % 37 === 0) list.add(createMember(`n${joined++}`));
        const { node } = list.nextToProbe()!;
        const gap = probeIndex - (lastProbeIndex.get(node) ?? probeIndex);
        expect(gap, `seed ${seed}, probe ${probeIndex} of ${node}`).toBeLessThanOrEqual(
          2 * joined - 1,
        );
        lastProbeIndex.set(node, probeIndex);
      }
      expect(lastProbeIndex.size).toBe(joined - 1);
    }
  });

  test("inserts new members at a random position in the probe order", () => {
    const positions = new Set<number>();
    for (let seed = 1; seed <= 60; seed++) {
      const list = createList(6, seed);
      list.nextToProbe();
      list.add(createMember("new"));
      const round = Array.from({ length: 6 }, () => list.nextToProbe()!.node);
      positions.add(round.indexOf("new"));
    }
    expect(positions.size).toBeGreaterThan(4);
  });

  test("skips dead members and drops them from the order, until they are revived", () => {
    const list = createList(4, 1);
    const dead = list.get("n2")!;
    dead.state = "dead";
    for (let i = 0; i < 20; i++) expect(list.nextToProbe()).not.toBe(dead);
    expect(list.length).toBe(3);
    expect(list.get("n2")).toBe(dead);
    dead.state = "alive";
    list.revive(dead);
    list.revive(dead);
    expect(list.length).toBe(4);
    list.remove(dead);
    expect([list.length, list.get("n2")]).toEqual([3, undefined]);
  });

  test("has no member to probe if this node is alone", () => {
    expect(createList(1, 1).nextToProbe()).toBeUndefined();
    expect(createList(0, 1).nextToProbe()).toBeUndefined();
  });

  test("always picks a member if any member matches the filter", () => {
    for (const count of [2, 9, 50]) {
      const list = createList(count, count);
      for (let i = 0; i < 2000; i++) {
        expect(list.pickRandom(1, (entry) => entry.node === "n1").map(({ node }) => node)).toEqual([
          "n1",
        ]);
      }
    }
  });

  test.each([6, 100])("picks distinct other members that match the filter, among %i", (count) => {
    const list = createList(count, 5);
    const seen = new Set<string>();
    for (let i = 0; i < 300; i++) {
      const drawn = list.pickRandom(3, (entry) => entry.node !== "n1").map(({ node }) => node);
      expect(new Set(drawn).size).toBe(drawn.length);
      if (count === 6) expect(drawn).toHaveLength(3);
      for (const node of drawn) seen.add(node);
    }
    expect(seen.size).toBe(count - 2);
    expect(seen.has("n0") || seen.has("n1")).toBe(false);
  });
});
