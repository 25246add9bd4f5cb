// The steps of a workload file, which a row lists in `perOperation` under their own names.

import type { Row } from "../model/result.ts";

/** Returns how many calls of the row's steps wrote to the store; 0 for other workloads. */
export function countStepWrites({ storeCalls }: Pick<Row, "storeCalls">): number {
  return storeCalls === undefined ? 0 : storeCalls.put + storeCalls.delete + storeCalls.batch;
}
