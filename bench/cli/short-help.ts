// `--help` shows what most users need, and `--help --all` shows everything.

import { type Command, Help, type Option } from "commander";
import { getFullCommandName } from "./command-name.ts";

/** The commands that the short help of ringbench describes, in its order. */
const COMMON_COMMANDS = [
  ...["start", "choose", "engines", "drivers", "quorum"],
  ...["cluster", "run", "report", "publish", "gate"],
];

/** Flags in the short help, by command. Commands not listed here show all flags. */
const COMMON_FLAGS: Readonly<Record<string, readonly string[]>> = {
  start: [
    ...["--engines", "--seconds", "--quorum-operations", "--memory", "--clients", "--cores"],
    ...["--explain", "--dry-run", "--save", "--out", "--verbose"],
  ],
  choose: [
    ...["--reads", "--updates", "--inserts", "--scans", "--value", "--data", "--memory"],
    ...["--batch", "--clients", "--durability", "--workload", "--need", "--engines"],
    ...["--seconds", "--deadline"],
    ...["--try", "--dry-run", "--out", "--json"],
  ],
  engines: [
    ...[
      "--engines",
      "--workload",
      "--suite",
      "--benchmarks",
      "--records",
      "--value",
      "--durability",
    ],
    ...["--clients", "--rate", "--repeat", "--cache", "--nodes", "--store"],
    ...["--explain", "--dry-run", "--save", "--out", "--json"],
  ],
  "gate ab": [
    ...["--base", "--head", "--runs", "--build", "--command", "--metrics", "--summary"],
    ...["--no-explain", "--fail-on", "--json"],
  ],
  "gate history": [
    ...["--db", "--add", "--commit", "--format", "--metrics", "--recent", "--out", "--series"],
    ...["--min-magnitude", "--json"],
  ],
  quorum: [
    ...["--n", "--dc", "--wan", "--target", "--workload", "--reads", "--p99", "--staleness"],
    ...["--level", "--survive", "--conflicts", "--engine", "--nodes", "--rate", "--predict"],
    ...["--dry-run", "--out", "--json", "--verbose"],
  ],
  run: [
    ...["--out", "--repeat", "--store", "--dry-run", "--keep", "--live", "--explain"],
    ...[
      "--allow-commands",
      "--shard",
      "--merge",
      "--dir",
      "--save",
      "--list",
      "--json",
      "--verbose",
    ],
  ],
  sim: [
    ...["--seed", "--seeds", "--scenario", "--minutes", "--plant", "--histories", "--out"],
    "--json",
  ],
  "ycsb load": [
    ...["--engine", "--dir", "-P", "-p", "--preset", "--threads", "--store", "--write-level"],
    ...["--cluster", "--json"],
  ],
  "ycsb run": [
    ...["--engine", "--dir", "-P", "-p", "--preset", "--threads", "--target", "-s", "--durability"],
    ...["--store", "--read-level", "--write-level", "--cluster", "--out", "--json"],
  ],
};
const EXAMPLES_MAX = 3;

interface HelpRequest {
  /** The arguments without `--all`, which is only meaningful together with `--help`. */
  readonly args: readonly string[];
  readonly isFullHelp: boolean;
}

export function readHelpRequest(argv: readonly string[]): HelpRequest {
  const isHelp = argv.includes("--help") || argv.includes("-h");
  if (!isHelp || !argv.includes("--all")) return { args: argv, isFullHelp: false };
  return { args: argv.filter((arg) => arg !== "--all"), isFullHelp: true };
}

/**
 * Shortens `--help` of long commands to the common flags and a few examples; `--help --all` shows
 * everything. Returns a function that shortens the text after the flags.
 */
export function shortenHelp(command: Command): (text: string) => string {
  if (command.parent === null) return shortenCommandList(command);
  const name = getFullCommandName(command);
  const common = COMMON_FLAGS[name];
  if (common === undefined) return (text) => text;
  const fullHelp = new Help();
  const isCommon = ({ long, short }: Option) =>
    common.includes(long ?? "") || common.includes(short ?? "") || long === "--help";
  command.configureHelp({
    visibleOptions: (target) => fullHelp.visibleOptions(target).filter(isCommon),
  });
  return (text) => {
    const [, examples] = /(?:^|\n)Examples:\n([\s\S]*?)(?:\n\n|\n?$)/.exec(text) ?? [];
    if (examples === undefined) return text;
    // An example may continue on a second line.
    const firstExamples = examples.split(/\n(?= {2}\$)/).slice(0, EXAMPLES_MAX);
    return (
      `\nExamples:\n${firstExamples.join("\n")}\n\nAll flags: ` + `ringbench ${name} --help --all\n`
    );
  };
}

/** Describes only the common commands, and names the others. */
function shortenCommandList(program: Command): (text: string) => string {
  const { commands } = program;
  const common = COMMON_COMMANDS.flatMap((name) => commands.filter((each) => each.name() === name));
  const others = commands.filter((each) => !common.includes(each)).map((each) => each.name());
  program.configureHelp({
    ...program.configureHelp(),
    visibleCommands: () => common,
    formatHelp(command, helper) {
      const line = `Other commands, which \`--help --all\` describes: ${others.join(", ")}.`;
      const list = Help.prototype.formatHelp.call(helper, command, helper);
      return `${list}\n${helper.boxWrap(line, helper.helpWidth ?? 80)}\n`;
    },
  });
  return (text) => text;
}
