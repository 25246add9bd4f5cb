// Checks the quorums of an electorate (the voters of a key) by brute force: every subset of up to
// seven voters, both for a fixed group and during a change of voters. Subsets are bit masks.

import { describe, expect, test } from "vitest";
import { Electorate } from "../../../cluster/consensus/electorate.ts";

const NAMES = ["n1", "n2", "n3", "n4", "n5", "n6", "n7"];

function countBits(mask: number): number {
  return mask.toString(2).replaceAll("0", "").length;
}

function listQuorums(electorate: Electorate): number[] {
  const maskCount = 2 ** electorate.members.length;
  return Array.from({ length: maskCount }, (_, mask) => mask).filter((mask) =>
    electorate.isQuorum(mask),
  );
}

const VOTER_GROUPS: readonly (readonly [voters: string[], next: string[]])[] = [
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
    const quorums = listQuorums(new Electorate({ voters: NAMES.slice(0, count) }));
    expect(Math.min(...quorums.map(countBits))).toBe(majority);
    expect(quorums.every((mask) => countBits(mask) >= majority)).toBe(true);
  });

  test.each(VOTER_GROUPS)(
    "with voters %j and next voters %j has quorums that all intersect",
    (voters, next) => {
      const quorums = listQuorums(new Electorate({ voters, next }));
      for (const a of quorums) for (const b of quorums) expect(a & b).not.toBe(0);
    },
  );

  test.each(VOTER_GROUPS)(
    "changing from %j to %j has joint quorums that intersect those of both groups",
    (voters, next) => {
      if (next.length === 0) return;
      const change = new Electorate({ voters, next });
      for (const group of [voters, next]) {
        const singleGroup = new Electorate({ voters: group });
        for (const mask of listQuorums(singleGroup)) {
          const names = singleGroup.members.filter((_, i) => ((mask >>> i) & 1) === 1);
          const jointMask = names.reduce((sum, name) => sum | (1 << change.indexOf(name)), 0);
          for (const other of listQuorums(change)) expect(jointMask & other).not.toBe(0);
        }
      }
    },
  );

  test.each(VOTER_GROUPS)(
    "with voters %j and next voters %j computes intersectsQuorumsWith correctly",
    (voters, next) => {
      const electorate = new Electorate({ voters, next });
      for (const index of electorate.members.keys()) {
        const memberBit = 1 << index;
        const groups = [voters, next].filter((group) => group.includes(electorate.members[index]!));
        // `intersectsQuorumsWith` must return whether the voters in `mask`, excluding this member,
        // intersect every quorum that contains the member. These are the quorums of the old group
        // and of the new group, each taken separately.
        const quorumsWithMember = groups.flatMap((group) => {
          const masks = listQuorums(new Electorate({ voters: group }));
          const indexes = [...group].sort().map((name) => electorate.indexOf(name));
          return masks
            .map((mask) => indexes.reduce((sum, bit, i) => sum | (((mask >>> i) & 1) << bit), 0))
            .filter((mask) => (mask & memberBit) !== 0);
        });
        for (let mask = 0; mask < 2 ** electorate.members.length; mask++) {
          const intersectsAll = quorumsWithMember.every(
            (quorum) => (quorum & mask & ~memberBit) !== 0,
          );
          const actual = electorate.intersectsQuorumsWith(mask, index);
          expect(actual, `${mask} without ${index}`).toBe(intersectsAll);
        }
      }
    },
  );

  test.each([1, 2, 3, 4, 5])("of %i voters has safe quorums if some are lost for good", (count) => {
    const voters = NAMES.slice(0, count);
    const majority = Math.floor(count / 2) + 1;
    const originalQuorums = listQuorums(new Electorate({ voters }));
    for (let remainingMask = 1; remainingMask < 2 ** count; remainingMask++) {
      const gone = voters.filter((_, i) => ((remainingMask >>> i) & 1) === 0);
      const electorate = new Electorate({ voters, gone });
      // Converts a mask over the remaining members to a mask over the original voters.
      const toOriginalMask = (mask: number): number =>
        electorate.allNodes.reduce((sum, name, i) => {
          return sum | (((mask >>> i) & 1) << voters.indexOf(name));
        }, 0);
      const isMajorityLost = gone.length >= majority;
      for (const quorum of listQuorums(electorate)) {
        if (isMajorityLost) expect(toOriginalMask(quorum)).toBe(remainingMask);
        else
          for (const other of originalQuorums) expect(toOriginalMask(quorum) & other).not.toBe(0);
      }
      expect(electorate.isQuorum(2 ** electorate.members.length - 1)).toBe(true);
      if (isMajorityLost) continue;
      for (const [index, name] of electorate.members.entries()) {
        const memberBit = 1 << voters.indexOf(name);
        const quorumsWithMember = originalQuorums.filter((quorum) => (quorum & memberBit) !== 0);
        for (let mask = 0; mask < 2 ** count; mask++) {
          const intersectsAll = quorumsWithMember.every(
            (quorum) => (quorum & toOriginalMask(mask) & ~memberBit) !== 0,
          );
          expect(electorate.intersectsQuorumsWith(mask, index)).toBe(intersectsAll);
        }
      }
    }
  });

  test("has a hash (`plan`) that depends on its groups, but not on the voters' order", () => {
    const plan = new Electorate({ voters: ["n1", "n2", "n3"] }).plan;
    expect(new Electorate({ voters: ["n3", "n1", "n2"] }).plan).toBe(plan);
    const others = [
      new Electorate({ voters: ["n1", "n2"] }),
      new Electorate({ voters: ["n1", "n2", "n4"] }),
      new Electorate({ voters: ["n1", "n2", "n3"], next: ["n1", "n2", "n3"] }),
      new Electorate({ voters: ["n1", "n2"], next: ["n3"] }),
      new Electorate({ voters: ["n3"], next: ["n1", "n2"] }),
    ];
    const plans = new Set([plan, ...others.map((item) => item.plan)]);
    expect(plans.size).toBe(1 + others.length);
    for (const item of plans) expect(Number.isSafeInteger(item) && item < 2 ** 52).toBe(true);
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
