// Tests that different work of another tool is never pooled, compared, or dropped unnoticed.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { cli } from "../run-cli.ts";

let dir = "";
let fileCount = 0;
beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-identity-"));
});
afterEach(() => fs.rmSync(dir, { recursive: true, force: true }));

/** Formats one process. Its times are multiplied by `noise`. */
type Process = (noise: number, index: number) => string;

function write(text: string): string {
  const file = path.join(dir, `${++fileCount}.txt`);
  fs.writeFileSync(file, text);
  fs.utimesSync(file, fileCount, fileCount);
  return file;
}

const repeat = (all: readonly Process[], index: number) =>
  all.map((format) => format(1 + ((index * 7) % 10) / 1000, index)).join("");
const save = (...all: Process[]) =>
  write(Array.from({ length: 10 }, (_, index) => repeat(all, index)).join(""));

async function compare(...args: string[]): Promise<[number, string]> {
  const { exit, out, err } = await cli("gate", "compare", ...args);
  return [exit, out + err];
}
const result = (exit: number, pattern: RegExp) => [exit, expect.stringMatching(pattern)];

const formatHistogram = (operation: string, count: number, us: number) =>
  `Microseconds per ${operation}:\nCount: ${count} Average: ${us}  StdDev: 1\n` +
  `Min: ${us - 1}  Median: ${us}  Max: ${us}\n( ${us - 1}, ${us} ] ${count} 100% 100%\n`;

function dbBench(us: number, { size = 100, threads = 1, message = "", more = "" } = {}): Process {
  return (noise) =>
    `Keys: 16 bytes each\nValues: ${size} bytes each\nEntries: 100000\n${more}` +
    `work : ${(us * noise).toFixed(3)} micros/op ${Math.floor((threads * 1e6) / us / noise)} ` +
    `ops/sec ${(us * noise) / 10} seconds ${threads * 1e5} operations; ${message}\n`;
}

/** Without `threads`, the process only reads. */
function levelDb(us: number, threads?: number): Process {
  const megabytes = (((threads ?? 0) * 0.97 * 116e6) / 2 ** 20 / 5).toFixed(1);
  return (noise) =>
    "Keys: 16 bytes each\nValues: 100 bytes each\nEntries: 100000\n" +
    (threads ? `fillseq : 5.000 micros/op; ${megabytes} MB/s\n` : "") +
    `readrandom : ${(us * noise).toFixed(3)} micros/op; (100000 of 100000 found)\n`;
}

const withHistograms = (writeUs: number) =>
  dbBench(50, {
    message: `\n${formatHistogram("read", 99_900, 50)}${formatHistogram("write", 100, writeUs)}`,
  });

function ycsb(rate: number, readShare: number, errors = 0): Process {
  return (noise, index) => {
    const reads = 1000 * readShare + ((index * 7) % 10) * 3 - 14;
    const section = (name: string, count: number) =>
      `[${name}], Operations, ${count}\n[${name}], AverageLatency(us), ${100 * noise}\n` +
      `[${name}], MaxLatency(us), 900\n[${name}], Return=OK, ${count}\n`;
    const ms = Math.round((1e6 / rate) * noise);
    return (
      `[OVERALL], RunTime(ms), ${ms}\n[OVERALL], Throughput(ops/sec), ${1e6 / ms}\n` +
      `${section("READ", reads)}[READ], Return=ERROR, ${errors}\n${section("UPDATE", 1000 - reads)}`
    );
  };
}

const HEADER = "goos: linux\ngoarch: amd64\npkg: p\n";
/** Each `{N}` is a time. */
const go =
  (text: string): Process =>
  (noise) =>
    text.replace(/\{(\d+)\}/g, (_, ns) => `10 ${ns * noise} ns/op`);
const engines = (logNs: number) =>
  go(`${HEADER}BenchmarkGet-8 {100}\nengine: log\nBenchmarkGet-8 {${logNs}}\nPASS\n`);

/** Creates a baseline with only the conditions that earlier releases stored. */
async function saveOldBaseline(file: string, edit: (group: Group) => Partial<Group> = () => ({})) {
  const baseline = JSON.parse((await cli("gate", "baseline", file)).out);
  const groups = (baseline.groups as Group[]).map((group) => ({
    ...group,
    conditions: group.conditions.filter((text) => /^[A-Z]/.test(text)),
    ...edit(group),
  }));
  return write(JSON.stringify({ ...baseline, groups }));
}

interface Group {
  conditions: string[];
  figures: Record<string, number[]>;
  metrics: Record<string, number[]>;
}

