import { expect, test } from "vitest";
import {
  computeOperationRate,
  getTotalLatencies,
  mergeOperationHistograms,
} from "../../../../reports/analysis/metrics/latencies.ts";
import { encodeBase64 } from "../../../../reports/hdr/codec.ts";
import { Histogram } from "../../../../reports/hdr/histogram.ts";
import type { OperationResult } from "../../../../reports/model/result.ts";
import { makeRow } from "../../fixture.ts";

function createOperation(
  name: string,
  count: number,
  returns: Record<string, number>,
): OperationResult {
  const histogram = new Histogram();
  histogram.recordCount(1000, count);
  return { operation: name, count, returns, serviceHistogram: encodeBase64(histogram) };
}

test("the per-record latency of scans is not counted as an additional operation", () => {
  const scans = createOperation("SCAN", 90, { OK: 90 });
  const perRecord = createOperation("SCAN-LATENCY-PER-RECORD", 90, { OK: 90 });
  const perOperation = [createOperation("INSERT", 10, { OK: 10 }), scans, perRecord];
  const row = makeRow({ over: { perOperation, operations: 100, succeeded: 100 } });
  expect(mergeOperationHistograms([row], "service", undefined)!.totalCount).toBe(100);
});

test("the rate of an operation counts only requests that did not fail", () => {
  const row = makeRow({ over: { elapsedNs: 2e9 } });
  const rate = (name: string, returns: Record<string, number>) =>
    computeOperationRate(row, createOperation(name, 100, returns));
  expect(rate("READ", { OK: 50, NOT_FOUND: 10, ERROR: 40 })).toBe(30);
  expect(rate("READ", { ERROR: 100 })).toBeUndefined();
  expect(rate("READ-FAILED", {})).toBeUndefined();
});

test("histograms are decoded once for all metrics of an open loop", () => {
  const open = { kind: "open", arrivals: "poisson", ratePerSec: 5, clients: 8 } as const;
  const row = makeRow({ loop: { ...open, invalid: false } });
  const { perOperation } = row;
  let reads = 0;
  Object.defineProperty(row, "perOperation", { get: () => ++reads && perOperation });
  const first = getTotalLatencies(row);
  const readsAfterFirstCall = reads;
  expect(first.service!.p50).toBeLessThan(first.response!.p50);
  expect(getTotalLatencies(row)).toEqual(first);
  expect(reads).toBe(readsAfterFirstCall);
});
