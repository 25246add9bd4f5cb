// A cluster of a few real nodes in virtual time, for scripted tests. The test controls which nodes
// are considered up, which messages are lost, and which disks fail.

import assert from "node:assert";
import type { ClientOptions } from "../../../cluster/client/options.ts";
import { ClusterClient } from "../../../cluster/client.ts";
import { createKeyspace, type Keyspace, type KeyspaceSettings } from "../../../cluster/keyspace.ts";
import type { Liveness } from "../../../cluster/membership/events.ts";
import { ClusterNode } from "../../../cluster/node.ts";
import type { NodeParts } from "../../../cluster/node-parts.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { positionOf } from "../../../cluster/ring/position.ts";
import { PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import type { NodeId, Runtime } from "../../../cluster/runtime.ts";
import type { DistanceLookup } from "../../../cluster/simulation/world/network.ts";
import { World } from "../../../cluster/simulation/world/world.ts";
import { createPolicy } from "../../../cluster/versioning/policy.ts";
import type { Engine } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { Random } from "../../../workloads/random.ts";
import { getCachedRing } from "./small-ring.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const SCRIPT_TIMEOUT_MS = 600_000;

export const bytes = (text: string): Uint8Array => encoder.encode(text);
export const toSortedTexts = (values: readonly Uint8Array[]): string[] =>
  values.map((value) => decoder.decode(value)).sort();

/** The node options that are passed on. `upkeepBytesPerSecond` limits maintenance traffic. */
type ForwardedOption =
  | ("requestsMax" | "requestBytesMax" | "pending" | "antiEntropy" | "upkeepBytesPerSecond")
  | ("hints" | "membership" | "autoscale" | "onEvent")
  | ("consultsPeers" | "storesHints");

export interface SmallClusterOptions extends Pick<NodeParts, ForwardedOption> {
  /** The number of nodes in each data centre. They are named n1, n2 and so on. */
  readonly nodes?: Readonly<Record<string, number>>;
  /** How many of the nodes form the initial ring. The default is all of them. */
  readonly members?: number;
  /** Machines that are off until the test switches them on. */
  readonly standBy?: readonly NodeId[];
  /** A node that runs without anti-entropy, even if `antiEntropy` is set. */
  readonly withoutAntiEntropy?: NodeId;
  /**
   * If set, nodes outside the initial ring are not given the ring, and must learn it from these
   * seed nodes.
   */
  readonly seeds?: readonly NodeId[];
  /** Returns the options that differ for one node. It is called each time the node starts. */
  readonly getNodeOverrides?: (node: NodeId) => Partial<NodeParts>;
  readonly keyspace?: Partial<KeyspaceSettings>;
  readonly client?: Partial<ClientOptions>;
  readonly engine?: string;
  /** Lowers the key limit that the engine declares and enforces. */
  readonly maxKeyBytes?: number;
  /** Lowers the value limit in the same way. */
  readonly maxValueBytes?: number;
  readonly getDistance?: DistanceLookup;
  /** How long a node takes to open each store. */
  readonly openingMs?: number;
  /** The names of the planted bugs to enable on all nodes. */
  readonly planted?: readonly string[];
  /** Whether the nodes have the defaults of a program, instead of as little traffic as possible. */
  readonly usesNodeDefaults?: boolean;
  readonly traceRequest?: Runtime["traceRequest"];
}

export class SmallCluster {
  readonly world: World;
  readonly ringNodes: readonly RingNode[];
  readonly ring: Ring;
  readonly keyspace: Keyspace;
  readonly nodes = new Map<NodeId, ClusterNode>();
  /** The nodes whose writes fail, as on a full disk. */
  readonly failingWrites = new Set<NodeId>();
  /** The nodes whose reads fail. */
  readonly failingReads = new Set<NodeId>();
  /**
   * The engines, keyed by node id and directory joined with a space, so that a test can modify them
   * directly.
   */
  readonly engines = new Map<string, Engine>();
  /** The number of datagrams sent between nodes, excluding those to and from clients. */
  datagramsSent = 0;
  /** The queue delay that is reported to nodes for every datagram. */
  waitedMs = 0;
  readonly #options: SmallClusterOptions;
  /** The most recently opened data engine of each node. */
  readonly #engines = new Map<NodeId, Engine>();
  readonly #down = new Set<NodeId>();
  readonly #listeners: ((node: NodeId, isUp: boolean) => void)[] = [];
  #clients = 0;

  constructor(options: SmallClusterOptions, engine: Awaited<ReturnType<typeof loadEngine>>) {
    this.#options = options;
    const { nodes = { dc1: 5 }, keyspace = {} } = options;
    const centres = Object.entries(nodes).flatMap(([dc, count]) => Array<string>(count).fill(dc));
    const ringNodes = centres.map((dc, i) => {
      const id = `n${i + 1}`;
      return { id, capacity: 1, rack: id, dc };
    });
    const replicas = Object.fromEntries(Object.keys(nodes).map((dc) => [dc, 3]));
    this.keyspace = createKeyspace({ name: "data", replicas, ...keyspace });
    const random = new Random(1);
    this.ringNodes = ringNodes;
    const members = ringNodes.slice(0, options.members);
    this.ring = getCachedRing(members, { replicas: this.keyspace.replicas }, random);
    const liveness: Liveness = {
      isUp: (node) => !this.#down.has(node),
      onChange: (listener) => {
        this.#listeners.push(listener);
      },
    };
    this.world = new World({
      random,
      nodes: ringNodes.map(({ id }) => id),
      faults: [],
      standbyNodes: options.standBy ?? [],
      getDistance: options.getDistance,
      boot: (runtime, watch) => {
        const nodeRuntime = this.#instrumentRuntime(runtime);
        const isMember = members.some(({ id }) => id === runtime.nodeId);
        const node = new ClusterNode(nodeRuntime, {
          // Stamps and comparisons would disturb the tests that count datagrams.
          ...(!options.usesNodeDefaults && { consultsPeers: false, antiEntropy: false }),
          // The node ignores the options that are meant for this class.
          ...options,
          ...(runtime.nodeId === options.withoutAntiEntropy && { antiEntropy: false }),
          keyspaces: [this.keyspace],
          dir: "/node",
          watch,
          ...(isMember || options.seeds === undefined ? { ring: this.ring } : {}),
          ...(options.membership === undefined ? { liveness } : {}),
          openEngine: async (name, durability, dir) => {
            const { files: fileSystem, clock } = runtime;
            if (options.openingMs !== undefined) await this.sleep(options.openingMs);
            const opened = await engine.open(
              completeOptions({
                dir,
                fileSystem,
                durability,
                writeGrouping: "tick",
                cacheBytes: 65_536,
                clock: { now: () => clock.nowMs() * 1e6 },
              }),
            );
            if (name === this.keyspace.name) this.#engines.set(runtime.nodeId, opened);
            if (options.maxKeyBytes !== undefined) limitKeys(opened, options.maxKeyBytes);
            if (options.maxValueBytes !== undefined) limitValues(opened, options.maxValueBytes);
            return this.#injectFailures(runtime.nodeId, dir, opened);
          },
          ...options.getNodeOverrides?.(runtime.nodeId),
        });
        this.nodes.set(runtime.nodeId, node);
        const waitsForFounders = options.usesNodeDefaults === true;
        return { start: () => node.start({ waitsForFounders }), stop: () => node.stop() };
      },
    });
  }

  /** Creates a client that avoids nodes considered down. With `at`, it uses only that node. */
  client(options: Partial<ClientOptions> & { readonly at?: NodeId } = {}): ClusterClient {
    const { at, ...rest } = options;
    const { scheduler, network } = this.world;
    const id = `client${++this.#clients}`;
    const ring = this.ring;
    return new ClusterClient(
      {
        nodeId: id,
        clock: { nowMs: () => this.world.nowMs, wallMs: () => this.world.nowMs },
        timers: {
          after: (delayMs, callback) => {
            const handle = scheduler.schedule(delayMs * 1000, callback);
            return () => scheduler.cancel(handle);
          },
        },
        random: new Random(1000 + this.#clients),
        network: {
          send: (to, datagram) => network.send(id, at ?? this.#findUpNode(to), datagram),
          onDatagram: (handler) => {
            network.attach(id, (from, datagram) => {
              handler(from, datagram);
              return true;
            });
          },
        },
      },
      {
        ring,
        keyspaces: [this.keyspace],
        timeoutMs: 1000,
        attemptTimeoutMs: 1000,
        attemptsMax: 1,
        ...this.#options.client,
        ...rest,
      },
    );
  }

  /** Returns the primaries of a key, in preference order. */
  listPrimaries(key: string): readonly NodeId[] {
    const lists = new PreferenceLists(this.ring, this.keyspace.replicas);
    return lists.of(positionOf(bytes(key))).nodes;
  }

  listNonPrimaries(key: string): NodeId[] {
    const primaries = this.listPrimaries(key);
    return [...this.nodes.keys()].sort().filter((node) => !primaries.includes(node));
  }

  /** Sets whether all nodes and clients consider this node to be up, regardless of its state. */
  setBelievedUp(node: NodeId, isUp: boolean): void {
    if (isUp) this.#down.delete(node);
    else this.#down.add(node);
    for (const listener of this.#listeners) listener(node, isUp);
  }

  /** Drops all messages to and from the node, until it is called again with false. */
  silence(node: NodeId, isSilent: boolean): void {
    const { network } = this.world;
    for (const other of network.nodes) {
      if (other === node) continue;
      network.link(node, other).oneWayCuts += isSilent ? 1 : -1;
      network.link(other, node).oneWayCuts += isSilent ? 1 : -1;
    }
  }

  /** Returns the values of the key that the node stores locally. */
  async readStored(node: NodeId, key: string): Promise<string[]> {
    const set = await this.nodes.get(node)!.held(this.keyspace.name, bytes(key));
    if (set === undefined) return [];
    const { conflicts } = this.keyspace;
    assert(conflicts !== "linearizable", "a linearizable keyspace stores no version sets");
    const policy = createPolicy(conflicts);
    const { siblings } = policy.read(policy.decode(set));
    return toSortedTexts(siblings.map((version) => version.value()));
  }

  /** Kills the node's process and marks it as down. Its stored data survives. */
  kill(node: NodeId): void {
    this.world.machines.get(node)!.kill();
    this.setBelievedUp(node, false);
  }

  /** Restarts the node and marks it as up. */
  async restart(node: NodeId): Promise<void> {
    this.world.machines.get(node)!.recover();
    await this.sleep(200);
    this.setBelievedUp(node, true);
  }

  /** Deletes the key directly from the node's engine, without the node noticing. */
  async loseKey(node: NodeId, key: string): Promise<void> {
    await this.#engines.get(node)!.delete(bytes(key));
  }

  /** Returns the records and bytes of the keyspace, summed over all nodes. */
  sumStored(): { readonly records: number; readonly bytes: number } {
    const stats = [...this.#engines.values()].map((engine) => engine.stats());
    return {
      records: stats.reduce((sum, { keys }) => sum + keys!, 0),
      bytes: stats.reduce((sum, { liveBytes }) => sum + liveBytes!, 0),
    };
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.world.scheduler.schedule(ms * 1000, resolve);
    });
  }

  /** Returns a runtime that counts datagrams, reports `waitedMs`, and enables the planted bugs. */
  #instrumentRuntime(runtime: Runtime): Runtime {
    const { network } = runtime;
    const countingNetwork = {
      send: (to: NodeId, datagram: Uint8Array) => {
        if (!to.startsWith("client")) this.datagramsSent++;
        network.send(to, datagram);
      },
      onDatagram: (handler: Parameters<typeof network.onDatagram>[0]) =>
        network.onDatagram((from, datagram) => handler(from, datagram, this.waitedMs)),
    };
    // Disable `buggify`, so that only the test injects faults.
    const isPlanted = (bug: string) => this.#options.planted?.includes(bug) === true;
    const probes = { ...runtime.probes, buggify: () => false, mark: () => {}, isPlanted };
    return {
      ...runtime,
      network: countingNetwork,
      probes,
      traceRequest: this.#options.traceRequest,
    };
  }

  #findUpNode(node: NodeId): NodeId {
    if (!this.#down.has(node)) return node;
    return [...this.nodes.keys()].sort().find((other) => !this.#down.has(other))!;
  }

  #injectFailures(node: NodeId, dir: string, engine: Engine): Engine {
    this.engines.set(`${node} ${dir}`, engine);
    const refuse = (): never => {
      throw new EngineError("ENGINE_NO_SPACE", "the disk is full");
    };
    const put = engine.put.bind(engine);
    engine.put = (key, value) => (this.failingWrites.has(node) ? refuse() : put(key, value));
    const get = engine.get.bind(engine);
    engine.get = (key, snapshot) => (this.failingReads.has(node) ? refuse() : get(key, snapshot));
    return engine;
  }
}

function limitValues(engine: Engine, maxValueBytes: number): void {
  Object.defineProperty(engine, "supports", { value: { ...engine.supports, maxValueBytes } });
  const put = engine.put.bind(engine);
  engine.put = (key, value) => {
    if (value.length <= maxValueBytes) return put(key, value);
    throw new EngineError("ENGINE_LIMIT", `a value of ${value.length} bytes is too long`);
  };
}

function limitKeys(engine: Engine, maxKeyBytes: number): void {
  Object.defineProperty(engine, "supports", { value: { ...engine.supports, maxKeyBytes } });
  const check = (key: Uint8Array): Uint8Array => {
    if (key.length <= maxKeyBytes) return key;
    throw new EngineError("ENGINE_LIMIT", `a key of ${key.length} bytes is too long`);
  };
  const put = engine.put.bind(engine);
  const get = engine.get.bind(engine);
  const remove = engine.delete.bind(engine);
  engine.put = (key, value) => put(check(key), value);
  engine.get = (key, snapshot) => get(check(key), snapshot);
  engine.delete = (key) => remove(check(key));
}

/** Starts a cluster, and runs the script to completion once all nodes are up. */
export async function runInCluster(
  options: SmallClusterOptions,
  script: (cluster: SmallCluster) => Promise<void>,
): Promise<void> {
  const cluster = new SmallCluster(options, await loadEngine(options.engine ?? "memory"));
  const { world } = cluster;
  let outcome: "running" | "done" | { readonly error: unknown } = "running";
  world.scheduler.schedule(1_000_000, () => {
    script(cluster).then(
      () => {
        outcome = "done";
        world.end();
      },
      (error: unknown) => {
        outcome = { error };
        world.end();
      },
    );
  });
  await world.run(1, SCRIPT_TIMEOUT_MS, () => outcome !== "running");
  if (typeof outcome === "object") throw (outcome as { error: unknown }).error;
  assert.equal(outcome, "done", "the script must finish within the virtual time limit");
  assert.deepEqual(world.errors, [], "no process may fail");
}
