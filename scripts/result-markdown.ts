// Writes results into the marked regions of a page. A region lies between the lines
// `<!-- results: NAME -->` and `<!-- end -->`; NAME is `machine`, `chart` or a table of
// result-tables.ts.

import path from "node:path";
import { findDriverShare } from "../reports/analysis/driver-share.ts";
import {
  CHOICE_OPS_PER_SEC,
  formatMetric,
  type Metric,
  PEAK_MEMORY,
  readMedian,
  readSamples,
  SETTLED_OPS_PER_SEC,
} from "../reports/analysis/metrics.ts";
import { compareEnvironments } from "../reports/analysis/provenance.ts";
import { rank } from "../reports/analysis/ranking.ts";
import { findProblem } from "../reports/analysis/validity.ts";
import { RANKING_RUNS_MIN } from "../reports/analysis/verdict.ts";
import {
  ABSENT,
  formatBytes,
  formatCount,
  formatDigits,
  formatNanoseconds,
} from "../reports/format.ts";
import { getLibraryFacts } from "../reports/model/library.ts";
import type { Result, Row } from "../reports/model/result.ts";
import { getKeyEngine } from "../reports/stored/store-keys.ts";
import { formatInterval } from "../reports/text/comparison-text.ts";
import { formatDriverShare } from "../reports/text/driver-share-text.ts";
import { formatMarkdownTable } from "../reports/text/markdown-table.ts";
import { joinCell } from "../reports/text/table.ts";
import {
  CHART,
  EXPERIMENTS_DIR,
  type ExperimentName,
  RESULT_TABLES,
  type ResultLine,
  type ResultTable,
} from "./result-tables.ts";

export type ExperimentResults = ReadonlyMap<ExperimentName, Result>;

const REGION = /^<!-- results: (\S+) -->\n[\s\S]*?^<!-- end -->$/gm;
const NOT_MEASURED = "not measured";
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
  if (name !== "chart") return formatResultTable(RESULT_TABLES[name]!, results, dir);
  const picture = `![The rate of overwrites of each engine over time](${CHART.file})`;
  return results.has(CHART.experiment) ? picture : "The chart has not been measured.";
}

