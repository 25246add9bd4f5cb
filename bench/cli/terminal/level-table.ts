// Prints a grid of engines and consistency levels as one table for each workload, and its answer.
// Values are medians over the runs, except that stale reads are pooled. A setting that was checked
// against requirements shows the values that decided, as in the report.

import {
  buildComparisonSets,
  type Group,
  labelResults,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import { ERRORS, LOST_WRITES, OPS_PER_SEC } from "../../../reports/analysis/metrics/metrics.ts";
import {
  readShownValue,
  type ShownMetric,
  sumMetric,
} from "../../../reports/analysis/metrics/summary.ts";
import { mapCheckedSettings } from "../../../reports/analysis/quorum/candidates.ts";
import {
  computeStaleShare,
  guaranteesFreshReads,
} from "../../../reports/analysis/quorum/quorums.ts";
import {
  ABSENT,
  formatCount,
  formatNanoseconds,
  formatRate,
  formatSharePercent,
  joinWithConjunction,
} from "../../../reports/format.ts";
import type { CheckedSetting } from "../../../reports/model/quorum-advice.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import {
  formatTable,
  type Table,
  type TableCell,
  type TextLine,
  withStyle,
} from "../../../reports/text/layout/table.ts";
import { formatAnswerLines, wrapText } from "../../../reports/text/layout/wrap.ts";
import { shortenStoreNames } from "../../../reports/text/names/store-names.ts";
import { labelWorkload } from "../../../reports/text/names/workload-names.ts";
import { composeLevelAnswer, type LevelAnswer } from "../../../reports/text/quorum/level-answer.ts";
import {
  describeGridEngines,
  describeGridRuns,
  findLeadingGrids,
  type LevelGrid,
  listGridGroups,
  listRequestKinds,
  listSharedConditions,
} from "../../../reports/text/quorum/level-grid.ts";
import {
  OVERLOADED,
  showsOverload,
  showsThroughput,
} from "../../../reports/text/quorum/simulated-values.ts";
import { formatProblems } from "./set-table.ts";

interface Column {
  readonly title: string | readonly string[];
  readonly format: (rows: readonly Row[], checked: CheckedSetting | undefined) => TableCell;
}

type CheckedSettings = ReturnType<typeof mapCheckedSettings>;

/**
 * Formats the leading grids of a result, and their answer.
 *
 * @param parts each is printed by default
 */
export function formatLevels(
  result: Result,
  width: number,
  { hasTables = true, hasAnswer = true } = {},
): TextLine[] {
  const subjects = shortenStoreNames(listReportSubjects([result], labelResults([result])));
  const grids = findLeadingGrids([result], buildComparisonSets([result], subjects), subjects);
  const answer = hasAnswer ? composeLevelAnswer(grids) : undefined;
  return [
    ...(hasTables ? formatLevelGrids(grids, width, mapCheckedSettings([result])) : []),
    ...(answer ? formatLevelAnswer(answer, width) : []),
  ];
}

export function formatLevelGrids(
  grids: readonly LevelGrid[],
  width: number,
  checked: CheckedSettings = new Map(),
): TextLine[] {
  if (grids.length === 0) return [];
  const tables = grids.flatMap((grid) => [
    withStyle("bold", toSingleLine(labelWorkload(grid.benchmark))),
    ...joinConditions(listSharedConditions(grid), width),
    ...formatTable(buildTable(grid, checked), width),
    ...describeClients(grid, checked).flatMap((text) => wrapText(text, width, "  ")),
    ...listGridGroups(grid).flatMap(formatProblems),
    "",
  ]);
  const engines = [...describeGridEngines(grids)].map((entry) => entry.join(": "));
  const legend = [
    ...(engines.length > 0 ? [`${engines.join("; ")}.`] : []),
    describeGridRuns(grids),
  ];
  const lines = legend.flatMap((text) => wrapText(text, width, "  "));
  return [...tables, ...lines.map((line) => withStyle("dim", line)), ""];
}

