// Says what a race has established even if it named no winner: which engines can be the best (the
// `candidates` of a `Choice`), and how much the user can lose by taking the leader. Choices from
// before `method` 3 have no candidates, and get none of these texts.

import {
  decidesNothing,
  findDurabilityOverride,
  findFasterUndecided,
  findRivalEngines,
  findSecondsToDecide,
  isRuledOut,
  lacksSustainedRun,
  listNotMeasured,
  listPossibleBest,
  PRACTICAL_SECONDS_MAX,
  USELESS_BOUND_PERCENT,
} from "../analysis/choice-rivals.ts";
import { DEFAULT_MARGIN } from "../analysis/compare.ts";
import { formatCommand, joinWithConjunction } from "../format.ts";
import { CHOICE_ERROR_RATE, type Choice } from "../model/choice.ts";
import type { Result } from "../model/result.ts";
import { describeNotMeasured, explainImpractical, formatEngineLabel } from "./choice-sentences.ts";
import { labelWorkload } from "./workload-names.ts";

type RankedChoice = Omit<Choice, "answer" | "starts">;

/** How far the leader can be behind the best engine, or why that is unknown. */
type LossBound =
  | { readonly percent: number; readonly reason?: undefined }
  | { readonly percent?: undefined; readonly reason: string };

/**
 * Bounds the loss by the leader's least favourable interval against another candidate, in percent
 * of the best throughput, rounded up. It is 0 only if there is no other candidate.
 */
export function findLossBound(choice: RankedChoice, leader: string): LossBound {
  const { rows, candidates = [] } = choice;
  const missing = listNotMeasured(rows);
  if (missing.length > 0) return { reason: describeNotMeasured(missing) };
  const unconfirmed = candidates.filter((engine) => lacksSustainedRun(choice, engine));
  if (unconfirmed.length > 0)
    return { reason: `${joinWithConjunction(unconfirmed)} had no sustained run` };
  const others = candidates.filter((engine) => engine !== leader);
  const bounds = others.map((other) => findPairLossBound(choice, leader, other));
  const unknown = bounds.find(({ reason }) => reason !== undefined);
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
  const { rows, pairs, equal, inconclusive = [] } = choice;
  const isPair = (names: readonly string[]) => names.includes(leader) && names.includes(other);
  if (equal.some(isPair)) return { percent: 100 * DEFAULT_MARGIN };
  if (findDurabilityOverride(leader, rows) !== findDurabilityOverride(other, rows))
    return { reason: `${leader} and ${other} ran at different durability levels` };
  const ordered = pairs.find(({ faster, slower }) => isPair([faster, slower]));
  const open = inconclusive.find(({ ahead, behind }) => isPair([ahead, behind]));
  const { ratio, ciPercent } = (open ?? ordered)!;
  // From here on, the ratio and its interval are those of the leader over the other engine.
  const isFirst = (open?.ahead ?? ordered!.faster) === leader;
  const ends = ciPercent.map((percent) => (1 + percent / 100) ** (isFirst ? 1 : -1));
  const [low, high] = [Math.min(...ends), Math.max(...ends)];
  const isApart = (low > 1 || high < 1) && Math.max(ratio, 1 / ratio) >= 1 + DEFAULT_MARGIN;
  if (open !== undefined && (isApart || open.isWithinOverhead)) {
    // `compare` withholds such a lead because of a driver, and then estimates the trials needed.
    if (open.isWithinOverhead || open.startsNeeded !== undefined)
      return { reason: "the lead is within the overhead of a driver" };
    const [slowed, stopped] = low > 1 ? [leader, other] : [other, leader];
    return { reason: `${slowed} has slowed down since ${stopped} stopped` };
  }
  // Without the subtraction, a rounding error could turn 14 % into 15 %.
  return { percent: Math.max(1, Math.ceil(100 * (1 - low) - 1e-9)) };
}

