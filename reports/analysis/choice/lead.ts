// Decides which engines of a `Choice` are its answer, and what is known of their lead.

import type { Choice, ChoiceRow, OrderedPair } from "../../model/choice.ts";
import { DEFAULT_MARGIN } from "../statistics/compare.ts";
import { sortChoiceRows } from "./metrics.ts";
import {
  findDurabilityOverride,
  findFasterUndecided,
  findRivalEngines,
  isContender,
  lacksSustainedRun,
  listNotMeasured,
  meetsAllRequirements,
} from "./rivals.ts";

export type RankedChoice = Omit<Choice, "answer" | "starts">;

/** Returns the engines that may be recommended: they meet the limits, and were confirmed. */
function listEligible({ rows, leaders = [] }: RankedChoice): ChoiceRow[] {
  return rows.filter((row) => {
    return meetsAllRequirements(row) && (leaders.length === 0 || leaders.includes(row.engine));
  });
}

/** Engines are compared trial by trial, so the one with the best median may still have lost. */
export function findUnbeaten(choice: RankedChoice): ChoiceRow | undefined {
  const { candidates, pairs } = choice;
  const eligible = listEligible(choice);
  const names = eligible.map(({ engine }) => engine);
  return eligible.find(({ engine }) => {
    if (candidates !== undefined) return candidates.includes(engine);
    return !pairs.some(({ faster, slower }) => slower === engine && names.includes(faster));
  });
}

/** Returns the leader and its equivalents; none if no engine can be put forward. */
export function selectWinners(choice: RankedChoice): string[] {
  const { rows, equal, candidates, leftOutShare } = choice;
  const { engine: best, sustained } = findUnbeaten(choice) ?? {};
  const outrunBy = rows.find(({ engine }) => engine === sustained?.outrunBy);
  if (best === undefined || leftOutShare !== undefined) return [];
  if (outrunBy !== undefined && outrunBy.misses === undefined) return [];
  const measured = rows.filter(({ failure }) => failure === undefined);
  if (measured.length === 1 && listNotMeasured(rows).length > 0) return [];
  const equivalent = listEligible(choice).filter(({ engine }) => {
    if (engine === best || candidates?.includes(engine) === false) return false;
    return equal.some((pair) => pair.includes(best) && pair.includes(engine));
  });
  return [best, ...equivalent.map(({ engine }) => engine)];
}

export interface ChoiceLead {
  /** `alone`: every other engine failed or is ruled out, so the leader has beaten none. */
  readonly outcome: "win" | "tie" | "inconclusive" | "alone";
  readonly leader: string;
  /** The measured engines that may be as fast, fastest first. */
  readonly rivals: readonly string[];
  /** The lead over the first rival, or else over the next engine, if it is known and meaningful. */
  readonly margin: Omit<OrderedPair, "faster"> | undefined;
}

/** Returns undefined if the choice puts no engine forward. */
export function findChoiceLead(choice: Omit<Choice, "starts">): ChoiceLead | undefined {
  const { rows, answer } = choice;
  const [leader, ...equivalent] = answer.engines;
  if (leader === undefined) return undefined;
  const open = findRivalEngines(choice, leader);
  const isOpen = open.length + findFasterUndecided(rows, leader).length > 0;
  const others = sortChoiceRows(rows)
    .filter((row) => isContender(row) && !answer.engines.includes(row.engine))
    .map(({ engine }) => engine);
  const rivals = others.filter((engine) => open.includes(engine));
  const next = rivals[0] ?? others[0];
  const margin = next === undefined ? undefined : findPairLead(choice, leader, next);
  // An engine that a third one has beaten is slower, whatever its interval against the leader.
  const isShown = choice.pairs.some(({ faster, slower }) => faster === leader && slower === next);
  const decided = equivalent.length > 0 ? "tie" : others.length > 0 ? "win" : "alone";
  const outcome = isOpen ? "inconclusive" : decided;
  return { outcome, leader, rivals, margin: rivals.length > 0 || isShown ? margin : undefined };
}

/**
 * Returns how many times better one engine was than another. It is undefined at different
 * durability levels, for equivalent engines, and where the choice has no ratio.
 */
