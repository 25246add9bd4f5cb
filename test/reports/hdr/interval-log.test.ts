import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { summarizeLog } from "../../../reports/addons/hlog/log-summary.ts";
import { encodeBase64 } from "../../../reports/hdr/codec.ts";
import type { HistogramError } from "../../../reports/hdr/errors.ts";
import {
  formatLogHeader,
  formatLogInterval,
  IntervalLogReader,
  type LogFilter,
} from "../../../reports/hdr/interval-log.ts";
import { fuzz } from "../../support/fuzz.ts";
import { areEqual, catchHistogramError, recordAll } from "./support.ts";

const START_MS = 1441812279474;

const payload = encodeBase64(recordAll([42]));

/** Returns the offset and start time of each interval that passes the filter. */
function readTimes(text: string, filter: LogFilter = {}): [number, number][] {
  const intervals = [...new IntervalLogReader(text).intervals(filter)];
  return intervals.map((interval) => [interval.offsetSeconds, interval.startSeconds]);
}

function catchLogError(text: string): HistogramError {
  return catchHistogramError(() => summarizeLog(text));
}

describe("writing", () => {
  test("formats the log header", () => {
    const header = { comments: ["[made by hand]", "two\nlines"], startTimeMs: START_MS };
    expect(formatLogHeader({ ...header, baseTimeMs: START_MS - 1000 })).toBe(
      `#[made by hand]
#two
#lines
#[Histogram log format version 1.3]
#[BaseTime: 1441812278.474 (seconds since epoch)]
#[StartTime: 1441812279.474 (seconds since epoch), Wed Sep 09 15:24:39 UTC 2015]
"StartTimestamp","Interval_Length","Interval_Max","Interval_Compressed_Histogram"
`,
    );
    expect(formatLogHeader(header)).not.toContain("BaseTime");
  });

  test("formats an interval with three decimals for its times and its maximum", () => {
    const histogram = recordAll([123_000_000], { significantDigits: 5 });
    const entry = { startSeconds: 1000, endSeconds: 1042, histogram };
    expect(formatLogInterval(entry)).toMatch(/^1000.000,42.000,123.000,HISTFAA[^,]*\n$/);
    expect(formatLogInterval({ ...entry, tag: "READ" })).toMatch(
      /^Tag=READ,1000.000,42.000,123.000,HISTFAA/,
    );
    for (const tag of ["a,b", "a b", "a\nb"]) {
      expect(() => formatLogInterval({ ...entry, tag })).toThrow(
        expect.objectContaining({ code: "HDR_OPTION" }),
      );
    }
  });

  test("a written log reads back unchanged", () => {
    const histograms = [recordAll([1, 2, 3]), recordAll([]), recordAll([2 ** 40])];
    const lines = histograms.map((histogram, i) =>
      formatLogInterval({
        startSeconds: i + 0.25,
        endSeconds: i + 1.5,
        histogram,
        ...(i === 1 ? { tag: "UPDATE" } : {}),
      }),
    );
    const header = formatLogHeader({ startTimeMs: START_MS, baseTimeMs: START_MS });
    for (const text of [
      header + lines.join(""),
      (header + lines.join("")).replaceAll("\n", "\r\n"),
    ]) {
      const reader = new IntervalLogReader(text);
      const intervals = [...reader.intervals()];
      expect(reader.startTimeSeconds).toBe(1441812279.474);
      expect(intervals.map((interval) => interval.tag)).toEqual([null, "UPDATE", null]);
      expect(intervals.map((interval) => interval.line)).toEqual([5, 6, 7]);
      expect(intervals.map((interval) => interval.offsetSeconds)).toEqual([0.25, 1.25, 2.25]);
      expect(intervals.map((interval) => interval.lengthSeconds)).toEqual([1.25, 1.25, 1.25]);
      expect(intervals[2]!.startSeconds).toBeCloseTo(1441812281.724, 6);
      intervals.forEach((interval, i) => {
        expect(areEqual(interval.histogram, histograms[i]!)).toBe(true);
      });
    }
  });
});

