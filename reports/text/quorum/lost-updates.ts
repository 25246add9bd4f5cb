// Explains lost updates under last-write-wins, which readers take for a fault of weak levels.

import type { MeasuredBy } from "../../analysis/measured-by.ts";
import type { Row } from "../../model/result.ts";
import { advise } from "../advice.ts";
import { isExternalDatabase } from "../names/store-names.ts";

/** Counts the updates that other clients overwrote, as opposed to writes that the store lost. */
export function countOverwrittenUpdates({ staleness }: Row): number {
  const { lostUpdates = 0, gone = 0, goneEarlier = 0 } = staleness ?? {};
  return Math.max(0, lostUpdates - gone - goneEarlier);
}

/** Returns undefined unless a row lost updates under `lww`. */
export function explainLostUpdates(rows: readonly Row[], by: MeasuredBy): string | undefined {
  const affected = rows.filter((row) => {
    return row.cluster?.conflicts === "lww" && countOverwrittenUpdates(row) > 0;
  });
  if (affected.length === 0) return undefined;
  const fix = affected.every(isExternalDatabase)
    ? " Conditional writes or transactions prevent this."
    : advise(by, (name) => ` ${name("conflicts", "dvv")} keeps both versions instead.`);
  return `Last-write-wins (lww) lost concurrent updates, as it does at any level.${fix}`;
}
