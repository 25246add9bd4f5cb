// The state that repairs need for one keyspace on one node: its index, its anti-entropy, and the
// nodes that hold each partition.

import type { Engine } from "../../engines/engine.ts";
import { EngineError, ignoreIoErrors } from "../../engines/errors.ts";
import type { Keyspace } from "../keyspace.ts";
import type { Contact } from "../replication/consistency.ts";
import type { Replica } from "../replication/replica.ts";
import type { Topology } from "../replication/topology.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { AntiEntropy } from "./anti-entropy.ts";
import type { AntiEntropyEvent, IndexEvent } from "./events.ts";
import { type ClosedIndex, type IndexedData, IndexFolder } from "./index/folder.ts";
import { type Partition, splitIntoPartitions } from "./index/key-index.ts";
import { hasLostWrites, RULED_OUT } from "./index/recovery.ts";
import { VersionIndex } from "./index/version-index.ts";
import { hashReplicationRule, type VersionStore } from "./local-replica.ts";
import type { ByteBudget } from "./pacing.ts";
import type { Completeness } from "./rebuild/completeness.ts";
import { Reclaimer } from "./tombstones/reclaimer.ts";
import { Witness } from "./tombstones/witness.ts";

export interface KeyspaceRepairParts {
  readonly runtime: Runtime;
  readonly keyspace: Keyspace;
  readonly topology: Topology;
  /** The epoch of the ring under which replicas are compared. */
  readonly epoch: () => number;
  /** The open data engine, whose lock keeps other processes out of `dir`. */
  readonly data: Engine;
  readonly indexedData: IndexedData;
  /** Tracks whether this replica has all its data, or must be rebuilt. */
  readonly completeness: Completeness;
  /** The folder in which the index's subfolder is created. */
  readonly dir: string;
  /** Opens the engine of the index. */
  readonly openEngine: (dir: string) => Promise<Engine>;
  /** Shared by all background transfers of the node. */
  readonly budget: ByteBudget;
  /** How long a difference between replicas must persist before anti-entropy repairs it. */
  readonly confirmMs: number | undefined;
  /** The longest time for which any message can be in flight. */
  readonly graceMs: number;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
  readonly onEvent: (event: AntiEntropyEvent | IndexEvent) => void;
  /** Called for each key that a comparison has changed on this node. */
  readonly onKeyRepaired?: () => void;
  /** Whether all members would detect a restore that undid a change from before this time. */
  readonly isKnownSince?: ((timeMs: number) => boolean) | undefined;
  /** Whether no record may be removed for now. */
  readonly keepsRecords?: (() => boolean) | undefined;
}

/** A partition of which this node is a full replica. */
export interface HeldPartition {
  readonly partition: Partition;
  /** The data centre of this node. */
  readonly dc: string;
  /** All other full replicas. */
  readonly others: readonly Contact[];
}

export class KeyspaceRepair {
  readonly index: VersionIndex;
  /** Whether the data lacked a write that the saved index proves it to have had. */
  hasOlderData = false;
  readonly #parts: KeyspaceRepairParts;
  readonly #folder: IndexFolder;
  readonly #engine: Engine;
  readonly #reclaimer: Reclaimer;
  #topology: Topology;
  #antiEntropy: AntiEntropy | undefined;
  /** Confirms this node's tombstones before their garbage collection, and removes keys. */
  #witness: Witness | undefined;

  private constructor(parts: KeyspaceRepairParts, folder: IndexFolder, engine: Engine) {
    this.#parts = parts;
    this.#folder = folder;
    this.#engine = engine;
    const { runtime, data, topology, watch } = parts;
    this.#topology = topology;
    const partitions = splitIntoPartitions(topology.ring);
    this.index = new VersionIndex({ runtime, data, engine, folder, partitions, watch });
    const countKeys = (): number => this.index.keys;
    this.#reclaimer = new Reclaimer({ runtime, engines: [data, engine], countKeys, watch });
  }

  /** Throws EngineError. */
  static async open(parts: KeyspaceRepairParts): Promise<KeyspaceRepair> {
    const folder = new IndexFolder(parts.runtime.files, parts.dir, parts.indexedData);
    let saved = folder.claim();
    let engine: Engine;
    try {
      engine = await parts.openEngine(folder.engineDir);
    } catch (error) {
      if (!(error instanceof EngineError) || error.code !== "ENGINE_CORRUPTION") throw error;
      // After this, a second claim empties the folder.
      folder.discard();
      saved = folder.claim();
      folder.problem = "the files of the index are damaged";
      engine = await parts.openEngine(folder.engineDir);
    }
    const repair = new KeyspaceRepair(parts, folder, engine);
    const lacksWrites = await hasLostWrites(parts.data, folder.expectedWrites);
    const start = await repair.index.start(saved);
    repair.hasOlderData = lacksWrites || ("reason" in start && start.reason === RULED_OUT);
    const atMs = parts.runtime.clock.nowMs();
    parts.onEvent({ kind: "index", atMs, keyspace: parts.keyspace.name, ...start });
    return repair;
  }

