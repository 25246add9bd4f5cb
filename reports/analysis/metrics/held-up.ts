// If the load generator has held up the clients, their rate is only a lower bound of the engine's.
// Such an engine can beat one that was not held up, but it can neither lose nor tie.

import type { Row } from "../../model/result.ts";

export const HELD_UP =
  "a rate is only a lower bound, because the load generator held up the clients";

/** A busy machine holds up a single run now and then, which is noise like any other. */
export function isMostlyHeldUp(runs: readonly Pick<Row, "isHeldUp">[]): boolean {
  return 2 * runs.filter(({ isHeldUp }) => isHeldUp).length > runs.length;
}

/** Whether the values of the metric in these rows are only lower bounds. */
export function hasLowerBounds(rows: readonly Row[], { kind }: { readonly kind: string }): boolean {
  return kind === "rate" && isMostlyHeldUp(rows);
}
