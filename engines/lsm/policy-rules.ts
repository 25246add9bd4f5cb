// Checks a plan of a compaction policy against the rules P1 and P2 of policy.ts.

import { compareKeys } from "../storage/keys.ts";
import type { CompactionChoice, PolicyTable } from "./policy.ts";

type KeyedTable = Pick<PolicyTable, "id" | "smallest" | "largest">;

/**
 * Describes how a plan violates P1 or P2, such as "P1: the plan lists table 7 twice". Returns
 * undefined for a valid plan.
 *
 * @param levels a private copy of the levels that were passed to the policy
 */
export function findBrokenRule(
  levels: readonly (readonly KeyedTable[])[],
  choice: CompactionChoice,
): string | undefined {
  const { tables, toLevel } = choice;
  if (!Array.isArray(tables) || tables.length === 0) {
    const isPromise = typeof (choice as { then?: unknown }).then === "function";
    return (
      `P1: ${isPromise ? "the plan is a promise" : "the plan lists no tables"}, expected ` +
      "{tables, toLevel}"
    );
  }
  const ids = new Set<number>();
  for (const id of tables) {
    if (ids.has(id)) return `P1: the plan lists table ${id} twice`;
    ids.add(id);
  }
  const level = levels.findIndex((all) => all.some(({ id }) => id === tables[0]));
  const chosen = (levels[level] ?? []).filter(({ id }) => ids.has(id));
  if (chosen.length < ids.size) {
    const other = tables.find((id) => !chosen.some((table) => table.id === id));
    const where = level < 0 ? "the tree" : `level ${level}, which holds table ${tables[0]}`;
    return `P1: table ${other} is not in ${where}`;
  }
  if (!Number.isInteger(toLevel) || toLevel < level || toLevel >= levels.length) {
    return `P1: the plan writes tables of level ${level} to level ${toLevel}`;
  }
  return level === 0 ? findAgeViolation(levels[0]!, chosen, toLevel > 0) : undefined;
}

function findAgeViolation(
  runs: readonly KeyedTable[],
  chosen: readonly KeyedTable[],
  movesDown: boolean,
): string | undefined {
  const end = runs.indexOf(chosen.at(-1)!) + 1;
  const between = runs.slice(runs.indexOf(chosen[0]!), end).find((run) => !chosen.includes(run));
  if (between !== undefined)
    return `P2: the plan skips table ${between.id}, whose age is between those of selected tables`;
  if (!movesDown) return undefined;
  const older = runs.slice(end).find((run) => chosen.some((table) => overlaps(run, table)));
  return (
    older && `P2: the plan omits table ${older.id}, which is older and overlaps a selected table`
  );
}

function overlaps(left: KeyedTable, right: KeyedTable): boolean {
  return (
    compareKeys(left.smallest, right.largest) <= 0 && compareKeys(right.smallest, left.largest) <= 0
  );
}
