// Keeps the key index and the hash trees of one keyspace in sync with its data engine. The replica
// reports every change here, in the same event-loop tick in which the engine applied it.
//
// A single entry can become wrong in two ways: a group commit fails, and the engine rolls back
// writes that were already visible; or a record cannot be read. Such a key is dirty until it
// has been looked up again (`DirtyKeys`). If the index's own engine fails, the entire index is
// rebuilt. Every change is first noted in a journal (journal.ts), so that a kill needs no
// rebuild.
//
// Invariants:
//  I1. Whenever `isReady` is true, the index holds the hash of the visible record of each key, and
//      each tree is the sum of its part of the index.
//  I2. While a key is dirty, the index is not ready.
//  I3. Nothing changes after `stop`.

import assert from "node:assert";
import type { Engine, MaybePromise } from "../../../engines/engine.ts";
import { EngineError, ignoreIoErrors } from "../../../engines/errors.ts";
import { positionOf, RING_POSITIONS } from "../../ring/position.ts";
import type { Runtime } from "../../runtime.ts";
import {
  computeRecordHash,
  isDeletedHash,
  NO_HASH,
  tryComputeRecordHash,
} from "../../versioning/codec.ts";
import { copyView } from "../../wire/bytes.ts";
import type { IndexStart } from "../events.ts";
import { pause } from "../pacing.ts";
import { IndexBuild } from "./build.ts";
import type { ClosedIndex, IndexFolder, SavedIndex } from "./folder.ts";
import { type HashTree, PartitionTrees } from "./hash-trees.ts";
import { IndexJournal } from "./journal.ts";
import {
  DirtyKeys,
  KeyHashIndex,
  type Partition,
  type Span,
  type VisitedEntry,
} from "./key-index.ts";
import { recoverIndex, reopenIndex } from "./recovery.ts";

const RETRY_MS = 1000;
const UNREADABLE = "the index or the data could not be read";

export interface VersionIndexDeps {
  readonly runtime: Runtime;
  /** The records that the replica stores (versioning/replica-versions.ts), by key. */
  readonly data: Engine;
  /**
   * The engine that stores the key index. It is fastest at durability `memory`, with the
   * `writeGrouping` setting "one".
   */
  readonly engine: Engine;
  /** The folder of `engine`, which also holds the journal. */
  readonly folder: IndexFolder;
  /** The partitions of the ring, which cover each position once (`splitIntoPartitions`). */
  readonly partitions: readonly Partition[];
  /** Supervises background work: an error in it stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
}

/** The hash of a key, and the key's ring position relative to the start of its partition. */
interface HashAtOffset {
  readonly offset: number;
  readonly hash: number;
}

interface IndexEntry extends HashAtOffset {
  readonly key: Uint8Array;
}

/** All requested entries at offsets below `end`. */
interface IndexEntries {
  readonly entries: IndexEntry[];
  readonly end: number;
}

interface ListLimits {
  readonly entriesMax?: number;
  /** The maximum size of all keys together. */
  readonly bytesMax?: number;
}

type State = "new" | "building" | "complete" | "broken" | "stopped";

/** What `storing` passes on to `stored`. Hashing twice would cost more than the journal itself. */
interface AnnouncedWrite {
  key: Uint8Array | undefined;
  position: number;
  oldHash: number | undefined;
  newHash: number;
}

export class VersionIndex {
  readonly #deps: VersionIndexDeps;
  readonly #index: KeyHashIndex;
  readonly #trees: PartitionTrees;
  readonly #dirtyKeys: DirtyKeys;
  readonly #uncommitted: UncommittedWrites;
  readonly #journal: IndexJournal;
  /** Called for each key that has only tombstones left, with the hash of those tombstones. */
  onDeleted: ((position: number, key: Uint8Array, hash: number) => void) | undefined;
  #build: IndexBuild | undefined;
  #state: State = "new";
  /** Whether the data engine has ever shown a write before its commit. */
  #hasShownWrites = false;
  readonly #write: AnnouncedWrite = { key: undefined, position: 0, oldHash: 0, newHash: 0 };

