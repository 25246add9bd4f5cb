// Tests, for every reader, that what a tool prints about its run is a condition unless it is known
// not to be one. The outputs follow the tools' formats, with invented settings and numbers.

import { describe, expect, test } from "vitest";
import {
  addUncertainLabels,
  toExternalRunSet,
} from "../../../../bench/addons/tools/external-run-set.ts";
import { TOOLS_MATCHER } from "../../../../bench/addons/tools/external-selection.ts";
import { alignHistory } from "../../../../bench/addons/tools/external-series.ts";
import { removeLogLabels } from "../../../../bench/addons/tools/history-labels.ts";
import { formatBaseline, parseBaseline } from "../../../../bench/methods/gate/baseline-file.ts";
import type { RunSet } from "../../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../bench/methods/gate/verdict/evaluation.ts";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";

type Settings = Readonly<Record<string, string>>;
/** Formats one process, in which an operation takes `us`. */
type Tool = (settings: Settings, us: number) => string;

const list = (settings: Settings, format: (key: string, value: string) => string) =>
  Object.entries(settings).map(([key, value]) => format(key, value));
const listLines = (settings: Settings, format: (key: string, value: string) => string) =>
  list(settings, (key, value) => `${format(key, value)}\n`).join("");

const summarizeStress = (us: number, rows = 1) =>
  `Results:\nOp rate : ${Math.round(1e7 / us)} op/s\nRow rate : ${Math.round((rows * 1e7) / us)} ` +
  "row/s\nTotal operations : 9000\nTotal errors : 0\nTotal operation time : 00:00:09\n";
const BANNER = "**** Stress Settings ****\nCommand:\n  Type: read\nRate:\n  Thread count: 8\n";
const STEP = "\nRunning READ with 8 threads for 9000 iteration\n";
const cqlStress: Tool = (settings, us) =>
  `${BANNER}Mode:\n${listLines(settings, (key, value) => `  ${key}: ${value}`)}\n` +
  summarizeStress(us);
const stress: Tool = (settings, us) =>
  `${cqlStress(settings, us).replace("\nResults:", `${STEP}$&`)}END\n`;
const ycsb: Tool = (settings, us) =>
  `Command line: -P a/workloadc ${list(settings, (k, v) => `-p ${k}=${v} `).join("")}-t\n` +
  `[OVERALL], RunTime(ms), ${us}\n[OVERALL], Throughput(ops/sec), ${1e6 / us}\n` +
  `[READ], Operations, 1000\n[READ], AverageLatency(us), ${us}\n[READ], MaxLatency(us), 900\n` +
  "[READ], Return=OK, 1000\n";
const dbBench: Tool = (settings, us) =>
  `Keys: 16 bytes each\n${listLines(settings, (k, v) => `Cache ${k.replace(/\W/g, " ")}: ${v}`)}` +
  `${"-".repeat(48)}\nreadrandom : ${us} micros/op ${Math.floor(1e6 / us)} ops/sec;\n`;
const go: Tool = (settings, us) =>
  `${listLines(settings, (key, value) => `${key}: ${value}`)}BenchmarkGet 9 ${us} us/op\nPASS\n`;
const formatJmh = (fields: object, us: number) => {
  const primaryMetric = { score: us, scoreUnit: "us/op" };
  return `${JSON.stringify([{ benchmark: "get", mode: "avgt", primaryMetric, ...fields }])}\n`;
};
const jmh: Tool = (settings, us) =>
  formatJmh({ jvmArgs: list(settings, (key, value) => `-D${key}=${value}`) }, us);
const formatGoogle = (context: object, fields: object, us: number) => {
  const benchmarks = [{ name: "get", real_time: us, cpu_time: us, ...fields }];
  return `${JSON.stringify({ context, benchmarks })}\n`;
};
const google: Tool = (settings, us) => formatGoogle(settings, {}, us);
const tinybench: Tool = (settings, us) =>
  `${JSON.stringify([{ name: "get", ...settings, latency: { mean: us, rme: 1 } }])}\n`;

const TOOLS = Object.entries({ stress, cqlStress, ycsb, dbBench, go, jmh, google, tinybench });

function read(format: (noise: number, index: number) => string, count = 8): RunSet {
  const texts = Array.from({ length: count }, (_, i) => format(1 + ((i * 7) % 10) / 1000, i));
  const output = readExternalOutput(texts.join(""), "out")!;
  return toExternalRunSet(output, { title: "out", startedAt: "" });
}
const measure = (tool: Tool, settings: Settings, us = 100, count = 8) =>
  read((noise) => tool(settings, us * noise), count);
