// Renders results that were calculated from a model rather than measured on a store, with one table
// per computation.

import { createComputedTables } from "../analysis/computed.ts";
import type { Result } from "../model/result.ts";
import { html, type Markup } from "./markup.ts";

export function renderComputedSection(results: readonly Result[]): Markup | undefined {
  const tables = results.flatMap(createComputedTables);
  if (tables.length === 0) return undefined;
  const sections = tables.map(({ title, head, rows, legend }) => {
    const lines = rows.map(
      (cells) => html`<tr>${cells.map((text) => html`<td class="t">${text}</td>`)}</tr>`,
    );
    const paragraphs = legend.map((text) => html`<p class="legend-text">${text}</p>`);
    return html`<h2>${title}</h2>
<div class="scroll" tabindex="0"><table>
<thead><tr>${head.map((text) => html`<th>${text}</th>`)}</tr></thead>
<tbody>${lines}</tbody></table></div>
${paragraphs}`;
  });
  return html`<section id="computed">${sections}</section>`;
}
