import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { reportPathsSchema } from "../../../../reports/model/commands/written-files.ts";
import { cli, fakeCli } from "../../cli/run-cli.ts";

let dir = "";
beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-report-"));
});
afterEach(() => fs.rmSync(dir, { recursive: true, force: true }));

const at = (name: string) => path.join(dir, name);
const load = (name: string) => fs.readFileSync(at(name), "utf8");

function save(name: string, text: string): string {
  fs.writeFileSync(at(name), text);
  return at(name);
}

/** The output of one process of db_bench, which repeats its benchmark with the given rates. */
function formatDbBench(rates: readonly number[], entries = 100): string {
  const head = `Keys: 16 bytes each\nEntries: ${entries}\n`;
  const repeats = `Running benchmark for ${rates.length} times\n`;
  return (
    head + repeats + rates.map((rate) => `readseq : 1.0 micros/op ${rate} ops/sec;\n`).join("")
  );
}

function formatYcsb(operation: string, rate: number, returned = "OK"): string {
  const lines = ["Operations", "AverageLatency(us)", "MaxLatency(us)", `Return=${returned}`];
  const overall = `[OVERALL], RunTime(ms), 1000\n[OVERALL], Throughput(ops/sec), ${rate}\n`;
  return overall + lines.map((line) => `[${operation}], ${line}, ${rate}\n`).join("");
}

test("takes one sample per process, and keeps different conditions apart", async () => {
  const processes = [[10, 10, 10, 10], [20], [30, 50]].map((rates) => formatDbBench(rates));
  const file = save("a.txt", processes.join("") + formatDbBench([7], 5));
  const { exit, out } = await cli("report", file);
  expect([exit, out]).toEqual([0, `${file}.report.html\n`]);
  expect(load("a.txt.report.csv")).toContain(
    'Entries: 100, threads: 1",opsPerSec,ops/s,20,10,40,3,',
  );
  expect(load("a.txt.report.csv")).toContain('Entries: 5, threads: 1",opsPerSec,ops/s,7,7,7,1,');
  expect(load("a.txt.report.html")).toContain("Their durability is unknown");
});

test("leaves out a process with a problem, and marks a benchmark that has no other", async () => {
  const failed = ["READ", "SCAN"].map((operation) => formatYcsb(operation, 90, "ERROR"));
  await cli("report", save("a", formatYcsb("READ", 10) + failed.join("")));
  expect(load("a.report.csv")).toContain(
    "OVERALL mix=1,mix: READ 100 % of 10 operations,opsPerSec,ops/s,10,10,10,1,",
  );
  expect(load("a.report.html")).toContain(
    "Left out:</b> process 2: 90 operations of the workload failed",
  );
  expect(load("a.report.html")).toContain(
    "Unusable:</b> process 3: 90 operations of the workload failed",
  );
});

test("keeps names as text in the page and in the CSV file", async () => {
  await cli("report", save("a", formatYcsb("=1+<script>x</script>", 10)));
  expect(load("a.report.html").includes("<script>x")).toBe(false);
  expect(load("a.report.html")).toContain("=1+&lt;script&gt;x");
  expect(load("a.report.csv")).toContain(",'=1+<script>");
});

test("reports a result as it does alone, and the other tools beside it", async () => {
  await fakeCli("engines", "--engines", "memory", "--records", "1000", "--out", at("ours"));
  await cli("report", at("ours"), "--out", at("alone"));
  const inputs = [save("a", formatDbBench([10])), at("ours/result.json")];
  const { out } = await cli(
    "report",
    ...inputs,
    "--format",
    "db_bench",
    "--out",
    at("both"),
    "--json",
  );
  expect(reportPathsSchema.parse(JSON.parse(out))).toMatchObject({
    html: at("both/report.html"),
    externalHtml: at("both/external.html"),
    externalCsv: at("both/external.csv"),
  });
  await cli("report", at("a"), "--out", at("both"));
  expect(load("both/report.html") === load("alone/report.html")).toBe(true);
});

test("refuses claims, an unknown format, a damaged file, and to replace its input", async () => {
  const text = formatDbBench([10, 20]);
  const file = save("external.csv", text);
  const cases = [
    [[file, "--claims", "claims.json"], "--claims requires a result of ringbench", 64],
    [[file, "--format", "abacus"], "unknown format", 64],
    [[file, "--format", "ycsb"], "has no benchmark in the format of YCSB", 70],
    [[save("cut", text.slice(0, -5))], "line 5: the result is damaged", 70],
    [[save("other", "hello")], "is not JSON", 70],
    [[file, "--out", dir], "external.csv for --out: it is the input", 64],
  ] as const;
  for (const [args, message, code] of cases) {
    const { exit, err } = await cli("report", ...args);
    expect([exit, err]).toEqual([code, expect.stringContaining(message)]);
  }
  expect(fs.readdirSync(dir).sort()).toEqual(["cut", "external.csv", "other"]);
  expect(load("external.csv")).toBe(text);
});
