// Checks that each measuring command produces the plan (its list of runs) and the result rows
// recorded in plans/, and opens and loads the recorded number of stores. The commands `choose`,
// `quorum` and `start` are checked in the `*-plan.test.ts` of their folders.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, test } from "vitest";
import { cliWith } from "../bench/cli/run-cli.ts";
import { executeInProcessWithRehearsal } from "../support/fake-executor.ts";
import { CountingEngine, expectRecordedPlan } from "./plans.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-plans-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));
const engine = new CountingEngine(dir);

async function expectRecordedOutput(name: string, ...args: readonly string[]): Promise<void> {
  // The rehearsals open and load stores too, which the counts include.
  const context = { executeTrial: executeInProcessWithRehearsal };
  const { exit, out, err } = await cliWith(context, ...args, "--json");
  if (out === "") throw new Error(`${args.join(" ")}: exit ${exit}: ${err}`);
  const document = JSON.parse(out.replaceAll(dir, "DIR"));
  expectRecordedPlan(name, { exit, document, stores: engine.take() });
}

/**
 * An experiment that is only planned (--dry-run), so its size costs nothing. Each entry of `parts`
 * is a sub-experiment, and a list of values is a sweep.
 */
const PLANNED = `
seed: 3
parts:
  engines:
    repeat: 2
    engine: [memory, { name: hashlog, segmentSizeBytes: 1MiB }]
    durability: group
    workload: { name: [workloada, workloadc], records: 40, operations: 100, value: 50 }
  loads:
    engine: memory
    cache: 8MiB
    workload: { name: mix, records: 40, time: 2s, warmup: 20, properties: { readproportion: 0.9 } }
    load: { clients: [2, 4], cores: [1, 2], rate: 1000, arrivals: poisson }
  clusters:
    target: [processes, sim]
    engine: memory
    cluster: { nodes: { eu: 3, us: 3 } }
    keyspace: { conflicts: [lww, dvv] }
    consistency: [ONE, { r: [1, 2], w: 2 }]
    workload: { name: write-read, records: 40, operations: 100 }
    faults: { calm: [], killed: [{ kind: kill, of: n2, at: 1s, for: 1s }] }
`;

const MEASURED = `
seed: 3
parts:
  engines:
    engine: [${engine.file}, "null"]
    workload: { name: workloada, records: 40, operations: 100, value: 50 }
    load: { clients: 2 }
  clusters:
    repeat: 2
    target: sim
    engine: memory
    consistency: [ONE, { r: 2, w: 2 }]
    workload: { name: write-read, records: 40, operations: 100 }
`;

test("`run` produces the recorded plan and rows", async () => {
  const file = path.join(dir, "experiment.yaml");
  fs.writeFileSync(file, PLANNED);
  await expectRecordedOutput("run-plan", "run", file, "--dry-run");
  fs.writeFileSync(file, MEASURED);
  await expectRecordedOutput("run", "run", file, "--out", path.join(dir, "run"));
});

/**
 * The db_bench benchmarks, ordered so that every record exists by the time readwhilewriting runs.
 */
const DB_BENCH =
  "fillsync,fillbatch,fillrandom,overwrite,readafterwrites,readrandom,fillseq,readwhilewriting," +
  "readmissing,readseq,readreverse,seekrandom,mixgraph,compact,deleterandom";

const SIZES = ["--records", "40", "--operations", "100", "--dir", dir];

test("engines --suite ycsb and the file that it saves produce the recorded rows", async () => {
  const file = path.join(dir, "saved.yaml");
  const args = ["--engines", `${engine.file},null`, "--repeat", "2", "--save", file];
  await expectRecordedOutput("engines-ycsb", "engines", "--suite", "ycsb", ...args, ...SIZES);
  await expectRecordedOutput("engines-ycsb", "run", file, "--out", path.join(dir, "saved"));
});

test.each([
  ["patterns", "--engines", engine.file],
  ["db_bench", "--engines", engine.file, "--benchmarks", DB_BENCH],
])("engines --suite %s produces the recorded rows", async (suite, ...extraArgs) => {
  await expectRecordedOutput(
    `engines-${suite}`,
    "engines",
    "--suite",
    suite,
    ...extraArgs,
    ...SIZES,
  );
});

test("ycsb load and ycsb run produce the recorded rows", async () => {
  const store = ["--engine", engine.file, "--dir", path.join(dir, "ycsb")];
  const sizes = ["-p", "recordcount=40", "-p", "operationcount=100"];
  for (const phase of ["load", "run"]) {
    await expectRecordedOutput(
      `ycsb-${phase}`,
      "ycsb",
      phase,
      ...store,
      "--preset",
      "workloada",
      ...sizes,
    );
  }
});
