// Tests how comparisons and histories treat the machine that another tool reports.

import { describe, expect, test } from "vitest";
import { toExternalRunSet } from "../../../../bench/addons/tools/external-run-set.ts";
import { TOOLS_MATCHER } from "../../../../bench/addons/tools/external-selection.ts";
import { alignHistory, alignMachines } from "../../../../bench/addons/tools/external-series.ts";
import { formatBaseline, parseBaseline } from "../../../../bench/methods/gate/baseline-file.ts";
import type { StoredMetric } from "../../../../bench/methods/gate/history/run-history.ts";
import type { RunSet } from "../../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../bench/methods/gate/verdict/evaluation.ts";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";

function read(...documents: unknown[]): RunSet {
  const text = documents.map((document) => JSON.stringify(document)).join("\n");
  return toExternalRunSet(readExternalOutput(text, "out")!, { title: "out", startedAt: "" });
}

const listCaches = (kib: number, num_sharing = 2) => [
  { type: "Unified", level: 2, size: 1024 * kib, num_sharing },
];
const google = (context: object = {}, threads = 1) => ({
  context: { num_cpus: 2, caches: listCaches(256), library_build_type: "release", ...context },
  benchmarks: [{ name: "BM", threads, real_time: 5, cpu_time: 5 }],
});
const version = (library_version?: string, threads = 4) => google({ library_version }, threads);
const jmh = (vmName: string, vmVersion: string) => {
  const primaryMetric = { score: 5, scoreUnit: "ns/op" };
  return [{ benchmark: "get", mode: "avgt", jdkVersion: "21", vmName, vmVersion, primaryMetric }];
};

const compare = (base: RunSet, head: RunSet, allowDifferent = false) =>
  evaluateRunSets(base, head, {
    rules: DEFAULT_RULES,
    wanted: undefined,
    allowDifferent,
    matcher: TOOLS_MATCHER,
  });

/** Returns the set as an earlier release would have stored it. */
function removeDetails(set: RunSet): RunSet {
  const entries = Object.entries(set.machine).filter(([key]) => key === "cores" || key === "JDK");
  const metrics = set.metrics.map((metric) => {
    return {
      ...metric,
      conditions: metric.conditions.filter((text) => !text.startsWith("timing")),
    };
  });
  return { ...set, machine: Object.fromEntries(entries), metrics };
}

describe.each([
  ["CPU caches: L2 256 KiB in base, L2 512 KiB", google(), google({ caches: listCaches(512) })],
  ["library build: release in base, debug", google(), google({ library_build_type: "debug" })],
  ["(library before 1.9) in base", version("v1.8.5"), version("v1.9.0")],
  ["(library before 1.9) in head", version("1.10.2"), version(undefined)],
  ["VM: One 1 in base, Two 1", jmh("One", "1"), jmh("Two", "1")],
  ["VM: One 1 in base, One 2", jmh("One", "1"), jmh("One", "2")],
])("the difference %s", (message, first, second) => {
  const base = read(first);
  const head = read(second);
  const save = (set: RunSet) => parseBaseline(JSON.parse(formatBaseline(set)), "baseline");

  test("is refused unless it is allowed, also against a baseline", () => {
    for (const set of [base, save(base)]) {
      expect(() => compare(set, head)).toThrow(message);
      expect(compare(set, head, true).differences).toEqual([expect.stringContaining(message)]);
    }
  });

  test("is none if either side is a baseline of an earlier release", () => {
    expect(compare(save(removeDetails(base)), head).differences).toEqual([]);
    expect(compare(base, save(removeDetails(head))).differences).toEqual([]);
  });

  test("starts a new series of a history, and an upgrade of ringbench does not", () => {
    expect(listSeries(removeDetails(base), base, base)).toEqual([0, 0, 0]);
    expect(listSeries(base, head, base)).toEqual([0, 1, 0]);
  });
});

/** Returns for each result the index of the first one in its series. */
function listSeries(...sets: RunSet[]): number[] {
  const stored = sets.map(({ machine, configuration, metrics: [metric] }, i): StoredMetric => {
    return {
      ...{ startedAt: String(i), commit: "", subject: metric!.of, metricName: "time", runs: [5] },
      machine: JSON.stringify(machine),
      configuration: JSON.stringify(configuration),
      conditions: JSON.stringify(metric!.conditions),
    };
  });
  const keys = alignHistory(alignMachines(stored)).map((each) => each.machine + each.conditions);
  return keys.map((key) => keys.indexOf(key));
}

test("results of earlier releases stay with the machine that followed them", () => {
  const first = read(google());
  const second = read(google({ caches: listCaches(512) }));
  expect(listSeries(removeDetails(first), first, second)).toEqual([0, 0, 2]);
  expect(listSeries(removeDetails(read(google({ num_cpus: 8 }))), first)).toEqual([0, 1]);
});

test.each([
  ["clock rates", google({ mhz_per_cpu: 800 }), google({ mhz_per_cpu: 4100 })],
  ["shares of a cache", google(), google({ caches: listCaches(256, 8) })],
  ["caches that one side does not report", google(), google({ caches: [] })],
  ["versions, with one thread", version("v1.8.5", 1), version("v1.9.0", 1)],
  ["versions on one side of 1.9", version(undefined), version("v1.8.4")],
  ["versions that are unknown", version("v0.0.0"), version("v1.9.1")],
  ["a commit just before 1.9", version("v1.8.5-30-gabcdef0"), version("v1.9.1")],
])("%s make no difference", (_, base, head) => {
  expect(compare(read(base), read(head)).differences).toEqual([]);
});

test("the programs in one output may differ in a detail, in any order", () => {
  const debug = google({ library_build_type: "debug" });
  expect(compare(read(debug, google(), debug), read(google(), debug)).differences).toEqual([]);
  expect(() => compare(read(google(), debug), read(google()))).toThrow("debug + release in base");
});

test("without the add-on, the gate refuses these runs instead of judging them as its own", () => {
  const options = { rules: DEFAULT_RULES, wanted: undefined, allowDifferent: false };
  expect(() => evaluateRunSets(read(google()), read(google()), options)).toThrow(
    "runs in the format google-benchmark need the add-on for other tools",
  );
});
