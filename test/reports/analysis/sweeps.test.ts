import { expect, test } from "vitest";
import { listReportSubjects } from "../../../reports/analysis/groups.ts";
import { findSweeps } from "../../../reports/analysis/sweeps.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { upgradeResult } from "../../../reports/stored/upgrade.ts";
import { makeResult, makeRow } from "../fixture.ts";

/** The values that a run had for the settings that its experiment varies. */
type Factors = NonNullable<Row["factors"]>;

function createRowWithFactors(factors: Factors, over: Partial<Row> = {}): Row {
  const engine = String(factors.engine ?? "lsm");
  return makeRow({ engine, intervals: 2, over: { factors, ...over } });
}

function findRowSweeps(rows: readonly Row[], over: Partial<Result> = {}) {
  return findSweeps(listReportSubjects([upgradeResult(makeResult(rows, over))], [""]));
}

/**
 * Describes each sweep as its title, its setting and its lines. A line is its label followed by "x:
 * number of runs" for each point.
 */
function describeSweeps(rows: readonly Row[], over: Partial<Result> = {}) {
  return findRowSweeps(rows, over).map(({ title, setting, lines }) => {
    const points = lines.map((line) => {
      return [line.label, ...line.points.map(({ x, rows }) => `${x}: ${rows.length}`)].join(" ");
    });
    return [title, setting, ...points];
  });
}

const SIZES = [1024, 64, 256];

test("a sweep has one line per engine and one point per value, in ascending order", () => {
  const rows = ["lsm", "hashlog", "null"].flatMap((engine) => {
    return SIZES.flatMap((valueBytes) => {
      return [1, 2].map((run) => createRowWithFactors({ engine, valueBytes }, { run, valueBytes }));
    });
  });
  expect(describeSweeps(rows)).toEqual([
    ["workloada", "valueBytes", "lsm 64: 2 256: 2 1024: 2", "hashlog 64: 2 256: 2 1024: 2"],
  ]);
  const two = rows.filter(({ valueBytes }) => valueBytes !== 256);
  expect(describeSweeps(two), "two values are too few for a sweep").toEqual([]);
});

test("an unswept setting splits the lines; a second swept setting splits the charts", () => {
  const settings = ["true", "false"].flatMap((tiered) => {
    return SIZES.flatMap((valueBytes) => {
      return [1, 2, 3, 4].map((clients) => ({ "lsm.tiered": tiered, valueBytes, clients }));
    });
  });
  const charts = describeSweeps(settings.map((each) => createRowWithFactors(each)));
  expect(charts.map(([title, setting]) => [title, setting])).toEqual([
    ["workloada, valueBytes=64 B".replace(" B", "\u202fB"), "clients"],
    ["workloada, valueBytes=256 B".replace(" B", "\u202fB"), "clients"],
    ["workloada, valueBytes=1.00 KiB".replace(" K", "\u202fK"), "clients"],
  ]);
  expect(charts[0]!.slice(2)).toEqual([
    "lsm tiered=true 1: 1 2: 1 3: 1 4: 1",
    "lsm tiered=false 1: 1 2: 1 3: 1 4: 1",
  ]);
});

test("a setting that is derived from the swept setting is ignored", () => {
  const rows = [1, 2, 3].map((size) =>
    createRowWithFactors({ memoryBytes: 4 * size, cacheBytes: size }),
  );
  expect(describeSweeps(rows)).toEqual([["workloada", "memoryBytes", "lsm 4: 1 8: 1 12: 1"]]);
});

test("a value at which all runs failed becomes a gap, with the reason", () => {
  const failure = "ENGINE_NO_SPACE: the disk is full";
  const rows = SIZES.map((valueBytes) => {
    return createRowWithFactors(
      { valueBytes },
      valueBytes === 256 ? { failure, operations: 0 } : {},
    );
  });
  const [sweep] = findRowSweeps(rows);
  expect(sweep!.lines[0]!.points.map((point) => point.failure)).toEqual([
    undefined,
    failure,
    undefined,
  ]);
});

