// Each planted bug must be caught by a check that passes without the bug.

import { describe, expect, test } from "vitest";
import { CHECKS } from "./checks.ts";

const SEEDS = 4;

/** Pairs of a planted bug and the check that must catch it. */
const PLANTED: readonly (readonly [string, string])[] = [
  // Deleted keys are left out of the comparison.
  ["entropy-omits-deletes", "replicas converge"],
  // The hash of an overwritten record stays in its leaf's sum.
  ["entropy-adds-only", "the index matches the data"],
  // Keys whose index entries may be wrong are not marked as dirty.
  ["entropy-doubt-ignored", "the index matches the data"],
  // A deeper tree that is being built misses concurrent changes.
  ["entropy-growth-forgets", "trees grow correctly during writes"],
  // An index that is being built misses the keys written during its scan.
  ["entropy-build-forgets", "an index is built correctly during writes"],
  // A difference is repaired at once, without waiting to confirm that it persists.
  ["entropy-unconfirmed", "in-flight writes are not repaired"],
  // The index does not learn of repairs.
  ["entropy-repair-unseen", "a second round transfers nothing"],
  // An exchange fetches versions, but never sends any.
  ["entropy-one-way", "replicas converge"],
  // A scan of the index drops the last entry of each chunk.
  ["entropy-page-short", "a pull copies every key"],
  // The hash of a single leaf is compared instead of the sum of a subtree.
  ["entropy-coarse-wrong", "trees of different depth list only the leaves that differ"],
];

async function runCheck(
  check: string,
  seed: number,
  planted?: string,
): Promise<string | undefined> {
  try {
    await CHECKS[check]!(seed, planted);
    return undefined;
  } catch (error) {
    return String(error);
  }
}

describe("without a planted bug", () => {
  test.each(Object.keys(CHECKS))("%s", async (check) => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      expect(await runCheck(check, seed), `seed ${seed}`).toBeUndefined();
    }
  });
});

describe("the planted bug", () => {
  test.each(PLANTED)("%s is caught by the check that %s", async (planted, check) => {
    let seed = 0;
    let failure: string | undefined;
    while (failure === undefined && seed < SEEDS) failure = await runCheck(check, ++seed, planted);
    expect(failure, `within ${SEEDS} seeds`).toContain("AssertionError");
  });
});
