import { describe, expect, test } from "vitest";
import { formatBaseline, parseBaseline } from "../../../../../bench/methods/gate/baseline-file.ts";
import { createLostRun } from "../../../../../bench/methods/gate/excluded-runs.ts";
import { mergeRuns, type RunSet, toRunSet } from "../../../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../../bench/methods/gate/verdict/evaluation.ts";
import {
  formatGateAnnotations,
  formatGateJunit,
  formatGateMarkdown,
  formatGateText,
} from "../../../../../bench/methods/gate/verdict/evaluation-text.ts";
import { parseMetricRequest } from "../../../../../bench/methods/gate/verdict/metric-request.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../../../reports/fixture.ts";
import { makeRunSet } from "../run-sets.ts";

// Tests how the performance gate compares the runs of a new version (head) with those of an old one
// (base). A metric's `of` names its store and benchmark, and `leftOut` lists the unusable runs. The
// verdict "insufficient" means that the runs cannot decide. `over` holds field overrides.

const parseRequests = (...texts: string[]) => texts.map((text) => parseMetricRequest(text)!);

function evaluate(base: RunSet, head: RunSet, ...wanted: string[]) {
  const options = { rules: DEFAULT_RULES, allowDifferent: false };
  return evaluateRunSets(base, head, {
    ...options,
    wanted: wanted.length > 0 ? parseRequests(...wanted) : undefined,
  });
}

