// Chooses the command that `choose` suggests when it ends: a longer measurement if that would
// complete the answer or decide it, and otherwise the tuning of the leading engine.

import { RUNS_NEEDED_MAX } from "../../../../reports/analysis/compare.ts";
import { findInconclusivePairs } from "../../../../reports/text/choice-sentences.ts";
import type { AnsweredQuestion } from "../../../methods/choose/answers.ts";
import { formatDeadline } from "../../../methods/choose/deadline.ts";
import { findProfiles } from "../../../methods/choose/try.ts";
import { formatSettingArgs } from "../../../methods/choose/tuning.ts";
import { UsageError } from "../../../system/usage.ts";
import {
  type FinishedCommand,
  type NextStep,
  PRACTICAL_SECONDS_MAX,
  suggestReportStep,
  suggestVariant,
} from "../../terminal/next-step.ts";

export async function suggestAfterChoose(
  finished: FinishedCommand,
  answers: readonly AnsweredQuestion[],
): Promise<NextStep> {
  const [first] = answers;
  const deadline = Math.max(0, ...answers.map(({ choice }) => choice.deadline?.secondsNeeded ?? 0));
  if (deadline > 0) {
    return suggestVariant(finished, "complete the answer", {
      deadline: [formatDeadline(deadline)],
    });
  }
  if (first === undefined || first.tuning !== undefined) return suggestReportStep(finished);
  const seconds = Math.max(...answers.map(findSecondsToDecide));
  if (seconds > first.asked.seconds && seconds * answers.length <= PRACTICAL_SECONDS_MAX) {
    const changes = { seconds: [String(seconds)], deadline: [] };
    return suggestVariant(finished, "decide with more trials", changes);
  }
  const leaders = new Set(answers.map(({ choice }) => choice.answer.engines[0]));
  const tuning = leaders.size === 1 ? await suggestTuning(finished, first) : undefined;
  return tuning ?? suggestReportStep(finished);
}

/** Returns 0 if the answer is conclusive, and infinity if no known duration would decide it. */
function findSecondsToDecide({ choice }: AnsweredQuestion): number {
  const [leader] = choice.answer.engines;
  // `wishes` are the user's requirements. Without a leader, they are what remains undecided.
  const requirements = choice.rows.flatMap(({ wishes = [], misses }) => (misses ? [] : wishes));
  const undecided =
    leader === undefined
      ? requirements.filter(({ verdict }) => verdict === "undecided")
      : findInconclusivePairs(choice, leader);
  const seconds = undecided.map(({ startsNeeded = RUNS_NEEDED_MAX, secondsNeeded }) => {
    return (startsNeeded < RUNS_NEEDED_MAX && secondsNeeded) || Number.POSITIVE_INFINITY;
  });
  return Math.max(0, ...seconds);
}

/** Returns undefined if there is no leader, or if `--try` cannot tune it. */
async function suggestTuning(
  finished: FinishedCommand,
  { asked, choice }: AnsweredQuestion,
): Promise<NextStep | undefined> {
  const leader = asked.engines.find(({ name }) => name === choice.answer.engines[0]);
  if (leader === undefined || leader.server !== undefined || choice.ratePerSec) return undefined;
  try {
    await findProfiles({ ...asked, engines: [leader] }, {});
  } catch (error) {
    if (error instanceof UsageError) return undefined;
    throw error;
  }
  // The answer applies to the first memory limit, and `--try` accepts only one.
  const { memory } = finished.command.opts<{ readonly memory?: string }>();
  return suggestVariant(finished, `tune ${leader.engine}`, {
    engines: [[leader.engine, ...formatSettingArgs(leader.settings)].join(" ")],
    try: ["true"],
    memory: memory?.split(",").slice(0, 1) ?? [],
    setting: [],
    store: [],
    growth: [],
  });
}
