// Builds the `config` of a result: all settings with their defaults, and how well the generated
// values compress.

import { formatBytes } from "../../reports/format.ts";
import type { CompressionRatios } from "../../workloads/compression.ts";

/** Merges several sets of settings. A setting whose value varies becomes a list of its values. */
export function mergeConfigs(all: readonly Record<string, unknown>[]): Record<string, unknown> {
  const names = new Set(all.flatMap((each) => Object.keys(each)));
  return Object.fromEntries(
    [...names].map((name) => {
      const byText = new Map(all.map((each) => [JSON.stringify(each[name]), each[name]]));
      return [name, unwrapSingle([...byText.values()])];
    }),
  );
}

export function unwrapSingle(values: readonly unknown[]): unknown {
  return values.length === 1 ? values[0] : values;
}

/** Ratios are compressed size / original size. */
export function buildCompressionConfig(stats: CompressionRatios): Record<string, number> {
  return {
    sampleBytes: stats.sampleBytes,
    ...(stats.lz4 === undefined ? {} : { lz4Ratio: Number(stats.lz4.toFixed(4)) }),
    deflateRatio: Number(stats.deflate.toFixed(4)),
  };
}

export function formatCompressionLine(stats: CompressionRatios): string {
  const percent = (ratio: number) => `${(100 * ratio).toFixed(1)} %`;
  const lz4 = stats.lz4 === undefined ? "" : `${percent(stats.lz4)} of their size by lz4, `;
  return (
    `values compress to ${lz4}${percent(stats.deflate)} by deflate, ` +
    `measured on ${formatBytes(stats.sampleBytes)}`
  );
}
