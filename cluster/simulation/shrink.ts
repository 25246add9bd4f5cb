// Shrinks a failing plan to fewer faults and operations, as long as it still fails.
//
// Steps:
//  1. Find approximately the shortest prefix of the operations that fails, by bisection. This makes
//     all later runs faster.
//  2. Apply `ddmin` to the faults, then to the operations (Zeller and Hildebrandt, "Simplifying and
//     Isolating Failure-Inducing Input", IEEE TSE 2002, section 3). The list is cut into two
//     pieces. If the plan still fails without one of them, that piece is dropped; otherwise the
//     number of pieces doubles, until each has one item.

import assert from "node:assert";
import type { SeedPlan } from "./scenario.ts";

/** The faults and operations to keep, as ascending indexes into the lists of the original plan. */
export interface PlanSubset {
  readonly faults: readonly number[];
  readonly operations: readonly number[];
}

export interface ShrinkResult {
  readonly kept: PlanSubset;
  /** The number of runs that the search made. */
  readonly attempts: number;
  /** Whether the search reached its limit on runs, in which case `kept` may not be minimal. */
  readonly hasReachedLimit: boolean;
}

export function keepAll(plan: SeedPlan): PlanSubset {
  return { faults: [...plan.faults.keys()], operations: [...plan.operations.keys()] };
}

/** Returns the plan with only the kept faults and operations. */
export function selectPlanSubset(plan: SeedPlan, kept: PlanSubset): SeedPlan {
  const pick = <T>(items: readonly T[], indexes: readonly number[]): T[] =>
    indexes.map((index) => {
      assert(
        index < items.length,
        "the index of a selected fault or operation must be within the plan",
      );
      return items[index]!;
    });
  return {
    ...plan,
    faults: pick(plan.faults, kept.faults),
    operations: pick(plan.operations, kept.operations),
  };
}

/**
 * Searches for a smaller plan that still fails, with at most `attemptsMax` runs. `fails` runs a
 * plan, and must return true for the original plan.
 */
export async function shrinkPlan(
  plan: SeedPlan,
  fails: (plan: SeedPlan) => Promise<boolean>,
  attemptsMax: number,
): Promise<ShrinkResult> {
  let kept = keepAll(plan);
  let attempts = 0;
  let isStopped = false;
  const stillFails = async (candidate: PlanSubset): Promise<boolean> => {
    if (attempts >= attemptsMax) {
      isStopped = true;
      return false;
    }
    attempts++;
    return fails(selectPlanSubset(plan, candidate));
  };
  const prefix = await findShortestFailingPrefix(kept.operations, (operations) =>
    stillFails({ ...kept, operations }),
  );
  kept = { ...kept, operations: prefix };
  for (const list of ["faults", "operations"] as const) {
    const smallest = await ddmin(kept[list], (items) => stillFails({ ...kept, [list]: items }));
    kept = { ...kept, [list]: smallest };
  }
  return { kept, attempts, hasReachedLimit: isStopped };
}

/** Finds the shortest prefix that fails, to within a sixteenth of the list. */
async function findShortestFailingPrefix(
  items: readonly number[],
  fails: (items: readonly number[]) => Promise<boolean>,
): Promise<readonly number[]> {
  let passing = 0;
  let failing = items.length;
  while (failing - passing > items.length / 16 && failing - passing > 1) {
    const middle = Math.floor((passing + failing) / 2);
    if (await fails(items.slice(0, middle))) failing = middle;
    else passing = middle;
  }
  return items.slice(0, failing);
}

async function ddmin(
  items: readonly number[],
  fails: (items: readonly number[]) => Promise<boolean>,
): Promise<readonly number[]> {
  if (items.length > 0 && (await fails([]))) return [];
  let remaining = items;
  let pieces = 2;
  while (remaining.length >= 2) {
    const size = Math.ceil(remaining.length / pieces);
    const complement = await findFailingComplement(fails, remaining, size);
    if (complement !== undefined) {
      remaining = complement;
      pieces = Math.max(2, pieces - 1);
    } else if (size === 1) break;
    else pieces = Math.min(remaining.length, pieces * 2);
  }
  return remaining;
}

async function findFailingComplement(
  fails: (items: readonly number[]) => Promise<boolean>,
  items: readonly number[],
  size: number,
): Promise<readonly number[] | undefined> {
  for (let from = 0; from < items.length; from += size) {
    const complement = [...items.slice(0, from), ...items.slice(from + size)];
    if (await fails(complement)) return complement;
  }
  return undefined;
}
