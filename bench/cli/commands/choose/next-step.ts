// Chooses the command that `choose` suggests when it ends: a longer measurement if that would
// complete the answer or decide it, and otherwise the tuning of the recommended engine.

import {
  decidesNothing,
  findRivalEngines,
  findSecondsToDecide,
  listNotMeasured,
} from "../../../../reports/analysis/choice/rivals.ts";
import { PRACTICAL_SECONDS_MAX } from "../../../../reports/analysis/practical-time.ts";
import { RUNS_NEEDED_MAX } from "../../../../reports/analysis/statistics/compare.ts";
import type { AnsweredQuestion } from "../../../methods/choose/answers.ts";
import { formatDeadline } from "../../../methods/choose/race/deadline.ts";
import { findProfiles } from "../../../methods/choose/try.ts";
import { formatEngineEntry } from "../../../methods/choose/tuning/tuning.ts";
import { findSelectedEngine, SETTING_PATTERN } from "../../../spec/engine-list.ts";
import { UsageError } from "../../../system/usage.ts";
import {
  type FinishedCommand,
  type FlagChanges,
  type NextStep,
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
  if (first === undefined || first.asked.profiles !== undefined) return suggestReportStep(finished);
  const changes = planLongerRun(finished, answers);
  if (changes !== undefined) return suggestVariant(finished, "decide", changes);
  const { defaultValue } = finished.command.options.find((each) => each.name() === "seconds")!;
  const isShort = first.asked.seconds < Number(defaultValue);
  const canRepeat = isShort && isPractical(Number(defaultValue), finished, answers);
  if (canRepeat && answers.some(({ choice }) => decidesNothing(choice)))
    return suggestVariant(finished, "measure for longer", {
      seconds: [defaultValue],
      deadline: [],
    });
  // An engine that only led is not worth tuning yet.
  if (answers.some(({ choice }) => findRivalEngines(choice, choice.answer.engines[0]).length > 0))
    return suggestReportStep(finished);
  const leaders = new Set(answers.map(({ choice }) => choice.answer.engines[0]));
  const tuning = leaders.size === 1 ? await suggestTuning(finished, first) : undefined;
  return tuning ?? suggestReportStep(finished);
}

/** Each answer takes `--seconds`, and the loads and warm-ups take as long again as they did. */
function isPractical(
  seconds: number,
  { elapsedMs }: FinishedCommand,
  answers: readonly AnsweredQuestion[],
): boolean {
  const overhead = Math.max(0, elapsedMs / 1000 - answers[0]!.asked.seconds * answers.length);
  return seconds * answers.length + overhead < PRACTICAL_SECONDS_MAX;
}

/** Returns the flags of a run with only the remaining engines; undefined if none is practical. */
function planLongerRun(
  finished: FinishedCommand,
  answers: readonly AnsweredQuestion[],
): FlagChanges | undefined {
  const { engines: all, seconds: before } = answers[0]!.asked;
  const remaining = answers.flatMap(({ choice }) => {
    // An undecided limit states its `--seconds` for all engines, and the flag must agree with it.
    if (choice.answer.engines.length === 0) return choice.rows.map(({ engine }) => engine);
    return [...choice.candidates!, ...listNotMeasured(choice.rows)];
  });
  const isRemaining = ({ name }: { readonly name: string }) => remaining.includes(name);
  const local = all.filter((each) => !each.server);
  const servers = all.filter((each) => each.server);
  // `--engines` cannot be empty, and the names of servers do not identify their flags.
  const engines = local.some(isRemaining) ? local.filter(isRemaining) : local.slice(0, 1);
  const hasServers = servers.some(isRemaining);
  const count = engines.length + (hasServers ? servers.length : 0);
  const needed = Math.max(...answers.map((each) => estimateSecondsPerEngine(each) * count));
  const seconds = 10 * Math.ceil(needed / 10 - 1e-9);
  const isLonger = seconds / count > before / all.length;
  if (!isLonger || !isPractical(seconds, finished, answers)) return undefined;
  const changes = { seconds: [String(seconds)], deadline: [] };
  if (count === all.length) return changes;
  const { setting = [] } = finished.command.opts<{ readonly setting?: readonly string[] }>();
  const listed = new Set(local.map(({ engine }) => engine));
  return {
    engines: [engines.map(({ entry }) => entry).join(",")],
    setting: setting.filter((text) => {
      const selected = findSelectedEngine(SETTING_PATTERN.exec(text)![1]!, [...listed]);
      return engines.some(({ engine }) => engine === selected);
    }),
    ...(!hasServers && { store: [] }),
    ...changes,
  };
}

/** Returns 0 if the answer is conclusive, and infinity if no known duration would decide it. */
function estimateSecondsPerEngine({ choice }: AnsweredQuestion): number {
  if (choice.answer.engines.length > 0)
    return findSecondsToDecide(choice) / choice.candidates!.length;
  // `wishes` are the user's requirements. Without a leader, they are what remains undecided.
  const requirements = choice.rows.flatMap(({ wishes = [], misses }) => (misses ? [] : wishes));
  const undecided = requirements.filter(({ verdict }) => verdict === "undecided");
  const seconds = undecided.map(({ startsNeeded = RUNS_NEEDED_MAX, secondsNeeded }) => {
    return (startsNeeded < RUNS_NEEDED_MAX && secondsNeeded) || Number.POSITIVE_INFINITY;
  });
  return Math.max(0, ...seconds) / choice.rows.length;
}

/** Returns undefined if there is no leader, or if `--try` cannot tune it. */
async function suggestTuning(
  finished: FinishedCommand,
  { asked, choice }: AnsweredQuestion,
): Promise<NextStep | undefined> {
  const leader = asked.engines.find(({ name }) => name === choice.answer.engines[0]);
  if (leader === undefined || leader.server !== undefined || choice.ratePerSec) return undefined;
  try {
    const { profiles } = await findProfiles({ ...asked, engines: [leader] }, {});
    if (profiles.length === 0) return undefined;
  } catch (error) {
    if (error instanceof UsageError) return undefined;
    throw error;
  }
  // The answer applies to the first memory limit, and `--try` accepts only one.
  const { memory } = finished.command.opts<{ readonly memory?: string }>();
  return suggestVariant(finished, `tune ${leader.engine}`, {
    engines: [formatEngineEntry(leader.engine, leader.settings)],
    try: ["true"],
    memory: memory?.split(",").slice(0, 1) ?? [],
    setting: [],
    store: [],
    growth: [],
  });
}
