// Executes a plan for `run`, `engines`, `start` and `quorum`, which differ only in their turns.
//
//  1. Turns in real time run one after the other in the order of the plan, so that each store has
//     the machine to itself. Engines with the same workload share a turn, in which they are
//     measured side by side.
//  2. Turns in virtual time come last and run concurrently, since load on the machine does not
//     affect their figures.
//  3. After an interrupt or a failure, running turns are completed, and no others begin.

import type { RunSettings } from "../plan/combinations.ts";

/** Measures one store, or several side by side. */
interface Turn {
  readonly isVirtual: boolean;
  /** Stores each row as soon as it is complete. Rejects with an error that ends the whole plan. */
  run(): Promise<void>;
}

interface PlanOptions {
  readonly signal: AbortSignal;
  /** Number of concurrent turns in virtual time, at least 1. */
  readonly virtualAtOnce: number;
}

/** `failure` is the error that ended the plan early, except for an interrupt. */
export async function runPlan(
  turns: readonly Turn[],
  { signal, virtualAtOnce }: PlanOptions,
): Promise<{ readonly failure?: unknown }> {
  const failures: unknown[] = [];
  const runAll = async (left: Iterable<Turn>): Promise<void> => {
    for (const turn of left) {
      if (signal.aborted || failures.length > 0) return;
      await turn.run().catch((failure: unknown) => failures.push(failure));
    }
  };
  await runAll(turns.filter(({ isVirtual }) => !isVirtual));
  const virtual = turns.filter(({ isVirtual }) => isVirtual).values();
  await Promise.all(Array.from({ length: virtualAtOnce }, () => runAll(virtual)));
  return failures.length === 0 ? {} : { failure: failures[0] };
}

/** @param own told apart from all others, also with the same workload */
export function demandOf({ workload, cacheBytes, memoryBytes }: RunSettings, own: string): Demand {
  const bytes = memoryBytes ?? workload.records * workload.valueBytes + cacheBytes;
  return { key: JSON.stringify([own, workload]), bytes };
}

interface Demand {
  /** Equal for those that may be together. */
  readonly key: string;
  readonly bytes: number;
}

/** Makes groups as large as there is room for, each at the place of its first member. */
export function inRoom<T>(
  all: readonly T[],
  roomBytes: number,
  demandOf: (each: T) => Demand,
): T[][] {
  const groups: { readonly members: T[]; readonly key: string; bytes: number }[] = [];
  for (const each of all) {
    const { key, bytes } = demandOf(each);
    const group = groups.find((its) => its.key === key && its.bytes + bytes <= roomBytes);
    if (group === undefined) groups.push({ members: [each], key, bytes });
    else {
      group.members.push(each);
      group.bytes += bytes;
    }
  }
  return groups.map(({ members }) => members);
}
