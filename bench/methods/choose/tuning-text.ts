// Formats the output of `choose --try`: the recommendation, its resource cost, and the outcome for
// each profile. The "proof" is the confirmation stage described in tuning.ts.

import { DEFAULT_MARGIN } from "../../../reports/analysis/compare.ts";
import { describeStartsNeeded, listOf, rangeOf } from "../../../reports/text/choice-sentences.ts";
import {
  ABSENT,
  alignCells,
  formatBytes,
  formatDigits,
  formatNanoseconds,
  formatRate,
} from "../../../reports/text/format.ts";
import {
  type Candidate,
  FOUND_FROM,
  findOutcome,
  hasWon,
  isUsable,
  listLatestGains,
  mayCount,
  type Round,
  type Tuning,
} from "./tuning.ts";

const MARGIN_TEXT = `${100 * DEFAULT_MARGIN} %`;

/** Returns the recommended candidate, with its most recent measurements. */
export function chosenOf({ verdict, tried, proof }: Tuning): Candidate {
  return (proof ?? tried).candidates[verdict === "better" ? 1 : 0]!;
}

/** Returns the best alternative to the defaults, whether or not it beat them. */
export function challengerOf({ tried, proof }: Tuning): Candidate | undefined {
  if (proof !== undefined) return proof.candidates[1];
  const compared = tried.candidates.filter((each) => each.gain !== undefined && isUsable(each));
  return compared.sort((a, b) => b.gain!.ratio - a.gain!.ratio)[0];
}

function defaultsName({ tried }: Tuning): string {
  const isGiven = Object.keys(tried.candidates[0]!.settings).length > 0;
  return isGiven ? "your settings" : "the defaults";
}

function gainText({ gain }: Candidate): string {
  return gain === undefined ? ABSENT : `${formatDigits(gain.ratio)} (${rangeOf(gain)})`;
}

/** Formats the recommendation in a few sentences. */
export function tuningAnswer(tuning: Tuning): string {
  const { verdict, tried, proof } = tuning;
  const defaults = (proof ?? tried).candidates[0]!;
  const theirs = defaultsName(tuning);
  if (verdict === "failed") return `No recommendation: ${theirs} failed: ${defaults.failure}`;
  if (verdict === "not-compared")
    return `No recommendation: no profile could be compared with ${theirs}.`;
  const challenger = challengerOf(tuning);
  const lead = leadText(challenger, theirs);
  if (verdict === "not-proved") {
    return (
      `Not confirmed, because the run was interrupted. So far, ${lead}; the best of several ` +
      "candidates often loses when measured again."
    );
  }
  const missed =
    defaults.misses === undefined ? [] : [`${theirs} do not meet ${listOf(defaults.misses)}`];
  const nearest = challenger === undefined ? "" : "the fastest ";
  const anew = proof === undefined ? nearest : "on freshly loaded stores, ";
  const sentences =
    verdict === "better"
      ? [
          `recommended: ${challenger!.engine}`,
          ...missed,
          anew + lead,
          ...costText(challenger!, defaults),
        ]
      : [missed[0] ?? describeOutcome(tuning), anew + lead, ...describeDoubt(tuning)];
  return sentences.map(sentenceOf).join(" ");
}

/** Explains why the defaults are kept. */
function describeOutcome(tuning: Tuning): string {
  const [outcome, theirs] = [findOutcome(tuning), defaultsName(tuning)];
  if (outcome === "no-candidate") return `keep ${theirs}`;
  if (outcome === "no-gain") return `keep ${theirs}: no profile is ${MARGIN_TEXT} faster`;
  return `inconclusive: no profile was shown to be faster than ${theirs}, but one may be`;
}

function sentenceOf(text: string): string {
  return `${text[0]!.toUpperCase()}${text.slice(1)}.`;
}

function leadText(challenger: Candidate | undefined, theirs: string): string {
  if (challenger === undefined) return "no profile remains to compare";
  const { profiles, gain } = challenger;
  const [what, was] = profiles.length === 1 ? ["profile", "was"] : ["profiles", "together were"];
  const named = `${what} ${listOf(profiles)}`;
  if (!isUsable(challenger)) return `${named} ${was} ruled out: ${whyOut(challenger)}`;
  const times = `${formatDigits(gain!.ratio)} times as fast as ${theirs} (${rangeOf(gain!)})`;
  return `${named} ${was} ${times}`;
}

