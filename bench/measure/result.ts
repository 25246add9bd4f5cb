// Creates rows from recordings, and a result from rows, with the machine and the command that
// reproduces it.

import type { Capabilities, Durability, Engine, EngineStats } from "../../engines/engine.ts";
import { wallClockMs } from "../../engines/storage/machine.ts";
import { succeededOf } from "../../reports/analysis/latencies.ts";
import { withEnvironment } from "../../reports/analysis/provenance.ts";
import { encodeBase64 } from "../../reports/hdr/codec.ts";
import { RESULT_SCHEMA_VERSION } from "../../reports/model/document.ts";
import type { Environment, Result, Row } from "../../reports/model/result.ts";
import { compactionLeftText } from "../../reports/text/format.ts";
import { jsonWithoutPasswords, withoutPasswords } from "../system/without-passwords.ts";
import { mergeCosts } from "./costs.ts";
import { steadinessOf } from "./levels.ts";
import type { RunOutcome } from "./phase.ts";
import { statsDelta } from "./stats-delta.ts";
import type { StoreModule } from "./store.ts";

export interface ResultFacts {
  readonly kind: Result["kind"];
  readonly title: string;
  /** Milliseconds since the epoch. */
  readonly startedAtMs: number;
  /** The default is now. */
  readonly finishedAtMs?: number;
  readonly sessions?: Result["sessions"];
  /** Arguments of the program. */
  readonly argv: readonly string[];
  readonly seed: number;
  readonly environment: Environment;
  readonly config: Readonly<Record<string, unknown>>;
  readonly skipped: readonly { readonly engine: string; readonly reason: string }[];
  readonly rows: readonly Row[];
  readonly partial: boolean;
  readonly choices?: Result["choices"];
  readonly answer?: Result["answer"];
  readonly claims?: Result["claims"];
  readonly repeats?: Result["repeats"];
  readonly agreement?: Result["agreement"];
  readonly experiment?: Result["experiment"];
  readonly engineDefaults?: Result["engineDefaults"];
  readonly modules?: Result["modules"];
}

export function makeResult(facts: ResultFacts): Result {
  const { engineDefaults = {} } = facts;
  return {
    schemaVersion: RESULT_SCHEMA_VERSION,
    kind: facts.kind,
    title: facts.title,
    startedAt: new Date(facts.startedAtMs).toISOString(),
    finishedAt: new Date(facts.finishedAtMs ?? wallClockMs()).toISOString(),
    ...(facts.sessions && { sessions: facts.sessions }),
    partial: facts.partial,
    command: ["ringbench", ...facts.argv.map(withoutPasswords)],
    seed: facts.seed,
    environment: facts.environment,
    ...(facts.experiment === undefined
      ? {}
      : { experiment: JSON.parse(jsonWithoutPasswords(facts.experiment)) }),
    ...(Object.keys(engineDefaults).length > 0 && { engineDefaults }),
    ...(facts.modules === undefined ? {} : { modules: facts.modules }),
    // Plain data, in which addresses of stores may be anywhere.
    config: JSON.parse(jsonWithoutPasswords(facts.config)),
    skipped: facts.skipped.map(({ engine, reason }) => ({ engine, reason })),
    rows: facts.rows.map((row) => withEnvironment(row, facts.environment)),
    ...(facts.choices === undefined ? {} : { choices: facts.choices }),
    ...(facts.answer === undefined ? {} : { answer: facts.answer }),
    ...(facts.claims === undefined ? {} : { claims: facts.claims }),
    ...(facts.repeats === undefined ? {} : { repeats: facts.repeats }),
    ...(facts.agreement === undefined ? {} : { agreement: facts.agreement }),
  };
}

/** Dates a row whose run has just ended in real time. */
export function measuredNow(): Pick<Row, "measuredAt"> {
  return { measuredAt: new Date(wallClockMs()).toISOString() };
}

/** Formats a time as a folder name that sorts by time and is valid on every file system. */
export function timestampName(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace(/\.\d+Z$/, "Z")
    .replaceAll(":", "-");
}

