// The target of a run: the store, and its clock. Engines are defined here, clusters in this process
// in cluster-target.ts, those of processes in process-target.ts, and those in virtual time in
// virtual-target.ts.

import { ClusterError } from "../../cluster/errors.ts";
import type { Durability } from "../../engines/engine.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Linearizable, StorePromise } from "../../reports/model/result.ts";
import { MIX } from "../../workloads/patterns/mix.ts";
import type { Agents } from "../agents/agents.ts";
import type { GeneratorThreads } from "../agents/generators.ts";
import type { LoadPlace } from "../agents/protocol.ts";
import { StoreSession } from "../measure/session.ts";
import type { Measured, MeasureShared } from "../measure/shared-workload.ts";
import type { MeasuredStore, StoreModule } from "../measure/store.ts";
import type { StoreClient } from "../measure/store-client.ts";
import type { Timer } from "../measure/timer.ts";
import type { Watch } from "../measure/watch.ts";
import type {
  KeptFolder,
  PlannedRun,
  RecordChanges,
  RunFault,
  RunWorkload,
} from "../plan/planned-run.ts";
import type { HistoryLog } from "../staleness/history-log.ts";
import type { LatencyModel } from "../staleness/latency-model.ts";
import type { StalenessOracle } from "../staleness/oracle.ts";
import type { Credentials } from "../stores/cluster-clients.ts";
import { loadMeasured } from "../stores/measured-engine.ts";
import type { DataDir } from "../system/data-dir.ts";
import type { OnOutput } from "../system/usage.ts";
import { startLoadSources } from "./load-sources.ts";

/** Parts for a target in real time. */
export interface RunTargetParts {
  readonly run: PlannedRun;
  /** The folder of an engine, if it stays. */
  readonly kept?: KeptFolder | undefined;
  /** Whether what it flushes must survive a loss of power. Default: false. */
  readonly isSample?: boolean;
  readonly clock: Clock;
  readonly timer: Timer;
  readonly dataDir: DataDir;
  readonly watch: Watch;
  /** Tells the user one line. */
  readonly warn: (line: string) => void;
  /** Receives the output of local agents. */
  readonly onOutput?: OnOutput | undefined;
  /** Send the load of a running cluster instead of this process. */
  readonly agents?: Agents | undefined;
  /** Send the load of an engine beside this thread, for one target after the other. */
  readonly threads?: GeneratorThreads | undefined;
  /** Files of the certificate for a running cluster, and what it makes. */
  readonly tls?: string | undefined;
  readonly credentials?: Credentials | undefined;
}

/** What a store promises of its reads, with the checker, which engines alone do without. */
interface JudgedPromise {
  readonly name: StorePromise;
  readonly judge: (history: HistoryLog) => Linearizable;
}

/** A store with judged reads. */
export interface JudgedStore {
  /** Client for the final reads of every key. */
  readonly client: StoreClient;
  /** Detects stale reads. */
  readonly oracle: StalenessOracle;
  /** Undefined where the quorums decide what reads see. */
  readonly promise?: JudgedPromise | undefined;
  /** Whether no acknowledged write may be lost, whatever reads see. */
  readonly keepsWrites?: boolean | undefined;
}

export interface RunTarget {
  /** Description of the store for the row. */
  readonly module: Pick<StoreModule, "name" | "version" | "cluster" | "notes">;
  readonly clock: Clock;
  readonly timer: Timer;
  /** Undefined for a single engine. */
  readonly judged: JudgedStore | undefined;
  /** Lets an empty store be loaded, as fast as its records survive, and flushes it. */
  fill(load: (store: MeasuredStore) => Promise<void>): Promise<void>;
  /** The store as it is measured, with its records. An engine is opened at this durability. */
  open(durability: Durability): Promise<MeasuredStore>;
  /** Closes the store until `open`, and returns its folder. Absent where the files are not ours. */
  shut?(): Promise<string>;
  /** Ends the store with its records. Called also when `fill` or `open` has failed. */
  close(): Promise<void>;
  /** Virtual time passes only within this call, which has all work on the store. */
  readonly live?: <T>(work: () => Promise<T>) => Promise<T>;
  /** Whether an earlier start has left its records, which a run then finds as they are. */
  readonly isLeft?: boolean;
  /** Sends the measured load from several generators; absent for one, in this thread. */
  readonly measure?: (...given: [...Parameters<MeasureShared>, PlannedRun]) => Promise<Measured>;
  /** Starts the times of the faults. @throws ClusterError CLUSTER_SETTINGS for unsupported ones */
  injectFaults(faults: readonly RunFault[]): void;
  /**
   * Resolves when all nodes are back, so that lost writes can be distinguished from unreachable
   * ones. Absent if nodes never leave. Rejects when a fault could not be injected.
   */
  recovered?(): Promise<void>;
  /** Throws if the system has ended a process of the store for its limit of memory. */
  checkMemory?(): void;
  /** Durability of a running cluster, which overrides that of the run. */
  readonly durability?: Durability;
  /** Measured latencies between nodes; undefined if unknown. */
  latencies?(): LatencyModel | undefined;
  /** Time from an acknowledgement to the next request of its client, for both ways together. */
  readonly clientTripMs?: number;
  /** Simulated one-way latency between distant replicas; absent or 0 if all are close. */
  readonly oneWayMs?: number;
}

