// Formats the output of `choose --try`: the recommendation, its resource cost, and the outcome for
// each profile.
//
// `tried` is the first stage, which screens all profiles. `proof` is the second, which confirms the
// best settings on freshly loaded stores (tuning.ts). A candidate's `misses` are the user's
// requirements that it fails.

import { PRACTICAL_SECONDS_MAX } from "../../../../reports/analysis/practical-time.ts";
import { DEFAULT_MARGIN } from "../../../../reports/analysis/statistics/compare.ts";
import {
  formatBytes,
  formatDigits,
  formatMemory,
  formatNanoseconds,
  formatRate,
  joinWithConjunction,
} from "../../../../reports/format.ts";
import {
  describeSustainedRun,
  describeTraceShares,
  describeTrialsNeeded,
  formatSpeedupRange,
} from "../../../../reports/text/choice/sentences.ts";
import { explainExclusion, formatGain } from "../../../../reports/text/choice/tunings.ts";
import { TOO_SMALL } from "../../../../reports/text/comparison-text.ts";
import { formatDriverShare } from "../../../../reports/text/driver-share-text.ts";
import { formatTable, type TextLine } from "../../../../reports/text/layout/table.ts";
import { formatAnswerLines, splitSentences } from "../../../../reports/text/layout/wrap.ts";
import { capitalize } from "../../../../reports/text/lead-text.ts";
import { describeLeftOut } from "../../../../reports/text/left-out-text.ts";
import {
  type Candidate,
  DETECTABLE_GAIN,
  findOutcome,
  hasWon,
  isUsable,
  listLatestGains,
  mayExceedMargin,
  type StageResult,
  sortByGain,
  type Tuning,
} from "./tuning.ts";

const MARGIN_TEXT = `${100 * DEFAULT_MARGIN} %`;

/** Returns the recommended candidate, with its most recent measurements. */
export function getChosenCandidate({ verdict, tried, proof }: Tuning): Candidate {
  return (proof ?? tried).candidates[verdict === "better" ? 1 : 0]!;
}

/** Returns the best alternative to the defaults, whether or not it beat them. */
export function findChallenger({ tried, proof }: Tuning): Candidate | undefined {
  return proof === undefined ? sortByGain(tried.candidates)[0] : proof.candidates[1];
}

function getBaselineName({ tried }: Tuning): string {
  const isGiven = Object.keys(tried.candidates[0]!.settings).length > 0;
  return isGiven ? "your settings" : "the defaults";
}

/** Formats the recommendation in a few sentences. */
export function formatTuningAnswer(tuning: Tuning): string {
  const { verdict, tried, proof } = tuning;
  const defaults = (proof ?? tried).candidates[0]!;
  const baseline = getBaselineName(tuning);
  if (verdict === "failed") return `No recommendation: ${baseline} failed: ${defaults.failure}`;
  if (tuning.leftOutShare !== undefined) return `${describeLeftOut(tuning.leftOutShare)}.`;
  if (verdict === "not-compared")
    return `No recommendation: no profile could be compared with ${baseline}.`;
  const challenger = findChallenger(tuning);
  const lead = describeLead(challenger, baseline);
  if (verdict === "not-proved") {
    const cause = tuning.isProofCut ? "the deadline came first" : "the run was interrupted";
    return (
      `Not confirmed, because ${cause}. So far, ${lead}; the best of several ` +
      "candidates often loses when measured again."
    );
  }
  const missed =
    defaults.misses === undefined
      ? []
      : [`${baseline} do not meet ${joinWithConjunction(defaults.misses)}`];
  const fastestPrefix = challenger === undefined ? "" : "the fastest ";
  const leadPrefix = proof === undefined ? fastestPrefix : "on freshly loaded stores, ";
  const sentences =
    verdict === "better"
      ? [
          `recommended: ${nameProfiles(challenger!)}, ${formatTimesAsFast(challenger!, baseline)}`,
          ...missed,
          `that is ${challenger!.engine}, measured again on freshly loaded stores`,
          ...(challenger!.sustained ? [`it ${describeSustainedRun(challenger!.sustained)}`] : []),
          ...describeCost(challenger!, defaults),
        ]
      : [
          `${leadPrefix}${lead}: ${missed[0] ?? describeOutcome(tuning)}`,
          ...describeTimeNeeded(tuning),
        ];
  const shares = describeTraceShares([getChosenCandidate(tuning)]);
  return [...sentences.map((text) => `${capitalize(text)}.`), ...shares].join(" ");
}

/** Explains why the defaults are kept. */
function describeOutcome(tuning: Tuning): string {
  const outcome = findOutcome(tuning);
  const baseline = getBaselineName(tuning);
  if (outcome === "no-candidate") return `keep ${baseline}`;
  if (outcome === "no-gain") return `keep ${baseline}, since no profile is ${MARGIN_TEXT} faster`;
  return "too close to call";
}

function describeLead(challenger: Candidate | undefined, baseline: string): string {
  if (challenger === undefined) return "no tuning profile remains to compare";
  const was = challenger.profiles.length === 1 ? "was" : "together were";
  const outcome = isUsable(challenger)
    ? formatTimesAsFast(challenger, baseline)
    : `ruled out: ${explainExclusion(challenger)}`;
  return `${nameProfiles(challenger)} ${was} ${outcome}`;
}

