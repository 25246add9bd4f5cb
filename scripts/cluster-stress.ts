// Measures three-process clusters on this machine under special loads. docs/results/cluster.md has
// the results of `even`. To select parts: `npm run -s cluster:stress -- even overload`.
//
//   even        a constant rate while the stores flush and compact
//   values      large values
//   neighbours  the latency while other clients misbehave
//   overload    a tenfold overload
//   durable     synced writes, beside etcd if it is installed

import { spawn } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { systemTimer } from "../bench/measure/time/timer.ts";
import { hasEtcd, measureEtcd } from "./etcd.ts";
import { collectStdout, spawnRingbench } from "./ringbench-process.ts";

const BAD_CLIENTS = fileURLToPath(new URL("../bench/faults/bad-clients.ts", import.meta.url));
const RECORDS = 20_000;
const VALUE_BYTES = 100;
const LARGE = { records: 2000, valueBytes: 10_000 };
const DURABLE_WRITES = 150_000;
const IN_FLIGHT = 256;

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
    /** The service time in nanoseconds, from sending the request to its response. */
    readonly service: {
      readonly p50: number;
      readonly p99: number;
    };
  }[];
}

const READ_HEAVY_MIX = { readproportion: 0.95, updateproportion: 0.05 };

type Run = (clients: number, properties: Properties, warmup?: number) => Promise<Row>;

interface RunningCluster {
  readonly address: string;
  /** The result of the load phase. */
  readonly loaded: Row;
  /** The folder of each node. */
  readonly nodeDirs: readonly string[];
}

/**
 * Starts a three-node cluster, loads the records, calls `use`, and stops the cluster. The default
 * durability is `os`, because syncs would hide what most parts measure.
 */
async function withCluster(
  upArgs: readonly string[],
  dataSet: Properties,
  use: (run: Run, cluster: RunningCluster) => Promise<void>,
): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "ringbench-report-"));
  const cluster = spawnRingbench(
    "cluster",
    "up",
    "--nodes",
    "3",
    ...upArgs,
    ...(upArgs.includes("--durability") ? [] : ["--durability", "os"]),
    "--dir",
    dir,
    "--json",
  );
  const ended = new Promise((resolve) => cluster.once("exit", resolve));
  try {
    const line = await new Promise<string>((resolve, reject) => {
      cluster.stdout!.once("data", (chunk) => resolve(String(chunk)));
      void ended.then(() =>
        reject(new Error(`the cluster did not start with ${upArgs.join(" ")}`)),
      );
    });
    const nodes: readonly { id: string; address: string }[] = JSON.parse(line).nodes;
    const { address } = nodes[0]!;
    const runYcsb = (
      phase: string,
      clients: number,
      properties: Properties,
      ...extraArgs: string[]
    ): Promise<string> => {
      const entries = Object.entries({ fieldcount: 1, ...dataSet, ...properties });
      const flags = entries.flatMap(([name, value]) => ["-p", `${name}=${value}`]);
      const args = ["--preset", "workloadb", ...flags, "-threads", String(clients)];
      const target = ["--cluster", address, "--json"];
      return collectStdout(spawnRingbench("ycsb", phase, ...args, ...extraArgs, ...target), true);
    };
    const loaded: Row = JSON.parse(await runYcsb("load", IN_FLIGHT, {})).rows[0];
    await use(
      async (clients, properties, warmup = 0) => {
        const warmupArgs = ["--warmup", String(warmup)];
        return JSON.parse(await runYcsb("run", clients, properties, ...warmupArgs)).rows[0];
      },
      { address, loaded, nodeDirs: nodes.map(({ id }) => join(dir, id)) },
    );
  } finally {
    cluster.kill("SIGTERM");
    await ended;
    rmSync(dir, { recursive: true, force: true });
  }
}

function printRow(...cells: (string | number)[]): void {
  console.log(`| ${cells.join(" | ")} |`);
}

function printHeader(title: string, ...cells: string[]): void {
  console.log(`\n### ${title}\n`);
  printRow(...cells);
  console.log(`|${"---|".repeat(cells.length)}`);
}

