// Goal: wherever rows of a release without `threads` meet newer ones, those whose clients ran
// differently are not compared, and the others still are.

import path from "node:path";
import { describe, expect, test } from "vitest";
import { evaluateReproduction } from "../../bench/addons/claims/reevaluate.ts";
import { checkAgreement } from "../../bench/addons/publish/validate-agreement.ts";
import { CHANGE_POINT_DEFAULTS } from "../../bench/measure/steadiness/change-points.ts";
import { runAbTest } from "../../bench/methods/gate/ab-test.ts";
import { formatBaseline, parseBaseline } from "../../bench/methods/gate/baseline-file.ts";
import { addToHistory, readHistory } from "../../bench/methods/gate/history/run-history.ts";
import { findTrends } from "../../bench/methods/gate/history/trend.ts";
import { formatTrendHeadline } from "../../bench/methods/gate/history/trend-output.ts";
import { mergeRuns, toRunSet } from "../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../bench/methods/gate/verdict/evaluation.ts";
import { parseMetricRequest } from "../../bench/methods/gate/verdict/metric-request.ts";
import { buildComparisonSets, listReportSubjects } from "../../reports/analysis/groups.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { createNote } from "../../reports/model/row/row-notes.ts";
import { getClientMethod, listUnlikeFormerRows } from "../../reports/stored/client-method.ts";
import { makeResult, makeRow } from "../reports/fixture.ts";
import { listNoteTexts } from "../reports/list-note-texts.ts";
import { createSiteResult, TestSite } from "./addons/publish/results.ts";
import { newDir } from "./cli/new-dir.ts";

const ROW = makeRow({ intervals: 2 });
const ONE_CLIENT = { concurrency: 1, loop: { kind: "closed", clients: 1 } } as const;
const OPEN = { loop: { ...ROW.loop, kind: "open" } as Row["loop"] };
const NATIVE = { via: "driver", nativeClients: "goroutines" } as const;
const OVERHEAD = { operationNs: 1, getNs: 1, putNs: 1, scanNs: 1, recordNs: 1 };

/** Whether a row without `threads` is kept apart from a new row of another engine. */
function hasFormerClients(row: Row): boolean {
  return listUnlikeFormerRows([row, { ...ROW, engine: "other", threads: 1 }]).includes(row);
}

test.each<[string, Partial<Row>, boolean]>([
  ["one client", ONE_CLIENT, false],
  ["several clients in a closed loop", {}, true],
  ["several clients in an open loop", OPEN, false],
  ["one native client", { ...ONE_CLIENT, ...NATIVE }, true],
  [
    "one client of a driver in JavaScript",
    { ...ONE_CLIENT, via: "driver", storeCalls: {} as never },
    false,
  ],
  ["several clients of a driver in an open loop", { ...OPEN, via: "driver" }, true],
  ["threads of a binding at sync", { ...OPEN, binding: "b", durability: "sync", cores: 2 }, true],
])("whether the method has changed for %s", (_, over, hasChanged) => {
  const { via, nativeClients: __, ...former } = { ...ROW, ...over };
  expect(getClientMethod({ ...ROW, ...over, threads: 1 }) !== undefined).toBe(hasChanged);
  expect(hasFormerClients({ ...former, ...(via && { driverOverhead: OVERHEAD }) })).toBe(
    hasChanged,
  );
});

test("rivals and clusters are measured as before", () => {
  expect(getClientMethod({ ...ROW, via: "rival", threads: 8 })).toBeUndefined();
  expect(hasFormerClients({ ...ROW, target: "processes" })).toBe(false);
});

test.each<Partial<Row>>([{ target: "processes" }, { ...OPEN, threads: 1 }])(
  "rows whose data depended on the number of clients are not compared: %o",
  (over) => {
    const { threads: _, ...former } = { ...ROW, ...over };
    const current: Row = { ...ROW, ...over, sharedData: true };
    expect(getClientMethod(current)).not.toBe(getClientMethod(former));
    expect(listUnlikeFormerRows([former, current])).toEqual([former]);
  },
);

/** One client on lsm and on pebble. Only pebble has changed, and is half as fast in new rows. */
function createResult(isNew: boolean, day = isNew ? 28 : 1, over: Partial<Row> = {}): Result {
  const rows = ["lsm", "pebble"].flatMap((engine) => {
    const isNative = isNew && engine === "pebble";
    const rate = engine === "lsm" ? 3000 : isNative ? 2000 : 4000;
    return Array.from({ length: 10 }, (_, i): Row => {
      const stats = { writeAmplification: isNative ? 4 : 2 };
      const measured = { ...ROW, ...ONE_CLIENT, engine, run: i + 1, opsPerSec: rate + i, stats };
      return { ...measured, ...(isNew && { threads: 1 }), ...(isNative && NATIVE), ...over };
    });
  });
  return makeResult(rows, { startedAt: new Date(Date.UTC(2026, 0, day)).toISOString() });
}

const OLD = createResult(false);
const NEW = createResult(true);

