// Estimates how long a plan takes. Each target states its usual speed, and a short probe run
// measures the planned engines on this machine. The estimate ignores the background work of large
// stores, so it is corrected while the plan runs (remaining-time.ts).

import { isBuiltInEngine } from "../../../engines/registry.ts";
import type { Row } from "../../../reports/model/result.ts";
import { findAgeingPhase, IDLE_SECONDS } from "../../../workloads/ageing/phases.ts";
import { findDbBenchmark } from "../../../workloads/db-bench/benchmarks.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { computeOfferedRate } from "../../measure/loops/load-model.ts";
import { SILENT_PROGRESS } from "../../measure/progress.ts";
import { planNodeWarmup } from "../../plan/node-warmup.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import type { PlannedRun, RunWorkload } from "../../plan/planned-run.ts";
import type { TrialShape } from "../../plan/protocol.ts";
import {
  getStoreTarget,
  getTarget,
  isEmbedded,
  isSimulated,
  isVirtual,
  startsNodeProcesses,
} from "../../targets.ts";
import type { ExecuteRun } from "../execute-run.ts";

/** With large values, their bytes limit the speed. */
const VALUE_BYTES_PER_SEC = 60 * 2 ** 20;

/** Operations per virtual second of a client in closed loop. */
const VIRTUAL_OPS_PER_CLIENT = 300;

export interface EstimatedRun extends PlannedRun, Pick<ExperimentRun, "search"> {
  /** Whether the store is already loaded. Default: in a sequence, after its first run. */
  readonly isLoaded?: boolean;
}

/** Returns the operations per second of a run's engine, or undefined if it was not probed. */
export type RateLookup = (run: EstimatedRun) => number | undefined;

/** @param parallelSimulations the number of virtual-time runs that execute concurrently. */
export function estimatePlanMs(
  runs: readonly EstimatedRun[],
  parallelSimulations: number,
  getRate: RateLookup,
): number {
  const { loadMs, measureMs } = estimateWork(runs, parallelSimulations, getRate);
  return loadMs + measureMs;
}

/** Like `estimatePlanMs`, but divided into loading and measuring. */
export function estimateWork(
  runs: readonly EstimatedRun[],
  parallelSimulations: number,
  getRate: RateLookup,
) {
  const work = { loadMs: 0, measureMs: 0 };
  for (const run of runs) {
    const { loadMs, measureMs } = estimatePhases(run, getRate(run));
    const factor = (run.search?.tries ?? 1) / (isVirtual(run) ? parallelSimulations : 1);
    work.loadMs += factor * loadMs;
    work.measureMs += factor * measureMs;
  }
  return work;
}

