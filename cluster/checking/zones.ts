// Checks a register whose written values are all distinct, in O(n log n) time. Each read then
// identifies the write that it saw (Gibbons and Korach, SIAM Journal on Computing 26(4), 1997).
//
// A write and the reads that returned its value form a cluster. In a legal order, no operation of
// another cluster comes between them. So if one operation of a cluster ends before another begins,
// the register held this value for the entire interval between the two: the cluster has a "fixed"
// (forward) zone. Otherwise all its operations overlap in some interval, the cluster can be
// linearized at any point in that interval, and it has a "loose" (backward) zone.
//
// A history is linearizable if and only if
//  1. no read ends before the write of its value begins,
//  2. no two fixed zones overlap, and
//  3. no loose zone lies within a fixed zone.

import { findPartitionPoint } from "../../engines/partition-point.ts";
import type { RecordedOperation, RecordedValue, Scalar } from "./operation.ts";

interface Cluster {
  /** The position at which the cluster's write begins; -1 for the initial value. */
  readonly call: number;
  /** The operation that ends first, and the operation that begins last. */
  first: RecordedOperation | undefined;
  last: RecordedOperation | undefined;
  firstEnd: number;
  lastCall: number;
  /** Whether any read returned the value. */
  isSeen: boolean;
  /** Whether the write may never have happened. */
  readonly isOptional: boolean;
}

/**
 * Returns operations that cannot be linearized together, or an empty list if the key's history is
 * linearizable. Returns undefined if this method does not apply: a value was written twice, or
 * there are operations other than reads and writes.
 */
export function findRegisterContradiction(
  operations: readonly RecordedOperation[],
  initial: Scalar,
): readonly RecordedOperation[] | undefined {
  const clusters = createClusters(operations, initial);
  if (clusters === undefined) return undefined;
  for (const read of operations) {
    if (read.f !== "read" || read.outcome !== "ok") continue;
    const cluster = clusters.get(read.result);
    if (cluster === undefined || read.end < cluster.call) return [read];
    cluster.isSeen = true;
    addRead(cluster, read);
  }
  const happened = [...clusters.values()].filter(
    (candidate) => candidate.isSeen || !candidate.isOptional,
  );
  const fixed = happened
    .filter(({ firstEnd, lastCall }) => firstEnd < lastCall)
    .sort((a, b) => a.firstEnd - b.firstEnd);
  for (const [i, zone] of fixed.entries()) {
    const next = fixed[i + 1];
    if (next !== undefined && next.firstEnd < zone.lastCall)
      return listBoundaryOperations(zone, next);
  }
  for (const zone of happened) {
    if (zone.firstEnd < zone.lastCall) continue;
    const enclosing = findLastZoneBefore(fixed, zone.lastCall);
    if (enclosing !== undefined && zone.firstEnd < enclosing.lastCall)
      return listBoundaryOperations(enclosing, zone);
  }
  return [];
}

/** Creates one cluster per written value, containing only its write so far. */
function createClusters(
  operations: readonly RecordedOperation[],
  initial: Scalar,
): Map<RecordedValue, Cluster> | undefined {
  const initialBounds = { first: undefined, last: undefined, firstEnd: -1, lastCall: -1 };
  const clusters = new Map<RecordedValue, Cluster>([
    [initial, { call: -1, ...initialBounds, isSeen: false, isOptional: false }],
  ]);
  for (const operation of operations) {
    const { f, value, call, end, outcome } = operation;
    if (f !== "read" && f !== "write") return undefined;
    if (f === "read" || outcome === "fail") continue;
    if (clusters.has(value)) return undefined;
    const bounds = { first: operation, last: operation, firstEnd: end, lastCall: call };
    clusters.set(value, { call, ...bounds, isSeen: false, isOptional: outcome === "unknown" });
  }
  return clusters;
}

function addRead(cluster: Cluster, read: RecordedOperation): void {
  if (read.end < cluster.firstEnd) {
    cluster.first = read;
    cluster.firstEnd = read.end;
  }
  if (read.call > cluster.lastCall) {
    cluster.last = read;
    cluster.lastCall = read.call;
  }
}

/** Finds the last zone that begins before this position, by binary search. */
function findLastZoneBefore(zones: readonly Cluster[], position: number): Cluster | undefined {
  const index = findPartitionPoint(zones, (zone) => zone.firstEnd < position);
  return zones[index - 1];
}

function listBoundaryOperations(...clusters: readonly Cluster[]): RecordedOperation[] {
  const ends = clusters.flatMap(({ first, last }) => [first, last]);
  const operations = ends.filter((operation) => operation !== undefined);
  return [...new Set(operations)].sort((a, b) => a.call - b.call);
}
