// Tests the performance gate, which compares a new version (head) with an old one (base), on
// generated rows whose speed, compaction debt, memory and errors are known. `settledOpsPerSec` is
// the throughput with pending compactions included, and the verdict "insufficient" means that the
// runs cannot decide.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { afterAll, describe, expect, test } from "vitest";
import { CHANGE_POINT_DEFAULTS } from "../../../../bench/measure/steadiness/change-points.ts";
import { createSequentialMeasurer, runAbTest } from "../../../../bench/methods/gate/ab-test.ts";
import { formatBaseline, parseBaseline } from "../../../../bench/methods/gate/baseline-file.ts";
import { addToHistory, readHistory } from "../../../../bench/methods/gate/history/run-history.ts";
import {
  findTrends,
  getOverallTrendVerdict,
} from "../../../../bench/methods/gate/history/trend.ts";
import { formatTrends, toTrendChart } from "../../../../bench/methods/gate/history/trend-output.ts";
import type { Side } from "../../../../bench/methods/gate/round.ts";
import {
  isSpeedMetric,
  mergeRuns,
  type RunSet,
  toRunSet,
} from "../../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../../bench/methods/gate/verdict/comparison.ts";
import {
  evaluateRunSets,
  type GateEvaluation,
} from "../../../../bench/methods/gate/verdict/evaluation.ts";
import {
  formatGateJunit,
  formatGateMarkdown,
  formatGateText,
  toGateDocument,
} from "../../../../bench/methods/gate/verdict/evaluation-text.ts";
import {
  explainInvalidMetric,
  parseMetricRequest,
} from "../../../../bench/methods/gate/verdict/metric-request.ts";
import { METRICS } from "../../../../reports/analysis/metrics/metrics.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { Random } from "../../../../workloads/random.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { drawBoxMullerNormal } from "./noise.ts";

const ROW: Row = { ...makeRow({ intervals: 1, warmupIntervals: 0 }), intervals: [], stats: {} };
const [READ] = ROW.perOperation;

interface Version {
  /**
   * Milliseconds per operation: `nowMs` is spent during the run, and `laterMs` in compactions
   * afterwards.
   */
  readonly nowMs?: number;
  readonly laterMs?: number;
  readonly memoryBytes?: number;
  readonly runs?: number;
  readonly benchmarks?: readonly string[];
  /** Returns the fields to override in the row of the given run. */
  readonly over?: (run: number) => Partial<Row>;
}

const EAGER: Version = { nowMs: 1, laterMs: 0.01 };
const POSTPONING: Version = { nowMs: 0.1, laterMs: 0.91 };
const LAZY: Version = { nowMs: 0.1, laterMs: 20 };

function generateRunSet(seed: number, version: Version = {}): RunSet {
  const { nowMs = 1, laterMs = 0.01, memoryBytes = 1e8, runs = 10 } = version;
  const random = new Random(seed);
  const noise = () => Math.exp(0.02 * drawBoxMullerNormal(() => random.nextDouble()));
  const rows = (version.benchmarks ?? ["fillrandom"]).flatMap((benchmark) => {
    return Array.from({ length: runs }, (_, i): Row => {
      const now = nowMs * noise();
      const later = laterMs * noise();
      const ns = 1e6 * now;
      return {
        ...ROW,
        engine: "db",
        benchmark,
        run: i + 1,
        opsPerSec: 1000 / now,
        latencyNs: { ...ROW.latencyNs!, p50: ns, p99: 3 * ns },
        settled: { ms: later * ROW.operations, opsPerSec: 1000 / (now + later) },
        costs: { ...ROW.costs!, peakAnonymousBytes: memoryBytes * noise() },
        ...version.over?.(i + 1),
      };
    });
  });
  return toRunSet(makeResult(rows));
}

const parseAll = (texts: readonly string[]) => {
  return texts.length === 0 ? undefined : texts.map((text) => parseMetricRequest(text)!);
};

function runGate(base: RunSet, head: RunSet, ...texts: string[]): GateEvaluation {
  const options = { rules: DEFAULT_RULES, allowDifferent: false };
  return evaluateRunSets(base, head, { ...options, wanted: parseAll(texts) });
}

