// Applies a protocol (reports/model/protocol.ts) to a configuration. This is the only place that
// decides the seed of a repeat, the order of its trials, the state of their stores, and how they
// warm up. Commands differ only in the protocol that they ask for.

import type { Protocol } from "../../reports/model/protocol.ts";
import { Random } from "../../workloads/random.ts";
import type { OperationTrace } from "../../workloads/traces/operation-trace.ts";
import { isEmbedded } from "../targets.ts";
import { adaptToAgeing, isAgeingRun } from "./ageing-runs.ts";
import type { RunSettings } from "./combinations.ts";
import { adaptToDbBench, isDbBenchRun } from "./db-bench-runs.ts";
import { separateFromTwins } from "./later-seeds.ts";
import type { PlannedRun, PlannedTrial } from "./planned-run.ts";
import type { TracePasses } from "./trace-passes.ts";

export type SeedRule = Protocol["seeds"];

/** The protocol of `run`, and of every other experiment in a file or a preset. */
export const EXPERIMENT_PROTOCOL: Protocol = {
  seeds: "per-repeat",
  order: "rotated",
  store: "fresh",
  warmup: { by: "operations", rehearsal: "without-warmup" },
  stop: { after: "repeats", retriesFailed: true },
};

/** The protocol of `engines`. */
export const SUITE_PROTOCOL: Protocol = {
  ...EXPERIMENT_PROTOCOL,
  warmup: { by: "operations", rehearsal: "always" },
  stop: { after: "repeats", retriesFailed: false },
};

/**
 * How long a trial on an aged store warms up at most, and measures each workload. Spare time goes
 * into more trials, since they differ more from each other than longer ones would average out.
 */
export interface TrialShape {
  readonly warmupSeconds: number;
  readonly seconds: number;
  /** The factors of those times for the workloads that need longer. */
  readonly factors?: Readonly<Record<string, number>>;
}

/** Returns the protocol of `choose` and `start`. */
export function createSideBySideProtocol(
  { warmupSeconds, seconds, factors }: TrialShape,
  seeds: SeedRule = "per-repeat",
): Protocol {
  return {
    seeds,
    order: "rotated",
    store: "aged",
    warmup: { by: "time", seconds: warmupSeconds, untilSteady: true },
    stop: { after: "decision", runSeconds: seconds, ...(factors && { factors }) },
  };
}

/** The runs of a trial before the protocol is applied. */
export interface TrialTemplate {
  readonly runs: readonly RunSettings[];
  /** The trace that the runs replay at its recorded times, if they do. */
  readonly timedTrace?: Pick<OperationTrace, "timesUs" | "loaded"> | undefined;
}

interface TrialPosition {
  /** The seed of the experiment. */
  readonly seed: number;
  /** 1-based; 0 for the trial that only loads an aged store. */
  readonly repeat: number;
  /** Returns the index in the plan of the run at this position of the trial. Default: the same. */
  readonly getIndex?: (position: number) => number;
  /** How a trial on an aged store replays its trace, if it has one. */
  readonly passes?: TracePasses | undefined;
}

export function planTrial(
  template: TrialTemplate,
  protocol: Protocol,
  { seed, repeat, passes, getIndex = (position) => position }: TrialPosition,
): PlannedTrial {
  const trialSeed = deriveSeed(protocol.seeds, seed, repeat, getIndex(0));
  const runs = template.runs.map((run, i): PlannedRun => {
    const planned = { index: getIndex(i), repeat, seed: trialSeed, ...run };
    return applyPasses(applyLengths(planned, protocol), passes);
  });
  const seeded = runs.map(adaptToDbBench).map(separateFromTwins);
  if (protocol.store === "aged") return { runs: seeded.map(age) };
  // Ageing has no rehearsal, because a restarted program compiles its code again too.
  if (seeded.some(isAgeingRun)) return { runs: seeded.map(adaptToAgeing), isAgeing: true };
  const rehearsal = planRehearsal(runs, template, protocol).map(adaptToDbBench);
  return { runs: seeded, rehearsal };
}

const SEED_MAX = 2 ** 31;

/** Hashing keeps the repeats of neighbouring seeds independent of each other. */
export function deriveSeed(rule: SeedRule, seed: number, repeat: number, index: number): number {
  if (rule === "constant") return seed;
  if (rule === "consecutive") return seed + repeat;
  const random = new Random(seed);
  const stream =
    rule === "per-run" ? random.split("run").split(index) : random.split("repeat").split(repeat);
  return stream.nextBelow(SEED_MAX);
}

/** Returns the items in the order in which a repeat runs them, so that each comes first in turn. */
export function orderRepeat<T>(items: readonly T[], { seed, repeat }: TrialPosition): T[] {
  const shift = (seed % items.length) + repeat - 1;
  return items.map((_, i) => items[(i + shift) % items.length]!);
}

