// The target of a run is the store under test together with its clock. This file defines the
// interface and the target for a single engine. In-process clusters are in cluster-target.ts,
// multi-process clusters in process-target.ts, and simulated clusters in virtual-target.ts.

import { ClusterError } from "../../cluster/errors.ts";
import type { Durability } from "../../engines/engine.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Linearizable, StorePromise } from "../../reports/model/result.ts";
import type { Recovery } from "../../reports/model/row/recovery.ts";
import type { Store } from "../../reports/model/row/store.ts";
import { formatVersionedEngine } from "../../reports/stored/rows.ts";
import { findAgeingPhase } from "../../workloads/ageing/phases.ts";
import { findMix } from "../../workloads/patterns/mix.ts";
import type { Agents } from "../agents/agents.ts";
import type { GeneratorThreads } from "../agents/generators.ts";
import type { LoadDestination } from "../agents/protocol.ts";
import { getReplaySpeed } from "../measure/loops/load-model.ts";
import { findDriverEngine } from "../measure/native/native-clients.ts";
import type { Watch } from "../measure/record/watch.ts";
import { StoreSession } from "../measure/session.ts";
import type { MeasuredOutcome, MeasureShared } from "../measure/shared-workload.ts";
import type { MeasuredStore, StoreModule } from "../measure/store.ts";
import type { StoreClient } from "../measure/store-client.ts";
import type { Timer } from "../measure/time/timer.ts";
import { pickAccess } from "../plan/access.ts";
import type {
  KeptFolder,
  PlannedRun,
  RecordChanges,
  RunFault,
  RunWorkload,
} from "../plan/planned-run.ts";
import { splitEngineName } from "../spec/engine-list.ts";
import type { HistoryLog } from "../staleness/history-log.ts";
import type { LatencyModel } from "../staleness/latency-model.ts";
import type { StalenessOracle } from "../staleness/oracle.ts";
import type { Credentials } from "../stores/cluster/cluster-clients.ts";
import { loadMeasuredEngine } from "../stores/measured-engine.ts";
import type { DataDir } from "../system/data-dir.ts";
import type { OnOutput } from "../system/usage.ts";
import type { Instrument } from "./instrument.ts";
import { type LoadSources, startLoadSources } from "./load-sources.ts";

/** Options for creating a target that runs in real time. */
export interface RunTargetOptions {
  readonly run: PlannedRun;
  /** The engine's data directory, if it is kept after the run. */
  readonly kept?: KeptFolder | undefined;
  readonly clock: Clock;
  readonly timer: Timer;
  readonly dataDir: DataDir;
  /** Collects the store's events and statistics during the run. */
  readonly watch: Watch;
  readonly instrument?: Instrument | undefined;
  /** Ends the warm-up of nodes early. */
  readonly signal?: AbortSignal;
  /** Prints a one-line warning for the user. */
  readonly warn: (line: string) => void;
  /** Receives the output of local agents. */
  readonly onOutput?: OnOutput | undefined;
  /** Agents that send the load to a running cluster in place of this process. */
  readonly agents?: Agents | undefined;
  /** Worker threads that generate additional load for an engine. They are reused across targets. */
  readonly threads?: GeneratorThreads | undefined;
  /**
   * Location of the TLS certificate files for a running cluster. `credentials` is loaded from them.
   */
  readonly tls?: string | undefined;
  readonly credentials?: Credentials | undefined;
}

/**
 * A store's consistency guarantee and its checker. The checker is passed in so that single-engine
 * runs need not load it.
 */
interface CheckedGuarantee {
  readonly name: StorePromise;
  readonly check: (history: HistoryLog) => Linearizable;
}

/** A store whose reads are checked for consistency. */
export interface CheckedStore {
  /** Client for the final reads of every key. */
  readonly client: StoreClient;
  /** Detects stale reads. */
  readonly oracle: StalenessOracle;
  /**
   * The consistency guarantee to check; undefined if consistency depends on the quorum settings.
   */
  readonly promise?: CheckedGuarantee | undefined;
  /**
   * Whether the store guarantees that no acknowledged write is lost, even if reads can be stale.
   */
  readonly keepsWrites?: boolean | undefined;
}

