// The sentences that `choose` prints: the recommendation over several workloads, and the reasons
// why the other engines were not recommended.
//
// An engine is "recommended" only if no other engine may be as fast. Otherwise the text only says
// that it led.

import { DEFAULT_MARGIN, RUNS_NEEDED_MAX } from "../analysis/compare.ts";
import { describeRunsNeeded } from "../analysis/comparison-text.ts";
import type {
  Choice,
  ChoiceRow,
  InconclusivePair,
  JudgedWish,
  OrderedPair,
  StartsNeeded,
} from "../model/choice.ts";
import { compactionLeftText, formatDigits } from "./format.ts";

/** Summarises the choices, keyed by workload name, in one or two sentences. */
export function choicesAnswer(choices: ReadonlyMap<string, Choice>): string {
  const all = [...choices];
  if (all.length === 1) return all[0]![1].answer.text;
  const [first] = all[0]![1].answer.engines.filter((engine) =>
    all.every(([, { answer }]) => answer.engines.includes(engine)),
  );
  const open = all.filter(([, choice]) => rivalsOf(choice, choice.answer.engines[0]).length > 0);
  const where = open.length === all.length ? "" : ` in ${listOf(open.map(([name]) => name))}`;
  const needed = open.flatMap(([, choice]) => findOpenPairs(choice, choice.answer.engines[0]));
  const doubt = `ther engines may be as fast${where}: ${describeStartsNeeded(needed)}.`;
  const rows = all.flatMap(([, choice]) => choice.rows);
  if (first !== undefined) {
    const name = labelOf(first, rows);
    if (all.every(([, choice]) => choice.rows.length === 1)) return `Only ${name} was measured.`;
    if (open.length === 0) {
      return `Recommended: ${name}. No engine was faster in any of the ${all.length} workloads.`;
    }
    const isAlone = all.every(([, { answer }]) => answer.engines[0] === first);
    const led = isAlone ? "led" : "led or shared the lead";
    return `${name} ${led} in each of the ${all.length} workloads, but o${doubt}`;
  }
  const workloads = new Map<string, string[]>();
  for (const [name, { answer }] of all) {
    const labels = answer.engines.map((engine) => labelOf(engine, rows));
    const engines = labels.length === 0 ? "none" : listOf(labels, "or");
    workloads.set(engines, [...(workloads.get(engines) ?? []), name]);
  }
  const parts = [...workloads]
    .sort((a, b) => b[1].length - a[1].length)
    .map(([engines, names]) => `${engines} for ${listOf(names)}`)
    .join("; ");
  return open.length === 0
    ? `The best engine depends on the workload: ${parts}.`
    : `The leader varied with the workload: ${parts}. O${doubt}`;
}

/** Returns notes that prevent common misreadings of a recommendation. */
export function answerNotes(choices: readonly Choice[]): string[] {
  const isMemory = choices.some(({ answer }) => answer.engines.includes("memory"));
  // If the choices cover several compression ratios, their names already include the ratio.
  const [ratio, ...others] = new Set(choices.map(({ compressionRatio }) => compressionRatio));
  return [
    // The name of the `memory` engine wrongly suggests that it persists nothing.
    ...(isMemory
      ? ["The memory engine also persists its data to disk; all keys stay in RAM."]
      : []),
    ...(ratio === undefined || others.length > 0 ? [] : [describeCompression(ratio)]),
  ];
}

/** States the assumption that the ranking and the sizes on disk depend on. */
export function describeCompression(ratio: number): string {
  const percent = Number((100 * ratio).toFixed(1));
  const values = ratio === 1 ? "do not compress" : `compress to ${percent} % of their size`;
  return `Measured with values that ${values}. If yours differ, set --compression-ratio.`;
}

export function listOf(names: readonly string[], word: "and" | "or" = "and"): string {
  return names.length < 2
    ? names.join("")
    : `${names.slice(0, -1).join(", ")} ${word} ${names.at(-1)}`;
}

/**
 * Returns the engine's name, with its durability level if that differs from the requested one:
 * `lmdb (group)`.
 */
export function labelOf(engine: string, rows: readonly ChoiceRow[]): string {
  const level = levelOf(engine, rows);
  return level === undefined ? engine : `${engine} (${level})`;
}

function levelOf(engine: string, rows: readonly ChoiceRow[]): string | undefined {
  return rows.find((row) => row.engine === engine && row.durability !== undefined)?.durability;
}

/**
 * Returns whether both engines ran at the same durability level, so that their ratio is meaningful.
 */
export function isFair({ faster, slower }: OrderedPair, rows: readonly ChoiceRow[]): boolean {
  return levelOf(faster, rows) === levelOf(slower, rows);
}

/** Returns whether the engine was measured and was shown to meet every requirement. */
export function isFit({ failure, misses, wishes = [] }: ChoiceRow): boolean {
  const isKept = misses === undefined && wishes.every(({ verdict }) => verdict === "kept");
  return failure === undefined && isKept;
}

/**
 * Returns whether the measurements are inconclusive as to whether the engine meets every
 * requirement.
 */
export function isOpen(row: ChoiceRow): boolean {
  return row.failure === undefined && row.misses === undefined && !isFit(row);
}

