// Builds result rows from recordings, and a result from rows, together with the machine description
// and the command that reproduces it.

import type { Capabilities, Durability, Engine, EngineStats } from "../../engines/engine.ts";
import { wallClockMs } from "../../engines/storage/machine.ts";
import { countSucceeded } from "../../reports/analysis/metrics/latencies.ts";
import { countStepWrites } from "../../reports/analysis/metrics/steps.ts";
import { addEnvironmentHash } from "../../reports/analysis/provenance.ts";
import { describePendingCompaction } from "../../reports/format.ts";
import { encodeBase64 } from "../../reports/hdr/codec.ts";
import { RESULT_SCHEMA_VERSION } from "../../reports/model/document.ts";
import type { Environment, Result, Row } from "../../reports/model/result.ts";
import { addNotes, type RowNote } from "../../reports/model/row/row-notes.ts";
import { mergeCosts } from "./costs/costs.ts";
import type { RunOutcome } from "./phase.ts";
import { computeStatsDelta } from "./record/stats-delta.ts";
import { evaluateSteadiness } from "./steadiness/steady-state.ts";
import type { StoreModule } from "./store.ts";

export interface ResultInputs {
  readonly kind: Result["kind"];
  readonly title: string;
  /** Milliseconds since the epoch. */
  readonly startedAtMs: number;
  /** The default is now. */
  readonly finishedAtMs?: number;
  /** The invocations that contributed rows, if the run was interrupted and resumed. */
  readonly sessions?: Result["sessions"];
  readonly merge?: Result["merge"];
  readonly stages?: Result["stages"];
  /** The command-line arguments. */
  readonly argv: readonly string[];
  readonly seed: number;
  readonly protocols?: Result["protocols"];
  readonly environment: Environment;
  readonly config: Readonly<Record<string, unknown>>;
  readonly skipped: Readonly<Result["skipped"]>;
  readonly rows: readonly Row[];
  readonly typedNotes?: Result["typedNotes"];
  readonly partial: boolean;
  /** The recommended engine for each workload. */
  readonly choices?: Result["choices"];
  /** The recommended quorum or settings. */
  readonly answer?: Result["answer"];
  readonly quorumAdvice?: Result["quorumAdvice"];
  /** The experiment's expectations, evaluated against the rows. */
  readonly claims?: Result["claims"];
  /** The address of the published result that this result reproduces. */
  readonly repeats?: Result["repeats"];
  /** How this reproduction compares with the original. */
  readonly agreement?: Result["agreement"];
  readonly experiment?: Result["experiment"];
  readonly engineDefaults?: Result["engineDefaults"];
  readonly modules?: Result["modules"];
  readonly traces?: Result["traces"];
}

/** The result has secrets and full paths until system/redaction.ts removes them. */
export function makeResult(inputs: ResultInputs): Result {
  const { engineDefaults = {} } = inputs;
  return {
    schemaVersion: RESULT_SCHEMA_VERSION,
    kind: inputs.kind,
    title: inputs.title,
    startedAt: new Date(inputs.startedAtMs).toISOString(),
    finishedAt: new Date(inputs.finishedAtMs ?? wallClockMs()).toISOString(),
    ...(inputs.stages?.length && { stages: inputs.stages }),
    ...(inputs.sessions && { sessions: inputs.sessions }),
    ...(inputs.merge && { merge: inputs.merge }),
    partial: inputs.partial,
    command: ["ringbench", ...inputs.argv],
    seed: inputs.seed,
    ...(inputs.typedNotes?.length && { typedNotes: inputs.typedNotes }),
    ...(inputs.protocols && { protocols: inputs.protocols }),
    environment: inputs.environment,
    ...(inputs.experiment === undefined ? {} : { experiment: toPlainData(inputs.experiment) }),
    ...(Object.keys(engineDefaults).length > 0 && { engineDefaults }),
    ...(inputs.modules === undefined ? {} : { modules: inputs.modules }),
    ...(inputs.traces && { traces: inputs.traces }),
    config: toPlainData(inputs.config),
    skipped: inputs.skipped.map(({ engine, reason, isOnlyLoss }) => {
      return { engine, reason, ...(isOnlyLoss && { isOnlyLoss }) };
    }),
    rows: inputs.rows.map((row) => addEnvironmentHash(row, inputs.environment)),
    ...(inputs.choices === undefined ? {} : { choices: inputs.choices }),
    ...(inputs.answer === undefined ? {} : { answer: inputs.answer }),
    ...(inputs.quorumAdvice === undefined ? {} : { quorumAdvice: inputs.quorumAdvice }),
    ...(inputs.claims === undefined ? {} : { claims: inputs.claims }),
    ...(inputs.repeats === undefined ? {} : { repeats: inputs.repeats }),
    ...(inputs.agreement === undefined ? {} : { agreement: inputs.agreement }),
  };
}

