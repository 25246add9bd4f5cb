// Turns the fields of a spec (a command's inputs, by name) into flags, and the given flags back
// into a spec.

import { type Command, Option } from "commander";
import { type Field, getSpecName, normaliseField, type Spec } from "../../spec/fields.ts";

export const DRY_RUN = ["--dry-run", "print the plan and an estimate of its duration"] as const;
export const KEEP = [
  "--keep <dir>",
  "keep the loaded stores in this folder, and reuse matching ones",
] as const;
export const VERBOSE = ["--verbose", "print all notes, and the details behind the answer"] as const;
export const SAVE = ["--save <file>", "save the command as an experiment file"] as const;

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
