// Connects a benchmark to the terminal: Ctrl-C aborts it, its events are shown as progress, and its
// outcome is converted to text and an exit code.

import type { Command } from "commander";
import { sum } from "../../../engines/sum.ts";
import { findWrongWork } from "../../../reports/analysis/validity.ts";
import { formatCommand, formatCountWithNoun } from "../../../reports/format.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import type { Note } from "../../../reports/model/row/row-notes.ts";
import { formatExplanations } from "../../../reports/text/explanation/explanation-text.ts";
import { type TextLine, toPlainText } from "../../../reports/text/layout/table.ts";
import { listNotes } from "../../../reports/text/notes.ts";
import { describeFailedCheck } from "../../../reports/text/wrong-work.ts";
import type { Method, Session } from "../../run/benchmark.ts";
import type { BenchContext } from "../../run/context.ts";
import type { BenchEvent } from "../../run/events.ts";
import { toFailure } from "../../run/failure.ts";
import type { Outcome } from "../../run/lifecycle.ts";
import { describeFailedRows } from "../../run/rows/failed-rows.ts";
import type { FileSpec } from "../../spec/fields.ts";
import { suggestConform } from "../../system/conform-advice.ts";
import { GateLink } from "../../system/gate-link.ts";
import { isPipe } from "../../system/input/piped-traces.ts";
import { refusePlaceholders } from "../../system/placeholders.ts";
import { hideSecrets, redactDocument } from "../../system/redaction.ts";
import { Exit, InterruptedBuildError } from "../../system/usage.ts";
import { createInterleaver } from "../commands/gate/interleaver.ts";
import type { CliContext } from "../context.ts";
import { readExplainFlags } from "../flags/explain-flags.ts";
import { listGivenFlags } from "../flags/given-flags.ts";
import { saveCommand } from "../flags/save-command.ts";
import { Interrupt } from "./interrupt.ts";
import { type FinishedCommand, type NextStep, suggestReportStep } from "./next-step.ts";
import { formatNotes } from "./note-lines.ts";
import { getOutputWidth, printLines } from "./print-lines.ts";
import { type DisplayOptions, ProgressDisplay } from "./progress-display.ts";

/** A context that prints above the progress bar. */
interface MeasuringTerminal extends CliContext {
  printLines(lines: readonly TextLine[]): void;
}

export interface MeasuringCommand<Details> extends DisplayOptions {
  /** The folder for the report; undefined for none. */
  readonly out: string | undefined;
  /**
   * @param terminal prints above the progress bar, for results that are ready while the benchmark
   *        is still running
   * @param save handles `--save` immediately, instead of after the preparation
   */
  prepare(
    session: Session,
    terminal: MeasuringTerminal,
    save: (derived?: FileSpec) => Promise<void>,
  ): ReturnType<Method<Details>>;
  /** Receives each event after the display has processed it. */
  onEvent?(event: BenchEvent, display: ProgressDisplay): void;
  /**
   * Prints the outcome. Returns the exit code of its verdict, which is used unless something
   * failed.
   */
  print(outcome: Outcome<Details>): Exit | Promise<Exit>;
  /** Chooses what to suggest after a benchmark that was neither interrupted nor failed. */
  suggest(
    finished: FinishedCommand,
    details: Details,
  ): NextStep | NextStep[] | Promise<NextStep> | undefined;
  /**
   * Returns the name or path of an unredacted row's engine, as `conform` takes it. If this is
   * given, a row that failed a check makes the command exit with 1.
   */
  readonly findEngine?: ((row: Row, outcome: Outcome<Details>) => string) | undefined;
  /** Whether the verdict determines the exit code even if rows have failed. Default: false. */
  readonly allowsFailedRows?: boolean;
  /** Whether the verdict covers failed operations, so that only a failed run overrides it. */
  readonly allowsErrors?: (details: Details) => boolean;
  /**
   * Whether to print the report's path and the next command to standard output (never with
   * `--json`). Default: false.
   */
  readonly printsReportPath?: boolean;
  /** Whether the notes on the result are left out. Default: false. */
  readonly omitsNotes?: boolean;
  /** Selects the notes that are printed or counted without `--verbose`. Default: all. */
  readonly showsNote?: (note: Note) => boolean;
  /** The arguments that resume an interrupted benchmark. Default: those of this command. */
  readonly resumeArgs?: readonly string[];
}

/** Thrown to end a command that has restarted itself; carries the exit code of the new process. */
class RestartedError extends Error {
  readonly exit: Exit;

  constructor(exit: Exit) {
    super("the command has run in another process");
    this.exit = exit;
  }
}

