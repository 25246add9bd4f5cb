// Trial executors for tests that depend neither on child processes nor on real measurements.
//
// A trial is a sequence of runs on one store. Its `kept` is a store folder that is reused by later
// trials, and `kept.changes` is set once that store has been loaded. `isAged` marks one of
// several trials on a kept store, each of which normally ends with kill -9.
//
// The fake replaces only the store and the load generator. Phases, labels, rows and accounting come
// from the production code, so their format always matches the real one.

import fs from "node:fs";
import path from "node:path";
import { computeQuotas } from "../../bench/measure/loops/loop.ts";
import type { RunOptions } from "../../bench/measure/phase.ts";
import { Recorder } from "../../bench/measure/record/recorder.ts";
import type { Settle } from "../../bench/measure/result.ts";
import type { MeasuredOutcome } from "../../bench/measure/shared-workload.ts";
import { newOperation, Outcome } from "../../bench/measure/target.ts";
import { systemTimer } from "../../bench/measure/time/timer.ts";
import type { PlannedRun, PlannedTrial } from "../../bench/plan/planned-run.ts";
import { executeOnSameDataSet, executeRealTimeTrial } from "../../bench/run/execute-run.ts";
import { type ExecuteTrial, executeTrial } from "../../bench/run/execute-trial.ts";
import { executeInRounds, identifyCluster } from "../../bench/run/rounds/shared-cluster.ts";
import { withSettling } from "../../bench/run/stores/settle.ts";
import { markStoreClosed, markStoreOpen } from "../../bench/run/stores/store-state.ts";
import { loadMeasuredEngine } from "../../bench/stores/measured-engine.ts";
import { describeClusterForRows } from "../../bench/targets/row-names.ts";
import { describeEngineForRows, type RunTarget } from "../../bench/targets/run-target.ts";
import { completeOptions } from "../../engines/options.ts";
import { loadEngine } from "../../engines/registry.ts";
import { type Clock, systemClock } from "../../engines/storage/machine.ts";
import { COSTS_REVISION } from "../../reports/analysis/metrics/revisions.ts";
import type { Row } from "../../reports/model/result.ts";
import { OperationKind } from "../../workloads/workload.ts";

export interface FakeOptions {
  /** The store's maximum throughput. An open loop may offer less. Default: 1000. */
  readonly opsPerSec?: (run: PlannedRun) => number;
  /** The latency of every operation. Default: the number of clients divided by the throughput. */
  readonly latencyNs?: (run: PlannedRun) => number;
  /**
   * Called in the measured phase of each run, or in each slice of a trial in rounds. If it throws,
   * the trial fails with that error. If it aborts the benchmark's signal, the row is partial and no
   * further rows follow.
   */
  readonly onRun?: (run: PlannedRun) => void | Promise<void>;
  /** Modifies a row, for example to add staleness, which the fake does not measure. */
  readonly amendRow?: (row: Row, run: PlannedRun) => Row;
}

/** Can be passed as part of a CLI context: `cliWith(createFakeExecutor(), "run", file)`. */
export interface FakeExecutor {
  readonly executeTrial: ExecuteTrial;
  /** Advances only by the durations that the fake runs report. */
  readonly clock: Clock;
  /** All trials so far, in the order in which they began. */
  readonly trials: readonly PlannedTrial[];
}

/**
 * Creates the fake executor. The special db_bench passes (scans, batches, a writer concurrent with
 * readers) run on the `null` engine, at a deterministic speed that ignores `opsPerSec`. Runs with
 * the target "computed", which calculate their metrics without a store, are executed for real.
 */
export function createFakeExecutor(options: FakeOptions = {}): FakeExecutor {
  const trials: PlannedTrial[] = [];
  let nowNs = 0;
  const execute: ExecuteTrial = async function* (trial, observer, host) {
    if (trial.loadsEachRun && trial.runs.length > 1) {
      for (const run of trial.runs) yield* execute({ ...trial, runs: [run] }, observer, host);
      return;
    }
    trials.push(trial);
    if (trial.runs[0]!.target === "computed") return yield* executeTrial(trial, observer, host);
    const { rounds } = trial;
    if (rounds !== undefined) {
      using timeShare = host.turns.join(identifyCluster(trial.runs));
      const target = await createTarget(trial.runs[0]!, host.dataParent, false, options);
      let count = 0;
      for await (const row of executeInRounds(
        target,
        { ...trial, rounds },
        { ...observer, timeShare },
      )) {
        nowNs += row.elapsedNs;
        yield options.amendRow?.(row, trial.runs[count++]!) ?? row;
      }
      return;
    }
    const { isAged = false } = trial.runs[0]!;
    let { kept, runs: pending } = trial;
    while (pending.length > 0) {
      if (kept !== undefined) {
        markStoreOpen(kept);
        fs.mkdirSync(kept.dir, { recursive: true });
        fs.writeFileSync(path.join(kept.dir, "records"), "fake");
      }
      const dir = kept?.dir ?? host.dataParent;
      const target = await createTarget(pending[0]!, dir, kept?.changes !== undefined, options);
      const isEngine = pending[0]!.target === "engine";
      const settling = isEngine ? { ...observer, settle } : observer;
      let count = 0;
      for await (const built of executeOnSameDataSet(target, pending, settling, kept)) {
        const run = pending[count++]!;
        // The fake stores nothing, so it cannot take the check that a real engine passes.
        const isChecked = isEngine && run.engine !== "null" && !built.partial;
        const row: Row = {
          ...built,
          ...(isChecked && { checks: { results: { verdict: "passed" } } }),
          ...(isEngine && { costsRevision: COSTS_REVISION }),
          ...(isAged && { stats: { ...built.stats, diskBytes: 4096 } }),
        };
        nowNs += row.elapsedNs + 1e6 * row.warmup.ms;
        yield options.amendRow?.(row, run) ?? row;
      }
      if (kept !== undefined && !isAged) markStoreClosed(kept);
      pending = observer.signal.aborted ? [] : pending.slice(count);
      // `finds` is the state in which a run expects the store.
      kept = kept === undefined || pending[0]?.finds === "empty" ? undefined : { dir: kept.dir };
    }
  };
  return { executeTrial: execute, clock: { now: () => nowNs }, trials };
}

