// The stores under test: storage engines, whose driver is in this file, and clusters, which provide
// their own driver.

import type {
  Engine,
  EngineEvent,
  EngineModule,
  EngineOptions,
  ExportedSettings,
  MaybePromise,
} from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { completeOptions } from "../../engines/options.ts";
import { isDriverEngine, loadEngine } from "../../engines/registry.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { ClusterSettings } from "../../reports/model/result.ts";
import type { RowNote } from "../../reports/model/row/row-notes.ts";
import type { Store } from "../../reports/model/row/store.ts";
import { type Operation, OperationKind, type Workload } from "../../workloads/workload.ts";
import { DataDir } from "../system/data-dir.ts";
import type { KeySample } from "./checks/key-sample.ts";
import { type ProbeOptions, probeDriver } from "./driver-probe.ts";
import type { NodeCounters } from "./record/node-counters.ts";
import { ExtraMeasurement, type Recorder } from "./record/recorder.ts";
import type { StoreClient } from "./store-client.ts";
import {
  finishScan,
  Outcome,
  PENDING,
  readChunk,
  type Target,
  type TargetResult,
  toScanOptions,
} from "./target.ts";
import {
  checkWorkloadRequirements,
  type StoreFeatures,
  type WorkloadRequirements,
} from "./workload-requirements.ts";

/** The members that every open store has. */
type OpenStore = Pick<Engine, "durability" | "supports" | "stats" | "flush" | "close">;

/** A store other than an engine. */
export interface NonEngineStore extends OpenStore {
  /**
   * Whether the store runs in other processes, so that this process's resource usage is not the
   * store's.
   */
  readonly isElsewhere?: true;
  /** Whether records can have a time to live. Default: false. */
  hasExpiry?(): boolean;
  newTarget(parts: TargetOptions): Target;
  /** Returns a client for the checks after a run. Absent in virtual time. */
  getClient?(): StoreClient;
  /** Absent unless the store is a cluster of ours. It never rejects, and calls must not overlap. */
  readonly readNodeCounters?: (() => Promise<NodeCounters>) | undefined;
}

export type MeasuredStore = Engine | NonEngineStore;

/** Background work of an engine, or an unreachable node in a cluster of processes. */
export type WatchedEvent = Omit<EngineEvent, "kind"> & {
  readonly kind: EngineEvent["kind"] | "node-away";
};

/** What a cluster or a database guarantees at the levels of a run, while nothing fails. */
export interface StorePromises {
  /** Whether a read sees every write that was acknowledged before it began. */
  readonly hasFreshReads: boolean;
  /** Whether a read from all replicas finds every acknowledged write that nothing has replaced. */
  readonly keepsWrites: boolean;
  /** Whether the clocks of the nodes decide which of two writes is kept. Default: false. */
  readonly isOrderedByClocks?: boolean;
}

/** A store that can be opened. */
export interface StoreModule<S extends MeasuredStore = MeasuredStore>
  extends Pick<EngineModule, "name" | "version" | "binding" | "supports" | "isDriver"> {
  /** Notes to add to each of the store's result rows. */
  readonly notes?: readonly RowNote[];
  /** The parts of `name`. Default: it is the name of the engine alone. */
  readonly store?: Store;
  /** Settings of a cluster; absent for an engine. */
  readonly cluster?: ClusterSettings;
  /** Absent for an engine. */
  readonly promises?: StorePromises;
  open(options: EngineOptions): Promise<S>;
}

/**
 * Opens an engine in a new folder and closes it again. Only this reveals that a native package is
 * missing, or that the engine rejects its settings. Rejects with the engine's error.
 */
export async function probeEngine(
  name: string,
  dataParent: string,
  options: ProbeOptions,
): Promise<void> {
  const engine = await loadEngine(name);
  using data = new DataDir(dataParent);
  const durability = engine.supports.durability[0]!;
  const dir = data.emptyDir("probe");
  if (isDriverEngine(name)) await probeDriver(name, dir, { durability, ...options });
  else await (await engine.open(completeOptions({ durability, ...options, dir }))).close();
}

