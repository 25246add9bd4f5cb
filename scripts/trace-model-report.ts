// Compares trace models with their traces, and prints the result as Markdown.
//
//   npm run -s trace:report -- TRACE...
//
// A recorded `mixgraph` is always included. Hit ratios come from the exact reuse distances, and
// bytes read from a real `lsm`, so neither depends on the model's own assessment.
//
// The summary in docs/results/verdicts.md is from traces of at most 200,000 requests. `orm-busy`,
// `orm-night`, `web07`, `sprite` and `mixgraph` shaped the model and its limits. `web12`,
// `scarab-recs`, `multi3` and a later part of `orm-busy` were held out.

import assert from "node:assert";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { assessModel } from "../bench/addons/trace/model/assess.ts";
import { fitModel } from "../bench/addons/trace/model/fit.ts";
import { generateTrace } from "../bench/addons/trace/model/generate.ts";
import { formatModel, parseModel } from "../bench/addons/trace/model/model.ts";
import { readTrace } from "../bench/system/input/trace-file.ts";
import type { Engine } from "../engines/engine.ts";
import { openEngine } from "../engines/registry.ts";
import { createWorkloadByName } from "../workloads/catalogue.ts";
import { OperationTrace, UNKNOWN } from "../workloads/traces/operation-trace.ts";
import { forEachReuseDistance } from "../workloads/traces/reuse-distances.ts";
import {
  isWrite,
  type Operation,
  OperationKind,
  type WorkloadClient,
} from "../workloads/workload.ts";

/** The assessment uses other seeds. */
const SEEDS = [101, 102, 103];
const VALUE_BYTES = 100;
const CACHE_SHARE = 0.1;
const MIXGRAPH = { records: 100_000, operations: 200_000, valueBytes: VALUE_BYTES, seed: 1 };
const EMPTY = new Uint8Array(0);

function* listOperations(client: WorkloadClient, count: number): Generator<Operation> {
  const operation: Operation = {
    ...{ kind: OperationKind.read, keyNumber: 0, key: EMPTY, value: EMPTY },
    ...{ field: -1, scanLength: 0 },
  };
  for (let i = 0; i < count; i++) {
    client.next(operation);
    yield operation;
  }
}

function recordMixgraph(): OperationTrace {
  const client = createWorkloadByName("mixgraph", { ...MIXGRAPH, clients: 1 }).runClient(0, 1);
  const trace = new OperationTrace();
  for (const { kind, key, value, scanLength } of listOperations(client, MIXGRAPH.operations)) {
    const other = kind === OperationKind.scan ? Math.max(1, scanLength) : UNKNOWN;
    const keyNumber = trace.addKeyBytes(key, 0, key.length, 0, 0);
    trace.add(kind, keyNumber, isWrite(kind) ? value.length : other, 0);
  }
  return trace.finish();
}

/** Returns the hit ratio in points for each cache from 0.1 to 30 % of `keyCount`. */
function computeHitCurve(trace: OperationTrace, keyCount: number): Float64Array {
  const points = new Float64Array(Math.ceil(0.3 * keyCount) + 1);
  forEachReuseDistance(trace.keys, trace.table.count, (distance) => {
    if (distance >= 0 && distance + 1 < points.length) points[distance + 1]! += 100 / trace.length;
  });
  for (let size = 1; size < points.length; size++) points[size]! += points[size - 1]!;
  return points.subarray(Math.ceil(0.001 * keyCount));
}

async function execute(engine: Engine, { kind, key, value, scanLength }: Operation): Promise<void> {
  if (kind === OperationKind.read) await engine.get(key);
  else if (kind === OperationKind.delete) await engine.delete(key);
  else if (isWrite(kind)) await engine.put(key, value);
  else {
    const cursor = engine.scan({ gte: key, limit: scanLength });
    while ((await cursor.next()) !== undefined);
    await cursor.close();
  }
}

/**
 * Opens a loaded store. Its memtables, index and filter count against `cacheBytes`, and take most
 * of it in a small store. With `isForBlocks` they come on top, so that blocks get all of it.
 */
async function openLoaded(dir: string, cacheBytes: number, isForBlocks: boolean, key: Uint8Array) {
  const options = { dir, background: "inline", settings: { memtableBytes: 65_536 } } as const;
  if (!isForBlocks) return openEngine("lsm", { dir, background: "inline", cacheBytes });
  const probe = await openEngine("lsm", options);
  await probe.get(key);
  const { memtables, cache } = probe.stats().memoryBytes!;
  await probe.close();
  return openEngine("lsm", { ...options, cacheBytes: cacheBytes + memtables! + cache! });
}

