// The number of clients and of load generators changes neither the data nor the mix of a workload.

import { deflateRawSync } from "node:zlib";
import { expect, test } from "vitest";
import { fitModel } from "../../bench/addons/trace/model/fit.ts";
import { generateTrace } from "../../bench/addons/trace/model/generate.ts";
import { createWorkloadByName, WORKLOAD_NAMES } from "../../workloads/catalogue.ts";
import { DB_BENCHMARK_NAMES, findDbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import { DbBenchWorkload } from "../../workloads/db-bench/db-bench-workload.ts";
import { TraceWorkload } from "../../workloads/patterns/trace.ts";
import type { Store } from "../../workloads/steps/public.ts";
import { StepWorkload } from "../../workloads/steps/step-workload.ts";
import { parseTrace } from "../../workloads/traces/parse-trace.ts";
import { STRATA_MAX } from "../../workloads/traces/sampling.ts";
import {
  type Lane,
  ONLY_LANE,
  OPERATION_NAMES,
  OperationKind,
  type Workload,
  type WorkloadClient,
} from "../../workloads/workload.ts";
import { createBlankOperation, decodeLatin1 } from "./operation.ts";

const SIZES = { records: 6000, operations: 12_000, valueBytes: 100, seed: 1 };
/** Twice the window of deflate. */
const SAMPLE_BYTES = 65_536;

/** Numbers of clients and of load generators. */
const LOADS = [
  [12, 1],
  [1000, 1],
  [64, 4],
] as const;

type CreateWorkload = (options: { clients: number; lane: Lane }) => Workload;

interface Request {
  readonly kind: OperationKind;
  readonly key: string;
  readonly value: Uint8Array;
}

/** Draws operations round-robin, and acknowledges each insert at once. */
function drawRequests(clients: [Workload, WorkloadClient][], count: number): Request[] {
  const operation = createBlankOperation();
  const requests: Request[] = [];
  const put = (key: string, value: Uint8Array) => {
    requests.push({ kind: OperationKind.update, key, value });
  };
  for (let i = 0; i < count; i++) {
    const [workload, client] = clients[i % clients.length]!;
    client.next(operation);
    const { kind, key, keyNumber, value, step } = operation;
    if (step !== undefined) step({ put } as unknown as Store);
    else requests.push({ kind, key: decodeLatin1(key), value });
    if (kind === OperationKind.insert) workload.acknowledge(keyNumber);
  }
  return requests;
}

function measureCompressionRatio(values: readonly Uint8Array[]): number {
  let bytes = 0;
  const end = values.findIndex(({ length }) => {
    bytes += length;
    return bytes > SAMPLE_BYTES;
  });
  const sample = Buffer.concat(end < 0 ? values : values.slice(0, end + 1));
  return sample.length === 0 ? 1 : deflateRawSync(sample, { level: 1 }).length / sample.length;
}

function summarize(requests: readonly Request[]) {
  const writes = requests.filter(({ value }) => value.length > 0);
  const stored = new Map(writes.map(({ key, value }) => [key, value]));
  const kindCounts = OPERATION_NAMES.map(() => 0);
  for (const { kind } of requests) kindCounts[kind]!++;
  const keys = requests.map(({ key }) => key).sort();
  const inKeyOrder = [...stored.keys()].sort().map((key) => stored.get(key)!);
  const shares = {
    compressedInWriteOrder: measureCompressionRatio(writes.map(({ value }) => value)),
    compressedInKeyOrder: measureCompressionRatio(inKeyOrder),
    distinctKeys: new Set(keys).size / keys.length,
    ...Object.fromEntries(OPERATION_NAMES.map((name, i) => [name, kindCounts[i]! / keys.length])),
  };
  return { keys, shares };
}

type Summary = ReturnType<typeof summarize>;

function summarizeLoad(create: CreateWorkload, clients: number): Summary {
  // A trace loads more keys for a run with several clients, which may overtake each other.
  const workload = create({ clients: 64, lane: ONLY_LANE });
  const loaders = Array.from({ length: clients }, (_, i): [Workload, WorkloadClient] => {
    return [workload, workload.loadClient(i, clients)];
  });
  return summarize(drawRequests(loaders, workload.loadCount(0, 1)));
}

function summarizeRun(create: CreateWorkload, clients: number, generators: number): Summary {
  const workloads = Array.from({ length: generators }, (_, index) => {
    return create({ clients, lane: { index, count: generators } });
  });
  const runners = Array.from({ length: clients }, (_, i): [Workload, WorkloadClient] => {
    const workload = workloads[Math.floor((i * generators) / clients)]!;
    return [workload, workload.runClient(i, clients)];
  });
  return summarize(drawRequests(runners, workloads[0]!.operationCount));
}

/** The Kolmogorov-Smirnov distance of two sorted samples of equal size. */
function measureDistance(a: readonly string[], b: readonly string[]): number {
  let largest = 0;
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    const isFirstInA = a[i]! < b[j]!;
    const key = isFirstInA ? a[i] : b[j];
    while (a[i] === key) i++;
    while (b[j] === key) j++;
    largest = Math.max(largest, Math.abs(i - j));
  }
  return largest / a.length;
}

