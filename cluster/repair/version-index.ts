// Keeps the key index and the hash trees of one keyspace in step with its data engine. The replica
// reports every change here, in the same turn in which its engine applied it.
//
// Two things can make a single entry wrong: a group commit fails, and the engine takes back writes
// that it had already shown; or a record cannot be read. Such a key is in doubt, and is looked up
// again (`DoubtfulKeys`). When the engine of the index itself fails, the whole index is built
// again.
//
// Invariants:
//  I1. While `isReady`, the index has the hash of what the data engine shows of each key, and each
//      tree is the sum of its part of the index, at every moment.
//  I2. While a key is in doubt, the index is not ready.
//  I3. Nothing changes after `stop`.

import assert from "node:assert";
import type { Engine, MaybePromise } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { positionOf } from "../ring/ring.ts";
import type { Runtime } from "../runtime.ts";
import { hashIfSound, isDeletedHash, NO_HASH, recordHashOf } from "../versioning/codec.ts";
import { type HashTree, PartitionTrees } from "./hash-trees.ts";
import {
  DoubtfulKeys,
  IndexBuild,
  KeyHashIndex,
  type Partition,
  type Span,
  type VisitedEntry,
} from "./key-index.ts";
import { pause } from "./pacing.ts";

const RETRY_MS = 1000;

export interface VersionIndexParts {
  readonly runtime: Runtime;
  /** The records that the replica stores (versioning/replica-versions.ts), by key. */
  readonly data: Engine;
  /** The engine of the key index. Fastest at durability `memory` with `writeGrouping` one. */
  readonly engine: Engine;
  /** The partitions of the ring, which cover each position once (`partitionsOf`). */
  readonly partitions: readonly Partition[];
  /** Gets work that goes on in the background; an error there stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
}

/** The hash of a key, and its position, counted from the first one of its partition. */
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

export class VersionIndex {
  readonly #parts: VersionIndexParts;
  readonly #index: KeyHashIndex;
  readonly #trees: PartitionTrees;
  readonly #doubtful: DoubtfulKeys;
  readonly #undurable: UndurableWrites;
  /** Called for each key that has only tombstones left, with their hash. */
  onDeleted: ((position: number, key: Uint8Array, hash: number) => void) | undefined;
  #build: IndexBuild | undefined;
  #state: State = "new";

  constructor(parts: VersionIndexParts) {
    const { runtime, data, engine, watch } = parts;
    this.#parts = parts;
    const index = new KeyHashIndex(engine, runtime, () => this.#break());
    this.#index = index;
    this.#trees = new PartitionTrees({ runtime, index, watch }, parts.partitions);
    this.#doubtful = new DoubtfulKeys({
      runtime,
      data,
      index,
      watch,
      apply: (position, key, before, after) => this.#apply(position, key, before, after),
    });
    this.#undurable = new UndurableWrites((key) => this.doubt(key));
  }

