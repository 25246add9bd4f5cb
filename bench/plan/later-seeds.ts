// Runs on one store need different seeds. With the same seed, a run would write to many keys the
// values that the earlier run has left there, and some engines skip such writes.

import type { PlannedRun } from "./planned-run.ts";

/** The distance between such seeds, so that runs with neighbouring seeds share no stream. */
const SEED_STEP = 1_000_003;

export function advanceSeed(seed: number, steps: number): number {
  return (seed + SEED_STEP * steps) % Number.MAX_SAFE_INTEGER;
}

/** @param earlierRuns the number of runs that may have had the same seed on this store */
export function withLaterSeed(run: PlannedRun, earlierRuns: number): PlannedRun {
  if (earlierRuns === 0) return run;
  // Steps of 1 are those between the benchmarks of one db_bench sequence.
  const advance = (seed: number) => advanceSeed(seed, 1000 * earlierRuns);
  const workload = { ...run.workload };
  const { core, dbBench } = workload;
  if (core !== undefined) {
    const settings = { ...core.core.core, seed: advance(core.core.core.seed) };
    workload.core = { ...core, core: { ...core.core, core: settings } };
  }
  if (dbBench !== undefined) {
    const writer = dbBench.writer && { ...dbBench.writer, seed: advance(dbBench.writer.seed) };
    workload.dbBench = { ...dbBench, seed: advance(dbBench.seed), ...(writer && { writer }) };
  }
  return { ...run, seed: advance(run.seed), workload };
}

/**
 * Gives a workload of a sequence another seed if an earlier one has the same writes. YCSB's A and F
 * do, because both write in half of their operations. The benchmarks of db_bench and of rivals
 * have seeds of their own.
 */
export function separateFromTwins(run: PlannedRun): PlannedRun {
  const { sequence, workload, rival } = run;
  if (sequence === undefined || workload.dbBench !== undefined || rival !== undefined) return run;
  const identify = (name: string) => (name === "workloadf" ? "workloada" : name);
  const earlier = sequence.workloads.slice(0, sequence.position);
  const twins = earlier.filter((name) => identify(name) === identify(workload.name));
  return withLaterSeed(run, twins.length);
}
