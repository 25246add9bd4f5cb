// Writes results into the marked regions of a page. A region lies between the lines
// `<!-- results: NAME -->` and `<!-- end -->`; NAME is `machine`, `summary`, `chart` or a table
// of result-tables.ts.

import path from "node:path";
import { findDriverShare } from "../../reports/analysis/metrics/driver-share.ts";
import { formatMetric, readMedian } from "../../reports/analysis/metrics/metrics.ts";
import { compareEnvironments } from "../../reports/analysis/provenance.ts";
import { listPossibleLeaders } from "../../reports/analysis/statistics/ranking.ts";
import {
  ABSENT,
  formatBytes,
  formatCount,
  formatDigits,
  formatNanoseconds,
} from "../../reports/format.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { getLibraryFacts } from "../../reports/model/row/library.ts";
import { formatInterval } from "../../reports/text/comparison-text.ts";
import { formatDriverShare } from "../../reports/text/driver-share-text.ts";
import { formatMarkdownTable } from "../../reports/text/layout/markdown-table.ts";
import { joinCell } from "../../reports/text/layout/table.ts";
import { type Entry, getEngineName, type RankedLine, rankLine } from "./result-ranking.ts";
import {
  B_TREES,
  CHART,
  EXPERIMENTS_DIR,
  type ExperimentName,
  NATIVE_LSM_TREES,
  RESULT_TABLES,
  type ResultTable,
  SERVICE_ENGINES,
  SUMMARY_LINES,
} from "./result-tables.ts";

export type ExperimentResults = ReadonlyMap<ExperimentName, Result>;

const REGION = /^<!-- results: (\S+) -->\n[\s\S]*?^<!-- end -->$/gm;
const DEFAULTS = "*defaults*";
const MARKS = { better: " ▲", worse: " ▼", equivalent: " =", inconclusive: "" };
const WITHIN_OVERHEAD_MARK = " ○";

