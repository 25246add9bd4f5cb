// Plans a run that replays a trace at its recorded times (the setting `speed`), or from a model.

import type { OperationTrace } from "../../workloads/traces/operation-trace.ts";
import { getReplaySpeed } from "../measure/loops/load-model.ts";
import { planDraw } from "../system/input/trace-source.ts";
import type { PlannedRun } from "./planned-run.ts";

/** Keeps the mean rate finite if all replayed operations have the same time. */
const DURATION_SECONDS_MIN = 0.001;

/** Returns why the trace cannot be replayed in time, or undefined if it can. */
export function findTimingProblem(trace: OperationTrace, file: string): string | undefined {
  if (trace.timeProblem === undefined) return undefined;
  const fix = "remove speed, or replace it with a rate";
  return `cannot replay ${file} at its recorded times: ${trace.timeProblem}; ${fix}`;
}

/**
 * Limits a run with a speed to one pass over its trace, and sets its rate to the mean rate of that
 * pass, from which the duration is estimated. Returns other runs unchanged.
 */
export function fitToTrace<Run extends Pick<PlannedRun, "workload" | "offer">>(
  run: Run,
  { timesUs, loaded }: OperationTrace,
): Run {
  const speed = getReplaySpeed(run.offer);
  if (speed === undefined || timesUs === undefined) return run;
  const { operations, warmupOperations, seconds = Number.POSITIVE_INFINITY } = run.workload;
  const { length } = timesUs;
  const count = operations === 0 ? length : Math.min(length, operations + warmupOperations);
  const warmup = Math.min(warmupOperations, count - 1);
  const limitUs = timesUs[warmup]! + 1e6 * seconds * speed;
  const dueCount = timesUs.findLastIndex((timeUs, i) => i < count && timeUs <= limitUs) + 1;
  const durationSeconds = Math.min(limitUs, timesUs[count - 1]!) / 1e6 / speed;
  // A time limit that selects the start of the trace does not cut the run short.
  const isTimed = count === length && dueCount < count;
  return {
    ...run,
    workload: {
      ...run.workload,
      records: loaded.length,
      operations: isTimed ? 0 : count - warmup,
      warmupOperations: warmup,
    },
    offer: { ...run.offer, ratePerSec: dueCount / Math.max(DURATION_SECONDS_MIN, durationSeconds) },
  };
}

/** Sizes the draw of a run whose trace is a model. Returns other runs unchanged. */
export function withModelDraw<Run extends Pick<PlannedRun, "workload">>(run: Run): Run {
  const { trace, operations, warmupOperations, records } = run.workload;
  const total = operations === 0 ? 0 : operations + warmupOperations;
  const draw = trace === undefined ? undefined : planDraw(trace, total, records);
  return draw === undefined ? run : { ...run, workload: { ...run.workload, draw } };
}
