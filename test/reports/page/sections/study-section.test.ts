import { expect, test } from "vitest";
import { findClaimMetric } from "../../../../reports/analysis/claim-verdicts.ts";
import type { EvaluatedClaim } from "../../../../reports/model/claims.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import type { BarChart, LineChart, PageData } from "../../../../reports/page/chart-spec.ts";
import { reportCharts, reportHtml } from "../../../../reports/page/report-page.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { sliceBetween } from "../../slice-between.ts";

const SIZES = [64, 256, 1024];

/** Three runs of each engine at each size; `rates` has an engine's throughput by size. */
function makeSweep(rates: Record<string, number[]>, noise = 0.01): Row[] {
  return Object.entries(rates).flatMap(([engine, bySize], engineIndex) => {
    return SIZES.flatMap((valueBytes, i) => {
      return [1, 2, 3].map((run) => {
        const opsPerSec = bySize[i]! * (1 + noise * (((run + engineIndex) % 3) - 1));
        const stats = { writeAmplification: 1 + i };
        const over = { valueBytes, factors: { engine, valueBytes }, stats };
        return makeRow({ engine, run, opsPerSec, intervals: 2, over });
      });
    });
  });
}

function readFirstScreen(rows: readonly Row[], over: Partial<Result> = {}) {
  const page = reportHtml([makeResult(rows, over)]);
  const body = sliceBetween(page, "<main>", "</main>");
  expect(body.match(/id="verdict"|<dl class="tiles">/g)!.length).toBeLessThanOrEqual(2);
  expect(body.match(/id="verdict"/g)).toHaveLength(1);
  const data: PageData = JSON.parse(/id="ringbench-data">(.*?)<\/script>/s.exec(page)![1]!);
  const top = sliceBetween(body, 'id="verdict"', "<figure");
  return {
    text: top.replaceAll(/<[^>]*>/g, " ").replaceAll(/\s+/g, " "),
    charts: data.charts.filter(({ id }) => id.startsWith("study-")) as (LineChart | BarChart)[],
    firstChart: /<canvas id="([^"]*)"/.exec(body)?.[1],
  };
}

function makeClaim(claim: string, over: Partial<EvaluatedClaim> = {}): EvaluatedClaim {
  return { claim, verdict: "holds", unit: "times", measured: 1.5, interval: [1.4, 1.6], ...over };
}

test("a sweep begins with its winner, and charts throughput beside latency", () => {
  const rows = makeSweep({ lsm: [4000, 3000, 2000], hashlog: [1000, 1000, 1000] });
  const { text, charts, firstChart } = readFirstScreen(rows);
  expect(text).toMatch(/lsm was the fastest in all three comparisons\. .* 2\.00× to 4\.00× .* p99/);
  expect(charts.map(({ title }) => title)).toEqual([
    "Throughput (higher is better)",
    "Latency, p99 (lower is better)",
  ]);
  expect(firstChart).toBe("study-1");
});

test("a sweep says at which values the winner changes", () => {
  const rows = makeSweep({ lsm: [4000, 1000, 500], hashlog: [1000, 1000, 1000] }, 0.002);
  expect(readFirstScreen(rows).text).toMatch(
    /64 B lsm wins by 4\.0\d×; p99 .* 256 B hashlog and lsm tie .* 1\.00 KiB hashlog wins by 2/,
  );
});

test("a sweep with noisy runs names no winner", () => {
  const rows = makeSweep({ lsm: [1200, 1200, 1200], hashlog: [1000, 1000, 1000] }, 0.3);
  const { text } = readFirstScreen(rows);
  expect(text).toContain("lsm was ahead in all three comparisons: too close to call.");
  expect(text).not.toMatch(/wins|Winner|fastest/);
});