describe("evaluateRunSets", () => {
  const base = makeRunSet({ seed: 1, runs: 10 });

  test("on stores that the gate has shrunk, the p99 of a full scan is gated only by name", () => {
    const scan = JSON.parse(JSON.stringify(base).replaceAll("readrandom", "readseq")) as RunSet;
    const set = { ...base, metrics: [...base.metrics, ...scan.metrics] };
    const options = { rules: DEFAULT_RULES, allowDifferent: false, hasSmallStores: true } as const;
    const { metrics, notes } = evaluateRunSets(set, set, { ...options, wanted: undefined });
    expect(metrics.map(({ name }) => name)).toEqual([
      "lsm readrandom opsPerSec",
      "lsm readrandom p99",
      "lsm readseq opsPerSec",
    ]);
    expect(notes).toContain("not gated: lsm readseq p99; use --metrics to select it");
    const named = evaluateRunSets(set, set, { ...options, wanted: parseRequests("readseq p99") });
    expect(named.metrics).toMatchObject([{ name: "lsm readseq p99" }]);
    expect(evaluate(set, set).metrics).toHaveLength(4);
  });

  test("20 % slower is a regression, and 20 % faster is an improvement", () => {
    const slower = evaluate(base, makeRunSet({ seed: 2, runs: 10, slowdown: 1.2 }));
    expect(slower.metrics.map(({ verdict }) => verdict)).toEqual(["regressed", "regressed"]);
    expect(slower.verdict).toBe("regressed");
    const quicker = evaluate(base, makeRunSet({ seed: 2, runs: 10, slowdown: 1 / 1.2 }));
    expect(quicker.verdict).toBe("improved");
  });

  test("an equal result is unchanged, and so is a significant but tiny change", () => {
    expect(evaluate(base, makeRunSet({ seed: 3, runs: 10 })).verdict).toBe("unchanged");
    const quiet = { runs: 10, noise: 0.002 };
    const small = evaluate(
      makeRunSet({ seed: 1, ...quiet }),
      makeRunSet({ seed: 2, slowdown: 1.03, ...quiet }),
    );
    expect(small.metrics[0]!.adjustedP).toBeLessThan(0.001);
    expect(small.verdict).toBe("unchanged");
  });

  test("a metric that only head has is new, and is checked against its limits", () => {
    const head = makeRunSet({ seed: 3, runs: 10 });
    const added = head.metrics.map((metric) => {
      const of = "mine readrandom";
      return { ...metric, of, name: `${of} ${metric.metricName}` };
    });
    const more = { ...head, metrics: [...head.metrics, ...added] };
    const evaluateAllowingNew = (baseSet: RunSet, ...wanted: string[]) => {
      const options = { rules: DEFAULT_RULES, allowDifferent: false, allowNew: true } as const;
      const given = wanted.length > 0 ? parseRequests(...wanted) : undefined;
      const { verdict, metrics } = evaluateRunSets(baseSet, more, { ...options, wanted: given });
      return [verdict, metrics.map((metric) => metric.verdict)];
    };
    // New metrics do not use up any of the error rate that the compared metrics share.
    expect(evaluateAllowingNew(base)).toEqual([
      "unchanged",
      ["unchanged", "unchanged", "new", "new"],
    ]);
    const nothing = { ...base, metrics: [] };
    expect(evaluateAllowingNew(nothing, "mine p99")).toEqual(["new", ["new"]]);
    expect(evaluateAllowingNew(nothing, "mine p99 < 1 ns")).toEqual(["regressed", ["regressed"]]);
    expect(evaluateAllowingNew(nothing, "mine p99 < 1 s")).toEqual(["unchanged", ["unchanged"]]);
    expect(() => evaluate(nothing, more)).toThrow("has no usable runs");
  });

  test("with too few runs, reports how many are needed", () => {
    const few = evaluate(base, makeRunSet({ seed: 2, runs: 2, slowdown: 2 }));
    expect(few.verdict).toBe("insufficient");
    // The error rate is 0.01. Five runs per side can reach a p of 0.0079, but four only 0.029.
    expect(few.metrics[0]!.runsNeeded).toBe(5);
  });

  test("runs that scatter widely give the verdict insufficient, not a pass", () => {
    const wild = { runs: 8, noise: 1.5 };
    const evaluation = evaluate(makeRunSet({ seed: 1, ...wild }), makeRunSet({ seed: 2, ...wild }));
    expect(evaluation.verdict).toBe("insufficient");
    expect(evaluation.metrics[0]!.reason).toContain("vary too much");
    // One noisy metric among several does not affect the verdict, unless it was explicitly
    // requested.
    const steady = makeRunSet({ seed: 1, runs: 8 });
    const mixed = {
      ...steady,
      metrics: [steady.metrics[0]!, makeRunSet({ seed: 1, ...wild }).metrics[1]!],
    };
    expect(evaluate(mixed, mixed).verdict).toBe("unchanged");
    expect(evaluate(mixed, mixed, "p99").verdict).toBe("insufficient");
  });

  test("runs that could hide a twofold speed-up are insufficient", () => {
    const withRates = (values: number[]): RunSet => ({
      ...base,
      metrics: [{ ...base.metrics[0]!, values }],
    });
    const baseSet = withRates([50, 60, 70, 80, 90, 100, 110, 120]);
    const { metrics, verdict } = evaluate(
      baseSet,
      withRates([60, 80, 100, 120, 140, 160, 180, 200]),
    );
    expect(metrics[0]!.interval![0]).toBeGreaterThan(0.5);
    expect(metrics[0]!.interval![1]).toBeGreaterThan(2);
    expect(verdict).toBe("insufficient");
  });

  test("a likely but not significant regression is neither a pass nor an alarm", () => {
    const one = [10, 11, 12, 13, 14, 15, 16, 17];
    const two = [13.2, 14.2, 15.2, 16.2, 17.2, 18.2, 19.2, 20.2];
    const withTimes = (values: number[]): RunSet => ({
      ...base,
      metrics: [{ ...base.metrics[1]!, values: values.map((value) => value * 1000) }],
    });
    const evaluation = evaluate(withTimes(one), withTimes(two));
    expect(evaluation.metrics[0]!.p).toBeGreaterThan(0.01);
    expect(evaluation.metrics[0]!.p).toBeLessThan(0.05);
    expect(evaluation.verdict).toBe("insufficient");
    expect(evaluation.metrics[0]!.runsNeeded).toBeGreaterThan(8);
    expect(evaluate(withTimes(two), withTimes(one)).verdict).toBe("unchanged");
  });

  test("a limit applies regardless of base, and `within` sets the allowed change", () => {
    const same = makeRunSet({ seed: 3, runs: 10 });
    expect(evaluate(base, same, "p99 < 1 us").verdict).toBe("regressed");
    expect(evaluate(base, same, "p99 < 1 s", "opsPerSec > 10k").verdict).toBe("unchanged");
    expect(parseMetricRequest("p99 > 5")).toBeUndefined();
    // A limit alone needs no comparison with base, so a single run is enough.
    const one = makeRunSet({ seed: 3, runs: 1 });
    expect(evaluate(one, one, "p99 < 1 s", "opsPerSec > 10k").verdict).toBe("unchanged");
    expect(evaluate(one, one, "p99 < 1 s within 5 %").verdict).toBe("insufficient");
    const slower = makeRunSet({ seed: 2, runs: 10, slowdown: 1.2 });
    expect(evaluate(base, slower, "opsPerSec within 50 %").verdict).toBe("unchanged");
  });

  test.each([
    ["p99 < 1 s", "p99 < 1 us"],
    ["opsPerSec > 1", "opsPerSec > 1000M"],
    ["opsPerSec within 50 %", "opsPerSec within 5 %"],
    ["opsPerSec within 50 %", "opsPerSec"],
    ["p99 < 1 s within 50 %", "lsm p99 < 1 us"],
  ])("every limit on a metric must hold, in either order: %s, %s", (loose, strict) => {
    const slower = makeRunSet({ seed: 2, runs: 10, slowdown: 1.2 });
    expect(evaluate(base, slower, loose).verdict).toBe("unchanged");
    expect(evaluate(base, slower, loose, strict).verdict).toBe("regressed");
    expect(evaluate(base, slower, strict, loose).verdict).toBe("regressed");
  });

  /**
   * Creates a run set with one throughput metric per argument, each holding the rate of every run.
   */
  const createRateSet = (...values: number[][]): RunSet => ({
    ...base,
    metrics: values.map((runRates, i) => {
      const of = `lsm ${i}`;
      return { ...base.metrics[0]!, of, name: `${of} opsPerSec`, values: runRates };
    }),
  });

  test("a change that is significant alone can lose significance among more metrics", () => {
    const low = [10, 11, 12, 13, 14, 15, 16, 17];
    // p is 0.005 alone, and is multiplied by four when there are three more, unchanged metrics.
    const high = [13.5, 15.5, 17.5, 18.5, 19.5, 20.5, 21.5, 22.5];
    const alone = evaluate(createRateSet(low), createRateSet(high));
    expect([alone.verdict, alone.metrics[0]!.p.toFixed(3)]).toEqual(["improved", "0.005"]);
    const among = evaluate(createRateSet(low, low, low, low), createRateSet(high, low, low, low));
    const { verdict, adjustedP } = among.metrics[0]!;
    expect([verdict, adjustedP.toFixed(3)]).toEqual(["unchanged", "0.019"]);
  });

  test("reports no regression if tied values make the interval include a ratio of 1", () => {
    const ones = Array.from({ length: 10 }, () => 1);
    const evaluation = evaluate(
      createRateSet([...ones.slice(3), 2, 2, 2].map((x) => 3 - x)),
      createRateSet(ones),
    );
    expect(evaluation.metrics[0]!.p).toBeLessThan(0.01);
    expect(evaluation.metrics[0]!.interval![1]).toBe(1);
    expect(evaluation.verdict).not.toBe("regressed");
  });

  test("a head with unusable runs does not pass, whatever its other runs show", () => {
    const lost = { leftOut: [createLostRun("lsm readrandom, run 3: it failed")] };
    const evaluation = evaluate(base, makeRunSet({ seed: 3, runs: 10, over: lost }));
    expect(evaluation.verdict).toBe("insufficient");
    expect(formatGateText(evaluation)).toContain("head has more unusable runs than base");
    expect(evaluate(makeRunSet({ seed: 1, runs: 10, over: lost }), base).verdict).toBe("unchanged");
  });

  test("gates the metrics that the `gate` setting of head's experiment lists", () => {
    const head = makeRunSet({ seed: 3, runs: 10, over: { gate: ["p99 < 1 µs"] } });
    const { verdict, metrics } = evaluate(base, head);
    expect([verdict, metrics.length]).toEqual(["regressed", 1]);
  });

  test("different machines or conditions are rejected, or reported if allowed", () => {
    const other = makeRunSet({ seed: 3, runs: 10, over: { machine: { CPU: "two" } } });
    expect(() => evaluate(base, other)).toThrow("CPU: one in base, two in head");
    const options = { rules: DEFAULT_RULES, allowDifferent: true, wanted: undefined };
    expect(evaluateRunSets(base, other, options).differences).toEqual([
      "CPU: one in base, two in head",
    ]);
    const settings = makeRunSet({ seed: 3, runs: 10, over: { configuration: { trace: "a" } } });
    expect(() => evaluate(base, settings)).toThrow("trace: none in base, a in head");
    const load = makeRunSet({ seed: 3, runs: 10, conditions: ["open loop"] });
    expect(() => evaluate(base, load)).toThrow("closed loop in base, open loop in head");
  });
});

