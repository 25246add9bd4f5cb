// Finds the functions and engine counters that rose between the profiles of two versions. A sample
// is the profile of one process, since V8's decisions and the machine's speed last for a process.
//
// Steps:
//  1. Select the candidates by their share in the samples of both versions together. The selection
//     ignores which version a sample belongs to, so it does not bias the tests.
//  2. Test whether the share of each candidate rose, and each counter. A share does not depend on
//     the speed of the machine. The p values are corrected for the number of all candidates.
//  3. Shares sum to one, so a share also rises when another function becomes faster. The time per
//     operation must therefore have risen too, both as measured and after a correction for the
//     speed of the machine. These conditions only remove suspects, so they need no correction.

import { computeSpread } from "../../../../reports/analysis/groups.ts";
import type { GateCounter } from "../../../../reports/model/commands/gate.ts";
import type { Profile } from "../../../../reports/model/explanation.ts";
import type { Side } from "../../../methods/gate/round.ts";
import { adjustHolm, mannWhitney } from "../../../methods/gate/verdict/rank-tests.ts";
import { type Box, collectBoxes } from "./profile-boxes.ts";

export interface Sample {
  readonly profile: Profile;
  /** The engine's counters per operation. */
  readonly counters: Readonly<Record<string, number>>;
}

/** The samples of one store and workload. Neither side may be empty. */
export interface SampleSet extends Readonly<Record<Side, readonly Sample[]>> {
  readonly label: string;
}

/** The change of a box. Its times are medians, at the typical speed of the machine. */
export interface Rise extends Omit<Box, "timeNs"> {
  readonly label: string;
  readonly baseNs: number;
  readonly headNs: number;
  /** The added time as a fraction of the whole time per operation in base. */
  readonly addedShare: number;
  /** The one-sided p of the share. `findSuspects` corrects it for the number of candidates. */
  readonly p: number;
  /** The function that had the rise while inlining was on. */
  readonly inlinedInto?: Pick<Box, "name" | "file" | "line">;
  /** A function of base that is gone and took a similar time, so this may only be its new name. */
  readonly replaces?: string;
  /** Set if neither the function nor one of its callees rose with inlining off. */
  readonly isUnconfirmed?: true;
}

export interface Findings {
  /** In descending order of added time. */
  readonly suspects: readonly Rise[];
  readonly counters: readonly GateCounter[];
  /** Whether a candidate missed only the correction, so that more samples may prove its rise. */
  readonly isUndecided: boolean;
}

/** With 8 samples per side the lowest p is 1/12870, which allows only few candidates. */
const CANDIDATE_SHARE_MIN = 0.01;
const CANDIDATES_MAX = 20;
const ADDED_SHARE_MIN = 0.02;
const COUNTER_CHANGE_MIN = 0.05;
/** The level of the tests that only confirm or locate a rise which another test has proven. */
const SUPPORT_ALPHA = 0.05;
const UNDECIDED_ALPHA = 0.02;
/** The measured time only has to point the right way, because it varies with the machine. */
const DIRECTION_ALPHA = 0.25;
/** The versions alternate, so the machine is hardly ever this much slower for one of them. */
const SPEED_ALPHA = 0.01;
const RENAMED_RATIO_MAX = 1.3;
/** The median of fewer boxes may be the box that changed. */
const SPEED_BOXES_MIN = 3;

/** @param alpha the probability that equal versions have any suspect or counter */
export function findSuspects(sets: readonly SampleSet[], alpha: number): Findings {
  const boxes = sets.flatMap((set) => new BoxComparison(set).testCandidates());
  const counters = sets.flatMap(testCounters);
  const all = [...boxes, ...counters];
  const adjusted = adjustHolm(all.map(({ change }) => change.p));
  const select = <T>(tests: readonly Tested<T>[], offset: number) =>
    tests.flatMap(({ change, hasRisen }, index) => {
      const p = adjusted[offset + index]!;
      return hasRisen && p <= alpha ? [{ ...change, p }] : [];
    });
  return {
    suspects: select(boxes, 0).sort(compareRises),
    counters: select(counters, boxes.length),
    isUndecided: all.some(({ change, hasRisen }, index) => {
      return hasRisen && change.p <= UNDECIDED_ALPHA && adjusted[index]! > alpha;
    }),
  };
}

