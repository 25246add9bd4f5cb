// The store of a keyspace of versioned values, which hosting.ts opens and replaces.

import assert from "node:assert";
import path from "node:path";
import type { Capabilities, Durability, Engine } from "../engines/engine.ts";
import { EngineError, ignoreIoErrors } from "../engines/errors.ts";
import type { Keyspace } from "./keyspace.ts";
import type { ClockWatch } from "./membership/clock-watch.ts";
import { fitKeyspace } from "./node-engine.ts";
import type { AntiEntropyEvent, StoreHealthEvent } from "./repair/events.ts";
import { fingerprintFiles, type IndexedData, IndexFolder } from "./repair/index/folder.ts";
import type { Partition } from "./repair/index/key-index.ts";
import type { KeyspaceRepair, KeyspaceRepairParts } from "./repair/keyspace-repair.ts";
import type { ByteBudget } from "./repair/pacing.ts";
import { InterruptiblePauses } from "./repair/pacing.ts";
import { Completeness } from "./repair/rebuild/completeness.ts";
import { Rebuild, salvageStores } from "./repair/rebuild/rebuild.ts";
import type { Repairs } from "./repair/repairs.ts";
import { Scrubber } from "./repair/scrub.ts";
import type { StoreFolder } from "./repair/store-folder.ts";
import { EngineStore, type OnFailure, WatchedEngine } from "./repair/store-keeper.ts";
import { HedgeBudget } from "./replication/hedge.ts";
import { type LocalKeyspace, Replica } from "./replication/replica.ts";
import type { Topology } from "./replication/topology.ts";
import { positionOf } from "./ring/position.ts";
import { mergeOldStore, OLD_STORE_SUFFIX } from "./rollback/old-store.ts";
import type { RollbackWatch } from "./rollback/rollback-watch.ts";
import { RollbackError } from "./rollback/stamp.ts";
import type { NodeId, Runtime } from "./runtime.ts";
import type { SnapshotSource } from "./snapshot/snapshot.ts";
import { ActorEpochs } from "./versioning/actor-epochs.ts";
import { createPolicy } from "./versioning/policy.ts";
import { ReplicaVersions } from "./versioning/replica-versions.ts";
import { Kind, type Message } from "./wire/message.ts";

const INDEX_POLL_MS = 100;
const FOUNDING_POLL_MS = 10;
/** A majority of the founders goes on without the rest after 3 s (repair/rebuild/rebuild.ts). */
const FOUNDING_WAIT_MS = 5000;
/** Once another founder has responded, only a busy machine or a slow network delays the end. */
const FOUNDING_BEGUN_WAIT_MS = 30_000;

/** The services that a node provides to all of its stores. */
export interface StoreServices {
  readonly runtime: Runtime;
  readonly openEngine: (name: string, durability: Durability, dir: string) => Promise<Engine>;
  readonly send: (to: NodeId, message: Message) => void;
  readonly watch: (work: Promise<unknown>) => void;
  readonly onEvent: (event: AntiEntropyEvent | StoreHealthEvent) => void;
  /** Shared by all background transfers of the node. */
  readonly budget: ByteBudget;
  /** Undefined if the node does not consult its peers (node-parts.ts). */
  readonly rollbacks: RollbackWatch | undefined;
  readonly clocks: ClockWatch | undefined;
  /** Whether a snapshot needs the node to keep all its records for now. */
  readonly keepsRecords: () => boolean;
}

interface HostedStoreParts extends StoreServices {
  readonly keyspace: Keyspace;
  readonly topology: Topology;
  /** Whether the ring has never changed. */
  readonly isFirstRing: boolean;
  /** Undefined if anti-entropy is disabled; an incomplete replica then stays incomplete. */
  readonly repairs: Repairs | undefined;
  /** Returns the ring epoch under which anti-entropy compares replicas. */
  readonly epoch: () => number;
}

/** The open components of a store, in the order in which they were opened. */
interface OpenComponents {
  readonly completeness: Completeness | undefined;
  readonly epochs: ActorEpochs;
  readonly store: EngineStore;
  /** Whether the store is new, or has every write that it had when it was last closed. */
  readonly isClean: boolean;
  readonly folder: StoreFolder;
  readonly repair: KeyspaceRepair | undefined;
  /** The folders of stores that were damaged or rolled back, and replaced. */
  readonly oldDirs: readonly string[];
  /** Whether one of those was rolled back. */
  readonly hasOlderStore: boolean;
}

/**
 * One versioned keyspace on this node, with all components that are opened and closed with it. If
 * its engine fails permanently, the store is replaced (repair/store-keeper.ts).
 *
 * Invariants:
 *  I1. Actor epochs are reused after a restart only if no write numbered under them can be lost.
 *  I2. An index is saved as complete only after its data engine was closed.
 */
