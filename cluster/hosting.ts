// The keyspaces of one node (`Hosting`). Each has its own store, which holds versioned values
// (`HostedStore`) or, if the keyspace is linearizable, registers (`RegisterStore`). A "keeper"
// (`StoreKeeper`) opens a store, and reopens or replaces it after a failure. `watch` supervises a
// background task: if the task rejects, the node stops.
//
// Invariants:
//  I1. Every store that was opened is closed, whatever else fails.
//  I2. All keyspaces use the same epoch (version of the ring) at every moment.

import assert from "node:assert";
import path from "node:path";
import type { MaybePromise } from "../engines/engine.ts";
import { isCorruptionError } from "../engines/errors.ts";
import type { StoreServices } from "./hosted-store.ts";
import { HostedStore } from "./hosted-store.ts";
import type { Keyspace } from "./keyspace.ts";
import { fitKeyspace } from "./node-engine.ts";
import { KeyVoters } from "./ownership/key-voters.ts";
import type { Ownership } from "./ownership/ownership.ts";
import { PLAN_KEYSPACE } from "./ownership/plan-register.ts";
import type { VoteStoreOptions } from "./ownership/planning.ts";
import { RegisterStore } from "./register-store.ts";
import { type AntiEntropySettings, Repairs } from "./repair/repairs.ts";
import { StoreFolder, VOTER_PATH } from "./repair/store-folder.ts";
import {
  EngineStore,
  type EngineStoreOptions,
  type ManagedStore,
  StoreKeeper,
  type StoreKeeperDeps,
} from "./repair/store-keeper.ts";
import type { ServedKeyspace } from "./replication/coordinator.ts";
import { HintStore, type HintStoreDeps } from "./replication/hint-store.ts";
import type { LocalKeyspace } from "./replication/replica.ts";
import { Topology, topologyOf } from "./replication/topology.ts";
import type { NodeId } from "./runtime.ts";
import { PLAN_NAME } from "./snapshot/manifest.ts";
import type { SnapshotSource } from "./snapshot/snapshot.ts";

interface HostingParts extends StoreServices {
  readonly ownership: Ownership;
  readonly dir: string;
  /** Returns the future replicas of a vnode. If undefined, they follow from `ownership`. */
  readonly pending: ((vnode: number) => readonly NodeId[]) | undefined;
  readonly antiEntropy: AntiEntropySettings | false;
}

/**
 * The settings that differ from store to store. `isRefillable` means that the store's data can be
 * restored from other nodes, so a damaged store may be replaced with an empty one.
 */
type StoreCallbacks<S extends ManagedStore> = Pick<StoreKeeperDeps<S>, "open" | "onReopened"> & {
  readonly isRefillable: () => boolean;
};

type AnyKeeper = Pick<
  StoreKeeper<ManagedStore>,
  "stop" | "close" | "findWriteFailure" | "wasRolledBack"
>;

export class Hosting {
  /** This node's replicas of the versioned keyspaces, by name. */
  readonly localKeyspaces = new Map<string, LocalKeyspace>();
  /** All keyspaces that this node serves, including linearizable ones, by name. */
  readonly served = new Map<string, ServedKeyspace>();
  /** The keyspaces whose index a requested repair is checking. */
  readonly checking = new Set<string>();
  #planKeeper: StoreKeeper<EngineStore> | undefined;
  readonly repairs: Repairs | undefined;
  readonly #parts: HostingParts;
  /** The keepers of all stores, by name. */
  readonly #keepers: (readonly [string, AnyKeeper])[] = [];
  readonly #registerStores = new Map<string, RegisterStore>();
  /** The stores of versioned (not linearizable) keyspaces, by keyspace name. */
  readonly #stores = new Map<string, HostedStore>();
  readonly #versionKeepers = new Map<string, StoreKeeper<HostedStore>>();
  /** The voters of linearizable keyspaces, by keyspace. */
  readonly #voters = new Map<string, KeyVoters>();
  #ownership: Ownership;
  /**
   * The newest epoch for which all earlier local writes have completed. Anti-entropy compares
   * replicas under this epoch.
   */
  #settledEpoch: number;
  /** Undefined until `start` is called. */
  #isUp: ((node: NodeId) => boolean) | undefined;

