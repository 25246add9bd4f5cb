// Renders results that were calculated from a model rather than measured on a store, with one table
// per computation.

import { createComputedTables } from "../../analysis/metrics/computed.ts";
import type { Result } from "../../model/result.ts";
import { html, type Markup } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";

export function renderComputedSection(results: readonly Result[]): Markup | undefined {
  const tables = results.flatMap(createComputedTables);
  if (tables.length === 0) return undefined;
  const sections = tables.map(({ title, head, rows, legend }) => {
    const table = renderTable({ head, rows, textColumns: [...head.keys()], hasRowHeaders: false });
    const paragraphs = legend.map((text) => html`<p class="legend-text">${text}</p>`);
    return html`<h2>${title}</h2>${table}${paragraphs}`;
  });
  return html`<section id="computed">${sections}</section>`;
}
