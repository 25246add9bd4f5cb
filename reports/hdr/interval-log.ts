// Reads and writes HdrHistogram's interval logs (`.hlog`): one histogram per line, with its time.
//
//   #[StartTime: 1441812279.474 (seconds since epoch), ...]    comments start with #
//   "StartTimestamp","Interval_Length","Interval_Max","Interval_Compressed_Histogram"
//   [Tag=name,]start,length,max,histogram in base64            times in seconds
//
// How timestamps are interpreted:
// 1. Timestamps are offsets from the last `BaseTime` comment.
// 2. Without one, timestamps more than a year smaller than the last `StartTime` are offsets from
//    it; others are seconds since the epoch.
// 3. The log starts at its first `StartTime` or, when the first interval comes earlier, at that
//    interval.
//
// HdrHistogram's own reader ends silently at the first line that it cannot read. This reader
// reports the line, since a truncated log would give wrong statistics.

import { decodeBase64, decodeMaxValue, encodeBase64 } from "./codec.ts";
import { HistogramError } from "./errors.ts";
import type { Histogram } from "./histogram.ts";
import { formatFixed } from "./java-numbers.ts";

const LOG_FORMAT_VERSION = "1.3";
const LEGEND = '"StartTimestamp","Interval_Length","Interval_Max","Interval_Compressed_Histogram"';
const SECONDS_PER_YEAR = 365 * 24 * 3600;
const NUMBER = /^[+-]?\d+(\.\d*)?([eE][+-]?\d+)?$/;
/** Matches a line of column names, quoted or not. Interval lines always contain digits. */
const COLUMN_NAMES_LINE = /^[^#\d,]+(?:,[^\d,]+){3,4}$/;
const MS_PER_SECOND = 1000;

/** Matches a unit in a comment, such as "pauses in micro seconds", "latency (us)" or "unit: ms". */
const UNIT = new RegExp(
  String.raw`(?:\bin|\bunits?(?:\s+is|\s+are)?\s*[:=]?|[([])\s*` +
    String.raw`(n|nano|[uµμ]|micro|m|milli)[- ]?s(?:ecs?|econds?)?\b`,
  "gi",
);
const UNIT_NAMES: Readonly<Record<string, string>> = {
  n: "nanoseconds",
  nano: "nanoseconds",
  m: "milliseconds",
  milli: "milliseconds",
  u: "microseconds",
  µ: "microseconds",
  μ: "microseconds",
  micro: "microseconds",
};

/** Converts nanoseconds to the milliseconds of the column Interval_Max. */
const MAX_VALUE_RATIO = 1e6;

export interface LogFilter {
  /** Seconds after the start of the log; intervals that start earlier are dropped. */
  readonly fromSeconds?: number;
  /** Seconds after the start of the log; intervals that start later are dropped. */
  readonly toSeconds?: number;
  /** Keeps only intervals with this tag, or only untagged ones if null. By default all are kept. */
  readonly tag?: string | null;
}

export interface LogInterval {
  /** 1-based line in the log. */
  readonly line: number;
  readonly tag: string | null;
  /** Seconds from the start of the log to the start of the interval, rounded to microseconds. */
  readonly offsetSeconds: number;
  /** Start of the interval; since the epoch if the log contains an absolute time. */
  readonly startSeconds: number;
  readonly lengthSeconds: number;
  /** The column Interval_Max, in the writer's unit; the histogram is more precise. */
  readonly loggedMax: number;
  readonly histogram: Histogram;
}

interface LogLine {
  readonly tag: string | null;
  readonly timestamp: number;
  readonly lengthSeconds: number;
  readonly loggedMax: number;
  readonly payload: string;
}

function createLogError(line: number, reason: string, cause?: unknown): HistogramError {
  return new HistogramError("HDR_LOG", `line ${line} of the interval log: ${reason}`, {
    line,
    ...(cause === undefined ? {} : { cause }),
  });
}

function parseNumber(text: string, name: string, line: number): number {
  const number = NUMBER.test(text) ? Number(text) : Number.NaN;
  // A large exponent can overflow to Infinity.
  if (Number.isFinite(number)) return number;
  throw createLogError(line, `${name} must be a number, got ${JSON.stringify(text.slice(0, 40))}`);
}

/**
 * Returns the time in a `#[StartTime: ` or `#[BaseTime: ` comment, or null for any other comment.
 */
function parseTimeComment(text: string, name: string, line: number): number | null {
  const prefix = `#[${name}: `;
  if (!text.startsWith(prefix)) return null;
  return parseNumber(text.slice(prefix.length).split(/[ \],]/, 1)[0]!, name, line);
}

