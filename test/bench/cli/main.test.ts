import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { resultSchema } from "../../../reports/model/result.ts";
import { cli, fakeCli, inProcessCli } from "./run-cli.ts";

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-cli-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

describe("engines", () => {
  const quick = ["--engines", "null", "--records", "2000", "--json"];

  test("--json prints a valid result, with a row for each benchmark and run", async () => {
    const { exit, out, err } = await cli("engines", ...quick, "--repeat", "2", "--dir", dir);
    expect(exit).toBe(0);
    const result = resultSchema.parse(JSON.parse(out));
    expect(result.rows.map(({ benchmark, run }) => [benchmark, run])).toEqual([
      ["fillrandom", 1],
      ["fillrandom", 2],
      ["readrandom", 1],
      ["readrandom", 2],
      ["readseq", 1],
      ["readseq", 2],
    ]);
    for (const row of result.rows) {
      expect(row.operations).toBe(2000);
      expect(row.records).toBe(2000);
      expect(row.opsPerSec).toBeGreaterThan(0);
      expect(row.latencyNs!.p50).toBeLessThanOrEqual(row.latencyNs!.max);
      expect(row.errors).toBe(0);
      expect(row.durability).toBe("os");
    }
    expect(result.partial).toBe(false);
    expect(result.config).toMatchObject({ suite: "db_bench", records: 2000, cacheBytes: 33554432 });
    expect(err).toContain("[6/6] null readseq");
    expect(fs.readdirSync(dir)).toEqual([]);
  });

  test("suite ycsb with --latency off reports counts but no latencies", async () => {
    const args = ["--engines", "memory", "--suite", "ycsb", "--records", "300", "--value", "100"];
    const run = ["--benchmarks", "workloada,workloadd,workloade", "--latency", "off", "--json"];
    const { exit, out } = await inProcessCli("engines", ...args, ...run, "--dir", dir);
    expect(exit).toBe(0);
    const result = resultSchema.parse(JSON.parse(out));
    expect(result.rows.map((row) => row.benchmark)).toEqual([
      "workloada",
      "workloadd",
      "workloade",
    ]);
    for (const row of result.rows) {
      expect(row.operations).toBe(300);
      expect(row.latencyNs).toBeUndefined();
      expect(row.errors).toBe(0);
      for (const each of row.perOperation) expect(Object.keys(each.returns)).toEqual(["OK"]);
    }
    expect(result.config.warmupOperations).toContain("the workload's own mix");
    expect(result.config.compression).toMatchObject({ lz4Ratio: expect.any(Number) });
    expect(result.rows[0]!.notes).toContain("field updates read, merge and write a whole record");
  });

  test("rows follow the order of --engines, regardless of which engine ran first", async () => {
    const args = ["--engines", "memory,null", "--benchmarks", "readseq,fillseq", "--seed", "1"];
    const extraArgs = ["--records", "200", "--repeat", "2", "--json", "--dir", dir];
    const { out, err } = await inProcessCli("engines", ...args, ...extraArgs);
    const { rows, config } = resultSchema.parse(JSON.parse(out));
    expect(rows.map(({ engine, benchmark, run }) => `${engine} ${benchmark} ${run}`)).toEqual([
      ...["memory readseq 1", "memory readseq 2", "memory fillseq 1", "memory fillseq 2"],
      ...["null readseq 1", "null readseq 2", "null fillseq 1", "null fillseq 2"],
    ]);
    expect(err.indexOf("null readseq ...")).toBeLessThan(err.indexOf("memory readseq ..."));
    expect(config).toMatchObject({ benchmarks: ["readseq", "fillseq"] });
    expect(config.warmupOperations).toContain("only before reads");
    const { lz4Ratio } = config.compression as { lz4Ratio: number };
    expect(Math.abs(lz4Ratio - 0.5)).toBeLessThan(0.1);
  });

  test("a read benchmark without a preceding fill finds every record", async () => {
    const args = [
      "--engines",
      "hashlog",
      "--records",
      "500",
      "--benchmarks",
      "readrandom,readreverse",
    ];
    const { exit, out } = await inProcessCli(
      "engines",
      ...args,
      "--clients",
      "4",
      "--json",
      "--dir",
      dir,
    );
    expect(exit).toBe(0);
    const { rows } = resultSchema.parse(JSON.parse(out));
    expect(rows[0]!.perOperation[0]!.returns).toEqual({ OK: 500 });
    expect(rows[1]!.operations).toBe(500);
  });

  test("an engine without the requested durability is skipped with a note", async () => {
    const module = path.join(dir, "weak.mjs");
    const nullModule = path.resolve("engines/null/null.ts");
    fs.writeFileSync(
      module,
      `import { nullModule } from ${JSON.stringify(nullModule)};
       const supports = { ...nullModule.supports, durability: ["memory"] };
       export const engine = { ...nullModule, name: "weak", version: () => "1", supports };`,
    );
    const args = ["--engines", `${module},null`, "--benchmarks", "fillseq", "--records", "100"];
    const { exit, out, err } = await fakeCli(
      "engines",
      ...args,
      "--json",
      "--dir",
      path.join(dir, "d"),
    );
    fs.rmSync(module);
    expect(exit).toBe(0);
    const result = resultSchema.parse(JSON.parse(out));
    expect(result.rows.map((row) => row.engine)).toEqual(["null"]);
    expect(result.skipped).toEqual([
      { engine: ".../weak.mjs", reason: "it does not support durability os, only memory" },
    ]);
    expect(err).toContain(
      `skipping engine ${module}: it does not support durability os, only memory\n`,
    );
  });

  test("an open-loop row has its rate, arrival process and generator lateness", async () => {
    const load = ["--rate", "20_000", "--arrivals", "poisson", "--clients", "4"];
    const args = ["--benchmarks", "readrandom", "--operations", "2e3", "--dir", dir];
    const { exit, out } = await cli("engines", ...quick, ...load, ...args);
    expect(exit).toBe(0);
    const [row] = resultSchema.parse(JSON.parse(out)).rows;
    expect(row!.loop).toMatchObject({ kind: "open", arrivals: "poisson", ratePerSec: 20_000 });
    expect(row!.loop.kind === "open" && row!.loop.latenessNs!.p50).toBeGreaterThan(0);
    expect(row!.perOperation[0]!.response!.p50).toBeGreaterThan(0);
    expect(row!.warmup.operations).toBe(100);
    expect(row!.operations).toBe(2000);
  });

  test("report --schema prints the JSON Schema of a result", async () => {
    const { exit, out } = await cli("report", "--schema");
    expect(exit).toBe(0);
    const schema = JSON.parse(out);
    expect(schema.properties.schemaVersion).toEqual({ type: "number", const: 1 });
    expect(schema.required).toContain("rows");
  });

  test("--out writes a report, and `report` rebuilds it", async () => {
    const out = path.join(dir, "report");
    const args = ["--engines", "null", "--records", "200", "--benchmarks", "fillseq", "--out", out];
    const first = await fakeCli("engines", ...args);
    expect(first.exit).toBe(0);
    expect(first.out).toContain(`report: ${path.join(out, "report.html")}`);
    expect(first.out).toContain("fillseq");
    const tables = ["events", "intervals", "medians", "outages", "recovery", "rows", "samples"];
    expect(fs.readdirSync(out).sort()).toEqual(
      [...tables.map((name) => `${name}.csv`), "histograms", "report.html", "result.json"].sort(),
    );
    fs.rmSync(path.join(out, "report.html"));
    const again = await fakeCli("report", out);
    expect(again).toMatchObject({ exit: 0, out: `${path.join(out, "report.html")}\n` });
    expect(fs.existsSync(path.join(out, "report.html"))).toBe(true);
    fs.rmSync(out, { recursive: true });
  });
});