export function formatLevelAnswer({ sentences, notes }: LevelAnswer, width: number): TextLine[] {
  return formatAnswerLines([...sentences, ...notes], width);
}

/** Breaks lines only between conditions. */
function joinConditions(conditions: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const text of conditions.map(toSingleLine)) {
    const fits = lines.length > 0 && `${lines.at(-1)} · ${text}`.length <= width;
    lines.push(fits ? `${lines.pop()} · ${text}` : text);
  }
  return lines;
}

function describeClients({ lines }: LevelGrid, checked: CheckedSettings): string[] {
  const cells = lines.flatMap(({ label, cells }) => {
    return [...cells].map(([level, { rows }]) => {
      return { name: `${label} ${level}`, client: checked.get(rows[0])?.client?.name };
    });
  });
  return [...Map.groupBy(cells, ({ client }) => client)].flatMap(([client, own]) => {
    const names = joinWithConjunction(own.map(({ name }) => name));
    return client === undefined ? [] : [`From a further run with ${client}: ${names}.`];
  });
}

function buildTable(grid: LevelGrid, checked: CheckedSettings): Table {
  const columns = selectColumns(listGridGroups(grid));
  const rows = grid.lines.flatMap(({ label, conditions, cells }) => {
    const name = [label, conditions].filter(Boolean).join(" · ");
    const levels = grid.levels.filter((level) => cells.has(level));
    return levels.map((level, i) => {
      const { rows } = cells.get(level)!;
      const values = columns.map(({ format }) =>
        rows.length > 0 ? format(rows, checked.get(rows[0])) : ABSENT,
      );
      return [i === 0 ? name : "", level, ...values];
    });
  });
  const head = ["engine", "level", ...columns.map(({ title }) => title)];
  return { head, rows, textColumns: [0, 1] };
}

function selectColumns(groups: readonly Group[]): Column[] {
  const all = groups.flatMap(({ rows }) => rows);
  // At a fixed rate, bars would all have the same length.
  const hasBars = all.every(({ loop }) => loop.kind === "closed");
  const formatThroughput: Column["format"] = (rows, checked) => {
    const opsPerSec = checked?.client?.opsPerSec ?? readShownValue(rows, OPS_PER_SEC);
    return { text: formatRate(opsPerSec), bar: hasBars ? opsPerSec : undefined };
  };
  const latencies = listRequestKinds(all).flatMap(({ name, read }) => {
    return (["p50", "p99"] as const).map((percentile) => ({
      title: [name, percentile],
      format: (rows: readonly Row[], checked: CheckedSetting | undefined) => {
        if (checked?.client?.isOverloaded ?? showsOverload(rows))
          return percentile === "p99" ? OVERLOADED : ABSENT;
        const decided = name === "read" ? checked?.readLatencyNs : checked?.writeLatencyNs;
        const measured = readShownValue(rows, { read: (row) => read(row)?.[percentile] });
        return formatNanoseconds(decided?.[percentile] ?? measured);
      },
    }));
  });
  const defineCount = (title: Column["title"], metric: ShownMetric) => {
    const format = (rows: readonly Row[]) => formatCount(sumMetric(rows, metric));
    return sumMetric(all, metric) === 0 ? [] : [{ title, format }];
  };
  return [
    ...(showsThroughput(all) ? [{ title: "ops/s", format: formatThroughput }] : []),
    ...latencies,
    { title: ["stale", "reads"], format: formatStaleReads },
    ...defineCount("errors", ERRORS),
    ...defineCount(["lost", "writes"], LOST_WRITES),
  ];
}

/** "0 %" would look like a guarantee. */
function formatStaleReads(rows: readonly Row[], checked: CheckedSetting | undefined): string {
  const share = checked?.client?.staleFraction ?? computeStaleShare(rows);
  if (share) return formatSharePercent(share);
  if (share === undefined) return "not checked";
  return guaranteesFreshReads(rows) ? "never" : "possible";
}
