import { expect, test } from "vitest";
import { compare, type Result } from "../../../bench/public.ts";
import { makeResult, makeRow } from "../../reports/fixture.ts";

function createResult(rates: Readonly<Record<string, readonly number[]>>): Result {
  const rows = Object.entries(rates).flatMap(([engine, runRates]) => {
    return runRates.map((opsPerSec, i) => makeRow({ engine, run: i + 1, opsPerSec }));
  });
  return makeResult(rows);
}

test("a clearly faster engine is the winner, with its ratio and interval", () => {
  const [comparison, ...others] = compare(createResult({ a: [100, 101, 99], b: [200, 203, 198] }));
  expect(others).toEqual([]);
  expect(comparison).toMatchObject({
    benchmark: "workloada",
    metric: "opsPerSec",
    winner: "b",
    ranking: [[{ name: "b", median: 200 }], [{ name: "a", median: 100 }]],
    pairs: [{ a: "b", b: "a", verdict: "better", ratio: expect.closeTo(2, 1) }],
  });
  const [low, high] = comparison!.pairs[0]!.interval;
  expect([low > 1.9, high < 2.1]).toEqual([true, true]);
  expect(comparison!.text).toMatch(
    /^b was the fastest, 2\.00 times as fast as a \(1\.99 to 2\.02\)/,
  );
});

test.each([
  ["inconclusive", [80, 150, 120]],
  ["equivalent", [100.5, 101.4, 99.6]],
])("there is no winner if the pair is %s", (verdict, b) => {
  const [comparison] = compare(createResult({ a: [100, 101, 99], b }));
  expect(comparison).not.toHaveProperty("winner");
  expect(comparison!.ranking).toHaveLength(1);
  expect(comparison!.pairs.map((pair) => pair.verdict)).toEqual([verdict]);
});

test("two runs per engine yield no ranking, however large the difference", () => {
  const [comparison] = compare(createResult({ a: [100, 101], b: [900, 901] }));
  expect(comparison).not.toHaveProperty("winner");
  expect(comparison).toMatchObject({ ranking: [], pairs: [] });
  expect(comparison!.text).toContain("A ranking needs 3 runs");
});

test("a comparison of two results states that their runs were not interleaved", () => {
  const results = [createResult({ a: [100, 101, 99] }), createResult({ b: [200, 203, 198] })];
  expect(compare(results)[0]!.text).toContain("were not interleaved");
  expect(() => compare(results[0]!, results[1] as never)).toThrow("compare([a, b])");
});

test("rejects a result of the `choose` command, which has its own verdicts", () => {
  const result = { ...createResult({ a: [1, 1, 1] }), choices: { mix: {} as never } };
  expect(() => compare(result)).toThrow("read its `choices` field");
  expect(() => compare([createResult({ b: [1, 1, 1] }), result])).toThrow(
    "read its `choices` field",
  );
});