export interface RunTarget {
  /** Describes the store in the result row. */
  readonly module: Omit<StoreModule, "supports" | "open">;
  readonly clock: Clock;
  readonly timer: Timer;
  /** Present if reads are checked for consistency; always undefined for a single engine. */
  readonly checked: CheckedStore | undefined;
  /**
   * Calls `load` on the empty store, at the weakest durability that retains the records, then
   * flushes.
   */
  fill(load: (store: MeasuredStore) => Promise<void>): Promise<void>;
  /**
   * Returns the loaded store, ready to be measured. An engine is opened with the given durability.
   */
  open(durability: Durability): Promise<MeasuredStore>;
  /**
   * Closes the store until the next `open`, and returns its data directory. Absent if ringbench
   * does not own the store's files.
   */
  closeTemporarily?(): Promise<string>;
  /**
   * Gives an open cluster the R and W of another run, which must differ in nothing else. Returns
   * the fields of `module` that change with them. Only our clusters in real time have it.
   */
  switchQuorum?(run: PlannedRun): Partial<RunTarget["module"]>;
  /** The folder of a store that lives in this process. */
  readonly dir?: string;
  /** The nodes, if ringbench has started them as processes. */
  readonly nodes?: {
    readonly listProcessIds: () => readonly number[];
    /** Kills all at once, and resolves when they serve again. Rejects with ClusterError. */
    readonly crashAndRestart: () => Promise<void>;
  };
  /** Shuts down the store and releases its data. Also called after `fill` or `open` has failed. */
  close(): Promise<void>;
  /**
   * Runs `work` while advancing virtual time. All access to a simulated store must happen inside
   * it.
   */
  readonly runInVirtualTime?: <T>(work: () => Promise<T>) => Promise<T>;
  /**
   * Whether the store still holds the records of an earlier trial, so that it need not be loaded.
   */
  readonly isPreloaded?: boolean;
  /** Whether the store is the user's own, to which no check may write. Default: false. */
  readonly isKeptByUser?: boolean;
  /** Whether the store certainly has no records at first. Absent if its results are not checked. */
  readonly beginsEmpty?: boolean;
  /**
   * Sends the measured load from several generators. Absent if this thread is the only generator.
   */
  readonly measure?: (
    ...args: [...Parameters<MeasureShared>, PlannedRun]
  ) => Promise<MeasuredOutcome>;
  /** Present if `measure` uses threads. */
  readonly listOtherThreads?: LoadSources["listOtherThreads"];
  /**
   * Schedules the faults, relative to now.
   *
   * @throws ClusterError CLUSTER_SETTINGS if the target does not support one of the faults
   */
  injectFaults(faults: readonly RunFault[]): void;
  /**
   * Resolves when all nodes are back, so that lost writes can be distinguished from unreachable
   * ones. Absent if nodes never go down. Rejects when a fault could not be injected.
   */
  recover?(): Promise<void>;
  /** Returns the cluster's reaction to the faults, after `recover`, if it was observed. */
  getRecovery?(): Recovery | undefined;
  /**
   * Aborts when a node or server that was started for the run exits, unless a fault stopped it. Its
   * reason is the error with which the run must fail.
   */
  readonly exited?: AbortSignal | undefined;
  /** The namespace that `close` removes from a cluster or database that ringbench did not start. */
  readonly temporarySpace?: string | undefined;
  /** Durability of a running cluster, which overrides that of the run. */
  readonly durability?: Durability;
  /** See `RunOptions`. Present only for simulated nodes with processors. */
  readonly getDemandNs?: (() => number) | undefined;
  /** Measured latencies between nodes; undefined if unknown. */
  latencies?(): LatencyModel | undefined;
  /** Time from an acknowledgement to the client's next request: one client round trip. */
  readonly clientTripMs?: number;
  /** Simulated one-way latency between distant replicas; absent or 0 if all are close. */
  readonly oneWayMs?: number;
}

/**
 * Describes the workload of a run as plain data, from which each load generator builds its own
 * copy.
 *
 * @param changes the inserts and deletes that earlier runs made on the same records
 */
