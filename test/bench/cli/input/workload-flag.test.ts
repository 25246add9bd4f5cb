// `--workload` in `engines`, `choose` and `quorum`, and `workload` in an experiment.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { parseExperiment } from "../../../../bench/spec/experiment-file.ts";
import { findWorkloadKind } from "../../../../bench/spec/workload-source.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { parseChooseArgs } from "../commands/choose/parse-choose-args.ts";
import { newDir } from "../new-dir.ts";
import { withOneDataSet } from "../one-data-set.ts";
import { cli, cliWith, fakeCli } from "../run-cli.ts";

const LOAD = "load: (store, record, { value }) => store.put('k' + record, value(995))";
const script = (run: string, { top = "", load = LOAD } = {}) => {
  return `${top}\nexport const workload = { ${load}, steps: { step: { run: ${run} } } };`;
};
const operations = Array.from({ length: 300 }, (_, i) => `${i % 3 ? "get" : "set"},k${i % 7},20`);

const FILES = {
  orders:
    "# YCSB\nrecordcount=300\noperationcount=200\nfieldcount=4\nfieldlength=50\nthreadcount=2\n" +
    "readproportion=0.7\nupdateproportion=0.3\nworkload=site.ycsb.workloads.CoreWorkload\n",
  "other.properties": "recordcount 400\n",
  split: "recordcount=10\ninsertstart=5\n",
  typo: "readproportoin=1\n",
  "a.csv": `operation,key,size\n${operations.join("\n")}\n`,
  "b.csv": "operation,key,size\nset,a,1\nset,a,2\n",
  bare: script("(store) => store.get('a')"),
  "read.mjs": script("(store, { keys }) => store.get('k' + keys.uniform())"),
  "insert.mjs": script("(store, { random }) => store.put('n' + random.nextDouble(), 'x')"),
  "counter.mjs": script("(store) => store.put('n' + next++, 'x')", { top: "let next = 0;" }),
  "sequence.mjs": script("(store, { keys }) => store.put('n' + keys.sequential(1e9), 'x')"),
  "remembers.mjs": script("(store) => store.get('k' + last)", {
    top: "let last;",
    load: "load: (store, record) => store.put('k' + (last = record), 'x')",
  }),
  "hangs.mjs": script("() => { for (;;); }", { load: "timeoutMs: 50" }),
};

let dir: string;
let modelText: string;
const toArgs = (line: string) => line.split(" ").map((arg) => arg.replaceAll("@", `${dir}/`));
const readResult = (out: string) => {
  return JSON.parse(fs.readFileSync(path.join(dir, out, "result.json"), "utf8"));
};

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-model-"));
  fs.writeFileSync(path.join(dir, "a.csv"), FILES["a.csv"]);
  await cli(...toArgs("trace @a.csv --save-model @model.json"));
  modelText = fs.readFileSync(path.join(dir, "model.json"), "utf8");
  fs.rmSync(dir, { recursive: true });
});

beforeEach(() => {
  dir = newDir();
  for (const [name, text] of Object.entries(FILES)) fs.writeFileSync(path.join(dir, name), text);
  fs.writeFileSync(path.join(dir, "model.json"), modelText);
});

/** The files lie outside the working directory, so a rerun must be given their paths. */
function formatRerun(...names: string[]): string {
  const flags = names.map((name) => `--supply ${name}=${path.join(dir, name)}`);
  return `run @out --out @again ${flags.join(" ")}`;
}

/** Returns the measured runs of a command on the fake executor. */
async function listRuns(line: string) {
  const executor = withOneDataSet(createFakeExecutor());
  const { err } = await cliWith(executor, ...toArgs(line));
  const runs = executor.trials.flatMap((trial) => trial.runs);
  expect(runs, err).not.toEqual([]);
  return runs;
}

test("a value is identified by its name, extension or content", () => {
  const values =
    "workloada readrandom @orders @other.properties @read.mjs @bare @a.csv @model.json";
  expect(toArgs(values).map(findWorkloadKind).join(" ")).toBe(
    "name name ycsb ycsb code code trace model",
  );
});

