// The `config` of a result: all settings with their defaults, and the compression of the values.

import { formatBytes } from "../../reports/text/format.ts";
import { type CompressionFigures, measureCompression } from "../../workloads/compression.ts";
import type { ComparedWorkload } from "../methods/choose/trials.ts";
import type { CompareOptions } from "../methods/engines/compare-engines.ts";
import type { PartSettings } from "../spec/table.ts";
import { type ComparedStore, exampleOf, planSuite, type SuiteSettings } from "./suite.ts";

const DEFAULT_WARMUP = "5 % of the operations, at most 20000";

interface Compared extends Pick<CompareOptions, "suite" | "asked"> {
  readonly part: PartSettings;
}

/** @param stores those that took part. */
export function comparisonConfig(
  { suite, asked, part }: Compared,
  stores: readonly ComparedStore[],
): Record<string, unknown> {
  const [settings] = asked as readonly [SuiteSettings];
  const sample = exampleOf(settings, planSuite(suite, settings, 1).runs[0]!);
  const { benchmarks, workload } = settings;
  // A trace defines its own records, whatever the flags say.
  const own = { records: sample.recordCount, valueBytes: sample.recordBytesMax };
  const { warmup } = part.workload[0]!;
  const engineSettings = part.engine.flatMap(({ name, own }) => {
    const lists = Object.entries(own).map(([setting, values]) => [setting, oneOrAll(values)]);
    return lists.length === 0 ? [] : [[name, Object.fromEntries(lists)]];
  });
  return {
    suite: suite.name,
    engines: part.engine.map(({ name }) => name),
    repeat: part.repeat,
    ...inCommon(asked.map(configOf)),
    ...(workload.trace !== undefined && benchmarks.length === 1 && own),
    warmupOperations: settings.cold
      ? "none: the store is cold"
      : `${warmup?.join(", ") ?? DEFAULT_WARMUP}: ${suite.warmupScope}`,
    engineSettings: Object.fromEntries(engineSettings),
    ...clusterConfig(stores),
    compression: compressionConfig(measureCompression(sample)),
  };
}

/** What rows have, or the configuration under another name. */
const ELSEWHERE: ReadonlySet<string> = new Set([
  ...["target", "engine", "engineSettings", "cluster", "store", "cores", "factors", "faults"],
  ...["name", "warmupOperations", "conditions"],
]);

function configOf({ workload, offer, ...settings }: SuiteSettings): Record<string, unknown> {
  const { seconds: maxSeconds = "none", properties, ...sizes } = workload;
  const named = Object.keys(properties).length === 0 ? {} : { properties };
  const all = { ...sizes, ...settings, ...named, maxSeconds, loop: offer };
  return Object.fromEntries(Object.entries(all).filter(([name]) => !ELSEWHERE.has(name)));
}

/** The settings of a workload that runs in starts, without its operations. */
export function workloadConfig(workload: ComparedWorkload): Record<string, unknown> {
  const omitted = ["name", "properties", "trace", "needsScan", "conditions"];
  return Object.fromEntries(Object.entries(workload).filter(([name]) => !omitted.includes(name)));
}

/** Each setting, with a list of its values if it has several. */
export function inCommon(all: readonly Record<string, unknown>[]): Record<string, unknown> {
  const names = new Set(all.flatMap((each) => Object.keys(each)));
  return Object.fromEntries(
    [...names].map((name) => {
      const byText = new Map(all.map((each) => [JSON.stringify(each[name]), each[name]]));
      return [name, oneOrAll([...byText.values()])];
    }),
  );
}

function oneOrAll(values: readonly unknown[]): unknown {
  return values.length === 1 ? values[0] : values;
}

/** The settings of clusters by store name; empty without any. */
export function clusterConfig(
  stores: readonly Pick<ComparedStore, "name" | "cluster">[],
): Record<string, unknown> {
  const clusters = stores.flatMap(({ name, cluster }) => {
    return cluster === undefined ? [] : [[name, cluster] as const];
  });
  return clusters.length === 0 ? {} : { cluster: Object.fromEntries(clusters) };
}

/** Ratios are compressed size / original size. */
export function compressionConfig(figures: CompressionFigures): Record<string, number> {
  return {
    sampleBytes: figures.sampleBytes,
    ...(figures.lz4 === undefined ? {} : { lz4Ratio: Number(figures.lz4.toFixed(4)) }),
    deflateRatio: Number(figures.deflate.toFixed(4)),
  };
}

export function compressionLine(figures: CompressionFigures): string {
  const percent = (ratio: number) => `${(100 * ratio).toFixed(1)} %`;
  const lz4 = figures.lz4 === undefined ? "" : `${percent(figures.lz4)} of their size by lz4, `;
  return (
    `values compress to ${lz4}${percent(figures.deflate)} by deflate, ` +
    `measured on ${formatBytes(figures.sampleBytes)}`
  );
}
