// Implements `choose --try`. It screens the tuning profiles of each engine, and then measures the
// best settings on freshly loaded stores (the "proof"): tuning.ts describes the method for one
// engine, and tuned-race.ts for several. A "question" is one combination of the listed settings.

import { getDeclaredProfiles, mergeSettings } from "../../../engines/declarations.ts";
import type { EngineModule, EngineOptions, EngineProfile } from "../../../engines/engine.ts";
import { joinWithConjunction } from "../../../reports/format.ts";
import type { SkippedProfile } from "../../../reports/model/commands/choose.ts";
import type { KeptStores } from "../../run/stores/kept-stores.ts";
import { fitSettingsToCache, loadMeasuredEngine } from "../../stores/measured-engine.ts";
import { DataDir } from "../../system/data-dir.ts";
import { parseChoice, parseList, UsageError } from "../../system/usage.ts";
import type { AnsweredQuestion, Cuts, OwnedProfile, PreparedQuestion } from "./answers.ts";
import { hasEveryEngineFailed, listUnmeasuredEngines } from "./engine-record.ts";
import type { ComparedEngine } from "./questions/experiment.ts";
import { assignKeptStores } from "./questions/kept-engines.ts";
import type { ChooseSpec } from "./questions/spec.ts";
import { listResultRows, SideBySide, type SideBySideOptions } from "./race/trials.ts";
import { listStageCuts } from "./time/format-timing.ts";
import { ScreeningBudget } from "./time/screening-budget.ts";
import { chooseScreeningShape, divideSeconds, estimateStages, isTunedRace } from "./time/timing.ts";
import { createSkipRule } from "./tuning/skipped-profiles.ts";
import { type TunedRace, tuneAndRace } from "./tuning/tuned-race.ts";
import { listNotMeasuredProfiles, type Tuning, type TuningTask, tune } from "./tuning/tuning.ts";

type Settings = EngineOptions["settings"];

const PROFILES_MAX = 8;

/**
 * Returns the requested profiles that change a setting, for all engines. Throws UsageError if there
 * are none. Unless they were named, those that cannot help are skipped, which may leave none.
 */
export async function findProfiles(
  question: PreparedQuestion,
  spec: Pick<ChooseSpec, "profiles">,
): Promise<{ profiles: OwnedProfile[]; skippedProfiles?: SkippedProfile[] }> {
  const { engines } = question;
  const { cacheBytes } = question.run;
  const tunable: {
    base: ComparedEngine;
    module: EngineModule;
    declared: readonly EngineProfile[];
  }[] = [];
  for (const base of engines) {
    const module = await loadMeasuredEngine(base.engine);
    if (!module.supports.persistent && engines.length > 1)
      throw new UsageError(`--try: engine ${base.engine} stores nothing; remove it from --engines`);
    // Some profiles exist only for certain settings.
    const lists = module.supports.persistent ? [{}, base.settings] : [];
    const declared = lists.flatMap((settings) => getDeclaredProfiles(module, cacheBytes, settings));
    if (declared.length > 0) tunable.push({ base, module, declared });
  }
  const { engine } = engines[0]!;
  if (tunable.length === 0) {
    const subject = engines.length === 1 ? `engine ${engine} declares` : "these engines declare";
    const advice = `compare settings manually, such as --engines "${engine},${engine} NAME=VALUE"`;
    throw new UsageError(`--try: ${subject} no tuning profiles; ${advice}`);
  }
  const names = [...new Set(tunable.flatMap(({ declared }) => declared.map(({ name }) => name)))];
  const requested =
    spec.profiles === undefined
      ? undefined
      : parseList("--profiles", spec.profiles).map((each) => parseChoice("profile", each, names));
  const profiles = tunable.flatMap(({ base, module }) => {
    return selectProfiles(base, module, cacheBytes, requested);
  });
  if (profiles.length > 0)
    return requested === undefined ? skipUseless(question, profiles) : { profiles };
  const subject = joinWithConjunction(tunable.map(({ base }) => base.name));
  throw new UsageError(
    `--try: the selected tuning profiles (${(requested ?? names).join(", ")}) change nothing for ` +
      `${subject}: their settings are already in use, or do not apply to yours, as a newer ` +
      "option does not to an older file of options",
  );
}

function skipUseless(question: PreparedQuestion, candidates: readonly OwnedProfile[]) {
  const findReason = createSkipRule(question);
  const profiles: OwnedProfile[] = [];
  const skippedProfiles: SkippedProfile[] = [];
  for (const profile of candidates) {
    const reason = findReason(profile);
    if (reason === undefined) profiles.push(profile);
    else skippedProfiles.push({ engine: profile.owner, name: profile.name, reason });
  }
  return { profiles, ...(skippedProfiles.length > 0 && { skippedProfiles }) };
}

/** @param requested the names of the profiles; the default is all */
function selectProfiles(
  { engine, name: owner, settings }: ComparedEngine,
  module: EngineModule,
  cacheBytes: number,
  requested: readonly string[] | undefined,
): OwnedProfile[] {
  const current = {
    ...module.defaults?.(cacheBytes),
    ...fitSettingsToCache(engine, cacheBytes, settings),
  };
  const apply = (changes: Settings) => JSON.stringify(mergeSettings(module, current, changes));
  const isOfDefaults = requested !== undefined && Object.keys(settings).length === 0;
  // A profile that has since become the default can still be named.
  const seen = new Set(isOfDefaults ? [] : [apply({})]);
  const profiles = getDeclaredProfiles(module, cacheBytes, settings).filter((profile) => {
    const changed = apply(profile.settings);
    return requested?.includes(profile.name) !== false && !seen.has(changed) && seen.add(changed);
  });
  if (profiles.length <= PROFILES_MAX) return profiles.map((profile) => ({ ...profile, owner }));
  const reason = `with ${profiles.length} tuning profiles, the winner would be determined by noise`;
  throw new UsageError(
    `--try: ${reason}; select at most ${PROFILES_MAX} tuning profiles with --profiles`,
  );
}

