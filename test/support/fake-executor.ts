// Executors for tests whose subject is neither the child process nor the measured value.
//
// The fake replaces only the store and the load generator. Phases, labels, rows and accounts come
// from the code that makes the real ones, so they cannot differ in form.

import fs from "node:fs";
import path from "node:path";
import { computeQuotas } from "../../bench/measure/loop.ts";
import type { RunOptions } from "../../bench/measure/phase.ts";
import { Recorder } from "../../bench/measure/recorder.ts";
import type { Settle } from "../../bench/measure/result.ts";
import type { MeasuredOutcome } from "../../bench/measure/shared-workload.ts";
import { newOperation, Outcome } from "../../bench/measure/target.ts";
import { systemTimer } from "../../bench/measure/timer.ts";
import type { PlannedRun, PlannedTrial } from "../../bench/plan/planned-run.ts";
import { executeOnSameDataSet, executeRealTimeTrial } from "../../bench/run/execute-run.ts";
import { type ExecuteTrial, executeTrial } from "../../bench/run/execute-trial.ts";
import { markStoreClosed, markStoreOpen } from "../../bench/run/kept-stores.ts";
import { Slicer } from "../../bench/run/worker/slicer.ts";
import { loadMeasuredEngine } from "../../bench/stores/measured-engine.ts";
import { describeClusterForRows } from "../../bench/targets/row-names.ts";
import { type RunTarget, withSettings } from "../../bench/targets/run-target.ts";
import { completeOptions } from "../../engines/options.ts";
import { loadEngine } from "../../engines/registry.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Row } from "../../reports/model/result.ts";
import { OperationKind } from "../../workloads/workload.ts";

export interface FakeOptions {
  /** The speed of the store, which an open loop may not reach. Default: 1000. */
  readonly opsPerSec?: (run: PlannedRun) => number;
  /** The latency of every operation. Default: the time that the speed leaves each client. */
  readonly latencyNs?: (run: PlannedRun) => number;
  /**
   * Called in the measured part of each run. If it throws, the trial fails with that error. If it
   * aborts the signal of the benchmark, the row is partial and the last.
   */
  readonly onRun?: (run: PlannedRun) => void | Promise<void>;
  /** Changes a row, for example to add the staleness of a cluster, which the fake never judges. */
  readonly amendRow?: (row: Row, run: PlannedRun) => Row;
}

/** It is a part of a context: `cliWith(createFakeExecutor(), "run", file)`. */
export interface FakeExecutor {
  readonly executeTrial: ExecuteTrial;
  /** Advances only by the time that the runs claim to have taken. */
  readonly clock: Clock;
  /** All trials so far, in the order in which they began. */
  readonly trials: readonly PlannedTrial[];
}

/**
 * The passes of db_bench (scans, batches, a writer beside readers) run on the engine `null`, at a
 * speed that is deterministic but not the given one. Computed runs are executed for real.
 */
export function createFakeExecutor(options: FakeOptions = {}): FakeExecutor {
  const trials: PlannedTrial[] = [];
  let nowNs = 0;
  const execute: ExecuteTrial = async function* (trial, observer, host) {
    trials.push(trial);
    if (trial.runs[0]!.target === "computed") return yield* executeTrial(trial, observer, host);
    const { isSample = false } = trial;
    let { kept, runs: pending } = trial;
    while (pending.length > 0) {
      if (kept !== undefined) {
        markStoreOpen(kept, isSample);
        fs.mkdirSync(kept.dir, { recursive: true });
        fs.writeFileSync(path.join(kept.dir, "records"), "fake");
      }
      const dir = kept?.dir ?? host.dataParent;
      const target = await createTarget(pending[0]!, dir, kept?.changes !== undefined, options);
      const isEngine = pending[0]!.target === "engine";
      const settling = isEngine ? { ...observer, settle } : observer;
      let count = 0;
      for await (const row of executeOnSameDataSet(target, pending, settling, { kept, isSample })) {
        const run = pending[count++]!;
        nowNs += row.elapsedNs + 1e6 * row.warmup.ms;
        yield options.amendRow?.(row, run) ?? row;
      }
      if (kept !== undefined && !isSample) markStoreClosed(kept);
      pending = observer.signal.aborted ? [] : pending.slice(count);
      kept = kept === undefined || pending[0]?.finds === "empty" ? undefined : { dir: kept.dir };
    }
  };
  return { executeTrial: execute, clock: { now: () => nowNs }, trials };
}

/**
 * Runs real engines in this process, one trial after the other, and all other trials as usual.
 * There are no time slices and no memory limits, and a sample is closed instead of killed.
 */
