// Evaluates claims (statements about results, such as "lsm opsPerSec > 1.5x lmdb") against rows
// whose true values are known. In a row's `staleness`, `gone` counts the acknowledged writes that
// the store lost, `goneEarlier` those lost before the measurement, and `unread` the records that
// could not be read back. `settled` is the throughput with pending compactions included.

import { expect, test } from "vitest";
import { groupIntoCells } from "../../../../bench/addons/claims/cells.ts";
import {
  evaluateClaims,
  type GivenClaim,
} from "../../../../bench/addons/claims/evaluate-claims.ts";
import { computeRerunVerdict } from "../../../../reports/analysis/claim-verdicts.ts";
import { claimSchema } from "../../../../reports/model/claims.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { buildClaimRows } from "../../../../reports/text/claim-text.ts";
import { Random } from "../../../../workloads/random.ts";

interface RowIdentity {
  readonly engine?: string;
  readonly benchmark?: string;
  readonly run?: number;
  readonly factors?: Record<string, string | number>;
}

function createRow(
  { engine = "lsm", benchmark = "workloada", run = 1, factors }: RowIdentity,
  more: object,
) {
  return {
    engine,
    benchmark,
    run,
    operations: 1000,
    opsPerSec: 1000,
    errors: 0,
    stats: {},
    records: 1000,
    valueBytes: 100,
    partial: false,
    ...(factors && { factors }),
    loop: { kind: "closed", clients: 1 },
    perOperation: [],
    ...more,
  } as unknown as Row;
}

/** Creates three runs per engine at the given rate, which vary by 0.1 %. */
function createRows(
  rates: Readonly<Record<string, number>>,
  more: Omit<RowIdentity, "engine"> = {},
): Row[] {
  return Object.entries(rates).flatMap(([engine, rate]) =>
    [1, 2, 3].map((run) => {
      const jitter = (run + engine.length) % 2;
      return createRow({ ...more, engine, run }, { opsPerSec: rate * (1 + 0.001 * jitter) });
    }),
  );
}

/** Evaluates claims against a plain list of rows. */
function evaluateRows(given: readonly GivenClaim[], rows: readonly Row[]) {
  return evaluateClaims(given, groupIntoCells(rows));
}

function evaluateVerdict(claim: string, rows: readonly Row[]) {
  return evaluateRows([{ claim }], rows)[0]!.verdict;
}

test.each([
  ["lsm opsPerSec > 1.5x lmdb", "holds"],
  ["lsm opsPerSec > 2.5x lmdb", "fails"],
  ["lsm opsPerSec > 2x lmdb", "undecided"],
  ["lsm opsPerSec within 1 % of 2000", "holds"],
  ["lsm opsPerSec within 5 % of 2x lmdb", "holds"],
  ["lsm opsPerSec within 5 % of lmdb", "fails"],
  ["opsPerSec > 900", "holds"],
  ["opsPerSec > 1500", "fails"],
  ["lsm opsPerSec is highest over engine", "holds"],
  ["lmdb opsPerSec is highest over engine", "fails"],
  ["lmdb opsPerSec is lowest over engine", "holds"],
])("%s: %s", (claim, verdict) => {
  expect(evaluateVerdict(claim, createRows({ lsm: 2000, lmdb: 1000 }))).toBe(verdict);
});

test("a claim is checked for each value of a setting that neither side names", () => {
  const rows = [100, 1024].flatMap((valueBytes) =>
    createRows({ lsm: 2000, lmdb: valueBytes }, { factors: { valueBytes } }),
  );
  const [all] = evaluateRows([{ claim: "lsm opsPerSec > 5x lmdb" }], rows);
  expect(all).toMatchObject({ verdict: "fails", unit: "times" });
  expect(all!.cases!.map(({ setting, verdict }) => [setting, verdict])).toEqual([
    ["valueBytes 100", "holds"],
    ["valueBytes 1024", "fails"],
  ]);
  expect(evaluateVerdict("value=100 lsm opsPerSec > 5x lmdb", rows)).toBe("holds");
});

