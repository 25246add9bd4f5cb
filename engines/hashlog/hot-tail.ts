// Keeps the end of the log in memory. Values that are not written to the file yet are updated in
// place, and full buffers stay cached after they were written. The output of merges is cached too,
// if there is free capacity. A "part" is one cached buffer, with its position in a file.
//
// Invariants:
//  I1. The cached buffers take at most `budgetBytes` in total.

import assert from "node:assert";
import type { EngineOptions } from "../engine.ts";
import type { LogTailOptions } from "../storage/log/log-options.ts";
import { type TailPart, TailParts, type TailUpdate } from "../storage/log/tail-parts.ts";
import {
  createRecordBuffer,
  createSharedRecordBuffer,
  type RecordBuffer,
  toSharedBuffer,
} from "../storage/record.ts";

/**
 * Returns the log options for the tail. Records are updated in place only if writes are buffered:
 * at the durability level `memory`, or when they are committed in groups.
 */
export function createHotTailOptions(
  { durability, writeGrouping }: EngineOptions,
  getCache: () => Pick<TailCache, "keep">,
): LogTailOptions {
  const isGrouped = durability === "group" || (durability === "os" && writeGrouping === "tick");
  return {
    updatesInPlace: durability === "memory" || isGrouped,
    onBufferFull: (fileId, start, used, buffer) => getCache().keep(fileId, start, used, buffer),
  };
}

// Caches full log buffers, evicting the oldest first, so that reads of recent writes need no file
// access. Copies of merge output use only free capacity, and are evicted first because their
// records are older. All cached data was either verified or never came from a file, so it is not
// verified again. Once the engine is shared with other threads, the buffers are in shared memory.

export class TailCache extends TailParts {
  #budgetBytes: number;
  readonly #bufferBytes: number;
  /** Buffers of the log, oldest first. */
  readonly #parts: TailPart[] = [];
  /** Copies of the buffers that merges have written, oldest first. */
  readonly #merged: TailPart[] = [];
  /** Free buffers of the standard log buffer size, for reuse. */
  readonly #free: RecordBuffer[] = [];
  #usedBytes = 0;
  #notify: ((update: TailUpdate) => void) | undefined;

  /** Only buffers of `bufferBytes`, the log's usual size, are reused. */
  constructor(budgetBytes: number, bufferBytes: number) {
    super();
    this.#budgetBytes = budgetBytes;
    this.#bufferBytes = bufferBytes;
  }

  get memoryBytes(): number {
    return this.#usedBytes + this.#free.length * this.#bufferBytes;
  }

  /** Changes the budget, and evicts what exceeds it. */
  setBudget(budgetBytes: number): void {
    this.#budgetBytes = budgetBytes;
    while (this.#usedBytes > budgetBytes) this.#dropOldest();
    if (this.memoryBytes > budgetBytes) this.#free.length = 0;
  }

  /**
   * Moves all cached buffers to shared memory. From then on, `notify` reports each added or evicted
   * buffer to other threads.
   */
  share(notify: (update: TailUpdate) => void): void {
    this.#free.length = 0;
    for (const part of this.#all) part.buffer = toSharedBuffer(part.buffer);
    this.#notify = notify;
  }

  /** Reports all cached buffers, for a thread that has just attached. */
  describe(notify: (update: TailUpdate) => void): void {
    for (const part of this.#all) notify({ kind: "tail", part });
  }

  get #all(): readonly TailPart[] {
    return [...this.#merged, ...this.#parts];
  }

  /** Caches a full buffer, if it fits, and returns the buffer in which the log continues. */
  keep(fileId: number, start: number, used: number, buffer: RecordBuffer): RecordBuffer {
    const sizeBytes = buffer.bytes.length;
    if (sizeBytes > this.#budgetBytes) return buffer;
    while (this.#usedBytes + sizeBytes > this.#budgetBytes) this.#dropOldest();
    this.#add(this.#parts, { fileId, start, end: start + used, buffer });
    if (this.#notify !== undefined) return createSharedRecordBuffer(this.#bufferBytes);
    return this.#free.pop() ?? createRecordBuffer(this.#bufferBytes);
  }

  /**
   * Caches a copy of the first `used` bytes of a merge's buffer, if it fits without an eviction.
   */
  keepMerged(fileId: number, start: number, used: number, from: RecordBuffer): void {
    if (this.#usedBytes + used > this.#budgetBytes) return;
    const buffer =
      this.#notify === undefined ? createRecordBuffer(used) : createSharedRecordBuffer(used);
    buffer.bytes.set(from.bytes.subarray(0, used));
    this.#add(this.#merged, { fileId, start, end: start + used, buffer });
  }

  #add(parts: TailPart[], part: TailPart): void {
    if (this.#notify !== undefined) part.buffer = toSharedBuffer(part.buffer);
    this.add(part);
    parts.push(part);
    this.#usedBytes += part.buffer.bytes.length;
    assert(this.#usedBytes <= this.#budgetBytes, "I1: the tail cache exceeds its budget");
    this.#notify?.({ kind: "tail", part });
  }

  /** Drops the parts of a removed file. */
  drop(fileId: number): void {
    for (let part = this.removeFirst(fileId); part !== undefined; part = this.removeFirst(fileId)) {
      const parts = this.#parts.includes(part) ? this.#parts : this.#merged;
      parts.splice(parts.indexOf(part), 1);
      this.#release(part);
    }
  }

  #dropOldest(): void {
    const part = this.#merged.shift() ?? this.#parts.shift();
    assert(part !== undefined, "I1: the tail cache counts used bytes, but has no buffer to evict");
    this.removeFirst(part.fileId);
    this.#release(part);
  }

  #release({ fileId, buffer }: TailPart): void {
    this.#usedBytes -= buffer.bytes.length;
    // Another thread may still be reading a shared buffer, so it is not reused. "tailEnd" notifies
    // the other threads that the file's oldest buffer was evicted.
    if (this.#notify !== undefined) this.#notify({ kind: "tailEnd", fileId });
    else if (buffer.bytes.length === this.#bufferBytes && this.#free.length === 0) {
      this.#free.push(buffer);
    }
  }
}
