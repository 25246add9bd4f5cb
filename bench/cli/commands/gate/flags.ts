// Code shared by the `ringbench gate` commands: common flags, reading run sets, and printing
// verdicts.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { parseResult } from "../../../../reports/index.ts";
import type {
  GateAbDocument,
  GateDocument,
  GateVerdict,
} from "../../../../reports/model/commands/gate.ts";
import { isNestedTooDeeply, ReportError, TOO_DEEP } from "../../../../reports/model/document.ts";
import { isBaseline, parseBaseline } from "../../../methods/gate/baseline-file.ts";
import { GateError } from "../../../methods/gate/gate-error.ts";
import { type RunSet, toRunSet } from "../../../methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../methods/gate/verdict/comparison.ts";
import type { GateEvaluationOptions } from "../../../methods/gate/verdict/evaluation.ts";
import {
  FAIL_ON_VERDICTS,
  type FailOn,
  formatGateAnnotations,
  formatGateJunit,
  formatGateMarkdown,
  formatGateText,
  formatNoVerdict,
  type ReportedEvaluation,
  toGateDocument,
} from "../../../methods/gate/verdict/evaluation-text.ts";
import {
  explainInvalidMetric,
  type MetricRequest,
  parseMetricRequest,
} from "../../../methods/gate/verdict/metric-request.ts";
import { toFailure } from "../../../run/failure.ts";
import { parseNumber } from "../../../spec/numbers.ts";
import { tryRead } from "../../../system/files.ts";
import { resolveResultFile } from "../../../system/folders.ts";
import { readResultInput } from "../../../system/input/input-file.ts";
import { redactDocument } from "../../../system/redaction.ts";
import { Exit, parseChoice, parseList, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { mergeRepeatedFlags } from "../../flags/repeated-flags.ts";
import type { GateContext } from "./run-source.ts";

const CREATE_RESULT_ADVICE =
  "create a result with `ringbench engines --repeat 10 --json`, or `ringbench run`";

const EXIT_CODES: Readonly<Record<GateVerdict, Exit>> = {
  regressed: Exit.bad,
  insufficient: Exit.inconclusive,
  improved: Exit.ok,
  unchanged: Exit.ok,
  new: Exit.ok,
};

const MEASURABLE_COMMANDS = ["engines", "run"];

export const DEFAULT_GATE_ARGS: readonly string[] = [
  ...["engines", "--engines", "lsm", "--benchmarks", "fillrandom,readrandom"],
  ...["--records", "100000"],
];

export interface RulesFlags {
  readonly metrics?: string;
  readonly alpha: string;
  readonly minChange: string;
  readonly allowDifferent?: true;
  readonly allowRemoved?: true;
}

export function addGateRuleFlags(command: Command): Command {
  return command
    .option(
      "--metrics <metric,...>",
      'metrics to gate: "p99 < 5 ms, memory within 20 %, errors = 0" (default: those in the ' +
        "experiment, or else the speed of every benchmark, with its p99 or allocations)",
    )
    .option("--alpha <p>", "probability of a false alarm", String(DEFAULT_RULES.alpha))
    .option(
      "--min-change <percent>",
      "ignore changes smaller than this",
      String(100 * DEFAULT_RULES.minChange),
    )
    .option("--allow-different", "allow results from different machines or settings");
}

export function parseEvaluationOptions(
  { source }: GateContext,
  flags: RulesFlags,
): GateEvaluationOptions {
  const { metrics } = flags;
  const wanted =
    metrics === undefined ? undefined : parseMetrics(parseList("--metrics", metrics), "--metrics");
  return {
    rules: {
      alpha: parseNumber("--alpha", flags.alpha, { min: 1e-6, max: 0.5 }),
      minChange:
        parseNumber("--min-change", flags.minChange.replace(/\s*%$/, ""), { min: 0 }) / 100,
    },
    wanted,
    matcher: source,
    allowDifferent: flags.allowDifferent === true,
    allowRemoved: flags.allowRemoved === true,
  };
}

/**
 * Reads a set of runs from a result file, a result folder, a baseline, or another tool's output.
 *
 * @throws UsageError when the file is not a result
 * @throws GateError for a result with corrupt values or unexpected units
 */
export function readRunSet({ source }: GateContext, given: string, flags: object): RunSet {
  if (!fs.existsSync(given))
    throw new UsageError(`${given} does not exist: ${CREATE_RESULT_ADVICE}`);
  const file = resolveResultFile(given);
  const text = readResultInput(file);
  if (text.trim() === "")
    throw new UsageError(`${path.relative("", file)} is empty: ${CREATE_RESULT_ADVICE}`);
  // Some programs write NaN, which is not valid JSON; it is read as a missing value.
  const clean = text.replace(/([:[,]\s*)(?:NaN|-?Infinity)(?=\s*[,\]}])/g, "$1null");
  try {
    const value = tryRead<unknown>(() => JSON.parse(clean));
    if (isNestedTooDeeply(value)) throw new UsageError(`${file}: ${TOO_DEEP}`);
    if (isBaseline(value)) return parseBaseline(value, file);
    return source?.read(text, given, flags) ?? toRunSet(parseResult(clean, file));
  } catch (error) {
    if (!(error instanceof ReportError) || error.code === "REPORT_EXTERNAL") throw error;
    const isDamaged = error.code === "REPORT_SCHEMA" && isResultField(error.field);
    if (isDamaged) throw new GateError("GATE_INCOMPARABLE", `${error.message}; measure it again`);
    const others = source ? `, or pass the output of ${source.formats.join(", ")}` : "";
    throw new UsageError(`${error.message}: ${CREATE_RESULT_ADVICE}${others}`);
  }
}

