// Flags that are given more than once. Commander would silently keep the last value.
//
//  1. A flag that names a set accumulates: `--engines a --engines b` is `--engines a,b`. A flag is
//     declared as a set by a placeholder that ends in `,...>`, which also shows it in the help.
//  2. A flag with a parser of its own, or a variadic one, collects its values itself. If those are
//     `<name=value>` pairs and a name is repeated, the last pair wins, with a note.
//  3. For any other flag the last value wins, with a note. This includes flags that take a list to
//     sweep over, since scripts override them by appending, as in `$BASE --records 1000`.

import { type Command, CommanderError, type Option } from "commander";
import { redactPasswords } from "../../../reports/redaction/commands.ts";
import { quoteInput } from "../../../workloads/nearest.ts";

/** A comma before a digit may be part of a number, as in `--need "ops > 10,000"`. */
const SEPARATOR = /,(?!\d)/;

export class RepeatedFlags {
  /** The values of each flag in the order given; none for a switch. */
  readonly #values = new Map<Option, string[]>();

  /** Applies the three rules in the file comment when the commands parse their arguments. */
  constructor(commands: Iterable<Command>) {
    for (const command of commands) {
      for (const option of command.options) {
        // Commander's own listener was added first, so this one can replace what it stored.
        command.on(`option:${option.name()}`, (value?: string | null) => {
          const values = this.#values.get(option) ?? [];
          if (typeof value === "string") values.push(value);
          this.#values.set(option, values);
          if (values.length < 2 || !isSet(option)) return;
          command.setOptionValueWithSource(option.attributeName(), joinSet(option, values), "cli");
        });
      }
    }
  }

  /** Returns one line for each flag, or name in a `name=value` pair, whose value was overridden. */
  notes(): string[] {
    return [...this.#values].flatMap(([option, values]) => describeOverrides(option, values));
  }

  hasRepeats(): boolean {
    return [...this.#values.values()].some((values) => values.length > 1);
  }

  /** Returns equivalent arguments in which only the flags with their own collector are repeated. */
  toArgs(): string[] {
    return [...this.#values].flatMap(([option, values]) => {
      const flag = getFlagName(option);
      if (values.length === 0) return [flag];
      if (hasOwnCollector(option)) return values.flatMap((value) => [flag, value]);
      return [flag, isSet(option) ? joinSet(option, values) : values.at(-1)!];
    });
  }
}

/**
 * Merges the repeated flags in the arguments for another process, so that the gate finds each flag
 * once. Returns `args` itself if nothing is repeated.
 *
 * @param command an unused instance of the command that will receive the arguments
 */
export function mergeRepeatedFlags(
  command: Command,
  args: readonly string[],
): { readonly args: readonly string[]; readonly notes: readonly string[] } {
  const repeated = new RepeatedFlags([command]);
  command.exitOverride().configureOutput({ outputError: () => {} });
  try {
    const { operands, unknown } = command.parseOptions([...args]);
    if (!repeated.hasRepeats()) return { args, notes: [] };
    return { args: [...operands, ...repeated.toArgs(), ...unknown], notes: repeated.notes() };
  } catch (error) {
    // Invalid arguments are reported by the process that receives them.
    if (error instanceof CommanderError) return { args, notes: [] };
    throw error;
  }
}

function hasOwnCollector(option: Option): boolean {
  return option.parseArg !== undefined || option.variadic;
}

function isSet(option: Option): boolean {
  return option.flags.endsWith(",...>") && !hasOwnCollector(option);
}

function joinSet(option: Option, values: readonly string[]): string {
  // Benchmarks are a sequence that may have duplicates: readrandom, compact, readrandom.
  if (option.long === "--benchmarks" || option.long === "--workload") return values.join(",");
  const members: string[] = [];
  for (const value of values) {
    const given = value.split(SEPARATOR).map((member) => member.trim());
    members.push(...given.filter((member) => !members.includes(member)));
  }
  // "none" is the empty set, and is only valid alone.
  return members.length === 1 ? members[0]! : members.filter((each) => each !== "none").join(",");
}

function describeOverrides(option: Option, values: readonly string[]): string[] {
  const flag = getFlagName(option);
  if (option.flags.endsWith("<name=value>")) {
    // The values are not printed, since environment variables may hold secrets.
    const byName = Map.groupBy(new Set(values), (pair) => pair.split("=")[0]!.trim());
    const names = [...byName].filter(([, pairs]) => pairs.length > 1).map(([name]) => name);
    return names.map((name) => `${flag} sets ${name} more than once; the last value is used`);
  }
  if (hasOwnCollector(option) || isSet(option)) return [];
  const last = values.at(-1)!;
  const ignored = [...new Set(values)].filter((value) => value !== last);
  if (ignored.length === 0) return [];
  const show = (value: string) => quoteInput(redactPasswords(value));
  const outcome = `the last value, ${show(last)}, replaces ${ignored.map(show).join(", ")}`;
  return [`${flag} is given more than once; ${outcome}`];
}

function getFlagName(option: Option): string {
  return option.long ?? option.short!;
}
