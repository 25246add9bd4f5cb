// Every set of replicas that counts as enough for a rebuild must hold every acknowledged write that
// the rebuilding replica may have lost.
//
// A source is "whole" if it has all its data, "founding" if it is an empty replica of a new
// cluster, "salvaged" if it has only what it could recover after a loss, and otherwise
// "rebuilding".

import { describe, expect, test } from "vitest";
import { areFounders, hasEnoughSources } from "../../../../cluster/repair/rebuild/completeness.ts";
import type { CompletenessState } from "../../../../cluster/repair/repair-messages.ts";
import type { Contact } from "../../../../cluster/replication/consistency.ts";
import { listExpectedQuorums } from "../../../../cluster/simulation/cluster/quorums.ts";

function createReplicas(rule: Readonly<Record<string, number>>): Contact[] {
  return Object.entries(rule).flatMap(([dc, count]) =>
    Array.from({ length: count }, (_, i): Contact => {
      return { node: `${dc}-${i}`, dc, role: "primary" };
    }),
  );
}

function listSubsets<T>(all: readonly T[]): T[][] {
  return Array.from({ length: 2 ** all.length }, (_, bits) =>
    all.filter((_, i) => (bits & (1 << i)) !== 0),
  );
}

/** For 0 to n - 1 complete source replicas, returns whether that many are enough. */
function isEnoughBySourceCount(n: number): boolean[] {
  const [self, ...others] = createReplicas({ dc1: n });
  return Array.from({ length: n }, (_, sourceCount) =>
    hasEnoughSources(
      self!.dc,
      others,
      new Map(others.slice(0, sourceCount).map(({ node }) => [node, "whole"])),
    ),
  );
}

test("a rebuild needs N - W + 1 complete replicas, where W is a majority", () => {
  expect(isEnoughBySourceCount(1)).toEqual([true]);
  expect(isEnoughBySourceCount(2)).toEqual([false, true]);
  expect(isEnoughBySourceCount(3)).toEqual([false, false, true]);
  expect(isEnoughBySourceCount(4)).toEqual([false, false, true, true]);
  expect(isEnoughBySourceCount(5)).toEqual([false, false, false, true, true]);
  expect(isEnoughBySourceCount(7)).toEqual([false, false, false, false, true, true, true]);
});

describe.each([
  [{ dc1: 5 }, "QUORUM"],
  [{ dc1: 3, dc2: 3 }, "QUORUM"],
  [{ dc1: 3, dc2: 3 }, "LOCAL_QUORUM"],
  [{ dc1: 3, dc2: 2 }, "EACH_QUORUM"],
  [{ dc1: 4, dc2: 1 }, "LOCAL_QUORUM"],
] as const)("with replicas %j", (rule, level) => {
  test(`every sufficient set of sources has all writes acknowledged at ${level}`, () => {
    const [self, ...others] = createReplicas(rule);
    const enough = listSubsets(others).filter((pulled) =>
      hasEnoughSources(self!.dc, others, new Map(pulled.map(({ node }) => [node, "whole"]))),
    );
    let checked = 0;
    for (const { total, byDc } of listExpectedQuorums({ level }, rule)) {
      const own = byDc[self!.dc];
      // A write that only another data centre had to acknowledge did not rely on this replica.
      if (level === "LOCAL_QUORUM" && own === undefined) continue;
      for (const holders of listSubsets(others)) {
        const local = holders.filter(({ dc }) => dc === self!.dc).length;
        if (holders.length + 1 < total || local + 1 < (own ?? 0)) continue;
        checked++;
        for (const pulled of enough)
          expect(pulled.some((replica) => holders.includes(replica))).toBe(true);
      }
    }
    expect(checked).toBeGreaterThan(0);
  });
});

test("incomplete sources suffice only if all were pulled and none is still rebuilding", () => {
  const [self, a, b, c, d] = createReplicas({ dc1: 5 });
  const others = [a!, b!, c!, d!];
  const pulled = new Map<string, CompletenessState>([
    [a!.node, "whole"],
    [b!.node, "whole"],
    [c!.node, "salvaged"],
  ]);
  expect(hasEnoughSources(self!.dc, others, pulled)).toBe(false);
  expect(hasEnoughSources(self!.dc, others, pulled.set(d!.node, "rebuilding"))).toBe(false);
  expect(hasEnoughSources(self!.dc, others, pulled.set(d!.node, "salvaged"))).toBe(true);
});

test("a cluster counts as new only if a majority is founding and no replica had data", () => {
  const [, a, b, c, d] = createReplicas({ dc1: 5 });
  const others = [a!, b!, c!, d!];
  const pulled = new Map<string, CompletenessState>([[a!.node, "founding"]]);
  expect(areFounders(others, pulled)).toBe(false);
  expect(areFounders(others, pulled.set(b!.node, "founding"))).toBe(true);
  expect(areFounders(others, pulled.set(c!.node, "rebuilding"))).toBe(false);
});