/** Lists the regions of a page, each with the heading above it. */
export function listRegions(page: string): { name: string; heading: string }[] {
  return [...page.matchAll(REGION)].map(({ 1: name, index }) => {
    const heading = [...page.slice(0, index).matchAll(/^#+ (.*)/gm)].at(-1)?.[1] ?? "";
    return { name: name!, heading };
  });
}

/** @param file the path of the page in the repository, to which links are relative */
export function fillRegions(page: string, file: string, results: ExperimentResults): string {
  const dir = path.posix.relative(path.posix.dirname(file), EXPERIMENTS_DIR);
  return page.replaceAll(REGION, (_, name: string) => {
    return `<!-- results: ${name} -->\n\n${formatRegion(name, results, dir)}\n\n<!-- end -->`;
  });
}

function formatRegion(name: string, results: ExperimentResults, dir: string): string {
  if (name === "machine") return describeMachine([...results.values()]);
  if (name === "summary") return formatSummary(results, dir);
  if (name !== "chart") return formatResultTable(RESULT_TABLES[name]!, results, dir);
  const picture = `![The rate of overwrites of each engine over time](${CHART.file})`;
  return results.has(CHART.experiment) ? picture : "The chart has not been measured.";
}

/** The experiments name a tuned store `ENGINE.PROFILE.PROFILE`. */
function listLabelProfiles(label: string | undefined): string[] {
  return label?.split(".").slice(1) ?? [];
}

function listDistinct(texts: readonly string[], separator: string): string {
  return [...new Set(texts)].join(separator);
}

function describeDriver(row: Row): string {
  const version = /\d[\d.]*/.exec(row.engineVersion)?.[0] ?? "";
  const flaw = getLibraryFacts(row)?.hasHardwareCrc === false ? " (software CRC)" : "";
  return `${getEngineName(row)} ${version}${flaw}`;
}

function describeMachine(results: readonly Result[]): string {
  if (results.length === 0) return "Nothing has been measured yet.";
  const { environment } = results[0]!;
  const { cpuModel, cores, memoryBytes, fileSystem, kernel, node, gitCommit } = environment;
  const days = results.flatMap((each) => [each.startedAt, each.finishedAt]).sort();
  const period = listDistinct([days[0]!.slice(0, 10), days.at(-1)!.slice(0, 10)], " to ");
  const machine = [cpuModel, `${cores} cores`, formatBytes(memoryBytes), fileSystem, kernel];
  const isChanged = compareEnvironments(environment, { ...environment, gitChanges: {} }).length > 0;
  const code = (gitCommit?.slice(0, 8) ?? environment.ringbench) + (isChanged ? " (modified)" : "");
  const drivers = results
    .flatMap(({ rows }) =>
      rows.filter(({ via, driverOverhead }) => via === "driver" || driverOverhead),
    )
    .map(describeDriver);
  const versions = listDistinct([`Node ${node}`, `ringbench ${code}`, ...drivers], ", ");
  return `Measured ${period} on ${machine.filter(Boolean).join(", ")}, with ${versions}.`;
}

function formatLink(text: string, experiment: ExperimentName, dir: string): string {
  return `[${text}](${dir}/${experiment}.yaml)`;
}

/** The cells are Markdown already, and their only text is from our own experiments. */
function formatGrid([head, ...rows]: readonly string[][], textColumns = [0]): string {
  return formatMarkdownTable({ head: head!, rows, textColumns }, (cell) => cell).join("\n");
}

function formatResultTable(table: ResultTable, results: ExperimentResults, dir: string): string {
  const { experiment } = table.lines[0]!;
  const source = formatLink(`${experiment}.yaml`, experiment, dir);
  const result = results.get(experiment);
  if (result === undefined) return `The experiment ${source} has not been measured.`;
  const shown: Row[] = [];
  let profiles = table.engines.map(() => DEFAULTS);
  const body = table.lines.flatMap((line) => {
    const ranked = rankLine(line, table.engines, result);
    shown.push(...ranked.entries.flatMap(({ rows }) => rows));
    const cells = [line.label, ...ranked.entries.map((entry) => formatCell(entry, ranked))];
    const previous = profiles;
    profiles = ranked.entries.map(({ rows }, i) => {
      return rows[0] ? formatProfiles(rows[0]) : previous[i]!;
    });
    const hasSameProfiles = profiles.every((text, i) => text === previous[i]);
    return hasSameProfiles ? [cells] : [["*profiles*", ...profiles], cells];
  });
  const grid = [["", ...table.engines.map((engine) => `\`${engine}\``)], ...body];
  // Many engines do not fit across a page, so each gets a row.
  const isTurned = table.engines.length > table.lines.length + 1;
  const turn = () => grid[0]!.map((_, i) => grid.map((cells) => cells[i]!));
  return `${formatGrid(isTurned ? turn() : grid)}\n\nFrom ${source}${describeConditions(shown)}.`;
}

function formatSummary(results: ExperimentResults, dir: string): string {
  const head = ["", "winner", "best native LSM tree", "best B-tree", "`lsm`"];
  const body = SUMMARY_LINES.map((line) => {
    const label = formatLink(line.label, line.experiment, dir);
    const result = results.get(line.experiment);
    if (result === undefined) return [label, "not measured", "", "", ""];
    const ranked = rankLine(line, SERVICE_ENGINES, result);
    const formatBest = (engines: readonly string[]) => {
      const best = ranked.ranking.places.flat().find(({ engine }) => engines.includes(engine));
      return best ? `\`${best.engine}\` ${formatValue(best, ranked)}` : ABSENT;
    };
    const own = formatValue(ranked.entries[0]!, ranked);
    return [label, formatWinners(ranked), formatBest(NATIVE_LSM_TREES), formatBest(B_TREES), own];
  });
  return formatGrid([head, ...body], [0, 1]);
}

/** Also names the engines that have no rank, since one of them may be the best. */
function formatWinners({ entries, ranking }: RankedLine): string {
  const list = (some: readonly Entry[], type: Intl.ListFormatType) => {
    return new Intl.ListFormat("en-GB", { type }).format(some.map(({ engine }) => `\`${engine}\``));
  };
  const winners = list(listPossibleLeaders(ranking), "disjunction") || ABSENT;
  const unranked = entries.filter(({ isRanked }) => !isRanked);
  if (unranked.length === 0) return winners;
  return `${winners} (not ranked: ${list(unranked, "conjunction")})`;
}

function formatValue({ rows, problem }: Entry, { metric }: RankedLine): string {
  const successful = rows.filter(({ failure }) => failure === undefined);
  const median = readMedian(successful, metric);
  const text = median === undefined ? ABSENT : formatMetric(metric.unit, median);
  const value = joinCell({ text, remark: formatDriverShare(findDriverShare(rows, metric)) });
  return problem === undefined ? value : `${value} (${problem})`;
}

/** Returns the entry's median, and the comparison of the first entry with it. */
function formatCell(entry: Entry, line: RankedLine): string {
  const value = formatValue(entry, line);
  const reference = line.entries[0]!;
  if (entry === reference || !entry.isRanked || !reference.isRanked) return value;
  const comparison = line.ranking.compare(reference, entry);
  const ratio = `${formatDigits(comparison.ratio)} (${formatInterval(comparison)})`;
  const mark = comparison.isWithinOverhead ? WITHIN_OVERHEAD_MARK : MARKS[comparison.verdict];
  return `${value}<br>${ratio}${mark}`;
}

function formatProfiles({ store }: Row): string {
  const names = listLabelProfiles(store?.label);
  return names.length === 0 ? DEFAULTS : `*${names.join(", ")}*`;
}

function describeConditions(all: readonly Row[]): string {
  const rows = all.filter(({ failure }) => failure === undefined);
  if (rows.length === 0) return "";
  const list = (format: (row: Row) => string) => listDistinct(rows.map(format), " and ");
  const records = list((row) => formatCount(row.records));
  const values = list((row) => formatBytes(row.valueBytes));
  const caches = list((row) => formatBytes(row.cacheBytes));
  const counts = [...Map.groupBy(rows, ({ benchmark }) => benchmark).values()].map((each) => {
    return Math.max(...each.map(({ run }) => run));
  });
  const runs = listDistinct([`${Math.min(...counts)}`, `${Math.max(...counts)}`], " to ");
  const times = rows.map(({ elapsedNs }) => elapsedNs);
  const lengths = [Math.min(...times), Math.max(...times)].map((ns) => formatNanoseconds(ns));
  const data = `${records} records with values of ${values}, cache ${caches}`;
  return `: ${data}; ${runs} runs each, of ${listDistinct(lengths, " to ")}`;
}