describe("engines", () => {
  const ENGINES = "engines --engines memory --dir @data";

  test.each([
    ["readrandom", ["readrandom"]],
    ["workloada,workloadb", ["workloada", "workloadb"]],
    ["workloada,queue,@orders,@a.csv", ["workloada", "queue", "ycsb:orders", "trace"]],
    ["@model.json", ["trace"]],
  ])("needs no suite for %s", async (value, names) => {
    const runs = await listRuns(`${ENGINES} --records 100 --workload ${value}`);
    expect([...new Set(runs.map(({ workload }) => workload.name))]).toEqual(names);
  });

  test("a property with the name of a YCSB file as its prefix applies only to it", async () => {
    const flags = "--workload workloada,@orders --property ycsb:orders.readproportion=0.1";
    const runs = await listRuns(`${ENGINES} ${flags}`);
    const shares = runs.slice(-2).map(({ workload }) => workload.properties.readproportion);
    expect(shares).toEqual([undefined, "0.1"]);
  });

  test("flags and --property override a YCSB file, and its result repeats without it", async () => {
    const flags = "--workload @orders --threads 3 --property readproportion=0.1";
    const expected = {
      clients: 3,
      workload: {
        records: 300,
        operations: 200,
        valueBytes: 200,
        properties: { readproportion: "0.1" },
      },
    };
    expect((await listRuns(`${ENGINES} ${flags} --out @out`)).at(-1)).toMatchObject(expected);
    fs.rmSync(path.join(dir, "orders"));
    expect((await listRuns("run @out --out @again")).at(-1)).toMatchObject(expected);
  });
});

describe("choose", () => {
  const CHOOSE = "choose --engines lsm --seconds 1 --dir @data";

  test("keeps the sizes of a YCSB file when it is saved or repeated", async () => {
    const expected = {
      clients: 2,
      workload: { name: "ycsb:orders", records: 300, valueBytes: 200 },
    };
    const first = `${CHOOSE} --workload @orders --out @out --save @saved.yaml`;
    for (const line of [first, "choose @saved.yaml --out @saved", formatRerun("orders")]) {
      expect((await listRuns(line))[0]).toMatchObject(expected);
    }
  });

  test("answers for each workload of a list", async () => {
    await listRuns(`${CHOOSE} --workload @a.csv,@b.csv --out @out`);
    expect(Object.keys(readResult("out").choices)).toHaveLength(2);
    await listRuns(formatRerun("a.csv", "b.csv"));
    const [model] = parseChooseArgs(toArgs("--workload @model.json"), dir);
    expect(model!.workload).toMatchObject({ name: "trace", draw: { records: 7 } });
    expect(model!.meanValueBytes).toBe(20);
  });

  test("runs a steady benchmark of db_bench", async () => {
    const [run] = await listRuns(`${CHOOSE} --workload readrandom --data 416000`);
    expect(run!.workload).toMatchObject({ name: "readrandom", dbBench: {}, records: 1000 });
  });

  test("sizes a workload file by its load, and repeats it only with --allow-code", async () => {
    const [run] = await listRuns(`${CHOOSE} --workload @insert.mjs --data 100000 --out @out`);
    expect(run!.workload.records).toBe(100);
    expect(readResult("out").modules).toHaveLength(1);
    expect((await fakeCli(...toArgs(formatRerun("insert.mjs")))).err).toContain("--allow-code");
  });
});

