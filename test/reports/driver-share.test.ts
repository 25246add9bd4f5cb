// Every kind of table shows a large overhead of a driver beside the value that it distorts.

import fs from "node:fs";
import { expect, test } from "vitest";
import { planMeasuring } from "../../bench/methods/gate/alternation/measuring-plan.ts";
import { DEFAULT_RULES } from "../../bench/methods/gate/verdict/comparison.ts";
import { formatYcsbText } from "../../reports/addons/ycsb/ycsb-text.ts";
import { findDriverShare } from "../../reports/analysis/metrics/driver-share.ts";
import { findMetric, OPS_PER_SEC, P99 } from "../../reports/analysis/metrics/metrics.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { formatPlainTable } from "../../reports/text/layout/table.ts";
import { buildShareTable } from "../../scripts/publish-results/share-table.ts";
import { createSiteResult, TestSite } from "../bench/addons/publish/results.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { withOneDataSet } from "../bench/cli/one-data-set.ts";
import { cli, cliWith } from "../bench/cli/run-cli.ts";
import { createFakeExecutor } from "../support/fake-executor.ts";
import { makeRow } from "./fixture.ts";

const REMARK = /\(driver 73\s%\)/;
const read = (file: string) => fs.readFileSync(file, "utf8");

function addOverhead(row: Row, share = 0.73, durability: string | null = "os"): Row {
  const operationNs =
    share * (row.loop.kind === "open" ? P99.read(row)! : 1e9 / OPS_PER_SEC.read(row)!);
  const costs = { operationNs, getNs: 0, putNs: 0, scanNs: 0, recordNs: 0 };
  return { ...row, driverOverhead: { ...costs, ...(durability && { durability }) } };
}

const READS = makeRow({ operations: ["READ"] });
const WRITES: Row = { ...makeRow({ operations: ["UPDATE"] }), durability: "os" };

test.each<[string, Row, boolean]>([
  ["just above a fifth", addOverhead(WRITES, 0.21), true],
  ["just below a fifth", addOverhead(WRITES, 0.19), false],
  ["of synced writes", addOverhead({ ...WRITES, durability: "sync" }), false],
  [
    "of writes that the engine chose to sync",
    addOverhead({ ...WRITES, stats: { durability: "group" } }),
    false,
  ],
  ["of reads at any durability", addOverhead({ ...READS, durability: "sync" }), true],
  ["that an earlier release measured", addOverhead(WRITES, 0.73, null), false],
])("whether an overhead %s is shown", (_, row, isShown) => {
  expect(findDriverShare([row], OPS_PER_SEC) !== undefined).toBe(isShown);
  expect(findDriverShare([row], findMetric("memory")!)).toBeUndefined();
});

test("values stay aligned if only some have a remark", () => {
  const rows = [
    ["a", { text: "27.0 k", remark: "(driver 73 %)" }, "1"],
    ["b", "225 k", "2"],
  ];
  expect(formatPlainTable({ head: ["", "ops/s", "n"], rows })).toEqual([
    "    ops/s                n",
    "a  27.0 k (driver 73 %)  1",
    "b   225 k                2",
  ]);
});

/** Runs a command in which `memory` stands for a driver. */
async function measure(command: string) {
  const amendRow = (row: Row) => (row.engine === "memory" ? addOverhead(row) : row);
  const dir = `${newDir()}/out`;
  const executor = withOneDataSet(createFakeExecutor({ amendRow }));
  const { out, err, exit } = await cliWith(executor, ...command.split(" "), "--out", dir);
  expect(exit, err).toBe(0);
  return { out, page: read(`${dir}/report.html`) };
}

const BOTH = "--engines memory,hashlog";
const findTable = (page: string, kind: string) => {
  return new RegExp(`<table[^>]* class="${kind}.*?</table>`, "s").exec(page)?.[0];
};

