// Prints the measured quorum settings (R and W, or consistency levels) as tables.

import {
  formatDuration,
  formatNanoseconds,
  formatPercent,
  formatRate,
  formatSharePercent,
} from "../../../../reports/format.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import type { Row } from "../../../../reports/model/result.ts";
import {
  fitsWidth,
  formatTable,
  formatTables,
  type Table,
  type TableCell,
  type TextLine,
} from "../../../../reports/text/layout/table.ts";
import { OVERLOADED } from "../../../../reports/text/quorum/simulated-values.ts";
import {
  type CheckedQuorum,
  getRecommendedValues,
  isUndecided,
  listMissed,
  type QuorumAdvice,
  type QuorumRequirements,
} from "../../../methods/quorum/advice.ts";
import { formatQuorumName } from "../../../methods/quorum/answer/answer.ts";
import {
  selectLimitedSides,
  summarizeOutage,
} from "../../../methods/quorum/answer/stored-advice.ts";
import { describeConcession } from "../../../methods/quorum/answer/tradeoffs.ts";
import { formatLostUpdates } from "../../../methods/quorum/lost-updates.ts";
import {
  formatOmissions,
  listOmissions,
  type TableOptions,
} from "../../terminal/column-omissions.ts";

interface Column {
  readonly name: string | readonly string[];
  /** `values` are those of the setting's client, if it has one. */
  readonly text: (values: QuorumRow, setting: QuorumRow) => TableCell;
  /** Columns that do not fit are left out in this order. By default, the column never is. */
  readonly omissionOrder?: number | undefined;
}

/** The measured settings of one question. */
export interface SettingTable {
  readonly rows: readonly QuorumRow[];
  readonly runs: readonly Row[];
  readonly required: QuorumRequirements;
  readonly recommended?: QuorumRow | undefined;
  /** Present for a short table: the requirements that each row misses. */
  readonly misses?: readonly string[] | undefined;
}

/** At a fixed rate, bars would all have the same length. */
function defineThroughputColumn(name: string, runs: readonly Row[]): Column {
  const hasBars = !runs.some(({ loop }) => loop.kind === "open");
  const text = ({ opsPerSec }: QuorumRow) => {
    return { text: formatRate(opsPerSec), bar: hasBars ? opsPerSec : undefined };
  };
  return { name, text };
}

function defineLatencyColumn(kind: "read" | "write" | "step", percentile: "p50" | "p99"): Column {
  const text = ({ overloaded, isOverloadUncertain, readLatencyNs, writeLatencyNs }: QuorumRow) => {
    if (overloaded && percentile === "p50") return "–";
    if (overloaded) return isOverloadUncertain ? `${OVERLOADED}?` : OVERLOADED;
    const latencies = kind === "write" ? writeLatencyNs : readLatencyNs;
    // A workload without such requests has latencies of 0.
    return formatNanoseconds(latencies.p99 === 0 ? undefined : latencies[percentile]);
  };
  return { name: [kind, percentile], text, omissionOrder: percentile === "p50" ? 5 : undefined };
}

/** The latency of writes is one part of an update that reads first, and this is the other. */
function listUpdateColumns(rows: readonly QuorumRow[]): Column[] {
  const conflicts = rows.find(({ updateLatencyNs }) => updateLatencyNs)?.conflicts;
  if (conflicts === undefined) return [];
  const part = conflicts === "lww" ? "whole" : "write";
  const text = ({ overloaded, updateLatencyNs }: QuorumRow) => {
    return formatNanoseconds(overloaded ? undefined : updateLatencyNs?.[part].p99);
  };
  return [{ name: part === "whole" ? WHOLE_UPDATE : WRITE_ALONE, text, omissionOrder: 6 }];
}

const WHOLE_UPDATE = ["with its", "read, p99"];
const WRITE_ALONE = ["without its", "read, p99"];