/**
 * Whether the field occurs only in ringbench's results and baselines, and so identifies the file as
 * one of them.
 */
function isResultField(field = ""): boolean {
  return /^(?:rows\[|groups\.\d|latencyUnit|baselineVersion)/.test(field);
}

/** Parses texts such as `p99 < 5 ms` and `opsPerSec within 3 %`. */
export function parseMetrics(texts: readonly string[], flag: string): MetricRequest[] {
  return texts.map((text) => {
    const wanted = parseMetricRequest(text);
    if (wanted !== undefined) return wanted;
    throw new UsageError(`${flag} ${explainInvalidMetric(text)}`);
  });
}

export interface OutputFlags {
  readonly json?: true;
  readonly summary?: string;
  readonly junit?: string;
  readonly failOn: string;
}

export function addGateOutputFlags(command: Command): Command {
  return command
    .option("--summary <file>", "append a Markdown summary (default: GITHUB_STEP_SUMMARY, if set)")
    .option("--junit <file>", "write the verdicts as a JUnit test report")
    .option(
      "--fail-on <verdict>",
      "regressed, insufficient, or inconclusive (the strictest)",
      "insufficient",
    )
    .option("--allow-removed", "pass although head lacks a benchmark of base")
    .option("--json", "print the result as one JSON document");
}

export function parseFailOn({ failOn }: OutputFlags): FailOn {
  return parseChoice("verdict for --fail-on", failOn, FAIL_ON_VERDICTS);
}

/**
 * Writes the evaluation to all requested outputs, and returns the exit code.
 *
 * @param more additional fields of the JSON document
 */
export function reportGateEvaluation(
  context: GateContext,
  given: ReportedEvaluation,
  flags: OutputFlags,
  more?: Omit<GateAbDocument, keyof GateDocument>,
): Exit {
  // The run sets are redacted when they are read, but a note may quote a command or a folder.
  const { notes, printedNotes = [] } = given;
  const shared = redactDocument({ notes, printed: { notes: printedNotes }, more });
  const evaluation = { ...given, notes: shared.notes, printedNotes: shared.printed.notes };
  const document = { ...toGateDocument(evaluation), ...shared.more };
  context.out(flags.json === true ? `${JSON.stringify(document)}\n` : formatGateText(evaluation));
  appendSummary(flags, formatGateMarkdown(evaluation));
  const failOn = parseFailOn(flags);
  if (flags.junit !== undefined) saveFile(flags.junit, formatGateJunit(evaluation, failOn));
  context.source?.exportRuns(evaluation.head, flags);
  if (process.env.GITHUB_ACTIONS === "true") {
    for (const line of formatGateAnnotations(evaluation)) context.stderr.write(`${line}\n`);
  }
  writeGithubVerdict(evaluation.verdict);
  const isOpen = evaluation.verdict !== "regressed" && document.inconclusive.length > 0;
  if (failOn === "inconclusive" && isOpen) return Exit.inconclusive;
  const isPassed = evaluation.verdict === "insufficient" && failOn === "regressed";
  return isPassed ? Exit.ok : EXIT_CODES[evaluation.verdict];
}

/**
 * Runs a gate, and writes its error to the reports. CI shows those without the log, and would
 * otherwise show none, or the JUnit file of an earlier run.
 */
export async function reportErrors<T>(flags: OutputFlags, run: () => T | Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    reportNoVerdict(flags, "failure", toFailure(error).line);
    throw error;
  }
}

