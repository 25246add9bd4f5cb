// Renders the median of several runs, with their range below it.

import type { Spread } from "../../analysis/groups.ts";
import { ABSENT } from "../../format.ts";
import { html, type Markup } from "./markup.ts";

export function renderRange(
  values: Spread | undefined,
  format: (value: number) => string,
  below?: Markup,
): Markup {
  if (values === undefined) return html`${ABSENT}`;
  const range =
    values.count > 1
      ? html`<small class="range">${format(values.min)}–${format(values.max)}</small>`
      : undefined;
  return html`${format(values.median)}${range}${below}`;
}
