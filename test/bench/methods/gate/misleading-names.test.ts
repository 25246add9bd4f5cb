// The gate decides on data, so names and messages that contain its own phrases change nothing.

import { expect, test } from "vitest";
import { formatBaseline, parseBaseline } from "../../../../bench/methods/gate/baseline-file.ts";
import { type RunSet, toRunSet } from "../../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../bench/methods/gate/verdict/evaluation.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";

const PHRASE = "not comparable: wrong result: ";

function evaluate(base: RunSet, head: RunSet) {
  return evaluateRunSets(base, head, {
    rules: DEFAULT_RULES,
    allowDifferent: false,
    wanted: undefined,
  });
}

/** Returns ten nearly equal runs, of which the last has the fields of `last`. */
function makeSet(all: Partial<Row>, last: Partial<Row> = {}): RunSet {
  const row = makeRow({ intervals: 2, over: all });
  const rows = Array.from({ length: 10 }, (_, i) => {
    return { ...row, run: i + 1, opsPerSec: 10_000 + i, ...(i === 9 && last) };
  });
  return toRunSet(makeResult(rows));
}

test.each([
  ["its error", {}, { failure: `${PHRASE}says the engine` }],
  ["the name of its engine", { engine: `${PHRASE}x` }, { failure: "killed" }],
  ["the name of its benchmark", { benchmark: `${PHRASE}x` }, { errors: 3 }],
])("a run is lost although %s reads like a failed check", (_, all, last) => {
  const sound = makeSet(all);
  const lossy = makeSet(all, last);
  const { verdict, gaps, notes } = evaluate(sound, lossy);
  expect([verdict, gaps[0]?.name]).toEqual(["insufficient", "unusable runs"]);
  expect(notes.join()).toContain(PHRASE);
});

test("a baseline stores its lost runs as texts, and they still count", () => {
  const lossy = makeSet({}, { failure: "killed" });
  const stored = JSON.parse(formatBaseline(lossy));
  expect(stored.leftOut).toEqual(["hashlog workloada, run 10 failed: killed"]);
  expect(evaluate(parseBaseline(stored, "base.json"), lossy).gaps).toEqual([]);
});

test.each([
  { benchmark: "cost profile" },
  { engine: "trace", benchmark: "content" },
  { engine: "workload", benchmark: "file x" },
])("the advice on different conditions does not depend on the names in %j", (names) => {
  const base = makeSet(names);
  const head = makeSet({ ...names, records: 7 });
  expect(() => evaluate(base, head)).toThrow("measure both the same way on one machine");
});
