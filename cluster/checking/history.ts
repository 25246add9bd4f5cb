// The history of client operations that checkers read: Jepsen's events, with additional fields for
// Dynamo-style stores. A history file has one line of JSON per event, in time order.
//
// Rules:
//  R1. Each event that is not an invocation completes the last invocation of its process.
//  R2. `fail` means that the operation was never sent to any replica. After a timeout, a lost
//      connection or too few responses, the type is `info`: the operation may have taken effect,
//      may take effect later, or may never take effect.
//  R3. After `info` a process issues no more operations; its client continues as a new process.
//  R4. Every written value is unique.

export type EventType = "invoke" | "ok" | "fail" | "info";
export type HistoryFunction = "get" | "put" | "delete" | "cas";

export interface HistoryEvent {
  readonly index: number;
  /** Nanoseconds since the start of the history. */
  readonly time: number;
  /** The number of the client process, which has one open operation at a time. */
  readonly process: number;
  /** Several consecutive processes may form one session. Default: the process itself. */
  readonly session?: string;
  readonly type: EventType;
  readonly f: HistoryFunction;
  readonly key: string;
  /**
   * The written value of a put; the expected and the written value of a cas. For a completed get,
   * the returned value, or null if there was none; several values are in `siblings`.
   */
  readonly value?: string | null | readonly [string | null, string];
  /** All values that a completed get returned. */
  readonly siblings?: readonly string[];
  /** The opaque causal context sent with a put or delete, and the context in a response. */
  readonly ctxIn?: string;
  readonly ctxOut?: string;
  /** The request's options, such as its consistency level. */
  readonly mode?: Readonly<Record<string, unknown>>;
  /** The coordinator of the request, if known. */
  readonly node?: string;
  readonly dc?: string;
  /** The reason for `info` or `fail`. */
  readonly error?: string;
}

// Errors in a history that the user supplied. Dispatch on `code`, never on the message.

/**
 * - `HISTORY_SYNTAX`: the text does not match the format, or is truncated.
 * - `HISTORY_EMPTY`: the history has no events.
 * - `HISTORY_OPERATION`: an unknown operation or event type.
 * - `HISTORY_COMPLETION`: a completion that has no invocation, is a duplicate, or does not match
 *   its invocation.
 * - `HISTORY_BUSY`: a process starts an operation before its previous operation has completed.
 * - `HISTORY_VALUE`: a value is missing, has the wrong type, or is written twice where it must be
 *   unique.
 * - `HISTORY_ORDER`: an event is older than the previous event.
 * - `HISTORY_MODEL`: the model does not support an operation in the history.
 */
export type HistoryErrorCode =
  | "HISTORY_SYNTAX"
  | "HISTORY_EMPTY"
  | "HISTORY_OPERATION"
  | "HISTORY_COMPLETION"
  | "HISTORY_BUSY"
  | "HISTORY_VALUE"
  | "HISTORY_ORDER"
  | "HISTORY_MODEL";

export class HistoryError extends Error {
  readonly code: HistoryErrorCode;
  /** The 1-based line, or the event's number if the history was not parsed from text. */
  readonly line: number;

  /** @param message what is wrong, followed by advice on how to fix it */
  constructor(code: HistoryErrorCode, line: number, message: string) {
    super(`line ${line}: ${message}`);
    this.name = "HistoryError";
    this.code = code;
    this.line = line;
  }
}

export function createEmptyHistoryError(): HistoryError {
  return new HistoryError(
    "HISTORY_EMPTY",
    1,
    "the history is empty; check that the file is complete",
  );
}

// The result type of all checkers: lost-writes.ts, siblings.ts, sessions.ts, regular.ts and others.

export interface Violation {
  /** Describes the violation; may have several lines. */
  readonly message: string;
  readonly key: string;
  /** The 1-based numbers of the events involved, which are their lines in a history file. */
  readonly events: readonly number[];
}

export interface Verdict {
  readonly checker: string;
  /** The number of checked operations. If it is 0, the absence of violations means nothing. */
  readonly operations: number;
  readonly violations: readonly Violation[];
  /** Keys for which the search reached its limit without a verdict. */
  readonly undecided: readonly string[];
}