test.each([
  `engines ${BOTH} --benchmarks readrandom --records 200`,
  `engines ${BOTH} --benchmarks readrandom --records 2000 --rate 500`,
  `choose ${BOTH} --data 200kB --seconds 1`,
  `choose ${BOTH} --data 200kB --seconds 1 --verbose`,
])("%s", async (command) => {
  const { out, page } = await measure(command);
  expect(out).toMatch(/^\s*memory +\d.*\(driver 73 %\)/m);
  expect(out).not.toMatch(/hashlog .*\(driver/);
  expect(findTable(page, "leaderboard")).toMatch(REMARK);
  expect(findTable(page, "operations")).toMatch(REMARK);
  expect(page).toMatch(/"remark":"\(driver 73/);
});

test("run, with a sweep", async () => {
  const file = `${newDir()}/sweep.yaml`;
  const workload = "{ name: readrandom, records: [200, 400, 800], operations: 200 }";
  fs.writeFileSync(file, `engine: [memory, hashlog]\nworkload: ${workload}\n`);
  const { out, page } = await measure(`run ${file}`);
  expect(out).toMatch(REMARK);
  expect(page).toMatch(/"remarks":\{"0":"\(driver 73/);
});

test("start", async () => {
  const { out } = await measure(`start ${BOTH} --seconds 1 --quorum-operations 0`);
  expect(out).toMatch(/^memory .*\n {2}its driver(?: +73 %){3}$/m);
  expect(out.match(/its driver/g)).toHaveLength(1);
});

test("the output of ycsb", () => {
  const lines = /Throughput\(ops\/sec\), [\d.]+\n\[OVERALL\], DriverOverhead\(%\), 73\n/;
  expect(formatYcsbText(addOverhead(WRITES))).toMatch(lines);
  expect(formatYcsbText(addOverhead(WRITES, 0.1))).not.toContain("Driver");
});

function createResult(day: number, version = "2.1.7, adapter 2"): Result {
  const result = createSiteResult({ day, rates: { lsm: 200, pebble: 27 } });
  const rows = result.rows.map((row) => {
    return row.engine === "pebble" ? addOverhead({ ...row, engineVersion: version }) : row;
  });
  return { ...result, rows };
}

test("a published site, and the tables of the docs", async () => {
  const site = new TestSite(newDir());
  await site.run(site.save(createResult(1)));
  const tables = Object.values(site.readFiles()).flatMap((it) => findTable(it, "standing") ?? []);
  expect(tables.join()).toMatch(REMARK);
  const { rows } = buildShareTable([{ label: "rate", metric: OPS_PER_SEC }], createResult(1));
  expect(rows[0]![2]).toMatch(/^27\.0\sk\/s \(driver 73\s%\)<br>/);
});

const CHANGED = /pebble was measured with different revisions of .* driver: its defaults/;

test("gates and comparisons show it, and note a change of the driver's defaults", async () => {
  const dir = newDir();
  const site = new TestSite(dir);
  const old = site.save(createResult(1, "2.1.7"));
  const now = site.save(createResult(2));
  fs.writeFileSync(`${dir}/base.json`, (await cli("gate", "baseline", old)).out);
  const { out } = await cli("gate", "compare", `${dir}/base.json`, now, "--summary", `${dir}/a.md`);
  for (const text of [out, read(`${dir}/a.md`)]) {
    expect(text).toMatch(/pebble workloada opsPerSec.*\(driver 73\s%\).*\(driver 73\s%\)/);
    expect(text).toMatch(CHANGED);
    expect(text).not.toMatch(/lsm .*\(driver|lsm was measured/);
  }
  await cli("report", old, now, "--out", `${dir}/both`);
  expect(findTable(read(`${dir}/both/report.html`), "changes")).toMatch(REMARK);
  expect(read(`${dir}/both/report.html`)).toMatch(CHANGED);

  const addAndRead = async (file: string) => {
    await cli("gate", "history", "--db", `${dir}/history.db`, "--add", file);
    return (await cli("gate", "history", "--db", `${dir}/history.db`, "--json")).out;
  };
  expect(await addAndRead(old)).not.toMatch(CHANGED);
  expect(await addAndRead(now)).toMatch(CHANGED);
});

test("gate ab keeps the share of its first runs, since only they measure it", async () => {
  const dir = newDir();
  const program = `${dir}/main.mjs`;
  const print = (result: Result) => {
    fs.writeFileSync(program, `console.log(${JSON.stringify(JSON.stringify(result))});`);
  };
  const { signal } = new AbortController();
  const side = { dir, program, args: ["engines", "--operations", "9"], env: {}, signal };
  const evaluation = { rules: DEFAULT_RULES, wanted: undefined, allowDifferent: false };
  print(createResult(1));
  const plan = await planMeasuring({ base: side, head: side }, { evaluation, isBaseEmpty: false });
  print(createSiteResult({ day: 1, rates: { pebble: 27 } }));
  await plan.measure(["base", "head"], { round: 1, runs: 1 });
  const { head } = (await plan.measure(["head", "base"], { round: 1, runs: 2 }))!;
  expect(head.metrics[0]!.driverShare).toBeCloseTo(0.73);
});
