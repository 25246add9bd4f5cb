// Charges the row of a workload file for its calls to a driver, at the measured cost of each.

import type { LoopCost } from "../../../engines/drivers/loop-cost.ts";
import { type LoopKind, SCAN_RECORDS } from "../../../engines/drivers/overhead.ts";
import type { Row, StoreCalls } from "../../../reports/model/result.ts";
import type { DriverOverhead } from "../../../reports/model/row/driver-overhead.ts";

export type LoopCosts = Partial<Record<LoopKind, LoopCost>>;

type StepRow = Row & { readonly storeCalls: StoreCalls };

/** @param scale how many times larger the row's values are than the measured ones */
export function computeRowOverhead(costs: LoopCosts, row: StepRow, scale = 1): DriverOverhead {
  const [getNs, putNs, scanNs, recordNs] = (["get", "put", "scan", "record"] as const).map(
    (kind) => {
      // Threads that a put waits for inflate its processor time. That of reads is steadier than
      // their elapsed time. A time below zero was disturbed.
      const { addedNs = 0, addedElapsedNs = 0 } = costs[kind] ?? {};
      const times = [addedNs, addedElapsedNs].filter((ns) => ns > 0);
      if (times.length === 0) return 0;
      return Math.round(scale * (kind === "put" ? Math.min(...times) : times[0]!));
    },
  ) as [number, number, number, number];
  const { keysRead, keysScanned, scan, ...calls } = row.storeCalls;
  const writes = calls.put + calls.delete + calls.batch;
  // A seek calls the driver at least once, as a get does.
  const scannedNs = Math.min(recordNs, Math.max(0, scanNs - getNs) / SCAN_RECORDS);
  const seekNs = scanNs - SCAN_RECORDS * scannedNs;
  const totalNs = getNs * keysRead + putNs * writes + seekNs * scan + scannedNs * keysScanned;
  const operations = row.operations || 1;
  // The overhead is measured on another store, so it can exceed the time of this one's operations.
  const threadNs = row.elapsedNs / operations;
  const operationNs = Math.min(totalNs / operations, threadNs, row.latencyNs?.mean ?? threadNs);
  return { operationNs, getNs, putNs, scanNs, recordNs };
}
