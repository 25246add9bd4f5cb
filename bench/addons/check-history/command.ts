// `ringbench check-history FILE...`: checks whether recorded histories are linearizable.

import path from "node:path";
import { Command } from "commander";
import { readEdn } from "../../../cluster/checking/edn.ts";
import { ednToScalar } from "../../../cluster/checking/edn-history.ts";
import { HistoryError } from "../../../cluster/checking/history.ts";
import { STATES_MAX } from "../../../cluster/checking/linearizability.ts";
import {
  HISTORY_MODELS,
  type ModelName,
  resolveInitialValue,
} from "../../../cluster/checking/models.ts";
import type { Scalar } from "../../../cluster/checking/operation.ts";
import { HISTORY_FORMATS, type HistoryFormat } from "../../../cluster/checking/parse-history.ts";
import { formatCount } from "../../../reports/format.ts";
import type {
  CheckHistoryDocument,
  FileResult,
} from "../../../reports/model/commands/check-history.ts";
import type { CliContext } from "../../cli/context.ts";
import { InterruptibleDisplay } from "../../cli/terminal/interruptible-display.ts";
import { type Failure, toFailure } from "../../run/failure.ts";
import { WorkThread } from "../../run/worker/work-thread.ts";
import { parseCount } from "../../spec/numbers.ts";
import { Exit, parseChoice, UsageError } from "../../system/usage.ts";
import type { HistoryCheckOptions, HistoryCheckTask } from "./check-file.ts";

const EXAMPLE = `
Examples:
  $ ringbench check-history etcd.log --model cas-register --format jepsen-log
  $ ringbench check-history runs/*.jsonl --model register --json
  $ ringbench check-history kv.edn --model kv-append --max-states 1M
  $ ringbench check-history history.edn --model cas-register --independent
  $ ringbench check-history history.txt --model register --format jepsen-log --initial 0

Models: register (read, write), cas-register (read, write, cas), kv-append (get, put, append),
mutex (acquire, release; initially free), set (add, and read of all elements). Each key is
checked separately.
--initial: initial value of each key, written as in the file: 0 is a number, '"0"' a string.
Formats: jepsen-log (the log or console output of Jepsen and Maelstrom, or history.txt),
edn (history.edn), jsonl (one JSON object per line, or an array of them).
An operation with :fail was not applied. In jepsen-log a failed cas found an unexpected value,
unless its error says that it was rejected or got no response; unknown errors count as rejected.
--independent: values are [key value], or [key [expected written]] for a cas, as jepsen.independent
prints them in the first two formats.

Exit code 1 if a history is not linearizable, 2 if --max-states was too low for a verdict, 64 if a
file is not a valid history; the other files are still checked.`;

interface CheckFlags {
  readonly model?: string;
  readonly format?: string;
  readonly maxStates: string;
  readonly independent?: true;
  readonly initial?: string;
  readonly json?: true;
}

export function createCheckHistoryCommand(
  context: CliContext,
  done: (exit: Exit) => void,
): Command {
  return new Command("check-history")
    .argument("[file...]", "history files")
    .option("--model <name>", HISTORY_MODELS.join(", "))
    .option(
      "--format <name>",
      `${HISTORY_FORMATS.join(", ")} (default: inferred from .edn, .json or .jsonl)`,
    )
    .option("--independent", "values are [key value], and each key is a separate object")
    .option("--initial <value>", "initial value of every object, written as in the file")
    .option("--max-states <n>", "maximum number of search states per key", String(STATES_MAX))
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (files: readonly string[], flags: CheckFlags) => {
      if (files.length === 0)
        throw new UsageError("check-history requires at least one history <file>");
      done(await checkHistories(context, files, flags));
    });
}