describe("variants of a benchmark", () => {
  test.each([
    ["Values=400", { size: 400 }],
    ["threads=4", { threads: 4 }],
    ["memtablerep=vector", { more: "Memtablerep: vector\n" }],
  ])("are gated separately: %s", async (label, settings) => {
    const base = save(dbBench(2), dbBench(3, settings));
    const head = save(dbBench(5, settings), dbBench(2));
    expect(await compare(base, head)).toEqual(result(1, new RegExp(`regressed: work ${label} `)));
    expect((await compare(base, head, "--metrics", `work ${label}`))[0]).toBe(1);
    expect((await compare(base, base))[0]).toBe(0);
  });

  test("are not compared with each other", async () => {
    const one = dbBench(2);
    const four = dbBench(2, { threads: 4 });
    expect(await compare(save(one), save(four))).toEqual(result(2, /threads: 1 in base/));
    expect((await compare(save(one), save(four), "--allow-different"))[0]).toBe(0);
    const changed = save(one, dbBench(2, { threads: 8 }));
    expect(await compare(save(one, four), changed)).toEqual(result(2, /base has work threads=4/));
  });

  test("follow the threads that LevelDB's writes imply, or else state the assumption", async () => {
    const one = levelDb(2, 1);
    const four = levelDb(6, 4);
    expect(await compare(save(four), save(one))).toEqual(result(2, /threads: 4 in base/));
    const [exit, out] = await compare(save(one, four), save(levelDb(4, 1), four));
    expect([exit, out]).toEqual(result(1, /regressed: readrandom threads=1 /));
    expect(out).not.toContain("number of threads");
    const reads = save(levelDb(2));
    expect(await compare(reads, reads)).toEqual(result(0, /does not show the number of threads/));
  });

  test("match a benchmark that has no other variant", async () => {
    const base = save(dbBench(2));
    const other = dbBench(2, { size: 400 });
    expect((await compare(base, save(dbBench(4), other)))[0]).toBe(1);
    expect((await compare(save(dbBench(1), other), base))[0]).toBe(1);
    expect(await compare(base, save(dbBench(2), other))).toEqual(result(0, /added.*Values=400/));
  });

  test("stay apart in a baseline of several files", async () => {
    const files = [100, 400, 100].map((size) => save(dbBench(2, { size })));
    const { groups } = JSON.parse((await cli("gate", "baseline", ...files)).out);
    expect(groups).toMatchObject([{ of: "work Values=100" }, { of: "work Values=400" }]);
  });

  test("follow Go's configuration lines, also in exports", async () => {
    const file = path.join(dir, "bencher.json");
    expect(await compare(save(engines(300)), save(engines(600)), "--bencher-json", file)).toEqual(
      result(1, /regressed: p BenchmarkGet-8 engine=log time/),
    );
    expect(Object.keys(JSON.parse(fs.readFileSync(file, "utf8")))).toEqual([
      "BenchmarkGet-8 engine=unset",
      "BenchmarkGet-8 engine=log",
    ]);
  });

  test("do not follow the commit, the date or logs", async () => {
    const logged =
      (commit: string, ns: number): Process =>
      (noise, index) =>
        `commit: ${commit}\ndate: ${index}\ndir: /tmp/${index}\nloaded: ${4711 + index + ns}\n` +
        go(`${HEADER}BenchmarkGet {${ns}}\nPASS\n`)(noise, index);
    expect(await compare(save(logged("old", 100)), save(logged("new", 200)))).toEqual(
      result(1, /regressed: p BenchmarkGet time/),
    );
  });

  test("follow the mix of YCSB, but not its random variation", async () => {
    const base = save(ycsb(1000, 0.5));
    expect(await compare(base, save(ycsb(1000, 0.51)))).toEqual(result(0, /^OVERALL opsPerSec/m));
    expect(await compare(base, save(ycsb(3000, 0.95)))).toEqual(result(2, /mix: READ/));
    const both = save(ycsb(1000, 0.5), ycsb(3000, 0.95));
    expect((await compare(both, save(ycsb(3000, 0.95), ycsb(1000, 0.5))))[0]).toBe(0);
    expect((await compare(both, save(ycsb(2000, 0.95), ycsb(1000, 0.5))))[0]).toBe(1);
  });

  test("include the histogram of each operation", async () => {
    expect(await compare(save(withHistograms(10)), save(withHistograms(30)))).toEqual(
      result(1, /work write p99 .* regressed/),
    );
  });
});

const labelled = (label: string, ns: number) =>
  go(`${HEADER}${label}\nBenchmarkGet {${ns}}\nPASS\n`);

