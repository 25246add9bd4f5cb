// Checks quorums by brute force: every subset of up to seven voters, both for a fixed group and
// during a change of voters.

import { describe, expect, test } from "vitest";
import { Electorate } from "../../../cluster/consensus/electorate.ts";

const NAMES = ["n1", "n2", "n3", "n4", "n5", "n6", "n7"];

function countBits(mask: number): number {
  return mask.toString(2).replaceAll("0", "").length;
}

function quorumsOf(electorate: Electorate): number[] {
  const all = 2 ** electorate.members.length;
  return Array.from({ length: all }, (_, mask) => mask).filter((mask) => electorate.isQuorum(mask));
}

const SHAPES: readonly (readonly [voters: string[], next: string[]])[] = [
  ...NAMES.map((_, i) => [NAMES.slice(0, i + 1), []] as [string[], string[]]),
  [
    ["n1", "n2", "n3"],
    ["n3", "n4", "n5"],
  ],
  [
    ["n1", "n2", "n3"],
    ["n2", "n3", "n4"],
  ],
  [["n1"], ["n2", "n3", "n4"]],
  [
    ["n1", "n2", "n3", "n4"],
    ["n1", "n2", "n3", "n4", "n5"],
  ],
];

describe("an electorate", () => {
  test.each([
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
    [6, 4],
    [7, 4],
  ])("of %i voters has quorums of at least %i", (count, majority) => {
    const quorums = quorumsOf(new Electorate({ voters: NAMES.slice(0, count) }));
    expect(Math.min(...quorums.map(countBits))).toBe(majority);
    expect(quorums.every((mask) => countBits(mask) >= majority)).toBe(true);
  });

  test.each(SHAPES)(
    "with voters %j and next voters %j has quorums that all intersect",
    (voters, next) => {
      const quorums = quorumsOf(new Electorate({ voters, next }));
      for (const a of quorums) for (const b of quorums) expect(a & b).not.toBe(0);
    },
  );

  test.each(SHAPES)(
    "changing from %j to %j has joint quorums that intersect those of both groups",
    (voters, next) => {
      if (next.length === 0) return;
      const change = new Electorate({ voters, next });
      for (const group of [voters, next]) {
        const alone = new Electorate({ voters: group });
        for (const mask of quorumsOf(alone)) {
          const names = alone.members.filter((_, i) => ((mask >>> i) & 1) === 1);
          const same = names.reduce((sum, name) => sum | (1 << change.indexOf(name)), 0);
          for (const other of quorumsOf(change)) expect(same & other).not.toBe(0);
        }
      }
    },
  );

  test.each(SHAPES)(
    "with voters %j and next voters %j computes intersectsQuorumsWith correctly",
    (voters, next) => {
      const electorate = new Electorate({ voters, next });
      for (const index of electorate.members.keys()) {
        const own = 1 << index;
        const groups = [voters, next].filter((group) => group.includes(electorate.members[index]!));
        // Before or after the change, the member was in quorums of each of its groups alone.
        const withIt = groups.flatMap((group) => {
          const masks = quorumsOf(new Electorate({ voters: group }));
          const places = [...group].sort().map((name) => electorate.indexOf(name));
          return masks
            .map((mask) => places.reduce((sum, at, i) => sum | (((mask >>> i) & 1) << at), 0))
            .filter((mask) => (mask & own) !== 0);
        });
        for (let mask = 0; mask < 2 ** electorate.members.length; mask++) {
          const meetsAll = withIt.every((quorum) => (quorum & mask & ~own) !== 0);
          const outlasts = electorate.intersectsQuorumsWith(mask, index);
          expect(outlasts, `${mask} without ${index}`).toBe(meetsAll);
        }
      }
    },
  );

  test.each([1, 2, 3, 4, 5])("of %i voters has safe quorums if some are lost for good", (count) => {
    const voters = NAMES.slice(0, count);
    const majority = Math.floor(count / 2) + 1;
    const before = quorumsOf(new Electorate({ voters }));
    for (let left = 1; left < 2 ** count; left++) {
      const gone = voters.filter((_, i) => ((left >>> i) & 1) === 0);
      const electorate = new Electorate({ voters, gone });
      // Converts a mask over the remaining members to a mask over the original voters.
      const placed = (mask: number): number =>
        electorate.allNodes.reduce((sum, name, i) => {
          return sum | (((mask >>> i) & 1) << voters.indexOf(name));
        }, 0);
      const isForsaken = gone.length >= majority;
      for (const quorum of quorumsOf(electorate)) {
        if (isForsaken) expect(placed(quorum)).toBe(left);
        else for (const other of before) expect(placed(quorum) & other).not.toBe(0);
      }
      expect(electorate.isQuorum(2 ** electorate.members.length - 1)).toBe(true);
      if (isForsaken) continue;
      for (const [index, name] of electorate.members.entries()) {
        const own = 1 << voters.indexOf(name);
        const withIt = before.filter((quorum) => (quorum & own) !== 0);
        for (let mask = 0; mask < 2 ** count; mask++) {
          const meetsAll = withIt.every((quorum) => (quorum & placed(mask) & ~own) !== 0);
          expect(electorate.intersectsQuorumsWith(mask, index)).toBe(meetsAll);
        }
      }
    }
  });

  test("has a plan hash that depends on its groups, but not on the order of voters", () => {
    const plan = new Electorate({ voters: ["n1", "n2", "n3"] }).plan;
    expect(new Electorate({ voters: ["n3", "n1", "n2"] }).plan).toBe(plan);
    const others = [
      new Electorate({ voters: ["n1", "n2"] }),
      new Electorate({ voters: ["n1", "n2", "n4"] }),
      new Electorate({ voters: ["n1", "n2", "n3"], next: ["n1", "n2", "n3"] }),
      new Electorate({ voters: ["n1", "n2"], next: ["n3"] }),
      new Electorate({ voters: ["n3"], next: ["n1", "n2"] }),
    ];
    const plans = new Set([plan, ...others.map((it) => it.plan)]);
    expect(plans.size).toBe(1 + others.length);
    for (const it of plans) expect(Number.isSafeInteger(it) && it < 2 ** 52).toBe(true);
  });

  test("has a different disk hash (roll) for every combination of disk ids", () => {
    const electorate = new Electorate({ voters: ["n1", "n2", "n3"] });
    const rolls = new Set<number>();
    const disks = [1, 2, 2 ** 32, 2 ** 32 + 1, 2 ** 48 - 1];
    for (const a of disks) {
      for (const b of disks) {
        for (const c of disks) {
          const known = new Map([
            ["n1", a],
            ["n2", b],
            ["n3", c],
          ]);
          rolls.add(electorate.computeRoll({ getDiskId: (node) => known.get(node)! }));
        }
      }
    }
    expect(rolls.size).toBe(disks.length ** 3);
  });
});
