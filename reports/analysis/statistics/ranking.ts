// Ranks several entries by comparing every pair of them.
//
//  1. The error rate is divided among the pairs (Bonferroni), so it applies to the whole ranking.
//  2. Entries are sorted by their geometric mean over the repeats that all of them have.
//  3. A new place (rank) begins only where every earlier entry is better than every later entry.
//     First place therefore has a single entry only if that entry is better than all the others.

import { type CompareOptions, type Comparison, compare, DEFAULT_ERROR_RATE } from "./compare.ts";
import { poolNoise, type Samples } from "./noise.ts";

export interface Ranking<Entry> {
  /**
   * The entries grouped by rank, best first. Two entries with the same rank may still differ
   * significantly; use `compare` to find out.
   */
  readonly places: readonly (readonly Entry[])[];
  /** Compares two of the entries, using the Bonferroni-corrected error rate. */
  compare(a: Entry, b: Entry): Comparison;
}

export function rank<Entry>(
  entries: ReadonlyMap<Entry, Samples>,
  options: Omit<CompareOptions, "noise"> = {},
): Ranking<Entry> {
  const { errorRate = DEFAULT_ERROR_RATE, better = "higher" } = options;
  const pairs = Math.max(1, (entries.size * (entries.size - 1)) / 2);
  const pairOptions = {
    ...options,
    errorRate: errorRate / pairs,
    noise: poolNoise(entries.values()),
  };
  // The places, the verdict and the tables all ask for the same pairs.
  const comparisons = new Map([...entries.keys()].map((a) => [a, new Map<Entry, Comparison>()]));
  const comparePair = (a: Entry, b: Entry) => {
    const known = comparisons.get(a)!;
    if (!known.has(b)) known.set(b, compare(entries.get(a)!, entries.get(b)!, pairOptions));
    return known.get(b)!;
  };
  const sign = better === "higher" ? -1 : 1;
  const allSamples = [...entries.values()];
  const summarize = (samples: Samples) => {
    const common = [...samples].filter(([repeat]) =>
      allSamples.every((otherSamples) => otherSamples.has(repeat)),
    );
    return geometricMean((common.length > 0 ? common : [...samples]).map(([, value]) => value));
  };
  const sorted = [...entries]
    .map(([entry, samples]) => ({ entry, key: sign * summarize(samples) }))
    .sort((a, b) => a.key - b.key)
    .map(({ entry }) => entry);
  const places: Entry[][] = [];
  /** The index of the last entry that some earlier entry has not been shown to beat. */
  let placeEnd = -1;
  for (const [i, entry] of sorted.entries()) {
    if (i > placeEnd) places.push([]);
    places.at(-1)!.push(entry);
    const lastUnbeatenIndex = sorted.findLastIndex((other, j) => {
      return j > Math.max(i, placeEnd) && comparePair(entry, other).verdict !== "better";
    });
    placeEnd = Math.max(placeEnd, lastUnbeatenIndex);
  }
  return { places, compare: comparePair };
}

/** Returns the entries that may be the best. If there is only one, it beats all others. */
export function listPossibleLeaders<Entry>({ places, compare }: Ranking<Entry>): Entry[] {
  const [first = []] = places;
  const isBehind = (a: Entry, b: Entry) => a !== b && compare(a, b).verdict === "worse";
  const unbeaten = first.filter((entry) => !first.some((other) => isBehind(entry, other)));
  // A single unbeaten entry is not a clear leader if its comparison with some other entry is
  // inconclusive, even if a third entry has beaten that one.
  return unbeaten.length > 1 ? unbeaten : first.filter((entry) => !isBehind(entry, first[0]!));
}

export function geometricMean(values: readonly number[]): number {
  return Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);
}
