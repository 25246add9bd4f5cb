// Tells the user how long `choose` will take, and afterwards what a deadline has cut.

import { sum } from "../../../../engines/sum.ts";
import { joinWithConjunction } from "../../../../reports/format.ts";
import type { Choice, DeadlineNote } from "../../../../reports/model/choice.ts";
import { describeNotMeasured } from "../../../../reports/text/choice/sentences.ts";
import type { Cuts, PreparedQuestion } from "../answers.ts";
import type { EngineRecord } from "../engine-record.ts";
import { formatDeadlineFlag } from "../race/deadline.ts";
import { formatTime } from "../race/rounds.ts";
import { PROOF_ROUNDS_MAX } from "../tuning/tuning.ts";
import {
  countStores,
  estimateStages,
  estimateTotalMs,
  hasCurve,
  hasGrowth,
  isTunedRace,
  type Stages,
} from "./timing.ts";

const STAGE_NAMES: readonly (readonly [keyof Stages, string])[] = [
  ["loadMs", "to load"],
  ["trialsMs", "of trials"],
  ["sustainedMs", "of sustained runs"],
  ["curveMs", "for the other memory limits"],
  ["growthMs", "for a smaller store, which shows how costs grow"],
  ["proofMs", "to confirm"],
];

/** Formats the total time and its parts. It is never above `limitMs`, the deadline. */
export function formatDuration(questions: readonly PreparedQuestion[], limitMs: number): string {
  const totalMs = estimateTotalMs(questions);
  const subject = describeSubject(questions);
  if (totalMs > limitMs) return `at most ${formatTime(limitMs)} in total for ${subject}`;
  const stages = questions.map((question) => estimateStages(question));
  const parts = STAGE_NAMES.flatMap(([stage, name]) => {
    const ms = sum(stages.map((each) => each[stage]));
    return ms === 0 ? [] : [`${formatTime(ms)} ${name}`];
  });
  // The length of a confirmation run depends on the noise, which is not known yet.
  const longest = formatTime(Math.min(limitMs, estimateTotalMs(questions, PROOF_ROUNDS_MAX)));
  const total = formatTime(totalMs);
  const noisy = longest === total ? "" : `; up to ${longest} on a noisy machine`;
  return `about ${total} in total for ${subject}: ${parts.join(", ")}${noisy}`;
}

function describeSubject(questions: readonly PreparedQuestion[]): string {
  const first = questions[0]!;
  const prefix = questions.length === 1 ? "" : `${questions.length} configurations x `;
  const count = first.profiles?.length ?? countStores(first);
  const noun = `${first.profiles ? "tuning profile" : "engine"}${count === 1 ? "" : "s"}`;
  const last = isTunedRace(first)
    ? `a comparison of ${first.engines.length} engines`
    : "a confirmation run";
  return `${prefix}${count} ${noun}${first.profiles ? ` and ${last}` : ""}`;
}

export const CURVE_CUT = "the other memory limits are left out";
export const GROWTH_CUT = "the smaller store is left out";

/**
 * Says what the deadline has cut from a stage that decides an answer.
 *
 * @param missing the engines or profiles that were not measured
 * @param shortened the clauses on its trials, each false if it does not apply
 */
export function listStageCuts(
  { records, choice }: { readonly records: readonly EngineRecord[]; readonly choice: Choice },
  missing: readonly string[],
  shortened: readonly (string | false | undefined)[],
): Cuts {
  const cut = records.filter(({ sustained }) => sustained?.isCut);
  const names = joinWithConjunction(cut.map(({ engine }) => engine.name));
  const hasAny = cut.some(({ sustained }) => sustained!.sample !== undefined);
  const isNeeded = choice.rows.some(({ wishes }) => wishes?.some((it) => it.needsSustainedRun));
  const clauses = [
    missing.length > 0 && describeNotMeasured(missing),
    ...shortened,
    cut.length > 0 && `${names} had no ${hasAny ? "complete " : ""}sustained run`,
  ];
  return {
    clauses: clauses.filter((clause) => typeof clause === "string"),
    isIncomplete: missing.length > 0 || (cut.length > 0 && (!hasAny || isNeeded)),
  };
}

/** Lists the stages that were removed from a question in advance. */
export function listOmissions(question: PreparedQuestion): string[] {
  const { fit: _, ...complete } = question;
  return [
    ...(hasCurve(complete) && !hasCurve(question) ? [CURVE_CUT] : []),
    ...(hasGrowth(complete) && !hasGrowth(question) ? [GROWTH_CUT] : []),
  ];
}

/**
 * Builds the note below an answer.
 *
 * @param secondsNeeded the deadline that would do, if the answer itself is incomplete
 */
export function buildDeadlineNote(
  seconds: number,
  cuts: readonly string[],
  secondsNeeded: number | undefined,
): DeadlineNote {
  const text = `Cut short by ${formatDeadlineFlag(seconds)}: ${cuts.join("; ")}.`;
  if (secondsNeeded === undefined) return { text };
  const advice = `For a complete answer, try ${formatDeadlineFlag(secondsNeeded)}.`;
  return { text: `${text} ${advice}`, secondsNeeded };
}