test("two named configurations of an engine are compared, whatever their settings", () => {
  const createEntryRows = (engine: string, rate: number, tiered: string) => {
    return createRows({ [engine]: rate }, { factors: { "lsm.tiered": tiered } });
  };
  const rows = [
    ...createEntryRows("leveled", 1000, "false"),
    ...createEntryRows("tiered", 3000, "true"),
  ];
  expect(evaluateVerdict("engine=tiered opsPerSec > 2x leveled", rows)).toBe("holds");
  expect(evaluateVerdict("leveled opsPerSec is highest over engine", rows)).toBe("fails");
  // If both configurations have the same value of a setting, only the rows with that value are
  // compared.
  const more = [...rows, ...createEntryRows("leveled", 2000, "true")];
  expect(evaluateVerdict("engine=tiered opsPerSec > 2x leveled", more)).toBe("fails");
});

test.each([
  ["falls", [300, 200, 100], "holds"],
  ["falls", [300, 100, 200], "fails"],
  ["falls", [300, 300, 200], "holds"],
  ["falls", [100, 200, 300], "fails"],
  ["rises", [100, 200, 300], "holds"],
  ["rises", [300, 200, 100], "fails"],
])("opsPerSec %s along %j: %s", (direction, rates, verdict) => {
  const rows = rates.flatMap((rate, i) =>
    createRows({ lsm: rate }, { factors: { clients: 2 ** i } }),
  );
  expect(evaluateVerdict(`opsPerSec ${direction} with clients`, rows)).toBe(verdict);
});

test("a single run decides nothing, unless it is simulated and compared to a number", () => {
  const rows = ["lsm", "lmdb"].map((engine, i) =>
    createRow({ engine }, { opsPerSec: 1000 * (i + 1) }),
  );
  const virtual = rows.map((row) => ({ ...row, target: "sim" }));
  const claims = [{ claim: "lmdb opsPerSec > lsm" }, { claim: "lmdb opsPerSec > 1500" }];
  expect(evaluateRows(claims, rows)).toMatchObject([
    {
      verdict: "undecided",
      measured: 2,
      reason: "a single run cannot show the noise; add repeats",
    },
    { verdict: "undecided", measured: 2000 },
  ]);
  expect(evaluateRows(claims, virtual)).toMatchObject([
    { verdict: "undecided", reason: "a single seed cannot show the noise; add repeats" },
    { verdict: "holds", reason: "with this seed" },
  ]);
});

/** Creates three identical runs per engine, as virtual time with a fixed latency would. */
function makeExactRows(rates: Readonly<Record<string, number>>, more: object = {}): Row[] {
  return Object.entries(rates).flatMap(([engine, opsPerSec]) => {
    return [1, 2, 3].map((run) => createRow({ engine, run }, { opsPerSec, ...more }));
  });
}

test.each([
  ["lsm opsPerSec > 3000", "fails"],
  ["lsm opsPerSec >= 3000", "holds"],
  ["lsm opsPerSec < 3x lmdb", "fails"],
  ["lsm opsPerSec <= 3x lmdb", "holds"],
  ["lsm opsPerSec > twin", "fails"],
  ["lsm opsPerSec is highest over engine", "fails"],
  ["lmdb opsPerSec is lowest over engine", "holds"],
])("exactly at its bound, %s: %s", (claim, verdict) => {
  expect(evaluateVerdict(claim, makeExactRows({ lsm: 3000, twin: 3000, lmdb: 1000 }))).toBe(
    verdict,
  );
});

test("a flat line neither rises nor falls", () => {
  const rows = [1, 2].flatMap((clients) => makeExactRows({ lsm: 7 }, { factors: { clients } }));
  expect(evaluateVerdict("opsPerSec rises with clients", rows)).toBe("fails");
  expect(evaluateVerdict("opsPerSec falls with clients", rows)).toBe("fails");
});