function selectSpeedColumns(tables: readonly SettingTable[]): Column[] {
  const rows = tables.flatMap((table) => table.rows);
  const runs = tables.flatMap((table) => table.runs);
  const hasOutage = rows.some((row) => getRecommendedValues(row).duringLoss?.length);
  const { hasSteps, hasNoCapacity, readLevel } = rows[0] ?? {};
  const kinds = hasSteps ? (["step"] as const) : (["read", "write"] as const);
  return [
    ...(hasNoCapacity ? [] : [defineThroughputColumn(hasSteps ? "steps/s" : "ops/s", runs)]),
    ...kinds.flatMap((kind) => [
      defineLatencyColumn(kind, "p50"),
      defineLatencyColumn(kind, "p99"),
    ]),
    ...listUpdateColumns(rows),
    ...(hasOutage ? [defineOutageColumn(tables[0]!.required)] : []),
    ...(readLevel === undefined || hasSteps ? [] : [FRESHNESS_GUARANTEE]),
  ];
}

const STALE_READS: Column = {
  name: ["stale", "reads"],
  text: ({ staleReadFraction: fraction }) =>
    fraction === null ? "–" : formatSharePercent(fraction),
};
const PREDICTED: Column = {
  name: "predicted",
  omissionOrder: 3,
  text: ({ predictedStaleFraction: fraction }) =>
    fraction === null ? "–" : formatSharePercent(fraction),
};
const LOST_UPDATES: Column = { name: ["lost", "updates"], text: formatLostUpdates };
const AVAILABILITY: Column = {
  name: "available",
  text: ({ availability }) => formatPercent(availability),
};
const SIBLINGS: Column = {
  name: ["reads with", "siblings"],
  omissionOrder: 7,
  text: ({ siblingReadFraction = 0 }) => formatSharePercent(siblingReadFraction),
};

function selectFailureColumns(rows: readonly QuorumRow[]): Column[] {
  const isUnavailable = rows.some((row) => row.availability < 1 || row.failedCheck !== undefined);
  return [...(hasFailures(rows) ? [LOST_UPDATES] : []), ...(isUnavailable ? [AVAILABILITY] : [])];
}

const STALENESS_P50: Column = {
  name: ["stale", "for, p50"],
  omissionOrder: 2,
  text: ({ staleForMs }) => (staleForMs === undefined ? "–" : formatDuration(staleForMs.p50)),
};
const STALENESS_MAX: Column = {
  name: ["stale", "for, max"],
  omissionOrder: 1,
  text: ({ staleForMs }) => (staleForMs === undefined ? "–" : formatDuration(staleForMs.max)),
};
const FRESHNESS_GUARANTEE: Column = {
  name: "fresh reads",
  text: ({ promisesFresh, staleReadFraction }) => {
    if (promisesFresh !== true) return "not guaranteed";
    return staleReadFraction ? "guarantee broken" : "guaranteed";
  },
};
/** `withLoss` comes from a separate run in which some nodes were partitioned from the rest. */
const STALE_IN_OUTAGE: Column = {
  name: ["stale in", "an outage"],
  text: ({ withLoss }) => {
    if (withLoss === undefined) return "–";
    const { staleReadFraction, staleForMs } = withLoss;
    const age = staleForMs === undefined ? "" : `, for ${formatDuration(staleForMs.p50)}`;
    return `${formatSharePercent(staleReadFraction)}${age}`;
  },
};
/** `duringLoss` has a separate run for each loss that the setting must survive. */
export function defineOutageColumn(required: QuorumRequirements) {
  const text = ({ duringLoss = [] }: QuorumRow) => {
    if (duringLoss.length === 0) return "–";
    const { p99Ns, isOverloaded } = summarizeOutage(duringLoss, required);
    return isOverloaded ? OVERLOADED : formatNanoseconds(p99Ns);
  };
  const [side, other] = selectLimitedSides(required);
  const title = other === undefined ? `${side!.slice(0, -1)} p99 in` : "p99 in";
  return { name: [title, "an outage"], text };
}

function selectSettingColumns([first]: readonly QuorumRow[]): readonly Column[] {
  if (first?.readLevel === undefined) {
    return [
      { name: "R", text: ({ r }) => `${r}` },
      { name: "W", text: ({ w }) => `${w}` },
    ];
  }
  return [
    { name: "reads", text: ({ readLevel }) => readLevel! },
    { name: "writes", text: ({ writeLevel }) => writeLevel! },
  ];
}

