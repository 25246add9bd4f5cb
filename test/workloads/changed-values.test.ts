// Every write changes its record, since an engine may skip the pages whose bytes are unchanged.

import { createHash } from "node:crypto";
import { deflateRawSync } from "node:zlib";
import { expect, test } from "vitest";
import { createWorkloadByName, type WorkloadOptions } from "../../workloads/catalogue.ts";
import {
  type DbBenchOptions,
  DbBenchWorkload,
} from "../../workloads/db-bench/db-bench-workload.ts";
import { parseTrace } from "../../workloads/traces/parse-trace.ts";
import type { Operation, Workload, WorkloadClient } from "../../workloads/workload.ts";
import { createBlankOperation, decodeLatin1 } from "./operation.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const PAGE_BYTES = 4 * KIB;
const SIZES = { records: 8, operations: 2000, seed: 1, clients: 4 };

function createBenchmark(benchmark: string, valueBytes: number, own?: Partial<DbBenchOptions>) {
  return new DbBenchWorkload({ ...SIZES, benchmark, valueBytes, ...own });
}

function createNamed(name: string, valueBytes: number, own?: Partial<WorkloadOptions>) {
  return createWorkloadByName(name, { ...SIZES, valueBytes, ...own });
}

function createReplay(lines: readonly string[], operations = 0) {
  const trace = parseTrace(Buffer.from(lines.join("\n")));
  const passes = operations > 0 && { passOperations: lines.length };
  return createNamed("trace", 100, { trace, operations, ...passes });
}

/** Lists the writes among the operations of clients that take turns. Values are not copied. */
function listWrites(clients: readonly WorkloadClient[], count: number) {
  const operation = createBlankOperation();
  return Array.from({ length: count }, (_, i) => {
    clients[i % clients.length]!.next(operation);
    return { ...operation, name: decodeLatin1(operation.key) };
  }).filter(({ value }) => value.length > 0);
}

const listLoad = (workload: Workload) =>
  listWrites([workload.loadClient(0, 1)], workload.loadCount(0, 1));

function listRun(workload: Workload, count = 1) {
  const clients = Array.from({ length: count }, (_, i) => workload.runClient(i, count));
  return listWrites(clients, workload.operationCount);
}

/** Compares only the start of each page, which is enough to tell random bytes apart. */
function hasEqualPage(before: Uint8Array, after: Uint8Array): boolean {
  if (before.length !== after.length) return false;
  for (let page = 0; page === 0 || page + PAGE_BYTES <= after.length; page += PAGE_BYTES) {
    const end = Math.min(page + 200, after.length);
    let at = page;
    while (at < end && before[at] === after[at]) at++;
    if (at === end) return true;
  }
  return false;
}

/** Returns the share of the writes that leave a page as it was. */
function measureRepeats(create: () => Workload, clients: number): number {
  const workload = create();
  const stored = new Map<string, Uint8Array>();
  const listFields = ({ field, value }: Operation): [number, Uint8Array][] => {
    if (field >= 0) return [[field, value]];
    const length = value.length / workload.fieldCount;
    return Array.from({ length: workload.fieldCount }, (_, i) => {
      return [i, value.subarray(i * length, (i + 1) * length)];
    });
  };
  const isRepeat = (write: Operation & { readonly name: string }) => {
    const repeats = listFields(write).map(([field, value]) => {
      const before = stored.get(`${write.name} ${field}`);
      stored.set(`${write.name} ${field}`, value);
      return before !== undefined && hasEqualPage(before, value);
    });
    return repeats.includes(true);
  };
  // Another process may load the store, with a workload of its own.
  for (const write of listLoad(create())) isRepeat(write);
  const writes = listRun(workload, clients);
  return writes.filter(isRepeat).length / writes.length;
}

const range = (count: number) => Array.from({ length: count }, (_, i) => i);
const MANY_SIZES = range(3).flatMap(() => range(5000).map((i) => `set,k${i},${20 + i}`));
const READ_THEN_WRITTEN = range(500).flatMap((i) => [`get,k${i},100`, `set,k${i},100`]);

test.each<[string, () => Workload]>([
  ["overwrite of 64 KiB", () => createBenchmark("overwrite", 64 * KIB)],
  ["overwrite of 1 MiB", () => createBenchmark("overwrite", MIB)],
  ["a short overwrite of 3 MiB", () => createBenchmark("overwrite", 3 * MIB, { operations: 24 })],
  ["overwrite at the ratio 0", () => createBenchmark("overwrite", MIB, { compressionRatio: 0 })],
  ["fillrandom of 5 MiB", () => createBenchmark("fillrandom", 5 * MIB, { operations: 200 })],
  [
    "a fillseq whose keys wrap around with its values",
    () => createBenchmark("fillseq", 16 * KIB, { records: 256 }),
  ],
  ["mixgraph", () => createBenchmark("mixgraph", 100, { operations: 20_000 })],
  ["YCSB's fields of 300 KiB", () => createNamed("workloada", 3 * MIB)],
  [
    "YCSB's records of 1 MiB",
    () => createNamed("workloada", MIB, { properties: { writeallfields: "true" } }),
  ],
  ["mix of 3 MiB", () => createNamed("mix", 3 * MIB, { operations: 400 })],
  ["a trace with many sizes", () => createReplay(MANY_SIZES)],
  ["a trace that writes its keys in the order of the load", () => createReplay(READ_THEN_WRITTEN)],
  [
    "the passes over a trace",
    () => createReplay([...range(8192).map((i) => `set,k${i},100`)], 3 * 8192),
  ],
])("in %s, under 1 percent of the writes leave a page unchanged", (_, create) => {
  for (const clients of [1, 4]) expect(measureRepeats(create, clients)).toBeLessThan(0.01);
});

test.each([64 * KIB, MIB])("overwrites of %i bytes compress as the load does", (valueBytes) => {
  const workload = createBenchmark("overwrite", valueBytes);
  const [loaded, written] = [listLoad(workload), listRun(workload)].map((writes) => {
    const sample = Buffer.concat(writes.slice(-2).map(({ value }) => value));
    return deflateRawSync(sample, { level: 1 }).length / sample.length;
  });
  expect(written).toBeCloseTo(loaded!, 2);
});

test("large values are prepared views, so a write allocates none", () => {
  const [first, second] = range(2).map(() => listRun(createBenchmark("overwrite", MIB)));
  expect(first!.every(({ value }, i) => value === second![i]!.value)).toBe(true);
});

function hashValues(writes: readonly Operation[]): string {
  const hash = createHash("sha256");
  for (const { value } of writes.slice(0, 300)) hash.update(value);
  return hash.digest("hex").slice(0, 8);
}

// Baselines and kept stores depend on these bytes, so the hashes must never change.
test("runs with values up to 32 KiB, and all loads, have the bytes of earlier releases", () => {
  const creators = [
    (bytes: number) => createBenchmark("overwrite", bytes),
    (bytes: number) =>
      createNamed("workloada", bytes, { properties: { fieldlength: `${bytes}`, fieldcount: "1" } }),
    (bytes: number) =>
      createReplay(range(16).map((i) => `${i < 8 ? "get" : "set"},k${i},${bytes}`)),
  ];
  const hashes = creators.map((create) => {
    const runs = [100, 32 * KIB].map((bytes) => hashValues(listRun(create(bytes))));
    return [...runs, hashValues(listLoad(create(MIB)))].join(" ");
  });
  expect(hashes).toEqual([
    "45b6e807 25a8334c 8acd7b15",
    "856e1d4e 7dff852a 95c3a57f",
    "456078ec 2a7ddf72 e0b66c58",
  ]);
});
