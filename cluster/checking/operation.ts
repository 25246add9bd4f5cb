// Converts the events of a history to operations by pairing each invocation with its completion,
// independently of the format.

import { type EventType, HistoryError, type HistoryEvent } from "./history.ts";

/**
 * - `ok`: the operation took effect, and its result is known.
 * - `mismatch`: a cas that ran and found a different value than expected.
 * - `absent`: a cas that ran and found no value.
 * - `fail`: the operation never happened.
 * - `unknown`: the operation may have taken effect at any time after its invocation, or not at all.
 */
type Outcome = "ok" | "mismatch" | "absent" | "fail" | "unknown";

export interface RecordedOperation {
  readonly process: number;
  readonly f: OperationName;
  readonly key: string;
  /** The value in the invocation. */
  readonly value: RecordedValue;
  /** The value that a read returned. */
  readonly result: RecordedValue;
  readonly outcome: Outcome;
  /** The 0-based position of the invocation in the history. */
  readonly call: number;
  /** The position of the completion; Infinity when the outcome is unknown. */
  readonly end: number;
  /** Line of the invocation. */
  readonly line: number;
  /** Line of the completion, if there is one. */
  readonly endLine: number | undefined;
}

/** Returns the operations in invocation order. Throws the same HistoryErrors as `pairEvents`. */
export function toRecordedOperations(history: RecordedHistory): RecordedOperation[] {
  const { events, failedCasRan, reusesProcesses, completionsRepeatValue } = history;
  const getLine = (position: number) => events[position]!.line;
  return pairEvents(events, { getLine, reusesProcesses }).map((pair) => {
    const { invoke, completion, call, end } = pair;
    if (completionsRepeatValue) requireMatchingValue(invoke, completion);
    return {
      process: invoke.process,
      f: invoke.f,
      key: invoke.key,
      value: invoke.value,
      result: completion?.value,
      outcome: classifyOutcome(invoke, completion, failedCasRan),
      call,
      end,
      line: invoke.line,
      endLine: completion?.line,
    };
  });
}

/**
 * Throws if a write's completion has a different value than its invocation; it may omit the value.
 */
function requireMatchingValue(invoke: RecordedEvent, completion: RecordedEvent | undefined): void {
  if (completion?.type !== "ok" || !["write", "cas", "append", "add"].includes(invoke.f)) return;
  const { value } = completion;
  if (value === undefined || value === null) return;
  const invokedValue = describeValue(invoke.value);
  const completedValue = describeValue(value);
  if (JSON.stringify(value) === JSON.stringify(invoke.value)) return;
  throw new HistoryError(
    "HISTORY_COMPLETION",
    completion.line,
    `the completion has the value ${completedValue}, but the ${invoke.f} invoked on line ` +
      `${invoke.line} has ${invokedValue}; repeat the invocation's value, or omit it`,
  );
}

function classifyOutcome(
  invoke: RecordedEvent,
  completion: RecordedEvent | undefined,
  failedCasRan: boolean,
): Outcome {
  if (completion === undefined || completion.type === "info") return "unknown";
  if (completion.type !== "fail") return "ok";
  if (invoke.f !== "cas" || !failedCasRan) return "fail";
  const { failure = "mismatch" } = completion;
  return failure === "mismatch" || failure === "absent" ? failure : "fail";
}

/** Describes an operation in a message: `line 3-7: process 1 write 4`. */
export function describeOperation(operation: RecordedOperation): string {
  const { process, f, line, endLine, outcome } = operation;
  const value = f === "read" ? operation.result : operation.value;
  const valueText = value === undefined ? "" : ` ${describeValue(value)}`;
  const endSuffix = endLine === undefined ? " onwards" : `-${endLine}`;
  const outcomeSuffix =
    outcome === "ok" ? "" : `, ${outcome === "unknown" ? "outcome unknown" : outcome}`;
  return `line ${line}${endSuffix}: process ${process} ${f}${valueText}${outcomeSuffix}`;
}

/** Longer lists are shortened in the middle. */
const LISTED_MAX = 12;

export function describeValue(value: RecordedValue): string {
  if (value === undefined) return "";
  if (Array.isArray(value)) {
    const [first, last] =
      value.length > LISTED_MAX ? [value.slice(0, 4), value.slice(-4)] : [value];
    const texts = [
      ...first!.map(describeScalar),
      ...(last ? ["...", ...last.map(describeScalar)] : []),
    ];
    return `[${texts.join(" ")}]`;
  }
  return describeScalar(value as Exclude<RecordedValue, readonly unknown[] | undefined>);
}