/**
 * Runs a benchmark command. Also handles `--dry-run`, `--explain`, `--save` and `--json`, if the
 * command has them.
 */
export async function runMeasuringCommand<Details>(
  context: CliContext,
  command: Command,
  measuring: MeasuringCommand<Details>,
): Promise<Exit> {
  const { dryRun, json } = command.opts<{ readonly dryRun?: true; readonly json?: true }>();
  const extraTrials = await readExplainFlags(command);
  const display = new ProgressDisplay(context, measuring);
  const terminal = createTerminal(context, display);
  const interrupt = new Interrupt(terminal);
  let startNs = context.clock.now();
  const gate = GateLink.connect();
  const benchContext: BenchContext = {
    ...context,
    interleaver: gate && createInterleaver(gate),
    out: measuring.out,
    signal: interrupt.signal,
    onState: display.onState,
    emit: (event) => {
      display.onEvent(event);
      measuring.onEvent?.(event, display);
    },
    onBuildEnd: () => {
      if (interrupt.signal.aborted) throw new InterruptedBuildError();
      startNs = context.clock.now();
    },
    allowMemoryLimits: async (isDryRun) => {
      const { checkCanEnableMemoryLimits, enableMemoryLimits } = await import(
        "../memory-limits.ts"
      );
      if (isDryRun) return checkCanEnableMemoryLimits();
      // A restarted process handles interrupts itself.
      const exit = await interrupt.suspend(enableMemoryLimits);
      if (exit !== undefined) throw new RestartedError(exit);
    },
  };
  const method: Method<Details> = async (session) => {
    refusePlaceholders({ command: listGivenFlags(command).flatMap(([, values]) => values) });
    let saving: Promise<void> | undefined;
    const save = (derived?: FileSpec) => (saving ??= saveCommand(terminal, command, derived));
    const benchmark = await measuring.prepare(session, terminal, save);
    await save();
    return benchmark;
  };
  try {
    const { planBenchmark, runBenchmark } = await import("../../run/lifecycle.ts");
    if (dryRun) {
      await planBenchmark(method, benchContext, async (plan, describe) => {
        if (json) return terminal.out(`${JSON.stringify(redactDocument(plan))}\n`);
        const { summary, details } = await describe();
        terminal.out([...summary, ...details, ""].join("\n"));
      });
      return interrupt.signal.aborted ? Exit.interrupted : Exit.ok;
    }
    const outcome = await runBenchmark(method, benchContext, extraTrials);
    display.clear();
    const elapsedMs = (context.clock.now() - startNs) / 1e6;
    const out = outcome.reportFile === undefined ? undefined : measuring.out;
    return await conclude(context, measuring, outcome, { command, out, elapsedMs });
  } catch (error) {
    if (error instanceof RestartedError) return error.exit;
    throw error;
  } finally {
    display.clear();
    interrupt.close();
  }
}

function createTerminal(context: CliContext, display: ProgressDisplay): MeasuringTerminal {
  return {
    ...context,
    out: (text) => display.print(() => context.out(text)),
    printLines: (lines) => display.print(() => printLines(context, lines)),
    warn: (line) => display.print(() => context.warn(line)),
  };
}

/** The rest of the time went to planning, to the checks of engines, and to the report. */
function formatStages({ stages = [] }: Result, elapsedMs: number): string[] {
  const rest = { name: "the rest", ms: Math.max(0, elapsedMs - sum(stages, ({ ms }) => ms)) };
  const parts = [...stages, rest].map(({ name, ms }) => `${name} ${Math.round(ms / 1000)} s`);
  return stages.length === 0 ? [] : [`Time: ${parts.join(", ")}.`];
}

