// A temporary cluster for one measurement. Its nodes are local processes that keep their data in a
// new directory, which is removed afterwards.
//
// Invariants:
//  I1. No node outlives `close` or this process, however this process exits.
//  I2. After an unplanned exit, all nodes are killed and none starts, so every wait for them ends.

import type { ActivityReport } from "../../cluster/activity.ts";
import { AdminClient } from "../../cluster/transport/grpc/admin-client.ts";
import { wallClockMs } from "../../engines/storage/machine.ts";
import { sum } from "../../engines/sum.ts";
import type { NodeMeters } from "../costs/node-meters.ts";
import { type PortBlock, reservePortBlock } from "../faults/port-block.ts";
import { checkCompactions } from "../measure/background-failure.ts";
import type { NodeCounters } from "../measure/record/node-counters.ts";
import { sleep, type Timer } from "../measure/time/timer.ts";
import { ActivityReader } from "../stores/cluster/activity-channel.ts";
import { readWanMs, waitForClusterReady } from "../stores/cluster/cluster-ready.ts";
import { toMeteredCommand } from "../stores/cluster/node-command.ts";
import type { NodeLinks } from "../stores/cluster/node-links.ts";
import { WITHOUT_SWITCH_VARIABLES } from "../stores/cluster/node-switches.ts";
import {
  addNodes,
  createClusterFolder,
  findNodePid,
  type ProcessClusterLayout,
  readNodeList,
  startNodeProcess,
  stopAll,
  wipeNodeData,
} from "../stores/cluster/process-cluster.ts";
import { ExitWatch } from "../system/process/exit-watch.ts";
import type { MemoryGroups } from "../system/process/memory-group.ts";
import type { NodeProcessHooks } from "./instrument.ts";

/** Local databases use lower ports, and take their old ones again after a restart. */
const FIRST_PORT = 10_001;
/** Nodes that join take the ports after those of the first nodes. */
const JOINING_NODE_PORTS = 10;
const POLL_INTERVAL_MS = 20;

interface NodeDeps {
  readonly timer: Timer;
  /**
   * Proxies between the nodes, used to inject partitions; undefined if the nodes connect directly.
   */
  readonly links?: NodeLinks | undefined;
  readonly groups: MemoryGroups;
  /** Undefined unless the trial has an instrument. Its nodes must be able to serve a meter too. */
  readonly hooks?: NodeProcessHooks | undefined;
  /** Undefined unless the nodes are slowed down or calibrated. */
  readonly meters: NodeMeters | undefined;
}

type TemporaryLayout = Pick<
  ProcessClusterLayout,
  | "engine"
  | "engineSettings"
  | "nodes"
  | "wanMs"
  | "wanPairsMs"
  | "cacheBytes"
  | "keyspaces"
  | "hints"
  | "antiEntropy"
>;

export class TemporaryCluster {
  readonly #dir: string;
  /** Reserved until `close`, since the port of a stopped node would look free to other clusters. */
  readonly #ports: PortBlock;
  readonly #timer: Timer;
  readonly #links: NodeLinks | undefined;
  readonly #groups: MemoryGroups;
  readonly #hooks: NodeProcessHooks | undefined;
  readonly #processOptions: Parameters<typeof startNodeProcess>[2];
  /** Process ids of the started nodes, by name. */
  readonly #pids = new Map<string, number>();
  readonly #readers = new Map<string, ActivityReader>();
  readonly #exits: ExitWatch;
  #isClosing = false;

