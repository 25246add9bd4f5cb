// Measures a ringbench cluster and then a Cassandra cluster on this machine. Each has three nodes
// and the same records, and is warmed up for five minutes. Both run at durability `memory`, which
// is what Cassandra guarantees in its default configuration. CASSANDRA_HOME names its folder.
// All servers share the cores, so the result says little about servers with cores of their own.
//
// `npm run -s cassandra:report` takes 13 minutes on an otherwise idle machine.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readProcessTree } from "../bench/measure/costs/process-costs.ts";
import { collectStdout, spawnRingbench } from "./ringbench-process.ts";

const WARMUP_SECONDS = 300;
const SECONDS = 60;
const IN_FLIGHT = 64;
const DATA_SET = { recordcount: 20_000, fieldcount: 1, fieldlength: 100 };

const MEMORY_DURABILITY = ["--durability", "memory"];

/** The command that starts each store, and the flag that passes its address to a client. */
const STORES = {
  "ringbench, lsm": {
    up: ["cluster", "up", "--engine", "lsm", ...MEMORY_DURABILITY],
    flag: "--cluster",
  },
  cassandra: { up: ["stores", "up", "cassandra", ...MEMORY_DURABILITY], flag: "--store" },
} as const;

async function runYcsb(phase: string, target: readonly string[], properties: object) {
  const entries = Object.entries({ ...DATA_SET, ...properties });
  const flags = entries.flatMap(([name, value]) => ["-p", `${name}=${value}`]);
  const args = ["--preset", "workloadb", ...flags, "-threads", `${IN_FLIGHT}`, "--json"];
  const text = await collectStdout(spawnRingbench("ycsb", phase, ...target, ...args), true);
  return JSON.parse(text).rows[0];
}

async function measure(store: keyof typeof STORES): Promise<void> {
  const { up, flag } = STORES[store];
  const dir = mkdtempSync(join(tmpdir(), "ringbench-beside-"));
  const servers = spawnRingbench(...up, "--nodes", "3", "--dir", join(dir, "data"), "--json");
  const ended = new Promise((resolve) => servers.once("exit", resolve));
  try {
    const line = await new Promise<string>((resolve, reject) => {
      servers.stdout!.once("data", (chunk) => resolve(String(chunk)));
      void ended.then(() => reject(new Error(`${store} did not start`)));
    });
    const { address, nodes } = JSON.parse(line);
    const target = [flag, address ?? nodes[0].address];
    await runYcsb("load", target, {});
    const endless = { operationcount: 1_000_000_000 };
    await runYcsb("run", target, { ...endless, maxexecutiontime: WARMUP_SECONDS });
    const beforeNs = readProcessTree(servers.pid!)!.cpuNs;
    const row = await runYcsb("run", target, { ...endless, maxexecutiontime: SECONDS });
    const cpu = (readProcessTree(servers.pid!)!.cpuNs - beforeNs) / 1000 / row.operations;
    const ms = (ns: number) => (ns / 1e6).toFixed(1);
    const { p50, p99 } = row.latencyNs;
    const cells = [store, Math.round(row.opsPerSec), ms(p50), ms(p99), row.errors, Math.round(cpu)];
    console.log(`| ${cells.join(" | ")} |`);
  } finally {
    servers.kill("SIGINT");
    await ended;
    rmSync(dir, { recursive: true, force: true });
  }
}

console.log("| store | operations/s | p50 ms | p99 ms | errors | server CPU µs per operation |");
console.log("|---|---|---|---|---|---|");
for (const store of Object.keys(STORES) as (keyof typeof STORES)[]) await measure(store);
