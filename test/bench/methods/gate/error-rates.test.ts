// Measures, on simulated histories, how often a change point is a false alarm and how soon a real
// change is found. The last test measures the table in docs/results/verdicts.md.

import fs from "node:fs";
import { expect, test } from "vitest";
import {
  type ChangePointSettings,
  findChangePoints,
} from "../../../../bench/measure/steadiness/change-points.ts";
import type { StoredMetric } from "../../../../bench/methods/gate/history/run-history.ts";
import {
  findTrends,
  getOverallTrendVerdict,
} from "../../../../bench/methods/gate/history/trend.ts";
import { Random } from "../../../../workloads/random.ts";
import { drawBoxMullerNormal } from "./noise.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";

const DEFAULT_MODE: ChangePointSettings = {
  windowLength: 50,
  maxP: 0.0001,
  minMagnitude: 0.05,
  minSegment: 3,
  likeOtava: false,
};
/** The settings of `--otava`, which imitates the change point detection of Apache Otava. */
const OTAVA = { ...DEFAULT_MODE, maxP: 0.001, minMagnitude: 0, minSegment: 1, likeOtava: true };
/**
 * The number of values before the change, and the maximum number after it in which to detect the
 * change.
 */
const VALUES_BEFORE = 40;
const VALUES_AFTER_MAX = 30;

interface Noise {
  /** The standard deviation, as a fraction of the level. */
  readonly deviation: number;
  /** The fraction of values that are doubled, as outliers. */
  readonly doubled: number;
}

type DrawValues = (length: number, level?: number) => number[];

function createValueSource({ deviation, doubled }: Noise, seed: number): DrawValues {
  const random = new Random(seed);
  const next = () => random.nextDouble();
  const drawValue = () => (1 + deviation * drawBoxMullerNormal(next)) * (next() < doubled ? 2 : 1);
  return (length, level = 1) => Array.from({ length }, () => level * drawValue());
}

/** Returns the fraction of `count` histories without a change in which a change point is found. */
function measureFalsePositiveRate(
  values: DrawValues,
  length: number,
  count: number,
  settings: ChangePointSettings,
) {
  let wrong = 0;
  for (let i = 0; i < count; i++) {
    if (findChangePoints(values(length), settings).length > 0) wrong++;
  }
  return wrong / count;
}

/**
 * Returns the fraction of `count` histories without a change in which any of 100 successive
 * evaluations raises an alarm.
 */
function measureAlarmRate(
  values: DrawValues,
  count: number,
  settings: ChangePointSettings,
): number {
  let alarmed = 0;
  for (let i = 0; i < count; i++) {
    const metrics = values(100).map(createMetric);
    const verdicts = metrics.map((_, last) => {
      return getOverallTrendVerdict(
        findTrends(metrics.slice(0, last + 1), { settings, recent: 10 }),
      );
    });
    if (verdicts.includes("regressed")) alarmed++;
  }
  return alarmed / count;
}

function createMetric(value: number, day: number): StoredMetric {
  return {
    startedAt: new Date(day * 86_400_000).toISOString(),
    commit: "",
    subject: "lsm readrandom",
    machine: "{}",
    configuration: "{}",
    conditions: "[]",
    metricName: "opsPerSec",
    runs: [value],
  };
}

/**
 * Returns, for each of `count` histories, how many values at the new level are needed to find the
 * change, in ascending order.
 */
function measureDelays(
  values: DrawValues,
  step: number,
  count: number,
  settings: ChangePointSettings,
) {
  const found = Array.from({ length: count }, () => {
    const series = values(VALUES_BEFORE);
    for (let after = 1; after <= VALUES_AFTER_MAX; after++) {
      series.push(...values(1, step));
      const points = findChangePoints(series, settings);
      if (points.some(({ index }) => Math.abs(index - VALUES_BEFORE) <= 5)) return after;
    }
    return Number.POSITIVE_INFINITY;
  });
  return found.sort((a, b) => a - b);
}

test("noise alone is rarely reported as a change, and a 10 % change is found soon", () => {
  const values = createValueSource({ deviation: 0.05, doubled: 0 }, 1);
  expect(measureFalsePositiveRate(values, 50, 200, DEFAULT_MODE)).toBeLessThanOrEqual(0.01);
  const found = measureDelays(values, 1.1, 20, DEFAULT_MODE);
  expect(found[10]).toBeLessThanOrEqual(7);
});

test("outliers cause few false alarms, and hardly delay finding a 20 % change", () => {
  const values = createValueSource({ deviation: 0.05, doubled: 0.03 }, 1);
  expect(measureFalsePositiveRate(values, 100, 300, DEFAULT_MODE)).toBeLessThanOrEqual(0.01);
  expect(measureDelays(values, 1.2, 20, DEFAULT_MODE)[18]).toBeLessThanOrEqual(5);
});

test("a series that alternates between two modes is rarely reported as a change", () => {
  const values = createValueSource({ deviation: 0.05, doubled: 0.25 }, 1);
  expect(measureFalsePositiveRate(values, 50, 300, DEFAULT_MODE)).toBeLessThanOrEqual(0.02);
});

const ROWS: readonly (readonly [string, Noise, ChangePointSettings])[] = [
  ["3 %", { deviation: 0.03, doubled: 0 }, DEFAULT_MODE],
  ["5 %", { deviation: 0.05, doubled: 0 }, DEFAULT_MODE],
  ["10 %", { deviation: 0.1, doubled: 0 }, DEFAULT_MODE],
  ["5 %, one in 33 doubled", { deviation: 0.05, doubled: 0.03 }, DEFAULT_MODE],
  ["5 %, one in 4 doubled", { deviation: 0.05, doubled: 0.25 }, DEFAULT_MODE],
  ["5 %, `--p 0.001`", { deviation: 0.05, doubled: 0 }, { ...DEFAULT_MODE, maxP: 0.001 }],
  ["5 %, `--otava`", { deviation: 0.05, doubled: 0 }, OTAVA],
  ["5 %, one in 33 doubled, `--otava`", { deviation: 0.05, doubled: 0.03 }, OTAVA],
];

function measureTableRow(name: string, noise: Noise, settings: ChangePointSettings): string {
  const values = createValueSource(noise, 2);
  const rates = [20, 50, 100].map((length) => {
    return (100 * measureFalsePositiveRate(values, length, 1000, settings)).toFixed(1);
  });
  const alarms = (100 * measureAlarmRate(values, 100, settings)).toFixed(0);
  const found = [1.05, 1.1, 1.2].map((step) => {
    const sorted = measureDelays(values, step, 100, settings);
    return [sorted[50]!, sorted[90]!].map((d) => (d > VALUES_AFTER_MAX ? "–" : d)).join("/");
  });
  return `| ${[name, rates.join(", "), alarms, ...found].join(" | ")} |`;
}

const PAGE = new URL("../../../../docs/results/verdicts.md", import.meta.url);
test.runIf(isNightly)("the documented error rates match the measured ones (nightly)", () => {
  const table = ROWS.map((row) => measureTableRow(...row)).join("\n");
  const sections = fs.readFileSync(PAGE, "utf8").split("\n## ");
  const page = sections.find((section) => section.startsWith("The history"))!.split("\n");
  expect(page.filter((line) => /^\| \d+ %/.test(line)).join("\n")).toBe(table);
});
