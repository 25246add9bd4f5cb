// Decides whether the engines that write at `os` only as scratch stores may be recommended. Their
// rates are real, but a program that must keep its data gets the rate of synced writes instead.

import { isContender } from "../../../../reports/analysis/choice/rivals.ts";
import type { ChoiceRow } from "../../../../reports/model/choice.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { countWrites } from "../../../measure/result.ts";
import type { EngineRecord } from "../engine-record.ts";

/** Whether the user accepts that a power loss can destroy the store (`--allow-scratch`). */
export type ScratchRisk = "accepted" | "declined";

/** Whether a store that is kept would have synced the writes of these trials. */
export function isScratchOnly({ supports }: EngineRecord, trials: readonly Row[]): boolean {
  const hasUnsyncedWrites = trials.some((row) => {
    return (row.stats.durability ?? row.durability) === "os" && countWrites(row) > 0;
  });
  return supports?.osOnceFlushed !== undefined && hasUnsyncedWrites;
}

/** Sets `scratchOnly` in the rows of these engines. */
export function markScratchOnly(
  rows: readonly ChoiceRow[],
  engines: readonly string[],
  risk: ScratchRisk | undefined,
): ChoiceRow[] {
  const hasAlternative = rows.some((row) => !engines.includes(row.engine) && isContender(row));
  const ifDeclined = hasAlternative ? "passed-over" : "fallback";
  const scratchOnly = risk === "accepted" ? risk : ifDeclined;
  return rows.map((row) => (engines.includes(row.engine) ? { ...row, scratchOnly } : row));
}