const NUMBERS = ["one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];

const spellCount = (count: number) => NUMBERS[count - 1] ?? String(count);

export const BOUND_LEGEND = `“At most” holds with ${100 - 100 * CHOICE_ERROR_RATE} % confidence.`;

/** Returns whether the answer states a bound on the loss, which the legend then explains. */
export function statesBound(choice: Choice): boolean {
  const { engines, lossBoundPercent } = choice.answer;
  const isOpen = findRivalEngines(choice, engines[0]).length > 0;
  return isOpen && lossBoundPercent !== undefined && !decidesNothing(choice);
}

/**
 * Returns `memory or hashlog. memory is at most 14 % behind the best; the other five are slower.`
 * It is undefined unless a race has left the leader with a rival.
 */
export function describeCandidates(choice: RankedChoice, leader?: string): string | undefined {
  const { rows, candidates, ratePerSec } = choice;
  if (candidates === undefined || leader === undefined) return undefined;
  if (findRivalEngines(choice, leader).length === 0) return undefined;
  const label = (engine: string) => formatEngineLabel(engine, rows);
  const possible = listPossibleBest(choice, leader);
  const { percent, reason } = findLossBound(choice, leader);
  // An engine that is ruled out may be faster than all candidates.
  const scope = rows.some(isRuledOut) ? " that qualifies" : "";
  const bound = ratePerSec
    ? `The lowest p99${scope} is at most ${percent} % below that of ${label(leader)}`
    : `${label(leader)} is at most ${percent} % behind the best${scope}`;
  const slower = rows.filter(({ engine, beaten }) => beaten && !possible.includes(engine));
  const count = spellCount(slower.length);
  const isRest = possible.length + slower.length === rows.length;
  const many = `${isRest ? `the other ${count}` : `${count} others`} are slower`;
  const rest = slower.length > 1 ? [many] : slower.map((row) => `${label(row.engine)} is slower`);
  const claim =
    percent! < USELESS_BOUND_PERCENT ? bound : "These trials decide nothing between them";
  const clauses = [reason === undefined ? claim : `${label(leader)} led`, ...rest];
  const caveat = reason === undefined ? "" : ` No bound on its loss is given, because ${reason}.`;
  // Without its sustained run, even the only candidate is not recommended.
  const names = possible.length === 1 ? "" : `${joinWithConjunction(possible.map(label), "or")}. `;
  return `${names}${clauses.join("; ")}.${caveat}`;
}

/**
 * Returns `memory can be the best in five of six workloads and lsm in two; sqlite is slower in all
 * six.` It is undefined unless there are several races, and one has left its leader with a rival.
 */
export function summariseCandidates(choices: readonly Choice[]): string | undefined {
  const isOpen = choices.some((each) => describeCandidates(each, each.answer.engines[0]));
  if (choices.length < 2 || !isOpen || choices.some((each) => each.leftOutShare)) return undefined;
  const rows = choices.flatMap((choice) => choice.rows);
  const possible = choices.flatMap((choice) => {
    const [leader] = choice.answer.engines;
    if (leader === undefined) return choice.candidates ?? [];
    return [...listPossibleBest(choice, leader), ...findFasterUndecided(choice.rows, leader)];
  });
  const count = (engine: string) => possible.filter((each) => each === engine).length;
  const list = (names: string[]) =>
    joinWithConjunction(names.map((name) => formatEngineLabel(name, rows)));
  const total = spellCount(choices.length);
  const all = choices.length === 2 ? "both" : `all ${total}`;
  const engines = [...new Set(possible)].sort((a, b) => count(b) - count(a));
  const scope = rows.some(isRuledOut) ? " that qualifies" : "";
  const parts = [...Map.groupBy(engines, count)].map(([times, names], i) => {
    if (i > 0) return `${list(names)} in ${spellCount(times)}`;
    const share = times === choices.length ? all : `${spellCount(times)} of ${total}`;
    return `${list(names)} can be the best${scope} in ${share} workloads`;
  });
  const beaten = rows.flatMap(({ engine, beaten }) =>
    beaten && count(engine) === 0 ? engine : [],
  );
  const slower = [...new Set(beaten)].filter((engine) => {
    return beaten.filter((each) => each === engine).length === choices.length;
  });
  const rest = `; ${list(slower)} ${slower.length === 1 ? "is" : "are"} slower in ${all}`;
  return `${parts.join(", ")}${slower.length === 0 ? "" : rest}.`;
}

/**
 * Plans one longer run for several workloads, which must have the candidates of each. It takes the
 * cheapest workloads first, for as long as the run stays practical.
 */
function planLongerRun(open: readonly (readonly [string, Choice])[], comparisons: number) {
  let plan = { engines: [] as string[], seconds: 0, names: [] as string[] };
  const getSecondsPerEngine = (choice: Choice) => {
    return findSecondsToDecide(choice) / choice.candidates!.length;
  };
  const sorted = open.toSorted(([, a], [, b]) => getSecondsPerEngine(a) - getSecondsPerEngine(b));
  for (const [name, choice] of sorted) {
    const engines = [...new Set([...plan.engines, ...choice.candidates!])];
    const seconds = 10 * Math.ceil((engines.length * getSecondsPerEngine(choice)) / 10);
    if (seconds * comparisons < PRACTICAL_SECONDS_MAX)
      plan = { engines, seconds, names: [...plan.names, name] };
  }
  return plan;
}

/** The default of `--seconds` in `start`. */
export const START_SECONDS = 130;

/** Returns the flags of a result of `start`, by their names; undefined for any other result. */
export function readStartFlags({ experiment }: Pick<Result, "experiment">) {
  return (experiment as { start?: Readonly<Record<string, unknown>> } | undefined)?.start;
}

/** Says what would decide the open workloads of `start`; nothing for any other result. */
export function adviseOnWorkloads(
  result: Pick<Result, "experiment" | "choices">,
  program = "ringbench",
): string[] {
  const flags = readStartFlags(result);
  if (flags === undefined) return [];
  const all = Object.entries(result.choices ?? {});
  // With a list such as `--clients 1,16`, each comparison takes `--seconds`.
  const comparisons = all.length / new Set(all.map(([title]) => title.split(" ")[0])).size;
  const suggest = (seconds: number, changes = {}) => {
    const changed: Record<string, unknown> = {
      ...flags,
      ...changes,
      seconds,
      "quorum-operations": 0,
    };
    const args = Object.entries(changed).flatMap(([name, value]) => {
      return value === true ? `--${name}` : [`--${name}`, String(value)];
    });
    const minutes = Math.ceil((seconds * comparisons) / 60);
    return `\`${program} start ${formatCommand(args)}\` (about ${minutes} min)`;
  };
  // Trials that decide nothing are no basis for an estimate either.
  if (Number(flags.seconds) < START_SECONDS && all.some(([, choice]) => decidesNothing(choice)))
    return [`These trials were short; try ${suggest(START_SECONDS)}.`];
  // If no number of trials is known to help, the workload's own line has the reason.
  const open = all
    .filter(([, choice]) => choice.candidates !== undefined && findSecondsToDecide(choice) > 0)
    .map(([title, choice]) => [labelWorkload(title), choice] as const);
  const { engines, seconds, names } = planLongerRun(open, comparisons);
  const groups = Map.groupBy(open, ([name, choice]) => {
    if (names.includes(name)) return `${suggest(seconds, { engines })} would probably decide`;
    const isPractical = findSecondsToDecide(choice) * comparisons < PRACTICAL_SECONDS_MAX;
    return isPractical ? "a decision needs a run of its own" : explainImpractical(choice);
  });
  return [...groups].map(([advice, members]) => {
    return `In ${joinWithConjunction(members.map(([name]) => name))}, ${advice}.`;
  });
}
