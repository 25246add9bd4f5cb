// Runs the command line in this process, and captures its output. Any `--json` output is checked
// against the schema of the command.

import { COMMANDS } from "../../../bench/cli/commands.ts";
import type { CliContext } from "../../../bench/cli/context.ts";
import { main } from "../../../bench/cli/program.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import type { Exit } from "../../../bench/system/usage.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { createFakeExecutor, executeInProcess } from "../../support/fake-executor.ts";
import { checkOutput } from "./check-output.ts";

export interface CliOutput {
  readonly out: string;
  readonly err: string;
}

export interface CliOutcome extends CliOutput {
  readonly exit: Exit;
}

export function cli(...argv: string[]): Promise<CliOutcome> {
  return cliAs("ringbench", ...argv);
}

/** Runs the command line as if the user had invoked it by the name `program`. */
export function cliAs(program: string, ...argv: string[]): Promise<CliOutcome> {
  return runCliWithListener(() => {}, argv, program);
}

/** The parts of the context that a test may replace; see test/support/fake-executor.ts. */
type ContextOverrides = Partial<Pick<CliContext, "executeTrial" | "clock" | "timer">>;

export function cliWith(overrides: ContextOverrides, ...argv: string[]): Promise<CliOutcome> {
  return runCliWithListener(() => {}, argv, "ringbench", overrides);
}

/**
 * Runs the command line on a fake executor, for tests in which neither the store nor the measured
 * values matter.
 */
export function fakeCli(...argv: string[]): Promise<CliOutcome> {
  const { executeTrial } = createFakeExecutor();
  return cliWith({ executeTrial }, ...argv);
}

/** Runs the command line with the real engine, but in this process instead of a worker process. */
export function inProcessCli(...argv: string[]): Promise<CliOutcome> {
  return cliWith({ executeTrial: executeInProcess }, ...argv);
}

/** Runs the command line, and passes all output so far to the listener whenever it grows. */
export async function runCliWithListener(
  onOutput: (output: CliOutput) => void,
  argv: readonly string[],
  program = "ringbench",
  { executeTrial, clock = systemClock, timer = systemTimer }: ContextOverrides = {},
): Promise<CliOutcome> {
  const output = { out: "", err: "" };
  const print = (stream: keyof CliOutput) => (text: string) => {
    output[stream] += text;
    onOutput(output);
  };
  const write = print("err");
  const context: CliContext = {
    program,
    clock,
    timer,
    executeTrial,
    argv,
    colour: false,
    stderr: { write },
    out: print("out"),
    warn: (line) => write(`ringbench: ${line}\n`),
  };
  const exit = await main(argv, context, COMMANDS);
  checkOutput(argv, output.out);
  return { exit, ...output };
}
