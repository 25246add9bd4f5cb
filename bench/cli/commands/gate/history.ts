// `ringbench gate history`: finds the commits at which performance changed.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { renderTrendPage } from "../../../../reports/index.ts";
import type { GateHistoryDocument } from "../../../../reports/model/commands/gate.ts";
import { isNestedTooDeeply, TOO_DEEP } from "../../../../reports/model/document.ts";
import {
  analyzeSeries,
  CHANGE_POINT_DEFAULTS,
  type ChangePointSettings,
} from "../../../measure/steadiness/change-points.ts";
import { GateError } from "../../../methods/gate/gate-error.ts";
import { addToHistory, readHistory } from "../../../methods/gate/history/run-history.ts";
import {
  findTrends,
  getOverallTrendVerdict,
  type Trend,
} from "../../../methods/gate/history/trend.ts";
import {
  formatTrendHeadline,
  formatTrends,
  toTrendChart,
  toTrendDocument,
} from "../../../methods/gate/history/trend-output.ts";
import { redactHistory, redactRunSet } from "../../../methods/gate/redact-run-set.ts";
import { findSource, isSpeedMetric, type RunSet } from "../../../methods/gate/run-set.ts";
import type { MetricRequest } from "../../../methods/gate/verdict/metric-request.ts";
import { parseCount, parseNumber } from "../../../spec/numbers.ts";
import { checkFolder } from "../../../system/folders.ts";
import { readInput } from "../../../system/input/input-file.ts";
import { Exit, parseList, UsageError } from "../../../system/usage.ts";
import { parseMetrics, readRunSet } from "./flags.ts";
import type { GateContext } from "./run-source.ts";

const EXAMPLE = `
Examples:
  $ ringbench gate history --db runs.sqlite --add result.json
  $ ringbench gate history --db runs.sqlite
  $ ringbench gate history --db runs.sqlite --metrics "readrandom p99" --out trends/
  $ ringbench gate history --series values.json --p 0.01 --min-magnitude 0.1 --json

Exit code 1 if the latest change is a recent regression, 2 if there are too few results.
Method, error rates, and use in CI: docs/guides/gate-history.md.`;

interface HistoryFlags {
  /** A flag of the source of runs. */
  readonly format?: string;
  readonly db?: string;
  readonly add?: readonly string[];
  readonly series?: string;
  readonly commit?: string;
  readonly metrics?: string;
  readonly recent?: string;
  readonly out?: string;
  readonly window: string;
  readonly p?: string;
  readonly minMagnitude?: string;
  readonly minSegment?: string;
  readonly otava?: true;
  readonly json?: true;
}

export function createGateHistoryCommand(
  context: GateContext,
  done: (exit: Exit) => void,
): Command {
  const command = new Command("history")
    .description("find the commits at which performance changed")
    .option("--db <file>", "the history, an SQLite file; created by --add")
    .option(
      "--add <result...>",
      "add results: each a result.json, its folder, or another tool's output, oldest first",
    )
    .option("--commit <id>", "commit of the added results (default: the one recorded in each)")
    .option(
      "--metrics <metric,...>",
      "metrics to analyse (default: the main speed metric of each store and benchmark, and " +
        "settledOpsPerSec, the throughput including compactions)",
    )
    .option("--recent <results>", "a regression is recent within this many results (default: 10)")
    .option(
      "--out <dir>",
      "write trends.html, with a chart of each metric by commit, to this folder",
    )
    .option(
      "--series <file>",
      "analyse a JSON array of numbers, oldest first, instead of a history",
    );
  context.source?.addFlags(command);
  return addChangeFlags(command)
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action((flags: HistoryFlags) => {
      const { db, add, series } = flags;
      if ((series === undefined) === (db === undefined)) {
        throw new UsageError("history requires exactly one of --db FILE and --series FILE");
      }
      const magnitude = Number(flags.minMagnitude);
      if (magnitude >= 1) {
        context.warn(
          `--min-magnitude ${magnitude} means ${100 * magnitude} %; ` +
            `for ${magnitude} %, write ${magnitude / 100}`,
        );
      }
      if (series !== undefined) {
        rejectUnusedFlags(
          flags,
          ["add", "commit", "format", "metrics", "recent", "out"],
          "with --series",
        );
        reportSeries(context, series, flags);
      } else if (add !== undefined) {
        rejectUnusedFlags(
          flags,
          ["metrics", "recent", "out"],
          "with --add: query the history in a separate command",
        );
        addResults(context, db!, add, flags);
      } else {
        rejectUnusedFlags(flags, ["commit", "format"], "without --add");
        done(reportHistory(context, db!, flags));
      }
    });
}