/**
 * V8 charges the time of an inlined function to its caller. This replaces each suspect by the
 * callee that accounts for its rise in profiles without inlining, if there is one.
 */
export function resolveInlining(suspects: readonly Rise[], sets: readonly SampleSet[]): Rise[] {
  const comparisons = new Map(sets.map((set) => [set.label, new BoxComparison(set)]));
  const resolved = suspects.map((suspect): Rise => {
    const comparison = comparisons.get(suspect.label);
    if (comparison === undefined || suspect.kind !== "function") return suspect;
    const tests = comparison.testCallees(suspect.key);
    const addedNs = getAddedNs(suspect);
    const totalNs = tests.reduce((sum, { change }) => sum + getAddedNs(change), 0);
    const risen = tests.filter(({ change }) => change.p <= SUPPORT_ALPHA);
    const [largest] = risen
      .map(({ change }) => change)
      .sort((a, b) => getAddedNs(b) - getAddedNs(a));
    if (largest === undefined || getAddedNs(largest) < addedNs / 3) {
      return totalNs < addedNs / 3 ? { ...suspect, isUnconfirmed: true } : suspect;
    }
    const own = risen.find(({ change }) => change.key === suspect.key)?.change;
    if (own !== undefined && getAddedNs(own) >= addedNs / 2) return suspect;
    if (largest.key === suspect.key || largest.kind !== "function") return suspect;
    const { name, file, line } = suspect;
    const inlinedInto = { name, ...(file && { file }), ...(line && { line }) };
    return { ...largest, p: suspect.p, addedShare: suspect.addedShare, inlinedInto };
  });
  const groups = Map.groupBy(resolved.sort(compareRises), ({ label, key }) => `${label}\n${key}`);
  return [...groups.values()].map(([first]) => first!);
}

function getAddedNs({ baseNs, headNs }: Rise): number {
  return headNs - baseNs;
}

/** Workloads differ in their time per operation, so the added time is taken relative to it. */
function compareRises(a: Rise, b: Rise): number {
  const isDoubtful = (rise: Rise) => Number(rise.isUnconfirmed || rise.replaces !== undefined);
  return isDoubtful(a) - isDoubtful(b) || b.addedShare - a.addedShare;
}

interface Tested<T> {
  readonly change: T;
  /** Whether it meets all conditions other than the test. */
  readonly hasRisen: boolean;
}

type Boxes = ReadonlyMap<string, Box>;

/** Its lists have one entry per sample, those of base first. */
class BoxComparison {
  readonly #set: SampleSet;
  readonly #profiles: readonly Profile[];
  readonly #boxes: readonly Boxes[];
  /** The time per operation without the box `waiting`, which other processes can inflate. */
  readonly #totalsNs: readonly number[];
  readonly #candidates: readonly string[];
  readonly #slowness: readonly number[];

