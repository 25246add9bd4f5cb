// Compares trace models with their traces, and prints the result as Markdown.
//
//   npm run -s trace:report -- TRACE...
//
// A recorded `mixgraph` is always included. Hit ratios come from the exact reuse distances, and
// bytes read from a real `lsm`, so neither depends on the model's own assessment.

import assert from "node:assert";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { readTrace } from "../bench/system/trace-file.ts";
import type { Engine } from "../engines/engine.ts";
import { openEngine } from "../engines/registry.ts";
import { createWorkloadByName } from "../workloads/catalogue.ts";
import { assessModel } from "../workloads/traces/model/assess.ts";
import { fitModel } from "../workloads/traces/model/fit.ts";
import { generateTrace } from "../workloads/traces/model/generate.ts";
import { formatModel, parseModel } from "../workloads/traces/model/model.ts";
import { isWrite, OperationTrace, UNKNOWN } from "../workloads/traces/operation-trace.ts";
import { forEachReuseDistance } from "../workloads/traces/reuse-distances.ts";
import { type Operation, OperationKind, type WorkloadClient } from "../workloads/workload.ts";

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
  const client = createWorkloadByName("mixgraph", MIXGRAPH).runClient(0, 1);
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

/** Replays a trace on `lsm`. Without `cacheBytes`, the cache is a tenth of the loaded data. */
async function replay(trace: OperationTrace, cacheBytes?: number) {
  const options = { trace, records: 1, operations: 0, valueBytes: VALUE_BYTES, seed: 1 };
  const workload = createWorkloadByName("trace", options);
  const dir = mkdtempSync(join(tmpdir(), "ringbench-trace-report-"));
  try {
    const loader = await openEngine("lsm", { dir, background: "inline" });
    let dataBytes = 0;
    for (const operation of listOperations(workload.loadClient(0, 1), workload.recordCount)) {
      dataBytes += operation.key.length + operation.value.length;
      await execute(loader, operation);
    }
    await loader.compact();
    await loader.close();
    const budget = cacheBytes ?? Math.ceil(CACHE_SHARE * dataBytes);
    const engine = await openEngine("lsm", { dir, background: "inline", cacheBytes: budget });
    const isInTables = engine.stats().levels!.some(({ bytes }) => bytes > 0);
    assert(isInTables || dataBytes === 0, "the loaded data must be in tables");
    let [writeCount, keyBytes, valueBytes] = [0, 0, 0];
    for (const operation of listOperations(workload.runClient(0, 1), trace.length)) {
      await execute(engine, operation);
      keyBytes += operation.key.length;
      valueBytes += operation.value.length;
      if (isWrite(operation.kind)) writeCount++;
    }
    const { bytesRead, bytesWritten, userBytesWritten, userBytesRead } = engine.stats();
    await engine.close();
    return {
      cacheBytes: budget,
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

/** Prints the trace's row of the first table, and returns its rows of the second. */
async function report(name: string, trace: OperationTrace): Promise<string[]> {
  const text = formatModel(fitModel(trace));
  const model = parseModel(text);
  const { isPoor, drift } = assessModel(trace, model);
  const curve = computeHitCurve(trace, model.keys);
  const original = await replay(trace);
  const runs: (typeof original)[] = [];
  let worstPoints = 0;
  for (const seed of SEEDS) {
    const generated = generateTrace(model, { operations: trace.length, seed });
    for (const [i, points] of computeHitCurve(generated, model.keys).entries())
      worstPoints = Math.max(worstPoints, Math.abs(points - curve[i]!));
    runs.push(await replay(generated, original.cacheBytes));
  }
  const bytesRead = runs.map((run) => run.bytesRead);
  console.log(
    formatRow(
      ...[`\`${name}\``, formatCount(trace.length), formatCount(model.keys), `${text.length} B`],
      ...[worstPoints.toFixed(1), drift.hitRatioPoints.toFixed(1)],
      ...[
        `${(original.bytesRead / 1e6).toFixed(1)} MB`,
        formatErrors(original.bytesRead, bytesRead),
      ],
      isPoor ? "replay instead" : "usable",
    ),
  );
  if (original.writes.writes === 0) return [];
  return Object.entries(original.writes).map(([label, value], i) => {
    const values = runs.map((run) => Object.values(run.writes)[i]!);
    return formatRow(`\`${name}\``, label, formatCount(value), formatErrors(value, values));
  });
}

console.log(
  formatRow(
    ...["trace", "operations", "keys", "model", "hit ratio: error in points", "drift in points"],
    ...["read by `lsm`", `model, ${SEEDS.length} seeds`, "verdict"],
  ),
);
console.log("|---|--:|--:|--:|--:|--:|--:|--:|---|");
const writeRows = [];
for (const file of process.argv.slice(2))
  writeRows.push(...(await report(basename(file).replace(/\..*/, ""), readTrace(file))));
writeRows.push(...(await report("mixgraph", recordMixgraph())));
console.log(`\n${formatRow("trace", "", "recorded", `model, ${SEEDS.length} seeds`)}`);
console.log(["|---|---|--:|--:|", ...writeRows].join("\n"));
