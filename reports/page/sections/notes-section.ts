// Renders the notes on a report. Those that make the comparison unfair or unsafe stand beside the
// answer, and the others below it.

import type { Note } from "../../model/row/row-notes.ts";
import { findExplanation, isCritical } from "../../text/notes.ts";
import { renderTermLink } from "../html/glossary.ts";
import { preventFlagBreaks } from "../html/headline.ts";
import { html, type Markup } from "../html/markup.ts";

export function renderAlerts(notes: readonly Note[]): Markup | undefined {
  const items = notes.filter(isCritical).map(renderItem);
  return items.length === 0 ? undefined : html`<ul class="alerts" id="alerts">${items}</ul>`;
}

export function renderOtherNotes(notes: readonly Note[]): Markup | undefined {
  const items = notes.filter((note) => !isCritical(note)).map(renderItem);
  if (items.length === 0) return undefined;
  return html`<div class="warnings" role="note" id="warnings">
<h2>Notes</h2><ul>${items}</ul></div>`;
}

function renderItem(note: Note): Markup {
  const term = findExplanation(note)?.term;
  return html`<li>${preventFlagBreaks(note.text)}${term && html` ${renderTermLink(term)}`}</li>`;
}