describe("operations that failed because of injected faults", () => {
  const faults = [{ kind: "kill", atMs: 1000, of: ["redis-1"] }];
  const createRunSet = (over: Partial<Row>) => {
    const rows = [1, 2, 3, 4].map((run) => makeRow({ run, over: { ...over, faults } }));
    return toRunSet(makeResult(rows));
  };
  /** Creates a baseline in the previous version's format, which has no `failed` field. */
  const createOldBaseline = (over: Partial<Row>) => {
    const { groups, ...metadata } = JSON.parse(formatBaseline(createRunSet(over)));
    const old = groups.map(({ failed: _, ...group }: { failed: string }) => group);
    return parseBaseline({ ...metadata, groups: old }, "old.json");
  };
  const createSavedBaseline = (over: Partial<Row>) =>
    parseBaseline(JSON.parse(formatBaseline(createRunSet(over))), "new.json");
  // The keys give the format, and whether the runs were with or without errors. Old rows include
  // failed operations in their throughput, whereas new rows, which have `succeeded`, do not.
  const sets = {
    "old, without": createRunSet({}),
    "old, with": createRunSet({ errors: 5 }),
    "old baseline": createOldBaseline({ errors: 5 }),
    "new, without": createRunSet({ succeeded: 7500 }),
    "new, with": createRunSet({ succeeded: 7495, errors: 5 }),
    "new baseline, without": createSavedBaseline({ succeeded: 7500 }),
    "new baseline, with": createSavedBaseline({ succeeded: 7495, errors: 5 }),
  } as const;

  test.each([
    ["new, with", ["old, with", "old baseline"]],
    ["new baseline, with", ["old, with", "old baseline"]],
    ["new, without", ["old, with"]],
    ["old, with", ["old, without", "new, without", "new, with"]],
  ] as const)(
    "%s errors: is not compared, as base or head, with a set that counts failures differently",
    (one, incompatible) => {
      for (const [name, other] of Object.entries(sets)) {
        const isRefused = (incompatible as readonly string[]).includes(name);
        for (const [base, head] of [
          [sets[one], other],
          [other, sets[one]],
        ] as const) {
          if (isRefused)
            expect(() => evaluate(base, head), name).toThrow(
              /(excluded from|included in) throughput/,
            );
          else if (!name.startsWith("new baseline"))
            expect(() => evaluate(base, head)).not.toThrow();
        }
      }
    },
  );
});