type Options = Omit<SideBySideOptions, "dir">;

/** Resolves to undefined if an interrupt or the deadline came before an answer was possible. */
export async function answerByTuning(
  question: PreparedQuestion,
  options: Options,
  stores: KeptStores | undefined,
): Promise<AnsweredQuestion | undefined> {
  const { profiles = [], workload, requirements, leftOutShare, scratchRisk } = question;
  const { session } = options;
  const { trialSeconds, sustainedSeconds } = divideSeconds(question, question.seconds);
  const { sustainedMs } = estimateStages(question);
  const engines = await Promise.all(
    question.engines.map(async (base) => {
      const module = await loadMeasuredEngine(base.engine);
      const merge = (earlier: Settings, changes: Settings) =>
        mergeSettings(module, earlier, changes);
      return { base, profiles: profiles.filter(({ owner }) => owner === base.name), merge };
    }),
  );
  const task = {
    workload: workload.name,
    requirements,
    seconds: trialSeconds,
    ...(sustainedSeconds > 0 && {
      sustained: { seconds: sustainedSeconds, reservedMs: sustainedMs },
    }),
    signal: session.signal,
    withStores: createStoreProvider(question, options, stores),
  };
  const answered = !isTunedRace(question)
    ? toTuningAnswer(question, await tune({ ...task, ...engines[0]! }))
    : toRaceAnswer(question, await tuneAndRace({ ...task, engines, leftOutShare, scratchRisk }));
  if (answered === undefined && session.signal.aborted) {
    const missing = isTunedRace(question) ? "the tuned engines" : "every profile";
    session.warn(
      `interrupted before ${missing} had completed two trials; no recommendation is possible`,
    );
  }
  return answered;
}

function createStoreProvider(
  question: PreparedQuestion,
  options: Options,
  stores: KeptStores | undefined,
): TuningTask["withStores"] {
  const budget = options.deadline && new ScreeningBudget(question, options.deadline);
  return async (stage, candidates, use) => {
    const isProof = stage === "proof";
    const engines = await assignKeptStores(options.session, isProof ? undefined : stores, {
      ...question,
      engines: candidates,
    });
    using dataDir = new DataDir(question.dataParent);
    const part = isProof ? undefined : budget?.startScreening(candidates.length);
    const deadline = part?.deadline ?? options.deadline?.startPart();
    // Only an old store shows that a profile lets its files grow without a bound.
    const own = { engines, continuesStores: question.traffic.isWriting, dir: dataDir.path };
    try {
      const shape = isProof ? options.shape : chooseScreeningShape(question);
      await using run = new SideBySide({ ...options, ...own, shape, stage, deadline });
      for (const record of run.records.slice(part?.stores ?? engines.length)) {
        record.failure = "the deadline leaves no time for it";
        record.notMeasured = true;
      }
      return await use(run);
    } finally {
      for (const { kept } of engines) if (kept !== undefined) stores?.release(kept);
    }
  };
}

function toRaceAnswer(asked: PreparedQuestion, race?: TunedRace): AnsweredQuestion | undefined {
  if (race === undefined) return undefined;
  const { choice, records, untuned, isShortened } = race;
  const { compressionRatio, scale } = asked;
  const notTuned =
    untuned.length === 0 ? [] : [`${joinWithConjunction(untuned)} could not be tuned`];
  const { clauses, isIncomplete } = listStageCuts(race, listUnmeasuredEngines(records), [
    isShortened && `the comparison got only ${choice.starts} trials`,
  ]);
  return {
    asked,
    choice: { ...choice, compressionRatio, ...(scale && { scale }) },
    rows: listResultRows(records, [asked.workload.name]),
    isAllFailed: hasEveryEngineFailed(records),
    cuts: { clauses: [...notTuned, ...clauses], isIncomplete: isIncomplete || untuned.length > 0 },
  };
}

function toTuningAnswer(question: PreparedQuestion, tuning?: Tuning): AnsweredQuestion | undefined {
  if (tuning === undefined) return undefined;
  const rows = listResultRows(tuning.tried.records, [question.workload.name]);
  const answered = { asked: question, choice: tuning.tried.choice, rows, cuts: listCuts(tuning) };
  const { leftOutShare } = question;
  if (leftOutShare === undefined || tuning.verdict === "failed") return { ...answered, tuning };
  return { ...answered, tuning: { verdict: "not-compared", tried: tuning.tried, leftOutShare } };
}

function listCuts(tuning: Tuning): Cuts {
  const { tried, proof, isProofCut = false } = tuning;
  const cuts = listStageCuts(proof ?? tried, listNotMeasuredProfiles(tuning), [
    tried.isShortened && `the profiles got only ${tried.choice.starts} trials`,
    proof?.isShortened && `the confirmation got only ${proof.choice.starts} trials`,
    isProofCut && "the confirmation did not finish",
  ]);
  return { ...cuts, isIncomplete: cuts.isIncomplete || isProofCut };
}
