// Helpers shared by the built-in compaction policies.

import type { CompactionChoice, PolicyTable } from "../policy.ts";

export function sumTableBytes(tables: readonly PolicyTable[]): number {
  return tables.reduce((sum, { bytes }) => sum + bytes, 0);
}

export function createCompactionChoice(
  tables: readonly PolicyTable[],
  toLevel: number,
): CompactionChoice {
  return { tables: tables.map(({ id }) => id), toLevel };
}
