// Renders the claims that an experiment file makes about its results, each with its verdict.

import type { ClaimVerdict, EvaluatedClaim } from "../../model/claims.ts";
import type { Result } from "../../model/result.ts";
import { listClaimGaps } from "../../text/claim-gaps.ts";
import {
  buildClaimRows,
  CLAIM_HEAD,
  describeCase,
  summariseClaims,
} from "../../text/claim-text.ts";
import { renderHeadline, type Tile } from "../html/headline.ts";
import { html, type Markup } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";

const TILES_MAX = 4;

/** In the order of the tiles, so that a claim that holds never displaces one that does not. */
const VERDICT_LABELS = new Map<ClaimVerdict, string>([
  ["fails", "Fails"],
  ["undecided", "Undecided"],
  ["holds", "Holds"],
]);

/** States whether the claims hold, with a tile for each of the first few. */
export function renderClaimsHeadline(results: readonly Result[], alerts?: Markup): Markup {
  const claims = results.flatMap((result) => result.claims ?? []);
  const sorted = [...VERDICT_LABELS.keys()].flatMap((wanted) => {
    return claims.filter(({ verdict }) => verdict === wanted);
  });
  const tiles = sorted.slice(0, TILES_MAX).map(createClaimTile);
  return renderHeadline(summarizeClaimVerdicts(results), tiles, alerts);
}

/** States in one sentence whether the claims hold. */
export function summarizeClaimVerdicts(results: readonly Result[]): string {
  const claims = results.flatMap((result) => result.claims ?? []);
  const hasGaps = results.flatMap(listClaimGaps).length > 0;
  const sentence = claims.every(({ verdict }) => verdict === "holds")
    ? (["The claim holds.", "Both claims hold."][claims.length - 1] ??
      `All ${claims.length} claims hold.`)
    : summariseClaims(claims);
  return hasGaps ? sentence.replace(/\.$/, ", but some runs are missing.") : sentence;
}

function createClaimTile(claim: EvaluatedClaim): Tile {
  const { verdict, unit, cases, published, warning, holds } = claim;
  const measured = describeCase(claim, unit).replaceAll(" %", "\u202f%");
  const scope = cases === undefined ? "Measured" : `Worst of ${cases.length} settings`;
  const notes = [
    claim.measured === undefined ? measured : `${scope}: ${measured}`,
    ...(published === undefined ? [] : [`published: ${published}`]),
    ...(holds === undefined ? [] : ["depends on the machine"]),
    ...(warning === undefined ? [] : ["see its warning below"]),
  ];
  return { label: claim.claim, value: VERDICT_LABELS.get(verdict)!, note: notes.join("; ") };
}

export function renderClaimsSection(results: readonly Result[]): Markup | undefined {
  const claims = results.flatMap((result) => result.claims ?? []);
  if (claims.length === 0) return undefined;
  const rows = claims.flatMap(buildClaimRows).map(([claim, verdict, ...cells]) => {
    const mark = verdict && html`<span class="mark ${verdict}">${verdict}</span>`;
    return [claim, { text: mark, class: "" }, ...cells];
  });
  const textColumns = [...CLAIM_HEAD.keys()];
  const sources = new Set(claims.flatMap(({ source }) => source ?? []));
  return html`<section id="claims"><h2>Claims</h2>
${renderTable({ head: CLAIM_HEAD, rows, textColumns, hasRowHeaders: false })}
${results.flatMap(listClaimGaps).map((gap) => html`<p>${gap}</p>`)}
<p class="legend-text">A claim holds if its entire confidence interval satisfies it, and fails if no
part of it does. Each run is one sample, and the intervals hold jointly with 95 % confidence.</p>
${[...sources].map((source) => html`<p class="legend-text">Source: ${source}</p>`)}</section>`;
}
