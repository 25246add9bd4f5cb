// Connects a benchmark to the terminal: Ctrl-C becomes its signal, its events become progress, and
// its outcome becomes text and an exit code.

import type { Command } from "commander";
import { formatCommand } from "../../../reports/text/format.ts";
import type { Method, Session } from "../../run/benchmark.ts";
import type { BenchContext } from "../../run/context.ts";
import type { BenchEvent } from "../../run/events.ts";
import { describeFailedRows } from "../../run/failed-rows.ts";
import { failureOf } from "../../run/failure.ts";
import type { Outcome } from "../../run/lifecycle.ts";
import { Exit } from "../../system/usage.ts";
import { commandWithoutPasswords, jsonWithoutPasswords } from "../../system/without-passwords.ts";
import type { CliContext } from "../context.ts";
import { saveCommand } from "../flags/save-command.ts";
import { Interrupt } from "./interrupt.ts";
import { type DisplayOptions, ProgressDisplay } from "./progress-display.ts";

export interface MeasuringCommand<Details> extends DisplayOptions {
  /** The folder for the report; undefined for none. */
  readonly out: string | undefined;
  /**
   * @param terminal prints above the progress, for answers that come while others are measured
   * @param save handles `--save` at once, instead of after the preparation
   */
  prepare(
    session: Session,
    terminal: CliContext,
    save: () => Promise<void>,
  ): ReturnType<Method<Details>>;
  /** Receives each event after the display has. */
  onEvent?(event: BenchEvent, display: ProgressDisplay): void;
  /**
   * Prints the outcome. Returns the exit code of its verdict, which counts if nothing has failed.
   */
  print(outcome: Outcome<Details>): Exit | Promise<Exit>;
  /** Whether the verdict counts even if rows have failed. Default: false. */
  readonly allowsFailedRows?: boolean;
  /**
   * Whether the path of the report goes to standard output, unless that is JSON. Default: false.
   */
  readonly printsReportPath?: boolean;
  /** The arguments that continue an interrupted benchmark. Default: those of this command. */
  readonly resumeArgs?: readonly string[];
}

/** Ends a command that has started itself again, with the exit code of the new process. */
class Restarted extends Error {
  readonly exit: Exit;

  constructor(exit: Exit) {
    super("the command has run in another process");
    this.exit = exit;
  }
}

/** Handles the flags `--dry-run`, `--save` and `--json` of the command, where it has them. */
export async function runMeasuringCommand<Details>(
  context: CliContext,
  command: Command,
  measuring: MeasuringCommand<Details>,
): Promise<Exit> {
  const { dryRun, json } = command.opts<{ readonly dryRun?: true; readonly json?: true }>();
  const display = new ProgressDisplay(context, measuring);
  const terminal: CliContext = {
    ...context,
    out: (text) => display.print(() => context.out(text)),
    warn: (line) => display.print(() => context.warn(line)),
  };
  const interrupt = new Interrupt(terminal);
  const benchContext: BenchContext = {
    ...context,
    out: measuring.out,
    signal: interrupt.signal,
    onState: display.onState,
    emit: (event) => {
      display.onEvent(event);
      measuring.onEvent?.(event, display);
    },
    allowMemoryLimits: async () => {
      const { allowLimits } = await import("../memory-limits.ts");
      // A new process handles the interrupts itself.
      const exit = await interrupt.suspend(allowLimits);
      if (exit !== undefined) throw new Restarted(exit);
    },
  };
  const method: Method<Details> = async (session) => {
    let saving: Promise<void> | undefined;
    const save = () => (saving ??= saveCommand(terminal, command));
    const benchmark = await measuring.prepare(session, terminal, save);
    await save();
    return benchmark;
  };
  try {
    const { planBenchmark, runBenchmark } = await import("../../run/lifecycle.ts");
    if (dryRun) {
      await planBenchmark(method, benchContext, async (plan, describe) => {
        if (json) return terminal.out(`${jsonWithoutPasswords(plan)}\n`);
        const { summary, details } = await describe();
        terminal.out([...summary, ...details, ""].join("\n"));
      });
      return interrupt.signal.aborted ? Exit.interrupted : Exit.ok;
    }
    const outcome = await runBenchmark(method, benchContext);
    display.clear();
    return await conclude(context, measuring, outcome, json === true);
  } catch (error) {
    if (error instanceof Restarted) return error.exit;
    throw error;
  } finally {
    display.clear();
    interrupt.close();
  }
}

async function conclude<Details>(
  context: CliContext,
  measuring: MeasuringCommand<Details>,
  outcome: Outcome<Details>,
  isJson: boolean,
): Promise<Exit> {
  const verdict = await measuring.print(outcome);
  const { reportFile, canResume } = outcome;
  if (reportFile !== undefined) {
    if (measuring.printsReportPath && !isJson) context.out(`report: ${reportFile}\n`);
    else context.warn(`report: ${reportFile}`);
  }
  const exit = reportFailure(context, outcome, measuring.allowsFailedRows === true) ?? verdict;
  if (canResume) {
    const args = commandWithoutPasswords(measuring.resumeArgs ?? context.argv);
    context.warn(`go on with: ${context.program} ${formatCommand(args)}`);
  }
  return exit;
}

/** Prints why the benchmark did not succeed, and returns that exit code; undefined if it did. */
function reportFailure(
  { warn }: CliContext,
  { result, failures, isInterrupted }: Outcome<unknown>,
  allowsFailedRows: boolean,
): Exit | undefined {
  // The cause comes last, where the user looks first.
  for (const failure of failures.toReversed()) warn(failureOf(failure).line);
  if (failures.length > 0) return Exit.failed;
  if (isInterrupted) {
    const isEmpty = result.rows.length === 0;
    warn(`interrupted: the result is partial${isEmpty ? ", and has no rows to report" : ""}`);
    return Exit.interrupted;
  }
  const reason = allowsFailedRows ? undefined : describeFailedRows(result);
  if (reason === undefined) return undefined;
  warn(reason);
  return Exit.failed;
}
