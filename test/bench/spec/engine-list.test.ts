// Tests which engines and benchmarks the `engines` command runs, which it skips, and what it
// reports if nothing is left to run.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { resultSchema } from "../../../reports/model/result.ts";
import { cli, inProcessCli } from "../cli/run-cli.ts";

const NULL_MODULE = JSON.stringify(path.resolve("engines/null/null.ts"));
const MAIN = path.resolve("bench/cli/main.ts");
const TINY = path.resolve("docs/examples/tiny-engine.ts");

let dir = "";
const file = (name: string) => path.join(dir, name);
const getDirArgs = () => ["--dir", file("data")];

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-list-"));
  const createModuleSource = (body: string) =>
    `import { nullModule } from ${NULL_MODULE};
     export const engine = { ...nullModule, version: () => "1", ${body} };`;
  const supports = (claim: string) => `supports: { ...nullModule.supports, ${claim} }`;
  const failing = `name: "failing", open: async (options) => {
    const inner = await nullModule.open(options);
    const fail = () => { throw new EngineError("ENGINE_IO", "it never works"); };
    return new Proxy(inner, { get: (of, name) =>
      name === "put" || name === "get" ? fail : name === "stats" ? () => ({})
        : typeof of[name] === "function" ? of[name].bind(of) : of[name] });
  }`;
  const errors = JSON.stringify(path.resolve("engines/errors.ts"));
  // These two are measured, so they must store their records.
  const memory = JSON.stringify(path.resolve("engines/memory/memory.ts"));
  const mine = `import { memoryModule } from ${memory};
    export const engine = { ...memoryModule, name: "mine" };`;
  for (const name of ["a.mjs", "b.mjs"]) fs.writeFileSync(file(name), mine);
  fs.symlinkSync(file("a.mjs"), file("link.mjs"));
  fs.writeFileSync(
    file("weak.mjs"),
    createModuleSource(`name: "weak", ${supports('durability: ["memory"]')}`),
  );
  fs.writeFileSync(
    file("scanless.mjs"),
    createModuleSource(`name: "scanless", ${supports("scan: false")}`),
  );
  fs.writeFileSync(
    file("failing.mjs"),
    `import { EngineError } from ${errors};\n${createModuleSource(failing)}`,
  );
  fs.writeFileSync(file("throws.mjs"), '\nfunction f() {\n  throw new Error("broken");\n}\nf();\n');
  fs.writeFileSync(file("syntax.ts"), "const a = 1;\nconst b = ;\n");
});

afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

async function runAndListRows(...args: string[]) {
  const { exit, out, err } = await inProcessCli("engines", ...args, ...getDirArgs(), "--json");
  expect({ exit, err }).toMatchObject({ exit: 0 });
  return resultSchema
    .parse(JSON.parse(out))
    .rows.map(({ engine, benchmark, run }) => `${engine} ${benchmark} ${run}`);
}

describe("an engine without scans", () => {
  test("skips workloade with a one-line message, and runs the other workloads", () => {
    const source = fs.readFileSync(TINY, "utf8").replace("scan: true", "scan: false");
    fs.writeFileSync(
      file("tiny.mts"),
      source.replace("scanIsolation: true", "scanIsolation: false"),
    );
    const args = ["--engines", `null,${file("tiny.mts")}`, "--suite", "ycsb", "--records", "50"];
    args.push("--warmup", "0");
    // Use a separate process, because only there can a module import `ringbench` without a build.
    const argv = [path.resolve("bench/cli/main.ts"), "engines", ...args, ...getDirArgs(), "--json"];
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, { encoding: "utf8" });
    expect({ status, stderr }).toMatchObject({ status: 0 });
    expect(stderr).toContain("skipping tiny workloade: it does not support scans\n");
    const { rows } = resultSchema.parse(JSON.parse(stdout));
    const letters = (engine: string) =>
      rows.filter((row) => row.engine === engine).map(({ benchmark }) => benchmark.slice(-1));
    expect(letters("tiny").join("")).toBe("abcdf");
    expect(letters("null").join("")).toBe("abcdef");
  });

  test("makes `ycsb run` fail with an error that names scans and gives advice", async () => {
    const args = ["--engine", file("scanless.mjs"), "--dir", file("data"), "--preset", "workloade"];
    const { exit, err } = await cli("ycsb", "run", ...args);
    expect(exit).toBe(64);
    expect(err).toMatch(
      /^ringbench: ENGINE_UNSUPPORTED: .*does not support scans.*; use [^\n]*\n$/,
    );
  });
});

