// Simulates `gate ab` on a suite of another tool with 200 benchmarks. The nightly run uses as many
// gates as docs/results/verdicts.md reports, and prints its values: `RINGBENCH_NIGHTLY=1 npx
// vitest run test/bench/methods/gate/suite-ab-test.test.ts`.

import { describe, expect, test } from "vitest";
import { toExternalRunSet } from "../../../../bench/addons/tools/external-run-set.ts";
import { TOOLS_MATCHER } from "../../../../bench/addons/tools/external-selection.ts";
import { createSequentialMeasurer, runAbTest } from "../../../../bench/methods/gate/ab-test.ts";
import { DEFAULT_RULES, isUnresolved } from "../../../../bench/methods/gate/verdict/comparison.ts";
import { formatGateText } from "../../../../bench/methods/gate/verdict/evaluation-text.ts";
import { Random } from "../../../../workloads/random.ts";
import { drawBoxMullerNormal } from "./noise.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";

interface Suite {
  readonly count: number;
  /** The standard deviation of a benchmark between processes. */
  readonly variation: number;
  /** The factor by which head is slower, by the benchmark's number. */
  readonly slowdowns: Readonly<Record<number, number>>;
  /** The fraction of runs that take up to twice as long. */
  readonly outliers?: number;
  /** Returns a further factor for one run of a benchmark. */
  readonly plant?: (run: PlantedRun) => number;
}

interface PlantedRun {
  readonly index: number;
  readonly isHead: boolean;
  readonly isFiltered: boolean;
  /** Counts the processes of this side from 1. */
  readonly process: number;
  readonly random: Random;
}

/** Half of the variance is a drift of the machine, which all benchmarks of a process share. */
async function simulate(suite: Suite, seed: number) {
  const { count, variation, slowdowns, outliers = 0.03, plant } = suite;
  const processes = { base: 0, head: 0 };
  const analyses: string[] = [];
  const random = new Random(seed);
  const draw = () => variation * Math.SQRT1_2 * drawBoxMullerNormal(() => random.nextDouble());
  const names = Array.from({ length: count }, (_, index) => `Benchmark${index}`);
  let drift = draw();
  let benchmarkRuns = 0;
  const measure = createSequentialMeasurer(async (side, undecided) => {
    drift = 0.95 * drift + Math.sqrt(1 - 0.95 ** 2) * draw();
    const isFiltered = (undecided?.size ?? count) < count;
    const run = { isHead: side === "head", isFiltered, process: ++processes[side], random };
    const runs = names.flatMap((name, index) => {
      if (undecided?.has(name) === false) return [];
      const outlier = random.nextDouble() < outliers ? 1 + random.nextDouble() : 1;
      const slowdown = side === "head" ? (slowdowns[index] ?? 1) : 1;
      const planted = plant?.({ ...run, index }) ?? 1;
      const time = 100 * planted * slowdown * outlier * Math.exp(drift + draw());
      return { name, process: 0, values: { time, allocations: 2 } };
    });
    benchmarkRuns += runs.length;
    return toExternalRunSet({ runs, format: "go", tool: "Go" }, { title: side, startedAt: "" });
  });
  const options = {
    rules: DEFAULT_RULES,
    wanted: undefined,
    allowDifferent: false,
    matcher: TOOLS_MATCHER,
    maxRuns: 20,
  };
  const evaluation = (await runAbTest({
    ...options,
    measure,
    decidesEach: true,
    extendsNoisyMetrics: true,
    onAnalysis: ({ round, runs }) => analyses.push(`${round}:${runs}`),
  }))!;
  const regressed = evaluation.metrics.filter(({ verdict }) => verdict === "regressed");
  const runsPerBenchmark = benchmarkRuns / count;
  return { evaluation, regressed: regressed.map(({ name }) => name), runsPerBenchmark, analyses };
}

describe("200 benchmarks with 5 % noise", { timeout: 3_600_000 }, () => {
  async function countGates(gates: number, slowdown: number) {
    const counts = { gates, found: 0, falseAlarms: 0, inconclusive: 0, runsPerBenchmark: 0 };
    for (let seed = 0; seed < gates; seed++) {
      const suite = { count: 200, variation: 0.05, slowdowns: { 7: slowdown } };
      const { evaluation, regressed, runsPerBenchmark } = await simulate(suite, seed);
      const isPlanted = (name: string) => slowdown > 1 && name === "Benchmark7 time";
      counts.found += Number(regressed.some(isPlanted));
      counts.falseAlarms += Number(!regressed.every(isPlanted));
      counts.inconclusive += Number(evaluation.verdict === "insufficient");
      counts.runsPerBenchmark += runsPerBenchmark / gates;
    }
    if (isNightly) console.log(slowdown, JSON.stringify(counts));
    return counts;
  }

  test("equal versions raise an alarm in at most 1 % of gates", async () => {
    const { gates, falseAlarms, inconclusive, runsPerBenchmark } = await countGates(
      isNightly ? 1000 : 10,
      1,
    );
    expect(falseAlarms).toBeLessThanOrEqual(0.01 * gates);
    expect(inconclusive).toBeLessThanOrEqual(0.01 * gates);
    // Without the filter every benchmark would run 40 times.
    expect(runsPerBenchmark).toBeLessThan(20);
  });

  test.each(isNightly ? [1.1, 1.2] : [1.2])("finds one that is slower by %f", async (slowdown) => {
    const { gates, found, falseAlarms } = await countGates(isNightly ? 500 : 10, slowdown);
    expect(falseAlarms).toBeLessThanOrEqual(0.01 * gates);
    if (slowdown >= 1.2) expect(found).toBeGreaterThanOrEqual(0.95 * gates);
  });
});

