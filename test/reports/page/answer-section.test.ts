// Tests the top of the report: the answer and its table, for results with and without `choices`
// (the recommendations of `ringbench choose`).
//
// In a choice, `starts` is the number of trials of each engine, `harness` is the throughput of the
// no-op engine, `wishes` are the user's requirements, and `misses` are the requirements that an
// engine does not meet. `pairs` are the pairs of engines with a known order, and the verdict "kept"
// means that a requirement is met. In the table, "led" marks a leader with an inconclusive
// comparison, and "best" a conclusive leader.

import { expect, test } from "vitest";
import type { Choice } from "../../../reports/model/choice.ts";
import type { Result } from "../../../reports/model/result.ts";
import { reportHtml } from "../../../reports/page/report-page.ts";
import { makeComparison, makeResult, makeRow } from "../fixture.ts";
import { makeStartResult } from "../quorum-fixture.ts";

/** Returns a choice in which hashlog leads, memory ties, lsm is inconclusive and lmdb loses. */
function makeChoice(overrides: Partial<Choice> = {}): Choice {
  return {
    answer: { engines: ["hashlog", "memory"], text: "Recommended: hashlog or memory." },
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
    ...overrides,
  };
}

const ENGINES = ["hashlog", "memory", "lsm", "lmdb"];

function makeResultWithChoices(choices: Readonly<Record<string, Choice>>): Result {
  const rows = Object.keys(choices).flatMap((benchmark) => {
    return ENGINES.map((engine) => makeRow({ engine, benchmark, operations: ["READ"] }));
  });
  return makeResult(rows, { choices });
}

/** Returns the text of the answer (everything above the first section) and its table's cells. */
function readTop(result: Result) {
  const page = reportHtml([result]).replaceAll("\u202f", " ");
  const top = page.slice(page.indexOf('<div class="verdict"'), page.indexOf("<section"));
  expect(
    /<\/header>\s*<div class="verdict"/.test(page),
    "the answer directly follows the header",
  ).toBe(true);
  const stripTags = (markup: string) =>
    markup
      .replace(/<[^>]*>/g, " ")
      .replace(/\s+/g, " ")
      .trim();
  const table = /<table[\s\S]*?<\/table>/.exec(page)![0];
  expect(top.includes(table), "the first table is in the answer").toBe(true);
  const rows = table.split("<tr>").slice(1);
  return { text: stripTags(top), rows: rows.map((row) => row.split(/<\/t[dh]>/).map(stripTags)) };
}

test("with several workloads, each engine has a row of throughputs and labels", () => {
  const scans = makeChoice({
    answer: { engines: ["lsm"], text: "Recommended: lsm." },
    undecided: [],
    rows: [
      { engine: "lsm", opsPerSec: 900 },
      { engine: "lmdb", failure: "disk full" },
      { engine: "memory", opsPerSec: 20, misses: ["memory < 1 GB"] },
    ],
  });
  const { text, rows } = readTop(
    makeResultWithChoices({ workloada: makeChoice(), workloade: scans }),
  );
  expect(text).toMatch(
    /^The leader varied with the workload: hashlog or memory for workloada; lsm for workloade\. /,
  );
  expect(text).toContain("Other engines may be as fast in workloada: more trials are needed.");
  expect(rows.map((cells) => cells.slice(0, 3))).toEqual([
    ["Engine", "workloada 100 % reads", "workloade 100 % reads"],
    ["hashlog", "led 90.0 k", "–"],
    ["memory", "as fast 89.0 k", "ruled out 20.0"],
    ["lsm", "undecided 80.0 k", "best 900"],
    ["lmdb", "45.0 k", "failed"],
    ["null", "4.00 M", "4.00 M"],
  ]);
});

test("recommends an engine unbeaten in all workloads, unless a result is inconclusive", () => {
  const conclusive = makeChoice({ undecided: [] });
  const inconclusive = readTop(
    makeResultWithChoices({ workloada: makeChoice(), workloadb: makeChoice() }),
  );
  expect(inconclusive.text).toMatch(
    /^hashlog led in each of the 2 workloads, but other engines may be as fast: more trials/,
  );
  const { text } = readTop(makeResultWithChoices({ workloada: conclusive, workloadb: conclusive }));
  expect(text).toMatch(/^Recommended: hashlog\. No engine was faster in any of the 2 workloads\. /);
});

test("shows the durability of an engine that ran at a different level", () => {
  const rows = [
    { engine: "hashlog", opsPerSec: 90 },
    { engine: "lmdb", opsPerSec: 45, durability: "group" },
  ];
  const one = readTop(makeResultWithChoices({ mix: makeChoice({ rows }) }));
  expect(one.rows[2]![0]).toBe("lmdb (group)");
  expect(one.text).toContain("lmdb (group): slower than hashlog; runs at durability group");
  const two = readTop(
    makeResultWithChoices({ workloada: makeChoice({ rows }), workloadb: makeChoice({ rows }) }),
  );
  expect(two.rows.map(([name]) => name)).toContain("lmdb (group)");
});

