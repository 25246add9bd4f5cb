// The comparison of variants with their base, from the rows to the terminal and the report.

import { expect, test } from "vitest";
import { printResult } from "../../../bench/cli/terminal/print-result.ts";
import { formatChartPointsCsv } from "../../../reports/addons/charts/chart-points.ts";
import { buildComparisonSets, listReportSubjects } from "../../../reports/analysis/groups.ts";
import { compareVariants, isClearEffect, listEffects } from "../../../reports/analysis/variants.ts";
import type { Result } from "../../../reports/model/result.ts";
import { reportCharts, reportHtml } from "../../../reports/page/report-page.ts";
import { shortenStoreNames } from "../../../reports/text/names/store-names.ts";
import { composeVariantAnswer } from "../../../reports/text/variant-text.ts";
import { sliceBetween } from "../slice-between.ts";
import { type KnownVariant, makeVariantResult } from "../variant-fixture.ts";

const LSM: KnownVariant = { store: { engine: "lsm" } };
const COPY: KnownVariant = { store: { engine: "lsm", label: "copy" } };
const HASHLOG: KnownVariant = { store: { engine: "hashlog" } };
const NO_FILTER: KnownVariant = {
  store: { engine: "lsm", settings: { filterBitsPerKey: "0" } },
  factors: { readmissing: { rate: 0.15, p99: 4 } },
};

function study(result: Result) {
  const subjects = shortenStoreNames(listReportSubjects([result], []));
  return compareVariants(result, subjects, buildComparisonSets([result], subjects));
}

/** The intervals depend on the seed, and are checked separately. */
function listLines(result: Result): string[] {
  const { families } = composeVariantAnswer(study(result)!);
  return families.flatMap(({ lines }) =>
    lines.map((line) => line.replace(/ \([\d.]+ to .*?\)/g, "")),
  );
}

function readTerminal(result: Result): string {
  let text = "";
  const context = { out: (part: string) => (text += part) };
  printResult(context as never, { result, failures: [] } as never, { json: false });
  return text.replace(/\s+/g, " ");
}

test("each variant has a line with its clear effects on the base", () => {
  const larger = { fillrandom: { disk: 2 }, readmissing: { disk: 2 } };
  const plain = { store: { engine: "lsm", label: "plain" }, factors: larger };
  const result = makeVariantResult([LSM, NO_FILTER, plain, HASHLOG], { noise: 0 });
  const config = { engineSettings: { plain: { compress: false } } };
  expect(listLines({ ...result, config })).toEqual([
    "lsm filterBitsPerKey=0: readmissing 0.15 times as fast and 4.00 times the p99; " +
      "all other effects within 5 %.",
    "plain (compress=false): 2.00 times the disk in fillrandom; all other effects within 5 %.",
  ]);
});

test("the first one listed is the base, also if only it has a setting", () => {
  const result = makeVariantResult([NO_FILTER, LSM], { noise: 0, benchmarks: ["readmissing"] });
  const config = { engineSettings: { lsm: { filterBitsPerKey: 0 } } };
  expect(listLines({ ...result, config })).toEqual([
    "lsm (default filterBitsPerKey): 6.67 times as fast and 0.25 times the p99; " +
      "all other effects within 5 %.",
  ]);
});

test("a version is compared like a setting, and the pinned one is named", () => {
  const old = {
    store: { engine: "fjall", version: "3.1.9" },
    over: { engineVersion: "3.1.9, adapter 3" },
  };
  const factors = { fillrandom: { memory: 0.5 } };
  const pinned = {
    store: { engine: "fjall" },
    over: { engineVersion: "3.1.13, adapter 3" },
    factors,
  };
  const result = makeVariantResult([old, pinned], { noise: 0 });
  expect(readTerminal(result)).toContain(
    "fjall differs clearly from fjall@3.1.9. fjall (3.1.13): 0.50 times the memory (0.50 to 0.50)",
  );
});

test("effects within 5 % are distinguished from those that are not resolved", () => {
  const result = makeVariantResult([LSM, COPY], { noise: 0.3 });
  expect(listLines(result)).toEqual([
    "copy: no clear effect; rate, p99, disk and memory not resolved.",
  ]);
  const rows = result.rows.map((row) => ({ ...row, stats: { diskBytes: 1e8 } }));
  expect(listLines({ ...result, rows })).toEqual([
    "copy: no clear effect; disk within 5 %; all other effects not resolved.",
  ]);
});

test("unchanged variants show an effect in at most 5 % of the experiments, however many", () => {
  const copies = ["a", "b", "c"].map((label) => ({ store: { engine: "lsm", label } }));
  const seeds = Array.from({ length: 200 }, (_, seed) => seed);
  const wrong = seeds.filter((seed) => {
    const result = makeVariantResult([LSM, ...copies], { runs: 3, noise: 0.2, seed });
    return listEffects(study(result)!).some(isClearEffect);
  });
  expect(wrong.length, `seeds ${wrong}`).toBeLessThanOrEqual(10);
});