export function toSharedWorkload(
  run: Pick<PlannedRun, "workload" | "seed" | "clients"> &
    Partial<Pick<PlannedRun, "offer" | "sequence">>,
  centres = 1,
  changes: RecordChanges = { inserted: 0, deleted: 0 },
) {
  const { workload, seed, clients } = run;
  const { name, operations, warmupOperations, valueBytes, compressionRatio } = workload;
  const ratio = compressionRatio !== undefined && { compressionRatio };
  const values = { valueBytes, ...ratio, ...pickAccess(workload) };
  if (workload.core !== undefined) return workload.core;
  if (workload.dbBench !== undefined) {
    // The inserts of a db_bench benchmark may overwrite existing records, so `changes` is ignored.
    const sizes = { records: workload.records, operations, ...values };
    const { writer: _, ...own } = workload.dbBench;
    return { dbBench: { benchmark: name, ...sizes, ...own } };
  }
  if (findAgeingPhase(name) !== undefined) {
    const earlierPhases = run.sequence?.workloads.slice(0, run.sequence.position);
    const sizes = { records: workload.records, operations, ...values };
    return { name, options: { ...sizes, seed, clients, earlierPhases } };
  }
  const { records, properties } = applyRecordChanges(workload, changes);
  // The warm-up also inserts records, so the key generators must be sized to include it.
  const isUnlimitedTrace = operations === 0 && workload.trace !== undefined;
  const total = isUnlimitedTrace ? 0 : operations + warmupOperations;
  const sizes = { records, operations: total, ...values, properties };
  const timed = getReplaySpeed(run.offer) !== undefined && { isTimed: true };
  const { trace, draw, passOperations } = workload;
  const passes = passOperations !== undefined && { passOperations };
  const options = { ...sizes, seed, clients, centres, ...timed, ...passes };
  return { name, options, trace, ...(draw && { draw }) };
}

/**
 * Adjusts a workload for earlier inserts and deletes. The workload named `mix` needs both counts;
 * other workloads need only the new number of records.
 */
function applyRecordChanges(
  { name, records, properties }: RunWorkload,
  { inserted, deleted }: RecordChanges,
): Pick<RunWorkload, "records" | "properties"> {
  if (inserted + deleted === 0) return { records, properties };
  if (findMix(name) === undefined) return { records: records + inserted, properties };
  const history = { inserted: String(inserted), deleted: String(deleted) };
  return { records, properties: { ...properties, ...history } };
}

/** Opens the store, and returns the time that this took, without ringbench's part for a driver. */
export async function openTimed(target: RunTarget, durability: Durability) {
  const startNs = target.clock.now();
  const store = await target.open(durability);
  const openNs = findDriverEngine(store)?.session.openNs ?? target.clock.now() - startNs;
  return { store, openMs: openNs / 1e6 };
}

/** Returns `fill` and `open` for a store that stays open between loading and measuring. */
export function keepStoreOpen(store: MeasuredStore): Pick<RunTarget, "fill" | "open"> {
  return {
    fill: async (load) => {
      await load(store);
      await store.flush();
    },
    open: async () => store,
  };
}

/** Creates the target for a single engine in this process. */
export async function createEngineTarget(parts: RunTargetOptions): Promise<RunTarget> {
  const { run, kept, dataDir } = parts;
  const engine = await loadMeasuredEngine(run.engine, run.engineSettings);
  // `open` reports the same error, with its advice.
  await engine.prepare?.(run.engineSettings).catch(() => {});
  const { end, ...generators } = await startLoadSources(parts, undefined);
  const dir = kept?.dir ?? dataDir.emptyDir("run");
  const opened = createSessionTarget(engine, {
    ...parts,
    dir,
    isPreloaded: kept?.changes !== undefined,
  });
  return {
    ...opened,
    beginsEmpty: !opened.isPreloaded,
    module: {
      ...describeEngineForRows(run, engine.name),
      version: engine.version.bind(engine),
      binding: engine.binding,
    },
    ...generators,
    close: async () => {
      await end();
      await opened.close();
    },
  };
}

