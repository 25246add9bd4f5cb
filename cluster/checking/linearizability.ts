// Checks whether a history is linearizable (Herlihy and Wing, TOPLAS 1990): whether the operations
// of each key have an order that agrees with real time and is legal in the model. Keys are checked
// separately, because a history is linearizable if and only if each of its objects is (their
// theorem 1).
//
// The steps: parse-history.ts reads the history, operation.ts pairs its events, models.ts defines
// the effect of each operation, and search.ts searches for an order.
//
// Most registers need no search, because their unique values determine the order (zones.ts). All
// other keys, and keys whose violation needs an explanation, are first searched with a small budget
// of configurations; the budget then grows for undecided keys, up to the limit. A violation that is
// easy to find therefore ends the check, however hard the other keys are. If the limit is reached
// for a key, the verdict is "unknown".

import type { HistoryEvent, Verdict, Violation } from "./history.ts";
import {
  createSequentialObject,
  type ModelName,
  requireSupportedOperation,
  resolveInitialValue,
  type SequentialObject,
} from "./models.ts";
import {
  describeOperation,
  describeValue,
  type RecordedHistory,
  type RecordedOperation,
  type Scalar,
  toRecordedEvent,
  toRecordedOperations,
} from "./operation.ts";
import { type DeadEnd, LinearizationSearch } from "./search.ts";
import { describeContradiction, findSetContradiction } from "./sets.ts";
import { findRegisterContradiction } from "./zones.ts";

/** The default limit on configurations per key; reaching it takes seconds, and under 2 GiB. */
export const STATES_MAX = 10_000_000;
const FIRST_BUDGET = 2000;
const BUDGET_GROWTH = 8;
/** The maximum number of operations listed as concurrent with a violation. */
const CONCURRENT_LISTED_MAX = 12;

export interface LinearizabilityOptions {
  readonly model: ModelName;
  /** The maximum number of configurations per key, above 0. Default: STATES_MAX. */
  readonly statesMax?: number;
  /** The initial value of every key. Default: absent, or "" for `kv-append`. */
  readonly initial?: Scalar | undefined;
}

export interface LinearizabilityResult extends Verdict {
  readonly linearizable: boolean | "unknown";
  /** The number of configurations in the last search of each key, summed over all keys. */
  readonly states: number;
}

/** Checks a history in memory. Events in messages are numbered from 1. */
export function checkLinearizability(
  events: readonly HistoryEvent[],
  options: LinearizabilityOptions,
): LinearizabilityResult {
  const recorded = events.map((event, position) => toRecordedEvent(event, position + 1));
  const history = {
    events: recorded,
    // A failed cas never ran, so it proves no mismatch.
    failedCasRan: false,
    reusesProcesses: false,
    completionsRepeatValue: true,
  };
  return checkRecordedHistory(history, options);
}

/**
 * Checks a parsed history. Throws HistoryError if the history is malformed or incompatible with the
 * model, and RangeError for an initial value that the model does not allow.
 */
export function checkRecordedHistory(
  history: RecordedHistory,
  options: LinearizabilityOptions,
): LinearizabilityResult {
  const operations = toRecordedOperations(history);
  const byKey = Map.groupBy(operations, ({ key }) => key);
  if (options.model === "set") return checkSets(operations, byKey, options);
  const isRegister = options.model === "register" || options.model === "cas-register";
  const initial = resolveInitialValue(options.model, options.initial);
  const keys = [...byKey].map(([key, keyOperations]) => {
    const machine = createSequentialObject(options.model, keyOperations, options.initial);
    const contradiction = isRegister
      ? findRegisterContradiction(keyOperations, initial)
      : undefined;
    return { key, operations: keyOperations, machine, contradiction, states: 0 };
  });
  const statesMax = options.statesMax ?? STATES_MAX;
  const result = { checker: "linearizability", operations: operations.length };
  // An empty contradiction means that the key is linearizable; undefined means that it is unknown.
  let undecided = keys.filter(({ contradiction }) => contradiction?.length !== 0);
  for (let budget = Math.min(FIRST_BUDGET, statesMax); undecided.length > 0;) {
    const remaining: typeof keys = [];
    for (const entry of undecided) {
      const search = new LinearizationSearch(entry.machine);
      const verdict = search.run(budget);
      entry.states = search.states;
      if (verdict === undefined && entry.contradiction === undefined) remaining.push(entry);
      if (verdict !== false && entry.contradiction === undefined) continue;
      const violation =
        verdict === false
          ? explainDeadEnd(entry.key, entry.operations, search.deadEnd!, entry.machine)
          : explainContradiction(entry.key, entry.contradiction!);
      const states = sumStates(keys);
      return { ...result, linearizable: false, states, violations: [violation], undecided: [] };
    }
    undecided = remaining;
    if (budget >= statesMax) break;
    budget = Math.min(budget * BUDGET_GROWTH, statesMax);
  }
  return {
    ...result,
    linearizable: undecided.length === 0 ? true : "unknown",
    states: sumStates(keys),
    violations: [],
    undecided: undecided.map(({ key }) => key),
  };
}

