// Turns the fields of a spec (a command's inputs, by name) into flags, and the given flags back
// into a spec.

import { type Command, Option } from "commander";
import { type Field, getSpecName, normaliseField, type Spec } from "../../spec/fields.ts";

/** The flags that the measuring commands share, besides the fields of their specs. */
const SHARED_FLAGS = {
  dir: ["--dir <dir>", "folder for temporary data, removed afterwards (default: results)"],
  keep: ["--keep <dir>", "keep the loaded stores in this folder, and reuse matching ones"],
  dryRun: ["--dry-run", "print the plan and an estimate of its duration"],
  save: ["--save <file>", "save the command as an experiment file"],
  verbose: ["--verbose", "print all notes, and the details behind the answer"],
  explain: ["--explain", "profile extra runs to show where the time goes"],
  explainInlining: [
    "--explain-inlining <on|off>",
    "with off, --explain shows functions that V8 would merge into their callers (default: on)",
  ],
  out: ["--out <dir>", "write the report to this folder"],
  json: ["--json", "print the result as one JSON document"],
} as const;

export interface SharedFlags {
  readonly dir?: string;
  readonly keep?: string;
  readonly dryRun?: true;
  readonly save?: string;
  readonly verbose?: true;
  readonly out?: string;
  readonly json?: true;
}

/** @param changes another description for a flag, or false if the command lacks it */
export function addSharedFlags(
  command: Command,
  changes: Readonly<Record<string, string | false>> = {},
): Command {
  for (const [name, [flag, usual]] of Object.entries(SHARED_FLAGS)) {
    const text = changes[name] ?? usual;
    if (text !== false) command.option(flag, text);
  }
  return command;
}

/** Collects the values of a flag that is given several times. */
export function collect(value: string, previous: string[]): string[] {
  return [...previous, value];
}

export function addFields(command: Command, fields: readonly Field[]): Command {
  for (const field of fields) {
    const option = new Option(field.flag, field.text).hideHelp(field.isHidden === true);
    if (field.isRepeatable) option.argParser(collect).default([], "none");
    else if (field.default !== undefined) option.default(field.default);
    command.addOption(option);
  }
  return command;
}

/**
 * Returns the fields set on the command line, without defaults. They keep the command line's order,
 * which determines the order of the factors in a sweep.
 */
export function readSpec(command: Command, fields: readonly Field[]): Spec {
  const names = fields.map(getSpecName);
  const given = Object.keys(command.opts()).filter((name) => {
    return names.includes(name) && command.getOptionValueSource(name) === "cli";
  });
  const entries = given.map((name) => {
    const field = fields[names.indexOf(name)]!;
    return [name, normaliseField(field, command.getOptionValue(name))];
  });
  return Object.fromEntries(entries);
}