test("run sets with different workload properties are not compared", () => {
  const config = (readproportion: string) => ({
    config: { workload: [{ name: "workloada", properties: { readproportion } }] },
  });
  const [reads, writes] = ["0.9", "0.1"].map((readFraction) => {
    return toRunSet(makeResult([makeRow({})], config(readFraction)));
  });
  expect(() => evaluate(reads!, writes!)).toThrow("workload properties");
});

describe("toRunSet", () => {
  const rows = [1, 2, 3, 4].map((run) => makeRow({ run, opsPerSec: 1000 * run }));

  test("excludes a run that had errors or was interrupted", () => {
    const broken = [{ ...rows[0]!, errors: 3 }, { ...rows[1]!, partial: true }, rows[2]!, rows[3]!];
    const { metrics, leftOut } = toRunSet(makeResult(broken));
    expect(metrics[0]).toMatchObject({ name: "hashlog workloada opsPerSec", values: [3000, 4000] });
    expect(leftOut).toEqual([
      { kind: "lost", text: "hashlog workloada, run 1: 3 operations failed" },
      { kind: "lost", text: "hashlog workloada, run 2: interrupted" },
    ]);
  });

  test("a baseline preserves the metrics in under a tenth of the result's size", () => {
    const result = makeResult(rows);
    const set = toRunSet(result);
    const text = formatBaseline(set);
    expect(text.length).toBeLessThan(JSON.stringify(result).length / 10);
    const again = parseBaseline(JSON.parse(text), "baseline.json");
    expect(again.metrics.map(({ name }) => name).sort()).toEqual(
      set.metrics.map(({ name }) => name).sort(),
    );
    expect(evaluate(set, again).metrics[0]!.medians).toEqual([2500, 2500]);
    const inMs = { ...JSON.parse(text), latencyUnit: "ms" };
    expect(() => parseBaseline(inMs, "baseline.json")).toThrow("latencies must be in ns, got ms");
  });

  test("gates the throughput and p99 of every benchmark", () => {
    const benchmarks = ["a", "b", "c", "d", "e", "f", "g"];
    const many = benchmarks.flatMap((benchmark) =>
      [1, 2].map((run) => makeRow({ benchmark, run })),
    );
    const set = toRunSet(makeResult(many));
    const { metrics, notes } = evaluate(set, set);
    expect(metrics.map(({ name }) => name)).toEqual(
      benchmarks.flatMap((name) => [`hashlog ${name} opsPerSec`, `hashlog ${name} p99`]),
    );
    expect(notes.join()).not.toContain("not gated");
  });
});