/** Returns the name of a row's engine, without its label and settings. */
export function getEngineName({ engine, store }: Row): string {
  return store?.engine ?? getKeyEngine(engine);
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

function formatResultTable(table: ResultTable, results: ExperimentResults, dir: string): string {
  const { columns, lines, getColumn = getEngineName, isSummary = false } = table;
  const link = (text: string, name: string) => `[${text}](${dir}/${name}.yaml)`;
  const isMixed = new Set(lines.map(({ experiment }) => experiment)).size > 1;
  const shown: Row[] = [];
  let profiles = columns.map(() => DEFAULTS);
  const body = lines.flatMap((line) => {
    const label = isMixed ? link(line.label, line.experiment) : line.label;
    const result = results.get(line.experiment);
    if (result === undefined) return [[label, ...columns.map((_, i) => (i ? "" : NOT_MEASURED))]];
    const rows = result.rows.filter(({ benchmark }) => benchmark === line.benchmark);
    const entries = columns.map((column) => rows.filter((row) => getColumn(row) === column));
    shown.push(...entries.flat());
    const cells = [label, ...formatCells(entries, chooseMetric(line, rows), !isSummary)];
    const previous = profiles;
    profiles = entries.map((entry, i) => (entry[0] ? formatProfiles(entry[0]) : previous[i]!));
    const hasSameProfiles = profiles.every((text, i) => text === previous[i]);
    return isSummary || hasSameProfiles ? [cells] : [["*profiles*", ...profiles], cells];
  });
  const head = ["", ...columns.map((column) => (table.getColumn ? column : `\`${column}\``))];
  // The cells are Markdown already, and their only text is from our own experiments.
  const text = formatMarkdownTable({ head, rows: body }, (cell) => cell).join("\n");
  if (isMixed) return text;
  const { experiment } = lines[0]!;
  return `${text}\n\nFrom ${link(`${experiment}.yaml`, experiment)}${describeConditions(shown)}.`;
}

function formatProfiles({ store }: Row): string {
  const names = listLabelProfiles(store?.label);
  return names.length === 0 ? DEFAULTS : `*${names.join(", ")}*`;
}

function describeConditions(all: readonly Row[]): string {
  const rows = all.filter(({ failure }) => failure === undefined);
  if (rows.length === 0) return "";
  const list = (format: (row: Row) => string) => listDistinct(rows.map(format), " and ");
  const [records, values, caches] = [
    list((row) => formatCount(row.records)),
    list((row) => formatBytes(row.valueBytes)),
    list((row) => formatBytes(row.cacheBytes)),
  ];
  const counts = [...Map.groupBy(rows, ({ benchmark }) => benchmark).values()].map((each) => {
    return Math.max(...each.map(({ run }) => run));
  });
  const runs = listDistinct([`${Math.min(...counts)}`, `${Math.max(...counts)}`], " to ");
  const times = rows.map(({ elapsedNs }) => elapsedNs);
  const lengths = [Math.min(...times), Math.max(...times)].map((ns) => formatNanoseconds(ns));
  const data = `${records} records with values of ${values}, cache ${caches}`;
  return `: ${data}; ${runs} runs each, of ${listDistinct(lengths, " to ")}`;
}

/** Subtracts the memory of the harness, which `null` shows in the same repeat. */
function chooseMetric({ metric }: ResultLine, rows: readonly Row[]): Metric {
  if (metric !== PEAK_MEMORY) return metric;
  const harnessRows = rows.filter((row) => row.engine === "null" && !findProblem([row], metric));
  const harness = readSamples(harnessRows, metric);
  const read = (row: Row) => {
    const [peak, base] = [metric.read(row), harness.get(row.run)];
    return peak === undefined || base === undefined ? undefined : Math.max(0, peak - base);
  };
  return { ...metric, read };
}

/** Less memory above `null` is within the noise of `null`, which would widen every interval. */
const COMPARED_BYTES_MIN = 10 * 2 ** 20;

/** Such an engine uses the page cache as its own, so its other memory compares with nothing. */
function isMostlyMapped({ costs }: Row): boolean {
  return (costs?.peakSharedBytes ?? 0) > 1.5 * (costs?.peakAnonymousBytes ?? Infinity);
}

/** Returns each entry's median, and with `hasRatios` the comparison of the first entry with it. */
function formatCells(
  entries: readonly (readonly Row[])[],
  metric: Metric,
  hasRatios: boolean,
): string[] {
  const durability = entries.flat()[0]?.durability;
  const isMemory = metric.name === PEAK_MEMORY.name;
  const isSettled = (row: Row) => SETTLED_OPS_PER_SEC.read(row) !== undefined;
  const countsCompactions = metric === CHOICE_OPS_PER_SEC && entries.flat().some(isSettled);
  const nameProblem = (rows: readonly Row[]) => {
    const otherLevel = rows.find((row) => row.durability !== durability)?.durability;
    if (otherLevel !== undefined) return `durability ${otherLevel}`;
    if (isMemory && rows.some(isMostlyMapped)) return "and mapped files";
    const isUnsettled = countsCompactions && !rows.every(isSettled);
    return findProblem(rows, metric)?.kind ?? (isUnsettled ? "without compactions" : undefined);
  };
  const samples = new Map(
    entries
      .filter((rows) => nameProblem(rows) === undefined)
      .map((rows) => [rows, readSamples(rows, metric)] as const)
      .filter(([, values]) => values.size >= RANKING_RUNS_MIN)
      .filter(([, values]) => !isMemory || Math.min(...values.values()) >= COMPARED_BYTES_MIN),
  );
  const ranking = rank(samples, { better: metric.better ?? "higher" });
  const reference = entries[0]!;
  return entries.map((rows) => {
    const successful = rows.filter(({ failure }) => failure === undefined);
    const median = readMedian(successful, metric);
    const text = median === undefined ? ABSENT : formatMetric(metric.unit, median);
    const value = joinCell({ text, remark: formatDriverShare(findDriverShare(rows, metric)) });
    const problem = nameProblem(rows);
    if (problem !== undefined) return `${value} (${problem})`;
    if (!hasRatios || rows === reference || !samples.has(rows) || !samples.has(reference))
      return value;
    const comparison = ranking.compare(reference, rows);
    const ratio = `${formatDigits(comparison.ratio)} (${formatInterval(comparison)})`;
    const mark = comparison.isWithinOverhead ? WITHIN_OVERHEAD_MARK : MARKS[comparison.verdict];
    return `${value}<br>${ratio}${mark}`;
  });
}