  /**
   * Must be called before the first change. `saved` are the trees that `IndexFolder.claim`
   * returned. Without them, or if the data engine has another number of keys, the index is built
   * again while writes go on, and is not ready until then.
   */
  async start(saved: readonly HashTree[] | undefined): Promise<void> {
    assert(this.#state === "new", "an index starts once");
    if (saved !== undefined && (await this.#isOf(saved))) {
      this.#state = "complete";
      this.#trees.open(saved);
      return;
    }
    this.#state = "building";
    this.#beginBuild();
    this.#parts.watch(this.#buildAgain());
  }

  /** Whether comparisons may use the index. */
  get isReady(): boolean {
    return this.#state === "complete" && this.#doubtful.count === 0;
  }

  /** Keys of all partitions whose tree is built. */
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
    return this.#trees.partitionOf(position);
  }

  /** Keys that were written to the partition since the start, or since the ring changed. */
  putsOf(partition: Partition): number {
    return this.#trees.putsOf(partition);
  }

  /** Returns undefined if there is no such partition, or its tree is not built yet. */
  treeOf(partition: Partition): HashTree | undefined {
    return this.#trees.treeOf(partition);
  }

  /** Adopts the partitions of another ring. Trees of new partitions are built from the index. */
  setPartitions(partitions: readonly Partition[]): void {
    this.#trees.setPartitions(partitions);
  }

  /** Returns the hash of a key's versions, or NO_HASH. Valid only while the index is ready. */
  hashOf(key: Uint8Array): MaybePromise<number> {
    return this.#index.get(positionOf(key), key);
  }

  /** Like `KeyHashIndex.visit`, after all changes until now. Throws EngineError. */
  async visit(
    partition: Partition,
    spans: readonly Span[],
    visit: (entry: VisitedEntry) => boolean,
  ): Promise<void> {
    for (let late = this.#index.settled(); late !== undefined; late = this.#index.settled()) {
      await late;
    }
    await this.#index.visit(partition, spans, visit);
  }

  /**
   * Copies the entries at some offsets, in their order, up to a limit. Keys at the same offset stay
   * together, so that a list may be longer than its limit. Throws EngineError.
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
      const key = entry.key.slice();
      entries.push({ offset, key, hash });
      bytes += key.length;
      return true;
    });
    return { entries, end };
  }

  /**
   * The replica calls this in the turn in which its engine stored or removed a record.
   * @param before The record until now; undefined for none.
   * @param after The record from now on; undefined for none.
   * @param written What the engine's `put` returned: it may still fail, and undo what it showed.
   */
  stored(
    key: Uint8Array,
    before: Uint8Array | undefined,
    after: Uint8Array | undefined,
    written: MaybePromise<void>,
  ): void {
    assert(this.#state !== "stopped", "I3: nothing changes after stop");
    const position = positionOf(key);
    // When a commit has failed and its writers do not know yet, `before` may be older than the
    // index.
    const isUnsure = this.#undurable.mayHave(position);
    if (written !== undefined) this.#undurable.add(position, key, written);
    if (!this.#keeps(key) || this.#doubtful.sees(key)) return;
    const now = this.#hashOf(key, after);
    const was = isUnsure ? undefined : this.#hashIfSound(key, before);
    if (was === undefined) this.#replace(position, key, now);
    else this.#apply(position, key, was, now);
  }

  /** Looks a key up again, since the index may no longer say what is stored. */
  doubt(key: Uint8Array): void {
    if (this.#parts.runtime.probes.isPlanted("entropy-doubt-ignored")) return;
    if (this.#keeps(key)) this.#doubtful.add(key);
  }

  /**
   * Must be the last call, after the data engine was closed. Returns the trees, which
   * `IndexFolder.release` saves once the engine of the index is closed too; or undefined when the
   * index cannot be trusted.
   * Throws EngineError.
   */
  async stop(): Promise<readonly HashTree[] | undefined> {
    const isRight = this.isReady && this.#undurable.count === 0;
    this.#state = "stopped";
    this.#trees.stop();
    this.#doubtful.stop();
    const trees = this.#trees.trees();
    if (!isRight || trees === undefined) return undefined;
    await this.#index.flush();
    return trees;
  }

  /** Returns whether the index contains an entry for such a key now. */
  #keeps(key: Uint8Array): boolean {
    if (this.#state === "complete") return true;
    return this.#state === "building" && this.#build!.covers(key);
  }

  #hashOf(key: Uint8Array, record: Uint8Array | undefined): number {
    return record === undefined ? NO_HASH : this.#kept(recordHashOf(key, record));
  }

  /** Returns undefined for a malformed record, which is being removed. */
  #hashIfSound(key: Uint8Array, record: Uint8Array | undefined): number | undefined {
    if (record === undefined) return NO_HASH;
    const hash = hashIfSound(key, record);
    return hash === undefined ? undefined : this.#kept(hash);
  }

  #kept(hash: number): number {
    const { probes } = this.#parts.runtime;
    return isDeletedHash(hash) && probes.isPlanted("entropy-omits-deletes") ? NO_HASH : hash;
  }

  /** Like `#apply`, but reads the old hash from the index. */
  #replace(position: number, key: Uint8Array, after: number): void {
    try {
      const before = this.#index.get(position, key);
      if (!(before instanceof Promise)) {
        this.#apply(position, key, before, after);
        return;
      }
      // The key is looked up again below, which waits for the engine.
      before.catch(() => {});
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
    }
    this.#doubtful.add(key);
  }

  #apply(position: number, key: Uint8Array, before: number, after: number): void {
    if (before === after) return;
    this.#index.put(position, key, after);
    this.#trees.change(position, before, after);
    if (isDeletedHash(after)) this.onDeleted?.(position, key, after);
  }

