// Chooses one layout for all tables of a result, so that a reader finds a value in the same place
// in each of them, and formats their headings.
//
//  1. If the rows are too wide, the least important columns are left out. `--verbose` keeps all.
//  2. If they are still too wide, the costs move to a second table.

import type { ComparisonSet, Group } from "../../../reports/analysis/groups.ts";
import { toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import {
  fitsWidth,
  formatTables,
  type Mark,
  type Table,
  type TextLine,
  withStyle,
} from "../../../reports/text/layout/table.ts";
import { wrapParts, wrapText } from "../../../reports/text/layout/wrap.ts";
import { formatOmissions, listOmissions, type TableOptions } from "./column-omissions.ts";
import { buildSetTables, listSetColumns, type SetColumn } from "./set-table.ts";

interface SetLayout {
  readonly tables: readonly Table[];
  /** The lines of each set. */
  readonly lines: readonly (readonly TextLine[])[];
  /** The lines that name the columns that were left out. */
  readonly omissions: readonly TextLine[];
}

/** @param marks from `markGroups` */
export function layOutSets(
  sets: readonly ComparisonSet[],
  marks: ReadonlyMap<Group, Mark>,
  options: TableOptions,
): SetLayout {
  const { width } = options;
  const all = listSetColumns(sets);
  const omissions = listOmissions(all, options);
  const layOut = (isSplit: boolean, omitted: readonly SetColumn[]): SetLayout => {
    const shown = all.filter((column) => !omitted.includes(column));
    const parts = Map.groupBy(shown, ({ isCost }) => isSplit && isCost === true);
    const tables = [...parts.values()].map((columns) => buildSetTables(sets, marks, columns));
    const formatted = tables.map((part) => formatTables(part, width));
    return {
      tables: tables.flat(),
      lines: sets.map((_, i) => formatted.flatMap((part) => part[i]!)),
      omissions: formatOmissions(
        omitted.map(({ title }) => title),
        width,
      ),
    };
  };
  for (const isSplit of [false, true]) {
    for (const omitted of omissions) {
      const layout = layOut(isSplit, omitted);
      if (fitsWidth(layout.lines.flat(), width)) return layout;
    }
  }
  return layOut(true, omissions.at(-1)!);
}

/**
 * Returns the heading of each set. The first begins with the conditions that several sets all
 * share, which their titles then leave out.
 */
export function formatSetHeadings(sets: readonly ComparisonSet[], width: number): TextLine[][] {
  const shared = (sets[0]?.conditionList ?? []).filter((text) => {
    return sets.length > 1 && sets.every(({ conditionList }) => conditionList.includes(text));
  });
  return sets.map(({ title, conditionList }, i) => {
    const own = conditionList.filter((text) => ![...shared, ...title.split(" · ")].includes(text));
    const opening = i === 0 && shared.length > 0 ? [...wrapParts(shared, width), ""] : [];
    return [...opening, ...formatHeading(toSingleLine(title), own, width)];
  });
}

export function formatHeading(
  title: string,
  conditions: readonly string[],
  width: number,
): TextLine[] {
  const suffix = toSingleLine(` (${conditions.join(" · ")})`);
  if (conditions.length > 0 && title.length + suffix.length <= width)
    return [[{ text: title, style: "bold" }, { text: suffix }]];
  const titleLines = wrapText(title, width, "  ").map((line) => withStyle("bold", line));
  return [...titleLines, ...wrapParts(conditions, width)];
}
