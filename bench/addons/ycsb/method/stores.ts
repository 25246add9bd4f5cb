// Opens the store of each run in this process: an engine, a cluster of engines, or the connection
// to a cluster or a database. A "kept" store is one whose data remains after the run.

import path from "node:path";
import type { Connection, ConnectOptions } from "../../../../cluster/transport/grpc/connect.ts";
import type { Durability } from "../../../../engines/engine.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import type { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import { createSingleThreadError, supportsThreads } from "../../../agents/generators.ts";
import { processTreeCounters } from "../../../measure/costs/costs.ts";
import { Watch } from "../../../measure/record/watch.ts";
import type { StoreModule } from "../../../measure/store.ts";
import {
  findDurabilityProblem,
  findSizeProblem,
  listSizeRequirements,
} from "../../../plan/engine-limits.ts";
import { parseClusters, parseRemoteCluster } from "../../../plan/parse-clusters.ts";
import type { Session } from "../../../run/benchmark.ts";
import { checkEngineFile } from "../../../spec/engine-list.ts";
import { getStoreAddressFlags } from "../../../spec/external-stores.ts";
import { checkClusterFolder } from "../../../stores/cluster/cluster-folder.ts";
import { loadMeasuredEngine } from "../../../stores/measured-engine.ts";
import { checkDataFolder } from "../../../system/folders.ts";
import { UsageError } from "../../../system/usage.ts";
import { createKeptTarget, type KeptStore, type RunTarget } from "../../../targets/run-target.ts";
import { isEmbedded } from "../../../targets.ts";
import { StartedServers } from "../../databases/started-servers.ts";
import { connectYcsbStore } from "../../databases/store-address.ts";
import { checkFolderOwner, claimKeyspace, markFolder } from "./ownership.ts";
import type { YcsbPlan, YcsbRun } from "./plan.ts";
import type { PhaseName, YcsbSpec } from "./spec.ts";

export interface StoreOptions {
  /** The command that invokes ringbench, for use in the advice of error messages. */
  readonly program: string;
  /** Connects to the running cluster that the spec names, with the caller's credentials. */
  connect(
    onPeer: ConnectOptions["onPeer"],
  ): Promise<{ readonly connection: Connection; readonly addresses: string[] }>;
}

/** A run whose store is open. Its engine name and durability are those that the store reports. */
export interface OpenedRun extends YcsbRun {
  readonly module: StoreModule;
  readonly target: RunTarget;
}

export class YcsbStores {
  /** Receives the events of the stores. */
  readonly watch: Watch;
  readonly #plan: YcsbPlan;
  readonly #options: StoreOptions;
  readonly #session: Session;
  readonly #servers: StartedServers;
  /** The addresses of databases that an earlier run has used. */
  readonly #usedAddresses = new Set<string | undefined>();
  readonly #warnings = new Set<string>();

