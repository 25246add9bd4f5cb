// The samples are the lines of each format that name it or hold a result, with invented numbers.

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { loadLatencyModel } from "../../../../bench/spec/latency-model.ts";
import { readTrace } from "../../../../bench/system/input/trace-file.ts";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";
import { describeKnownFormat } from "../../../../reports/known-formats.ts";
import { cli } from "../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-known-formats-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));
const hasJq = spawnSync("jq", ["--version"]).status === 0;

function save(content: string | Buffer): string {
  const file = path.join(dir, "FILE");
  fs.writeFileSync(file, content);
  return file;
}

/** Runs the command at the end of the refusal, and returns what it prints. */
function followAdvice(text: string, read: (file: string) => unknown): string {
  const file = save(text);
  try {
    read(file);
  } catch (error) {
    const command = /: (jq .*)$/.exec((error as Error).message)![1]!;
    return execFileSync("sh", ["-c", command], { cwd: dir, encoding: "utf8", stdio: "pipe" });
  }
  throw new Error("the file was not refused");
}

const GO_YCSB = (rate: number) => `READ   - Takes(s): 5.0, Count: 9, OPS: ${rate}, Avg(us): 3\n`;

describe("the refusal of results", () => {
  test.each([
    ["go-ycsb", GO_YCSB(7)],
    ["redis-benchmark", '"test","rps","avg_latency_ms"\n"SET","1500.00","0.3"\n'],
    ["wrk", "  Thread Stats   Avg      Stdev     Max\nRequests/sec:   1500.00\n"],
    ["sysbench", " total number of events: 3000\nThreads fairness:\n"],
    ["pgbench", "tps = 1500.0 (excluding connections)\n"],
    ["Catch2", '<BenchmarkResults name="a b" samples="9">\n'],
    ["hyperfine", '{"results":[{"command":"a","exit_codes":[0]}]}'],
    ["pytest", '{"machine_info":{},"benchmarks":[]}'],
    ["BenchmarkDotNet", '{"HostEnvironmentInfo":{},"Benchmarks":[]}'],
    ["nanobench", '{"results":[{"name":"a","median(elapsed)":1.5e-6}]}'],
    ["memtier", '{"ALL STATS":{"Totals":{"Ops/sec":1500}}}'],
    ["fio", '{"fio version":"3","jobs":[]}'],
  ])("names %s, and a format that is read", (name, text) => {
    const message = new RegExp(`${name}.*; print the results as Bencher's JSON`);
    expect(() => readExternalOutput(text, "out")).toThrow(message);
  });

  test.each([
    ["benchstat", "goos: linux\ngoarch: amd64\n      │   sec/op    │\nGet-8   101.0n ± 1%\n"],
    ["benchstat", "name   old time/op  new time/op  delta\n"],
    ["--benchmark_format=json", "Benchmark        Time             CPU   Iterations\n"],
    ["--benchmark_format=json", "name,iterations,real_time,cpu_time,time_unit,label\n"],
    ["-rf json", "Benchmark  (size)   Mode  Cnt   Score   Error  Units\n"],
    ["-rf json", '"Benchmark","Mode","Threads","Samples","Score"\n'],
    ["hyperfine", "Benchmark 1: a\n  Time (mean ± σ):       2.1 ms ±   0.1 ms\n"],
    ["pytest-benchmark", "Name (time in us)     Min     Max\n"],
    ["BenchmarkDotNet", "| Method | Mean     | Error |\n"],
    ["Catch2", "benchmark name       samples       iterations    est run time\n"],
    ["nanobench", "|  ns/op |  op/s |    err% |     total | benchmark\n"],
    ["iai", "store::get\n  Instructions:        1734|N/A\n"],
    ["redis-benchmark", "SET: 1500.00 requests per second, p50=0.3 msec\n"],
    ["memtier", "Type         Ops/sec     Hits/sec   Misses/sec\n"],
    ["fio", "Run status group 0 (all jobs):\n"],
  ])("has %s, also if a format is given", (name, text) => {
    expect(() => readExternalOutput(text, "out")).toThrow(name);
    expect(() => readExternalOutput(text, "out", "jmh")).toThrow(name);
  });

  test("suggests joining the files of a folder", async () => {
    const folder = fs.mkdtempSync(path.join(dir, "runs-"));
    fs.writeFileSync(path.join(folder, "1.json"), "{}");
    expect((await cli("gate", "compare", folder, folder)).err).toContain(`cat ${folder}/*.json`);
  });

  test("keeps the error of a reader that recognises the text", () => {
    const text = '# JMH version: 1.37\n[{"jmhVersion": "1.37",';
    expect(() => readExternalOutput(text, "out")).toThrow("truncated");
  });
});

test.skipIf(!hasJq).each<[string, (part: string) => object, (file: string) => unknown]>([
  ["go test -json", (Output) => ({ Action: "output", Output }), readResults],
  ["Docker's log of results", (log) => ({ log, stream: "stdout" }), readResults],
  ["Docker's log of a trace", (log) => ({ log, stream: "stdout" }), readTrace],
])("the advice for %s restores the whole text (needs jq)", (name, wrap, read) => {
  const parts = ["BenchmarkA \t", ' 9\t 15 µs/op "\\"\n', "--- FAIL: BenchmarkB\n", "\n"];
  const events = [...(name.startsWith("go") ? [{ Action: "start" }] : []), ...parts.map(wrap)];
  const text = events.map((event) => `${JSON.stringify(event)}\n`).join("");
  expect(followAdvice(text, read)).toBe(parts.join(""));
});

function readResults(file: string): unknown {
  return readExternalOutput(fs.readFileSync(file, "utf8"), file);
}

test.each([
  ["proxy", "Read Latency  Write Latency  Range Latency"],
  ["table", "SSTables  Write Latency  Read Latency"],
  ["table", "Read Latency  Write Latency  SSTables"],
])("nodetool %shistograms with %s is named", (name, header) => {
  const file = save(`Percentile  ${header}\n  (micros)\n50%  1  2  3\n`);
  const message = new RegExp(`nodetool ${name}histograms.*leg,quantile,latencyMs`);
  expect(() => loadLatencyModel(file)).toThrow(message);
});

test("the text of trace_analyzer without keys is named", () => {
  expect(() => readTrace(save("1 0 60 1700000000000001\n"))).toThrow("without -no_key");
});

test("a trace with a bad line keeps its error, whatever its keys hold", () => {
  const file = save("set,9 requests per second,5\nbad\n");
  expect(() => readTrace(file)).toThrow("line 2");
});

const ROCKSDB_TRACE = "12345\x06\0\0\x01[\0\0\0feedcafedeadbeef";

test.each([
  ["another binary file", Buffer.from("d4c3b2a102000400", "hex")],
  ["another binary file", Buffer.from(ROCKSDB_TRACE)],
  ["go-ycsb", Buffer.from(GO_YCSB(1))],
])("every command names %s", async (name, content) => {
  const file = save(content);
  for (const args of [
    ["trace", file],
    ["report", file],
    ["hlog", file],
    ["gate", "compare", file, file],
    ["quorum", "--predict", "--latency", file],
  ]) {
    const { exit, err } = await cli(...args);
    expect([args[0], exit === 0, err]).toEqual([args[0], false, expect.stringContaining(name)]);
    if (args[0] === "report" || args[0] === "gate") expect(exit).toBe(64);
  }
});

test("long and repetitive text is searched without a hang", () => {
  for (const part of [" ", "\n", "1", "a", "| ", "1 ", '"']) {
    expect(describeKnownFormat(part.repeat(300_000), "results")).toBeUndefined();
  }
});
