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
import type { Capabilities, Durability, Engine, MaybePromise } from "../engines/engine.ts";
import type { Registers } from "./consensus/registers.ts";
import type { Keyspace } from "./keyspace.ts";
import { fitKeyspace } from "./node-engine.ts";
import { KeyVoters } from "./ownership/key-voters.ts";
import type { Ownership } from "./ownership/ownership.ts";
import type { VoteStoreOptions } from "./ownership/planning.ts";
import { RegisterStore } from "./register-store.ts";
import { Completeness } from "./repair/completeness.ts";
import type { AntiEntropyEvent, StoreHealthEvent } from "./repair/events.ts";
import type { KeyspaceRepair, KeyspaceRepairParts } from "./repair/keyspace-repair.ts";
import type { ByteBudget } from "./repair/pacing.ts";
import { Rebuild, salvageStores } from "./repair/rebuild.ts";
import { type AntiEntropySettings, Repairs } from "./repair/repairs.ts";
import { Scrubber } from "./repair/scrub.ts";
import { StoreFolder } from "./repair/store-folder.ts";
import {
  EngineStore,
  type EngineStoreOptions,
  isCorruptionError,
  type ManagedStore,
  type OnFailure,
  StoreKeeper,
  type StoreKeeperDeps,
  WatchedEngine,
} from "./repair/store-keeper.ts";
import type { ServedKeyspace } from "./replication/coordinator.ts";
import { HedgeBudget } from "./replication/hedge.ts";
import { HintStore, type HintStoreDeps } from "./replication/hint-store.ts";
import { type LocalKeyspace, Replica } from "./replication/replica.ts";
import { Topology, topologyOf } from "./replication/topology.ts";
import { positionOf } from "./ring/ring.ts";
import type { NodeId, Runtime } from "./runtime.ts";
import { createPolicy } from "./versioning/policy.ts";
import { ActorEpochs, ReplicaVersions } from "./versioning/replica-versions.ts";
import { Kind, type Message } from "./wire/message.ts";

interface HostingParts {
  readonly runtime: Runtime;
  readonly ownership: Ownership;
  readonly dir: string;
  readonly openEngine: (name: string, durability: Durability, dir: string) => Promise<Engine>;
  readonly send: (to: NodeId, message: Message) => void;
  readonly watch: (work: Promise<unknown>) => void;
  /** Returns the future replicas of a vnode. If undefined, they follow from `ownership`. */
  readonly pending: ((vnode: number) => readonly NodeId[]) | undefined;
  /** Undefined if anti-entropy is disabled. */
  readonly antiEntropy: AntiEntropySettings | undefined;
  /** Shared by all background transfers of the node. */
  readonly budget: ByteBudget;
  readonly onEvent: (event: AntiEntropyEvent | StoreHealthEvent) => void;
}

/**
 * The settings that differ from store to store. `isRefillable` means that the store's data can be
 * restored from other nodes, so a damaged store may be replaced with an empty one.
 */
type StoreCallbacks<S extends ManagedStore> = Pick<
  StoreKeeperDeps<S>,
  "open" | "onReopened" | "isRefillable"
>;