function nameProfiles({ profiles }: Candidate): string {
  return `${profiles.length === 1 ? "profile" : "profiles"} ${joinWithConjunction(profiles)}`;
}

function formatTimesAsFast({ gain }: Candidate, baseline: string): string {
  return `${formatDigits(gain!.ratio)} times as fast as ${baseline} (${formatSpeedupRange(gain!)})`;
}

/** Describes how much more measuring would resolve an inconclusive outcome. */
function describeTimeNeeded(tuning: Tuning): string[] {
  const inconclusive = listLatestGains(tuning).filter(mayExceedMargin);
  if (inconclusive.length === 0) return [];
  const { noise } = tuning.tried;
  const mayBeLarge = inconclusive.some(
    ({ ciPercent }) => 1 + ciPercent[1] / 100 >= DETECTABLE_GAIN,
  );
  if (noise === undefined || !mayBeLarge) return [describeTrialsNeeded(inconclusive)];
  // Detecting a large gain takes far less time than ruling out a small one.
  const variation = `trials varied by ${Math.round(100 * noise.deviation)} % on this machine`;
  if (noise.secondsNeeded >= PRACTICAL_SECONDS_MAX) return [`${variation}; ${TOO_SMALL}`];
  const large = `${variation}; detecting a gain of 15 % requires --seconds ${noise.secondsNeeded}`;
  return [large, `for a gain of ${MARGIN_TEXT}, ${describeTrialsNeeded(inconclusive)}`];
}

function describeCost(chosen: Candidate, defaults: Candidate): string[] {
  const parts = (["engineMemoryBytes", "diskBytes"] as const).flatMap((name, i) => {
    const after = chosen[name];
    const before = defaults[name];
    if (after === undefined || before === undefined) return [];
    const resource = ["of memory", "on disk"][i];
    return [`${formatBytes(after)} ${resource} instead of ${formatBytes(before)}`];
  });
  return parts.length === 0 ? [] : [`these settings use ${parts.join(", and ")}`];
}

/** Formats the recommendation and its evidence as cells, for a table of several answers. */
export function formatTuningCells(tuning: Tuning): [answer: string, evidence: string] {
  const { verdict } = tuning;
  const challenger = findChallenger(tuning);
  if (verdict !== "better" && verdict !== "as-good") return ["none", verdict.replace("-", " ")];
  if (challenger === undefined) return [getBaselineName(tuning), "no profile remains"];
  const name = challenger.profiles.join(" + ");
  const gain = formatGain(challenger.gain);
  if (verdict === "better") return [name, gain];
  const answer = findOutcome(tuning) === "inconclusive" ? "inconclusive" : getBaselineName(tuning);
  return [answer, `${name}: ${gain}`];
}

/** Formats a line per profile: its settings, and why it was tried or why it was ruled out. */
export function formatProfileLines({ tried }: Tuning): string[] {
  return tried.candidates.slice(1).map((candidate) => {
    const explanation = isUsable(candidate)
      ? candidate.why
      : `${candidate.notMeasured ? "not measured" : "ruled out"}: ${explainExclusion(candidate)}`;
    return `${candidate.profiles[0]} (${candidate.engine}): ${explanation}`;
  });
}

export function formatTuning(
  tuning: Tuning,
  usageLines: readonly string[],
  width?: number,
): TextLine[] {
  const { tried, proof } = tuning;
  return [
    "",
    ...(proof === undefined ? [] : [...formatStageTable("Confirmation", proof, tuning, width), ""]),
    ...[...formatStageTable("Profiles", tried, tuning, width), ""],
    ...formatProfileLines(tuning),
    `Throughput includes compactions. * marks a significant gain of at least ${MARGIN_TEXT}.`,
    "",
    ...formatAnswerLines(splitSentences(formatTuningAnswer(tuning)), width),
    ...usageLines,
  ];
}

function formatStageTable(
  title: string,
  { candidates, choice }: StageResult,
  tuning: Tuning,
  width: number | undefined,
): TextLine[] {
  const sorted = candidates.toSorted((a, b) => (b.opsPerSec ?? 0) - (a.opsPerSec ?? 0));
  const rows = sorted.map((candidate) => [
    candidate.profiles.join(" + ") || getBaselineName(tuning),
    {
      text: formatRate(candidate.opsPerSec),
      remark: formatDriverShare(candidate.driverShare),
      bar: candidate.failure === undefined ? candidate.opsPerSec : undefined,
    },
    candidate.profiles.length === 0
      ? ""
      : {
          text: formatGain(candidate.gain),
          mark: hasWon(candidate) ? ("best" as const) : undefined,
        },
    formatMemory(candidate.engineMemoryBytes),
    formatBytes(candidate.diskBytes),
    ...[candidate.readP99Ns, candidate.writeP99Ns].map(formatNanoseconds),
  ]);
  const metricTitles = ["Ops/s", "Speed-up", "Memory", "Disk", "Read p99", "Write p99"];
  return formatTable({ head: [`${title}, ${choice.starts} trials`, ...metricTitles], rows }, width);
}