/** Drops undefined fields, so that a result equals the one that is read from its file. */
function toPlainData(data: object): Record<string, unknown> {
  return JSON.parse(JSON.stringify(data));
}

/** Returns the current time as the `measuredAt` of a row that has just finished in real time. */
export function stampMeasuredAt(): Pick<Row, "measuredAt"> {
  return { measuredAt: new Date(wallClockMs()).toISOString() };
}

/** Formats a time as a folder name that sorts by time and is valid on every file system. */
export function formatTimestampName(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace(/\.\d+Z$/, "Z")
    .replaceAll(":", "-");
}

/**
 * Deferred work (syncs and compactions) that a store completed after the last measured operation.
 */
export interface Settling {
  /** Time until all writes were synced. */
  readonly syncNs: number;
  /** The part of `syncNs` in the engine's `flush`, after its files had been synced. */
  readonly flushNs?: number;
  /** Time spent on compactions and merges, including their sync. */
  readonly compactionNs: number;
  /**
   * Bytes still to be compacted when the store stopped making progress or the wait was cancelled.
   */
  readonly leftBytes: number;
  readonly costs: NonNullable<Row["costs"]>;
}

/**
 * Ends a measured part, and lets the store finish its deferred work. Resolves to undefined if
 * nothing was written since the previous call and nothing is left to compact.
 *
 * @param isUnsettled defers that work again instead of waiting for it. Default: false.
 * @param isBrief trusts the first sign that the store is idle. Default: false.
 */
export type Settle = (
  store: Pick<Engine, "durability" | "supports" | "stats" | "flush">,
  isUnsettled?: boolean,
  isBrief?: boolean,
) => Promise<Settling | undefined>;

interface RowInputs {
  readonly module: Pick<StoreModule, "name" | "store" | "version" | "binding" | "cluster">;
  readonly engine: Pick<Engine, "stats" | "supports">;
  /** The engine's statistics before the measurement; absent if it was opened for this row. */
  readonly statsBefore?: EngineStats;
  /** Default: those that the engine reports now. */
  readonly statsAfter?: EngineStats | undefined;
  readonly benchmark: string;
  /** 1-based number of the repeat. */
  readonly run: number;
  readonly durability: Durability;
  readonly records: number;
  readonly concurrency: number;
  readonly valueBytes: number;
  readonly cacheBytes: number;
  readonly notes: readonly RowNote[];
  readonly settling?: Settling | undefined;
  /** Bytes still to be compacted when the measurement began, despite waiting for compactions. */
  readonly leftBytes?: number | undefined;
  /** Whether faults were injected, in which case no steady state is expected. */
  readonly hasFaults?: boolean;
}

/** Describes how this engine's durability differs from the usual meaning of its level. */
function describeDurability(
  durability: Durability,
  { osOnceFlushed, weakSyncOn = [] }: Capabilities,
  platform: string,
): string | undefined {
  if (durability === "os" && osOnceFlushed !== undefined) {
    return (
      "the measured writes did not sync, so a power loss may destroy the file; to keep it safe, " +
      `a real program must sync (durability ${osOnceFlushed}), and will then write more slowly ` +
      "than shown"
    );
  }
  const isSynced = durability === "group" || durability === "sync";
  if (!isSynced || !weakSyncOn.includes(platform)) return undefined;
  return (
    "its syncs reach only the drive's cache, so they are cheaper " +
    "than syncs that reach stable storage"
  );
}

