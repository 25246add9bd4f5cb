// Builds a table with a column for each engine, and a row for each metric. A cell has the median,
// and the engine's share of the row's leader.

import { findDriverShare } from "../../reports/analysis/metrics/driver-share.ts";
import { formatMetric, readMedian } from "../../reports/analysis/metrics/metrics.ts";
import { listPossibleLeaders } from "../../reports/analysis/statistics/ranking.ts";
import { ABSENT } from "../../reports/format.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { findVerdictObstacle } from "../../reports/text/comparison-text.ts";
import { formatDriverShare } from "../../reports/text/driver-share-text.ts";
import { joinCell, type Table } from "../../reports/text/layout/table.ts";
import { type Entry, getEngineName, type RankedLine, rankLine } from "./result-ranking.ts";
import type { ShareLine } from "./result-tables.ts";

const ENGINE_ORDER = [
  ...["lsm", "lsm-unmapped", "hashlog", "memory"],
  ...["rocksdb-native", "pebble", "badger", "fjall"],
  ...["lmdb-native", "bbolt", "redb", "sqlite-native"],
];
const VERDICT_WORDS = {
  better: "undecided",
  inconclusive: "undecided",
  equivalent: "equivalent",
  worse: undefined,
};

/** The cells are Markdown. */
export function buildShareTable(lines: readonly ShareLine[], { rows }: Result): Table {
  const byEngine = [...Map.groupBy(rows, ({ engine }) => engine).values()].sort((a, b) => {
    return ENGINE_ORDER.indexOf(getEngineName(a[0]!)) - ENGINE_ORDER.indexOf(getEngineName(b[0]!));
  });
  const body = lines.map(({ label, metric }) => {
    const line = rankLine(metric, byEngine);
    return [label, ...line.entries.map((entry) => formatCell(entry, line))];
  });
  return {
    head: ["", ...byEngine.map(([row]) => `\`${getEngineName(row!)}\``)],
    rows: [...body, ["*profiles*", ...byEngine.map(([row]) => formatProfiles(row!))]],
  };
}

function formatValue({ rows, problem }: Entry, { metric }: RankedLine): string {
  const successful = rows.filter(({ failure }) => failure === undefined);
  const median = readMedian(successful, metric);
  const text = median === undefined ? ABSENT : formatMetric(metric.unit, median);
  const value = joinCell({ text, remark: formatDriverShare(findDriverShare(rows, metric)) });
  return problem === undefined ? value : `${value} (${problem})`;
}

function formatCell(entry: Entry, line: RankedLine): string {
  const value = formatValue(entry, line);
  const { ranking, entries, metric } = line;
  const leader = ranking.places[0]?.[0];
  if (leader === undefined || !entry.isRanked) return value;
  if (entry === leader) {
    // An engine without a rank may be better still.
    const isClear = listPossibleLeaders(ranking).length === 1 && entries.every((it) => it.isRanked);
    return isClear ? `**${value}**<br>**leader**` : `${value}<br>100 %`;
  }
  const comparison = ranking.compare(entry, leader);
  const toShare = (ratio: number) => 100 * (metric.better === "lower" ? 1 / ratio : ratio);
  const [low, high] = comparison.interval.map(toShare).sort((a, b) => a - b) as [number, number];
  const interval = Number.isFinite(high)
    ? `${formatShare(low)} to ${formatShare(high)}`
    : `at least ${formatShare(low)}`;
  const share = `${formatShare(toShare(comparison.ratio))} % (${interval})`;
  const doubt = VERDICT_WORDS[comparison.verdict];
  return [value, share, doubt, findVerdictObstacle(comparison)].filter(Boolean).join("<br>");
}

function formatShare(percent: number): string {
  return percent >= 10 ? percent.toFixed(0) : percent.toPrecision(2);
}

/** The experiments name a tuned engine `ENGINE.PROFILE.PROFILE`. */
function formatProfiles({ store }: Row): string {
  return `*${store?.label?.split(".").slice(1).join(", ") || "defaults"}*`;
}
