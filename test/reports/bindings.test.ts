// Every ranking marks the engines that ran through a binding, while data files keep plain names.

import { parse } from "csv-parse/sync";
import { expect, test } from "vitest";
import { formatChartPointsCsv } from "../../reports/addons/charts/chart-points.ts";
import { summariseResult } from "../../reports/addons/publish/summary.ts";
import { formatMediansCsv, formatRowsCsv } from "../../reports/files/csv.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import type { ChartSpec } from "../../reports/page/chart-spec.ts";
import { upgradeResult, upgradeRow } from "../../reports/stored/upgrade.ts";
import { createSiteResult } from "../bench/addons/publish/results.ts";
import { makeRow } from "./fixture.ts";

const ROW = makeRow();
const CLUSTER = { nodes: 3 } as Row["cluster"];

function createResult(fields: Partial<Row>): Result {
  const result = createSiteResult({ day: 1, rates: { lsm: 100, sqlite: 200 } });
  const rows = result.rows.map((row) => (row.engine === "lsm" ? row : { ...row, ...fields }));
  return upgradeResult({ ...result, rows });
}

const OLD = createResult({ engineVersion: "SQLite 3.50.0" });
const NEW = createResult({ engineVersion: "SQLite 3.50.0, adapter 2", binding: "node:sqlite" });

test.each<[Partial<Row>, string | undefined]>([
  [{ engine: "mine", external: true, binding: "my-addon" }, "my-addon"],
  [{ engine: "lmdb readAhead=false", engineVersion: "lmdb 3.5.6" }, "lmdb"],
  [{ engine: "rocksdb", engineVersion: "@nxtedition/rocksdb 12.2.12" }, "@nxtedition/rocksdb"],
  [{ engine: "leveldb x3", target: "processes", cluster: CLUSTER }, "classic-level"],
  [{ engine: "lmdb", engineVersion: "lmdb 0.9", external: true }, undefined],
  [{ engine: "rocksdb", engineVersion: "RocksDB 9.7" }, undefined],
  [{ engine: "lmdb-native", engineVersion: "lmdb 0.9" }, undefined],
  [{ engine: "constructor" }, undefined],
])("the binding of a row with %o is %s", (fields, expected) => {
  expect(upgradeRow({ ...ROW, ...fields }).binding).toBe(expected);
});

test.each([OLD, NEW])("CSV files keep the name, and end with the binding (%#)", (result) => {
  for (const format of [formatRowsCsv, formatMediansCsv]) {
    const lines = parse<Record<string, string>>(format([result], [""]), { columns: true });
    const cells = lines.map(({ engine, setting, binding }) => [engine, setting, binding].join());
    expect(new Set(cells)).toEqual(new Set(["lsm,lsm,", "sqlite,sqlite,node:sqlite"]));
  }
});

test("the points of a chart keep the name", () => {
  const spec = { kind: "bars", bars: [{ label: "lmdb (binding)", value: 1 }] };
  expect(formatChartPointsCsv(spec as unknown as ChartSpec, [])).toMatch(/\nlmdb,1,/);
});

test.each([OLD, NEW])(
  "a site marks the store in its ranking, but not in all.csv (%#)",
  (result) => {
    const published = { result, publisher: { makerOf: [] } };
    const { standings, csv } = summariseResult(published as never);
    const [{ stores, leaders, text }] = standings as [(typeof standings)[number]];
    expect(stores.map(({ name, store }) => [name, store])).toEqual([
      ["sqlite (binding)", "sqlite"],
      ["lsm", "lsm"],
    ]);
    expect(leaders).toEqual(["sqlite (binding)"]);
    expect(text).toContain("sqlite (binding)");
    expect(csv.at(-1)).toMatch(/,sqlite,.*,node:sqlite\r?\n$/);
  },
);