const compare = (base: RunSet, head: RunSet) =>
  evaluateRunSets(base, head, {
    rules: DEFAULT_RULES,
    wanted: undefined,
    allowDifferent: false,
    matcher: TOOLS_MATCHER,
  });
const save = (set: RunSet) => parseBaseline(JSON.parse(formatBaseline(set)), "baseline");

/** Returns the number of series in a history of these results. */
function countSeries(...sets: RunSet[]): number {
  const stored = sets.map((set, index) => {
    const { of, metricName, conditions } = addUncertainLabels(set).metrics[0]!;
    return {
      ...{ startedAt: String(index), commit: "", subject: of, metricName, runs: [5] },
      machine: "{}",
      configuration: JSON.stringify(set.configuration),
      conditions: JSON.stringify(conditions),
    };
  });
  return new Set(alignHistory(removeLogLabels(stored)).map(({ conditions }) => conditions)).size;
}

describe.each(TOOLS)("a setting that nobody listed, in %s,", (_, tool) => {
  test.each([
    ["shards", "4", "16"],
    ["bytes", "1073741824", "1610612736"],
    ["fastpath", "true", "false"],
    ["connectionsPerHost", "2", "8"],
    ["policy", "lru2q7x", "lfu2q7x"],
  ])("must be equal: %s", (key, first, second) => {
    const base = measure(tool, { [key]: first });
    const head = measure(tool, { [key]: second }, 50);
    expect(() => compare(save(base), head)).toThrow("different conditions");
    expect(countSeries(base, head)).toBe(2);
  });

  test("separates the configurations in one file", () => {
    const sweep = (firstUs: number) =>
      read((noise) => {
        const times = Object.entries({ ONE: firstUs, TWO: 200, ALL: 400 });
        return times.map(([level, us]) => tool({ level }, us * noise)).join("");
      });
    const regressed = compare(sweep(100), sweep(130)).metrics.filter(
      ({ verdict }) => verdict === "regressed",
    );
    expect(regressed[0]!.head.of).toMatch(/level=ONE$/);
  });

  test("is a log line if it varies, in a file or in a history", () => {
    const vary = (us: number) =>
      read((noise, index) => tool({ attempt: `a${us + 7 * index}` }, us * noise));
    expect(compare(vary(100), vary(200)).verdict).toBe("regressed");
    expect(countSeries(...[..."abcdef"].map((attempt) => measure(tool, { attempt })))).toBe(1);
  });

  test("gives a note if only one side has it, as a baseline of an earlier release", () => {
    const without = measure(tool, {});
    const having = measure(tool, { shards: "4" });
    expect(compare(save(without), having).notes.join()).toMatch(/base does not record .*shards/);
    expect(compare(having, without).notes.join()).toMatch(/head does not record .*shards/);
    expect(compare(save(without), measure(tool, { shards: "4" }, 200)).verdict).toBe("regressed");
    expect(countSeries(without, having)).toBe(1);
  });

  test.each([1, 8])("is not one of these, with %i runs", (count) => {
    const describeRun = (n: number) => ({
      host: `db${n}`,
      peer: `10.0.0.${n}`,
      target_db: `redis://db${n}/0`,
      port: `700${n}`,
      data: `/tmp/${n}/store`,
      begun: `2026-01-0${n} 10:00`,
      epoch: `176000000${n}`,
      pid: `${n}000`,
      seed: `${n}`,
      load_avg: `0.${n}`,
      "cpu.mhz": `${n}000`,
      "store.version": `1.${n}.0`,
      built: `abcdef${n}0`,
    });
    const [base, head] = [1, 2].map((n) => measure(tool, describeRun(n), 100, count));
    expect(compare(base!, head!).differences).toEqual([]);
  });

  test("is no secret, and a changed secret is no difference", () => {
    const listSecrets = (word: string) => ({
      "db.passwd": word,
      authToken: word,
      "aws.secretKey": word,
      store: `postgres://me:${word}@db/kv?ssl=true&password=${word}`,
      link: `me:${word}@db`,
      flags: `--fast --password ${word}`,
      options: `mode=fast;pwd=${word}`,
      extra: `ghp_${word}A1b2C3d4E5f6`,
    });
    const [base, head] = ["swordfish", "marlin"].map((word) => measure(tool, listSecrets(word)));
    const stored = formatBaseline(addUncertainLabels(base!));
    expect(stored + JSON.stringify(compare(base!, head!))).not.toMatch(/swordfish|marlin/);
  });
});