/**
 * Runs trials of engines in this process, and all other trials as usual. There are no memory
 * limits, and an aged store is closed instead of killed.
 */
export const executeInProcessWithRehearsal: ExecuteTrial = async function* (trial, observer, host) {
  if (trial.runs[0]!.target !== "engine") return yield* executeTrial(trial, observer, host);
  const { dataParent } = host;
  const settling = withSettling(observer, trial.kept?.dir ?? dataParent, !!trial.runs[0]!.isAged);
  yield* executeRealTimeTrial(trial, settling, {
    clock: systemClock,
    timer: systemTimer,
    dataParent,
  });
};

/** Also skips the rehearsal of an engine, a warm-up run that only improves the measured values. */
export const executeInProcess: ExecuteTrial = (trial, observer, host) => {
  const isEngine = trial.runs[0]!.target === "engine";
  const planned = isEngine ? { ...trial, rehearsal: [] } : trial;
  return executeInProcessWithRehearsal(planned, observer, host);
};

/** Reports that the store has no pending syncs or compactions after its writes. */
const settle: Settle = async (_store, shouldDefer) => {
  if (shouldDefer) return undefined;
  return { syncNs: 0, compactionNs: 0, leftBytes: 0, costs: { cpuNs: 0 } };
};

async function createTarget(
  run: PlannedRun,
  dir: string,
  isPreloaded: boolean,
  options: FakeOptions,
): Promise<RunTarget> {
  const isDatabase = run.target === "store";
  const module = await loadMeasuredEngine(isDatabase ? "null" : run.engine);
  const store = await (await loadEngine("null")).open(completeOptions({ dir }));
  Object.assign(store, { supports: module.supports, compact: async () => {} });
  let nowNs = 0;
  return {
    module: {
      ...(isDatabase ? { name: run.engine } : describeEngineForRows(run, module.name)),
      version: () => (isDatabase ? "fake" : module.version()),
      ...(run.cluster && describeClusterForRows(run, run.cluster)),
    },
    clock: { now: () => (nowNs += 1000) },
    timer: { ...systemTimer, reference: undefined },
    // The fake has no consistency checker.
    checked: undefined,
    isPreloaded,
    // An engine runs the load phase, which is needed to compute its data size. Other targets skip
    // it to save time.
    fill: async (load) => (run.target === "engine" ? load(store) : undefined),
    open: async () => store,
    closeTemporarily: async () => dir,
    close: () => store.close(),
    injectFaults: () => {},
    switchQuorum: (other) => describeClusterForRows(other, other.cluster!),
    measure: (phase, _shared, planned) => measure(phase, planned, options),
  };
}

/** Records evenly spaced operations of the real workload, without sending them. */
async function measure(
  phase: RunOptions,
  run: PlannedRun,
  options: FakeOptions,
): Promise<MeasuredOutcome> {
  // `offer` is the load model: an open or a closed loop.
  const { offer, signal, maxSeconds, warmupOperations } = phase;
  const { total, quotas } = computeQuotas(phase);
  const clients = quotas.length;
  const speed = options.opsPerSec?.(run) ?? 1000;
  const opsPerSec = offer.kind === "open" ? Math.min(speed, offer.ratePerSec) : speed;
  const latencyNs = options.latencyNs?.(run) ?? (clients * 1e9) / speed;
  const operationsInTimeLimit = Math.max(
    1,
    Math.round((maxSeconds ?? Number.POSITIVE_INFINITY) * opsPerSec),
  );
  const planned = total === 0 ? operationsInTimeLimit : Math.min(total, operationsInTimeLimit);
  // A timed warm-up is a separate phase, for which onRun must not be called. A slice has no limit.
  if (maxSeconds === run.workload.seconds || maxSeconds === Number.POSITIVE_INFINITY)
    await options.onRun?.(run);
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
    // The time limit ended the run before the requested total.
    ...(planned < total && !signal.aborted && { cutShortOf: total }),
    notes: [],
    // The resource usage during the run.
    watched: { costs: { cpuNs: 1000 * count } },
  };
}

const KINDS_DRAWN = 100;

/**
 * Returns the kinds of the workload's first operations. The rest of the run cycles through them.
 */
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
