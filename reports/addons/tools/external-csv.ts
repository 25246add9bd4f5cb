// The CSV file of other tools' output: one line per benchmark and metric.

import { formatCsv } from "../../files/csv-text.ts";
import type { OutputSummary } from "./summary.ts";

const HEADER = [
  ...["file", "tool", "benchmark", "conditions", "metric", "unit"],
  ...["median", "min", "max", "processes", "foundReads", "usable", "problems"],
];

export function formatExternalCsv(summaries: readonly OutputSummary[]): string {
  const records = summaries.flatMap(({ source, tool, metrics, benchmarks }) => {
    const units = new Map(metrics.map(({ name, unit }) => [name, unit]));
    return benchmarks.flatMap(({ name, conditions, spreads, foundReads, isUsable, problems }) =>
      [...spreads].map(([metric, { median, min, max, count }]) => [
        ...[source, tool, name, conditions.join(", "), metric, units.get(metric)],
        ...[median, min, max, count, foundReads, isUsable, problems.join(", ")],
      ]),
    );
  });
  return formatCsv([HEADER, ...records]);
}