export class Hosting {
  /** This node's replicas of the versioned keyspaces, by name. */
  readonly localKeyspaces = new Map<string, LocalKeyspace>();
  /** All keyspaces that this node serves, including linearizable ones, by name. */
  readonly served = new Map<string, ServedKeyspace>();
  readonly repairs: Repairs | undefined;
  readonly #parts: HostingParts;
  readonly #keepers: Pick<StoreKeeper<ManagedStore>, "stop" | "close">[] = [];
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
    if (antiEntropy !== undefined) this.repairs = new Repairs(runtime, antiEntropy, budget);
  }

  /** The names of the versioned keyspaces whose data may be incomplete on this node. */
  get lacking(): readonly string[] {
    const incomplete = [...this.localKeyspaces.values()].filter(
      ({ completeness }) => !completeness.isComplete,
    );
    return incomplete.map(({ keyspace }) => keyspace.name);
  }

  /**
   * Opens the store of handoff hints, and loads the hints of an earlier run. Throws EngineError.
   */
  async openHints(dir: string, parts: Omit<HintStoreDeps, "engine">): Promise<HintStore> {
    const keeper = this.#createEngineKeeper("hints", dir, {
      onReopened: () => this.#parts.watch(hints.restore()),
      // If the hints are lost, anti-entropy repairs their target nodes.
      isRefillable: this.repairs !== undefined,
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
    const keeper = this.#createEngineKeeper("plan", dir, {
      onReopened: (store) => this.#parts.watch(onOpened(store)),
      isRefillable: hasOtherVoters,
      onClosing,
    });
    await onOpened(await keeper.open());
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
    return "nodes cannot hand over keys without anti-entropy; set antiEntropy";
  }

  async #settle({ epoch }: Ownership): Promise<void> {
    for (const { replica } of this.localKeyspaces.values()) await replica.waitForChanges();
    this.#settledEpoch = Math.max(this.#settledEpoch, epoch);
  }

  #createTopology(keyspace: Keyspace): Topology {
    const { pending } = this.#parts;
    if (pending === undefined) return topologyOf(this.#ownership, keyspace);
    return new Topology(this.#ownership.ring, keyspace, pending);
  }

  /** Starts consensus for linearizable keyspaces, and anti-entropy. Throws EngineError. */
  async start(isUp: (node: NodeId) => boolean): Promise<void> {
    this.#isUp = isUp;
    for (const { registers } of this.served.values()) {
      if (registers !== undefined) await this.#startRegisters(registers);
    }
    for (const store of this.#stores.values()) store.start(isUp);
    this.repairs?.start(isUp, this.#parts.watch);
  }

  async #startRegisters(registers: Registers): Promise<void> {
    await registers.start();
    if (this.#ownership.step === "transfer") registers.handOver();
  }

  stop(): void {
    for (const keeper of this.#keepers) keeper.stop();
    this.repairs?.stop();
  }

  /** Closes all stores; rejects with the first error (I1). */
  async close(): Promise<void> {
    const results = await Promise.allSettled(this.#keepers.map((keeper) => keeper.close()));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  async #openRegisters(keyspace: Keyspace): Promise<void> {
    const { runtime, send, watch, openEngine, budget } = this.#parts;
    const keyVoters = new KeyVoters(runtime, keyspace, this.#ownership);
    this.#voters.set(keyspace.name, keyVoters);
    const serve = ({ registers, supports }: RegisterStore): void => {
      this.served.set(keyspace.name, {
        keyspace: fitKeyspace(keyspace, supports),
        keyBytesMin: supports.minKeyBytes,
        boundBytesMax: keyspace.keyBytesMax,
        registers,
      });
    };
    const parts = { runtime, keyspace, keyVoters, openEngine, send, watch, budget };
    const keeper = this.#createKeeper(keyspace.name, this.#getKeyspaceDir(keyspace), {
      open: (folder, onFailure) => RegisterStore.open(parts, folder, onFailure),
      onReopened: (store) => {
        serve(store);
        watch(this.#startRegisters(store.registers));
      },
      isRefillable: countReplicas(keyspace) > 1,
    });
    serve(await keeper.open());
  }

  async #openStore(keyspace: Keyspace): Promise<void> {
    const { runtime, send, watch, openEngine, onEvent } = this.#parts;
    const { repairs } = this;
    const epoch = (): number => this.#settledEpoch;
    const parts = { runtime, keyspace, repairs, epoch, openEngine, send, watch, onEvent };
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
      isRefillable: repairs !== undefined && countReplicas(keyspace) > 1,
    });
    this.#versionKeepers.set(keyspace.name, keeper);
    this.#serve(await keeper.open());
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
      ...callbacks
    }: Omit<StoreCallbacks<EngineStore>, "open"> & Pick<EngineStoreOptions, "onClosing">,
  ): StoreKeeper<EngineStore> {
    const { openEngine } = this.#parts;
    const parts = { name, durability: "group", openEngine, onClosing } as const;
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
    const keeper = new StoreKeeper({ ...callbacks, runtime, name, folder, watch, onEvent });
    this.#keepers.push(keeper);
    return keeper;
  }

  #getKeyspaceDir({ name }: Keyspace): string {
    return path.join(this.#parts.dir, "keyspaces", name);
  }
}

function countReplicas({ replicas }: Keyspace): number {
  return Object.values(replicas).reduce((sum, count) => sum + count, 0);
}

/** A read is not hedged if the delay would be longer. */
const HEDGE_DELAY_MAX_MS = 1000;

