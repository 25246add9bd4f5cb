// What `choose --try` says: the answer, what it costs, and what became of each profile.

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

/** The settings to take, as they were measured last. */
export function chosenOf({ verdict, tried, proof }: Tuning): Candidate {
  return (proof ?? tried).candidates[verdict === "better" ? 1 : 0]!;
}

/** The candidate that came nearest to the defaults, or beat them. */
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

/** The answer in a few sentences. */
export function tuningAnswer(tuning: Tuning): string {
  const { verdict, tried, proof } = tuning;
  const defaults = (proof ?? tried).candidates[0]!;
  const theirs = defaultsName(tuning);
  if (verdict === "failed") return `No answer: ${theirs} failed: ${defaults.failure}`;
  if (verdict === "not-compared")
    return `No answer: no profile could be measured beside ${theirs}.`;
  const challenger = challengerOf(tuning);
  const lead = leadText(challenger, theirs);
  if (verdict === "not-proved") {
    return `Not proved, since it was interrupted. So far ${lead}; the best of several often loses.`;
  }
  const missed =
    defaults.misses === undefined ? [] : [`${theirs} do not keep ${listOf(defaults.misses)}`];
  const nearest = challenger === undefined ? "" : "the fastest ";
  const anew = proof === undefined ? nearest : "loaded anew, ";
  const sentences =
    verdict === "better"
      ? [`take ${challenger!.engine}`, ...missed, anew + lead, ...costText(challenger!, defaults)]
      : [missed[0] ?? describeOutcome(tuning), anew + lead, ...describeDoubt(tuning)];
  return sentences.map(sentenceOf).join(" ");
}

/** Says why the defaults stay. */
function describeOutcome(tuning: Tuning): string {
  const [outcome, theirs] = [findOutcome(tuning), defaultsName(tuning)];
  if (outcome === "no-candidate") return `keep ${theirs}`;
  if (outcome === "no-gain") return `keep ${theirs}: no profile is ${MARGIN_TEXT} faster`;
  return `inconclusive: no profile was proved faster than ${theirs}, but one may be`;
}

function sentenceOf(text: string): string {
  return `${text[0]!.toUpperCase()}${text.slice(1)}.`;
}

function leadText(challenger: Candidate | undefined, theirs: string): string {
  if (challenger === undefined) return "no profile is left to compare";
  const { profiles, gain } = challenger;
  const [what, was] = profiles.length === 1 ? ["profile", "was"] : ["profiles", "together were"];
  const named = `${what} ${listOf(profiles)}`;
  if (!isUsable(challenger)) return `${named} ${was} out: ${whyOut(challenger)}`;
  const times = `${formatDigits(gain!.ratio)} times as fast as ${theirs} (${rangeOf(gain!)})`;
  return `${named} ${was} ${times}`;
}

/** Says what would decide an inconclusive trial. */
function describeDoubt(tuning: Tuning): string[] {
  const open = listLatestGains(tuning).filter(mayCount);
  if (open.length === 0) return [];
  const { noise } = tuning.tried;
  const mayBeLarge = open.some(({ ciPercent }) => 1 + ciPercent[1] / 100 >= FOUND_FROM);
  if (noise === undefined || !mayBeLarge) return [describeStartsNeeded(open)];
  // To find a large gain takes far less time than to rule out a small one.
  const differ = `starts differed by ${Math.round(100 * noise.deviation)} % here`;
  const large = `${differ}: to find a gain of 15 % takes --seconds ${noise.secondsNeeded}`;
  return [large, `for a gain of ${MARGIN_TEXT}, ${describeStartsNeeded(open)}`];
}

function costText(chosen: Candidate, defaults: Candidate): string[] {
  const parts = (["peakMemoryBytes", "diskBytes"] as const).flatMap((name, i) => {
    const [after, before] = [chosen[name], defaults[name]];
    if (after === undefined || before === undefined) return [];
    const what = ["of memory", "on disk"][i];
    return [`${formatBytes(after)} ${what} instead of ${formatBytes(before)}`];
  });
  return parts.length === 0 ? [] : [`that takes ${parts.join(", and ")}`];
}

function whyOut({ failure, misses = [] }: Candidate): string {
  return failure ?? `it does not keep ${listOf(misses)}`;
}

/** The answer and how sure it is, for a table of several. */
export function tuningCells(tuning: Tuning): [answer: string, sure: string] {
  const { verdict } = tuning;
  const challenger = challengerOf(tuning);
  if (verdict !== "better" && verdict !== "as-good") return ["none", verdict.replace("-", " ")];
  if (challenger === undefined) return [defaultsName(tuning), "no profile is left"];
  const [name, gain] = [challenger.profiles.join(" + "), gainText(challenger)];
  if (verdict === "better") return [name, gain];
  const answer = findOutcome(tuning) === "inconclusive" ? "inconclusive" : defaultsName(tuning);
  return [answer, `${name}: ${gain}`];
}

/** A line for each profile: what it changes, and why it was tried, or is out. */
export function profileLines({ tried }: Tuning): string[] {
  return tried.candidates.slice(1).map((each) => {
    const said = isUsable(each) ? each.why : `out: ${whyOut(each)}`;
    return `${each.profiles[0]} (${each.engine}): ${said}`;
  });
}

export function tuningText(tuning: Tuning, howToTake: readonly string[]): string {
  const { tried, proof } = tuning;
  const lines = [
    ...[tuningAnswer(tuning), ...howToTake, ""],
    ...(proof === undefined ? [] : [...tableOf("Proof", proof, tuning), ""]),
    ...[...tableOf("Profiles", tried, tuning), ""],
    ...profileLines(tuning),
    `Rates include compactions. * marks a gain that is significant, and at least ${MARGIN_TEXT}.`,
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
  const figures = ["Operations/s", "Times as fast  ", "Memory", "Disk", "Read p99", "Write p99"];
  return alignCells([[`${title}, ${choice.starts} starts`, ...figures], ...rows]);
}
