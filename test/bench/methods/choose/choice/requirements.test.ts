import { expect, test } from "vitest";
import {
  parseRequirements,
  type Requirement,
} from "../../../../../bench/methods/choose/choice/requirements.ts";
import { METRICS } from "../../../../../reports/analysis/metrics/metrics.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { makeRow } from "../../../../reports/fixture.ts";

const MIB = 2 ** 20;
const ROW = makeRow({ intervals: 2, operations: ["READ"], medianNs: 4000 });

/**
 * Evaluates each limit in `text` against trials that differ from `ROW` in the given fields. A
 * verdict is "kept" (the limit is met), "broken" (it is violated) or "undecided".
 */
function evaluateLimits(text: string, ...trials: readonly Partial<Row>[]) {
  const rows = trials.map((trial, i) => ({ ...ROW, run: i + 1, ...trial }));
  return (parseRequirements(text) as readonly Requirement[]).map((requirement) =>
    requirement.evaluate(rows, 10),
  );
}

function listVerdicts(text: string, ...trials: readonly Partial<Row>[]): string[] {
  return evaluateLimits(text, ...trials).map(({ verdict }) => verdict);
}

function withMemory(sizeMiB: number): Partial<Row> {
  const memory = { engineMemoryBytes: sizeMiB * MIB, peakAnonymousBytes: (sizeMiB + 70) * MIB };
  return { costs: { ...ROW.costs!, ...memory } };
}

test("a limit on memory leaves out the harness, unless it names the whole process", () => {
  const row = withMemory(3);
  const limits = "memory < 40 MB, peakAnonymousBytes < 40 MB";
  expect(listVerdicts(limits, row, row)).toEqual(["kept", "broken"]);
});

test("after inserts, the size is scaled, and the memory cannot violate a limit", () => {
  const row = { ...withMemory(100), growthFactor: 10, stats: { diskBytes: 100 * MIB } };
  const limits = "disk < 12 MB, disk < 8 MB, memory < 200 MB, memory < 50 MB";
  expect(listVerdicts(limits, row, row)).toEqual(["kept", "broken", "kept", "undecided"]);
});

test("the rate of clients that were held up can meet a limit, but cannot violate one", () => {
  const row = { opsPerSec: 50_000, isHeldUp: true as const };
  const limits = "operations > 40k, operations > 60k";
  expect(listVerdicts(limits, row, row)).toEqual(["kept", "undecided"]);
});

test("a backlog during the run leaves the settled size usable", () => {
  const stats = { diskBytes: 8 * MIB, compactionDebtBytes: 1e12 };
  const row = { stats, costsRevision: 2, settled: { ms: 1, opsPerSec: 1 } };
  expect(listVerdicts("disk < 1 GB", row, row)).toEqual(["kept"]);
});

test("limits are parsed with common units and spellings", () => {
  const row = { ...withMemory(600), opsPerSec: 50_000 };
  expect(listVerdicts("read p99 < 1 ms, memory < 500 MB, operations > 40k", row, row)).toEqual([
    ...["kept", "broken", "kept"],
  ]);
  expect(listVerdicts("Read P99<=1us", row, row)).toEqual(["broken"]);
  expect(listVerdicts("read p99 < 950 µs, cpu < 2 us", row, row)).toEqual(["kept", "broken"]);
});

test("a value at a strict limit violates it, and reopen time is in milliseconds", () => {
  const row = { reopenMs: 1000, opsPerSec: 50_000 };
  expect(evaluateLimits("open <= 1s, reopen < 1s, ops >= 50k", row, row)).toMatchObject([
    { verdict: "kept", interval: [1000, 1000] },
    { verdict: "broken" },
    { verdict: "kept" },
  ]);
});

test("a limit can be set on every metric in METRICS", () => {
  for (const { name, unit } of METRICS) {
    const text = `${name} < 1${unit === "ns" ? " ms" : unit === "bytes" ? " MB" : ""}`;
    expect(parseRequirements(text)).toMatchObject([{ text }]);
  }
  const row = { stats: { writeAmplification: 3, openFiles: 7 } };
  const text = "writeAmplification < 2x, stats.openFiles < 8, p99.9 < 1 s";
  expect(listVerdicts(text, row, row)).toEqual(["broken", "kept", "kept"]);
});