async function runGateAb(version: (side: Side, count: number) => Version, ...texts: string[]) {
  let count = 0;
  const evaluation = await runAbTest({
    rules: DEFAULT_RULES,
    allowDifferent: false,
    maxRuns: 20,
    wanted: parseAll(texts),
    measure: createSequentialMeasurer(async (side) =>
      generateRunSet(++count, { ...version(side, count), runs: 1 }),
    ),
  });
  return evaluation!;
}

const listGated = ({ metrics }: GateEvaluation) => metrics.map(({ head }) => head.metricName);
const roundTripBaseline = (set: RunSet) =>
  parseBaseline(JSON.parse(formatBaseline(set)), "baseline.json");
/** Keeps only the speed metrics, which are all that earlier releases stored. */
const keepSpeedMetrics = (set: RunSet): RunSet => {
  return { ...set, metrics: set.metrics.filter(({ metricName }) => isSpeedMetric(metricName)) };
};
const createReadOnlyOverride = (foundFraction: number) => (): Partial<Row> => {
  const OK = foundFraction * READ!.count;
  return { perOperation: [{ ...READ!, returns: { OK, NOT_FOUND: READ!.count - OK } }] };
};

const base = generateRunSet(1, EAGER);

test("one repeat over a limit on the maximum violates it", async () => {
  const stall = (run: number) => (run === 2 ? { latencyNs: { ...ROW.latencyNs!, max: 2e9 } } : {});
  const head = generateRunSet(2, { over: stall });
  const getVerdict = (set: RunSet) => runGate(base, set, "max < 1 s").verdict;
  expect([base, head, mergeRuns([head, base])].map(getVerdict)).toEqual([
    "unchanged",
    "regressed",
    "regressed",
  ]);
  const once = await runGateAb(
    (side, count) => ({ over: () => stall(side === "head" ? count : 0) }),
    "max < 1 s",
  );
  expect(once.verdict).toBe("regressed");
});

test("an interrupted head does not pass with the benchmarks that it finished", () => {
  const rows = Array.from({ length: 10 }, (_, i) => ({ ...ROW, run: i + 1 }));
  const complete = makeResult([...rows, ...rows.map((row) => ({ ...row, benchmark: "other" }))]);
  const options = {
    rules: DEFAULT_RULES,
    wanted: undefined,
    allowDifferent: false,
    allowRemoved: true,
  };
  const getVerdict = (partial: boolean) => {
    const head = toRunSet({ ...makeResult(rows), partial });
    return evaluateRunSets(toRunSet(complete), head, options).verdict;
  };
  expect([getVerdict(false), getVerdict(true)]).toEqual(["unchanged", "insufficient"]);
});

