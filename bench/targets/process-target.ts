// Run targets for clusters whose nodes are separate processes: either a cluster that is already
// running, or nodes that are started for the run and can have faults injected.

import { ClusterError } from "../../cluster/errors.ts";
import { AdminClient } from "../../cluster/transport/grpc/admin-client.ts";
import type { Connection } from "../../cluster/transport/grpc/connect.ts";
import { completeOptions } from "../../engines/options.ts";
import { wallClockMs } from "../../engines/storage/machine.ts";
import { lockPorts } from "../faults/free-ports.ts";
import { checkCompactions } from "../measure/background-failure.ts";
import { CENTRE } from "../measure/centres.ts";
import { accountsOf } from "../measure/process-costs.ts";
import type { Timer } from "../measure/timer.ts";
import type { RunFault } from "../plan/planned-run.ts";
import { StalenessOracle } from "../staleness/oracle.ts";
import { AskingClient } from "../stores/cluster-client.ts";
import { type Connected, connectClients } from "../stores/cluster-clients.ts";
import {
  clientCentres,
  keepsSiblings,
  keyspaceOf,
  type MeasuredCluster,
  totalOf,
} from "../stores/measured-cluster.ts";
import { NodeLinks } from "../stores/node-links.ts";
import {
  addNodes,
  layOut,
  loseData,
  nodesIn,
  type ProcessClusterShape,
  pidOf,
  startNodeProcess,
  stopAll,
  untilWhole,
} from "../stores/process-cluster.ts";
import { remoteClusterModule } from "../stores/remote-cluster.ts";
import { MemoryGroups } from "../system/memory-group.ts";
import { judgedCluster } from "./cluster-target.ts";
import { type LoadSources, startLoadSources } from "./load-sources.ts";
import { rowNames } from "./row-names.ts";
import { type RunTarget, type RunTargetParts, refusingFaults, stayingOpen } from "./run-target.ts";
import { ScheduledFaults } from "./scheduled-faults.ts";

/** First port to try; `cluster up` uses another range. */
const PORT = 7301;

export async function processesTarget(parts: RunTargetParts): Promise<RunTarget> {
  const { run, clock, timer, dataDir, watch } = parts;
  const { nodes } = run.cluster!;
  const canCut = run.faults.some(({ kind }) => kind === "partition");
  const shape = {
    cluster: "experiment",
    engine: run.engine,
    engineSettings: run.engineSettings,
    nodes,
    port: PORT,
    delayMs: 0,
    scratch: true,
    cacheBytes: Math.floor(run.cacheBytes / totalOf(nodes)),
    replicaCalls: "stream" as const,
    keyspaces: [keyspaceOf("data", run.cluster!, run.durability)],
  };
  const dir = dataDir.emptyDir("run");
  const links = canCut ? new NodeLinks(dir, { clock, timer }) : undefined;
  const groups = new MemoryGroups(run.memoryBytes);
  const started = await StartedCluster.start(dir, shape, { timer, links, groups });
  // Resource usage is measured only in runs without faults, because the counters of a node are lost
  // when its process exits.
  if (run.faults.length === 0) watch.processes = started.processIds.map((id) => accountsOf(id));
  const faults = new RealFaults(started, timer);
  const end = async () => {
    await faults.end();
    await started.close();
  };
  try {
    const connected = await connectClients(parts, started.addresses);
    const load = await loadFrom(parts, started.addresses, run.cluster!, connected);
    const endAll = async () => {
      await load.end();
      await end();
    };
    const target = await connectedTarget(parts, connected, run.cluster!, { ...load, end: endAll });
    return {
      ...target,
      injectFaults: (all) => faults.begin(all),
      checkMemory: () => {
        const why = groups.whyKilled();
        if (why !== undefined) throw new ClusterError("CLUSTER_CLOSED", why);
      },
      recovered: async () => {
        await faults.end();
        await started.startAll();
        const [first] = faults.failures;
        if (first !== undefined) throw first;
        await started.checkCompactions();
      },
    };
  } catch (error) {
    await started.close();
    throw error;
  }
}

/**
 * Connects to a running cluster. The experiment file defines the requests, but the replication and
 * durability settings come from the cluster itself.
 */
export async function remoteTarget(parts: RunTargetParts): Promise<RunTarget> {
  const addresses = parts.run.addresses!;
  const connected = await connectClients(parts, addresses, parts.credentials);
  const [{ nodes }] = connected.connections as [Connection];
  const { conflicts, durability, replicas, quorum } = connected.keyspace;
  const asked = parts.run.cluster!;
  const cluster = {
    ...asked,
    nodes: { [CENTRE]: nodes },
    replicas,
    conflicts,
    sloppy: quorum === "sloppy",
  };
  const run = { ...parts.run, engine: "cluster" };
  const load = await loadFrom(parts, addresses, cluster, connected);
  return { ...(await connectedTarget({ ...parts, run }, connected, cluster, load)), durability };
}

