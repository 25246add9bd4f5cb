import { expect, test } from "vitest";
import { markFoundKeys } from "../../../bench/run/found-keys.ts";
import type { Row } from "../../../reports/model/result.ts";
import { makeRow } from "../../reports/fixture.ts";

const RECORDS = 1_000_000;

interface Found {
  readonly engine: string;
  readonly hits: number;
  readonly over?: Partial<Row>;
}

/** Which of the engines are marked, all with the same benchmark. */
function marked(benchmark: string, all: readonly Found[]): string[] {
  const rows = all.map(({ engine, hits, over }) => {
    const records = over?.records ?? RECORDS;
    const returns = { OK: hits, NOT_FOUND: records - hits };
    const perOperation = [{ operation: "READ", count: records, returns }];
    return makeRow({
      engine,
      benchmark,
      over: { records, operations: records, perOperation, ...over },
    });
  });
  const odd = markFoundKeys(rows).filter(({ incomparable }) => incomparable !== undefined);
  return odd.map(({ engine }) => engine);
}

test("one that found over 1 % more or fewer keys than the others is marked", () => {
  const usual = [
    { engine: "a", hits: 632_000 },
    { engine: "b", hits: 632_500 },
  ];
  expect(marked("readrandom", [...usual, { engine: "c", hits: 1_000_000 }])).toEqual(["c"]);
  expect(marked("readrandom", [...usual, { engine: "c", hits: 625_000 }])).toEqual(["c"]);
  expect(marked("readrandom#2", [...usual, { engine: "c", hits: 627_000 }])).toEqual([]);
  expect(
    marked("readmissing", [
      { engine: "a", hits: 0 },
      { engine: "b", hits: 0 },
    ]),
  ).toEqual([]);
});

test("where two differ nobody knows which is right", () => {
  const two = [
    { engine: "a", hits: 632_000 },
    { engine: "b", hits: 1_000_000 },
  ];
  expect(marked("readseq", two)).toEqual(["a", "b"]);
});

test("few keys differ by chance, and some rows have nothing to compare", () => {
  const ours = { engine: "a", hits: 620, over: { records: 1000 } };
  expect(marked("readrandom", [ours, { ...ours, engine: "b", hits: 650 }])).toEqual([]);
  const a = { engine: "a", hits: 632_000 };
  expect(marked("readrandom", [a, { engine: "null", hits: RECORDS }])).toEqual([]);
  expect(marked("readrandom", [a, { engine: "b", hits: 10, over: { partial: true } }])).toEqual([]);
  expect(marked("readrandom", [a, { engine: "b", hits: 10, over: { errors: 9 } }])).toEqual([]);
  expect(marked("readwhilewriting", [a, { engine: "b", hits: 900_000 }])).toEqual([]);
});
