// Prints a histogram as HdrHistogram's percentile distribution: the `.hgrm` text that its plotters
// read, or the CSV variant.

import { HistogramError } from "../hdr/errors.ts";
import type { Histogram } from "../hdr/histogram.ts";
import { formatFixed } from "../hdr/java-numbers.ts";
import { iteratePercentiles } from "../hdr/percentiles.ts";

export interface PercentileTextOptions {
  /** Divisor of the values: 1e6 prints nanoseconds as milliseconds. The default is 1. */
  readonly valueUnitRatio?: number;
  /** Rows per halving of the distance to 100 %; at least 1, the default is 5. */
  readonly ticksPerHalfDistance?: number;
  /** `text` (the default) ends with the mean, deviation, maximum and counts; `csv` does not. */
  readonly format?: "text" | "csv";
}

/** @throws HistogramError HDR_OPTION if the ratio is not positive or the tick count is below 1. */
export function formatPercentileDistribution(
  histogram: Histogram,
  options: PercentileTextOptions = {},
): string {
  const ratio = options.valueUnitRatio ?? 1;
  if (!(ratio > 0 && ratio < Infinity)) {
    throw new HistogramError(
      "HDR_OPTION",
      `the value unit ratio must be a finite number greater than 0, got ${ratio}`,
    );
  }
  const csv = options.format === "csv";
  const digits = histogram.significantDigits;
  const lines = csv
    ? ['"Value","Percentile","TotalCount","1/(1-Percentile)"']
    : ["       Value     Percentile TotalCount 1/(1-Percentile)", ""];
  for (const step of iteratePercentiles(histogram, options.ticksPerHalfDistance)) {
    const isLast = step.percentile === 100;
    const value = formatFixed(step.value / ratio, digits);
    const { level, inverse } = formatLevel(step.percentile);
    const count = String(step.totalCount);
    if (csv) lines.push(`${value},${level},${count},${inverse}`);
    else {
      const columns = `${value.padStart(12)} ${level} ${count.padStart(10)}`;
      lines.push(isLast ? columns : `${columns} ${inverse.padStart(14)}`);
    }
  }
  if (!csv) {
    const formatScaled = (value: number) => formatFixed(value / ratio, digits).padStart(12);
    const formatInteger = (value: number) => String(value).padStart(12);
    const { mean, standardDeviation, max, totalCount, bucketCount, layout } = histogram;
    lines.push(
      `#[Mean    = ${formatScaled(mean)}, StdDeviation   = ${formatScaled(standardDeviation)}]`,
      `#[Max     = ${formatScaled(max)}, Total count    = ${formatInteger(totalCount)}]`,
      `#[Buckets = ${formatInteger(bucketCount)}, SubBuckets     = ` +
        `${formatInteger(layout.subBucketCount)}]`,
    );
  }
  return `${lines.join("\n")}\n`;
}

interface LevelTexts {
  readonly level: string;
  /** 1 / (1 - level). */
  readonly inverse: string;
}

/**
 * A cache: all histograms use the same percentile levels, and formatting them dominates the cost.
 */
const levelTextCache = new Map<number, LevelTexts>();

function formatLevel(percentile: number): LevelTexts {
  let texts = levelTextCache.get(percentile);
  if (texts === undefined) {
    const fraction = percentile / 100;
    texts = { level: formatFixed(fraction, 12), inverse: formatFixed(1 / (1 - fraction), 2) };
    levelTextCache.set(percentile, texts);
  }
  return texts;
}
