// A scan merges memtables and tables as of a snapshot.
//
// Usually no source holds several versions of a key, or a version newer than the snapshot. In that
// case single-sources.ts performs the merge. The rest of this comment describes the general case.
//
// In a forward scan, the newest version of a key that is visible to the snapshot comes first and is
// used; older versions are skipped. In a reverse scan, the oldest version comes first and is
// replaced by each newer visible version.
//
// Invariants:
//  I1. The scan reads the memtables and the tree version that were current when it started. They
//      stay pinned until `close`.
//  I2. A chunk never ends between two versions of a key.
//  I3. No chunk is returned after an error, because entries read before the error would be missing.

import assert from "node:assert";
import type { Cursor, ScanChunk, ScanOptions } from "../../engine.ts";
import { toScanBounds } from "../../scan.ts";
import { countChunkGarbage } from "../../storage/garbage.ts";
import { compareRanges } from "../../storage/keys.ts";
import { DELETES_SKIPPED_MAX } from "../compaction/compaction-plan.ts";
import type { Memtable } from "../memtable.ts";
import type { LsmSnapshot } from "../snapshots.ts";
import { EntryKind } from "../table/block.ts";
import type { RunPool } from "../table/entry-run.ts";
import {
  type Bound,
  EntrySource,
  type FeederOptions,
  MemtableFeeder,
  MergedSources,
  TableFeeder,
} from "../table/entry-source.ts";
import { ValueReader } from "../table/value-reader.ts";
import type { Tree } from "../tree.ts";
import type { TreeVersion } from "../version.ts";
import type { EmptyRanges } from "./empty-ranges.ts";
import { ScanRecords } from "./scan-records.ts";
import { SingleVersionMerger } from "./single-sources.ts";

/** Counts the key and value bytes that scans return, and their reads from files. */
export interface ScanCounters {
  userBytesRead: number;
  scanBytesRead: number;
  scanFileReads: number;
}

interface ScanDeps {
  /** A snapshot owned by the scan, and closed when the scan ends. */
  readonly pin: LsmSnapshot;
  readonly counters: ScanCounters;
  readonly assertOpen: () => void;
  /** Called when reads have skipped enough tombstones to warrant a compaction. */
  readonly onTooManyTombstones: () => void;
}

export function scanTree(tree: Tree, options: ScanOptions, deps: ScanDeps): Cursor {
  const { pin, counters, assertOpen, onTooManyTombstones } = deps;
  const { sequence } = pin;
  const { runs } = tree;
  const version = tree.version.hold();
  tree.openScans++;
  const memtables = [tree.active, ...tree.sealed.toReversed()];
  const onRead = (bytes: number): void => {
    counters.scanBytesRead += bytes;
    counters.scanFileReads++;
  };
  return new LsmCursor(
    {
      sequence,
      isSingleVersion: sequence >= version.singleVersionSequence,
      openSources: (reverse, start) => [
        ...createMemtableSources(memtables, sequence, reverse, start, runs),
        ...createTableSources(version, { reverse, start, onRead }, runs, options.limit),
      ],
      generation: () => memtables.reduce((sum, { rollbacks }) => sum + rollbacks, 0),
      getEmptyRanges: () => (sequence === tree.sequence ? tree.active.emptyRanges : undefined),
      runs,
      openValues: (reverse) => new ValueReader(tree.files.values.getFile, reverse, onRead),
      assertOpen,
      oldestSnapshot: () => pin.owner.oldest,
      onTooManyTombstones,
      onRead: (bytes) => {
        counters.userBytesRead += bytes;
      },
      release: () => {
        pin.close();
        version.release();
        tree.openScans--;
      },
    },
    options,
  );
}

const READ_AHEAD_BYTES_MAX = 256 * 1024;
const SHORT_SCAN_RECORDS_MAX = 256;

