// The part of the table of metrics that only other benchmark tools report. Their output has no
// rows, so these metrics read nothing from one.

import type { Metric } from "./metric.ts";
import { findMetric } from "./metrics.ts";

function define(definition: Omit<Metric, "aliases" | "read">, ...aliases: string[]): Metric {
  return { ...definition, aliases, read: () => undefined };
}

/** The time of one iteration of a microbenchmark, as its tool estimates it. */
export const TIME = define(
  { name: "time", title: "Time per iteration", unit: "ns", better: "lower", kind: "latency" },
  "ns/op",
);

export const ALLOCATIONS = define(
  { name: "allocations", title: "Allocations", unit: "number", better: "lower", kind: "cost" },
  "allocs/op",
);

export const ALLOCATED_BYTES = define(
  {
    name: "allocatedBytes",
    title: "Bytes allocated",
    unit: "bytes",
    better: "lower",
    kind: "cost",
  },
  "B/op",
);

export const BYTES_PER_SEC = define({
  name: "bytesPerSec",
  title: "Bytes per second",
  unit: "bytes/s",
  better: "higher",
  kind: "rate",
});

const NAMED = [TIME, ALLOCATIONS, ALLOCATED_BYTES, BYTES_PER_SEC];

/**
 * A custom metric carries its direction in its name, as in `higher.hits/op`, because baselines and
 * histories store only names. With `custom.` the direction is unknown.
 */
const CUSTOM_NAME = /^(lower|higher|custom)\.(\S+)$/;

/** Names a custom metric. Spaces would split it in `--metrics`, so they become `-`. */
export function nameCustomMetric(label: string, better: Metric["better"]): string {
  return `${better ?? "custom"}.${label.trim().replace(/\s+/g, "-")}`;
}

export function isCustomMetric(name: string): boolean {
  return CUSTOM_NAME.test(name);
}

/** Whether the metric is one that another tool counts, and that may therefore have no noise. */
export function isExternalCost(name: string): boolean {
  return name === ALLOCATIONS.name || name === ALLOCATED_BYTES.name || isCustomMetric(name);
}

/** Finds a metric of ringbench, or else one of another tool. */
export function findAnyMetric(name: string): Metric | undefined {
  const known =
    NAMED.find((metric) => metric.name === name || metric.aliases.includes(name)) ??
    findMetric(name);
  const [, direction, title] = CUSTOM_NAME.exec(name) ?? [];
  if (known !== undefined || title === undefined) return known;
  const better = direction === "custom" ? {} : { better: direction as "lower" | "higher" };
  return define({ name, title, unit: "number", kind: "cost", ...better });
}