function jmh(times: Record<string, number>, ...jvmArgs: string[]): Process {
  return (noise) => {
    const entries = Object.entries(times).map(([benchmark, ns]) => {
      const primaryMetric = { score: ns, scoreUnit: "ns/op", rawData: [[ns * noise]] };
      return { benchmark, mode: "avgt", jvmArgs, primaryMetric };
    });
    return `${JSON.stringify(entries)}\n`;
  };
}

function google(ns: number, context: object, skipped = false): Process {
  return (noise) => {
    const benchmarks = [{ name: "get", real_time: ns * noise, cpu_time: ns, skipped }];
    return `${JSON.stringify({ context, benchmarks })}\n`;
  };
}

describe("a label", () => {
  test.each<[string, (value: string, ns: number, side: string) => Process, string[]]>([
    ["size", (value, ns) => labelled(`size: ${value}`, ns), ["3071", "3072", "3073"]],
    ["valueSize", (value, ns) => labelled(`valueSize: ${value}`, ns), ["1", "2", "3"]],
    ["sync-time", (value, ns) => labelled(`sync-time: ${value}`, ns), ["0", "10ms", "100ms"]],
    [
      "engine",
      (value, ns, side) => jmh({ get: ns }, `-Dengine=${value}`, `-Dout=/${side}`),
      [..."abc"],
    ],
    ["engine", (engine, ns, side) => google(ns, { engine, git_sha: side }), [..."abc"]],
    [
      "executable",
      (value, ns, side) => google(ns, { executable: `${side}/${value}/x` }),
      [..."abc"],
    ],
  ])("that repeats separates variants: %s", async (key, format, values) => {
    const sweep = (side: string, last: number) =>
      [100, 200, last].map((ns, index) => format(values[index]!, ns, side));
    const base = save(...sweep("base", 600));
    expect((await compare(base, save(...sweep("head", 600))))[0]).toBe(0);
    const inBlocks = sweep("head", 900).map((each) => fs.readFileSync(save(each), "utf8"));
    expect(await compare(base, write(inBlocks.join("")))).toEqual(
      result(1, new RegExp(`regressed: .*${key}=${values[2]}`)),
    );
  });

  test("that differs between the versions is refused, unless it names them", async () => {
    const large = labelled("keys: 1000000000", 200);
    const small = labelled("keys: 1000", 100);
    expect(await compare(save(large), save(small))).toEqual(result(2, /keys: 1000 in head/));
    const [base, head] = ["old", "new"].map((executable) => save(google(100, { executable })));
    expect((await compare(base!, head!))[0]).toBe(0);
  });

  test("that varies is a log line, and a note names it", async () => {
    const logged =
      (digits: string, ns: number): Process =>
      (noise, index) =>
        labelled(`compactions: ${digits[index]}`, ns)(noise, index);
    const base = save(logged("3141522353", 100));
    const head = save(logged("0010110100", 300));
    expect(await compare(base, head)).toEqual(result(1, /values of "compactions" are pooled/));
  });

  test("is recognised across the files of a baseline", async () => {
    const files = [7, 8, 7, 8].map((size) => write(labelled(`size: ${size}`, 100)(1, 0)));
    const { groups } = JSON.parse((await cli("gate", "baseline", ...files)).out);
    expect(groups).toMatchObject([7, 8].map((size) => ({ of: `p BenchmarkGet size=${size}` })));
  });
});

describe("a benchmark that some processes lack", () => {
  const get = `${HEADER}BenchmarkGet {100}\n`;

  test.each([
    [jmh({ get: 100, put: 100 }), jmh({ get: 100 })],
    [google(100, {}), google(100, {}, true)],
    [go(`${get}BenchmarkPut {100}\nPASS\n`), go(`${get}PASS\n`)],
  ])("prevents a pass in case %#", async (complete, partial) => {
    const mixed = save((noise, index) => (index % 3 ? complete : partial)(noise, index));
    expect(await compare(save(complete), mixed)).toEqual(result(2, /run 10: missing or skipped/));
    expect((await compare(mixed, save(complete)))[0]).toBe(0);
  });

  test.each([
    [jmh({ get: 100, a: 100 }), jmh({ get: 100, b: 100 })],
    [go(`${get}PASS\n`), go(`${get.replace("pkg: p", "pkg: q")}PASS\n`)],
  ])("may belong to another program in case %#", async (first, second) => {
    const parts = [first, first, second].map((each) => fs.readFileSync(save(each), "utf8"));
    expect((await compare(save(first, second), write(parts.join(""))))[0]).toBe(0);
  });
});