describe("an argument", () => {
  test.each([ycsb, jmh])("that may be a password is hidden, whatever its key: %#", (tool) => {
    const set = measure(tool, { kennwort: "hunter2", x: "open!sesame" });
    expect(formatBaseline(set)).not.toMatch(/hunter2|sesame/);
  });

  test("is not quoted in an error", () => {
    expect(() => read(() => `Command line: -p x=swordfish\n${ycsb({}, 9)}`)).toThrow(
      /no results: Command line: \.\.\.$/,
    );
  });

  test("matches the plain value in a baseline or history of an earlier release", () => {
    const head = measure(jmh, { engine: "rocksdb7" });
    const store = (value: string) => {
      const conditions = ["1 thread", `engine: ${value}`];
      return save({ ...head, metrics: head.metrics.map((metric) => ({ ...metric, conditions })) });
    };
    expect(compare(store("rocksdb7"), head).verdict).toBe("unchanged");
    expect(countSeries(store("rocksdb7"), head)).toBe(1);
    expect(() => compare(store("rocksdb6"), head)).toThrow("different conditions");
  });

  test("counts if it is an option of an address", () => {
    const [base, head] = [0, 1].map((w) => measure(ycsb, { url: `mongodb://a:b@c/d?w=${w}` }));
    expect(() => compare(base!, head!)).toThrow("url.w: 0 in base");
  });

  test("separates configurations in any order, but their folders need not match", () => {
    const shuffle = (side: string, us: number) =>
      read((noise, index) => {
        const size = "1121221211"[index]!;
        return ycsb({ size, dir: `/${side}${size}` }, us * Number(size) * noise);
      }, 10);
    const { metrics } = compare(shuffle("base", 100), shuffle("head", 200));
    expect(metrics[0]).toMatchObject({ verdict: "regressed", head: { of: "OVERALL size=1" } });
  });

  test("gives a note if only one side has saved its command line", () => {
    const bare = read((noise) => ycsb({}, 100 * noise).replace(/.*\n/, ""));
    expect(compare(bare, measure(ycsb, {})).notes.join()).toContain("does not record workload");
  });
});

test("a password in JMH's parameters is not in the name, and an old baseline matches", () => {
  const head = read((noise) => formatJmh({ params: { password: "swordfish" } }, noise));
  expect(formatBaseline(head)).not.toContain("swordfish");
  const old = parseBaseline(JSON.parse(formatBaseline(head).replace("***", "swordfish")), "old");
  expect(compare(old, head).verdict).toBe("unchanged");
});

const profile = (keyspace: string, limit: number, ratios = "a=1.0, b=2.0") =>
  `${BANNER}  Command Ratios: {${ratios}}\nLog:\n  Interval Millis: ${keyspace.length}\n\n` +
  `**** Profile ****\n  Keyspace Name: ${keyspace}\n  Table CQL: \n***\n` +
  `CREATE TABLE ${keyspace}.t (\n  k int\n)***\n\n  Query Definitions:\n` +
  `    by_host: CQL:select v from t where day = '2026-01-01' limit ${limit}\n` +
  `${STEP}${summarizeStress(100)}END\n`;
const seek = (megabytes: number) =>
  `seekrandom : 10 micros/op 100000 ops/sec; ${megabytes} MB/s (9 of 9 found)\n`;
const threaded = (library_version: string, fields: object = { items_per_second: 5 }) =>
  formatGoogle({ library_version }, { threads: 4, ...fields }, 100);
const cargo = (profile: string, warmup = "3.0000 s") =>
  `    Finished \`bench\` profile [${profile}] target(s) in 0.1s\n` +
  `Benchmarking sum: Warming up for ${warmup}\nsum  time:   [1 ns 2 ns 3 ns]\n`;
const cargoCriterion = (per_iteration: number) => {
  const throughput = [{ per_iteration, unit: "bytes" }];
  const typical = { estimate: 5, unit: "ns" };
  return `${JSON.stringify({ reason: "benchmark-complete", id: "sum", throughput, typical })}\n`;
};
const withWarning = dbBench({}, 100).replace("---", "WARNING: Assertions are enabled\n$&");

