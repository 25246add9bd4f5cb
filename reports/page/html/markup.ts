// HTML templates that escape every value unless it is markup already.

import type { Subject } from "../../analysis/groups.ts";
import { escapeControlCharacters, escapeMarkup } from "../../text/layout/plain-text.ts";

/** A piece of HTML, created only by `html` and `raw`. */
export class Markup {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

type MarkupValue = Markup | string | number | undefined | readonly MarkupValue[];

/** Template tag: escapes values, keeps markup, joins arrays, and omits undefined. */
export function html(strings: TemplateStringsArray, ...values: readonly MarkupValue[]): Markup {
  let text = strings[0]!;
  for (let i = 0; i < values.length; i++) text += render(values[i]) + strings[i + 1]!;
  return new Markup(text);
}

/** Marks text as HTML. Never use it for anything that comes from a result. */
export function raw(text: string): Markup {
  return new Markup(text);
}

/**
 * Serialises JSON for a script element. It escapes `<`, so that neither `</script` nor `<!--` can
 * affect HTML parsing, and U+2028 and U+2029, which older JavaScript treats as line terminators.
 */
export function toScriptJson(value: unknown): Markup {
  const escaped = escapeControlCharacters(JSON.stringify(value)).replace(
    /[<>&]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return new Markup(escaped);
}

function render(value: MarkupValue): string {
  if (value === undefined) return "";
  if (value instanceof Markup) return value.text;
  if (Array.isArray(value)) return value.map(render).join("");
  return escapeMarkup(String(value));
}

/** Renders a panel that is initially collapsed; `summary` summarises its contents. */
export function renderPanel(id: string, title: string, summary: string, body: MarkupValue): Markup {
  return html`<details class="panel" id="${id}"><summary><h3>${title}</h3> <span>${summary}</span>
</summary>${body}</details>`;
}

/** Renders a note on a table or a chart, if there is one. */
export function renderNote(text: string | undefined): Markup | undefined {
  return text === undefined ? undefined : html`<p class="legend-text">${text}</p>`;
}

/** Renders the name of a store with a swatch of its chart colour. */
export function renderSubjectName(subject: Subject): Markup {
  const swatch = html`<span class="swatch c${subject.slot}"></span>`;
  return html`<span class="subject">${swatch}${subject.name}</span>`;
}

/** Renders a list, if it has any items. */
export function renderList(items: readonly MarkupValue[], className?: string): Markup | undefined {
  if (items.length === 0) return undefined;
  const attribute = className && html` class="${className}"`;
  return html`<ul${attribute}>${items.map((item) => html`<li>${item}</li>`)}</ul>`;
}
