// Implements `choose --try`, which measures the tuning profiles of one engine in two stages: it
// screens all profiles, and then confirms the best settings on freshly loaded stores (the "proof").
// A "question" is one combination of the settings of `choose`. The statistical method is described
// in tuning.ts.

import { getDeclaredProfiles } from "../../../engines/declarations.ts";
import type { EngineProfile } from "../../../engines/engine.ts";
import { describeNotMeasured } from "../../../reports/text/choice-sentences.ts";
import type { KeptStores } from "../../run/kept-stores.ts";
import { fitSettingsToCache, loadMeasuredEngine } from "../../stores/measured-engine.ts";
import { DataDir } from "../../system/data-dir.ts";
import { parseChoice, parseList, UsageError } from "../../system/usage.ts";
import type { AnsweredQuestion, Cuts, PreparedQuestion } from "./answers.ts";
import { listSustainedCuts } from "./format-timing.ts";
import { assignKeptStores } from "./kept-engines.ts";
import type { ChooseSpec } from "./spec.ts";
import { divideSeconds, estimateStages } from "./timing.ts";
import { listResultRows, SideBySide, type SideBySideOptions } from "./trials.ts";
import { listNotMeasuredProfiles, type Tuning, tune } from "./tuning.ts";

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
  const isOfDefaults = spec.profiles !== undefined && Object.keys(settings).length === 0;
  // A profile that has since become the default can still be named.
  const seen = new Set(isOfDefaults ? [] : [JSON.stringify(current)]);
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

/** Resolves to undefined if an interrupt or the deadline came before an answer was possible. */
export async function answerByTuning(
  question: PreparedQuestion,
  options: Omit<SideBySideOptions, "dir">,
  stores: KeptStores | undefined,
): Promise<AnsweredQuestion | undefined> {
  const { engines, profiles = [], workload, requirements, dataParent } = question;
  const { session } = options;
  const { trialSeconds, sustainedSeconds } = divideSeconds(question, question.seconds);
  const { loadMs, trialsMs, proofMs, sustainedMs } = estimateStages(question);
  const screeningMs = loadMs + trialsMs;
  // The screening must leave time for the proof, without which nothing can be recommended.
  const fractions = { profiles: screeningMs / (screeningMs + proofMs + sustainedMs), proof: 1 };
  const tuning = await tune({
    base: engines[0]!,
    profiles,
    workload: workload.name,
    requirements,
    seconds: trialSeconds,
    ...(sustainedSeconds > 0 && {
      sustained: { seconds: sustainedSeconds, reservedMs: sustainedMs },
    }),
    signal: session.signal,
    async withStores(stage, candidates, use) {
      const keptStores = stage === "proof" ? undefined : stores;
      const withStores = await assignKeptStores(session, keptStores, {
        ...question,
        engines: candidates,
      });
      using dataDir = new DataDir(dataParent);
      const deadline = options.deadline?.startPart(fractions[stage] * options.deadline.remainingMs);
      const dir = dataDir.path;
      // Only an old store shows that a profile lets its files grow without a bound.
      const own = { engines: withStores, continuesStores: question.traffic.isWriting };
      try {
        await using run = new SideBySide({ ...options, ...own, dir, stage, deadline });
        return await use(run);
      } finally {
        for (const { kept } of withStores) if (kept !== undefined) stores?.release(kept);
      }
    },
  });
  if (tuning === undefined) {
    if (session.signal.aborted) {
      session.warn(
        "interrupted before every profile had completed two trials; no recommendation is possible",
      );
    }
    return undefined;
  }
  const rows = listResultRows(tuning.tried.records, [workload.name]);
  const answered = { asked: question, choice: tuning.tried.choice, rows, cuts: listCuts(tuning) };
  const { leftOutShare } = question;
  if (leftOutShare === undefined || tuning.verdict === "failed") return { ...answered, tuning };
  return { ...answered, tuning: { verdict: "not-compared", tried: tuning.tried, leftOutShare } };
}

function listCuts(tuning: Tuning): Cuts {
  const { tried, proof, isProofCut = false } = tuning;
  const missing = listNotMeasuredProfiles(tuning);
  const { records, choice } = proof ?? tried;
  const sustained = listSustainedCuts(records, choice.rows);
  const clauses = [
    ...(missing.length === 0 ? [] : [describeNotMeasured(missing)]),
    ...(tried.isShortened ? [`the profiles got only ${tried.choice.starts} trials`] : []),
    ...(proof?.isShortened ? [`the confirmation got only ${proof.choice.starts} trials`] : []),
    ...(isProofCut ? ["the confirmation did not finish"] : []),
    ...sustained.clauses,
  ];
  return { clauses, isIncomplete: missing.length > 0 || isProofCut || sustained.isIncomplete };
}
