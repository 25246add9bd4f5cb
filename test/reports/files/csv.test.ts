import { describe, expect, test } from "vitest";
import {
  formatEventsCsv,
  formatMediansCsv,
  formatRowsCsv,
  formatSamplesCsv,
} from "../../../reports/files/csv.ts";
import { formatIntervalsCsv } from "../../../reports/files/interval-csv.ts";
import type { Row } from "../../../reports/model/result.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { makeQuorumRow } from "../quorum-fixture.ts";
import { parseCsv } from "./parse-csv.ts";

function formatAndParseRows(list: readonly Row[]): Record<string, string>[] {
  return parseCsv(formatRowsCsv([makeResult(list)], ["label"]));
}

describe("rows.csv", () => {
  test("leaves the cache size of an already running cluster empty", () => {
    const caches = ["processes", "remote"].map(
      (target) => formatAndParseRows([makeRow({ over: { target } })])[0],
    );
    expect(caches.map((line) => line!.cacheBytes)).toEqual(["67108864", ""]);
  });

  test("has an overall line, then one line per operation, for each run", () => {
    const list = [makeRow(), makeRow({ run: 2 })];
    const lines = formatAndParseRows(list);
    expect(lines.map((line) => [line.run, line.operation])).toEqual([
      ["1", "OVERALL"],
      ["1", "READ"],
      ["1", "UPDATE"],
      ["2", "OVERALL"],
      ["2", "READ"],
      ["2", "UPDATE"],
    ]);
    const row = list[0]!;
    expect(Number(lines[0]!.opsPerSec)).toBe(row.opsPerSec);
    expect(Number(lines[0]!.serviceP99Ns)).toBe(row.latencyNs!.p99);
    expect(lines[0]!.count).toBe("7500");
    expect(Number(lines[1]!.serviceP999Ns)).toBe(row.perOperation[0]!.service!.p999);
    expect(lines[1]!.returns).toBe("OK=3750");
    expect(lines[1]!.responseP99Ns).toBe("");
    expect(lines[1]).toMatchObject({ result: "label", durability: "os", loop: "closed" });
    expect(lines[1]).toMatchObject({ seed: "42", cacheBytes: "67108864", partial: "false" });
  });

  test("has the costs per operation, and empty cells for unavailable metrics", () => {
    const row = makeRow();
    expect(formatAndParseRows([row])[1]).toMatchObject({
      cpuNsPerOperation: "2500",
      peakSharedBytes: String(60 * 2 ** 20),
      deviceBytesReadPerOperation: "0",
      deviceBytesWrittenPerOperation: "4096",
      deviceWriteAmplification: "4",
    });
    const idle = { ...row, operations: 0, costs: { ...row.costs!, userBytesWritten: 0 } };
    expect(formatAndParseRows([idle])[0]).toMatchObject({
      cpuNsPerOperation: "",
      deviceWriteAmplification: "",
    });
    const { costs: _, ...old } = row;
    expect(formatAndParseRows([old])[0]).toMatchObject({
      cpuNsPerOperation: "",
      peakAnonymousBytes: "",
    });
  });

  test("has a cluster's size and consistency settings, which are otherwise empty", () => {
    const shape = { nodes: 5, n: 3, level: "QUORUM", conflicts: "dvv", fanOut: "all" };
    const [cluster] = formatAndParseRows([makeRow({ over: { cluster: shape } })]);
    expect(cluster).toMatchObject({ clusterNodes: "5", clusterN: "3", clusterR: "" });
    expect(cluster).toMatchObject({ clusterLevel: "QUORUM", clusterFanOut: "all" });
    const [standalone] = formatAndParseRows([makeRow()]);
    expect(standalone).toMatchObject({ clusterNodes: "", clusterConflicts: "" });
  });

  test("has an experiment's factors, faults, staleness, availability and failure", () => {
    const faults = [
      { kind: "kill", atMs: 5000, forMs: 10_000, of: ["n1", "n2"] },
      { kind: "slow", atMs: 7000, of: ["n3"] },
    ];
    const over = { faults, availability: 0.985, factors: { skew: "zipf", r: 1 } };
    const checked = makeQuorumRow({ r: 1, w: 2, staleReads: 2000, predicted: 0.021, over });
    const failed = makeQuorumRow({ r: 2, w: 2, over: { failure: "CLUSTER_TIMEOUT: none" } });
    const lines = formatAndParseRows([checked, failed]);
    expect(lines[0]).toMatchObject({
      target: "sim",
      clusterLatency: "wan",
      factorSkew: "zipf",
      factorR: "1",
      factorW: "",
      faults: "kill of=n1,n2 atMs=5000 forMs=10000; slow of=n3 atMs=7000",
      availability: "0.985",
      // The `judged` columns come from the staleness checker.
      judgedReads: "100000",
      judgedStaleReads: "2000",
      staleFraction: "0.02",
      predictedStaleFraction: "0.021",
      judgedLostUpdates: "0",
      staleFractionLow: String(checked.staleness!.interval[0]),
      // The p99 of how far stale reads lagged behind the latest write.
      behindP99Ms: "31",
      failure: "",
    });
    expect(lines.at(-1)).toMatchObject({ factorR: "2", failure: "CLUSTER_TIMEOUT: none" });
  });

  test("has both service and response times for an open loop", () => {
    const loop = {
      kind: "open",
      arrivals: "poisson",
      ratePerSec: 5000,
      clients: 8,
      invalid: true,
    } as const;
    const row = makeRow({ loop });
    const [overall] = formatAndParseRows([row]);
    expect(overall).toMatchObject({ loop: "open", arrivals: "poisson", invalid: "true" });
    expect(Number(overall!.responseP50Ns)).toBe(row.latencyNs!.p50);
    expect(Number(overall!.serviceP50Ns)).toBeLessThan(row.latencyNs!.p50);
  });

  test.each(["=1+1", "+1", "-1", "@x", "\tx", "\rx", "＝1"])(
    "escapes text that a spreadsheet would run as a formula: %j",
    (engine) => {
      expect(formatAndParseRows([makeRow({ engine })])[0]!.engine).toBe(`'${engine}`);
    },
  );

  test("preserves quotes, commas and line breaks", () => {
    const engine = 'my "own", engine\nof two lines';
    expect(formatAndParseRows([makeRow({ engine })])[0]!.engine).toBe(engine);
  });

  test("does not escape a negative number", () => {
    const row = makeRow({ over: { warmup: { operations: 0, ms: -1 } } });
    expect(formatAndParseRows([row])[0]!.warmupMs).toBe("-1");
  });
});

