// Converts the ranking of engines into the fields of a `Choice`, the outcome of `ringbench choose`.
// `undecided` names the pairs that could not be ordered, and `inconclusive` has their details.

import type { Choice, InconclusivePair, OrderedPair, TrialsNeeded } from "../../model/choice.ts";
import { computeSpread } from "../groups.ts";
import {
  type Comparison,
  type Direction,
  METHOD_VERSION,
  RUNS_NEEDED_MAX,
} from "../statistics/compare.ts";
import type { Samples } from "../statistics/noise.ts";
import type { Race } from "../statistics/race.ts";

export type Ordering = Pick<
  Choice,
  "pairs" | "equal" | "undecided" | "inconclusive" | "method" | "candidates"
>;

/** The speed of one store as a multiple of another's; the ratio may be below 1. */
export type Lead = Pick<OrderedPair, "ratio" | "ciPercent">;

/**
 * Lists the outcome of every pair of engines.
 *
 * @param rates positive rates or latencies by engine, with at least two trials in common
 * @param roundSeconds how much of `--seconds` one more round of trials takes, if known
 */
export function orderEngines(
  rates: ReadonlyMap<string, Samples>,
  ranking: Pick<Race, "compare">,
  better: Direction,
  roundSeconds?: number,
): Omit<Ordering, "candidates"> {
  const isHigher = better === "higher";
  const computeLead = (a: string, b: string) =>
    toLead(isHigher ? ranking.compare(a, b) : ranking.compare(b, a));
  const names = [...rates.keys()];
  const getMedian = (name: string) => computeSpread([...rates.get(name)!.values()])!.median;
  const pairs: OrderedPair[] = [];
  const equal: [string, string][] = [];
  const undecided: [string, string][] = [];
  const inconclusive: InconclusivePair[] = [];
  for (const [i, first] of names.entries()) {
    for (const second of names.slice(i + 1)) {
      const [ahead, behind] =
        getMedian(first) >= getMedian(second) === isHigher ? [first, second] : [second, first];
      const comparison = ranking.compare(ahead, behind);
      const lead = computeLead(ahead, behind);
      if (comparison.verdict === "better") pairs.push({ faster: ahead, slower: behind, ...lead });
      else if (comparison.verdict === "worse")
        pairs.push({ faster: behind, slower: ahead, ...computeLead(behind, ahead) });
      else if (comparison.verdict === "equivalent") equal.push([first, second]);
      else {
        undecided.push([first, second]);
        const needed = toTrialsNeeded(comparison.runsNeeded, roundSeconds);
        const { isWithinOverhead, isHeldUp } = comparison;
        const reason = (isHeldUp && { isHeldUp }) ?? (isWithinOverhead && { isWithinOverhead });
        inconclusive.push({ ahead, behind, ...lead, ...needed, ...reason });
      }
    }
  }
  return { pairs, equal, undecided, inconclusive, method: METHOD_VERSION };
}

export function toLead({ ratio, interval: [low, high] }: Comparison): Lead {
  return { ratio, ciPercent: [100 * (low - 1), 100 * (high - 1)] };
}

/** The time needed is only an estimate, so it is rounded up to a multiple of this. */
const STEP_SECONDS = 10;

/** `startsNeeded` is the estimated number of trials that would give a verdict. */
export function toTrialsNeeded(trials: number | undefined, roundSeconds = 0): TrialsNeeded {
  if (trials === undefined) return {};
  if (roundSeconds <= 0 || trials >= RUNS_NEEDED_MAX) return { startsNeeded: trials };
  const secondsNeeded = STEP_SECONDS * Math.ceil((trials * roundSeconds) / STEP_SECONDS);
  return { startsNeeded: trials, secondsNeeded };
}
