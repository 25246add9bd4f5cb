// Renders the claims that an experiment file makes about its results, each with its verdict.

import type { Result } from "../model/result.ts";
import { buildClaimRows, CLAIM_HEAD } from "../text/claim-text.ts";
import { html, type Markup } from "./markup.ts";

export function renderClaimsSection(results: readonly Result[]): Markup | undefined {
  const claims = results.flatMap((result) => result.claims ?? []);
  if (claims.length === 0) return undefined;
  const rows = claims.flatMap(buildClaimRows).map(([claim, verdict, ...cells]) => {
    const mark = verdict && html`<span class="mark ${verdict}">${verdict}</span>`;
    const otherCells = cells.map((text) => html`<td class="t">${text}</td>`);
    return html`<tr><td class="t">${claim}</td><td>${mark}</td>${otherCells}</tr>`;
  });
  const sources = new Set(claims.flatMap(({ source }) => source ?? []));
  return html`<section id="claims"><h2>Claims</h2>
<div class="scroll" tabindex="0"><table>
<thead><tr>${CLAIM_HEAD.map((text) => html`<th>${text}</th>`)}</tr></thead>
<tbody>${rows}</tbody></table></div>
<p class="legend-text">A claim holds if its entire confidence interval satisfies it, and fails if no
part of it does. Each run is one sample, and the intervals hold jointly with 95 % confidence.</p>
${[...sources].map((source) => html`<p class="legend-text">Source: ${source}</p>`)}</section>`;
}
