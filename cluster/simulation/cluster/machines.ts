// The machines of a simulated cluster, each running a real ClusterNode. This module also records
// the data about their runs that the checkers need. `planted` names a deliberate bug to enable, if
// any.

import assert from "node:assert";
import { EngineError } from "../../../engines/errors.ts";
import type { ReplicaState } from "../../checking/lost-writes.ts";
import type { Keyspace } from "../../keyspace.ts";
import { ClusterNode } from "../../node.ts";
import type { NodeEvent, NodeParts } from "../../node-parts.ts";
import { getActiveRings } from "../../ownership/ownership.ts";
import { positionOf } from "../../ring/position.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId, RandomStream, Runtime } from "../../runtime.ts";
import { VersionState } from "../../versioning/dvv-set.ts";
import { createPolicy } from "../../versioning/policy.ts";
import type { Process } from "../world/machine.ts";
import { type loadEngines, openStore } from "../world/stores.ts";
import { hashBytes } from "../world/trace.ts";
import { World } from "../world/world.ts";
import { type HintCheckContext, HintLedger, type VersionReader } from "./hint-ledger.ts";
import { LossGuard, listVnodeReplicas } from "./loss-guard.ts";
import { findNewestRing } from "./operator.ts";
import { OracleLiveness } from "./oracle.ts";
import { type ClusterPlan, createDistanceLookup } from "./plan.ts";
import { decodePaddedValue } from "./session.ts";

/** The state of the replicas before the final audit reads and repairs every key. */
export interface BeforeAudit {
  /** The versions of each key on each replica. */
  readonly held: ReadonlyMap<string, readonly HeldState[]>;
  /** The number of remaining hints. */
  readonly pendingHints: number;
}

/** Lets a scenario add components to the nodes, and observe the nodes. */
export interface ClusterExtension {
  /** Machines that are off until the extension starts them. */
  readonly standBy: readonly NodeId[];
  /** Options that every node gets in addition to those of the plan. */
  readonly parts: Partial<NodeParts>;
  /** Called before the run. `nodes` has the last node started on each machine. */
  begin(world: World, nodes: ReadonlyMap<NodeId, ClusterNode>): void;
  onEvent(node: NodeId, event: NodeEvent): void;
  /** Called when a node has opened its stores. */
  onStarted?(node: NodeId): void;
}

/** A simulated world with one cluster node on each machine. */
export class ClusterMachines {
  readonly world: World;
  /** The last node started on each machine. */
  readonly nodes = new Map<NodeId, ClusterNode>();
  readonly hints = new Map<NodeId, HintLedger>();
  readonly transferred = { keys: 0, bytes: 0 };
  /** The ring that served reads in each epoch (version) of the key ownership. */
  readonly rings = new Map<number, Ring>();
  readonly #guard: LossGuard | undefined;
  readonly #plan: ClusterPlan;
  readonly #ring: Ring;
  readonly #modules: Awaited<ReturnType<typeof loadEngines>>;
  readonly #extension: ClusterExtension | undefined;
  readonly #startedMs = new Map<NodeId, number>();
  readonly #opened = new Set<ClusterNode>();
  /** The machines whose latest process has begun a rebuild and not yet finished it. */
  readonly #rebuilding = new Set<NodeId>();

  constructor(
    plan: ClusterPlan,
    random: RandomStream,
    planted: string | undefined,
    ring: Ring,
    modules: Awaited<ReturnType<typeof loadEngines>>,
    extension?: ClusterExtension,
  ) {
    this.#extension = extension;
    this.#plan = plan;
    this.#ring = ring;
    this.rings.set(ring.epoch, ring);
    this.#modules = modules;
    const { faults } = plan;
    const ids = plan.nodes.map(({ id }) => id);
    // `held` reads a key's versions from the node's own store.
    const readVersions: VersionReader = (node, { keyspace, key }, isDurable) =>
      this.nodes.get(node)!.held(keyspace, key, isDurable).catch(ignoreDamagedStore);
    for (const id of ids)
      this.hints.set(id, new HintLedger(id, readVersions, () => this.world.nowMs));
    // `copies` is the minimum number of replicas that have an acknowledged write on disk.
    const { copies, shape } = plan;
    const guard =
      copies === undefined
        ? undefined
        : new LossGuard(listVnodeReplicas(ring, shape.keyspace), copies);
    this.#guard = guard;
    this.world = new World({
      random,
      nodes: ids,
      faults,
      planted,
      standbyNodes: extension?.standBy ?? [],
      getDistance: createDistanceLookup(plan),
      allows: (fault) => guard?.allows(fault) ?? true,
      boot: (runtime, watch) => this.#boot(runtime, watch),
    });
  }

