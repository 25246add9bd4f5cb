// Converts the flags passed to a command into the form in which an experiment file stores them
// (`saved-command.ts`).

import type { Command, Option } from "commander";
import { type FileSpec, toCurrentSpelling, toFileValue } from "../../spec/fields.ts";
import { verbOf } from "../program.ts";

/** Flags that control where output goes, rather than what is measured. */
const OUTPUTS = ["out", "json", "save", "summary", "junit", "dry-run"];
/** The output flags, plus the flags that control where the benchmark's data is stored. */
export const ALL_OUTPUTS: readonly string[] = [...OUTPUTS, "dir", "keep"];

/** Pairs of a flag or argument name and its values. A boolean flag has the value "true". */
export type Given = readonly (readonly [name: string, values: readonly string[]])[];

export function isRepeatable(option: Option | undefined): boolean {
  return Array.isArray(option?.defaultValue);
}

/** Lists the flags that were set on the command line. */
export function flagsOf(command: Command): Given {
  const given = command.options.filter((option) => {
    return command.getOptionValueSource(option.attributeName()) === "cli";
  });
  return given.map((option) => {
    const values = [command.getOptionValue(option.attributeName())].flat().map(String);
    return asInHelp(option, values);
  });
}

/**
 * Converts a flag to its current name, as shown in the help, and its values to the equivalent
 * values for that name.
 */
export function asInHelp(option: Option, values: readonly string[]): Given[number] {
  return toCurrentSpelling(option.name(), values, option.hidden);
}

/** Returns the flags and arguments of a command, without passwords and output flags. */
export function savedFlags(command: Command): FileSpec {
  const behind = command.registeredArguments.map((argument, i): Given[number] => {
    return [argument.name(), [command.processedArgs[i] ?? []].flat().map(String)];
  });
  // `ycsb` keeps its data in --dir between phases, so that folder is part of the experiment.
  const outputs = verbOf(command).startsWith("ycsb") ? OUTPUTS : ALL_OUTPUTS;
  const kept = [...flagsOf(command), ...behind].flatMap(([name, values]) => {
    if (values.length === 0 || outputs.includes(name)) return [];
    const option = command.options.find((each) => each.name() === name);
    return [[name, toFileValue(values, isRepeatable(option))]];
  });
  return Object.fromEntries(kept);
}