describe("timestamps", () => {
  const line = (timestamp: string) => `${timestamp},1.000,0.042,${payload}\n`;
  const start = "#[StartTime: 1441812279.474 (seconds since epoch), some date]\n";

  test("small timestamps are offsets from the start", () => {
    expect(readTimes(start + line("0.127") + line("5.132"))).toEqual([
      [0.127, 1441812279.601],
      [5.132, 1441812284.606],
    ]);
  });

  test("timestamps within a year of the start time are absolute", () => {
    expect(readTimes(start + line("1441812280.474"))).toEqual([[1, 1441812280.474]]);
    const year = 365 * 24 * 3600;
    // Exactly one year before the start is still absolute; anything earlier is an offset.
    expect(readTimes(start + line(String(1441812279.474 - year)))[0]![0]).toBe(-year);
    const offset = 1441812279 - year - 1;
    expect(readTimes(start + line(String(offset)))[0]![0]).toBe(offset);
  });

  test("a BaseTime comment, even one of zero, is added to every timestamp", () => {
    const base = "#[BaseTime: 1441812279.000 (seconds since epoch)]\n";
    expect(readTimes(base + start + line("1.474"))).toEqual([[1, 1441812280.474]]);
    const zero = "#[BaseTime: 0.000 (seconds since epoch)]\n";
    expect(readTimes(zero + start + line("1441812281.474"))[0]![0]).toBe(2);
  });

  test("trailing white space and empty lines are ignored", () => {
    expect(readTimes(`${start}  \n${line("0.5").replace("\n", "  \r\n")}\n\n`)).toHaveLength(1);
  });

  test("a log without a StartTime comment starts at its first interval", () => {
    const text = line("1441812280.5") + line("1441812282.5");
    expect(readTimes(text)).toEqual([
      [0, 1441812280.5],
      [2, 1441812282.5],
    ]);
    expect(summarizeLog(text).startTimeSeconds).toBe(1441812280.5);
    expect(readTimes(line("7.5") + line("8.5"))).toEqual([
      [0, 7.5],
      [1, 8.5],
    ]);
    const base = "#[BaseTime: 1441812279.000 (seconds since epoch)]\n";
    expect(readTimes(base + line("3.5"))).toEqual([[0, 1441812282.5]]);
  });

  test("the second of two concatenated logs uses its own start time", () => {
    const later = start.replace("1441812279.474", "1441812379.474");
    expect(readTimes(start + line("0.5") + later + line("0.5")).map(([offset]) => offset)).toEqual([
      0.5, 100.5,
    ]);
  });

  test("a time filter includes both of its bounds exactly", () => {
    for (const shift of [0, 1441812279.474]) {
      const text = start + [5, 5.132, 19.131, 20].map((at) => line(String(at + shift))).join("");
      const kept = (filter: LogFilter) => readTimes(text, filter).map(([offset]) => offset);
      expect(kept({ fromSeconds: 5.132, toSeconds: 19.131 })).toEqual([5.132, 19.131]);
      expect(kept({ fromSeconds: 5, toSeconds: 20 })).toEqual([5, 5.132, 19.131, 20]);
      expect(kept({ fromSeconds: 5.133 })).toEqual([19.131, 20]);
      expect(kept({ toSeconds: 5.131 })).toEqual([5]);
    }
  });

  test("a filter can select a tag, and excluded intervals are not decoded", () => {
    const text = `${start}Tag=A,${line("1")}${line("2")}Tag=B,3,1,1,damaged\n`;
    const offsets = (filter: LogFilter) => readTimes(text, filter).map(([offset]) => offset);
    expect(offsets({ tag: "A" })).toEqual([1]);
    expect(offsets({ tag: null })).toEqual([2]);
    expect(offsets({ toSeconds: 2 })).toEqual([1, 2]);
    expect(catchLogError(text).line).toBe(4);
  });
});

test.each([
  ["pauses of an event loop, in micro seconds", "microseconds"],
  ["latency (us)", "microseconds"],
  ["unit: ms", "milliseconds"],
  ["Values are in NSEC, one way", "nanoseconds"],
  ["ringbench: lsm, get, run 1, service time in nanoseconds", "nanoseconds"],
  ["used in a museum", null],
  ["[StartTime: 1438867590.285 (seconds since epoch)]", null],
  ["values in us, maxima in ms", null],
])("the comment %j names the unit %s", (comment, unit) => {
  const summary = summarizeLog(`#${comment}\n0.1,1.0,2.8,${payload}\n`);
  expect(summary.unit).toBe(unit);
});

test.each([
  "StartTimestamp,Interval_Length,Interval_Max,Interval_Compressed_Histogram",
  '"Tag","StartTimestamp","Interval_Length","Interval_Max","Interval_Compressed_Histogram"',
  "time,length,max,histogram",
])("the column header %s is not read as an interval", (names) => {
  const log = `${names}\n0.1,1.0,2.8,${payload}\n`;
  expect(summarizeLog(log + log).intervals).toBe(2);
  expect(catchLogError(`${names},more,and more\n`).message).toContain("line 1");
});

describe("an invalid line is reported with its line number", () => {
  test.each([
    ["a missing histogram", `1,1,1`],
    ["an extra field", `1,1,1,${payload},1`],
    ["a word in place of a number", `one,1,1,${payload}`],
    ["an empty number", `1,,1,${payload}`],
    ["a hexadecimal number", `1,0x10,1,${payload}`],
    ["a number that overflows a double", `1e999,1,1,${payload}`],
    ["a truncated histogram", `1,1,1,${payload.slice(0, -8)}`],
    ["invalid base64", `1,1,1,!${payload}`],
    ["an invalid start time", `#[StartTime: yesterday (seconds since epoch)]`],
    ["free text", `hello`],
  ])("%s", (_, line) => {
    const error = catchLogError(`#comment\n\n1,1,1,${payload}\n${line}\n`);
    expect([error.code, error.line]).toEqual(["HDR_LOG", 4]);
  });

  test("the histogram's decoding error is kept as the cause", () => {
    const cause = catchLogError(`1,1,1,${payload.slice(0, 12)}\n`).cause as HistogramError;
    expect([cause.code, cause.position]).toEqual(["HDR_FORMAT", 4]);
  });
});

test("a corrupt log is either summarised or rejected with HDR_LOG", () => {
  const lines = ["", "Tag=A,", "Tag=B,"].map((tag, i) => `${tag}${i}.5,1.0,42.0,${payload}\n`);
  fuzz({
    samples: [Buffer.from(formatLogHeader({ startTimeMs: START_MS }) + lines.join(""))],
    rejectionCodes: ["HDR_LOG"],
    accepts(input) {
      const text = Buffer.from(input).toString();
      const { intervals, tags, startTimeSeconds } = summarizeLog(text);
      assert.strictEqual(
        tags.reduce((sum, tag) => sum + tag.intervals, 0),
        intervals,
      );
      const numbers = [...new IntervalLogReader(text).intervals()].flatMap((it) => [
        ...[it.offsetSeconds, it.startSeconds, it.lengthSeconds, it.loggedMax],
        it.histogram.totalCount,
      ]);
      assert([startTimeSeconds, ...numbers].every(Number.isFinite), `${numbers}`);
      return true;
    },
  });
});
