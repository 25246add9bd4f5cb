// The flags that a command was given, as an experiment file has them (`saved-command.ts`). Every
// result has them, and few commands read or write such a file, whose parser is loaded for those.

import type { Command, Option } from "commander";
import { hasOwnComma } from "../../system/quantity.ts";
import { commandWithoutPasswords } from "../../system/without-passwords.ts";
import { verbOf } from "../program.ts";
import { asInHelp } from "./setting-flags.ts";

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
    return asInHelp(option, option.name(), values);
  });
}

/** Values of flags and arguments by their names, as a file has them. */
export type SavedFlags = Readonly<Record<string, string | readonly string[]>>;

/** What a command was given, without passwords, and without where its answer goes. */
export function savedFlags(command: Command): SavedFlags {
  const behind = command.registeredArguments.map((argument, i): Given[number] => {
    return [argument.name(), [command.processedArgs[i] ?? []].flat().map(String)];
  });
  // The data of `ycsb` stay in its folder, which is a part of what was asked.
  const outputs = verbOf(command).startsWith("ycsb") ? OUTPUTS : ALL_OUTPUTS;
  const kept = [...flagsOf(command), ...behind].flatMap(([name, values]) => {
    const [first, ...others] = commandWithoutPasswords(values);
    if (first === undefined || outputs.includes(name)) return [];
    // A text such as "read p99 < 1 ms, memory < 500 MB" stays whole, and so does each value of a
    // repeatable flag.
    const isWhole = isRepeatable(command.options.find((option) => option.name() === name));
    const isList = others.length === 0 && !isWhole && !/\s/.test(first) && !hasOwnComma(first);
    const list = isList ? first.split(",") : [first, ...others];
    return [[name, list.length === 1 ? first : list]];
  });
  return Object.fromEntries(kept);
}