/** Resolves to the settings of a measured store in the engine's own syntax, if it has one. */
export async function exportEngineSettings(
  name: string,
  dataParent: string,
  given: ProbeOptions,
): Promise<ExportedSettings | undefined> {
  using data = new DataDir(dataParent);
  const dir = data.emptyDir("export");
  const options = { ...given, scratch: true };
  if (isDriverEngine(name)) return await probeDriver(name, dir, options, true);
  const engine = await (await loadEngine(name)).open(completeOptions({ ...options, dir }));
  try {
    return engine.exportSettings?.();
  } finally {
    await engine.close();
  }
}

// Code shared by all drivers (implementations of `Target`): recording the steps of a
// read-modify-write as separate operations, verifying values, retrying inserts, and acknowledging
// inserts to the workload.
//
// Invariant: between a PENDING result and the matching `resume` or `fail`, `phases[client]`
// identifies the awaited step.

/**
 * The step that a client is waiting for. `readToWrite`, a read that only fetches the causal
 * context, is used only by clusters.
 */
export const OperationStep = {
  single: 0,
  readToMerge: 1,
  writeMerged: 2,
  readToWrite: 3,
  /** A conditional write, which may find that the value has changed since the preceding read. */
  compareAndSet: 4,
} as const;

const NEVER_SETTLED: Promise<unknown> = new Promise(() => {});

/** How failed inserts are retried in the load phase. These correspond to three YCSB properties. */
export interface InsertRetry {
  /** Number of retries. */
  readonly limit: number;
  /** Returns a randomised delay before the next retry, in nanoseconds. */
  delayNs(): number;
  /**
   * Whether the client continues with the next record after the last retry fails. If false, the run
   * ends.
   */
  readonly keepGoing: boolean;
}

export interface TargetOptions {
  readonly workload: Workload;
  readonly clients: number;
  readonly clock: Clock;
  readonly recorder: Recorder;
  /** Present in the load phase only. */
  readonly insertRetry?: InsertRetry;
  /** Checks the responses of a cluster or a database. */
  readonly sample?: KeySample;
  /** Returns the client to use in place of one of a cluster or a database. */
  readonly wrapClient?: (client: StoreClient) => StoreClient;
}

export abstract class StoreTarget implements Target {
  pending: Promise<unknown> = NEVER_SETTLED;
  finishFromKind: number;
  fatal: unknown;
  protected readonly workload: Workload;
  /** The optional features that the workload requires, such as compare-and-set. */
  protected readonly requirements: WorkloadRequirements;
  protected readonly clock: Clock;
  /** Whether values are checked after reads. */
  protected readonly checks: boolean;
  /** The OperationStep that each client is waiting for. */
  protected readonly phases: Uint8Array;
  /** Number of records in the last scan, by client. */
  protected readonly rows: Uint32Array;
  /** Values to check, by client. */
  protected readonly values: (Uint8Array | undefined)[];
  /** Start of the current step within a read-modify-write, by client. */
  protected readonly stepNs: Float64Array;
  readonly #recorder: Recorder;
  readonly #insertRetry: InsertRetry | undefined;
  readonly #retries: Uint32Array;

  /**
   * Throws STORE_UNSUPPORTED for a workload that the store cannot run.
   *
   * @param checks whether to verify values; false for a store that keeps no data
   */
  constructor(parts: TargetOptions, checks: boolean, capabilities: StoreFeatures) {
    this.requirements = checkWorkloadRequirements(parts.workload, capabilities);
    this.workload = parts.workload;
    this.clock = parts.clock;
    this.checks = checks && parts.workload.check !== undefined;
    this.phases = new Uint8Array(parts.clients);
    this.rows = new Uint32Array(parts.clients);
    this.values = new Array<Uint8Array | undefined>(parts.clients).fill(undefined);
    this.stepNs = new Float64Array(parts.clients);
    this.#recorder = parts.recorder;
    this.#insertRetry = parts.insertRetry;
    this.#retries = new Uint32Array(parts.clients);
    this.finishFromKind = this.checks ? OperationKind.read : OperationKind.insert;
  }

  abstract start(client: number, operation: Operation): TargetResult;
  abstract resume(client: number, operation: Operation, value: unknown): TargetResult;
  /** Whether no operation can succeed after this error. */
  protected abstract isFatal(error: unknown): boolean;

