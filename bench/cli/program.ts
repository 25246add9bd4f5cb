// The CLI driver: runs the selected command, and converts its outcome to an exit code.
// What `--help` and `--version` do not need is imported on use, so that they start quickly.

import { Command, CommanderError } from "commander";
import type { Result } from "../../reports/model/result.ts";
import { GateLink } from "../system/gate-link.ts";
import { registerOwnImports } from "../system/own-imports.ts";
import { getRingbenchVersion, resolveDocPaths } from "../system/package-info.ts";
import { Exit, UsageError } from "../system/usage.ts";
import { findSelectedCommand, getFullCommandName } from "./command-name.ts";
import { type CliContext, createProcessContext, withSanitizedOutput } from "./context.ts";
import { RepeatedFlags } from "./flags/repeated-flags.ts";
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
  program.hook("preAction", (_, command) => guardOutputs(command));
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
    const args = await normalizeArgs(userArgs);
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
    const failure = await explainFailure(error, program, argv);
    context.warn(from?.locate(failure.line) ?? failure.line);
    // `git bisect run` would take any of the usual exit codes for a bad commit.
    return argv[0] === "gate" && argv.includes("--bisect") ? Exit.abortBisect : failure.exit;
  }
}

async function guardOutputs(command: Command): Promise<void> {
  const { guardCommandOutputs } = await import("./command-outputs.ts");
  await guardCommandOutputs(command);
}

async function normalizeArgs(args: readonly string[]): Promise<readonly string[]> {
  if (args[0] !== "ycsb") return args;
  const { normalizeYcsbArgs } = await import("./flags/ycsb-args.ts");
  return normalizeYcsbArgs(args);
}

async function explainFailure(error: unknown, program: Command, argv: readonly string[]) {
  const { toFailure } = await import("../run/failure.ts");
  if (!(error instanceof CommanderError)) return toFailure(error);
  const { describeParseError } = await import("./parse-errors.ts");
  return toFailure(new UsageError(describeParseError(error, program, argv)));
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
