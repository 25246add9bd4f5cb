// Run targets for clusters whose nodes are separate processes: either a cluster that is already
// running, or nodes that are started for the run and can have faults injected.

import { keepsSiblings } from "../../cluster/keyspace.ts";
import type { Connection } from "../../cluster/transport/grpc/connect.ts";
import { completeOptions } from "../../engines/options.ts";
import { isDriverEngine, loadEngine } from "../../engines/registry.ts";
import { createNote, type Note } from "../../reports/model/row/row-notes.ts";
import { NodeMeters } from "../costs/node-meters.ts";
import { createProcessCounters } from "../measure/costs/process-costs.ts";
import { DEFAULT_CENTRE } from "../measure/loops/centres.ts";
import { sleep } from "../measure/time/timer.ts";
import type { RunFault } from "../plan/planned-run.ts";
import { StalenessOracle } from "../staleness/oracle.ts";
import { ClusterStoreClient } from "../stores/cluster/cluster-client.ts";
import { type ClientConnections, connectClients } from "../stores/cluster/cluster-clients.ts";
import { ClusterSpace } from "../stores/cluster/cluster-space.ts";
import {
  createMeasuredKeyspace,
  getNodeSlowness,
  listClientCentres,
  type MeasuredCluster,
  sumCentreCounts,
} from "../stores/cluster/measured-cluster.ts";
import { NodeLinks } from "../stores/cluster/node-links.ts";
import {
  type CounterSource,
  connectCounterSource,
  createRemoteClusterModule,
} from "../stores/cluster/remote-cluster.ts";
import { loadMeasuredEngine } from "../stores/measured-engine.ts";
import { MemoryGroups } from "../system/process/memory-group.ts";
import { startsNodeProcesses } from "../targets.ts";
import { createCheckedCluster, describeQuorum } from "./cluster-target.ts";
import { type LoadSources, startLoadSources } from "./load-sources.ts";
import { ObservedProcesses } from "./observed-processes.ts";
import { RecoveryRecorder, recordsRecovery } from "./recovery-recorder.ts";
import { describeClusterForRows } from "./row-names.ts";
import {
  keepStoreOpen,
  type RunTarget,
  type RunTargetOptions,
  rejectAllFaults,
} from "./run-target.ts";
import { ScheduledFaults } from "./scheduled-faults.ts";
import { TemporaryCluster } from "./temporary-cluster.ts";
import { createSpaceName, removeTemporarySpace } from "./temporary-space.ts";
import { createWarmupKeyspace, warmUpNodes } from "./warm-nodes.ts";

const KEYSPACE = "data";
const REMOVAL_REPORT_NS = 5e9;

async function startNodes({ run, clock, timer, dataDir, instrument }: RunTargetOptions) {
  const cluster = run.cluster!;
  const { nodes, wanMs, wanPairsMs, slow, slowAll, hints = true, antiEntropy = true } = cluster;
  const layout = {
    engine: run.engine,
    engineSettings: run.engineSettings,
    nodes,
    wanMs,
    ...(wanPairsMs && { wanPairsMs }),
    hints,
    antiEntropy,
    cacheBytes: Math.floor(run.cacheBytes / sumCentreCounts(nodes)),
    keyspaces: [
      createMeasuredKeyspace(KEYSPACE, cluster, run.durability),
      createWarmupKeyspace(run),
    ],
  };
  const dir = dataDir.emptyDir("run");
  const hasPartitions = run.faults.some(({ kind }) => kind === "partition");
  const deps = {
    timer,
    links: hasPartitions ? new NodeLinks(dir, { clock, timer }) : undefined,
    groups: new MemoryGroups(run.memoryBytes),
    hooks: instrument?.observeNodeProcesses(),
    meters: (slow ?? slowAll) === undefined ? undefined : new NodeMeters(),
  };
  return { ...deps, started: await TemporaryCluster.start(dir, layout, deps) };
}

