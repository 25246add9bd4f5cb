// The page of differential flame graphs, which shows in which stacks two versions differ.

import { formatCountWithNoun } from "../../format.ts";
import type { Profile } from "../../model/explanation.ts";
import {
  buildFlameSpec,
  renderColourLegend,
  renderFlameGraph,
} from "../../page/explanation/flame-graph.ts";
import { html, type Markup } from "../../page/html/markup.ts";
import { renderFlamePage, renderPageHeader } from "../../page/page.ts";

interface ProfileComparison {
  readonly label: string;
  readonly base: readonly Profile[];
  readonly head: readonly Profile[];
}

const TITLE = "Differential flame graphs";

/** The steps are those of `getChangeColour` in client/flame.ts. */
const CHANGE_LEGEND = [
  ["faster-3", "faster by 10 % or more"],
  ["faster-2", "by 3 %"],
  ["faster-1", "by 1 %"],
  ["unchanged", "within 1 %"],
  ["slower-1", "slower by 1 %"],
  ["slower-2", "by 3 %"],
  ["slower-3", "by 10 % or more"],
] as const;

const CAPTION =
  "The width of a frame is its mean time per operation in head, with its callees. Its colour is " +
  "the change against the same stack in base, as a share of the whole time of the thread in " +
  "base. Stacks that occur only in base are not drawn.";

/** Renders one self-contained HTML document with a flame graph per comparison. */
export function renderDifferentialPage(comparisons: readonly ProfileComparison[]): string {
  const meta =
    "These are extra runs under a profiler, not measurements. The colours show differences of " +
    "means, which are not tested for significance.";
  const sections = comparisons.map((comparison) => {
    return html`<section><h2>${comparison.label}</h2>${renderComparison(comparison)}</section>`;
  });
  return renderFlamePage(TITLE, html`<main>${renderPageHeader(TITLE, meta)}${sections}</main>`);
}

function renderComparison({ base, head }: ProfileComparison): Markup {
  if (base.length === 0 || head.length === 0) {
    const side = base.length === 0 ? "Base" : "Head";
    return html`<p>${side} was not profiled, so there is nothing to compare.</p>`;
  }
  const inlining = head.every(({ hasInlining }) => !hasInlining)
    ? "Inlining was off."
    : "The time of an inlined function may be counted for its caller.";
  return html`<p class="conditions">${formatCountWithNoun(head.length, "profile")} of head against
${base.length} of base. Functions are matched by name and file; lines are those of head.
${inlining}</p>
${renderFlameGraph(buildFlameSpec(head, base), renderColourLegend(CHANGE_LEGEND), CAPTION)}`;
}
