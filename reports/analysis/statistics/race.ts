// Finds the entries that can be the best, from samples that are analysed several times as they
// grow. Such an analysis is a "look". docs/concepts/statistics.md explains the method to users.
//
//  1. An entry is beaten as soon as another that remains is better. The only error that matters is
//     to beat a best entry, as in J. C. Hsu, "Constrained Simultaneous Confidence Intervals for
//     Multiple Comparisons with the Best", 1984.
//  2. All remaining entries may be tied for the best, so the error rate of a look is divided among
//     their pairs. When some are beaten, the rest are compared again with larger shares, as in
//     Hansen, Lunde and Nason, "The Model Confidence Set", 2011.
//  3. The error rates of the looks add up to that of the race.
//  4. Any other pair is compared as in a ranking of all entries, at the last look that added to it.
//  5. A lead lapses if the winner's later samples are no better than those of the loser were.
//
// The outcome depends only on the arguments. If an entry is ruled out later, the race is evaluated
// again without it, and the entries that only it had beaten remain.
//
// Equal time for every entry would spend most of the evidence on those that cannot win. Hsu's k - 1
// comparisons alone would protect one best entry, but not several that are tied. The price of the
// looks is that two entries get somewhat wider intervals than from one comparison at the end.

import {
  type CompareOptions,
  type Comparison,
  compare,
  type Direction,
  METHOD_VERSION,
} from "./compare.ts";
import { poolNoise, type Samples, selectRepeats } from "./noise.ts";
import { geometricMean } from "./ranking.ts";

export interface Look {
  /** The look uses the samples up to this repeat. */
  readonly round: number;
  readonly errorRate: number;
}

export interface RaceOptions {
  /** In the order of their rounds; at least one. */
  readonly looks: readonly Look[];
  readonly better: Direction;
  /** The version of the method. Default: the current one. */
  readonly method?: number | undefined;
  /** The entries that take part. The others are only compared in pairs. Default: all. */
  readonly entrants?: readonly string[];
  /** The entrants that may beat others, because only their speed is still open. Default: all. */
  readonly contenders?: readonly string[];
  /** The entrants that remain even if they are slower. Default: none. */
  readonly unbeatable?: readonly string[];
}

export interface Defeat {
  readonly by: string;
  /** The round of the look. */
  readonly round: number;
}

export interface Race {
  /** The entrants that can be the best. */
  readonly candidates: readonly string[];
  readonly defeats: ReadonlyMap<string, Defeat>;
  /** Returns the comparison that decided a defeat, or else the latest one. */
  compare(a: string, b: string): Comparison;
}

/** Method 4 assumed that the trials of an engine vary by at most this, unless they show more. */
const DEVIATION_MAX = 0.55;

type ComparePair = (a: string, b: string) => Comparison;

export function evaluateRace(entries: ReadonlyMap<string, Samples>, options: RaceOptions): Race {
  const { looks, entrants = [...entries.keys()], contenders = entrants } = options;
  const comparers = looks.map((look) => createComparer(entries, look, options));
  const defeats = new Map<string, Defeat & { readonly comparePair: ComparePair }>();
  let remaining = entrants.filter((name) => entries.has(name));
  for (const [i, { round }] of looks.entries()) {
    for (let count = 0; count !== remaining.length;) {
      count = remaining.length;
      const comparePair = comparers[i]!(count);
      const rivals = remaining.filter((name) => contenders.includes(name));
      const beaten = remaining.flatMap((name) => {
        const by = findStrongestRival(name, rivals, comparePair);
        return by === undefined || options.unbeatable?.includes(name) ? [] : [{ name, by }];
      });
      // Entries that ran in different rounds can beat each other in a circle.
      if (rivals.every((rival) => beaten.some(({ name }) => name === rival))) break;
      for (const { name, by } of beaten) defeats.set(name, { by, round, comparePair });
      remaining = remaining.filter((name) => !defeats.has(name));
    }
  }
  const compareLatest: ComparePair = (a, b) => {
    const last = Math.max(...[...entries.get(a)!.keys()].filter((at) => entries.get(b)!.has(at)));
    const isOpen = remaining.includes(a) && remaining.includes(b);
    const index = looks.findIndex(({ round }) => round >= last);
    return comparers.at(index)!(isOpen ? remaining.length : entries.size)(a, b);
  };
  return {
    candidates: remaining,
    defeats: new Map([...defeats].map(([name, { by, round }]) => [name, { by, round }])),
    compare(a, b) {
      const defeat = [a, b]
        .map((name) => defeats.get(name))
        .find((d) => d?.by === a || d?.by === b);
      return (defeat?.comparePair ?? compareLatest)(a, b);
    },
  };
}