/** Throws UsageError for a flag that would have no effect. */
function rejectUnusedFlags(
  flags: HistoryFlags,
  names: readonly (keyof HistoryFlags)[],
  condition: string,
): void {
  const ignored = names.find((name) => flags[name] !== undefined);
  if (ignored !== undefined) throw new UsageError(`--${ignored} has no effect ${condition}`);
}

function addResults(
  context: GateContext,
  db: string,
  results: readonly string[],
  flags: HistoryFlags,
): void {
  const { commit, json } = flags;
  const sets = results.map((given) => {
    const set = redactRunSet(readRunSet(context, given, flags));
    checkRuns(given, set);
    for (const run of set.leftOut) context.warn(`${given}: left out ${run.text}`);
    for (const line of [...(set.warnings ?? []), ...(set.unreadParts ?? [])]) context.warn(line);
    const added = findSource(set.configuration, context.source)?.prepareForHistory(set, given);
    return { ...(added ?? set), ...(commit !== undefined && { commit }) };
  });
  const added = addToHistory(db, sets);
  const known = sets.length - added;
  const duplicatesNote = known === 0 ? "" : `, ${known} already present`;
  const document: GateHistoryDocument = { added, known };
  context.out(json ? `${JSON.stringify(document)}\n` : `added ${added}${duplicatesNote}\n`);
}

/** Throws GateError for a result without usable runs. `leftOut` describes each excluded run. */
function checkRuns(given: string, { metrics, leftOut }: RunSet): void {
  // Error counts exist even for runs whose speed is unusable, so they do not show that a run is
  // usable.
  const usable =
    leftOut.length === 0 ? metrics : metrics.filter(({ metricName }) => isSpeedMetric(metricName));
  if (usable.some(({ values }) => values.length > 0)) return;
  const reason = leftOut[0]?.text ?? "it contains no runs";
  const problem = `${given} has no usable runs (${reason}), so nothing was added`;
  throw new GateError("GATE_INCOMPARABLE", `${problem}: measure it again`);
}

function reportHistory(context: GateContext, db: string, flags: HistoryFlags): Exit {
  checkFolder("--out", flags.out);
  const trends = readTrends(context, db, flags);
  if (flags.out !== undefined) {
    fs.mkdirSync(flags.out, { recursive: true });
    const page = renderTrendPage(formatTrendHeadline(trends), trends.map(toTrendChart));
    saveFile(path.join(flags.out, "trends.html"), page);
  }
  context.out(flags.json ? `${JSON.stringify(toTrendDocument(trends))}\n` : formatTrends(trends));
  const verdict = getOverallTrendVerdict(trends);
  if (verdict === "insufficient") return Exit.inconclusive;
  return verdict === "regressed" ? Exit.bad : Exit.ok;
}

function readTrends({ source }: GateContext, db: string, flags: HistoryFlags): Trend[] {
  const settings = parseChangePointSettings(flags);
  const recent = parseCount("--recent", flags.recent ?? "10", { min: 1 });
  const wanted = flags.metrics === undefined ? undefined : parseMetricNames(flags.metrics);
  if (!fs.existsSync(db)) {
    throw new UsageError(`${db} does not exist: create it with --db ${db} --add result.json`);
  }
  return (source?.findTrends ?? findTrends)(redactHistory(readHistory(db)), {
    settings,
    recent,
    ...(wanted && { wanted }),
  });
}

function parseMetricNames(list: string): MetricRequest[] {
  const wanted = parseMetrics(parseList("--metrics", list), "--metrics");
  const limited = wanted.find(({ limit, minChange }) => (limit ?? minChange) !== undefined);
  if (limited === undefined) return wanted;
  const advice = "history accepts only metric names; use --min-magnitude for a common threshold";
  throw new UsageError(`--metrics "${limited.text}" has a limit: ${advice}`);
}

/** Largest accepted value in a series; larger values could overflow when squared. */
const VALUE_MAX = 1e100;

