// Keeps the end of the log in memory: unwritten values are updated in place, and full buffers are
// cached after they were written. So is what merges have written, where there is room.
//
// Invariants:
//  I1. All parts together have at most `budgetBytes`.

import assert from "node:assert";
import type { EngineOptions } from "../engine.ts";
import type { LogTailOptions } from "../storage/log-options.ts";
import type { LogWriter } from "../storage/log-writer.ts";
import {
  newRecordBuffer,
  newSharedRecordBuffer,
  type RecordBuffer,
  toSharedBuffer,
} from "../storage/record.ts";
import { type TailNews, type TailPart, TailParts } from "../storage/tail-parts.ts";
import type { VersionedIndex } from "../storage/versioned-index.ts";

/** Records are updated in place if writes are acknowledged early, or in a group. */
export function hotTailOptions(
  { durability, writeGrouping }: EngineOptions,
  tail: () => HotTail,
): LogTailOptions {
  const isGrouped = durability === "group" || (durability === "os" && writeGrouping === "tick");
  return {
    updatesInPlace: durability === "memory" || isGrouped,
    onBufferFull: (fileId, start, used, buffer) => tail().cache.keep(fileId, start, used, buffer),
  };
}

export class HotTail {
  readonly #writer: LogWriter;
  readonly #versions: VersionedIndex;
  readonly cache: TailCache;

  constructor({ cacheBytes }: EngineOptions, writer: LogWriter, versions: VersionedIndex) {
    this.#writer = writer;
    this.#versions = versions;
    const bufferBytes = writer.memoryBytes;
    this.cache = new TailCache(Math.max(0, cacheBytes - bufferBytes), bufferBytes);
  }

  /**
   * Updates the id's newest record in place with this value and sequence. False unless the record
   * is still unwritten, its value has the same length, and no snapshot may need it. `activeSlot` is
   * that of the open segment.
   */
  replace(id: number, value: Uint8Array, sequence: number, activeSlot: number): boolean {
    const { entries } = this.#versions.index;
    if (entries.a(id) !== activeSlot || entries.c(id) !== value.length) return false;
    if (this.#versions.hasSnapshots) return false;
    return this.#writer.update(entries.b(id), sequence, value);
  }
}

// Caches full buffers of the log, evicting the oldest first, so that reads of recent writes need no
// file. Copies of what merges have written take only free room, and give it back first: they are
// older. All of it was verified or never came from a file, so it is not verified again. Once the
// engine is shared, the buffers are in memory that other threads read too.

export class TailCache extends TailParts {
  readonly #budgetBytes: number;
  readonly #bufferBytes: number;
  /** Buffers of the log, oldest first. */
  readonly #parts: TailPart[] = [];
  /** Copies of the buffers that merges have written, oldest first. */
  readonly #merged: TailPart[] = [];
  /** Buffers of the log's size, for reuse. */
  readonly #free: RecordBuffer[] = [];
  #usedBytes = 0;
  #tell: ((news: TailNews) => void) | undefined;

  /** Only buffers of `bufferBytes`, the log's usual size, are reused. */
  constructor(budgetBytes: number, bufferBytes: number) {
    super();
    this.#budgetBytes = budgetBytes;
    this.#bufferBytes = bufferBytes;
  }

  get memoryBytes(): number {
    return this.#usedBytes + this.#free.length * this.#bufferBytes;
  }

  /** Moves all parts to shared memory, and tells other threads of each that comes or goes. */
  share(tell: (news: TailNews) => void): void {
    this.#free.length = 0;
    for (const part of this.#all) part.buffer = toSharedBuffer(part.buffer);
    this.#tell = tell;
  }

  /** Tells all, for a thread that begins to follow. */
  describe(tell: (news: TailNews) => void): void {
    for (const part of this.#all) tell({ kind: "tail", part });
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
    if (this.#tell !== undefined) return newSharedRecordBuffer(this.#bufferBytes);
    return this.#free.pop() ?? newRecordBuffer(this.#bufferBytes);
  }

  /** Caches a copy of the first `used` bytes of a merge's buffer, if there is room. */
  keepMerged(fileId: number, start: number, used: number, from: RecordBuffer): void {
    if (this.#usedBytes + used > this.#budgetBytes) return;
    const buffer = this.#tell === undefined ? newRecordBuffer(used) : newSharedRecordBuffer(used);
    buffer.bytes.set(from.bytes.subarray(0, used));
    this.#add(this.#merged, { fileId, start, end: start + used, buffer });
  }

  #add(parts: TailPart[], part: TailPart): void {
    if (this.#tell !== undefined) part.buffer = toSharedBuffer(part.buffer);
    this.add(part);
    parts.push(part);
    this.#usedBytes += part.buffer.bytes.length;
    assert(this.#usedBytes <= this.#budgetBytes, "I1: no more is kept than may be");
    this.#tell?.({ kind: "tail", part });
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
    assert(part !== undefined, "I1: what is counted is kept");
    this.removeFirst(part.fileId);
    this.#release(part);
  }

  #release({ fileId, buffer }: TailPart): void {
    this.#usedBytes -= buffer.bytes.length;
    // Another thread may be reading it, so its memory is not used again.
    if (this.#tell !== undefined) this.#tell({ kind: "tailEnd", fileId });
    else if (buffer.bytes.length === this.#bufferBytes && this.#free.length === 0) {
      this.#free.push(buffer);
    }
  }
}
