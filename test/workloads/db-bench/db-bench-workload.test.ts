import { describe, expect, test } from "vitest";
import {
  countDbBenchOperations,
  DB_BENCHMARK_NAMES,
  findDbBenchmark,
} from "../../../workloads/db-bench/benchmarks.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { computeChiSquarePValue } from "../generators/chi-square.ts";
import { createBlankOperation, decodeLatin1, takeClientOperations } from "../operation.ts";

function createWorkload(benchmark: string, records = 1000, operations = records): DbBenchWorkload {
  return new DbBenchWorkload({ benchmark, records, operations, seed: 1 });
}

/** Formats a key as db_bench does: the number in eight big-endian bytes, padded with "0". */
function formatKey(keyNumber: number, bytes = 16): string {
  const key = Buffer.alloc(bytes, "0");
  key.writeBigUInt64BE(BigInt(keyNumber), 0);
  return key.toString("latin1");
}

describe("db_bench", () => {
  test("fillseq writes every key in order, interleaving the clients", () => {
    const keys = takeClientOperations(createWorkload("fillseq").runClient(0, 1), 1000);
    keys.forEach((put, i) => {
      expect(put.kind).toBe(OperationKind.insert);
      expect(put.keyNumber).toBe(i);
      expect(decodeLatin1(put.key)).toBe(formatKey(i));
      expect(put.value.length).toBe(100);
      expect(put.field).toBe(-1);
    });
    const second = takeClientOperations(createWorkload("fillseq").runClient(1, 3), 3).map(
      (put) => put.keyNumber,
    );
    expect(second).toEqual([1, 4, 7]);
  });

  test("fillrandom draws with replacement, so it writes about 63 % of the keys", () => {
    const puts = takeClientOperations(createWorkload("fillrandom", 20_000).runClient(0, 1), 20_000);
    const distinct = new Set(puts.map((put) => put.keyNumber)).size;
    expect(distinct / 20_000).toBeCloseTo(1 - 1 / Math.E, 1.9);
  });

  test("random benchmarks draw uniformly from all records", () => {
    const names = ["overwrite", "readrandom", "readmissing", "seekrandom", "deleterandom"];
    for (const name of [...names, "fillrandom", "readwhilewriting"]) {
      const counts = new Array<number>(100).fill(0);
      for (const { keyNumber } of takeClientOperations(
        createWorkload(name, 100).runClient(0, 1),
        20_000,
      )) {
        counts[keyNumber] = counts[keyNumber]! + 1;
      }
      expect(computeChiSquarePValue(counts, new Array(100).fill(0.01)), name).toBeGreaterThan(1e-4);
    }
  });

  test("readmissing reads keys that are one byte longer than the stored keys", () => {
    for (const read of takeClientOperations(createWorkload("readmissing").runClient(0, 1), 20)) {
      expect(decodeLatin1(read.key)).toBe(formatKey(read.keyNumber, 17));
    }
  });

  test("the load phase writes each key once, out of order, for any client count", () => {
    for (const clients of [1, 3, 7]) {
      const workload = createWorkload("readrandom");
      const keys: number[] = [];
      for (let index = 0; index < clients; index++) {
        const count = workload.loadCount(index, clients);
        const inserts = takeClientOperations(workload.loadClient(index, clients), count);
        keys.push(...inserts.map((insert) => insert.keyNumber));
      }
      expect(new Set(keys).size).toBe(1000);
      expect(keys).toHaveLength(1000);
      expect(keys.slice(0, 10)).not.toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    }
  });

  test("readseq and readreverse are a single scan from the first or the last key", () => {
    const [forward] = takeClientOperations(createWorkload("readseq", 500, 400).runClient(0, 1), 1);
    expect(forward).toMatchObject({ kind: OperationKind.scan, keyNumber: 0, scanLength: 400 });
    const [backward] = takeClientOperations(createWorkload("readreverse", 500).runClient(0, 1), 1);
    expect(backward).toMatchObject({ kind: OperationKind.scan, keyNumber: 499, scanLength: 500 });
    expect(findDbBenchmark("readseq")).toMatchObject({ shape: "scan", reverse: false });
    expect(findDbBenchmark("readreverse")).toMatchObject({ shape: "scan", reverse: true });
    expect(
      takeClientOperations(createWorkload("seekrandom").runClient(0, 1), 1)[0]!.scanLength,
    ).toBe(1);
  });

  test("values do not repeat within the value pool, and may be empty", () => {
    const client = createWorkload("fillrandom").runClient(0, 1);
    const values = takeClientOperations(client, 2000).map((put) => decodeLatin1(put.value));
    expect(new Set(values).size).toBe(2000);
    const empty = new DbBenchWorkload({
      benchmark: "fillseq",
      records: 10,
      operations: 10,
      seed: 1,
      valueBytes: 0,
    });
    expect(takeClientOperations(empty.runClient(0, 1), 3)[2]!.value.length).toBe(0);
  });

  test("key numbers above 2^32 are encoded, and each benchmark yields its operation", () => {
    const huge = new DbBenchWorkload({
      benchmark: "readrandom",
      records: 2 ** 45,
      operations: 1,
      seed: 2,
    });
    for (const read of takeClientOperations(huge.runClient(0, 1), 20))
      expect(decodeLatin1(read.key)).toBe(formatKey(read.keyNumber));
    for (const name of DB_BENCHMARK_NAMES) {
      const filled = createBlankOperation();
      filled.keyNumber = -1;
      createWorkload(name).runClient(0, 1).next(filled);
      expect(filled.keyNumber).toBeGreaterThanOrEqual(0);
      if (name !== "mixgraph") expect(filled.kind, name).toBe(findDbBenchmark(name).kind);
      expect(findDbBenchmark(name).store).toBe(/^fill/.test(name) ? "empty" : "filled");
    }
  });

  test("fillsync runs 1/1000 of the operations on 1/1000 of the keys", () => {
    const synced = createWorkload("fillsync", 50_000, 50);
    expect(synced.keyCount).toBe(50);
    expect(synced.recordCount).toBe(50_000);
    const keys = new Set(
      takeClientOperations(synced.runClient(0, 1), 2000).map((put) => put.keyNumber),
    );
    expect(Math.max(...keys)).toBe(49);
    expect(createWorkload("fillsync", 10).keyCount).toBe(1);
    const operations = (name: string, requested: number) =>
      countDbBenchOperations(findDbBenchmark(name), requested);
    expect(operations("fillsync", 1e6)).toBe(1000);
    expect(operations("fillsync", 999)).toBe(1);
    expect(operations("compact", 1e6)).toBe(1);
    expect(operations("readrandom", 1e6)).toBe(1e6);
  });

  test("fillbatch writes in key order", () => {
    const operation = createBlankOperation();
    createWorkload("fillbatch").runClient(0, 1).next(operation);
    expect(operation.group!.keyNumbers).toEqual(Array.from({ length: 1000 }, (_, i) => i));
  });

  test("the benchmark list starts with the fills and ends with deleterandom", () => {
    const stores = DB_BENCHMARK_NAMES.map((name) => findDbBenchmark(name).store);
    expect(stores.lastIndexOf("empty")).toBe(
      stores.filter((store) => store === "empty").length - 1,
    );
    expect(DB_BENCHMARK_NAMES.at(-1)).toBe("deleterandom");
  });

  test("the same seed and client produce the same operations", () => {
    const stream = (index: number) =>
      takeClientOperations(createWorkload("fillrandom").runClient(index, 2), 100);
    expect(stream(0)).toEqual(stream(0));
    expect(stream(0)).not.toEqual(stream(1));
  });

  test("invalid options are rejected with a message that names them", () => {
    const good = { benchmark: "fillseq", records: 10, operations: 10, seed: 1 };
    expect(() => new DbBenchWorkload({ ...good, benchmark: "readrandm" })).toThrow(
      'unknown benchmark "readrandm"; did you mean "readrandom"?',
    );
    expect(() => new DbBenchWorkload({ ...good, records: 0 })).toThrow("records must be");
    expect(() => new DbBenchWorkload({ ...good, keyBytes: 7 })).toThrow("key size must be");
    expect(() => new DbBenchWorkload({ ...good, compressionRatio: 2 })).toThrow("ratio");
  });
});