  /** Starts to serve the repair requests of other nodes. */
  serve(replica: VersionStore & Pick<Replica, "drop">): void {
    const { runtime, keyspace, epoch, budget, confirmMs, send, watch, onEvent } = this.#parts;
    const { completeness, data, graceMs } = this.#parts;
    const { index } = this;
    const rule = hashReplicationRule(keyspace.replicas);
    const witness = new Witness({
      runtime,
      index,
      replica,
      graceMs,
      flush: async () => {
        await data.flush();
        // The next journal then rules out data from before the deletes.
        index.requestCheckpoint();
      },
      isKnownSince: this.#parts.isKnownSince,
      keepsRecords: this.#parts.keepsRecords,
      onDropped: (keys) => this.#reclaimer.recordRemoval(keys),
      isPrimary: (partition) => this.listPrimaries(partition).includes(runtime.nodeId),
    });
    this.#witness = witness;
    this.#antiEntropy = new AntiEntropy({
      runtime,
      keyspace: keyspace.name,
      store: replica,
      index,
      budget,
      send,
      watch,
      witness,
      onKeyRepaired: this.#parts.onKeyRepaired,
      // Both sides of a comparison must have the same ring epoch and replication rule.
      getPlanId: () => ({ epoch: epoch(), rule }),
      getCompleteness: () => completeness.getReportedState(),
      // A founder is one of the initial nodes of a new cluster.
      onFounder: (node) => completeness.noteFounder(node),
      // The maximum time between reading versions and sending them.
      dataMs: graceMs / 2,
      onEvent: (event) => {
        const { keysFetched, keysPushed } = event;
        if (keysFetched + keysPushed > 0) runtime.probes.mark("a comparison repaired replicas");
        onEvent(event);
      },
      ...(confirmMs === undefined ? {} : { confirmMs }),
    });
  }

  /** The name of the keyspace. */
  get name(): string {
    return this.#parts.keyspace.name;
  }

  get budget(): ByteBudget {
    return this.#parts.budget;
  }

  get completeness(): Completeness {
    return this.#parts.completeness;
  }

  /** The epoch of the ring that determines `listHeldPartitions`. */
  get ringEpoch(): number {
    return this.#topology.ring.epoch;
  }

  /** Whether the store is known to have no keys. */
  get isEmpty(): boolean {
    const { index } = this;
    return index.isReady && index.partitions.every((it) => index.treeOf(it)?.keys === 0);
  }

  /** Makes the data durable. Returns false if the engine cannot do that now. */
  async flush(): Promise<boolean> {
    try {
      // Some engines write more slowly after their first flush (`supports.osOnceFlushed`).
      if (!this.isEmpty) await this.#parts.data.flush();
      return true;
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return false;
    }
  }

  /** Available only after `serve`. */
  get antiEntropy(): AntiEntropy {
    return this.#antiEntropy!;
  }

  /** Available only after `serve`. */
  get witness(): Witness {
    return this.#witness!;
  }

  /** Switches to a newer ring. */
  adopt(topology: Topology): void {
    this.#topology = topology;
    this.index.setPartitions(splitIntoPartitions(topology.ring));
  }

  /** Returns the current and pending replicas of a partition, in ring order. */
  listReplicas(partition: Partition): readonly NodeId[] {
    return this.#getContacts(partition).map(({ node }) => node);
  }

  /** Returns the current replicas of a partition, in ring order. */
  listPrimaries(partition: Partition): NodeId[] {
    const contacts = this.#getContacts(partition);
    return contacts.filter(({ role }) => role === "primary").map(({ node }) => node);
  }

  /** Returns the other current replicas of a partition that are in this node's data centre. */
  listNearbyPrimaries(partition: Partition): NodeId[] {
    const contacts = this.#getContacts(partition);
    const self = contacts.find(({ node }) => node === this.#parts.runtime.nodeId);
    const nearby = contacts.filter((it) => it !== self && it.dc === self?.dc);
    return nearby.filter(({ role }) => role === "primary").map(({ node }) => node);
  }

  /** The partitions that this node holds. */
  listHeldPartitions(): HeldPartition[] {
    const { nodeId } = this.#parts.runtime;
    return this.index.partitions.flatMap((partition) => {
      const primaries = this.#getContacts(partition).filter(({ role }) => role === "primary");
      const self = primaries.find(({ node }) => node === nodeId);
      if (self === undefined) return [];
      return { partition, dc: self.dc, others: primaries.filter((it) => it !== self) };
    });
  }

  /** The partitions that this node is about to hold. */
  listPendingPartitions(): Partition[] {
    const { nodeId } = this.#parts.runtime;
    return this.index.partitions.filter((partition) => {
      const contacts = this.#getContacts(partition);
      return contacts.some(({ node, role }) => node === nodeId && role === "pending");
    });
  }

  /** The estimated size of the keys that this node owns. Keys of other nodes are not counted. */
  get ownBytes(): number {
    const { runtime, data } = this.#parts;
    const { liveBytes, diskBytes = 0 } = data.stats();
    let ownKeys = 0;
    let totalKeys = 0;
    for (const partition of this.index.partitions) {
      const keys = this.index.treeOf(partition)?.keys ?? 0;
      totalKeys += keys;
      if (this.listReplicas(partition).includes(runtime.nodeId)) ownKeys += keys;
    }
    return ((liveBytes ?? diskBytes) * ownKeys) / Math.max(1, totalKeys);
  }

  /** Handles a message from another node. Throws ClusterError CLUSTER_MESSAGE. */
  receive(from: NodeId, payload: Uint8Array): void {
    this.#antiEntropy?.receive(from, payload);
  }

  stop(): void {
    this.#antiEntropy?.stop();
    this.#reclaimer.stop();
  }

  /** Must be called after the data engine was closed. Throws EngineError. */
  async close(): Promise<void> {
    let closed: ClosedIndex | undefined;
    try {
      closed = await this.index.stop().finally(() => this.#engine.close());
    } finally {
      // An engine that has failed may have lost writes that the journal no longer names.
      if (closed === undefined) ignoreIoErrors(() => this.#folder.discard());
    }
    if (closed !== undefined) this.#folder.release(closed);
  }

  #getContacts({ to }: Partition): readonly Contact[] {
    return this.#topology.contactsOf(this.#topology.ring.lookup(to));
  }
}
