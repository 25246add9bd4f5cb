// Shared parts of the `ringbench gate` commands: flags, input of run sets, and output of verdicts.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { parseResult } from "../../../../reports/index.ts";
import { ReportError } from "../../../../reports/model/document.ts";
import type { GateAbDocument, GateDocument, GateVerdict } from "../../../../reports/model/gate.ts";
import { GateError } from "../../../methods/gate/gate-error.ts";
import {
  DEFAULT_RULES,
  type Judgement,
  type JudgementOptions,
} from "../../../methods/gate/judge.ts";
import {
  annotations,
  gateDocument,
  judgementJunit,
  judgementMarkdown,
  judgementText,
} from "../../../methods/gate/judgement-text.ts";
import {
  explainMetric,
  isBaseline,
  parseBaseline,
  parseWanted,
  type RunSet,
  runSetOf,
  type Wanted,
} from "../../../methods/gate/run-set.ts";
import { parseNumber } from "../../../spec/numbers.ts";
import { checkOutputFile, resultFile } from "../../../system/folders.ts";
import { readInput } from "../../../system/input-file.ts";
import { Exit, oneOf, parseList, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { mergeRepeatedFlags } from "../../flags/repeated-flags.ts";

const HOW = "make one with `ringbench engines --repeat 10 --json`, or `ringbench run`";

const EXITS: Readonly<Record<GateVerdict, Exit>> = {
  regressed: Exit.bad,
  insufficient: Exit.cannotTell,
  improved: Exit.ok,
  unchanged: Exit.ok,
  new: Exit.ok,
};

/** Verdicts by severity: the named one fails the gate, and so do those after it. */
const FAILING = ["insufficient", "regressed"] as const;

const VERBS = ["engines", "run"];

export const DEFAULT_WORDS: readonly string[] = [
  ...["engines", "--engines", "lsm", "--benchmarks", "fillrandom,readrandom"],
  ...["--records", "100000"],
];

export interface RulesFlags {
  readonly metrics?: string;
  readonly alpha: string;
  readonly minChange: string;
  readonly allowDifferent?: true;
}

export function addRules(command: Command): Command {
  return command
    .option(
      "--metrics <metric,...>",
      'what is gated: "p99 < 5 ms, memory within 20 %, errors = 0" (default: what the experiment ' +
        "says, or throughput, p99 and p50, at most five in all, and settledOpsPerSec for writes)",
    )
    .option("--alpha <p>", "probability of a false alarm", String(DEFAULT_RULES.alpha))
    .option(
      "--min-change <percent>",
      "smaller changes do not count",
      String(100 * DEFAULT_RULES.minChange),
    )
    .option("--allow-different", "compare results of different machines or settings");
}

export function judgementOptions(flags: RulesFlags): JudgementOptions {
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
    allowDifferent: flags.allowDifferent === true,
  };
}

/**
 * Reads a set of runs from a result, a folder with one, or a baseline.
 *
 * @throws UsageError when the file is not a result
 * @throws GateError for a result with damaged figures or other units
 */
export function readRunSet(given: string): RunSet {
  if (!fs.existsSync(given)) throw new UsageError(`there is no ${given}: ${HOW}`);
  const file = resultFile(given);
  const text = readInput(file);
  if (text.trim() === "") throw new UsageError(`${path.relative("", file)} is empty: ${HOW}`);
  // Some programs write NaN into JSON, which is invalid; it is read as a missing figure.
  const clean = text.replace(/([:[,]\s*)(?:NaN|-?Infinity)(?=\s*[,\]}])/g, "$1null");
  try {
    const value = jsonOf(clean);
    return isBaseline(value) ? parseBaseline(value, file) : runSetOf(parseResult(clean, file));
  } catch (error) {
    if (!(error instanceof ReportError)) throw error;
    const isDamaged = error.code === "REPORT_SCHEMA" && isOfOurs(error.field);
    if (isDamaged) throw new GateError("GATE_INCOMPARABLE", `${error.message}; measure it again`);
    throw new UsageError(`${error.message}: ${HOW}`);
  }
}

