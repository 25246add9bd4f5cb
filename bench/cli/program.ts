// The CLI driver: runs the selected command, and converts its outcome to an exit code.

import { Command, CommanderError } from "commander";
import type { Result } from "../../reports/model/result.ts";
import { describeUnknownName, quoteInput } from "../../workloads/nearest.ts";
import { toFailure } from "../run/failure.ts";
import { GateLink } from "../system/gate-link.ts";
import { registerOwnImports } from "../system/own-imports.ts";
import { getRingbenchVersion, resolveDocPaths } from "../system/package-info.ts";
import { Exit, UsageError } from "../system/usage.ts";
import { getFullCommandName } from "./command-name.ts";
import { guardCommandOutputs } from "./command-outputs.ts";
import { type CliContext, createProcessContext, withSanitizedOutput } from "./context.ts";
import { explainDbBenchFlags } from "./flags/db-bench-names.ts";
import { explainFlagOfOtherCommand } from "./flags/other-commands.ts";
import { findCurrentFlag } from "./flags/renamed-flags.ts";
import { RepeatedFlags } from "./flags/repeated-flags.ts";
import { explainBinding, explainYcsbCommand, explainYcsbFlag } from "./flags/ycsb-names.ts";
import { addSchemaFlag, printSchema, SchemaRequest } from "./schema-flag.ts";
import { readHelpRequest, shortenHelp } from "./short-help.ts";

const HELP_FOOTER = `
Exit codes:
  0 success        1 a check failed     2 inconclusive (gate: insufficient)
  64 usage error   70 runtime failure   130 interrupted, with partial results

Examples:
  $ ringbench start
  $ ringbench choose --reads 80% --value 400 --data 2GB
  $ ringbench quorum --help

New here? Begin with the ten-minute tutorial: docs/start.md`;

/** A command read from a file (`saved-command.ts`), to be run after the current command returns. */
export interface NextCommand {
  /** The command's name, such as `ycsb load`. */
  readonly commandName: string;
  toArgs(command: Command): readonly string[];
  /** Prefixes a message with the relevant position in the file. */
  locate(message: string): string;
  /** The result that the command reruns, if any; the new result is compared with it. */
  readonly earlier?: Result;
  /** A command that runs first. If it fails, this command does not run. */
  readonly before?: NextCommand;
}

/** Creates a command, which passes its exit code, or the command to run next, to `done`. */
type CommandFactory = (context: CliContext, done: (next: Exit | NextCommand) => void) => Command;

interface CommandEntry {
  /** The heading under which `--help --all` lists the command. */
  readonly group?: string;
  /** Replaces `about` in that list, if `about` does not fit on a line of 80 columns. */
  readonly summary?: string;
  readonly about: string;
  readonly load: () => Promise<CommandFactory>;
}

/** Commands by name, loaded on demand. */
export type CommandTable = Readonly<Record<string, CommandEntry>>;

/** These commands print stored data, which is not escaped when the output is a file or a pipe. */
const DATA_COMMANDS: ReadonlySet<string> = new Set(["get", "scan"]);

/** Runs the command line of this process, and sets its exit code. */
export async function runProgram(commands: CommandTable): Promise<void> {
  watchOutput();
  registerOwnImports();
  const argv = process.argv.slice(2);
  process.exitCode = await main(argv, createProcessContext(argv), commands);
}

/** Handles write errors of standard output and error: a full disk, or a closed pipe. */
function watchOutput(): void {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    // The reader may close the pipe early, which is not an error.
    if (error.code === "EPIPE") process.exit(process.exitCode ?? Exit.ok);
    process.stderr.write(`ringbench: cannot write to standard output: ${error.message}\n`);
    process.exit(Exit.failed);
  });
  process.stderr.on("error", (error: NodeJS.ErrnoException) => {
    process.exit(error.code === "EPIPE" ? (process.exitCode ?? Exit.ok) : Exit.failed);
  });
}

/**
 * Runs a command line, given without the program name. Prints errors, and returns the exit code.
 *
 * @param from the saved command that is being run, if any; it supplies further arguments
 */
