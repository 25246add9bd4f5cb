// Every planted bug must be caught by the checker that is meant to catch it. With
// RINGBENCH_NIGHTLY=1 all bugs are tested, and a table shows how many seeds each one needed.

import fs from "node:fs";
import { describe, expect, test } from "vitest";
import { defaultScenario } from "../../../../cluster/simulation/scenarios/default.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const SEEDS_MAX = 500;

/**
 * For each bug, a checker that catches it. The checkers:
 *  - "answers": a response names enough replicas for its consistency level.
 *  - "convergence": the replicas of each key are equal at the end.
 *  - "hints": hints survive a crash, and are deleted only after delivery.
 *  - "lost-writes": no acknowledged write is lost.
 *  - "many": multi-key reads and scans return the right keys in the right order.
 *  - "regular": reads have regular-register semantics.
 *  - "siblings": no read returns a duplicate, overwritten or never-written value.
 */
const CHECKER_BY_BUG: Readonly<Record<string, string>> = {
  "ack-after-one": "answers", // A write is acknowledged by one replica only.
  "ack-before-durable": "lost-writes",
  "always-not-done": "siblings", // Every failed write is reported as not applied.
  "context-ignored": "siblings", // A write does not replace the versions it had read.
  "digest-as-data": "regular", // A digest is treated as if it contained the versions.
  "each-quorum-by-sum": "answers", // EACH_QUORUM counts nodes of any data centre.
  "failure-is-done": "regular", // A replica acknowledges a write that it failed to store.
  "fresh-request-id": "siblings", // A retry gets a new request ID.
  "hint-removed-early": "hints",
  "hints-count": "answers", // A hint counts as its target's acknowledgement.
  "hints-forgotten": "hints", // A restarted node does not load its hints.
  "local-anywhere": "answers", // LOCAL levels count nodes of any data centre.
  "merge-overwrites": "lost-writes", // Received versions replace the stored ones.
  "mint-twice": "siblings", // A duplicated message becomes two writes.
  "no-epochs": "lost-writes", // A replica that lost its data reuses version counters.
  "no-hints": "lost-writes",
  "pending-not-added": "answers", // A pending replica counts without raising the quorum.
  "read-first-answer": "regular", // A read returns the response of a single replica.
  "read-one-less": "answers", // A read waits for one replica too few.
  "repair-not-blocking": "convergence",
  "scan-beyond-parts": "regular", // A page extends beyond the range that a node returned.
  "scan-first-set": "regular", // A scan returns the versions of one replica per key.
  "scan-part-short": "regular", // A scan request to a node covers one vnode too few.
  "scan-repeats-a-key": "many",
  "scan-skips-a-key": "regular",
  "stand-ins-in-strict": "answers", // Fallback nodes count under strict quorums.
  "tombstones-dropped": "convergence", // A replica ignores replicated deletes.
  "wall-clock": "answers", // Last-write-wins uses only the wall clock.
};

/** Bugs that are caught within the first few seeds, even in a short run. */
const QUICK_BUGS = ["ack-after-one", "hints-forgotten", "read-one-less"];

/** Returns the first of `seedsMax` seeds in which the bug's checker catches it, or undefined. */
async function findExposingSeed(
  bug: string,
  seedsMax: number,
  minutes: number,
): Promise<number | undefined> {
  let found: number | undefined;
  await runScenario(defaultScenario, {
    seeds: upTo(seedsMax),
    minutes,
    planted: bug,
    onSeed: (seed, { verdicts }) => {
      const verdict = verdicts.find(({ checker }) => checker === CHECKER_BY_BUG[bug]);
      if (verdict !== undefined && verdict.violations.length > 0) found = seed;
    },
    isInterrupted: () => found !== undefined,
  });
  return found;
}

describe("planted bugs", () => {
  test("all exist in the production code", () => {
    const sources = fs.globSync("cluster/**/*.ts", { exclude: ["cluster/simulation/**"] });
    const texts = sources.map((file) => fs.readFileSync(file, "utf8"));
    const isInSource = (bug: string): boolean => {
      return texts.some((text) => text.includes(`isPlanted("${bug}")`));
    };
    expect(Object.keys(CHECKER_BY_BUG).filter((bug) => !isInSource(bug))).toEqual([]);
  });

  test("all have a checker assigned", () => {
    const bugs = Object.keys(defaultScenario.bugs);
    expect(Object.keys(CHECKER_BY_BUG).sort()).toEqual([...bugs].sort());
    expect(bugs.length).toBeGreaterThanOrEqual(15);
  });

  test.each(isNightly ? Object.keys(CHECKER_BY_BUG) : QUICK_BUGS)(
    "%s is caught by its checker",
    async (bug) => {
      const seed = isNightly
        ? await findExposingSeed(bug, SEEDS_MAX, 1)
        : await findExposingSeed(bug, 6, 0.1);
      if (isNightly)
        process.stdout.write(`| \`${bug}\` | ${CHECKER_BY_BUG[bug]} | ${seed ?? "never"} |\n`);
      expect(seed).toBeDefined();
    },
  );
});
