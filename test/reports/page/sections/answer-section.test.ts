// Tests the top of the report: the answer and its table, for results with and without `choices`
// (the recommendations of `ringbench choose`).
//
// In a choice, `starts` is the number of trials of each engine, `harness` is the throughput of the
// no-op engine, `wishes` are the user's requirements, and `misses` are the requirements that an
// engine does not meet. `pairs` are the pairs of engines with a known order, and the verdict "kept"
// means that a requirement is met. In the table, "ahead" marks a leader with an inconclusive
// comparison, and "best" a conclusive leader.

import { expect, test } from "vitest";
import type { Choice } from "../../../../reports/model/choice.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { reportHtml } from "../../../../reports/page/report-page.ts";
import { makeComparison, makeResult, makeRow } from "../../fixture.ts";
import { makeStartResult } from "../../quorum-fixture.ts";
import { sliceBetween } from "../../slice-between.ts";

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
  const page = reportHtml([result])
    .replaceAll("\u202f", " ")
    .replace(/<section id="why">.*?<\/section>/s, "");
  const top = sliceBetween(page, '<div class="verdict"', "<section");
  expect(
    /<\/header>\s*<div class="verdict"/.test(page),
    "the answer directly follows the header",
  ).toBe(true);
  const stripTags = (markup: string) =>
    markup
      .replace(/<[^>]*>/g, " ")
      .replace(/\s+/g, " ")
      .trim();
  const tables = [...top.matchAll(/<table class="leaderboard"[\s\S]*?<\/table>/g)].map(
    ([table]) => {
      const rows = table.split("<tr>").slice(1);
      return rows.map((row) => row.split(/<\/t[dh]>/).map(stripTags));
    },
  );
  const tiles = [...top.matchAll(/<dt>[\s\S]*?<\/dd>/g)].map(([tile]) => stripTags(tile));
  const headline = stripTags(/<p class="answer">.*?<\/p>/.exec(top)![0]);
  return { top, text: stripTags(top), headline, tiles, tables, rows: tables[0]! };
}

/** Returns the rows of engines with one run for each of their rates. */
function makeRuns(rates: Readonly<Record<string, readonly number[]>>, benchmark = "workloadb") {
  return Object.entries(rates).flatMap(([engine, values]) => {
    return values.map((opsPerSec, i) => makeRow({ engine, benchmark, opsPerSec, run: i + 1 }));
  });
}

test("with several workloads, each has a table of throughputs and labels, fastest first", () => {
  const scans = makeChoice({
    answer: { engines: ["lsm"], text: "Recommended: lsm." },
    undecided: [],
    rows: [
      { engine: "lsm", opsPerSec: 900 },
      { engine: "lmdb", failure: "disk full" },
      { engine: "memory", opsPerSec: 20, misses: ["memory < 1 GB"] },
    ],
  });
  const { text, headline, tables } = readTop(
    makeResultWithChoices({ workloada: makeChoice(), workloade: scans }),
  );
  expect(headline).toBe(
    "Of the engines that qualify, hashlog was ahead in YCSB A: too close to call; " +
      "only lsm qualified in YCSB E.",
  );
  expect(text).toContain("100 % reads YCSB A hashlog was ahead: too close to call.");
  expect(text).toContain("100 % reads YCSB E Recommended: lsm, the only engine that qualifies");
  expect(tables.map((rows) => rows.slice(1).map((cells) => cells.slice(0, 2).join(": ")))).toEqual([
    [
      "hashlog ahead: 90.0 k",
      "memory as fast: 89.0 k",
      "lsm ?: 80.0 k",
      "lmdb: 45.0 k",
      "null: 4.00 M",
    ],
    ["lsm: 900", "memory ruled out: 20.0", "lmdb: failed", "null: 4.00 M"],
  ]);
});

test("recommends an engine unbeaten in all workloads, unless a result is inconclusive", () => {
  const conclusive = makeChoice({ undecided: [] });
  const inconclusive = readTop(
    makeResultWithChoices({ workloada: makeChoice(), workloadb: makeChoice() }),
  );
  expect(inconclusive.headline).toBe("hashlog was ahead in both workloads: too close to call.");
  expect(inconclusive.text).not.toContain("Recommended");
  const tied = readTop(makeResultWithChoices({ workloada: conclusive, workloadb: conclusive }));
  expect(tied.headline).toMatch(/^Recommended: .*hashlog/);
});

test("shows the durability of an engine that ran at a different level", () => {
  const rows = [
    { engine: "hashlog", opsPerSec: 90 },
    { engine: "lmdb", opsPerSec: 45, durability: "group" },
  ];
  const one = readTop(makeResultWithChoices({ mix: makeChoice({ rows }) }));
  expect(one.rows[2]![0]).toBe("lmdb (group)");
  expect(one.text).toContain("lmdb (group): slower than hashlog");
  expect(sliceBetween(one.top, 'id="alerts"', "</ul>")).toContain(
    "lmdb (group): runs at durability group",
  );
  const two = readTop(
    makeResultWithChoices({ workloada: makeChoice({ rows }), workloadb: makeChoice({ rows }) }),
  );
  expect(two.rows.map(([name]) => name)).toContain("lmdb (group)");
});

