// Implements `compact()`: rewrites the store in key order. This reclaims all dead space, and lets
// scans read the files sequentially.
//
// Steps:
//  1. The victims (input segments) are all segments that are sealed at the time of the call.
//  2. Keys are visited in order; their records in victims are read, verified and copied.
//  3. A full output is synced and added to the manifest, in addition to the victims, and the index
//     entries of its keys are moved to it. A crash here leaves duplicate records with the same
//     sequence number, which is harmless.
//  4. At the end nothing points into a victim, and the manifest drops all of them at once. Their
//     tombstones can be dropped too, because the records that they delete were also in victims.
//
// Other work runs between increments of 256 KiB. Until step 4 the disk holds both copies. In an
// index entry, the words `a`, `b` and `c` are the segment's slot, the record's offset and the
// value's length. `table.listed` holds the segments that are in the manifest.
//
// Invariants:
//  I1. During an increment no write can be rolled back, so skipped records stay dead.

import assert from "node:assert";
import { ioError } from "../errors.ts";
import { FlatChunk } from "../scan.ts";
import { yieldThroughFile } from "../storage/filesystem.ts";
import type { OrderedIndex } from "../storage/index/ordered-index.ts";
import { RECORD_HEADER_BYTES, recordBytes } from "../storage/record.ts";
import { type MergeContext, MergeOutput, MergeSync } from "./merge-output.ts";
import type { RunReader } from "./run-reader.ts";
import type { Segment } from "./segments.ts";

const STEP_BYTES = 256 * 1024;
const STEP_KEYS = 1024;
const STEP_MOVES = 4096;
/** A selected record takes four 32-bit words: key id, segment slot, offset and value length. */
const PICK_WORDS = 4;

export interface HashLogCompactionDeps {
  readonly store: MergeContext;
  readonly order: OrderedIndex;
  /** Reads runs of adjacent records with one system call each. */
  readonly reader: RunReader;
  readonly segmentSizeBytes: number;
  /** Called after each increment, with the bytes of writes that it admits. */
  readonly onProgress: (bytes: number) => void;
  /** Throws when the engine is closed. */
  readonly assertOpen: () => void;
}

/**
 * Does nothing if the store has no dead records and is already in key order. If it throws
 * EngineError, no record is lost, and the records that were already moved stay at their new
 * location.
 */
export async function compactInOrder(deps: HashLogCompactionDeps): Promise<void> {
  const { store, order, reader } = deps;
  if (isInOrder(store, order)) return;
  const eventId = store.nextEventId();
  const { onEvent } = store.options;
  onEvent({ kind: "merge", phase: "begin", id: eventId, detail: "all segments, in key order" });
  let bytes = 0;
  try {
    bytes = await rewrite(deps);
  } finally {
    store.count(reader.bytesRead, 0);
    onEvent({ kind: "merge", phase: "end", id: eventId, bytes: bytes + reader.bytesRead });
  }
}

/** Returns the number of bytes written. */
async function rewrite(deps: HashLogCompactionDeps): Promise<number> {
  const { store } = deps;
  const { table, active } = store;
  const victims = table.listed.filter((segment) => segment !== active());
  const copier = new KeyOrderCopier(deps, victims);
  let output: MergeOutput | undefined;
  let bytes = 0;
  try {
    while (copier.pick()) {
      output = copier.copy(output);
      if (output !== undefined && output.endOffset >= deps.segmentSizeBytes) {
        await finishOutput(deps, output, victims);
        bytes += output.bytesWritten;
        output = undefined;
      }
      await yieldThroughFile(store.active().file);
      deps.onProgress(copier.pickedBytes);
      deps.assertOpen();
    }
    if (output !== undefined) {
      await finishOutput(deps, output, victims);
      bytes += output.bytesWritten;
    }
    output = undefined;
    resolvePendingWrites(store);
    dropVictims(store, victims);
  } catch (error) {
    const failure = ioError(error, "cannot compact");
    const isManifestUnknown = failure.code === "ENGINE_READ_ONLY";
    if (output !== undefined && !output.isListed && !isManifestUnknown) output.discard();
    throw failure;
  }
  // The log writer must stop tracking the victims' files before they can be closed.
  for (const { file } of victims) await store.writer.forget(file);
  store.retire(victims);
  return bytes;
}

/** Whether there are no dead bytes, and records are in key order. */
function isInOrder(store: MergeContext, order: OrderedIndex): boolean {
  const { table, versions } = store;
  const { entries } = versions.index;
  for (const segment of table.listed) {
    if (segment.deadPutBytes > 0 || segment.tombstoneBytes > 0) return false;
  }
  const position = order.first();
  const seen = new Set<number>();
  let slot = 0;
  let offset = 0;
  for (let id = order.forward(position); id !== 0; id = order.forward(position)) {
    const next = entries.a(id);
    if (next === 0) continue;
    if (next !== slot) {
      if (seen.has(next)) return false;
      seen.add(next);
    } else if (entries.b(id) < offset) return false;
    slot = next;
    offset = entries.b(id);
  }
  return true;
}

