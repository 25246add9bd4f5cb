// Reads the human-readable histories of Jepsen and Maelstrom: the log, the console, `history.txt`.
//
// A failed cas without an error ran and found a different value than expected; otherwise the error
// gives the reason (`classifyFailure`). Any other operation with `:fail` did not happen. Operations
// that timed out or have no completion last until the end of the history. For the search this is
// the same as an operation that stays open: at the end it may take effect unobserved, or not at
// all.

import { type EdnValue, readEdn } from "./edn.ts";
import { ednToRecordedValue, IndependentKeys } from "./edn-history.ts";
import { HistoryError } from "./history.ts";
import {
  type FailureKind,
  hasCheckedValue,
  parseEventType,
  parseOperationName,
  quoteInput,
  type RecordedEvent,
  type RecordedHistory,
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
  const events = extractOperationLines(text).map((line) => toRecordedEvent(line, keys));
  if (events.length === 0) {
    throw new HistoryError(
      "HISTORY_EMPTY",
      1,
      "found no operations logged by jepsen.util; check that the log " +
        "is complete, or use another --format",
    );
  }
  return { events, failedCasRan: true, reusesProcesses: true, completionsRepeatValue: false };
}

function toRecordedEvent(parsed: OperationLine, keys: IndependentKeys | undefined): RecordedEvent {
  const { line, process, rest } = parsed;
  const f = parseOperationName(parsed.f, line);
  const header = { line, process, type: parseEventType(parsed.type, line), f };
  const isChecked = hasCheckedValue(header.type, f);
  const needsValue = isChecked || (keys !== undefined && header.type === "invoke");
  const pair = needsValue ? readValue(rest, line) : undefined;
  const { key, value } = keys?.split(header, pair) ?? { key: "", value: pair };
  // An operation without a response may have run, even if the log reports it as failed.
  const failure = header.type === "fail" && f !== "read" ? findFailureKind(rest) : undefined;
  return {
    ...header,
    type: failure === "unanswered" ? "info" : header.type,
    key,
    value: isChecked ? ednToRecordedValue(value, f, line) : undefined,
    failure,
  };
}

function readValue(text: string, line: number): EdnValue | undefined {
  const values = readEdn(text, line);
  if (values.length <= 1) return values[0];
  throw new HistoryError(
    "HISTORY_SYNTAX",
    line,
    `expected one value in the event, got ${values.length} in ` +
      `${quoteInput(text)}; correct the line`,
  );
}