/** Shortens long strings in the middle, because appended strings differ at their ends. */
function describeScalar(value: string | number | boolean | null): string {
  if (value === null) return "nil";
  if (typeof value !== "string" || value.startsWith(":")) return String(value);
  return JSON.stringify(value.length > 60 ? `${value.slice(0, 12)}...${value.slice(-40)}` : value);
}

// Pairs invocations with completions.

interface PairableEvent {
  readonly process: number;
  readonly type: EventType;
  readonly f: string;
  readonly key: string;
}

/** An operation of one client. `call` and `end` are the 0-based positions of its events. */
export interface EventPair<E> {
  readonly invoke: E;
  /** Undefined when there was no completion. */
  readonly completion: E | undefined;
  readonly call: number;
  /** Infinity when it is unknown whether and when the operation took effect. */
  readonly end: number;
}

interface PairingRules {
  /** Returns the 1-based number by which messages refer to an event, such as its line. */
  readonly getLine: (position: number) => number;
  readonly reusesProcesses: boolean;
}

interface Slot {
  call: number;
  end: number;
}

/** Pairs the events of a history in memory, which are numbered from 1. Throws like `pairEvents`. */
export function pairHistory(events: readonly HistoryEvent[]): EventPair<HistoryEvent>[] {
  return pairEvents(events, { getLine: (position) => position + 1, reusesProcesses: false });
}

/**
 * Returns the operations in invocation order. Throws HISTORY_COMPLETION for a completion that has
 * no invocation, is a duplicate, or does not match its invocation; and HISTORY_BUSY for a process
 * with two open operations.
 */
function pairEvents<E extends PairableEvent>(
  events: readonly E[],
  rules: PairingRules,
): EventPair<E>[] {
  const slots: Slot[] = [];
  const last = new Map<number, Slot>();
  for (let position = 0; position < events.length; position++) {
    const event = events[position]!;
    const slot = last.get(event.process);
    if (event.type === "invoke") {
      requireIdleProcess(events, rules, position, slot);
      const fresh = { call: position, end: -1 };
      last.set(event.process, fresh);
      slots.push(fresh);
    } else {
      requireMatchingInvocation(events, rules, position, slot);
      slot!.end = position;
    }
  }
  return slots.map(({ call, end }) => {
    const completion = end < 0 ? undefined : events[end]!;
    const unknown = completion === undefined || completion.type === "info";
    return { invoke: events[call]!, completion, call, end: unknown ? Infinity : end };
  });
}

function requireIdleProcess<E extends PairableEvent>(
  events: readonly E[],
  rules: PairingRules,
  position: number,
  slot: Slot | undefined,
): void {
  if (slot === undefined) return;
  const { process, f } = events[position]!;
  const before = `${events[slot.call]!.f} on line ${rules.getLine(slot.call)}`;
  const line = rules.getLine(position);
  if (slot.end < 0) {
    throw new HistoryError(
      "HISTORY_BUSY",
      line,
      `process ${process} invokes a ${f} while its ${before} has no completion; add the ` +
        "completion, or assign the second operation to another process",
    );
  }
  if (events[slot.end]!.type !== "info" || rules.reusesProcesses) return;
  throw new HistoryError(
    "HISTORY_BUSY",
    line,
    `process ${process} invokes a ${f} although its ${before} ended with info and may still ` +
      "be running; use a new process number for the client's later operations",
  );
}

function requireMatchingInvocation<E extends PairableEvent>(
  events: readonly E[],
  rules: PairingRules,
  position: number,
  slot: Slot | undefined,
): void {
  const { process, type, f, key } = events[position]!;
  const line = rules.getLine(position);
  if (slot === undefined) {
    throw new HistoryError(
      "HISTORY_COMPLETION",
      line,
      `process ${process} completes a ${f} (${type}) that it never invoked; add the invocation`,
    );
  }
  if (slot.end >= 0) {
    throw new HistoryError(
      "HISTORY_COMPLETION",
      line,
      `process ${process} completes a ${f} (${type}), but its last operation already ` +
        `completed on line ${rules.getLine(slot.end)}; remove one of the completions, or add an ` +
        "invocation between them",
    );
  }
  const invocation = events[slot.call]!;
  if (invocation.f === f && invocation.key === key) return;
  const describeEvent = (event: PairableEvent) =>
    event.key === "" ? event.f : `${event.f} of ${event.key}`;
  throw new HistoryError(
    "HISTORY_COMPLETION",
    line,
    `process ${process} completes a ${describeEvent(events[position]!)}, but ` +
      `invoked a ${describeEvent(invocation)} on line ` +
      `${rules.getLine(slot.call)}; correct one of the two events`,
  );
}

