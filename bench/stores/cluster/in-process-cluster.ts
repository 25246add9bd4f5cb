// Runs a complete cluster in this process. Its folder contains one subfolder per node, the ring,
// and a marker that identifies the cluster.
//
//  I1. All nodes of the ring are running; if one cannot be opened, all are closed.
//  I2. After `close`, no timers, open files or messages of the cluster remain.

import path from "node:path";
import { ClusterClient } from "../../../cluster/client.ts";
import type { Keyspace } from "../../../cluster/keyspace.ts";
import type { Liveness } from "../../../cluster/membership/events.ts";
import { ClusterNode } from "../../../cluster/node.ts";
import {
  checkNodeEngine,
  computeNodeKeyBytesMax,
  openNodeEngine,
} from "../../../cluster/node-engine.ts";
import { decodeRing, encodeRing } from "../../../cluster/ring/encoding.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import type { RequestTracer } from "../../../cluster/runtime.ts";
import { LocalNetwork } from "../../../cluster/transport/local.ts";
import type {
  Capabilities,
  Durability,
  Engine,
  EngineEvent,
  EngineModule,
  EngineOptions,
} from "../../../engines/engine.ts";
import { claimFolder, replaceFile } from "../../../engines/storage/folder.ts";
import { EngineMeter } from "../../costs/engine-meter.ts";
import type { NodeCounters } from "../../measure/record/node-counters.ts";
import type { StoreModule } from "../../measure/store.ts";
import type { Timer } from "../../measure/time/timer.ts";
import type { StalenessOracle } from "../../staleness/oracle.ts";
import { awaitAll } from "../../system/await-all.ts";
import { createClientTarget } from "../client-backend.ts";
import type { UserBytes } from "../client-target.ts";
import { sumStats } from "../sum-stats.ts";
import { type ClusterStore, ClusterStoreClient } from "./cluster-client.ts";
import { CLUSTER_FORMAT, formatClusterMark, RING_NAME } from "./cluster-mark.ts";
import {
  computePromises,
  createMeasuredKeyspace,
  formatClusterLabel,
  formatClusterNote,
  type MeasuredCluster,
  planEvenRing,
  sumCentreCounts,
  toClusterSettings,
} from "./measured-cluster.ts";
import { createRealRuntime } from "./real-runtime.ts";

const CLIENT = "client";
/** The keyspace name. It must not change, because folders written by earlier versions use it. */
const KEYSPACE = "ycsb";
/** No hints are stored while all nodes are up, so their cache is small. */
const HINT_CACHE_BYTES = 1024 * 1024;
/** Longer than any compaction that may delay a request. */
const TIMEOUT_MS = 30_000;

/** Nodes are never reported as down, so clients keep waiting for an unresponsive node. */
const ALL_UP: Liveness = { isUp: () => true, onChange: () => {} };
/** No node fails here, and a key index would add its writes to those of the measured engine. */
const WITHOUT_FAILURES = { liveness: ALL_UP, antiEntropy: false } as const;

/** Wraps a cluster so that it can be opened like an engine. */
export function createClusterModule(
  engine: EngineModule,
  cluster: MeasuredCluster,
  timer: Timer,
  oracle?: StalenessOracle,
  traceRequest?: RequestTracer,
): StoreModule<InProcessCluster> {
  checkNodeEngine(engine);
  return {
    name: formatClusterLabel(engine.name, cluster),
    store: { engine: engine.name },
    version: () => engine.version(),
    binding: engine.binding,
    supports: computeCapabilities(engine, cluster),
    notes: [formatClusterNote(engine.name, cluster)],
    cluster: toClusterSettings(cluster),
    promises: computePromises(cluster),
    open: (options) => openCluster({ engine, cluster, timer, oracle, traceRequest }, options),
  };
}

function computeCapabilities(
  { supports }: EngineModule,
  { conflicts }: MeasuredCluster,
): Capabilities {
  const isLinearizable = conflicts === "linearizable";
  const durability = supports.durability.filter((level) => {
    return !isLinearizable || level === "group" || level === "sync";
  });
  const maxKeyBytes = computeNodeKeyBytesMax(supports);
  return { ...supports, durability, maxKeyBytes, scan: !isLinearizable, synchronous: false };
}

interface InProcessClusterOptions {
  readonly engine: EngineModule;
  readonly cluster: MeasuredCluster;
  readonly timer: Timer;
  /** Observes all reads and writes. */
  readonly oracle: StalenessOracle | undefined;
  readonly traceRequest: RequestTracer | undefined;
}

interface InProcessCluster extends ClusterStore {
  readonly client: ClusterClient;
  readonly keyspace: Keyspace;
}

