// Tests that the runs of other tools meet a limit on latency only under ringbench's own rules.

import fs from "node:fs";
import { expect, test } from "vitest";
import { newDir } from "../../cli/new-dir.ts";
import { cli } from "../../cli/run-cli.ts";

function stress(operations: number, requested: number, p99Ms = 8, rate = 8000): string {
  return [
    "**** Stress Settings ****\nCommand:\n  Type: write",
    `Rate:\n  Thread Count: 4\n  OpsPer Sec: ${requested}\n`,
    `Running WRITE with 4 threads\nResults:\nOp rate : ${rate} op/s`,
    `Latency 99th percentile : ${p99Ms.toFixed(1)} ms`,
    `Total partitions : ${operations}\nTotal errors : 0\nEND\n`,
  ].join("\n");
}

function ycsb(operations: number, requested: number): string {
  const read = [`Operations, ${operations}`, "AverageLatency(us), 100", "MaxLatency(us), 900"];
  return [
    `Command line: -db basic -target ${requested} -t`,
    `[OVERALL], RunTime(ms), ${operations / 8}\n[OVERALL], Throughput(ops/sec), 8000`,
    ...[...read, "99thPercentileLatency(us), 800"].map((line) => `[READ], ${line}`),
    `[READ], Return=OK, ${operations}\n`,
  ].join("\n");
}

function dbBench(operations: number, requested: number): string {
  return [
    "Keys: 16 bytes each\nValues: 100 bytes each\nEntries: 1000",
    `Read rate: ${requested} ops/second`,
    `readrandom : 125.000 micros/op 8000 ops/sec; (${operations} of ${operations} found)`,
    `Microseconds per read:\nCount: ${operations} Average: 125  StdDev: 1`,
    `Min: 124  Median: 125  Max: 125\n( 124, 125 ] ${operations} 100% 100%\n`,
  ].join("\n");
}

function save(output: string): string {
  const file = `${newDir()}.txt`;
  fs.writeFileSync(file, output);
  return file;
}

const gate = (output: string) => compare(save(output), "--metrics", "p99 < 10 ms");

async function compare(...args: string[]) {
  const { exit, out, err } = await cli("gate", "compare", ...args);
  return [exit, out + err];
}

test.each([stress, ycsb, dbBench])("%o needs its rate and 100 operations", async (print) => {
  for (const requested of [0, 8000])
    expect(await gate(print(800, requested))).toEqual([0, expect.stringMatching(/\nmet: 1 limit/)]);
  expect(await gate(print(800, 20_000))).toEqual([2, expect.stringContaining("missed its rate")]);
  expect(await gate(print(80, 0))).toEqual([2, expect.stringContaining("needs 100 operations")]);
});

test("a p99 of three samples of tinybench meets no limit", async () => {
  const file = new URL("../../../reports/addons/tools/samples/tinybench-6.txt", import.meta.url);
  const [tasks = ""] = fs.readFileSync(file, "utf8").split("\n");
  expect(await gate(tasks)).toEqual([2, expect.stringContaining("but one has 3")]);
});

const saveRuns = (print: (run: number) => string) =>
  save(Array.from({ length: 10 }, (_, run) => print(run)).join(""));

test("at a fixed rate, an open p99 fails the gate", async () => {
  const files = [0, 8000].map((rate) => saveRuns((run) => stress(800, rate, 3 + run / 2)));
  const exits = await Promise.all(files.map(async (file) => (await compare(file, file))[0]));
  expect(exits).toEqual([0, 2]);
});

test("equal latencies do not pass if only head missed its rate", async () => {
  const files = [8000, 3000].map((rate) => saveRuns(() => stress(800, 8000, 8, rate)));
  const found = await compare(...files, "--metrics", "p99");
  expect(found).toEqual([2, expect.stringContaining("missed its rate")]);
});

test("the median of one process does not hide its other results", async () => {
  const lines = [1, 1, 1, 9000, 9000].map((ms) => `BenchmarkGet 1 ${1e6 * ms} ns/op\n`);
  const file = save(`goos: linux\n${lines.join("")}PASS\n`);
  const [exit, out] = await compare(file, "--metrics", "time < 10 ms", "--json");
  const metrics = [{ base: null, changePercent: null, limit: "undecided" }];
  expect([exit, JSON.parse(`${out}`)]).toMatchObject([2, { metrics }]);
});

test("processes that each have bad results meet no limit, however many there are", async () => {
  const file = saveRuns((run) => {
    const lines = [1, 1, 1, 90, 90].map((ms) => `BenchmarkGet 1 ${1e6 * ms + run} ns/op\n`);
    return `goos: linux\n${lines.join("")}PASS\n`;
  });
  const [exit, out] = await compare(file, "--metrics", "time < 10 ms");
  expect([exit, out]).toEqual([2, expect.not.stringContaining("would decide")]);
});
