import { expect, test } from "vitest";
import { findMetric } from "../../../reports/analysis/metrics/metrics.ts";
import { describeUncountedMetric, findRowProblems } from "../../../reports/analysis/validity.ts";
import { makeRow } from "../fixture.ts";

const METRIC = findMetric("writeAmplification")!;
const ROW = makeRow({ intervals: 1, warmupIntervals: 0 });

test("a metric that RocksDB has not counted names the setting, and blames no compaction", () => {
  const stats = { compactionDebtBytes: 2 ** 30 };
  const row = { ...ROW, store: { engine: "rocksdb-native" }, stats };
  expect(describeUncountedMetric([row], METRIC)).toContain("statistics=true");
  expect(findRowProblems(row, METRIC)).toEqual([]);
  const counted = { ...row, stats: { ...stats, writeAmplification: 2, bytesWritten: { log: 1 } } };
  expect(describeUncountedMetric([counted], METRIC)).toBeUndefined();
  expect(findRowProblems(counted, METRIC)).toMatchObject([{ kind: "compactions behind" }]);
});

test("other engines and metrics get no such advice", () => {
  const row = { ...ROW, store: { engine: "lmdb" }, stats: {} };
  expect(describeUncountedMetric([row], METRIC)).toBeUndefined();
  const rocksdb = { ...row, store: { engine: "rocksdb-native" } };
  expect(describeUncountedMetric([rocksdb], findMetric("writeP99")!)).toBeUndefined();
});