  /** `watch` supervises a background task: a rejection is reported as an error of the process. */
  #boot(runtime: Runtime, watch: (work: Promise<unknown>) => void): Process {
    const { shape } = this.#plan;
    const { nodeId } = runtime;
    const module = this.#modules.get(nodeId)!;
    const ledger = this.hints.get(nodeId)!;
    ledger.begin(this.#checkDiskLost(nodeId));
    this.#rebuilding.delete(nodeId);
    const { pendingNode, antiEntropy, maintenanceBytesPerSecond, hints, membership } = shape;
    const node = new ClusterNode(runtime, {
      ring: this.#ring,
      keyspaces: [shape.keyspace],
      ...(membership === undefined
        ? { liveness: new OracleLiveness(this.world, runtime) }
        : { membership: { profile: membership } }),
      dir: "/node",
      openEngine: (_name, durability, dir) =>
        openStore(module, runtime, watch, { dir, durability }),
      watch,
      requestsMax: shape.requestsMax,
      hintObserver: ledger,
      ...(pendingNode === undefined ? {} : { pending: () => [pendingNode] }),
      antiEntropy: antiEntropy !== undefined && { longestWriteMs: shape.timeoutMs, ...antiEntropy },
      // The bandwidth for background repair and transfers.
      ...(maintenanceBytesPerSecond === undefined
        ? {}
        : { upkeepBytesPerSecond: maintenanceBytesPerSecond }),
      ...(hints === undefined ? {} : { hints }),
      ...this.#extension?.parts,
      onEvent: (event) => {
        this.#extension?.onEvent(nodeId, event);
        this.world.nodeEvents.push({ node: nodeId, event });
        // The node has switched to a new assignment of keys to nodes.
        if (event.kind === "plan")
          this.rings.set(event.epoch, getActiveRings(node.ownership).reads);
        this.#guard?.onEvent(nodeId, event);
        if (event.kind === "rebuild" && event.phase === "begin") this.#rebuilding.add(nodeId);
        if (event.kind === "rebuild" && event.phase === "done") this.#rebuilding.delete(nodeId);
        // A pull copies a partition from another node.
        if (event.kind !== "pull") return;
        this.transferred.keys += event.keysFetched;
        this.transferred.bytes += event.dataBytes;
      },
    });
    this.nodes.set(nodeId, node);
    const onOpened = (): void => {
      ledger.loaded();
      this.#opened.add(node);
      this.#extension?.onStarted?.(nodeId);
    };
    return {
      start: () => node.start({ waitsForFounders: false }).then(onOpened),
      stop: () => node.stop(),
    };
  }

  /** Returns the node if it is serving and not stopping. */
  getServingNode(id: NodeId): ClusterNode | undefined {
    const node = this.nodes.get(id);
    const { isRunning, isStopping } = this.world.machines.get(id)!;
    return isRunning && !isStopping && this.#opened.has(node!) ? node : undefined;
  }