/** Starts the load generators. Closes the connections if the generators fail to start. */
async function loadFrom(
  parts: RunTargetParts,
  addresses: readonly string[],
  cluster: MeasuredCluster,
  { connections }: Connected,
): Promise<LoadSources> {
  try {
    return await startLoadSources(parts, { addresses, cluster });
  } catch (error) {
    for (const each of connections) each.close();
    throw error;
  }
}

async function connectedTarget(
  { run, clock, timer, watch, dataDir }: RunTargetParts,
  { connections, keyspace, peers }: Connected,
  cluster: MeasuredCluster,
  { measure, end }: LoadSources,
): Promise<RunTarget> {
  const centres = clientCentres(keyspace.replicas);
  // Stale reads can be detected only if this process sends all the requests.
  const oracle =
    measure === undefined ? new StalenessOracle(clock, keepsSiblings(cluster), centres) : undefined;
  const module = remoteClusterModule(connections, keyspace, cluster, peers, oracle);
  const client = new AskingClient(connections[0]!.client, keyspace, cluster);
  const options = completeOptions({ dir: dataDir.path, onEvent: watch.opened() });
  const store = await module.open(options);
  return {
    clock,
    timer,
    judged: oracle && judgedCluster(() => client, oracle, cluster),
    ...(measure && { measure }),
    module: { ...module, ...rowNames(run, cluster) },
    ...stayingOpen(store),
    close: async () => {
      await store.close();
      await end();
    },
    injectFaults: refusingFaults(run),
  };
}

/** Injects scheduled faults into a cluster of processes during the measurement. */
class RealFaults extends ScheduledFaults {
  readonly #cluster: StartedCluster;

  constructor(cluster: StartedCluster, timer: Timer) {
    super(timer);
    this.#cluster = cluster;
  }

  protected async inject({ kind, forMs, of }: RunFault): Promise<void> {
    const cluster = this.#cluster;
    const nodes = cluster.nodesOf(of);
    if (kind === "join" || kind === "leave") {
      // The ring accepts one change at a time.
      for (const name of of) await (kind === "join" ? cluster.join() : cluster.leave(name));
      return;
    }
    if (kind === "partition") {
      await cluster.cut(nodes);
      if (forMs !== undefined) this.at(forMs, () => cluster.heal(nodes));
      return;
    }
    if (kind === "pause") {
      for (const node of nodes) cluster.pauseNode(node);
      if (forMs !== undefined) {
        this.at(forMs, async () => {
          for (const node of nodes) cluster.goOn(node);
        });
      }
      return;
    }
    const signal = kind === "restart" ? "SIGTERM" : "SIGKILL";
    await Promise.all(nodes.map((node) => cluster.endNode(node, signal)));
    if (kind === "disk-loss") for (const node of nodes) cluster.loseData(node);
    const start = async () => {
      await Promise.all(nodes.map((node) => cluster.startNode(node)));
    };
    if (forMs !== undefined) this.at(forMs, start);
    // A killed node stays down, unless the fault has a duration.
    else if (kind === "restart" || kind === "disk-loss") await start();
  }
}

// A temporary cluster for one measurement. Its nodes are local processes that keep their data in a
// new directory, which is removed afterwards.
//
// Invariant: no node outlives `close` or this process, however this process exits.

const WAIT_MS = 20;

interface NodeWorld {
  readonly timer: Timer;
  /**
   * Proxies between the nodes, used to inject partitions; undefined if the nodes connect directly.
   */
  readonly links: NodeLinks | undefined;
  readonly groups: MemoryGroups;
}

class StartedCluster {
  readonly #dir: string;
  readonly #timer: Timer;
  readonly #links: NodeLinks | undefined;
  readonly #groups: MemoryGroups;
  readonly #parent: Parameters<typeof startNodeProcess>[2];
  /** Process ids of the started nodes, by name. */
  readonly #pids = new Map<string, number>();
  #isClosing = false;

  private constructor(dir: string, { timer, links, groups }: NodeWorld) {
    this.#dir = dir;
    this.#timer = timer;
    this.#links = links;
    this.#groups = groups;
    this.#parent = { isTied: true, groups, ...(links && { envOf: (id) => links.envOf(id) }) };
  }

  /**
   * Starts the cluster, and resolves when all nodes are serving. If a node fails to start, stops
   * all nodes and rejects with ClusterError.
   */
  static async start(
    dir: string,
    shape: ProcessClusterShape,
    world: NodeWorld,
  ): Promise<StartedCluster> {
    const lock = await lockPorts(world.timer);
    try {
      await layOut(dir, shape);
      return await StartedCluster.#startIn(dir, world);
    } finally {
      lock.release();
    }
  }