/** Describes how much more measuring would resolve an inconclusive outcome. */
function describeDoubt(tuning: Tuning): string[] {
  const open = listLatestGains(tuning).filter(mayCount);
  if (open.length === 0) return [];
  const { noise } = tuning.tried;
  const mayBeLarge = open.some(({ ciPercent }) => 1 + ciPercent[1] / 100 >= FOUND_FROM);
  if (noise === undefined || !mayBeLarge) return [describeStartsNeeded(open)];
  // Detecting a large gain takes far less time than ruling out a small one.
  const differ = `trials varied by ${Math.round(100 * noise.deviation)} % on this machine`;
  const large = `${differ}; detecting a gain of 15 % requires --seconds ${noise.secondsNeeded}`;
  return [large, `for a gain of ${MARGIN_TEXT}, ${describeStartsNeeded(open)}`];
}

function costText(chosen: Candidate, defaults: Candidate): string[] {
  const parts = (["peakMemoryBytes", "diskBytes"] as const).flatMap((name, i) => {
    const [after, before] = [chosen[name], defaults[name]];
    if (after === undefined || before === undefined) return [];
    const what = ["of memory", "on disk"][i];
    return [`${formatBytes(after)} ${what} instead of ${formatBytes(before)}`];
  });
  return parts.length === 0 ? [] : [`these settings use ${parts.join(", and ")}`];
}

function whyOut({ failure, misses = [] }: Candidate): string {
  return failure ?? `it does not meet ${listOf(misses)}`;
}

/** Formats the recommendation and its evidence as cells, for a table of several answers. */
export function tuningCells(tuning: Tuning): [answer: string, evidence: string] {
  const { verdict } = tuning;
  const challenger = challengerOf(tuning);
  if (verdict !== "better" && verdict !== "as-good") return ["none", verdict.replace("-", " ")];
  if (challenger === undefined) return [defaultsName(tuning), "no profile remains"];
  const [name, gain] = [challenger.profiles.join(" + "), gainText(challenger)];
  if (verdict === "better") return [name, gain];
  const answer = findOutcome(tuning) === "inconclusive" ? "inconclusive" : defaultsName(tuning);
  return [answer, `${name}: ${gain}`];
}

/** Formats a line per profile: its settings, and why it was tried or why it was ruled out. */
export function profileLines({ tried }: Tuning): string[] {
  return tried.candidates.slice(1).map((each) => {
    const said = isUsable(each) ? each.why : `ruled out: ${whyOut(each)}`;
    return `${each.profiles[0]} (${each.engine}): ${said}`;
  });
}

export function tuningText(tuning: Tuning, howToTake: readonly string[]): string {
  const { tried, proof } = tuning;
  const lines = [
    ...[tuningAnswer(tuning), ...howToTake, ""],
    ...(proof === undefined ? [] : [...tableOf("Confirmation", proof, tuning), ""]),
    ...[...tableOf("Profiles", tried, tuning), ""],
    ...profileLines(tuning),
    `Throughput includes compactions. * marks a significant gain of at least ${MARGIN_TEXT}.`,
  ];
  return `${lines.join("\n")}\n`.replaceAll("\u202f", " ");
}

function tableOf(title: string, { candidates, choice }: Round, tuning: Tuning): string[] {
  const rows = candidates.map((each) => [
    each.profiles.join(" + ") || defaultsName(tuning),
    formatRate(each.opsPerSec),
    each.profiles.length === 0 ? "" : `${gainText(each)} ${hasWon(each) ? "*" : " "}`,
    ...[each.peakMemoryBytes, each.diskBytes].map(formatBytes),
    ...[each.readP99Ns, each.writeP99Ns].map(formatNanoseconds),
  ]);
  const figures = ["Operations/s", "Speed-up  ", "Memory", "Disk", "Read p99", "Write p99"];
  return alignCells([[`${title}, ${choice.starts} trials`, ...figures], ...rows]);
}
