// The parts of log files that are cached in memory. Each part is a log buffer that filled up and
// was written.
//
// Invariants:
//  I1. The parts of a file are in ascending order and do not overlap; each has complete records.

import assert from "node:assert";
import { createRecordBuffer, type RecordBuffer } from "../record.ts";

/** Bytes `start` to `end` of a file. */
export interface TailPart {
  readonly fileId: number;
  readonly start: number;
  readonly end: number;
  /** Replaced by a copy in shared memory once other threads read it. */
  buffer: RecordBuffer;
}

/** An update for reader threads: `tail` adds a part, and `tailEnd` drops a file's oldest part. */
export type TailUpdate =
  | { readonly kind: "tail"; readonly part: TailPart }
  | { readonly kind: "tailEnd"; readonly fileId: number };

export class TailParts {
  readonly #byFile = new Map<number, TailPart[]>();
  /** The result of the last successful `find`: the buffer, and the offset `at` within it. */
  buffer: RecordBuffer = createRecordBuffer(0);
  at = 0;

  add(part: TailPart): void {
    const parts = this.#byFile.get(part.fileId);
    assert(
      (parts?.at(-1)?.end ?? 0) <= part.start,
      "I1: the cached parts of a log file must be added in ascending order",
    );
    if (parts === undefined) this.#byFile.set(part.fileId, [part]);
    else parts.push(part);
  }

  /** Removes the first part of a file, and returns it. */
  removeFirst(fileId: number): TailPart | undefined {
    const parts = this.#byFile.get(fileId);
    if (parts?.length === 1) this.#byFile.delete(fileId);
    return parts?.shift();
  }

  /**
   * Returns whether bytes `offset` to `end` of the file are cached. If so, sets `buffer` and `at`.
   */
  find(fileId: number, offset: number, end: number): boolean {
    const parts = this.#byFile.get(fileId);
    if (parts === undefined) return false;
    let low = 0;
    let high = parts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (parts[middle]!.end <= offset) low = middle + 1;
      else high = middle;
    }
    const part = parts[low];
    if (part === undefined || offset < part.start || end > part.end) return false;
    this.buffer = part.buffer;
    this.at = offset - part.start;
    return true;
  }
}
