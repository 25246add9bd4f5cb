// Checks that the report has every value of the terminal's tables, for each kind of result.

import { describe, expect, test } from "vitest";
import { formatSettingTables } from "../../bench/cli/commands/quorum/table.ts";
import { printResult } from "../../bench/cli/terminal/print-result.ts";
import { buildChoice } from "../../bench/methods/choose/choice/choice.ts";
import { summarizeRun } from "../../bench/methods/quorum/summary.ts";
import { listYcsbMeasurements } from "../../reports/addons/ycsb/ycsb-text.ts";
import { STALE_READS } from "../../reports/analysis/metrics/metrics.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { createMetricCharts, reportHtml } from "../../reports/page/report-page.ts";
import { formatChoice } from "../../reports/text/choice/format-choice.ts";
import { formatComparison } from "../../reports/text/choice/start-table.ts";
import { toPlainText } from "../../reports/text/layout/table.ts";
import { createClusterSpec, createTestRun } from "../bench/run/runs.ts";
import { makeResult, makeRow, type RowOptions } from "./fixture.ts";
import { CLUSTER, makeMixedRows } from "./mixed-fixture.ts";
import { makeQuorumRow } from "./quorum-fixture.ts";
import { sliceBetween } from "./slice-between.ts";
import { makeStepResult } from "./step-fixture.ts";

/** All metrics vary between the runs, so that no two ways to aggregate them agree. */
function makeRuns(engine: string, rates: readonly number[], options: RowOptions = {}): Row[] {
  return rates.map((opsPerSec, i) => {
    const medianNs = 4e8 / opsPerSec;
    return makeRow({ engine, run: i + 1, opsPerSec, medianNs, intervals: 2, ...options });
  });
}

const FAST = [71_700, 143_000, 194_000];
const SLOW = [50_100, 21_300, 100_000];

function makeEngineRows(options: RowOptions = {}): Row[] {
  return [...makeRuns("lsm", FAST, options), ...makeRuns("lmdb", SLOW, options)];
}

function toSingleOperation(row: Row): Row {
  const opsPerSec = row.opsPerSec / 1e5;
  const loop = { kind: "closed", clients: 1 } as const;
  return { ...row, operations: 1, succeeded: 1, opsPerSec, elapsedNs: 1e9 / opsPerSec, loop };
}

/** Together, 0.49 % of the reads are stale, and 15 writes are lost. The median is 0.55 %. */
function makeClusterRuns(level: string, over: Partial<Row> = {}): Row[] {
  const { staleness } = makeQuorumRow({ r: 1, w: 1 });
  const rows = makeRuns(`lsm x3 n3 ${level}`, level === "ONE" ? FAST : SLOW);
  return rows.map((row, i) => {
    const counts = { staleReads: [300, 550, 620][i]!, gone: 4, goneEarlier: 1, lostUpdates: 5 };
    const cluster = { ...CLUSTER, level };
    const checked = { ...staleness!, ...counts };
    return { ...row, target: "processes", cluster, staleness: checked, ...over };
  });
}

function makeChoice(workload: string, rows = makeEngineRows({ benchmark: workload })) {
  const records = [...Map.groupBy(rows, ({ engine }) => engine)].map(([name, trials]) => ({
    engine: { name, engine: name, settings: {} },
    starts: trials.map((row) => ({ rows: new Map([[workload, row]]) })),
  }));
  return { rows, choices: { [workload]: buildChoice(records, { workload }) } };
}

function printTables(result: Result): string {
  let text = "";
  const context = { out: (part: string) => (text += part) };
  printResult(context as never, { result, failures: [] } as never, { json: false });
  return text;
}

function printQuorums({ rows }: Result): string {
  const summaries = rows.map((row) => {
    return summarizeRun(row, createTestRun(createClusterSpec(row.cluster!.r!, row.cluster!.w!)));
  });
  const options = { width: 200, isVerbose: true };
  return toPlainText(
    formatSettingTables([{ rows: summaries, runs: rows, required: {} }], options).flat(),
  );
}

function printYcsb({ rows }: Result): string {
  const shown = listYcsbMeasurements(rows[0]!).filter(({ measurement }) => {
    return /^(Throughput|Average|9\dthPercentile)/.test(measurement);
  });
  return shown.map(({ metric, value }) => `${metric}  ${value}`).join("\n");
}

const printChoice = ({ choices }: Result) => toPlainText(formatChoice(choices!.mix!));
const printStart = (result: Result) => toPlainText(formatComparison(result, 100));

const FAULTS = [{ kind: "kill", of: ["n2"], atMs: 1000 }];
const OPEN_LOOP = { kind: "open", arrivals: "constant", ratePerSec: 500 } as const;
const SWEEP = [4, 16].flatMap((clients) => {
  const loop = { kind: "closed", clients } as const;
  return makeClusterRuns("ONE", { loop, concurrency: clients, factors: { clients } });
});
const CHOICE = makeChoice("mix");
const START = [makeChoice("workloada"), makeChoice("workloadc")];
const QUORUMS = [1, 2].map((r) => makeQuorumRow({ r, w: 1, staleReads: 12_345 / r ** 8 }));

