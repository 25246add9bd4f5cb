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

interface Placed {
  readonly operation: RecordedOperation;
  readonly level: number;
}

/**
 * Returns a contradiction, or undefined if the history is linearizable. Throws HISTORY_VALUE for an
 * element that is missing or added twice.
 *
 * @param operations the operations on one set, in invocation order
 */
export function setContradiction(
  operations: readonly RecordedOperation[],
): SetContradiction | undefined {
  const adds = addsOf(operations);
  const answers = operations
    .filter(({ f, outcome }) => f === "read" && outcome === "ok")
    .map((operation) => ({ operation, elements: elementsOf(operation) }))
    .sort((a, b) => a.elements.size - b.elements.size);
  const placed: Placed[] = [];
  const levels = new Map<Scalar, number>();
  let before: (typeof answers)[number] | undefined;
  let level = 0;
  for (const answer of answers) {
    const { operation, elements } = answer;
    const lost = before && [...before.elements].find((element) => !elements.has(element));
    if (before !== undefined && lost !== undefined) {
      const why =
        `the first read contains ${describeValue(lost)}, but the ` +
        "second, which is at least as large, does not";
      return { why, operations: [before.operation, operation] };
    }
    if (before === undefined || elements.size > before.elements.size) level += 2;
    for (const element of elements) {
      if (levels.has(element)) continue;
      levels.set(element, level - 1);
      if (adds.has(element)) continue;
      return { why: `${describeValue(element)} was read but never added`, operations: [operation] };
    }
    placed.push({ operation, level });
    before = answer;
  }
  for (const [element, operation] of adds) {
    const own = levels.get(element);
    if (own !== undefined) placed.push({ operation, level: own });
    else if (operation.outcome === "ok") placed.push({ operation, level: level + 1 });
  }
  return inversionIn(placed);
}

/** Returns the adds that may have happened, keyed by element. */
function addsOf(operations: readonly RecordedOperation[]): Map<Scalar, RecordedOperation> {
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
      const what = `${describeValue(value)} was already added on line ${other.line}`;
      throw new HistoryError("HISTORY_VALUE", line, `${what}; add each element only once`);
    }
    adds.set(value as Scalar, operation);
  }
  return adds;
}

function elementsOf({ result, endLine, line }: RecordedOperation): ReadonlySet<Scalar> {
  if (Array.isArray(result)) return new Set(result as readonly Scalar[]);
  // Some clients return null for an empty set.
  if (result === null) return new Set();
  const message = "a read of a set must return a list of elements; correct the value";
  throw new HistoryError("HISTORY_VALUE", endLine ?? line, message);
}

/** Finds an operation that ended before another began, although its level orders it afterwards. */
function inversionIn(placed: readonly Placed[]): SetContradiction | undefined {
  const byCall = placed.toSorted((a, b) => a.operation.call - b.operation.call);
  const byEnd = placed.toSorted((a, b) => a.operation.end - b.operation.end);
  let highest: Placed | undefined;
  let ended = 0;
  for (const later of byCall) {
    for (; byEnd[ended]!.operation.end < later.operation.call; ended++) {
      if (highest === undefined || byEnd[ended]!.level > highest.level) highest = byEnd[ended];
    }
    if (highest === undefined || highest.level <= later.level) continue;
    const why =
      "the first operation ended before the second began, but the " +
      "values read require the opposite order";
    return { why, operations: [highest.operation, later.operation] };
  }
  return undefined;
}

/** Formats a contradiction as the message of a violation. */
export function describeContradiction({ why, operations }: SetContradiction): string {
  return [
    `no valid order includes all of these operations: ${why}`,
    ...operations.map((each) => `  ${describeOperation(each)}`),
  ].join("\n");
}
