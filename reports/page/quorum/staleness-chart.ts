// The chart that compares the measured stale reads with their prediction.

import type { QuorumLine } from "../../analysis/quorum/quorums.ts";
import { formatConditionsSuffix } from "../../text/quorum/names.ts";
import type { BarChart } from "../chart-spec.ts";

/** Creates a bar chart of the measured and predicted stale reads of each setting. */
export function createStalenessChart(lines: readonly QuorumLine[]): BarChart | undefined {
  const bars = lines.flatMap((line) => {
    const { subject, stale, predicted } = line;
    if (stale === undefined) return [];
    const label = subject.name + formatConditionsSuffix(line, lines);
    const { median: value, min: low, max: high, count: runs } = stale;
    const expected = predicted === undefined ? {} : { predicted };
    // The labels identify the bars, so all have the neutral colour.
    return [{ label, slot: -1, value, low, high, runs, ...expected }];
  });
  if (bars.length === 0) return undefined;
  return {
    kind: "bars",
    id: "quorum-staleness",
    title: "Stale reads: predicted and measured",
    y: "percent",
    axis: "stale reads, % of checked reads",
    bars,
  };
}
