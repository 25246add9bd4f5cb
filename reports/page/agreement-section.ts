// Renders the section that compares a reproduction with the original result. For each pair of
// compared stores, it shows their ratio in the original and in the reproduction.

import type { Result } from "../model/result.ts";
import { describeAgreement, formatPairCells, PAIR_COLUMNS } from "../text/agreement-text.ts";
import { html, type Markup } from "./markup.ts";

/** Returns undefined unless the result is a reproduction of another. */
export function renderAgreement({ agreement }: Result): Markup | undefined {
  if (agreement === undefined) return undefined;
  const [conclusion, ...notes] = describeAgreement(agreement);
  const rows = agreement.pairs.map((pair) => {
    return html`<tr>${formatPairCells(pair).map((text) => html`<td class="t">${text}</td>`)}</tr>`;
  });
  const table = html`<div class="scroll" tabindex="0"><table>
<thead><tr>${PAIR_COLUMNS.map((text) => html`<th>${text}</th>`)}</tr></thead>
<tbody>${rows}</tbody></table></div>`;
  return html`<section><h2>Compared with the original</h2><p>${conclusion}</p>
${rows.length > 0 ? table : ""}
${notes.map((note) => html`<p class="legend-text">${note}</p>`)}</section>`;
}
