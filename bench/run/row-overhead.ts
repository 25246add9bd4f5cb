// Charges a row for the calls that it made to a driver, at the measured cost of each.

import type { LoopCost } from "../../engines/drivers/loop-cost.ts";
import { type LoopKind, SCAN_RECORDS } from "../../engines/drivers/overhead.ts";
import type { DriverOverhead } from "../../reports/model/driver-overhead.ts";
import type { Row } from "../../reports/model/result.ts";
import { DB_BENCH_BATCH_SIZE } from "../../workloads/db-bench/benchmarks.ts";
import { countRowOperations, countWrites } from "../measure/result.ts";

export type LoopCosts = Partial<Record<LoopKind, LoopCost>>;

/** A row does not record the size of its keys. This is db_bench's, and about that of YCSB. */
const KEY_BYTES = 16;

export function isGathered(row: Row): boolean {
  return row.concurrency > (row.cores ?? 1) && row.durability !== "sync" && countWrites(row) > 0;
}

/** The benchmarks of db_bench in which an operation is one record of a scan, or of a batch. */
const [FULL_SCAN, BATCHES] = [/^read(?:seq|reverse)\b/, /^fillbatch\b/];

/** @param scale how many times larger the row's values are than the measured ones */
export function computeRowOverhead(costs: LoopCosts, row: Row, scale = 1): DriverOverhead {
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
  const { gets, commits, scans, scanned } = countDriverCalls(row);
  // A seek calls the driver at least once, as a get does.
  const scannedNs = Math.min(recordNs, Math.max(0, scanNs - getNs) / SCAN_RECORDS);
  const seekNs = scanNs - SCAN_RECORDS * scannedNs;
  const totalNs = getNs * gets + putNs * commits + seekNs * scans + scannedNs * scanned;
  const operations = row.operations || 1;
  const addedNs = FULL_SCAN.test(row.benchmark) ? recordNs : totalNs / operations;
  // The overhead is measured on another store, so it can exceed the time of this one's operations.
  const threadNs = (row.elapsedNs * (row.cores ?? 1)) / operations;
  const operationNs = Math.min(addedNs, threadNs, row.latencyNs?.mean ?? threadNs);
  return { operationNs, getNs, putNs, scanNs, recordNs };
}

function countDriverCalls(row: Row) {
  const { storeCalls: calls, concurrency, cores = 1, operations } = row;
  const count = (...names: string[]) => countRowOperations(row, names);
  // A read-modify-write is also listed as a read and an update.
  const gets = calls?.keysRead ?? count("READ");
  const writes = calls
    ? calls.put + calls.delete + calls.batch
    : count("UPDATE", "INSERT", "DELETE");
  const scans = calls?.scan ?? count("SCAN");
  // Reads do not wait, so in a closed loop each client of a thread goes on until it has a write.
  const clients = isGathered(row) && row.loop.kind === "closed" ? concurrency / cores : 1;
  const commits = writes / clients / (BATCHES.test(row.benchmark) ? DB_BENCH_BATCH_SIZE : 1);
  // Only the engine counts what scans return: in bytes, on one thread, and together with gets and
  // the warm-up.
  const share = operations / (operations + (row.warmup?.operations ?? 0));
  const read = (share * cores * Number(row.stats.userBytesRead)) / (KEY_BYTES + row.valueBytes);
  const estimate = read > 0 ? Math.max(scans, read - gets) : SCAN_RECORDS * scans;
  return { gets, commits, scans, scanned: calls?.keysScanned ?? (scans && estimate) };
}
