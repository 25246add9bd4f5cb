// Reads the human-readable histories of Jepsen and Maelstrom: the log, the console, `history.txt`.
//
// A failed cas without an error ran and found a different value than expected; otherwise the error
// gives the reason (`classifyFailure`). Any other operation with `:fail` did not happen. Operations
// that timed out or have no completion last until the end of the history. For the search this is
// the same as an operation that stays open: at the end it may take effect unobserved, or not at
// all.

import { type EdnValue, readEdn } from "./edn.ts";
import { ednValue, IndependentKeys } from "./edn-history.ts";
import { HistoryError } from "./history.ts";
import {
  eventType,
  type FailureKind,
  hasJudgedValue,
  operationName,
  type RecordedEvent,
  type RecordedHistory,
  shown,
} from "./operation.ts";

const QUOTED = String.raw`"(?:[^"\\]|\\.)*"`;
/** Matches a quoted string, a vector with one level of nesting, or any text without spaces. */
const VALUE = new RegExp(
  String.raw`^(?:${QUOTED}|\[(?:${QUOTED}|\[(?:${QUOTED}|[^\]"])*\]|[^[\]"])*\]|\S+)`,
);

/**
 * Throws HistoryError.
 *
 * @param isIndependent whether values are `[key value]`, as in jepsen.independent
 */
export function parseJepsenLog(text: string, isIndependent: boolean): RecordedHistory {
  const keys = isIndependent ? new IndependentKeys() : undefined;
  const events = operationLines(text).map((line) => eventOf(line, keys));
  if (events.length === 0) {
    throw new HistoryError(
      "HISTORY_EMPTY",
      1,
      "found no operations logged by jepsen.util; check that the log " +
        "is complete, or use another --format",
    );
  }
  return { events, failedCasRan: true, processesReturn: true, answersRepeat: false };
}

function eventOf(told: OperationLine, keys: IndependentKeys | undefined): RecordedEvent {
  const { line, process, rest } = told;
  const f = operationName(told.f, line);
  const given = { line, process, type: eventType(told.type, line), f };
  const isJudged = hasJudgedValue(given.type, f);
  const isRead = isJudged || (keys !== undefined && given.type === "invoke");
  const pair = isRead ? readValue(rest, line) : undefined;
  const { key, value } = keys?.split(given, pair) ?? { key: "", value: pair };
  // An operation without a response may have run, even if the log reports it as failed.
  const failure = given.type === "fail" && f !== "read" ? failureIn(rest) : undefined;
  return {
    ...given,
    type: failure === "unanswered" ? "info" : given.type,
    key,
    value: isJudged ? ednValue(value, f, line) : undefined,
    failure,
  };
}

function readValue(text: string, line: number): EdnValue | undefined {
  const values = readEdn(text, line);
  if (values.length <= 1) return values[0];
  throw new HistoryError(
    "HISTORY_SYNTAX",
    line,
    `expected one value in the event, got ${values.length} in ${shown(text)}; correct the line`,
  );
}

/** Classifies the error that follows or replaces the value; undefined if there is no error. */
function failureIn(text: string): FailureKind | undefined {
  const value = VALUE.exec(text)?.[0] ?? "";
  const error = text.slice(value.length).trim() || (value.startsWith(":") ? value : "");
  return error === "" ? undefined : failureOf(error);
}

// Finds the lines with operations in the output of Jepsen, such as `0 :invoke :read nil`, separated
// by tabs or spaces.
//
// In the log and on the console, the layout has changed over the years; `history.txt` has the
// operations only:
//
//   INFO  jepsen.util - 0 :invoke :read nil
//   INFO [2024-01-31 10:11:12,123] jepsen worker 0 - jepsen.util 0 :invoke :read nil
//   INFO [jepsen worker 0] jepsen.util: 0 :invoke :read nil
//   2024-01-31 10:11:12,123{GMT} INFO [jepsen worker 0] jepsen.util: 0 :invoke :read nil
//
// The parser ignores the nemesis, other loggers, other messages from jepsen.util, the continuation
// lines of all these (stack traces, results), and console output before the log. Any other line is
// an error, since a missing event could change the verdict.

