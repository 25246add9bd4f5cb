import { expect, test } from "vitest";
import { computeRowLatencyNs } from "../../../../reports/analysis/quorum/latency.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeQuorumRow } from "../../quorum-fixture.ts";

function createRow(...entries: [operation: string, count: number, p50: number][]): Row {
  const row = makeQuorumRow({ r: 1, w: 1 });
  const perOperation = entries.map(([operation, count, p50]) => {
    return { operation, count, returns: { OK: count }, service: { ...row.latencyNs!, p50 } };
  });
  return { ...row, perOperation };
}

test("the medians of reads and writes are weighted by their numbers", () => {
  expect(computeRowLatencyNs(createRow(["READ", 75, 100], ["UPDATE", 25, 500]))).toBe(200);
  expect(computeRowLatencyNs(createRow(["SCAN", 10, 100]))).toBe(100);
});

test("a read-modify-write counts as one read and one write", () => {
  const row = createRow(["READ", 150, 100], ["UPDATE", 50, 500], ["READ-MODIFY-WRITE", 50, 600]);
  expect(computeRowLatencyNs(row)).toBe(200);
});
