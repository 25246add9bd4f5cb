// Checks that the headline, the tables and the charts of a page show one value for each metric.

import { describe, expect, test } from "vitest";
import { findChoiceContradictions } from "../../../bench/addons/publish/validate-choice.ts";
import { buildChoice, toCurvePoints } from "../../../bench/methods/choose/choice/choice.ts";
import { summariseResult } from "../../../reports/addons/publish/summary.ts";
import { geometricMean } from "../../../reports/analysis/statistics/ranking.ts";
import { formatRate } from "../../../reports/format.ts";
import type { Choice } from "../../../reports/model/choice.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { reportCharts, reportHtml } from "../../../reports/page/report-page.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { sliceBetween } from "../slice-between.ts";

const MIB = 2 ** 20;

/** The trials of an engine. All of their metrics vary, so that no two aggregations agree. */
function makeTrials(engine: string, rates: readonly number[], isSettled = true): Row[] {
  return rates.map((rate, i) => {
    const opsPerSec = isSettled ? 2 * rate : rate;
    const row = makeRow({
      engine,
      benchmark: "mix",
      run: i + 1,
      opsPerSec,
      medianNs: 4000 * 2 ** i,
    });
    const cpuNs = 1000 * 3 ** i * row.operations;
    const costs = { ...row.costs!, cpuNs, peakAnonymousBytes: 100 * (i + 1) * MIB };
    return { ...row, costs, ...(isSettled && { settled: { ms: 1000, opsPerSec: rate } }) };
  });
}

function makeChosenResult(rows: Row[], amend = (choice: Choice) => choice): Result {
  const records = [...Map.groupBy(rows, ({ engine }) => engine)].map(([name, trials]) => ({
    engine: { name, engine: name, settings: {} },
    starts: trials.map((row) => ({ rows: new Map([["mix", row]]) })),
  }));
  const choice = buildChoice(records, { workload: "mix" });
  const curve = choice.rows.flatMap((row) => toCurvePoints(row, 1e9, 2e9));
  return makeResult(rows, { choices: { mix: amend({ ...choice, curve }) } });
}

const FAST = [71_700, 40_000, 94_000];
const SLOW = [720, 400, 935];
const ROWS = [...makeTrials("lsm", FAST), ...makeTrials("lmdb", SLOW)];

/** Earlier releases stored geometric means, the highest memory, and a curve without compactions. */
function toEarlierRelease({ aggregation: _, ...choice }: Choice): Choice {
  const means = [FAST, SLOW].map(geometricMean);
  return {
    ...choice,
    answer: { ...choice.answer, text: `Recommended: lsm (${formatRate(means[0])} operations/s).` },
    rows: choice.rows.map((row, i) => ({
      ...row,
      opsPerSec: means[i],
      peakMemoryBytes: 300 * MIB,
    })),
    curve: choice.curve!.map(({ settledOpsPerSec: _, ...point }, i) => {
      return { ...point, opsPerSec: 2 * means[i]! };
    }),
  };
}

function toText(markup: string): string {
  return markup.replace(/<[^>]*>/g, " ").replace(/\s+/g, " ");
}

/** Returns the text of the first row for lsm that follows a marker. */
function readRow(page: string, marker: string): string {
  const rows = sliceBetween(page, marker)
    .split(/<tr[ >]/)
    .map(toText);
  return rows.slice(1).find((row) => row.includes(" lsm "))!;
}