/** Clients have random streams of their own, so the samples differ by chance. */
const TOLERANCE = 0.03;

function expectAlike(actual: Summary, expected: Summary, label: string): void {
  for (const [name, share] of Object.entries(expected.shares)) {
    const difference = actual.shares[name as keyof Summary["shares"]] - share;
    expect(Math.abs(difference), `${name} of ${label}`).toBeLessThan(TOLERANCE);
  }
  expect(measureDistance(actual.keys, expected.keys), `keys of ${label}`).toBeLessThan(TOLERANCE);
}

const formatKey = (keyNumber: number) => String(keyNumber).padStart(6, "0");

/** Reads of old keys alternate with writes of new ones, both in key order. */
const trace = parseTrace(
  Buffer.from(
    Array.from({ length: SIZES.records }, (_, i) => {
      return `get,a${formatKey(i)},100\nset,b${formatKey(i)},100\n`;
    }).join(""),
  ),
);
const drawn = generateTrace(fitModel(trace), SIZES);

function byName(name: string, overrides = {}): CreateWorkload {
  return (options) => createWorkloadByName(name, { ...SIZES, trace, ...options, ...overrides });
}

const OVERRIDES: Record<string, object> = {
  "large-values": { properties: { valuesize: "100" } },
  // Each client has to write before it can read, which must be a small part of the run.
  "write-read": { operations: 36_000 },
};

const createFileWorkload: CreateWorkload = (options) => {
  const definition: ConstructorParameters<typeof StepWorkload>[1] = {
    load: (store, record, { value }) => store.put(formatKey(record), value()),
    steps: {
      put: { run: (store, { keys, value }) => store.put(formatKey(keys.sequential()), value()) },
    },
  };
  return new StepWorkload("steps.ts", definition, { ...SIZES, ...options });
};

const WORKLOADS: [string, CreateWorkload][] = [
  ...DB_BENCHMARK_NAMES.filter((name) => findDbBenchmark(name).shape !== "compaction").map(
    (benchmark): [string, CreateWorkload] => {
      // Each of a thousand clients would create the keys of a default batch of a thousand.
      const options = { ...SIZES, benchmark, ...(benchmark === "fillbatch" && { batch: 5 }) };
      return [`db_bench ${benchmark}`, () => new DbBenchWorkload(options)];
    },
  ),
  ...WORKLOAD_NAMES.map((name): [string, CreateWorkload] => [name, byName(name, OVERRIDES[name])]),
  ["sequential YCSB", byName("workloada", { properties: { requestdistribution: "sequential" } })],
  ["mix with inserts", byName("mix", { properties: { insertproportion: "0.2" } })],
  ["a sampled trace", byName("trace", { passOperations: 20 * STRATA_MAX })],
  ["a model", byName("trace", { trace: drawn })],
  ["a workload file", createFileWorkload],
];

test.each(WORKLOADS)("%s has the same data and mix with any number of clients", (_, create) => {
  const load = summarizeLoad(create, 1);
  const run = summarizeRun(create, 1, 1);
  for (const [clients, generators] of LOADS) {
    const label = `${clients} clients on ${generators} generators`;
    expectAlike(summarizeRun(create, clients, generators), run, label);
  }
  const loadOfMany = summarizeLoad(create, 64);
  expectAlike(loadOfMany, load, "the load");
  expect(loadOfMany.keys.join()).toBe(load.keys.join());
});

test("a timed replay writes the same values, whichever clients the schedule selects", () => {
  const replay = (clientCount: number) => {
    const workload = new TraceWorkload({ ...SIZES, trace, isTimed: true }, new Map());
    const clients = Array.from({ length: clientCount }, () => workload.createReplayClient());
    const operation = createBlankOperation();
    return Array.from({ length: 200 }, (_, position) => {
      clients[position % clientCount]!.fill(position, operation);
      return decodeLatin1(operation.value);
    });
  };
  expect(replay(12)).toEqual(replay(1));
});