  fail(client: number, _operation: Operation, error: unknown): TargetResult {
    this.phases[client] = OperationStep.single;
    if (this.isFatal(error)) this.fatal = error;
    this.#recorder.recordError(error);
    return Outcome.error;
  }

  finish(
    client: number,
    operation: Operation,
    outcome: Outcome,
    intendedNs: number,
    sentNs: number,
    doneNs: number,
  ): void {
    const kind = operation.kind;
    if (kind === OperationKind.insert) {
      // As in YCSB, failed inserts are acknowledged too, since later keys would otherwise never be
      // read.
      this.workload.acknowledge(operation.keyNumber);
    } else if (kind === OperationKind.scan) {
      const rows = this.rows[client]!;
      if (outcome === Outcome.ok && rows > 0) {
        const perRow = (doneNs - sentNs) / rows;
        this.#recorder.recordExtra(
          ExtraMeasurement.scanPerRecord,
          outcome,
          intendedNs,
          sentNs,
          sentNs + perRow,
        );
      }
    } else if (this.checks && outcome <= Outcome.notFound) {
      const reads = kind === OperationKind.read || kind === OperationKind.readModifyWrite;
      if (reads) this.#verify(client, operation);
    }
    this.values[client] = undefined;
  }

  retryDelayNs(client: number, operation: Operation, outcome: Outcome): number {
    const retry = this.#insertRetry;
    if (retry === undefined || outcome !== Outcome.error) return -1;
    if (operation.kind !== OperationKind.insert || this.fatal !== undefined) return -1;
    if (this.#retries[client]! < retry.limit) {
      this.#retries[client] = this.#retries[client]! + 1;
      return retry.delayNs();
    }
    this.#retries[client] = 0;
    if (!retry.keepGoing) this.fatal = this.#recorder.lastError;
    return -1;
  }

  /** Records a step of a read-modify-write as an operation, and starts the next step. */
  protected recordStep(
    client: number,
    operation: Operation,
    kind: OperationKind,
    outcome: Outcome = Outcome.ok,
  ): void {
    if (operation.kind !== OperationKind.readModifyWrite) return;
    const sentNs = this.stepNs[client]!;
    const doneNs = this.clock.now();
    this.#recorder.recordStep(kind, outcome, sentNs, doneNs);
    this.stepNs[client] = doneNs;
  }

  #verify(client: number, operation: Operation): void {
    const check = this.workload.check!;
    const value = this.values[client];
    const sentNs = this.clock.now();
    let outcome: Outcome = Outcome.error;
    if (value !== undefined && value.length > 0) {
      const matches = check(operation.keyNumber, operation.key, value);
      outcome = matches ? Outcome.ok : Outcome.unexpectedState;
    }
    this.#recorder.recordExtra(ExtraMeasurement.verify, outcome, sentNs, sentNs, this.clock.now());
  }
}

// Drives a storage engine.
//
// A record is one value with all its fields. Updating a field therefore reads, merges and writes
// the whole record, and reading a field reads all of it. The benchmark's report has a note about
// this.
//
// As in YCSB, a read-modify-write consists of a read and a write, which are recorded as READ and
// UPDATE, and together as READ-MODIFY-WRITE.

/** After these errors no operation can succeed, so they end the run. */
const FATAL_CODES: ReadonlySet<string> = new Set([
  "ENGINE_CLOSED",
  "ENGINE_LOCKED",
  "ENGINE_OPTION",
  "ENGINE_UNAVAILABLE",
  "ENGINE_UNSUPPORTED",
]);

export function isFatalEngineError(error: unknown): boolean {
  return !(error instanceof EngineError) || FATAL_CODES.has(error.code);
}

export class EngineTarget extends StoreTarget {
  readonly #engine: Engine;
  /** Whether the engine keeps no data (the `null` engine), so that its values cannot be parsed. */
  readonly #keepsNoData: boolean;

  constructor(engine: Engine, parts: TargetOptions) {
    super(parts, engine.supports.persistent, { comparesAndSets: false, expires: false });
    this.#engine = engine;
    this.#keepsNoData = !engine.supports.persistent;
  }