test.each([
  ["lostWrites > 0", "fails", "holds"],
  ["staleReads > 0", "fails", "holds"],
  ["errors > 0", "fails", "holds"],
  ["lostWrites = 0", "holds", "fails"],
  ["staleReads = 0 %", "holds", "fails"],
  ["errors <= 0", "holds", "fails"],
  ["errors < 0", "holds", "fails"],
  ["stats.stalls = 0", "holds", "fails"],
])("%s %s if nothing was counted, and %s after one event", (claim, never, once) => {
  const rows = (events: number) => {
    return [0, events, 0].map((count, i) => {
      const staleness = { reads: 500, staleReads: count, writes: 500, gone: count };
      const errors = claim.startsWith("errors") ? count : 0;
      return createRow({ run: i + 1 }, { staleness, errors, stats: { stalls: count } });
    });
  };
  expect([evaluateVerdict(claim, rows(0)), evaluateVerdict(claim, rows(1))]).toEqual([never, once]);
});

test("a claim of zero events shows the upper bound, and `< 0` means `= 0`", () => {
  const rows = [createRow({}, { staleness: { reads: 1000, staleReads: 0 } })];
  expect(evaluateRows([{ claim: "staleReads < 0" }], rows).flatMap(buildClaimRows)).toEqual([
    ["staleReads < 0", "holds", "0 % (0 % to 0.38 %); none of 1,000", ""],
  ]);
});

test("lost writes include earlier ones, and are undecided if records were not read", () => {
  const evaluateWith = (more: object) => {
    const staleness = { writes: 500, gone: 0, ...more };
    return evaluateVerdict("lostWrites = 0", [createRow({}, { staleness })]);
  };
  const verdicts = [{}, { goneEarlier: 2 }, { unread: 3 }].map(evaluateWith);
  expect(verdicts).toEqual(["holds", "fails", "undecided"]);
});

test("reads are not treated as independent samples if the runs disagree", () => {
  const rows = (...counts: number[]) => {
    return counts.map((staleReads, i) => {
      return createRow({ run: i + 1 }, { staleness: { reads: 10_000, staleReads } });
    });
  };
  expect(evaluateVerdict("staleReads < 21 %", rows(1990, 2010, 2000))).toBe("holds");
  expect(evaluateVerdict("staleReads < 21 %", rows(1000, 3000, 2000))).toBe("undecided");
});

test("an infinite ratio (to a value of zero) survives a JSON round trip", () => {
  const rows = [0, 50].flatMap((errors) => {
    return [1, 2, 3].map((run) => createRow({ engine: `e${errors}`, run }, { errors }));
  });
  const [claim] = JSON.parse(JSON.stringify(evaluateRows([{ claim: "e50 errors > e0" }], rows)));
  expect(buildClaimRows(claimSchema.parse(claim))).toEqual([
    ["e50 errors > e0", "holds", "infinity", ""],
  ]);
});

test("a throughput claim warns if including compactions changes its verdict", () => {
  const rows = createRows({ lazy: 10_000, eager: 1000 }).map((row) => {
    const opsPerSec = row.engine === "lazy" ? row.opsPerSec / 40 : row.opsPerSec;
    return { ...row, settled: { ms: 1, opsPerSec } };
  });
  const given = ["lazy opsPerSec > eager", "lazy settledOpsPerSec > eager", "lazy opsPerSec > 9"];
  const [busy, settled, both] = evaluateRows(
    given.map((claim) => ({ claim })),
    rows,
  );
  expect(busy!.verdict).toBe("holds");
  expect(busy!.warning).toContain(
    "with compactions included (settledOpsPerSec), the claim fails: 0.25x",
  );
  expect(settled!.verdict).toBe("fails");
  expect(settled!.warning).toContain(
    "without pending compactions (opsPerSec), the claim holds: 10.0x",
  );
  expect(both!.warning).toBeUndefined();
});

test("a claim about an engine that found no keys is undecided", () => {
  const rows = createRows({ blind: 139_000, a: 1000 }).map((row) => {
    return row.engine === "blind" ? { ...row, incomparable: "it found 0 keys" } : row;
  });
  expect(evaluateRows([{ claim: "blind opsPerSec > 2x a" }], rows)).toMatchObject([
    { verdict: "undecided", reason: "not comparable: it found 0 keys" },
  ]);
});