/** Rows with consistency levels instead of R and W also get a column for each data centre. */
function selectConsistencyColumns(rows: readonly QuorumRow[]): readonly Column[] {
  const observed = [
    ...(rows.some(({ staleForMs }) => staleForMs !== undefined)
      ? [STALENESS_P50, STALENESS_MAX]
      : []),
    ...(rows.some(({ withLoss }) => withLoss !== undefined) ? [STALE_IN_OUTAGE] : []),
  ];
  const siblings = rows.some((row) => row.siblingReadFraction) ? [SIBLINGS] : [];
  const failures = [...siblings, ...selectFailureColumns(rows)];
  const [first] = rows;
  if (first?.hasSteps) return [FRESHNESS_GUARANTEE, ...failures];
  const predicted = rows.some((row) => row.predictedStaleFraction !== null) ? [PREDICTED] : [];
  if (first?.readLevel === undefined) return [STALE_READS, ...predicted, ...observed, ...failures];
  const centres = Object.keys(first.centres ?? {}).map((dc) => ({
    name: `in ${dc}`,
    omissionOrder: 4,
    text: (row: QuorumRow) => formatSharePercent(row.centres![dc]!.staleReadFraction),
  }));
  return [STALE_READS, ...predicted, ...centres, ...observed, ...failures];
}

function hasFailures(rows: readonly QuorumRow[]): boolean {
  return rows.some(({ lostUpdates, availability, failedCheck }) => {
    return (lostUpdates ?? 0) > 0 || availability < 1 || failedCheck !== undefined;
  });
}

/** Returns the requirements that each checked setting misses. */
export function listMisses({ checked }: QuorumAdvice, required: QuorumRequirements): string[] {
  return checked.map((each) => {
    if (each.row.failedCheck !== undefined) return "failed a check";
    const hasFailures = each.shortfalls.some((shortfall) => "failedRequests" in shortfall);
    const name = (kind: string) => (kind === "rate" && hasFailures ? "failed requests" : kind);
    const text = listMissed(each).map(name).join(", ");
    return text && isUndecided(each, required) ? `${text}?` : text;
  });
}

/** Formats tables with what decides the answer: the limited values, and their misses. */
function formatShortTables(tables: readonly SettingTable[], width: number): TextLine[][] {
  const rows = tables.flatMap((table) => table.rows);
  const missed = tables.flatMap((table) => table.misses!);
  const misses: Column = { name: "unmet", text: (_, setting) => missed[rows.indexOf(setting)]! };
  const speed = selectSpeedColumns(tables).filter((column) => column !== FRESHNESS_GUARANTEE);
  const rest = [WORST_STALENESS, ...selectFailureColumns(rows)];
  const hasMisses = missed.some(Boolean);
  const format = (columns: readonly Column[]) => {
    const built = tables.map((each) => {
      const table = buildTable(each, [...columns, ...rest, ...(hasMisses ? [misses] : [])]);
      return { ...table, textColumns: [0, 1, ...(hasMisses ? [table.head.length - 1] : [])] };
    });
    return formatTables(built, width);
  };
  const tails = speed.filter(({ name }) => !name.includes("p50"));
  const withoutRate = tails.filter(({ name }) => typeof name !== "string");
  const limited = withoutRate.filter(({ omissionOrder }) => omissionOrder === undefined);
  const choices = [speed, tails, withoutRate, limited].map(format);
  return choices.find((lines) => fitsWidth(lines.flat(), width)) ?? choices.at(-1)!;
}

/** "0 %" would look like a setting that meets a limit of 0, which only a guarantee does. */
const WORST_STALENESS = {
  name: ["stale", "reads"],
  text: (row: QuorumRow): string => {
    const { staleReadFraction: measured, withLoss, promisesFresh, farFromPrediction } = row;
    const predicted = (farFromPrediction && row.predictedStaleFraction) || 0;
    const worst = Math.max(measured ?? 0, withLoss?.staleReadFraction ?? 0, predicted);
    if (worst === 0) return promisesFresh && !row.failedCheck ? "never" : "possible";
    const source = worst === measured ? "" : worst === predicted ? " predicted" : " in an outage";
    return formatSharePercent(worst) + source;
  },
};

