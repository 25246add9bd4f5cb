// Decides which engines of a `Choice` may win, and which may be as fast as its leader. A row's
// `wishes` are the user's requirements, each with a verdict ("kept" means met), and its `misses`
// are the requirements that it fails.

import type { Choice, ChoiceRow, InconclusivePair } from "../../model/choice.ts";
import { DEFAULT_MARGIN, RUNS_NEEDED_MAX } from "../statistics/compare.ts";

/** Returns whether the engine has usable results, and sustained the rate if there is one. */
export function isRanked({
  failure,
  shortfall,
}: Pick<ChoiceRow, "failure" | "shortfall">): boolean {
  return failure === undefined && shortfall === undefined;
}

/** Returns whether a requirement, the fixed rate or its sustained run rules the engine out. */
function isDisqualified({ misses, shortfall, sustained }: ChoiceRow): boolean {
  return (misses ?? shortfall ?? sustained?.problem) !== undefined;
}

/** Returns whether the engine is disqualified, or has to give way to those that keep their data. */
export function isRuledOut(row: ChoiceRow): boolean {
  return isDisqualified(row) || row.scratchOnly === "passed-over";
}

/** Returns the scratch-only engines against which nothing else speaks, fastest first. */
export function listScratchOnly(rows: readonly ChoiceRow[]): ChoiceRow[] {
  return rows.filter((row) => row.scratchOnly && isRanked(row) && !isDisqualified(row));
}

/** Returns whether the engine is ranked and was shown to meet every requirement. */
export function meetsAllRequirements(row: ChoiceRow): boolean {
  return isContender(row) && (row.wishes ?? []).every(({ verdict }) => verdict === "kept");
}

/** Like `meetsAllRequirements`, but without the requirements that await a sustained run. */
export function isContender(row: ChoiceRow): boolean {
  const isOpen = (row.wishes ?? []).some(({ verdict, needsSustainedRun }) => {
    return verdict !== "kept" && !needsSustainedRun;
  });
  return isRanked(row) && !isRuledOut(row) && !isOpen;
}

/**
 * Returns whether the measurements are inconclusive as to whether the engine meets every
 * requirement.
 */
export function mayMeetRequirements(row: ChoiceRow): boolean {
  return isRanked(row) && !isRuledOut(row) && !meetsAllRequirements(row);
}

/** Returns whether the trials had an answer, but the sustained runs did not confirm it. */
export function isUnconfirmed({ rows, leaders = [] }: Pick<Choice, "rows" | "leaders">): boolean {
  const isOpen = (row: ChoiceRow) => {
    return row.misses === undefined && (row.sustained?.problem ?? row.sustained?.outrunBy);
  };
  return leaders.length > 0 && rows.some((row) => isOpen(row) || meetsAllRequirements(row));
}

/** Returns the engines that a deadline or the load generator kept from being measured. */
export function listNotMeasured(rows: readonly ChoiceRow[]): string[] {
  return rows.filter(({ notMeasured }) => notMeasured).map(({ engine }) => engine);
}

/** Whether a deadline or an interrupt has left this leader without its sustained run. */
export function lacksSustainedRun(
  { rows, leaders }: Pick<Choice, "rows" | "leaders">,
  best = "",
): boolean {
  const row = rows.find(({ engine }) => engine === best);
  return leaders?.includes(best) === true && row?.sustained === undefined;
}

export function findDurabilityOverride(
  engine: string,
  rows: readonly ChoiceRow[],
): string | undefined {
  return rows.find((row) => row.engine === engine && row.durability !== undefined)?.durability;
}

