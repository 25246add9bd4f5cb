// The key index is derived from the records of the data engine, either for all keys of an empty
// index (`IndexBuild`), or for single dirty keys, whose entries may be wrong (`DirtyKeys`). Writes
// continue in the meantime.
//
// A build proceeds slice by slice in key order:
//  1. Scan the data after the frontier, the last key of the previous slice. Record each key beyond
//     the frontier that is written during the scan.
//  2. In one event-loop tick, put the entries of the slice, and advance the frontier to its last
//     key. Recorded keys up to the frontier become dirty, since the scan may have read them before
//     the write.
//  3. Yield to the event loop.
//
// Steps for a dirty key:
//  1. Read the record and the index entry.
//  2. If the key was written in the meantime, start again.
//  3. In the same tick, correct the index and mark the key clean.
//
// Invariants:
//  I1. Keys up to the frontier are in the index, and every write updates their entry. Keys beyond
//      it are not in the index, and a write does not add them.
//  I2. While a key is dirty, only `DirtyKeys` changes its entry; writers just report the write.
//  I3. The data is read only after every write that was reported earlier has become visible.

import type { Engine } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { positionOf } from "../ring/ring.ts";
import type { Runtime } from "../runtime.ts";
import { NO_HASH, tryComputeRecordHash } from "../versioning/codec.ts";
import { copyView } from "../wire/bytes.ts";
import { type KeyHashIndex, toLatin1 } from "./key-index.ts";
import { pause } from "./pacing.ts";

const SLICE_KEYS = 1024;
const RETRY_MS = 1000;

interface IndexBuildParts {
  readonly runtime: Runtime;
  readonly data: Engine;
  /** Returns undefined if reads of `data` already see all reported writes (I3). */
  readonly waitUntilVisible: () => Promise<unknown> | undefined;
  /** Puts an entry for a key that has none. */
  readonly put: (position: number, key: Uint8Array, hash: number) => void;
  readonly markDirty: (key: Uint8Array) => void;
  /** Whether to stop, because the index is broken or the node is stopping. */
  readonly isCancelled: () => boolean;
}

interface Slice {
  readonly keys: Uint8Array[];
  /** NO_HASH for a malformed record, which the scrub will find. */
  readonly hashes: number[];
}

export class IndexBuild {
  readonly #parts: IndexBuildParts;
  #frontier: Uint8Array | undefined;
  /** The keys written while a slice is being read, by their string form. */
  readonly #touched = new Map<string, Uint8Array>();
  #isDone = false;

  constructor(parts: IndexBuildParts) {
    this.#parts = parts;
  }

  /** Whether a write of the key must update the index (I1). If not, the key is recorded. */
  covers(key: Uint8Array): boolean {
    if (this.#isDone) return true;
    if (this.#frontier !== undefined && Buffer.compare(key, this.#frontier) <= 0) return true;
    this.#touched.set(toLatin1(key), copyView(key));
    return false;
  }

  /** Resolves when all keys are in the index, or the build is cancelled. Throws EngineError. */
  async run(): Promise<void> {
    const { runtime, put, markDirty, isCancelled } = this.#parts;
    while (!this.#isDone && !isCancelled()) {
      this.#touched.clear();
      const writing = this.#parts.waitUntilVisible();
      if (writing !== undefined) await writing;
      const { keys, hashes } = await this.#read();
      if (isCancelled()) return;
      keys.forEach((key, i) => {
        if (hashes[i] !== NO_HASH) put(positionOf(key), key, hashes[i]!);
      });
      this.#frontier = keys.at(-1);
      this.#isDone = keys.length < SLICE_KEYS;
      // The planted bug ignores the keys that were written during the scan.
      if (!runtime.probes.isPlanted("entropy-build-forgets")) {
        for (const key of [...this.#touched.values()]) if (this.covers(key)) markDirty(key);
      }
      await pause(runtime);
    }
  }

  async #read(): Promise<Slice> {
    const slice: Slice = { keys: [], hashes: [] };
    const after = this.#frontier === undefined ? {} : { gt: this.#frontier };
    const cursor = this.#parts.data.scan({ ...after, limit: SLICE_KEYS });
    try {
      for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
        for (let i = 0; i < chunk.count; i++) {
          const key = copyView(chunk.key(i));
          slice.keys.push(key);
          slice.hashes.push(tryComputeRecordHash(key, chunk.value(i)) ?? NO_HASH);
        }
      }
      return slice;
    } finally {
      await cursor.close();
    }
  }
}

interface DirtyKeysDeps {
  readonly runtime: Runtime;
  readonly data: Engine;
  /** Returns undefined if reads of `data` already see all reported writes (I3). */
  readonly waitUntilVisible: () => Promise<unknown> | undefined;
  readonly index: KeyHashIndex;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
  /** Corrects an entry. */
  readonly apply: (position: number, key: Uint8Array, before: number, after: number) => void;
}

export class DirtyKeys {
  readonly #parts: DirtyKeysDeps;
  /** Maps each dirty key, as a string, to a number that grows with every write of the key. */
  readonly #keys = new Map<string, number>();
  #writes = 0;
  #isWorking = false;
  #isStopped = false;

  constructor(parts: DirtyKeysDeps) {
    this.#parts = parts;
  }

  get count(): number {
    return this.#keys.size;
  }

  add(key: Uint8Array): void {
    this.#keys.set(toLatin1(key), ++this.#writes);
    if (this.#isWorking || this.#isStopped) return;
    this.#isWorking = true;
    this.#parts.watch(
      this.#correctAll().finally(() => {
        this.#isWorking = false;
      }),
    );
  }

  /**
   * Records a write if the key is dirty, and returns whether it is. The correction then covers the
   * write (I2).
   */
  recordWriteIfDirty(key: Uint8Array): boolean {
    if (this.#keys.size === 0) return false;
    const keyString = toLatin1(key);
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
