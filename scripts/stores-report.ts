// Measures the fraction of a store's throughput that remains when ringbench generates the load. The
// bare driver (bare-store.ts) and `ycsb run` send the same requests in alternating runs, to servers
// that this script starts.
//
// `npm run -s stores:report` takes ten minutes on an otherwise idle machine. To select stores: `npm
// run -s stores:report -- redis etcd postgres cassandra`. With `--seeds 100` before the stores, it
// instead checks the consistency of 100 fault-free runs of each store at its strongest level, and
// must find no violation.

import { type ChildProcess, spawn } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type { Row } from "../reports/model/result.ts";
import { collectStdout, spawnRingbench } from "./ringbench-process.ts";

const BARE = fileURLToPath(new URL("./bare-store.ts", import.meta.url));
const PAIRS = 5;
const IN_FLIGHT = 50;
const RECORDS = 20_000;
/** The operations per run, chosen so that a run takes a few seconds. */
const OPERATIONS: Readonly<Record<string, number>> = {
  redis: 500_000,
  etcd: 60_000,
  postgres: 60_000,
  cassandra: 10_000,
};

function start(program: string, ...args: string[]): ChildProcess {
  return spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] });
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

async function measureBoth(store: string, address: string): Promise<string[]> {
  const operations = OPERATIONS[store]!;
  const sizes = { recordcount: RECORDS, operationcount: operations, fieldcount: 1 };
  const flags = Object.entries(sizes).flatMap(([name, value]) => ["-p", `${name}=${value}`]);
  const runYcsb = async (phase: string): Promise<number> => {
    const args = ["--store", address, "--preset", "workloadb", ...flags];
    const extraArgs = ["-threads", `${IN_FLIGHT}`, "--json"];
    const text = await collectStdout(spawnRingbench("ycsb", phase, ...args, ...extraArgs));
    return JSON.parse(text).rows[0].opsPerSec;
  };
  await runYcsb("load");
  const ours: number[] = [];
  const bare: number[] = [];
  for (let pair = 0; pair < PAIRS; pair++) {
    const args = [BARE, address, `${operations}`, `${IN_FLIGHT}`];
    bare.push(Number(await collectStdout(start(process.execPath, ...args))));
    ours.push(await runYcsb("run"));
  }
  const ratios = ours.map((rate, pair) => rate / bare[pair]!);
  const formatRounded = (value: number) => Math.round(value).toLocaleString("en");
  return [formatRounded(median(ours)), formatRounded(median(bare)), median(ratios).toFixed(2)];
}

/** Runs redis-benchmark, which opens one connection per client; the drivers share a single one. */
async function runRedisBenchmark(address: string): Promise<string> {
  const { port } = new URL(address);
  const load = ["-t", "set,get", "-n", "300000", "-r", `${RECORDS}`, "-d", "100", "--csv"];
  const text = await collectStdout(
    start("redis-benchmark", "-p", port, "-c", `${IN_FLIGHT}`, ...load),
  );
  const [set, get] = [...text.matchAll(/^"(?:SET|GET)","([\d.]+)"/gm)].map(([, rate]) => rate);
  return `redis-benchmark with ${IN_FLIGHT} connections: SET ${set}, GET ${get}`;
}

/** The strongest consistency settings of each store, in the syntax of an experiment file. */
const STRONGEST: Readonly<Record<string, string>> = {
  redis: "reads: primary, writes: async",
  etcd: "reads: linearizable, writes: quorum",
  postgres: "reads: primary, writes: on",
  cassandra: "reads: SERIAL, writes: LWT",
};

/** Returns the number of runs that violated a consistency guarantee. */
async function checkRuns(
  store: string,
  address: string,
  dir: string,
  seeds: number,
): Promise<number> {
  const file = join(dir, "healthy.yaml");
  const sizes = "records: 100, operations: 5000, warmup: 0, value: 20";
  writeFileSync(
    file,
    `store: { address: "${address}", ${STRONGEST[store]} }
repeat: ${seeds}
workload: { name: workloada, ${sizes}, properties: { writeallfields: true } }
load: { clients: ${store === "cassandra" ? 8 : 16} }
`,
  );
  const out = join(dir, "out");
  const text = await collectStdout(spawnRingbench("run", file, "--out", out, "--json"));
  const rows: readonly Pick<Row, "staleness">[] = JSON.parse(text).rows;
  const isConsistent = ({ staleness }: Pick<Row, "staleness">) => {
    // `gone` counts the acknowledged writes that were lost.
    const { staleReads, gone, linearizable } = staleness!;
    return staleReads === 0 && gone === 0 && linearizable?.verdict === true;
  };
  return rows.filter((row) => !isConsistent(row)).length;
}

async function report(store: string, seeds: number): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "ringbench-stores-"));
  // PostgreSQL runs as another user.
  chmodSync(dir, 0o711);
  // Otherwise Cassandra would sync each write, and the run would measure the disk.
  const level = store === "cassandra" ? ["--durability", "memory"] : [];
  const args = ["stores", "up", store, ...level, "--dir", join(dir, "data"), "--json"];
  const servers = spawnRingbench(...args);
  const ended = new Promise((resolve) => servers.once("exit", resolve));
  try {
    const line = await new Promise<string>((resolve, reject) => {
      servers.stdout!.once("data", (chunk) => resolve(String(chunk)));
      void ended.then(() => reject(new Error(`${store} did not start`)));
    });
    const { address } = JSON.parse(line);
    if (seeds > 0) {
      console.log(
        `${store}: ${await checkRuns(store, address, dir, seeds)} of ` +
          `${seeds} runs violated a guarantee`,
      );
      return;
    }
    console.log(`| ${[store, ...(await measureBoth(store, address))].join(" | ")} |`);
    if (store === "redis") console.log(await runRedisBenchmark(address));
  } finally {
    servers.kill("SIGINT");
    await ended;
    rmSync(dir, { recursive: true, force: true });
  }
}

const { values, positionals: selected } = parseArgs({
  options: { seeds: { type: "string", default: "0" } },
  allowPositionals: true,
});
const seeds = Number(values.seeds);
if (seeds === 0)
  console.log("| store | ringbench, ops/s | bare driver, ops/s | ratio |\n|---|---|---|---|");
for (const store of selected.length > 0 ? selected : Object.keys(OPERATIONS))
  await report(store, seeds);
