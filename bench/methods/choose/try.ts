// Implements `choose --try`, which measures the tuning profiles of one engine. The statistical
// method is described in tuning.ts.

import { declaredProfiles } from "../../../engines/declarations.ts";
import type { EngineProfile } from "../../../engines/engine.ts";
import type { KeptStores } from "../../run/kept-stores.ts";
import { loadMeasured, settingsWithin } from "../../stores/measured-engine.ts";
import { DataDir } from "../../system/data-dir.ts";
import { oneOf, parseList, UsageError } from "../../system/usage.ts";
import type { Answered, Prepared } from "./answers.ts";
import {
  estimateComparisonMs,
  estimateLoadMs,
  estimateTrialMs,
  formatTime,
  ROUNDS_MIN,
  type TrialShape,
} from "./estimate.ts";
import { keptEngines } from "./kept-engines.ts";
import { chooseShape } from "./measure.ts";
import type { ChooseSpec } from "./spec.ts";
import { resultRows, SideBySide, type SideBySideOptions } from "./trials.ts";
import { PROFILES_SHARE, PROOF_ROUNDS_MAX, PROOF_ROUNDS_MIN, tune } from "./tuning.ts";

const PROFILES_MAX = 8;

/** Returns the requested profiles that change a setting. Throws UsageError if there are none. */
export async function findProfiles(
  { engines: [base], run: { cacheBytes } }: Prepared,
  spec: ChooseSpec,
): Promise<EngineProfile[]> {
  const { engine, name, settings } = base!;
  const module = await loadMeasured(engine);
  const declared = declaredProfiles(module, cacheBytes);
  if (declared.length === 0 || !module.supports.persistent) {
    const hint = `compare settings manually, such as --engines "${engine},${engine} NAME=VALUE"`;
    throw new UsageError(`--try: engine ${engine} declares no profiles; ${hint}`);
  }
  const names = declared.map((each) => each.name);
  const asked = spec.profiles === undefined ? names : parseList("--profiles", spec.profiles);
  for (const each of asked) oneOf("profile", each, names);
  const now = { ...module.defaults?.(cacheBytes), ...settingsWithin(engine, cacheBytes, settings) };
  const seen = new Set([JSON.stringify(now)]);
  const profiles = declared.filter((profile) => {
    const changed = JSON.stringify({ ...now, ...profile.settings });
    return asked.includes(profile.name) && !seen.has(changed) && seen.add(changed);
  });
  if (profiles.length === 0) {
    throw new UsageError(`--try: ${name} already has the settings of ${asked.join(", ")}`);
  }
  if (profiles.length <= PROFILES_MAX) return profiles;
  const why = `with ${profiles.length} profiles, the winner would be determined by noise`;
  throw new UsageError(`--try: ${why}; select at most ${PROFILES_MAX} with --profiles`);
}

/** A shorter trial would mostly measure JIT and cache warm-up, in which profiles hardly differ. */
const START_SECONDS_MIN = 1;

export function chooseTuningShape({ traffic, seconds, profiles = [] }: Prepared): TrialShape {
  const starts = ROUNDS_MIN * (1 + profiles.length);
  return chooseShape(
    traffic.isWriting,
    Math.max(START_SECONDS_MIN, (PROFILES_SHARE * seconds) / starts),
  );
}

/** Approximate duration of the syncs and compactions at the end of a trial that writes. */
const SETTLING_MS = 1500;

/** Estimates the duration of both stages. `settlingMs` is added to each trial. */
export function estimateTuningMs(
  question: Prepared,
  proofRounds = PROOF_ROUNDS_MIN,
  settlingMs = 0,
): number {
  const { seconds, workload, profiles = [] } = question;
  const loadMs = estimateLoadMs(workload);
  const trialMs = estimateTrialMs(chooseTuningShape(question)) + settlingMs;
  const estimateStageMs = (engines: number, share: number, roundsMin: number) => {
    return estimateComparisonMs({ engines, loadMs, trialMs, seconds: share * seconds, roundsMin });
  };
  const profilesMs = estimateStageMs(1 + profiles.length, PROFILES_SHARE, ROUNDS_MIN);
  return profilesMs + estimateStageMs(2, 1 - PROFILES_SHARE, proofRounds);
}

/**
 * Formats the expected duration as a range, because the length of the confirmation stage depends on
 * the noise, which is not known yet.
 */
export function formatTuningPlan(questions: readonly Prepared[]): string {
  const [least, most] = [ROUNDS_MIN, PROOF_ROUNDS_MAX].map((proofRounds) => {
    const totalMs = questions.reduce((sum, question) => {
      const settlingMs = question.traffic.isWriting ? SETTLING_MS : 0;
      return sum + estimateTuningMs(question, proofRounds, settlingMs);
    }, 0);
    return formatTime(totalMs);
  });
  const { length } = questions[0]!.profiles!;
  const each = questions.length === 1 ? "" : `${questions.length} configurations x `;
  const what = `${each}${length === 1 ? "1 profile" : `${length} profiles`} and a confirmation run`;
  return `${what}: about ${least} including loading, up to ${most} on a noisy machine`;
}

/** Resolves to undefined if the run was interrupted before an answer was possible. */
export async function answerByTuning(
  asked: Prepared,
  options: Omit<SideBySideOptions, "dir">,
  stores: KeptStores | undefined,
): Promise<Answered | undefined> {
  const { engines, profiles = [], workload, wishes, seconds, dataParent } = asked;
  const { session } = options;
  const tuning = await tune({
    base: engines[0]!,
    profiles,
    workload: workload.name,
    wishes,
    seconds,
    signal: session.signal,
    async withStores(stage, candidates, use) {
      const from = stage === "proof" ? undefined : stores;
      const filled = await keptEngines(session, from, { ...asked, engines: candidates });
      const dataDir = new DataDir(dataParent);
      const run = new SideBySide({ ...options, engines: filled, dir: dataDir.path, stage });
      try {
        return await use(run);
      } finally {
        run.close();
        dataDir.close();
        for (const { kept } of filled) if (kept !== undefined) stores?.release(kept);
      }
    },
  });
  if (tuning === undefined) {
    session.warn(
      "interrupted before every profile had completed two trials; no recommendation is possible",
    );
    return undefined;
  }
  const rows = resultRows(tuning.tried.records, [workload.name]);
  return { asked, choice: tuning.tried.choice, rows, tuning };
}
