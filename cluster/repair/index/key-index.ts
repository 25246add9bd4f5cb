// The key index lists every key of a node by its position on the ring, with the hash of its
// versions, in a separate engine. Data engines sort by key, which scatters a range of the ring over
// the entire store. In the index it is one contiguous range, which is cheap to compare, to send and
// to drop. `Partition` describes such ranges. `IndexBuild` fills the index from the data
// (build.ts), and `DirtyKeys` corrects single entries.
//
//   index key := position key     position: four bytes, big-endian
//   value     := hash             six bytes, big-endian (versioning/codec.ts)
//
// For example the key "k7" at position 0x0a0b0c0d with the hash 0x1122334455aa is
// `0a 0b 0c 0d 6b 37` = `11 22 33 44 55 aa`, in hexadecimal.
//
// If that index key is too long for the engine, it has a digest in place of the key (short-key.ts),
// and the key follows the hash in the value.
//
// Invariants:
//  I1. `get` and `visit` reflect the latest put, even if the engine writes it asynchronously.
//  I2. `onBroken` is called when a put fails. The index is invalid from then on.
//  I3. `visit` reads a consistent snapshot of the index, taken when it is called. If the engine
//      cannot provide one at once, visits run one at a time, and hold back the puts that follow.
//  I4. While a key is dirty, only `DirtyKeys` changes its entry; writers just report the write.
//  I5. The data is read only after every write that was reported earlier has become visible.
//
// Hot path: every client write puts an entry here. That allocates nothing if the engine completes
// the put synchronously.

import assert from "node:assert";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine, MaybePromise, ScanChunk } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { SoleTask } from "../../periodic.ts";
import { positionOf, RING_POSITIONS } from "../../ring/position.ts";
import type { Runtime } from "../../runtime.ts";
import { shortenKey } from "../../short-key.ts";
import { HASH_BYTES, NO_HASH, tryComputeRecordHash } from "../../versioning/codec.ts";
import {
  copyView,
  getUint32,
  getUint48,
  putUint32,
  putUint48,
  toMapKey,
} from "../../wire/bytes.ts";
import { pause, waitForTurn } from "../pacing.ts";

const POSITION_BYTES = 4;
/** For keys up to this length, the index key is built in a reused buffer. */
const SHORT_KEY_BYTES = 256;
const CLEAR_BATCH_KEYS = 256;
/** The number of entries that `visit` processes before it yields to the event loop. */
const SLICE_ENTRIES = 1536;
const RETRY_MS = 1000;

/** A put that the engine is still writing. */
interface PendingPut {
  readonly hash: number;
  readonly done: Promise<void>;
}

interface HoldingVisit {
  /** Each function passes one put on to the engine. */
  readonly heldPuts: (() => void)[];
  readonly ended: Promise<void>;
}

export class KeyHashIndex {
  readonly #engine: Engine;
  readonly #runtime: Pick<Runtime, "probes" | "timers" | "pacer">;
  readonly #onBroken: (error: unknown) => void;
  /** The puts that the engine is still writing, by their index key as a string. */
  readonly #pendingPuts = new Map<string, PendingPut>();
  /** Whether visits hold back puts, instead of using the engine's snapshots (I3). */
  readonly #holdsPuts: boolean;
  /** The newest visit that holds back puts, until it ends. */
  #lastVisit: HoldingVisit | undefined;
  readonly #indexKeyBytesMax: number;
  readonly #value = new Uint8Array(HASH_BYTES);
  /** The buffers in which index keys are built, one for each key length. */
  readonly #keyBuffers: (Uint8Array | undefined)[] = new Array(SHORT_KEY_BYTES + 1).fill(undefined);