test("an evaluation is formatted for CI as Markdown, JUnit XML and annotations", () => {
  const few = makeRunSet({ seed: 2, runs: 10, slowdown: 1.5 });
  const evaluation = evaluate(makeRunSet({ seed: 1, runs: 10 }), few);
  expect(formatGateMarkdown(evaluation)).toMatch(
    /^### ❌ regressed: lsm readrandom opsPerSec -3\d/,
  );
  expect(formatGateJunit(evaluation, "insufficient")).toContain(
    'tests="2" failures="2" skipped="0"',
  );
  const [first] = formatGateAnnotations(evaluation);
  expect(first).toMatch(/^::error title=regressed%3A lsm readrandom opsPerSec::regressed: from /);
  expect(first).toContain("%25");
});

/** Returns a set whose runs take these times, relative to each other. */
function makeTimedSet(factors: readonly number[], of = "lsm readrandom"): RunSet {
  const set = makeRunSet({ seed: 1, runs: factors.length, noise: 0.01 });
  const metrics = set.metrics.map((runs) => {
    const power = runs.metricName === "p99" ? 1 : -1;
    const values = runs.values.map((value, run) => value * factors[run]! ** power);
    return { ...runs, of, name: `${of} ${runs.metricName}`, values };
  });
  return { ...set, metrics };
}

/** Returns the factors of `runs` runs, of which the first `count` have `factor`. */
const slowFirst = (count: number, factor: number, runs: number) =>
  Array.from({ length: runs }, (_, run) => (run < count ? factor : 1));

test.each([
  ["one extreme run in sixty", [0, 1], [1, 20], 60, "unchanged"],
  ["one extreme run in twenty", [0, 1], [1, 20], 20, "insufficient"],
  ["two extreme runs", [0, 1], [2, 20], 20, "insufficient"],
  ["a third of the runs extreme", [0, 1], [13, 20], 40, "regressed"],
  ["extreme runs in base too", [1, 15], [2, 20], 20, "unchanged"],
  ["extreme runs far beyond a stall of base", [1, 3], [2, 20], 20, "insufficient"],
  ["many extreme runs after a cold run of base", [1, 15], [13, 20], 40, "regressed"],
  ["two runs that take twice as long", [0, 1], [2, 2], 20, "unchanged"],
] as const)("head with %s", (_, [baseCount, baseFactor], [count, factor], runs, verdict) => {
  const base = makeTimedSet(slowFirst(baseCount, baseFactor, runs));
  const evaluation = evaluate(base, makeTimedSet(slowFirst(count, factor, runs)));
  expect(evaluation.verdict).toBe(verdict);
  if (verdict === "unchanged") return;
  expect(formatGateText(evaluation)).toMatch(
    new RegExp(`${count} of ${runs} runs of head \\w+ about 20`),
  );
});