/** @param rate the engine's operations per second, if it was probed */
export function estimatePhases(
  run: EstimatedRun,
  rate: number | undefined,
): { readonly loadMs: number; readonly measureMs: number } {
  // `offer` is the load model, and `finds` is the state that the store must be in at the start.
  const { target, workload, offer, cluster, clients, finds } = run;
  const isLoaded = isAlreadyLoaded(run);
  // The speed of another program is unknown.
  if (run.rival !== undefined) return { loadMs: 0, measureMs: 0 };
  const described = getTarget(target);
  if (described.store === "none") return { loadMs: 0, measureMs: described.estimateMs(run) };
  if (run.isAged) {
    const { warmupSeconds = 0, seconds = 0 } = workload;
    const measureMs = estimateTrialMs({ warmupSeconds, seconds });
    return { loadMs: isLoaded ? 0 : estimateLoadMs(workload), measureMs };
  }
  const { opsPerSec, startMs } = described.speed;
  const { records, operations, warmupOperations, seconds = Number.POSITIVE_INFINITY } = workload;
  const replicas = Object.values(cluster?.replicas ?? {}).reduce((sum, n) => sum + n, 0);
  const assumedOpsPerSec = Math.min(opsPerSec, VALUE_BYTES_PER_SEC / workload.valueBytes);
  const clientOpsPerSec = (rate ?? assumedOpsPerSec) / Math.max(1, replicas);
  const requested = operations === 0 ? Number.POSITIVE_INFINITY : operations + warmupOperations;
  const offered = computeOfferedRate(offer, clients);
  // A simulation takes as long as the machine needs to compute its operations.
  const measured = isSimulated(target)
    ? Math.min(requested, seconds * Math.min(offered, clients * VIRTUAL_OPS_PER_CLIENT)) /
      clientOpsPerSec
    : Math.min(seconds, requested / Math.min(clientOpsPerSec, offered));
  // The warm-up has a time limit of its own.
  const isTimed = !isSimulated(target) && measured === seconds;
  const warmup = isTimed ? warmupOperations / Math.min(clientOpsPerSec, offered) : 0;
  const timedWarmup = warmupOperations > 0 ? workload.warmupSeconds : undefined;
  // An engine is loaded in batches, whose speed a probe of single operations does not show.
  const loadedPerSec = isEmbedded(target) ? assumedOpsPerSec : clientOpsPerSec;
  const loaded = finds === "empty" ? 0 : records / loadedPerSec;
  const measureMs =
    1000 * (measured + (timedWarmup ?? Math.min(seconds, warmup))) + estimateAgeingMs(workload);
  // Nodes are warmed up while the records are loaded.
  const nodesMs = startsNodeProcesses(target) ? estimateNodeWarmupMs(workload, clientOpsPerSec) : 0;
  return { loadMs: isLoaded ? 0 : startMs + Math.max(nodesMs, 1000 * loaded), measureMs };
}

/** The phases of ageing are short, so the wait for an idle engine after each one matters. */
const SETTLING_MS = 700;

function estimateAgeingMs({ name, seconds = 1 }: RunWorkload): number {
  const phase = findAgeingPhase(name);
  if (phase?.condition === "idle") return 1000 * IDLE_SECONDS * seconds;
  if (phase?.condition === "killed") return OPENING_MS + 2 * SETTLING_MS;
  return phase === undefined || phase.action === "seek" ? 0 : SETTLING_MS;
}

/** The time for a new process to start, to open an aged store, and to sync it at the end. */
const OPENING_MS = 700;

/** Estimates the duration of one trial on an aged store. */
export function estimateTrialMs({ warmupSeconds, seconds }: TrialShape): number {
  return OPENING_MS + 1000 * (warmupSeconds + seconds);
}

/** Estimates the time in which a process of its own loads an aged store. */
export function estimateLoadMs({
  records,
  valueBytes,
}: Pick<RunWorkload, "records" | "valueBytes">) {
  const perSec = Math.min(
    getStoreTarget("engine").speed.opsPerSec,
    VALUE_BYTES_PER_SEC / valueBytes,
  );
  return OPENING_MS + (1000 * records) / perSec;
}

function estimateNodeWarmupMs(workload: RunWorkload, opsPerSec: number): number {
  const { operationsMax, durationMsMax } = planNodeWarmup(workload);
  return Math.min(durationMsMax, (1000 * operationsMax) / opsPerSec);
}

function isAlreadyLoaded({ isLoaded, sequence }: EstimatedRun): boolean {
  return isLoaded ?? (sequence !== undefined && sequence.position > 0);
}

// Probe runs

/** A plan is not probed if it is this short with engines of the usual speed, and with slow ones. */
const PROBE_THRESHOLD_MS = { usual: 30_000, slow: 60_000 };
/** Nothing is known about the speed of a user's engine, nor about that of the device's syncs. */
const SLOW_OPS_PER_SEC = { known: 15_000, unknown: 500 };
const PROBES_MAX = 10;
const PROBE_SECONDS = 0.2;
const PROBE_WARMUP_OPERATIONS = 5000;
/** Limits that keep a probe's data small enough to load quickly, even with a sync per record. */
const PROBE_RECORDS = 200;
const PROBE_BYTES = 2 ** 20;

interface ProbeOptions {
  /** Runs each engine in its own process, because an untested engine may crash. */
  readonly execute: ExecuteRun;
  readonly signal: AbortSignal;
  /** Called before the first probe. */
  readonly onBegin?: () => void;
}

