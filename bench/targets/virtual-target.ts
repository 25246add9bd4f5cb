// The run target for a simulated cluster, which runs in virtual time with modelled message
// latencies.

import { crc32 } from "node:zlib";
import { scaleTimeouts } from "../../cluster/client/options.ts";
import { ClusterClient } from "../../cluster/client.ts";
import type { Keyspace } from "../../cluster/keyspace.ts";
import { keepsSiblings } from "../../cluster/keyspace.ts";
import { ClusterNode } from "../../cluster/node.ts";
import type { Ring } from "../../cluster/ring/ring.ts";
import { createSimulatedClientRuntime } from "../../cluster/simulation/cluster/client-runtime.ts";
import { OracleLiveness } from "../../cluster/simulation/cluster/oracle.ts";
import { SimulatedConnections } from "../../cluster/simulation/world/connections.ts";
import type { DelayModel, DistanceLookup } from "../../cluster/simulation/world/network.ts";
import type { Scheduler } from "../../cluster/simulation/world/scheduler.ts";
import { World } from "../../cluster/simulation/world/world.ts";
import { getCentreDelayMs, type Wan } from "../../cluster/transport/wan.ts";
import type { Engine, EngineModule } from "../../engines/engine.ts";
import { completeOptions } from "../../engines/options.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import { syncsWrites } from "../../reports/analysis/quorum/model-limits.ts";
import type { CostProfile } from "../../reports/model/cost-profile.ts";
import { Random } from "../../workloads/random.ts";
import {
  describeProfile,
  findSimulatedEngine,
  getMedianSyncUs,
  loadCostProfile,
} from "../costs/profile.ts";
import type { NonEngineStore } from "../measure/store.ts";
import type { Timer } from "../measure/time/timer.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { LatencyModel } from "../staleness/latency-model.ts";
import { StalenessOracle } from "../staleness/oracle.ts";
import { createClientTarget } from "../stores/client-backend.ts";
import type { UserBytes } from "../stores/client-target.ts";
import { ClusterStoreClient } from "../stores/cluster/cluster-client.ts";
import {
  computePromises,
  createMeasuredKeyspace,
  listClientCentres,
  planEvenRing,
} from "../stores/cluster/measured-cluster.ts";
import { loadMeasuredEngine } from "../stores/measured-engine.ts";
import { sumStats } from "../stores/sum-stats.ts";
import { createCheckedCluster } from "./cluster-target.ts";
import { MessageLegs } from "./message-legs.ts";
import { ObservedSimulation } from "./observed-simulation.ts";
import { recordsRecovery } from "./recovery-recorder.ts";
import { describeClusterForRows } from "./row-names.ts";
import { keepStoreOpen, type RunTarget } from "./run-target.ts";
import { type VirtualCluster, VirtualFaults } from "./virtual-faults.ts";
import { VirtualProcessors } from "./virtual-processors.ts";

/**
 * @param model the latency distributions of messages between nodes
 * @param profile the CPU costs of the nodes; by default those that the run names
 */
export async function createVirtualTarget(
  run: PlannedRun,
  model: LatencyModel,
  profile = loadCostProfile(run.cluster!.costs, run.engine),
): Promise<RunTarget> {
  const cluster = run.cluster!;
  const { engine, engineSettings, isStandIn } = await loadSimulatedEngine(run);
  const keyspace = createMeasuredKeyspace("data", cluster, run.durability);
  const ring = planEvenRing(cluster.nodes, cluster.replicas);
  const centres = listClientCentres(cluster);
  const names = new Map(centres.map((dc) => [getClientName(dc, centres), dc]));
  const legs = new MessageLegs(model, (id) => names.has(id));
  const centreById = new Map([...names, ...ring.nodes.map(({ id, dc }) => [id, dc] as const)]);
  const random = new Random(run.seed);
  const oneWayMs = cluster.wanMs + model.remoteMs;
  const processors = profile && new VirtualProcessors(profile, cluster, legs);
  const { world, connections, engines, observed, ready } = createClusterWorld(run, {
    engineSettings,
    processors,
    remoteMs: model.remoteMs,
    engine,
    keyspace,
    ring,
    random,
    getDelayUs: processors?.getDelayUs ?? legs.sampleDelayUs,
    getDistance: createWanLookup(cluster, centreById),
  });
  const options = scaleTimeouts({ ring, keyspaces: [keyspace] }, oneWayMs);
  const clients = Array.from(names, ([id, dc]) => {
    const plain = createSimulatedClientRuntime(world, id, random.split(id));
    const runtime = connections.attach(processors?.attachClient(plain) ?? plain);
    // `turns: "drawn"` picks each request's coordinator at random, as quorum models assume.
    const client = new ClusterClient(runtime, { ...options, dc, turns: "drawn" });
    return new SizeRecordingClient(client, keyspace, cluster);
  });
  const time = createVirtualTime(world.scheduler);
  const oracle = new StalenessOracle(time.clock, keepsSiblings(cluster), centres);
  const userBytes: UserBytes = { written: 0, read: 0 };
  const measured: NonEngineStore = {
    durability: keyspace.durability,
    supports: { ...engine.supports, scan: keyspace.conflicts !== "linearizable" },
    newTarget: (parts) => createClientTarget(parts, { clients, centres, oracle, userBytes }),
    stats: () => ({
      ...sumStats(isStandIn ? [] : [...engines.values()].map((each) => each.stats())),
      userBytesWritten: userBytes.written,
      userBytesRead: userBytes.read,
    }),
    // The loaded records must reach distant replicas before the measurement reads them there.
    flush: () => new Promise((resolve) => void time.timer.after(2e6 * oneWayMs, resolve)),
    readNodeCounters: run.faults.length === 0 ? observed.readCounters : undefined,
    // There is nothing to close: the cluster stops when the simulation ends.
    close: async () => {},
  };
  return {
    ...time,
    module: describeSimulation(run, engine, profile, clients),
    checked: createCheckedCluster(() => clients[0]!, oracle, cluster),
    ...keepStoreOpen(measured),
    close: measured.close,
    runInVirtualTime: (work) => runSimulation(world, () => ready.then(work)),
    ...getFaultControls(run, { world, ring, connections, ...observed, ...time }, processors),
    ...getModelInputs(legs, processors),
    oneWayMs,
  };
}