describe("intervals.csv", () => {
  test("has one line per interval, including the warm-up", () => {
    const row = makeRow({ intervals: 3 });
    const lines = parseCsv(formatIntervalsCsv([makeResult([row])], ["label"]));
    expect(lines.map((line) => line.warmup)).toEqual(["true", "false", "false"]);
    const interval = row.intervals[1]!;
    expect(Number(lines[1]!.operations)).toBe(interval.operations);
    expect(Number(lines[1]!.opsPerSec)).toBe(interval.operations);
    expect(lines[1]!.answeredFraction).toBe("1");
    expect(Number(lines[1]!.p99Ns)).toBe(interval.latencyNs!.p99);
    expect(lines[1]).toMatchObject({ startMs: "1000", durationMs: "1000", clock: "service" });
  });

  test("has empty latency cells if latencies were not recorded", () => {
    const row = makeRow({ intervals: 1 });
    delete row.intervals[0]!.latencyNs;
    const [line] = parseCsv(formatIntervalsCsv([makeResult([row])], ["label"]));
    expect(line).toMatchObject({ clock: "", p50Ns: "", maxNs: "" });
  });
});

test("the last columns of every CSV file distinguish runs with the same number", () => {
  const over = { events: [{ kind: "flush", startMs: 0 }], samples: [{ atMs: 0, stats: { z: 1 } }] };
  const list = [1, 8].flatMap((concurrency) =>
    [0.5, 0.99].map((theta) => makeRow({ over: { ...over, concurrency, factors: { theta } } })),
  );
  for (const write of [
    formatRowsCsv,
    formatIntervalsCsv,
    formatEventsCsv,
    formatSamplesCsv,
    formatMediansCsv,
  ]) {
    const text = write([makeResult(list)], ["label"]);
    const hasBinding = write === formatRowsCsv || write === formatMediansCsv;
    const ending = hasBinding
      ? /,conditions,binding,costProfile,/
      : /,conditions(,withoutCostProfile,checkedReads,staleReads)?$/;
    expect(text.split("\n")[0], write.name).toMatch(ending);
    const names = parseCsv(text).map(({ setting, conditions }) => `${setting}: ${conditions}`);
    expect([...new Set(names)].sort(), write.name).toEqual([
      ...["hashlog theta 0.5: 1 client", "hashlog theta 0.5: 8 clients"],
      ...["hashlog theta 0.99: 1 client", "hashlog theta 0.99: 8 clients"],
    ]);
  }
});

