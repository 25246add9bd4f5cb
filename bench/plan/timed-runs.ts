// Plans the benchmarks of a suite that has a time limit, but no number of operations. The steady
// ones last their time. The others keep their default number, and the time may cut them short.

import { isSteadyWorkload } from "../../workloads/catalogue.ts";
import { computeOfferedRate } from "../measure/load-model.ts";
import { computeDefaultWarmup, type RunSettings } from "./combinations.ts";

export interface TimedSettings extends RunSettings {
  /** The warm-up of the steady benchmarks; present only if time alone limits them. */
  readonly timedWarmupOperations?: number;
}

/** @param hasWarmup whether the user has set the warm-up */
export function limitByTime<Run extends RunSettings>(run: Run, hasWarmup: boolean) {
  const { workload, offer, clients, cold } = run;
  // A closed loop without think time offers an infinite rate, and so gets the longest warm-up.
  const warmup = computeDefaultWarmup(computeOfferedRate(offer, clients) * workload.seconds!);
  return { ...run, timedWarmupOperations: hasWarmup || cold ? workload.warmupOperations : warmup };
}

/** Returns the settings of one benchmark, whose `operations` is 0 if time alone limits it. */
export function resolveLimits<Settings extends TimedSettings>(settings: Settings, name: string) {
  const { workload, timedWarmupOperations: warmupOperations } = settings;
  if (warmupOperations === undefined || !isSteadyWorkload(name)) return settings;
  return { ...settings, workload: { ...workload, operations: 0, warmupOperations } };
}

/** Returns the fields for a result's `config`, whose `operations` is for the other benchmarks. */
export function describeTimedBenchmarks({
  benchmarks,
  timedWarmupOperations,
}: TimedSettings & { readonly benchmarks: readonly string[] }): object {
  if (timedWarmupOperations === undefined) return {};
  const timedBenchmarks = benchmarks.filter(isSteadyWorkload);
  return { timedBenchmarks, ...(benchmarks.every(isSteadyWorkload) && { operations: 0 }) };
}