export function makeRow(
  inputs: RowInputs,
  outcome: RunOutcome & Pick<Row, "cores" | "generators" | "lostAgents">,
  platform: string = process.platform,
): Row {
  const { elapsedNs, rateNs = elapsedNs, operations, loop, generators, lostAgents = [] } = outcome;
  const succeeded = countSucceeded(outcome);
  const isChanging =
    inputs.hasFaults === true || (loop.kind === "open" && ("change" in loop || "speed" in loop));
  const note = hasWritten({ ...outcome, ...outcome.watched })
    ? describeDurability(inputs.durability, inputs.engine.supports, platform)
    : undefined;
  const { statsBefore = {}, statsAfter = inputs.engine.stats() } = inputs;
  const stats = computeStatsDelta(statsBefore, statsAfter);
  const row: Row = {
    engine: inputs.module.name,
    store: inputs.module.store ?? { engine: inputs.module.name },
    engineVersion: inputs.module.version(),
    // A user's module may have an unrelated field of this name.
    ...(typeof inputs.module.binding === "string" && { binding: inputs.module.binding }),
    benchmark: inputs.benchmark,
    run: inputs.run,
    durability: inputs.durability,
    ...(note === undefined ? {} : { durabilityNote: note }),
    records: inputs.records,
    operations,
    succeeded,
    concurrency: inputs.concurrency,
    valueBytes: inputs.valueBytes,
    ...(outcome.meanValueBytes !== undefined && { meanValueBytes: outcome.meanValueBytes }),
    ...(outcome.leftOutShare !== undefined && { leftOutShare: outcome.leftOutShare }),
    cacheBytes: inputs.cacheBytes,
    ...(inputs.module.cluster === undefined ? {} : { cluster: inputs.module.cluster }),
    loop,
    ...(generators && {
      cores: outcome.cores ?? generators.length + lostAgents.length,
      generators,
    }),
    ...(lostAgents.length === 0 ? {} : { lostAgents }),
    ...(outcome.threads !== undefined && { threads: outcome.threads }),
    ...(outcome.nativeClients !== undefined && { nativeClients: outcome.nativeClients }),
    ...(outcome.isHeldUp && { isHeldUp: true as const }),
    elapsedNs,
    ...(rateNs !== elapsedNs && { rateNs }),
    opsPerSec: rateNs > 0 ? (succeeded * 1e9) / rateNs : 0,
    ...toLatencyFields(outcome),
    errors: outcome.errors,
    ...(outcome.errorSamples.length === 0 ? {} : { errorSamples: outcome.errorSamples }),
    warmup: outcome.warmup,
    partial: outcome.partial,
    ...markInvalid(outcome.invalidReason),
    ...(outcome.cutShortOf === undefined ? {} : { cutShortOf: outcome.cutShortOf }),
    notes: [],
    perOperation: outcome.perOperation,
    ...(outcome.perCentre && { perCentre: outcome.perCentre }),
    ...(outcome.storeCalls && { storeCalls: outcome.storeCalls }),
    intervals: outcome.intervals,
    ...outcome.watched,
    ...(isChanging ? {} : evaluateSteadiness({ ...outcome, ...outcome.watched })),
    ...describeLogMapping(stats),
    stats: { ...stats },
  };
  const noted = addNotes(row, [...inputs.notes, ...outcome.notes]);
  return withSettling(noted, inputs.settling, inputs.leftBytes);
}

function describeLogMapping({ writes = 0, mappedWrites }: EngineStats): Pick<Row, "logMapped"> {
  return mappedWrites === undefined ? {} : { logMapped: 2 * mappedWrites > writes };
}

/**
 * An invalid row has a `failure` too, which excludes it from comparisons, from the evaluation of an
 * experiment's claims, and from the regression gate.
 */
export function markInvalid(reason: string | undefined): Pick<Row, "invalid" | "failure"> {
  return reason === undefined ? {} : { invalid: true, failure: `the row is invalid: ${reason}` };
}

/** Thrown when a row is invalid and the command cannot continue without it. */
export class InvalidRowError extends Error {
  readonly code = "MEASUREMENT_INVALID";

