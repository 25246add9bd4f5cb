// Scripts read CSV columns by position, so new columns go at the end. csv-columns.json has the
// columns of each file. Recording appends to its lists, and never changes their order.

import fs from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { formatChartPointsCsv } from "../../reports/addons/charts/chart-points.ts";
import { CSV_HEAD } from "../../reports/addons/publish/summary.ts";
import { formatExternalCsv } from "../../reports/addons/tools/external-csv.ts";
import type { Metric } from "../../reports/analysis/metrics/metric.ts";
import { METRICS, P99 } from "../../reports/analysis/metrics/metrics.ts";
import {
  formatEventsCsv,
  formatMediansCsv,
  formatRowsCsv,
  formatSamplesCsv,
} from "../../reports/files/csv.ts";
import { formatIntervalsCsv } from "../../reports/files/interval-csv.ts";
import { formatOutagesCsv, formatRecoveryCsv } from "../../reports/files/recovery-csv.ts";
import type { Row } from "../../reports/model/result.ts";
import type { ChartSpec } from "../../reports/page/chart-spec.ts";
import { makeResult, makeRow } from "../reports/fixture.ts";
import { expectRecorded, RECORD_COMMAND } from "../support/recorded.ts";

const FILE = "test/promises/csv-columns.json";
const PROMISED: Record<string, string> = JSON.parse(fs.readFileSync(FILE, "utf8"));

const PLAIN = makeRow({ intervals: 1 });
/** Some columns exist only if a row has their value. */
const FULL = {
  ...PLAIN,
  factors: { clients: 2 },
  machine: "a",
  storeCalls: { get: 1 },
  samples: [{ atMs: 1, stats: { diskBytes: 1 } }],
} as unknown as Row;
const COMPUTED: Row = { ...PLAIN, engine: "model", figures: { efficiency: 1 } };

function listHeaders(): Record<string, string> {
  const formats = {
    "rows.csv": formatRowsCsv,
    "medians.csv": formatMediansCsv,
    "intervals.csv": formatIntervalsCsv,
    "events.csv": formatEventsCsv,
    "samples.csv": formatSamplesCsv,
    "recovery.csv": formatRecoveryCsv,
    "outages.csv": formatOutagesCsv,
  };
  const results = { plain: [PLAIN], full: [FULL, COMPUTED], computed: [COMPUTED] };
  const reports = Object.entries(formats).flatMap(([file, format]) =>
    Object.entries(results).map(([kind, rows]) => {
      return [`${file}, ${kind}`, format([makeResult(rows)], ["label"])];
    }),
  );
  const charts = ["tradeoff", "bars", "curve"].map((kind) => {
    const spec = { kind, x: "clients", points: [], bars: [], views: {} } as unknown as ChartSpec;
    return [`chart, ${kind}`, formatChartPointsCsv(spec, [])];
  });
  const others = Object.entries({ "external.csv": formatExternalCsv([]), "all.csv": CSV_HEAD });
  const all = [...reports, ...charts, ...others];
  return Object.fromEntries(all.map(([name, text]) => [name, text!.split(/\r?\n/)[0]]));
}

function expectPromisedColumns(headers: Record<string, string>, fix: string): void {
  for (const [name, text] of Object.entries(PROMISED)) {
    const columns = text.split(",");
    const message = `scripts read the columns of ${name} by position; ${fix}`;
    expect(headers[name]?.split(",").slice(0, columns.length), message).toEqual(columns);
  }
}

test("every CSV file keeps its recorded columns, and new ones are recorded", () => {
  const headers = listHeaders();
  expectPromisedColumns(headers, `put new columns at the end, and then run ${RECORD_COMMAND}`);
  expectRecorded(FILE, `${JSON.stringify(headers, null, 2)}\n`);
});

test("a new metric gets the last column, wherever it is in the table of metrics", () => {
  const table = METRICS as Metric[];
  table.unshift({ ...P99, name: "p90" });
  onTestFinished(() => void table.shift());
  const headers = listHeaders();
  const fix =
    "put new columns at the end, list a new metric in reports/files/csv-metrics.ts, " +
    `and then run ${RECORD_COMMAND}`;
  expectPromisedColumns(headers, fix);
  for (const name of ["rows.csv, full", "medians.csv, full"]) {
    expect(headers[name], fix).toMatch(/,p90Ns$/);
  }
});
