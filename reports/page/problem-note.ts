// The note shown below a store's name in a table when some of the store's values are unusable.

import { describeProblems } from "../analysis/problems.ts";
import { html, type Markup } from "./markup.ts";

/** Takes the arguments of `describeProblems`. Returns undefined if there is no problem. */
export function renderProblemNote(
  ...args: Parameters<typeof describeProblems>
): Markup | undefined {
  const text = describeProblems(...args);
  return text === "" ? undefined : html`<small class="failed">Unusable: ${text}</small>`;
}