/** What a store did after its last operation, as its writes had left it for later. */
export interface Settling {
  /** Time until all writes were synced. */
  readonly syncNs: number;
  /** Time of the compactions and merges, and of their sync. */
  readonly compactionNs: number;
  /** Bytes that it had yet to compact when it stopped getting on, or the wait was ended. */
  readonly leftBytes: number;
  readonly costs: NonNullable<Row["costs"]>;
}

/**
 * Ends a measured part, and lets the store do what it has left for later. Undefined if nothing was
 * written since last time, and nothing is left to compact.
 *
 * @param isUnsettled leaves that work for later once more; the default is false.
 */
export type Settle = (
  store: Pick<Engine, "durability" | "supports" | "stats" | "flush">,
  isUnsettled?: boolean,
) => Promise<Settling | undefined>;

interface RowFacts {
  readonly module: Pick<StoreModule, "name" | "version" | "cluster">;
  readonly engine: Pick<Engine, "stats" | "supports">;
  /** The engine's figures before the row; absent if it was opened for the row. */
  readonly statsBefore?: EngineStats;
  readonly benchmark: string;
  /** 1-based number of the repeat. */
  readonly run: number;
  readonly durability: Durability;
  readonly records: number;
  readonly concurrency: number;
  readonly valueBytes: number;
  readonly cacheBytes: number;
  readonly notes: readonly string[];
  /** Whether flushed data had to survive a loss of power; the default is a scratch store. */
  readonly isKept?: boolean;
  readonly settling?: Settling | undefined;
  /** Bytes that the store had yet to compact when it was measured, although it was waited for. */
  readonly leftBytes?: number | undefined;
  /** Whether faults were injected, so that no figure can be steady. */
  readonly isDisturbed?: boolean;
}

/** Describes how this engine's durability differs from the usual meaning of its level. */
function durabilityNote(
  durability: Durability,
  { osOnceFlushed, weakSyncOn = [] }: Capabilities,
  platform: string,
  isKept: boolean,
): string | undefined {
  if (durability === "os" && osOnceFlushed !== undefined) {
    if (isKept) return `it works at ${osOnceFlushed}, since the store was flushed before`;
    return `measured as a scratch store; one that is flushed syncs like ${osOnceFlushed}`;
  }
  const isSynced = durability === "group" || durability === "sync";
  if (!isSynced || !weakSyncOn.includes(platform)) return undefined;
  return "its syncs end in the cache of the drive, and cost less than those that reach the disk";
}

export function makeRow(
  facts: RowFacts,
  outcome: RunOutcome & Pick<Row, "generators" | "lostAgents">,
  platform: string = process.platform,
): Row {
  const { elapsedNs, operations, loop, generators, lostAgents = [] } = outcome;
  const succeeded = succeededOf(outcome);
  const isChanging = facts.isDisturbed === true || (loop.kind === "open" && "change" in loop);
  const note = durabilityNote(
    facts.durability,
    facts.engine.supports,
    platform,
    facts.isKept === true,
  );
  const stats = statsDelta(facts.statsBefore ?? {}, facts.engine.stats());
  const row: Row = {
    engine: facts.module.name,
    engineVersion: facts.module.version(),
    benchmark: facts.benchmark,
    run: facts.run,
    durability: facts.durability,
    ...(note === undefined ? {} : { durabilityNote: note }),
    records: facts.records,
    operations,
    succeeded,
    concurrency: facts.concurrency,
    valueBytes: facts.valueBytes,
    cacheBytes: facts.cacheBytes,
    ...(facts.module.cluster === undefined ? {} : { cluster: facts.module.cluster }),
    loop,
    ...(generators && { cores: generators.length + lostAgents.length, generators }),
    ...(lostAgents.length === 0 ? {} : { lostAgents }),
    elapsedNs,
    opsPerSec: elapsedNs > 0 ? (succeeded * 1e9) / elapsedNs : 0,
    ...latenciesOf(outcome),
    errors: outcome.errors,
    ...(outcome.errorSamples.length === 0 ? {} : { errorSamples: outcome.errorSamples }),
    warmup: outcome.warmup,
    partial: outcome.partial,
    ...markInvalid(outcome.invalidReason),
    ...(outcome.cutShortOf === undefined ? {} : { cutShortOf: outcome.cutShortOf }),
    notes: [...facts.notes, ...outcome.notes],
    perOperation: outcome.perOperation,
    intervals: outcome.intervals,
    ...outcome.watched,
    ...(isChanging ? {} : steadinessOf({ ...outcome, ...outcome.watched })),
    ...describeLogMapping(stats),
    stats: { ...stats },
  };
  return withSettling(row, facts.settling, facts.leftBytes);
}