test("one step of the clock is no clear effect on a latency, although all runs agree", () => {
  const factors = { readmissing: { p99: 1.1 } };
  const result = makeVariantResult([LSM, { ...COPY, factors }], { noise: 0 });
  const countClear = (clockStepNs: number) => {
    const environment = { ...result.environment, clockStepNs };
    return listEffects(study({ ...result, environment })!).filter(isClearEffect).length;
  };
  expect([countClear(10), countClear(6000)]).toEqual([1, 0]);
});

test("with two runs, the largest ratios are given without a verdict", () => {
  const result = makeVariantResult([LSM, NO_FILTER], { runs: 2, noise: 0 });
  const text = readTerminal(result);
  expect(text).toContain("There is no verdict on the differences from lsm.");
  expect(text).toContain("readmissing 0.15 times as fast and 4.00 times the p99");
  expect(text).toContain("A verdict needs 3 runs of each.");
});

test("a variant with wrong results gets the reason instead of effects", () => {
  const checks = { results: { verdict: "failed", reason: "a get lost its key" } } as const;
  const wrong = { ...COPY, factors: { readmissing: { rate: 9 } }, over: { checks } };
  const twin = { store: { engine: "lsm", label: "twin" } };
  expect(readTerminal(makeVariantResult([LSM, twin, wrong]))).toContain(
    "copy could not be fully compared with lsm.",
  );
  const [, line] = listLines(makeVariantResult([LSM, NO_FILTER, wrong]));
  expect(line).toMatch(
    /^copy: rate, p99, disk and memory not compared \(copy: .*lost its key\)\.$/,
  );
});

test("the effects replace the ranking, unless another engine ran too", () => {
  const alone = makeVariantResult([LSM, NO_FILTER]);
  expect(readTerminal(alone)).toContain("lsm filterBitsPerKey=0 differs clearly from lsm.");
  expect(readTerminal(alone)).not.toMatch(/fastest|was ahead|too close/);
  expect(sliceBetween(reportHtml([alone]), "<main>", '<section id="method"')).not.toContain(
    "was the fastest",
  );
  const faster = { ...HASHLOG, factors: { fillrandom: { rate: 3 } } };
  const text = readTerminal(makeVariantResult([LSM, NO_FILTER, faster]));
  expect(text).toMatch(/differs clearly from lsm\..*hashlog was the fastest in fillrandom/);
});

test("a size counts again if it has changed since the benchmark before", () => {
  const result = makeVariantResult([LSM, { ...COPY, factors: { readmissing: { disk: 2 } } }]);
  expect(listLines(result)[0]).toMatch(/^copy: 2\.0\d times the disk in readmissing;/);
});

test("a large effect is named although it is not resolved", () => {
  const slow = { ...COPY, factors: { readmissing: { rate: 0.2 } } };
  const [line] = listLines(makeVariantResult([LSM, slow], { noise: 0.5, runs: 3 }));
  expect(line).toMatch(/^copy: no clear effect; .* were 0\.\d+ times as fast in readmissing\.$/);
});

test("a setting is named although only the other side has a label", () => {
  const config = { engineSettings: { lsm: { compress: false } } };
  const [first, second] = [
    [COPY, LSM],
    [LSM, COPY],
  ].map((stores) => readTerminal({ ...makeVariantResult(stores), config }));
  expect(first).toContain("from copy. lsm (compress=false): no clear effect");
  expect(second).toContain("from lsm (compress=false). copy (default compress): no clear effect");
});

test("stores that ran under different conditions are no variants of each other", () => {
  const large = { ...COPY, over: { cacheBytes: 2 ** 30 } };
  const lines = listLines(makeVariantResult([LSM, large, NO_FILTER]));
  expect(lines).toEqual([expect.stringMatching(/^lsm filterBitsPerKey=0: (?!.*not compared)/)]);
});

test("different engines, and a user's engine with a built-in name, are no variants", () => {
  const own = { ...COPY, over: { external: true as const } };
  expect(study(makeVariantResult([LSM, HASHLOG, own]))).toBeUndefined();
});

test("the report begins with the terminal's lines, and charts every effect", () => {
  const result = makeVariantResult([LSM, NO_FILTER, HASHLOG]);
  const [family] = composeVariantAnswer(study(result)!).families;
  const opening = sliceBetween(reportHtml([result]), "</header>", "<figure");
  for (const text of [family!.headline, ...family!.lines]) {
    expect(opening).toContain(text);
    expect(readTerminal(result)).toContain(text);
  }
  const [chart] = reportCharts([result]);
  const lines = formatChartPointsCsv(chart!, [])!.trim().split(/\r?\n/);
  // The size on disk counts once, because readmissing does not change it.
  expect(lines).toHaveLength(1 + 7);
  const [, ratio, low, high, verdict] = lines[5]!.split(",");
  expect(lines[5]).toMatch(/^readmissing rate,/);
  expect([Number(low) < 0.15, Number(high) > 0.15, verdict]).toEqual([true, true, "worse"]);
  expect(Number(ratio)).toBeCloseTo(0.15, 2);
});