  /** The stores are closed with the session. */
  constructor(plan: YcsbPlan, options: StoreOptions, session: Session) {
    const isEngine = isEmbedded(plan.runs[0].run);
    this.watch = new Watch(session.clock, isEngine ? processTreeCounters : undefined);
    this.#plan = plan;
    this.#options = options;
    this.#session = session;
    const dataParent = plan.startsServer ? checkDataFolder(session) : "";
    this.#servers = new StartedServers(session, dataParent, plan.memoryBytes);
    session.defer(() => this.#servers.close());
  }

  /**
   * Rejects with UsageError, EngineError, StoreError and ClusterError. The store of the previous
   * run must be closed.
   */
  async open(planned: YcsbRun): Promise<OpenedRun> {
    const { phase, startsServer } = this.#plan;
    const { clock, timer, emit, defer } = this.#session;
    const { spec, workload } = planned;
    const address =
      spec.store && (await this.#servers.resolveAddress(spec.store, planned.run.durability));
    // A database that ringbench started has no records before its first run.
    const hasExistingData = phase === "run" && (!startsServer || this.#usedAddresses.has(address));
    this.#usedAddresses.add(address);
    const store = await this.#findStore(planned, address, hasExistingData);
    // `place` has the addresses of a remote store, and is undefined for a store in this process.
    const { module, place } = store;
    if (planned.run.cores !== undefined && place === undefined && !supportsThreads(module)) {
      throw createSingleThreadError(spec.engine!);
    }
    // A running cluster or database has its own durability.
    const durability =
      place === undefined ? planned.run.durability : module.supports.durability[0]!;
    checkSupport(module, phase, workload, durability);
    const run = { ...planned.run, durability, engine: spec.engine ?? module.name };
    const dir = path.resolve(spec.dir ?? ".");
    // The folder of an in-process cluster can only have been made by ycsb.
    const isEngine = isEmbedded(run);
    if (isEngine) await checkFolderOwner(module, dir, planned);
    const target = createKeptTarget(store, {
      run,
      clock,
      timer,
      watch: this.watch,
      tls: spec.tls,
      dir,
      isPreloaded: hasExistingData,
      onOutput: (stream, text) => emit({ type: "output", stream, text }),
    });
    await target.open(durability);
    // A run closes its own store, but an error or an interrupt may occur before the run begins.
    defer(() => target.close());
    if (isEngine) markFolder(module, dir);
    const beginsEmpty = startsServer && !hasExistingData;
    return { ...planned, module, target: { ...target, beginsEmpty }, run };
  }

  async #findStore(
    planned: YcsbRun,
    address: string | undefined,
    hasExistingData: boolean,
  ): Promise<KeptStore> {
    const { spec, part, workload, run } = planned;
    if (address !== undefined) {
      const context = { ...this.#session, warn: (line: string) => this.#warnOnce(line) };
      return connectYcsbStore(
        context,
        { ...getStoreAddressFlags(part), store: address },
        hasExistingData,
        workload,
      );
    }
    if (spec.cluster !== undefined) return this.#connectCluster(planned);
    return { module: await this.#loadLocal(spec, run, hasExistingData) };
  }

  /** Prints each warning only once, because every run reopens the store. */
  #warnOnce(line: string): void {
    if (!this.#warnings.has(line)) this.#session.warn(line);
    this.#warnings.add(line);
  }

  /** Loads an engine, or a cluster of engines in this process. */
  async #loadLocal(
    spec: YcsbSpec,
    { durability, engineSettings }: YcsbRun["run"],
    hasExistingData: boolean,
  ): Promise<StoreModule> {
    checkEngineFile(spec.engine!);
    const [cluster, another] = parseClusters(spec, durability);
    if (another !== undefined)
      throw new UsageError("ycsb accepts only one consistency level, or one pair of R and W");
    const engine = await loadMeasuredEngine(spec.engine!, engineSettings);
    checkClusterFolder({
      dir: spec.dir ?? ".",
      // The name or path that the user gave, which may differ from the engine's own name.
      asked: spec.engine!,
      engine: engine.name,
      cluster,
      program: this.#options.program,
      mustExist: hasExistingData,
    });
    if (cluster === undefined) return engine;
    const { createClusterModule } = await import("../../../stores/cluster/in-process-cluster.ts");
    return createClusterModule(engine, cluster, this.#session.timer);
  }

  async #connectCluster(planned: YcsbRun): Promise<KeptStore> {
    const { PeerEvents, connectCounterSource, createRemoteClusterModule } = await import(
      "../../../stores/cluster/remote-cluster.ts"
    );
    const peers = new PeerEvents();
    const { connection, addresses } = await this.#options.connect(peers.onPeer);
    const [keyspace] = connection.keyspaces;
    // The store closes the connection, but only once it is open.
    this.#session.defer(() => connection.close());
    const cluster = parseRemoteCluster(planned.spec, keyspace!, connection);
    if (planned === this.#plan.runs[0]) await claimKeyspace(connection.client, keyspace!, planned);
    const counters = await connectCounterSource(connection);
    const module = createRemoteClusterModule([connection], keyspace!, cluster, peers, { counters });
    return { module, place: { addresses, cluster } };
  }
}

/** Throws ENGINE_UNSUPPORTED if the store cannot run the workload at this durability. */
export function checkSupport(
  { name, supports }: StoreModule,
  phase: PhaseName,
  workload: CoreWorkload,
  durability: Durability,
): void {
  const refuse = (reason: string): never => {
    throw new EngineError("ENGINE_UNSUPPORTED", `engine ${name}${reason}`);
  };
  if (phase === "run" && !supports.scan && workload.kinds.includes(OperationKind.scan)) {
    const fix = "use an engine that supports scans, or a workload without them";
    refuse(` does not support scans, which ${workload.name} requires; ${fix}`);
  }
  const limit =
    findSizeProblem(supports, listSizeRequirements({ name: workload.name }, workload))?.reason ??
    findDurabilityProblem(durability, supports);
  if (limit !== undefined) refuse(`: ${limit}`);
}