test("the short names for throughput include compactions, but opsPerSec does not", () => {
  const row = { opsPerSec: 1000, settled: { ms: 9000, opsPerSec: 100 } };
  for (const name of ["operations", "ops", "ops/s", "operations/s", "Rate", "settledOpsPerSec"]) {
    expect(listVerdicts(`${name} > 500`, row, row), name).toEqual(["broken"]);
  }
  expect(listVerdicts("opsPerSec > 500", row, row)).toEqual(["kept"]);
});

test("`read p99` also covers scans, even if they are rarer than point reads", () => {
  const [scans] = makeRow({ intervals: 2, operations: ["SCAN"], medianNs: 5e6 }).perOperation;
  const row = { perOperation: [...ROW.perOperation, { ...scans!, count: 1 }] };
  expect(listVerdicts("read p99 < 1 ms, readP99 < 1 ms", row, row)).toEqual(["broken", "broken"]);
});

test("a limit is undecided unless the metric's interval lies entirely on one side", () => {
  const trials = [900, 1000, 1100, 1000].map((opsPerSec) => ({ opsPerSec }));
  // Student's t for 95 % and three degrees of freedom is 3.182, which gives 876 to 1136.
  const limits = [870, 880, 1130, 1140];
  const over = limits.map((limit) => `ops > ${limit}`).join(", ");
  const under = limits.map((limit) => `ops < ${limit}`).join(", ");
  expect(listVerdicts(over, ...trials)).toEqual(["kept", "undecided", "undecided", "broken"]);
  expect(listVerdicts(under, ...trials)).toEqual(["broken", "undecided", "undecided", "kept"]);
  // The limit is 4.9 % away: (2.8 x 8.2 % / 4.9 %)^2 is 22 trials, and Student's t requires two
  // more. Here 8.2 % is the standard deviation, and 2.8 is the factor for 95 % confidence and 80 %
  // power. `startsNeeded` is that number of trials.
  expect(evaluateLimits("ops > 950", ...trials)).toMatchObject([
    { startsNeeded: 24, secondsNeeded: 240 },
  ]);
});

test("the interval includes the highest memory of all trials and the last disk size", () => {
  const sizes = [...Array.from({ length: 20 }, () => 480), 510];
  expect(listVerdicts("memory < 500 MB", ...sizes.map(withMemory))).toEqual(["broken"]);
  const trials = sizes.map((size) => ({ stats: { diskBytes: size * MIB } }));
  expect(listVerdicts("disk < 500 MB", ...trials)).toEqual(["undecided"]);
});

test("compaction debt leaves amplification undecided, and disk size if still pending", () => {
  const stats = { writeAmplification: 1, diskBytes: MIB, compactionDebtBytes: 500 * MIB };
  const row = { stats, reopenMs: 5 };
  expect(evaluateLimits("writeAmplification < 2, disk < 2 MB", row, row)).toMatchObject([
    { verdict: "undecided", problem: expect.stringContaining("compactions were behind") },
    { verdict: "kept" },
  ]);
  const pending = { ...row, compactionLeftBytes: 500 * MIB };
  expect(listVerdicts("disk < 2 MB", pending, pending)).toEqual(["undecided"]);
});

test("a limit is undecided for an unmeasured metric or a single trial", () => {
  expect(listVerdicts("write p99 < 1 ms", {}, {})).toEqual(["undecided"]);
  expect(listVerdicts("reopen < 1s", { reopenMs: 1 })).toEqual(["undecided"]);
});

test.each([
  ["read p99 < 1 ms, cheap", 'invalid limit "cheap"'],
  ["price < 5", "unknown metric; expected one of operations, read p99"],
  ["p99 fast", "expected a metric, a comparison and a value"],
  ["memory < 5 apples", "the supported units are"],
  ["disk < 500", "a size requires a unit"],
  ["errors = 3", 'invalid limit "errors = 3"'],
  ["memory within 3 %", "expected <, <=, > or >="],
])("rejects %s, and explains the mistake", (text, mistake) => {
  expect(parseRequirements(text)).toEqual({ error: expect.stringContaining(mistake) });
});

test("a single event violates a limit of zero", () => {
  expect(listVerdicts("errors = 0", {}, {}, {})).toEqual(["kept"]);
  expect(listVerdicts("errors = 0", {}, { errors: 1 }, {})).toEqual(["broken"]);
});
