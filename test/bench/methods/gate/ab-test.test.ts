// Measures how often `gate ab`, the A/B performance gate, reaches a wrong verdict on simulated
// pairs of versions (base and head). Each is an A/B test: a round of runs with interim
// checks, and a second round to confirm any change. The nightly run uses as many pairs as the table
// in docs/results/verdicts.md, and prints its values: `RINGBENCH_NIGHTLY=1 npx vitest run
// test/bench/methods/gate/ab-test.test.ts`.

import { describe, expect, test } from "vitest";
import { createSequentialMeasurer, runAbTest } from "../../../../bench/methods/gate/ab-test.ts";
import type { InterimAnalysis } from "../../../../bench/methods/gate/round.ts";
import {
  compareMetrics,
  DEFAULT_RULES,
} from "../../../../bench/methods/gate/verdict/comparison.ts";
import { parseMetricRequest } from "../../../../bench/methods/gate/verdict/metric-request.ts";
import { adviseOnNoise } from "../../../../bench/methods/gate/verdict/metric-words.ts";
import type { GateVerdict } from "../../../../reports/model/commands/gate.ts";
import { Random } from "../../../../workloads/random.ts";
import { createNoisyRuns, type Noise } from "./noise.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";

const rules = { rules: DEFAULT_RULES, wanted: undefined, allowDifferent: false, maxRuns: 20 };

function runSequentialAbTest(
  measure: Parameters<typeof createSequentialMeasurer>[0],
  onAnalysis?: (analysis: InterimAnalysis) => void,
) {
  return runAbTest({
    ...rules,
    measure: createSequentialMeasurer(measure),
    ...(onAnalysis && { onAnalysis }),
  });
}

async function countVerdicts(gates: number, noise: Noise, slowdown: number, isPaired: boolean) {
  const random = new Random(1).split(`${noise.variation} ${noise.outliers} ${slowdown}`);
  const verdicts: Record<GateVerdict, number> = {
    regressed: 0,
    improved: 0,
    unchanged: 0,
    new: 0,
    insufficient: 0,
  };
  let runs = 0;
  for (let i = 0; i < gates; i++) {
    const measure = createNoisyRuns(noise, slowdown, random.split(i));
    const evaluation = await runAbTest({
      ...rules,
      rules: { ...DEFAULT_RULES, ...(isPaired && { isPaired }) },
      extendsNoisyMetrics: true,
      measure: createSequentialMeasurer((side) => {
        runs++;
        return measure(side);
      }),
    });
    verdicts[evaluation!.verdict]++;
  }
  return { ...verdicts, runsPerSide: runs / gates / 2 };
}

describe.each([false, true])("error rates on simulated versions, paired: %s", (isPaired) => {
  const noises = [0.03, 0.05, 0.1, 0.15].map((variation) => ({ variation, outliers: 0.03 }));
  const [equalPairCount, slowerPairCount] = isNightly ? [2000, 500] : [100, 50];

  test.each(noises)(
    "equal versions rarely raise an alarm, at variation $variation",
    async (noise) => {
      const found = await countVerdicts(equalPairCount, noise, 1, isPaired);
      if (isNightly) console.log(isPaired, "same", noise.variation, JSON.stringify(found));
      // Regular runs simulate 100 pairs, so at most one false alarm is allowed.
      expect(found.regressed).toBeLessThanOrEqual(0.01 * equalPairCount);
      expect(found.unchanged).toBeGreaterThan(0.95 * equalPairCount);
    },
  );

  test.each(isNightly ? [1.05, 1.1, 1.2, 1.5] : [1.1])(
    "detects a slowdown by a factor of %f",
    async (slowdown) => {
      for (const noise of isNightly ? noises : [noises[1]!]) {
        const found = await countVerdicts(slowerPairCount, noise, slowdown, isPaired);
        if (isNightly) console.log(isPaired, slowdown, noise.variation, JSON.stringify(found));
        if (slowdown < 1.1 || noise.variation > 0.05) continue;
        expect(found.regressed).toBeGreaterThanOrEqual(0.95 * slowerPairCount);
      }
    },
  );
});

