// Spreads the verdicts that concern a whole engine. A finished row never changes, so a journal or a
// shard may have rows from before a failure was found.

import type { Row } from "../model/result.ts";
import type { EngineCheck, RowCheck } from "../model/row/checks.ts";

const SEVERITIES: readonly RowCheck["verdict"][] = ["passed", "not checked", "failed"];

export function selectWorse<Check extends RowCheck>(first: Check, second: Check): Check {
  return SEVERITIES.indexOf(second.verdict) > SEVERITIES.indexOf(first.verdict) ? second : first;
}

/** Gives each row the worst verdict that any of the `known` rows has for its engine. */
export function spreadEngineChecks(rows: readonly Row[], known = rows): Row[] {
  const worst = new Map<string | undefined, EngineCheck>();
  for (const check of known.flatMap(({ engineCheck }) => engineCheck ?? []))
    worst.set(check.id, selectWorse(worst.get(check.id) ?? check, check));
  return rows.map((row) => {
    const check = worst.get(row.engineCheck?.id);
    return check && check.verdict !== row.engineCheck!.verdict ? addEngineCheck(row, check) : row;
  });
}

export function addEngineCheck(row: Row, engineCheck: EngineCheck): Row {
  if (hasOwnErrors(row)) return { ...row, engineCheck };
  const { id: _, ...check } = engineCheck;
  const durability = selectWorse(row.checks?.durability ?? check, check);
  return { ...row, checks: { ...row.checks, durability }, engineCheck };
}

/** An engine whose operations fail also fails the checks, but not for lack of durability. */
export function hasOwnErrors({ errors, faults }: Row): boolean {
  return errors > 0 && faults === undefined;
}