export async function main(
  argv: readonly string[],
  given: CliContext,
  commands: CommandTable,
  from?: NextCommand,
): Promise<Exit> {
  const isData = DATA_COMMANDS.has(argv[0]!) && process.stdout.isTTY !== true;
  const context = { ...withSanitizedOutput(given, isData) };
  let next = Exit.ok as Exit | NextCommand;
  const program = createRootCommand();
  const done = (given: Exit | NextCommand): void => {
    next = given;
  };
  const chosen = argv.find((arg) => arg !== "--");
  const { args: userArgs, isFullHelp } = readHelpRequest(argv);
  for (const [name, { group = "Commands", summary = "", about, load }] of Object.entries(
    commands,
  )) {
    const child = name === chosen ? (await load())(context, done) : new Command(name);
    child.description(about).summary(summary);
    program.addCommand(isFullHelp ? child.helpGroup(`${group}:`) : child);
  }
  prepareCommands(program, context, isFullHelp);
  program.hook("preAction", (_, command) => guardCommandOutputs(command));
  program.hook("preAction", () => GateLink.connect()?.waitForStart());
  const repeated = new RepeatedFlags(walkCommands(program));
  program.hook("preAction", async (_, command) => {
    const notes = repeated.notes();
    // A saved command parses the flags a second time; the first pass has already printed the notes.
    if (notes.length === 0 || from !== undefined) return;
    // Reports list the settings of the recorded command, so it must not contain overridden values.
    context.argv = [
      ...getFullCommandName(command).split(" "),
      ...command.args,
      ...repeated.toArgs(),
    ];
    await printOnce(context, notes);
  });
  try {
    if (argv.length === 0)
      throw new UsageError("no command given; run `ringbench --help` to list the commands");
    const args = argv[0] === "ycsb" ? normalizeYcsbArgs(userArgs) : userArgs;
    const savedArgs = from?.toArgs(findSelectedCommand(program, argv)) ?? [];
    await program.parseAsync([...args, ...savedArgs], { from: "user" });
    if (typeof next === "number") return next;
    if (from !== undefined)
      throw new UsageError("a saved command cannot refer to a file with another saved command");
    const { before, earlier, commandName } = next;
    // The preparatory command runs silently, since the user did not request its results.
    const silent = { ...given, out: () => {}, hasSuccessor: true } as const;
    const beforeExit =
      before && (await main(before.commandName.split(" "), silent, commands, before));
    if (beforeExit && beforeExit !== Exit.bad) return beforeExit;
    const nextContext = { ...given, argv: context.argv, ...(earlier && { earlier }) };
    const exit = await main(commandName.split(" "), nextContext, commands, next);
    return exit || (beforeExit ?? exit);
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return Exit.ok;
    if (error instanceof SchemaRequest) {
      await printSchema(context, error.document);
      return Exit.ok;
    }
    const usage = error instanceof CommanderError && describeParseError(error, program, argv);
    const failure = toFailure(usage ? new UsageError(usage) : error);
    context.warn(from?.locate(failure.line) ?? failure.line);
    // `git bisect run` would take any of the usual exit codes for a bad commit.
    return argv[0] === "gate" && argv.includes("--bisect") ? Exit.abortBisect : failure.exit;
  }
}

/** Gives every command its flag `--schema`, its help and its handling of errors. */
function prepareCommands(program: Command, context: CliContext, isFullHelp: boolean): void {
  for (const command of walkCommands(program)) {
    addSchemaFlag(command, getFullCommandName(command));
    redirectParserOutput(command, context, isFullHelp ? (text) => text : shortenHelp(command));
  }
}

/** Creates the `ringbench` command with its help and version, but without subcommands. */
function createRootCommand(): Command {
  const program = new Command("ringbench");
  program
    .usage("<command> [options]")
    .description("Benchmarks key-value stores: storage engines, clusters and other databases.")
    .version(getRingbenchVersion(), "-V, --version", "print the version")
    .helpCommand(false)
    // Arguments are omitted, so that descriptions fit on one line.
    .configureHelp({ subcommandTerm: (child) => child.name() })
    .addHelpText("after", HELP_FOOTER);
  return program;
}

/**
 * Prints nothing in a process that was restarted for a memory limit, since its parent has already
 * printed the notes.
 */
async function printOnce(context: CliContext, notes: readonly string[]): Promise<void> {
  const { isRestarted } = await import("./restart.ts");
  if (isRestarted()) return;
  for (const note of notes) context.warn(note);
}

function* walkCommands(command: Command): Generator<Command> {
  yield command;
  for (const child of command.commands) yield* walkCommands(child);
}

/**
 * Makes the parser throw errors instead of printing them, so that `main` prints each as one line.
 */
function redirectParserOutput(
  command: Command,
  context: CliContext,
  shorten: (text: string) => string,
): void {
  command
    .exitOverride()
    .configureOutput({
      writeOut: (text) => context.out(adaptHelp(shorten(text), context)),
      writeErr: () => {},
      outputError: () => {},
    })
    .showSuggestionAfterError(false);
}

/** Makes the pages and the commands that help names work from the user's shell. */
function adaptHelp(text: string, { program }: CliContext): string {
  return resolveDocPaths(text).replaceAll(/(?<=\$ |`|All flags: )ringbench(?= )/g, () => program);
}

/**
 * Words an error of the parser as ringbench does, suggesting the closest valid name. Also explains
 * the flags of YCSB and db_bench, which the parser rejects.
 */
function describeParseError(error: CommanderError, program: Command, argv: readonly string[]) {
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

/** Finds the command that the arguments select. */
function findSelectedCommand(program: Command, argv: readonly string[]): Command {
  let command = program;
  for (const arg of argv) {
    const child = command.commands.find((candidate) => candidate.name() === arg);
    if (child === undefined) break;
    command = child;
  }
  return command;
}

/** YCSB's flags with several letters have one dash, but the parser expects two. */
const LONG_FLAGS: readonly string[] = ["-threads", "-target", "-db", "-load"];
const SHORT_FLAGS: readonly string[] = ["-P", "-p", "-s", "-l", "-t"];

/**
 * Converts YCSB's single-dash long flags. Throws UsageError for an argument with one dash and
 * several letters that is not a YCSB flag.
 */
function normalizeYcsbArgs(argv: readonly string[]): string[] {
  return argv.map((arg) => {
    if (LONG_FLAGS.includes(arg)) return `-${arg}`;
    // Some users write "-pname=value" for "-p name=value".
    if (!/^-[A-Za-z]{2,}/.test(arg) || /^-[Pp]/.test(arg)) return arg;
    const known = [...LONG_FLAGS, ...SHORT_FLAGS];
    const advice = explainYcsbFlag("ycsb", arg.split("=")[0]!, known);
    if (advice !== undefined) throw new UsageError(`unknown flag ${quoteInput(arg)}; ${advice}`);
    throw new UsageError(describeUnknownName("flag", arg, known));
  });
}
