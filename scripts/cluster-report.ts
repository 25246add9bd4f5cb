// Measures three-process clusters on this machine: with streams between nodes and with one gRPC
// call per request, on two engines, with large values, at half the maximum throughput, at a
// constant rate while the stores flush and compact, and under tenfold overload. For comparison, it
// also measures a minimal cluster (bare-cluster.ts), and durable writes in etcd if etcd is
// installed.
//
// `npm run -s cluster:report` takes 17 minutes on an otherwise idle machine. To select parts:
// `npm run -s cluster:report -- engines share even values neighbours overload durable`.

import { spawn } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { systemTimer } from "../bench/measure/timer.ts";
import { measureBare } from "./bare-cluster.ts";
import { hasEtcd, measureEtcd } from "./etcd.ts";
import { outputOf, ringbench } from "./ringbench-process.ts";

const BAD_CLIENTS = fileURLToPath(new URL("../bench/faults/bad-clients.ts", import.meta.url));
const RECORDS = 20_000;
const VALUE_BYTES = 100;
const LARGE = { records: 2000, valueBytes: 10_000 };
const DURABLE_WRITES = 150_000;
const IN_FLIGHT = 256;
const OPERATIONS = 300_000;

const CLIENTS = [1024, IN_FLIGHT, 64];

/** YCSB properties by name. */
type Properties = Readonly<Record<string, string | number>>;

interface Row {
  readonly opsPerSec: number;
  readonly errors: number;
  /** With a target rate, latency is measured from the operation's scheduled start. */
  readonly latencyNs: Readonly<Record<"p50" | "p99" | "p999" | "max", number>>;
  readonly operations: number;
  readonly notes: readonly string[];
  readonly perOperation: readonly {
    readonly operation: string;
    readonly service: { readonly p50: number; readonly p99: number };
  }[];
}

const READS = { readproportion: 0.95, updateproportion: 0.05 };

type Run = (clients: number, properties: Properties, warmup?: number) => Promise<Row>;

interface Started {
  readonly address: string;
  readonly loaded: Row;
  /** The folder of each node. */
  readonly homes: readonly string[];
}

/** Starts a three-node cluster, loads the records, calls `use`, and stops the cluster. */
async function withCluster(
  up: readonly string[],
  shape: Properties,
  use: (run: Run, cluster: Started) => Promise<void>,
): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "ringbench-report-"));
  const cluster = ringbench("cluster", "up", "--nodes", "3", ...up, "--dir", dir, "--json");
  const ended = new Promise((resolve) => cluster.once("exit", resolve));
  try {
    const line = await new Promise<string>((resolve, reject) => {
      cluster.stdout!.once("data", (chunk) => resolve(String(chunk)));
      void ended.then(() => reject(new Error(`the cluster did not start with ${up.join(" ")}`)));
    });
    const nodes: readonly { id: string; address: string }[] = JSON.parse(line).nodes;
    const { address } = nodes[0]!;
    const ask = (
      phase: string,
      clients: number,
      properties: Properties,
      ...more: string[]
    ): Promise<string> => {
      const given = Object.entries({ fieldcount: 1, ...shape, ...properties });
      const flags = given.flatMap(([name, value]) => ["-p", `${name}=${value}`]);
      const words = ["--preset", "workloadb", ...flags, "-threads", String(clients)];
      return outputOf(ringbench("ycsb", phase, ...words, ...more, "--cluster", address, "--json"));
    };
    const loaded: Row = JSON.parse(await ask("load", IN_FLIGHT, {})).rows[0];
    await use(
      async (clients, properties, warmup = 0) => {
        const warmed = ["--warmup", String(warmup)];
        return JSON.parse(await ask("run", clients, properties, ...warmed)).rows[0];
      },
      { address, loaded, homes: nodes.map(({ id }) => join(dir, id)) },
    );
  } finally {
    cluster.kill("SIGTERM");
    await ended;
    rmSync(dir, { recursive: true, force: true });
  }
}

function print(...cells: (string | number)[]): void {
  console.log(`| ${cells.join(" | ")} |`);
}

function head(title: string, ...cells: string[]): void {
  console.log(`\n### ${title}\n`);
  print(...cells);
  console.log(`|${"---|".repeat(cells.length)}`);
}

function round(count: number): string {
  return Math.round(count).toLocaleString("en");
}

function cellsOf({ opsPerSec, latencyNs, errors }: Row): string[] {
  const { p50, p99 } = latencyNs;
  return [round(opsPerSec), (p50 / 1e6).toFixed(2), (p99 / 1e6).toFixed(2), String(errors)];
}