describe("names", () => {
  test("two modules with the same name run as two engines", async () => {
    const args = ["--benchmarks", "fillseq", "--records", "50"];
    const both = `${file("a.mjs")},${file("b.mjs")},null`;
    expect(await runAndListRows("--engines", both, ...args)).toEqual([
      "mine (.../a.mjs) fillseq 1",
      "mine (.../b.mjs) fillseq 1",
      "null fillseq 1",
    ]);
    expect(await runAndListRows("--engines", file("a.mjs"), ...args)).toEqual(["mine fillseq 1"]);
  });

  test.each([
    ["null,null", "null twice;"],
    ["{dir}/a.mjs,{dir}/../{name}/a.mjs", "twice (as "],
    ["{dir}/a.mjs,{dir}/link.mjs", "twice (as "],
  ])("%s is rejected, because its rows would look like repeats", async (engines, expected) => {
    const list = engines.replaceAll("{dir}", dir).replaceAll("{name}", path.basename(dir));
    const { exit, err, out } = await cli("engines", "--engines", list);
    expect({ exit, out }).toEqual({ exit: 64, out: "" });
    expect(err).toContain(expected);
    expect(err).toContain("--repeat");
  });

  test("a benchmark that is listed twice gets a numbered name", async () => {
    const list = ["--benchmarks", "fillseq,readrandom,readrandom", "--records", "50"];
    expect(await runAndListRows("--engines", "null", ...list, "--repeat", "2")).toEqual([
      "null fillseq 1",
      "null fillseq 2",
      "null readrandom 1",
      "null readrandom 2",
      "null readrandom#2 1",
      "null readrandom#2 2",
    ]);
    const { out } = await cli("engines", "--help", "--all");
    expect(out).toContain("readrandom#2");
  });
});

describe("when nothing was run", () => {
  test.each([
    ["no engine supports the durability level", ["--engines", "{dir}/weak.mjs"], "only memory"],
    [
      "the engine supports none of the benchmarks",
      ["--engines", "{dir}/scanless.mjs", "--benchmarks", "readseq"],
      "does not support scans",
    ],
  ])("%s: exits with 2 (inconclusive)", async (_what, args, expected) => {
    const argv = args.map((arg) => arg.replace("{dir}/", `${dir}/`));
    const { exit, out, err } = await cli("engines", ...argv, "--records", "10", ...getDirArgs());
    expect({ exit, out }).toEqual({ exit: 2, out: "" });
    expect(err).toContain(expected);
    expect(err).toMatch(/nothing was run[^\n]*\n$/);
  });
});

describe("a module that fails to load", () => {
  test("because of a syntax error is reported with Node's message, file and line", () => {
    const argv = ["engines", "--engines", file("syntax.ts"), ...getDirArgs()];
    const { status, stderr } = spawnSync(process.execPath, [MAIN, ...argv], { encoding: "utf8" });
    expect({ status, stderr }).toMatchObject({ status: 70 });
    expect(stderr).toContain(`cannot load engine ${file("syntax.ts")}: Expression expected;`);
    expect(stderr).toMatch(/ \(at \S+\/syntax\.ts:2:\d+\)\n$/);
  });

  test.each([["throws.mjs", "broken", " (at /", "/throws.mjs:3:9)"]])(
    "%s is reported with the error, file and line, and exit code 70",
    async (name, ...expected) => {
      const { exit, out, err } = await cli(
        "engines",
        "--engines",
        `null,${file(name)}`,
        ...getDirArgs(),
      );
      expect({ exit, out, lines: err.trimEnd().split("\n").length }).toEqual({
        exit: 70,
        out: "",
        lines: 1,
      });
      for (const each of expected) expect(err).toContain(each);
      const ycsb = ["load", "--engine", file(name), "--preset", "workloada", ...getDirArgs()];
      expect((await cli("ycsb", ...ycsb)).err).toBe(err);
    },
  );

  test('because it does not exist is reported as "no such file"', async () => {
    for (const command of [["engines", "--engines"], ["conform"], ["ycsb", "load", "--engine"]]) {
      const rest = command[0] === "ycsb" ? ["--preset", "workloada", ...getDirArgs()] : [];
      const { exit, err } = await cli(...command, "./none.ts", ...rest);
      expect({ exit, err }).toEqual({
        exit: 64,
        err: "ringbench: engine ./none.ts: no such file\n",
      });
    }
  });
});