async function checkHistories(
  context: CliContext,
  files: readonly string[],
  flags: CheckFlags,
): Promise<Exit> {
  const model = requireChoice("--model", flags.model, HISTORY_MODELS);
  const format = requireChoice("--format", flags.format ?? inferFormat(files), HISTORY_FORMATS);
  const statesMax = parseCount("--max-states", flags.maxStates, { min: 1 });
  const independent = flags.independent === true;
  if (independent && format === "jsonl") {
    throw new UsageError(
      '--independent applies only to jepsen-log and edn: jsonl events have a "key" field instead',
    );
  }
  const initial =
    flags.initial === undefined ? undefined : parseInitial(flags.initial, format, model);
  const options = { model, format, statesMax, independent, initial };
  const outcome = await checkFiles(context, files, options, (result) => {
    if (flags.json !== true) context.out(formatFileResult(result));
  });
  if (flags.json === true && outcome.refused.length < files.length) {
    context.out(formatJsonDocument(files, outcome));
  }
  for (const { message } of outcome.refused) context.warn(message);
  if (outcome.failure !== undefined) {
    context.warn(outcome.failure.line);
    return outcome.failure.exit;
  }
  return reportSummary(context, files.length, outcome, statesMax);
}

interface CheckOutcome {
  readonly results: FileResult[];
  /** Files without a valid history, with the reason. */
  readonly refused: { readonly file: string; readonly message: string }[];
  /** Whether some files were left unchecked because of an interrupt or a failure. */
  readonly isPartial: boolean;
  readonly failure: Failure | undefined;
}

/** Checks files until all are done or Ctrl-C is pressed; `onResult` receives each verdict. */
async function checkFiles(
  context: CliContext,
  files: readonly string[],
  options: HistoryCheckOptions,
  onResult: (result: FileResult) => void,
): Promise<CheckOutcome> {
  const results: FileResult[] = [];
  const refused: { file: string; message: string }[] = [];
  let failure: Failure | undefined;
  const thread = WorkThread.take<HistoryCheckTask, never, FileResult>(
    new URL("./thread.ts", import.meta.url),
    "a history did not fit in memory; shorten it, or lower --max-states",
  );
  using display = new InterruptibleDisplay(context);
  // A search cannot be interrupted, so its thread is terminated.
  display.signal.addEventListener("abort", () => void thread.close());
  for (const [i, file] of files.entries()) {
    // No progress fraction is shown, since the check time varies too much between histories.
    display.showStatus(`[${i + 1}/${files.length}] checking ${file} ...`);
    try {
      const result = await thread.run({ file, options });
      results.push(result);
      display.print(() => onResult(result));
    } catch (error) {
      if (display.signal.aborted) break;
      const { exit, code, line } = toFailure(error);
      if (exit === Exit.usage) refused.push({ file, message: line });
      else {
        failure = { exit, code, line };
        break;
      }
    }
  }
  display.clear();
  if (failure === undefined && !display.signal.aborted) thread.release();
  else await thread.close();
  return { results, refused, isPartial: results.length + refused.length < files.length, failure };
}

function reportSummary(
  context: CliContext,
  files: number,
  { results, refused, isPartial }: CheckOutcome,
  statesMax: number,
): Exit {
  const violating = results.filter(({ linearizable }) => linearizable === false).length;
  const unknown = results.filter(({ linearizable }) => linearizable === "unknown").length;
  const subject = results.length === 1 ? "the history" : `of ${results.length} histories`;
  if (violating > 0)
    context.warn(`${subject}${formatCountClause(results, violating)} not linearizable`);
  if (unknown > 0) {
    context.warn(
      `${subject}${formatCountClause(results, unknown)} undecided: ` +
        `raise --max-states above ${statesMax}`,
    );
  }
  if (isPartial) {
    const unchecked = files - results.length - refused.length;
    context.warn(
      `interrupted: the result is partial, ${unchecked} of ${files} files were not checked`,
    );
    return Exit.interrupted;
  }
  if (refused.length > 0) return Exit.usage;
  if (violating > 0) return Exit.bad;
  return unknown > 0 ? Exit.inconclusive : Exit.ok;
}

function formatCountClause(results: readonly unknown[], count: number): string {
  return results.length === 1 ? " is" : `, ${count} ${count === 1 ? "is" : "are"}`;
}