describe("the gate", () => {
  const OPTIONS = { rules: DEFAULT_RULES, allowDifferent: false, wanted: undefined };
  const toBaseline = (result: Result) =>
    parseBaseline(JSON.parse(formatBaseline(toRunSet(result))), "");

  test("withholds the verdict of the changed benchmarks only, and gives the fix", () => {
    const { verdict, metrics } = evaluateRunSets(toBaseline(OLD), toRunSet(NEW), OPTIONS);
    expect(verdict).toBe("insufficient");
    expect(metrics.filter(({ name }) => name.endsWith("opsPerSec"))).toMatchObject([
      { verdict: "unchanged" },
      {
        verdict: "insufficient",
        reason: expect.stringMatching(/JavaScript.*record a new baseline/),
      },
    ]);
    expect(evaluateRunSets(toBaseline(NEW), toRunSet(NEW), OPTIONS).verdict).toBe("unchanged");
  });

  test("says if the clients of a driver were not threads", () => {
    const typedNotes = [createNote("no-threads", "no compiler")];
    const head = toRunSet(createResult(true, 28, { notes: ["no compiler"], typedNotes }));
    expect(evaluateRunSets(toBaseline(NEW), head, OPTIONS).notes).toContain("pebble: no compiler");
  });

  test("still checks limits and other conditions, and obeys --allow-different", () => {
    const base = toRunSet(OLD);
    const head = toRunSet(NEW);
    const wanted = [parseMetricRequest("pebble opsPerSec > 2500")!];
    expect(evaluateRunSets(base, head, { ...OPTIONS, wanted }).verdict).toBe("regressed");
    const larger = toRunSet(createResult(true, 28, { records: 5 }));
    expect(() => evaluateRunSets(base, larger, OPTIONS)).toThrow(/pebble workloada: 100,000 rec/);
    const allowed = evaluateRunSets(base, head, { ...OPTIONS, allowDifferent: true });
    expect([allowed.verdict, allowed.differences.length]).toEqual(["regressed", 1]);
  });

  test("does not join old and new results in one baseline", () => {
    expect(() => mergeRuns([toRunSet(OLD), toRunSet(NEW)])).toThrow(/pebble.*cannot be joined/);
  });

  test("ab does not spend all its runs on benchmarks that cannot be compared", async () => {
    const pair = { base: toRunSet(OLD), head: toRunSet(NEW) };
    let pairs = 0;
    const measure = async () => {
      pairs++;
      return pair;
    };
    const wanted = [parseMetricRequest("pebble opsPerSec")!];
    const evaluation = await runAbTest({ ...OPTIONS, wanted, maxRuns: 20, measure });
    expect(evaluation!.verdict).toBe("insufficient");
    expect(pairs).toBeLessThan(20);
  });

  test("a history begins a new series for the changed benchmarks only, and says why", () => {
    const file = path.join(newDir(), "runs.sqlite");
    const results = Array.from({ length: 16 }, (_, i) => createResult(i >= 12, i + 1));
    addToHistory(
      file,
      results.map((result, i) => ({ ...toRunSet(result), commit: `c${i}` })),
    );
    const trends = findTrends(readHistory(file), { settings: CHANGE_POINT_DEFAULTS, recent: 10 });
    const current = trends.filter(({ isCurrent }) => isCurrent);
    expect(current.map(({ points, verdict }) => [points.length, verdict])).toEqual([
      [16, "unchanged"],
      [4, "insufficient"],
    ]);
    expect(formatTrendHeadline(trends)).toMatch(/^insufficient: pebble .*new series.*JavaScript/);
  });
});

test("a report of several results ranks the changed old runs apart, and says so", () => {
  const results = [OLD, NEW];
  const labels = ["old", "new"];
  const sets = buildComparisonSets(results, listReportSubjects(results, labels));
  expect(sets.map(({ title, groups }) => [title, ...groups.map((it) => it.subject.name)])).toEqual([
    ["workloada", "lsm · old", "lsm · new", "pebble · new"],
    ["workloada · earlier release", "pebble · old"],
  ]);
  expect(listNoteTexts(results, labels)).toContainEqual(expect.stringMatching(/clients of pebble/));
});

test("a rerun neither agrees nor disagrees about the changed runs", () => {
  const result = { ...NEW, ...evaluateReproduction(OLD, NEW.rows) };
  expect(result.agreement).toMatchObject({
    outcome: "inconclusive",
    notCompared: [
      { reason: expect.stringContaining("JavaScript"), names: expect.stringMatching(/pebble/) },
    ],
  });
  expect(result.claims.map(({ verdict }) => verdict)).toEqual(["holds", "undecided"]);
  expect(checkAgreement(result)).toEqual([]);
});

test("a site finds no change between old and new results, and says that they differ", async () => {
  const site = new TestSite(newDir());
  for (const day of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]) {
    const options = { day, rates: { lsm: (day > 5 ? 100 : 200) + day / 10 } };
    const rows = createSiteResult(options).rows.map((row) => ({ ...row, threads: 1 }));
    await site.add({ ...options, ...(day > 5 && { over: { rows } }) });
  }
  const question = Object.keys(site.readFiles()).find((name) => name.startsWith("q/"))!;
  expect(site.text(question)).toContain("No change point found");
  expect(site.text(question)).toContain("Not all results are comparable");
});