/**
 * The workload of a run, from which all who send it make their own.
 *
 * @param changes what runs on the same records have done before
 */
export function sharedWorkloadOf(
  { workload, seed, clients }: Pick<PlannedRun, "workload" | "seed" | "clients">,
  centres = 1,
  changes: RecordChanges = { inserted: 0, deleted: 0 },
) {
  const { name, operations, warmupOperations, valueBytes, compressionRatio } = workload;
  const values = { valueBytes, ...(compressionRatio !== undefined && { compressionRatio }) };
  if (workload.core !== undefined) return workload.core;
  if (workload.dbBench !== undefined) {
    // Its inserts may replace records.
    const { records } = workload;
    return { dbBench: { benchmark: name, records, operations, seed, ...values } };
  }
  const { records, properties } = afterChanges(workload, changes);
  // The warm-up inserts too, so the generators must leave room for it.
  const sizes = { records, operations: operations + warmupOperations, ...values, properties };
  return { name, options: { ...sizes, seed, clients, centres }, trace: workload.trace };
}

/** `mix` wants to know more of its records than their number. */
function afterChanges(
  { name, records, properties }: RunWorkload,
  { inserted, deleted }: RecordChanges,
): Pick<RunWorkload, "records" | "properties"> {
  if (inserted + deleted === 0) return { records, properties };
  if (name !== MIX.name) return { records: records + inserted, properties };
  const history = { inserted: String(inserted), deleted: String(deleted) };
  return { records, properties: { ...properties, ...history } };
}

/** For a store that is measured as it was opened for loading. */
export function stayingOpen(store: MeasuredStore): Pick<RunTarget, "fill" | "open"> {
  return {
    fill: async (load) => {
      await load(store);
      await store.flush();
    },
    open: async () => store,
  };
}

/** Measures one engine in this process. */
export async function engineTarget(parts: RunTargetParts): Promise<RunTarget> {
  const { run, kept, dataDir } = parts;
  const engine = await loadMeasured(run.engine);
  const { measure, end } = await startLoadSources(parts, undefined);
  const dir = kept?.dir ?? dataDir.emptyDir("run");
  const opened = openedTarget(engine, { ...parts, dir, isLeft: kept?.changes !== undefined });
  return {
    ...opened,
    module: {
      name: withSettings(engine.name, run.engineSettings),
      version: engine.version.bind(engine),
    },
    ...(measure && { measure }),
    close: async () => {
      await end();
      await opened.close();
    },
  };
}

interface OpenedParts
  extends Pick<RunTargetParts, "run" | "isSample" | "clock" | "timer" | "watch"> {
  readonly dir: string;
  readonly isLeft?: boolean;
}

export function openedTarget<S extends MeasuredStore>(module: StoreModule<S>, parts: OpenedParts) {
  const { run, clock, timer, watch, dir, isLeft = false, isSample: isKept = false } = parts;
  const { durability, cacheBytes, clients, engineSettings: settings, cluster } = run;
  // Nodes always group the writes of their clients.
  const writeGrouping = clients > 1 || cluster !== undefined ? "tick" : "one";
  const how = { durability, cacheBytes, writeGrouping, settings, watch } as const;
  const session = new StoreSession({ module, dir, ...how, mustExist: isLeft, isKept });
  return {
    module,
    clock,
    timer,
    judged: undefined,
    isLeft,
    fill: session.fill.bind(session),
    open: session.engine.bind(session),
    shut: async () => {
      await session.close();
      return dir;
    },
    close: session.close.bind(session),
    injectFaults: refusingFaults(run),
  } satisfies RunTarget;
}

/** A store that stays: a load fills it, and later runs find it as it was left. */
export interface KeptStore {
  readonly module: StoreModule;
  /** Only of a running cluster or database. */
  readonly place?: LoadPlace;
}

export function keptTarget(
  { module, place }: KeptStore,
  parts: OpenedParts & Pick<RunTargetParts, "tls" | "onOutput">,
): RunTarget {
  const { fill, ...others } = openedTarget(module, parts);
  // A module of a running store is one connection, which does not come back once it is closed.
  const fillOpen: RunTarget["fill"] = async (load) => {
    await stayingOpen(await others.open(parts.run.durability)).fill(load);
  };
  const opened = { ...others, fill: place === undefined ? fill : fillOpen };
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

export function unableTo({ kind }: RunFault, target: string): ClusterError {
  const text = `the fault ${kind} cannot be made on target ${target}: leave it out, or try sim`;
  return new ClusterError("CLUSTER_SETTINGS", text);
}

/** Refuses all faults, for targets that do not support any. */
export function refusingFaults({ target }: PlannedRun): RunTarget["injectFaults"] {
  return ([fault]) => {
    if (fault !== undefined) throw unableTo(fault, target);
  };
}

export function withSettings(name: string, settings: PlannedRun["engineSettings"]): string {
  const words = Object.entries(settings).map(([setting, value]) => `${setting}=${value}`);
  return [name, ...words].join(" ");
}
