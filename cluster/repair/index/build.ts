// Builds an empty key index from the records of the data engine. Writes continue in the meantime.
//
// A build proceeds slice by slice in key order:
//  1. Scan the data after the frontier, the last key of the previous slice. Record each key beyond
//     the frontier that is written during the scan.
//  2. In one event-loop tick, put the entries of the slice, and advance the frontier to its last
//     key. Recorded keys up to the frontier become dirty, since the scan may have read them before
//     the write.
//  3. Wait until the index engine has taken these entries, since it queues stalled writes without
//     a limit. Then wait for the next turn of background work (pacer.ts).
//
// Invariants:
//  I1. Keys up to the frontier are in the index, and every write updates their entry. Keys beyond
//      it are not in the index, and a write does not add them.
//  I2. The data is read only after every write that was reported earlier has become visible.

import type { Engine } from "../../../engines/engine.ts";
import { positionOf } from "../../ring/position.ts";
import type { Runtime } from "../../runtime.ts";
import { NO_HASH, tryComputeRecordHash } from "../../versioning/codec.ts";
import { copyView, toMapKey } from "../../wire/bytes.ts";
import { STEP_BYTES, STEP_KEYS, waitForTurn } from "../pacing.ts";

/** A scan is cheaper than a lookup of each key. */
const SLICE_KEYS = 2 * STEP_KEYS;

interface IndexBuildParts {
  readonly runtime: Runtime;
  readonly data: Engine;
  /** Returns undefined if reads of `data` already see all reported writes (I2). */
  readonly waitUntilVisible: () => Promise<unknown> | undefined;
  /** Puts an entry for a key that has none. */
  readonly put: (position: number, key: Uint8Array, hash: number) => void;
  /** Returns undefined if the index engine has taken all entries. */
  readonly waitForPuts: () => Promise<unknown> | undefined;
  readonly markDirty: (key: Uint8Array) => void;
  /** Whether to stop, because the index is broken or the node is stopping. */
  readonly isCancelled: () => boolean;
}

interface Slice {
  readonly keys: Uint8Array[];
  /** NO_HASH for a malformed record, which the scrub will find. */
  readonly hashes: number[];
  isLast: boolean;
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
    this.#touched.set(toMapKey(key), copyView(key));
    return false;
  }

  /** Resolves when all keys are in the index, or the build is cancelled. Throws EngineError. */
  async run(): Promise<void> {
    const { runtime, put, markDirty, isCancelled } = this.#parts;
    while (!this.#isDone && !isCancelled()) {
      this.#touched.clear();
      const writing = this.#parts.waitUntilVisible();
      if (writing !== undefined) await writing;
      const { keys, hashes, isLast } = await this.#read();
      if (isCancelled()) return;
      keys.forEach((key, i) => {
        if (hashes[i] !== NO_HASH) put(positionOf(key), key, hashes[i]!);
      });
      this.#frontier = keys.at(-1);
      this.#isDone = isLast;
      // The planted bug ignores the keys that were written during the scan.
      if (!runtime.probes.isPlanted("entropy-build-forgets")) {
        for (const key of [...this.#touched.values()]) if (this.covers(key)) markDirty(key);
      }
      const putting = this.#parts.waitForPuts();
      if (putting !== undefined) await putting;
      await waitForTurn(runtime);
    }
  }

  async #read(): Promise<Slice> {
    const slice: Slice = { keys: [], hashes: [], isLast: false };
    let bytes = 0;
    const after = this.#frontier === undefined ? {} : { gt: this.#frontier };
    const cursor = this.#parts.data.scan({ ...after, limit: SLICE_KEYS });
    try {
      for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
        for (let i = 0; i < chunk.count; i++) {
          const key = copyView(chunk.key(i));
          slice.keys.push(key);
          const record = chunk.value(i);
          slice.hashes.push(tryComputeRecordHash(key, record) ?? NO_HASH);
          bytes += record.length;
        }
        if (bytes >= 2 * STEP_BYTES) return slice;
      }
      slice.isLast = slice.keys.length < SLICE_KEYS;
      return slice;
    } finally {
      await cursor.close();
    }
  }
}
