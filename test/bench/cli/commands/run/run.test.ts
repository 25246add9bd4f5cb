import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { formatPlanDetails, formatPlanSummary } from "../../../../../bench/plan/format-plan.ts";
import { GATE_VARIABLE, type GateOrder } from "../../../../../bench/system/gate-link.ts";
import { resultSchema } from "../../../../../reports/model/result.ts";
import { selectCases } from "../../../../support/nightly.ts";
import { countedCli } from "../../counted-cli.ts";
import { cli, fakeCli, inProcessCli } from "../../run-cli.ts";
import { unwrap } from "../../unwrap.ts";

/** The presets that are experiments. `levels` is a saved command (quorum-levels.test.ts). */
const PRESETS = [
  ...[
    "cassandra",
    "compaction",
    "datacentres",
    "engines",
    "etcd",
    "faults",
    "first-look",
    "postgres",
  ],
  ...["quorum", "redis", "scale-out"],
];

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-run-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function writeExperiment(name: string, ...lines: string[]): string {
  const file = path.join(dir, name);
  fs.writeFileSync(file, `${lines.join("\n")}\n`);
  return file;
}

test("--help shows examples and lists every preset", async () => {
  const { exit, out } = await cli("run", "--help", "--all");
  expect(exit).toBe(0);
  expect(out).toContain("$ ringbench run quorum --dry-run");
  expect(out).toContain(`Presets: ${[...PRESETS, "levels"].sort().join(", ")}.`);
});

test("--list shows the title of each preset, including those of published results", async () => {
  const { exit, out } = await cli("run", "--list");
  expect(exit).toBe(0);
  expect(out).toMatch(/^quorum +Quorums of three replicas$/m);
  expect(out).toMatch(/^levels +Our engines at ONE, QUORUM and ALL/m);
  expect(out).toMatch(/^wisckey +Key-value separation$/m);
});

test.each(selectCases(["coordinated-omission", "stale-reads"], ["coordinated-omission"]))(
  "preset %s reproduces its published result",
  async (name) => {
    const out = path.join(dir, name);
    expect(await cli("run", name, "--out", out)).toMatchObject({ exit: 0 });
    fs.rmSync(out, { recursive: true });
  },
);

const SUMMARY = /^\d+ runs: \d+ configurations, each 2 times, interleaved; about /;

test.each(PRESETS)("a dry run of preset %s prints a plan and runs nothing", async (name) => {
  // Uses --json, because the text output would first run each engine briefly.
  const args = ["run", name, "--dry-run", "--repeat", "2", "--out", dir];
  const { exit, out } = await cli(...args, "--json");
  expect(exit).toBe(0);
  const plan = JSON.parse(out);
  const text = [...formatPlanSummary(plan, plan.runs, 1000), ...formatPlanDetails(plan, name)].join(
    "\n",
  );
  expect(text).toMatch(SUMMARY);
  expect(text).not.toContain("skipped");
  expect(fs.readdirSync(dir).filter((each) => !each.endsWith(".yaml"))).toEqual([]);
});

test("a dry run of a long plan times each engine briefly, and leaves no files", async () => {
  const outcome = await countedCli("run", "first-look", "--dry-run", "--repeat", "2", "--out", dir);
  expect(outcome).toMatchObject({ exit: 0, out: expect.stringMatching(SUMMARY) });
  expect(outcome.err).toContain("running each engine briefly");
  expect(fs.readdirSync(dir).filter((each) => !each.endsWith(".yaml"))).toEqual([]);
});

test("a version that a gate has started does not time its engines for an estimate", async () => {
  const order: GateOrder = { pid: process.pid, isChecked: false };
  const args = [path.resolve("bench/cli/main.ts"), "run", "first-look", "--dry-run"];
  const { stdout, stderr } = await promisify(execFile)(
    process.execPath,
    [...args, "--repeat", "2", "--out", dir],
    { env: { ...process.env, [GATE_VARIABLE]: JSON.stringify(order) } },
  );
  expect(stdout).toMatch(SUMMARY);
  expect(stderr).not.toContain("running each engine briefly");
});

test("progress lines show the settings that the run's label does not include", async () => {
  const settings = "{name: workloada, records: 10, operations: 10, value: [100, 1KiB]}";
  const file = writeExperiment("values.yaml", "engine: [hashlog, 'null']", `workload: ${settings}`);
  const { err } = await fakeCli("run", file, "--out", path.join(dir, "values"));
  const labels = [...err.matchAll(/^\[\d\/4\] (.*): .* ops\/s/gm)].map(([, label]) => label);
  expect(labels.toSorted()).toEqual([
    "hashlog workloada, valueBytes 100",
    "hashlog workloada, valueBytes 1024",
    "null workloada, valueBytes 100",
    "null workloada, valueBytes 1024",
  ]);
});

