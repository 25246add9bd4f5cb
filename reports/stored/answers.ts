// Reads from the choices of earlier releases what they stored only in sentences.

import type { Choice } from "../model/choice.ts";

/** Whether the answer of a release that did not yet aggregate by the median gives a rate. */
export function isRateStated({ answer }: Choice): boolean {
  return /\d(?:\s[kMG])? operations\/s/.test(answer.text);
}
