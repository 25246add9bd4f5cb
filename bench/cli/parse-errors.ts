// Explains a command line that the parser has rejected.

import type { Command, CommanderError } from "commander";
import { describeUnknownName, quoteInput } from "../../workloads/nearest.ts";
import { findSelectedCommand, getFullCommandName } from "./command-name.ts";
import { explainDbBenchFlags } from "./flags/db-bench-names.ts";
import { explainFlagOfOtherCommand } from "./flags/other-commands.ts";
import { findCurrentFlag } from "./flags/renamed-flags.ts";
import { explainBinding, explainYcsbCommand, explainYcsbFlag } from "./flags/ycsb-names.ts";

/**
 * Words an error of the parser as ringbench does, suggesting the closest valid name. Also explains
 * the flags of YCSB and db_bench, which the parser rejects.
 */
export function describeParseError(
  error: CommanderError,
  program: Command,
  argv: readonly string[],
) {
  const command = findSelectedCommand(program, argv);
  const given = /'([^']*)'/.exec(error.message)?.[1] ?? "";
  const name = command.name();
  switch (error.code) {
    case "commander.unknownCommand":
      return explainUnknownCommand(command, given);
    case "commander.unknownOption":
      return explainUnknownFlag(command, given.split("=")[0]!, argv);
    case "commander.optionMissingArgument":
      return `${given} requires a value`;
    case "commander.missingMandatoryOptionValue": {
      const option = command.options.find(({ flags }) => flags === given);
      return `${given} is required: ${option?.description ?? ""}`;
    }
    case "commander.missingArgument": {
      const argument = command.registeredArguments.find((each) => each.name() === given);
      return `${name} requires <${given}>: ${argument?.description ?? ""}`;
    }
    case "commander.excessArguments": {
      const extra = command.args[command.registeredArguments.length] ?? "";
      const isBinding = command.parent?.name() === "ycsb" && /^[a-z][\w-]*$/.test(extra);
      const hint = command.options.some(({ long }) => long === "--workload")
        ? "if it is a workload, put --workload before it, or "
        : "";
      const advice = isBinding
        ? explainBinding(extra)
        : `${hint}see \`${formatHelpCommand(command)}\` for usage`;
      return `unexpected ${quoteInput(extra)} after ${name}; ${advice}`;
    }
    case "commander.help":
      return `${name} requires a subcommand: ${listSubcommands(command).join(", ")}`;
    default:
      return error.message
        .replace(/^error: /, "")
        .trim()
        .replace(/\s*[\r\n]+\s*/g, "; ");
  }
}

const DB_BENCH_ADVICE = "to run db_bench's benchmarks, use `ringbench engines --benchmarks ...`";

function explainUnknownCommand(command: Command, given: string): string {
  const isDbBench = command.parent === null && /db[-_]bench$/.test(given);
  const advice = isDbBench
    ? DB_BENCH_ADVICE
    : explainYcsbCommand(getFullCommandName(command), given);
  if (advice !== undefined) return `unknown command ${quoteInput(given)}; ${advice}`;
  return describeUnknownName(
    "command",
    given,
    [...listSubcommands(command), "--help"],
    formatHelpCommand(command),
  );
}

/**
 * A flag from another tool is translated, since the most similar ringbench flag may mean something
 * else.
 */
function explainUnknownFlag(command: Command, flag: string, argv: readonly string[]): string {
  const known = listVisibleFlags(command);
  const isDbBench = command.parent === null && argv.some((arg) => /^--?benchmarks\b/.test(arg));
  if (flag === "--writes" && known.includes("--updates") && argv.some((arg) => arg.endsWith("%")))
    return 'unknown flag "--writes"; give their share with --updates, --rewrites or --inserts';
  const advice = isDbBench
    ? DB_BENCH_ADVICE
    : (explainFlagOfOtherCommand(getFullCommandName(command), flag) ??
      explainYcsbFlag(getFullCommandName(command), flag, known) ??
      explainDbBenchFlags(command, flag, argv));
  if (advice !== undefined) return `unknown flag ${quoteInput(flag)}; ${advice}`;
  const current = findCurrentFlag(command, flag);
  if (current !== undefined) return `unknown flag ${quoteInput(flag)}; it is now called ${current}`;
  return describeUnknownName("flag", flag, known, `${formatHelpCommand(command)} --all`);
}

function listSubcommands(command: Command): string[] {
  return command.commands.map((candidate) => candidate.name());
}

/** Flags as users type them, in the long form if there is one. */
function listVisibleFlags(command: Command): string[] {
  const shown = command.options.filter(({ hidden }) => !hidden);
  return [...shown.map((option) => option.long ?? option.short!), "--help"];
}

/** Returns the command line that prints a command's help, such as `ringbench ycsb run --help`. */
function formatHelpCommand(command: Command): string {
  return command.parent ? `ringbench ${getFullCommandName(command)} --help` : "ringbench --help";
}