export function findPairLead(
  { rows, pairs, inconclusive = [] }: RankedChoice,
  engine: string,
  slower: string,
): ChoiceLead["margin"] {
  if (findDurabilityOverride(engine, rows) !== findDurabilityOverride(slower, rows))
    return undefined;
  const open = inconclusive.map((pair) => ({ ...pair, faster: pair.ahead, slower: pair.behind }));
  const pair = [...pairs, ...open].find((each) => {
    return [each.faster, each.slower].every((name) => name === engine || name === slower);
  });
  if (pair === undefined) return undefined;
  if (pair.faster === engine) return { slower, ratio: pair.ratio, ciPercent: pair.ciPercent };
  const invert = (percent: number) => 100 * (1 / (1 + percent / 100) - 1);
  const [low, high] = pair.ciPercent;
  return { slower, ratio: 1 / pair.ratio, ciPercent: [invert(high), invert(low)] };
}

/** Why the intervals of a leader do not say how far it can be behind the best engine. */
export interface LeadObstacle {
  readonly kind:
    | "not measured"
    | "no sustained run"
    | "durability"
    | "overhead"
    | "held up"
    | "slowed down";
  readonly engines: readonly string[];
}

type LossBound =
  | { readonly percent: number; readonly obstacle?: undefined }
  | { readonly percent?: undefined; readonly obstacle: LeadObstacle };

/**
 * Bounds the loss by the leader's least favourable interval against another candidate, in percent
 * of the best throughput, rounded up. It is 0 only if there is no other candidate.
 */
export function findLossBound(choice: RankedChoice, leader: string): LossBound {
  const { rows, candidates = [] } = choice;
  const missing = listNotMeasured(rows);
  if (missing.length > 0) return { obstacle: { kind: "not measured", engines: missing } };
  const engines = [...new Set([leader, ...candidates])].filter((engine) => {
    return lacksSustainedRun(choice, engine);
  });
  if (engines.length > 0) return { obstacle: { kind: "no sustained run", engines } };
  const others = candidates.filter((engine) => engine !== leader);
  const bounds = others.map((other) => findPairLossBound(choice, leader, other));
  const unknown = bounds.find(({ obstacle }) => obstacle !== undefined);
  const seen = others.map((other) => computeSustainedLossPercent(choice, leader, other));
  return unknown ?? { percent: Math.max(0, ...seen, ...bounds.map(({ percent }) => percent!)) };
}

/** Short trials can understate an engine, so the bound is never below what the long runs showed. */
function computeSustainedLossPercent(choice: RankedChoice, leader: string, other: string): number {
  const [own, rival] = [leader, other].map((name) => {
    const { sustained } = choice.rows.find(({ engine }) => engine === name) ?? {};
    return choice.ratePerSec ? sustained?.p99Ns && 1 / sustained.p99Ns : sustained?.opsPerSec;
  });
  return own && rival ? Math.ceil(100 * (1 - own / rival) - 1e-9) : 0;
}

function findPairLossBound(choice: RankedChoice, leader: string, other: string): LossBound {
  const { equal, inconclusive = [] } = choice;
  const engines = [leader, other];
  const isPair = (names: readonly string[]) => names.includes(leader) && names.includes(other);
  if (equal.some(isPair)) return { percent: 100 * DEFAULT_MARGIN };
  const lead = findPairLead(choice, leader, other);
  if (lead === undefined) return { obstacle: { kind: "durability", engines } };
  const open = inconclusive.find(({ ahead, behind }) => isPair([ahead, behind]));
  if (open?.isHeldUp) return { obstacle: { kind: "held up", engines } };
  const [low, high] = lead.ciPercent;
  const isLarge = Math.max(lead.ratio, 1 / lead.ratio) >= 1 + DEFAULT_MARGIN;
  if (open !== undefined && (((low > 0 || high < 0) && isLarge) || open.isWithinOverhead)) {
    // `compare` withholds such a lead because of a driver, and then estimates the trials needed.
    if (open.isWithinOverhead || open.startsNeeded !== undefined)
      return { obstacle: { kind: "overhead", engines } };
    return { obstacle: { kind: "slowed down", engines: low > 0 ? engines : [other, leader] } };
  }
  // Without the subtraction, a rounding error could turn 14 % into 15 %.
  return { percent: Math.max(1, Math.ceil(-low - 1e-9)) };
}