function formatRounded(count: number): string {
  return Math.round(count).toLocaleString("en");
}

function formatCells({ opsPerSec, latencyNs, errors }: Row): string[] {
  const { p50, p99 } = latencyNs;
  return [formatRounded(opsPerSec), (p50 / 1e6).toFixed(2), (p99 / 1e6).toFixed(2), String(errors)];
}

const CONSTANT_RATE = {
  perSecond: 1500,
  seconds: 120,
  warmupSeconds: 5,
  records: 1000,
  valueBytes: 1000,
};
/** The number of operations used to measure the maximum throughput afterwards. */
const PEAK_OPERATIONS = 60_000;

/** Lists the SSTable files of `lsm` under a folder. */
function listTables(dir: string): string[] {
  const names = readdirSync(dir, { recursive: true, encoding: "utf8" });
  return names.filter((name) => name.endsWith(".sst"));
}

/**
 * Detects stalls at a constant rate. The load phase and the warm-up write less than one memtable,
 * so the first flush is measured too. A table that appears shows that a node flushed, and a table
 * that disappears shows that it compacted.
 */
async function measureConstantRate(): Promise<void> {
  const { perSecond, seconds, warmupSeconds, records, valueBytes } = CONSTANT_RATE;
  const title = `lsm, ${formatRounded(perSecond)} ops/s for ${seconds} s, 50% writes`;
  const times = ["p50 ms", "p99 ms", "p99.9 ms", "max ms"];
  printHeader(
    title,
    "operations/s",
    ...times,
    "errors",
    "tables created per node",
    "tables compacted",
  );
  const dataSet = { recordcount: records, fieldlength: valueBytes };
  await withCluster(["--engine", "lsm"], dataSet, async (run, { nodeDirs }) => {
    const seen = nodeDirs.map(() => new Set<string>());
    let stopPolling = (): void => {};
    const pollTables = (): void => {
      for (const [i, nodeDir] of nodeDirs.entries())
        for (const table of listTables(nodeDir)) seen[i]!.add(table);
      stopPolling = systemTimer.after(1e9, pollTables);
    };
    const fractions = { readproportion: 0.5, updateproportion: 0.25, insertproportion: 0.25 };
    const mix = { ...fractions, requestdistribution: "uniform" };
    const offeredLoad = { operationcount: seconds * perSecond, target: perSecond };
    const measured = { ...mix, ...offeredLoad };
    pollTables();
    const running = run(1024, measured, warmupSeconds * perSecond);
    const { opsPerSec, latencyNs, errors } = await running.finally(() => stopPolling());
    const remaining = nodeDirs.map(listTables);
    const compacted = seen.map(
      (tables, i) => [...tables].filter((table) => !remaining[i]!.includes(table)).length,
    );
    const { p50, p99, p999, max } = latencyNs;
    const ms = [p50, p99, p999, max].map((ns) => (ns / 1e6).toFixed(1));
    const tables = seen.map(({ size }) => size);
    printRow(formatRounded(opsPerSec), ...ms, errors, tables.join(", "), compacted.join(", "));
    // A second run of inserts would write the same keys again and create siblings.
    const updates = { ...mix, updateproportion: 0.5, insertproportion: 0 };
    const peak = await run(IN_FLIGHT, { ...updates, operationcount: PEAK_OPERATIONS });
    console.log(`\nMaximum throughput with 50% updates: ${formatRounded(peak.opsPerSec)} ops/s`);
  });
}

async function measureLargeValues(): Promise<void> {
  const { records, valueBytes } = LARGE;
  printHeader(
    `YCSB B, ${formatRounded(valueBytes)} B`,
    "engine",
    "in flight",
    "operations/s",
    "MB/s",
  );
  for (const engine of ["memory", "lsm"]) {
    const dataSet = { recordcount: records, fieldlength: valueBytes };
    await withCluster(["--engine", engine], dataSet, async (run) => {
      const { opsPerSec } = await run(64, { ...READ_HEAVY_MIX, operationcount: 40_000 });
      printRow(engine, 64, formatRounded(opsPerSec), formatRounded((opsPerSec * valueBytes) / 1e6));
    });
  }
}