/**
 * Infers the format from the file extensions. Returns undefined if they differ, or for extensions
 * such as .log and .txt, which could hold any format.
 */
function inferFormat(files: readonly string[]): HistoryFormat | undefined {
  const extensions = new Set(files.map((file) => path.extname(file).toLowerCase()));
  const [extension, another] = extensions;
  if (another !== undefined) return undefined;
  if (extension === ".edn") return "edn";
  return extension === ".jsonl" || extension === ".json" ? "jsonl" : undefined;
}

function requireChoice<T extends string>(
  flag: string,
  given: string | undefined,
  all: readonly T[],
): T {
  if (given !== undefined) return parseChoice(flag.slice(2), given, all);
  throw new UsageError(`check-history requires ${flag}, one of ${all.join(", ")}`);
}

function formatJsonDocument(files: readonly string[], outcome: CheckOutcome): string {
  const { results, refused, isPartial } = outcome;
  const document: CheckHistoryDocument =
    files.length === 1 && results.length === 1
      ? { schemaVersion: 1, ...results[0]! }
      : {
          schemaVersion: 1,
          results,
          ...(refused.length === 0 ? {} : { refused }),
          ...(isPartial ? { partial: true } : {}),
        };
  return `${JSON.stringify(document)}\n`;
}

const VERDICT_LABELS = {
  true: "linearizable",
  false: "NOT linearizable",
  unknown: "unknown",
} as const;

function formatFileResult(result: FileResult): string {
  const { file, linearizable, operations, milliseconds, violations, undecided } = result;
  const { unknownErrors } = result;
  const label = VERDICT_LABELS[String(linearizable) as keyof typeof VERDICT_LABELS];
  const ms = milliseconds.toFixed(1);
  const lines = [`${file}: ${label}, ${formatCount(operations)} operations, ${ms} ms`];
  for (const { message } of violations) {
    for (const line of message.split("\n")) lines.push(`  ${line}`);
  }
  if (undecided.length > 0) lines.push(`  undecided: ${undecided.map(formatKey).join(", ")}`);
  if (unknownErrors > 0) {
    const [subjectPhrase, countPhrase] =
      unknownErrors === 1
        ? ["cas operation has", "it counts"]
        : ["cas operations have", "they count"];
    lines.push(
      `  ${unknownErrors} failed ${subjectPhrase} an unrecognised ` +
        `error: ${countPhrase} as never executed`,
    );
  }
  return `${lines.join("\n")}\n`;
}

function formatKey(key: string): string {
  return key === "" ? "the history's only object" : JSON.stringify(key);
}

/** Parses a value in the syntax of the format: 0 is a number, "0" a string. Throws UsageError. */
function parseInitial(text: string, format: HistoryFormat, model: ModelName): Scalar {
  const value = format === "jsonl" ? parseJsonScalar(text) : parseEdnScalar(text);
  if (value === undefined) {
    const nullLiteral = format === "jsonl" ? "null" : "nil";
    throw new UsageError(
      `--initial ${text} is not a valid ${format} value: use a number, true, false, ` +
        `${nullLiteral}, or a quoted string, as in --initial '"${text.replaceAll(/["'\\]/g, "")}"'`,
    );
  }
  try {
    return resolveInitialValue(model, value);
  } catch (error) {
    if (error instanceof RangeError) throw new UsageError(`--initial ${text}: ${error.message}`);
    throw error;
  }
}

function parseJsonScalar(text: string): Scalar | undefined {
  try {
    const value: unknown = JSON.parse(text);
    const isExact = typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER;
    return value === null || (typeof value !== "object" && isExact) ? (value as Scalar) : undefined;
  } catch {
    return undefined;
  }
}

function parseEdnScalar(text: string): Scalar | undefined {
  try {
    const values = readEdn(text);
    return values.length === 1 ? ednToScalar(values[0], 1) : undefined;
  } catch (error) {
    if (error instanceof HistoryError) return undefined;
    throw error;
  }
}
