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

/** @param tiles at most four, so that they fit in two rows on a phone */
export function renderHeadline(sentence: string, tiles: readonly Tile[] = []): Markup {
  const items = tiles.map(({ label, value, note }) => {
    return html`<div><dt>${label}</dt><dd><b>${value}</b>${note && html` <small>${note}</small>`}
</dd></div>`;
  });
  return html`<p class="answer">${preventFlagBreaks(sentence)}</p>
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
