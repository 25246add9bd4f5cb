// The run target for a simulated cluster, which runs in virtual time with modelled message
// latencies.

import { scaleTimeouts } from "../../cluster/client/options.ts";
import { ClusterClient } from "../../cluster/client.ts";
import type { Keyspace } from "../../cluster/keyspace.ts";
import { ClusterNode } from "../../cluster/node.ts";
import type { Ring } from "../../cluster/ring/ring.ts";
import { createSimulatedClientRuntime } from "../../cluster/simulation/cluster/client-runtime.ts";
import { OracleLiveness } from "../../cluster/simulation/cluster/oracle.ts";
import { SimulatedConnections } from "../../cluster/simulation/world/connections.ts";
import type { DelayModel, DistanceLookup } from "../../cluster/simulation/world/network.ts";
import type { Scheduler } from "../../cluster/simulation/world/scheduler.ts";
import { World } from "../../cluster/simulation/world/world.ts";
import { Kind } from "../../cluster/wire/message.ts";
import type { Engine, EngineModule } from "../../engines/engine.ts";
import { completeOptions } from "../../engines/options.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import { Random } from "../../workloads/random.ts";
import type { NonEngineStore } from "../measure/store.ts";
import type { Timer } from "../measure/timer.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { LatencyModel } from "../staleness/latency-model.ts";
import { type Leg, TableLeg } from "../staleness/leg.ts";
import { StalenessOracle } from "../staleness/oracle.ts";
import { createClientTarget } from "../stores/client-backend.ts";
import type { UserBytes } from "../stores/client-target.ts";
import { ClusterStoreClient } from "../stores/cluster-client.ts";
import {
  createMeasuredKeyspace,
  keepsSiblings,
  listClientCentres,
  planEvenRing,
} from "../stores/measured-cluster.ts";
import { loadMeasuredEngine } from "../stores/measured-engine.ts";
import { sumStats } from "../stores/sum-stats.ts";
import { createCheckedCluster } from "./cluster-target.ts";
import { describeClusterForRows } from "./row-names.ts";
import { keepStoreOpen, type RunTarget } from "./run-target.ts";
import { VirtualFaults } from "./virtual-faults.ts";

/** @param model the latency distributions of messages between nodes */
export async function createVirtualTarget(
  run: PlannedRun,
  model: LatencyModel,
): Promise<RunTarget> {
  const cluster = run.cluster!;
  const engine = await loadMeasuredEngine(run.engine);
  await engine.prepare?.(run.engineSettings);
  const keyspace = createMeasuredKeyspace("data", cluster, run.durability);
  const ring = planEvenRing(cluster.nodes, cluster.replicas);
  const centres = listClientCentres(cluster.replicas);
  const names = new Map(centres.map((dc) => [getClientName(dc, centres), dc]));
  const legs = new MessageLegs(model, (id) => names.has(id));
  const centreById = new Map([...names, ...ring.nodes.map(({ id, dc }) => [id, dc] as const)]);
  const random = new Random(run.seed);
  const oneWayMs = cluster.wanMs + model.remoteMs;
  const { world, connections, engines, ready } = createClusterWorld(run, {
    remoteMs: model.remoteMs,
    engine,
    keyspace,
    ring,
    random,
    getDelayUs: legs.sampleDelayUs,
    getDistance: createWanLookup(cluster.wanMs, centreById),
  });
  const options = scaleTimeouts({ ring, keyspaces: [keyspace] }, oneWayMs);
  const clients = Array.from(names, ([id, dc]) => {
    const runtime = connections.attach(createSimulatedClientRuntime(world, id, random.split(id)));
    // `turns: "drawn"` picks each request's coordinator at random, as quorum models assume.
    const client = new ClusterClient(runtime, { ...options, dc, turns: "drawn" });
    return new ClusterStoreClient(client, keyspace, cluster);
  });
  const time = createVirtualTime(world.scheduler);
  const faults = new VirtualFaults({ world, ring, connections, timer: time.timer });
  const oracle = new StalenessOracle(time.clock, keepsSiblings(cluster), centres);
  const userBytes: UserBytes = { written: 0, read: 0 };
  const measured: NonEngineStore = {
    durability: keyspace.durability,
    supports: { ...engine.supports, scan: keyspace.conflicts !== "linearizable" },
    newTarget: (parts) => createClientTarget(parts, { clients, oracle, userBytes }),
    stats: () => ({
      ...sumStats([...engines.values()].map((nodeEngine) => nodeEngine.stats())),
      userBytesWritten: userBytes.written,
      userBytesRead: userBytes.read,
    }),
    // The loaded records must reach distant replicas before the measurement reads them there.
    flush: () => new Promise((resolve) => void time.timer.after(2e6 * oneWayMs, resolve)),
    // There is nothing to close: the cluster stops when the simulation ends.
    close: async () => {},
  };
  return {
    ...time,
    module: {
      ...describeClusterForRows(run, cluster),
      version: engine.version.bind(engine),
      notes: ["real node code in virtual time: latencies come from the simulated network"],
    },
    checked: createCheckedCluster(() => clients[0]!, oracle, cluster),
    ...keepStoreOpen(measured),
    close: measured.close,
    runInVirtualTime: (work) => runSimulation(world, () => ready.then(work)),
    injectFaults: (planned) => faults.begin(planned),
    recover: () => faults.recover(),
    latencies: () => legs.toObservedModel(),
    clientTripMs: MessageLegs.clientTripMs,
    oneWayMs,
  };
}

