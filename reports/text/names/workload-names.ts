// Names a workload by what it does, because names such as `workloadb` mean nothing to most readers.

import type { ComparisonSet, Group } from "../../analysis/groups.ts";
import { getKeysPerCall } from "../../analysis/metrics/calls.ts";
import { countMeasuredOperations } from "../../analysis/metrics/latencies.ts";
import { countStepErrors, hasSteps, listStepNames } from "../../analysis/metrics/steps.ts";
import type { Row } from "../../model/result.ts";

export interface WorkloadName {
  /** What the workload does: `95 % reads, 5 % updates`. */
  readonly description: string;
  /** The name under which it is known, with the conditions that set it apart: `YCSB B`. */
  readonly label: string;
}

/** The benchmarks of db_bench that differ in more than their mix of operations. */
const DB_BENCH = new Map([
  ["fillsync", "Synced writes"],
  ["fillbatch", "Writes in batches"],
  ["fillseq", "Writes in key order"],
  ["fillrandom", "Random writes"],
  ["overwrite", "Random overwrites"],
  ["readafterwrites", "Random reads right after writes"],
  ["readrandom", "Random reads"],
  ["multireadrandom", "Random reads of several keys"],
  ["readmissing", "Reads of absent keys"],
  ["readseq", "Scan in key order"],
  ["readreverse", "Scan in reverse order"],
  ["seekrandom", "Random seeks"],
  ["readwhilewriting", "Random reads during writes"],
  ["compact", "Full compaction"],
  ["deleterandom", "Random deletes"],
]);

/** The description is empty if the set has neither a known benchmark nor known operations. */
export function nameWorkload(set: ComparisonSet): WorkloadName {
  const description = DB_BENCH.get(set.benchmark) ?? describeOperationMix(set);
  return { description, label: labelWorkload(set.title) };
}

/** Turns `workloadb` at the start of a title into `YCSB B`. Other titles are unchanged. */
export function labelWorkload(title: string): string {
  return title.replace(/^workload([a-f])(?= |$)/, (_, letter) => `YCSB ${letter.toUpperCase()}`);
}

/** The display name of each kind of operation. */
const OPERATION_LABELS: readonly (readonly [operation: string, text: string])[] = [
  ["READ", "reads"],
  ["UPDATE", "updates"],
  ["INSERT", "inserts"],
  ["SCAN", "scans"],
  ["DELETE", "deletes"],
  ["READ-MODIFY-WRITE", "read-modify-writes"],
];

/** The mix is used as a heading, so only the most frequent steps are named. */
const NAMED_STEPS_MAX = 4;

function describeStepMix(rows: readonly Row[]): string {
  const steps = listStepNames(rows).map((name) => {
    return { name, count: rows.reduce((sum, row) => sum + countStepErrors(row, name).total, 0) };
  });
  const total = steps.reduce((sum, { count }) => sum + count, 0);
  const shares = steps
    .sort((a, b) => b.count - a.count)
    .map(({ name, count }) => `${Math.round((100 * count) / total) || "under 1"} % ${name}`);
  const omitted = shares.length - NAMED_STEPS_MAX;
  if (omitted <= 1) return shares.join(", ");
  return `${shares.slice(0, NAMED_STEPS_MAX).join(", ")}, and ${omitted} more steps`;
}

/** The shares that YCSB defines. They replace measured ones within three standard errors. */
const YCSB_SHARES = new Map([
  ...["workloada", "workloadf"].map((name) => [name, [0.5]] as [string, number[]]),
  ...["workloadb", "workloadd", "workloade"].map(
    (name) => [name, [0.95, 0.05]] as [string, number[]],
  ),
]);

/** Describes the measured mix, such as `95 % reads, 5 % updates`. Other operations are ignored. */
export function describeOperationMix({
  groups,
}: {
  readonly groups: readonly Pick<Group, "rows">[];
}): string {
  const rows = groups.flatMap((group) => group.rows);
  if (rows.some(hasSteps)) return describeStepMix(rows);
  const counts = new Map<string, number>();
  for (const row of rows) {
    const countOperations = (name: string) => {
      return row.perOperation.find(({ operation }) => operation === name)?.count ?? 0;
    };
    const sum = OPERATION_LABELS.reduce((total, [name]) => total + countOperations(name), 0);
    // YCSB counts a read-modify-write also as its read and its update.
    const doubleCounted =
      sum > countMeasuredOperations(row) * 1.001 + 1 ? countOperations("READ-MODIFY-WRITE") : 0;
    for (const [name] of OPERATION_LABELS) {
      const netCount =
        countOperations(name) - (name === "READ" || name === "UPDATE" ? doubleCounted : 0);
      counts.set(name, (counts.get(name) ?? 0) + Math.max(0, netCount) / getKeysPerCall(row, name));
    }
  }
  const all = [...counts.values()].reduce((total, count) => total + count, 0);
  const defined = YCSB_SHARES.get(rows[0]?.benchmark ?? "") ?? [];
  // Runs may share their seed, so only the longest one counts as a sample.
  const sampleSize = Math.max(
    1,
    ...rows.map((row) => countMeasuredOperations(row) / (row.keysPerCall?.expected ?? 1)),
  );
  const shares = OPERATION_LABELS.map(([name, text]) => {
    const measured = counts.get(name)! / all;
    const isNear = (p: number) => (p - measured) ** 2 <= (9 * p * (1 - p)) / sampleSize;
    const share = measured > 0 && measured < 1 ? defined.find(isNear) : undefined;
    return [Math.round(100 * (share ?? measured)), text] as const;
  });
  const used = shares.filter(([share]) => share > 0).sort((a, b) => b[0] - a[0]);
  return used.map(([share, text]) => `${share} % ${text}`).join(", ");
}
