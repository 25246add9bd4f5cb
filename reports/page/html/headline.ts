// The start of every report: the answer in one sentence, and the few numbers behind it as tiles.

import { html, type Markup } from "./markup.ts";

export interface Tile {
  /** The question that the tile answers, such as `Throughput`. */
  readonly label: string;
  /** A number with its unit, or a word or two. */
  readonly value: string;
  /** What qualifies the value: its interval, or what it is compared with. */
  readonly note?: string | undefined;
}

/**
 * @param tiles at most four, so that they fit in two rows on a phone
 * @param beside what a reader of the sentence must also know
 */
export function renderHeadline(
  sentence: string,
  tiles: readonly Tile[] = [],
  beside?: Markup,
): Markup {
  const items = tiles.map(({ label, value, note }) => {
    return html`<div><dt>${label}</dt><dd><b>${value}</b>${note && html` <small>${note}</small>`}
</dd></div>`;
  });
  return html`<p class="answer">${preventFlagBreaks(sentence)}</p>${beside}
${items.length === 0 ? undefined : html`<dl class="tiles">${items}</dl>`}`;
}

/**
 * Keeps each flag on one line, because a browser may break a line after a hyphen. Text in backticks
 * becomes code.
 */
export function preventFlagBreaks(text: string): (Markup | string)[] {
  return text.split(/(`[^`]+`|--[\w-]+)/).map((part, i) => {
    if (i % 2 === 0) return part;
    if (part.startsWith("`")) return html`<code>${preventFlagBreaks(part.slice(1, -1))}</code>`;
    return html`<span class="flag">${part}</span>`;
  });
}

/** Renders a paragraph of the answer, if it has any text. */
export function renderDetail(text: string): Markup | undefined {
  return text === "" ? undefined : html`<p class="detail">${preventFlagBreaks(text)}</p>`;
}