describe("a benchmark that writes", () => {
  test.each([
    ["postpones compactions", POSTPONING, "unchanged"],
    ["postpones more work than it saves", LAZY, "regressed"],
    ["only compacts more slowly", { laterMs: 1 }, "regressed"],
    ["is faster", { nowMs: 0.5 }, "improved"],
    ["postpones compactions, but is faster overall", { nowMs: 0.1, laterMs: 0.4 }, "improved"],
  ])("gets the right verdict for a commit that %s", async (_, version, verdict) => {
    expect(runGate(base, generateRunSet(2, version)).verdict).toBe(verdict);
    expect(
      runGate(roundTripBaseline(base), roundTripBaseline(generateRunSet(2, version))).verdict,
    ).toBe(verdict);
    expect((await runGateAb((side) => (side === "base" ? EAGER : version))).verdict).toBe(verdict);
  });

  test.each([
    { compactionLeftBytes: 1e9 },
    { unreclaimed: { allocatedBytes: 7e8, liveBytes: 1e8 } },
  ])("unfinished compactions are no improvement, nor by themselves a regression: %j", (left) => {
    const neverCompacting: Version = { nowMs: 0.1, over: () => left };
    expect(runGate(base, generateRunSet(2, neverCompacting)).verdict).toBe("insufficient");
    expect(
      runGate(generateRunSet(1, neverCompacting), generateRunSet(2, neverCompacting)).verdict,
    ).toBe("unchanged");
  });

  test("a head that postpones compactions does not pass just because their time varies", () => {
    const getVerdict = (lowest: number) => {
      const over = (run: number) => ({ settled: { ms: 1, opsPerSec: run % 3 ? lowest : 5000 } });
      return runGate(base, generateRunSet(2, { nowMs: 0.1, over })).verdict;
    };
    expect([getVerdict(600), getVerdict(100)]).toEqual(["insufficient", "regressed"]);
  });

  test("postponed compactions are no gain even when gating opsPerSec; a lower p99 is", () => {
    const named = runGate(base, generateRunSet(2, POSTPONING), "opsPerSec");
    expect(named.verdict).toBe("unchanged");
    expect(formatGateText(named)).toContain("the head version postpones compactions");
    const over = (run: number) => ({ latencyNs: { ...ROW.latencyNs!, p50: 1e6, p99: 2e6 + run } });
    expect(runGate(base, generateRunSet(2, { over })).verdict).toBe("improved");
  });

  test.each([
    [1, 6],
    [2, 6],
    [5, 7],
    [7, 7],
  ])(
    "with %i benchmarks, settledOpsPerSec does not weaken the throughput, and %i runs suffice",
    (count, runs) => {
      const benchmarks = [..."abcdefg"].slice(0, count);
      const [one, two] = [1, 2].map((nowMs) => generateRunSet(nowMs, { nowMs, benchmarks, runs }));
      const before = runGate(keepSpeedMetrics(one!), keepSpeedMetrics(two!));
      const after = toGateDocument(runGate(one!, two!)).metrics;
      expect(before.verdict).toBe("regressed");
      const listRates = (metrics: typeof after) =>
        metrics.slice(0, 10).filter(({ name }) => name.endsWith(" opsPerSec"));
      expect(listRates(after)).toEqual(listRates(toGateDocument(before).metrics));
      expect(after.slice(before.metrics.length).map(({ name }) => name)).toEqual(
        benchmarks.map((name) => `db ${name} settledOpsPerSec`),
      );
    },
  );

  test.each([
    [1, 5],
    [3, 6],
  ])("with %i benchmarks, %i runs still show a halved settled rate", (count, runs) => {
    const benchmarks = [..."abc"].slice(0, count);
    const [one, two] = [1, 2].map((nowMs) => generateRunSet(nowMs, { nowMs, benchmarks, runs }));
    const settled = runGate(one!, two!).metrics.filter(({ family }) => family === "settled");
    expect(settled.map(({ verdict }) => verdict)).toEqual(Array(count).fill("regressed"));
  });

  test("a read-only benchmark is gated on opsPerSec, p99 and p50 only", () => {
    const rows = [1, 2].map((run) => ({ ...ROW, run, perOperation: [READ!] }));
    const set = toRunSet(makeResult(rows));
    expect(listGated(runGate(set, set))).toEqual(["opsPerSec", "p99", "p50"]);
  });

  test("a baseline without settledOpsPerSec is compared on speed only, with a note", () => {
    const found = runGate(roundTripBaseline(keepSpeedMetrics(base)), generateRunSet(2, LAZY));
    expect([found.verdict, listGated(found)]).toEqual(["improved", ["opsPerSec", "p99", "p50"]]);
    expect(found.notes.join()).toContain("base has no settledOpsPerSec");
  });
});