  private constructor(dir: string, ports: PortBlock, deps: NodeDeps) {
    const { timer, links, groups, hooks, meters } = deps;
    this.#dir = dir;
    this.#ports = ports;
    this.#timer = timer;
    this.#links = links;
    this.#groups = groups;
    this.#hooks = hooks;
    this.#exits = new ExitWatch("node", dir, groups);
    this.exited.addEventListener("abort", () => {
      this.#isClosing = true;
      for (const id of this.#pids.keys()) this.#signal(id, "SIGKILL");
    });
    this.#processOptions = {
      exitsWithParent: true,
      groups,
      // Rows state the switches of the experiment, so the environment must not override them.
      getEnv: async (id) => ({ ...WITHOUT_SWITCH_VARIABLES, ...(await links?.getProxyEnv(id)) }),
      ...((hooks ?? meters) && {
        mapCommand: (command) => hooks?.mapCommand(command) ?? toMeteredCommand(command),
      }),
      onChild: (child, id) => {
        if (!this.#isClosing) this.#exits.add(id, child);
        hooks?.addNode(id, child);
        meters?.addNode(id, child);
        this.#readers.set(id, new ActivityReader(child, timer));
      },
    };
  }

  /**
   * Starts the cluster, and resolves when all nodes are serving. If a node fails to start, stops
   * all nodes and rejects with ClusterError.
   */
  static async start(
    dir: string,
    layout: TemporaryLayout,
    deps: NodeDeps,
  ): Promise<TemporaryCluster> {
    const nodeCount = sum(Object.values(layout.nodes));
    const block = await reservePortBlock(nodeCount + JOINING_NODE_PORTS, FIRST_PORT);
    try {
      await createClusterFolder(dir, {
        ...layout,
        cluster: "experiment",
        port: block.ports[0]!,
        delayMs: 0,
        // The data is discarded after the run, so it need not survive a power loss.
        scratch: true,
        replicaCalls: "stream",
      });
      return await TemporaryCluster.#startIn(dir, block, deps);
    } catch (error) {
      block.release();
      throw error;
    }
  }

  static async #startIn(dir: string, ports: PortBlock, deps: NodeDeps): Promise<TemporaryCluster> {
    const cluster = new TemporaryCluster(dir, ports, deps);
    try {
      await cluster.restoreAll();
      cluster.exited.throwIfAborted();
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** Aborts when a node exits that was not stopped here. Its reason is the error to report. */
  get exited(): AbortSignal {
    return this.#exits.signal;
  }

  get processIds(): number[] {
    return [...this.#pids.values()];
  }

  /** The nodes that have started, and have not been stopped. */
  get runningNodes(): string[] {
    return [...this.#pids.keys()];
  }

  /** Resolves to undefined if the node does not respond. */
  async readActivity(id: string): Promise<ActivityReport | undefined> {
    return this.#readers.get(id)?.read();
  }

  readCounters(): Promise<NodeCounters> {
    return Promise.all(Array.from(this.#readers.values(), async (it) => (await it.read()) ?? {}));
  }

  getAddress(id: string): string {
    return readNodeList(this.#dir).find((node) => node.id === id)!.address;
  }

  get addresses(): string[] {
    return readNodeList(this.#dir).map(({ address }) => address);
  }

  /** Resolves a list of node names and data centre names to node names. */
  resolveNodeNames(names: readonly string[]): string[] {
    const all = readNodeList(this.#dir);
    return all.filter(({ id, dc }) => names.includes(id) || names.includes(dc)).map(({ id }) => id);
  }

  /** Starts a stopped node again. If it fails to start, that counts as an unplanned exit. */
  async startNode(id: string): Promise<void> {
    await this.#start(id).catch((error) => this.#exits.fail(error));
  }

  /** Rejects with the errors of `startNodeProcess`. */
  async #start(id: string): Promise<void> {
    if (this.#isClosing) return;
    this.#pids.set(id, (await startNodeProcess(this.#dir, id, this.#processOptions)).pid);
    // If `close` ran while this node was starting, it stopped only the other nodes.
    if (this.#isClosing) this.#signal(id, "SIGKILL");
  }

  /**
   * Stops a node, gracefully with SIGTERM or immediately with SIGKILL. Resolves when it has exited.
   */
  async stopNode(id: string, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#exits.expectExit(id);
    this.#signal(id, signal);
    while (findNodePid(this.#dir, id) !== undefined)
      await sleep(this.#timer, POLL_INTERVAL_MS * 1e6);
    this.#pids.delete(id);
  }

  /** Suspends the node until `resumeNode` is called. */
  pauseNode(id: string): void {
    this.#signal(id, "SIGSTOP");
    this.#hooks?.setPaused(id, true);
  }

  resumeNode(id: string): void {
    this.#signal(id, "SIGCONT");
    this.#hooks?.setPaused(id, false);
  }

  /**
   * Partitions these nodes from the rest until `heal` is called. Clients can still reach all nodes.
   */
  async partition(ids: readonly string[]): Promise<void> {
    await this.#links!.cut(...ids);
  }

  async heal(ids: readonly string[]): Promise<void> {
    await this.#links!.heal(...ids);
  }

  /** Removes the data of a stopped node. */
  removeData(id: string): void {
    wipeNodeData(this.#dir, id);
  }

  /**
   * Adds a node to the first data centre and moves part of the data to it. Rejects with
   * ClusterError.
   */
  async join(): Promise<void> {
    const [first] = readNodeList(this.#dir);
    const adding = addNodes(this.#dir, 1, { dc: first!.dc, racks: [] }, this.#processOptions!);
    const [node] = (await adding.catch((error) => this.#exits.fail(error))) ?? [];
    if (node === undefined) return;
    this.#pids.set(node.id, findNodePid(this.#dir, node.id) ?? 0);
    const { id, dc: dataCentre, rack, capacity } = node;
    await this.#changeMembership({ join: [{ id, dataCentre, rack, capacity }] });
  }

  /** Moves the node's data to the other nodes. Rejects with ClusterError. */
  leave(id: string): Promise<void> {
    return this.#changeMembership({ leave: [id] });
  }

  /**
   * Heals partitions, resumes suspended nodes and restarts stopped nodes. Resolves when no node is
   * missing any of its data.
   */
  async restoreAll(): Promise<void> {
    await this.#links?.healAll();
    for (const id of this.#pids.keys()) this.resumeNode(id);
    const down = readNodeList(this.#dir).filter(
      ({ id }) => findNodePid(this.#dir, id) === undefined,
    );
    await Promise.all(down.map(({ id }) => this.#start(id)));
    const hasExited = (id: string): boolean => findNodePid(this.#dir, id) === undefined;
    const wanMs = readWanMs(this.#dir);
    await waitForClusterReady(this.#timer, readNodeList(this.#dir), hasExited, wanMs);
  }

  /** Kills all nodes at once, so that none can repair another, and starts them again. */
  async crashAndRestart(): Promise<void> {
    await Promise.all(this.runningNodes.map((id) => this.stopNode(id, "SIGKILL")));
    await this.restoreAll();
  }

  /** Rejects with ENGINE_UNAVAILABLE if a compaction failed on any node. */
  async checkCompactions(): Promise<void> {
    for (const address of this.addresses) {
      const { compactionFailures } = await withAdminClient(address, (admin) => admin.status());
      const [backgroundFailure] = compactionFailures;
      if (backgroundFailure !== undefined) checkCompactions({ recovery: { backgroundFailure } });
    }
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.#exits.expectAllExits();
    // Use SIGKILL: the data is about to be removed, and a graceful shutdown would wait for
    // unresponsive nodes.
    await stopAll(this.#dir, this.#timer, "SIGKILL");
    this.#ports.release();
    await this.#links?.close();
    this.#groups.close();
  }

  /** Sends a membership change to any running node. */
  async #changeMembership(request: Parameters<AdminClient["change"]>[0]): Promise<void> {
    const up = readNodeList(this.#dir).find(({ id }) => findNodePid(this.#dir, id) !== undefined);
    const { address } = up ?? readNodeList(this.#dir)[0]!;
    const change = { ...request, force: false, dryRun: false };
    await withAdminClient(address, (admin) => admin.change(change));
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
}

async function withAdminClient<T>(
  address: string,
  request: (admin: AdminClient) => Promise<T>,
): Promise<T> {
  const admin = new AdminClient(address, wallClockMs);
  try {
    return await request(admin);
  } finally {
    admin.close();
  }
}