  constructor(deps: VersionIndexDeps) {
    const { runtime, data, engine, watch } = deps;
    this.#deps = deps;
    const index = new KeyHashIndex(engine, runtime, () => this.#markBroken());
    this.#index = index;
    this.#trees = new PartitionTrees({ runtime, index, watch }, deps.partitions);
    this.#dirtyKeys = new DirtyKeys({
      runtime,
      data,
      index,
      watch,
      waitUntilVisible: () => this.waitUntilVisible(),
      apply: (position, key, before, after) => this.#noteAndApply(position, key, before, after),
    });
    this.#uncommitted = new UncommittedWrites((key) => this.doubt(key));
    this.#journal = new IndexJournal({
      runtime,
      folder: deps.folder,
      trees: this.#trees,
      watch,
      isReady: () => this.isReady,
      secureWrites: async () => {
        await this.#uncommitted.waitForAll();
        if (data.durability === "memory") await data.flush();
        await index.secure();
      },
    });
  }

  /**
   * Must be called before the first change. `saved` is what `IndexFolder.claim` returned. If it is
   * missing or does not match the data, the index is rebuilt concurrently with writes, and is not
   * ready until that finishes.
   */
  async start(saved: SavedIndex | undefined): Promise<IndexStart> {
    assert(this.#state === "new", "the index must be started only once");
    const loaded = saved === undefined ? this.#deps.folder.problem : await this.#load(saved);
    if (typeof loaded === "string" || this.#state !== "new") {
      this.#journal.forgetWrites();
      this.#state = "building";
      this.#beginBuild();
      this.#deps.watch(this.#rebuild());
      return { outcome: "rebuilding", reason: typeof loaded === "string" ? loaded : UNREADABLE };
    }
    const { trees, keysRead } = loaded;
    this.#state = "complete";
    this.#trees.open(trees);
    this.#journal.requestCheckpoint();
    if (keysRead === undefined) return { outcome: "reopened" };
    this.#deps.runtime.probes.mark("an index survived a kill");
    return { outcome: "recovered", keysRead };
  }

  /** Whether comparisons may use the index. */
  get isReady(): boolean {
    return this.#state === "complete" && this.#dirtyKeys.count === 0;
  }

  /** The number of keys in all partitions whose tree has been built. */
  get keys(): number {
    return this.#trees.keys;
  }

  get partitions(): readonly Partition[] {
    return this.#trees.partitions;
  }

  hasPartition(partition: Partition): boolean {
    return this.#trees.has(partition);
  }

  partitionOf(position: number): Partition {
    return this.#trees.findPartition(position);
  }

  /** Returns the number of keys written to the partition since startup or the last ring change. */
  putsOf(partition: Partition): number {
    return this.#trees.getPutCount(partition);
  }

  /** Returns undefined if there is no such partition, or its tree is not built yet. */
  treeOf(partition: Partition): HashTree | undefined {
    return this.#trees.getTree(partition);
  }

  /**
   * Switches to the partitions of a new ring. Trees for new partitions are built from the index.
   */
  setPartitions(partitions: readonly Partition[]): void {
    const hasOtherTrees = !partitions.every((partition) => this.#trees.has(partition));
    this.#trees.setPartitions(partitions);
    if (hasOtherTrees) this.#journal.requestCheckpoint();
  }

  /** Starts a new journal soon. */
  requestCheckpoint(): void {
    if (this.#state === "complete") this.#journal.requestCheckpoint();
  }

  /** Returns the hash of a key's versions, or NO_HASH. Valid only while the index is ready. */
  hashOf(key: Uint8Array): MaybePromise<number> {
    return this.#index.get(positionOf(key), key);
  }

  /**
   * Waits until reads of the data engine see all writes reported so far, or returns undefined if
   * they do. The index is ahead of an engine that shows a write only when it is committed.
   */
  waitUntilVisible(): Promise<unknown> | undefined {
    return this.#deps.data.showsWrites === true ? undefined : this.#uncommitted.waitForAll();
  }

  /** Like `KeyHashIndex.visit`, but first waits for all pending changes. Throws EngineError. */
  async visit(
    partition: Partition,
    spans: readonly Span[],
    visit: (entry: VisitedEntry) => boolean,
  ): Promise<void> {
    for (
      let pending = this.#index.settled();
      pending !== undefined;
      pending = this.#index.settled()
    ) {
      await pending;
    }
    await this.#index.visit(partition, spans, visit);
  }

  /**
   * Returns copies of the entries in the given spans, in offset order, up to the limits. Keys at
   * the same offset are never split, so the list may exceed a limit. Throws EngineError.
   */
  async list(
    partition: Partition,
    spans: readonly Span[],
    { entriesMax = Number.POSITIVE_INFINITY, bytesMax = Number.POSITIVE_INFINITY }: ListLimits = {},
  ): Promise<IndexEntries> {
    const entries: IndexEntry[] = [];
    let end = spans.at(-1)?.end ?? partition.size;
    let bytes = 0;
    await this.visit(partition, spans, (entry) => {
      const { offset, hash } = entry;
      const isFull = entries.length >= entriesMax || bytes >= bytesMax;
      if (isFull && offset !== entries.at(-1)?.offset) {
        end = offset;
        return false;
      }
      const key = copyView(entry.key);
      entries.push({ offset, key, hash });
      bytes += key.length;
      return true;
    });
    return { entries, end };
  }

  /**
   * The replica calls this before it passes a record to its engine. If it throws EngineError, the
   * record must not be written.
   * @param before The previous record, or undefined if there was none.
   * @param after The new record, or undefined if it is removed.
   */
  storing(key: Uint8Array, before: Uint8Array | undefined, after: Uint8Array | undefined): void {
    const position = positionOf(key);
    const oldHash = this.#tryComputeRecordHash(key, before);
    const newHash = this.#computeHash(key, after);
    const write = this.#write;
    write.key = key;
    write.position = position;
    write.oldHash = oldHash;
    write.newHash = newHash;
    if (!this.#journal.isActive) return;
    const isInDoubt = this.#mayBeUncommitted(position) || this.#dirtyKeys.has(key);
    if (isInDoubt || oldHash === undefined) this.#journal.noteDoubt(key, oldHash, newHash);
    else if (oldHash !== newHash) this.#journal.noteChange(key, oldHash, newHash);
  }

  /**
   * The replica calls this right after its engine has taken the write that `storing` announced.
   * @param written The result of the engine's `put`, which may still fail and roll the write back.
   */
  stored(written: MaybePromise<void>): void {
    assert(this.#state !== "stopped", "I3: the index must not change after stop");
    const { key, position, oldHash, newHash } = this.#write;
    assert(key !== undefined, "`storing` must announce each write");
    // The key may be a view of a large message.
    this.#write.key = undefined;
    const mayBeUncommitted = this.#mayBeUncommitted(position);
    if (written !== undefined) this.#uncommitted.add(position, key, written);
    if (oldHash !== newHash) this.#journal.recordWrite(key, newHash);
    if (!this.#covers(key) || this.#dirtyKeys.recordWriteIfDirty(key)) return;
    if (mayBeUncommitted || oldHash === undefined) this.#replace(position, key, newHash);
    else this.#apply(position, key, oldHash, newHash);
  }

  /** Marks a key as dirty, because its index entry may no longer match its stored record. */
  doubt(key: Uint8Array): void {
    if (this.#deps.runtime.probes.isPlanted("entropy-doubt-ignored")) return;
    this.#journal.forgetWrites();
    if (!this.#covers(key)) return;
    this.#dirtyKeys.add(key);
    try {
      this.#journal.noteDoubt(key);
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      this.#markBroken();
    }
  }

  /**
   * Must be the last call, after the data engine was closed. Returns what
   * `IndexFolder.release` saves once the engine of the index is closed too; or undefined when the
   * index cannot be trusted.
   * Throws EngineError.
   */
  async stop(): Promise<ClosedIndex | undefined> {
    const isConsistent = this.isReady && this.#uncommitted.count === 0;
    this.#state = "stopped";
    this.#trees.stop();
    this.#dirtyKeys.stop();
    this.#journal.stop();
    const trees = this.#trees.trees();
    if (!isConsistent || trees === undefined) return undefined;
    await this.#index.flush();
    return { trees, latestWrites: this.#journal.latestWrites };
  }

  /** Returns the trees of a saved index, or the reason why it must be rebuilt. */
  async #load(
    saved: SavedIndex,
  ): Promise<{ trees: readonly HashTree[]; keysRead?: number } | string> {
    const { data, folder, runtime } = this.#deps;
    const journal = this.#journal;
    const parts = { data, folder, journal, index: this.#index, probes: runtime.probes };
    try {
      const loaded = await ("trees" in saved
        ? reopenIndex(parts, saved)
        : recoverIndex(parts, saved));
      if (typeof loaded === "string" || (await this.#matchesKeyCount(loaded.trees))) return loaded;
      return "the data has another number of keys than the index";
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return UNREADABLE;
    }
  }

  /**
   * If a commit has failed and its writers have not been notified yet, a record may be older than
   * its index entry. This cannot happen if writes are hidden, since the key is then locked.
   */
  #mayBeUncommitted(position: number): boolean {
    this.#hasShownWrites ||= this.#deps.data.showsWrites === true;
    return this.#hasShownWrites && this.#uncommitted.mayContain(position);
  }

  /** Returns whether the index currently covers this key. A running build covers only some keys. */
  #covers(key: Uint8Array): boolean {
    if (this.#state === "complete") return true;
    return this.#state === "building" && this.#build!.covers(key);
  }

  /** Computes the hash of a record, or NO_HASH if there is no record. */
  #computeHash(key: Uint8Array, record: Uint8Array | undefined): number {
    return record === undefined ? NO_HASH : this.#applyPlantedBug(computeRecordHash(key, record));
  }

  /** Returns undefined for a malformed record, which is being removed. */
  #tryComputeRecordHash(key: Uint8Array, record: Uint8Array | undefined): number | undefined {
    if (record === undefined) return NO_HASH;
    const hash = tryComputeRecordHash(key, record);
    return hash === undefined ? undefined : this.#applyPlantedBug(hash);
  }

  /** Returns the hash unchanged, unless a simulation has injected a bug to test its checkers. */
  #applyPlantedBug(hash: number): number {
    const { probes } = this.#deps.runtime;
    return isDeletedHash(hash) && probes.isPlanted("entropy-omits-deletes") ? NO_HASH : hash;
  }

  /** Like `#apply`, but reads the old hash from the index. */
  #replace(position: number, key: Uint8Array, after: number): void {
    try {
      const before = this.#index.get(position, key);
      if (!(before instanceof Promise)) {
        this.#noteAndApply(position, key, before, after);
        return;
      }
      // The key is marked dirty below, and that second lookup waits for the engine.
      before.catch(() => {});
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
    }
    this.#dirtyKeys.add(key);
  }

  /** Like `#apply`, for a change whose old hash `storing` has not noted. */
  #noteAndApply(position: number, key: Uint8Array, before: number, after: number): void {
    if (this.#state === "stopped") return;
    try {
      if (before !== after) this.#journal.noteCorrection(key, before, after);
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      this.#markBroken();
      return;
    }
    this.#apply(position, key, before, after);
  }

  #apply(position: number, key: Uint8Array, before: number, after: number): void {
    if (before === after) return;
    this.#index.put(position, key, after);
    this.#trees.change(position, before, after);
    if (isDeletedHash(after)) this.onDeleted?.(position, key, after);
  }

  /**
   * Returns whether the data engine has as many keys as the saved trees. It may have been emptied.
   */
  async #matchesKeyCount(saved: readonly HashTree[]): Promise<boolean> {
    // A checkpoint during a ring change may lack some trees.
    if (saved.reduce((sum, { partition }) => sum + partition.size, 0) < RING_POSITIONS) return true;
    const keys = saved.reduce((sum, tree) => sum + tree.keys, 0);
    const { data } = this.#deps;
    const engineKeys = data.stats().keys;
    if (engineKeys !== undefined) return engineKeys === keys;
    const cursor = data.scan({ keysOnly: true, limit: 1 });
    const chunk = await cursor.next();
    await cursor.close();
    return (chunk !== undefined) === keys > 0;
  }

  #beginBuild(): void {
    const { runtime, data } = this.#deps;
    const build = new IndexBuild({
      runtime,
      data,
      waitUntilVisible: () => this.waitUntilVisible(),
      put: (position, key, hash) => this.#apply(position, key, NO_HASH, hash),
      waitForPuts: () => this.#index.waitForPuts(),
      markDirty: (key) => this.#dirtyKeys.add(key),
      isCancelled: () => this.#build !== build || this.#state !== "building",
    });
    this.#build = build;
  }

  async #rebuild(): Promise<void> {
    const { runtime } = this.#deps;
    while (this.#state === "building" || this.#state === "broken") {
      try {
        if (this.#state === "broken") await pause(runtime, RETRY_MS);
        if ((this.#state as State) === "stopped") return;
        this.#journal.discard();
        await this.#index.clear();
        if ((this.#state as State) === "stopped") return;
        this.#state = "building";
        this.#beginBuild();
        await this.#build!.run();
        if ((this.#state as State) !== "building") continue;
        this.#state = "complete";
        this.#build = undefined;
        this.#trees.open();
        this.#journal.requestCheckpoint();
        return;
      } catch (error) {
        if (!(error instanceof EngineError)) throw error;
        this.#markBroken();
      }
    }
  }

  #markBroken(): void {
    const { runtime, watch } = this.#deps;
    if (this.#state === "stopped" || this.#state === "broken") return;
    runtime.probes.mark("a key index is broken");
    const wasComplete = this.#state === "complete";
    this.#state = "broken";
    this.#build = undefined;
    this.#dirtyKeys.clear();
    this.#trees.close();
    // If this fails, `storing` and the rebuild try again before they change anything.
    ignoreIoErrors(() => this.#journal.discard());
    if (wasComplete) watch(this.#rebuild());
  }
}

/**
 * Returns the offsets at which two lists do not have the same hashes in the same order. Both lists
 * must be sorted by offset, and by key within an offset.
 */
export function findDifferingOffsets(
  a: readonly HashAtOffset[],
  b: readonly HashAtOffset[],
): number[] {
  const differing: number[] = [];
  let i = 0;
  let k = 0;
  while (i < a.length || k < b.length) {
    const offset = Math.min(a[i]?.offset ?? Infinity, b[k]?.offset ?? Infinity);
    let isSame = true;
    while (a[i]?.offset === offset || b[k]?.offset === offset) {
      const inA = a[i]?.offset === offset;
      const inB = b[k]?.offset === offset;
      if (inA !== inB || a[i]?.hash !== b[k]?.hash) isSame = false;
      if (inA) i++;
      if (inB) k++;
    }
    if (!isSame) differing.push(offset);
  }
  return differing;
}

/** The number of buckets in the counting filter of UncommittedWrites. Must be a power of two. */
const BUCKETS = 4096;

/** The writes of one group commit. */
interface Commit {
  readonly positions: number[];
  readonly keys: Uint8Array[];
}

/**
 * Tracks writes that are already visible in the data engine but not yet committed. If the commit
 * fails, the engine rolls them back, and each key is reported once.
 *
 * Hot path: the writers of one commit share a promise (rule R4 in engines/engine.ts), so one
 * handler serves them all.
 */
class UncommittedWrites {
  readonly #onFailed: (key: Uint8Array) => void;
  /** The number of uncommitted writes, bucketed by the low bits of their ring position. */
  readonly #buckets = new Uint32Array(BUCKETS);
  #last: Commit | undefined;
  #lastPromise: Promise<void> | undefined;
  #count = 0;

  constructor(onFailed: (key: Uint8Array) => void) {
    this.#onFailed = onFailed;
  }

  get count(): number {
    return this.#count;
  }

  /** Commits end in order (R6), so it is enough to wait for the last. Never rejects. */
  waitForAll(): Promise<unknown> | undefined {
    return this.#lastPromise?.catch(() => {});
  }

  /** True for the position of every uncommitted write. False positives are possible but rare. */
  mayContain(position: number): boolean {
    return this.#count > 0 && this.#buckets[position & (BUCKETS - 1)]! > 0;
  }

  add(position: number, key: Uint8Array, written: Promise<void>): void {
    if (this.#lastPromise !== written || this.#last === undefined) this.#begin(written);
    const commit = this.#last!;
    commit.positions.push(position);
    commit.keys.push(key);
    const bucket = position & (BUCKETS - 1);
    this.#buckets[bucket] = this.#buckets[bucket]! + 1;
    this.#count++;
  }

  #begin(written: Promise<void>): void {
    const commit: Commit = { positions: [], keys: [] };
    this.#last = commit;
    this.#lastPromise = written;
    written.then(
      () => this.#end(commit),
      () => {
        this.#end(commit);
        for (const key of commit.keys) this.#onFailed(key);
      },
    );
  }

  #end(commit: Commit): void {
    if (this.#last === commit) {
      this.#last = undefined;
      this.#lastPromise = undefined;
    }
    for (const position of commit.positions) {
      const bucket = position & (BUCKETS - 1);
      this.#buckets[bucket] = this.#buckets[bucket]! - 1;
    }
    this.#count -= commit.keys.length;
  }
}