async function compareEngines(): Promise<void> {
  const shape = { recordcount: RECORDS, fieldlength: VALUE_BYTES };
  const figures = ["in flight", "operations/s", "p50 ms", "p99 ms", "errors"];
  head(
    `YCSB B, ${VALUE_BYTES} B, N=3, QUORUM, durability os`,
    "engine",
    "replica calls",
    ...figures,
  );
  for (const engine of ["memory", "lsm"]) {
    await withCluster(["--engine", engine], shape, async (run) => {
      let top = 0;
      for (const clients of CLIENTS) {
        const row = await run(clients, { ...READS, operationcount: OPERATIONS });
        top = Math.max(top, row.opsPerSec);
        print(engine, "streams", clients, ...cellsOf(row));
      }
      const target = Math.floor(top / 2);
      // Without a warm-up, half a second of unoptimised code would determine the p99.
      const half = await run(1024, { ...READS, operationcount: 10 * target, target }, 3 * target);
      print(engine, "streams", `target ${round(target)} ops/s`, ...cellsOf(half));
    });
    await withCluster(["--engine", engine, "--replica-calls", "unary"], shape, async (run) => {
      const row = await run(IN_FLIGHT, { ...READS, operationcount: 20_000 });
      print(engine, "unary", IN_FLIGHT, ...cellsOf(row));
    });
  }
  const of = { records: RECORDS, valueBytes: VALUE_BYTES, operations: OPERATIONS };
  const rates = await measureBare({ ...of, readShare: READS.readproportion }, CLIENTS);
  rates.forEach((rate, i) => {
    print("bare cluster", "streams", CLIENTS[i]!, round(rate), "", "", 0);
  });
}

const PAIRS = 5;

/**
 * Measures ringbench's throughput as a fraction of the bare cluster's, in alternating runs. Both
 * warm up with as many operations as are measured; otherwise V8 would still be compiling the larger
 * program.
 */
async function compareWithBare(): Promise<void> {
  head(`Compared with the bare cluster, ${IN_FLIGHT} in flight`, "memory", "bare cluster", "ratio");
  const shape = { recordcount: RECORDS, fieldlength: VALUE_BYTES };
  const of = { records: RECORDS, valueBytes: VALUE_BYTES, operations: OPERATIONS };
  const shares: number[] = [];
  for (let pair = 0; pair < PAIRS; pair++) {
    const twice = [IN_FLIGHT, IN_FLIGHT];
    const [, bare] = await measureBare({ ...of, readShare: READS.readproportion }, twice);
    await withCluster(["--engine", "memory"], shape, async (run) => {
      const measured = { ...READS, operationcount: OPERATIONS };
      const { opsPerSec } = await run(IN_FLIGHT, measured, OPERATIONS);
      shares.push(opsPerSec / bare!);
      print(round(opsPerSec), round(bare!), shares.at(-1)!.toFixed(2));
    });
  }
  console.log(`\nMedian ratio: ${shares.sort((a, b) => a - b)[PAIRS >> 1]!.toFixed(2)}`);
}

const EVEN = { perSecond: 1500, seconds: 120, warmupSeconds: 5, records: 1000, valueBytes: 1000 };
/** The number of operations used to measure the maximum throughput afterwards. */
const EVEN_TOP_OPERATIONS = 60_000;

/** Lists the SSTable files of `lsm` under a folder. */
function tablesIn(dir: string): string[] {
  const names = readdirSync(dir, { recursive: true, encoding: "utf8" });
  return names.filter((name) => name.endsWith(".sst"));
}

/**
 * Detects stalls at a constant rate. The load phase and the warm-up write less than one memtable,
 * so the first flush is measured too. A table that appears shows that a node flushed, and a table
 * that disappears shows that it compacted.
 */
async function measureEvenRate(): Promise<void> {
  const { perSecond, seconds, warmupSeconds, records, valueBytes } = EVEN;
  const title = `lsm, ${round(perSecond)} ops/s for ${seconds} s, 50% writes`;
  const times = ["p50 ms", "p99 ms", "p99.9 ms", "max ms"];
  head(title, "operations/s", ...times, "errors", "tables created per node", "tables compacted");
  const shape = { recordcount: records, fieldlength: valueBytes };
  await withCluster(["--engine", "lsm"], shape, async (run, { homes }) => {
    const seen = homes.map(() => new Set<string>());
    let stopLooking = (): void => {};
    const look = (): void => {
      for (const [i, home] of homes.entries()) for (const it of tablesIn(home)) seen[i]!.add(it);
      stopLooking = systemTimer.after(1e9, look);
    };
    const shares = { readproportion: 0.5, updateproportion: 0.25, insertproportion: 0.25 };
    const mix = { ...shares, requestdistribution: "uniform" };
    const offer = { operationcount: seconds * perSecond, target: perSecond };
    const measured = { ...mix, ...offer };
    look();
    const running = run(1024, measured, warmupSeconds * perSecond);
    const { opsPerSec, latencyNs, errors } = await running.finally(() => stopLooking());
    const left = homes.map(tablesIn);
    const gone = seen.map((tables, i) => [...tables].filter((it) => !left[i]!.includes(it)).length);
    const { p50, p99, p999, max } = latencyNs;
    const ms = [p50, p99, p999, max].map((ns) => (ns / 1e6).toFixed(1));
    const tables = seen.map(({ size }) => size);
    print(round(opsPerSec), ...ms, errors, tables.join(", "), gone.join(", "));
    // A second run of inserts would write the same keys again and create siblings.
    const updates = { ...mix, updateproportion: 0.5, insertproportion: 0 };
    const top = await run(IN_FLIGHT, { ...updates, operationcount: EVEN_TOP_OPERATIONS });
    console.log(`\nMaximum throughput with 50% updates: ${round(top.opsPerSec)} ops/s`);
  });
}