interface HostedStoreParts {
  readonly runtime: Runtime;
  readonly keyspace: Keyspace;
  readonly topology: Topology;
  /** Whether the ring has never changed. */
  readonly isFirstRing: boolean;
  /** Undefined if anti-entropy is disabled; an incomplete replica then stays incomplete. */
  readonly repairs: Repairs | undefined;
  /** Returns the ring epoch under which anti-entropy compares replicas. */
  readonly epoch: () => number;
  readonly openEngine: (name: string, durability: Durability, dir: string) => Promise<Engine>;
  readonly send: (to: NodeId, message: Message) => void;
  readonly watch: (work: Promise<unknown>) => void;
  readonly onEvent: (event: AntiEntropyEvent | StoreHealthEvent) => void;
}

/** The open components of a store, in the order in which they were opened. */
interface OpenComponents {
  readonly completeness: Completeness | undefined;
  readonly epochs: ActorEpochs;
  readonly engine: Engine;
  readonly repair: KeyspaceRepair | undefined;
  /** The folders of stores that were damaged and replaced. */
  readonly damagedDirs: readonly string[];
}

/**
 * One versioned keyspace on this node, with all components that are opened and closed with it. If
 * its engine fails permanently, the store is replaced (repair/store-keeper.ts).
 *
 * Invariants:
 *  I1. Actor epochs are reused after a restart only if no write numbered under them can be lost.
 *  I2. An index is saved as complete only after its data engine was closed.
 */
class HostedStore {
  readonly local: LocalKeyspace;
  readonly #parts: HostedStoreParts;
  readonly #opened: OpenComponents;
  #rebuild: Rebuild | undefined;
  #scrubber: Scrubber | undefined;

  private constructor(parts: HostedStoreParts, opened: OpenComponents, local: LocalKeyspace) {
    this.#parts = parts;
    this.#opened = opened;
    this.local = local;
  }

  /** Opens the store. Throws EngineError, and then leaves nothing open. */
  static async open(
    parts: HostedStoreParts,
    folder: StoreFolder,
    onFailure: OnFailure,
  ): Promise<HostedStore> {
    const { runtime, keyspace, topology, isFirstRing, repairs } = parts;
    const { name, durability, conflicts, siblingsMax, requestMemory } = keyspace;
    assert(conflicts !== "linearizable", "a linearizable keyspace requires a RegisterStore");
    const { clock, probes, files, nodeId, random } = runtime;
    const { dir } = folder;
    const completeness = repairs && new Completeness({ folder, clock, durability, isFirstRing });
    const epochs = new ActorEpochs({
      files,
      dir: path.join(dir, "epochs"),
      node: nodeId,
      nowWallMs: clock.wallMs(),
      random: random.split("epochs").split(dir),
    });
    const options = { name, durability, openEngine: parts.openEngine };
    const { engine } = await EngineStore.open(options, folder, onFailure);
    const isWallClock = probes.isPlanted("wall-clock");
    const policy = createPolicy(conflicts, { siblingsMax, requestMemory, isWallClock });
    // Planted bugs: "no-epochs" disables actor epochs, and "empty-store-is-whole" (below) treats
    // the empty replacement of a damaged store as complete.
    const mode = probes.isPlanted("no-epochs") ? "off" : "on";
    const versions = new ReplicaVersions({ policy, epochs, mode, probes });
    const repairOptions = { dir, data: engine, completeness: completeness!, onFailure };
    const repair = completeness && (await openRepair(parts, repairOptions));
    const indexOption = repair === undefined ? {} : { index: repair.index };
    const replica = new Replica({ engine, versions, policy, clock, probes, ...indexOption });
    repair?.serve(replica);
    const hedges = new HedgeBudget({ delayMaxMs: HEDGE_DELAY_MAX_MS });
    // Dropping a copy counts as a transfer, which the tombstone reaper must take into account
    // (repair/witness.ts).
    const onKeySent = (key: Uint8Array): void => {
      repair?.witness.recordTransfer(repair.index.partitionOf(positionOf(key)));
    };
    const isComplete =
      completeness === undefined ||
      probes.isPlanted("serves-while-rebuilding") ||
      (folder.isSuccessor && probes.isPlanted("empty-store-is-whole"));
    const damagedDirs = folder.listSalvageableDirs();
    // Retries may use half of the tombstone grace period; the other half is for delayed messages.
    const retryWindowMs = repairs === undefined ? Number.POSITIVE_INFINITY : repairs.graceMs / 2;
    const local: LocalKeyspace = {
      keyspace: fitKeyspace(keyspace, engine.supports),
      topology,
      replica,
      policy,
      hedges,
      onDroppingCopy: onKeySent,
      retryWindowMs,
      completeness: isComplete ? { isComplete, readsRefused: 0 } : completeness,
    };
    return new HostedStore(parts, { completeness, epochs, engine, repair, damagedDirs }, local);
  }

