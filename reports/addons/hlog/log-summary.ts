// Summarises an interval log.
//
// The intervals are merged as in HdrHistogram's own tests, which reproduces its published values:
// into a histogram with 3 significant digits and a unit of 1, using the lowest value of each source
// cell. A log with fewer digits (jHiccup writes 2) therefore gives values at the low end of its
// cells. A log with more digits is merged at its own precision.
//
// Without a filter, all intervals are included regardless of their tag, as in HdrHistogram, so an
// interval logged under two tags counts twice. Each tag is also summarised separately.

import { Histogram } from "../../hdr/histogram.ts";
import { IntervalLogReader, type LogFilter } from "../../hdr/interval-log.ts";
import type { LogStatistics, LogSummary } from "../../model/commands/hlog.ts";

const MERGED_DIGITS = 3;

class Merger {
  #intervals = 0;
  #merged = createMergeTarget(MERGED_DIGITS);

  add(histogram: Histogram, intervals = 1): void {
    if (histogram.significantDigits > this.#merged.significantDigits) {
      const coarser = this.#merged;
      this.#merged = createMergeTarget(histogram.significantDigits);
      this.#merged.add(coarser);
    }
    this.#merged.add(histogram);
    this.#intervals += intervals;
  }

  addMerger(other: Merger): void {
    this.add(other.#merged, other.#intervals);
  }

  summarize(): LogStatistics {
    const [p50, p99, p999] = this.#merged.valuesAtPercentiles([50, 99, 99.9]);
    const { totalCount, max, mean } = this.#merged;
    return { intervals: this.#intervals, totalCount, p50: p50!, p99: p99!, p999: p999!, max, mean };
  }
}

function createMergeTarget(significantDigits: number): Histogram {
  return new Histogram({ highestTrackableValue: 2, significantDigits });
}

/**
 * Summarises a log. All statistics of an empty log are zero.
 *
 * @param text the complete log.
 * @throws HistogramError HDR_LOG, with the line number, if a line or its histogram cannot be read.
 */
export function summarizeLog(text: string, filter: LogFilter = {}): LogSummary {
  const reader = new IntervalLogReader(text);
  const byTag = new Map<string | null, Merger>();
  for (const { tag, histogram } of reader.intervals(filter)) {
    byTag.getOrInsertComputed(tag, () => new Merger()).add(histogram);
  }
  const total = new Merger();
  for (const merger of byTag.values()) total.addMerger(merger);
  return {
    startTimeSeconds: reader.startTimeSeconds,
    unit: reader.unit,
    ...total.summarize(),
    ...(reader.beforeStart === 0 ? {} : { beforeStart: reader.beforeStart }),
    tags: [...byTag].map(([tag, merger]) => ({ tag, ...merger.summarize() })),
  };
}