  static async #startIn(dir: string, world: NodeWorld): Promise<StartedCluster> {
    const cluster = new StartedCluster(dir, world);
    try {
      await cluster.startAll();
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  get processIds(): number[] {
    return [...this.#pids.values()];
  }

  get addresses(): string[] {
    return nodesIn(this.#dir).map(({ address }) => address);
  }

  /** Resolves a list of node names and data centre names to node names. */
  nodesOf(names: readonly string[]): string[] {
    const all = nodesIn(this.#dir);
    return all.filter(({ id, dc }) => names.includes(id) || names.includes(dc)).map(({ id }) => id);
  }

  /** Starts a node. Rejects with the errors of `startNodeProcess`. */
  async startNode(id: string): Promise<void> {
    if (this.#isClosing) return;
    this.#pids.set(id, (await startNodeProcess(this.#dir, id, this.#parent)).pid);
    // If `close` ran while this node was starting, it stopped only the other nodes.
    if (this.#isClosing) this.#signal(id, "SIGKILL");
  }

  /**
   * Stops a node, gracefully with SIGTERM or immediately with SIGKILL. Resolves when it has exited.
   */
  async endNode(id: string, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#signal(id, signal);
    while (pidOf(this.#dir, id) !== undefined) await this.#sleep(WAIT_MS);
    this.#pids.delete(id);
  }

  /** Suspends the node until `resumeNode` is called. */
  pauseNode(id: string): void {
    this.#signal(id, "SIGSTOP");
  }

  goOn(id: string): void {
    this.#signal(id, "SIGCONT");
  }

  /**
   * Partitions these nodes from the rest until `heal` is called. Clients can still reach all nodes.
   */
  async cut(ids: readonly string[]): Promise<void> {
    await this.#links!.cut(ids);
  }

  async heal(ids: readonly string[]): Promise<void> {
    await this.#links!.heal(ids);
  }

  /** Removes the data of a stopped node. */
  loseData(id: string): void {
    loseData(this.#dir, id);
  }

  /**
   * Adds a node to the first data centre and moves part of the data to it. Rejects with
   * ClusterError.
   */
  async join(): Promise<void> {
    const [first] = nodesIn(this.#dir);
    const [node] = await addNodes(this.#dir, 1, { dc: first!.dc, racks: [] }, this.#parent!);
    if (node === undefined) return;
    this.#pids.set(node.id, pidOf(this.#dir, node.id) ?? 0);
    const { id, dc: dataCentre, rack, capacity } = node;
    await this.#change({ join: [{ id, dataCentre, rack, capacity }] });
  }

  /** Moves the node's data to the other nodes. Rejects with ClusterError. */
  leave(id: string): Promise<void> {
    return this.#change({ leave: [id] });
  }

  /**
   * Heals partitions, resumes suspended nodes and restarts stopped nodes. Resolves when no node is
   * missing any of its data.
   */
  async startAll(): Promise<void> {
    await this.#links?.healAll();
    for (const id of this.#pids.keys()) this.goOn(id);
    const down = nodesIn(this.#dir).filter(({ id }) => pidOf(this.#dir, id) === undefined);
    await Promise.all(down.map(({ id }) => this.startNode(id)));
    const hasEnded = (id: string): boolean => pidOf(this.#dir, id) === undefined;
    await untilWhole(this.#timer, nodesIn(this.#dir), hasEnded);
  }

  /** Rejects with ENGINE_UNAVAILABLE if a compaction failed on any node. */
  async checkCompactions(): Promise<void> {
    for (const address of this.addresses) {
      const { compactionFailures } = await askNode(address, (admin) => admin.status());
      const [backgroundFailure] = compactionFailures;
      if (backgroundFailure !== undefined) checkCompactions({ recovery: { backgroundFailure } });
    }
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    // Use SIGKILL: the data is about to be removed, and a graceful shutdown would wait for
    // unresponsive nodes.
    await stopAll(this.#dir, (ms) => this.#sleep(ms), "SIGKILL");
    await this.#links?.close();
    this.#groups.close();
  }

  /** Sends a membership change to any running node. */
  async #change(request: Parameters<AdminClient["change"]>[0]): Promise<void> {
    const up = nodesIn(this.#dir).find(({ id }) => pidOf(this.#dir, id) !== undefined);
    const { address } = up ?? nodesIn(this.#dir)[0]!;
    const change = { ...request, force: false, dryRun: false };
    await askNode(address, (admin) => admin.change(change));
  }

  #signal(id: string, signal: NodeJS.Signals): void {
    const pid = this.#pids.get(id);
    if (pid === undefined || pid === 0) return;
    try {
      process.kill(pid, signal);
    } catch {
      // The node has already exited.
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#timer.after(ms * 1e6, resolve));
  }
}

async function askNode<T>(address: string, ask: (admin: AdminClient) => Promise<T>): Promise<T> {
  const admin = new AdminClient(address, wallClockMs);
  try {
    return await ask(admin);
  } finally {
    admin.close();
  }
}
