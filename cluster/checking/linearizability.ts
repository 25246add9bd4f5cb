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
  initialOf,
  type ModelName,
  machineOf,
  refuseForeign,
  type SequentialObject,
} from "./models.ts";
import {
  describeOperation,
  describeValue,
  type RecordedHistory,
  type RecordedOperation,
  recordedEvent,
  recordedOperations,
  type Scalar,
} from "./operation.ts";
import { type DeadEnd, Search } from "./search.ts";
import { describeContradiction, setContradiction } from "./sets.ts";
import { contradictionOf } from "./zones.ts";

/** The default limit on configurations per key; reaching it takes seconds, and under 2 GiB. */
export const STATES_MAX = 10_000_000;
const FIRST_BUDGET = 2000;
const BUDGET_GROWTH = 8;
/** The maximum number of operations listed as concurrent with a violation. */
const OPEN_MAX = 12;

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
  const recorded = events.map((event, position) => recordedEvent(event, position + 1));
  const history = {
    events: recorded,
    failedCasRan: false,
    processesReturn: false,
    answersRepeat: true,
  };
  return judgeLinearizability(history, options);
}

/**
 * Checks a parsed history. Throws HistoryError if the history is malformed or incompatible with the
 * model, and RangeError for an initial value that the model does not allow.
 */
export function judgeLinearizability(
  history: RecordedHistory,
  options: LinearizabilityOptions,
): LinearizabilityResult {
  const operations = recordedOperations(history);
  const byKey = Map.groupBy(operations, ({ key }) => key);
  if (options.model === "set") return judgeSets(operations, byKey, options);
  const isRegister = options.model === "register" || options.model === "cas-register";
  const initial = initialOf(options.model, options.initial);
  const keys = [...byKey].map(([key, ofKey]) => {
    const machine = machineOf(options.model, ofKey, options.initial);
    const contradiction = isRegister ? contradictionOf(ofKey, initial) : undefined;
    return { key, operations: ofKey, machine, contradiction, states: 0 };
  });
  const statesMax = options.statesMax ?? STATES_MAX;
  const result = { checker: "linearizability", operations: operations.length };
  let undecided = keys.filter(({ contradiction }) => contradiction?.length !== 0);
  for (let budget = Math.min(FIRST_BUDGET, statesMax); undecided.length > 0; ) {
    const left: typeof keys = [];
    for (const one of undecided) {
      const search = new Search(one.machine);
      const verdict = search.run(budget);
      one.states = search.states;
      if (verdict === undefined && one.contradiction === undefined) left.push(one);
      if (verdict !== false && one.contradiction === undefined) continue;
      const violation =
        verdict === false
          ? explain(one.key, one.operations, search.deadEnd!, one.machine)
          : explainTogether(one.key, one.contradiction!);
      const states = sumOfStates(keys);
      return { ...result, linearizable: false, states, violations: [violation], undecided: [] };
    }
    undecided = left;
    if (budget >= statesMax) break;
    budget = Math.min(budget * BUDGET_GROWTH, statesMax);
  }
  return {
    ...result,
    linearizable: undecided.length === 0 ? true : "unknown",
    states: sumOfStates(keys),
    violations: [],
    undecided: undecided.map(({ key }) => key),
  };
}

function judgeSets(
  operations: readonly RecordedOperation[],
  byKey: ReadonlyMap<string, readonly RecordedOperation[]>,
  { initial }: LinearizabilityOptions,
): LinearizabilityResult {
  initialOf("set", initial);
  for (const operation of operations) refuseForeign("set", operation);
  const violations = [...byKey].flatMap(([key, ofKey]): Violation[] => {
    const found = setContradiction(ofKey);
    if (found === undefined) return [];
    return [{ key, message: describeContradiction(found), events: linesOf(found.operations) }];
  });
  const result = { checker: "linearizability", operations: operations.length, states: 0 };
  return { ...result, linearizable: violations.length === 0, violations, undecided: [] };
}

function sumOfStates(keys: readonly { readonly states: number }[]): number {
  return keys.reduce((sum, { states }) => sum + states, 0);
}

/** Describes the operation that cannot be linearized, those before it, and the concurrent ones. */
function explain(
  key: string,
  operations: readonly RecordedOperation[],
  { blocked, linearized, tail, state }: DeadEnd,
  machine: SequentialObject,
): Violation {
  const open = operations.filter((other) => {
    return other !== blocked && other.call < blocked.end && other.end > blocked.call;
  });
  const left = describeValue(machine.valueOf(state));
  const lines = [
    `no valid order of the operations${ofKey(key)} includes ${describeOperation(blocked)}`,
    `the longest valid order has ${linearized} of the operations and ends with the value ${left}`,
    ...(tail.length === 0 ? [] : ["its last operations are:"]),
    ...tail.map((operation) => `  ${describeOperation(operation)}`),
    ...(open.length === 0 ? [] : ["concurrent operations:"]),
    ...open.slice(0, OPEN_MAX).map((operation) => `  ${describeOperation(operation)}`),
    ...(open.length > OPEN_MAX ? [`  and ${open.length - OPEN_MAX} more`] : []),
  ];
  return { key, message: lines.join("\n"), events: linesOf([blocked, ...tail]) };
}

/**
 * Lists the conflicting operations, when there are too many orders to find the longest valid one.
 */
function explainTogether(key: string, operations: readonly RecordedOperation[]): Violation {
  const lines = [
    `no valid order of the operations${ofKey(key)} includes all of these:`,
    ...operations.map((operation) => `  ${describeOperation(operation)}`),
  ];
  return { key, message: lines.join("\n"), events: linesOf(operations) };
}

function ofKey(key: string): string {
  return key === "" ? "" : ` of key ${JSON.stringify(key)}`;
}

function linesOf(operations: readonly RecordedOperation[]): number[] {
  const lines = operations.flatMap(({ line, endLine }) => {
    return endLine === undefined ? [line] : [line, endLine];
  });
  return [...new Set(lines)].sort((a, b) => a - b);
}