/** Implements step 2: visits the keys in order, even if other keys are inserted meanwhile. */
class KeyOrderCopier {
  readonly #deps: HashLogCompactionDeps;
  readonly #victimSlots = new Set<number>();
  readonly #picks = new Uint32Array(STEP_KEYS * PICK_WORDS);
  readonly #records = new FlatChunk();
  #count = 0;
  #position;
  #changesSeen: number;
  #lastId = 0;
  /** The size of the records that the last `pick` selected. */
  pickedBytes = 0;

  constructor(deps: HashLogCompactionDeps, victims: readonly Segment[]) {
    this.#deps = deps;
    for (const { slot } of victims) this.#victimSlots.add(slot);
    this.#position = deps.order.first();
    this.#changesSeen = deps.order.changes;
  }

  /** Selects the next records that are stored in victims. Returns false after the last key. */
  pick(): boolean {
    const { store, order } = this.#deps;
    resolvePendingWrites(store);
    const { entries } = store.versions.index;
    if (order.changes !== this.#changesSeen) {
      this.#changesSeen = order.changes;
      this.#position = order.first();
      if (this.#lastId !== 0) this.#position = order.seek(entries.keyView(this.#lastId), true);
    }
    this.#count = 0;
    this.pickedBytes = 0;
    for (let seen = 0; seen < STEP_KEYS && this.pickedBytes < STEP_BYTES; seen++) {
      const id = order.forward(this.#position);
      if (id === 0) return this.#count > 0;
      this.#lastId = id;
      if (!this.#victimSlots.has(entries.a(id))) continue;
      const at = this.#count++ * PICK_WORDS;
      this.#picks[at] = id;
      this.#picks[at + 1] = entries.a(id);
      this.#picks[at + 2] = entries.b(id);
      this.#picks[at + 3] = entries.c(id);
      this.pickedBytes += recordBytes(entries.keyLength(id), entries.c(id));
    }
    return true;
  }

  /** Copies the selected records, if any, to the given output or to a new one. */
  copy(given: MergeOutput | undefined): MergeOutput | undefined {
    const { store, reader } = this.#deps;
    if (this.#count === 0) return given;
    const output = given ?? new MergeOutput(store);
    try {
      const records = this.#records;
      records.clear();
      reader.readRecords(this.#picks, this.#count, records);
      const { entries } = store.versions.index;
      for (let i = 0; i < this.#count; i++) {
        const id = this.#picks[i * 4]!;
        const length = recordBytes(entries.keyLength(id), this.#picks[i * 4 + 3]!);
        const to = output.append(records.buffer, records.keyStart(i) - RECORD_HEADER_BYTES, length);
        output.recordMove(id, this.#picks[i * 4 + 1]!, this.#picks[i * 4 + 2]!, to);
      }
    } catch (error) {
      if (given === undefined) output.discard();
      throw error;
    }
    return output;
  }
}

/** Completes pending writes, or rolls them back, before a step (I1). */
function resolvePendingWrites({ versions, writer }: MergeContext): void {
  if (versions.hasUndo) writer.writeAll();
  assert(!versions.hasUndo, "I1: a compaction step began while a write could be rolled back");
}

/** Step 3: syncs one output, adds it to the manifest, and updates the index. */
async function finishOutput(
  { store, assertOpen }: HashLogCompactionDeps,
  output: MergeOutput,
  victims: readonly Segment[],
): Promise<void> {
  output.finish(store.sequence());
  const sync = new MergeSync(store, [output], victims);
  if (store.options.background === "inline") sync.runNow();
  else {
    sync.start();
    await sync.running;
  }
  if (sync.failure !== undefined) throw sync.failure;
  assertOpen();
  store.changeManifest(() => store.table.replace([], [output.segment]));
  output.markListed();
  store.count(0, output.bytesWritten);
  while (output.movesLeft > 0) {
    resolvePendingWrites(store);
    output.applyMoves(store.versions, STEP_MOVES);
    await yieldThroughFile(store.active().file);
  }
}

/** Step 4: removes all victims from the manifest. */
function dropVictims(store: MergeContext, victims: readonly Segment[]): void {
  for (const victim of victims) {
    assert(victim.liveBytes === 0, "a compacted segment still has live records");
  }
  if (victims.length === 0) return;
  store.changeManifest(() => store.table.replace(victims, []));
  store.onDropped(victims);
}