test.each([
  [jmh({ get: 100, put: 100 }), jmh({ get: 100 }), /lacks put.*allow-removed/],
  [
    go("BenchmarkGet {9}\nBenchmarkPut {9}\nPASS\n"),
    go("BenchmarkGet {9}\nPASS\n"),
    /lacks BenchmarkPut.*allow-removed/,
  ],
])(
  "a removed benchmark fails in every output, unless a flag accepts it: %#",
  async (base, head, text) => {
    const files = [save(base), save(head)];
    const summary = path.join(dir, "summary.md");
    const junit = path.join(dir, "junit.xml");
    expect(await compare(...files, "--summary", summary, "--junit", junit)).toEqual(
      result(2, text),
    );
    const { verdict, removed } = JSON.parse((await cli("gate", "compare", ...files, "--json")).out);
    expect([verdict, removed.length]).toEqual(["insufficient", 1]);
    expect(await compare(...files, "--allow-removed")).toEqual(result(0, /1 benchmark removed/));
    expect(fs.readFileSync(summary, "utf8")).toMatch(text);
    expect(fs.readFileSync(junit, "utf8").replaceAll("\n", " ")).toMatch(text);
  },
);

test("a store that finds far fewer keys is not improved", async () => {
  const [base, head] = [15_000, 1].map((found) =>
    save(dbBench(found > 1 ? 4 : 2, { message: `(${found} of 100000 found)` })),
  );
  expect(await compare(base!, head!)).toEqual(result(2, /0 % of the reads found/));
});

describe("a baseline of an earlier release", () => {
  test("does not pass other threads, and names what it does not record", async () => {
    const old = await saveOldBaseline(save(dbBench(2)));
    expect(await compare(old, save(dbBench(2, { threads: 4 })))).toEqual(result(2, /4 in head/));
    expect(await compare(old, save(dbBench(1)))).toEqual(result(0, /does not record threads/));
  });

  test("does not pass a rate that YCSB's latencies cannot explain", async () => {
    const old = await saveOldBaseline(save(ycsb(1000, 0.5)));
    expect(await compare(old, save(ycsb(2500, 0.95)))).toEqual(result(2, /the mix or the threads/));
    expect(await compare(old, save(ycsb(1000, 0.5)))).toEqual(result(0, /does not record mix/));
  });

  test("matches a benchmark with one variant, and none of several", async () => {
    const old = await saveOldBaseline(save(dbBench(2)));
    expect((await compare(old, save(dbBench(2))))[0]).toBe(0);
    expect((await compare(old, save(dbBench(4))))[0]).toBe(1);
    const head = save(dbBench(2), dbBench(2, { threads: 4 }));
    expect(await compare(old, head)).toEqual(result(2, /create the baseline again/));
  });

  test("does not pass with pooled histograms", async () => {
    const old = await saveOldBaseline(save(dbBench(50)), ({ figures }) => ({
      figures: { ...figures, p99: figures.mean! },
    }));
    expect(await compare(old, save(withHistograms(30)))).toEqual(result(2, /a histogram for each/));
  });

  test("does not pass a store that finds nothing", async () => {
    const old = await saveOldBaseline(save(dbBench(2)));
    const head = save(dbBench(1, { message: "( updates:100000 found:0)" }));
    expect(await compare(old, head)).toEqual(result(2, /no read of head found/));
  });
});