// The event type of the linearizability checker, common to all formats.

export type OperationName = "read" | "write" | "cas" | "append" | "acquire" | "release" | "add";

export type Scalar = string | number | boolean | null;
/**
 * Undefined when the event has no value. A list is the expected and the written value of a cas, or
 * the elements that the read of a set returned.
 */
export type RecordedValue = Scalar | readonly Scalar[] | undefined;

/**
 * The meaning of the error of a failed operation.
 *
 * - `mismatch`: the register had a different value than expected.
 * - `absent`: the key had no value.
 * - `refused`: the operation never ran.
 * - `unanswered`: it is unknown whether the operation ran, although it is reported as failed.
 * - `unknown`: the error is not recognized; it counts as `refused`.
 */
export type FailureKind = "mismatch" | "absent" | "refused" | "unanswered" | "unknown";

export interface RecordedEvent {
  /** The 1-based line, or the event's number if the history was not parsed from text. */
  readonly line: number;
  readonly process: number;
  readonly type: EventType;
  readonly f: OperationName;
  /** Empty for a history of a single unnamed object. */
  readonly key: string;
  readonly value: RecordedValue;
  /** The meaning of the error in a completion. */
  readonly failure?: FailureKind | undefined;
}

/** All events of a history, with the rules of its format. */
export interface RecordedHistory {
  readonly events: readonly RecordedEvent[];
  /**
   * Whether a failed cas ran and found an unexpected value, unless `failure` indicates otherwise.
   */
  readonly failedCasRan: boolean;
  /** Whether a process may start another operation after one has ended with `info`. */
  readonly reusesProcesses: boolean;
  /** Whether a write's completion repeats the written value; if not, it may have any value. */
  readonly completionsRepeatValue: boolean;
}

const OPERATION_NAMES: Readonly<Record<string, OperationName>> = {
  read: "read",
  get: "read",
  write: "write",
  put: "write",
  delete: "write",
  cas: "cas",
  append: "append",
  acquire: "acquire",
  release: "release",
  add: "add",
};
const TYPES: readonly string[] = ["invoke", "ok", "fail", "info"];

/** Throws HISTORY_OPERATION for an unknown name. */
export function parseOperationName(name: string, line: number): OperationName {
  if (Object.hasOwn(OPERATION_NAMES, name)) return OPERATION_NAMES[name]!;
  const known = Object.keys(OPERATION_NAMES).join(", ");
  throw new HistoryError(
    "HISTORY_OPERATION",
    line,
    `unknown operation ${quoteInput(name)}, expected one of ` +
      `${known}; correct it, or remove the event`,
  );
}

/**
 * Whether the checkers use the value of such an event. They use the value in a write's invocation
 * and in a read's completion. Other events may have any value, for example an error.
 */
export function hasCheckedValue(type: EventType, f: OperationName): boolean {
  if (f === "acquire" || f === "release") return false;
  return type === (f === "read" ? "ok" : "invoke");
}

export function parseEventType(name: string, line: number): EventType {
  if (TYPES.includes(name)) return name as EventType;
  const known = TYPES.join(", ");
  throw new HistoryError(
    "HISTORY_OPERATION",
    line,
    `unknown event type ${quoteInput(name)}, expected one of ${known}; correct it`,
  );
}

/** Quotes user input for a message, on one line and truncated to 60 characters. */
export function quoteInput(text: string): string {
  return JSON.stringify(text.length > 60 ? `${text.slice(0, 57)}...` : text);
}

/** Converts an event in ringbench's format. Throws HISTORY_MODEL for a get with several values. */
export function toRecordedEvent(event: HistoryEvent, line: number): RecordedEvent {
  const { process, type, f, key } = event;
  const name = parseOperationName(f, line);
  return { line, process, type, f: name, key, value: getEventValue(event, line) };
}

function getEventValue(event: HistoryEvent, line: number): RecordedValue {
  if (event.f === "delete") return null;
  const { value, siblings } = event;
  if (event.f !== "get" || event.type !== "ok" || siblings === undefined) return value;
  if (siblings.length > 1) {
    throw new HistoryError(
      "HISTORY_MODEL",
      line,
      `a read returned ${siblings.length} values, but a register holds only one; use a ` +
        "history from a keyspace without siblings",
    );
  }
  return siblings[0] ?? null;
}