test.each([
  ["limit 10 in base", profile("ks", 10), profile("ks", 99)],
  ["k text", profile("ks", 10), profile("ks", 10).replace("k int", "k text")],
  ["rows per operation", summarizeStress(100, 50), summarizeStress(100, 5)],
  ["bytes per seek", seek(1100), seek(110)],
  ["roughly 1 in head", seek(110), seek(110).replace("110 MB/s ", "")],
  ["Assertions are enabled in base", withWarning, dbBench({}, 100)],
  ["warmupTime", formatJmh({ warmupTime: "1 s" }, 9), formatJmh({ warmupTime: "9 s" }, 9)],
  ["cpu_scaling", formatGoogle({ cpu_scaling: true }, {}, 9), google({ cpu_scaling: "false" }, 9)],
  ["label: lz4", formatGoogle({}, { label: "lz4" }, 9), formatGoogle({}, { label: "zstd" }, 9)],
  ["cargo profile", cargo("optimized"), cargo("unoptimized + debuginfo")],
  ["warm-up", cargo("optimized"), cargo("optimized", "100.00 ms")],
  ["bytes per iteration", cargoCriterion(4096), cargoCriterion(64)],
  ["1.9.5", threaded("v1.9.4"), threaded("v1.9.5")],
])("the difference %s is refused", (message, base, head) => {
  const [before, after] = [base, head].map((text) => read(() => text, 1));
  expect(() => compare(before!, after!)).toThrow(message);
});

test.each([
  [profile("ks", 10), profile("other", 10, "b=2.0, a=1.0")],
  [summarizeStress(100, 50), summarizeStress(100, 65)],
  [formatJmh({ forks: 1, jvm: "a" }, 9), formatJmh({ forks: 5, jvm: "b" }, 9)],
  [formatGoogle({}, { label: "91.5 % hits" }, 9), formatGoogle({}, { label: "92.5 % hits" }, 9)],
  [threaded("v1.9.4", {}), threaded("v1.9.5", {})],
  [threaded("v1.9.5"), threaded("v1.10.0")],
])("honest runs do not differ in case %#", (base, head) => {
  const [before, after] = [base, head].map((text) => read(() => text, 1));
  expect(compare(before!, after!).differences).toEqual([]);
});

test("a query that returns no rows is not improved", () => {
  const query = (us: number, rows: number) =>
    read((noise) => `${STEP}${summarizeStress(us * noise, rows)}END\n`);
  expect(compare(query(100, 1), query(30, 0)).verdict).toBe("insufficient");
  expect(compare(query(100, 1), query(30, 1)).verdict).toBe("improved");
});

test("a run of cql-stress that ended after its settings is refused", () => {
  expect(() => read(() => BANNER + cqlStress({}, 100))).toThrow("line 1: these settings have no");
});

describe("what a tool prints outside its list of settings", () => {
  const announcing: Tool = ({ batch }, us) =>
    dbBench({}, us).replace("readrandom", `entries_per_batch = ${batch}\nmultireadrandom`);
  const withAgent: Tool = ({ options }, us) => formatJmh({ jvmArgs: options ? [options] : [] }, us);

  test.each([
    ["a setting of one benchmark", announcing, "batch", "1", "32"],
    ["the database in a URL", ycsb, "db.url", "jdbc:postgresql://a/y", "jdbc:mysql://a/y"],
    ["TLS in a URL", ycsb, "redis.url", "rediss://a", "redis://a"],
    ["an agent of the JVM", withAgent, "options", "-javaagent:/a/cover.jar", ""],
  ])("must be equal: %s", (_, tool, key, first, second) => {
    const base = measure(tool, { [key]: first });
    const head = measure(tool, { [key]: second }, 50);
    expect(() => compare(base, head)).toThrow("different conditions");
  });

  test.each([
    ["rocksdb", "v8.1.1", "v8.3.2"],
    ["git", "v1.2-3-gabc1234", "v1.2-4-gdef5678"],
  ])("may differ if it is a version under any key: %s", (key, first, second) => {
    const base = measure(go, { [key]: first });
    const head = measure(go, { [key]: second }, 200);
    expect(compare(base, head).verdict).toBe("regressed");
  });

  test.each([
    ["cmd", "mysql -uroot -pZeta1"],
    ["cmd", "cqlsh -u a -p Zeta"],
    ["cmd", "curl -u admin:Zeta h"],
    ["cmd", "redis-cli -a Zeta"],
    ["dbpass", "Zeta"],
  ])("is stored without its password: %s %s", (key, value) => {
    expect(formatBaseline(measure(go, { [key]: value }))).not.toContain("Zeta");
  });

  test("keeps the short options that are no passwords", () => {
    const flags = "cc -pthread -p 4 -p size=8";
    expect(formatBaseline(measure(go, { flags }))).toContain(flags);
  });
});
