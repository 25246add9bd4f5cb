// Checks grow-only sets, as recorded by Jepsen's set tests: `add` inserts an element, and `read`
// returns all elements.
//
//  1. In any legal order, the result of each read contains the result of the previous read. Sorting
//     the reads by size therefore assigns each read a level (its rank in that order).
//  2. An element was added just before the first read that contains it. If no read contains it, it
//     was added after all reads, or possibly never if the outcome of its add is unknown.
//  3. Operations of the same level may be in any order. So a history is linearizable if and only if
//     no operation ends before an operation of a lower level begins.

import { HistoryError } from "./history.ts";
import {
  describeOperation,
  describeValue,
  type RecordedOperation,
  type Scalar,
} from "./operation.ts";

/** A few operations that cannot be linearized together, with the reason. */
export interface SetContradiction {
  readonly why: string;
  readonly operations: readonly RecordedOperation[];
}

interface LevelledOperation {
  readonly operation: RecordedOperation;
  readonly level: number;
}

/**
 * Returns a contradiction, or undefined if the history is linearizable. Throws HISTORY_VALUE for an
 * element that is missing or added twice.
 *
 * @param operations the operations on one set, in invocation order
 */
export function findSetContradiction(
  operations: readonly RecordedOperation[],
): SetContradiction | undefined {
  const adds = collectAdds(operations);
  const reads = operations
    .filter(({ f, outcome }) => f === "read" && outcome === "ok")
    .map((operation) => ({ operation, elements: getReadElements(operation) }))
    .sort((a, b) => a.elements.size - b.elements.size);
  const levelled: LevelledOperation[] = [];
  const levels = new Map<Scalar, number>();
  let previous: (typeof reads)[number] | undefined;
  let level = 0;
  for (const read of reads) {
    const { operation, elements } = read;
    const lost = previous && [...previous.elements].find((element) => !elements.has(element));
    if (previous !== undefined && lost !== undefined) {
      const reason =
        `the first read contains ${describeValue(lost)}, but the ` +
        "second, which is at least as large, does not";
      return { why: reason, operations: [previous.operation, operation] };
    }
    if (previous === undefined || elements.size > previous.elements.size) level += 2;
    for (const element of elements) {
      if (levels.has(element)) continue;
      levels.set(element, level - 1);
      if (adds.has(element)) continue;
      return { why: `${describeValue(element)} was read but never added`, operations: [operation] };
    }
    levelled.push({ operation, level });
    previous = read;
  }
  for (const [element, operation] of adds) {
    const addLevel = levels.get(element);
    if (addLevel !== undefined) levelled.push({ operation, level: addLevel });
    else if (operation.outcome === "ok") levelled.push({ operation, level: level + 1 });
  }
  return findInversion(levelled);
}

/** Returns the adds that may have happened, keyed by element. */
function collectAdds(operations: readonly RecordedOperation[]): Map<Scalar, RecordedOperation> {
  const adds = new Map<Scalar, RecordedOperation>();
  for (const operation of operations) {
    const { f, value, outcome, line } = operation;
    if (f !== "add" || outcome === "fail") continue;
    if (value === undefined || Array.isArray(value)) {
      const message =
        "an add requires exactly one element; correct it, or use " +
        "--independent if it is [key element]";
      throw new HistoryError("HISTORY_VALUE", line, message);
    }
    const other = adds.get(value as Scalar);
    if (other !== undefined) {
      const problem = `${describeValue(value)} was already added on line ${other.line}`;
      throw new HistoryError("HISTORY_VALUE", line, `${problem}; add each element only once`);
    }
    adds.set(value as Scalar, operation);
  }
  return adds;
}

function getReadElements({ result, endLine, line }: RecordedOperation): ReadonlySet<Scalar> {
  if (Array.isArray(result)) return new Set(result as readonly Scalar[]);
  // Some clients return null for an empty set.
  if (result === null) return new Set();
  const message = "a read of a set must return a list of elements; correct the value";
  throw new HistoryError("HISTORY_VALUE", endLine ?? line, message);
}

/** Finds an operation that ended before another began, although its level orders it afterwards. */
function findInversion(levelled: readonly LevelledOperation[]): SetContradiction | undefined {
  const byCall = levelled.toSorted((a, b) => a.operation.call - b.operation.call);
  const byEnd = levelled.toSorted((a, b) => a.operation.end - b.operation.end);
  let highest: LevelledOperation | undefined;
  let ended = 0;
  for (const later of byCall) {
    for (; byEnd[ended]!.operation.end < later.operation.call; ended++) {
      if (highest === undefined || byEnd[ended]!.level > highest.level) highest = byEnd[ended];
    }
    if (highest === undefined || highest.level <= later.level) continue;
    const reason =
      "the first operation ended before the second began, but the " +
      "values read require the opposite order";
    return { why: reason, operations: [highest.operation, later.operation] };
  }
  return undefined;
}

/** Formats a contradiction as the message of a violation. */
export function describeContradiction({ why: reason, operations }: SetContradiction): string {
  return [
    `no valid order includes all of these operations: ${reason}`,
    ...operations.map((operation) => `  ${describeOperation(operation)}`),
  ].join("\n");
}