/** Returns a function that compares pairs at a look, for a given number of entries that remain. */
function createComparer(
  entries: ReadonlyMap<string, Samples>,
  { round, errorRate }: Look,
  { better, method = METHOD_VERSION }: RaceOptions,
): (count: number) => ComparePair {
  const seen = new Map(
    [...entries].map(([name, samples]) => [name, selectRepeats(samples, (at) => at <= round)]),
  );
  const noise = poolNoise(seen.values());
  const noisiest = findNoisyEntry(seen, method);
  const usual = poolNoise([...seen].flatMap(([name, each]) => (name === noisiest ? [] : [each])));
  return (count) => (a, b) => {
    const pairs = Math.max(1, (count * (count - 1)) / 2);
    const comparison = compare(seen.get(a)!, seen.get(b)!, {
      better,
      errorRate: errorRate / pairs,
      ...(method > 4 ? { isModerated: true } : createFormerGuard(method, errorRate, count)),
      noise: a === noisiest || b === noisiest ? noise : usual,
    });
    const [winner, loser] = comparison.verdict === "better" ? [a, b] : [b, a];
    const isOutdated =
      ["better", "worse"].includes(comparison.verdict) &&
      hasFallenBehind(entries.get(winner)!, seen.get(loser)!, better, method);
    return isOutdated ? { ...comparison, verdict: "inconclusive" } : comparison;
  };
}

/** Up to method 4, a lead also had to exceed the pair's own noise. */
function createFormerGuard(method: number, errorRate: number, count: number): CompareOptions {
  const sharers = Math.max(1, method > 3 ? count - 1 : (count * (count - 1)) / 2);
  return {
    unpooledErrorRate: errorRate / Math.min(3, sharers),
    deviationMax: method > 3 ? DEVIATION_MAX : undefined,
  };
}

/** Whether the winner's samples after the loser's last one are no better than the loser's. */
function hasFallenBehind(
  winner: Samples,
  loser: Samples,
  better: Direction,
  method: number,
): boolean {
  const last = Math.max(...loser.keys());
  const later = [...winner].flatMap(([repeat, value]) => (repeat > last ? value : []));
  if (later.length < 2) return false;
  // After an early defeat, the first of them would hide a fall.
  const recent = method > 3 ? later.slice(-Math.max(2, later.length >>> 1)) : later;
  return geometricMean(recent) > geometricMean([...loser.values()]) !== (better === "higher");
}

/** With fewer entries, the variance of one cannot be told from that of the others. */
const POOLED_ENTRIES_MIN = 4;
/**
 * The noisiest of that many entries is left out of the others' noise if it multiplies their pooled
 * variance by this. The variance of more entries is better known, so since method 5 they need less.
 */
const NOISY_FACTOR = 3;
/** Larger races have not been simulated (test/calibration/race.test.ts). */
const MORE_ENTRIES_MAX = 3;

/** Returns the entry whose noise would widen the intervals of all others, if there is one. */
function findNoisyEntry(entries: ReadonlyMap<string, Samples>, method: number): string | undefined {
  if (entries.size < POOLED_ENTRIES_MIN) return undefined;
  const poolWithout = (left?: string) => {
    const others = [...entries].flatMap(([name, samples]) => (name === left ? [] : [samples]));
    return poolNoise(others).pairedDifference;
  };
  const all = poolWithout();
  const moreEntries = method > 4 ? entries.size - POOLED_ENTRIES_MIN : 0;
  const factor = 1 + (NOISY_FACTOR - 1) / (1 + Math.min(moreEntries, MORE_ENTRIES_MAX));
  const noisy = [...entries.keys()]
    .map((name) => ({ name, ...poolWithout(name) }))
    .filter(({ variance, degreesOfFreedom }) => {
      return degreesOfFreedom >= all.degreesOfFreedom / 2 && factor * variance < all.variance;
    });
  if (method > 4) noisy.sort((a, b) => a.variance - b.variance);
  return noisy[0]?.name;
}

/** Returns the rival that is better than the entry by the largest factor, if any is better. */
function findStrongestRival(
  name: string,
  rivals: readonly string[],
  comparePair: ComparePair,
): string | undefined {
  const leads = rivals.flatMap((rival) => {
    const { verdict, ratio } = rival === name ? {} : comparePair(rival, name);
    return verdict === "better" ? [{ rival, lead: Math.abs(Math.log(ratio!)) }] : [];
  });
  return leads.sort((a, b) => b.lead - a.lead)[0]?.rival;
}