/** Rejects with EngineError, and with ClusterError for an impossible configuration. */
async function openCluster(
  { engine: module, cluster, timer, oracle, traceRequest }: InProcessClusterOptions,
  options: EngineOptions,
): Promise<InProcessCluster> {
  const { dir, durability, clock } = options;
  const keyspace = createMeasuredKeyspace(KEYSPACE, cluster, durability);
  const lock = claimCluster(module.name, cluster, options);
  const failures: unknown[] = [];
  const engines: Engine[] = [];
  const nodes: ClusterNode[] = [];
  const network = new LocalNetwork(timer);
  const names: string[] = [];
  const release = (): void => {
    for (const name of [...names, CLIENT]) network.detach(name);
    lock.release();
  };
  try {
    const ring = loadOrCreateRing(cluster, options);
    const meter = new EngineMeter(timer);
    const getOpener = createEngineOpener(meter.wrap(module), options, ring.nodes.length, engines);
    const real = { clock, timer };
    for (const { id } of ring.nodes) {
      const runtime = { ...createRealRuntime(id, network.networkOf(id), real), traceRequest };
      names.push(id);
      const node = new ClusterNode(runtime, {
        ring,
        keyspaces: [keyspace],
        ...WITHOUT_FAILURES,
        dir: path.join(dir, id),
        openEngine: getOpener(id),
        // Collects the errors of the node's background tasks; the first one ends the run.
        watch: (work) => void work.catch((error: unknown) => failures.push(error)),
      });
      nodes.push(node);
    }
    // Start all nodes concurrently, since a new node waits up to a second for the other nodes of
    // its ring.
    await awaitAll(nodes.map((node) => node.start()));
    const client = createClient(network, real, ring, keyspace);
    const userBytes: UserBytes = { written: 0, read: 0 };
    const clients = [new ClusterStoreClient(client, keyspace, cluster)];
    const stop = async (): Promise<void> => {
      client.close();
      await awaitAll(nodes.map((node) => node.stop())).finally(release);
      if (failures.length > 0) throw failures[0];
    };
    let closing: Promise<void> | undefined;
    return {
      client,
      keyspace,
      durability,
      supports: computeCapabilities(module, cluster),
      newTarget: (parts) => createClientTarget(parts, { clients, failures, userBytes, oracle }),
      getClient: () => clients[0]!,
      setRequests: (settings) =>
        void clients.fill(new ClusterStoreClient(client, keyspace, settings)),
      readNodeCounters: async () => readCounters(nodes, meter),
      stats: () => sumClusterStats(engines, userBytes),
      flush: async () => {
        for (const engine of engines) await engine.flush();
      },
      /** Closes all stores. Rejects with the first error. */
      close: () => (closing ??= stop()),
    };
  } catch (error) {
    await abandonNodes(nodes, engines);
    release();
    throw error;
  }
}

function createClient(
  network: LocalNetwork,
  real: Parameters<typeof createRealRuntime>[2],
  ring: ReturnType<typeof loadOrCreateRing>,
  keyspace: Keyspace,
): ClusterClient {
  const runtime = createRealRuntime(CLIENT, network.networkOf(CLIENT), real);
  const timeouts = { timeoutMs: TIMEOUT_MS, attemptTimeoutMs: TIMEOUT_MS };
  return new ClusterClient(runtime, { ring, keyspaces: [keyspace], ...timeouts });
}

/** Ends a cluster that has failed to start, whose timers would keep the process alive. */
async function abandonNodes(nodes: readonly ClusterNode[], engines: readonly Engine[]) {
  await Promise.allSettled(nodes.map((node) => node.stop()));
  for (const opened of engines) await opened.close().catch(() => {});
}

/** The nodes share the process, so the first one reports all of its time. */
function readCounters(nodes: readonly ClusterNode[], meter: EngineMeter): NodeCounters {
  return nodes.map((node, i) => {
    const cpu = i === 0 ? meter.read() : { totalNs: 0, engineNs: 0 };
    return { activity: node.getActivity()!, cpu, openRequests: node.openRequests };
  });
}

/** Sums the statistics of all engines, and adds the bytes that clients wrote and read. */
function sumClusterStats(engines: readonly Engine[], userBytes: UserBytes) {
  const sums = sumStats(engines.map((engine) => engine.stats()));
  return { ...sums, userBytesWritten: userBytes.written, userBytesRead: userBytes.read };
}

function claimCluster(
  engine: string,
  { nodes, replicas, conflicts }: MeasuredCluster,
  { fileSystem, dir, errorIfMissing }: EngineOptions,
) {
  const marked = { engine, nodes: sumCentreCounts(nodes), n: sumCentreCounts(replicas), conflicts };
  const mark = { engine: formatClusterMark(marked), format: CLUSTER_FORMAT };
  return claimFolder(fileSystem, dir, mark, errorIfMissing);
}

/**
 * Loads the ring that was planned when the folder was created, since it determines where the data
 * is. Plans and saves a ring for a new folder.
 */
function loadOrCreateRing(
  { nodes, replicas }: MeasuredCluster,
  { fileSystem, dir }: EngineOptions,
): Ring {
  const file = path.join(dir, RING_NAME);
  if (fileSystem.existsSync(file)) {
    return decodeRing(new TextDecoder().decode(fileSystem.readFileSync(file)));
  }
  const ring = planEvenRing(nodes, replicas);
  replaceFile(fileSystem, dir, RING_NAME, new TextEncoder().encode(encodeRing(ring)));
  return ring;
}

/** Creates a function that opens a node's engines with their share of the cache. */
function createEngineOpener(
  module: EngineModule,
  options: EngineOptions,
  nodes: number,
  engines: Engine[],
): (node: string) => (name: string, durability: Durability, dir: string) => Promise<Engine> {
  const nodeCacheBytes = Math.floor(options.cacheBytes / nodes);
  let engineCount = 0;
  return (node) => async (name, durability, dir) => {
    const engineIndex = engineCount++;
    const engine = await openNodeEngine(module, {
      ...options,
      dir,
      durability,
      errorIfMissing: false,
      // Hints are not measured, and their cache is too small for the engine's settings.
      ...(name === "hints"
        ? { cacheBytes: Math.min(nodeCacheBytes, HINT_CACHE_BYTES), settings: {} }
        : { cacheBytes: nodeCacheBytes }),
      // Event IDs are unique only within one engine, so combine them with the engine's index. Each
      // node has two engines: data and hints.
      onEvent: (event: EngineEvent) => {
        const { detail = "" } = event;
        const id = event.id * nodes * 2 + engineIndex;
        options.onEvent({ ...event, id, detail: `${node} ${name}: ${detail}` });
      },
    });
    engines.push(engine);
    return engine;
  };
}