async function measureLargeValues(): Promise<void> {
  const { records, valueBytes } = LARGE;
  head(`YCSB B, ${round(valueBytes)} B`, "engine", "in flight", "operations/s", "MB/s");
  for (const engine of ["memory", "lsm"]) {
    const shape = { recordcount: records, fieldlength: valueBytes };
    await withCluster(["--engine", engine], shape, async (run) => {
      const { opsPerSec } = await run(64, { ...READS, operationcount: 40_000 });
      print(engine, 64, round(opsPerSec), round((opsPerSec * valueBytes) / 1e6));
    });
  }
}

/** Writes new keys, which need no read first. */
async function compareWithEtcd(): Promise<void> {
  head("Durable writes, W=2", "store", "in flight", "writes/s", "p50 ms", "p99 ms", "errors");
  const shape = { recordcount: DURABLE_WRITES, fieldlength: VALUE_BYTES };
  for (const conflicts of ["dvv", "linearizable"]) {
    const up = ["--engine", "memory", "--durability", "group", "--conflicts", conflicts];
    await withCluster(up, shape, async (_run, { loaded }) => {
      print(`ringbench, ${conflicts}`, IN_FLIGHT, ...cellsOf(loaded));
    });
  }
  if (!hasEtcd()) {
    console.log("\netcd is not installed (Debian: etcd-server), so its row is omitted.");
    return;
  }
  const settings = { writes: DURABLE_WRITES, valueBytes: VALUE_BYTES, inFlight: IN_FLIGHT };
  const { opsPerSec, p50Ms, p99Ms } = await measureEtcd(settings);
  print("etcd", IN_FLIGHT, round(opsPerSec), p50Ms.toFixed(2), p99Ms.toFixed(2), 0);
}

/** The target rate does not saturate the machine, so any delay is caused by the bad clients. */
async function measureBesideBadClients(): Promise<void> {
  head("1,000 requests per second", "bad clients", "operations/s", "p50 ms", "p99 ms", "errors");
  const shape = { recordcount: RECORDS, fieldlength: VALUE_BYTES };
  await withCluster(["--engine", "memory"], shape, async (run, { address }) => {
    const calm = { ...READS, operationcount: 10_000, target: 1000 };
    print("none", ...cellsOf(await run(64, calm)));
    const bad = spawn(process.execPath, [BAD_CLIENTS, address], { stdio: "ignore" });
    print("silent, malformed and oversized requests", ...cellsOf(await run(64, calm)));
    bad.kill("SIGKILL");
    print("none (after they stopped)", ...cellsOf(await run(64, calm)));
  });
}

/** The rate counts successful operations only. */
async function measureOverload(): Promise<void> {
  const figures = [
    "successful ops/s",
    "operations",
    "failed",
    "time to failure, p50 ms",
    "p99 ms",
    "notes",
  ];
  head("Overload by concurrent clients", "in flight", ...figures);
  const shape = { recordcount: RECORDS, fieldlength: VALUE_BYTES };
  await withCluster(["--engine", "memory"], shape, async (run) => {
    for (const clients of [1024, 10_240, 41_000, IN_FLIGHT]) {
      const row = await run(clients, { ...READS, operationcount: 150_000 + 5 * clients });
      const { operations, errors, opsPerSec, notes, perOperation } = row;
      const failed = perOperation.find(({ operation }) => operation === "READ-FAILED");
      const { p50 = 0, p99 = 0 } = failed?.service ?? {};
      const done = round(opsPerSec * (1 - errors / operations));
      const why = notes.filter((note) => note.includes("failed"));
      print(clients, done, operations, errors, round(p50 / 1e6), round(p99 / 1e6), ...why);
    }
  });
}

const PARTS: Readonly<Record<string, () => Promise<void>>> = {
  engines: compareEngines,
  share: compareWithBare,
  even: measureEvenRate,
  values: measureLargeValues,
  neighbours: measureBesideBadClients,
  overload: measureOverload,
  durable: compareWithEtcd,
};
const asked = process.argv.slice(2);
const unknown = asked.find((name) => !Object.hasOwn(PARTS, name));
if (unknown === undefined) {
  for (const [name, part] of Object.entries(PARTS)) {
    if (asked.length === 0 || asked.includes(name)) await part();
  }
} else {
  console.error(`unknown part "${unknown}"; expected one of ${Object.keys(PARTS).join(", ")}`);
  process.exitCode = 64;
}