test("with one workload, shows the relevant metrics first and why each engine lost", () => {
  const { text, rows } = readTop(makeResultWithChoices({ mix: makeChoice() }));
  expect(text).toMatch(/^hashlog was ahead: too close to call\. memory and lsm may be as fast/);
  expect(text).toContain("Recommended: hashlog or memory.");
  expect(text).toContain("memory also persists its data");
  expect(rows[0]!.slice(0, 4)).toEqual([
    ...["Store", "Operations/s (higher is better)", "p50", "p99 (lower is better)"],
  ]);
  expect(rows[1]!.slice(0, 4)).toEqual(["hashlog ahead", "90.0 k", "4.03 µs", "5.60 µs"]);
  expect(text).toContain("Store Reads, p99 Time to reopen hashlog 4.00 µs 12.0 ms");
  const requirements = [{ wish: "read p99 < 1 ms", verdict: "kept" as const }];
  const withRequirements = makeChoice({
    rows: makeChoice().rows.map((row) => ({ ...row, wishes: requirements })),
  });
  expect(readTop(makeResultWithChoices({ mix: withRequirements })).rows[0]![4]).toBe("Reads, p99");
  expect(text).toContain("lsm: inconclusive against hashlog");
  expect(text).toContain("lmdb: hashlog was 2.00 times as fast (1.80 to 2.20)");
});

test("lists the failures if every engine failed", () => {
  const failed = makeChoice({
    answer: { engines: [], text: "No engine could be measured." },
    rows: [{ engine: "lsm", failure: "disk full" }],
  });
  const { text, rows } = readTop(makeResult([], { choices: { mix: failed } }));
  expect(text).toMatch(/^No engine could be measured\. lsm is excluded: disk full /);
  expect(rows[1]![0]).toBe("lsm");
});

test("without choices, shows the verdict computed from the runs in the same table", () => {
  const several = readTop(makeComparison(2, ["workloada", "workloadb"], 3));
  expect(several.headline).toBe("hashlog was the fastest in both workloads.");
  expect(several.text).toContain("Most wins hashlog in 2 of 2 workloads");
  for (const rows of several.tables)
    expect(rows[1]!.slice(0, 2)).toEqual(["hashlog best", "1.23 M"]);
  const one = readTop(makeComparison(2, ["workloada"], 3));
  expect(one.headline).toMatch(/^hashlog was the fastest, 1\.37 times as fast as memory /);
  expect(one.tiles[0]).toBe("Winner hashlog 1.23 M operations/s");
  expect(one.rows[1]![0]).toBe("hashlog best");
  expect(one.rows[1]![1]).toMatch(/^1\.23 M [\d.]+ M to [\d.]+ M$/);
});

