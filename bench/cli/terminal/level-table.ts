// Prints a grid of engines and consistency levels as one table for each workload, and its answer.
// Values are medians over the runs, except that stale reads are pooled. A setting that was checked
// against requirements shows the values that decided, as in the report.

import {
  buildComparisonSets,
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
  formatTables,
  type Table,
  type TableCell,
  type TextLine,
  withStyle,
} from "../../../reports/text/layout/table.ts";
import {
  formatAnswerLines,
  formatTitle,
  wrapParts,
  wrapText,
} from "../../../reports/text/layout/wrap.ts";
import { formatEngineLegend } from "../../../reports/text/names/own-engines.ts";
import { shortenStoreNames } from "../../../reports/text/names/store-names.ts";
import { labelWorkload } from "../../../reports/text/names/workload-names.ts";
import { composeLevelAnswer, type LevelAnswer } from "../../../reports/text/quorum/level-answer.ts";
import {
  describeGridEngines,
  describeGridRuns,
  findLeadingGrids,
  formatStaleCount,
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
  const grids = findGrids(result);
  const answer = hasAnswer ? composeLevelAnswer(grids) : undefined;
  return [
    ...(hasTables ? formatLevelGrids(grids, width, mapCheckedSettings([result])) : []),
    ...(answer ? formatLevelAnswer(answer, width) : []),
  ];
}

/** Formats the grid of `start`, which has introduced the engines, and suggests `quorum` itself. */
export function formatBriefLevels(result: Result, width: number): TextLine[] {
  const grids = findGrids(result);
  const { sentences = [], notes = [] } = composeLevelAnswer(grids) ?? {};
  const tables = grids.flatMap((grid) => {
    const conflicts = `conflicts ${result.rows[0]!.cluster!.conflicts}`;
    const conditions = [...listSharedConditions(grid), conflicts];
    return [
      ...formatTitle(labelWorkload(grid.benchmark), conditions, width),
      ...formatTable(buildLevelTables([grid])[0]!, width),
      ...listGridGroups(grid).flatMap((group) => formatProblems(group, width)),
    ];
  });
  const [first, ...rest] = sentences;
  const answer = first === undefined ? [] : [first, [...rest, ...notes].join(" ")];
  return [...tables, ...formatAnswerLines(answer, width)];
}

function findGrids(result: Result): LevelGrid[] {
  const subjects = shortenStoreNames(listReportSubjects([result], labelResults([result])));
  return findLeadingGrids([result], buildComparisonSets([result], subjects), subjects);
}

export function formatLevelGrids(
  grids: readonly LevelGrid[],
  width: number,
  checked: CheckedSettings = new Map(),
): TextLine[] {
  if (grids.length === 0) return [];
  const formatted = formatTables(buildLevelTables(grids, checked), width);
  const tables = grids.flatMap((grid, i) => [
    withStyle("bold", toSingleLine(labelWorkload(grid.benchmark))),
    ...wrapParts(listSharedConditions(grid), width),
    ...formatted[i]!,
    ...describeClients(grid, checked).flatMap((text) => wrapText(text, width, "  ")),
    ...listGridGroups(grid).flatMap((group) => formatProblems(group, width)),
    "",
  ]);
  const legend = [formatEngineLegend(describeGridEngines(grids)), describeGridRuns(grids)];
  const lines = legend.filter(Boolean).flatMap((text) => wrapText(text, width, "  "));
  return [...tables, ...lines.map((line) => withStyle("dim", line)), ""];
}

/** Returns a table for each grid, all with the same columns. */
export function buildLevelTables(
  grids: readonly LevelGrid[],
  checked: CheckedSettings = new Map(),
): Table[] {
  const columns = selectColumns(grids);
  return grids.map((grid) => buildTable(grid, columns, checked));
}

export function formatLevelAnswer(
  { sentences, notes, advice }: LevelAnswer,
  width: number,
): TextLine[] {
  return formatAnswerLines([...sentences, ...notes, ...advice], width);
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

function buildTable(grid: LevelGrid, columns: readonly Column[], checked: CheckedSettings): Table {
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

/** Returns the columns that any of the grids needs, so that all have the same layout. */
function selectColumns(grids: readonly LevelGrid[]): Column[] {
  const rowsByGrid = grids.map((grid) => listGridGroups(grid).flatMap(({ rows }) => rows));
  const all = rowsByGrid.flat();
  const formatThroughput: Column["format"] = (rows, checked) => {
    // At a fixed rate, bars would all have the same length.
    const hasBars = rows.every(({ loop }) => loop.kind === "closed");
    const opsPerSec = checked?.client?.opsPerSec ?? readShownValue(rows, OPS_PER_SEC);
    return { text: formatRate(opsPerSec), bar: hasBars ? opsPerSec : undefined };
  };
  const kinds = new Map(rowsByGrid.flatMap(listRequestKinds).map(({ name, read }) => [name, read]));
  const latencies = [...kinds].flatMap(([name, read]) => {
    return (["p50", "p99"] as const).map((percentile) => ({
      title: [name, percentile],
      format: (rows: readonly Row[], checked: CheckedSetting | undefined) => {
        if (checked?.client?.isOverloaded ?? showsOverload(rows))
          return percentile === "p99" ? OVERLOADED : ABSENT;
        if (!rows.some(read)) return ABSENT;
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
    { title: "stale reads", format: formatStaleReads },
    ...defineCount("errors", ERRORS),
    ...defineCount(["lost", "writes"], LOST_WRITES),
  ];
}

/** "0 %" would look like a guarantee, so the counts are shown. */
function formatStaleReads(rows: readonly Row[], checked: CheckedSetting | undefined): TableCell {
  const ofClient = checked?.client?.staleFraction;
  if (ofClient) return formatSharePercent(ofClient);
  const share = computeStaleShare(rows);
  if (share === undefined) return "not checked";
  const guarantee = guaranteesFreshReads(rows) ? "guaranteed" : undefined;
  const text = formatStaleCount(rows);
  return { text, remark: share > 0 ? `(${formatSharePercent(share)})` : guarantee };
}
