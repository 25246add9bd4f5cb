// The counts of a histogram, without its empty cells. A histogram takes over 100 KB, and those of
// the intervals that wait to be encoded would count as the store's memory.

import type { Histogram } from "../../../reports/hdr/histogram.ts";

export class PackedCounts {
  /** The index and the count of each cell. No interval has 2^32 operations. */
  readonly #cells: Uint32Array;

  /** Takes the counts out of the histogram, which is empty afterwards. */
  constructor(histogram: Histogram) {
    const { counts, minIndex, maxIndex } = histogram;
    let length = 0;
    for (let i = minIndex; i <= maxIndex; i++) if (counts[i] !== 0) length += 2;
    const cells = new Uint32Array(length);
    for (let i = minIndex, at = 0; at < length; i++) {
      if (counts[i] === 0) continue;
      cells[at++] = i;
      cells[at++] = counts[i]!;
    }
    this.#cells = cells;
    histogram.reset();
  }

  /** Replaces the counts of a histogram that has the same layout, and returns it. */
  unpack(into: Histogram): Histogram {
    const cells = this.#cells;
    into.reset();
    for (let at = 0; at < cells.length; at += 2) into.addToCell(cells[at]!, cells[at + 1]!);
    return into;
  }
}