function createWanLookup(
  wanMs: number,
  centreById: ReadonlyMap<string, string>,
): DistanceLookup | undefined {
  if (wanMs === 0) return undefined;
  const latency = { oneWayMs: wanMs, jitterMs: wanMs / 50 };
  return (from, to) => (centreById.get(from) === centreById.get(to) ? undefined : latency);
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
  { engineSettings, cacheBytes }: PlannedRun,
  { engine, ring, keyspace, remoteMs, ...parts }: WorldOptions,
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
    boot: (runtime, watch) => {
      const node = new ClusterNode(connections.attach(runtime), {
        ring,
        keyspaces: [keyspace],
        watch,
        dir: "/node",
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
        started.then(() => --starting === 0 && ready.resolve(), ready.reject);
        return started;
      };
      return { start, stop: () => node.stop() };
    },
  });
  world.probes.disableBuggify();
  const connections = new SimulatedConnections(world, (from, to) => {
    const areNodes = world.machines.has(from) && world.machines.has(to);
    return (parts.getDistance?.(from, to)?.oneWayMs ?? 0) + (areNodes ? remoteMs : 0);
  });
  return { world, connections, engines, ready: ready.promise };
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

// Message latencies. Each leg of a write and of a read has its own distribution, either published
// or measured. The sampled latencies are recorded, because they are the input of the staleness
// prediction that is reported next to the measured staleness.
//
// The latency between a client and its node is CLIENT_US. All other messages between nodes have the
// default latency within a rack.

/**
 * The legs of the WARS model (Bailis et al., Probabilistically Bounded Staleness): write,
 * acknowledgement, read, and read response.
 */
const LEGS = ["W", "A", "R", "S"] as const;
type LegName = (typeof LEGS)[number];

/** One-way latency between a client and a node. */
const CLIENT_US = 50;

const LEG_BY_MESSAGE_KIND: ReadonlyMap<number | undefined, LegName> = new Map([
  [Kind.coordinate, "W"],
  [Kind.merge, "W"],
  [Kind.coordinateAnswer, "A"],
  [Kind.mergeAnswer, "A"],
  [Kind.read, "R"],
  [Kind.readAnswer, "S"],
]);

/**
 * Quantiles at which the sampled latencies are tabulated. They are denser in the tail, which
 * determines how long a quorum waits.
 */
const QUANTILES = [
  ...Array.from({ length: 99 }, (_, i) => (i + 1) / 100),
  ...[0.995, 0.999, 0.9995, 0.9999],
];

class MessageLegs {
  /**
   * Time for an acknowledgement to reach the client plus the time for its next request to arrive.
   */
  static readonly clientTripMs = (2 * CLIENT_US) / 1000;
  readonly #model: LatencyModel;
  readonly #isClient: (id: string) => boolean;
  readonly #sampledNs: Readonly<Record<LegName, Histogram>>;

  constructor(model: LatencyModel, isClient: (id: string) => boolean) {
    this.#model = model;
    this.#isClient = isClient;
    const histograms = LEGS.map((name) => [name, new Histogram()] as const);
    this.#sampledNs = Object.fromEntries(histograms) as Record<LegName, Histogram>;
  }

  readonly sampleDelayUs: DelayModel = (from, to, datagram, random) => {
    if (this.#isClient(from) || this.#isClient(to)) return CLIENT_US;
    const name = LEG_BY_MESSAGE_KIND.get(datagram[0]);
    if (name === undefined) return undefined;
    const delayUs = Math.round(1000 * (this.#getLeg(name).drawMs(random) + this.#model.remoteMs));
    this.#sampledNs[name].record(1000 * delayUs);
    return delayUs;
  };

  /** Returns the latencies sampled so far as a model, or undefined if a leg was never used. */
  toObservedModel(): LatencyModel | undefined {
    const [w, a, r, s] = LEGS.map((name) => toTableLeg(this.#sampledNs[name]));
    if (w === undefined || a === undefined || r === undefined || s === undefined) return undefined;
    return {
      description: "one-way latencies observed in this run",
      write: { out: w, back: a },
      read: { out: r, back: s },
      remoteMs: 0,
      isCoordinatorReplica: true,
    };
  }

  #getLeg(name: LegName): Leg {
    const { write, read } = this.#model;
    switch (name) {
      case "W":
        return write.out;
      case "A":
        return write.back ?? write.out;
      case "R":
        return read.out;
      case "S":
        return read.back ?? read.out;
    }
  }
}

function toTableLeg(sampledNs: Histogram): TableLeg | undefined {
  if (sampledNs.totalCount === 0) return undefined;
  const inner = sampledNs.valuesAtPercentiles(QUANTILES.map((quantile) => 100 * quantile));
  const latenciesMs = [sampledNs.min, ...inner, sampledNs.max].map((ns) => ns / 1e6);
  return new TableLeg([0, ...QUANTILES, 1], latenciesMs);
}
