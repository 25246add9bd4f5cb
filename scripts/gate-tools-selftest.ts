// Tests `gate ab --command` with real runs of Go or Criterion, which must be installed. It compares
// a small project with a copy of itself, and with a copy in which one benchmark does 20 % more
// work. It exits with 0 only if no copy raises a false alarm, and 90 % of the slowdowns are found.
//
//   npm run -s gate:selftest:tools -- --tool criterion --pairs 10 --benchmarks 3 --work lookups
//
// A chain of `hashes` waits for each result, so it hardly notices another thread on its core.
// `lookups` in a map keep the core busy, and on a shared machine their speed varies twofold.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { DataDir } from "../bench/system/data-dir.ts";
import { systemClock } from "../engines/storage/machine.ts";
import type { GateDocument } from "../reports/model/commands/gate.ts";

interface Tool {
  readonly build: string;
  readonly command: string;
  /** @param counts for each benchmark, how many keys it processes per iteration */
  listFiles(counts: readonly number[], work: "hashes" | "lookups"): Record<string, string>;
}

const GO: Tool = {
  build: "go test -run xxx ./...",
  command: "go test -run xxx -bench . -benchmem -benchtime 0.3s ./...",
  listFiles: (counts, work) => ({
    "go.mod": "module example.com/store\n\ngo 1.22\n",
    "store_test.go": `package store
import "testing"
var sink int
func hashes(b *testing.B, count int) {
  hash := 1
  for range b.N { for key := range count { hash = (hash ^ hash>>29 ^ key) * 0x1e3779b97f4a7c15 } }
  sink = hash
}
func lookups(b *testing.B, count int) {
  store := map[int]int{}
  for key := range 1024 { store[key] = key }
  b.ResetTimer()
  for range b.N { for key := range count { sink += store[key%1024] } }
}
${counts.map((n, i) => `func BenchmarkGet${i}(b *testing.B) { ${work}(b, ${n}) }`).join("\n")}
`,
  }),
};

const CRITERION: Tool = {
  build: "cargo bench --bench store --no-run",
  command:
    "cargo bench --bench store -- --warm-up-time 0.1 --measurement-time 0.3 --nresamples 1001 " +
    "--noplot",
  listFiles: (counts, work) => ({
    "Cargo.toml": `[package]
name = "store"
edition = "2021"
[dev-dependencies]
criterion = { version = "0.8", default-features = false }
[[bench]]
name = "store"
path = "store.rs"
harness = false
`,
    "store.rs": `use std::{collections::HashMap, hint::black_box};
fn get(c: &mut criterion::Criterion) {
    let store: HashMap<u64, u64> = (0..1024).map(|key| (key, key)).collect();
    let mix = |hash: u64, key: u64| (hash ^ hash >> 29 ^ key).wrapping_mul(0x1e3779b97f4a7c15);
    let hashes = |count: u64| (0..count).fold(1, mix);
    let lookups = |count: u64| (0..count).map(|key| store[&(key % 1024)]).sum::<u64>();
    for (i, count) in [${counts.join(", ")}].into_iter().enumerate() {
        c.bench_function(&format!("Get{i}"), |b| b.iter(|| ${work}(black_box(count))));
    }
}
criterion::criterion_group!(benches, get);
criterion::criterion_main!(benches);
`,
  }),
};

const { values } = parseArgs({
  options: {
    tool: { type: "string", default: "go" },
    work: { type: "string", default: "hashes" },
    pairs: { type: "string", default: "1" },
    benchmarks: { type: "string", default: "3" },
  },
});
const tool = { go: GO, criterion: CRITERION }[values.tool];
const pairs = Number(values.pairs);
const benchmarks = Number(values.benchmarks);
const work = (["hashes", "lookups"] as const).find((name) => name === values.work);
if (tool === undefined || work === undefined || !(pairs >= 1 && benchmarks >= 1)) {
  process.stderr.write(
    "usage: [--tool go|criterion] [--work hashes|lookups] [--pairs N] [--benchmarks N]\n",
  );
  process.exit(64);
}

const MAIN = path.join(import.meta.dirname, "../bench/cli/main.ts");
const KEYS = 2048;
const SLOWDOWNS = { base: 1, equal: 1, slower: 1.2 };
const dataDir = new DataDir(os.tmpdir());
for (const [version, slowdown] of Object.entries(SLOWDOWNS)) {
  const counts = Array.from({ length: benchmarks }, (_, i) =>
    Math.round(KEYS * (i === 0 ? slowdown : 1)),
  );
  fs.mkdirSync(path.join(dataDir.path, version));
  for (const [name, text] of Object.entries(tool.listFiles(counts, work))) {
    fs.writeFileSync(path.join(dataDir.path, version, name), text);
  }
}

/** Prints the verdict on one version, and returns the names of its regressed metrics. */
function runGate({ build, command }: Tool, head: string): string[] {
  const flags = ["--base", "base", "--head", head, "--build", build, "--command", command];
  const startNs = systemClock.now();
  const { stdout, stderr } = spawnSync(process.execPath, [MAIN, "gate", "ab", ...flags, "--json"], {
    cwd: dataDir.path,
    encoding: "utf8",
  });
  if (stdout === "") throw new Error(stderr);
  const { verdict, metrics } = JSON.parse(stdout) as GateDocument;
  const seconds = Math.round((systemClock.now() - startNs) / 1e9);
  const { name, changePercent, ciPercent } = metrics[0]!;
  console.log(`${head}: ${verdict} in ${seconds} s; ${name} ${changePercent} % (${ciPercent})`);
  return metrics.filter((metric) => metric.verdict === "regressed").map((metric) => metric.name);
}

let found = 0;
let falseAlarms = 0;
for (let pair = 0; pair < pairs; pair++) {
  const equal = runGate(tool, "equal");
  const slower = runGate(tool, "slower");
  const isPlanted = (name: string) => /Get0(?:-\d+)? time$/.test(name);
  found += Number(slower.some(isPlanted));
  falseAlarms += Number(equal.length > 0) + Number(!slower.every(isPlanted));
}
dataDir.close();
console.log(
  `found ${found} of ${pairs} slowdowns; ${falseAlarms} false alarms in ${2 * pairs} gates`,
);
process.exitCode = falseAlarms === 0 && found >= 0.9 * pairs ? 0 : 1;
