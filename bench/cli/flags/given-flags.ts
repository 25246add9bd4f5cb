// The flags that a command was given, as an experiment file has them (`saved-command.ts`).

import type { Command, Option } from "commander";
import { type FileSpec, toCurrentSpelling, toFileValue } from "../../spec/fields.ts";
import { verbOf } from "../program.ts";

/** Flags that say where the answer goes, and not what was asked. */
const OUTPUTS = ["out", "json", "save", "summary", "junit", "dry-run"];
/** And where the data go meanwhile. */
export const ALL_OUTPUTS: readonly string[] = [...OUTPUTS, "dir", "keep"];

/** The values of flags and arguments by their names. A flag without a value has "true". */
export type Given = readonly (readonly [name: string, values: readonly string[]])[];

export function isRepeatable(option: Option | undefined): boolean {
  return Array.isArray(option?.defaultValue);
}

/** The flags of a command line. */
export function flagsOf(command: Command): Given {
  const given = command.options.filter((option) => {
    return command.getOptionValueSource(option.attributeName()) === "cli";
  });
  return given.map((option) => {
    const values = [command.getOptionValue(option.attributeName())].flat().map(String);
    return asInHelp(option, values);
  });
}

/** The name that the help has for a flag, and the values that mean the same behind it. */
export function asInHelp(option: Option, values: readonly string[]): Given[number] {
  return toCurrentSpelling(option.name(), values, option.hidden);
}

/** What a command was given, without passwords, and without where its answer goes. */
export function savedFlags(command: Command): FileSpec {
  const behind = command.registeredArguments.map((argument, i): Given[number] => {
    return [argument.name(), [command.processedArgs[i] ?? []].flat().map(String)];
  });
  // The data of `ycsb` stay in its folder, which is a part of what was asked.
  const outputs = verbOf(command).startsWith("ycsb") ? OUTPUTS : ALL_OUTPUTS;
  const kept = [...flagsOf(command), ...behind].flatMap(([name, values]) => {
    if (values.length === 0 || outputs.includes(name)) return [];
    const option = command.options.find((each) => each.name() === name);
    return [[name, toFileValue(values, isRepeatable(option))]];
  });
  return Object.fromEntries(kept);
}
