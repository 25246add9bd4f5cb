import { describe, expect, test } from "vitest";
import {
  buildComparisonSets,
  labelResults,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import { listContenders } from "../../../reports/analysis/verdict.ts";
import type { Loop, Result, Row } from "../../../reports/model/result.ts";
import { formatOverallVerdict, stateSetVerdict } from "../../../reports/text/verdict-text.ts";
import { ENVIRONMENT, makeResult, makeRow } from "../fixture.ts";

/**
 * Returns one verdict per comparison set: the runs that share a benchmark and its conditions. A set
 * has one group of runs per subject, which is a store with particular settings.
 */
function computeVerdicts(results: readonly Result[], labels?: readonly string[]) {
  const subjects = listReportSubjects(results, labelResults(results, labels));
  return buildComparisonSets(results, subjects).map(stateSetVerdict);
}

/** Creates one row per rate, numbered run 1, 2, ... */
function createRuns(engine: string, rates: readonly number[], over: Partial<Row> = {}): Row[] {
  const options = { engine, intervals: 2, operations: ["READ"] };
  return rates.map((opsPerSec, i) => makeRow({ ...options, run: i + 1, opsPerSec, over }));
}

function listRanks(rows: readonly Row[]): string[][] {
  const [only] = computeVerdicts([makeResult(rows)]);
  return only!.places.map((place) => place.map(({ group }) => group.subject.name));
}

/** The result has taken so little time that no number of runs is too long to be advised. */
const QUICK = { finishedAt: "2026-01-31T12:00:03.000Z" };

function formatVerdict(rows: readonly Row[]): string {
  return formatOverallVerdict(computeVerdicts([makeResult(rows, QUICK)])).replaceAll("\u202f", " ");
}

const BASIS = "Confidence: 95 %, from 3 runs of each.";

describe("a ranking", () => {
  test("states the lead with its confidence interval", () => {
    const rows = [...createRuns("lmdb", [50, 52, 54]), ...createRuns("hashlog", [100, 98, 110])];
    expect(listRanks(rows)).toEqual([["hashlog"], ["lmdb"]]);
    expect(formatVerdict(rows)).toBe(
      `hashlog was the fastest, 1.97 times as fast as lmdb (1.78 to 2.18). ${BASIS}`,
    );
  });

  test("finds a lead on a drifting machine, although the ranges overlap", () => {
    const rows = [...createRuns("lmdb", [50, 70, 100]), ...createRuns("hashlog", [61, 84, 119])];
    expect(listRanks(rows)).toEqual([["hashlog"], ["lmdb"]]);
  });

  test("is inconclusive for noisy runs, although their ranges do not overlap", () => {
    const rows = [...createRuns("lmdb", [50, 70, 89]), ...createRuns("hashlog", [120, 100, 90])];
    expect(listRanks(rows)).toEqual([["hashlog", "lmdb"]]);
    expect(formatVerdict(rows)).toBe(
      "hashlog was ahead, 1.51 times lmdb (0.51 to 4.46): too close to call, given the noise. " +
        `About 11 runs of each would decide. ${BASIS}`,
    );
  });

  test("calls stores equivalent only if the entire interval is within the margin", () => {
    const rows = [
      ...createRuns("lmdb", [100, 100.2, 100.1]),
      ...createRuns("hashlog", [102, 102.1, 102.3]),
    ];
    expect(formatVerdict(rows)).toBe(
      `hashlog and lmdb were the fastest, and are equivalent (within 5 %). ${BASIS}`,
    );
  });

  test("tells open rivals from slower stores within a shared first place", () => {
    const rows = [
      ...createRuns("a", [100, 101, 102]),
      ...createRuns("b", [99, 100, 101]),
      ...createRuns("c", [20, 21, 20]),
      ...createRuns("noisy", [15, 95, 40]),
    ];
    expect(listRanks(rows)).toEqual([["a", "b", "noisy", "c"]]);
    expect(formatVerdict(rows)).toBe(
      "a was ahead, 1.01 times b (0.33 to 3.07): too close to call, given the noise. " +
        "noisy may be as fast too. c is slower. " +
        `100 or more runs of each, or longer ones, would be needed to decide. ${BASIS}`,
    );
  });

  test("exposes its metric and the comparison of any two ranked groups", () => {
    const rows = [50, 100, 900].flatMap((rate, i) => {
      return createRuns(["lmdb", "hashlog", "null"][i]!, [rate, rate, rate]);
    });
    const [verdict] = computeVerdicts([makeResult(rows)]);
    const [lmdb, hashlog, harness] = verdict!.set.groups;
    expect(verdict!.metric.name).toBe("opsPerSec");
    expect(verdict!.compare(lmdb!, hashlog!)).toMatchObject({ verdict: "worse", ratio: 0.5 });
    expect(verdict!.compare(lmdb!, harness!)).toBeUndefined();
  });

  test("counts compaction time, even if an unranked store does not report it", () => {
    const createSettledRuns = (engine: string, rate: number, opsPerSec: number) => {
      return createRuns(engine, [rate, rate, rate], { settled: { ms: 1, opsPerSec } });
    };
    const rows = [...createSettledRuns("lazy", 1000, 20), ...createSettledRuns("eager", 100, 80)];
    const writing = [1, 2, 3].map((run) => makeRow({ engine: "x", run, opsPerSec: 5 }));
    const partial = writing.map((row) => ({ ...row, partial: true }));
    expect(formatVerdict([...rows, ...partial])).toMatch(
      /^eager was the fastest of those ranked, 4\.00 times as fast .* compactions included\./,
    );
    expect(formatVerdict([...rows, ...writing])).toMatch(
      /^lazy was .* Pending compactions are not counted/,
    );
  });

  test("excludes a store with a failed run under the same conditions", () => {
    const conditions = { properties: { skew: "0" }, factors: { skew: 0 } };
    const rows = [
      ...createRuns("lmdb", [50, 51, 52], conditions),
      ...createRuns("hashlog", [100, 101, 102], conditions),
      ...createRuns("lsm", [200, 201, 202], conditions),
    ];
    // A run that fails early has neither the engine's version nor the workload's properties.
    const early = { run: 4, failure: "killed", operations: 0, engineVersion: "" };
    const failed = (skew: number) => createRuns("lsm", [0], { ...early, factors: { skew } });
    expect(listRanks([...rows, ...failed(0)])).toEqual([["hashlog"], ["lmdb"]]);
    expect(formatVerdict([...rows, ...failed(0)])).toContain(
      "Not ranked: lsm (run 4 failed: killed).",
    );
    expect(listRanks([...rows, ...failed(1)])[0]).toEqual(["lsm"]);
  });

  test("requires several seeds in virtual time", () => {
    const rows = [
      ...createRuns("a", [50], { target: "sim" }),
      ...createRuns("b", [99], { target: "sim" }),
    ];
    expect(formatVerdict(rows)).toContain(
      "b was ahead, 1.98 times a, but another seed gives other values: no verdict.",
    );
  });

  test("excludes runs that the time limit ended early", () => {
    const rows = [
      ...createRuns("sqlite", [500, 510, 520], { cutShortOf: 1_000_000 }),
      ...createRuns("lmdb", [50, 52, 54]),
      ...createRuns("hashlog", [100, 90, 110]),
    ];
    expect(listRanks(rows)).toEqual([["hashlog"], ["lmdb"]]);
    expect(formatVerdict(rows)).toContain("Not ranked: sqlite (ended by the time limit)");
  });

  test("has a winner, although a place below it is shared", () => {
    const rows = [
      ...createRuns("hashlog", [1000, 1010, 1020]),
      ...createRuns("a", [40, 44, 42]),
      ...createRuns("b", [45, 41, 46]),
      ...createRuns("d", [2, 2, 2]),
    ];
    expect(listRanks(rows)).toEqual([["hashlog"], ["b", "a"], ["d"]]);
    expect(formatVerdict(rows)).toBe(
      `hashlog was the fastest, 23.0 times as fast as b (19.8 to 26.6). ${BASIS}`,
    );
  });

  test.each([1, 2])("is not given with %d runs, and the verdict explains why", (count) => {
    const rows = [
      ...createRuns("lmdb", [50, 51].slice(0, count)),
      ...createRuns("hashlog", [100, 101].slice(0, count)),
    ];
    expect(listRanks(rows)).toEqual([]);
    expect(formatVerdict(rows)).toMatch(/^hashlog was ahead, .* lmdb, but .*: no verdict\./);
    expect(formatVerdict(rows)).toContain("A ranking needs 3 runs of each store.");
    expect(formatVerdict(rows)).not.toContain("fastest");
  });

  test("is not given when one store has too few runs", () => {
    const rows = [...createRuns("lmdb", [50, 51, 52]), ...createRuns("hashlog", [100])];
    expect(formatVerdict(rows)).toBe("No ranking: each store needs 3 runs, but hashlog has 1 run.");
  });

  test("excludes the null engine, interrupted rows and rows with errors", () => {
    const rows = [
      ...createRuns("null", [9000, 9001, 9002]),
      ...createRuns("null valueBytes=10", [9500, 9501, 9502]),
      ...createRuns("lmdb", [50, 51, 52]),
      ...createRuns("hashlog", [100, 101, 102]),
      ...createRuns("rocksdb", [500, 501, 502], { partial: true }),
      ...createRuns("sqlite", [600, 601, 602], { errors: 2 }),
    ];
    expect(listRanks(rows)).toEqual([["hashlog"], ["lmdb"]]);
    const harness = "(it measures the harness, not a store)";
    const excluded = "rocksdb (interrupted), sqlite (2 operations failed).";
    expect(formatVerdict(rows)).toContain(
      `Not ranked: null ${harness}, null valueBytes=10 ${harness}, ${excluded}`,
    );
  });

  test("distinguishes errors in runs with faults from other errors", () => {
    const faults = [{ kind: "kill", atMs: 1000, of: ["redis-1"] }];
    const rows = createRuns("redis", [100], { errors: 20, faults });
    // Older rows have no `succeeded` field, and their rate includes failed operations.
    for (const row of rows) delete row.succeeded;
    expect(formatVerdict(rows)).toContain("redis (20 operations failed in a run with faults)");
  });

  test("reports losses instead of speed for runs with faults, worst store first", () => {
    const faults = [{ kind: "kill", atMs: 1000, of: ["redis-1"] }];
    // `gone` counts the acknowledged writes that the store lost.
    const createCheckedRuns = (name: string, gone: number, staleReads: number, errors = 0) => {
      const counts = { reads: 1000, staleReads, writes: 500, writesMissed: 0, lostUpdates: gone };
      const more = { gone, versionsBehindMax: 0, ownWritesMissed: 0, readsGoneBack: 0 };
      const staleness = { ...counts, ...more, interval: [0, 1] as [number, number] };
      return createRuns(name, [100], { errors, faults, staleness });
    };
    const rows = [
      ...createCheckedRuns("hashlog", 3, 20),
      ...createCheckedRuns("sqlite", 0, 10),
      ...createCheckedRuns("lmdb", 0, 0, 7),
    ];
    expect(formatVerdict(rows)).toBe(
      "Acknowledged writes were lost in 1 of 3 settings, reads were stale in 2, " +
        "and operations failed in 1. " +
        "hashlog: 3 of 500 acknowledged writes lost, 2.00 % of the reads stale. " +
        "sqlite: 1.00 % of the reads stale. " +
        "Without stale reads or lost writes: lmdb (7 operations failed).",
    );
  });

  test("counts lost writes from before the measurement separately", () => {
    const faults = [{ kind: "command", atMs: 1000, of: ["redis-cli flushall"] }];
    const counts = { reads: 0, staleReads: 0, writes: 430, writesMissed: 0, lostUpdates: 500 };
    const more = { gone: 70, goneEarlier: 430, versionsBehindMax: 0 };
    const staleness = { ...counts, ...more, ownWritesMissed: 0, readsGoneBack: 0 };
    const checked = { ...staleness, interval: [0, 1] as [number, number] };
    expect(formatVerdict(createRuns("redis", [100], { faults, staleness: checked }))).toBe(
      "Acknowledged writes were lost. " +
        "redis: 70 of 430 acknowledged writes lost, 430 writes from before the measurement lost.",
    );
  });

  test("is not given if only some stores recorded latencies", () => {
    const off: Partial<Row> = { perOperation: [], intervals: [] };
    const rows = [
      ...createRuns("lmdb", [50, 51, 52]),
      ...createRuns("hashlog", [100, 101, 102], off),
    ];
    for (const row of rows) if (row.engine === "hashlog") delete row.latencyNs;
    expect(formatVerdict(rows)).toContain("latencies were recorded for only some of the stores");
  });
});

describe("runs are not compared if they differ in", () => {
  test.each([
    ["durability", { durability: "sync" }],
    ["concurrency", { concurrency: 64 }],
    ["records", { records: 5 }],
    ["value size", { valueBytes: 5 }],
    ["cache", { cacheBytes: 5 }],
    ["benchmark", { benchmark: "workloadb" }],
  ] satisfies [string, Partial<Row>][])("%s", (_name, over) => {
    const rows = [
      ...createRuns("lmdb", [50, 51, 52]),
      ...createRuns("hashlog", [100, 101, 102], over),
    ];
    const found = computeVerdicts([makeResult(rows)]);
    expect(found).toHaveLength(2);
    for (const verdict of found) expect(verdict.places).toEqual([]);
    expect(new Set(found.map((verdict) => verdict.set.title)).size).toBe(2);
  });

  test("hardware", () => {
    const otherMachine = { ...ENVIRONMENT, cpuModel: "Other CPU" };
    const found = computeVerdicts([
      makeResult(createRuns("hashlog", [50, 51, 52])),
      makeResult(createRuns("hashlog", [100, 101, 102]), { environment: otherMachine }),
    ]);
    expect(found.map((verdict) => verdict.set.title)).toEqual([
      "workloada · Example CPU 3000",
      "workloada · Other CPU",
    ]);
  });
});

describe("an open loop", () => {
  const open = (invalid: boolean): Loop => ({
    kind: "open",
    arrivals: "poisson",
    ratePerSec: 1000,
    clients: 8,
    invalid,
  });
  const row = (engine: string, run: number, medianNs: number, invalid = false): Row =>
    makeRow({ engine, run, medianNs, loop: open(invalid), opsPerSec: 1000 });

  test("is ranked by the p99 of the response time, lowest first", () => {
    const rows = [1, 2, 3].flatMap((run) => [row("slow", run, 1e7), row("quick", run, 1000)]);
    expect(listRanks(rows)).toEqual([["quick"], ["slow"]]);
    expect(formatVerdict(rows)).toMatch(
      /^quick was the fastest; the p99 of slow is \d+ times as high/,
    );
  });

  test("excludes an invalid run from the ranking", () => {
    const rows = [1, 2, 3].flatMap((run) => [
      row("slow", run, 1e7),
      row("quick", run, 1000, run === 2),
    ]);
    expect(listRanks(rows)).toEqual([]);
    expect(formatVerdict(rows)).toContain("quick (invalid: the load generator was the bottleneck)");
  });
});

describe("the verdict over several comparison sets", () => {
  const createRunsLedBy = (engine: string, benchmark: string): Row[] => [
    ...createRuns(engine, [100, 101, 102], { benchmark }),
    ...createRuns("z", [50, 51, 52], { benchmark }),
  ];

  test("names a store that won all of them", () => {
    const rows = [
      ...createRunsLedBy("hashlog", "a"),
      ...createRunsLedBy("hashlog", "b"),
      ...createRunsLedBy("hashlog", "c"),
    ];
    expect(formatVerdict(rows)).toBe(`hashlog was the fastest in all three workloads. ${BASIS}`);
  });

  test("names each store's wins, and the tied and unranked sets", () => {
    const rows = [
      ...createRunsLedBy("hashlog", "a"),
      ...createRunsLedBy("hashlog", "b"),
      ...createRunsLedBy("lmdb", "c"),
      ...createRuns("x", [1, 2, 3], { benchmark: "d" }),
      ...createRuns("y", [1, 2, 3], { benchmark: "d" }),
      ...createRuns("x", [1, 2, 3], { benchmark: "e" }),
      ...createRuns("x", [10, 12, 11], { benchmark: "f" }),
      ...createRuns("y", [12, 10, 12], { benchmark: "f" }),
    ];
    expect(formatVerdict(rows)).toBe(
      "hashlog was the fastest in a and b, and lmdb in c; it is too close to call in f; " +
        "x and y tied for the lead in d; e is not ranked. For f, " +
        "100 or more runs of each, or longer ones, would be needed to " +
        `decide. ${BASIS}`,
    );
  });

  test("reports a clear lead, however many ties there are", () => {
    const createTiedRuns = (benchmark: string) => {
      return ["hashlog", "z"].flatMap((engine) => createRuns(engine, [1, 2, 3], { benchmark }));
    };
    expect(
      formatVerdict([
        ...createRunsLedBy("hashlog", "a"),
        ...createTiedRuns("b"),
        ...createTiedRuns("c"),
      ]),
    ).toContain("hashlog was the fastest in a; hashlog and z tied for the lead in b and c.");
    expect(formatVerdict([...createTiedRuns("b"), ...createTiedRuns("c")])).toBe(
      `hashlog and z tied for the lead in both workloads. ${BASIS}`,
    );
  });

  test("reports that nothing was measured if there are no rows", () => {
    expect(formatVerdict([])).toBe("Nothing was measured: the result has no rows.");
  });
});

test("results from one machine are compared by label, grouped by engine", () => {
  const results = [
    makeResult([...createRuns("hashlog", [50, 51, 52]), ...createRuns("lmdb", [5, 6, 7])]),
    makeResult([...createRuns("hashlog", [100, 101, 102])]),
  ];
  const [verdict] = computeVerdicts(results, ["before", "after"]);
  const names = verdict!.set.groups.map((group) => group.subject.name);
  expect(names).toEqual(["hashlog · before", "hashlog · after", "lmdb · before"]);
  expect(verdict!.text).toContain("hashlog · after was the fastest");
  expect(verdict!.text).toContain("Runs from different results were not interleaved");
});

test("duplicate result labels are made unique", () => {
  const result = makeResult([]);
  const title = "Engines under YCSB A, 2026-01-31 12:00:00 UTC";
  expect(labelResults([result, result])).toEqual([title, `${title} (2)`]);
  expect(labelResults([result, result], ["x"])).toEqual(["x", title]);
});

test("a store that another store beats is no contender, even in a shared first place", () => {
  const rows = [
    ...createRuns("lsm", [200, 201, 199, 200, 202, 200]),
    ...createRuns("hashlog", [100, 101, 99, 100, 101, 100]),
    ...createRuns("wild", [90, 260, 100, 250, 95, 240]),
  ];
  expect(listRanks(rows)).toEqual([["lsm", "wild", "hashlog"]]);
  const contenders = listContenders(computeVerdicts([makeResult(rows)])[0]!);
  expect(contenders.map(({ subject }) => subject.name)).toEqual(["lsm", "wild"]);
});

test("the summary names the comparison that a practical number of runs would decide", () => {
  const rows = Object.entries({ near: [130, 110, 125], far: [140, 60, 105] }).flatMap(
    ([benchmark, rates]) => [
      ...createRuns("a", rates, { benchmark }),
      ...createRuns("b", [100, 100, 100], { benchmark }),
    ],
  );
  expect(formatVerdict(rows)).toMatch(
    /too close to call\. For near, about \d runs of each would decide\. Confidence/,
  );
});

test("a store with pending compactions is not ranked when compactions are included", () => {
  const settle = (row: Row) => ({ ...row, settled: { ms: 1, opsPerSec: row.opsPerSec } });
  const never = createRuns("never", [900, 910, 905], { compactionLeftBytes: 2 ** 30 });
  expect(formatVerdict([...never, ...createRuns("eager", [100, 101, 99])].map(settle))).toContain(
    "Not ranked: never (1.00 GiB of compactions were still pending)",
  );
});

test("the verdict does not rule out data loss if some records could not be read", () => {
  const staleness = {
    reads: 10,
    staleReads: 0,
    writes: 10,
    gone: 0,
    unread: 4,
  } as Row["staleness"];
  const rows = createRuns("lsm", [1], {
    faults: [{ kind: "kill", atMs: 0, of: ["n1"] }],
    staleness,
  });
  expect(formatVerdict(rows)).toBe(
    "A loss of writes cannot be ruled out. " +
      "lsm: no loss was observed, but its runs are unusable (4 " +
      "records could not be read at the end).",
  );
});

test("runs that would take over a quarter of an hour are not advised", () => {
  const rows = [...createRuns("a", [130, 110, 125]), ...createRuns("b", [100, 100, 100])];
  const state = (over: Partial<Result>) => {
    return formatOverallVerdict(computeVerdicts([makeResult(rows, over)]));
  };
  const finishedAt = "2026-01-31T12:14:00.000Z";
  expect(state({ finishedAt })).toContain("The difference is too small to resolve in 15 minutes.");
  expect(state({ finishedAt })).not.toContain("would decide");
  // The break before a run is resumed does not count.
  const session = {
    startedAt: "2026-01-31T12:13:00.000Z",
    finishedAt,
    rowCount: 6,
    loadAverage: 0,
  };
  expect(state({ finishedAt, sessions: [session] })).toMatch(/About \d runs of each would decide/);
});