/** Undefined for invalid JSON; the next parser reports the error. */
function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Whether a field exists only within results and baselines. */
function isOfOurs(field = ""): boolean {
  return /^(?:rows\[|groups\.\d|latencyUnit|baselineVersion)/.test(field);
}

/** Parses texts such as `p99 < 5 ms` and `opsPerSec within 3 %`. */
export function parseMetrics(texts: readonly string[], where: string): Wanted[] {
  return texts.map((text) => {
    const wanted = parseWanted(text);
    if (wanted !== undefined) return wanted;
    throw new UsageError(`${where} ${explainMetric(text)}`);
  });
}

export interface OutputFlags {
  readonly json?: true;
  readonly summary?: string;
  readonly junit?: string;
  readonly failOn: string;
}

export function addOutputs(command: Command): Command {
  return command
    .option("--summary <file>", "add a summary in Markdown (default: GITHUB_STEP_SUMMARY, if set)")
    .option("--junit <file>", "write the verdicts as a test report")
    .option(
      "--fail-on <verdict>",
      "insufficient, or regressed to pass with too little data",
      FAILING[0],
    )
    .option("--json", "one JSON document on standard output");
}

/** Checks the output files before a long measurement. */
export function checkOutputs({ summary, junit, failOn }: OutputFlags): void {
  oneOf("verdict for --fail-on", failOn, FAILING);
  checkOutputFile("--summary", summary);
  checkOutputFile("--junit", junit);
}

/** @param more additional keys of the JSON document */
export function tellJudgement(
  context: CliContext,
  judgement: Judgement,
  flags: OutputFlags,
  more?: Omit<GateAbDocument, keyof GateDocument>,
): Exit {
  const document = { ...gateDocument(judgement), ...more };
  context.out(flags.json === true ? `${JSON.stringify(document)}\n` : judgementText(judgement));
  // GitHub provides this file for the summary page, and other steps append to it too.
  const summary = flags.summary ?? (process.env.GITHUB_STEP_SUMMARY || undefined);
  if (summary !== undefined) fs.appendFileSync(summary, judgementMarkdown(judgement));
  if (flags.junit !== undefined) saveFile(flags.junit, judgementJunit(judgement));
  if (process.env.GITHUB_ACTIONS === "true") {
    for (const line of annotations(judgement)) context.stderr.write(`${line}\n`);
  }
  tellVerdict(judgement.verdict);
  const isPassed = judgement.verdict === "insufficient" && flags.failOn === "regressed";
  return isPassed ? Exit.ok : EXITS[judgement.verdict];
}

/** Writes the verdict as an output of the step on GitHub; does nothing elsewhere. */
export function tellVerdict(verdict: GateVerdict): void {
  const { GITHUB_OUTPUT: file } = process.env;
  if (file) fs.appendFileSync(file, `verdict=${verdict}\n`);
}

/**
 * Returns the arguments after `--` with repeated flags merged, and prints the notes about those,
 * since the output of the measuring processes is not shown. Rejects with UsageError for a command
 * that does not print a result.
 */
export async function measuredWords(
  context: CliContext,
  given: readonly string[],
): Promise<readonly string[]> {
  const words = given.length > 0 ? given : DEFAULT_WORDS;
  if (words[0] === "run" && words.some((word) => /^--out(?:=|$)/.test(word))) {
    throw new UsageError("leave --out out: every run has a folder of its own, gone at its end");
  }
  const [name = "", ...rest] = words;
  if (!VERBS.includes(name)) {
    throw new UsageError(`"${name}" measures nothing: write -- ${VERBS.join(" ..., or -- ")} ...`);
  }
  const command =
    name === "run"
      ? (await import("../run/command.ts")).runVerb(context, () => {})
      : (await import("../engines/flags.ts")).enginesCommand();
  const { args, notes } = mergeRepeatedFlags(command, rest);
  for (const note of notes) context.warn(note);
  return [name, ...args];
}