describe("medians.csv", () => {
  test("has the lowest and highest run in columns after the medians", () => {
    const list = [30, 10, 20].map((opsPerSec, i) => makeRow({ run: i + 1, over: { opsPerSec } }));
    const [line] = parseCsv(formatMediansCsv([makeResult(list)], ["label"]));
    const p99s = list.map(({ latencyNs }) => latencyNs!.p99);
    expect(line).toMatchObject({
      opsPerSec: "20",
      lowestOpsPerSec: "10",
      highestOpsPerSec: "30",
      lowestServiceP99Ns: String(Math.min(...p99s)),
      highestServiceP99Ns: String(Math.max(...p99s)),
      highestResponseP99Ns: "",
    });
    const names = Object.keys(line!);
    expect(names.indexOf("lowestOpsPerSec")).toBeGreaterThan(names.indexOf("predictionRmse"));
  });

  test("has the medians and prediction error for each setting and operation", () => {
    const quorum = { r: 1, w: 1, predicted: 0.05 };
    const runs = [4000, 5000, 9000].map((staleReads, i) => {
      return makeQuorumRow({ ...quorum, run: i + 1, staleReads, over: { opsPerSec: 10 ** i } });
    });
    const failed = makeQuorumRow({ ...quorum, run: 4, over: { failure: "CLUSTER_TIMEOUT: none" } });
    const other = makeQuorumRow({ r: 2, w: 2, predicted: 0.03 });
    const lines = parseCsv(formatMediansCsv([makeResult([...runs, failed, other])], ["label"]));
    expect(lines.map(({ setting, operation, runs: count }) => [setting, operation, count])).toEqual(
      ["memory r1 w1", "memory r2 w2"].flatMap((setting, i) =>
        ["OVERALL", "READ", "UPDATE"].map((operation) => [setting, operation, i === 0 ? "3" : "1"]),
      ),
    );
    expect(lines[0]).toMatchObject({
      result: "label",
      opsPerSec: "10",
      staleFraction: "0.05",
      factorR: "1",
      staleFractionLow: String(runs[0]!.staleness!.interval[0]),
      staleFractionHigh: String(runs[2]!.staleness!.interval[1]),
    });
    // One prediction is exact, and the other is off by 3 percentage points.
    expect(Number(lines[0]!.predictionRmse)).toBeCloseTo(Math.sqrt(0.03 ** 2 / 2), 10);
  });
});

describe("events.csv and samples.csv", () => {
  const events = [
    { kind: "flush", startMs: -2.5, endMs: 4, bytes: 100, detail: "=memory" },
    { kind: "stall", startMs: 5, endMs: 90, count: 7, busyMs: 14 },
    { kind: "compaction", startMs: 50 },
  ];

  test("have one line per event, with a count for merged events", () => {
    const row = makeRow({ over: { events } });
    const lines = parseCsv(formatEventsCsv([makeResult([row, makeRow({ run: 2 })])], ["label"]));
    expect(lines).toHaveLength(3);
    expect(lines[0]).toEqual({
      result: "label",
      engine: "hashlog",
      benchmark: "workloada",
      run: "1",
      durability: "os",
      concurrency: "8",
      kind: "flush",
      startMs: "-2.5",
      endMs: "4",
      busyMs: "6.5",
      count: "1",
      bytes: "100",
      detail: "'=memory",
      setting: "hashlog",
      conditions: "",
    });
    expect(lines[1]).toMatchObject({ kind: "stall", count: "7", busyMs: "14", bytes: "" });
    expect(lines[2]).toMatchObject({ kind: "compaction", endMs: "", busyMs: "", count: "1" });
  });

  test("have one line per sample, and a column for each statistic of any run", () => {
    const createSamples = (stats: Record<string, number>) => [{ atMs: 0, stats }];
    const first = makeRow({ over: { samples: createSamples({ diskBytes: 5 }) } });
    const second = makeRow({ run: 2, over: { samples: createSamples({ stalls: 1, engine: 9 }) } });
    const lines = parseCsv(formatSamplesCsv([makeResult([first, second])], ["label"]));
    expect(lines.map(({ run, atMs, diskBytes, stalls }) => [run, atMs, diskBytes, stalls])).toEqual(
      [
        ["1", "0", "5", ""],
        ["2", "0", "", "1"],
      ],
    );
    expect(lines[1]!.engine).toBe("hashlog");
  });

  test("contain only a header if there are no events or samples", () => {
    const results = [makeResult([makeRow()])];
    expect(formatEventsCsv(results, ["label"]).split("\n")).toHaveLength(2);
    expect(formatSamplesCsv(results, ["label"]).split("\n")).toHaveLength(2);
  });
});