  start(client: number, operation: Operation): TargetResult {
    try {
      switch (operation.kind) {
        case OperationKind.read:
          return this.#read(client, operation);
        case OperationKind.update:
          return operation.field < 0
            ? this.#write(this.#engine.put(operation.key, operation.value))
            : this.#readToMerge(client, operation);
        case OperationKind.insert:
          return this.#write(this.#engine.put(operation.key, operation.value));
        case OperationKind.scan:
          return this.#scan(client, operation);
        case OperationKind.readModifyWrite:
          return this.#readToMerge(client, operation);
        case OperationKind.delete:
          return this.#write(this.#engine.delete(operation.key));
      }
    } catch (error) {
      return this.fail(client, operation, error);
    }
  }

  resume(client: number, operation: Operation, value: unknown): TargetResult {
    const phase = this.phases[client]!;
    this.phases[client] = OperationStep.single;
    try {
      if (phase === OperationStep.readToMerge) {
        return this.#mergeAndWrite(client, operation, value as Uint8Array | undefined);
      }
    } catch (error) {
      return this.fail(client, operation, error);
    }
    if (phase === OperationStep.writeMerged)
      this.recordStep(client, operation, OperationKind.update);
    if (operation.kind === OperationKind.scan) this.rows[client] = value as number;
    if (operation.kind !== OperationKind.read) return Outcome.ok;
    if (this.checks) this.values[client] = value as Uint8Array | undefined;
    return value === undefined ? Outcome.notFound : Outcome.ok;
  }

  protected isFatal(error: unknown): boolean {
    return isFatalEngineError(error);
  }

  #read(client: number, operation: Operation): TargetResult {
    const value = this.#engine.get(operation.key);
    if (value instanceof Promise) {
      this.pending = value;
      return PENDING;
    }
    if (this.checks) this.values[client] = value;
    return value === undefined ? Outcome.notFound : Outcome.ok;
  }

  #write(acknowledged: MaybePromise<void>): TargetResult {
    if (acknowledged === undefined) return Outcome.ok;
    this.pending = acknowledged;
    return PENDING;
  }

  #readToMerge(client: number, operation: Operation): TargetResult {
    this.stepNs[client] = this.clock.now();
    const record = this.#engine.get(operation.key);
    if (record instanceof Promise) {
      this.phases[client] = OperationStep.readToMerge;
      this.pending = record;
      return PENDING;
    }
    return this.#mergeAndWrite(client, operation, record);
  }

  #mergeAndWrite(
    client: number,
    operation: Operation,
    record: Uint8Array | undefined,
  ): TargetResult {
    if (operation.kind === OperationKind.readModifyWrite) {
      const outcome = record === undefined ? Outcome.notFound : Outcome.ok;
      this.recordStep(client, operation, OperationKind.read, outcome);
      if (this.checks) this.values[client] = record;
    }
    const field = operation.field;
    if (field >= 0 && record === undefined) return Outcome.notFound;
    const replacesRecord = field < 0 || this.#keepsNoData;
    const value = replacesRecord
      ? operation.value
      : this.workload.mergeField(record!, field, operation.value);
    const acknowledged = this.#engine.put(operation.key, value);
    if (acknowledged !== undefined) {
      this.phases[client] = OperationStep.writeMerged;
      this.pending = acknowledged;
      return PENDING;
    }
    this.recordStep(client, operation, OperationKind.update);
    return Outcome.ok;
  }

  #scan(client: number, operation: Operation): TargetResult {
    const cursor = this.#engine.scan(toScanOptions(operation));
    let rows = 0;
    try {
      for (;;) {
        const chunk = cursor.next();
        if (chunk instanceof Promise) {
          this.pending = finishScan(cursor, chunk, rows);
          return PENDING;
        }
        if (chunk === undefined) break;
        rows += readChunk(chunk);
      }
    } catch (error) {
      void cursor.close();
      throw error;
    }
    this.rows[client] = rows;
    const closed = cursor.close();
    if (closed === undefined) return Outcome.ok;
    this.pending = closed.then(() => rows);
    return PENDING;
  }
}
