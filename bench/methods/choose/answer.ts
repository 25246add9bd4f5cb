// Builds the answer of `choose`: the recommended engine, and how certain the recommendation is.

import type { Choice, ChoiceRow, JudgedWish } from "../../../reports/model/choice.ts";
import {
  describeStartsNeeded,
  findOpenPairs,
  isFair,
  isFit,
  isOpen,
  labelOf,
  listOf,
  rangeOf,
  rivalsOf,
} from "../../../reports/text/choice-sentences.ts";
import { formatDigits, formatRate } from "../../../reports/text/format.ts";
import type { Ordering } from "./ordering.ts";
import type { Wish } from "./requirements.ts";

/** @param rows one row per engine, sorted with the fastest first */
export function answerOf(
  rows: ChoiceRow[],
  ordering: Ordering,
  wishes: readonly Wish[],
): Choice["answer"] {
  const fit = rows.filter(isFit);
  const open = rows.filter(isOpen);
  const [best, ...others] = fit.map(({ engine }) => engine);
  const limits = wishes.map(({ text }) => text);
  if (best === undefined) {
    return { engines: [], text: noneText(rows, open, limits) };
  }
  const equal = others.filter((name) => {
    return ordering.equal.some((pair) => pair.includes(best) && pair.includes(name));
  });
  const engines = [best, ...equal];
  const labels = engines.map((name) => labelOf(name, rows));
  const rivals = rivalsOf({ rows, ...ordering }, best).map((name) => labelOf(name, rows));
  const rate = `${formatRate(fit[0]!.opsPerSec)} operations/s`;
  // A faster engine may have exceeded a limit.
  const led = rows[0]!.engine === best ? "led" : "led among the engines that meet the limits,";
  if (rows.length === 1) {
    const kept = limits.length === 0 ? "" : ` and meets ${listOf(limits)}`;
    return { engines, text: `${labels[0]} reached ${rate}${kept}. No other engine was measured.` };
  }
  const sentences = [
    rivals.length === 0
      ? `Recommended: ${listOf(labels, "or")} (${rate}).`
      : `${listOf(labels)} ${led} with ${rate}, but ${listOf(rivals)} may be as fast: ` +
        `${describeStartsNeeded(findOpenPairs({ rows, ...ordering }, best))}.`,
    ...(equal.length === 0 ? [] : [`${listOf(labels)} are equally fast.`]),
    ...leadText(fit, ordering),
    ...(limits.length === 0
      ? []
      : [`${listOf(labels)} ${equal.length === 0 ? "meets" : "meet"} ${listOf(limits)}.`]),
    ...openText(rows, open, best),
  ];
  return { engines, text: sentences.join(" ") };
}

function noneText(
  rows: readonly ChoiceRow[],
  open: readonly ChoiceRow[],
  limits: readonly string[],
): string {
  if (rows.every(({ failure }) => failure !== undefined)) return "No engine could be measured.";
  if (open.length === 0) return `No engine meets ${listOf(limits)}.`;
  const names = listOf(open.map(({ engine }) => labelOf(engine, rows)));
  const doubts = open.flatMap(({ wishes = [] }) => wishes.filter(isUndecided));
  const texts = [...new Set(doubts.map(({ wish }) => wish))];
  return `Inconclusive: ${names} may or may not meet ${listOf(texts)}: ${describeDoubts(doubts)}.`;
}

function describeDoubts(doubts: readonly JudgedWish[]): string {
  if (doubts.some(({ interval }) => interval !== undefined)) return describeStartsNeeded(doubts);
  return (
    doubts.find(({ problem }) => problem)?.problem ?? "this traffic does not produce the metric"
  );
}

function isUndecided({ verdict }: JudgedWish): boolean {
  return verdict === "undecided";
}

/** Names the engines that were faster than the recommended one and may also meet the limits. */
function openText(rows: readonly ChoiceRow[], open: readonly ChoiceRow[], best: string): string[] {
  const ahead = rows.slice(
    0,
    rows.findIndex(({ engine }) => engine === best),
  );
  const faster = ahead.filter((row) => open.includes(row));
  if (faster.length === 0) return [];
  const names = listOf(faster.map(({ engine }) => labelOf(engine, rows)));
  const doubts = faster.flatMap(({ wishes = [] }) => wishes.filter(isUndecided));
  return [
    `${names} had higher throughput and may also meet the limits: ${describeDoubts(doubts)}.`,
  ];
}

/** Describes the best engine's lead over the next slower engine that offers the same guarantees. */
function leadText(fit: readonly ChoiceRow[], { pairs }: Ordering): string[] {
  const [best, ...others] = fit.map(({ engine }) => engine);
  const known = pairs.filter((pair) => pair.faster === best && isFair(pair, fit));
  const [next] = others.flatMap((name) => known.filter(({ slower }) => slower === name));
  if (next === undefined) return [];
  const [faster, slower] = [labelOf(next.faster, fit), labelOf(next.slower, fit)];
  return [
    `${faster} was ${formatDigits(next.ratio)} times as fast as ${slower} (${rangeOf(next)}).`,
  ];
}