test("with one workload, shows the relevant metrics first and why each engine lost", () => {
  const { text, rows } = readTop(makeResultWithChoices({ mix: makeChoice() }));
  expect(text).toMatch(
    /^Recommended: hashlog or memory\. The memory engine also persists its data to disk; /,
  );
  expect(rows[0]).toEqual(["Engine", "Operations/s", ""]);
  expect(rows[1]).toEqual(["hashlog led", "90.0 k", ""]);
  expect(text).toContain("Engine Reads, p99 Time to reopen hashlog led 4.00 µs 12.0 ms");
  const requirements = [{ wish: "read p99 < 1 ms", verdict: "kept" as const }];
  const withRequirements = makeChoice({
    rows: makeChoice().rows.map((row) => ({ ...row, wishes: requirements })),
  });
  expect(readTop(makeResultWithChoices({ mix: withRequirements })).rows[0]).toEqual([
    ...["Engine", "Operations/s", "Reads, p99", ""],
  ]);
  expect(text).toContain("lsm: inconclusive against hashlog");
  expect(text).toContain("lmdb: hashlog was 2.00 times as fast (1.80 to 2.20)");
});

test("lists the failures if every engine failed", () => {
  const failed = makeChoice({
    answer: { engines: [], text: "No engine could be measured." },
    rows: [{ engine: "lsm", failure: "disk full" }],
  });
  const { text, rows } = readTop(makeResult([], { choices: { mix: failed } }));
  expect(text).toMatch(/^No engine could be measured\. .* lsm: excluded: disk full$/);
  expect(rows[1]![0]).toBe("lsm");
});

test("without choices, shows the verdict computed from the runs in the same table", () => {
  const several = readTop(makeComparison(2, ["workloada", "workloadb"], 3));
  expect(several.text).toMatch(/^hashlog led in both ranked comparisons/);
  expect(several.rows[1]!.slice(0, 3)).toEqual(["hashlog", "best 1.23 M", "best 1.23 M"]);
  const one = readTop(makeComparison(2, ["workloada"], 3));
  expect(one.text).toMatch(/^hashlog was fastest: 1\.23 M ops\/s/);
  expect(one.rows[1]!.slice(0, 2)).toEqual(["hashlog best", "1.23 M"]);
});

test("engines and simulated clusters never share a table or a chart", () => {
  const page = reportHtml([makeStartResult()]);
  const tables = page.match(/<table[\s\S]*?<\/table>/g)!;
  const has = (text: string, names: readonly string[]) => names.some((name) => text.includes(name));
  const [engineCells, clusterCells] = [[">hashlog<"], [">r1 w1<"]];
  expect(tables.filter((table) => has(table, engineCells)).length).toBeGreaterThan(6);
  expect(tables.filter((table) => has(table, clusterCells)).length).toBeGreaterThan(2);
  expect(tables.filter((table) => has(table, engineCells) && has(table, clusterCells))).toEqual([]);
  const data = /id="ringbench-data">(.*?)<\/script>/s.exec(page)![1]!;
  for (const { id, series = [], bars = [] } of JSON.parse(data).charts) {
    const labels: string[] = [...series, ...bars].map(({ label }) => label);
    const count = labels.filter((label) => /^r\d/.test(label)).length;
    expect([0, labels.length], id).toContain(count);
    if (bars.length > 0) expect(new Set(labels).size, id).toBe(labels.length);
  }
});

test("the settings table lists the flags of the command line", () => {
  const command = ["ringbench", "choose", "--reads", "80%", "--value-size=1KB", "--out", "there"];
  const page = reportHtml([makeResult([makeRow()], { command: [...command, "--json"] })]);
  const table = /<table class="settings"[\s\S]*?<\/table>/.exec(page)![0];
  const rows = [...table.matchAll(/<th scope="row">(.*?)<\/th><td class="t">(.*?)<\/td>/g)];
  expect(rows.map(([, name, value]) => [name, value])).toEqual([
    ["reads", "80%"],
    ["value size", "1KB"],
  ]);
});

test("without choices, the table has the throughput that includes pending compactions", () => {
  const rows = ["lsm", "lmdb"].map((engine) => {
    return makeRow({ engine, opsPerSec: 6540, over: { settled: { ms: 90, opsPerSec: 6000 } } });
  });
  const { text, rows: table } = readTop(makeResult(rows));
  expect(table[1]!.slice(0, 2)).toEqual(["lsm", "6.00 k"]);
  expect(text).toMatch(/Without compactions .*lsm .*6\.54 k/);
});