async function conclude<Details>(
  context: CliContext,
  measuring: MeasuringCommand<Details>,
  outcome: Outcome<Details>,
  finished: Omit<FinishedCommand, "result">,
): Promise<Exit> {
  const verdict = await measuring.print(outcome);
  const { details, reportFile, canResume } = outcome;
  // Notes and errors keep their paths here, because the user may have to open those files.
  const result = hideSecrets(outcome.unredacted);
  const isJson = finished.command.opts().json === true;
  // Each message on standard error is one line.
  const width = isJson ? Number.POSITIVE_INFINITY : getOutputWidth(context);
  const isVerbose = finished.command.opts().verbose === true;
  const hasNotes = !measuring.omitsNotes && (result.rows.length > 0 || result.choices);
  // A command that finds the engine of a failed check has the example below its table.
  const notes = (hasNotes ? listNotes([result]) : []).filter(({ kind }) => {
    return kind !== "failed-check" || measuring.findEngine === undefined;
  });
  const selected = measuring.showsNote && !isVerbose ? notes.filter(measuring.showsNote) : notes;
  const closing = [
    ...formatNotes(selected, width, isVerbose),
    ...(isVerbose ? formatStages(result, finished.elapsedMs) : []),
    ...formatExplanations(result, getOutputWidth(context)),
  ];
  if (isJson)
    for (const line of toPlainText(closing).split("\n").filter(Boolean)) context.warn(line);
  else printLines(context, closing);
  const isOnStdout = measuring.printsReportPath && !isJson;
  const print = isOnStdout ? (line: string) => context.out(`${line}\n`) : context.warn;
  if (reportFile !== undefined) print(`report: ${reportFile}`);
  const exit = reportFailure(context, { ...outcome, result }, measuring) ?? verdict;
  const isComplete = exit !== Exit.failed && exit !== Exit.interrupted && result.rows.length > 0;
  if (canResume) {
    const args = measuring.resumeArgs ?? context.argv;
    context.warn(`to resume, run: ${formatCommandLine(context, args)}`);
  } else if (isComplete && reportWrongWork(context, measuring, outcome)) return Exit.bad;
  else if (isComplete && !context.hasSuccessor) {
    // A pipe has been read to its end, so no command can measure its trace again.
    const local = { ...finished, result: outcome.unredacted };
    const next = local.result.traces?.some(({ path }) => isPipe(path))
      ? finished.out && (await suggestReportStep(local))
      : await measuring.suggest(local, details);
    for (const step of [next || []].flat()) print(formatNextStep(context, step));
  }
  return exit;
}

/** The name of the program precedes each line on standard error. */
const MESSAGE_PREFIX_LENGTH = "ringbench: ".length;

/** A command cannot be wrapped, so one that is too long for a line is given by its new flags. */
function formatNextStep(context: CliContext, { purpose, args, changedFlags }: NextStep): string {
  const line = `next, to ${purpose}: ${formatCommandLine(context, args)}`;
  const fits = MESSAGE_PREFIX_LENGTH + line.length <= getOutputWidth(context);
  if (fits || changedFlags === undefined) return line;
  const action = changedFlags.areNew ? "add" : "use";
  return `next, to ${purpose}: ${action} ${formatCommand(changedFlags.args)}`;
}

/** Prints a line for each store that failed a check, and returns whether there is one. */
function reportWrongWork<Details>(
  context: CliContext,
  { findEngine }: MeasuringCommand<Details>,
  outcome: Outcome<Details>,
): boolean {
  const { rows } = outcome.result;
  if (findEngine === undefined) return false;
  const stores = Map.groupBy(rows.filter(findWrongWork), ({ engine }) => engine);
  for (const [name, failed] of stores) {
    const wrong = failed.filter(({ checks }) => checks?.results?.verdict === "failed");
    const total = formatCountWithNoun(rows.filter(({ engine }) => engine === name).length, "run");
    const row = wrong[0] ?? failed[0]!;
    const problem = describeFailedCheck(row) + (wrong[0] ? ` in ${wrong.length} of ${total}` : "");
    const format = (args: readonly string[]) => formatCommandLine(context, args);
    const engine = findEngine(outcome.unredacted.rows[rows.indexOf(row)]!, outcome);
    const advice = suggestConform(row, engine, format);
    const scope = wrong[0] ? "its" : "these";
    context.warn(`${name} ${problem}, so ${scope} measurements mean nothing${advice}`);
  }
  return stores.size > 0;
}

function formatCommandLine({ program }: CliContext, args: readonly string[]): string {
  return `${program} ${formatCommand(hideSecrets({ command: args }).command)}`;
}

/**
 * Prints why the benchmark failed, and returns the matching exit code; undefined if it succeeded.
 */
function reportFailure<Details>(
  { warn }: CliContext,
  { result, failures, isInterrupted, details }: Outcome<Details>,
  { allowsFailedRows, allowsErrors }: MeasuringCommand<Details>,
): Exit | undefined {
  // The root cause is printed last, where the user looks first.
  for (const failure of failures.toReversed()) warn(toFailure(failure).line);
  if (failures.length > 0) return Exit.failed;
  if (isInterrupted && result.explanations !== undefined) {
    warn("interrupted while profiling: the measured runs are unaffected");
    return Exit.interrupted;
  }
  if (isInterrupted) {
    const isEmpty = result.rows.length === 0;
    warn(`interrupted: the result is partial${isEmpty ? ", and has no rows to report" : ""}`);
    return Exit.interrupted;
  }
  const reason = allowsFailedRows ? undefined : describeFailedRows(result, allowsErrors?.(details));
  if (reason === undefined) return undefined;
  warn(reason);
  return Exit.failed;
}