  constructor(set: SampleSet) {
    this.#set = set;
    this.#profiles = [...set.base, ...set.head].map(({ profile }) => profile);
    this.#boxes = this.#profiles.map((profile) => collectBoxes(profile));
    this.#totalsNs = this.#boxes.map((boxes) => {
      const busy = [...boxes.values()].filter(({ kind }) => kind !== "waiting");
      return busy.reduce((sum, { timeNs }) => sum + timeNs, 0) || 1;
    });
    this.#candidates = this.#selectKeys(this.#boxes);
    this.#slowness = this.#estimateSlowness();
  }

  testCandidates(): Tested<Rise>[] {
    const tests = this.#candidates.map((key) => this.#test(this.#boxes, key));
    const gone = tests.map(({ change }) => change).filter(({ headNs }) => headNs === 0);
    return tests.map(({ change, hasRisen }) => {
      const former = gone.find(({ baseNs }) => {
        const ratio = Math.max(baseNs, change.headNs) / Math.min(baseNs, change.headNs);
        return change.baseNs === 0 && ratio <= RENAMED_RATIO_MAX;
      });
      return { change: { ...change, ...(former && { replaces: former.name }) }, hasRisen };
    });
  }

  /** Tests a function and its callees, counting only their time in calls of that function. */
  testCallees(caller: string): Tested<Rise>[] {
    const boxes = this.#profiles.map((profile) => collectBoxes(profile, caller));
    return this.#selectKeys(boxes).map((key) => this.#test(boxes, key));
  }

  #selectKeys(samples: readonly Boxes[]): string[] {
    const shares = new Map<string, number>();
    for (const [index, boxes] of samples.entries()) {
      for (const { key, timeNs } of boxes.values()) {
        shares.set(key, (shares.get(key) ?? 0) + timeNs / this.#totalsNs[index]! / samples.length);
      }
    }
    const large = [...shares].filter(([, share]) => share >= CANDIDATE_SHARE_MIN);
    return large
      .sort(([, a], [, b]) => b - a)
      .slice(0, CANDIDATES_MAX)
      .map(([key]) => key);
  }

  /**
   * Estimates by which factor each process was slower than usual. A change affects few functions
   * and the machine affects all, so this is the median of the factors of the functions. If that
   * differs between the versions, the change has affected most functions, and only the variation
   * within each version is due to the machine.
   */
  #estimateSlowness(): number[] {
    const factors = this.#candidates.flatMap((key) => {
      const isFunction = this.#boxes[0]!.get(key)?.kind === "function";
      const times = listTimes(this.#boxes, key);
      if (!isFunction || times.includes(0)) return [];
      const typicalNs = computeMedian(times);
      return [times.map((timeNs) => timeNs / typicalNs)];
    });
    const slowness = this.#boxes.map((_, index) =>
      factors.length < SPEED_BOXES_MIN ? 1 : computeMedian(factors.map((list) => list[index]!)),
    );
    const baseCount = this.#set.base.length;
    const sides = [slowness.slice(0, baseCount), slowness.slice(baseCount)] as const;
    const { greater, less } = mannWhitney(...sides);
    if (Math.min(greater, less) > SPEED_ALPHA) return slowness;
    return sides.flatMap((side) => side.map((factor) => factor / computeMedian(side)));
  }

  #test(samples: readonly Boxes[], key: string): Tested<Rise> {
    const { label, base } = this.#set;
    const divide = (values: readonly number[], divisors: readonly number[]) =>
      values.map((value, index) => value / divisors[index]!);
    const split = (values: number[]) => [values.slice(base.length), values.slice(0, base.length)];
    const test = (values: number[]) => {
      const [after, before] = split(values);
      return mannWhitney(after!, before!);
    };
    const measured = listTimes(samples, key);
    const corrected = divide(measured, this.#slowness);
    const [headNs = 0, baseNs = 0] = split(corrected).map(computeMedian);
    const [, totalNs = 1] = split(divide(this.#totalsNs, this.#slowness)).map(computeMedian);
    const addedShare = (headNs - baseNs) / totalNs;
    const hasRisen =
      addedShare >= ADDED_SHARE_MIN &&
      test(measured).greater <= DIRECTION_ALPHA &&
      test(corrected).greater <= SUPPORT_ALPHA;
    // The samples of head come last, and its line is the one that the user will look up.
    const { timeNs: _, ...box } = samples.findLast((boxes) => boxes.has(key))!.get(key)!;
    const p = test(divide(measured, this.#totalsNs)).greater;
    return { change: { ...box, label, baseNs, headNs, addedShare, p }, hasRisen };
  }
}

/** A function that is absent from a sample took no time. */
function listTimes(samples: readonly Boxes[], key: string): number[] {
  return samples.map((boxes) => boxes.get(key)?.timeNs ?? 0);
}

function testCounters({ label, base, head }: SampleSet): Tested<GateCounter>[] {
  return Object.keys(head[0]!.counters).flatMap((name) => {
    const [before = [], after = []] = [base, head].map((samples) =>
      samples.flatMap(({ counters }) => counters[name] ?? []),
    );
    // A counter that a version lacks is unknown, and one that hardly varies is no candidate.
    const all = [...before, ...after];
    if (all.length < base.length + head.length) return [];
    if (Math.max(...all) <= Math.min(...all) * (1 + COUNTER_CHANGE_MIN)) return [];
    const medians = { base: computeMedian(before), head: computeMedian(after) };
    const change = { label, name, ...medians, p: mannWhitney(after, before).greater };
    return [{ change, hasRisen: medians.head > medians.base * (1 + COUNTER_CHANGE_MIN) }];
  });
}

function computeMedian(values: readonly number[]): number {
  return computeSpread(values)!.median;
}