function createMemtableSources(
  memtables: readonly Memtable[],
  sequence: number,
  reverse: boolean,
  start: Bound | undefined,
  runs: RunPool,
): EntrySource[] {
  return memtables
    .filter((memtable) => !memtable.isEmpty)
    .map((memtable) => {
      const feeder = new MemtableFeeder(memtable, sequence, reverse, start);
      return new EntrySource(feeder, reverse, start, runs.take());
    });
}

/**
 * Creates the sources for all tables: one per table of level 0, then one per deeper level.
 *
 * @param limit the most records that the scan returns, or -1
 */
export function createTableSources(
  { sortedRuns, entryCount }: TreeVersion,
  { reverse, start, onRead, ignoresCache = false }: Omit<FeederOptions, "aheadBytesMax">,
  runs: RunPool,
  limit = -1,
): EntrySource[] {
  const aheadBytesMax = READ_AHEAD_BYTES_MAX;
  const isShort = limit >= 0 && limit <= SHORT_SCAN_RECORDS_MAX;
  return sortedRuns.map(({ tables, sizeBytes }) => {
    // With keys that are spread evenly, each sorted run supplies its share of the records.
    const expectedBytes = isShort ? Math.ceil((limit * sizeBytes) / entryCount) : undefined;
    const options = { reverse, start, onRead, aheadBytesMax, ignoresCache, expectedBytes };
    return new EntrySource(new TableFeeder(tables, options), reverse, start, runs.take());
  });
}

const CHUNK_BYTES = 64 * 1024;
const CHUNK_RECORDS = 512;
const EMPTY = new Uint8Array(0);

interface CursorDeps {
  /** The cursor sees writes up to this sequence number, inclusive. */
  readonly sequence: number;
  /** Whether each source has at most one version per key, and none newer than `sequence`. */
  readonly isSingleVersion: boolean;
  /** Returns a number that changes when the open sources become invalid. */
  readonly generation: () => number;
  readonly openSources: (reverse: boolean, start: Bound | undefined) => EntrySource[];
  /** Returns undefined unless the cursor reads the current state, which the ranges describe. */
  readonly getEmptyRanges: () => EmptyRanges | undefined;
  /** The pool of buffers for decoded entries (`EntryRun`). Finished sources return theirs to it. */
  readonly runs: RunPool;
  /** Returns a reader of large values, which are stored in separate value files. */
  readonly openValues: (reverse: boolean) => ValueReader;
  readonly assertOpen: () => void;
  readonly oldestSnapshot: () => number;
  readonly onTooManyTombstones: () => void;
  /** Called with the bytes of returned keys and values. */
  readonly onRead: (bytes: number) => void;
  /** Releases everything that is pinned. */
  readonly release: () => void;
}

class LsmCursor implements Cursor {
  readonly #deps: CursorDeps;
  readonly #reverse: boolean;
  readonly #keysOnly: boolean;
  #start: Bound | undefined;
  readonly #stop: Bound | undefined;
  readonly #chunk = new ScanRecords();
  #remaining: number;
  #merged: MergedSources | SingleVersionMerger | undefined;
  #sources: readonly EntrySource[] = [];
  #values: ValueReader | undefined;
  #generation = 0;
  #failure: unknown;
  /** No snapshot needs the tombstones up to this sequence number. */
  #oldestSnapshot = 0;
  #hasTooManyTombstones = false;
  /** The tombstones before the first record of a chunk. */
  #leadingDeletes = 0;
  #done = false;

  constructor(deps: CursorDeps, options: ScanOptions) {
    this.#deps = deps;
    const range = toScanBounds(options);
    this.#reverse = range.reverse;
    this.#keysOnly = range.keysOnly;
    const lower = toBound(range.lower, range.lowerInclusive);
    const upper = toBound(range.upper, range.upperInclusive);
    this.#start = this.#reverse ? upper : lower;
    this.#stop = this.#reverse ? lower : upper;
    this.#remaining = range.limit < 0 ? Number.POSITIVE_INFINITY : range.limit;
  }

