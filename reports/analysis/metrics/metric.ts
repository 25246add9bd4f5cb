// Defines the type of a metric. The table of all metrics is in metrics.ts.

import type { Row } from "../../model/result.ts";
import type { Direction } from "../statistics/compare.ts";
import type { ComputedUnit } from "./computed.ts";

/** A `count` is a whole number, and a `number` may have a fraction. */
export type MetricUnit =
  "ops/s" | "ns" | "bytes" | "bytes/s" | "times" | "count" | "number" | ComputedUnit;

/** A number of events among a number of operations. */
export interface EventCount {
  readonly count: number;
  readonly total: number;
}

export interface Metric {
  readonly name: string;
  readonly aliases: readonly string[];
  /** The name in charts and tables. */
  readonly title: string;
  /** A `share` is a fraction from 0 to 1. */
  readonly unit: MetricUnit;
  /** Absent for an engine's own statistics, whose meaning is unknown. */
  readonly better?: Direction;
  /**
   * Determines which problems of a row invalidate the metric (validity.ts). An `outcome` measures
   * correctness or availability.
   */
  readonly kind: "rate" | "latency" | "cost" | "outcome";
  /** Returns undefined if the row does not have the metric. */
  read(row: Row): number | undefined;
  /** Present if the metric counts events among operations. */
  count?(row: Row): EventCount | undefined;
  /** Present if repeats are shown as their mean with these weights, and not as their median. */
  weigh?(row: Row): number | undefined;
  /**
   * Whether a single run violates an upper limit, because the metric is the maximum of a run or a
   * number of failures. A median would hide that run.
   */
  readonly limitsEachRun?: true;
  /** For a percentile: with fewer latencies it is merely the slowest, and is usually too low. */
  readonly samplesMin?: number;
  /** Returns the number of latencies that `samplesMin` applies to. */
  countSamples?(row: Row): number;
  /** Returns the value that a model predicts, independently of the measurement. */
  predict?(row: Row): number | undefined;
  /**
   * For a metric that is calculated from a model instead of measured, the name of that computation.
   * Rows store such values in `figures`.
   */
  readonly computedBy?: string;
  /** Whether the value is misleading while there is a compaction backlog. */
  readonly needsCompacted?: true;
  /**
   * For a metric of one step of a workload file: the step, and how often it must have succeeded in
   * a run for the value to be usable.
   */
  readonly step?: { readonly name: string; readonly samplesMin: number };
}

type Definition = Omit<Metric, "aliases" | "kind"> & Partial<Metric>;

/** Defines a metric. By default it is a cost, for which lower is better. */
export function define(definition: Definition): Metric {
  const { name, read } = definition;
  const readCurrent = (row: Row) => (row.formerMetrics?.includes(name) ? undefined : read(row));
  return { aliases: [], kind: "cost", better: "lower", ...definition, read: readCurrent };
}
