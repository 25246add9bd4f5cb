// Marks the rows of a store that found a different number of keys than the other stores in the same
// benchmark. Such a store did different work, for example reading exactly the keys that it wrote,
// so its speed is not comparable.
//
//  1. The rows of a benchmark are compared by the number of keys that their reads found or their
//     scans visited. Rows with concurrent writes, an early end or errors are not compared.
//  2. A row is marked unless it agrees with more than half of the rows. If there are only two
//     stores and they differ, both are marked, because either could be wrong.

import type { Row } from "../../reports/model/result.ts";
import { formatCount } from "../../reports/text/format.ts";
import { findDbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import { OPERATION_NAMES, OperationKind } from "../../workloads/workload.ts";

const RELATIVE_DIFFERENCE_MAX = 0.01;
/**
 * Each store draws its own random keys. The relative difference that chance alone causes between
 * two counts is below this factor divided by sqrt(n).
 */
const NOISE_FACTOR = 3;

const READS: readonly string[] = [
  OPERATION_NAMES[OperationKind.read],
  OPERATION_NAMES[OperationKind.scan],
];

/** @param rows the rows of the db_bench suite. */
export function markFoundKeys(rows: readonly Row[]): Row[] {
  const found = new Map(rows.map((row) => [row, countFoundKeys(row)]));
  return rows.map((row) => {
    const foundCount = found.get(row);
    if (foundCount === undefined) return row;
    const peers = rows.filter((each) => {
      return each.benchmark === row.benchmark && found.get(each) !== undefined;
    });
    const margin = Math.max(
      RELATIVE_DIFFERENCE_MAX,
      NOISE_FACTOR / Math.sqrt(Math.min(row.records, row.operations)),
    );
    const differing = peers
      .map((each) => found.get(each)!)
      .filter((keys) => Math.abs(keys - foundCount) > margin * Math.max(keys, foundCount))
      .sort((a, b) => a - b);
    if (2 * differing.length < peers.length) return row;
    const typical = formatCount(differing[differing.length >> 1]!);
    return {
      ...row,
      incomparable:
        `it found ${formatCount(foundCount)} keys, whereas ` + `other stores found ${typical}`,
    };
  });
}

function countFoundKeys(row: Row): number | undefined {
  // The name has a suffix such as `#2` if the benchmark appears more than once.
  const { kind, order, hasConcurrentWriter } = findDbBenchmark(row.benchmark.replace(/#\d+$/, ""));
  const isReading = kind === OperationKind.read || kind === OperationKind.scan;
  if (!isReading || order === "mixgraph" || hasConcurrentWriter) return undefined;
  // The `null` engine reports every read as found.
  if (row.engine === "null" || row.partial || row.errors > 0) return undefined;
  // A time limit ended the run early.
  if (row.cutShortOf !== undefined) return undefined;
  return row.perOperation
    .filter(({ operation }) => READS.includes(operation))
    .reduce((sum, { returns }) => sum + (returns.OK ?? 0), 0);
}
