// The first screen of a report that compares only quorum settings.

import { formatOverallVerdict, isVirtual, type SetVerdict } from "../analysis/verdict.ts";
import type { Result } from "../model/result.ts";
import { renderHeadline } from "./headline.ts";
import { html, type Markup } from "./markup.ts";
import type { QuorumSection } from "./quorum-section.ts";

export function renderQuorumAnswer(
  results: readonly Result[],
  verdicts: readonly SetVerdict[],
  { answer, table }: QuorumSection,
): Markup {
  const stored = results.length === 1 ? results[0]!.answer : undefined;
  const isAnswered = answer !== undefined && verdicts.every(({ set }) => isVirtual(set.groups));
  const text = stored?.text ?? (isAnswered ? answer : formatOverallVerdict(verdicts));
  const reasons = stored?.others.map((line) => html`<li>${line}</li>`) ?? [];
  return html`<div class="verdict" id="verdict">${renderHeadline(text)}
${stored?.about.map((note) => html`<p>${note}</p>`)}
${isAnswered || answer === undefined ? undefined : html`<p class="answer">${answer}</p>`}${table}
${reasons.length === 0 ? undefined : html`<ul class="reasons">${reasons}</ul>`}</div>`;
}