function addChangeFlags(command: Command): Command {
  return command
    .option(
      "--window <values>",
      "window length of the first pass, in values",
      `${CHANGE_POINT_DEFAULTS.windowLength}`,
    )
    .option("--p <p>", "largest p-value that counts as a change (default: 0.0001)")
    .option("--min-magnitude <part>", "ignore relative changes smaller than this (default: 0.05)")
    .option("--min-segment <values>", "minimum number of values between changes (default: 3)")
    .option("--otava", "find the same change points as Apache Otava 0.8");
}

function parseChangePointSettings(flags: HistoryFlags): ChangePointSettings {
  const likeOtava = flags.otava === true;
  if (likeOtava && flags.minSegment !== undefined) {
    throw new UsageError(
      "--min-segment has no effect with --otava, which allows segments of any length",
    );
  }
  const standard = CHANGE_POINT_DEFAULTS;
  const defaults = likeOtava
    ? { p: "0.001", minMagnitude: "0", minSegment: "1" }
    : {
        p: `${standard.maxP}`,
        minMagnitude: `${standard.minMagnitude}`,
        minSegment: `${standard.minSegment}`,
      };
  const { p, minMagnitude, minSegment } = { ...defaults, ...flags };
  return {
    windowLength: parseCount("--window", flags.window, { min: 2, max: 10_000 }),
    maxP: parseNumber("--p", p, { min: 1e-12, max: 0.5 }),
    minMagnitude: parseNumber("--min-magnitude", minMagnitude, { min: 0 }),
    minSegment: parseCount("--min-segment", minSegment, { min: 1 }),
    likeOtava,
  };
}

function reportSeries(context: GateContext, file: string, flags: HistoryFlags): void {
  const settings = parseChangePointSettings(flags);
  const values = readSeries(file);
  const valuesMin = Math.max(3, 2 * settings.minSegment);
  if (values.length < valuesMin) {
    context.warn(
      `too few values to detect a change: at least ${valuesMin} are required, got ${values.length}`,
    );
  }
  const { points: changes, outliers } = analyzeSeries(values, settings);
  if (outliers.length > 0) {
    const list = outliers.map((index) => `index ${index} (${values[index]})`).join(", ");
    context.warn(`excluded as ${outliers.length === 1 ? "an outlier" : "outliers"}: ${list}`);
  }
  const changePoints = changes.map(({ index }) => index);
  if (flags.json) {
    const document: GateHistoryDocument = { changePoints };
    context.out(`${JSON.stringify(document)}\n`);
    return;
  }
  const lines = changes.map(({ index, meanBefore, meanAfter, p }) => {
    const [before, after] = [meanBefore, meanAfter].map((mean) => Number(mean.toPrecision(4)));
    return `at index ${index}: from ${before} to ${after}, p ${Number(p.toPrecision(2))}\n`;
  });
  const nothing = values.length < valuesMin ? "not checked: too few values\n" : "no change\n";
  context.out(lines.length === 0 ? nothing : lines.join(""));
}

function readSeries(file: string): number[] {
  const text = readInput(file);
  const expectation = "--series expects a JSON array of numbers, such as [1.02, 0.98, 1.01]";
  let values: unknown;
  try {
    values = JSON.parse(text);
  } catch {
    const problem = text.trim() === "" ? "is empty" : "is not valid JSON";
    const advice = /\b(NaN|Infinity)\b/.test(text) ? "; remove NaN and Infinity" : "";
    throw new UsageError(`${file} ${problem}: ${expectation}${advice}`);
  }
  if (isNestedTooDeeply(values)) throw new UsageError(`${file}: ${TOO_DEEP}`);
  if (!Array.isArray(values))
    throw new UsageError(`${file} does not contain an array: ${expectation}`);
  const invalidIndex = values.findIndex((value) => {
    return typeof value !== "number" || Math.abs(value) > VALUE_MAX;
  });
  if (invalidIndex === -1) return values as number[];
  const value = values[invalidIndex];
  const description =
    typeof value === "number"
      ? `a number above ${VALUE_MAX}`
      : `${JSON.stringify(value).slice(0, 40)}, which is not a number,`;
  const problem = `${file} has ${description} at index ${invalidIndex}`;
  throw new UsageError(`${problem}: remove it, or replace it with the measured value`);
}
