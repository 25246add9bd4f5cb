import { expect, test } from "vitest";
import { buildSetTables } from "../../../../bench/cli/terminal/set-table.ts";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import { toMetricCells } from "../../../../reports/files/csv-metrics.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { renderCostTable } from "../../../../reports/page/sections/cost-table.ts";
import { listNotes } from "../../../../reports/text/notes.ts";
import { makeResult } from "../../fixture.ts";
import { CLUSTER, makeThreeRuns } from "../../mixed-fixture.ts";

/** An operation takes 100 µs of CPU time, of which the engine takes `engineUs`. */
function makeCluster(engine: string, opsPerSec: number, engineUs: number, cluster = CLUSTER) {
  const over = { target: "processes", store: { engine }, cluster } as const;
  return makeThreeRuns(`${engine} ${cluster.level}`, opsPerSec, over).map((row): Row => {
    const costs = { cpuNs: 1e5 * row.operations, engineCpuNs: 1e3 * engineUs * row.operations };
    return { ...row, costs };
  });
}

function findNote(...rows: Row[][]): string | undefined {
  const texts = listNotes([makeResult(rows.flat())]).map(({ text }) => text);
  return texts.find((text) => text.includes("share"))?.replaceAll("\u202f", " ");
}

const LSM = makeCluster("lsm", 1000, 5);

test("says when the engines' share is too small to tell them apart", () => {
  expect(findNote(LSM, makeCluster("sqlite", 990, 20))).toMatch(
    /too small to tell them apart.*lsm 5 % \(5\.00 µs per operation\) and sqlite 20 % /,
  );
});

test.each([
  ["the runs tell them apart", makeCluster("sqlite", 500, 20)],
  ["there are too few runs", makeCluster("sqlite", 990, 20).slice(0, 1)],
  ["a share is large", makeCluster("sqlite", 990, 40)],
  ["the levels differ too", makeCluster("sqlite", 990, 20, { ...CLUSTER, level: "ONE" })],
])("says nothing of the share if %s", (_, other) => {
  expect(findNote(LSM, other)).toBeUndefined();
});

test("the terminal, the report and CSV have the CPU time in the engine", () => {
  const results = [makeResult(LSM)];
  const sets = buildComparisonSets(results, listReportSubjects(results, [""]));
  const times = /100\sµs.*5\.00\sµs/s;
  expect(buildSetTables(sets, new Map())[0]!.rows[0]!.join()).toMatch(times);
  expect(JSON.stringify(renderCostTable(sets, "x"))).toMatch(times);
  expect(toMetricCells(LSM[0]!).engineCpuNsPerOperation).toBe(5000);
});