/** Replaces the counts of a workload with the times of the protocol, if it has any. */
function applyLengths(run: PlannedRun, { warmup, stop }: Protocol): PlannedRun {
  if (warmup.by !== "time" || stop.after !== "decision") return run;
  const warmupSeconds = run.cold ? 0 : warmup.seconds;
  const seconds = stop.runSeconds * (stop.factors?.[run.workload.name] ?? 1);
  const lengths = { operations: 0, warmupOperations: 0, seconds, warmupSeconds };
  return { ...run, workload: { ...run.workload, ...lengths } };
}

function applyPasses(run: PlannedRun, passes: TracePasses | undefined): PlannedRun {
  if (passes === undefined) return run;
  const { passOperations, count } = passes;
  if (count === undefined) return { ...run, workload: { ...run.workload, passOperations } };
  const { seconds: _, ...untimed } = run.workload;
  return { ...run, workload: { ...untimed, passOperations, operations: count * passOperations } };
}

function age(run: PlannedRun): PlannedRun {
  // The checks for stale reads and lost writes must see the load, which later trials lack.
  const unchecked = !isEmbedded(run) && { isJudged: false };
  return { ...run, finds: "as-left", isAged: true, ...unchecked };
}

// A rehearsal runs the workloads unmeasured on a small store, because V8 optimises only hot code.

/** Limits each run of a rehearsal, which matters when every write is synced. */
const REHEARSAL_SECONDS_MAX = 0.2;
const REHEARSAL_OPERATIONS_MAX = 20_000;

/**
 * `--warmup 0` also skips the rehearsal, except for a cold run and for a replay in time, which have
 * no warm-up by design.
 */
function planRehearsal(
  runs: readonly PlannedRun[],
  { timedTrace }: TrialTemplate,
  { warmup }: Protocol,
): PlannedRun[] {
  const [first] = runs as [PlannedRun];
  const isEngine = isEmbedded(first);
  if (first.rival !== undefined) return [];
  if (timedTrace !== undefined && isEngine) {
    return runs.flatMap((run) => planReplayRehearsal(run, timedTrace));
  }
  if (first.cold) return runs.map(planColdRehearsal);
  if (runs.every(hasLongWarmup)) return [];
  // Most benchmarks of db_bench change the store, and so cannot have a warm-up on it.
  const isWanted = isDbBenchRun(first) || ("rehearsal" in warmup && warmup.rehearsal === "always");
  if (!isWanted || !isEngine || runs.some(({ workload }) => workload.trace !== undefined))
    return [];
  const operations = Math.max(...runs.map(({ workload }) => workload.warmupOperations));
  return operations === 0 ? [] : runs.map((run) => shrink(run, operations));
}

/** Such a warm-up compiles the code on the measured store itself. */
function hasLongWarmup(run: PlannedRun): boolean {
  return !isDbBenchRun(run) && (run.workload.warmupSeconds ?? 0) >= REHEARSAL_SECONDS_MAX;
}

/** Returns the trial of a run that has been planned by itself. */
export function planSingleRun(run: PlannedRun): PlannedTrial {
  return { runs: [run], rehearsal: run.cold ? [planColdRehearsal(run)] : [] };
}

/** A cold run has no warm-up, but a rehearsal leaves the measured store cold. */
function planColdRehearsal({ cold: _, ...run }: PlannedRun): PlannedRun {
  const count = Math.min(run.workload.records, REHEARSAL_OPERATIONS_MAX);
  return { ...shrink(run, count), clients: Math.min(run.clients, count) };
}

function shrink(run: PlannedRun, operations: number): PlannedRun {
  const records = Math.min(run.workload.records, operations);
  const lengths = { records, operations, warmupOperations: 0, seconds: REHEARSAL_SECONDS_MAX };
  return { ...run, workload: { ...run.workload, ...lengths } };
}

/** The first operations of the trace are replayed fast enough to be due within this time. */
const REPLAY_REHEARSAL = { operations: 5000, seconds: 1, recordsMax: 20_000 };

/**
 * A replay in time has no warm-up, so V8's compiler would dominate the p99 of a short one. A large
 * trace gets no rehearsal, because all its records would have to be loaded twice.
 */
function planReplayRehearsal(
  run: PlannedRun,
  { timesUs, loaded }: NonNullable<TrialTemplate["timedTrace"]>,
): PlannedRun[] {
  const { offer, workload } = run;
  const { operations, seconds, recordsMax } = REPLAY_REHEARSAL;
  if (offer.kind !== "open" || loaded.length > recordsMax) return [];
  const lastUs = timesUs![Math.min(operations, timesUs!.length) - 1]!;
  const speed = Math.max(offer.speed!, lastUs / (1e6 * seconds));
  // The time limit stops an engine that cannot keep this speed.
  const shorter = { ...workload, operations, warmupOperations: 0, seconds: 2 * seconds };
  return [{ ...run, offer: { ...offer, speed }, workload: shorter }];
}
