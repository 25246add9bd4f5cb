// Reads, parses and checks one history file for `check-history`.

import { HistoryError } from "../../../cluster/checking/history.ts";
import { checkRecordedHistory } from "../../../cluster/checking/linearizability.ts";
import type { ModelName } from "../../../cluster/checking/models.ts";
import type { RecordedEvent, Scalar } from "../../../cluster/checking/operation.ts";
import {
  HISTORY_FORMATS,
  type HistoryFormat,
  parseHistory,
} from "../../../cluster/checking/parse-history.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import type { FileResult } from "../../../reports/model/commands/check-history.ts";
import { readInput } from "../../system/input/input-file.ts";
import { UsageError } from "../../system/usage.ts";

export interface HistoryCheckOptions {
  readonly model: ModelName;
  readonly format: HistoryFormat;
  /** Maximum number of search states per key; a key that needs more is left undecided. */
  readonly statesMax: number;
  /** Whether values are `[key value]` pairs, as in jepsen.independent. */
  readonly independent: boolean;
  /** The initial value of every key; undefined for the model's default. */
  readonly initial: Scalar | undefined;
}

export interface HistoryCheckTask {
  readonly file: string;
  readonly options: HistoryCheckOptions;
}

/** Throws UsageError if the file does not contain a valid history for the model. */
export function checkHistoryFile(file: string, options: HistoryCheckOptions): FileResult {
  const text = readInput(file);
  const startNs = systemClock.now();
  const result = parseAndCheck(file, text, options);
  const { linearizable, operations, states, violations, undecided, unknownErrors } = result;
  return {
    file,
    linearizable,
    operations,
    milliseconds: Math.round((systemClock.now() - startNs) / 1e3) / 1e3,
    states,
    violations: violations.map((violation) => ({ ...violation, events: [...violation.events] })),
    undecided: [...undecided],
    unknownErrors,
  };
}

function parseAndCheck(file: string, text: string, options: HistoryCheckOptions) {
  try {
    const history = parseHistory(text, options.format, options);
    const unknownErrors = history.events.filter(({ f, failure }) => {
      return f === "cas" && failure === "unknown";
    }).length;
    const verdict = checkRecordedHistory(history, options);
    for (const { key } of verdict.violations) {
      const keyEvents = history.events.filter((event) => event.key === key);
      rejectMixedTypes(file, keyEvents, options.initial);
    }
    return { ...verdict, unknownErrors };
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    const isParseError = error.code === "HISTORY_SYNTAX" || error.code === "HISTORY_EMPTY";
    const suggestion = isParseError ? suggestFormat(text, options.format) : "";
    throw new UsageError(`${error.code}: ${file}, ${error.message}${suggestion}`);
  }
}

/**
 * Throws UsageError if a value appears both as a number and as a string. The two never compare
 * equal, so the reported violation would only be caused by inconsistent quoting.
 */
function rejectMixedTypes(
  file: string,
  events: readonly RecordedEvent[],
  initial: Scalar | undefined,
): void {
  const locations = new Map<Scalar, string>();
  if (initial !== undefined) locations.set(initial, "--initial");
  for (const { value, line } of events) {
    for (const scalar of Array.isArray(value) ? value : [value]) {
      if (!locations.has(scalar)) locations.set(scalar, `line ${line}`);
    }
  }
  for (const [value, location] of locations) {
    const stringLocation = typeof value === "number" ? locations.get(String(value)) : undefined;
    if (stringLocation === undefined) continue;
    throw new UsageError(
      `${file}: the number ${value} (${location}) never equals the string "${value}" ` +
        `(${stringLocation}): write both as numbers, or quote both`,
    );
  }
}

/** Patterns that match the beginning of each format. */
const FORMAT_PATTERNS: Readonly<Record<HistoryFormat, RegExp>> = {
  "jepsen-log": /^(?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL|\d{4}-\d\d-\d\d|\d+\s+:\w+)\s/,
  edn: /^[[(\s]*(?:#[\w.]+\s*)?\{\s*:/,
  jsonl: /^[\s[]*\{\s*"/,
};

/**
 * Suggests another format for input that failed to parse. Returns "" if no other format matches.
 */
function suggestFormat(text: string, format: HistoryFormat): string {
  const start = text.slice(0, 1000);
  const other = HISTORY_FORMATS.find((name) => FORMAT_PATTERNS[name].test(start));
  return other === undefined || other === format ? "" : `; did you mean --format ${other}?`;
}
