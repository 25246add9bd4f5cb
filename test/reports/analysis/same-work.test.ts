// Goal: stores of any kind are compared if, and only if, they ran the same workload at the same
// durability. A "mixed" result has several kinds of store: standalone engines, clusters and
// external databases.

import { expect, test } from "vitest";
import {
  buildComparisonSets,
  labelResults,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import type { Row } from "../../../reports/model/result.ts";
import {
  type MixedStoreSummary,
  summarizeMixedStores,
} from "../../../reports/text/quorum/mixed-stores.ts";
import { makeComparison, makeResult, makeRow } from "../fixture.ts";
import { CLUSTER, makeMixedRows, makeThreeRuns } from "../mixed-fixture.ts";
import { makeStartResult } from "../quorum-fixture.ts";

function summarize(rows: readonly Row[]): MixedStoreSummary | undefined {
  const results = [makeResult(rows, { finishedAt: "2026-01-31T12:00:03.000Z" })];
  return summarizeMixedStores(
    buildComparisonSets(results, listReportSubjects(results, labelResults(results))),
  );
}

/** The cluster has 3 nodes (x3) and 3 replicas per key (n3), and its nodes are processes. */
const NAME = "The cluster lsm x3 n3 QUORUM processes";
/** The speed ratio is followed by its confidence interval. */
const ENGINE = "standalone lsm (50.0 times, 50.0 to 50.0)";
const LOSS = "It loses acknowledged writes if 2 machines fail at once.";

test("the cluster is compared with every other store, with confidence intervals", () => {
  const slow = summarize(makeMixedRows({}))!;
  expect(slow.text).toBe(
    `${NAME} was slower than redis (4.00 times, 4.00 to 4.00) and ${ENGINE}. ${LOSS}`,
  );
  expect(slow.notes).toEqual([expect.stringContaining("95 % confidence")]);
  expect(slow.workloads.map(({ set }) => set.groups.length)).toEqual([3]);
  expect(summarize(makeMixedRows({ redis: 1000 }))!.text).toContain(
    `slower than ${ENGINE}; faster than redis (2.00 times, 2.00 to 2.00)`,
  );
  expect(summarize(makeMixedRows({ redis: 2010 }))!.text).toContain(
    "; equivalent (within 5 %) to redis",
  );
  const noisy = makeMixedRows({ redis: 2010 }).map((row) => {
    return row.engine === "redis" ? { ...row, opsPerSec: 1000 * row.run } : row;
  });
  expect(summarize(noisy)!.text).toMatch(/; inconclusive against redis .*runs of each/);
});

test("the cache size is a property of the store, not of the workload", () => {
  const rows = makeMixedRows({});
  const large = makeThreeRuns("lsm", 200_000, { target: "engine", cacheBytes: 2 ** 30 });
  const { workloads } = summarize([...rows, ...large])!;
  const names = workloads.flatMap(({ set }) => set.groups.map(({ subject }) => subject.name));
  expect(names.toSorted()).toEqual([
    "lsm x3 n3 QUORUM processes",
    "lsm, cache 1.00\u202fGiB",
    "lsm, cache 64.0\u202fMiB",
    "redis",
  ]);
});

test.each<[string, Partial<Row>, string]>([
  ["at a different durability", { durability: "group" }, "durability group"],
  ["with more clients", { concurrency: 64, loop: { kind: "closed", clients: 64 } }, "64 clients"],
  [
    "with different workload properties",
    { properties: { requestdistribution: "uniform" } },
    "requestdistribution uniform",
  ],
  ["with more records", { records: 200_000 }, "200,000 records"],
])("a store %s is not ranked, and the difference is stated", (_, over, difference) => {
  const { text, notes, workloads } = summarize(makeMixedRows({}, over))!;
  expect(text).toBe(`${NAME} was slower than ${ENGINE}. ${LOSS}`);
  expect(notes.at(-1)).toContain(`redis (workloada · ${difference})`);
  expect(workloads.map(({ set }) => set.groups.length)).toEqual([2, 1]);
  const two = makeMixedRows({}, over).filter(({ target }) => target !== "engine");
  expect(summarize(two)!.text).toMatch(
    /^No ranking: stores are comparable only with the same workload/,
  );
  expect(summarize(two)!.text).toContain(difference);
});

test("advice to change the durability is given only if the durability differs", () => {
  const advice =
    "To rank redis too, change the durability of the server or of " +
    "the other stores so that they match.";
  expect(summarize(makeMixedRows({}, { durability: "group" }))!.notes.at(-1)).toContain(advice);
  const more = summarize(makeMixedRows({}, { records: 200_000 }))!;
  expect(more.notes.at(-1)).not.toContain("durability of the server");
});

test("stores with a single run, or with errors, are not ranked", () => {
  const rows = makeMixedRows({});
  expect(summarize(rows.filter(({ run }) => run === 1))!.text).toMatch(
    /^lsm was ahead, 12\.5 times redis, but the variation of one run is unknown: no verdict\./,
  );
  const failing = rows.map((row) => (row.engine === "redis" ? { ...row, errors: 7 } : row));
  expect(summarize(failing)!.text).toMatch(
    /than standalone lsm .* Not ranked: redis \(7 operations failed\)\.$/,
  );
});

test("each of several workloads gets its own note", () => {
  const rows = makeMixedRows({});
  const { text, notes } = summarize([
    ...rows,
    ...rows.map((row) => ({ ...row, benchmark: "workloadb" })),
  ])!;
  expect(text).toBe(
    "lsm was the fastest in both workloads. Confidence: 95 %, from 3 runs of each.",
  );
  expect(notes.map((note) => note.split(" was ")[0])).toEqual([
    `workloada: ${NAME}`,
    `workloadb: ${NAME}`,
  ]);
});

test("there is no mixed summary for a single kind of store, or for virtual time", () => {
  expect(summarize(makeComparison(3, ["workloada"], 3).rows)).toBeUndefined();
  expect(summarize(makeStartResult().rows)).toBeUndefined();
  const virtual = { target: "sim", cluster: { ...CLUSTER, latency: "lan" } };
  expect(summarize([makeRow(), makeRow({ over: virtual })])).toBeUndefined();
  expect(summarize(makeMixedRows({}).filter(({ target }) => target === "store"))).toBeUndefined();
});
