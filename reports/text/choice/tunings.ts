// Shows what tuning has gained each engine of `choose --try`.

import { ABSENT, formatDigits, formatRate, joinWithConjunction } from "../../format.ts";
import type { Choice, TunedEngine } from "../../model/choice.ts";
import { formatDriverShare } from "../driver-share-text.ts";
import { joinCell, type Table } from "../layout/table.ts";
import { formatEngineLabel, formatSpeedupRange } from "./sentences.ts";

type Candidate = TunedEngine["defaults"];

/** Returns undefined unless several engines were tuned. */
export function buildTuningTable({
  tunings,
}: Pick<Choice, "tunings">): Table<string, string[][]> | undefined {
  if (tunings === undefined) return undefined;
  const baselines = tunings.map(({ defaults }) => defaults);
  const isGiven = baselines.some(({ store }) => store?.settings !== undefined);
  return {
    head: ["ops/s", isGiven ? "as given" : "defaults", "tuned", "speed-up", "profiles"],
    textColumns: [0, 4],
    rows: tunings.map((tuning) => {
      const { defaults, tuned } = tuning;
      return [
        formatEngineLabel(defaults.engine, baselines),
        formatRateCell(defaults),
        formatRateCell(tuned),
        formatGain(tuned?.gain),
        describeProfiles(tuning),
      ];
    }),
  };
}

export function formatGain(gain: Candidate["gain"]): string {
  return gain === undefined ? ABSENT : `${formatDigits(gain.ratio)} (${formatSpeedupRange(gain)})`;
}

function formatRateCell(candidate: Candidate | undefined): string {
  const remark = formatDriverShare(candidate?.driverShare);
  return joinCell({ text: formatRate(candidate?.opsPerSec), remark });
}

function describeProfiles({ best, defaults, tuned, isGainConfirmed, tried }: TunedEngine): string {
  if (tuned === undefined) {
    const excluded = tried.slice(1).filter((each) => explainExclusion(each) !== undefined).length;
    if (tried.length === 0) return "none tried";
    return `none of ${tried.length - 1} won${excluded > 0 ? `; ${excluded} ruled out` : ""}`;
  }
  const names = tuned.profiles.join(" + ");
  if (explainExclusion(tuned) !== undefined) return `${names}: ruled out`;
  if (best !== tuned.engine) return `${names}: lost its lead`;
  if (isGainConfirmed) return `${names}: confirmed`;
  if (explainBaseline(defaults) !== undefined) return `${names}: needed`;
  return `${names}: ${tuned.gain?.verdict === "better" ? "cut short" : "gain not shown"}`;
}

function explainBaseline(defaults: Candidate): string | undefined {
  return explainExclusion(defaults) ?? defaults.sustained?.problem;
}

/** Returns why a candidate cannot be recommended; undefined if it can. */
export function explainExclusion({
  failure,
  misses,
}: Pick<Candidate, "failure" | "misses">): string | undefined {
  return failure ?? (misses && `it does not meet ${joinWithConjunction(misses)}`);
}

/** Returns a line for each store that was ruled out, and with `isComplete` for each profile. */
export function listTuningReasons(
  { tunings = [] }: Pick<Choice, "tunings">,
  isComplete: boolean,
): string[] {
  const baselines = tunings.map(({ defaults }) => defaults);
  return tunings.flatMap(({ defaults, tuned, tried }) => {
    const name = formatEngineLabel(defaults.engine, baselines);
    const describe = (candidate: Candidate, outcome: string) => {
      return `${name} with ${joinWithConjunction(candidate.profiles)}: ${outcome}.`;
    };
    const reason = tuned && explainExclusion(tuned);
    const screened = tried.slice(1).flatMap((candidate) => {
      const { gain, why } = candidate;
      const exclusion = explainExclusion(candidate);
      // A profile that was the fastest is missed even in the short answer.
      const isMissed = exclusion !== undefined && gain?.verdict === "better";
      if (!isComplete && !isMissed) return [];
      const speed = gain && `${formatDigits(gain.ratio)} times the rate in the screening`;
      return describe(
        candidate,
        [speed, exclusion ? `ruled out: ${exclusion}` : why].filter(Boolean).join("; "),
      );
    });
    // Without a tuned store, the answer itself says why the engine is ruled out.
    const problem = tuned && explainBaseline(defaults);
    const baseline = problem ? [`${name} without profiles: ruled out: ${problem}.`] : [];
    return [...baseline, ...(reason ? [describe(tuned, `ruled out: ${reason}`)] : []), ...screened];
  });
}