function parseLine(text: string, line: number): LogLine {
  const fields = text.split(",");
  const tag = fields[0]!.startsWith("Tag=") ? fields.shift()!.slice("Tag=".length) : null;
  if (fields.length !== 4) {
    throw createLogError(line, `expected 4 fields in addition to the tag, found ${fields.length}`);
  }
  return {
    tag,
    timestamp: parseNumber(fields[0]!, "the timestamp", line),
    lengthSeconds: parseNumber(fields[1]!, "the length", line),
    loggedMax: parseNumber(fields[2]!, "the maximum", line),
    payload: fields[3]!,
  };
}

/** Reads one log, once, line by line; histograms that the filter drops are not decoded. */
export class IntervalLogReader {
  readonly #text: string;
  #logStart: number | null = null;
  /** The values of the most recent `StartTime` and `BaseTime` comments. */
  #startTime: number | null = null;
  #baseTime: number | null = null;
  readonly #units = new Set<string>();
  #beforeStart = 0;

  /** @param text the complete log. Lines may have trailing spaces, and may end with LF or CRLF. */
  constructor(text: string) {
    this.#text = text;
  }

  /** The start time of the log, or 0 if the lines read so far do not define it. */
  get startTimeSeconds(): number {
    return this.#logStart ?? 0;
  }

  /**
   * The number of intervals so far that `fromSeconds` dropped for starting before the log's start.
   */
  get beforeStart(): number {
    return this.#beforeStart;
  }

  /** The unit of the values if the comments read so far name exactly one unit, otherwise null. */
  get unit(): string | null {
    const [unit = null, ...others] = this.#units;
    return others.length === 0 ? unit : null;
  }

  /**
   * The intervals that the filter keeps, in the order of the log.
   *
   * @throws HistogramError HDR_LOG, with the line, where a line or its histogram cannot be read.
   */
  *intervals(filter: LogFilter = {}): Generator<LogInterval, void, undefined> {
    const from = filter.fromSeconds ?? -Infinity;
    const to = filter.toSeconds ?? Infinity;
    let line = 0;
    for (const text of this.#splitLines()) {
      line++;
      if (text === "" || COLUMN_NAMES_LINE.test(text)) continue;
      if (text.startsWith("#")) {
        this.#readComment(text, line);
        continue;
      }
      const parsed = parseLine(text, line);
      const { startSeconds, offsetSeconds } = this.#resolveTimestamp(parsed.timestamp);
      if (filter.tag !== undefined && parsed.tag !== filter.tag) continue;
      if (offsetSeconds < Math.min(from, 0)) this.#beforeStart++;
      if (offsetSeconds < from || offsetSeconds > to) continue;
      const { tag, lengthSeconds, loggedMax } = parsed;
      const histogram = decodePayload(parsed.payload, line);
      yield { line, tag, offsetSeconds, startSeconds, lengthSeconds, loggedMax, histogram };
    }
  }

