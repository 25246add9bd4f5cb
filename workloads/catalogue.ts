// Looks up workloads by name: YCSB's core workloads, and patterns that YCSB does not cover.

import { createSettingError } from "./access.ts";
import { type AgeingOptions, AgeingWorkload } from "./ageing/ageing-workload.ts";
import { AGEING_BENCHMARKS, findAgeingPhase } from "./ageing/phases.ts";
import { DEFAULT_COMPRESSION_RATIO } from "./buffers.ts";
import { DB_BENCHMARK_NAMES, findDbBenchmark } from "./db-bench/benchmarks.ts";
import { DbBenchWorkload } from "./db-bench/db-bench-workload.ts";
import { WorkloadError } from "./errors.ts";
import { describeUnknownName } from "./nearest.ts";
import { DIURNAL, FLASH_CROWD, HOTSPOT_SHIFT } from "./patterns/changing.ts";
import { FEED, MIX } from "./patterns/mix.ts";
import { type PatternKind, PatternWorkload } from "./patterns/pattern-workload.ts";
import { LARGE_VALUES, QUEUE, TIME_SERIES, WRITE_READ } from "./patterns/steady.ts";
import { TRACE, TraceWorkload } from "./patterns/trace.ts";
import { integerProperty, numberProperty, PropertyReader } from "./properties.ts";
import type { OperationTrace } from "./traces/operation-trace.ts";
import { OperationKind, type Workload } from "./workload.ts";
import { resolveProperties } from "./ycsb/core-settings.ts";
import { CoreWorkload } from "./ycsb/core-workload.ts";
import { findPreset, PRESETS, toPresetOverrides } from "./ycsb/presets.ts";

export interface WorkloadOptions extends AgeingOptions {
  /** Workload properties by name. Properties that are not listed keep their defaults. */
  readonly properties?: Readonly<Record<string, string>>;
  /** The trace to replay in the `trace` workload. Other workloads ignore it. */
  readonly trace?: OperationTrace | undefined;
  /** Whether the trace is replayed at its recorded times. Default: false. */
  readonly isTimed?: boolean;
  /** See `TraceWorkload`. */
  readonly passOperations?: number | undefined;
}

const YCSB_FIELD_COUNT = 10;

const KINDS: readonly PatternKind[] = [
  WRITE_READ,
  HOTSPOT_SHIFT,
  DIURNAL,
  FLASH_CROWD,
  QUEUE,
  TIME_SERIES,
  LARGE_VALUES,
  MIX,
  FEED,
];

/** db_bench's mixgraph, which is also available as a pattern workload. */
const MIXGRAPH = findDbBenchmark("mixgraph");

const MIXGRAPH_PROPERTIES = {
  keysize: integerProperty("16", 8, 65_534),
  compressionratio: numberProperty(String(DEFAULT_COMPRESSION_RATIO), 0, 1),
};

/** The names of the non-YCSB workloads, each with a description for `--help`. */
export const PATTERNS: readonly { readonly name: string; readonly description: string }[] = [
  ...KINDS,
  MIXGRAPH,
  TRACE,
];

export const WORKLOAD_NAMES: readonly string[] = [...PRESETS, ...PATTERNS].map(({ name }) => name);

/** A name such as `ycsb:orders` is YCSB's core workload with only the given properties. */
export const CORE_NAME_PREFIX = "ycsb:";

/** Whether the values of the workload can follow a distribution of sizes. */
export function hasValueSizes(name: string): boolean {
  return KINDS.some((kind) => kind.name === name);
}

/** Whether `createWorkloadByName` knows the name. */
export function isCatalogueName(name: string): boolean {
  return WORKLOAD_NAMES.includes(name) || name.startsWith(CORE_NAME_PREFIX);
}

/**
 * Creates a workload by name. Its records may be slightly larger than `valueBytes`, because YCSB
 * records have ten fields of equal length.
 *
 * Throws WORKLOAD_UNKNOWN for an unknown name, WORKLOAD_PROPERTY_UNKNOWN, _REFUSED or _VALUE for an
 * invalid property, and WORKLOAD_VALUE for a number out of range.
 */
