// The Markdown tables of the comparison.

import { formatDigits, formatNanoseconds, formatRate } from "../../reports/format.ts";
import { formatMarkdownTable } from "../../reports/text/layout/markdown-table.ts";
import type { Table } from "../../reports/text/layout/table.ts";
import {
  CASES,
  type CaseName,
  type ClientsCase,
  type EngineName,
  type RunValues,
} from "./cases.ts";
import type { SyncCount } from "./ours.ts";

/** The runs of one case and engine, in the order in which they were measured. */
export interface ComparedRuns {
  readonly name: CaseName;
  readonly engine: EngineName;
  readonly ours: RunValues[];
  readonly plain: RunValues[];
}

const FORMATS = { opsPerSec: formatRate, readP99Ns: formatNanoseconds } as const;

function findMiddle(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

/** Lists each value that is compared, with the rates first. */
function listComparisons(all: readonly ComparedRuns[]) {
  return (["opsPerSec", "readP99Ns"] as const).flatMap((field) =>
    all.flatMap(({ name, engine, ours, plain }) => {
      const { titles }: ClientsCase = CASES[name];
      const title = titles[field];
      if (title === undefined) return [];
      const read = (runs: readonly RunValues[]) => runs.map((run) => run[field]);
      return [{ title, engine, format: FORMATS[field], ours: read(ours), plain: read(plain) }];
    }),
  );
}

function formatTrusted(table: Table): string {
  return formatMarkdownTable(table, (text) => text).join("\n");
}

/** Returns the table of the ratios of medians, and that of all runs. */
export function formatComparison(all: readonly ComparedRuns[]): string {
  const comparisons = listComparisons(all);
  const ratios = comparisons.map(({ title, engine, format, ours, plain }) => {
    const medians = [findMiddle(ours), findMiddle(plain)] as const;
    return [title, `\`${engine}\``, formatDigits(medians[0] / medians[1]), ...medians.map(format)];
  });
  const runs = comparisons.map(({ title, engine, format, ours, plain }) => {
    return [title, `\`${engine}\``, ...[ours, plain].map((side) => side.map(format).join(", "))];
  });
  return [
    formatTrusted({
      head: ["workload", "engine", "ours / plain", "our median", "plain median"],
      rows: ratios,
      textColumns: [0, 1],
    }),
    formatTrusted({
      head: ["workload", "engine", "our runs", "plain runs"],
      rows: runs,
      textColumns: [0, 1, 2, 3],
    }),
  ].join("\n\n");
}

export interface SyncCounts {
  readonly engine: EngineName;
  readonly short: SyncCount;
  readonly long: SyncCount;
}

/** The difference of two runs leaves out the syncs of loading, opening and closing. */
export function formatSyncCounts(all: readonly SyncCounts[]): string {
  const rows = all.map(({ engine, short, long }) => [
    `\`${engine}\``,
    formatDigits((long.syncs - short.syncs) / (long.commits - short.commits)),
    ...[short, long].map(({ syncs, commits }) => `${syncs} for ${commits} commits`),
  ]);
  const head = ["engine", "syncs per further commit", "syncs of a short run", "of a long run"];
  return formatTrusted({ head, rows });
}