test("faster runs do not excuse a stall that only head has", () => {
  const head = makeTimedSet(slowFirst(1, 25, 10).map((factor) => 0.8 * factor));
  expect(evaluate(makeTimedSet(slowFirst(0, 1, 10)), head).verdict).toBe("insufficient");
});

test("a few extreme runs are inconclusive if another benchmark of base stalls as much", () => {
  const join = (own: readonly number[], other: readonly number[]): RunSet => {
    const set = makeTimedSet(own);
    return { ...set, metrics: [...set.metrics, ...makeTimedSet(other, "lsm other").metrics] };
  };
  const steady = slowFirst(0, 1, 20);
  const head = join(slowFirst(3, 8, 20), steady);
  expect(evaluate(join(steady, steady), head).verdict).toBe("insufficient");
  const evaluation = evaluate(join(steady, slowFirst(1, 8, 20)), head);
  expect(evaluation.verdict).toBe("unchanged");
  expect(formatGateText(evaluation)).toMatch(/readrandom opsPerSec .* inconclusive\n/);
});

test("an extreme repeat in every run of head is a regression, unless base has one too", () => {
  const repeat = (factors: readonly number[]) =>
    mergeRuns(Array.from({ length: 10 }, () => makeTimedSet(factors)));
  const steady = repeat([1, 1, 1]);
  const stalling = repeat([20, 1, 1]);
  expect(evaluate(steady, stalling).verdict).toBe("regressed");
  expect(evaluate(stalling, stalling).verdict).toBe("unchanged");
});

test("a noisy metric that was named reads insufficient, and a limit met or violated", () => {
  const factors = [0.8, 1.3, 1, 0.9, 1.2, 1.1, 0.85, 1.25, 0.95, 1.15];
  const base = makeTimedSet(factors);
  const head = makeTimedSet(factors.map((each) => 1.1 * each));
  const open = evaluate(base, head, "opsPerSec", "p99 < 1 s");
  expect(open.verdict).toBe("insufficient");
  expect(formatGateText(open)).toMatch(/opsPerSec .* insufficient\n.* p99 .* met\n/);
  expect(formatGateMarkdown(open)).toMatch(/^### ❔ insufficient: .* opsPerSec; met: 1 limit\n/);
  expect(formatGateJunit(open, "insufficient")).toContain('tests="2" failures="1" skipped="0"');
  expect(formatGateJunit(open, "regressed")).toContain('tests="2" failures="0" skipped="1"');
  const failed = formatGateText(evaluate(base, head, "p99 < 1 us"));
  expect(failed).toMatch(/ p99 .* violated\n.*\nregressed: /s);
});

test("JUnit and annotations name what was not checked", () => {
  const join = (...names: string[]): RunSet => {
    const sets = names.map((name) => makeTimedSet(slowFirst(0, 1, 10), `lsm ${name}`));
    return { ...sets[0]!, metrics: sets.flatMap(({ metrics }) => metrics) };
  };
  const base = join(..."abcdef", "gone");
  const head = { ...join(..."abcdef"), leftOut: [createLostRun("lsm a, run 11: it crashed")] };
  const listSkipped = (...wanted: string[]) => {
    const junit = formatGateJunit(evaluate(base, head, ...wanted), "regressed");
    return Array.from(junit.matchAll(/name="([^"]*)">\s*<skipped/g), ([, name]) => name);
  };
  const all = ["lsm gone", "unusable runs", "removed benchmarks"];
  expect(listSkipped()).toEqual(all);
  expect(listSkipped("p99 < 1 s")).toEqual(all);
  expect(listSkipped("a")).toEqual(["unusable runs"]);
  expect(formatGateAnnotations(evaluate(base, head))).toContain(
    "::warning title=not checked%3A lsm gone::only base has it",
  );
});

test("a remote cluster's conditions name the cache size, as saved baselines do", () => {
  const [metric] = toRunSet(makeResult([makeRow({ over: { target: "remote" } })])).metrics;
  expect(metric!.conditions).toContain("cache 64.0\u202fMiB");
});
