// The process environment of a command, with sanitised output: printed text cannot contain terminal
// control sequences, or workflow commands, which GitHub Actions reads from a job's log.

import { styleText } from "node:util";
import { type Clock, systemClock } from "../../engines/storage/machine.ts";
import type { Result } from "../../reports/model/result.ts";
import { escapeControlCharacters, toSingleLine } from "../../reports/text/layout/plain-text.ts";
import type { TextStyle } from "../../reports/text/layout/table.ts";
import { systemTimer, type Timer } from "../measure/time/timer.ts";
import type { ExecuteTrial } from "../run/execute-trial.ts";
import { findInvocation } from "./invocation.ts";

/** The part of a stream that progress output uses. */
export interface ProgressStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
  write(text: string): unknown;
}

export interface CliContext {
  readonly clock: Clock;
  readonly timer: Timer;
  /** Replaces the function that runs one trial of an engine; set only by tests. */
  readonly executeTrial?: ExecuteTrial | undefined;
  /** How the user invokes this program; used as the prefix of suggested commands. */
  readonly program: string;
  /** The arguments of the program, for the report. */
  readonly argv: readonly string[];
  /** The result that this command reruns, if any. */
  readonly earlier?: Result;
  /** Set if another command follows in this process, so that this one suggests none. */
  readonly hasSuccessor?: true;
  /** Whether standard error supports colours: it is a terminal, and NO_COLOR is not set. */
  readonly colour: boolean;
  readonly stderr: ProgressStream;
  /** Describes standard output if it is a terminal. `colour` is false if NO_COLOR is set. */
  readonly stdout?: { readonly columns: number; readonly colour: boolean };
  /** Prints to standard output. A style is applied after the text has been escaped. */
  out(text: string, style?: TextStyle): void;
  /** Prints one line to standard error. */
  warn(line: string): void;
}

export function createProcessContext(argv: readonly string[]): CliContext {
  const noColour = (process.env.NO_COLOR ?? "") !== "";
  return {
    program: findInvocation(),
    clock: systemClock,
    timer: systemTimer,
    argv,
    colour: process.stderr.isTTY === true && !noColour,
    stderr: process.stderr,
    ...(process.stdout.isTTY && { stdout: { columns: process.stdout.columns, colour: !noColour } }),
    out: (text, style) => {
      process.stdout.write(style === undefined ? text : styleText(style, text));
    },
    warn: (line) => {
      process.stderr.write(`ringbench: ${line}\n`);
    },
  };
}

/**
 * Wraps a context so that control characters in printed text are escaped. The raw `stderr` stream
 * is not wrapped; code that writes to it directly must pass names through `sanitizeTerminalLine`.
 *
 * @param isData whether standard output is read by programs, and so stays unescaped
 */
export function withSanitizedOutput(context: CliContext, isData: boolean): CliContext {
  return {
    ...context,
    out: (text, style) =>
      context.out(isData ? text : escapeWorkflowCommands(escapeControlCharacters(text)), style),
    warn: (line) => context.warn(sanitizeTerminalLine(line)),
  };
}

export function sanitizeTerminalLine(text: string): string {
  return escapeWorkflowCommands(toSingleLine(text));
}

/**
 * Escapes GitHub workflow commands: lines that begin with `::` after any white space, and `##[`
 * anywhere.
 */
function escapeWorkflowCommands(text: string): string {
  if (process.env.GITHUB_ACTIONS !== "true") return text;
  return text.replace(/^(\s*):(?=:)/gm, "$1\\u003a").replaceAll("##[", "##\\u005b");
}