describe("an explicitly requested metric", () => {
  test("fails for doubled memory only if memory is named, in every output format", () => {
    const head = generateRunSet(2, { memoryBytes: 2e8 });
    expect(runGate(base, head).verdict).toBe("unchanged");
    expect(runGate(base, head, "fillrandom").metrics).toHaveLength(7);
    expect(
      runGate(base, generateRunSet(2, { memoryBytes: 1.1e8 }), "memory within 20 %").verdict,
    ).toBe("unchanged");
    expect(runGate(base, { ...head, gate: ["memory within 20 %"] }).verdict).toBe("regressed");
    const found = runGate(roundTripBaseline(base), head, "memory within 20 %");
    expect(formatGateMarkdown(found)).toMatch(/regressed: db fillrandom peakAnonymousBytes \+/);
    expect(formatGateJunit(found, "insufficient")).toMatch(
      /<failure.*from 9\d\.\d\sMiB to 1\d\d\sMiB/,
    );
    expect(runGate(head, head, "memory < 150 MB").verdict).toBe("regressed");
  });

  test.each(METRICS)(
    "$name is compared in the right direction, under each of its aliases",
    (metric) => {
      const { name, unit, aliases, better } = metric;
      const [low, high] = [0.1, 0.2].map((value): RunSet => {
        const values = [1, 2, 3, 4, 5, 6].map((run) => value + run / 1000);
        const runs = { ...base.metrics[0]!, name: `db fillrandom ${name}`, metricName: name, unit };
        return roundTripBaseline({ ...base, metrics: [{ ...runs, values }] });
      });
      for (const alias of [name, ...aliases]) {
        const { verdict } = runGate(low!, high!, `${alias} within 20 %`);
        expect(verdict, alias).toBe(better === "lower" ? "regressed" : "improved");
      }
    },
  );

  test("such as stats.files fails on a change in either direction, and takes two limits", () => {
    const [few, many] = [10, 20].map((files) =>
      generateRunSet(1, { over: () => ({ stats: { files } }) }),
    );
    expect(runGate(roundTripBaseline(few!), many!, "stats.files").verdict).toBe("regressed");
    expect(runGate(many!, few!, "stats.files").verdict).toBe("regressed");
    expect(runGate(few!, few!, "stats.files <= 10", "stats.files >= 10").verdict).toBe("unchanged");
    expect(runGate(few!, few!, "stats.files < 30", "stats.files > 11").verdict).toBe("regressed");
  });

  test("does not pass if it is missing on one side", () => {
    const old = keepSpeedMetrics(base);
    const found = runGate(old, base, "p99", "memory");
    expect(found.verdict).toBe("insufficient");
    expect(formatGateText(found)).toContain("base has no peakAnonymousBytes");
    expect(runGate(base, old, "memory < 1 GB").verdict).toBe("insufficient");
    expect(runGate(old, base, "memory < 1 GB").verdict).toBe("unchanged");
    expect(() => runGate(old, old, "p99", "memory")).toThrow('no metric matches "memory"');
  });

  test("does not pass if it is unusable in one run, while speed is still compared", () => {
    const over = (run: number) => ({
      stats: { writeAmplification: 3, compactionDebtBytes: run === 4 ? 1e9 : 0 },
    });
    const set = generateRunSet(1, { over });
    const found = runGate(set, set, "opsPerSec", "writeAmplification < 5x");
    expect(found.metrics.map(({ verdict }) => verdict)).toEqual(["unchanged", "insufficient"]);
    expect(found.metrics[1]!.reason).toContain("1 of 10 runs of head: compactions were behind");
  });

  const speed = ["opsPerSec", "p99", "p50", "mean", "p95", "p999", "max"];
  test.each([
    ["memory within 20 %", ["peakAnonymousBytes"], "the metric"],
    ["fillrandom memory < 500 MB", ["peakAnonymousBytes"], "the metric"],
    ["memory", speed, "a store"],
    ["memory fillrandom within 3 %", speed, "a store"],
    ["memory < 5 ms", speed.slice(1), "a store"],
    ["memory > 50", ["opsPerSec"], "a store"],
    ["memory fillrandom p99", ["p99"], undefined],
    ["p99 memory < 5 ms", ["p99"], undefined],
    ["memory memory", ["peakAnonymousBytes"], undefined],
  ])("is distinguished from the engine named memory: %s", (text, gated, reading) => {
    const set = generateRunSet(1, { over: () => ({ engine: "memory" }) });
    const found = runGate(set, set, text);
    expect(listGated(found)).toEqual(gated);
    expect(/was read as (\w+ \w+)/.exec(found.notes.join())?.[1]).toBe(reading);
  });

  test.each([
    ["p99 = 5 ms", "= is allowed only in errors = 0"],
    ["errors = 1", "= is allowed only in errors = 0"],
    ["availability < 99 %", "its limit must use >"],
    ["staleReads < 5", "write 5 %"],
    ["cpu < 5 MB", "the supported units are ns"],
  ])("is rejected if invalid: %s", (text, reason) => {
    expect(parseMetricRequest(text)).toBeUndefined();
    expect(explainInvalidMetric(text)).toContain(reason);
  });
});