test("a claim over several settings shows their range and worst case, in any order", () => {
  const rows = [1000, 20, 100].flatMap((valueBytes) => {
    const rates = { lsm: valueBytes === 100 ? 2000 : 3000 + valueBytes, lmdb: 1000 };
    return makeExactRows(rates, { factors: { valueBytes } });
  });
  const given = [{ claim: "lsm opsPerSec > lmdb" }];
  const [claim] = evaluateRows(given, rows);
  expect(evaluateRows(given, rows.toReversed())).toEqual([claim]);
  expect(claim!.cases!.map(({ setting }) => setting.split(" ")[1])).toEqual(["20", "100", "1000"]);
  expect(buildClaimRows(claim!)[0]![2]).toBe("2.00x to 4.00x; worst with valueBytes 100: 2.00x");
});

test("an undecided claim states how many runs would decide it", () => {
  const rows = [1000, 1300, 1050].flatMap((opsPerSec, i) => [
    createRow({ run: i + 1 }, { opsPerSec }),
    createRow({ engine: "lmdb", run: i + 1 }, {}),
  ]);
  const given = [{ claim: "lsm opsPerSec > lmdb" }, { claim: "lsm opsPerSec < 1.4x lmdb" }];
  expect(evaluateRows(given, rows).map(({ reason }) => reason)).toEqual([
    "about 20 runs of each would decide",
    "about 6 runs of each would decide",
  ]);
  const repeatSeconds = 60;
  expect(
    evaluateClaims(given, groupIntoCells(rows), repeatSeconds).map(({ reason }) => reason),
  ).toEqual([
    "the difference is too small to resolve in 15 minutes",
    "about 6 runs of each would decide",
  ]);
});

test("deterministic settings do not narrow the interval of a setting that varies", () => {
  const createPlacementRows = (tokens: number, spreads: readonly number[]) => {
    return spreads.map((spread, i) => {
      const identity = {
        engine: "computed",
        benchmark: "placement",
        run: i + 1,
        factors: { tokens },
      };
      // A "computed" row comes from a model instead of a benchmark, with its metrics in `figures`.
      return createRow(identity, { target: "computed", figures: { spread } });
    });
  };
  const varying = createPlacementRows(1, [0.8, 1.2, 0.9, 1.1]);
  const certain = [2, 3, 4, 5, 6, 7, 8, 9].flatMap((tokens) =>
    createPlacementRows(tokens, [1, 1, 1, 1]),
  );
  const claim = "tokens=1 spread within 25 % of 100 %";
  const alone = evaluateRows([{ claim }], varying)[0]!;
  expect(alone.verdict).toBe("undecided");
  expect(evaluateRows([{ claim }], [...varying, ...certain])[0]).toEqual(alone);
  expect(evaluateVerdict("tokens=9 spread within 1 % of 100 %", certain)).toBe("holds");
});

test("stale reads get an interval from their counts, and can be compared to a model", () => {
  const row = (staleReads: number, staleFraction: number) => {
    const staleness = { reads: 10_000, staleReads, predicted: { staleFraction, from: "lan" } };
    return createRow({}, { staleness });
  };
  const claim = "staleReads within 2 points of predicted";
  expect(evaluateVerdict(claim, [row(1000, 0.1)])).toBe("holds");
  expect(evaluateVerdict(claim, [row(1000, 0.15)])).toBe("fails");
  expect(evaluateVerdict(claim, [row(1000, 0.12)])).toBe("undecided");
  expect(evaluateVerdict("staleReads < 12 %", [row(1000, 0)])).toBe("holds");
});

test("an amplification claim is undecided while compactions are behind", () => {
  const rows = (compactionDebtBytes: number) =>
    [1, 2, 3].map((run) => {
      return createRow(
        { run },
        { stats: { writeAmplification: 5 + run / 1000, compactionDebtBytes } },
      );
    });
  expect(evaluateVerdict("writeAmplification < 8", rows(0))).toBe("holds");
  const [behind] = evaluateRows([{ claim: "writeAmplification < 8" }], rows(50_000));
  expect(behind).toMatchObject({ verdict: "undecided", reason: "compactions were behind" });
});

