// `choose --try`: measures the profiles of one engine. tuning.ts has the method.

import { declaredProfiles } from "../../../../engines/declarations.ts";
import type { EngineProfile } from "../../../../engines/engine.ts";
import { isOpen } from "../../../../reports/text/choice-sentences.ts";
import { keptEngines } from "../../../methods/choose/kept-engines.ts";
import { STARTS_MIN, shapeOf, startMs } from "../../../methods/choose/measure.ts";
import { resultRows, SideBySide, type SideBySideOptions } from "../../../methods/choose/trials.ts";
import {
  PROFILES_SHARE,
  PROOF_STARTS_MAX,
  type Tuning,
  tune,
} from "../../../methods/choose/tuning.ts";
import { chosenOf } from "../../../methods/choose/tuning-text.ts";
import type { KeptStores } from "../../../run/kept-stores.ts";
import { loadMeasured, settingsWithin } from "../../../stores/measured-engine.ts";
import { DataDir } from "../../../system/data-dir.ts";
import { Exit, oneOf, parseList, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import type { Answered, Prepared } from "./answers.ts";
import type { ChooseFlags } from "./flags.ts";
import { durationText, endProgress, loadingMs, planOn } from "./side-by-side-run.ts";

const PROFILES_MAX = 8;

/** The profiles that are asked for and change something. Throws UsageError if there are none. */
export async function profilesOf(
  { engines: [base], run: { cacheBytes } }: Prepared,
  flags: ChooseFlags,
): Promise<EngineProfile[]> {
  const { engine, name, settings } = base!;
  const module = await loadMeasured(engine);
  const declared = declaredProfiles(module, cacheBytes);
  if (declared.length === 0 || !module.supports.persistent) {
    const cure = `compare settings by hand, as --engines "${engine},${engine} NAME=VALUE"`;
    throw new UsageError(`--try: engine ${engine} declares no profiles: ${cure}`);
  }
  const names = declared.map((each) => each.name);
  const asked = flags.profiles === undefined ? names : parseList("--profiles", flags.profiles);
  for (const each of asked) oneOf("profile", each, names);
  const now = { ...module.defaults?.(cacheBytes), ...settingsWithin(engine, cacheBytes, settings) };
  const seen = new Set([JSON.stringify(now)]);
  const profiles = declared.filter((profile) => {
    const changed = JSON.stringify({ ...now, ...profile.settings });
    return asked.includes(profile.name) && !seen.has(changed) && seen.add(changed);
  });
  if (profiles.length === 0) {
    throw new UsageError(`--try: ${name} has the settings of ${asked.join(", ")} already`);
  }
  if (profiles.length <= PROFILES_MAX) return profiles;
  const why = `the best of ${profiles.length} profiles would be chosen by chance`;
  throw new UsageError(`--try: ${why}: name at most ${PROFILES_MAX} with --profiles`);
}

/** A shorter start measures how code and caches warm up, in which profiles hardly differ. */
const START_SECONDS_MIN = 1;

export function shapeOfTrial({ traffic, seconds, profiles = [] }: Prepared) {
  const starts = STARTS_MIN * (1 + profiles.length);
  return shapeOf(
    traffic.isWriting,
    Math.max(START_SECONDS_MIN, (PROFILES_SHARE * seconds) / starts),
  );
}

/** The syncs and compactions at the end of a start that writes take about this. */
const SETTLING_MS = 1500;

/** How long the trials take. The length of a proof follows from the noise, which is not known. */
export function trialPlanText(asked: readonly Prepared[]): string {
  const totalMs = (proofStarts: number) => {
    return asked.reduce((sum, question) => {
      const { seconds, profiles = [] } = question;
      const oneMs =
        startMs(shapeOfTrial(question)) + (question.traffic.isWriting ? SETTLING_MS : 0);
      const stageMs = (stores: number, starts: number, share: number) => {
        const measuredMs = Math.max(stores * starts * oneMs, 1000 * share * seconds);
        return stores * (loadingMs(question) + oneMs) + measuredMs;
      };
      const triedMs = stageMs(1 + profiles.length, STARTS_MIN, PROFILES_SHARE);
      return sum + triedMs + stageMs(2, proofStarts, 1 - PROFILES_SHARE);
    }, 0);
  };
  const { length } = asked[0]!.profiles!;
  const each = asked.length === 1 ? "" : `${asked.length} answers x `;
  const what = `${each}${length === 1 ? "1 profile" : `${length} profiles`}, and a proof`;
  const times = [STARTS_MIN, PROOF_STARTS_MAX].map((starts) => durationText(totalMs(starts)));
  return `${what}: about ${times[0]} with loading, up to ${times[1]} on a noisy machine`;
}

interface TrialParts {
  readonly options: Omit<SideBySideOptions, "engines" | "dir">;
  readonly stores: KeptStores | undefined;
}

/** Undefined after an interrupt that came too early for any figure. */
export async function answerTrial(
  context: CliContext,
  asked: Prepared,
  { options, stores }: TrialParts,
): Promise<Answered | undefined> {
  const { engines, profiles = [], workload, wishes, seconds, dataParent } = asked;
  const tuning = await tune({
    ...{ base: engines[0]!, profiles, workload: workload.name, wishes, seconds },
    ...{ clock: context.clock, signal: options.signal, onPlan: planOn(context) },
    async withStores(stage, candidates, use) {
      const from = stage === "proof" ? undefined : stores;
      const filled = await keptEngines(context, from, { ...asked, engines: candidates });
      const dataDir = new DataDir(dataParent);
      const run = new SideBySide({
        ...{ ...options, engines: filled, dir: dataDir.path },
        onProgress: (what, part) => options.onProgress(`${stage}: ${what}`, part),
      });
      try {
        return await use(run);
      } finally {
        run.close();
        dataDir.close();
        for (const { kept } of filled) if (kept !== undefined) stores?.release(kept);
        endProgress(context);
      }
    },
  });
  if (tuning === undefined) {
    context.warn("interrupted before every profile had been started twice: no answer");
    return undefined;
  }
  const rows = resultRows(tuning.tried.records, [workload.name]);
  return { asked, choice: tuning.tried.choice, rows, tuning, exit: exitOf(tuning) };
}

function exitOf(tuning: Tuning): Exit {
  if (tuning.verdict === "failed") return Exit.failed;
  if (tuning.verdict === "not-compared") return Exit.cannotTell;
  const chosen = chosenOf(tuning);
  if (chosen.misses !== undefined) return Exit.bad;
  return isOpen(chosen) ? Exit.cannotTell : Exit.ok;
}
