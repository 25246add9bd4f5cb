// Writes a report directory: `report.html` for people, and the same data for programs.
//
//   report.html            the report
//   result.json            the result itself; result-1.json, result-2.json, ... for several
//   rows.csv               one line per run and operation
//   medians.csv            medians over the repeats of each setting, and the prediction error
//   intervals.csv          one line per interval
//   events.csv             one line per flush, compaction, merge, snapshot or stall of an engine
//   claims.md, .xml        the claims and their verdicts, as Markdown and as JUnit XML
//   samples.csv            the engines' own statistics, one line per second
//   recovery.csv           the hints and repairs of a cluster with faults, one line per sample
//   outages.csv            one line per outage: its times, counts and outcome
//   histograms/NAME.hlog   interval log of a row by service time, tags are operations
//   histograms/NAME.hgrm   percentile distribution of a row by service time, in microseconds
//   histograms/NAME.response.hlog, .hgrm   the same by response time, in open loop
//
// NAME consists of the engine, the benchmark, the settings and conditions that vary between runs,
// and the run number. If there are several results, it is prefixed with the result's number.

import { existsSync, mkdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { labelResults } from "../analysis/groups.ts";
import {
  decodeRowHistogram,
  formatIntervalName,
  type LatencyClock,
  readHistogram,
} from "../analysis/metrics/latencies.ts";
import { formatLogHeader, formatLogInterval } from "../hdr/interval-log.ts";
import type { ReportPaths } from "../model/commands/written-files.ts";
import type { Result, Row } from "../model/result.ts";
import { type ReportOptions, reportHtml } from "../page/report-page.ts";
import { createSettingDescriber } from "../stored/store-keys.ts";
import { toSingleLine } from "../text/layout/plain-text.ts";
import { CLAIM_FILES } from "./claims.ts";
import { formatEventsCsv, formatMediansCsv, formatRowsCsv, formatSamplesCsv } from "./csv.ts";
import { formatIntervalsCsv } from "./interval-csv.ts";
import { formatPercentileDistribution } from "./percentile-text.ts";
import { formatOutagesCsv, formatRecoveryCsv } from "./recovery-csv.ts";

/** Paths of the files in histograms/. */
export interface HistogramPaths {
  readonly hlogs: readonly string[];
  readonly hgrms: readonly string[];
}

const NANOSECONDS_PER_MICROSECOND = 1000;
const NAME_LENGTH_MAX = 120;

/** Writes one file. If the write fails, the previous version of the file is kept. */
type Save<T> = (path: string, content: T) => void;

/**
 * Writes the report of one result, or a comparison of several. Creates the directory if necessary,
 * and replaces the files of an earlier report in it.
 *
 * @param results at least one result.
 * @param save `saveResult` writes the results; `saveDerived` writes the files derived from them.
 * @param histograms writes histograms/, possibly on another thread while this one renders the page.
 * @throws ReportError REPORT_HISTOGRAM if a histogram cannot be decoded, before anything is written
 *         to `report.html`. Errors from node:fs and from the save functions propagate unchanged.
 */
export async function writeReport(
  dir: string,
  results: readonly Result[],
  [saveResult, saveDerived]: readonly [Save<Result>, Save<string>],
  options: ReportOptions = {},
  histograms: () => HistogramPaths | Promise<HistogramPaths> = () =>
    writeHistograms(dir, results, saveDerived),
): Promise<ReportPaths> {
  const labels = labelResults(results, options.labels);
  mkdirSync(join(dir, "histograms"), { recursive: true });
  // Write the results first, because everything else can be regenerated from them.
  const resultPaths = nameResultFiles(results.length).map((name, i) => {
    const path = join(dir, name);
    saveResult(path, results[i]!);
    return path;
  });
  const [paths, texts] = await Promise.all([
    histograms(),
    renderReportFiles(
      results.map((result) => unlinkMissingProfiles(result, dir)),
      labels,
      options,
    ),
  ]);
  const write = (name: string, text: string): string => {
    const path = join(dir, name);
    saveDerived(path, text);
    return path;
  };
  if (results.some(({ claims = [] }) => claims.length > 0)) {
    for (const { name, format } of CLAIM_FILES) write(name, format(results));
  } else removeClaimFiles(dir);
  return {
    html: write("report.html", texts.html),
    results: resultPaths,
    rowsCsv: write("rows.csv", texts.rowsCsv),
    mediansCsv: write("medians.csv", texts.mediansCsv),
    intervalsCsv: write("intervals.csv", texts.intervalsCsv),
    eventsCsv: write("events.csv", texts.eventsCsv),
    samplesCsv: write("samples.csv", texts.samplesCsv),
    recoveryCsv: write("recovery.csv", texts.recoveryCsv),
    outagesCsv: write("outages.csv", texts.outagesCsv),
    ...paths,
  };
}

/** Returns the names under which a report stores this many results. */
export function nameResultFiles(count: number): string[] {
  return count > 1
    ? Array.from({ length: count }, (_, i) => `result-${i + 1}.json`)
    : ["result.json"];
}

/** Removes the verdicts of an earlier report, but no other file that has their name. */
export function removeClaimFiles(dir: string): void {
  for (const { name, mark } of CLAIM_FILES) {
    const path = join(dir, name);
    const isFile = statSync(path, { throwIfNoEntry: false })?.isFile();
    if (isFile && readFileSync(path, "utf8").includes(mark)) rmSync(path);
  }
}

/** The profiles lie beside the first report of a result, and not beside later ones. */
function unlinkMissingProfiles(result: Result, dir: string): Result {
  const explanations = result.explanations?.map((explanation) => {
    const { profile } = explanation;
    if (profile === undefined) return explanation;
    const threads = profile.threads.map(({ file, ...thread }) => {
      return file !== undefined && existsSync(join(dir, file)) ? { ...thread, file } : thread;
    });
    return { ...explanation, profile: { ...profile, threads } };
  });
  return explanations === undefined ? result : { ...result, explanations };
}

/**
 * This is async so that an error becomes a rejection, which `Promise.all` handles together with any
 * rejection from writing the histograms.
 */
async function renderReportFiles(
  results: readonly Result[],
  labels: readonly string[],
  options: ReportOptions,
) {
  return {
    html: reportHtml(results, options),
    rowsCsv: formatRowsCsv(results, labels),
    mediansCsv: formatMediansCsv(results, labels),
    intervalsCsv: formatIntervalsCsv(results, labels),
    eventsCsv: formatEventsCsv(results, labels),
    samplesCsv: formatSamplesCsv(results, labels),
    recoveryCsv: formatRecoveryCsv(results, labels),
    outagesCsv: formatOutagesCsv(results, labels),
  };
}

/** Writes the files in histograms/, which must exist. Throws the same errors as `writeReport`. */
export function writeHistograms(
  dir: string,
  results: readonly Result[],
  save: Save<string>,
): HistogramPaths {
  const paths = { hlogs: [] as string[], hgrms: [] as string[] };
  const write = (name: string, text: string): string => {
    const path = join(dir, "histograms", name);
    save(path, text);
    return path;
  };
  const taken = new Map<string, number>();
  const getSetting = createSettingDescriber(results);
  for (const [index, result] of results.entries()) {
    for (const row of result.rows) {
      const prefix = results.length > 1 ? `${index + 1}-` : "";
      const { setting, conditions } = getSetting(row);
      const nameParts = [setting, row.benchmark, conditions].filter((text) => text !== "");
      const name = createUniqueName(`${prefix}${nameParts.join("-")}`, `-run${row.run}`, taken);
      for (const clock of ["service", "response"] as const) {
        const stem = clock === "service" ? name : `${name}.response`;
        const hlog = formatIntervalLog(result, row, clock);
        if (hlog !== undefined) paths.hlogs.push(write(`${stem}.hlog`, hlog));
        const histogram = decodeRowHistogram(row, clock);
        if (histogram === undefined) continue;
        const text = formatPercentileDistribution(histogram, NANOSECONDS_PER_MICROSECOND);
        paths.hgrms.push(write(`${stem}.hgrm`, text));
      }
    }
  }
  return paths;
}

/**
 * Formats a row's interval log of service or response times, without the warm-up. Returns undefined
 * if no histograms were recorded.
 */
function formatIntervalLog(result: Result, row: Row, clock: LatencyClock): string | undefined {
  const lines: string[] = [];
  for (const interval of row.intervals) {
    const [histograms, maxNs] =
      clock === "service"
        ? [interval.serviceHistograms, interval.serviceMaxNs]
        : [interval.responseHistograms, interval.responseMaxNs];
    if (interval.warmup || histograms === undefined) continue;
    for (const [operation, base64] of Object.entries(histograms)) {
      const line = readHistogram(formatIntervalName(row, operation), () =>
        formatLogInterval({
          startSeconds: interval.startMs / 1000,
          endSeconds: (interval.startMs + interval.durationMs) / 1000,
          tag: operation.replace(/[,\s\p{Cc}]/gu, "_"),
          histogram: base64,
          max: maxNs?.[operation],
        }),
      );
      lines.push(line);
    }
  }
  if (lines.length === 0) return undefined;
  // A row has no start time of its own, so its offsets count from the start of the result.
  const startTimeMs = Date.parse(result.startedAt) || 0;
  // A line break in a name could start a forged header line.
  const subject = toSingleLine(`${row.engine}, ${row.benchmark}`);
  const comments = [
    `ringbench: ${subject}, run ${row.run}, ${clock} time in nanoseconds`,
    "Timestamps are seconds since the start of the row; the warm-up is excluded.",
  ];
  return formatLogHeader({ comments, startTimeMs, baseTimeMs: startTimeMs }) + lines.join("");
}

/**
 * Returns a file name that is valid on every platform and unique even if case is ignored.
 *
 * @param end a suffix that is kept even if the name has to be truncated.
 * @param taken maps each name in use, in lower case, to the last numeric suffix tried for it.
 */
function createUniqueName(baseName: string, end: string, taken: Map<string, number>): string {
  const start = baseName.replace(/[^A-Za-z0-9._-]+/g, "_").replace(/^[.-]+/, "_");
  const safe = start.slice(0, NAME_LENGTH_MAX - end.length) + end;
  const key = safe.toLowerCase();
  let name = safe;
  let n = taken.get(key) ?? 1;
  while (taken.has(name.toLowerCase())) name = `${safe}_${++n}`;
  taken.set(key, n);
  if (name !== safe) taken.set(name.toLowerCase(), 1);
  return name;
}
