// A note reports engines whose share of a cluster's CPU time is too small for a comparison.

import {
  buildComparisonSets,
  type ComparisonSet,
  type Group,
  listReportSubjects,
} from "../../analysis/groups.ts";
import { computeEngineShare } from "../../analysis/metrics/costs.ts";
import { ENGINE_CPU, readMedian } from "../../analysis/metrics/metrics.ts";
import { computeSetVerdict } from "../../analysis/verdict.ts";
import { formatNames, formatNanoseconds } from "../../format.ts";
import type { Result } from "../../model/result.ts";
import { getEngineLabel } from "../../stored/rows.ts";
import { findLeadingGrids, omitGridGroups } from "./level-grid.ts";

/** Below this share, an engine that is a fifth faster changes the total by less than the margin. */
const DECISIVE_SHARE_MIN = 0.25;

/** Returns at most one sentence, with the values of the first such comparison. */
export function warnOfSmallEngineShare(result: Result): string[] {
  if (!result.rows.some((row) => computeEngineShare(row) !== undefined)) return [];
  const subjects = listReportSubjects([result], [""]);
  const all = buildComparisonSets([result], subjects);
  // The answer of a grid states the share itself.
  const sets = omitGridGroups(all, findLeadingGrids([result], all, subjects));
  const hidden = sets.flatMap((set) => listHiddenEngines(set).map((groups) => ({ set, groups })));
  if (hidden.length === 0) return [];
  const { set, groups } = hidden[0]!;
  const values = groups.map((group) => {
    const time = formatNanoseconds(readMedian(group.rows, ENGINE_CPU));
    return `${nameEngine(group)} ${Math.round(100 * readShare(group)!)} % (${time} per operation)`;
  });
  const others = new Set(hidden.map((each) => each.set.benchmark));
  others.delete(set.benchmark);
  const likewise = others.size === 0 ? "" : `, and likewise in ${formatNames([...others])}`;
  return [
    "The engines' share of the cluster's CPU time is too small to tell them apart by speed: " +
      `${formatNames(values)} in ${set.benchmark}${likewise}. Compare their CPU time ` +
      `(${ENGINE_CPU.name}), or measure them without a cluster.`,
  ];
}

/** Lists the clusters that differ only in their engines, have small shares, and no verdict. */
function listHiddenEngines(set: ComparisonSet): Group[][] {
  const verdict = computeSetVerdict(set);
  // With an obstacle nothing was compared, so the share is not why there is no verdict.
  if (verdict.obstacle !== undefined) return [];
  const isDecided = (a: Group, b: Group) => {
    return ["better", "worse"].includes(verdict.compare(a, b)?.verdict ?? "");
  };
  const small = verdict.usable.filter((group) => (readShare(group) ?? 1) < DECISIVE_SHARE_MIN);
  const alike = Map.groupBy(small, ({ rows }) => JSON.stringify(rows[0]!.cluster));
  return [...alike.values()]
    .map((groups) => {
      return groups.filter((a) => {
        return groups.some((b) => nameEngine(a) !== nameEngine(b) && !isDecided(a, b));
      });
    })
    .filter((groups) => groups.length > 0);
}

function readShare({ rows }: Group): number | undefined {
  return readMedian(rows, { read: computeEngineShare });
}

function nameEngine({ rows }: Group): string {
  return getEngineLabel(rows[0]!);
}