/** Replays a trace on `lsm`. Without `cacheBytes`, the cache is a tenth of the loaded data. */
async function replay(trace: OperationTrace, isForBlocks: boolean, cacheBytes?: number) {
  const options = { trace, records: 1, operations: 0, valueBytes: VALUE_BYTES, seed: 1 };
  const workload = createWorkloadByName("trace", { ...options, clients: 1 });
  const dir = mkdtempSync(join(tmpdir(), "ringbench-trace-report-"));
  try {
    const loader = await openEngine("lsm", { dir, background: "inline" });
    let dataBytes = 0;
    let lastKey: Uint8Array = Uint8Array.of(0);
    for (const operation of listOperations(workload.loadClient(0, 1), workload.recordCount)) {
      dataBytes += operation.key.length + operation.value.length;
      lastKey = operation.key;
      await execute(loader, operation);
    }
    await loader.compact();
    await loader.close();
    const budget = cacheBytes ?? Math.max(1, Math.ceil(CACHE_SHARE * dataBytes));
    const engine = await openLoaded(dir, budget, isForBlocks, lastKey);
    const isInTables = engine.stats().levels!.some(({ bytes }) => bytes > 0);
    assert(isInTables || dataBytes === 0, "the loaded data must be in tables");
    let writeCount = 0;
    let keyBytes = 0;
    let valueBytes = 0;
    for (const operation of listOperations(workload.runClient(0, 1), trace.length)) {
      await execute(engine, operation);
      keyBytes += operation.key.length;
      valueBytes += operation.value.length;
      if (isWrite(operation.kind)) writeCount++;
    }
    const { memoryBytes, bytesRead, bytesWritten, userBytesWritten, userBytesRead } =
      engine.stats();
    await engine.close();
    return {
      cacheBytes: budget,
      usedCacheShare: memoryBytes!.cache! / Math.max(1, dataBytes),
      bytesRead: bytesRead!.get! + bytesRead!.scan!,
      writes: {
        writes: writeCount,
        "bytes put": userBytesWritten!,
        "bytes written by `lsm`": Object.values(bytesWritten!).reduce((sum, each) => sum + each, 0),
        "bytes returned": userBytesRead!,
        "mean key size": keyBytes / trace.length,
        "mean size of a written value": valueBytes / Math.max(1, writeCount),
      },
    };
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

function formatErrors(original: number, values: readonly number[]): string {
  const percents = values.map((value) => (value === original ? 0 : 100 * (value / original - 1)));
  const format = (percent: number) => `${percent < 0 ? "" : "+"}${percent.toFixed(1)}`;
  return `${format(Math.min(...percents))} to ${format(Math.max(...percents))} %`;
}

const formatRow = (...cells: (string | number)[]) => `| ${cells.join(" | ")} |`;
const formatCount = (count: number) => count.toLocaleString("en-US", { maximumFractionDigits: 1 });

/** Returns the trace's rows of the three tables. */
async function report(name: string, trace: OperationTrace): Promise<string[][]> {
  const label = `\`${name}\``;
  const text = formatModel(fitModel(trace));
  const model = parseModel(text);
  const { isPoor, drift } = assessModel(trace, model);
  const curve = computeHitCurve(trace, model.keys);
  const drawn = SEEDS.map((seed) => generateTrace(model, { operations: trace.length, seed }));
  let worstPoints = 0;
  for (const generated of drawn) {
    for (const [i, points] of computeHitCurve(generated, model.keys).entries())
      worstPoints = Math.max(worstPoints, Math.abs(points - curve[i]!));
  }
  const hitRow = formatRow(
    ...[label, formatCount(trace.length), formatCount(model.keys), `${text.length} B`],
    ...[worstPoints.toFixed(1), drift.hitRatioPoints.toFixed(1)],
  );
  const readCells: string[] = [];
  const writeRows: string[] = [];
  for (const isForBlocks of [true, false]) {
    const original = await replay(trace, isForBlocks);
    const runs: (typeof original)[] = [];
    for (const each of drawn) runs.push(await replay(each, isForBlocks, original.cacheBytes));
    const share = `${(100 * original.usedCacheShare).toFixed(1)} %`;
    const bytesRead = runs.map((run) => run.bytesRead);
    readCells.push(
      `${(original.bytesRead / 1e6).toFixed(1)} MB (${share})`,
      formatErrors(original.bytesRead, bytesRead),
    );
    if (!isForBlocks || original.writes.writes === 0) continue;
    for (const [i, [quantity, value]] of Object.entries(original.writes).entries()) {
      const values = runs.map((run) => Object.values(run.writes)[i]!);
      writeRows.push(formatRow(label, quantity, formatCount(value), formatErrors(value, values)));
    }
  }
  const verdict = isPoor ? "replay instead" : "usable";
  return [[hitRow], [formatRow(label, ...readCells, verdict)], writeRows];
}

const tables = [
  [
    `LRU hit ratio with caches of 0.1 to 30 % of the keys, the worst of ${SEEDS.length} seeds:\n`,
    "| trace | operations | keys | model | error in points | drift in points |",
    "|---|--:|--:|--:|--:|--:|",
  ],
  [
    "Bytes read by `lsm`, with 10 % of the data as its cache for blocks alone, or for everything.",
    "In brackets: the cached blocks, index and filter at the end, as a share of the data.\n",
    "| trace | for blocks | model | for everything | model | assessment |",
    "|---|--:|--:|--:|--:|---|",
  ],
  ["Writes and sizes:\n", "| trace | | recorded | model |", "|---|---|--:|--:|"],
];
for (const file of [...process.argv.slice(2), undefined]) {
  const name = file === undefined ? "mixgraph" : basename(file).replace(/\..*/, "");
  console.error(`measuring ${name}`);
  const rows = await report(name, file === undefined ? recordMixgraph() : readTrace(file));
  for (const [i, table] of tables.entries()) table.push(...rows[i]!);
}
console.log(tables.map((table) => table.join("\n")).join("\n\n"));