describe("flags that would have no effect are rejected", () => {
  test.each([
    ["engines --engines null --histogram --latency off", "--histogram", "--latency off"],
    ["engines --engines null --write-rate 5", "--write-rate", "readwhilewriting"],
    ["engines --engines lsm --setting hashlog.segmentSizeBytes=1", "hashlog", "not in this run"],
    ["engines --engines null --benchmarks workloada", "workloada", "--suite ycsb"],
    ["engines --engines null --suite ycsb --benchmarks fillseq", "fillseq", "--suite db_bench"],
    ["ycsb run --engine null --preset workloada -threads 2 -p threadcount=3", "threadcount"],
    ["ycsb run --engine null --preset workloada -target 2 -p target=3", "-target", "-p target"],
    ["ycsb run --engine null --preset workloada -P workloads/x", "--preset", "-P"],
  ])("%s", async (commandLine, ...expected) => {
    const { exit, out, err } = await cli(...commandLine.split(" "));
    expect({ exit, out, lines: err.trimEnd().split("\n").length }).toEqual({
      exit: 64,
      out: "",
      lines: 1,
    });
    for (const each of expected) expect(err).toContain(each);
  });
});

test("a setting in bytes accepts a unit suffix", async () => {
  const args = ["--engines", "lsm", "--benchmarks", "fillseq", "--records", "50"];
  const setting = ["--setting", "lsm.memtableBytes=1MiB", "--setting", "lsm.blockBytes=8K"];
  const { exit, out, err } = await cli("engines", ...args, ...setting, ...getDirArgs(), "--json");
  expect({ exit, err }).toMatchObject({ exit: 0 });
  const { config } = resultSchema.parse(JSON.parse(out));
  expect(config.engineSettings).toEqual({ lsm: { memtableBytes: 2 ** 20, blockBytes: 8192 } });
});

test("engine settings also apply to every node of the engine's cluster", async () => {
  const args = ["--engines", "lsm", "--nodes", "1", "--suite", "ycsb", "--benchmarks", "workloada"];
  const sizes = [
    "--records",
    "500",
    "--setting",
    "lsm.memtableBytes=64KiB",
    ...getDirArgs(),
    "--json",
  ];
  const { out } = await inProcessCli("engines", ...args, ...sizes);
  const { rows } = resultSchema.parse(JSON.parse(out));
  expect(rows.map(({ engine }) => engine)).toEqual(["lsm", "lsm x1 n1 QUORUM"]);
  // A memtable of the default size would not have been flushed yet.
  for (const { events = [] } of rows) expect(events.map(({ kind }) => kind)).toContain("flush");
});

test("a row in which everything failed has no rate and no latencies", async () => {
  const args = ["--engines", file("failing.mjs"), "--benchmarks", "fillseq", "--records", "50"];
  const out = file("failed");
  const { exit, ...output } = await inProcessCli("engines", ...args, "--out", out);
  expect(exit).toBe(70);
  const line = output.out.split("\n").find((each) => each.startsWith("failing"))!;
  expect(line.split(/\s{2,}/)).toEqual(["failing", "1 (errors)", "–", "–", "–", "–", "–", "50"]);
  expect(output.err).toContain("failing fillseq: all 50 operations failed\n");
  const page = fs.readFileSync(path.join(out, "report.html"), "utf8");
  const total = /<tr class="total">.*?<\/tr>/s.exec(page)![0];
  expect([...total.matchAll(/<td>(.*?)<\/td>/gs)].map(([, cell]) => cell).slice(0, 7)).toEqual(
    new Array(7).fill("–"),
  );
});