export function createWorkloadByName(name: string, options: WorkloadOptions): Workload {
  if (PRESETS.some((preset) => preset.name === name) || name.startsWith(CORE_NAME_PREFIX))
    return createYcsbWorkload(name, options);
  const phase = findAgeingPhase(name);
  if (phase !== undefined) return new AgeingWorkload(phase, options);
  const given = collectProperties(options, "compressionratio");
  const kind = KINDS.find((each) => each.name === name);
  if (kind !== undefined) return new PatternWorkload(kind, options, given);
  if (name === TRACE.name) {
    return new TraceWorkload({ ...options, trace: options.trace }, given);
  }
  if (name === MIXGRAPH.name) {
    const reader = new PropertyReader(given, MIXGRAPH_PROPERTIES);
    const keyBytes = reader.number("keysize");
    const compressionRatio = reader.number("compressionratio");
    return new DbBenchWorkload({ ...options, benchmark: name, keyBytes, compressionRatio });
  }
  const message = describeUnknownName("workload", name, WORKLOAD_NAMES);
  throw new WorkloadError("WORKLOAD_UNKNOWN", message);
}

/**
 * Returns whether every part of the workload is the same kind of work, so that stores can be
 * compared although they did different numbers of operations in the same time. That is not so for
 * fills, full scans, compactions, deletes, traces, and patterns that change during a run.
 */
export function isSteadyWorkload(name: string): boolean {
  if ([TRACE, HOTSPOT_SHIFT, DIURNAL, FLASH_CROWD].some((each) => each.name === name)) return false;
  const phase = findAgeingPhase(name);
  if (phase !== undefined) return phase.action === "seek";
  if (!DB_BENCHMARK_NAMES.some((each) => each === name)) return true;
  const { shape, store, kind } = findDbBenchmark(name);
  return shape === "operations" && store === "filled" && kind !== OperationKind.delete;
}

/**
 * Returns undefined for the YCSB workloads, which use YCSB's own value generator unless a ratio is
 * given.
 */
export function getDefaultCompressionRatio(name: string): number | undefined {
  const names = [...DB_BENCHMARK_NAMES, ...AGEING_BENCHMARKS, ...PATTERNS.map((each) => each.name)];
  return names.includes(name) ? DEFAULT_COMPRESSION_RATIO : undefined;
}

/**
 * Returns the given properties, with the compression ratio added as the property `ratioProperty`.
 */
function collectProperties(options: WorkloadOptions, ratioProperty: string): Map<string, string> {
  const given = new Map(Object.entries(options.properties ?? {}));
  const { compressionRatio } = options;
  if (compressionRatio === undefined) return given;
  const other = given.get(ratioProperty);
  if (other !== undefined && Number(other) !== compressionRatio) {
    // Result rows are labelled with the compression ratio option, so the property must not override
    // it.
    const cause =
      `${ratioProperty}=${other} conflicts with the ` + `compression ratio ${compressionRatio}`;
    throw new WorkloadError(
      "WORKLOAD_PROPERTY_VALUE",
      `${cause}; specify only one of them`,
      ratioProperty,
    );
  }
  return given.set(ratioProperty, String(compressionRatio));
}

function createYcsbWorkload(name: string, options: WorkloadOptions): CoreWorkload {
  const given = [...collectProperties(options, "ringbench.compressionratio")];
  const isPreset = !name.startsWith(CORE_NAME_PREFIX);
  const fields = (!isPreset && Number(options.properties?.fieldcount)) || YCSB_FIELD_COUNT;
  const overrides = [
    ...(isPreset ? toPresetOverrides(findPreset(name)) : []),
    `recordcount=${options.records}`,
    `operationcount=${options.operations}`,
    `fieldcount=${YCSB_FIELD_COUNT}`,
    `fieldlength=${Math.max(1, Math.ceil(options.valueBytes / fields))}`,
    `ringbench.seed=${options.seed}`,
    ...given.map(([property, value]) => `${property}=${value}`),
  ];
  if ((options.keyShape ?? "padded") !== "padded") {
    const fix = "remove --key-shape, or use the workload mix";
    throw createSettingError("keyShape", `${name} has YCSB's own keys; ${fix}`);
  }
  return new CoreWorkload(resolveProperties([], overrides), { ...options, name });
}
