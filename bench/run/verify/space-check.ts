// Finds a store that has never done the compactions that its writes call for.
//
// A run waits for compactions and pays for them, but an engine that makes none has nothing to wait
// for, and may report no debt either. Its files show the work that it has left out: once it is
// idle, they are far larger than its data.

import type { Row } from "../../../reports/model/result.ts";
import { addNotes, createNote } from "../../../reports/model/row/row-notes.ts";
import type { Unreclaimed } from "../../../reports/model/row/unreclaimed.ts";
import { describeUnreclaimed } from "../../../reports/text/unreclaimed-text.ts";
import { measureDiskUsage } from "../../system/data-files.ts";
import type { RecordCount } from "../measurement/live-data.ts";

/**
 * These limits are above what sound engines need. They come from `overwrite` on all twelve engines
 * and drivers, with values of 1 to 100 kB and 1 to 100 MB of data. With 100 MB, the largest factor
 * was the 2.5 of `memory`.
 */
const FACTOR_MAX = 3.5;
/** An engine adds headers, index entries and checksums, which matter for tiny records. */
const RECORD_OVERHEAD_BYTES = 32;
/** The buffers and segments of an engine have minimum sizes, however small its cache is. */
const BUDGET_BYTES_MIN = 8 * 2 ** 20;
/** fjall starts a new journal only after 64 MB, whatever its budget is (worker_pool.rs). */
const LOG_BYTES_MAX = 64 * 2 ** 20;

/**
 * Returns the space that an engine may take however little data it has: logs and unmerged files in
 * proportion to its write buffers, or one long log.
 */
function computeFixedBytes(fileBytes: readonly number[], cacheBytes: number): number {
  const largestBytes = fileBytes.reduce((a, b) => Math.max(a, b), 0);
  const budgetBytes = Math.max(cacheBytes, BUDGET_BYTES_MIN);
  return budgetBytes + Math.max(budgetBytes, Math.min(largestBytes, LOG_BYTES_MAX));
}

export class SpaceCheck {
  readonly #dir: string | undefined;
  /** A B-tree keeps its file when records are deleted, so the most data so far counts. */
  #peak = { count: 0, bytes: 0 };

  /** @param dir the folder of a single engine; other stores are not checked */
  constructor(dir: string | undefined) {
    this.#dir = dir;
  }

  /** Call before and after a run. */
  sampleData(live: RecordCount | undefined): void {
    if (live !== undefined && live.bytes > this.#peak.bytes) this.#peak = live;
  }

  /** Call after the store has settled. */
  addTo(row: Row): Row {
    const { count, bytes: liveBytes } = this.#peak;
    if (this.#dir === undefined || row.settled === undefined || liveBytes === 0) return row;
    const { fileBytes, allocatedBytes: allBytes } = measureDiskUsage(this.#dir);
    const obsoleteBytes = Number(row.stats.obsoleteBytes ?? 0);
    const allocatedBytes = allBytes - obsoleteBytes;
    const neededBytes = liveBytes + count * RECORD_OVERHEAD_BYTES;
    const bytesMax = FACTOR_MAX * neededBytes + computeFixedBytes(fileBytes, row.cacheBytes!);
    return allocatedBytes <= bytesMax ? row : markUnreclaimed(row, { allocatedBytes, liveBytes });
  }
}

export function markUnreclaimed(row: Row, unreclaimed: Unreclaimed): Row {
  const note = createNote("unreclaimed", describeUnreclaimed(unreclaimed));
  return addNotes({ ...row, unreclaimed }, [note]);
}
