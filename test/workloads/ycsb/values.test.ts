import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  createCompressiblePool,
  createPoolViews,
  createYcsbPool,
} from "../../../workloads/buffers.ts";
import { measureCompression } from "../../../workloads/compression.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import { Random } from "../../../workloads/random.ts";
import { resolveProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { KeyWriter } from "../../../workloads/ycsb/key.ts";
import { RecordLayout } from "../../../workloads/ycsb/record.ts";
import { IntegritySource } from "../../../workloads/ycsb/values.ts";
import { computeChiSquarePValue } from "../generators/chi-square.ts";
import { createBlankOperation } from "../operation.ts";
import { getField } from "./record-fields.ts";

function createWorkload(...overrides: string[]): CoreWorkload {
  const base = ["recordcount=2000", "operationcount=1000"];
  return new CoreWorkload(resolveProperties([], [...base, ...overrides]), { name: "test" });
}

describe("YCSB's random bytes", () => {
  test("byte i of each value is uniform under YCSB's bit mask for position i modulo 6", () => {
    const pool = createYcsbPool(new Random(1), 100, 0);
    expect(pool.length).toBeGreaterThanOrEqual(4 * 1024 * 1024);
    expect(pool.length % 100).toBe(0);
    const masks = [31, 63, 95, 31, 63, 95];
    for (let position = 0; position < 100; position++) {
      const mask = masks[position % 6]!;
      // Each bit that the mask keeps is uniform. For example, 95 keeps bits 0 to 4 and bit 6.
      const values = Array.from({ length: 128 }, (_, v) => v).filter((v) => (v & ~mask) === 0);
      const probabilities = new Array<number>(256).fill(0);
      for (const value of values) probabilities[value + 32] = 1 / values.length;
      const counts = new Array<number>(256).fill(0);
      for (let at = position; at < pool.length; at += 100)
        counts[pool[at]!] = counts[pool[at]!]! + 1;
      expect(computeChiSquarePValue(counts, probabilities), `byte ${position}`).toBeGreaterThan(
        1e-5,
      );
    }
  });

  test("compress like YCSB's: to 0.79 with deflate, and hardly at all with lz4", () => {
    const ratios = measureCompression(createWorkload());
    expect(ratios.sampleBytes).toBeGreaterThan(250_000);
    expect(ratios.deflate).toBeCloseTo(0.79, 1.9);
    expect(ratios.lz4).toBeGreaterThan(0.95);
  });
});

describe("compressibility", () => {
  test("each 100-byte piece repeats a random prefix, as in db_bench", () => {
    const pool = createCompressiblePool(new Random(2), 0.3, 0);
    for (const start of [0, 100, 5000]) {
      const piece = pool.subarray(start, start + 100);
      piece.forEach((byte, i) => {
        expect(byte).toBe(piece[i % 30]);
        expect(byte >= 32 && byte < 127).toBe(true);
      });
      expect(new Set(piece).size).toBeGreaterThan(10);
    }
    expect(new Set(createCompressiblePool(new Random(2), 0, 0).subarray(0, 100)).size).toBe(1);
  });

  test.each([0.25, 0.5, 0.75, 1])("lz4 achieves approximately the requested ratio %f", (ratio) => {
    const ycsb = measureCompression(createWorkload(`ringbench.compressionratio=${ratio}`));
    const options = { benchmark: "fillseq", records: 5000, operations: 5000, seed: 1 };
    const dbBench = measureCompression(
      new DbBenchWorkload({ ...options, compressionRatio: ratio }),
    );
    for (const ratios of [ycsb, dbBench]) {
      expect(ratios.lz4).toBeGreaterThan(ratio - 0.02);
      expect(ratios.lz4).toBeLessThan(ratio + 0.1);
      expect(ratios.deflate).toBeLessThan(ratios.lz4!);
    }
  });

  test("empty values have a compression ratio of 1", () => {
    expect(measureCompression(createWorkload("fieldlength=0"))).toEqual({
      sampleBytes: 0,
      lz4: 1,
      deflate: 1,
    });
  });
});

test("views of a pool lie within it, at offsets that are multiples of the unit", () => {
  const pool = new Uint8Array(1005);
  const views = createPoolViews(new Random(3), pool, { length: 200, unit: 10, count: 500 });
  expect(views).toHaveLength(500);
  for (const view of views) {
    expect(view.length).toBe(200);
    expect(view.byteOffset % 10).toBe(0);
  }
  expect(Math.max(...views.map((view) => view.byteOffset))).toBe(800);
});

describe("field length distributions", () => {
  function listFieldLengths(core: CoreWorkload, records: number): number[] {
    const client = core.loadClient(0, 1);
    const filled = createBlankOperation();
    const lengths: number[] = [];
    for (let i = 0; i < records; i++) {
      client.next(filled);
      for (let field = 0; field < core.fieldCount; field++) {
        lengths.push(getField(core.layout, filled.value, field).length);
      }
    }
    return lengths;
  }

  function countLengths(lengths: readonly number[]): number[] {
    const counts = new Array<number>(Math.max(...lengths) + 1).fill(0);
    for (const length of lengths) counts[length] = counts[length]! + 1;
    return counts;
  }

  test("constant gives every field the same length", () => {
    expect(new Set(listFieldLengths(createWorkload("fieldlength=37"), 100))).toEqual(new Set([37]));
  });

  test("uniform covers the minimum to the maximum", () => {
    const settings = ["fieldlengthdistribution=uniform", "minfieldlength=5", "fieldlength=24"];
    const probabilities = Array.from({ length: 25 }, (_, length) => (length < 5 ? 0 : 1 / 20));
    expect(
      computeChiSquarePValue(
        countLengths(listFieldLengths(createWorkload(...settings), 2000)),
        probabilities,
      ),
    ).toBeGreaterThan(1e-4);
  });

  test("zipfian favours the minimum", () => {
    const settings = ["fieldlengthdistribution=zipfian", "minfieldlength=5", "fieldlength=24"];
    const counts = countLengths(listFieldLengths(createWorkload(...settings), 2000));
    expect(counts.slice(0, 5)).toEqual([0, 0, 0, 0, 0]);
    expect(counts[5]! / 20_000).toBeCloseTo(1 / 3.654, 1.5);
    expect(counts[5]!).toBeGreaterThan(counts[6]!);
  });

  test("histogram uses the file contents that the caller provides", () => {
    const resolved = resolveProperties(
      ["recordcount=2000\nfieldlengthdistribution=histogram\nfieldlengthhistogram=lengths.txt"],
      [],
    );
    expect(resolved.core.fieldLengthHistogramFile).toBe("lengths.txt");
    const fieldLengthHistogram = "BlockSize\t50\n0\t9\n1\t10\n2\t1\n";
    const core = new CoreWorkload(resolved, { name: "test", fieldLengthHistogram });
    const counts = countLengths(listFieldLengths(core, 1000));
    expect(counts[50]! / 10_000).toBeCloseTo(0.5, 1.5);
    expect(counts[50]! + counts[100]!).toBe(10_000);
    expect(() => new CoreWorkload(resolved, { name: "test" })).toThrow("lengths.txt");
  });
});

/** Returns one field's value, and checks that it is the same alone and within a record. */
function generateIntegrityValue(key: string, field: number, length: number): string {
  const layout = new RecordLayout({
    fieldCount: field + 1,
    fieldLengthMaxBytes: length,
    constant: true,
  });
  const source = new IntegritySource(layout, "field");
  const bytes = Buffer.from(key, "latin1");
  const fromRecord = getField(layout, source.record(bytes), field);
  const value = Buffer.from(fromRecord).toString("latin1");
  expect(Buffer.from(source.field(bytes, field)).toString("latin1")).toBe(value);
  return value;
}

/**
 * Reference implementation of YCSB's dataintegrity values: append ":" and Java's hashCode of the
 * string so far until it is long enough, then truncate.
 */
function computeReferenceValue(key: string, field: string, length: number): string {
  let value = `${key}:${field}`;
  while (value.length < length) {
    value += ":";
    let hash = 0;
    for (const character of value) hash = (Math.imul(31, hash) + character.charCodeAt(0)) | 0;
    value += `${hash}`;
  }
  return value.slice(0, length);
}

test("dataintegrity values match YCSB's for keys 0 and 1", () => {
  const key = (number: number) =>
    Buffer.from(new KeyWriter({ hashed: true, zeroPadding: 1 }).write(number)).toString("latin1");
  expect(generateIntegrityValue(key(0), 0, 100)).toBe(
    "user6284781860667377211:field0:-56807877:2032869390:-165488160:1762371712:-169193395:" +
      "-1039977118:-10",
  );
  expect(generateIntegrityValue(key(1), 9, 100)).toBe(
    "user8517097267634966620:field9:-557952544:-154748015:-999445747:39902524:407413116:" +
      "601987099:1564411",
  );
  expect(generateIntegrityValue("user5", 3, 20)).toBe("user5:field3:9172561");
});

test("dataintegrity values match the reference for every field and length", async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.nat(20), fc.nat(300), (number, field, length) => {
      const key = `user${number}`;
      expect(generateIntegrityValue(key, field, length)).toBe(
        computeReferenceValue(key, `field${field}`, length),
      );
    }),
    { seed: 1, numRuns: 500 },
  );
});