describe("a metric with zeros", () => {
  const faults = [{ kind: "kill", atMs: 1000, of: ["n1"] }];
  const createSetWithErrors = (errors: (run: number) => number) => {
    return generateRunSet(1, { over: (run) => ({ faults, errors: errors(run), succeeded: 1 }) });
  };
  const sets = {
    none: createSetWithErrors(() => 0),
    once: createSetWithErrors((run) => (run === 3 ? 7 : 0)),
    always: createSetWithErrors((run) => run),
  };

  test.each([
    ["none", "none", "errors", "unchanged"],
    ["none", "always", "errors", "regressed"],
    ["always", "none", "errors", "improved"],
    ["none", "once", "errors", "insufficient"],
    ["none", "none", "errors = 0", "unchanged"],
    ["none", "once", "errors = 0", "regressed"],
    ["none", "once", "errors <= 7", "unchanged"],
  ] as const)("from %s to %s, %s is %s", (before, after, text, verdict) => {
    const found = runGate(roundTripBaseline(sets[before]), sets[after], text);
    expect(found.verdict).toBe(verdict);
    expect(formatGateText(found) + formatGateJunit(found, "insufficient")).not.toMatch(
      /NaN|Infinity/,
    );
  });

  test("one run with errors fails gate ab without a second round", async () => {
    const found = await runGateAb((_, count) => {
      return { over: () => ({ faults, errors: count === 2 ? 1 : 0, succeeded: 1 }) };
    }, "errors = 0");
    expect(found.verdict).toBe("regressed");
  });
});

describe("a head that is faster because it does different work is not an improvement", () => {
  test("when its rows are not comparable, even in only one run of gate ab", async () => {
    const over = () => ({ incomparable: "it found 0 keys, whereas other stores found 400" });
    const found = runGate(base, generateRunSet(2, { nowMs: 0.1, over }));
    expect(found.verdict).toBe("insufficient");
    expect(found.notes.join()).toContain("it found 0 keys");
    const abTest = await runGateAb((side, count) => {
      return side === "base" ? EAGER : { nowMs: 0.1, ...(count === 2 && { over }) };
    });
    expect(abTest.verdict).toBe("insufficient");
  });

  test("when its reads find no keys, even with no other store in the result", () => {
    const blind = generateRunSet(2, { nowMs: 0.1, over: createReadOnlyOverride(0) });
    const found = runGate(
      roundTripBaseline(generateRunSet(1, { over: createReadOnlyOverride(1) })),
      blind,
    );
    expect(found.verdict).toBe("insufficient");
    expect(found.metrics[0]!.reason).toContain(
      "0 % of the reads found their record, compared with 100 %",
    );
    expect(runGate(generateRunSet(1, { over: createReadOnlyOverride(0) }), blind).verdict).toBe(
      "improved",
    );
  });

  test("unless the only difference is that the time limit ended its runs early", () => {
    const head = generateRunSet(2, { nowMs: 0.5, over: () => ({ cutShortOf: ROW.operations }) });
    expect(runGate(base, head).verdict).toBe("improved");
  });
});

test("a baseline of version 1, which splits its values and revisions, reads like today's", () => {
  const stored = JSON.parse(formatBaseline(base));
  const [{ figures, ...group }] = stored.groups;
  const { settledOpsPerSec, ...others } = figures;
  const read = (baselineVersion: number, fields: object) =>
    parseBaseline({ ...stored, baselineVersion, groups: [{ ...group, ...fields }] }, "");
  const current = read(2, { figures, revisions: { p99: 2, settledOpsPerSec: 3 } });
  expect(current.metrics.flatMap(({ revision }) => revision ?? [])).toEqual([2, 3]);
  const marks = { redefined: ["p99", "settledOpsPerSec"], revisions: { settledOpsPerSec: 3 } };
  expect(read(1, { figures: others, metrics: { settledOpsPerSec }, ...marks })).toEqual(current);
  expect(() => read(2, { figures: { p99: [-1] } })).toThrow(/figures: .* negative/);
});