describe("slowdowns that some runs hide", { timeout: 3_600_000 }, () => {
  const gates = isNightly ? 300 : 10;

  async function countVerdicts(label: string, count: number, plant: NonNullable<Suite["plant"]>) {
    const counts = { regressed: 0, insufficient: 0, passed: 0 };
    for (let seed = 0; seed < gates; seed++) {
      const suite = { count, variation: 0.05, slowdowns: {}, plant };
      const { verdict } = (await simulate(suite, seed)).evaluation;
      counts[verdict === "regressed" || verdict === "insufficient" ? verdict : "passed"]++;
    }
    if (isNightly) console.log(label, JSON.stringify(counts));
    return counts;
  }

  test.each([
    [20, 3],
    [5, 5],
    [3, 2],
  ])("a factor of %i in one of %i processes fails", async (factor, period) => {
    const { passed } = await countVerdicts(`${factor} in ${period}`, 10, (run) =>
      run.isHead && run.index === 7 && run.process % period === 0 ? factor : 1,
    );
    expect(passed).toBeLessThanOrEqual(0.05 * gates);
  });

  test("a machine that stalls both versions raises few alarms", async () => {
    const { regressed, insufficient } = await countVerdicts("stalls", 20, ({ random }) =>
      random.nextDouble() < 0.02 ? 8 : 1,
    );
    expect(regressed + insufficient).toBeLessThanOrEqual(0.01 * gates);
  });

  test("a factor of 20 in one of 4 processes fails although the filter removes it", async () => {
    const { passed } = await countVerdicts("20 in 4 unfiltered", 10, (run) =>
      run.isHead && run.index === 7 && !run.isFiltered && run.process % 4 === 0 ? 20 : 1,
    );
    expect(passed).toBeLessThanOrEqual(0.05 * gates);
  });

  test.each([1.3, 5])("a factor of %f that the filter removes is found", async (factor) => {
    const { regressed } = await countVerdicts(`${factor} unfiltered`, 10, (run) =>
      run.isHead && run.index === 7 && !run.isFiltered ? factor : 1,
    );
    expect(regressed).toBeGreaterThanOrEqual(0.9 * gates);
  });
});

describe("deciding each metric", () => {
  const quiet = { variation: 0.005, outliers: 0 };

  test("a quiet suite ends after five pairs", async () => {
    const { evaluation, runsPerBenchmark } = await simulate(
      { ...quiet, count: 200, slowdowns: {} },
      1,
    );
    expect([evaluation.verdict, runsPerBenchmark]).toEqual(["unchanged", 10]);
    expect(evaluation.metrics).toHaveLength(400);
  });

  test("a slowdown just above the minimum is not dropped before it can be proven", async () => {
    const { regressed } = await simulate({ ...quiet, count: 200, slowdowns: { 3: 1.07 } }, 1);
    expect(regressed).toEqual(["Benchmark3 time"]);
  });

  test("one regression does not end the search for others", async () => {
    const suite = { count: 10, variation: 0.05, slowdowns: { 1: 3, 2: 1.12, 3: 0.5 } };
    const { regressed, evaluation } = await simulate(suite, 2);
    expect(regressed).toEqual(["Benchmark1 time", "Benchmark2 time"]);
    expect(evaluation.metrics.find(({ verdict }) => verdict === "improved")?.name).toBe(
      "Benchmark3 time",
    );
    expect(evaluation.unpaired).toEqual({ added: [], removed: [] });
  });

  test("a clear regression is confirmed at once, and ends the extra runs of others", async () => {
    // Benchmark 1 appears 10 % slower, but varies too much for a verdict.
    const plant = ({ index, isHead, process }: PlantedRun) =>
      index === 1 ? (isHead ? 1.1 : 1) * 1.2 ** (process % 4) : 1;
    const suite = { ...quiet, count: 2, plant };
    expect((await simulate({ ...suite, slowdowns: {} }, 1)).analyses).toContain("1:40");
    const { analyses, regressed } = await simulate({ ...suite, slowdowns: { 0: 2 } }, 1);
    expect(regressed).toEqual(["Benchmark0 time"]);
    expect(analyses).toEqual(["1:8", "2:8", "1:12", "1:16", "1:20"]);
  });

  test("in heavy noise, only a benchmark that appears slower gets extra runs", async () => {
    let found = 0;
    for (let seed = 0; seed < 20; seed++) {
      const suite = { count: 3, variation: 0.25, slowdowns: { 0: 1.2, 1: 0.8 } };
      const { regressed, evaluation } = await simulate(suite, seed);
      found += Number(regressed.includes("Benchmark0 time"));
      const faster = evaluation.metrics.find(({ name }) => name === "Benchmark1 time")!;
      expect(faster.head.values.length).toBeLessThanOrEqual(20);
    }
    expect(found).toBeGreaterThanOrEqual(18);
  });

  test("metrics whose interval stays wide are listed", async () => {
    const { evaluation } = await simulate({ count: 3, variation: 0.4, slowdowns: {} }, 3);
    const names = evaluation.metrics
      .filter((metric) => isUnresolved(metric, evaluation.rules))
      .map(({ name }) => name);
    expect(names.length).toBeGreaterThan(0);
    expect(names.filter((name) => !name.endsWith(" time"))).toEqual([]);
    expect(formatGateText(evaluation)).toMatch(/\ninsufficient: (Benchmark\d time(, |\n$)){3}/);
    expect(evaluation.metrics[0]!.head.values).toHaveLength(60);
    // The allocations were decided in an earlier analysis, at another level.
    expect(formatGateText(evaluation)).toContain("with its 95 to 99 % confidence");
  });
});