export class HostedStore {
  readonly local: LocalKeyspace;
  readonly #parts: HostedStoreParts;
  readonly #opened: OpenComponents;
  readonly #pauses: InterruptiblePauses;
  #isStopped = false;
  #rebuild: Rebuild | undefined;
  #scrubber: Scrubber | undefined;

  private constructor(parts: HostedStoreParts, opened: OpenComponents, local: LocalKeyspace) {
    this.#parts = parts;
    this.#opened = opened;
    this.local = local;
    this.#pauses = new InterruptiblePauses(parts.runtime);
  }

  /** Opens the store. Throws EngineError or RollbackError, and then leaves nothing open. */
  static async open(
    parts: HostedStoreParts,
    folder: StoreFolder,
    onFailure: OnFailure,
  ): Promise<HostedStore> {
    const { runtime, keyspace, topology, isFirstRing, repairs, clocks } = parts;
    const { durability, conflicts, siblingsMax, requestMemory } = keyspace;
    assert(conflicts !== "linearizable", "a linearizable keyspace requires a RegisterStore");
    const { clock, probes } = runtime;
    const { dir } = folder;
    const completeness = repairs && new Completeness({ folder, clock, durability, isFirstRing });
    const earlier = listEarlierStores(folder);
    const data = await openData(parts, folder, onFailure);
    const { epochs } = data;
    const { engine, stamp } = data.store;
    const readWallMs = () => (clocks === undefined ? clock.wallMs() : clocks.readTrueMs());
    const isWallClock = probes.isPlanted("wall-clock");
    const policy = createPolicy(conflicts, { siblingsMax, requestMemory, isWallClock, readWallMs });
    // Planted bugs: "no-epochs" disables actor epochs, and "empty-store-is-whole" (below) treats
    // the empty replacement of a damaged store as complete.
    const mode = probes.isPlanted("no-epochs") ? "off" : "on";
    const versions = new ReplicaVersions({ policy, epochs, mode, probes });
    const repairOptions = { ...data, dir, completeness: completeness!, onFailure };
    const repair = completeness && (await openRepair(parts, repairOptions));
    const indexOption = repair === undefined ? {} : { index: repair.index };
    const replica = new Replica({ engine, versions, policy, clock, probes, stamp, ...indexOption });
    repair?.serve(replica);
    // Dropping a copy counts as a transfer, which the tombstone reaper must take into account
    // (repair/tombstones/witness.ts).
    const onKeySent = (key: Uint8Array): void => {
      repair?.witness.recordTransfer(repair.index.partitionOf(positionOf(key)));
    };
    const isComplete =
      completeness === undefined ||
      probes.isPlanted("serves-while-rebuilding") ||
      (folder.isSuccessor && probes.isPlanted("empty-store-is-whole"));
    // Retries may use half of the tombstone grace period; the other half is for delayed messages.
    const retryWindowMs = repairs === undefined ? Number.POSITIVE_INFINITY : repairs.graceMs / 2;
    const local: LocalKeyspace = {
      keyspace: fitKeyspace(keyspace, engine.supports),
      topology,
      replica,
      ...indexOption,
      policy,
      hedges: new HedgeBudget(),
      onDroppingCopy: onKeySent,
      keepsRecords: parts.keepsRecords,
      retryWindowMs,
      completeness: isComplete ? { isComplete, readsRefused: 0 } : completeness,
    };
    const store = new HostedStore(
      parts,
      { ...data, ...earlier, completeness, folder, repair },
      local,
    );
    await store.#finishOpening();
    return store;
  }