describe("a history", () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-gate-metrics-"));
  afterAll(() => fs.rmSync(dir, { recursive: true }));
  let files = 0;

  /**
   * Writes a history of 14 results, the last 5 of which measure the version `after`, and returns
   * its path.
   */
  function writeHistory(before: Version, after: Version, keep = (set: RunSet, _: number) => set) {
    const file = path.join(dir, `${files++}.sqlite`);
    const sets = Array.from({ length: 14 }, (_, i) => {
      const set = generateRunSet(i, { ...(i < 9 ? before : after), runs: 2 });
      return keep({ ...set, commit: `c${i}`, startedAt: `2026-01-${10 + i}` }, i);
    });
    addToHistory(file, sets);
    return file;
  }

  function analyze(file: string, ...texts: string[]) {
    const wanted = parseAll(texts);
    const options = { settings: CHANGE_POINT_DEFAULTS, recent: 10, ...(wanted && { wanted }) };
    return findTrends(readHistory(file), options);
  }

  test.each([
    ["postponed compactions", EAGER, POSTPONING, "unchanged"],
    ["more work postponed than saved", EAGER, LAZY, "regressed"],
    ["a faster store", EAGER, { nowMs: 0.5 }, "improved"],
    [
      "no key found",
      { over: createReadOnlyOverride(1) },
      { nowMs: 0.5, over: createReadOnlyOverride(0) },
      "insufficient",
    ],
  ])("gets the right verdict for: %s", (_, before, after, verdict) => {
    expect(getOverallTrendVerdict(analyze(writeHistory(before, after)))).toBe(verdict);
  });

  test("reveals doubled memory and new errors, and charts them in their units", () => {
    const faults = [{ kind: "kill", atMs: 1000, of: ["n1"] }];
    const over = (errors: number) => () => ({ faults, errors });
    const file = writeHistory({ over: over(0) }, { memoryBytes: 2e8, over: over(3) });
    expect(getOverallTrendVerdict(analyze(file))).toBe("unchanged");
    const trends = analyze(file, "memory", "errors");
    expect(trends.map((trend) => [trend.verdict, toTrendChart(trend).y])).toEqual([
      ["regressed", "bytes"],
      ["regressed", "count"],
    ]);
    expect(formatTrends(trends)).toContain("  worse between c8 and c9: 0 to 3");
  });

  test("ignores a metric that some results are missing, unless it is named", () => {
    const file = writeHistory(EAGER, LAZY, (set, i) => (i < 9 ? keepSpeedMetrics(set) : set));
    expect(getOverallTrendVerdict(analyze(file))).toBe("improved");
    expect(formatTrends(analyze(file))).toContain("the metric is missing from 9 of 14 results");
    expect(getOverallTrendVerdict(analyze(file, "p99", "memory"))).toBe("insufficient");
    expect(() => analyze(file, "p99", "lostWrites")).toThrow('matches "lostWrites"');
  });

  test("reads a file with the tables of earlier releases, and leaves it unchanged", () => {
    const file = writeHistory(EAGER, EAGER);
    const trends = analyze(file);
    using database = new DatabaseSync(file);
    database.exec(`
      INSERT INTO other_metrics SELECT * FROM metrics WHERE figure != 'opsPerSec';
      DELETE FROM metrics WHERE figure != 'opsPerSec'`);
    expect(analyze(file)).toEqual(trends);
    for (const table of ["other_metrics", "saved_outputs", "adapters", "held_up"])
      database.exec(`DROP TABLE ${table}`);
    const bytes = fs.readFileSync(file);
    expect(analyze(file).map(({ name }) => name)).toEqual(["db fillrandom opsPerSec"]);
    expect(fs.readFileSync(file).equals(bytes)).toBe(true);
  });
});
