// Refuses more clients than a load generator can hold. It would spend minutes in garbage collection
// before it ran out of heap.

import v8 from "node:v8";
import { formatBytes } from "../../reports/format.ts";
import { PRESETS } from "../../workloads/ycsb/presets.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import { UsageError } from "../system/usage.ts";
import { isAttached, isCalculated } from "../targets.ts";

/** The least heap that one client was measured to need. YCSB's has more random streams. */
const CLIENT_BYTES = 1600;
const YCSB_CLIENT_BYTES = 5000;

/** Throws UsageError. */
export function checkClientsFit(runs: readonly PlannedRun[]): void {
  const heapBytes = v8.getHeapStatistics().heap_size_limit;
  for (const { target, rival, clients, cores = 1, workload } of runs) {
    // Agents may share the clients of a running cluster, and a rival has clients of its own.
    if (isAttached(target) || isCalculated(target) || rival !== undefined) continue;
    const isYcsb =
      workload.core !== undefined || PRESETS.some(({ name }) => name === workload.name);
    const clientsMax = cores * Math.floor(heapBytes / (isYcsb ? YCSB_CLIENT_BYTES : CLIENT_BYTES));
    // A client without an operation is never created.
    if (Math.min(clients, workload.operations || clients) <= clientsMax) continue;
    throw new UsageError(
      `${clients} clients do not fit into Node's heap limit of ${formatBytes(heapBytes)}, which ` +
        `holds at most ${clientsMax}; use fewer clients, or more load generators with --cores`,
    );
  }
}