function describeLogMapping({ writes = 0, mappedWrites }: EngineStats): Pick<Row, "logMapped"> {
  return mappedWrites === undefined ? {} : { logMapped: 2 * mappedWrites > writes };
}

/** An invalid row has a `failure` too, which keeps it out of every comparison, claim and gate. */
export function markInvalid(reason: string | undefined): Pick<Row, "invalid" | "failure"> {
  return reason === undefined ? {} : { invalid: true, failure: `the row is invalid: ${reason}` };
}

/** Ends a command that cannot go on without the row. */
export class InvalidRowError extends Error {
  readonly code = "MEASUREMENT_INVALID";

  constructor({ engine, benchmark, failure }: Row) {
    super(`${engine} ${benchmark}: ${failure}`);
    this.name = "InvalidRowError";
  }
}

/**
 * Adds what a store did after the last operation of a row.
 *
 * @param leftBytes what it had yet to compact before, although it was waited for
 */
export function withSettling(row: Row, settling: Settling | undefined, leftBytes = 0): Row {
  const compactionLeftBytes = Math.max(leftBytes, settling?.leftBytes ?? 0);
  const settled = { ...row, ...settledOf(settling, row) };
  if (compactionLeftBytes === 0) return settled;
  const notes = [...row.notes, compactionLeftText(compactionLeftBytes)];
  return { ...settled, compactionLeftBytes, notes };
}

/**
 * Where operations failed, the histogram of all others is kept too: those by operation have the
 * failed ones together with records that were not found, as YCSB does.
 */
export function latenciesOf({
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
 * The share of the time, 0 to 1, in which a store answered. An open loop sends at a given rate, so
 * that this is the share of operations. In closed loop a client that is refused at once asks again
 * at once, and one that gets no answer does not ask: there it is the share of their time.
 */
export function availabilityOf(
  outcome: Pick<
    RunOutcome,
    "loop" | "operations" | "errors" | "failedNs" | "latencies" | "elapsedNs"
  >,
): number {
  const { loop, operations, failedNs = 0, latencies, elapsedNs } = outcome;
  const succeeded = succeededOf(outcome);
  if (loop.kind === "open" || !latencies?.totalCount) return succeeded / operations;
  const answeredNs = latencies.mean * latencies.totalCount;
  // What a client does between two operations takes the same time whatever became of them.
  const betweenNs = Math.max(0, loop.clients * elapsedNs - answeredNs - failedNs) / operations;
  const awayNs = failedNs + (operations - succeeded) * betweenNs;
  return 1 - awayNs / (answeredNs + failedNs + operations * betweenNs);
}

/** A read-modify-write is also counted as its update. */
export const WRITES: readonly string[] = ["UPDATE", "INSERT", "DELETE"];

/** Number of operations with these names. */
export function countOf(
  { perOperation }: Pick<Row, "perOperation">,
  names: readonly string[],
): number {
  const asked = perOperation.filter(({ operation }) => names.includes(operation));
  return asked.reduce((sum, { count }) => sum + count, 0);
}

function settledOf(settling: Settling | undefined, row: Row): Pick<Row, "settled" | "costs"> {
  const { elapsedNs, costs } = row;
  // A writer beside readers is in no operation of the row.
  const wrote = countOf(row, WRITES) > 0 || (costs?.userBytesWritten ?? 0) > 0;
  if (settling === undefined || !wrote) return {};
  const ns = settling.syncNs + settling.compactionNs;
  return {
    settled: { ms: ns / 1e6, opsPerSec: (succeededOf(row) * 1e9) / (elapsedNs + ns) },
    costs: mergeCosts([costs ?? [], settling.costs].flat()),
  };
}