export async function createProcessesTarget(options: RunTargetOptions): Promise<RunTarget> {
  const { run, watch } = options;
  const cluster = run.cluster!;
  const { binding } = await loadEngine(run.engine);
  const { started, meters } = await startNodes(options);
  // Resource usage is measured only in runs without faults, because the counters of a node are lost
  // when its process exits.
  if (run.faults.length === 0)
    watch.processes = started.processIds.map((id) => createProcessCounters(id));
  const faults = new ProcessFaults(started, options);
  const end = async () => {
    faults.recorder.stop();
    await faults.end();
    await started.close();
  };
  try {
    const connected = await connectClients(options, started.addresses, {}, cluster.clientCentres);
    const { exited } = started;
    // Requests would otherwise wait for the dead nodes until their timeouts.
    exited.addEventListener("abort", () => {
      for (const { client } of connected.connections) client.close();
    });
    const load = await startClusterLoad(options, started.addresses, cluster, connected);
    const endAll = async () => {
      await load.end();
      await end();
    };
    const target = await createConnectedTarget(options, connected, cluster, {
      ...load,
      counters: run.faults.length === 0 ? { read: () => started.readCounters() } : undefined,
      end: endAll,
    });
    const notes = [...(target.module.notes ?? [])];
    let warming: Promise<unknown> | undefined;
    const warmUp = () => {
      warming ??= warmUpNodes(connected.connections, run, options).then((note) => notes.push(note));
      return warming;
    };
    return {
      ...target,
      module: { ...target.module, binding, notes },
      nodes: {
        listProcessIds: () => started.processIds,
        crashAndRestart: () => started.crashAndRestart(),
      },
      // Loading is not measured, and ends with a wait for the replicas, so the two can overlap.
      fill: async (load) => void (await Promise.all([target.fill(load), warmUp()])),
      open: async (durability) => {
        await warmUp();
        await meters?.reset((id) => getNodeSlowness(cluster, id));
        return target.open(durability);
      },
      injectFaults: (planned) => faults.begin(planned),
      getRecovery: () => faults.recorder.recovery,
      exited,
      recover: async () => {
        await Promise.all([faults.end(), faults.recorder.end()]);
        // A paused node replies only after it has been restored.
        await Promise.all([meters?.reset(() => 1), started.restoreAll()]);
        const [first] = faults.failures;
        if (first !== undefined) throw first;
        await started.checkCompactions();
      },
    };
  } catch (error) {
    await started.close();
    throw started.exited.reason ?? error;
  }
}

/**
 * Connects to a running cluster. The experiment file defines the requests, but the replication and
 * durability settings come from the cluster itself. The run gets a space of its own, which `close`
 * removes.
 */
export async function createRemoteTarget(options: RunTargetOptions): Promise<RunTarget> {
  const addresses = options.run.addresses!;
  const planned = options.run.cluster!;
  const { credentials } = options;
  const connected = await connectClients(options, addresses, credentials, planned.clientCentres);
  const [connection] = connected.connections as [Connection];
  const { nodes, wanMs, wanPairsMs } = connection;
  const notes = await checkNodesReachable(connection, options.warn);
  const { conflicts, durability, replicas, quorum } = connected.keyspace;
  const cluster = {
    ...planned,
    nodes: { [DEFAULT_CENTRE]: nodes },
    replicas,
    conflicts,
    sloppy: quorum === "sloppy",
    wanMs,
    ...(wanPairsMs && { wanPairsMs }),
  };
  const run = { ...options.run, engine: "cluster" };
  const space = new ClusterSpace(createSpaceName(), connected.keyspace);
  const load = await startClusterLoad(options, addresses, cluster, connected, space);
  const sources = { ...load, space, counters: await connectCounterSource(connection) };
  const target = await createConnectedTarget({ ...options, run }, connected, cluster, sources);
  const module = { ...target.module, notes: [...(target.module.notes ?? []), ...notes] };
  const clear = () => space.clear(connection.client, createRemovalReporter(options));
  const close = async () => {
    await removeTemporarySpace(space.name, clear, options.warn);
    await target.close();
  };
  return { ...target, module, durability, temporarySpace: space.name, close };
}

/** Removing the records takes about as long as loading them, so a long removal shows progress. */
function createRemovalReporter({ clock, warn }: RunTargetOptions): (count: number) => void {
  let removed = 0;
  let reportedNs = clock.now();
  return (count) => {
    removed += count;
    if (clock.now() - reportedNs < REMOVAL_REPORT_NS) return;
    reportedNs = clock.now();
    warn(`removing the run's records from the cluster: ${removed.toLocaleString("en")} so far`);
  };
}

/**
 * Warns of each node that cannot be reached, and returns the notes for the row. The run goes ahead,
 * because the user may want to measure a cluster during an outage.
 */
async function checkNodesReachable(
  connection: Connection,
  warn: RunTargetOptions["warn"],
): Promise<Note[]> {
  const unreachable = await connection.findUnreachableNodes();
  for (const { id, reason } of unreachable)
    warn(`warning: node ${id} is down or unreachable, so it gets no client requests: ${reason}`);
  const ids = unreachable.map(({ id }) => id);
  const text = `unreachable nodes: ${ids.join(", ")} (${ids.length} of ${connection.nodes})`;
  return ids.length === 0 ? [] : [createNote("unreachable-nodes", text)];
}

/** Starts the load generators. Closes the connections if the generators fail to start. */
async function startClusterLoad(
  options: RunTargetOptions,
  addresses: readonly string[],
  cluster: MeasuredCluster,
  { connections }: ClientConnections,
  space?: ClusterSpace,
): Promise<LoadSources> {
  try {
    const destination = { addresses, cluster, ...(space && { space: space.name }) };
    return await startLoadSources(options, destination, (keys) => space?.addWrittenKeys(keys));
  } catch (error) {
    for (const connection of connections) connection.close();
    throw error;
  }
}