test("computed rows form one sweep, even if their numbers of sampled rings differ", () => {
  const rows = [1, 10, 100].map((tokens) => {
    // `rings` is the number of sampled token rings, and `figures` holds the calculated metrics.
    const factors = { strategy: "plain-random", tokens, rings: 101 - tokens };
    return makeRow({ engine: "computed", over: { factors, figures: { spread: 1 / tokens } } });
  });
  expect(describeSweeps(rows)).toEqual([["workloada", "tokens", " 1: 1 10: 1 100: 1"]]);
});

test("rows of the `choose` command, named after their factors, form one sweep", () => {
  const rows = [64, 256, 1024].flatMap((valueBytes) => {
    const factors = { value: `${valueBytes}` };
    const benchmark = `value ${valueBytes}`;
    return ["lsm", "lmdb"].map((engine) => {
      return makeRow({ engine, benchmark, intervals: 2, over: { factors, valueBytes } });
    });
  });
  expect(describeSweeps(rows, { choices: {} })).toEqual([
    ["all combinations", "valueBytes", "lsm 64: 1 256: 1 1024: 1", "lmdb 64: 1 256: 1 1024: 1"],
  ]);
});

test("rows of `npm start` form one sweep per workload", () => {
  const rows = [1, 4, 16].flatMap((clients) => {
    return ["workloada", "workloadc"].map((workload) => {
      const over = { factors: { clients: `${clients}` }, concurrency: clients };
      return makeRow({ benchmark: `${workload}, clients ${clients}`, intervals: 2, over });
    });
  });
  expect(describeSweeps(rows, { choices: {} })).toEqual(
    ["workloada", "workloadc"].map((name) => [name, "clients", "hashlog 1: 1 4: 1 16: 1"]),
  );
});

test("rows without factors form sweeps over their fields", () => {
  const cores = [1, 2, 4].map((count) => {
    const elapsedNs = count === 4 ? 1e8 : 1e10;
    return makeRow({ engine: "lmdb", intervals: 2, over: { cores: count, elapsedNs } });
  });
  expect(
    describeSweeps(cores),
    "a run that is too short does not show the effect of cores",
  ).toEqual([["workloada", "cores", "lmdb 1: 1 2: 1 4: 0"]]);
});

test("the knee maximises throughput / latency, and requires a point beyond it", () => {
  const createRowAtRate = (ratePerSec: number) => {
    const opsPerSec = Math.min(ratePerSec, 500);
    const mean = ratePerSec < 500 ? 1e6 : 1e9;
    const latencyNs = { mean, p50: mean, p95: mean, p99: mean, p999: mean, max: mean };
    return createRowWithFactors({ rate: ratePerSec }, { opsPerSec, latencyNs });
  };
  const findKnee = (...rates: number[]) =>
    findRowSweeps(rates.map(createRowAtRate))[0]!.lines[0]!.knee;
  expect(findKnee(100, 400, 500, 800)).toBe(1);
  expect(findKnee(100, 200, 300)).toBeUndefined();
});

test("a workload of an experiment may be named like one of its factors", () => {
  const rows = [1, 10, 100].map((batch) =>
    createRowWithFactors({ batch }, { benchmark: "batch 10" }),
  );
  expect(describeSweeps(rows)).toEqual([["batch 10", "batch", "lsm 1: 1 10: 1 100: 1"]]);
});

test("a factor of `choose` may contain the separator of the names", () => {
  const rows = SIZES.map((valueBytes) => {
    const factors = { value: `${valueBytes}`, workload: "a, b.ts" };
    const benchmark = `value ${valueBytes}, workload a, b.ts`;
    return createRowWithFactors(factors, { benchmark, plainBenchmark: "", valueBytes });
  });
  expect(describeSweeps(rows, { choices: {} })[0]![0]).toBe("all combinations");
});