  constructor({ engine, benchmark, failure }: Row) {
    super(`${engine} ${benchmark}: ${failure}`);
    this.name = "InvalidRowError";
  }
}

/**
 * Adds the deferred work that a store completed after the last operation of a row.
 *
 * @param leftBytes bytes still to be compacted when the measurement began, despite waiting
 */
function withSettling(row: Row, settling: Settling | undefined, leftBytes = 0): Row {
  const compactionLeftBytes = Math.max(leftBytes, settling?.leftBytes ?? 0);
  const settled = { ...row, ...toSettledFields(settling, row) };
  if (compactionLeftBytes === 0) return settled;
  const notes = [...row.notes, describePendingCompaction(compactionLeftBytes)];
  return { ...settled, compactionLeftBytes, notes };
}

/**
 * Returns the latency fields of a row. If operations failed, the overall histogram is stored too.
 * It cannot be rebuilt from the per-operation histograms, which, as in YCSB, combine failures with
 * reads that found nothing.
 */
export function toLatencyFields({
  latencyNs,
  latencies,
  errors,
}: Pick<RunOutcome, "latencyNs" | "latencies" | "errors">): Pick<
  Row,
  "latencyNs" | "latencyHistogram"
> {
  if (latencyNs === undefined) return {};
  if (errors === 0 || latencies === undefined) return { latencyNs };
  return { latencyNs, latencyHistogram: encodeBase64(latencies) };
}

/**
 * Returns the fraction of time, 0 to 1, in which the store was available.
 *
 * An open loop sends at a fixed rate, so this is the fraction of operations that succeeded. In
 * closed loop, a rejected client retries immediately and a blocked client sends nothing, which
 * distorts the counts. There it is the fraction of client time spent on successful operations.
 */
export function computeAvailability(
  outcome: Pick<
    RunOutcome,
    "loop" | "operations" | "errors" | "failedNs" | "latencies" | "elapsedNs"
  >,
): number {
  const { loop, operations, failedNs = 0, latencies, elapsedNs } = outcome;
  const succeeded = countSucceeded(outcome);
  if (loop.kind === "open" || !latencies?.totalCount) return succeeded / operations;
  const succeededNs = latencies.mean * latencies.totalCount;
  // A client's overhead between two operations is the same whether they succeed or fail.
  const betweenNs = Math.max(0, loop.clients * elapsedNs - succeededNs - failedNs) / operations;
  const unavailableNs = failedNs + (operations - succeeded) * betweenNs;
  return 1 - unavailableNs / (succeededNs + failedNs + operations * betweenNs);
}

/**
 * The operations that write. A read-modify-write needs no entry, because its write is also counted
 * as an UPDATE.
 */
const WRITE_OPERATION_NAMES: readonly string[] = ["UPDATE", "INSERT", "DELETE", "EXPIRE"];

/** Returns the number of operations with these names. */
export function countRowOperations(
  { perOperation }: Pick<Row, "perOperation">,
  names: readonly string[],
): number {
  const matching = perOperation.filter(({ operation }) => names.includes(operation));
  return matching.reduce((sum, { count }) => sum + count, 0);
}

/** Counts the operations that write, or for a workload file, the calls that do. */
export function countWrites(row: Pick<Row, "perOperation" | "storeCalls">): number {
  return countRowOperations(row, WRITE_OPERATION_NAMES) + countStepWrites(row);
}

/** A concurrent writer's puts are not among the row's operations, so its bytes count too. */
function hasWritten(row: Pick<Row, "perOperation" | "storeCalls" | "costs">): boolean {
  return countWrites(row) > 0 || (row.costs?.userBytesWritten ?? 0) > 0;
}

function toSettledFields(settling: Settling | undefined, row: Row): Pick<Row, "settled" | "costs"> {
  const { elapsedNs, rateNs = elapsedNs, costs } = row;
  if (settling === undefined || !hasWritten(row)) return {};
  const ns = settling.syncNs + settling.compactionNs;
  return {
    settled: { ms: ns / 1e6, opsPerSec: (countSucceeded(row) * 1e9) / (rateNs + ns) },
    costs: mergeCosts([costs ?? [], settling.costs].flat()),
  };
}