test("a setting without a prediction does not hide the advice to add repeats", () => {
  const rows = ["mine", "leveled"].map((policy) => {
    const stats = { bytesWritten: { table: 100, compaction: 400 } };
    const model = policy === "mine" ? { doesNotApply: "" } : { tableWriteAmplification: 5 };
    return createRow({ factors: { "lsm.compaction": policy } }, { stats, model });
  });
  const [claim] = evaluateRows(
    [{ claim: "tableWriteAmplification within 20 % of predicted" }],
    rows,
  );
  expect(claim!.reason).toBe("a single run cannot show the noise; add repeats");
  expect(claim!.cases!.map(({ lacks }) => lacks)).toEqual([undefined, "prediction"]);
  expect(buildClaimRows(claim!).map(([, , text]) => text)).toEqual([
    `5.00x; worst with lsm.compaction leveled: 5.00x; ${claim!.reason}`,
    `5.00x; ${claim!.reason}`,
    "no prediction is available",
  ]);
});

test("a run that failed or was cut short leaves a claim undecided, with the reason", () => {
  const rows = createRows({ lsm: 2000, lmdb: 1000 });
  const [first, ...others] = rows as [Row, ...Row[]];
  const claim = "lsm opsPerSec > lmdb";
  const getReasonWith = (more: Partial<Row>) => {
    return evaluateRows([{ claim }], [{ ...first, ...more }, ...others])[0]!.reason;
  };
  expect(getReasonWith({ failure: "disk full" })).toBe("run 1 failed: disk full");
  expect(getReasonWith({ partial: true })).toBe("interrupted");
});

test.each([
  ["lsn opsPerSec > lmdb", 'unknown selector "lsn"; did you mean "lsm"?'],
  ["lsm opsPerSek > lmdb", 'unknown metric "opsPerSek"; did you mean "opsPerSec"?'],
  [
    "p99 < 5 MB",
    "5 MB is not a valid value for p99; the supported units are ns, us, µs, ms, s, min",
  ],
  ["lsm opsPerSec > p99", "opsPerSec and p99 have different units"],
  ["opsPerSec > 1,000", '"1,000" could mean 1 or 1000; write one of these'],
  ["clients=3 opsPerSec > 5", 'unknown setting "clients"'],
  ["opsPerSec", "has no comparison"],
  ["lsm opsPerSec fals with valueBytes", "has no comparison; examples: `lsm opsPerSec >"],
  ["lsm opsPerSec > 1.5 lmdb", "for a ratio, append x, such as 1.5x"],
  ["opsPerSec within 3 %", 'has a tolerance but no "of" value'],
  ["lsm opsPerSec = lmdb", "use `opsPerSec within 5 % of lmdb`"],
  ["errors = 3", "use `errors within 5 % of 3`"],
  ["p99 == 0", "use `p99 within 5 % of 0`"],
  ["opsPerSec is highest over engine", "which engine is claimed to be the highest"],
  ["opsPerSec rises with engine", "a trend requires at least two numeric values of engine"],
  ["p99 within 3 % of predicted", "p99 has no prediction model"],
])("rejects %s: %s", (claim, message) => {
  expect(() => evaluateRows([{ claim }], createRows({ lsm: 2000, lmdb: 1000 }))).toThrow(message);
});

test("a word that matches two settings is rejected with an error that lists both", () => {
  const factors = { "lsm.mode": "fast", "rocksdb.mode": "fast" };
  const rows = [createRow({ factors }, {})];
  expect(() => evaluateRows([{ claim: "fast opsPerSec > 5" }], rows)).toThrow(
    '"fast" is ambiguous; use lsm.mode=fast or rocksdb.mode=fast',
  );
});

/** The relative standard deviation between runs, for each engine. */
const EQUAL_NOISE = { a: 0.05, b: 0.05, c: 0.05, d: 0.05 };
const UNEQUAL_NOISE = { a: 0.1, b: 0.1, c: 0.02, d: 0.02, e: 0.02, f: 0.02, g: 0.02, h: 0.02 };

/**
 * Simulates experiments in which the engines truly differ by `difference`. Returns the fraction of
 * experiments with a wrong verdict, and the fraction of claims that hold.
 */