  next(): ScanChunk | undefined {
    const chunk = this.#done ? undefined : this.#readChunk();
    if (chunk !== undefined) countChunkGarbage(chunk.count);
    else if (this.#done) this.#chunk.release();
    return chunk;
  }

  #readChunk(): ScanChunk | undefined {
    this.#deps.assertOpen();
    // I3: an error ends the scan.
    if (this.#failure !== undefined) throw this.#failure;
    this.#chunk.clear();
    try {
      if (this.#remaining > 0) {
        if (this.#merged === undefined && !this.#reverse) this.#fillFirst();
        else this.#fill();
        // This comes last, since its flush may fail and roll back the deletes that the scan saw.
        if (this.#hasTooManyTombstones) this.#deps.onTooManyTombstones();
      }
    } catch (error) {
      this.#failure = error;
      throw error;
    }
    if (this.#remaining === 0) this.close();
    return this.#chunk.count > 0 ? this.#chunk : undefined;
  }

  close(): void {
    if (this.#done) return;
    this.#done = true;
    this.#recycle();
    this.#deps.release();
  }

  /** Jumps over the deletes at the start that earlier scans have found, and notes further ones. */
  #fillFirst(): void {
    const ranges = this.#deps.getEmptyRanges();
    const from = toFirstKey(this.#start);
    const end = ranges?.findEnd(from);
    if (end !== undefined) this.#start = { key: end, inclusive: true };
    this.#fill();
    if (this.#leadingDeletes === 0 || this.#chunk.count === 0) return;
    ranges?.add(from, this.#chunk.key(0), this.#leadingDeletes);
  }

  #fill(): void {
    const generation = this.#deps.generation();
    this.#oldestSnapshot = this.#deps.oldestSnapshot();
    this.#hasTooManyTombstones = false;
    if (this.#merged === undefined || generation !== this.#generation) {
      this.#generation = generation;
      this.#recycle();
      // A chunk ends after all versions of its last key.
      const key = this.#chunk.lastKey;
      const start = key === undefined ? this.#start : { key, inclusive: false };
      this.#sources = this.#deps.openSources(this.#reverse, start);
      this.#merged = this.#deps.isSingleVersion
        ? new SingleVersionMerger(this.#sources, this.#reverse, this.#countDelete)
        : new MergedSources(this.#sources, this.#reverse);
    }
    if (this.#merged instanceof SingleVersionMerger) this.#fillSingle(this.#merged);
    else if (this.#reverse) this.#fillBackward(this.#merged);
    else this.#fillForward(this.#merged);
    if (this.#remaining > 0) this.#chunk.finish();
    this.#deps.onRead(this.#chunk.byteLength);
  }

  /** Returns the sources' buffers to the pool; the chunk has its own copies. */
  #recycle(): void {
    for (const { run } of this.#sources) this.#deps.runs.release(run);
    this.#sources = [];
    this.#merged = undefined;
  }

  #fillSingle(merged: SingleVersionMerger): void {
    const chunk = this.#chunk;
    const countMax = Math.min(this.#remaining, CHUNK_RECORDS);
    const isUnboundedWithValues = this.#stop === undefined && !this.#keysOnly;
    if (chunk.lastKey !== undefined) merged.recomputeHeads();
    while (chunk.count < countMax && chunk.byteLength < CHUNK_BYTES) {
      const { top } = merged;
      if (top === undefined || this.#isPastEnd(top)) {
        this.#remaining = 0;
        return;
      }
      if (top.kind === EntryKind.value) {
        if (!chunk.holds(top.run)) {
          const expectedCount = Math.min(top.run.count, (countMax - chunk.count) / merged.count);
          chunk.hold(top.run, expectedCount, this.#keysOnly);
        }
        chunk.pushEntry(top.run, top.at, this.#keysOnly);
      } else if (top.isDelete) this.#countDelete(top);
      else {
        chunk.setCurrentKey(top.run.keys, top.keyStart, top.keyLength);
        this.#push(top);
      }
      // Do not advance past the last requested record, which could read another block.
      if (chunk.count < this.#remaining) merged.advance();
      if (isUnboundedWithValues && chunk.endsWithEntry) merged.moveInto(chunk, countMax - 1);
    }
    this.#remaining -= chunk.count;
  }

  #fillForward(merged: MergedSources): void {
    const { sequence } = this.#deps;
    const chunk = this.#chunk;
    while (this.#remaining > 0 && chunk.count < CHUNK_RECORDS && chunk.byteLength < CHUNK_BYTES) {
      const top = merged.top;
      if (top === undefined) {
        this.#remaining = 0;
        return;
      }
      if (
        top.sequence <= sequence &&
        !chunk.isCurrentKey(top.run.keys, top.keyStart, top.keyLength)
      ) {
        if (this.#isPastEnd(top)) {
          this.#remaining = 0;
          return;
        }
        chunk.setCurrentKey(top.run.keys, top.keyStart, top.keyLength);
        if (!top.isDelete) {
          this.#push(top);
          this.#remaining--;
        }
      }
      this.#countDelete(top);
      merged.advance();
    }
  }

  #fillBackward(merged: MergedSources): void {
    const { sequence } = this.#deps;
    const chunk = this.#chunk;
    let isPushed = false;
    for (;;) {
      const top = merged.top;
      if (top === undefined || !chunk.isCurrentKey(top.run.keys, top.keyStart, top.keyLength)) {
        if (isPushed) this.#remaining--;
        isPushed = false;
        if (top === undefined || this.#isPastEnd(top)) this.#remaining = 0;
        const isFull = chunk.count >= CHUNK_RECORDS || chunk.byteLength >= CHUNK_BYTES;
        if (top === undefined || this.#remaining === 0 || isFull) return;
        chunk.setCurrentKey(top.run.keys, top.keyStart, top.keyLength);
      }
      if (top.sequence <= sequence) {
        if (isPushed) chunk.pop();
        isPushed = !top.isDelete;
        if (isPushed) this.#push(top);
      }
      this.#countDelete(top);
      merged.advance();
      assert(
        !isPushed || chunk.count > 0,
        "I2: the record that a reverse scan added last must be in the current chunk",
      );
    }
  }

  /** Counts a skipped tombstone, unless a snapshot needs it and compaction cannot drop it. */
  readonly #countDelete = (top: EntrySource): void => {
    if (!top.isDelete) return;
    if (this.#chunk.count === 0) this.#leadingDeletes++;
    if (top.sequence > this.#oldestSnapshot) return;
    if (top.countSkipped() >= DELETES_SKIPPED_MAX) this.#hasTooManyTombstones = true;
  };

  #push(top: EntrySource): void {
    const { run, at, keyLength } = top;
    const chunk = this.#chunk;
    if (this.#keysOnly) chunk.pushValue(EMPTY, 0, 0);
    else if (top.kind === EntryKind.pointer) {
      this.#values ??= this.#deps.openValues(this.#reverse);
      const values = this.#values;
      values.read(run.values, run.valueStarts[at]!, keyLength);
      chunk.pushValue(values.bytes, values.start, values.length);
    } else chunk.push(run, at);
  }

  #isPastEnd({ run, keyStart, keyLength }: EntrySource): boolean {
    if (this.#stop === undefined) return false;
    const { key, inclusive } = this.#stop;
    const order = compareRanges(run.keys, keyStart, keyLength, key, 0, key.length);
    if (order === 0) return !inclusive;
    return this.#reverse ? order < 0 : order > 0;
  }
}

/** Returns the smallest key that a lower bound admits. */
function toFirstKey(bound: Bound | undefined): Uint8Array {
  if (bound === undefined || bound.inclusive) return bound?.key ?? EMPTY;
  const successor = new Uint8Array(bound.key.length + 1);
  successor.set(bound.key);
  return successor;
}

function toBound(key: Uint8Array | undefined, inclusive: boolean): Bound | undefined {
  return key === undefined ? undefined : { key, inclusive };
}