/** A stand-in has neither the settings nor the statistics of the engine that it replaces. */
async function loadSimulatedEngine(run: PlannedRun) {
  const name = findSimulatedEngine(run.engine);
  const engine = await loadMeasuredEngine(name);
  const isStandIn = name !== run.engine;
  const engineSettings = isStandIn ? {} : run.engineSettings;
  await engine.prepare?.(engineSettings);
  const standIn = { ...engine, version: () => `simulated as ${name}` };
  return { engine: isStandIn ? standIn : engine, engineSettings, isStandIn };
}

function getFaultControls(
  run: PlannedRun,
  cluster: VirtualCluster,
  processors: VirtualProcessors | undefined,
): Pick<RunTarget, "injectFaults" | "getRecovery" | "recover"> {
  const faults = new VirtualFaults(cluster);
  return {
    injectFaults: (planned) => {
      processors?.beginMeasurement();
      if (recordsRecovery(run)) cluster.recorder.begin();
      faults.begin(planned);
    },
    getRecovery: () => cluster.recorder.recovery,
    recover: () => faults.recover(),
  };
}

function getModelInputs(legs: MessageLegs, processors: VirtualProcessors | undefined) {
  const { frameUs = 0, socketReadUs = 0 } = processors?.profile ?? {};
  return {
    getDemandNs: processors?.getDemandNs,
    latencies: () => {
      const observed = legs.toObservedModel();
      return observed && processors?.isPredictable(observed) === false ? undefined : observed;
    },
    // The client receives the acknowledgement in one frame, and sends its read in another.
    clientTripMs: MessageLegs.clientTripMs + (socketReadUs + frameUs) / 1000,
  };
}

/** A workload file chooses its sizes as it runs, so only its requests show them. */
class SizeRecordingClient extends ClusterStoreClient {
  valueBytesMax = 0;
  /** The size of each record that was written, with its key, by the checksum of that key. */
  readonly recordBytes = new Map<number, number>();

  override put(key: Uint8Array, value: Uint8Array, context?: Uint8Array) {
    this.valueBytesMax = Math.max(this.valueBytesMax, value.length);
    this.recordBytes.set(crc32(key), key.length + value.length);
    return super.put(key, value, context);
  }
}

function describeSimulation(
  run: PlannedRun,
  engine: EngineModule,
  profile: CostProfile | undefined,
  clients: readonly SizeRecordingClient[],
): RunTarget["module"] {
  const described = describeClusterForRows(run, run.cluster!);
  const promises = computePromises(run.cluster!);
  const module = { ...described, promises, version: engine.version.bind(engine) };
  const intro = "real node code in virtual time: latencies come from the simulated network";
  if (profile === undefined) return { ...module, notes: [intro] };
  const used = {
    ...describeProfile(run.cluster!.costs!, profile),
    ...(syncsWrites(run) && { syncUs: getMedianSyncUs(profile) }),
  };
  return {
    ...module,
    notes: [`${intro} and processors`],
    // A row reads this after its run.
    get cluster() {
      const valueBytesMax = Math.max(...clients.map((each) => each.valueBytesMax));
      const records = new Map(clients.flatMap((each) => [...each.recordBytes]));
      const writtenBytes = [...records.values()].reduce((sum, bytes) => sum + bytes, 0);
      return { ...described.cluster, costProfile: { ...used, valueBytesMax, writtenBytes } };
    },
  };
}

function createWanLookup(
  wan: Wan,
  centreById: ReadonlyMap<string, string>,
): DistanceLookup | undefined {
  if (wan.wanMs === 0) return undefined;
  return (from, to) => {
    const oneWayMs = getCentreDelayMs(wan, centreById.get(from)!, centreById.get(to)!);
    return oneWayMs === 0 ? undefined : { oneWayMs, jitterMs: oneWayMs / 50 };
  };
}