describe.each([
  ["a new result", makeChosenResult(ROWS)],
  ["a result of an earlier release", makeChosenResult(ROWS, toEarlierRelease)],
  [
    "a result with a server, whose compactions are unknown",
    makeChosenResult([...makeTrials("lsm", FAST), ...makeTrials("redis", SLOW, false)]),
  ],
])("%s", (_name, result) => {
  const page = reportHtml([result]);

  test("has one throughput in its headline, tables and charts, and on a site", () => {
    expect(toText(page)).toContain("Winner lsm 71.7 k operations/s");
    const stated = toText(page).match(/[\d.]+ k(?= operations\/s)/g);
    expect(new Set(stated)).toEqual(new Set(["71.7 k"]));
    expect(readRow(page, 'class="leaderboard"')).toContain("best 71.7 k");
    expect(readRow(page, 'class="operations"')).toMatch(/ 71(\.7|,700) with compaction/);
    const bars = reportCharts([result]).flatMap((chart) => ("bars" in chart ? chart.bars : []));
    const bar = { value: 71_700, low: 40_000, high: 94_000 };
    expect(bars.filter(({ label }) => label === "lsm")).toMatchObject([bar]);
    const publisher = { makerOf: [], licence: "CC0-1.0" };
    const [ranking] = summariseResult({ result, publisher, isSealed: true }).standings;
    expect(ranking!.stores[0]).toMatchObject({ median: 71_700, min: 40_000, max: 94_000 });
    expect(ranking!.text).toMatch(
      /^Recommended: lsm, 100 times as fast as \w+ \(at least 97\.3\)\.$/,
    );
  });

  test("has the same latencies and costs at the top as in the detailed tables", () => {
    const top = readRow(page, 'class="overview figures"');
    for (const row of [top, readRow(page, 'id="engines-costs"')]) {
      expect(row).toContain(" 200 MiB ");
      expect(row).toContain(" 3.00 µs ");
    }
    const p99s = ROWS.slice(0, 3).map(({ perOperation }) => perOperation[0]!.service!.p99);
    const readP99Ns = p99s.sort((a, b) => a - b)[1]!;
    expect(top).toContain(` ${(readP99Ns / 1000).toPrecision(3)} µs `);
  });

  test("says whether its memory curve includes compactions", () => {
    const chart = reportCharts([result]).find(({ id }) => id === "memory");
    const [title, value] = result.choices!.mix!.aggregation
      ? ["compactions included", 71_700]
      : ["without compactions", 143_400];
    expect(chart).toHaveProperty("choices.0.options.0", `Operations per second, ${title}`);
    expect(chart).toHaveProperty("series.0.points", [2e9, value]);
  });

  test("can be published", () => {
    expect(findChoiceContradictions("mix", result.choices!.mix!, result.rows)).toEqual([]);
  });
});

test("a stored answer from before the race is quoted, and says what its rate is", () => {
  const result = makeChosenResult(ROWS, (choice) => {
    const { candidates: _, ...earlier } = toEarlierRelease(choice);
    return earlier;
  });
  const quoted = /Recommended: lsm \(64\.6.k operations\/s\)\. That rate is the geometric mean/g;
  const text = toText(reportHtml([result]));
  expect(text.match(quoted)).not.toBeNull();
  const stated = text.replace(quoted, "").match(/[\d.]+ k(?= operations\/s)/g);
  expect(new Set(stated)).toEqual(new Set(["71.7 k"]));
  const publisher = { makerOf: [], licence: "CC0-1.0" };
  const [ranking] = summariseResult({ result, publisher, isSealed: true }).standings;
  expect(ranking!.text).toContain("is the geometric mean");
});

test("the best median is given no lead if it is behind trial by trial", () => {
  const rows = [...makeTrials("a", [400, 1000, 1010]), ...makeTrials("b", [980, 990, 995])];
  const text = toText(reportHtml([makeChosenResult(rows)]));
  expect(text).toContain("a was about level, 0.75 times b (0.037 to 15.1): too close to call");
  expect(text).toContain("Lead in throughput None the order varied between runs");
});

test("an engine with the best median is not recommended if it lost conclusively", () => {
  const rates = Array.from({ length: 41 }, (_, i) => (i < 20 ? 100 : i === 20 ? 1000 : 10_000));
  const doubled = rates.map((rate, i) => (i === 20 ? 990 : 2 * rate));
  const [row] = ROWS;
  const rows = Object.entries({ a: rates, b: doubled }).flatMap(([engine, all]) => {
    return all.map((opsPerSec, i) => ({
      ...row!,
      engine,
      run: i + 1,
      settled: { ms: 1, opsPerSec },
    }));
  });
  const choice = makeChosenResult(rows).choices!.mix!;
  expect(choice.answer.text).toMatch(/^Recommended: b, 1\.97 times as fast as a /);
  expect(findChoiceContradictions("mix", choice, rows)).toEqual([]);
});

const STORE_CALLS = {
  ...{ get: 1, getMany: 0, put: 0, delete: 0, batch: 0, scan: 0 },
  ...{ keysRead: 1, keysFound: 1, keysScanned: 0 },
};

test.each<[string, Partial<Row>, string]>([
  ["a fixed size", {}, "records, values of 1000 B, cache"],
  ["a trace", { meanValueBytes: 61.7 }, "records, values of up to 1000 B, 62 B on average, cache"],
  ["a workload file", { meanValueBytes: 61.7, storeCalls: STORE_CALLS }, "of 62 B on average,"],
  ["an earlier trace", { benchmark: "trace" }, "records, values of up to 1000 B, cache"],
  ["an earlier workload file", { storeCalls: STORE_CALLS }, "records, cache"],
])("the conditions of %s do not misstate the size of the values", (_name, over, expected) => {
  expect(toText(reportHtml([makeResult([makeRow({ over })])]))).toContain(expected);
});
