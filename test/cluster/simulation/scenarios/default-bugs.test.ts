// Every planted bug must be caught by the checker that is meant to catch it. With
// RINGBENCH_NIGHTLY=1 all bugs are tested, and a table shows how many seeds each one needed.

import fs from "node:fs";
import { describe, expect, test } from "vitest";
import { defaultScenario } from "../../../../cluster/simulation/scenarios/default.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const SEEDS_MAX = 500;

/** For each bug, a checker that catches it. */
const CHECKER_BY_BUG: Readonly<Record<string, string>> = {
  "ack-after-one": "answers",
  "ack-before-durable": "lost-writes",
  "always-not-done": "siblings",
  "context-ignored": "siblings",
  "digest-as-data": "regular",
  "each-quorum-by-sum": "answers",
  "failure-is-done": "regular",
  "fresh-request-id": "siblings",
  "hint-removed-early": "hints",
  "hints-count": "answers",
  "hints-forgotten": "hints",
  "local-anywhere": "answers",
  "merge-overwrites": "lost-writes",
  "mint-twice": "siblings",
  "no-epochs": "lost-writes",
  "no-hints": "lost-writes",
  "pending-not-added": "answers",
  "read-first-answer": "regular",
  "read-one-less": "answers",
  "repair-not-blocking": "convergence",
  "scan-beyond-parts": "regular",
  "scan-first-set": "regular",
  "scan-part-short": "regular",
  "scan-repeats-a-key": "many",
  "scan-skips-a-key": "regular",
  "stand-ins-in-strict": "answers",
  "tombstones-dropped": "convergence",
  "wall-clock": "answers",
};

/** Bugs that are caught within the first few short seeds. */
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
    const bugs = defaultScenario.bugs.map(({ name }) => name);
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
