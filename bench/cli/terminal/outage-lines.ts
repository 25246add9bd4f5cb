// Prints the outcomes of outages below the tables, without flooding the terminal.

import type { ComparisonSet } from "../../../reports/analysis/groups.ts";
import { formatCountWithNoun } from "../../../reports/format.ts";
import { type TextLine, withStyle } from "../../../reports/text/layout/table.ts";
import { wrapText } from "../../../reports/text/layout/wrap.ts";
import { type OutageSummary, summarizeOutages } from "../../../reports/text/quorum/outage-text.ts";
import { sortGroups } from "./set-table.ts";

/** The tables share this number of sentences, but each gets at least one. */
const SENTENCES_MAX = 8;

/** Returns the lines for each set. If a set has too many outages, it shows the worst. */
export function formatOutageLines(sets: readonly ComparisonSet[], width: number): TextLine[][] {
  const lists = sets.map((set) => sortGroups(set).flatMap((group) => summarizeOutages(group)));
  const share = Math.floor(SENTENCES_MAX / lists.filter((list) => list.length > 0).length);
  const countMax = lists.flat().length <= SENTENCES_MAX ? SENTENCES_MAX : Math.max(1, share);
  return lists.map((list) => {
    const shown = list.length > countMax ? list.toSorted(compareSeverity).slice(0, countMax) : list;
    const lines = shown.flatMap(({ name, text }) => wrapText(`  ${name}: ${text}`, width, "    "));
    if (shown.length === list.length) return lines;
    const rest = formatCountWithNoun(list.length - shown.length, "more outage");
    return [...lines, withStyle("dim", `  The report of --out has ${rest}.`)];
  });
}

/** Orders by the keys behind, then unknown outcomes, and then the slowest recoveries. */
function compareSeverity({ outage: a }: OutageSummary, { outage: b }: OutageSummary): number {
  const getCatchUpMs = ({ caughtUpMs = Number.MAX_SAFE_INTEGER, returnedMs = 0 }: typeof a) => {
    return caughtUpMs - returnedMs;
  };
  return (b.keysBehind ?? 0) - (a.keysBehind ?? 0) || getCatchUpMs(b) - getCatchUpMs(a);
}