interface OperationLine {
  /** The 1-based line number. */
  readonly line: number;
  readonly process: number;
  readonly type: string;
  readonly f: string;
  /** The value, followed by the error if there is one. */
  readonly rest: string;
}

const LOGGER = "jepsen.util";
const LEVEL = "(?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL)";
const DATE = "\\d{4}-\\d\\d-\\d\\d[ T]\\d\\d:\\d\\d:\\d\\d[^\\s\\]]*";
/** Each pattern matches a logger and its message. */
const LAYOUTS = [
  new RegExp(`^${LEVEL}\\s+(\\S+)\\s+-(?:\\s+(.*))?$`),
  new RegExp(`^${LEVEL}\\s+\\[${DATE}\\]\\s.*?\\s-\\s(\\S+)(?:\\s+(.*))?$`),
  new RegExp(`^(?:${DATE}\\s+)?${LEVEL}\\s+\\[[^\\]]*\\]\\s+(\\S+):(?:\\s+(.*))?$`),
];
const BARE = /^(?:\d+|:nemesis)(?:\s|$)/;
const OPERATION = /^(\d+)\s+:(\S+)\s+:(\S+)(?:\s+(.*))?$/;
/** A line that starts like this is a new log entry, not a continuation. */
const BEGINS = new RegExp(`^(?:${LEVEL}|\\d{4}-)`);
const HAS_EVENT = /:(?:invoke|ok|fail|info)\s/;

/** Logged by jepsen.core when the clients of a test start. */
const RUN_BEGINS = /\sRelative time begins now$/;

/** Which continuation lines may follow an entry: none, lines without an event, or any lines. */
type More = "nothing" | "no event" | "anything";

/** Extracts the lines that describe operations. Throws HISTORY_SYNTAX. */
function operationLines(text: string): OperationLine[] {
  const lines = text.split("\n").map((line) => line.trimEnd());
  const isBare = BARE.test(lines.find((line) => line !== "") ?? "");
  const found: OperationLine[] = [];
  let more: More = isBare ? "nothing" : "no event";
  for (const [i, whole] of lines.entries()) {
    if (whole === "") continue;
    const message = isBare ? bareMessage(whole) : loggedMessage(whole);
    if (message === undefined) {
      if (mayBelong(whole, more)) continue;
      throw syntax(i + 1, whole);
    }
    if (message === null && RUN_BEGINS.test(whole) && found.length > 0) throw secondRun(i + 1);
    // Another logger, or a prose message such as "Waiting for port 2379".
    if (message === null || /^[A-Za-z]/.test(message)) {
      more = "anything";
    } else if (message.startsWith(":nemesis")) {
      more = "no event";
    } else {
      const operation = operationOf(i + 1, message);
      if (operation === undefined) throw syntax(i + 1, whole);
      found.push(operation);
      // An error may contain line breaks.
      more = ["fail", "info"].includes(operation.type) ? "no event" : "nothing";
    }
  }
  return found;
}

/** Returns a line of `history.txt` as the message, or undefined for a continuation line. */
function bareMessage(line: string): string | undefined {
  return BARE.test(line) ? line : undefined;
}

/** Returns a log line's message: null for another logger, undefined for a continuation line. */
function loggedMessage(line: string): string | null | undefined {
  for (const layout of LAYOUTS) {
    const [, logger, message = ""] = layout.exec(line) ?? [];
    if (logger !== undefined) return logger === LOGGER ? message : null;
  }
  return undefined;
}

function mayBelong(line: string, more: More): boolean {
  if (more === "nothing" || BEGINS.test(line)) return false;
  return more === "anything" || !HAS_EVENT.test(line);
}

function operationOf(line: number, message: string): OperationLine | undefined {
  const [, process, type, f, rest = ""] = OPERATION.exec(message) ?? [];
  // Larger numbers lose precision, which could merge two processes.
  if (!Number.isSafeInteger(Number(process))) return undefined;
  return { line, process: Number(process), type: type!, f: f!, rest };
}

