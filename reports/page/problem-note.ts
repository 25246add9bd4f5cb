// The note below the name of a store in a table, if some of its values are unusable.

import { describeProblems } from "../analysis/problems.ts";
import { html, type Markup } from "./markup.ts";

/** Takes the arguments of `describeProblems`. Returns undefined without a problem. */
export function problemNote(...args: Parameters<typeof describeProblems>): Markup | undefined {
  const text = describeProblems(...args);
  return text === "" ? undefined : html`<small class="failed">Unusable: ${text}</small>`;
}