  /** Returns the serving nodes that are rebuilding their store. */
  listRebuilding(): NodeId[] {
    return [...this.#rebuilding].filter((id) => this.getServingNode(id) !== undefined);
  }

  async snapshotReplicas(keys: readonly string[]): Promise<BeforeAudit> {
    const { nodes, hints } = this;
    const { keyspace } = this.#plan.shape;
    const held = await readReplicaStates(keyspace, findNewestRing(this.#ring, nodes), nodes, keys);
    const pendingHints = [...hints.values()].reduce((sum, { pending }) => sum + pending.length, 0);
    return { held, pendingHints };
  }

  /** Checks that targets have the hinted versions, unless their disks were lost or damaged. */
  async checkHints(): Promise<void> {
    const { faults, shape } = this.#plan;
    const { conflicts } = shape.keyspace;
    if (conflicts === "linearizable") return;
    const policy = createPolicy(conflicts);
    const isSafeFrom = (kind: "disk-loss" | "corruption" | "full-disk") => (node: NodeId) =>
      !this.world.machines.get(node)!.isOff &&
      !faults.some((fault) => fault.kind === kind && fault.node === node);
    const hasNoDiskLoss = isSafeFrom("disk-loss");
    const hasNoCorruption = isSafeFrom("corruption");
    const lists = new PreferenceLists(
      findNewestRing(this.#ring, this.nodes),
      shape.keyspace.replicas,
    );
    const context: HintCheckContext = {
      hasIntactDisk: (node) => hasNoDiskLoss(node) && hasNoCorruption(node),
      wasNeverFull: isSafeFrom("full-disk"),
      findOwners: ({ key }) => lists.of(positionOf(key)).nodes,
    };
    for (const ledger of this.hints.values()) await ledger.checkTargets(policy, context);
  }

  /** Whether the disk was lost since the previous process started. */
  #checkDiskLost(id: NodeId): boolean {
    const { nowMs } = this.world;
    const sinceMs = this.#startedMs.get(id) ?? 0;
    this.#startedMs.set(id, nowMs);
    return this.#plan.faults.some((fault) => {
      const isThisDisk =
        (fault.kind === "disk-loss" || fault.kind === "restore") && fault.node === id;
      return isThisDisk && fault.atMs >= sinceMs && fault.atMs <= nowMs;
    });
  }
}

/** Returns undefined (no versions) if the store is corrupt or was closed because of corruption. */
function ignoreDamagedStore(error: unknown): undefined {
  const codes = ["ENGINE_CORRUPTION", "ENGINE_CLOSED"];
  if (!(error instanceof EngineError) || !codes.includes(error.code)) throw error;
  return undefined;
}

/** The final versions of one key on one replica. */
export interface HeldState extends ReplicaState {
  /** A hash of the versions; 0 if there are none. */
  readonly hash: number;
  /** The newest hybrid timestamp of the versions, including tombstones; 0 if there are none. */
  readonly timeMs: number;
  readonly timeCounter: number;
}

/**
 * Reads the versions of each key from the store of each replica. Replicas that cannot read the key
 * are omitted. Returns an empty map for a linearizable keyspace, which has no versions.
 */
export async function readReplicaStates(
  keyspace: Keyspace,
  ring: Ring,
  nodes: ReadonlyMap<NodeId, ClusterNode>,
  keys: readonly string[],
): Promise<Map<string, HeldState[]>> {
  const final = new Map<string, HeldState[]>();
  if (keyspace.conflicts === "linearizable") return final;
  const lists = new PreferenceLists(ring, keyspace.replicas);
  const policy = createPolicy(keyspace.conflicts);
  for (const key of keys) {
    const states: HeldState[] = [];
    for (const replica of lists.of(positionOf(Buffer.from(key))).nodes) {
      const node = nodes.get(replica);
      assert(node !== undefined, "every node of the ring has been started");
      const set = await readStoredVersions(node, keyspace.name, Buffer.from(key));
      if (set === "damaged") continue;
      if (set === undefined) {
        states.push({ replica, siblings: [], hash: 0, timeMs: 0, timeCounter: 0 });
        continue;
      }
      const { siblings, context } = policy.read(policy.decode(set));
      const { timeMs, timeCounter } = context;
      const live = siblings.filter(({ state }) => state === VersionState.value);
      const values = live.map((version) => decodePaddedValue(version.value()));
      states.push({ replica, siblings: values, hash: hashBytes(set), timeMs, timeCounter });
    }
    final.set(key, states);
  }
  return final;
}

/** Reads a key's versions on a node, or returns "damaged" if the read finds corruption. */
async function readStoredVersions(
  node: ClusterNode,
  keyspace: string,
  key: Uint8Array,
): Promise<Uint8Array | undefined | "damaged"> {
  try {
    return await node.held(keyspace, key);
  } catch (error) {
    if (error instanceof EngineError && error.code === "ENGINE_CORRUPTION") return "damaged";
    throw error;
  }
}
