// Checks the guarantees of membership over many seeds, and that the checkers catch the planted
// bugs. With RINGBENCH_NIGHTLY=1 it runs 1,000 seeds, and prints how many seeds each bug needed.

import { describe, expect, test } from "vitest";
import type { MemberPlan } from "../../../../cluster/simulation/membership/plan.ts";
import { membershipScenario } from "../../../../cluster/simulation/scenarios/membership.ts";
import { drawPlan } from "../../../../cluster/simulation/simulate.ts";
import { Random } from "../../../../workloads/random.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const SEEDS_MAX = 200;

/**
 * For each bug, the checker that catches it. The checkers:
 *  - "accuracy": a live member is not considered dead for long.
 *  - "convergence": all members list all others, with their latest metadata.
 *  - "detection": all members declare a dead member dead in time.
 *  - "incarnations": no incarnation number decreases.
 *  - "stalls": a process does not suspect others right after it has stalled.
 *  - "strangers": no member lists a member of another cluster.
 */
const CHECKER_BY_BUG: Readonly<Record<string, string>> = {
  "dead-forgotten": "accuracy", // Dead members are never probed again.
  "dead-wins": "incarnations", // A death report with an old incarnation is accepted.
  "foreign-taken": "strangers", // Messages from another cluster are accepted.
  "incarnation-anew": "incarnations", // A restarted process starts at incarnation 1.
  "left-as-dead": "convergence", // A member that left is treated as dead.
  "meta-unraised": "convergence", // Metadata changes without a new incarnation.
  "no-refutation": "accuracy",
  "push-pull-kills": "accuracy", // Push-pull marks a member dead instead of suspect.
  "stale-ignored": "convergence", // An outdated incarnation is not corrected.
  "stall-uncounted": "stalls", // A process does not detect its own stalls.
  "suspicion-stays": "detection", // A suspicion never times out.
};

/** Bugs that are caught within the first few seeds. */
const QUICK_BUGS = ["incarnation-anew", "no-refutation", "suspicion-stays"];

async function findExposingSeed(bug: string): Promise<number | undefined> {
  let found: number | undefined;
  await runScenario(membershipScenario, {
    seeds: upTo(SEEDS_MAX),
    minutes: 1,
    planted: bug,
    onSeed: (seed, { verdicts }) => {
      const verdict = verdicts.find(({ checker }) => checker === CHECKER_BY_BUG[bug]);
      if (verdict !== undefined && verdict.violations.length > 0) found = seed;
    },
    isInterrupted: () => found !== undefined,
  });
  return found;
}

describe("the membership scenario", () => {
  test("upholds every guarantee in every seed, and exercises every checker", async () => {
    const seeds = upTo(isNightly ? 1000 : 8);
    const result = await runScenario(membershipScenario, { seeds, minutes: isNightly ? 1 : 0.2 });
    const { violations, checked, marks, faultsByKind, measures } = result;
    expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
    for (const checker of ["detection", "accuracy", "convergence", "incarnations"]) {
      expect(checked[checker], checker).toBeGreaterThan(1000 * seeds.length);
    }
    expect(checked.stalls).toBe(4 * seeds.length);
    expect(checked.strangers).toBeGreaterThan(0);
    // Coverage marks count how often each labelled code path was reached.
    for (const [mark, times] of Object.entries(marks)) {
      const isRare = mark === "membership gave a suspect more time after a stall";
      if (isNightly || !isRare) expect(times, mark).toBeGreaterThan(0);
    }
    const kinds = ["disk-loss", "kill", "loss", "partition", "slow-node"];
    if (isNightly) kinds.push("clog", "clock-jump", "duplicate", "noise", "one-way", "reorder");
    expect(Object.keys(faultsByKind)).toEqual(expect.arrayContaining(kinds));
    // Every scripted death was detected by all members.
    for (const counts of Object.values(measures.counts as Record<string, Record<string, number>>)) {
      expect(counts.found).toBe(counts.deaths);
    }
    // On average, a dead member is first probed after 1.6 probe intervals (SWIM, section 3.1), each
    // of at most one second. The scenario's checkers use the worst-case bounds instead.
    const metrics = membershipScenario.computeMetrics!(measures.counts!) as Readonly<
      Record<string, { readonly firstSuspectMs: number }>
    >;
    expect(metrics.swim!.firstSuspectMs).toBeLessThan(4000);
    if (isNightly) console.info(metrics);
  });

  test("covers all sizes, numbers of seed nodes, detectors and kinds of foreign node", () => {
    const shapes = upTo(200).map((seed) => {
      return (drawPlan(membershipScenario, new Random(seed), 1) as MemberPlan).shape;
    });
    const sizes = new Set(shapes.map(({ members }) => members.length));
    expect([Math.min(...sizes), Math.max(...sizes)]).toEqual([5, 15]);
    const kinds = shapes.map(({ detector, profile, foreignNode }) => {
      return `${detector} ${profile} ${foreignNode?.reason}`;
    });
    expect(new Set(kinds).size).toBe(12);
    expect(shapes.filter(({ seeds }) => seeds.length === 2).length).toBeGreaterThan(50);
  });

  test("has a checker for every planted bug", () => {
    expect(Object.keys(CHECKER_BY_BUG)).toEqual(Object.keys(membershipScenario.bugs));
  });

  test.each(isNightly ? Object.keys(CHECKER_BY_BUG) : QUICK_BUGS)(
    "catches the bug %s",
    async (bug) => {
      const seed = await findExposingSeed(bug);
      expect(seed, `${bug} by ${CHECKER_BY_BUG[bug]} within ${SEEDS_MAX} seeds`).toBeGreaterThan(0);
      if (isNightly) console.info(`${bug}: ${CHECKER_BY_BUG[bug]}, seed ${seed}`);
    },
  );
});
