// Measures, on simulated histories, how often a change point is a false alarm and how soon a real
// change is found. The last test measures the table in docs/gate-history.md.

import fs from "node:fs";
import { expect, test } from "vitest";
import {
  type ChangePointSettings,
  findChangePoints,
} from "../../../../bench/measure/change-points.ts";
import type { StoredMetric } from "../../../../bench/methods/gate/run-history.ts";
import { findTrends, getOverallTrendVerdict } from "../../../../bench/methods/gate/trend.ts";
import { Random } from "../../../../workloads/random.ts";
import { normal } from "./noise.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";

const OURS: ChangePointSettings = {
  windowLength: 50,
  maxP: 0.0001,
  minMagnitude: 0.05,
  minSegment: 3,
  likeOtava: false,
};
const OTAVA = { ...OURS, maxP: 0.001, minMagnitude: 0, minSegment: 1, likeOtava: true };
/**
 * The number of values before the change, and the maximum number after it in which to detect the
 * change.
 */
const BEFORE = 40;
const AFTER_MAX = 30;

interface Noise {
  /** The standard deviation, as a fraction of the level. */
  readonly deviation: number;
  /** The fraction of values that are doubled, as outliers. */
  readonly doubled: number;
}

type Values = (length: number, level?: number) => number[];

function valuesOf({ deviation, doubled }: Noise, seed: number): Values {
  const random = new Random(seed);
  const next = () => random.nextDouble();
  const one = () => (1 + deviation * normal(next)) * (next() < doubled ? 2 : 1);
  return (length, level = 1) => Array.from({ length }, () => level * one());
}

/** Returns the fraction of `count` histories without a change in which a change point is found. */
function falseRate(values: Values, length: number, count: number, settings: ChangePointSettings) {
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
function alarmRate(values: Values, count: number, settings: ChangePointSettings): number {
  let alarmed = 0;
  for (let i = 0; i < count; i++) {
    const metrics = values(100).map(metricOf);
    const verdicts = metrics.map((_, last) => {
      return getOverallTrendVerdict(
        findTrends(metrics.slice(0, last + 1), { settings, recent: 10 }),
      );
    });
    if (verdicts.includes("regressed")) alarmed++;
  }
  return alarmed / count;
}

function metricOf(value: number, day: number): StoredMetric {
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
function delays(values: Values, step: number, count: number, settings: ChangePointSettings) {
  const found = Array.from({ length: count }, () => {
    const series = values(BEFORE);
    for (let after = 1; after <= AFTER_MAX; after++) {
      series.push(...values(1, step));
      const points = findChangePoints(series, settings);
      if (points.some(({ index }) => Math.abs(index - BEFORE) <= 5)) return after;
    }
    return Number.POSITIVE_INFINITY;
  });
  return found.sort((a, b) => a - b);
}

test("noise alone is rarely reported as a change, and a 10 % change is found soon", () => {
  const values = valuesOf({ deviation: 0.05, doubled: 0 }, 1);
  expect(falseRate(values, 50, 200, OURS)).toBeLessThanOrEqual(0.01);
  const found = delays(values, 1.1, 20, OURS);
  expect(found[10]).toBeLessThanOrEqual(7);
});

test("outliers cause few false alarms, and hardly delay finding a 20 % change", () => {
  const values = valuesOf({ deviation: 0.05, doubled: 0.03 }, 1);
  expect(falseRate(values, 100, 300, OURS)).toBeLessThanOrEqual(0.01);
  expect(delays(values, 1.2, 20, OURS)[18]).toBeLessThanOrEqual(5);
});

test("a series that alternates between two modes is rarely reported as a change", () => {
  const values = valuesOf({ deviation: 0.05, doubled: 0.25 }, 1);
  expect(falseRate(values, 50, 300, OURS)).toBeLessThanOrEqual(0.02);
});

const ROWS: readonly (readonly [string, Noise, ChangePointSettings])[] = [
  ["3 %", { deviation: 0.03, doubled: 0 }, OURS],
  ["5 %", { deviation: 0.05, doubled: 0 }, OURS],
  ["10 %", { deviation: 0.1, doubled: 0 }, OURS],
  ["5 %, one in 33 doubled", { deviation: 0.05, doubled: 0.03 }, OURS],
  ["5 %, one in 4 doubled", { deviation: 0.05, doubled: 0.25 }, OURS],
  ["5 %, `--p 0.001`", { deviation: 0.05, doubled: 0 }, { ...OURS, maxP: 0.001 }],
  ["5 %, `--otava`", { deviation: 0.05, doubled: 0 }, OTAVA],
  ["5 %, one in 33 doubled, `--otava`", { deviation: 0.05, doubled: 0.03 }, OTAVA],
];

function tableRow(name: string, noise: Noise, settings: ChangePointSettings): string {
  const values = valuesOf(noise, 2);
  const rates = [20, 50, 100].map((length) => {
    return `${(100 * falseRate(values, length, 1000, settings)).toFixed(1)} %`;
  });
  const alarms = `${(100 * alarmRate(values, 100, settings)).toFixed(0)} %`;
  const found = [1.05, 1.1, 1.2].map((step) => {
    const sorted = delays(values, step, 100, settings);
    return [sorted[50]!, sorted[90]!].map((d) => (d > AFTER_MAX ? "–" : d)).join(" / ");
  });
  return `| ${[name, ...rates, alarms, ...found].join(" | ")} |`;
}

const PAGE = new URL("../../../../docs/gate-history.md", import.meta.url);
test.runIf(isNightly)("the documented error rates match the measured ones (nightly)", () => {
  const table = ROWS.map((row) => tableRow(...row)).join("\n");
  const page = fs.readFileSync(PAGE, "utf8").split("\n");
  expect(page.filter((line) => /^\| \d+ %/.test(line)).join("\n")).toBe(table);
});
