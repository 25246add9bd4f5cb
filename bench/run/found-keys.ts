// Marks rows whose store found another number of keys than the others in the same benchmark. It
// has done other work then, such as reading exactly the keys that it wrote, so that its speed says
// nothing beside theirs.
//
//  1. The rows of a benchmark are compared by the keys that their reads found, or that their scan
//     passed. Rows that wrote meanwhile, ended early or had errors are not.
//  2. A row is marked if it does not agree with more than half of them: where two stores differ,
//     nobody knows which is right, and both are.

import type { Row } from "../../reports/model/result.ts";
import { formatCount } from "../../reports/text/format.ts";
import { findDbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import { OPERATION_NAMES, OperationKind } from "../../workloads/workload.ts";

const DIFFERENCE_MAX = 0.01;
/** Each draws its own keys. By chance two differ by less than this over the root of n. */
const CHANCE = 3;

const READS: readonly string[] = [
  OPERATION_NAMES[OperationKind.read],
  OPERATION_NAMES[OperationKind.scan],
];

/** @param rows of the suite db_bench. */
export function markFoundKeys(rows: readonly Row[]): Row[] {
  const found = new Map(rows.map((row) => [row, foundKeys(row)]));
  return rows.map((row) => {
    const own = found.get(row);
    if (own === undefined) return row;
    const beside = rows.filter((each) => {
      return each.benchmark === row.benchmark && found.get(each) !== undefined;
    });
    const margin = Math.max(
      DIFFERENCE_MAX,
      CHANCE / Math.sqrt(Math.min(row.records, row.operations)),
    );
    const others = beside
      .map((each) => found.get(each)!)
      .filter((keys) => Math.abs(keys - own) > margin * Math.max(keys, own))
      .sort((a, b) => a - b);
    if (2 * others.length < beside.length) return row;
    const usual = formatCount(others[others.length >> 1]!);
    return { ...row, incomparable: `it found ${formatCount(own)} keys, and others ${usual}` };
  });
}

function foundKeys(row: Row): number | undefined {
  // The benchmark may have a number, as the second of two.
  const { kind, order, writerBeside } = findDbBenchmark(row.benchmark.replace(/#\d+$/, ""));
  const isReading = kind === OperationKind.read || kind === OperationKind.scan;
  if (!isReading || order === "mixgraph" || writerBeside) return undefined;
  // Engine null answers every read as found.
  if (row.engine === "null" || row.partial || row.errors > 0) return undefined;
  if (row.cutShortOf !== undefined) return undefined;
  return row.perOperation
    .filter(({ operation }) => READS.includes(operation))
    .reduce((sum, { returns }) => sum + (returns.OK ?? 0), 0);
}
