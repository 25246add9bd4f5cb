// The samples are the lines of each format that name it or hold a result, with invented numbers.

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { loadLatencyModel } from "../../../bench/spec/latency-model.ts";
import { readTrace } from "../../../bench/system/trace-file.ts";
import { readExternalOutput } from "../../../reports/external/formats.ts";
import { describeKnownFormat } from "../../../reports/external/known-formats.ts";
import { listOperations } from "../../workloads/traces/list-operations.ts";
import { cli } from "./run-cli.ts";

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
    const command = /: ((?:awk|jq|\(echo) .*)$/.exec((error as Error).message)![1]!;
    return execFileSync("sh", ["-c", command], { cwd: dir, encoding: "utf8", stdio: "pipe" });
  }
  throw new Error("the file was not refused");
}

function expectConversion(name: string, text: string, values: object): void {
  const read = () => readExternalOutput(text, "out");
  expect(read).toThrow(name);
  const { runs } = readExternalOutput(followAdvice(text, read), "out")!;
  expect(runs.map((run) => run.values)).toEqual([values]);
}

const GO_YCSB = (rate: number) => `READ   - Takes(s): 5.0, Count: 9, OPS: ${rate}, Avg(us): 3\n`;

describe("the refusal of results", () => {
  const [rate, time] = [{ opsPerSec: 1500 }, { time: 1500 }];

  test.each([
    ["go-ycsb", `${GO_YCSB(7)}Run finished, takes 5s\n${GO_YCSB(1500)}`, rate],
    ["redis-benchmark", '"test","rps","avg_latency_ms"\n"SET","1500.00","0.3"\n', rate],
    ["wrk", "  Thread Stats   Avg      Stdev     Max\nRequests/sec:   1500.00\n", rate],
    ["sysbench", " total time: 2.0s\n total number of events: 3000\nThreads fairness:\n", rate],
    ["pgbench", "tps = 9.0 (including connections)\ntps = 1500.0 (excluding connections)\n", rate],
    ["cassandra-stress", "Op rate                   :    1,500 op/s  [READ: 1,500 op/s]\n", rate],
    ["Catch2", '<BenchmarkResults name="a b" samples="9">\n <mean value="1.5e+03" ci="1"/>', time],
  ])("names %s, and converts it with awk", expectConversion);

  test.skipIf(!hasJq).each([
    ["hyperfine", '{"results":[{"command":"a","mean":1.5e-6,"exit_codes":[0]}]}', time],
    ["pytest", '{"machine_info":{},"benchmarks":[{"fullname":"a","stats":{"mean":1.5e-6}}]}', time],
    [
      "BenchmarkDotNet",
      '{"HostEnvironmentInfo":{},"Benchmarks":[{"FullName":"a","Statistics":{"Mean":1500}}]}',
      time,
    ],
    ["nanobench", '{"results":[{"name":"a","median(elapsed)":1.5e-6}]}', time],
    ["memtier", '{"ALL STATS":{"Totals":{"Ops/sec":1500}}}', rate],
    [
      "fio",
      '{"fio version":"3","jobs":[{"jobname":"a","read":{"iops":1000},"write":{"iops":500}}]}',
      rate,
    ],
    ["go test -json", '{"Action":"output","Output":"BenchmarkA \\t 9\\t 1500 ns/op\\n"}\n', time],
  ])("names %s, and converts it (needs jq)", expectConversion);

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
    ["divan", "store    fastest       │ slowest       │ median        │ mean\n"],
    ["redis-benchmark", "SET: 1500.00 requests per second, p50=0.3 msec\n"],
    ["memtier", "Type         Ops/sec     Hits/sec   Misses/sec\n"],
    ["fio", "Run status group 0 (all jobs):\n"],
  ])("has %s, also if a format is given", (name, text) => {
    expect(() => readExternalOutput(text, "out")).toThrow(name);
    expect(() => readExternalOutput(text, "out", "jmh")).toThrow(name);
  });

  test.each([
    "Thread Stats Avg Stdev\n  Non-2xx or 3xx responses: 7\nRequests/sec: 9\n",
    "Thread Stats Avg Stdev\n  Socket errors: connect 0, read 2\nRequests/sec: 9\n",
    `Run finished\n${GO_YCSB(9)}${GO_YCSB(9).replace("READ", "READ_ERROR")}`,
    "Op rate   : 9 op/s\nTotal errors   : 1,200 [READ: 1,200]\n",
    "number of failed transactions: 5 (0.5%)\ntps = 9.0\n",
    " ignored errors:  3\n total time: 2s\n total number of events: 9\nThreads fairness:\n",
    '<BenchmarkResults name="a">\n<mean value="9"/>\n<OverallResult success="false"/>\n',
    ...(hasJq
      ? [
          '{"results":[{"command":"a","mean":1,"exit_codes":[0,1]}]}',
          '{"fio version":"3","jobs":[{"jobname":"a","error":5}]}',
          '{"ALL STATS":{"Totals":{"Ops/sec":9,"Connection Errors":2}}}',
        ]
      : []),
  ])("has a conversion that fails for %j", (text) => {
    expect(() => followAdvice(text, () => readExternalOutput(text, "out"))).toThrow(
      expect.objectContaining({ stdout: "", stderr: expect.stringMatching(/failed|had errors/) }),
    );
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

test.each([
  ["proxy", "Read Latency  Write Latency  Range Latency", (us: number) => `${us} ${2 * us} 0`],
  ["table", "SSTables  Write Latency  Read Latency", (us: number) => `1 ${2 * us} ${us}`],
  ["table", "Read Latency  Write Latency  SSTables", (us: number) => `${us} ${2 * us} 1`],
])("nodetool %shistograms with %s is named and converted", (name, header, formatCells) => {
  const rows = Object.entries({ "50%": 600, "99%": 3000, Min: 100, Max: 9000 });
  const lines = rows.map(([label, us]) => `${label}  ${formatCells(us)}\n`);
  const text = `Percentile  ${header}\n  (micros)\n${lines.join("")}`;
  expect(() => loadLatencyModel(save(text))).toThrow(`nodetool ${name}histograms`);
  const converted = followAdvice(text, loadLatencyModel);
  expect(converted).toMatch(/RS,0,0.1\nRS,0.5,0.6\nRS,0.99,3\nRS,1,9\nWA,0,0.2\n/);
  expect(loadLatencyModel(save(converted)).description).toContain("half of the round trip");
});

test("the text of trace_analyzer is named and converted", () => {
  const rows = ["0x0A 1 0 60", "0x0A 0 0 0", "0x0A 6 0 0", "0x0A 3 1 0"];
  const text = rows.map((row, i) => `${row} 175000000${i}000000\n`).join("");
  expect(() => readTrace(save(text))).toThrow("trace_analyzer");
  const operations = listOperations(readTrace(save(followAdvice(text, readTrace))));
  expect(operations.map((operation) => operation.replace(/ @.*/, ""))).toEqual([
    "set 0:0x0A 60",
    "get 0:0x0A",
    "delete 1:0x0A",
  ]);
});

test("a trace with a bad line keeps its error, whatever its keys hold", () => {
  const file = save("set,9 requests per second,5\nbad\n");
  expect(() => readTrace(file)).toThrow("line 2");
});

const ROCKSDB_TRACE = "12345\x06\0\0\x01[\0\0\0feedcafedeadbeef";

test.each([
  ["pcap", Buffer.from("d4c3b2a102000400", "hex")],
  ["pcap", Buffer.from("0a0d0d0a1c0000004d3c2b1a", "hex")],
  ["bunzip2", Buffer.from("BZh91AY&SY\xff", "latin1")],
  ["unlz4", Buffer.from("04224d186440a7", "hex")],
  ["RDB", Buffer.from("REDIS0011\xfa", "latin1")],
  ["binary trace of RocksDB", Buffer.from(ROCKSDB_TRACE)],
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