  constructor(parts: HostingParts) {
    this.#parts = parts;
    const { runtime, antiEntropy, ownership, budget } = parts;
    this.#ownership = ownership;
    this.#settledEpoch = ownership.epoch;
    if (antiEntropy !== false) this.repairs = new Repairs(runtime, antiEntropy, budget);
  }

  /** The names of the versioned keyspaces whose data may be incomplete on this node. */
  get lacking(): readonly string[] {
    const incomplete = [...this.localKeyspaces.values()].filter(
      ({ completeness }) => !completeness.isComplete,
    );
    return incomplete.map(({ keyspace }) => keyspace.name);
  }

  get lackingVotes(): readonly string[] {
    const all = [...this.#registerStores];
    return all.filter(([, { registers }]) => registers.lacksVotes).map(([name]) => name);
  }

  /** The names of the stores that this process has set aside after a rollback. */
  get rolledBack(): readonly string[] {
    return this.#keepers.filter(([, keeper]) => keeper.wasRolledBack).map(([name]) => name);
  }

  listSnapshotSources(): SnapshotSource[] {
    const stores = [...this.#stores.values(), ...this.#registerStores.values()];
    const { engine, dir } = this.#planKeeper!.current;
    const voterFile = path.join(dir, VOTER_PATH);
    const plan = { keyspace: PLAN_NAME, engine, isLacking: false, voterFile };
    return [...stores.map((store) => store.snapshotSource), plan];
  }

  /**
   * Compares the replicas with all other nodes soon. Comparisons read only the index, so that is
   * checked against the data meanwhile. A difference makes the store rebuild.
   */
  repair(nodes: readonly NodeId[]): void {
    for (const node of nodes) this.repairs?.expedite(node);
    for (const [name, store] of this.#stores) {
      if (this.checking.has(name)) continue;
      this.checking.add(name);
      this.#parts.watch(store.checkIndex().finally(() => this.checking.delete(name)));
    }
  }

  /** Returns why a store refuses writes at present, if one does. */
  findWriteFailure(): string | undefined {
    return this.#keepers.map(([, keeper]) => keeper.findWriteFailure()).find(Boolean);
  }

  /**
   * Opens the store of handoff hints, and loads the hints of an earlier run. Throws EngineError.
   */
  async openHints(dir: string, parts: Omit<HintStoreDeps, "engine">): Promise<HintStore> {
    const keeper = this.#createEngineKeeper("hints", dir, {
      onReopened: () => this.#parts.watch(hints.restore()),
      // If the hints are lost, anti-entropy repairs their target nodes.
      isRefillable: () => this.repairs !== undefined,
    });
    await keeper.open();
    const hints = new HintStore({
      ...parts,
      get engine() {
        return keeper.current.engine;
      },
    });
    if (parts.probes.isPlanted("hints-forgotten")) return hints;
    try {
      await hints.load();
    } catch (error) {
      // The store is being replaced, and the hints that were read are written to the new one.
      if (!isCorruptionError(error) || this.repairs === undefined) throw error;
    }
    return hints;
  }

