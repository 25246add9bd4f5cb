import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { cli } from "../../cli/run-cli.ts";

const home = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-charts-"));
afterAll(() => fs.rmSync(home, { recursive: true }));

function writeResultFile(dir: string, result: Result): string {
  const file = path.join(dir, "result.json");
  fs.writeFileSync(file, JSON.stringify(result));
  return file;
}

const SWEEP = makeResult(
  [64, 256, 1024].flatMap((valueBytes, size) => {
    return [1, 2, 3].map((run) => {
      const opsPerSec = 1000 * (3 - size) + run;
      return makeRow({ run, opsPerSec, intervals: 2, over: { factors: { valueBytes } } });
    });
  }),
);

test("each chart is written as an SVG with text, a PDF and a CSV of its points", async () => {
  const dir = fs.mkdtempSync(path.join(home, "case-"));
  const out = path.join(dir, "paper");
  const file = writeResultFile(dir, SWEEP);
  const { exit, out: printed } = await cli("charts", file, "--out", out, "--width", "60mm");
  expect(exit).toBe(0);
  const written = fs.readdirSync(out).map((name) => path.join(out, name));
  expect(printed.trim().split("\n").toSorted()).toEqual(written.toSorted());
  const svg = fs.readFileSync(path.join(out, "sweep-1.svg"), "utf8");
  expect(svg).toContain('width="60mm"');
  expect(svg).toMatch(/<text[^>]*>hashlog<\/text>/);
  expect(fs.readFileSync(path.join(out, "sweep-1.pdf"), "latin1")).toMatch(/^%PDF/);
  expect(fs.readFileSync(path.join(out, "sweep-1.csv"), "utf8").split("\n")).toEqual([
    ...["line,value size,median,lowest,highest,problem", "hashlog,64,3002,3001,3003,"],
    ...["hashlog,256,2002,2001,2003,", "hashlog,1024,1002,1001,1003,", ""],
  ]);
});

test("--figure selects another metric, and suggests a name for a misspelt one", async () => {
  const dir = fs.mkdtempSync(path.join(home, "case-"));
  const file = writeResultFile(dir, SWEEP);
  const args = ["charts", file, "--out", path.join(dir, "paper"), "--figure"];
  expect(await cli(...args, "Peak memory", "--json")).toMatchObject({ exit: 0 });
  const names = ["csv", "pdf", "svg"].map((extension) => `sweep-1-peak-memory.${extension}`);
  const named = names.map((name) => name.replace(/.*\./, "peak-memory-by-value-size-workloada."));
  expect(fs.readdirSync(path.join(dir, "paper")).toSorted()).toEqual([...named, ...names]);
  const points = fs.readFileSync(path.join(dir, "paper", names[0]!), "utf8");
  expect(points).toContain("hashlog,64,209715000,");
  const { exit, err } = await cli(...args, "Peak memry");
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining("Peak memory") });
});

/** Writes the charts of the rows, and returns a function that reads one of the output files. */
async function writeCharts(rows: readonly Row[], ...args: string[]) {
  const dir = fs.mkdtempSync(path.join(home, "case-"));
  const out = path.join(dir, "paper");
  const { exit } = await cli(
    "charts",
    writeResultFile(dir, makeResult(rows)),
    "--out",
    out,
    ...args,
  );
  expect(exit).toBe(0);
  return (name: string) => fs.readFileSync(path.join(out, name), "utf8");
}

test.each([
  ["settledOpsPerSec", "sweep-1-settledopspersec.csv", "hashlog,64,7,"],
  ["memory", "sweep-1-memory.csv", "hashlog,64,209715000,"],
  ["stats.own", "sweep-1-stats-own.csv", "hashlog,64,5,"],
])("--figure %s selects its metric", async (name, file, line) => {
  const extraFields = { settled: { ms: 1, opsPerSec: 7 }, stats: { own: 5 } };
  const read = await writeCharts(
    SWEEP.rows.map((row) => ({ ...row, ...extraFields })),
    "--figure",
    name,
  );
  expect(read(file)).toContain(line);
});

test("an unusable point is marked in the SVG and the CSV, for affected metrics only", async () => {
  const stats = { writeAmplification: 2, compactionDebtBytes: 1e12 };
  const rows = SWEEP.rows.map((row, i) => (i === 0 ? { ...row, stats } : row));
  const read = await writeCharts(rows, "--figure", "writeAmplification");
  expect(read("sweep-1-writeamplification.svg")).toContain("(×: compactions behind)");
  const lines = read("sweep-1-writeamplification.csv").split("\n");
  expect(lines.filter((line) => line.endsWith(",compactions were behind"))).toEqual([lines[1]]);
  expect((await writeCharts(rows, "--figure", "ops"))("sweep-1-ops.csv")).not.toContain("behind");
});

test("without a sweep a metric is drawn as bars, and unusable bars are marked", async () => {
  const blind = makeRow({ engine: "blind", over: { incomparable: "it found 0 keys" } });
  const read = await writeCharts([makeRow(), blind], "--figure", "p99", "--width", "178mm");
  expect(read("set-1-bars-p99.svg")).toContain("blind (not comparable)");
  expect(read("set-1-bars-p99.csv")).toMatch(
    /\nhashlog,[\d.,]+\nblind,[\d.,]+not comparable: it found 0 keys\n/,
  );
});

test("a result without measurements is rejected, because it has no charts", async () => {
  const dir = fs.mkdtempSync(path.join(home, "case-"));
  const failed = makeRow({ over: { failure: "ENGINE_IO: broken", operations: 0 } });
  const file = writeResultFile(dir, makeResult([failed]));
  const { exit, err } = await cli("charts", file, "--out", path.join(dir, "paper"));
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining("has no charts") });
  expect(fs.existsSync(path.join(dir, "paper"))).toBe(false);
});

test("a name that looks like a spreadsheet formula is escaped in a chart's CSV", async () => {
  const dir = fs.mkdtempSync(path.join(home, "case-"));
  const rows = SWEEP.rows.map((row) => ({ ...row, engine: "=cmd()" }));
  const out = path.join(dir, "paper");
  await cli("charts", writeResultFile(dir, { ...SWEEP, rows }), "--out", out);
  expect(fs.readFileSync(path.join(out, "sweep-1.csv"), "utf8")).toContain("\n'=cmd(),64,");
});