test("the tiles say which store wins, by how much, at what p99, and how sure that is", () => {
  const runs = makeRuns({ slow: [1000, 1010, 990], fast: [2000, 2030, 1970] });
  const { headline, tiles, rows, top, text } = readTop(makeResult(runs));
  expect(headline).toBe("fast was the fastest, 2.00 times as fast as slow (1.98 to 2.02).");
  expect(tiles[0]).toBe("Winner fast 2.00 k operations/s");
  expect(tiles[1]).toMatch(/^Lead in throughput 2\.00× over slow; interval 1\.9\d to 2\.0\d$/);
  expect(tiles[2]).toBe("Its p99 of reads 173 µs writes: 8.40 µs");
  expect(text).toMatch(/Reads, p99 Writes, p99 .*? fast 200 MiB 118 MiB 173 µs 8\.40 µs /);
  expect(tiles[3]).toBe("How sure Conclusive 95 % confidence, 3 runs of each");
  expect(rows.slice(1).map(([name]) => name)).toEqual(["fast best", "slow"]);
  const bars = [...top.matchAll(/with-bar rate"[^>]*><div>[\s\S]*?width:([\d.]+)%/g)];
  expect(Number(bars[0]![1]) / Number(bars[1]![1]), "bars start at zero").toBeCloseTo(2, 1);
});

test("an inconclusive lead is never presented as a win, and equivalent stores are a tie", () => {
  const noisy = readTop(makeResult(makeRuns({ a: [900, 2000, 1300], b: [1500, 800, 1200] })));
  expect(noisy.headline).toBe(
    "a was ahead, 1.18 times b (0.20 to 6.98): too close to call, given the noise.",
  );
  expect(noisy.tiles[3]).toBe("How sure No verdict 95 % confidence, 3 runs of each");
  expect(noisy.text).toContain("The difference is too small to resolve in 15 minutes.");
  expect(noisy.top).not.toMatch(/Winner|Conclusive|mark best/);
  const tied = readTop(makeResult(makeRuns({ a: [1001, 1002, 1000], b: [1000, 1000, 1001] })));
  expect(tied.headline).toBe("a and b were the fastest, and are equivalent (within 5 %).");
  expect(tied.rows.slice(1).map(([name]) => name)).toEqual(["a as fast", "b as fast"]);
});

test("a store with the best median that is behind run by run is not called the leader", () => {
  const { headline, rows } = readTop(
    makeResult(makeRuns({ a: [400, 1000, 1010], b: [980, 990, 995] })),
  );
  expect(headline).toBe(
    "b was about level, 1.34 times a (0.36 to 4.92; paired runs, the medians give 0.99): " +
      "too close to call, given the noise.",
  );
  expect(rows.slice(1).map(([name]) => name)).toEqual(["a undecided", "b undecided"]);
});

test("a lead that may be chance among many comparisons is not a win", () => {
  const marginal = makeRuns({ a: [1100, 1150, 1200], b: [1000, 1000, 1000] }, "w0");
  expect(readTop(makeResult(marginal)).headline).toMatch(/^a was the fastest/);
  const others = ["w1", "w2", "w3", "w4", "w5"].flatMap((name) => {
    return makeRuns({ a: [900, 2000, 1300], b: [1500, 800, 1200] }, name);
  });
  const { headline, top } = readTop(makeResult([...marginal, ...others]));
  expect(headline).toBe("a was ahead in all six workloads: too close to call.");
  expect(top).toContain("but that may be chance among so many comparisons: no verdict.");
  expect(top).not.toContain("mark best");
});

test("gives no factor between engines at different durability levels", () => {
  const rows = [
    { engine: "hashlog", opsPerSec: 90 },
    { engine: "lmdb", opsPerSec: 45, durability: "group" },
    { engine: "lsm", opsPerSec: 9 },
  ];
  const pairs: Choice["pairs"] = [
    ...makeChoice().pairs,
    { faster: "hashlog", slower: "lsm", ratio: 10, ciPercent: [800, 1000] },
  ];
  const answer = { engines: ["hashlog"], text: "Recommended: hashlog." };
  const { headline, tiles } = readTop(
    makeResultWithChoices({ mix: makeChoice({ rows, answer, pairs, undecided: [] }) }),
  );
  expect(headline).toBe("Recommended: hashlog, with 90.0 operations/s.");
  expect(tiles[1], "the lead over a slower store would overstate it").not.toMatch(/\d/);
});

test("engines and simulated clusters never share a table or a chart", () => {
  const page = reportHtml([makeStartResult()]);
  const tables = page.match(/<table[\s\S]*?<\/table>/g)!;
  const has = (text: string, names: readonly string[]) => names.some((name) => text.includes(name));
  const engineCells = [">hashlog<"];
  const clusterCells = [">r1 w1<", ">R=1 W=1<"];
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

test("without choices, the table has the throughput that includes pending compactions", () => {
  const rows = ["lsm", "lmdb"].map((engine) => {
    return makeRow({ engine, opsPerSec: 6540, over: { settled: { ms: 90, opsPerSec: 6000 } } });
  });
  const { text, rows: table } = readTop(makeResult(rows));
  expect(table[1]!.slice(0, 2)).toEqual(["lsm", "6.00 k"]);
  expect(text).toMatch(/Without compactions .*lsm .*6\.54 k/);
});

test("the headline counts every ranked comparison, even if they share no store", () => {
  const first = makeRuns({ a: [2000, 2030, 1970], b: [1000, 1010, 990] }, "workloada");
  const second = makeRuns({ c: [2000, 2030, 1970], d: [1000, 1010, 990] }, "workloadc");
  expect(readTop(makeResult([...first, ...second])).headline).toBe(
    "a was the fastest in YCSB A, and c in YCSB C.",
  );
});

test("a faster engine whose requirement is undecided prevents a winner", () => {
  const requirement = "memory < 500 MB";
  const rows: Choice["rows"] = [
    { engine: "memory", opsPerSec: 500, wishes: [{ wish: requirement, verdict: "undecided" }] },
    { engine: "lsm", opsPerSec: 100, wishes: [{ wish: requirement, verdict: "kept" }] },
  ];
  const answer = { engines: ["lsm"], text: "Recommended: lsm." };
  const { headline, top, text } = readTop(
    makeResultWithChoices({ mix: makeChoice({ rows, answer }) }),
  );
  expect(headline).toBe(
    "lsm reached 100 operations/s, but a faster engine may qualify too: no verdict.",
  );
  expect(top).not.toMatch(/Winner|Conclusive|mark best/);
  expect(text).toMatch(/lsm meets memory &\S+; 500 MB\. memory had higher .*Operations\/s/);
});

test("names a store whose runs all failed above the tables", () => {
  const runs = makeRuns({ a: [2000, 2030, 1970], b: [1000, 1010, 990] });
  const failed = makeRow({ engine: "c", benchmark: "workloadb", over: { failure: "crashed" } });
  const { text } = readTop(makeResult([...runs, failed]));
  expect(text).toMatch(/excluded from comparisons: c workloadb run 1: crashed .*Operations\/s/);
});
