// No built-in workload raises a false alarm on an own engine, and none goes unchecked.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { findMissedReads } from "../../../reports/analysis/validity.ts";
import type { Result } from "../../../reports/model/result.ts";
import { WORKLOAD_NAMES } from "../../../workloads/catalogue.ts";
import { DB_BENCHMARK_NAMES } from "../../../workloads/db-bench/benchmarks.ts";
import { Random } from "../../../workloads/random.ts";
import { findPostgresFolder } from "../../skips/skips.ts";
import { selectCases } from "../../support/nightly.ts";
import { inProcessCli } from "../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-every-workload-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

const ENGINES = ["hashlog", "lsm", "memory"];
const TIMEOUT_MS = 240_000;

/** A Redis capture of 2 s, with deletes, expiries and read-modify-writes of a few keys. */
const capture = path.join(dir, "capture.txt");
const COMMANDS = ["GET k", "SET k abc", "DEL k", "SETEX k 1 abcdef", "INCR n", "HSET h f abcd"];
const random = new Random(1);
const lines = Array.from({ length: 600 }, (_, i) => {
  const [name, key, ...rest] = COMMANDS[random.nextBelow(COMMANDS.length)]!.split(" ");
  const args = [name, `${key}${random.nextBelow(60)}`, ...rest].map((arg) => `"${arg}"`);
  return `${(1_700_000_000 + i / 300).toFixed(6)} [0 127.0.0.1:50000] ${args.join(" ")}\n`;
});
fs.writeFileSync(capture, lines.join(""));

const examples = fs.globSync("docs/examples/*-workload.ts");
const SIZES = ["--records", "300", "--operations", "1000"];
const named = WORKLOAD_NAMES.filter((name) => name !== "trace");

async function expectPassed(...args: string[]): Promise<Result["rows"]> {
  const { exit, out, err } = await inProcessCli(...args, "--json");
  expect(exit, err).toBe(0);
  const { rows } = JSON.parse(out) as Result;
  for (const row of rows) {
    const label = `${row.engine} ${row.benchmark}`;
    expect(row.checks, label).toEqual({ results: { verdict: "passed" } });
    expect(row.incomparable ?? findMissedReads(row), label).toBeUndefined();
  }
  return rows;
}

describe.each(selectCases(["1", "16"], ["16"]))("with %s clients", (clients) => {
  test.each([
    ["the catalogue", named.length, "--workload", named.join(), ...SIZES],
    ["db_bench", DB_BENCHMARK_NAMES.length, "--benchmarks", DB_BENCHMARK_NAMES.join(), ...SIZES],
    ["the examples", examples.length, "--workload", examples.join(), ...SIZES],
    ["a trace", 1, "--workload", capture],
    ["a trace with its expiries", 1, "--workload", capture, "--speed", "8"],
  ])(
    "every workload of %s passes",
    async (_, count, ...args) => {
      const flags = ["--engines", ENGINES.join(), "--clients", clients, "--dir", dir];
      const rows = await expectPassed("engines", ...flags, ...args);
      expect(new Set(rows.map(({ benchmark }) => benchmark)).size).toBe(count);
      expect(new Set(rows.map(({ engine }) => engine)).size).toBe(ENGINES.length);
    },
    TIMEOUT_MS,
  );

  test.each(ENGINES)(
    "YCSB's phases pass on %s, one command after the other",
    async (engine) => {
      const store = ["--engine", engine, "--dir", path.join(dir, `${engine}-${clients}`)];
      const sizes = ["-p", "recordcount=300", "-p", "operationcount=500", "-threads", clients];
      const runPhase = (phase: string, preset: string) => {
        return expectPassed("ycsb", phase, ...store, ...sizes, "--preset", `workload${preset}`);
      };
      await runPhase("load", "a");
      for (const preset of engine === "hashlog" ? "cabfd" : "cabfde") await runPhase("run", preset);
    },
    TIMEOUT_MS,
  );
});

// Under root, the server runs as another user, who must reach the folder of the trial's process.
test.skipIf(findPostgresFolder() === undefined)(
  "a workload file passes on a database that is started for it (needs PostgreSQL)",
  async () => {
    fs.chmodSync(dir, 0o711);
    const file = path.join(dir, "postgres.yaml");
    const workload = `{name: ${examples[0]}, records: 50, operations: 100}`;
    fs.writeFileSync(file, `store: {start: postgres}\nworkload: ${workload}\n`);
    expect(await expectPassed("run", file, "--out", path.join(dir, "postgres"))).toHaveLength(1);
  },
  TIMEOUT_MS,
);