describe("quorum", () => {
  const runQuorum = async (flags: string) => {
    const { out, err } = await cli(...toArgs(`quorum --n 2 --clients 4 --json ${flags}`));
    expect(out, err).not.toBe("");
    return JSON.parse(out);
  };

  test("counts the stale reads of a whole trace in virtual time", async () => {
    const { rows } = await runQuorum("--workload @a.csv --latency lnkd-disk --out @out");
    expect(rows[0].staleReadFraction).toBeGreaterThan(0);
    expect(rows[3].staleReadFraction).toBe(0);
    expect(readResult("out").rows[0].operations).toBe(300);
  });

  test.each(["@insert.mjs --operations 50 --records 10", "@b.csv"])(
    "claims no fraction of stale reads for %s, and recommends a guarantee",
    async (flags) => {
      const { rows, advice } = await runQuorum(`--workload ${flags} --staleness 0`);
      for (const row of rows) expect(row.staleReadFraction).toBeNull();
      expect(advice.r + advice.w).toBeGreaterThan(2);
    },
  );

  test("names each answer by its file, and records no default that a file replaces", async () => {
    const { answers } = await runQuorum("--n 1 --workload @orders,@model.json --out @out");
    expect(answers.map(({ factors }: { factors: object }) => factors)).toEqual(
      [".../orders", ".../model.json"].map((workload) => ({ workload })),
    );
    expect(readResult("out").experiment.quorum).not.toHaveProperty("operations");
  });
});

test("an experiment takes the same files", () => {
  const [orders, trace] = toArgs("@orders @a.csv");
  const text = JSON.stringify({ workload: [{ name: orders, operations: 7 }, trace] });
  const { workload, load } = parseExperiment(text).parts[0]!.settings;
  expect(workload).toMatchObject([
    { name: ["ycsb:orders"], records: [300], operations: [7], value: [200] },
    { name: ["trace"], trace: [trace] },
  ]);
  // As a factor, this property would replace the name of the workload in rows.
  expect(workload[0]!.properties).not.toHaveProperty("workload");
  expect(load[0]!.clients).toEqual([2]);
});

test.each([
  ["choose @read.mjs", "ringbench choose --workload"],
  ["choose @a.csv", "ringbench choose --workload"],
  ["run @orders", "ringbench engines --workload"],
  ["quorum @a.csv", "put --workload before it"],
  ["engines --workload workloda", "workloada"],
  ["engines --workload workloads/workloada", "use --workload workloada"],
  ["engines --workload readrandom,workloada", "separate commands"],
  ["engines --workload @a.csv,@b.csv", "only one trace can be replayed"],
  ["engines --workload @orders,@other.properties", "set records yourself"],
  ["engines --workload queue --benchmarks queue", "list all in --workload"],
  ["engines --workload @typo", "readproportion"],
  ["engines --workload @split", "only ycsb supports"],
  ["choose --workload workloada --reads 5%", "remove --reads"],
  ["choose --workload @a.csv --data 1MB", "remove --data"],
  ["choose --property skew=1", "requires --workload"],
  ["choose --workload fillseq", "engines --workload fillseq"],
  ["choose --workload readwhilewriting", "second writer"],
  ["choose --workload queue", "engines --workload queue"],
  ["choose --workload @counter.mjs", "variables of its module"],
  ["choose --workload @sequence.mjs", "keys.sequential"],
  ["choose --workload @remembers.mjs", "variables of its module"],
  ["choose --workload @hangs.mjs", "did not return"],
  ["choose --workload @read.mjs --need readp99<1ms", "steps.NAME.p99"],
  ["quorum --workload readrandom", "use --workload workloada"],
  ["quorum --workload @read.mjs --staleness 1%", "use --staleness 0"],
  ["quorum --workload @read.mjs --read-p99 5", "with --p99"],
  ["quorum --workload @a.csv --records 5", "remove --records"],
])("%s is refused before anything runs", async (line, message) => {
  const executor = createFakeExecutor();
  const { exit, err } = await cliWith(executor, ...toArgs(line));
  expect(err).toContain(message);
  expect([exit, executor.trials]).toEqual([64, []]);
});

test("the rate of one YCSB file does not throttle another", () => {
  const dir = newDir();
  const files = ["recordcount=10\ntarget=200\n", "recordcount=10\n"].map((text, i) => {
    fs.writeFileSync(path.join(dir, `${i}.properties`), text);
    return path.join(dir, `${i}.properties`);
  });
  expect(() => parseExperiment(JSON.stringify({ workload: files }))).toThrow("has none; set rate");
});
