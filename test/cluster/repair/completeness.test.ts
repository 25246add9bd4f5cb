// Every set of replicas that counts as enough for a rebuild must hold every acknowledged write that
// the rebuilding replica may have lost.

import { describe, expect, test } from "vitest";
import { areFounders, hasEnoughSources } from "../../../cluster/repair/completeness.ts";
import type { CompletenessState } from "../../../cluster/repair/repair-messages.ts";
import type { Contact } from "../../../cluster/replication/consistency.ts";
import { listExpectedQuorums } from "../../../cluster/simulation/cluster/quorums.ts";

function replicasOf(rule: Readonly<Record<string, number>>): Contact[] {
  return Object.entries(rule).flatMap(([dc, count]) =>
    Array.from({ length: count }, (_, i): Contact => {
      return { node: `${dc}-${i}`, dc, role: "primary" };
    }),
  );
}

function subsetsOf<T>(all: readonly T[]): T[][] {
  return Array.from({ length: 2 ** all.length }, (_, bits) =>
    all.filter((_, i) => (bits & (1 << i)) !== 0),
  );
}

/** For 0 to n - 1 complete source replicas, returns whether that many are enough. */
function counts(n: number): boolean[] {
  const [self, ...others] = replicasOf({ dc1: n });
  return Array.from({ length: n }, (_, met) =>
    hasEnoughSources(
      self!.dc,
      others,
      new Map(others.slice(0, met).map(({ node }) => [node, "whole"])),
    ),
  );
}

test("a rebuild needs N - W + 1 complete replicas, where W is a majority", () => {
  expect(counts(1)).toEqual([true]);
  expect(counts(2)).toEqual([false, true]);
  expect(counts(3)).toEqual([false, false, true]);
  expect(counts(4)).toEqual([false, false, true, true]);
  expect(counts(5)).toEqual([false, false, false, true, true]);
  expect(counts(7)).toEqual([false, false, false, false, true, true, true]);
});

describe.each([
  [{ dc1: 5 }, "QUORUM"],
  [{ dc1: 3, dc2: 3 }, "QUORUM"],
  [{ dc1: 3, dc2: 3 }, "LOCAL_QUORUM"],
  [{ dc1: 3, dc2: 2 }, "EACH_QUORUM"],
  [{ dc1: 4, dc2: 1 }, "LOCAL_QUORUM"],
] as const)("with replicas %j", (rule, level) => {
  test(`every sufficient set of sources has all writes acknowledged at ${level}`, () => {
    const [self, ...others] = replicasOf(rule);
    const enough = subsetsOf(others).filter((met) =>
      hasEnoughSources(self!.dc, others, new Map(met.map(({ node }) => [node, "whole"]))),
    );
    let judged = 0;
    for (const { total, byDc } of listExpectedQuorums({ level }, rule)) {
      const own = byDc[self!.dc];
      // A write that only another data centre had to acknowledge did not rely on this replica.
      if (level === "LOCAL_QUORUM" && own === undefined) continue;
      for (const holders of subsetsOf(others)) {
        const local = holders.filter(({ dc }) => dc === self!.dc).length;
        if (holders.length + 1 < total || local + 1 < (own ?? 0)) continue;
        judged++;
        for (const met of enough) expect(met.some((it) => holders.includes(it))).toBe(true);
      }
    }
    expect(judged).toBeGreaterThan(0);
  });
});

test("an incomplete source counts only if all sources have salvaged and been pulled", () => {
  const [self, a, b, c, d] = replicasOf({ dc1: 5 });
  const others = [a!, b!, c!, d!];
  const met = new Map<string, CompletenessState>([
    [a!.node, "whole"],
    [b!.node, "whole"],
    [c!.node, "salvaged"],
  ]);
  expect(hasEnoughSources(self!.dc, others, met)).toBe(false);
  expect(hasEnoughSources(self!.dc, others, met.set(d!.node, "rebuilding"))).toBe(false);
  expect(hasEnoughSources(self!.dc, others, met.set(d!.node, "salvaged"))).toBe(true);
});

test("a cluster counts as new only if a majority is founding and no replica had data", () => {
  const [, a, b, c, d] = replicasOf({ dc1: 5 });
  const others = [a!, b!, c!, d!];
  const met = new Map<string, CompletenessState>([[a!.node, "founding"]]);
  expect(areFounders(others, met)).toBe(false);
  expect(areFounders(others, met.set(b!.node, "founding"))).toBe(true);
  expect(areFounders(others, met.set(c!.node, "rebuilding"))).toBe(false);
});
