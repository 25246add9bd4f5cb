import { describe, expect, test } from "vitest";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import { computeSetVerdict } from "../../../../reports/analysis/verdict.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { createCompareChart } from "../../../../reports/page/sections/comparisons.ts";
import { describeVerdict, formatInterval } from "../../../../reports/text/comparison-text.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { findChromium } from "../browser.ts";
import { setUpReportPages } from "../browser-page.ts";

const SMALL_RUN = { intervals: 2, operations: ["READ"] };

/** Returns one run of the engine for each of the given throughputs. */
function makeRuns(engine: string, rates: readonly number[], overrides: Partial<Row> = {}): Row[] {
  return rates.map((opsPerSec, i) =>
    makeRow({ ...SMALL_RUN, engine, opsPerSec, run: i + 1, over: overrides }),
  );
}

function buildCompareChart(rows: readonly Row[], everyRun = true) {
  const results = [makeResult(rows)];
  const sets = buildComparisonSets(results, listReportSubjects(results, [""]));
  return createCompareChart(sets.map(computeSetVerdict), 1, everyRun, "engines");
}

describe("the chart that compares any two stores or single runs", () => {
  test("offers each store and each single run, and initially selects two stores", () => {
    const chart = buildCompareChart([...makeRuns("lmdb", [10, 30, 20]), ...makeRuns("lsm", [7])])!;
    expect(chart.choices.map(({ initial }) => initial)).toEqual([0, 4]);
    const names = ["lmdb", "lmdb, run 1", "lmdb, run 2", "lmdb, run 3", "lsm"];
    expect(chart.choices[1]!.options).toEqual(names);
    expect(chart.entries.map(({ metrics }) => metrics[0]![0])).toEqual([
      [1, 10, 2, 30, 3, 20],
      [1, 10],
      [2, 30],
      [3, 20],
      [1, 7],
    ]);
    expect(
      buildCompareChart(makeRuns("lmdb", [10, 30]), false),
      "a single store has no comparison",
    ).toBeUndefined();
  });

  test("a store whose name looks like that of a single run is selected all the same", () => {
    const rows = [...makeRuns("lmdb", [10, 30]), ...makeRuns("lsm, run twice", [7])];
    expect(buildCompareChart(rows)!.choices.map(({ initial }) => initial)).toEqual([0, 3]);
  });

  const executable = findChromium();
  describe.skipIf(!executable)("in a browser (needs Chromium)", () => {
    const pages = setUpReportPages(executable);

    const readTableRow = async (line: number) => {
      const row = pages.page.locator("#engines-compare-table tr").nth(line);
      return (await row.locator("th, td").allTextContents()).join(" | ");
    };

    test("a lead within the overhead of a driver is inconclusive", async () => {
      const driverOverhead = { operationNs: 6e6, getNs: 0, putNs: 0, scanNs: 0, recordNs: 0 };
      const driver = makeRuns("pebble", [100, 101, 102], { driverOverhead });
      await pages.open([makeResult([...makeRuns("lsm", [120, 121, 122]), ...driver])]);
      expect(await readTableRow(1)).toMatch(/inconclusive; .* within the overhead of a driver$/);
    });

    test("the table shows both values, their ratio and the verdict", async () => {
      const otherConditions = makeRuns("lsm", [50, 60, 70], { records: 5 });
      const rows = [
        ...makeRuns("lmdb", [100, 110, 120]),
        ...makeRuns("lsm", [50, 55, 60]),
        ...otherConditions,
      ];
      await pages.open([makeResult(rows)]);
      expect(await readTableRow(1)).toBe(
        "Operations per second | 110 (100 to 120) | 55.0 (50.0 to 60.0) | " +
          "0.50 (0.50 to 0.50) | worse",
      );
      expect(await pages.page.locator("#engines-compare-table").textContent()).not.toContain(
        "conditions differ",
      );
      const choose = (choice: number, option: number) =>
        pages.page
          .locator(`select[data-chart="engines-compare"][data-choice="${choice}"]`)
          .selectOption(String(option));
      await choose(0, 5);
      expect(await readTableRow(1)).toBe(
        "Operations per second | 50.0 | 55.0 (50.0 to 60.0) | 1.10 | " +
          "a verdict needs 3 runs of each entry",
      );
      await choose(1, 8);
      const last = pages.page.locator("#engines-compare-table tr").last();
      expect((await last.locator("th, td").allTextContents()).join(" | ")).toBe(
        "Measured under | 100,000 records | 5 records | – | conditions differ",
      );
      const datasets = `Chart.getChart("engines-compare").data.datasets`;
      const dashes = `${datasets}.map((line) => line.borderDash)`;
      expect(await pages.page.evaluate(dashes)).toEqual([[], [7, 4]]);
    });

    test("the table gives no verdict across the split of an experiment", async () => {
      const makeSide = (engine: string, rates: number[]) =>
        makeRuns(engine, rates, { split: { engine } });
      await pages.open([makeResult([...makeSide("a", [10, 11, 12]), ...makeSide("b", [5, 6, 7])])]);
      expect(await readTableRow(1)).toMatch(/– \| not compared: the experiment is split/);
    });

    test("shows the ranking's interval, which is corrected for multiple comparisons", async () => {
      const rates = { a: [100, 110, 104], b: [88, 92, 93], c: [50, 52, 49], d: [20, 22, 21] };
      const result = makeResult(
        Object.entries(rates).flatMap(([name, values]) => makeRuns(name, values)),
      );
      const [set] = buildComparisonSets([result], listReportSubjects([result], [""]));
      const comparison = computeSetVerdict(set!).compare(set!.groups[1]!, set!.groups[0]!)!;
      await pages.open([result]);
      expect(await readTableRow(1)).toContain(
        `(${formatInterval(comparison)}) | ${describeVerdict(comparison, set!.repeatSeconds)}`,
      );
    });

    test("shows no verdict for incomparable rows or for a stored recommendation", async () => {
      const fast = makeRuns("lmdb", [100, 101, 102]);
      await pages.open([
        makeResult([...fast, ...makeRuns("lsm", [5, 6, 7], { incomparable: "x" })]),
      ]);
      expect(await readTableRow(1)).toMatch(/\| – \| not comparable: x$/);
      const answer = { engines: [], text: "The stored answer." };
      // A stored recommendation of `ringbench choose`; `starts` is the number of trials per engine.
      const choice = { answer, rows: [], pairs: [], equal: [], undecided: [], starts: 3 };
      const rows = [...fast, ...makeRuns("lsm", [5, 6, 7])];
      await pages.open([makeResult(rows, { choices: { workloada: choice } })]);
      expect(await readTableRow(1)).toMatch(/\| – \| see the answer for this workload$/);
      expect(await pages.page.locator("main").textContent()).not.toContain("was fastest");
    });
  });
});
