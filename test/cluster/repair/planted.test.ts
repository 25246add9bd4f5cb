// Each planted bug must be caught by a check that passes without the bug.

import { describe, expect, test } from "vitest";
import { CHECKS } from "./checks.ts";

const SEEDS = 4;

/** Pairs of a planted bug and the check that must catch it. */
const PLANTED: readonly (readonly [string, string])[] = [
  ["entropy-omits-deletes", "replicas converge"],
  ["entropy-adds-only", "the index matches the data"],
  ["entropy-doubt-ignored", "the index matches the data"],
  ["entropy-growth-forgets", "trees grow correctly during writes"],
  ["entropy-build-forgets", "an index is built correctly during writes"],
  ["entropy-unconfirmed", "in-flight writes are not repaired"],
  ["entropy-repair-unseen", "a second round transfers nothing"],
  ["entropy-one-way", "replicas converge"],
  ["entropy-page-short", "a pull copies every key"],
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
