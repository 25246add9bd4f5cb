// A mix with more deletes than inserts runs out of records. From then on it updates and reads its
// last record, which any store does very fast.

import { formatCount } from "../../reports/format.ts";
import { PatternWorkload } from "../../workloads/patterns/pattern-workload.ts";
import type { Workload } from "../../workloads/workload.ts";

/**
 * Returns the cause and the fix if so many operations empty the store.
 *
 * @param operations includes the warm-up
 */
export function describeEmptiedStore(
  workload: Workload,
  records: number,
  operations: number,
): string | undefined {
  const netDeletes = workload instanceof PatternWorkload ? workload.netDeletesPerOperation : 0;
  if (netDeletes * operations <= records) return undefined;
  const problem =
    `${workload.name} deletes all ${formatCount(records)} records in its first ` +
    `${formatCount(Math.round(records / netDeletes))} operations, warm-up included`;
  return `${problem}; raise --records or insertproportion, or use fewer --operations`;
}
