// Renders the section that compares a reproduction with the original result. For each pair of
// compared stores, it shows their ratio in the original and in the reproduction.

import { estimateRepeatSeconds } from "../../analysis/practical-time.ts";
import type { Result } from "../../model/result.ts";
import { describeAgreement, formatPairCells, PAIR_COLUMNS } from "../../text/agreement-text.ts";
import { html, type Markup } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";

/** Returns undefined unless the result is a reproduction of another. */
export function renderAgreement(result: Result): Markup | undefined {
  const { agreement } = result;
  if (agreement === undefined) return undefined;
  const [conclusion, ...notes] = describeAgreement(agreement, estimateRepeatSeconds(result));
  const rows = agreement.pairs.map(formatPairCells);
  const textColumns = [...PAIR_COLUMNS.keys()];
  const table = renderTable({ head: PAIR_COLUMNS, rows, textColumns, hasRowHeaders: false });
  return html`<section><h2>Compared with the original</h2><p>${conclusion}</p>
${rows.length > 0 ? table : ""}
${notes.map((note) => html`<p class="legend-text">${note}</p>`)}</section>`;
}