  /** Returns whether the data engine has as many keys as the trees: it may have been emptied. */
  async #isOf(saved: readonly HashTree[]): Promise<boolean> {
    const keys = saved.reduce((sum, tree) => sum + tree.keys, 0);
    const { data } = this.#parts;
    const known = data.stats().keys;
    if (known !== undefined) return known === keys;
    const cursor = data.scan({ keysOnly: true, limit: 1 });
    const chunk = await cursor.next();
    await cursor.close();
    return (chunk !== undefined) === keys > 0;
  }

  #beginBuild(): void {
    const { runtime, data } = this.#parts;
    const build = new IndexBuild({
      runtime,
      data,
      put: (position, key, hash) => this.#apply(position, key, NO_HASH, hash),
      doubt: (key) => this.#doubtful.add(key),
      isOver: () => this.#build !== build || this.#state !== "building",
    });
    this.#build = build;
  }

  async #buildAgain(): Promise<void> {
    const { runtime } = this.#parts;
    while (this.#state === "building" || this.#state === "broken") {
      try {
        if (this.#state === "broken") await pause(runtime, RETRY_MS);
        await this.#index.clear();
        if ((this.#state as State) === "stopped") return;
        this.#state = "building";
        this.#beginBuild();
        await this.#build!.run();
        if ((this.#state as State) !== "building") continue;
        this.#state = "complete";
        this.#build = undefined;
        this.#trees.open();
        return;
      } catch (error) {
        if (!(error instanceof EngineError)) throw error;
        this.#break();
      }
    }
  }

  #break(): void {
    const { runtime, watch } = this.#parts;
    if (this.#state === "stopped" || this.#state === "broken") return;
    runtime.probes.mark("a key index is broken");
    const wasComplete = this.#state === "complete";
    this.#state = "broken";
    this.#build = undefined;
    this.#doubtful.clear();
    this.#trees.close();
    if (wasComplete) watch(this.#buildAgain());
  }
}

/**
 * Returns the offsets at which two lists do not have the same hashes in the same order. Both are in
 * the order of offsets, and of keys at one offset.
 */
export function differingOffsets(a: readonly HashAtOffset[], b: readonly HashAtOffset[]): number[] {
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

/** The number of cells, a power of two. */
const CELLS = 4096;

/** The writes of one group commit. */
interface Commit {
  readonly positions: number[];
  readonly keys: Uint8Array[];
}

/**
 * Writes that the data engine shows already, and has not committed yet. When the commit fails, the
 * engine takes them back, and each key is reported once.
 *
 * Hot: writers of one commit share a promise (engines/engine.ts, R4), so that one handler serves
 * them all.
 */
class UndurableWrites {
  readonly #onFailed: (key: Uint8Array) => void;
  /** The number of such writes, by the low bits of their position. */
  readonly #cells = new Uint32Array(CELLS);
  #last: Commit | undefined;
  #lastPromise: Promise<void> | undefined;
  #count = 0;

  constructor(onFailed: (key: Uint8Array) => void) {
    this.#onFailed = onFailed;
  }

  get count(): number {
    return this.#count;
  }

  /** True for the position of every such write, and for few others. */
  mayHave(position: number): boolean {
    return this.#count > 0 && this.#cells[position & (CELLS - 1)]! > 0;
  }

  add(position: number, key: Uint8Array, written: Promise<void>): void {
    if (this.#lastPromise !== written || this.#last === undefined) this.#begin(written);
    const commit = this.#last!;
    commit.positions.push(position);
    commit.keys.push(key);
    const cell = position & (CELLS - 1);
    this.#cells[cell] = this.#cells[cell]! + 1;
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
      const cell = position & (CELLS - 1);
      this.#cells[cell] = this.#cells[cell]! - 1;
    }
    this.#count -= commit.keys.length;
  }
}
