// The answer of a choice: which engine to take, and how sure that is.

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

/** @param rows the fastest first */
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
  // A faster one may break a limit.
  const led = rows[0]!.engine === best ? "led" : "led those that keep the limits,";
  if (rows.length === 1) {
    const kept = limits.length === 0 ? "" : ` and keeps ${listOf(limits)}`;
    return { engines, text: `${labels[0]} did ${rate}${kept}. No other engine was measured.` };
  }
  const sentences = [
    rivals.length === 0
      ? `Take ${listOf(labels, "or")}: ${rate}.`
      : `${listOf(labels)} ${led} with ${rate}, but ${listOf(rivals)} may be as fast: ` +
        `${describeStartsNeeded(findOpenPairs({ rows, ...ordering }, best))}.`,
    ...(equal.length === 0 ? [] : [`${listOf(labels)} are equally fast.`]),
    ...leadText(fit, ordering),
    ...(limits.length === 0
      ? []
      : [`${listOf(labels)} ${equal.length === 0 ? "keeps" : "keep"} ${listOf(limits)}.`]),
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
  if (open.length === 0) return `No engine keeps ${listOf(limits)}.`;
  const names = listOf(open.map(({ engine }) => labelOf(engine, rows)));
  const doubts = open.flatMap(({ wishes = [] }) => wishes.filter(isUndecided));
  const texts = [...new Set(doubts.map(({ wish }) => wish))];
  return `Undecided: ${names} may keep ${listOf(texts)}, or may not: ${describeDoubts(doubts)}.`;
}

function describeDoubts(doubts: readonly JudgedWish[]): string {
  if (doubts.some(({ interval }) => interval !== undefined)) return describeStartsNeeded(doubts);
  return doubts.find(({ problem }) => problem)?.problem ?? "this traffic gives no figure for it";
}

function isUndecided({ verdict }: JudgedWish): boolean {
  return verdict === "undecided";
}

/** Names those that were faster than the answer, and may keep the limits too. */
function openText(rows: readonly ChoiceRow[], open: readonly ChoiceRow[], best: string): string[] {
  const ahead = rows.slice(
    0,
    rows.findIndex(({ engine }) => engine === best),
  );
  const faster = ahead.filter((row) => open.includes(row));
  if (faster.length === 0) return [];
  const names = listOf(faster.map(({ engine }) => labelOf(engine, rows)));
  const doubts = faster.flatMap(({ wishes = [] }) => wishes.filter(isUndecided));
  return [`${names} did more, and may keep the limits too: ${describeDoubts(doubts)}.`];
}

/** Says how far the first engine leads the next that is slower and promises the same. */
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