interface SessionTargetOptions extends Pick<RunTargetOptions, "run" | "clock" | "timer" | "watch"> {
  readonly dir: string;
  readonly isPreloaded?: boolean;
}

export function createSessionTarget<S extends MeasuredStore>(
  module: StoreModule<S>,
  parts: SessionTargetOptions,
) {
  const { run, clock, timer, watch, dir, isPreloaded = false } = parts;
  const { durability, cacheBytes, clients, engineSettings: settings, cluster } = run;
  // "tick" commits all writes of an event-loop tick together, and "one" commits each write
  // separately. Cluster nodes always group the writes of their clients. The clients of a driver
  // commit by themselves, as the threads of a program do.
  const isGrouped = cluster !== undefined || (clients > 1 && module.isDriver !== true);
  const writeGrouping = isGrouped ? "tick" : "one";
  const sessionOptions = { durability, cacheBytes, writeGrouping, settings, watch } as const;
  const session = new StoreSession({
    module,
    dir,
    ...sessionOptions,
    mustExist: isPreloaded,
  });
  return {
    module,
    clock,
    timer,
    checked: undefined,
    beginsEmpty: false,
    isPreloaded,
    dir,
    fill: session.fill.bind(session),
    open: session.getEngine.bind(session),
    closeTemporarily: async () => {
      await session.close();
      return dir;
    },
    close: session.close.bind(session),
    injectFaults: rejectAllFaults(run),
  } satisfies RunTarget;
}

/** A store that persists between commands: a load fills it, and later runs reuse its records. */
export interface KeptStore {
  readonly module: StoreModule;
  /** Where load generators connect. Present only for a running cluster or database. */
  readonly place?: LoadDestination;
}

export function createKeptTarget(
  { module, place }: KeptStore,
  parts: SessionTargetOptions & Pick<RunTargetOptions, "tls" | "onOutput">,
): RunTarget {
  const { fill, ...rest } = createSessionTarget(module, parts);
  // The module of a running store wraps a single connection that cannot be reopened, so the store
  // must stay open after it is loaded.
  const fillOpen: RunTarget["fill"] = async (load) => {
    await keepStoreOpen(await rest.open(parts.run.durability)).fill(load);
  };
  const opened = { ...rest, fill: place === undefined ? fill : fillOpen, isKeptByUser: true };
  if (parts.run.cores === undefined) return opened;
  return {
    ...opened,
    measure: async (options, shared, run) => {
      const { measure, end } = await startLoadSources(
        { run, tls: parts.tls, onOutput: parts.onOutput },
        place,
      );
      return measure!(options, shared).finally(end);
    },
  };
}

export function createUnsupportedFaultError({ kind }: RunFault, target: string): ClusterError {
  const advice = "remove the fault, or use target sim";
  const text = `fault ${kind} is not supported on target ${target}: ${advice}`;
  return new ClusterError("CLUSTER_SETTINGS", text);
}

/** Returns an `injectFaults` that rejects every fault, for targets without fault injection. */
export function rejectAllFaults({ target }: PlannedRun): RunTarget["injectFaults"] {
  return ([fault]) => {
    if (fault !== undefined) throw createUnsupportedFaultError(fault, target);
  };
}

export function withSettings(name: string, settings: PlannedRun["engineSettings"]): string {
  const assignments = Object.entries(settings).map(([setting, value]) => `${setting}=${value}`);
  return [name, ...assignments].join(" ");
}

/**
 * Returns the name of a run's engine with its settings, and the parts of that name.
 *
 * @param declaredName the name that the engine gives itself, if it is loaded in this process
 */
export function describeEngineForRows(
  { engine, engineSettings, hasOtherVersion }: PlannedRun,
  declaredName?: string,
): { readonly name: string; readonly store: Store } {
  const texts = Object.entries(engineSettings).map(([name, value]) => [name, String(value)]);
  const store = {
    ...splitEngineName(engine, hasOtherVersion),
    ...(declaredName !== undefined && { engine: declaredName }),
    ...(texts.length > 0 && { settings: Object.fromEntries(texts) }),
  };
  return { name: withSettings(formatVersionedEngine(store), engineSettings), store };
}
