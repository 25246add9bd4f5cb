// Implements `choose --try`, which measures the tuning profiles of one engine in two stages: it
// screens all profiles, and then confirms the best settings on freshly loaded stores (the "proof").
// A "question" is one combination of the settings of `choose`. The statistical method is described
// in tuning.ts.

import { getDeclaredProfiles } from "../../../engines/declarations.ts";
import type { EngineProfile } from "../../../engines/engine.ts";
import type { KeptStores } from "../../run/kept-stores.ts";
import { fitSettingsToCache, loadMeasuredEngine } from "../../stores/measured-engine.ts";
import { DataDir } from "../../system/data-dir.ts";
import { parseChoice, parseList, UsageError } from "../../system/usage.ts";
import type { AnsweredQuestion, PreparedQuestion } from "./answers.ts";
import {
  estimateComparisonMs,
  estimateLoadMs,
  estimateTrialMs,
  formatTime,
  ROUNDS_MIN,
  type TrialShape,
} from "./estimate.ts";
import { assignKeptStores } from "./kept-engines.ts";
import { chooseShape } from "./measure.ts";
import type { ChooseSpec } from "./spec.ts";
import { listResultRows, SideBySide, type SideBySideOptions } from "./trials.ts";
import { PROOF_ROUNDS_MAX, PROOF_ROUNDS_MIN, SCREENING_TIME_FRACTION, tune } from "./tuning.ts";

const PROFILES_MAX = 8;

/** Returns the requested profiles that change a setting. Throws UsageError if there are none. */
export async function findProfiles(
  { engines: [base], run: { cacheBytes } }: PreparedQuestion,
  spec: Pick<ChooseSpec, "profiles">,
): Promise<EngineProfile[]> {
  const { engine, name, settings } = base!;
  const module = await loadMeasuredEngine(engine);
  const declared = getDeclaredProfiles(module, cacheBytes);
  if (declared.length === 0 || !module.supports.persistent) {
    const advice = `compare settings manually, such as --engines "${engine},${engine} NAME=VALUE"`;
    throw new UsageError(`--try: engine ${engine} declares no tuning profiles; ${advice}`);
  }
  const names = declared.map((each) => each.name);
  const requested = spec.profiles === undefined ? names : parseList("--profiles", spec.profiles);
  for (const each of requested) parseChoice("profile", each, names);
  const current = {
    ...module.defaults?.(cacheBytes),
    ...fitSettingsToCache(engine, cacheBytes, settings),
  };
  const seen = new Set([JSON.stringify(current)]);
  const profiles = declared.filter((profile) => {
    const changed = JSON.stringify({ ...current, ...profile.settings });
    return requested.includes(profile.name) && !seen.has(changed) && seen.add(changed);
  });
  if (profiles.length === 0) {
    throw new UsageError(
      `--try: ${name} already has the settings of the selected tuning profiles ` +
        `(${requested.join(", ")})`,
    );
  }
  if (profiles.length <= PROFILES_MAX) return profiles;
  const reason = `with ${profiles.length} tuning profiles, the winner would be determined by noise`;
  throw new UsageError(
    `--try: ${reason}; select at most ${PROFILES_MAX} tuning profiles with --profiles`,
  );
}

/** A shorter trial would mostly measure JIT and cache warm-up, in which profiles hardly differ. */
const TRIAL_SECONDS_MIN = 1;

export function chooseTuningShape({
  traffic,
  seconds,
  profiles = [],
}: PreparedQuestion): TrialShape {
  const trials = ROUNDS_MIN * (1 + profiles.length);
  return chooseShape(
    traffic.isWriting,
    Math.max(TRIAL_SECONDS_MIN, (SCREENING_TIME_FRACTION * seconds) / trials),
  );
}

/** Approximate duration of the syncs and compactions at the end of a trial that writes. */
const SETTLING_MS = 1500;

/** Estimates the duration of both stages. `settlingMs` is added to each trial. */
export function estimateTuningMs(
  question: PreparedQuestion,
  proofRounds = PROOF_ROUNDS_MIN,
  settlingMs = 0,
): number {
  const { seconds, workload, profiles = [] } = question;
  const loadMs = estimateLoadMs(workload);
  const trialMs = estimateTrialMs(chooseTuningShape(question)) + settlingMs;
  const estimateStageMs = (engines: number, fraction: number, roundsMin: number) => {
    return estimateComparisonMs({
      engines,
      loadMs,
      trialMs,
      seconds: fraction * seconds,
      roundsMin,
    });
  };
  const profilesMs = estimateStageMs(1 + profiles.length, SCREENING_TIME_FRACTION, ROUNDS_MIN);
  return profilesMs + estimateStageMs(2, 1 - SCREENING_TIME_FRACTION, proofRounds);
}

/**
 * Formats the expected duration as a range, because the length of the confirmation stage depends on
 * the noise, which is not known yet.
 */
export function formatTuningPlan(questions: readonly PreparedQuestion[]): string {
  const [shortest, longest] = [ROUNDS_MIN, PROOF_ROUNDS_MAX].map((proofRounds) => {
    const totalMs = questions.reduce((sum, question) => {
      const settlingMs = question.traffic.isWriting ? SETTLING_MS : 0;
      return sum + estimateTuningMs(question, proofRounds, settlingMs);
    }, 0);
    return formatTime(totalMs);
  });
  const { length } = questions[0]!.profiles!;
  const prefix = questions.length === 1 ? "" : `${questions.length} configurations x `;
  const profileCount = length === 1 ? "1 tuning profile" : `${length} tuning profiles`;
  const subject = `${prefix}${profileCount} and a confirmation run`;
  return `${subject}: about ${shortest} including loading, up to ${longest} on a noisy machine`;
}

/** Resolves to undefined if the run was interrupted before an answer was possible. */
export async function answerByTuning(
  question: PreparedQuestion,
  options: Omit<SideBySideOptions, "dir">,
  stores: KeptStores | undefined,
): Promise<AnsweredQuestion | undefined> {
  const { engines, profiles = [], workload, requirements, seconds, dataParent } = question;
  const { session } = options;
  const tuning = await tune({
    base: engines[0]!,
    profiles,
    workload: workload.name,
    requirements,
    seconds,
    signal: session.signal,
    async withStores(stage, candidates, use) {
      const keptStores = stage === "proof" ? undefined : stores;
      const withStores = await assignKeptStores(session, keptStores, {
        ...question,
        engines: candidates,
      });
      const dataDir = new DataDir(dataParent);
      const run = new SideBySide({ ...options, engines: withStores, dir: dataDir.path, stage });
      try {
        return await use(run);
      } finally {
        run.close();
        dataDir.close();
        for (const { kept } of withStores) if (kept !== undefined) stores?.release(kept);
      }
    },
  });
  if (tuning === undefined) {
    session.warn(
      "interrupted before every profile had completed two trials; no recommendation is possible",
    );
    return undefined;
  }
  const rows = listResultRows(tuning.tried.records, [workload.name]);
  return { asked: question, choice: tuning.tried.choice, rows, tuning };
}
