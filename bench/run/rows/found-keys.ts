// Marks the rows of a store that found a different number of keys than the other stores in the same
// benchmark. Such a store did different work, for example reading exactly the keys that it wrote,
// so its speed is not comparable.
//
//  1. The rows of a benchmark are compared by the number of keys that their reads found or their
//     scans visited. Rows with concurrent writes, an early end or errors are not compared. If
//     a run ended by time, the counts are scaled to the same number of operations. Two counts
//     agree if chance explains their difference.
//  2. A row is marked unless it agrees with more than half of the rows. If there are only two
//     stores and they differ, both are marked, because either could be wrong.

import { findWrongWork } from "../../../reports/analysis/validity.ts";
import { formatCount } from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import { findDbBenchmark } from "../../../workloads/db-bench/benchmarks.ts";
import { OPERATION_NAMES, OperationKind } from "../../../workloads/workload.ts";

const RELATIVE_DIFFERENCE_MAX = 0.01;
/**
 * Each store draws its own random keys. The relative difference that chance alone causes between
 * two counts is below this factor divided by sqrt(n).
 */
const NOISE_FACTOR = 3;
/** Two sound stores differ by more than so many standard deviations about once in 15,000 pairs. */
const DEVIATIONS_MAX = 4;

const TIMED_WRITES_ADVICE = "; timed writes add keys that fillrandom left out, so use fillseq";

const READS: readonly string[] = [
  OPERATION_NAMES[OperationKind.read],
  OPERATION_NAMES[OperationKind.scan],
];

/** @param rows the rows of the db_bench suite. */
export function markFoundKeys(rows: readonly Row[]): Row[] {
  const found = new Map(rows.map((row) => [row, countFoundKeys(row)]));
  const isSparse = rows.some(({ benchmark }) => benchmark === "fillrandom");
  const advice = isSparse && rows.some(mayAddKeys) ? TIMED_WRITES_ADVICE : "";
  return rows.map((row) => {
    const foundCount = found.get(row);
    if (foundCount === undefined) return row;
    const peers = rows.filter((each) => {
      return each.benchmark === row.benchmark && found.get(each) !== undefined;
    });
    const differing = peers
      .map((peer) => {
        const scale = row.endedByTime || peer.endedByTime ? row.operations / peer.operations : 1;
        const keys = Math.round(found.get(peer)! * scale);
        const samples = Math.min(row.records, row.operations, peer.operations);
        const margin = Math.max(RELATIVE_DIFFERENCE_MAX, NOISE_FACTOR / Math.sqrt(samples));
        const share = (foundCount + found.get(peer)!) / (row.operations + peer.operations);
        const byChance = computeChanceDifference(share, row.operations, peer.operations, scale);
        return { keys, tolerance: Math.max(margin * Math.max(keys, foundCount), byChance) };
      })
      .filter(({ keys, tolerance }) => Math.abs(keys - foundCount) > tolerance)
      .sort((a, b) => a.keys - b.keys);
    if (2 * differing.length < peers.length) return row;
    const typical = formatCount(differing[differing.length >> 1]!.keys);
    const scaled = peers.some(({ endedByTime }) => endedByTime) ? " in as many operations" : "";
    const others = `other stores found ${typical}${scaled}${advice}`;
    return { ...row, incomparable: `it found ${formatCount(foundCount)} keys, whereas ${others}` };
  });
}

/**
 * Returns the number of keys by which two counts may differ if each read finds its key with the
 * probability `share`. The fewer keys are found, the larger a part of the counts this is. The
 * second term, from Bernstein's inequality, covers counts too small for a normal distribution.
 *
 * @param scale the factor of the peer's count
 */
function computeChanceDifference(share: number, reads: number, peerReads: number, scale: number) {
  if (share >= 1) return 0;
  const variance = share * (1 - share) * (reads + scale ** 2 * peerReads);
  return DEVIATIONS_MAX * Math.sqrt(variance) + (DEVIATIONS_MAX ** 2 / 3) * Math.max(1, scale);
}

function mayAddKeys({ benchmark, endedByTime }: Row): boolean {
  return endedByTime === true && /^(?:overwrite|readwhilewriting|mixgraph)/.test(benchmark);
}

function countFoundKeys(row: Row): number | undefined {
  // The name has a suffix such as `#2` if the benchmark appears more than once.
  const { kind, order, hasConcurrentWriter } = findDbBenchmark(row.benchmark.replace(/#\d+$/, ""));
  const isReading = kind === OperationKind.read || kind === OperationKind.scan;
  if (!isReading || order === "mixgraph" || hasConcurrentWriter) return undefined;
  // The `null` engine reports every read as found.
  if (row.engine === "null" || row.partial || row.errors > 0) return undefined;
  // A store that is known to be wrong says nothing about the others.
  if (findWrongWork(row) !== undefined) return undefined;
  // A time limit ended a full scan early.
  if (row.cutShortOf !== undefined && !row.endedByTime) return undefined;
  return row.perOperation
    .filter(({ operation }) => READS.includes(operation))
    .reduce((sum, { returns }) => sum + (returns.OK ?? 0), 0);
}