// A large alpha makes false alarms frequent enough to count, and no minimum change hides them.
test("three families of independent metrics stay within the allowed false alarms", () => {
  const random = new Random(1);
  const gates = 1500;
  const alpha = 0.2;
  const drawRuns = (metricName: string) => {
    const values = Array.from({ length: 12 }, () => 1 + random.nextDouble());
    return { name: metricName, of: "", metricName, unit: "ns", conditions: [], values } as const;
  };
  const alarms = Array.from({ length: gates }).filter(() => {
    const pairs = ([undefined, "secondary", "settled"] as const).map((family) => {
      return { name: "", base: drawRuns("p99"), head: drawRuns("p99"), ...(family && { family }) };
    });
    const verdicts = compareMetrics(pairs, { alpha, minChange: 0 });
    return verdicts.some(({ verdict }) => verdict === "regressed");
  });
  expect(alarms.length / gates).toBeLessThan(alpha);
  expect(alarms.length / gates).toBeGreaterThan(0.7 * alpha);
});

describe("runAbTest", () => {
  const quiet: Noise = { variation: 0.02, outliers: 0 };

  test("ends a round early if the result is clear, and confirms it in a second round", async () => {
    const analyses: InterimAnalysis[] = [];
    const found = await runSequentialAbTest(createNoisyRuns(quiet, 2, new Random(1)), (analysis) =>
      analyses.push(analysis),
    );
    expect(found!.verdict).toBe("regressed");
    expect(analyses.map(({ round, runs }) => [round, runs])).toEqual([
      [1, 8],
      [2, 8],
    ]);
  });

  test.each([
    [1, 20, "unchanged"],
    [2, 6, "regressed"],
  ])("a slowdown of %d in at most %d pairs is %s", async (slowdown, maxRuns, verdict) => {
    for (let seed = 0; seed < 20; seed++) {
      const found = await runAbTest({
        ...rules,
        rules: { ...DEFAULT_RULES, isPaired: true },
        measure: createSequentialMeasurer(createNoisyRuns(quiet, slowdown, new Random(seed))),
        maxRuns,
      });
      expect({ seed, verdict: found!.verdict }).toEqual({ seed, verdict });
    }
  });

  test("keeps the total error rate of all checks in both rounds at the allowed level", async () => {
    const analyses: InterimAnalysis[] = [];
    await runSequentialAbTest(
      createNoisyRuns({ variation: 0.15, outliers: 0 }, 1, new Random(3)),
      (analysis) => {
        analyses.push(analysis);
      },
    );
    const alphas = analyses.map(({ evaluation }) => evaluation.rules.alpha);
    expect(analyses.map(({ runs }) => runs)).toEqual([8, 12, 16, 20]);
    // A false alarm must occur in both rounds, so the error rate of one round is squared.
    expect(alphas.reduce((sum, alpha) => sum + alpha) ** 2).toBeCloseTo(DEFAULT_RULES.alpha, 12);
  });

  test("attributes a change that reverses between the rounds to chance", async () => {
    const [slow, quick] = [2, 0.5].map((slowdown) =>
      createNoisyRuns(quiet, slowdown, new Random(1)),
    );
    let runs = 0;
    const found = await runSequentialAbTest((side) => (runs++ < 16 ? slow! : quick!)(side));
    expect(found!.verdict).toBe("unchanged");
  });

  test("attributes a change in only the first round to chance, and reports that", async () => {
    const [slow, even] = [2, 1].map((slowdown) => createNoisyRuns(quiet, slowdown, new Random(1)));
    let runs = 0;
    const found = await runSequentialAbTest((side) => (runs++ < 16 ? slow! : even!)(side));
    expect(found!.verdict).toBe("unchanged");
    expect(found!.metrics[0]!.reason).toContain(
      "worse in the first round, which the second did not confirm",
    );
  });

  test("decides the other metrics if the one that ended the first round was chance", async () => {
    for (let seed = 0; seed < 20; seed++) {
      const measure = createNoisyRuns({ variation: 0.1, outliers: 0 }, 1, new Random(seed));
      let runs = 0;
      const found = await runSequentialAbTest(async (side) => {
        const run = await measure(side);
        // Only the first analysis sees a slow p50.
        const factor = runs++ < 16 && side === "head" ? 2 : 1;
        const metrics = run.metrics.map((metric) => {
          if (metric.metricName !== "p50") return metric;
          return { ...metric, values: [factor * 8000 + runs] };
        });
        return { ...run, metrics };
      });
      expect({ seed, verdict: found!.verdict }).toEqual({ seed, verdict: "unchanged" });
    }
  });

  test("gives a noisy main metric more runs, unless they are limited", async () => {
    const runGate = (extendsNoisyMetrics: boolean) => {
      const runs = createNoisyRuns({ variation: 0.16, outliers: 0 }, 1, new Random(1));
      return runAbTest({ ...rules, extendsNoisyMetrics, measure: createSequentialMeasurer(runs) });
    };
    const limited = (await runGate(false))!;
    expect([limited.verdict, limited.metrics[0]!.head.values.length]).toEqual(["insufficient", 20]);
    expect(adviseOnNoise(limited, (runs) => `${runs > 20}`)).toMatch(/^true; .* --min-change \d+$/);
    const extended = (await runGate(true))!;
    expect(extended.verdict).toBe("unchanged");
    expect(extended.metrics[0]!.head.values.length).toBeGreaterThan(20);
  });

  test("asks for more uninterrupted runs while a limit is undecided", async () => {
    const measurePair = createSequentialMeasurer(createNoisyRuns(quiet, 1, new Random(1)));
    const measureAlone = createNoisyRuns({ variation: 0.1, outliers: 0 }, 1, new Random(2));
    const found = await runAbTest({
      ...rules,
      wanted: [parseMetricRequest("p99 < 36 us")!],
      async measure(order, step) {
        const pair = (await measurePair(order, step))!;
        if (step.runs > 3 && !step.hasOpenLimit) return pair;
        return { ...pair, uninterrupted: await measureAlone("head") };
      },
    });
    expect([found!.verdict, found!.metrics[0]!.isLimitMet]).toEqual(["unchanged", true]);
    expect(found!.metrics[0]!.head.values.length).toBeGreaterThan(3);
  });

  test("does not let an improved metric hide a regressed one", async () => {
    const verdicts = new Map<string, number>();
    for (let seed = 0; seed < 20; seed++) {
      const runs = createNoisyRuns({ variation: 0.1, outliers: 0 }, 1, new Random(seed));
      const found = await runSequentialAbTest(async (side) => {
        const run = (await runs(side))!;
        const factor = { opsPerSec: 2, p99: 1, p50: 1.25 } as Readonly<Record<string, number>>;
        const metrics = run.metrics.map((metric) => ({
          ...metric,
          values: metric.values.map((v) => (side === "head" ? factor[metric.metricName]! : 1) * v),
        }));
        return { ...run, metrics };
      });
      verdicts.set(found!.verdict, (verdicts.get(found!.verdict) ?? 0) + 1);
    }
    expect(verdicts.get("regressed")).toBeGreaterThan(15);
    expect(verdicts.get("improved") ?? 0).toBe(0);
  });

  test("runs base, head, head, base, and has no verdict if interrupted", async () => {
    const sides: string[] = [];
    const measure = createNoisyRuns(quiet, 1, new Random(1));
    const found = await runSequentialAbTest(async (side) => {
      sides.push(side);
      return sides.length > 8 ? undefined : measure(side);
    });
    expect(found).toBeUndefined();
    expect(sides.slice(0, 8).join(" ")).toBe("base head head base base head head base");
  });

  test("reports incomparable versions after the first pair", async () => {
    const measure = createNoisyRuns(quiet, 1, new Random(1));
    let runs = 0;
    const found = runSequentialAbTest(async (side) => {
      runs++;
      return { ...(await measure(side))!, machine: { CPU: side } };
    });
    await expect(found).rejects.toThrow("CPU: base in base, head in head");
    expect(runs).toBe(2);
  });
});