test("report warns when it replaces its copy of a different result", async () => {
  const [a, b] = ["a", "b"].map((name) => path.join(dir, "results", name)) as [string, string];
  for (const out of [a, b]) {
    const args = ["--engines", "null", "--records", "200", "--benchmarks", "fillseq"];
    expect((await fakeCli("engines", ...args, "--out", out)).exit).toBe(0);
  }
  const readResultText = (out: string) => fs.readFileSync(path.join(out, "result.json"), "utf8");
  const before = readResultText(b);
  const comparison = await fakeCli("report", a, b, "--out", b);
  expect(comparison).toMatchObject({ exit: 0, err: expect.stringContaining("report is replaced") });
  expect(readResultText(b)).toBe(before);
  expect(await fakeCli("report", a, "--out", b)).toMatchObject({ exit: 64 });
  const copy = path.join(dir, "results", "copy");
  await fakeCli("report", b, "--out", copy);
  const other = await fakeCli("report", a, "--out", copy);
  expect(other).toMatchObject({ exit: 0, err: expect.stringContaining("another result") });
  expect(readResultText(copy)).toBe(readResultText(a));
  expect(await fakeCli("report", a, "--out", copy)).toMatchObject({ exit: 0, err: "" });
});

describe("generate and hlog", () => {
  test("generate --json counts every draw", async () => {
    const args = ["--distribution", "latest", "--items", "50", "--count", "1e4", "--seed", "3"];
    const { exit, out } = await cli("generate", ...args, "--json");
    expect(exit).toBe(0);
    const document = JSON.parse(out);
    expect(document).toMatchObject({ distribution: "latest", items: 50, seed: 3 });
    expect(document.counts).toHaveLength(50);
    expect(document.counts[0]).toBe(0);
    expect(document.counts.reduce((sum: number, each: number) => sum + each, 0)).toBe(10_000);
  });

  test("generate without --json prints a table", async () => {
    const { out } = await cli("generate", "--distribution", "uniform", "--items", "30");
    expect(out).toContain("30 of 30 items were drawn");
  });

  test("hlog reads the histogram log that a run wrote", async () => {
    const out = path.join(dir, "hlog");
    const args = ["--engines", "null", "--records", "300", "--benchmarks", "fillseq", "--out", out];
    await inProcessCli("engines", ...args);
    const [file] = fs.readdirSync(path.join(out, "histograms")).filter((n) => n.endsWith(".hlog"));
    const log = path.join(out, "histograms", file!);
    const summary = JSON.parse((await inProcessCli("hlog", log, "--json")).out);
    expect(summary).toMatchObject({ intervals: 1, totalCount: 300 });
    const { out: text } = await inProcessCli("hlog", log);
    expect(text).toContain("count      300");
    expect(text).toContain("unit       nanoseconds");
    fs.writeFileSync(log, "#[StartTime: 1 (seconds since epoch)]\n0,1,1,HISTFAAA!!\n");
    const damaged = await inProcessCli("hlog", log);
    expect(damaged.exit).toBe(70);
    expect(damaged.err.trimEnd().split("\n")).toHaveLength(1);
    fs.rmSync(out, { recursive: true });
  });
});
