// Decides whether a longer measurement is short enough to be advised.

import type { Result, Row } from "../model/result.ts";
import { sum } from "../sum.ts";

/** A measurement that would take this long is not advised. */
export const PRACTICAL_SECONDS_MAX = 900;

/** Returns how long one repeat of all runs took, with loads and warm-ups, but without breaks. */
export function estimateRepeatSeconds(result: Result): number {
  return sumSessionSeconds(result.sessions ?? [result]) / countRepeats(result);
}

export function sumSessionSeconds(
  sessions: readonly Pick<Result, "startedAt" | "finishedAt">[],
): number {
  return sum(sessions, (each) => Date.parse(each.finishedAt) - Date.parse(each.startedAt)) / 1000;
}

export function countRepeats({ rows }: { readonly rows: readonly Row[] }): number {
  return rows.reduce((most, { run }) => Math.max(most, run), 1);
}
