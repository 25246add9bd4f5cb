// Converts between the keys that a row counts and the calls that had them.

import type { Row } from "../../model/result.ts";

type CountedRow = Pick<Row, "operations" | "perOperation" | "keysPerCall">;

const WRITES = ["UPDATE", "INSERT", "DELETE"];

/** @param operation a name such as READ */
export function getKeysPerCall({ keysPerCall }: CountedRow, operation: string): number {
  if (keysPerCall === undefined) return 1;
  if (operation === "READ") return keysPerCall.read;
  return WRITES.includes(operation) ? keysPerCall.write : 1;
}

export function countRowCalls(row: CountedRow): number {
  if (row.keysPerCall === undefined) return row.operations;
  return row.perOperation.reduce((calls, { operation, count }) => {
    return calls - count + Math.ceil(count / getKeysPerCall(row, operation));
  }, row.operations);
}

/**
 * Returns the keys per second that an open loop has offered. It sends calls at a fixed rate, and by
 * chance they have more or fewer keys than expected.
 */
export function getOfferedOpsPerSec(row: CountedRow, ratePerSec: number): number {
  if (row.keysPerCall === undefined || row.operations === 0) return ratePerSec;
  return (ratePerSec * row.operations) / countRowCalls(row) / row.keysPerCall.expected;
}