test("a study begins with its claims, and charts their metric instead of throughput", () => {
  const claims = ["lsm writeAmplification < 5", "writeAmplification rises with value"];
  const { text, charts } = readFirstScreen(makeSweep({ lsm: [3, 2, 1] }), {
    claims: claims.map((claim) => makeClaim(claim)),
  });
  expect(text).toMatch(/Both claims hold\. .* Holds Measured: 1\.50x \(1\.40x to 1\.60x\)/);
  expect(charts).toMatchObject([
    {
      title: "Write amplification (lower is better)",
      series: [{ points: [64, 1, 256, 2, 1024, 3] }],
    },
  ]);
});

test("claims that hold never displace one that fails or is undecided from the tiles", () => {
  const claims = [
    ...[1, 2, 3, 4].map((limit) => makeClaim(`p99 < ${limit} s`)),
    makeClaim("p99 < 1 ms", { verdict: "undecided" }),
    makeClaim("p99 < 1 ns", { verdict: "fails" }),
  ];
  const { text } = readFirstScreen(makeSweep({ lsm: [3, 2, 1] }), { claims });
  expect(text).toContain("4 of 6 claims hold, 1 fails, 1 is undecided.");
  expect(text.match(/Holds|Fails|Undecided/g)).toEqual(["Fails", "Undecided", "Holds", "Holds"]);
});

test("without a sweep, the metric of the claims gets bars with short names and its model", () => {
  const rows = [64, 2 ** 30].map((bytes) => {
    const over = { stats: { spaceAmplification: 2 }, model: { spaceAmplification: 1.9 } };
    const engine = `lsm compress=false largeValueBytes=${bytes}`;
    return makeRow({ engine, intervals: 2, over: over as Partial<Row> });
  });
  const claims = [makeClaim("space within 0.2 of predicted")];
  const { bars } = readFirstScreen(rows, { claims }).charts[0] as BarChart;
  expect(bars).toMatchObject([
    { label: "lsm largeValueBytes=64\u202fB", value: 2, predicted: 1.9 },
    { label: "lsm largeValueBytes=1.00\u202fGiB", value: 2, predicted: 1.9 },
  ]);
});

test("the claims that a repeat derives from its original do not make it a study", () => {
  const claims = [makeClaim("writeAmplification < 5", { source: "the result of 2026-01-01" })];
  expect(readFirstScreen([makeRow({ intervals: 2 })], { claims }).charts).toEqual([]);
});

test("the charts of the first screen add no files to the command `charts`", () => {
  const ids = reportCharts([makeResult(makeSweep({ lsm: [3, 2, 1] }))]).map(({ id }) => id);
  expect(ids.filter((id) => /^(?:sweep|study)/.test(id))).toEqual(["sweep-1"]);
});

test.each([
  ["memory opsPerSec > 2x lsm", "opsPerSec"],
  ["lsm memory < 1 GiB", "peakAnonymousBytes"],
  ["r=1 w=1 staleReads = 0", "staleReads"],
  ["all pairs have the order and the ratio of the original", undefined],
])("the metric of `%s` is %s", (claim, name) => {
  expect(findClaimMetric(claim)?.name).toBe(name);
});

test.each([
  [["lsm"], ["tiered=true", "tiered=false"]],
  [["my store"], ["tiered=true", "tiered=false"]],
  [
    ["a x=default", "a"],
    ["a x=default tiered=true", "a x=default tiered=false", "a tiered=true", "a tiered=false"],
  ],
])("the lines of %j omit only an engine that all share", (engines, labels) => {
  const rows = engines.flatMap((engine) => {
    return ["true", "false"].flatMap((tiered) => {
      return makeSweep({ [engine]: [3000, 2000, 1000] }).map((row) => {
        return {
          ...row,
          engine: `${engine} tiered=${tiered}`,
          factors: { ...row.factors, tiered },
        };
      });
    });
  });
  const [chart] = readFirstScreen(rows).charts as LineChart[];
  expect(chart!.series.map(({ label }) => label)).toEqual(labels);
});
