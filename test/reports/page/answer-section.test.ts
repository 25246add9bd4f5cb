// The top of the page: the answer and one table, with choices or without.

import { expect, test } from "vitest";
import type { Choice } from "../../../reports/model/choice.ts";
import type { Result } from "../../../reports/model/result.ts";
import { reportHtml } from "../../../reports/page/report-page.ts";
import { makeComparison, makeResult, makeRow } from "../fixture.ts";
import { makeStartResult } from "../quorum-fixture.ts";

/** hashlog is the best and memory equal to it, lsm is undecided, lmdb loses. */
function choice(over: Partial<Choice> = {}): Choice {
  return {
    answer: { engines: ["hashlog", "memory"], text: "Take hashlog or memory." },
    rows: [
      { engine: "hashlog", opsPerSec: 90_000, readP99Ns: 4000, reopenMs: 12 },
      { engine: "memory", opsPerSec: 89_000 },
      { engine: "lsm", opsPerSec: 80_000 },
      { engine: "lmdb", opsPerSec: 45_000 },
    ],
    pairs: [{ faster: "hashlog", slower: "lmdb", ratio: 2, ciPercent: [80, 120] }],
    equal: [["hashlog", "memory"]],
    undecided: [["lsm", "hashlog"]],
    harness: { engine: "null", opsPerSec: 4_000_000 },
    starts: 4,
    ...over,
  };
}

const ENGINES = ["hashlog", "memory", "lsm", "lmdb"];

function chosen(choices: Readonly<Record<string, Choice>>): Result {
  const rows = Object.keys(choices).flatMap((benchmark) => {
    return ENGINES.map((engine) => makeRow({ engine, benchmark, operations: ["READ"] }));
  });
  return makeResult(rows, { choices });
}

/** The texts of the first table, by row, and all that stands before the first heading below it. */
function topOf(result: Result) {
  const page = reportHtml([result]).replaceAll("\u202f", " ");
  const top = page.slice(page.indexOf('<div class="verdict"'), page.indexOf("<section"));
  expect(/<\/header>\s*<div class="verdict"/.test(page), "nothing is above it").toBe(true);
  const textOf = (markup: string) =>
    markup
      .replace(/<[^>]*>/g, " ")
      .replace(/\s+/g, " ")
      .trim();
  const table = /<table[\s\S]*?<\/table>/.exec(page)![0];
  expect(top.includes(table), "the first table is in the answer").toBe(true);
  const rows = table.split("<tr>").slice(1);
  return { text: textOf(top), rows: rows.map((row) => row.split(/<\/t[dh]>/).map(textOf)) };
}

test("of several workloads: a row for each engine with its rates, and marks in words", () => {
  const scans = choice({
    answer: { engines: ["lsm"], text: "Take lsm." },
    undecided: [],
    rows: [
      { engine: "lsm", opsPerSec: 900 },
      { engine: "lmdb", failure: "no room" },
      { engine: "memory", opsPerSec: 20, misses: ["memory < 1 GB"] },
    ],
  });
  const { text, rows } = topOf(chosen({ workloada: choice(), workloade: scans }));
  expect(text).toMatch(
    /^The lead changed with the traffic: hashlog or memory for workloada; lsm for workloade\. /,
  );
  expect(text).toContain("Others may be as fast in workloada: more starts are needed.");
  expect(rows.map((cells) => cells.slice(0, 3))).toEqual([
    ["Engine", "workloada 100 % reads", "workloade 100 % reads"],
    ["hashlog", "led 90.0 k", "–"],
    ["memory", "as fast 89.0 k", "ruled out 20.0"],
    ["lsm", "undecided 80.0 k", "best 900"],
    ["lmdb", "45.0 k", "failed"],
    ["null", "4.00 M", "4.00 M"],
  ]);
});

test("an engine that nowhere loses is the answer, if no other may be as fast", () => {
  const sure = choice({ undecided: [] });
  const open = topOf(chosen({ workloada: choice(), workloadb: choice() }));
  expect(open.text).toMatch(
    /^hashlog led in each of the 2 workloads, but others may be as fast: more starts/,
  );
  const { text } = topOf(chosen({ workloada: sure, workloadb: sure }));
  expect(text).toMatch(/^Take hashlog: none was faster in any of the 2 workloads\. /);
});

test("an engine at another durability is named with it", () => {
  const rows = [
    { engine: "hashlog", opsPerSec: 90 },
    { engine: "lmdb", opsPerSec: 45, durability: "group" },
  ];
  const one = topOf(chosen({ mix: choice({ rows }) }));
  expect(one.rows[2]![0]).toBe("lmdb (group)");
  expect(one.text).toContain("lmdb (group): slower than hashlog; works at durability group");
  const two = topOf(chosen({ workloada: choice({ rows }), workloadb: choice({ rows }) }));
  expect(two.rows.map(([name]) => name)).toContain("lmdb (group)");
});

