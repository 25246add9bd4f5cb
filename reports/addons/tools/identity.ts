// Identifies a benchmark of another tool by its name and its conditions, for gates and reports.
//
//  1. Runs of one name under equal conditions are one variant. Only they are samples of each other.
//  2. A name with one variant stays as it is. Otherwise each variant gets labels, as few as
//     distinguish it: `readrandom Values=100`. A label is a word, so `--metrics` can select it.
//  3. The result depends only on the runs of that name, so a filter does not rename a benchmark.

import { isMix, isSameValue, parseConditions } from "./conditions.ts";
import type { ExternalRun } from "./reader.ts";

interface Benchmark {
  readonly name: string;
  readonly conditions?: readonly string[];
}

/** The value of a key that only other variants have. An absent condition would match them all. */
const UNSET = "unset";
/** Longer values, such as queries, are numbered. */
const LABEL_CHARS_MAX = 80;

/** Gives equal names and conditions to the runs of one variant, and to no others. */
export function identifyRuns(runs: readonly ExternalRun[]): ExternalRun[] {
  return identifyBenchmarks(runs).map((identity, index) => {
    const run = runs[index]!;
    const isRenamed = identity.name !== run.name;
    return { ...(isRenamed && { filterName: run.name }), ...run, ...identity };
  });
}

/** Returns the name and the conditions of each benchmark's variant, in the same order. */
export function identifyBenchmarks(benchmarks: readonly Benchmark[]): Benchmark[] {
  const identities: Benchmark[] = [];
  for (const [name, entries] of Map.groupBy(benchmarks.entries(), ([, each]) => each.name)) {
    const lists = entries.map(([, { conditions = [] }]) => conditions);
    const named = nameVariants(name, lists);
    for (const [position, [index]] of entries.entries()) identities[index] = named[position]!;
  }
  return identities;
}

/** Returns the name that the tool printed, without the labels of a variant. */
export function removeLabels({ name, conditions = [] }: Benchmark): string {
  const prefixes = [...parseConditions(conditions).keys()].map((key) => `${toWord(key)}=`);
  const words = name.split(" ");
  const last = words.findLastIndex((word) => !prefixes.some((prefix) => word.startsWith(prefix)));
  return last < 0 ? name : words.slice(0, last + 1).join(" ");
}

function nameVariants(name: string, lists: readonly (readonly string[])[]): Benchmark[] {
  const parsed = lists.map(parseConditions);
  const keys = new Set(parsed.flatMap((values) => [...values.keys()]));
  let names = lists.map(() => name);
  const unset = lists.map((): string[] => []);
  for (const key of keys) {
    const labels = labelValues(parsed.map((values) => values.get(key) ?? UNSET));
    const longer = names.map((start, index) => `${start} ${toWord(key)}=${labels[index]}`);
    if (new Set(longer).size === new Set(names).size) continue;
    names = longer;
    for (const [index, values] of parsed.entries()) {
      if (!values.has(key)) unset[index]!.push(`${key}: ${UNSET}`);
    }
  }
  const variants = new Map<string, Benchmark>();
  return names.map((variant, index) => {
    const conditions = [...lists[index]!, ...unset[index]!];
    const first = { name: variant, ...(conditions.length > 0 && { conditions }) };
    return variants.getOrInsert(variant, first);
  });
}

/** Returns a word for each value. Only values that count as the same get the same word. */
function labelValues(values: readonly string[]): string[] {
  const groups: string[][] = [];
  const groupIndexes = new Map<string, number>();
  for (const value of new Set(values)) {
    // The first value alone may come from a run so short that its mix resembles any other.
    const found = groups.findIndex((group) =>
      [group[0]!, group.at(-1)!].every((member) => isSameValue(member, value)),
    );
    const index = found >= 0 ? found : groups.push([]) - 1;
    groups[index]!.push(value);
    groupIndexes.set(value, index);
  }
  const firsts = groups.map(([first]) => first!.replace(/^(?:about|roughly) (?=\d+$)/, ""));
  const numbers = firsts.map((_, index) => String(index + 1));
  const texts = [firsts.map((value) => toWord(value.split(" ")[0]!)), firsts.map(toWord)];
  // Mixes are numbered, because a name with their shares would change from run to run.
  const candidates = firsts.some(isMix) ? [] : texts;
  const isUsable = (all: string[]) =>
    new Set(all).size === all.length && all.every(({ length }) => length <= LABEL_CHARS_MAX);
  const words = candidates.find(isUsable) ?? numbers;
  return values.map((value) => words[groupIndexes.get(value)!]!);
}

/** Replaces what `--metrics` would read as a separator or a limit. */
function toWord(text: string): string {
  return text.replace(/^-+(?=\D)/, "").replace(/[\s,<>=%()]+/g, "_");
}