function simulate(
  deviations: Readonly<Record<string, number>>,
  repeats: number,
  difference: number,
  random: Random,
) {
  const normal = () => {
    const u = 1 - random.nextDouble();
    const v = random.nextDouble();
    return Math.sqrt(-2 * Math.log(u)) * Math.cos(2 * Math.PI * v);
  };
  const claims = [{ claim: "a opsPerSec > b" }, { claim: "c opsPerSec < d" }];
  const experiments = 400;
  let wrong = 0;
  let found = 0;
  for (let experiment = 0; experiment < experiments; experiment++) {
    // In some repeats, the machine is slower for all engines.
    const slower = Array.from({ length: repeats }, () => 0.1 * normal());
    const rows = Object.entries(deviations).flatMap(([engine, deviation]) =>
      slower.map((drift, i) => {
        const level = engine === "a" || engine === "d" ? 1 + difference : 1;
        const opsPerSec = 1000 * level * Math.exp(drift + deviation * normal());
        return createRow({ engine, run: i + 1 }, { opsPerSec });
      }),
    );
    const verdicts = evaluateRows(claims, rows).map(({ verdict }) => verdict);
    if (verdicts.includes(difference === 0 ? "holds" : "fails")) wrong++;
    found += verdicts.filter((verdict) => verdict === "holds").length / claims.length;
  }
  return { wrong: wrong / experiments, found: Math.round((20 * found) / experiments) / 20 };
}

test("at most 5 % of experiments have a wrong verdict, and true differences are found", () => {
  const random = new Random(39);
  const table = [3, 5, 10].map((repeats) => {
    const all = [0, 0.1, 0.2, 0.5].map((gap) => simulate(EQUAL_NOISE, repeats, gap, random));
    for (const { wrong } of all) expect(wrong).toBeLessThanOrEqual(0.05);
    return [repeats, ...all.slice(1).map(({ found }) => found)];
  });
  expect(table).toEqual([
    [3, 0.3, 0.8, 1],
    [5, 0.6, 1, 1],
    [10, 0.95, 1, 1],
  ]);
});

test.each([3, 5, 10])(
  "at most 5 % have a wrong verdict with unequal variances and %i repeats",
  (repeats) => {
    const random = new Random(39);
    for (const difference of [0, 0.1, 0.2, 0.5]) {
      const { wrong } = simulate(UNEQUAL_NOISE, repeats, difference, random);
      expect(wrong).toBeLessThanOrEqual(0.05);
    }
  },
);

test.each([
  ["lostWrites < 1", [0, 0, 1, 0, 0], "fails"],
  ["lostWrites <= 5", [0, 0, 1, 0, 0], "holds"],
  ["lostWrites < 3", [7], "fails"],
  ["lostWrites < 3", [0], "undecided"],
])("a limit on events applies to each run: %s of %j %s", (claim, counts, verdict) => {
  const rows = counts.map((gone, i) =>
    createRow({ run: i + 1 }, { staleness: { writes: 99, gone } }),
  );
  expect(evaluateVerdict(claim, rows)).toBe(verdict);
});

test.each([
  ["a errors > 0.5x b", "fails"],
  ["a errors < 2x b", "fails"],
  ["a errors <= 0.5x b", "holds"],
  ["a stats.delta > b", "undecided"],
  ["a stats.delta = 0", "fails"],
  ["a stats.delta <= 0", "holds"],
])("with zero and negative values, %s: %s", (claim, verdict) => {
  const rows = Object.entries({ a: -10, b: -5 }).flatMap(([engine, delta]) => {
    return makeExactRows({ [engine]: 1000 }, { stats: { delta } });
  });
  expect(evaluateVerdict(claim, rows)).toBe(verdict);
});

test("a rerun fails if a claim holds that failed in the original", () => {
  const claim = { claim: "p50 < 1 ms", unit: "ns", before: "fails" } as const;
  expect(computeRerunVerdict([{ ...claim, verdict: "holds" }])).toBe("fails");
  expect(computeRerunVerdict([{ ...claim, verdict: "fails" }])).toBe("holds");
});