export const executeInProcess: ExecuteTrial = async function* (trial, observer, host) {
  if (trial.runs[0]!.target !== "engine") return yield* executeTrial(trial, observer, host);
  const { timeSlices, dataParent } = host;
  const slicer = new Slicer(trial.kept?.dir ?? dataParent, observer.signal, trial.isSample);
  const real = { clock: slicer.time, timer: slicer.time, dataParent };
  // A rehearsal only makes the figures better.
  const start = { ...trial, rehearsal: [] };
  const rows = executeRealTimeTrial(start, { ...observer, settle: slicer.settle }, real);
  try {
    for (;;) {
      const step = await timeSlices.runInSlices(() => rows.next());
      if (step.done) return;
      yield step.value;
    }
  } finally {
    await rows.return();
  }
};

/** The store has nothing left to do after its writes. */
const settle: Settle = async (_store, isUnsettled) => {
  if (isUnsettled) return undefined;
  return { syncNs: 0, compactionNs: 0, leftBytes: 0, costs: { cpuNs: 0 } };
};

async function createTarget(
  run: PlannedRun,
  dir: string,
  isLeft: boolean,
  options: FakeOptions,
): Promise<RunTarget> {
  const isDatabase = run.target === "store";
  const module = await loadMeasuredEngine(isDatabase ? "null" : run.engine);
  const store = await (await loadEngine("null")).open(completeOptions({ dir }));
  Object.assign(store, { supports: module.supports, compact: async () => {} });
  const name = isDatabase ? run.engine : withSettings(module.name, run.engineSettings);
  let nowNs = 0;
  return {
    module: {
      name,
      version: () => "fake",
      ...(run.cluster && describeClusterForRows(run, run.cluster)),
    },
    clock: { now: () => (nowNs += 1000) },
    timer: { ...systemTimer, reference: undefined },
    checked: undefined,
    isPreloaded: isLeft,
    // The load of an engine gives the size of its data. That of a cluster would only wait.
    fill: async (load) => (run.target === "engine" ? load(store) : undefined),
    open: async () => store,
    closeTemporarily: async () => dir,
    close: () => store.close(),
    injectFaults: () => {},
    measure: (phase, _shared, planned) => measure(phase, planned, options),
  };
}

/** Records the operations of the real workload at even distances, without sending them. */
async function measure(
  phase: RunOptions,
  run: PlannedRun,
  options: FakeOptions,
): Promise<MeasuredOutcome> {
  const { offer, signal, maxSeconds, warmupOperations } = phase;
  const { total, quotas } = computeQuotas(phase);
  const clients = quotas.length;
  const speed = options.opsPerSec?.(run) ?? 1000;
  const opsPerSec = offer.kind === "open" ? Math.min(speed, offer.ratePerSec) : speed;
  const latencyNs = options.latencyNs?.(run) ?? (clients * 1e9) / speed;
  const inTime = Math.max(1, Math.round((maxSeconds ?? Number.POSITIVE_INFINITY) * opsPerSec));
  const planned = total === 0 ? inTime : Math.min(total, inTime);
  // The warm-up for a time is a phase too.
  if (maxSeconds === run.workload.seconds) await options.onRun?.(run);
  const count = signal.aborted ? Math.ceil(planned / 2) : planned;

  const recorder = new Recorder({
    latency: phase.latency,
    openLoop: offer.kind === "open",
    startNs: 0,
    notFoundFails: phase.notFoundFails,
    warmup: warmupOperations > 0,
  });
  const kinds = drawKinds(phase);
  const timeAfterNs = (operations: number) => (operations * 1e9) / opsPerSec;
  const finished = warmupOperations + count;
  for (let i = 0; i < finished; i++) {
    if (i > 0 && i === warmupOperations) recorder.beginMeasurement(timeAfterNs(i));
    recorder.onHeartbeat(timeAfterNs(i));
    recorder.record(kinds[i % kinds.length]!, Outcome.ok, 0, 0, latencyNs);
  }
  const elapsedNs = timeAfterNs(finished);
  phase.onProgress?.({ finished, total: total && total + warmupOperations, elapsedNs, opsPerSec });
  return {
    ...recorder.finish(elapsedNs),
    loop: describeLoop(phase, clients),
    partial: signal.aborted,
    ...(planned < total && !signal.aborted && { cutShortOf: total }),
    notes: [],
    watched: { costs: { cpuNs: 1000 * count } },
  };
}

const KINDS_DRAWN = 100;

/** Returns the kinds of the first operations of the workload, which the rest repeats. */
function drawKinds({ phase, workload }: RunOptions): OperationKind[] {
  if (phase === "load") return [OperationKind.insert];
  if (workload.kinds.length === 1) return [...workload.kinds];
  const client = workload.runClient(0, 1);
  const operation = newOperation();
  const length = Math.min(KINDS_DRAWN, workload.operationCount || KINDS_DRAWN);
  return Array.from({ length }, () => {
    client.next(operation);
    return operation.kind;
  });
}

function describeLoop({ offer }: RunOptions, clients: number): Row["loop"] {
  if (offer.kind === "closed") return { ...offer, clients };
  const { schedule: _, ...arrivals } = offer;
  return { ...arrivals, clients, invalid: false };
}