/** Returns the other engines that may be as fast as `best`: eligible ones, and unmeasured ones. */
export function findRivalEngines(
  choice: Pick<
    Choice,
    "rows" | "pairs" | "equal" | "undecided" | "method" | "leaders" | "candidates"
  >,
  best = "",
): string[] {
  const { rows, pairs, equal, undecided, method, leaders = [], candidates } = choice;
  const others = rows
    .filter(isContender)
    .map(({ engine }) => engine)
    .filter((engine) => engine !== best);
  const measured = others.filter((engine) => {
    if (leaders.includes(engine) && lacksSustainedRun(choice, best)) return true;
    const hasBoth = (names: readonly string[]) => names.includes(engine) && names.includes(best);
    if (candidates !== undefined) return candidates.includes(engine) && !equal.some(hasBoth);
    const pair = pairs.find(({ faster, slower }) => faster === best && slower === engine);
    // A result without `method` was ranked by version 1 of the ranking method, which also treats a
    // lead as inconclusive if its confidence interval reaches below the equivalence margin.
    if (pair !== undefined) return method === undefined && pair.ciPercent[0] < 100 * DEFAULT_MARGIN;
    return undecided.some(hasBoth);
  });
  return [...measured, ...listNotMeasured(rows)];
}

/** Returns the engines that were faster than the recommended one, and may meet the requirements. */
export function findFasterUndecided(
  rows: readonly ChoiceRow[],
  best: string | undefined,
): string[] {
  const place = rows.findIndex(({ engine }) => engine === best);
  return rows
    .filter((row, i) => i < place && !row.beaten && mayMeetRequirements(row))
    .map(({ engine }) => engine);
}

/**
 * Returns the inconclusive comparisons of the best engine with engines that meet the requirements.
 */
export function findInconclusivePairs(
  { rows, inconclusive = [], candidates }: Pick<Choice, "rows" | "inconclusive" | "candidates">,
  best: string | undefined,
): InconclusivePair[] {
  const eligible = rows.filter(isContender).map(({ engine }) => engine);
  const isOpen = (engine: string) => eligible.includes(engine) && candidates!.includes(engine);
  return inconclusive.filter(({ ahead, behind }) => {
    if (candidates === undefined) return ahead === best && eligible.includes(behind);
    return (ahead === best && isOpen(behind)) || (behind === best && isOpen(ahead));
  });
}

export type OpenChoice = Pick<Choice, "answer" | "rows" | "inconclusive" | "candidates">;

/**
 * Returns the `--seconds` that would probably decide between the leader and the other candidates,
 * if only they run. It is infinite if too many trials are needed, and 0 if none are known to help.
 */
export function findSecondsToDecide(choice: OpenChoice): number {
  const pairs = findInconclusivePairs(choice, choice.answer.engines[0]);
  if (pairs.some(({ isWithinOverhead, isHeldUp }) => isWithinOverhead || isHeldUp)) return 0;
  const seconds = pairs.map(({ startsNeeded = 0, secondsNeeded = 0 }) => {
    return startsNeeded < RUNS_NEEDED_MAX ? secondsNeeded : Number.POSITIVE_INFINITY;
  });
  return Math.max(0, ...seconds);
}

/** From this bound on the loss on, an answer says nothing about its candidates. */
const USELESS_BOUND_PERCENT = 90;

/** Returns whether the bound on the loss is too large to be an answer. */
export function decidesNothing({ answer }: Pick<Choice, "answer">): boolean {
  return (answer.lossBoundPercent ?? 0) >= USELESS_BOUND_PERCENT;
}

/** Returns the number of trials of each ranked engine; none before `method` 3. */
export function listTrialCounts({ rows }: Pick<Choice, "rows">): number[] {
  return rows.filter(isRanked).flatMap(({ trials }) => trials ?? []);
}

/** Returns the leader, and then the other engines that can be the best. */
export function listPossibleBest(
  choice: Pick<Choice, "rows" | "candidates">,
  leader: string,
): string[] {
  const { rows, candidates = [] } = choice;
  const remaining = rows.filter((row) => isContender(row) && candidates.includes(row.engine));
  return [...new Set([leader, ...remaining.map(({ engine }) => engine), ...listNotMeasured(rows)])];
}
