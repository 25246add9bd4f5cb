import { expect, test } from "vitest";
import { findMetric } from "../../../../reports/analysis/metrics/metrics.ts";
import { findRowProblems } from "../../../../reports/analysis/validity.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { listNoteTexts } from "../../list-note-texts.ts";
import { makeLatency, makeStepRow } from "../../step-fixture.ts";

const read = (name: string, row: Row) => findMetric(name)!.read(row);
const listKinds = (name: string, row: Row) =>
  findRowProblems(row, findMetric(name)!).map(({ kind }) => kind);

test("a step has the statistics of a row, under the same aliases", () => {
  const row = makeStepRow({ failed: 200 });
  const names = ["p50", "P99", "p99.9", "p999", "max", "rate", "ops/s", "errors"];
  const values = names.map((name) => read(`steps.checkout.${name}`, row));
  expect(values).toEqual([2e5, 2e6, 4e6, 4e6, 6e6, 900, 900, 200]);
  expect(read("steps.browse.errors", row)).toBe(0);
  expect(findMetric("steps.checkout.rate")).toMatchObject({
    name: "steps.checkout.opsPerSec",
    better: "higher",
  });
});

test.each(["steps.checkout", "steps..p99", "steps.checkout.cpu", "steps.checkout.p98"])(
  "%s is not a metric",
  (name) => expect(findMetric(name)).toBeUndefined(),
);

test("the operations of a built-in workload are not steps", () => {
  expect(read("steps.READ.p99", makeRow())).toBeUndefined();
});

test("the latency of a step in an open loop is its response time", () => {
  const row = makeStepRow();
  const perOperation = row.perOperation.map((each) => ({ ...each, response: makeLatency(9e6) }));
  const loop = { kind: "open", arrivals: "constant", ratePerSec: 1, clients: 1 } as const;
  const open = { ...row, perOperation, loop: { ...loop, invalid: false } };
  expect(read("steps.checkout.p99", open)).toBe(9e6);
});

test.each([
  ["p50", 20],
  ["opsPerSec", 20],
  ["errors", 20],
  ["p99", 100],
  ["p999", 1000],
])("%s of a step needs %i samples", (statistic, count) => {
  const name = `steps.checkout.${statistic}`;
  expect(listKinds(name, makeStepRow({ count }))).toEqual([]);
  expect(listKinds(name, makeStepRow({ count: count - 1 }))).toEqual(["too few samples"]);
  expect(listKinds(name, makeStepRow({ count: 0 }))).toEqual(["too few samples"]);
});

test("an error of a rare step counts", () => {
  expect(listKinds("steps.checkout.errors", makeStepRow({ count: 3, failed: 1 }))).toEqual([]);
});

test("a failing step invalidates the other steps, unless there were faults", () => {
  expect(listKinds("steps.browse.p99", makeStepRow({ failed: 1 }))).toEqual(["errors"]);
  const over = { faults: [{ kind: "kill", atMs: 0, of: ["n1"] }] };
  const few = makeStepRow({ failed: 1, over });
  const most = makeStepRow({ failed: 1001, over });
  expect(listKinds("steps.browse.p99", most)).toEqual([]);
  expect(listKinds("steps.checkout.p99", few)).toEqual(["errors under faults"]);
  expect(listKinds("steps.checkout.rate", few)).toEqual([]);
  expect(listKinds("steps.checkout.rate", most)).toEqual(["errors"]);
});

test("a report warns if the steps did different work on different stores", () => {
  const warn = (put: number) => {
    const lsm = makeStepRow();
    const leveldb = makeStepRow({ engine: "leveldb" });
    const storeCalls = { ...leveldb.storeCalls!, put: leveldb.storeCalls!.put + put };
    const result = makeResult([lsm, { ...leveldb, storeCalls }]);
    return listNoteTexts([result], [""]).filter((text) => text.includes("different work"));
  };
  expect(warn(100)).toEqual([]);
  expect(warn(1e6)).toEqual([expect.stringContaining("on lsm than on leveldb")]);
});