const KINDS: Record<string, readonly [Result, print?: (result: Result) => string]> = {
  engines: [makeResult(makeEngineRows())],
  "a trace": [makeResult(makeEngineRows({ benchmark: "trace", loop: OPEN_LOOP as never }))],
  "a compaction": [makeResult(makeEngineRows({ benchmark: "compact" }).map(toSingleOperation))],
  "a workload file": [makeStepResult()],
  "mixed stores": [makeResult(makeMixedRows({}))],
  "one cluster": [makeResult(makeClusterRuns("ONE"))],
  levels: [makeResult(["ONE", "QUORUM"].flatMap((level) => makeClusterRuns(level)))],
  faults: [makeResult(makeClusterRuns("ONE", { faults: FAULTS }))],
  "a sweep": [makeResult(SWEEP)],
  quorum: [makeResult(QUORUMS, { kind: "quorum" }), printQuorums],
  ycsb: [makeResult(makeRuns("lsm", [71]), { kind: "ycsb" }), printYcsb],
  choose: [makeResult(CHOICE.rows, { choices: CHOICE.choices }), printChoice],
  start: [
    makeResult(
      START.flatMap(({ rows }) => rows),
      { choices: Object.assign({}, ...START.map(({ choices }) => choices)) },
    ),
    printStart,
  ],
};

function readReport(result: Result): string {
  const page = sliceBetween(reportHtml([result]), "<main>", '<section id="method"');
  return page.replace(/(?:<[^>]*>|\s)+/g, " ");
}

/** Returns the significant digits of each number, since the two outputs choose their own units. */
function listDigits(text: string): string[] {
  const numbers = text.match(/(?<![\w.])\d[\d,]*(?:\.\d+)?/g) ?? [];
  return numbers.map((each) => Number(each.replaceAll(",", "")).toExponential(2).slice(0, 4));
}

test.each(Object.entries(KINDS))("the report of %s has the terminal's values", (_, kind) => {
  const [result, print = printTables] = kind;
  const lines = print(result).split("\n");
  const cells = lines.flatMap((line) => line.trim().split(/ {2,}/).slice(1));
  const printed = cells.filter((cell) => listDigits(cell).length > 0);
  expect(printed.length).toBeGreaterThan(5);
  const report = readReport(result);
  // The ends of the ranges are values of single runs, which must not pass for medians.
  const withoutRanges = report.replace(/[\d.,]+(?: [^\d\s]+)?–[\d.,]+/g, "");
  const isMissing = (cell: string) => {
    const reported = listDigits(/ to |–/.test(cell) ? report : withoutRanges);
    return listDigits(cell).some((digits) => !reported.includes(digits));
  };
  expect(printed.filter(isMissing)).toEqual([]);
  if (!result.rows[0]!.staleness?.gone) return;
  for (const text of [lines.join("\n"), report]) {
    expect(text).toMatch(/0\.49\s%/);
    expect(text).not.toMatch(/0\.55\s%/);
    expect(text).toMatch(/ 15\b/);
  }
  const charted = createMetricCharts(result, STALE_READS).flatMap((chart) => {
    if (chart.kind === "bars") return chart.bars.map(({ value }) => value);
    return "series" in chart ? chart.series.map(({ points }) => points[1]!) : [];
  });
  expect(new Set(charted.map((value) => value.toFixed(2)))).toEqual(new Set(["0.49"]));
});

describe("the ratio of the medians", () => {
  // Run by run, lsm is 2.65 times as fast as lmdb. The medians are 143,000 and 50,100.
  test.each(["engines", "choose", "start"])("is not mentioned by %s if it is close", (name) => {
    const [result, print = printTables] = KINDS[name]!;
    expect(print(result) + readReport(result)).not.toContain("the medians give");
  });

  const rows = [...makeRuns("lsm", [1430, 1430, 3100]), ...makeRuns("lmdb", [1000, 1000, 1000])];
  const engines = makeResult(rows);
  const { choices } = makeChoice("workloada", rows);
  const chosen = makeResult(rows, { choices });

  test.each([
    ["engines", engines, () => printTables(engines)],
    ["choose", chosen, () => toPlainText(formatChoice(choices.workloada!))],
    ["start", chosen, () => printStart(chosen)],
  ])("follows a paired ratio of %s that is far from it", (_, result, print) => {
    for (const text of [print().replace(/\s+/g, " "), readReport(result)])
      expect(text).toMatch(
        /1\.85.{0,180}(aired runs,|by trial;) the medians (alone )?give (A )?1\.43/,
      );
  });
});