interface ConnectedParts extends LoadSources {
  readonly counters: CounterSource | undefined;
  readonly space?: ClusterSpace;
}

async function createConnectedTarget(
  { run, clock, timer, watch, dataDir }: RunTargetOptions,
  { connections, keyspace, peers }: ClientConnections,
  cluster: MeasuredCluster,
  { measure, end, counters, space }: ConnectedParts,
): Promise<RunTarget> {
  const centres = listClientCentres(cluster);
  // Stale reads can be detected only if this process sends all the requests.
  const oracle =
    measure === undefined ? new StalenessOracle(clock, keepsSiblings(cluster), centres) : undefined;
  const module = createRemoteClusterModule(connections, keyspace, cluster, peers, {
    space,
    oracle,
    counters,
  });
  const client = new ClusterStoreClient(connections[0]!.client, keyspace, cluster, space);
  const options = completeOptions({ dir: dataDir.path, onEvent: watch.createEventListener() });
  const store = await module.open(options);
  const { fill, open } = keepStoreOpen(store);
  const { wanMs } = cluster;
  // The version of a driver identifies the library that the nodes have loaded.
  const isDriver = startsNodeProcesses(run) && isDriverEngine(run.engine);
  const driver = isDriver ? await loadMeasuredEngine(run.engine, run.engineSettings) : undefined;
  return {
    clock,
    timer,
    beginsEmpty: true,
    checked: oracle && createCheckedCluster(() => client, oracle, cluster),
    ...(measure && { measure }),
    module: {
      ...module,
      ...describeClusterForRows(run, cluster),
      ...(driver && { version: () => driver.version() }),
    },
    fill: async (load) => {
      await fill(load);
      // The loaded records must reach distant replicas before the measurement reads them there.
      if (wanMs > 0) await sleep(timer, 2e6 * wanMs);
    },
    open,
    switchQuorum: (next) => {
      store.setRequests(next.cluster!);
      return describeQuorum(next);
    },
    oneWayMs: wanMs,
    close: async () => {
      await store.close();
      await end();
    },
    injectFaults: rejectAllFaults(run),
  };
}

/** Injects scheduled faults into a cluster of processes during the measurement. */
class ProcessFaults extends ScheduledFaults {
  readonly recorder: RecoveryRecorder;
  readonly #cluster: TemporaryCluster;
  readonly #isRecorded: boolean;

  constructor(cluster: TemporaryCluster, { run, clock, timer }: RunTargetOptions) {
    super(timer);
    this.#cluster = cluster;
    const { conflicts, replicas } = run.cluster!;
    const isComparable = conflicts !== "linearizable" && sumCentreCounts(replicas) > 1;
    const observed = new ObservedProcesses(cluster, isComparable ? KEYSPACE : undefined);
    this.#isRecorded = recordsRecovery(run);
    this.recorder = new RecoveryRecorder(observed, clock, timer);
  }

  override begin(faults: readonly RunFault[]): void {
    if (this.#isRecorded) this.recorder.begin();
    super.begin(faults);
  }

  /** `of` names the affected nodes or data centres, and `forMs` is the fault's duration. */
  protected async inject({ kind, forMs, of }: RunFault): Promise<void> {
    const cluster = this.#cluster;
    const nodes = cluster.resolveNodeNames(of);
    if (kind === "join" || kind === "leave") {
      // The ring accepts one change at a time.
      for (const name of of) await (kind === "join" ? cluster.join() : cluster.leave(name));
      return;
    }
    const endOutage = this.recorder.beginOutage(kind, nodes);
    if (kind === "partition") {
      await cluster.partition(nodes);
      if (forMs !== undefined) this.schedule(forMs, () => cluster.heal(nodes).then(endOutage));
      return;
    }
    if (kind === "pause") {
      for (const node of nodes) cluster.pauseNode(node);
      if (forMs !== undefined) {
        this.schedule(forMs, async () => {
          for (const node of nodes) cluster.resumeNode(node);
          endOutage();
        });
      }
      return;
    }
    const signal = kind === "restart" ? "SIGTERM" : "SIGKILL";
    await Promise.all(nodes.map((node) => cluster.stopNode(node, signal)));
    if (kind === "disk-loss") for (const node of nodes) cluster.removeData(node);
    const start = async () => {
      endOutage();
      await Promise.all(nodes.map((node) => cluster.startNode(node)));
      this.recorder.noteRunningNodes();
    };
    if (forMs !== undefined) this.schedule(forMs, start);
    // A killed node stays down, unless the fault has a duration.
    else if (kind === "restart" || kind === "disk-loss") await start();
  }
}
