// Generates docs/reference/cli.md from the commands themselves.

import { Command, Help } from "commander";
import { getFullCommandName } from "../../bench/cli/command-name.ts";
import { COMMANDS } from "../../bench/cli/commands.ts";
import { addSchemaFlag } from "../../bench/cli/schema-flag.ts";

/** A flag that this many commands describe in the same words is described once. */
const SHARING_COMMANDS_MIN = 3;

const INTRODUCTION = `# Command reference

This page lists every command and flag. \`ringbench COMMAND --help\` prints the common flags of
a command, and \`ringbench COMMAND --help --all\` prints all of them.
[Errors](errors.md) explains the exit codes.

<!-- Do not edit this page: \`npm run -s record\` generates it from the help. -->`;

const help = new Help();

/** An argument or a flag, as it is typed, and its description. */
type Row = readonly [term: string, meaning: string];

/** Returns a command whose subcommands are those of `ringbench`, with all their flags. */
export async function loadCommands(): Promise<Command> {
  const root = new Command("ringbench").version("");
  for (const { about, load } of Object.values(COMMANDS)) {
    const createCommand = await load();
    root.addCommand(createCommand({ program: "ringbench" } as never, () => {}).description(about));
  }
  for (const command of listDescendants(root)) addSchemaFlag(command, getFullCommandName(command));
  return root;
}

export function listDescendants(command: Command): Command[] {
  return command.commands.flatMap((child) => [child, ...listDescendants(child)]);
}

export function formatReference(root: Command): string {
  const commands = listDescendants(root);
  const shared = findSharedFlags(commands);
  const blocks = [
    INTRODUCTION,
    formatIndex(),
    ...commands.flatMap((command) => formatCommand(command, shared)),
    "## Shared flags",
    "These flags mean the same in every command that lists them as shared.",
    formatTable("flag", [...shared].sort()),
  ];
  return `${blocks.filter((block) => block !== "").join("\n\n")}\n`;
}

function formatIndex(): string {
  const rows = Object.entries(COMMANDS).map(([name, { group, summary, about }], i, all) => {
    const job = group === all[i - 1]?.[1].group ? "" : ` **${group}**`;
    return `|${job} | ${formatLink(name)} | ${escapeText(summary ?? about)} |`;
  });
  return ["| job | command | what it does |", "|---|---|---|", ...rows].join("\n");
}

/** Returns the most frequent description of each flag, if enough commands have it. */
function findSharedFlags(commands: readonly Command[]): Map<string, string> {
  const copies = Map.groupBy(commands.flatMap(listFlags), (row) => row.join("\n"));
  const frequent = [...copies.values()].filter(({ length }) => length >= SHARING_COMMANDS_MIN);
  // Only one form of a flag can be shared, since commands refer to it by its name. The last wins.
  const rows = frequent.sort((a, b) => a.length - b.length).map(([row]) => row!);
  return new Map(new Map(rows.map((row) => [getFlagName(row), row])).values());
}

function getFlagName([term]: Row): string {
  return term.replace(/ [<[].*/, "");
}

function listFlags(command: Command): Row[] {
  return command.options
    .filter(({ hidden }) => !hidden)
    .map((option) => [option.flags, help.optionDescription(option)]);
}

function formatCommand(command: Command, shared: ReadonlyMap<string, string>): string[] {
  const parent = command.parent!;
  const isShared = ([term, meaning]: Row) => shared.get(term) === meaning;
  const flags = listFlags(command);
  const sharedNames = flags.filter(isShared).map((row) => `\`${getFlagName(row)}\``);
  const args = help
    .visibleArguments(command)
    .map((argument): Row => [argument.name(), help.argumentDescription(argument)]);
  const subcommands = command.commands.map((child) => formatLink(getFullCommandName(child)));
  const notes = readNotes(command);
  const isRepeated = parent.parent !== null && readNotes(parent).includes(notes);
  return [
    `${parent.parent === null ? "##" : "###"} ${getFullCommandName(command)}`,
    `${escapeText(command.description().replace(/^[a-z]/, (first) => first.toUpperCase()))}.`,
    `    ${help.commandUsage(command)}`,
    subcommands.length === 0 ? "" : `Subcommands: ${subcommands.join(", ")}.`,
    formatTable("argument", args),
    formatTable(
      "flag",
      flags.filter((row) => !isShared(row)),
    ),
    sharedNames.length === 0 ? "" : `[Shared flags](#shared-flags): ${sharedNames.join(", ")}.`,
    ...(isRepeated ? [] : notes.split("\n\n").map(formatNote)),
  ];
}

/** Returns the examples and notes that follow the flags in the help. */
function readNotes(command: Command): string {
  let text = "";
  command.configureOutput({ writeOut: (chunk) => (text += chunk) }).outputHelp();
  return text.slice(command.helpInformation().length).trim();
}

/** Examples become code, and so does text that is laid out with indented lines. */
function formatNote(note: string): string {
  const examples = /^Examples?:\n([\s\S]*)/.exec(note)?.[1];
  if (examples !== undefined) {
    return `\`\`\`sh\n${examples.replaceAll(/^ {2}(?:\$ )?/gm, "")}\n\`\`\``;
  }
  return /^ /m.test(note) ? `\`\`\`text\n${note}\n\`\`\`` : escapeText(note);
}

function formatTable(heading: string, rows: readonly Row[]): string {
  if (rows.length === 0) return "";
  const lines = rows.map(([term, meaning]) => {
    const cells = [`\`${term}\``, escapeText(meaning)].map((cell) => cell.replaceAll("|", "\\|"));
    return `| ${cells.join(" | ")} |`;
  });
  return [`| ${heading} | meaning |`, "|---|---|", ...lines].join("\n");
}

function formatLink(name: string): string {
  return `[\`${name}\`](#${name.replaceAll(" ", "-")})`;
}

/** Outside of code, escapes markup, sets flags as code, and links the pages that help names. */
function escapeText(text: string): string {
  const convert = (plain: string) =>
    plain
      .replaceAll(/[*[]|<(?=\S)/g, "\\$&")
      .replaceAll(/(?<![\w-])--[a-z][\w-]*/g, "`$&`")
      .replaceAll(/\bdocs\/([\w/-]+\.md)/g, "[$1](../$1)");
  return text
    .split(/(`[^`]*`)/)
    .map((part, i) => (i % 2 === 0 ? convert(part) : part))
    .join("");
}
