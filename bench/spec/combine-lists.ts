// Expands flags with several values, such as `--value 400,1KiB`, into their Cartesian product.

import { toFlag, UsageError } from "../system/usage.ts";
import { parseValues } from "./numbers.ts";

/** Each combination is planned by itself, and most take a minute or more to measure. */
const COMBINATIONS_MAX = 1000;

interface Combination<Flags> {
  /** All flags, with one value each. */
  readonly flags: Flags;
  /** The flags that differ between combinations, with their values as the user wrote them. */
  readonly differing: Readonly<Record<string, string>>;
}

/**
 * Returns every combination of the listed values. Throws UsageError for an empty list, and for
 * too many combinations.
 *
 * @param isList whether commas in the flag's text separate values
 */
export function combineFlags<Flags extends object>(
  flags: Flags,
  isList: (name: string, text: string) => boolean,
  countMax = COMBINATIONS_MAX,
): Combination<Flags>[] {
  const lists = Object.entries(flags).flatMap(([name, text]) => {
    if (typeof text !== "string" || !isList(name, text)) return [];
    return [[name, [...new Set(parseValues(`--${name}`, text))]] as const];
  });
  checkCombinationCount(lists, countMax);
  let combinations: Readonly<Record<string, string>>[] = [{}];
  for (const [name, values] of lists) {
    combinations = combinations.flatMap((partial) =>
      values.map((value) => ({ ...partial, [name]: value })),
    );
  }
  const names = new Set(lists.filter(([, { length }]) => length > 1).map(([name]) => name));
  return combinations.map((combination) => {
    const differing = Object.entries(combination).filter(([name]) => names.has(name));
    return { flags: { ...flags, ...combination }, differing: Object.fromEntries(differing) };
  });
}

function checkCombinationCount(
  lists: readonly (readonly [name: string, values: readonly string[]])[],
  countMax: number,
): void {
  const count = lists.reduce((product, [, values]) => product * values.length, 1);
  if (count <= countMax) return;
  const flags = lists
    .filter(([, values]) => values.length > 1)
    .map(([name, values]) => `${values.length} of ${toFlag(name)}`);
  throw new UsageError(
    `the lists make ${count} combinations (${flags.join(" × ")}), but at most ` +
      `${countMax} are allowed; shorten a list, or run several commands`,
  );
}
