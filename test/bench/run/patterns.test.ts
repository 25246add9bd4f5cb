// Runs the patterns suite on the built-in engines, through the command line.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { resultSchema } from "../../../reports/model/result.ts";
import { PATTERNS } from "../../../workloads/catalogue.ts";
import { inProcessCli } from "../cli/run-cli.ts";

let dir = "";

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-patterns-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true });
});

async function runPatterns(engine: string, ...more: string[]) {
  const args = ["--engines", engine, "--suite", "patterns", "--records", "300", "--dir", dir];
  const { exit, out, err } = await inProcessCli("engines", ...args, "--json", ...more);
  expect(exit, err).toBe(0);
  const { rows, config } = resultSchema.parse(JSON.parse(out));
  return { rows, config, err };
}

test("every operation of every pattern succeeds and finds its key", async () => {
  const { rows } = await runPatterns("memory", "--clients", "4", "--value", "100");
  const names = PATTERNS.map(({ name }) => name).filter(
    (name) => !["trace", "feed"].includes(name),
  );
  expect(rows.map(({ benchmark }) => benchmark)).toEqual(names);
  for (const row of rows) {
    expect(row.errors, row.benchmark).toBe(0);
    for (const each of row.perOperation) {
      expect(Object.keys(each.returns), `${row.benchmark} ${each.operation}`).toEqual(["OK"]);
    }
    const isLarge = row.benchmark === "large-values";
    expect([row.records, row.operations], row.benchmark).toEqual(isLarge ? [1, 1] : [300, 300]);
  }
});

test("an engine without scans skips patterns that scan, unless scans are disabled", async () => {
  const scanless = path.join(dir, "scanless.mjs");
  const memoryModule = JSON.stringify(path.resolve("engines/memory/memory.ts"));
  fs.writeFileSync(
    scanless,
    `import { memoryModule } from ${memoryModule};
    const supports = { ...memoryModule.supports, scan: false };
    export const engine = { ...memoryModule, name: "scanless", version: () => "1", supports };`,
  );
  const benchmarks = ["--benchmarks", "queue,time-series,write-read"];
  const plain = await runPatterns(scanless, ...benchmarks);
  expect(plain.rows.map(({ benchmark }) => benchmark)).toEqual(["write-read"]);
  expect(plain.err).toContain("skipping scanless queue: it does not support scans");
  const changed = await runPatterns(
    scanless,
    ...benchmarks,
    "--property",
    "queue.peekproportion=0",
  );
  expect(changed.rows.map(({ benchmark }) => benchmark)).toEqual(["queue", "write-read"]);
});

test("a trace is replayed once, and a read of a deleted key counts as a miss", async () => {
  const file = path.join(dir, "trace.csv");
  const lines = ["get,apple,100", "delete,apple,0", "get,apple,0", "set,pear,2000", "scan,a,5"];
  fs.writeFileSync(file, lines.join("\n"));
  const { rows } = await runPatterns("memory", "--trace", file, "--warmup", "0");
  expect(rows).toHaveLength(1);
  expect(rows[0]).toMatchObject({ benchmark: "trace", records: 2, operations: 5, errors: 0 });
  const reads = rows[0]!.perOperation.find(({ operation }) => operation === "READ")!;
  expect(reads.returns).toEqual({ OK: 1, NOT_FOUND: 1 });
});

test.each(["1", "3"])("a cache trace keeps its hit ratio with %s clients", async (clients) => {
  const file = path.join(dir, "cache.csv");
  const rows = Array.from({ length: 100 }, (_, key) => {
    return [`${key},GET,0,0`, `${key},SET,50,60`, `${key},GET,50,0`];
  });
  fs.writeFileSync(file, ["key,op,size,ttl", ...rows.flat()].join("\n"));
  const args = [
    "--suite",
    "patterns",
    "--trace",
    file,
    "--warmup",
    "0",
    "--clients",
    clients,
    "--verbose",
  ];
  const { exit, out } = await inProcessCli("engines", "--engines", "memory", ...args, "--dir", dir);
  expect(exit).toBe(0);
  expect(out).toContain("keys found: 50.0 %");
  expect(out).toContain("! trace: ignored columns: ttl\n");
  expect(out).toContain("! trace: gets of size 0 are replayed as misses (100 of them)");
});

test("a row notes that only part of a long trace was replayed", async () => {
  const file = path.join(dir, "long.csv");
  fs.writeFileSync(file, "get,a,10\n".repeat(30));
  const replay = async (operations: string) => {
    const flags = ["--trace", file, "--warmup", "0", "--operations", operations];
    return (await runPatterns("memory", ...flags)).rows[0]!.notes.join();
  };
  expect(await replay("20")).toContain("only the first 20 of its 30 operations are replayed");
  expect(await replay("30")).not.toContain("only the first");
});

test("the report of a trace has the records and sizes of the trace", async () => {
  const file = path.join(dir, "sizes.csv");
  fs.writeFileSync(file, "set,a,10\nset,b,20\nget,c,10\n");
  const { rows, config } = await runPatterns("null", "--trace", file);
  expect(rows[0]).toMatchObject({ records: 1, valueBytes: 20 });
  expect(config).toMatchObject({ records: 1, valueBytes: 20, trace: ".../sizes.csv" });
});

test("a property for one workload overrides the global one, regardless of order", async () => {
  const properties = ["hotspot-shift.writeproportion=0", "writeproportion=1"];
  const flags = properties.flatMap((property) => ["--property", property]);
  const benchmarks = ["--benchmarks", "hotspot-shift,flash-crowd"];
  const { rows } = await runPatterns("null", ...benchmarks, ...flags);
  const operations = rows.map(({ perOperation }) => perOperation.map(({ operation }) => operation));
  expect(operations).toEqual([["READ"], ["UPDATE"]]);
});