test("an experiment file saved as UTF-16 is read with its title intact", async () => {
  const file = path.join(dir, "utf16.yaml");
  const text = "\ufefftitle: Café run\r\nengine: 'null'\r\nworkload: workloada\r\n";
  fs.writeFileSync(file, text, "utf16le");
  const { exit, out } = await cli("run", file, "--dry-run", "--out", dir);
  expect([exit, out]).toEqual([0, expect.stringContaining("\ntitle: Café run\n")]);
});

test("--schema is a JSON Schema that explains the settings", async () => {
  const { exit, out } = await cli("run", "--schema");
  expect(exit).toBe(0);
  const { properties, required } = JSON.parse(out);
  expect(Object.keys(properties)).toEqual(expect.arrayContaining(["engine", "faults", "parts"]));
  expect(properties.repeat).toMatchObject({ description: expect.stringContaining("Default: 1") });
  expect(required).toBeUndefined();
});

test.each([
  [["run"], /run requires a file, or one of the presets: cassandra, compaction, /],
  [["run", "quorun"], /no file or preset named "quorun"; did you mean "quorum"\?/],
  [["run", "xyz"], /no file or preset named "xyz"; run `ringbench run --list` to list/],
  [["run", "./none.yaml"], /cannot read \.\/none\.yaml: no such file/],
  [["run", "quorum", "--repeat", "0"], /--repeat "0" must be at least 1/],
])("%j is rejected with exit code 64", async (argv, line) => {
  const { exit, err } = await cli(...argv);
  expect(exit).toBe(64);
  expect(err).toMatch(line);
});

test("an unknown setting or engine is reported with its file, line and column", async () => {
  const wrong = writeExperiment("wrong.yaml", "workload: workloada", "loda: {clients: 1}");
  const mistake = await cli("run", wrong, "--out", path.join(dir, "out"));
  expect(mistake.exit).toBe(64);
  expect(mistake.err).toBe(
    `ringbench: ${wrong}:2:1: unknown setting "loda"; did you mean "load"?\n`,
  );
  const engine = writeExperiment("engine.yaml", "workload: workloada", "engine: [lsm, lvldb]");
  const unknown = await cli("run", engine, "--out", path.join(dir, "out"));
  expect(unknown.exit).toBe(64);
  expect(unknown.err).toContain(`${engine}:2:15: unknown engine "lvldb"; use one of hashlog, lsm`);
  expect(fs.existsSync(path.join(dir, "out"))).toBe(false);
});

test("a missing latency file is reported with the experiment that refers to it", async () => {
  const cluster = "cluster: {latency: ./none.csv}";
  const file = writeExperiment("latency.yaml", "workload: workloada", "target: sim", cluster);
  const { exit, err } = await cli("run", file, "--dry-run");
  expect(exit).toBe(64);
  expect(err).toBe(
    `ringbench: ${file}: cluster.latency: cannot read ./none.csv: no such file; the path is ` +
      "relative to the working directory\n",
  );
});

test.each([
  [
    "store: {start: redis, writes: [async, quorum]}",
    /STORE_LEVEL: unknown consistency level "quorum" for writes/,
  ],
  ["store: postgres", /STORE_ADDRESS: postgres is not a store address/],
])("%s is rejected before anything runs", async (store, message) => {
  const out = path.join(dir, "refused");
  const outcome = await cli(
    "run",
    writeExperiment("store.yaml", "workload: workloada", store),
    "--out",
    out,
  );
  expect(outcome).toMatchObject({ exit: 64, err: expect.stringMatching(message) });
  expect(fs.existsSync(out)).toBe(false);
});

test("a finished experiment is not rerun, and another one cannot use its folder", async () => {
  const file = writeExperiment(
    "small.yaml",
    "repeat: 2",
    "engine: {name: memory, memoryBytes: 1MiB}",
    "target: [engine, process]",
    "workload: {name: workloadc, records: 50, operations: 200, value: 100}",
    "load: {clients: 2}",
  );
  const out = path.join(dir, "small");
  const first = await inProcessCli("run", file, "--out", out, "--json");
  expect(first.exit).toBe(0);
  expect(first.err).toContain("4 runs: 2 configurations, each 2 times, interleaved");
  const result = resultSchema.parse(JSON.parse(first.out));
  expect(result).toMatchObject({ kind: "experiment", title: "small", partial: false });
  expect(result.rows.map(({ run, target, factors }) => [run, target, factors])).toEqual([
    [1, "engine", { target: "engine", durability: "os" }],
    [2, "engine", { target: "engine", durability: "os" }],
    [1, "process", { target: "process", durability: "group" }],
    [2, "process", { target: "process", durability: "group" }],
  ]);
  expect(new Set(result.rows.map(({ engine }) => engine))).toEqual(
    new Set(["memory memoryBytes=1048576", "memory x3 n3 QUORUM memoryBytes=1048576"]),
  );
  expect(result.rows[0]).toMatchObject({ engineSettings: { memoryBytes: 2 ** 20 } });
  expect(fs.existsSync(path.join(out, "report.html"))).toBe(true);

  const again = await fakeCli("run", file, "--out", out, "--json");
  expect(again.exit).toBe(0);
  expect(again.err).toContain("each 2 times, interleaved\n4 of them are already complete\n");
  expect(JSON.parse(again.out).rows).toEqual(result.rows);

  const more = await fakeCli("run", file, "--out", out, "--repeat", "3");
  expect(more.err).toContain("each 3 times, interleaved");
  expect(more.err).toContain("4 of them are already complete\n");

  const changed = writeExperiment(
    "other.yaml",
    "engine: memory",
    "workload: {name: workloada, records: 50}",
  );
  const other = await fakeCli("run", changed, "--out", out);
  expect(other.exit).toBe(64);
  expect(other.err).toContain("contains the runs of another experiment");
});