/**
 * Measures the engines of a plan briefly, unless the plan is short. A run that was not probed is
 * assumed to be as fast as another run of the same engine.
 */
export async function probeEngineRates(
  runs: readonly EstimatedRun[],
  options: ProbeOptions,
): Promise<RateLookup> {
  const rows = new Map<string, Row | undefined>();
  const rowsByEngine = new Map<string, Row | undefined>();
  const isShort =
    estimatePlanMs(runs, 1, () => undefined) < PROBE_THRESHOLD_MS.usual &&
    estimatePlanMs(runs, 1, assumeSlowRate) < PROBE_THRESHOLD_MS.slow;
  if (isShort) return () => undefined;
  const engines = runs.filter((run) => {
    if (!isEmbedded(run) || run.rival !== undefined) return false;
    // The db_bench benchmarks share one probe per durability level.
    return !isAlreadyLoaded(run) || run.workload.dbBench !== undefined;
  });
  if (engines.length > 0) options.onBegin?.();
  for (const run of engines) {
    const key = getProbeKey(run);
    if (rows.has(key) || rows.size === PROBES_MAX || options.signal.aborted) continue;
    const row = await runProbe(run, options);
    rows.set(key, row);
    rowsByEngine.set(run.engine, row);
  }
  return (run) => {
    if (!isEmbedded(run)) return undefined;
    const key = getProbeKey(run);
    const row = rows.has(key) ? rows.get(key) : rowsByEngine.get(run.engine);
    return row && computeRate(run, row);
  };
}

function assumeSlowRate({ target, engine, durability }: PlannedRun): number | undefined {
  if (!isEmbedded(target)) return undefined;
  const isKnown = isBuiltInEngine(engine) && (durability === "memory" || durability === "os");
  return SLOW_OPS_PER_SEC[isKnown ? "known" : "unknown"];
}

/** Half reads and half writes, so that one probe gives the latency of both. */
const MIXED = { name: "workloada", properties: { writeallfields: "true" } };

function getProbeKey(run: PlannedRun): string {
  const { engine, engineSettings, durability, clients } = run;
  return JSON.stringify([engine, engineSettings, durability, clients, buildProbeWorkload(run)]);
}

function buildProbeWorkload({ workload: { dbBench, ...workload } }: PlannedRun): RunWorkload {
  const maxRecords = Math.max(1, Math.floor(PROBE_BYTES / Math.max(1, workload.valueBytes)));
  const sizes = { records: Math.min(PROBE_RECORDS, maxRecords), operations: 0 };
  const length = { warmupOperations: PROBE_WARMUP_OPERATIONS, seconds: PROBE_SECONDS };
  // Not every db_bench benchmark is a stream of operations that can run for a set time, so the
  // probe uses a mixed workload instead.
  return { ...workload, ...sizes, ...length, ...(dbBench && MIXED) };
}

/** Returns undefined if the probe fails; the real run will report the error. */
async function runProbe(
  { finds: _, ...run }: PlannedRun,
  { execute, signal }: ProbeOptions,
): Promise<Row | undefined> {
  const probe = { ...run, workload: buildProbeWorkload(run), offer: { kind: "closed" } } as const;
  return execute(probe, { signal, progress: SILENT_PROGRESS }).catch(() => undefined);
}

function computeRate({ workload }: PlannedRun, row: Row): number | undefined {
  const { opsPerSec: rate, perOperation, latencyNs } = row;
  if (!(rate > 0)) return undefined;
  if (workload.dbBench === undefined || latencyNs === undefined) return rate;
  const { kind } = findDbBenchmark(workload.name);
  const isReading = kind === OperationKind.read || kind === OperationKind.scan;
  const sameKindOperation = perOperation.find(
    ({ operation }) => operation === (isReading ? "READ" : "UPDATE"),
  );
  return (rate * latencyNs.mean) / (sameKindOperation?.service?.mean || latencyNs.mean);
}