/** Returns the other eligible engines that may be as fast as `best`. */
export function rivalsOf(
  { rows, pairs, undecided, method }: Pick<Choice, "rows" | "pairs" | "undecided" | "method">,
  best = "",
): string[] {
  const others = rows
    .filter(isFit)
    .map(({ engine }) => engine)
    .filter((engine) => engine !== best);
  return others.filter((engine) => {
    const pair = pairs.find(({ faster, slower }) => faster === best && slower === engine);
    // Results stored by version 1 of the method (`method` is undefined) also treat a lead as
    // inconclusive if its confidence interval overlaps the margin.
    if (pair !== undefined) return method === undefined && pair.ciPercent[0] < 100 * DEFAULT_MARGIN;
    return undecided.some((names) => names.includes(engine) && names.includes(best));
  });
}

/**
 * Returns the inconclusive comparisons of the best engine with engines that meet the requirements.
 */
export function findOpenPairs(
  { rows, inconclusive = [] }: Pick<Choice, "rows" | "inconclusive">,
  best: string | undefined,
): InconclusivePair[] {
  const fit = rows.filter(isFit).map(({ engine }) => engine);
  return inconclusive.filter(({ ahead, behind }) => ahead === best && fit.includes(behind));
}

/**
 * Estimates the trials needed for the hardest comparison: `about 12 trials of each would decide
 * (--seconds 90)`.
 */
export function describeStartsNeeded(questions: readonly StartsNeeded[]): string {
  const runs = questions.map(({ startsNeeded = 0 }) => ({ runsNeeded: startsNeeded }));
  const text = describeRunsNeeded(runs, "trials");
  const seconds = Math.max(0, ...questions.map(({ secondsNeeded = 0 }) => secondsNeeded));
  const isKnown = seconds > 0 && runs.every(({ runsNeeded }) => runsNeeded < RUNS_NEEDED_MAX);
  return isKnown ? `${text} (--seconds ${seconds})` : text;
}

/** Formats the confidence interval of a lead as speedup factors: `1.01 to 5.75`. */
export function rangeOf({ ciPercent }: Pick<OrderedPair, "ciPercent">): string {
  return ciPercent.map((percent) => formatDigits(leadOf(percent))).join(" to ");
}

/** 20 % faster is 1.2 times as fast. */
function leadOf(percent: number): number {
  return 1 + percent / 100;
}

/** Describes a lead, omitting the factor if the two engines ran at different durability levels. */
function leadText(pair: OrderedPair, rows: readonly ChoiceRow[]): string {
  const faster = labelOf(pair.faster, rows);
  if (!isFair(pair, rows)) return `slower than ${faster}`;
  return `${faster} was ${formatDigits(pair.ratio)} times as fast (${rangeOf(pair)})`;
}

/**
 * Describes an inconclusive comparison. Version 1 of the method stored no ratio for such a pair.
 */
function describeRivalry({ rows, inconclusive }: Choice, engine: string, best: string): string {
  const text = `inconclusive against ${labelOf(best, rows)}`;
  const pair = inconclusive?.find(({ ahead, behind }) => ahead === best && behind === engine);
  if (pair === undefined || levelOf(best, rows) !== levelOf(engine, rows)) return text;
  return `${text}, which was ${formatDigits(pair.ratio)} times as fast (${rangeOf(pair)})`;
}

function doubtText({ wish, range, problem }: JudgedWish): string {
  if (problem !== undefined) return `may or may not meet ${wish}: ${problem}`;
  return range === undefined
    ? `has no measurement to check against ${wish}`
    : `may or may not meet ${wish}: measured ${range}`;
}

/** Returns one line for each engine that was not recommended, or whose results need a remark. */
export function choiceReasons(choice: Choice): string[] {
  const { answer, rows, pairs, undecided } = choice;
  const best = answer.engines[0];
  return rows.flatMap((row) => {
    const { engine, failure, misses = [], wishes = [], unsteady = [] } = row;
    const { address, durability, compactionLeftBytes } = row;
    const pair = pairs.find(({ faster, slower }) => faster === best && slower === engine);
    const isRival =
      engine !== best &&
      undecided.some((names) => names.includes(engine) && names.includes(best ?? ""));
    const why = [
      ...(failure === undefined ? [] : [`excluded: ${failure}`]),
      ...misses.map((text) => `does not meet ${text}`),
      ...wishes.filter(({ verdict }) => verdict === "undecided").map(doubtText),
      ...(pair === undefined ? [] : [leadText(pair, rows)]),
      ...(isRival ? [describeRivalry(choice, engine, best!)] : []),
      ...(address === undefined
        ? []
        : [`runs at ${address}, so only client-side metrics are measured`]),
      ...(durability === undefined
        ? []
        : [`runs at durability ${durability}, because a weaker level could lose flushed data`]),
      ...(compactionLeftBytes === undefined ? [] : [compactionLeftText(compactionLeftBytes)]),
      ...(unsteady.length === 0 ? [] : [`had not stabilised: ${unsteady.join(", ")}`]),
    ];
    return why.length === 0 ? [] : [`${labelOf(engine, rows)}: ${why.join("; ")}`];
  });
}