/**
 * A second run starts with a new store, so checking both runs together would report false
 * violations.
 */
function secondRun(line: number): HistoryError {
  return new HistoryError(
    "HISTORY_SYNTAX",
    line,
    "a second test starts here, and each test must be checked separately; split the log " +
      "before this line, or pass the jepsen.log of each test",
  );
}

function syntax(line: number, text: string): HistoryError {
  return new HistoryError(
    "HISTORY_SYNTAX",
    line,
    `cannot parse ${shown(text)}, expected a line such as "INFO  ${LOGGER} - 0 :invoke :read ` +
      'nil"; correct the line, check that the log is complete, or use another --format',
  );
}

// Classifies the error of a failed operation.
//
// Jepsen's `:fail` means that the operation did not happen. A failed compare-and-set may also prove
// that the register had a different value, which other operations can contradict. It counts as such
// a proof only if its error reports a mismatch, or if it has no error.

/**
 * Error names by kind of failure. Each number, and the name that follows it, is an error code of
 * Maelstrom's protocol. The other names come from the clients in Jepsen's tests: aerospike, etcd,
 * faunadb, hazelcast, mongodb and others.
 */
const NAMES: Readonly<Record<Exclude<FailureKind, "unknown">, readonly string[]>> = {
  mismatch: [
    ...["22", "precondition-failed"],
    ...["mismatch", "value-mismatch", "cas-mismatch", "cas-value-mismatch"],
    ...["cas-failed", "cas-fail", "did-not-succeed"],
  ],
  absent: ["20", "key-does-not-exist", "does-not-exist", "not-found"],
  refused: [
    ...["1", "node-not-found", "10", "not-supported", "11", "temporarily-unavailable"],
    ...["12", "malformed-request", "14", "abort", "21", "key-already-exists", "30", "txn-conflict"],
    ...["connect-timeout", "locked", "too-many-requests"],
    ...["no-leader", "no-master", "not-leader", "not-a-leader", "not-primary"],
    // Another client wrote the key after it was read, perhaps with the same value.
    "generation-mismatch",
  ],
  unanswered: ["0", "13", "crash", "conn-closed", "connection-closed", "connection-reset"],
};
const BY_NAME = new Map(
  Object.entries(NAMES).flatMap(([failure, names]) =>
    names.map((name) => [name, failure as FailureKind]),
  ),
);

/** A keyword, with or without a namespace, or a number, possibly as the first item of a vector. */
const NAME = /^(?:\[\s*)?:(?:[^\s/\],]+\/)?([^\s\],]+)|^\[\s*(\d+)(?=[\s\]])/;
const TEXT = /"(?:[^"\\]|\\.)*"/g;
const KEYWORDS = /:(?:[^\s/\]},:]+\/)?([^\s/\]},:]+)/g;
const NO_ANSWER = /time-?out|timed[ -]out|deadline[ -]exceeded/i;
const NO_START = /refused|unavailable/i;
const MISMATCH = /precondition[ -]failed|(?:value|cas)[ -]mismatch|(?:compare|cas)[ -]failed/i;

/** @param error as printed by Jepsen: a keyword, a vector, a map or a string; not empty */
function failureOf(error: string): FailureKind {
  const [, keyword, code] = NAME.exec(error) ?? [];
  const name = keyword ?? code ?? error.toLowerCase().replaceAll(" ", "-");
  const known = BY_NAME.get(name);
  if (known !== undefined) return known;
  if (NO_ANSWER.test(error)) return "unanswered";
  if (NO_START.test(error)) return "refused";
  // A map has the name in one of its entries: `{:definite? true, :type :precondition-failed}`.
  for (const [, inner] of error.replaceAll(TEXT, "").matchAll(KEYWORDS)) {
    const told = BY_NAME.get(inner!);
    if (told !== undefined) return told;
  }
  return MISMATCH.test(error) ? "mismatch" : "unknown";
}
