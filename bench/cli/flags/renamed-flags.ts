// The flags that early releases had under other names. Only saved commands and the commands in
// results may still use them.

import type { Command } from "commander";
import { COUNT_UNITS, parseQuantity, parseTime } from "../../../engines/quantity.ts";

const RENAMED: ReadonlyMap<string, string> = new Map([
  ["--max-time", "--time"],
  ["--value-size", "--value"],
  ["--concurrency", "--clients"],
  ["--cache-bytes", "--cache"],
  ["--reads", "--read-level"],
  ["--writes", "--write-level"],
]);

/** Returns undefined if the flag was not renamed, or still has a meaning in this command. */
export function findCurrentFlag(command: Command, flag: string, value = ""): string | undefined {
  const has = (name: string | undefined) => command.options.some(({ long }) => long === name);
  const current = RENAMED.get(flag);
  // The arguments of a gate are those of `engines`.
  const isGate = command.registeredArguments.some((argument) => argument.name() === "command");
  // Today `--reads` takes a share, and it once took the name of a level.
  const isFormer = flag === "--reads" ? /^[a-z_,]+$/i.test(value) : !has(flag);
  return isFormer && (has(current) || isGate) ? current : undefined;
}

/** @param name the flag's key in a saved command, which may be in camel case */
export function renameSavedFlag(command: Command, name: string, values: readonly string[]) {
  const flag = `--${name.replace(/^--/, "").replace(/[A-Z]/g, "-$&").toLowerCase()}`;
  const current = findCurrentFlag(command, flag, values[0]);
  if (current === undefined) return [name, values] as const;
  return [current.slice(2), current === "--time" ? values.map(addSeconds) : values] as const;
}

/** Gives the renamed flags among the arguments their current names. */
export function renameFlags(command: Command, args: readonly string[]): string[] {
  const rest = [...args];
  const renamed: string[] = [];
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    const [flag = "", attached] = arg.split(/=(.*)/s);
    const current = findCurrentFlag(command, flag, attached ?? rest[0]);
    const value = current && (attached ?? rest.shift());
    if (current === undefined || value === undefined) renamed.push(arg);
    else renamed.push(current, current === "--time" ? addSeconds(value) : value);
  }
  return renamed;
}

/** A bare number after `--max-time` meant seconds. */
function addSeconds(text: string): string {
  const seconds = parseQuantity(text, COUNT_UNITS);
  return Number.isNaN(parseTime(text)) && !Number.isNaN(seconds) ? `${seconds}s` : text;
}
