// Runs the command line in this process, and captures its output. Any `--json` output is checked
// against the schema of the command.

import { COMMANDS } from "../../../bench/cli/commands.ts";
import type { CliContext } from "../../../bench/cli/context.ts";
import { main } from "../../../bench/cli/program.ts";
import { systemTimer } from "../../../bench/measure/timer.ts";
import type { Exit } from "../../../bench/system/usage.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { createFakeExecutor, executeInProcess } from "../../support/fake-executor.ts";
import { checkOutput } from "./check-output.ts";

export interface Said {
  readonly out: string;
  readonly err: string;
}

export interface Ended extends Said {
  readonly exit: Exit;
}

export function cli(...argv: string[]): Promise<Ended> {
  return cliAs("ringbench", ...argv);
}

/** Runs the command line as if the user had invoked it by the name `program`. */
export function cliAs(program: string, ...argv: string[]): Promise<Ended> {
  return heardCli(() => {}, argv, program);
}

/** The parts of the context that a test may replace; see test/support/fake-executor.ts. */
type Replaced = Partial<Pick<CliContext, "executeTrial" | "clock">>;

export function cliWith(replaced: Replaced, ...argv: string[]): Promise<Ended> {
  return heardCli(() => {}, argv, "ringbench", replaced);
}

/** For tests in which neither the store nor the measured values matter. */
export function fakeCli(...argv: string[]): Promise<Ended> {
  const { executeTrial } = createFakeExecutor();
  return cliWith({ executeTrial }, ...argv);
}

/** For tests that need the real engine, but not its process. */
export function inProcessCli(...argv: string[]): Promise<Ended> {
  return cliWith({ executeTrial: executeInProcess }, ...argv);
}

/** Runs the command line, and passes all output so far to the listener whenever it grows. */
export async function heardCli(
  hear: (said: Said) => void,
  argv: readonly string[],
  program = "ringbench",
  { executeTrial, clock = systemClock }: Replaced = {},
): Promise<Ended> {
  const said = { out: "", err: "" };
  const print = (where: keyof Said) => (text: string) => {
    said[where] += text;
    hear(said);
  };
  const write = print("err");
  const context: CliContext = {
    program,
    clock,
    timer: systemTimer,
    executeTrial,
    argv,
    colour: false,
    stderr: { write },
    out: print("out"),
    warn: (line) => write(`ringbench: ${line}\n`),
  };
  const exit = await main(argv, context, COMMANDS);
  checkOutput(argv, said.out);
  return { exit, ...said };
}