export function formatTradeoffs(
  tradeoffs: readonly CheckedQuorum[],
  required: QuorumRequirements,
  width: number,
): TextLine[] {
  const rows = tradeoffs.map((checked) => {
    const { row } = checked;
    const { p99Ns, isOverloaded } = summarizeOutage([row, ...(row.duringLoss ?? [])], required);
    const isPair = row.level === null && row.readLevel !== undefined;
    return [
      `  ${describeConcession(checked, required)}`,
      isPair ? `${row.readLevel} / ${row.writeLevel}` : formatQuorumName(row),
      isOverloaded ? OVERLOADED : formatNanoseconds(p99Ns),
      WORST_STALENESS.text(row),
    ];
  });
  const hasPairs = tradeoffs.some(({ row }) => row.level === null && row.readLevel !== undefined);
  const take = hasPairs ? "take (reads / writes)" : "take";
  const head = ["  if you accept", take, "p99", "stale reads"];
  return formatTable({ head, rows, textColumns: [0, 1] }, width);
}

function buildTable({ rows, recommended }: SettingTable, columns: readonly Column[]): Table {
  const [reads, writes] = selectSettingColumns(rows) as [Column, Column];
  return {
    head: [reads, writes, ...columns].map(({ name }) => name),
    rows: rows.map((row) => [
      reads.text(row, row),
      { text: writes.text(row, row) as string, mark: row === recommended ? "best" : undefined },
      ...columns.map(({ text }) => text(getRecommendedValues(row), row)),
    ]),
  };
}

/**
 * Returns the lines of each table. All get one layout, unless they measure different things, such
 * as steps and reads. The rows keep the order of the settings, and only the recommended one is
 * marked: the fastest setting is usually the least consistent one, so it is not the best.
 */
export function formatSettingTables(
  tables: readonly SettingTable[],
  options: TableOptions,
): TextLine[][] {
  const measured = tables.filter(({ rows }) => rows.length > 0);
  const kinds = Map.groupBy(measured, ({ rows, misses }) => {
    const { hasSteps, hasNoCapacity, readLevel, conflicts, centres = {} } = rows[0]!;
    const kind = [hasSteps, hasNoCapacity, !readLevel, conflicts, Object.keys(centres)];
    return JSON.stringify([!misses, ...kind]);
  });
  const entries = [...kinds.values()].flatMap((alike) => {
    const isShort = alike[0]!.misses !== undefined;
    const lines = isShort
      ? formatShortTables(alike, options.width)
      : formatFullTables(alike, options);
    return alike.map((table, i) => [table, lines[i]!] as const);
  });
  const linesByTable = new Map(entries);
  return tables.map((table) => linesByTable.get(table) ?? []);
}

/** Columns that cannot be left out, and do not fit, form a second table on consistency. */
function formatFullTables(tables: readonly SettingTable[], options: TableOptions): TextLine[][] {
  const { width } = options;
  const rows = tables.flatMap((table) => table.rows);
  const speed = selectSpeedColumns(tables);
  const consistency = selectConsistencyColumns(rows);
  const format = (columns: readonly Column[]) => {
    return formatTables(
      tables.map((table) => buildTable(table, columns)),
      width,
    );
  };
  const all = [...speed, ...consistency];
  const formatWithout = (omitted: readonly Column[]) => {
    return format(all.filter((column) => !omitted.includes(column)));
  };
  const omitted = listOmissions(all, options).find((columns) => {
    return fitsWidth(formatWithout(columns).flat(), width);
  });
  const [first, second] = omitted ? [formatWithout(omitted)] : [speed, consistency].map(format);
  const titles = (omitted ?? []).map(({ name }) => name);
  const scope = rows.some(({ withLoss }) => withLoss) ? " in the runs without an outage" : "";
  const isHealthy = !hasFailures(rows) && !rows[0]!.hasSteps;
  const kept = rows.some(({ mergedWrites }) => mergedWrites === 0) ? "write" : "update";
  return first!.map((lines, i) => [
    ...lines,
    ...(second ? ["", ...second[i]!] : []),
    ...(i === tables.length - 1 ? formatOmissions(titles, width) : []),
    ...(isHealthy ? [`No operation failed and no ${kept} was lost${scope}.`] : []),
  ]);
}