/** Writes new keys, which need no read first. */
async function compareWithEtcd(): Promise<void> {
  printHeader(
    "Durable writes, W=2",
    "store",
    "in flight",
    "writes/s",
    "p50 ms",
    "p99 ms",
    "errors",
  );
  const dataSet = { recordcount: DURABLE_WRITES, fieldlength: VALUE_BYTES };
  for (const conflicts of ["dvv", "linearizable"]) {
    const upArgs = ["--engine", "memory", "--durability", "group", "--conflicts", conflicts];
    await withCluster(upArgs, dataSet, async (_run, { loaded }) => {
      printRow(`ringbench, ${conflicts}`, IN_FLIGHT, ...formatCells(loaded));
    });
  }
  if (!hasEtcd()) {
    console.log("\netcd is not installed (Debian: etcd-server), so its row is omitted.");
    return;
  }
  const settings = { writes: DURABLE_WRITES, valueBytes: VALUE_BYTES, inFlight: IN_FLIGHT };
  const { opsPerSec, p50Ms, p99Ms } = await measureEtcd(settings);
  printRow("etcd", IN_FLIGHT, formatRounded(opsPerSec), p50Ms.toFixed(2), p99Ms.toFixed(2), 0);
}

/** The target rate does not saturate the machine, so any delay is caused by the bad clients. */
async function measureWithBadClients(): Promise<void> {
  printHeader(
    "1,000 requests per second",
    "bad clients",
    "operations/s",
    "p50 ms",
    "p99 ms",
    "errors",
  );
  const dataSet = { recordcount: RECORDS, fieldlength: VALUE_BYTES };
  await withCluster(["--engine", "memory"], dataSet, async (run, { address }) => {
    const lightLoad = { ...READ_HEAVY_MIX, operationcount: 10_000, target: 1000 };
    printRow("none", ...formatCells(await run(64, lightLoad)));
    const bad = spawn(process.execPath, [BAD_CLIENTS, address], { stdio: "ignore" });
    printRow("silent, malformed and oversized requests", ...formatCells(await run(64, lightLoad)));
    bad.kill("SIGKILL");
    printRow("none (after they stopped)", ...formatCells(await run(64, lightLoad)));
  });
}

/** The rate counts successful operations only. */
async function measureOverload(): Promise<void> {
  const columns = [
    "successful ops/s",
    "operations",
    "failed",
    "time to failure, p50 ms",
    "p99 ms",
    "notes",
  ];
  printHeader("Overload by concurrent clients", "in flight", ...columns);
  const dataSet = { recordcount: RECORDS, fieldlength: VALUE_BYTES };
  await withCluster(["--engine", "memory"], dataSet, async (run) => {
    for (const clients of [1024, 10_240, 41_000, IN_FLIGHT]) {
      const row = await run(clients, { ...READ_HEAVY_MIX, operationcount: 150_000 + 5 * clients });
      const { operations, errors, opsPerSec, notes, perOperation } = row;
      const failed = perOperation.find(({ operation }) => operation === "READ-FAILED");
      const { p50 = 0, p99 = 0 } = failed?.service ?? {};
      const done = formatRounded(opsPerSec * (1 - errors / operations));
      const failureNotes = notes.filter((note) => note.includes("failed"));
      printRow(
        clients,
        done,
        operations,
        errors,
        formatRounded(p50 / 1e6),
        formatRounded(p99 / 1e6),
        ...failureNotes,
      );
    }
  });
}

const PARTS: Readonly<Record<string, () => Promise<void>>> = {
  even: measureConstantRate,
  values: measureLargeValues,
  neighbours: measureWithBadClients,
  overload: measureOverload,
  durable: compareWithEtcd,
};
const selected = process.argv.slice(2);
const unknown = selected.find((name) => !Object.hasOwn(PARTS, name));
if (unknown === undefined) {
  for (const [name, part] of Object.entries(PARTS)) {
    if (selected.length === 0 || selected.includes(name)) await part();
  }
} else {
  console.error(`unknown part "${unknown}"; expected one of ${Object.keys(PARTS).join(", ")}`);
  process.exitCode = 64;
}