export function reportNoVerdict(
  flags: OutputFlags,
  outcome: "failure" | "skipped",
  message: string,
): void {
  const { junit, markdown } = formatNoVerdict(outcome, redactDocument({ message }).message);
  appendSummary(flags, markdown);
  if (flags.junit !== undefined) saveFile(flags.junit, junit);
}

/** Does nothing if no summary is requested. */
export function appendSummary(flags: OutputFlags, markdown: string): void {
  // GitHub provides this file for the summary page, and other steps append to it too.
  const summary = flags.summary ?? (process.env.GITHUB_STEP_SUMMARY || undefined);
  if (summary !== undefined) fs.appendFileSync(summary, markdown);
}

/** Sets the verdict as a step output in GitHub Actions; does nothing elsewhere. */
export function writeGithubVerdict(verdict: GateVerdict): void {
  const { GITHUB_OUTPUT: file } = process.env;
  if (file) fs.appendFileSync(file, `verdict=${verdict}\n`);
}

/**
 * Returns the arguments after `--`, with repeated flags merged. Prints the notes about merged flags
 * here, since the output of the measuring processes is hidden. Rejects with UsageError for a
 * command that does not produce a result.
 */
export async function resolveMeasuredArgs(
  context: CliContext,
  given: readonly string[],
): Promise<readonly string[]> {
  const commandArgs = given.length > 0 ? given : DEFAULT_GATE_ARGS;
  if (commandArgs[0] === "run" && commandArgs.some((arg) => /^--out(?:=|$)/.test(arg))) {
    throw new UsageError(
      "--out is not supported in the measured command: each run uses its own temporary folder",
    );
  }
  if (commandArgs.some((arg) => /^--explain(?:-inlining)?(?:=|$)/.test(arg))) {
    throw new UsageError(
      "--explain is not supported in the measured command: pass it to `gate ab`, before --",
    );
  }
  const [name = "", ...rest] = commandArgs;
  if (!MEASURABLE_COMMANDS.includes(name)) {
    throw new UsageError(
      `"${name}" is not a command that can be measured: use -- ` +
        `${MEASURABLE_COMMANDS.join(" ..., or -- ")} ...; pass any other benchmark with --command`,
    );
  }
  const command =
    name === "run"
      ? (await import("../run/command.ts")).createRunCommand(context, () => {})
      : (await import("../engines/flags.ts")).defineEnginesFlags();
  const { args, notes } = mergeRepeatedFlags(command, rest);
  for (const note of notes) context.warn(note);
  return [name, ...args];
}