  /** Opens the store of this node's votes on ring changes. Throws EngineError. */
  async openVotes(
    dir: string,
    { onOpened, onClosing, hasOtherVoters }: VoteStoreOptions,
  ): Promise<void> {
    const { rollbacks } = this.#parts;
    const keeper = this.#createEngineKeeper("plan", dir, {
      stamps: rollbacks && { rollbacks, keyspace: PLAN_KEYSPACE },
      onReopened: (store) => this.#parts.watch(onOpened(store)),
      isRefillable: () => hasOtherVoters,
      onClosing,
    });
    await onOpened(await keeper.open());
    this.#planKeeper = keeper;
  }

  /** Opens a keyspace. Throws EngineError and ClusterError. */
  async open(keyspace: Keyspace): Promise<void> {
    if (keyspace.conflicts === "linearizable") await this.#openRegisters(keyspace);
    else await this.#openStore(keyspace);
  }

  /** Switches all keyspaces to a newer ring at once (I2). */
  adopt(ownership: Ownership): void {
    assert(ownership.epoch > this.#ownership.epoch, "I2: the epoch must increase");
    this.#ownership = ownership;
    for (const store of this.#stores.values())
      store.adopt(this.#createTopology(store.local.keyspace));
    for (const keyVoters of this.#voters.values()) keyVoters.adopt(ownership);
    for (const { registers } of this.served.values()) {
      if (ownership.step === "transfer") registers?.handOver();
      if (ownership.step === "stable") registers?.dropFormerKeys();
    }
    this.repairs?.refresh();
    this.#parts.watch(this.#settle(ownership));
  }

  /**
   * Moves the data of all versioned keyspaces aside and starts with empty stores, because other
   * nodes have taken the data over, or this node was declared permanently lost. Returns true once
   * the stores are empty, synchronously if they already are. Rejects with an EngineError.
   */
  releaseData(): MaybePromise<true> {
    // Without anti-entropy, the ring never changes.
    if (this.repairs === undefined) return true;
    const nonEmpty = [...this.#stores.entries()].filter(([, store]) => store.mayHoldData);
    if (nonEmpty.length === 0) return true;
    const reason = new Error(
      "the node was out of the ring for a while, and other nodes took over its data",
    );
    const resets = nonEmpty.map(([name]) =>
      this.#versionKeepers.get(name)!.replaceWithEmpty(reason),
    );
    return Promise.all(resets).then(() => true);
  }

  /** Returns why keys cannot move to other nodes; undefined when they can. */
  getHandoverBlocker(): string | undefined {
    if (this.repairs !== undefined || this.localKeyspaces.size === 0) return undefined;
    return "nodes cannot hand over keys without anti-entropy; remove `antiEntropy: false`";
  }

  async #settle({ epoch, step }: Ownership): Promise<void> {
    for (const { replica } of this.localKeyspaces.values()) await replica.waitForChanges();
    this.#settledEpoch = Math.max(this.#settledEpoch, epoch);
    // Each step of a change ends open writes, and a leaving node stores no hints for them.
    if (step === "stable") this.repairs?.expediteAll();
  }

  #createTopology(keyspace: Keyspace): Topology {
    const { pending } = this.#parts;
    if (pending === undefined) return topologyOf(this.#ownership, keyspace);
    return new Topology(this.#ownership.ring, keyspace, pending);
  }

  /** Starts consensus for linearizable keyspaces, and anti-entropy. Throws EngineError. */
  async start(isUp: (node: NodeId) => boolean): Promise<void> {
    this.#isUp = isUp;
    const starting = [...this.#registerStores.values()].map((it) => this.#startRegisters(it));
    this.repairs?.start(isUp, this.#parts.watch);
    for (const store of this.#stores.values()) store.start(isUp);
    await Promise.all(starting);
  }

  async waitForFounding(): Promise<void> {
    await Promise.all([...this.#stores.values()].map((store) => store.waitForFounding()));
  }

  async #startRegisters(store: RegisterStore): Promise<void> {
    await store.start();
    if (this.#ownership.step === "transfer") store.registers.handOver();
  }

  stop(): void {
    for (const [, keeper] of this.#keepers) keeper.stop();
    this.repairs?.stop();
  }

  /** Closes all stores; rejects with the first error (I1). */
  async close(): Promise<void> {
    const results = await Promise.allSettled(this.#keepers.map(([, keeper]) => keeper.close()));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  async #openRegisters(keyspace: Keyspace): Promise<void> {
    const { runtime, watch } = this.#parts;
    const keyVoters = new KeyVoters(runtime, keyspace, this.#ownership);
    this.#voters.set(keyspace.name, keyVoters);
    const serve = (store: RegisterStore): void => {
      const { registers, supports } = store;
      this.#registerStores.set(keyspace.name, store);
      this.served.set(keyspace.name, {
        keyspace: fitKeyspace(keyspace, supports),
        keyBytesMin: supports.minKeyBytes,
        boundBytesMax: keyspace.keyBytesMax,
        registers,
      });
    };
    const parts = { ...this.#parts, keyspace, keyVoters };
    const keeper = this.#createKeeper(keyspace.name, this.#getKeyspaceDir(keyspace), {
      open: (folder, onFailure) => RegisterStore.open(parts, folder, onFailure),
      onReopened: (store) => {
        serve(store);
        if (this.#isUp !== undefined) watch(this.#startRegisters(store));
      },
      isRefillable: () => this.#hasOtherReplicas(keyspace),
    });
    serve(await keeper.open());
  }

  async #openStore(keyspace: Keyspace): Promise<void> {
    const { repairs } = this;
    const epoch = (): number => this.#settledEpoch;
    const parts = { ...this.#parts, keyspace, repairs, epoch };
    const keeper = this.#createKeeper(keyspace.name, this.#getKeyspaceDir(keyspace), {
      open: (folder, onFailure) => {
        const topology = this.#createTopology(keyspace);
        const isFirstRing = this.#ownership.epoch === this.#ownership.firstEpoch;
        return HostedStore.open({ ...parts, topology, isFirstRing }, folder, onFailure);
      },
      onReopened: (store) => {
        this.#serve(store);
        // The ring may have changed while the store was being opened.
        store.adopt(this.#createTopology(keyspace));
        repairs?.refresh();
        if (this.#isUp !== undefined) store.start(this.#isUp);
      },
      isRefillable: () => repairs !== undefined && this.#hasOtherReplicas(keyspace),
    });
    this.#versionKeepers.set(keyspace.name, keeper);
    const { epoch: openedEpoch } = this.#ownership;
    const store = await keeper.open();
    this.#serve(store);
    if (this.#ownership.epoch !== openedEpoch) store.adopt(this.#createTopology(keyspace));
  }

  #serve(store: HostedStore): void {
    const { local } = store;
    const { keyspace } = local;
    this.#stores.set(keyspace.name, store);
    this.localKeyspaces.set(keyspace.name, local);
    this.served.set(keyspace.name, {
      keyspace,
      keyBytesMin: store.supports.minKeyBytes,
      boundBytesMax: store.configured.keyBytesMax,
      local,
    });
  }

  #createEngineKeeper(
    name: string,
    dir: string,
    {
      onClosing,
      stamps,
      ...callbacks
    }: Omit<StoreCallbacks<EngineStore>, "open"> & Pick<EngineStoreOptions, "onClosing" | "stamps">,
  ): StoreKeeper<EngineStore> {
    const { openEngine } = this.#parts;
    const parts = { name, durability: "group", openEngine, onClosing, stamps } as const;
    return this.#createKeeper(name, dir, {
      ...callbacks,
      open: (folder, onFailure) => EngineStore.open(parts, folder, onFailure),
    });
  }

  #createKeeper<S extends ManagedStore>(
    name: string,
    dir: string,
    callbacks: StoreCallbacks<S>,
  ): StoreKeeper<S> {
    const { runtime, watch, onEvent } = this.#parts;
    const folder = new StoreFolder(runtime.files, dir);
    folder.checkNames();
    const keeper = new StoreKeeper({
      ...{ ...callbacks, runtime, name, folder, watch, onEvent },
      // It changes with the ring.
      get isRefillable() {
        return callbacks.isRefillable();
      },
    });
    this.#keepers.push([name, keeper]);
    return keeper;
  }

  #getKeyspaceDir({ name }: Keyspace): string {
    return path.join(this.#parts.dir, "keyspaces", name);
  }

  /** A ring that has shrunk may have fewer nodes than the keyspace asks for. */
  #hasOtherReplicas({ replicas }: Keyspace): boolean {
    const { nodes } = this.#ownership.ring;
    const counts = Object.entries(replicas).map(([dc, count]) => {
      return Math.min(count, nodes.filter((node) => node.dc === dc).length);
    });
    return counts.reduce((sum, count) => sum + count, 0) > 1;
  }
}