  /** Starts to copy missing data, and to scrub for damage. */
  start(isUp: (node: NodeId) => boolean): void {
    const { repair, engine: data, completeness } = this.#opened;
    if (repair === undefined || completeness === undefined) return;
    const { runtime, onEvent, repairs, watch, keyspace } = this.#parts;
    const salvageOptions = {
      runtime,
      keyspace: keyspace.name,
      replica: this.local.replica,
      onEvent,
      corruptDirs: this.#opened.damagedDirs,
    };
    this.#rebuild = new Rebuild({
      runtime,
      repair,
      isUp,
      onEvent,
      ...repairs!.rebuildSettings,
      salvage: (isOver) => salvageStores(salvageOptions, isOver),
    });
    this.#scrubber = new Scrubber({
      runtime,
      keyspace: keyspace.name,
      data,
      index: repair.index,
      completeness,
      onEvent,
      replica: this.local.replica,
      settings: repairs!.scrub,
      onLost: () => {
        // Data was lost, so this node's earlier confirmations of tombstones no longer hold
        // (repair/witness.ts).
        repair.witness.recordStall();
        this.#rebuildIfIncomplete();
      },
    });
    watch(this.#scrubber.run());
    this.#rebuildIfIncomplete();
  }

  /** Switches to the topology of a newer ring. */
  adopt(topology: Topology): void {
    this.local.topology = topology;
    this.#opened.repair?.adopt(topology);
    this.#rebuildIfIncomplete();
  }

  /** The keyspace before its limits were lowered to those of the engine. */
  get configured(): Keyspace {
    return this.#parts.keyspace;
  }

  get supports(): Capabilities {
    return this.#opened.engine.supports;
  }

  /** Whether the store may hold data; false only if it is known to be empty. */
  get mayHoldData(): boolean {
    const index = this.#opened.repair?.index;
    return index === undefined || !index.isReady || index.keys > 0;
  }

  stop(): void {
    this.#rebuild?.stop();
    this.#scrubber?.stop();
    this.#opened.repair?.stop();
  }

  /** Closes everything; rejects with the first error. */
  async close(): Promise<void> {
    const { engine, epochs, completeness, repair } = this.#opened;
    const isDurable = engine.durability === "group" || engine.durability === "sync";
    const closeData = async (): Promise<void> => {
      await engine.close();
      const ignoresCleanStop = this.#parts.runtime.probes.isPlanted("clean-stop-forgotten");
      epochs.close({ dataIsDurable: isDurable && !ignoresCleanStop });
      completeness?.close();
    };
    const results = [
      ...(await Promise.allSettled([closeData()])),
      ...(await Promise.allSettled([repair?.close()])),
    ];
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  #rebuildIfIncomplete(): void {
    const rebuild = this.#rebuild;
    const isComplete = this.#opened.completeness?.isComplete;
    if (rebuild !== undefined && isComplete === false) this.#parts.watch(rebuild.run());
  }
}

interface OpenRepairOptions extends Pick<KeyspaceRepairParts, "dir" | "data" | "completeness"> {
  readonly onFailure: OnFailure;
}

async function openRepair(
  { keyspace, topology, repairs, watch, onEvent, epoch, openEngine, send }: HostedStoreParts,
  { onFailure, ...opened }: OpenRepairOptions,
): Promise<KeyspaceRepair> {
  const { name } = keyspace;
  try {
    return await repairs!.open({
      keyspace,
      topology,
      ...opened,
      watch,
      onEvent,
      epoch,
      openEngine: async (dir) => {
        const engine = await openEngine(`${name}-index`, "memory", dir);
        // Losing the index loses no data, because the index can be rebuilt.
        return new WatchedEngine(engine, (error) => onFailure(error, false));
      },
      send: (to, payload) => send(to, { kind: Kind.entropy, keyspace: name, payload }),
    });
  } catch (error) {
    await opened.data.close().catch(() => {});
    throw error;
  }
}