  *#splitLines(): Generator<string, void, undefined> {
    const text = this.#text;
    for (let start = 0; start < text.length;) {
      const newline = text.indexOf("\n", start);
      const end = newline < 0 ? text.length : newline;
      yield text.slice(start, end).trimEnd();
      start = end + 1;
    }
  }

  #readComment(text: string, line: number): void {
    for (const [, unit] of text.matchAll(UNIT)) this.#units.add(UNIT_NAMES[unit!.toLowerCase()]!);
    const startTime = parseTimeComment(text, "StartTime", line);
    if (startTime !== null) {
      this.#startTime = startTime;
      this.#logStart ??= startTime;
    }
    this.#baseTime = parseTimeComment(text, "BaseTime", line) ?? this.#baseTime;
  }

  /** Converts a timestamp according to rules 1 to 3 at the top of this file. */
  #resolveTimestamp(timestamp: number): { startSeconds: number; offsetSeconds: number } {
    let base = this.#baseTime;
    if (base === null) {
      const start = this.#startTime ?? timestamp;
      base = timestamp < start - SECONDS_PER_YEAR ? start : 0;
    }
    this.#logStart ??= base + timestamp;
    // The two large times are subtracted first and the result is rounded: a double of seconds since
    // the epoch resolves only a quarter of a microsecond, and filters must be exact.
    const offsetSeconds = Math.round((timestamp + (base - this.#logStart)) * 1e6) / 1e6;
    return { startSeconds: base + timestamp, offsetSeconds };
  }
}

function decodePayload(payload: string, line: number): Histogram {
  try {
    return decodeBase64(payload);
  } catch (error) {
    if (error instanceof HistogramError) throw createLogError(line, error.message, error);
    throw error;
  }
}

export interface LogHeader {
  /** Comment lines. A string that contains line breaks becomes several comments. */
  readonly comments?: readonly string[];
  /** Milliseconds since the epoch. */
  readonly startTimeMs: number;
  /** Milliseconds since the epoch; when given, timestamps of intervals are offsets from it. */
  readonly baseTimeMs?: number;
}

/** Formats a log's header: comments, format version, base time, start time and column names. */
export function formatLogHeader(header: LogHeader): string {
  const comments = (header.comments ?? []).flatMap((comment) => comment.split(/\r?\n|\r/));
  const formatSeconds = (ms: number) =>
    `${formatFixed(ms / MS_PER_SECOND, 3)} (seconds since epoch)`;
  // Builds Java's Date.toString in UTC from "Wed, 09 Sep 2015 15:24:39 GMT".
  const [weekday, day, month, year, time] = new Date(header.startTimeMs).toUTCString().split(/,? /);
  const lines = [
    ...comments.map((comment) => `#${comment}`),
    `#[Histogram log format version ${LOG_FORMAT_VERSION}]`,
    ...(header.baseTimeMs === undefined
      ? []
      : [`#[BaseTime: ${formatSeconds(header.baseTimeMs)}]`]),
    `#[StartTime: ${formatSeconds(header.startTimeMs)}, ${weekday} ` +
      `${month} ${day} ${time} UTC ${year}]`,
    LEGEND,
  ];
  return `${lines.join("\n")}\n`;
}

export interface LogEntry {
  /** Start of the interval in seconds, relative to the base time if the log has one. */
  readonly startSeconds: number;
  readonly endSeconds: number;
  /** The tag must not contain commas or white space. */
  readonly tag?: string;
  /** The histogram, or its `encodeBase64` encoding, which is written unchanged. */
  readonly histogram: Histogram | string;
  /** The `max` of an encoded histogram. If it is omitted, the histogram is decoded to find it. */
  readonly max?: number | undefined;
}

/** Formats one log line with its newline. @throws HistogramError HDR_OPTION for an invalid tag. */
export function formatLogInterval(entry: LogEntry): string {
  if (entry.tag !== undefined && /[,\s]/.test(entry.tag)) {
    const tag = JSON.stringify(entry.tag);
    throw new HistogramError("HDR_OPTION", `tag ${tag} must not contain commas or whitespace`);
  }
  const { histogram } = entry;
  const isText = typeof histogram === "string";
  const max = (isText ? (entry.max ?? decodeMaxValue(histogram)) : histogram.max) / MAX_VALUE_RATIO;
  const fields = [
    ...(entry.tag === undefined ? [] : [`Tag=${entry.tag}`]),
    formatFixed(entry.startSeconds, 3),
    formatFixed(entry.endSeconds - entry.startSeconds, 3),
    formatFixed(max, 3),
    isText ? histogram : encodeBase64(histogram),
  ];
  return `${fields.join(",")}\n`;
}
