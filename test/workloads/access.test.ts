// Tests batches, multi-gets, misses, scan modes and key shapes on every workload that takes them.

import { deflateRawSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { createWorkloadByName, WORKLOAD_NAMES } from "../../workloads/catalogue.ts";
import { DbBenchWorkload } from "../../workloads/db-bench/db-bench-workload.ts";
import { KEY_SHAPES, KeyBuffer } from "../../workloads/keys.ts";
import { type Operation, OperationKind, type Workload } from "../../workloads/workload.ts";
import { createBlankOperation } from "./operation.ts";

type Options = Partial<Parameters<typeof createWorkloadByName>[1]>;

const RECORDS = 1000;
const { read, insert, scan, delete: remove } = OperationKind;
const toHex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");

function create(name: string, options: Options = {}): Workload {
  const sizes = { records: RECORDS, operations: 0, valueBytes: 10, seed: 1, clients: 1 };
  const properties = name === "large-values" ? { valuesize: "10" } : {};
  return createWorkloadByName(name, { ...sizes, properties, ...options });
}

function listLoadedKeys(workload: Workload): string[] {
  const client = workload.loadClient(0, 1);
  const operation = createBlankOperation();
  return Array.from({ length: workload.loadCount(0, 1) }, () => {
    client.next(operation);
    return toHex(operation.key);
  });
}

/** Returns the calls of one client, whose inserts are acknowledged at once. */
function takeCalls(workload: Workload, count: number) {
  const client = workload.runClient(0, 1);
  const operation: Operation = createBlankOperation();
  return Array.from({ length: count }, () => {
    client.next(operation);
    const { kind, key, keyNumber, group, range, field } = operation;
    const numbers = group?.keyNumbers.slice(0, group.count) ?? [keyNumber];
    if (kind === insert) for (const number of numbers) workload.acknowledge(number);
    const keys = (group?.keys.slice(0, group.count) ?? [key]).map(toHex);
    const bounds = range && { ...range, gte: toHex(range.gte), lt: range.lt && toHex(range.lt) };
    return { kind, keys, range: bounds, field };
  });
}

const BATCHED = WORKLOAD_NAMES.filter((name) => name !== "trace" && name !== "workloadf");

test.each(BATCHED)("%s keeps its shares in calls with several keys", (name) => {
  const options = { operations: 0, batch: 5, multiGet: 3 };
  const properties = name === "diurnal" ? { properties: { days: "1000" } } : {};
  const workload = create(name, { ...options, ...properties });
  const stored = new Set(listLoadedKeys(workload));
  const calls = takeCalls(workload, 4000);
  const wrong = calls.filter(({ kind, keys, field }) => {
    const size = kind === read ? 3 : kind === scan ? 1 : 5;
    const isPossible = keys.every((key) => {
      if (kind === remove) return stored.delete(key);
      if (kind === insert) return !stored.has(key) && stored.add(key);
      return kind === scan || stored.has(key);
    });
    return keys.length !== size || !isPossible || field !== -1;
  });
  expect(wrong).toEqual([]);
  const keyCount = calls.reduce((sum, { keys }) => sum + keys.length, 0);
  expect(keyCount / calls.length / workload.access!.keysPerCall).toBeCloseTo(1, 1);
});

test("a batch has its own copy of values that a client reuses", () => {
  const properties = {
    fieldlengthdistribution: "uniform",
    readproportion: "0",
    updateproportion: "1",
  };
  const operation = createBlankOperation();
  create("workloada", { batch: 8, valueBytes: 500, properties }).runClient(0, 1).next(operation);
  const buffers = operation.group!.values.map(({ buffer }) => buffer);
  expect(new Set(buffers).size).toBe(8);
});

test("batches of inserts and deletes keep half of the store, and never become updates", () => {
  const shares = { insertproportion: "0.5", deleteproportion: "0.5" };
  const properties = { readproportion: "0", updateproportion: "0", ...shares };
  let live = RECORDS;
  const sizes = takeCalls(create("mix", { batch: 200, properties }), 300).map(({ kind, keys }) => {
    expect([insert, remove]).toContain(kind);
    live += kind === insert ? keys.length : -keys.length;
    return live;
  });
  expect(Math.min(...sizes)).toBe(600);
});

test("a scan mode leaves the keys of a mix without scans as they are", () => {
  expect(create("mix", { scanMode: "prefix" }).dataSet).toBe(create("mix").dataSet);
});

test("a batch of deletes ends before the last record", () => {
  const properties = { readproportion: "0", updateproportion: "0", deleteproportion: "1" };
  const [first, second] = takeCalls(create("mix", { records: 5, batch: 8, properties }), 2);
  expect(first!.keys).toHaveLength(4);
  expect(second!.kind).toBe(OperationKind.update);
});

test.each(["mix", "workloadb", "mixgraph"])(
  "misses change only the keys of reads in %s",
  (name) => {
    const workload = create(name, { misses: 0.9 });
    const stored = new Set(listLoadedKeys(workload));
    const calls = takeCalls(workload, 4000);
    const plain = takeCalls(create(name), 4000);
    const reads = calls.filter(({ kind }) => kind === read);
    const absent = reads.filter(({ keys }) => !stored.has(keys[0]!));
    expect(absent.length / reads.length / 0.9).toBeCloseTo(1, 1);
    expect(calls.filter(({ keys }, i) => !keys[0]!.startsWith(plain[i]!.keys[0]!))).toEqual([]);
  },
);

describe("the shape of keys", () => {
  const properties = {
    keysize: "32",
    readproportion: "0",
    updateproportion: "0",
    insertproportion: "1",
  };

  test.each([
    ["padded", 0, 0.3],
    ["random", 1, 1.01],
    ["rising", 0.75, 0.9],
  ] as const)("%s keys compress to between %f and %f of their size", (keyShape, min, max) => {
    const keys = listLoadedKeys(create("mix", { keyShape, properties })).sort();
    const bytes = Buffer.from(keys.join(""), "hex");
    expect(new Set(keys).size).toBe(RECORDS);
    expect(deflateRawSync(bytes).length / bytes.length).toBeGreaterThan(min);
    expect(deflateRawSync(bytes).length / bytes.length).toBeLessThan(max);
  });

  test("rising keys are loaded and inserted in order", () => {
    const workload = create("mix", { keyShape: "rising", properties });
    const keys = [
      ...listLoadedKeys(workload),
      ...takeCalls(workload, 100).flatMap(({ keys }) => keys),
    ];
    expect(keys).toEqual(keys.toSorted());
  });

  test.each(["mix", "diurnal"])("the popular rising keys of %s are not neighbours", (name) => {
    const workload = create(name, { keyShape: "rising" });
    const oldest = new Set(listLoadedKeys(workload).slice(0, RECORDS / 10));
    const calls = takeCalls(workload, 2000);
    expect(calls.filter(({ keys }) => oldest.has(keys[0]!)).length / 2000).toBeLessThan(0.35);
  });

  test.each(KEY_SHAPES)("fillseq writes %s keys in order", (keyShape) => {
    const sizes = { records: RECORDS, operations: RECORDS, seed: 1, keyShape };
    const workload = new DbBenchWorkload({ benchmark: "fillseq", ...sizes });
    const keys = takeCalls(workload, RECORDS).flatMap((call) => call.keys);
    expect(keys).toEqual(listLoadedKeys(workload).sort());
  });

  test.each([31, 32, 33, 53])("spread keys of %i bits sort like their numbers", (bits) => {
    const buffer = new KeyBuffer(8, "random");
    const numbers = [0, 1, 2, 2 ** (bits - 1) - 1, 2 ** (bits - 1), 2 ** bits - 2, 2 ** bits - 1];
    const keys = numbers.map((number) => {
      buffer.setSpread(number, bits);
      return toHex(buffer.bytes);
    });
    expect([...new Set(keys)].sort()).toEqual(keys);
  });

  test("each shape, and prefixes, make another data set", () => {
    const scans = { scanproportion: "1" };
    const sets = KEY_SHAPES.flatMap((keyShape) => [
      create("mix", { keyShape }).dataSet,
      create("mix", { keyShape, scanMode: "prefix", properties: scans }).dataSet,
      create("mixgraph", { keyShape }).dataSet,
    ]);
    expect(new Set(sets).size).toBe(9);
  });
});

test.each(KEY_SHAPES)(
  "a scan of a feed with %s keys covers the records of one user",
  (keyShape) => {
    const workload = create("feed", { keyShape });
    const stored = listLoadedKeys(workload);
    for (const { kind, keys, range } of takeCalls(workload, 300)) {
      const own = stored.filter((key) => key.startsWith(keys[0]!.slice(0, 8)));
      if (kind === insert) {
        expect(own.every((key) => key < keys[0]!)).toBe(true);
        stored.push(keys[0]!);
        continue;
      }
      expect(range).toMatchObject({ limit: 10, reverse: true, keysOnly: false });
      expect(stored.filter((key) => key >= range!.gte && key < range!.lt!)).toEqual(own);
      expect(own.length).toBeGreaterThanOrEqual(100);
    }
  },
);

test("a reverse scan begins at the key at which the forward one would", () => {
  const calls = takeCalls(create("workloade", { scanMode: "reverse+keys" }), 50);
  for (const { keys, range } of calls.filter(({ kind }) => kind === scan)) {
    expect(range).toMatchObject({ gte: "", lt: `${keys[0]}00`, reverse: true, keysOnly: true });
  }
});

test.each<[string, Options, string]>([
  ["workloada", { keyShape: "random" }, "keyShape"],
  ["queue", { keyShape: "random" }, "keyShape"],
  ["feed", { scanMode: "prefix" }, "scanMode"],
  ["workloadf", { batch: 2 }, "batch"],
  ["workloade", { scanMode: "prefix" }, "scanMode"],
  ["time-series", { scanMode: "prefix" }, "scanMode"],
  ["workloadc", { misses: 0.5, properties: { dataintegrity: "true" } }, "misses"],
])("%s refuses %j", (name, options, property) => {
  expect(() => create(name, options)).toThrow(expect.objectContaining({ property }));
});