function checkSets(
  operations: readonly RecordedOperation[],
  byKey: ReadonlyMap<string, readonly RecordedOperation[]>,
  { initial }: LinearizabilityOptions,
): LinearizabilityResult {
  resolveInitialValue("set", initial);
  for (const operation of operations) requireSupportedOperation("set", operation);
  const violations = [...byKey].flatMap(([key, keyOperations]): Violation[] => {
    const found = findSetContradiction(keyOperations);
    if (found === undefined) return [];
    return [{ key, message: describeContradiction(found), events: listLines(found.operations) }];
  });
  const result = { checker: "linearizability", operations: operations.length, states: 0 };
  return { ...result, linearizable: violations.length === 0, violations, undecided: [] };
}

function sumStates(keys: readonly { readonly states: number }[]): number {
  return keys.reduce((sum, { states }) => sum + states, 0);
}

/** Describes the operation that cannot be linearized, those before it, and the concurrent ones. */
function explainDeadEnd(
  key: string,
  operations: readonly RecordedOperation[],
  { blocked, linearized, tail, state }: DeadEnd,
  machine: SequentialObject,
): Violation {
  const concurrent = operations.filter((other) => {
    return other !== blocked && other.call < blocked.end && other.end > blocked.call;
  });
  const finalValue = describeValue(machine.valueOf(state));
  const lines = [
    `no valid order of the operations${formatKeyClause(key)} includes ` +
      `${describeOperation(blocked)}`,
    `the longest valid order has ${linearized} of the operations ` +
      `and ends with the value ${finalValue}`,
    ...(tail.length === 0 ? [] : ["its last operations are:"]),
    ...tail.map((operation) => `  ${describeOperation(operation)}`),
    ...(concurrent.length === 0 ? [] : ["concurrent operations:"]),
    ...concurrent
      .slice(0, CONCURRENT_LISTED_MAX)
      .map((operation) => `  ${describeOperation(operation)}`),
    ...(concurrent.length > CONCURRENT_LISTED_MAX
      ? [`  and ${concurrent.length - CONCURRENT_LISTED_MAX} more`]
      : []),
  ];
  return { key, message: lines.join("\n"), events: listLines([blocked, ...tail]) };
}

/**
 * Lists the conflicting operations, when there are too many orders to find the longest valid one.
 */
function explainContradiction(key: string, operations: readonly RecordedOperation[]): Violation {
  const lines = [
    `no valid order of the operations${formatKeyClause(key)} includes all of these:`,
    ...operations.map((operation) => `  ${describeOperation(operation)}`),
  ];
  return { key, message: lines.join("\n"), events: listLines(operations) };
}

function formatKeyClause(key: string): string {
  return key === "" ? "" : ` of key ${JSON.stringify(key)}`;
}

function listLines(operations: readonly RecordedOperation[]): number[] {
  const lines = operations.flatMap(({ line, endLine }) => {
    return endLine === undefined ? [line] : [line, endLine];
  });
  return [...new Set(lines)].sort((a, b) => a - b);
}