/** Network name of the client in a data centre. */
function getClientName(dc: string, centres: readonly string[]): string {
  return centres.length === 1 ? "client" : `client-${dc}`;
}

// The cluster consists of real nodes on simulated machines, disks and networks. The speed of
// virtual time depends only on the number of events.
//
// Invariant: all work on the cluster happens inside `runSimulation`, because virtual time advances
// only there.

/** Longer than any measurement. */
const FOREVER_MS = 1e9;

interface WorldOptions {
  readonly engine: EngineModule;
  readonly engineSettings: PlannedRun["engineSettings"];
  readonly processors: VirtualProcessors | undefined;
  readonly ring: Ring;
  readonly keyspace: Keyspace;
  readonly random: Random;
  /** The fixed delay of the latency model between any two nodes. */
  readonly remoteMs: number;
  readonly getDelayUs: DelayModel;
  /** Additional latency between data centres; undefined if there is none. */
  readonly getDistance: DistanceLookup | undefined;
}

function createClusterWorld(
  { cacheBytes, cluster }: PlannedRun,
  { engine, engineSettings, processors, ring, keyspace, remoteMs, ...parts }: WorldOptions,
) {
  /** The engines opened since each node's last start, keyed by node and keyspace. */
  const engines = new Map<string, Engine>();
  const ready = Promise.withResolvers<void>();
  // Wait for all nodes to start. Clients avoid a node for a while if it did not respond while it
  // was starting, so a short run would send everything to one node, whose reads are never stale, or
  // to a distant data centre.
  let starting = ring.nodes.length;
  const world: World = new World({
    ...parts,
    faults: [],
    // The model that predicts staleness assumes no clock skew.
    skewMaxMs: 0,
    nodes: ring.nodes.map(({ id }) => id),
    syncDelay: processors?.profile.syncUs,
    boot: (plain, watch) => {
      const runtime = processors?.attachNode(plain) ?? plain;
      const node = new ClusterNode(connections.attach(runtime), {
        ring,
        keyspaces: [keyspace],
        watch,
        dir: "/node",
        storesHints: cluster!.hints ?? true,
        consultsPeers: false,
        // The model that predicts staleness assumes that only reads and hints repair a replica.
        antiEntropy: false,
        liveness: new OracleLiveness(world, runtime),
        openEngine: async (name, durability, dir) => {
          const opened = await engine.open(
            completeOptions({
              dir,
              durability,
              fileSystem: runtime.files,
              writeGrouping: "tick",
              cacheBytes: Math.floor(cacheBytes / ring.nodes.length),
              // A node's internal stores, such as the hint store, are not measured and use default
              // settings.
              settings: name === keyspace.name ? engineSettings : {},
              clock: { now: () => runtime.clock.nowMs() * 1e6 },
            }),
          );
          engines.set(`${runtime.nodeId} ${name}`, opened);
          return opened;
        },
      });
      const start = (): Promise<void> => {
        const started = node.start();
        observed.addNode(runtime.nodeId, node, started);
        started.then(() => --starting === 0 && ready.resolve(), ready.reject);
        return started;
      };
      return { start, stop: () => node.stop() };
    },
  });
  world.probes.disableBuggify();
  const observed = new ObservedSimulation(world);
  const connections = new SimulatedConnections(world, (from, to) => {
    const areNodes = world.machines.has(from) && world.machines.has(to);
    return (parts.getDistance?.(from, to)?.oneWayMs ?? 0) + (areNodes ? remoteMs : 0);
  });
  return { world, connections, engines, observed, ready: ready.promise };
}

/**
 * Runs `work` while advancing virtual time, and rejects if `work` rejects. Call it only once per
 * world.
 */
async function runSimulation<T>(world: World, work: () => Promise<T>): Promise<T> {
  let end: Promise<T> | undefined;
  world.scheduler.schedule(0, () => {
    end = work().finally(() => world.end());
    end.catch(() => {});
  });
  await world.run(FOREVER_MS, 0);
  const [error] = world.errors;
  if (error !== undefined) throw new Error(`${error.node} failed: ${error.message}`);
  return end!;
}

const resolvedPromise = Promise.resolve();

/** Adapts the simulator's scheduler to the Clock and Timer interfaces that the load loops use. */
function createVirtualTime(scheduler: Scheduler): {
  readonly clock: Clock;
  readonly timer: Timer;
} {
  return {
    clock: { now: () => scheduler.nowUs * 1000 },
    timer: {
      slackNs: 0,
      microtask: (callback) => void resolvedPromise.then(callback),
      nextTurn: (callback) => void scheduler.schedule(0, callback),
      after(delayNs, callback) {
        const handle = scheduler.schedule(Math.ceil(delayNs / 1000), callback);
        return () => scheduler.cancel(handle);
      },
    },
  };
}
