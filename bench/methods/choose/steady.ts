// Whether the figures of an engine had levelled off, or were still changing when the time was up.
//
//  - Rate and latency are judged within the starts: intervals at the same distance from the warm-up
//    are averaged over all starts, each relative to its own mean. What is left is the course that
//    the starts have in common.
//  - The size on disk and the compaction debt are judged from start to start, since they outlast a
//    process.

import { succeededOf } from "../../../reports/analysis/latencies.ts";
import { DISK_BYTES } from "../../../reports/analysis/metrics.ts";
import type { Interval, Row } from "../../../reports/model/result.ts";
import { sum } from "../../agents/merge-generators.ts";
import { isEnough, isWhole, stillChanging } from "../../measure/levels.ts";
import type { TrialSample } from "./trials.ts";

interface Steadiness {
  /** Figures whose last change of level is in the second half of the time. */
  readonly changing: readonly string[];
  /** Whether there were enough values to judge the rate. */
  readonly isJudged: boolean;
}

export function steadinessOfStarts(starts: readonly TrialSample[], workload: string): Steadiness {
  const rows = starts.map((start) => start.rows.get(workload)!);
  const course = (read: (interval: Interval) => number | undefined) =>
    commonCourse(rows.map(({ intervals }) => intervals.filter(isWhole).map(read)));
  const rates = course((each) => succeededOf(each) / each.durationMs);
  const changing = stillChanging([
    { name: "rate", values: rates },
    { name: "p99 latency", values: course(({ latencyNs }) => latencyNs?.p99) },
    { name: "size on disk", values: rows.flatMap((row) => DISK_BYTES.read(row) ?? []) },
    { name: "compaction debt", values: rows.map(debtBytesOf) },
  ]);
  return { changing, isJudged: isEnough(rates) };
}

/** Bytes that were left to compact after the last operation. */
function debtBytesOf({ samples = [] }: Row): number {
  return samples.at(-1)?.stats.compactionDebtBytes ?? 0;
}

/** The mean over the starts by place, relative to the mean of each; empty if a value is missing. */
function commonCourse(starts: readonly (readonly (number | undefined)[])[]): number[] {
  const length = Math.min(...starts.map((values) => values.length));
  const relative = starts.map((values) => {
    const known = values.slice(0, length).filter((value) => value !== undefined);
    return known.length < length ? [] : known.map((value) => (value * length) / sum(known));
  });
  if (relative.some((values) => values.length === 0)) return [];
  return Array.from(
    { length },
    (_, i) => sum(relative.map((values) => values[i]!)) / starts.length,
  );
}