describe("a history", () => {
  async function query(...commits: Process[][]) {
    const db = path.join(dir, `${++fileCount}.db`);
    for (const [index, all] of commits.entries()) {
      const add = ["--add", write(repeat(all, index)), "--commit", `c${index}`];
      await cli("gate", "history", "--db", db, ...add);
    }
    const { exit, out } = await cli("gate", "history", "--db", db);
    return [exit, out];
  }
  const times = (count: number, ...all: Process[]): Process[][] => Array(count).fill(all);
  const plain = go(`${HEADER}BenchmarkGet-8 {100}\nPASS\n`);

  test("continues a series whose mix varies, or which gains a condition or a variant", async () => {
    expect((await query(...times(10, ycsb(1000, 0.5)), ...times(5, ycsb(500, 0.5))))[0]).toBe(1);
    const withEngine = go(`engine: log\n${HEADER}BenchmarkGet-8 {200}\nPASS\n`);
    expect((await query(...times(10, plain), ...times(5, withEngine)))[0]).toBe(1);
    const split = times(5, dbBench(4), dbBench(2, { size: 400 }));
    expect((await query(...times(10, dbBench(2)), ...split))[0]).toBe(1);
  });

  test("continues a series whose log lines change with every commit", async () => {
    const commits = Array.from({ length: 15 }, (_, index) => {
      const lines = [1, 2].map(
        (n) => `merges: ${n + index}\nBenchmarkGet {${index < 10 ? 100 : 200}}\n`,
      );
      return [go(`${HEADER}session: ${"x".repeat(index + 1)}\n${lines.join("")}PASS\n`)];
    });
    expect(await query(...commits)).toEqual(result(1, /regressed: p BenchmarkGet time/));
  });

  test.each([
    ["12345", "1234", 50, result(2, /insufficient: .*"keys" changed from 12345 to 1234/)],
    ["4096", "1234", 50, result(2, /insufficient: .*"keys" changed from 4096 to 1234/)],
    ["12345", "1000", 50, result(2, /insufficient: .*"keys" changed from 12345 to 1000/)],
    ["12345", "1234", 100, result(0, /unchanged: .*in doubt: .*values of "keys"/)],
    ["12345", "1234", 200, result(1, /regressed: .*in doubt: .*values of "keys"/)],
    ["12345", "12345", 50, result(0, /improved: p BenchmarkGet time\n$/)],
  ])("notices a label that goes from %s to %s, at %i ns", async (from, to, ns, expected) => {
    const before = labelled(`keys: ${from}`, 100);
    const after = labelled(`keys: ${to}`, ns);
    expect(await query(...times(10, before), ...times(5, after))).toEqual(expected);
  });

  test("names a number that changes with every commit only beside an improvement", async () => {
    const list = (ns: number) =>
      Array.from({ length: 15 }, (_, i) => [labelled(`keys: ${901 - i}`, i < 10 ? 100 : ns)]);
    expect(await query(...list(50))).toEqual(result(0, /improved: .*in doubt: .*of "keys"/));
    expect(await query(...list(100))).toEqual(result(0, /unchanged: p BenchmarkGet time\n$/));
  });

  test("states that LevelDB's threads are assumed to be equal", async () => {
    expect(await query(...times(10, levelDb(2)))).toEqual(result(0, /number of threads/));
  });

  test("does not pass while earlier results may be those of any variant", async () => {
    const other = go(`${HEADER}BenchmarkPut-8 {100}\nPASS\n`);
    expect(await query(...times(10, plain, other), [engines(600), other])).toEqual(
      result(2, /do not show that they did the same work/),
    );
  });
});

test.each([
  "( reads:90000 writes:10000 total:100000 found:N)",
  "( get:90000 put:8000 del:2000 total:100000 found:N)",
  "( updates:100000 found:N)",
  "(reads:30000 merges:70000 total:100000 hits:N maxlength:100)",
  "(N of 100000 found, issued 50 non-exist keys)",
  "( Gets:100000 Puts:0 Seek:0, reads N in 100000 found, avg size: 1 value, 1 scan)",
])("a store that finds no key is not improved: %s", async (message) => {
  const [base, head] = [9000, 0].map((found) =>
    save(dbBench(found ? 6 : 2, { message: message.replace("N", `${found}`) })),
  );
  expect(await compare(base!, head!)).toEqual(result(2, /0 % of the reads found/));
});

test("a few failed operations hide no slowdown, and pass only if they are allowed", async () => {
  const base = save(ycsb(1000, 0.5, 1));
  expect((await compare(base, save(ycsb(500, 0.5, 1))))[0]).toBe(1);
  expect(await compare(base, base)).toEqual(result(2, /operations failed in 10 of 10 runs/));
  expect((await compare(base, base, "--metrics", "opsPerSec,errors<5"))[0]).toBe(0);
});

describe("Go's format without a trailer", () => {
  const both = (ns: number) => `BenchmarkA {${ns}}\nBenchmarkB {50}\n`;

  test.each(["", HEADER])(
    "counts appended runs as processes, with the header %j",
    async (header) => {
      const [base, head] = [100, 200].map((ns) => save(go(header + both(ns))));
      expect((await compare(base!, head!))[0]).toBe(1);
      const baseline = write((await cli("gate", "baseline", base!)).out);
      const fewer = save(go(`${header}BenchmarkA {100}\nBenchmarkC {50}\n`));
      expect(await compare(baseline, fewer)).toEqual(result(2, /removed.*BenchmarkB/));
    },
  );

  test("does not pass a process that was cut off", async () => {
    const complete = go(HEADER + both(100));
    const cut = go(`${HEADER}BenchmarkA {100}\n`);
    const base = save(complete, go("PASS\n"));
    expect(await compare(base, save(cut))).toEqual(result(2, /head ends without PASS/));
    expect(await compare(save(cut), base)).toEqual(result(2, /base ends without PASS/));
    expect(await compare(base, save(complete, cut))).toEqual(result(70, /this process ends here/));
    expect(await compare(base, save(cut, go("signal: killed\n")))).toEqual(result(70, /failed/));
  });
});
