// Converts the flags passed to a command into the form in which an experiment file stores them
// (`saved-command.ts`).

import type { Command, Option } from "commander";
import { type FileSpec, toFileValue, toShownName } from "../../spec/fields.ts";
import { UsageError } from "../../system/usage.ts";
import { getFullCommandName } from "../command-name.ts";

/** Flags that control where output goes, rather than what is measured. */
const OUTPUT_FLAGS = [
  "out",
  "json",
  "verbose",
  "save",
  "summary",
  "junit",
  "bencher-json",
  "action-json",
  "dry-run",
  "explain",
  "no-explain",
  "explain-inlining",
];
/** The output flags, plus the flags that control where the benchmark's data is stored. */
export const OUTPUT_AND_DATA_FLAGS: readonly string[] = [...OUTPUT_FLAGS, "dir", "keep"];

/** Pairs of a flag or argument name and its values. A boolean flag has the value "true". */
export type GivenFlags = readonly (readonly [name: string, values: readonly string[]])[];

export function isRepeatable(option: Option | undefined): boolean {
  return Array.isArray(option?.defaultValue);
}

/** Lists the flags that were set on the command line. */
export function listGivenFlags(command: Command): GivenFlags {
  const given = command.options.filter((option) => {
    return command.getOptionValueSource(option.attributeName()) === "cli";
  });
  return given.map((option) => {
    const values = [command.getOptionValue(option.attributeName())].flat().map(String);
    return toCanonicalFlag(option, values);
  });
}

/** The inverse of `listGivenFlags`. Flags that the command lacks are left out. */
export function formatFlagArgs(command: Command, flags: GivenFlags): string[] {
  return flags.flatMap(([name, values]) => {
    const option = command.options.find((each) => each.name() === name);
    if (option === undefined) return [];
    const flag = option.long ?? option.short!;
    return values.flatMap((value) => (option.isBoolean() ? [flag] : [flag, value]));
  });
}

/**
 * Throws UsageError for the first given flag that a mode of the command does not use.
 *
 * @param describeMode completes the phrase "has no effect with"
 */
export function refuseOtherFlags(
  command: Command,
  accepted: readonly string[],
  describeMode: (refused: string) => string,
): void {
  const [name] = listGivenFlags(command).find(([given]) => !accepted.includes(given)) ?? [];
  if (name === undefined) return;
  throw new UsageError(`--${name} has no effect with ${describeMode(name)}`);
}

/** Gives a flag the name that the help shows. */
export function toCanonicalFlag(option: Option, values: readonly string[]): GivenFlags[number] {
  return [toShownName(option.name(), option.hidden), values];
}

/** Returns the flags and arguments of a command, without output flags. */
export function collectFlagsToSave(command: Command): FileSpec {
  const positionals = command.registeredArguments.map((argument, i): GivenFlags[number] => {
    return [argument.name(), [command.processedArgs[i] ?? []].flat().map(String)];
  });
  // `ycsb` keeps its data in --dir between phases, so that folder is part of the experiment.
  const outputs = getFullCommandName(command).startsWith("ycsb")
    ? OUTPUT_FLAGS
    : OUTPUT_AND_DATA_FLAGS;
  // A flag keeps its dashes if an argument has the same name, as `command` has in `gate ab`.
  const flags = listGivenFlags(command).map(([name, values]): GivenFlags[number] => {
    return [positionals.some(([argument]) => argument === name) ? `--${name}` : name, values];
  });
  const kept = [...flags, ...positionals].flatMap(([name, values]) => {
    if (values.length === 0 || outputs.includes(name)) return [];
    const option = command.options.find((each) => each.name() === name);
    return [[name, toFileValue(values, isRepeatable(option))]];
  });
  return Object.fromEntries(kept);
}