  /** Throws EngineError or RollbackError, and then closes the store. */
  async #finishOpening(): Promise<void> {
    const { store, repair, completeness } = this.#opened;
    try {
      // The seal (rollback/seal.ts) stays in place if single files are overwritten.
      const isChecked =
        store.stamp && !this.#parts.runtime.probes.isPlanted("engine-files-unchecked");
      if (isChecked && repair?.hasOlderData && completeness?.isComplete) {
        throw new RollbackError("the files of its engine lack writes that it had made");
      }
      await this.#takeOverLaterWrites();
    } catch (error) {
      this.stop();
      await this.close().catch(() => {});
      throw error;
    }
  }

  /**
   * Merges the writes that an earlier store coordinated before its rollback was detected. This must
   * precede the delivery of their hints. Throws EngineError.
   */
  async #takeOverLaterWrites(): Promise<void> {
    const { folder, oldDirs, store } = this.#opened;
    for (const dir of oldDirs) {
      const runs = folder.readLaterRuns(dir);
      if (runs.length === 0 || this.#parts.runtime.probes.isPlanted("later-writes-dropped"))
        continue;
      await this.#mergeOldStore(dir, { runs });
      await store.engine.flush();
      folder.removeLaterRuns(dir);
    }
  }

  async #mergeOldStore(
    dir: string,
    options: Pick<Parameters<typeof mergeOldStore>[0], "runs" | "includes" | "isCancelled">,
  ): Promise<void> {
    const { runtime, keyspace, openEngine, onEvent } = this.#parts;
    const open = () => openEngine(keyspace.name + OLD_STORE_SUFFIX, keyspace.durability, dir);
    const keys = await mergeOldStore({ ...options, node: runtime.nodeId, open, local: this.local });
    onEvent({ kind: "salvage", atMs: runtime.clock.nowMs(), keyspace: keyspace.name, dir, keys });
  }

  /** Merges what the earlier stores hold (rebuild.ts). Resolves to false if it must be retried. */
  async #salvage(isCancelled: () => boolean, orphans: readonly Partition[]): Promise<boolean> {
    const { runtime, keyspace, onEvent } = this.#parts;
    const { folder, oldDirs } = this.#opened;
    const corruptDirs: string[] = [];
    const includes = (key: Uint8Array): boolean => {
      const position = positionOf(key);
      return orphans.some((partition) => partition.has(position));
    };
    try {
      for (const dir of oldDirs) {
        if (!folder.isRolledBack(dir)) corruptDirs.push(dir);
        else if (orphans.length > 0) await this.#mergeOldStore(dir, { includes, isCancelled });
      }
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return false;
    }
    const { replica } = this.local;
    const options = { runtime, keyspace: keyspace.name, replica, onEvent, corruptDirs };
    return !isCancelled() && salvageStores(options, isCancelled);
  }

  /** Starts to copy missing data, and to scrub for damage. */
  start(isUp: (node: NodeId) => boolean): void {
    const { repair, store, completeness, isClean, hasOlderStore } = this.#opened;
    if (repair === undefined || completeness === undefined || this.#isStopped) return;
    const { runtime, onEvent, repairs, watch, keyspace } = this.#parts;
    this.#rebuild = new Rebuild({
      runtime,
      repair,
      isUp,
      onEvent,
      ...repairs!.rebuildSettings,
      hasOlderStore,
      salvage: (isOver, orphans) => this.#salvage(isOver, orphans),
    });
    this.#scrubber = new Scrubber({
      runtime,
      keyspace: keyspace.name,
      data: store.engine,
      index: repair.index,
      completeness,
      onEvent,
      replica: this.local.replica,
      settings: repairs!.scrub,
      onLost: () => {
        // Data was lost, so this node's earlier confirmations of tombstones no longer hold
        // (repair/tombstones/witness.ts).
        repair.witness.recordStall();
        this.#rebuildIfIncomplete();
      },
    });
    watch(this.#scrubber.run());
    this.#rebuildIfIncomplete();
    if (!isClean) watch(this.#compareOnceIndexed(repair));
  }

  /**
   * Resolves once a store of a new cluster serves reads. The wait is limited, because the other
   * founders may be started only afterwards. A store that has lost data is not waited for.
   */
  async waitForFounding(): Promise<void> {
    const { repair, completeness } = this.#opened;
    if (repair === undefined || completeness === undefined) return;
    const { clock } = this.#parts.runtime;
    let sinceMs = clock.nowMs();
    while (completeness.mayBeFounder && !completeness.isComplete && !this.#isStopped) {
      // A store that ran without anti-entropy must index its keys first, however long that takes.
      if (!repair.index.isReady) sinceMs = clock.nowMs();
      const hasBegun = completeness.progress.founders.size > 0;
      if (clock.nowMs() - sinceMs >= (hasBegun ? FOUNDING_BEGUN_WAIT_MS : FOUNDING_WAIT_MS)) return;
      await this.#pauses.pause(FOUNDING_POLL_MS);
    }
  }

  /** The other nodes compare replicas only if they noticed that this one was down. */
  async #compareOnceIndexed({ index, name }: KeyspaceRepair): Promise<void> {
    while (!index.isReady && !this.#isStopped) await this.#pauses.pause(INDEX_POLL_MS);
    if (!this.#isStopped) this.#parts.repairs!.expediteAll(name);
  }

  /** Checks the index against all records, and corrects it. Resolves early if the store stops. */
  async checkIndex(): Promise<void> {
    await this.#scrubber?.runNow();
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
    return this.#opened.store.engine.supports;
  }

  get snapshotSource(): SnapshotSource {
    const { keyspace, completeness } = this.local;
    const { engine } = this.#opened.store;
    return { keyspace: keyspace.name, engine, isLacking: !completeness.isComplete };
  }

  /** Whether the store may hold data; false only if it is known to be empty. */
  get mayHoldData(): boolean {
    const index = this.#opened.repair?.index;
    return index === undefined || !index.isReady || index.keys > 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.#pauses.interruptAll();
    this.#rebuild?.stop();
    this.#scrubber?.stop();
    this.#opened.repair?.stop();
  }

  /** Closes everything; rejects with the first error. */
  async close(): Promise<void> {
    const { store, epochs, completeness, repair, folder } = this.#opened;
    const closeData = async (): Promise<void> => {
      const isDurable = await makeDurable(store.engine);
      await store.close();
      if (isDurable && !this.#parts.runtime.probes.isPlanted("clean-stop-forgotten")) {
        ignoreIoErrors(() => epochs.close(describeOwner(store, folder.describeData())));
      }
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

/** Throws EngineError. */
function listEarlierStores(folder: StoreFolder): Pick<OpenComponents, "oldDirs" | "hasOlderStore"> {
  const oldDirs = folder.listSalvageableDirs();
  return { oldDirs, hasOlderStore: oldDirs.some((dir) => folder.isRolledBack(dir)) };
}

/** Opens the engine of the data, and its actor epochs. Throws like `HostedStore.open`. */
async function openData(
  { runtime, keyspace, openEngine, rollbacks, repairs }: HostedStoreParts,
  folder: StoreFolder,
  onFailure: OnFailure,
): Promise<Pick<OpenComponents, "epochs" | "store" | "isClean"> & { indexedData: IndexedData }> {
  const { name, durability } = keyspace;
  const { files, clock, nodeId, random, probes } = runtime;
  const epochs = new ActorEpochs({
    files,
    dir: path.join(folder.dir, "epochs"),
    node: nodeId,
    nowWallMs: clock.wallMs(),
    random: random.split("epochs").split(folder.dir),
  });
  const closedData = folder.describeData();
  const filesBeforeOpen = fingerprintFiles(files, folder.dataDir);
  const stamps = rollbacks && { rollbacks, keyspace: name, firstEpoch: epochs.first };
  const store = await EngineStore.open({ name, durability, openEngine, stamps }, folder, onFailure);
  const { stamp } = store;
  try {
    const isConfirmed = () =>
      stamp?.isConfirmed !== false || probes.isPlanted("epochs-unconfirmed");
    const wasClosed = epochs.load(describeOwner(store, closedData), isConfirmed);
    const isClean = wasClosed || (closedData === "" && !folder.isSuccessor);
    const indexedData = { dir: folder.dataDir, storeId: stamp?.store, filesBeforeOpen };
    // Without anti-entropy, no index follows the writes of this run.
    if (repairs === undefined) new IndexFolder(files, folder.dir, indexedData).discard();
    return { epochs, store, isClean, indexedData };
  } catch (error) {
    await store.close().catch(() => {});
    throw error;
  }
}

/** Saved epochs belong to one store, and to the files that its engine had when it was closed. */
function describeOwner({ stamp }: EngineStore, data: string): string {
  return `${stamp?.store} ${data}`;
}

/** Returns whether all writes survive a power loss once the engine has been closed (I1). */
async function makeDurable(engine: Engine): Promise<boolean> {
  if (engine.durability === "group" || engine.durability === "sync") return true;
  try {
    await engine.flush();
    return true;
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
    return false;
  }
}

interface OpenRepairOptions
  extends Pick<KeyspaceRepairParts, "dir" | "completeness" | "indexedData"> {
  readonly store: EngineStore;
  readonly onFailure: OnFailure;
}

/** A program's `openEngine` may pass the level on to an engine without it, such as sqlite. */
async function openIndexEngine(
  openEngine: HostedStoreParts["openEngine"],
  name: string,
  dir: string,
): Promise<Engine> {
  try {
    return await openEngine(name, "memory", dir);
  } catch (error) {
    if (!(error instanceof EngineError) || error.code !== "ENGINE_UNSUPPORTED") throw error;
    return openEngine(name, "os", dir);
  }
}

async function openRepair(
  parts: HostedStoreParts,
  { onFailure, store, dir, completeness, indexedData }: OpenRepairOptions,
): Promise<KeyspaceRepair> {
  const { keyspace, topology, repairs, watch, onEvent, epoch, openEngine, send } = parts;
  const { name } = keyspace;
  try {
    return await repairs!.open({
      keyspace,
      topology,
      dir,
      completeness,
      indexedData,
      data: store.engine,
      keepsRecords: parts.keepsRecords,
      isKnownSince: (timeMs) => store.stamp?.isKnownSince(timeMs) ?? true,
      watch,
      onEvent,
      epoch,
      openEngine: async (dir) => {
        const engine = await openIndexEngine(openEngine, `${name}-index`, dir);
        // Losing the index loses no data, because the index can be rebuilt.
        return new WatchedEngine(engine, (error) => onFailure(error, false));
      },
      send: (to, payload) => send(to, { kind: Kind.entropy, keyspace: name, payload }),
    });
  } catch (error) {
    await store.close().catch(() => {});
    throw error;
  }
}
