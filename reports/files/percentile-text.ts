// Prints a histogram as HdrHistogram's percentile distribution: the `.hgrm` text that its plotters
// read.

import type { Histogram } from "../hdr/histogram.ts";
import { formatFixed } from "../hdr/java-numbers.ts";
import { iteratePercentiles } from "../hdr/percentiles.ts";

/** @param ratio the divisor of the values: 1e6 prints nanoseconds as milliseconds */
export function formatPercentileDistribution(histogram: Histogram, ratio = 1): string {
  const digits = histogram.significantDigits;
  const lines = ["       Value     Percentile TotalCount 1/(1-Percentile)", ""];
  for (const step of iteratePercentiles(histogram)) {
    const isLast = step.percentile === 100;
    const value = formatFixed(step.value / ratio, digits);
    const { level, inverse } = formatLevel(step.percentile);
    const count = String(step.totalCount);
    const columns = `${value.padStart(12)} ${level} ${count.padStart(10)}`;
    lines.push(isLast ? columns : `${columns} ${inverse.padStart(14)}`);
  }
  const formatScaled = (value: number) => formatFixed(value / ratio, digits).padStart(12);
  const formatInteger = (value: number) => String(value).padStart(12);
  const { mean, standardDeviation, max, totalCount, bucketCount, layout } = histogram;
  lines.push(
    `#[Mean    = ${formatScaled(mean)}, StdDeviation   = ${formatScaled(standardDeviation)}]`,
    `#[Max     = ${formatScaled(max)}, Total count    = ${formatInteger(totalCount)}]`,
    `#[Buckets = ${formatInteger(bucketCount)}, SubBuckets     = ` +
      `${formatInteger(layout.subBucketCount)}]`,
  );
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
  return levelTextCache.getOrInsertComputed(percentile, () => {
    const fraction = percentile / 100;
    return { level: formatFixed(fraction, 12), inverse: formatFixed(1 / (1 - fraction), 2) };
  });
}
