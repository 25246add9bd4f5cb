import { describe, expect, test } from "vitest";
import { formatYcsbJsonArray, formatYcsbText } from "../../../../reports/addons/ycsb/ycsb-text.ts";
import { encodeBase64 } from "../../../../reports/hdr/codec.ts";
import { Histogram } from "../../../../reports/hdr/histogram.ts";
import { ReportError } from "../../../../reports/model/document.ts";
import type { OperationResult, Row } from "../../../../reports/model/result.ts";
import { makeRow } from "../../fixture.ts";

function encodeValues(values: readonly number[]): string {
  const recorded = new Histogram();
  for (const value of values) recorded.record(value);
  return encodeBase64(recorded);
}

function createOperation(name: string, values: readonly number[], over = {}): OperationResult {
  return {
    operation: name,
    count: values.length,
    returns: { OK: values.length },
    serviceHistogram: encodeValues(values),
    ...over,
  };
}

/** Creates a row of 2000 operations in 1234.9 ms. */
function createRow(perOperation: readonly OperationResult[], over: Partial<Row> = {}): Row {
  const elapsedNs = 1_234_900_000;
  const opsPerSec = 2000 / (elapsedNs / 1e9);
  return makeRow({ over: { perOperation: [...perOperation], elapsedNs, opsPerSec, ...over } });
}

describe("the YCSB text output", () => {
  test("matches YCSB's default exporter line by line", () => {
    const read = createOperation("READ", [1999, 2000, 2001, 2002], {
      returns: { OK: 4, NOT_FOUND: 1 },
    });
    const update = createOperation("UPDATE", [500]);
    expect(formatYcsbText(createRow([read, update]))).toBe(
      [
        "[OVERALL], RunTime(ms), 1234",
        "[OVERALL], Throughput(ops/sec), 1620.7455429497568",
        "[READ], Operations, 4",
        "[READ], AverageLatency(us), 2.0005",
        "[READ], MinLatency(us), 1",
        "[READ], MaxLatency(us), 2",
        "[READ], 50thPercentileLatency(us), 2",
        "[READ], 95thPercentileLatency(us), 2",
        "[READ], 99thPercentileLatency(us), 2",
        "[READ], Return=OK, 4",
        "[READ], Return=NOT_FOUND, 1",
        "[UPDATE], Operations, 1",
        "[UPDATE], AverageLatency(us), 0.5",
        "[UPDATE], MinLatency(us), 0",
        "[UPDATE], MaxLatency(us), 0",
        "[UPDATE], 50thPercentileLatency(us), 0",
        "[UPDATE], 95thPercentileLatency(us), 0",
        "[UPDATE], 99thPercentileLatency(us), 0",
        "[UPDATE], Return=OK, 1",
        "",
      ].join("\n"),
    );
  });

  test.each([
    [1, "1st"],
    [2, "2nd"],
    [3, "3rd"],
    [4, "4th"],
    [11, "11th"],
    [12, "12th"],
    [13, "13th"],
    [21, "21st"],
    [90, "90th"],
    [100, "100th"],
    [99.9, "99.9"],
    [99.99, "99.99"],
  ])("labels percentile %d as %sPercentileLatency(us)", (percentile, name) => {
    const text = formatYcsbText(createRow([createOperation("READ", [5000])]), {
      percentiles: [percentile],
    });
    expect(text).toContain(`[READ], ${name}PercentileLatency(us), 5\n`);
  });

  test("shows service time, response time or both, as measurement.interval selects", () => {
    const both = createRow([
      createOperation("READ", [1000], { responseHistogram: encodeValues([9000]) }),
    ]);
    const max = (interval: "op" | "intended" | "both") =>
      formatYcsbText(both, { interval }).match(/^.*MaxLatency.*$/gm);
    expect(max("op")).toEqual(["[READ], MaxLatency(us), 1"]);
    expect(max("intended")).toEqual(["[READ], MaxLatency(us), 9"]);
    expect(max("both")).toEqual([
      "[READ], MaxLatency(us), 1",
      "[Intended-READ], MaxLatency(us), 9",
    ]);
  });

  test("prints zeros if all operations failed, and only counts without latencies", () => {
    const failed: OperationResult = { operation: "READ", count: 3, returns: { ERROR: 3 } };
    expect(formatYcsbText(createRow([failed]))).toContain(
      "[READ], Operations, 0\n[READ], AverageLatency(us), 0.0\n[READ], MinLatency(us), 0\n",
    );
    const withoutLatencies = createRow([failed]);
    delete withoutLatencies.latencyNs;
    expect(formatYcsbText(withoutLatencies)).toMatch(
      /\[READ\], Operations, 3\n\[READ\], Return=ERROR, 3\n$/,
    );
  });

  test("uses the row's own throughput for a run shorter than a millisecond", () => {
    const text = formatYcsbText(createRow([], { elapsedNs: 500_000, opsPerSec: 2e7 }));
    expect(text).toBe("[OVERALL], RunTime(ms), 0\n[OVERALL], Throughput(ops/sec), 2.0E7\n");
  });

  test("includes failed operations in the throughput, as YCSB does", () => {
    const returns = { OK: 500, ERROR: 1500 };
    const read: OperationResult = { operation: "READ", count: 2000, returns };
    const counts = { operations: 2000, succeeded: 500, errors: 1500, opsPerSec: 500 / 1.2349 };
    const text = formatYcsbText(createRow([read], counts));
    expect(text).toContain(`Throughput(ops/sec), ${2_000_000 / 1234}\n`);
    expect(text).toContain("[READ], Return=OK, 500\n[READ], Return=ERROR, 1500\n");
  });

  test("labels an interrupted run as partial, but not a complete run", () => {
    const options = { engine: "hashlog", intervals: 2, operations: ["READ"] };
    const complete = makeRow({ ...options, over: { partial: false } });
    expect(formatYcsbText(complete)).not.toContain("Partial");
    expect(formatYcsbText({ ...complete, partial: true })).toContain("[OVERALL], Partial, 1\n");
  });

  test("throws a ReportError for a damaged histogram", () => {
    const bad = createRow([createOperation("READ", [], { serviceHistogram: "AAAA" })]);
    expect(() => formatYcsbText(bad)).toThrow(ReportError);
  });
});

test("the YCSB JSON array is formatted as Jackson formats it", () => {
  const text = formatYcsbJsonArray(createRow([]));
  expect(text).toBe(
    [
      "[ {",
      '  "metric" : "OVERALL",',
      '  "measurement" : "RunTime(ms)",',
      '  "value" : 1234',
      "}, {",
      '  "metric" : "OVERALL",',
      '  "measurement" : "Throughput(ops/sec)",',
      '  "value" : 1620.7455429497568',
      "} ]",
    ].join("\n"),
  );
  expect(JSON.parse(text)).toHaveLength(2);
});