test("of one workload: the figures in question, the others below, why others lose", () => {
  const { text, rows } = topOf(chosen({ mix: choice() }));
  expect(text).toMatch(/^Take hashlog or memory\. memory keeps its data on disk too; /);
  expect(rows[0]).toEqual(["Engine", "Operations/s", ""]);
  expect(rows[1]).toEqual(["hashlog led", "90.0 k", ""]);
  expect(text).toContain("Engine Reads, p99 Time to reopen hashlog led 4.00 µs 12.0 ms");
  const wishes = [{ wish: "read p99 < 1 ms", verdict: "kept" as const }];
  const asked = choice({ rows: choice().rows.map((row) => ({ ...row, wishes })) });
  expect(topOf(chosen({ mix: asked })).rows[0]).toEqual([
    ...["Engine", "Operations/s", "Reads, p99", ""],
  ]);
  expect(text).toContain("lsm: inconclusive against hashlog");
  expect(text).toContain("lmdb: hashlog was 2.00 times as fast (1.80 to 2.20)");
});

test("where every engine failed, the table says so", () => {
  const failed = choice({
    answer: { engines: [], text: "No engine could be measured." },
    rows: [{ engine: "lsm", failure: "no room" }],
  });
  const { text, rows } = topOf(makeResult([], { choices: { mix: failed } }));
  expect(text).toMatch(/^No engine could be measured\. .* lsm: left out: no room$/);
  expect(rows[1]![0]).toBe("lsm");
});

test("without choices: the verdict over the runs, and the same table", () => {
  const several = topOf(makeComparison(2, ["workloada", "workloadb"], 3));
  expect(several.text).toMatch(/^hashlog led in both ranked comparisons/);
  expect(several.rows[1]!.slice(0, 3)).toEqual(["hashlog", "best 1.23 M", "best 1.23 M"]);
  const one = topOf(makeComparison(2, ["workloada"], 3));
  expect(one.text).toMatch(/^hashlog was fastest: 1\.23 M ops\/s/);
  expect(one.rows[1]!.slice(0, 2)).toEqual(["hashlog best", "1.23 M"]);
});

test("engines and simulated clusters are in no common table and no common chart", () => {
  const page = reportHtml([makeStartResult()]);
  const tables = page.match(/<table[\s\S]*?<\/table>/g)!;
  const has = (text: string, names: readonly string[]) => names.some((name) => text.includes(name));
  const [ofEngines, ofClusters] = [[">hashlog<"], [">r1 w1<"]];
  expect(tables.filter((table) => has(table, ofEngines)).length).toBeGreaterThan(6);
  expect(tables.filter((table) => has(table, ofClusters)).length).toBeGreaterThan(2);
  expect(tables.filter((table) => has(table, ofEngines) && has(table, ofClusters))).toEqual([]);
  const data = /id="ringbench-data">(.*?)<\/script>/s.exec(page)![1]!;
  for (const { id, series = [], bars = [] } of JSON.parse(data).charts) {
    const labels: string[] = [...series, ...bars].map(({ label }) => label);
    const count = labels.filter((label) => /^r\d/.test(label)).length;
    expect([0, labels.length], id).toContain(count);
    if (bars.length > 0) expect(new Set(labels).size, id).toBe(labels.length);
  }
});

test("settings are those of the command, in its words", () => {
  const command = ["ringbench", "choose", "--reads", "80%", "--value-size=1KB", "--out", "there"];
  const page = reportHtml([makeResult([makeRow()], { command: [...command, "--json"] })]);
  const table = /<table class="settings"[\s\S]*?<\/table>/.exec(page)![0];
  const rows = [...table.matchAll(/<th scope="row">(.*?)<\/th><td class="t">(.*?)<\/td>/g)];
  expect(rows.map(([, name, value]) => [name, value])).toEqual([
    ["reads", "80%"],
    ["value size", "1KB"],
  ]);
});

test("without choices the rate is that of the bars, and the other one is named", () => {
  const rows = ["lsm", "lmdb"].map((engine) => {
    return makeRow({ engine, opsPerSec: 6540, over: { settled: { ms: 90, opsPerSec: 6000 } } });
  });
  const { text, rows: table } = topOf(makeResult(rows));
  expect(table[1]!.slice(0, 2)).toEqual(["lsm", "6.00 k"]);
  expect(text).toMatch(/Without compactions .*lsm .*6\.54 k/);
});