/** Classifies the error that follows or replaces the value; undefined if there is no error. */
function findFailureKind(text: string): FailureKind | undefined {
  const value = VALUE.exec(text)?.[0] ?? "";
  const error = text.slice(value.length).trim() || (value.startsWith(":") ? value : "");
  return error === "" ? undefined : classifyFailure(error);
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
const BARE_LINE = /^(?:\d+|:nemesis)(?:\s|$)/;
const OPERATION = /^(\d+)\s+:(\S+)\s+:(\S+)(?:\s+(.*))?$/;
/** A line that starts like this is a new log entry, not a continuation. */
const ENTRY_START = new RegExp(`^(?:${LEVEL}|\\d{4}-)`);
const HAS_EVENT = /:(?:invoke|ok|fail|info)\s/;

/** Logged by jepsen.core when the clients of a test start. */
const RUN_START = /\sRelative time begins now$/;

/** Which continuation lines may follow an entry: none, lines without an event, or any lines. */
type AllowedContinuation = "nothing" | "no event" | "anything";

/** Extracts the lines that describe operations. Throws HISTORY_SYNTAX. */
function extractOperationLines(text: string): OperationLine[] {
  const lines = text.split("\n").map((line) => line.trimEnd());
  const isBare = BARE_LINE.test(lines.find((line) => line !== "") ?? "");
  const found: OperationLine[] = [];
  let allowed: AllowedContinuation = isBare ? "nothing" : "no event";
  for (const [i, fullLine] of lines.entries()) {
    if (fullLine === "") continue;
    const message = isBare ? parseBareMessage(fullLine) : parseLoggedMessage(fullLine);
    if (message === undefined) {
      if (isAllowedContinuation(fullLine, allowed)) continue;
      throw createSyntaxError(i + 1, fullLine);
    }
    if (message === null && RUN_START.test(fullLine) && found.length > 0)
      throw createSecondRunError(i + 1);
    // Another logger, or a prose message such as "Waiting for port 2379".
    if (message === null || /^[A-Za-z]/.test(message)) {
      allowed = "anything";
    } else if (message.startsWith(":nemesis")) {
      allowed = "no event";
    } else {
      const operation = parseOperation(i + 1, message);
      if (operation === undefined) throw createSyntaxError(i + 1, fullLine);
      found.push(operation);
      // An error may contain line breaks.
      allowed = ["fail", "info"].includes(operation.type) ? "no event" : "nothing";
    }
  }
  return found;
}

/** Returns a line of `history.txt` as the message, or undefined for a continuation line. */
function parseBareMessage(line: string): string | undefined {
  return BARE_LINE.test(line) ? line : undefined;
}

/** Returns a log line's message: null for another logger, undefined for a continuation line. */
function parseLoggedMessage(line: string): string | null | undefined {
  for (const layout of LAYOUTS) {
    const [, logger, message = ""] = layout.exec(line) ?? [];
    if (logger !== undefined) return logger === LOGGER ? message : null;
  }
  return undefined;
}

function isAllowedContinuation(line: string, allowed: AllowedContinuation): boolean {
  if (allowed === "nothing" || ENTRY_START.test(line)) return false;
  return allowed === "anything" || !HAS_EVENT.test(line);
}

function parseOperation(line: number, message: string): OperationLine | undefined {
  const [, process, type, f, rest = ""] = OPERATION.exec(message) ?? [];
  // Larger numbers lose precision, which could merge two processes.
  if (!Number.isSafeInteger(Number(process))) return undefined;
  return { line, process: Number(process), type: type!, f: f!, rest };
}

/**
 * A second run starts with a new store, so checking both runs together would report false
 * violations.
 */
function createSecondRunError(line: number): HistoryError {
  return new HistoryError(
    "HISTORY_SYNTAX",
    line,
    "a second test starts here, and each test must be checked separately; split the log " +
      "before this line, or pass the jepsen.log of each test",
  );
}

function createSyntaxError(line: number, text: string): HistoryError {
  return new HistoryError(
    "HISTORY_SYNTAX",
    line,
    `cannot parse ${quoteInput(text)}, expected a line such as "INFO  ${LOGGER} - 0 :invoke ` +
      ':read nil"; correct the line, check that the log is complete, or use another --format',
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
const ERROR_NAMES: Readonly<Record<Exclude<FailureKind, "unknown">, readonly string[]>> = {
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
  Object.entries(ERROR_NAMES).flatMap(([failure, names]) =>
    names.map((name) => [name, failure as FailureKind]),
  ),
);

/** A keyword, with or without a namespace, or a number, possibly as the first item of a vector. */
const ERROR_NAME = /^(?:\[\s*)?:(?:[^\s/\],]+\/)?([^\s\],]+)|^\[\s*(\d+)(?=[\s\]])/;
const STRING_LITERAL = /"(?:[^"\\]|\\.)*"/g;
const KEYWORDS = /:(?:[^\s/\]},:]+\/)?([^\s/\]},:]+)/g;
const TIMEOUT_ERROR = /time-?out|timed[ -]out|deadline[ -]exceeded/i;
const REFUSED_ERROR = /refused|unavailable/i;
const MISMATCH = /precondition[ -]failed|(?:value|cas)[ -]mismatch|(?:compare|cas)[ -]failed/i;

/** @param error as printed by Jepsen: a keyword, a vector, a map or a string; not empty */
function classifyFailure(error: string): FailureKind {
  const [, keyword, code] = ERROR_NAME.exec(error) ?? [];
  const name = keyword ?? code ?? error.toLowerCase().replaceAll(" ", "-");
  const known = BY_NAME.get(name);
  if (known !== undefined) return known;
  if (TIMEOUT_ERROR.test(error)) return "unanswered";
  if (REFUSED_ERROR.test(error)) return "refused";
  // A map has the name in one of its entries: `{:definite? true, :type :precondition-failed}`.
  for (const [, inner] of error.replaceAll(STRING_LITERAL, "").matchAll(KEYWORDS)) {
    const kind = BY_NAME.get(inner!);
    if (kind !== undefined) return kind;
  }
  return MISMATCH.test(error) ? "mismatch" : "unknown";
}