test("recommendations are made per workload, and never suggest another workload", async () => {
  const file = writeExperiment(
    "skewed.yaml",
    JSON.stringify({
      target: "sim",
      engine: "memory",
      load: { clients: 4 },
      consistency: [{ r: 1, w: 3 }, "QUORUM"],
      workload: {
        name: "workloada",
        records: 100,
        operations: 200,
        value: 100,
        properties: { requestdistribution: ["uniform", "latest"] },
      },
    }),
  );
  const { exit, out } = await cli("run", file, "--out", path.join(dir, "skewed"));
  expect(exit).toBe(0);
  const advice = unwrap(out)
    .split("\n")
    .filter((line) => line.includes("among the settings "));
  expect(advice.map((line) => line.split(": ")[0]).toSorted()).toEqual([
    "workloada · requestdistribution latest",
    "workloada · requestdistribution uniform",
  ]);
  for (const line of advice) expect(line.split(": ")[1]).not.toContain("requestdistribution");
});

test("cluster results are printed with their stale reads and a recommendation", async () => {
  const file = writeExperiment(
    "far.yaml",
    JSON.stringify({
      target: "sim",
      engine: "memory",
      repeat: 2,
      durability: "os",
      // With this seed, two repeats do not distinguish QUORUM from ALL.
      seed: 2,
      load: { clients: 8 },
      cluster: { nodes: { eu: 3, us: 3 }, wan: "10ms", costs: "none" },
      consistency: ["ONE", "LOCAL_QUORUM", "QUORUM", "ALL"],
      workload: { name: "write-read", records: 100, operations: 500, value: 100 },
    }),
  );
  const { exit, out } = await cli("run", file, "--out", path.join(dir, "far"));
  expect(exit).toBe(0);
  const findLine = (level: string) => out.split("\n").find((line) => line.startsWith(`${level} `))!;
  expect(out).toMatch(/^cluster +runs .* max {2}stale reads$/m);
  for (const level of ["ONE", "LOCAL_QUORUM"]) expect(findLine(level)).toMatch(/ [1-9][\d.]* %$/);
  for (const level of ["QUORUM", "ALL"]) expect(findLine(level)).toMatch(/ 0 %$/);
  expect(unwrap(out)).toMatch(
    /^write-read: .* inconclusive between QUORUM \(.*\) and ALL .*: about 3 runs/m,
  );
});

test("a row says so if its writes had no compaction debt to wait for", async () => {
  const file = writeExperiment(
    "debt.yaml",
    "engine: [lsm, sqlite]",
    "workload: {name: workloada, records: 20, operations: 50}",
    "load: {waitForCompactions: true}",
  );
  const { out } = await inProcessCli("run", file, "--out", path.join(dir, "debt"), "--json");
  const { rows } = resultSchema.parse(JSON.parse(out));
  const noted = rows.filter(({ notes }) => notes.join().includes("did not wait for compactions"));
  expect(noted.map(({ engine }) => engine)).toEqual(["sqlite"]);
});

test("lsm rows have a predicted write amplification, unless the keys are skewed", async () => {
  const file = writeExperiment(
    "model.yaml",
    "engine: {name: lsm, compaction: [leveled, tiered], memtableBytes: 64KiB, compress: false}",
    "workload:",
    "  {name: workloada, records: 2000, value: 100, operations: 20000, properties:",
    "    {readproportion: 0, updateproportion: 1, requestdistribution: [uniform, zipfian]}}",
    "load: {waitForCompactions: true}",
  );
  const { out } = await inProcessCli("run", file, "--out", path.join(dir, "model"), "--json");
  const { rows } = resultSchema.parse(JSON.parse(out));
  expect(rows).toHaveLength(4);
  for (const { model, properties } of rows) {
    const isSkewed = properties?.requestdistribution === "zipfian";
    if (isSkewed) expect(model?.doesNotApply).toContain("more often than others");
    else expect(model?.tableWriteAmplification).toBeGreaterThan(1);
  }
});