  /**
   * @param engine Owned by this index. Durability `memory` is enough: entries that a crash loses
   *        are computed from the data again.
   * @param onBroken Receives the EngineError of a failed put. The index must then be cleared and
   *        rebuilt.
   */
  constructor(
    engine: Engine,
    runtime: Pick<Runtime, "probes" | "timers" | "pacer">,
    onBroken: (error: unknown) => void,
  ) {
    const { snapshot, scanIsolation, synchronous } = engine.supports;
    // A snapshot needs a moment without pending puts, which never comes under load if puts wait for
    // the disk or for another thread.
    const writesAtOnce = synchronous && engine.durability === "memory";
    this.#holdsPuts = !(snapshot && scanIsolation && writesAtOnce);
    this.#engine = engine;
    this.#indexKeyBytesMax = engine.supports.maxKeyBytes;
    this.#runtime = runtime;
    this.#onBroken = onBroken;
  }

  /** Sets the hash of a key; NO_HASH removes the key. */
  put(position: number, key: Uint8Array, hash: number): void {
    const indexKey = this.#buildIndexKey(position, key);
    try {
      const done =
        this.#lastVisit === undefined
          ? this.#write(indexKey, hash)
          : this.#holdPut(this.#lastVisit, copyView(indexKey), hash);
      if (done === undefined) {
        if (this.#pendingPuts.size > 0) this.#pendingPuts.delete(toMapKey(indexKey));
      } else this.#trackPut(toMapKey(indexKey), hash, done);
    } catch (error) {
      this.#reportFailure(error);
    }
  }

  #write(indexKey: Uint8Array, hash: number): MaybePromise<void> {
    const stored = this.#fitIndexKey(indexKey);
    if (hash === NO_HASH) return this.#engine.delete(stored);
    putUint48(this.#value, 0, hash);
    if (stored === indexKey) return this.#engine.put(stored, this.#value);
    const key = indexKey.subarray(POSITION_BYTES);
    return this.#engine.put(stored, Buffer.concat([this.#value, key]));
  }

  /** Returns the index key itself, unless it is too long for the engine. */
  #fitIndexKey(indexKey: Uint8Array): Uint8Array {
    if (indexKey.length <= this.#indexKeyBytesMax) return indexKey;
    const position = indexKey.subarray(0, POSITION_BYTES);
    return shortenKey(position, indexKey.subarray(POSITION_BYTES), this.#indexKeyBytesMax);
  }

  #holdPut({ heldPuts }: HoldingVisit, indexKey: Uint8Array, hash: number): Promise<void> {
    const write = async (): Promise<void> => this.#write(indexKey, hash);
    return new Promise((resolve) => heldPuts.push(() => resolve(write())));
  }

  /** Returns the hash of a key, or NO_HASH if the key is absent. Throws EngineError. */
  get(position: number, key: Uint8Array): MaybePromise<number> {
    const indexKey = this.#buildIndexKey(position, key);
    if (this.#pendingPuts.size > 0) {
      const pending = this.#pendingPuts.get(toMapKey(indexKey));
      if (pending !== undefined) return pending.hash;
    }
    const found = this.#engine.get(this.#fitIndexKey(indexKey));
    return found instanceof Promise ? found.then(decodeHash) : decodeHash(found);
  }

  /**
   * Returns undefined if `visit` may be called in the same event-loop tick. Otherwise returns a
   * promise to await before calling this method again.
   */
  settled(): Promise<unknown> | undefined {
    return this.#holdsPuts ? undefined : this.waitForPuts();
  }

  /** Returns undefined if the engine has taken all puts. Never rejects. */
  waitForPuts(): Promise<unknown> | undefined {
    if (this.#pendingPuts.size === 0) return undefined;
    return Promise.allSettled(Array.from(this.#pendingPuts.values(), ({ done }) => done));
  }

  /**
   * Calls `visit` for the entries in the given spans of a partition, until it returns false.
   * Entries are ordered by offset and then by index key, which gives the same order on all nodes
   * with the same key limit. An entry is valid only during the call. Requires that `settled` has
   * returned undefined. Throws EngineError.
   */
  visit(
    partition: Partition,
    spans: readonly Span[],
    visit: (entry: VisitedEntry) => boolean,
  ): Promise<void> {
    if (this.#holdsPuts) return this.#holdPutsDuring(() => this.#scan(partition, spans, visit));
    assert(this.#pendingPuts.size === 0, "I1: a scan requires that no put is pending");
    return this.#scan(partition, spans, visit);
  }

  /** Runs `scan` while the engine has all earlier puts, and none of the later ones (I3). */
  async #holdPutsDuring(scan: () => Promise<void>): Promise<void> {
    const earlier = Promise.all([this.#lastVisit?.ended, this.waitForPuts()]);
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const current: HoldingVisit = { heldPuts: [], ended };
    this.#lastVisit = current;
    try {
      await earlier;
      await scan();
    } finally {
      if (this.#lastVisit === current) this.#lastVisit = undefined;
      for (const write of current.heldPuts) write();
      resolve();
    }
  }

  async #scan(
    partition: Partition,
    spans: readonly Span[],
    visit: (entry: VisitedEntry) => boolean,
  ): Promise<void> {
    const ranges = spans.flatMap((span) => toPositionRanges(partition, span));
    // A single scan that begins now is isolated without an explicit snapshot (I3).
    const snapshot = ranges.length > 1 && !this.#holdsPuts ? this.#engine.snapshot() : undefined;
    const entry = new VisitedEntry(partition);
    let visited = 0;
    try {
      for (const { start, end } of ranges) {
        const cursor = this.#engine.scan({
          gte: encodeScanBound(start),
          ...(end === RING_POSITIONS ? {} : { lt: encodeScanBound(end) }),
          ...(snapshot === undefined ? {} : { snapshot }),
        });
        try {
          for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
            const dropsLastEntry =
              chunk.count > 1 && this.#runtime.probes.isPlanted("entropy-page-short");
            const count = dropsLastEntry ? chunk.count - 1 : chunk.count;
            for (let i = 0; i < count; i++) if (!visit(entry.at(chunk, i))) return;
            visited += count;
            if (visited < SLICE_ENTRIES) continue;
            visited = 0;
            await waitForTurn(this.#runtime);
          }
        } finally {
          await cursor.close();
        }
      }
    } finally {
      snapshot?.close();
    }
  }

  /** Removes all keys in batches, yielding to the event loop in between. Throws EngineError. */
  async clear(): Promise<void> {
    const batch = new WriteBatch();
    for (;;) {
      await this.waitForPuts();
      const cursor = this.#engine.scan({ keysOnly: true, limit: CLEAR_BATCH_KEYS });
      try {
        for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
          for (let i = 0; i < chunk.count; i++) batch.delete(chunk.key(i));
        }
      } finally {
        await cursor.close();
      }
      if (batch.count === 0) return;
      await this.#engine.batch(batch);
      batch.clear();
      await waitForTurn(this.#runtime);
    }
  }

  /** Makes all puts durable. Throws EngineError. */
  async flush(): Promise<void> {
    await this.waitForPuts();
    await this.#engine.flush();
  }

  /** Resolves when all earlier puts would survive a kill of the process. Throws EngineError. */
  async secure(): Promise<void> {
    await (this.#engine.durability === "memory" ? this.flush() : this.waitForPuts());
  }

  #trackPut(keyString: string, hash: number, done: Promise<void>): void {
    const pending = { hash, done };
    this.#pendingPuts.set(keyString, pending);
    const settle = (): void => {
      if (this.#pendingPuts.get(keyString) === pending) this.#pendingPuts.delete(keyString);
    };
    done.then(settle, (error: unknown) => {
      settle();
      this.#reportFailure(error);
    });
  }

  #reportFailure(error: unknown): void {
    if (!(error instanceof EngineError)) throw error;
    this.#onBroken(error);
  }

  /** Builds an index key, which is valid until the next key of the same length is built. */
  #buildIndexKey(position: number, key: Uint8Array): Uint8Array {
    const { length } = key;
    let indexKey = length <= SHORT_KEY_BYTES ? this.#keyBuffers[length] : undefined;
    if (indexKey === undefined) {
      indexKey = new Uint8Array(POSITION_BYTES + length);
      if (length <= SHORT_KEY_BYTES) this.#keyBuffers[length] = indexKey;
    }
    putUint32(indexKey, 0, position);
    indexKey.set(key, POSITION_BYTES);
    return indexKey;
  }
}

/** A view of the current entry. One object is reused for all entries of a visit. */
export class VisitedEntry {
  readonly #partition: Partition;
  #chunk!: ScanChunk;
  #i = 0;

  constructor(partition: Partition) {
    this.#partition = partition;
  }

  /** Moves the view to entry `i` of the chunk. */
  at(chunk: ScanChunk, i: number): this {
    this.#chunk = chunk;
    this.#i = i;
    return this;
  }

  get position(): number {
    return getUint32(this.#chunk.key(this.#i), 0);
  }

  /** The position relative to the first position of the partition. */
  get offset(): number {
    return this.#partition.offsetOf(this.position);
  }

  get hash(): number {
    const value = this.#chunk.value(this.#i);
    assert(value.length >= HASH_BYTES, "the value of an index entry must begin with a hash");
    return getUint48(value, 0);
  }

  /** The key, as a view. */
  get key(): Uint8Array {
    const value = this.#chunk.value(this.#i);
    if (value.length > HASH_BYTES) return value.subarray(HASH_BYTES);
    return this.#chunk.key(this.#i).subarray(POSITION_BYTES);
  }
}

/** Converts a span to ranges of positions: two ranges if it wraps around the end of the ring. */
function toPositionRanges({ first }: Partition, { start, end }: Span): Span[] {
  if (start >= end) return [];
  const from = first + start;
  const to = first + end;
  if (from >= RING_POSITIONS) return [{ start: from - RING_POSITIONS, end: to - RING_POSITIONS }];
  if (to <= RING_POSITIONS) return [{ start: from, end: to }];
  return [
    { start: from, end: RING_POSITIONS },
    { start: 0, end: to - RING_POSITIONS },
  ];
}

function encodeScanBound(position: number): Uint8Array {
  const bound = new Uint8Array(POSITION_BYTES);
  putUint32(bound, 0, position);
  return bound;
}

function decodeHash(value: Uint8Array | undefined): number {
  return value === undefined ? NO_HASH : getUint48(value, 0);
}

// A partition is a range of positions whose keys have the same replicas: a vnode, or a part of one.
//
// Its positions are addressed by offsets from 0 to `size` - 1, even if the range wraps around the
// end of the ring. Level k of its hash tree (hash-trees.ts) divides the offsets into 2^k tree nodes
// of equal size, apart from rounding. Node i covers nodes 2i and 2i + 1 of level k + 1.

/** Beyond this level, rounding could place an offset in the wrong node. */
export const LEVEL_MAX = 20;

/** Offsets from `start`, inclusive, to `end`, exclusive. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

export class Partition {
  /** The position before the first. */
  readonly after: number;
  /** The last position. */
  readonly to: number;
  /** The first position. */
  readonly first: number;
  /** The number of positions, 1 to 2^32. */
  readonly size: number;

  /** Covers the entire ring if `after` equals `to`. */
  constructor(after: number, to: number) {
    assert(
      after >>> 0 === after && to >>> 0 === to,
      "positions must be integers from 0 to 2^32 - 1",
    );
    this.after = after;
    this.to = to;
    this.first = (after + 1) >>> 0;
    this.size = (to - after) >>> 0 || RING_POSITIONS;
  }

  /** Returns the offset of a position, which is `size` or more if it is outside the partition. */
  offsetOf(position: number): number {
    return (position - this.first) >>> 0;
  }

  has(position: number): boolean {
    return this.offsetOf(position) < this.size;
  }

  isSame(other: Partition): boolean {
    return this.after === other.after && this.to === other.to;
  }

  /** Returns the tree node, 0 to 2^level - 1, that covers an offset at a level. */
  nodeOf(offset: number, level: number): number {
    return Math.floor((offset * 2 ** level) / this.size);
  }

  /** Returns the first offset of a tree node, which is also the end of the previous node. */
  startOf(node: number, level: number): number {
    return Math.ceil((node * this.size) / 2 ** level);
  }

  get all(): Span {
    return { start: 0, end: this.size };
  }

  /**
   * Returns the spans of the given tree nodes, which must be ascending. Adjacent spans are merged.
   */
  spansOf(nodes: readonly number[], level: number): Span[] {
    const spans: { start: number; end: number }[] = [];
    for (const node of nodes) {
      const start = this.startOf(node, level);
      const end = this.startOf(node + 1, level);
      const last = spans.at(-1);
      if (last !== undefined && last.end === start) last.end = end;
      else if (end > start) spans.push({ start, end });
    }
    return spans;
  }

  toString(): string {
    return `(${this.after}, ${this.to}]`;
  }
}

/**
 * Cuts the ring at the tokens of one or several rings, so that each partition belongs to one vnode
 * of every ring. The partitions cover all positions, each once, and are in the order of their ends.
 */
export function splitIntoPartitions(
  ...rings: readonly { readonly tokens: Uint32Array }[]
): Partition[] {
  const tokens = [...new Set(rings.flatMap((ring) => [...ring.tokens]))].sort((a, b) => a - b);
  assert(tokens.length > 0, "a ring must have at least one token");
  return tokens.map((to, i) => new Partition(tokens[i > 0 ? i - 1 : tokens.length - 1]!, to));
}

interface DirtyKeysDeps {
  readonly runtime: Runtime;
  readonly data: Engine;
  /** Returns undefined if reads of `data` already see all reported writes (I5). */
  readonly waitUntilVisible: () => Promise<unknown> | undefined;
  readonly index: KeyHashIndex;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
  /** Corrects an entry. */
  readonly apply: (position: number, key: Uint8Array, before: number, after: number) => void;
}

/**
 * Corrects the entries that may be wrong. Steps for such a dirty key:
 *  1. Read the record and the index entry.
 *  2. If the key was written in the meantime, start again.
 *  3. In the same tick, correct the index and mark the key clean.
 */
export class DirtyKeys {
  readonly #parts: DirtyKeysDeps;
  /** Maps each dirty key, as a string, to a number that grows with every write of the key. */
  readonly #keys = new Map<string, number>();
  #writes = 0;
  readonly #correcting: SoleTask;
  #isStopped = false;

  constructor(parts: DirtyKeysDeps) {
    this.#parts = parts;
    this.#correcting = new SoleTask(parts.watch);
  }

  get count(): number {
    return this.#keys.size;
  }

  has(key: Uint8Array): boolean {
    return this.#keys.size > 0 && this.#keys.has(toMapKey(key));
  }

  add(key: Uint8Array): void {
    this.#keys.set(toMapKey(key), ++this.#writes);
    if (!this.#isStopped) this.#correcting.runIfIdle(() => this.#correctAll());
  }

  /**
   * Records a write if the key is dirty, and returns whether it is. The correction then covers the
   * write (I4).
   */
  recordWriteIfDirty(key: Uint8Array): boolean {
    if (this.#keys.size === 0) return false;
    const keyString = toMapKey(key);
    if (!this.#keys.has(keyString)) return false;
    this.#keys.set(keyString, ++this.#writes);
    return true;
  }

  /** Drops all dirty keys, because the index will be rebuilt. */
  clear(): void {
    this.#keys.clear();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #correctAll(): Promise<void> {
    for (;;) {
      const keyString = this.#keys.keys().next().value;
      if (keyString === undefined || this.#isStopped) return;
      try {
        await this.#correctEntry(keyString);
      } catch (error) {
        if (!(error instanceof EngineError)) throw error;
        // Counts the failed reads of dirty keys.
        this.#parts.runtime.probes.mark("a key in doubt could not be read");
        await pause(this.#parts.runtime, RETRY_MS);
      }
    }
  }

  async #correctEntry(keyString: string): Promise<void> {
    const { data, index, apply } = this.#parts;
    const key = Buffer.from(keyString, "latin1");
    const position = positionOf(key);
    const writes = this.#keys.get(keyString);
    const writing = this.#parts.waitUntilVisible();
    if (writing !== undefined) await writing;
    const record = await data.get(key);
    const before = await index.get(position, key);
    if (this.#keys.get(keyString) !== writes) return;
    this.#keys.delete(keyString);
    // The entry of a malformed record stays as it is, since the scrub will find the record.
    const after = record === undefined ? NO_HASH : (tryComputeRecordHash(key, record) ?? before);
    apply(position, key, before, after);
  }
}
