// Reads version 0 of the Bencher Metric Format: `{ BENCHMARK: { MEASURE: { value } } }`.
//
// Sources: https://bencher.dev/docs/reference/bencher-metric-format/, and for the built-in measures
// lib/bencher_json/src/project/measure/built_in.rs in https://github.com/bencherdev/bencher.

import {
  ALLOCATED_BYTES,
  ALLOCATIONS,
  BYTES_PER_SEC,
  findAnyMetric,
  isCustomMetric,
  nameCustomMetric,
  TIME,
} from "../../analysis/metrics/external-metrics.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { OPS_PER_SEC } from "../../analysis/metrics/metrics.ts";
import { isRecord } from "../../model/digest.ts";
import { createJsonReader, type JsonRun, type Refuse } from "./json-documents.ts";
import type { Reader } from "./reader.ts";

/** The built-in measures that have the meaning and the unit of one of our metrics. */
const METRICS_BY_SLUG: ReadonlyMap<string, Metric> = new Map([
  ["latency", TIME],
  ["throughput", OPS_PER_SEC],
  ["bytes-throughput", BYTES_PER_SEC],
  ["allocations", ALLOCATIONS],
  ["allocated", ALLOCATED_BYTES],
]);

/**
 * The built-in measures that are costs. They keep their unit, such as seconds for `build-time`.
 * Bencher defines no directions, so those that are open to doubt, such as cache hits, are omitted.
 */
const COST_SLUGS: ReadonlySet<string> = new Set([
  ...["build-time", "file-size", "cpu-time", "cycles", "estimated-cycles", "instructions"],
  ...["l1-accesses", "l2-accesses", "ram-accesses", "total-read-write"],
  ...["gen0-collects", "gen1-collects", "gen2-collects", "total-bytes", "total-blocks"],
]);

/** Returns the name of the metric for a measure, which is given by its slug or by its name. */
function toMetricName(measure: string): string {
  const slug = measure.toLowerCase().replace(/[ +]/g, "-");
  if (COST_SLUGS.has(slug)) return nameCustomMetric(slug, "lower");
  const metric = METRICS_BY_SLUG.get(slug) ?? findNamesake(measure);
  return metric?.name ?? nameCustomMetric(measure, undefined);
}

function findNamesake(measure: string): Metric | undefined {
  const metric = findAnyMetric(measure);
  if (metric === undefined || isCustomMetric(measure)) return metric;
  // An alias that is a unit has one meaning, but `rate` or `operations` could be anything.
  const isExact = measure === metric.name || /[./]/.test(measure);
  const isSpeed = metric.kind === "rate" || metric.kind === "latency";
  const isAllocation = metric === ALLOCATIONS || metric === ALLOCATED_BYTES;
  return isExact && (isSpeed || isAllocation) ? metric : undefined;
}

/** Returns the measure for a metric: a built-in one if possible, and always with its direction. */
export function toBencherMeasure({ name, title, better }: Metric): string {
  const label = isCustomMetric(name) ? title : name;
  const same = [...METRICS_BY_SLUG.keys(), label].find((measure) => toMetricName(measure) === name);
  return same ?? nameCustomMetric(label, better);
}

const MEASURE = /"\s*:\s*\{\s*"(?:lower_|upper_)?value"\s*:/;
/** Version 1 is recognised only to explain why it is not read. */
const VERSION_1_MEASURES = /"measures"\s*:\s*\{/;
/** A log record or one of our own files starts with a string or a number instead. */
const STARTS_WITH_BENCHMARK = /^[^{]*\{\s*"(?:[^"\\]|\\.){0,1024}"\s*:\s*[{[]/;
const BUILT_IN_MEASURE = /"(?:latency|throughput)"\s*:\s*\{\s*"(?:lower_|upper_)?value"/;

export const BENCHER: Reader = createJsonReader({
  title: "Bencher",
  matches: (text) => {
    if (BUILT_IN_MEASURE.test(text)) return true;
    return (
      STARTS_WITH_BENCHMARK.test(text) && (MEASURE.test(text) || VERSION_1_MEASURES.test(text))
    );
  },
  readDocument: (value, refuse) => {
    if (!isRecord(value)) return refuse("expected an object with a field for each benchmark");
    return Object.entries(value).map(([name, measures]) => {
      const values = readMeasures(measures, (why) => refuse(`${JSON.stringify(name)}: ${why}`));
      return { name, values };
    });
  },
});

/** The bounds are not read, because the gate takes the noise from the spread between processes. */
function readMeasures(measures: unknown, refuse: Refuse): JsonRun["values"] {
  if (!isRecord(measures) || Object.keys(measures).length === 0) {
    return refuse('expected version 0 of the format, as in {"latency": {"value": 1}}');
  }
  const values: Record<string, number> = {};
  for (const [measure, fields] of Object.entries(measures)) {
    if (measure.trim() === "") return refuse("a measure has an empty name");
    const name = toMetricName(measure);
    const value = isRecord(fields) ? fields.value : undefined;
    const subject = `the value of ${JSON.stringify(measure)}`;
    if (typeof value !== "number" || !Number.isFinite(value)) {
      return refuse(`${subject} is not a finite number`);
    }
    if (value < 0 && !isCustomMetric(name)) return refuse(`${subject} is negative`);
    if (name in values) return refuse(`two measures stand for ${name}`);
    values[name] = value;
  }
  return values;
}
