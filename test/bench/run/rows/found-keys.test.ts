import { expect, test } from "vitest";
import { markFoundKeys } from "../../../../bench/run/rows/found-keys.ts";
import { findMissedReads } from "../../../../reports/analysis/validity.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { Random } from "../../../../workloads/random.ts";
import { makeRow } from "../../../reports/fixture.ts";

const RECORDS = 1_000_000;

interface EngineHits {
  readonly engine: string;
  readonly hits: number;
  /** Fields to override in the engine's row. */
  readonly over?: Partial<Row>;
}

/** Returns the engines whose rows of the given benchmark are marked as incomparable. */
function listMarkedEngines(benchmark: string, results: readonly EngineHits[]): string[] {
  const rows = results.map(({ engine, hits, over }) => {
    const records = over?.records ?? RECORDS;
    const returns = { OK: hits, NOT_FOUND: records - hits };
    const perOperation = [{ operation: "READ", count: records, returns }];
    return makeRow({
      engine,
      benchmark,
      over: { records, operations: records, perOperation, ...over },
    });
  });
  const incomparable = markFoundKeys(rows).filter(({ incomparable }) => incomparable !== undefined);
  return incomparable.map(({ engine }) => engine);
}

test("an engine with wrong results casts no doubt on a correct one", () => {
  const over = { checks: { results: { verdict: "failed" } } } as const;
  const wrong = { engine: "wrong", hits: 800_000, over };
  expect(listMarkedEngines("readrandom", [{ engine: "a", hits: RECORDS }, wrong])).toEqual([]);
});

test("an engine whose hit count differs from the others by over 1 % is marked", () => {
  const usual = [
    { engine: "a", hits: 632_000 },
    { engine: "b", hits: 632_500 },
  ];
  expect(listMarkedEngines("readrandom", [...usual, { engine: "c", hits: 1_000_000 }])).toEqual([
    "c",
  ]);
  expect(listMarkedEngines("readrandom", [...usual, { engine: "c", hits: 625_000 }])).toEqual([
    "c",
  ]);
  expect(listMarkedEngines("readrandom#2", [...usual, { engine: "c", hits: 627_000 }])).toEqual([]);
  expect(
    listMarkedEngines("readmissing", [
      { engine: "a", hits: 0 },
      { engine: "b", hits: 0 },
    ]),
  ).toEqual([]);
});

test("if two engines disagree, both are marked, since either may be wrong", () => {
  const two = [
    { engine: "a", hits: 632_000 },
    { engine: "b", hits: 1_000_000 },
  ];
  expect(listMarkedEngines("readseq", two)).toEqual(["a", "b"]);
});

test("chance differences in small runs, and rows that cannot be compared, are not marked", () => {
  const ours = { engine: "a", hits: 620, over: { records: 1000 } };
  expect(listMarkedEngines("readrandom", [ours, { ...ours, engine: "b", hits: 650 }])).toEqual([]);
  const a = { engine: "a", hits: 632_000 };
  expect(listMarkedEngines("readrandom", [a, { engine: "null", hits: RECORDS }])).toEqual([]);
  expect(
    listMarkedEngines("readrandom", [a, { engine: "b", hits: 10, over: { partial: true } }]),
  ).toEqual([]);
  expect(
    listMarkedEngines("readrandom", [a, { engine: "b", hits: 10, over: { errors: 9 } }]),
  ).toEqual([]);
  expect(listMarkedEngines("readwhilewriting", [a, { engine: "b", hits: 900_000 }])).toEqual([]);
});

test("runs that ended by time are compared by the fraction of keys that they found", () => {
  const timed = (engine: string, hits: number, operations: number) => {
    return { engine, hits, over: { operations, endedByTime: true, cutShortOf: 1e9 } };
  };
  const rows = [timed("a", 632_000, 1e6), timed("b", 63_000, 1e5), timed("c", 632_000, 632_000)];
  expect(listMarkedEngines("readrandom", rows)).toEqual(["c"]);
});

function createTimedHits(engine: string, hits: number, operations: number): EngineHits {
  return { engine, hits, over: { operations, endedByTime: true } };
}

test.each([0.5, 0.01, 0.0001])(
  "sound engines that find %f of their keys are not marked",
  (share) => {
    const random = new Random(1);
    const drawHits = (engine: string, operations: number) => {
      let hits = 0;
      for (let i = 0; i < operations; i++) if (random.nextDouble() < share) hits++;
      return createTimedHits(engine, hits, operations);
    };
    const marked = Array.from({ length: 100 }, () => {
      return listMarkedEngines("readrandom", [drawHits("slow", 2000), drawHits("fast", 20_000)]);
    });
    expect(marked.flat()).toEqual([]);
  },
);

test("if 99 % of the reads miss, an engine that finds a fifth fewer keys is still marked", () => {
  const sound = [createTimedHits("a", 2000, 2e5), createTimedHits("b", 10_100, 1e6)];
  const rows = [...sound, createTimedHits("c", 3200, 4e5)];
  expect(listMarkedEngines("readrandom", rows)).toEqual(["c"]);
});

test("requested misses do not count against a row whose results were not checked", () => {
  const perOperation = [{ operation: "READ", count: 100, returns: { OK: 50, NOT_FOUND: 50 } }];
  const row = makeRow({ engine: "a", benchmark: "mix", over: { perOperation } });
  expect(findMissedReads(row)).toBe("50 % of the reads found no record");
  expect(findMissedReads({ ...row, conditions: { misses: 0.5 } })).toBeUndefined();
});
