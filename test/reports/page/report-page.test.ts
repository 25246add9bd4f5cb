import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import type { Result, Row } from "../../../reports/model/result.ts";
import { html, raw, toScriptJson } from "../../../reports/page/html/markup.ts";
import { reportHtml } from "../../../reports/page/report-page.ts";
import {
  ENVIRONMENT,
  makeComparison,
  makeResult,
  makeRow,
  withAllOperationsFailed,
} from "../fixture.ts";
import { sliceBetween } from "../slice-between.ts";

const HOSTILE = "</script><script>alert(1)</script><img src=x onerror=alert(2)>\"'&\u2028";

describe("markup", () => {
  test("interpolated values are escaped unless they are already markup", () => {
    const list = ["<a>", html`<b>${"&"}</b>`];
    expect(html`<p title="${'"'}">${list}${undefined}${3}${raw("<i>")}</p>`.text).toBe(
      '<p title="&quot;">&lt;a&gt;<b>&amp;</b>3<i></p>',
    );
    expect(html`${`<>&"'`}`.text).toBe("&lt;&gt;&amp;&quot;&#39;");
  });

  test("embedded JSON cannot close its script element, and parses to the same value", () => {
    const text = toScriptJson({ name: HOSTILE, comment: "<!-- -->" }).text;
    expect(/[<>&\u2028\u2029]/.exec(text)?.[0]).toBeUndefined();
    expect(JSON.parse(text)).toEqual({ name: HOSTILE, comment: "<!-- -->" });
  });
});

// A page is half a megabyte long, so on failure these helpers print only the expected text.
function expectContains(text: string, wanted: string): void {
  expect(text.includes(wanted), wanted).toBe(true);
}

function expectNotContains(text: string, unwanted: string): void {
  expect(text.includes(unwanted), unwanted).toBe(false);
}

/** Returns a result with HTML in every string that a run, an engine or a user can set. */
function makeHostileResult(): Result {
  const loop = {
    kind: "open",
    arrivals: "poisson",
    ratePerSec: 5000,
    clients: 8,
    invalid: true,
    invalidReason: HOSTILE,
  } as const;
  const row = makeRow({ engine: HOSTILE, benchmark: HOSTILE, operations: [HOSTILE], loop });
  row.engineVersion = HOSTILE;
  row.notes = [HOSTILE];
  row.errors = 1;
  row.errorSamples = [HOSTILE];
  row.perOperation[0]!.returns = { [HOSTILE]: 1 };
  row.stats = { memoryBytes: { [HOSTILE]: 5 }, keys: HOSTILE, levels: [{ files: HOSTILE }] };
  row.events = [{ kind: HOSTILE, startMs: 0, endMs: 5, detail: HOSTILE }];
  row.samples = [{ atMs: 0, stats: { [HOSTILE]: 5, diskBytes: 1 } }];
  return makeResult([row], {
    title: HOSTILE,
    startedAt: HOSTILE,
    command: [HOSTILE],
    config: { [HOSTILE]: HOSTILE, properties: { [HOSTILE]: HOSTILE } },
    skipped: [{ engine: HOSTILE, reason: HOSTILE }],
    environment: { ...ENVIRONMENT, cpuModel: HOSTILE, kernel: HOSTILE, warnings: [HOSTILE] },
  });
}

describe("the report", () => {
  const page = reportHtml([makeComparison(3, ["workloada", "workloadb"], 3)]);

  test("escapes every string of a result", () => {
    for (const results of [[makeHostileResult()], [makeHostileResult(), makeHostileResult()]]) {
      const text = reportHtml(results, { labels: [HOSTILE] });
      expectNotContains(text, "alert(1)</script>");
      expectNotContains(text, "<img");
      // Exactly four script elements: the data, two libraries and the page's own script.
      expect(text.match(/<script/g)).toHaveLength(4);
      expect(text.match(/<\/script/g)).toHaveLength(4);
    }
  });

  test("loads no external resources", () => {
    expect(/<(link|script|img|iframe)[^>]*(src|href)="(?!data:)/.exec(page)?.[0]).toBeUndefined();
    expectNotContains(page, "sourceMappingURL");
    // Scripts are excluded, because one library contains the literal string "url(".
    const markup = page.replace(/<script>[\s\S]*?<\/script>/g, "");
    expect(/@import|url\(/.exec(markup)?.[0]).toBeUndefined();
    expectContains(page, "default-src &#39;none&#39;");
  });

  test("allows its three scripts by CSP hash, and keeps the libraries' licences", () => {
    const scripts = [...page.matchAll(/<script>([\s\S]*?)<\/script>/g)].map((m) => m[1]!);
    expect(scripts).toHaveLength(3);
    for (const script of scripts) {
      const hash = createHash("sha256").update(script).digest("base64");
      expectContains(page, `sha256-${hash}`);
    }
    expect(scripts[0]).toMatch(/^\/\*!\n \* Chart\.js v[\d.]+/);
    for (const library of scripts.slice(0, 2)) expect(library).toContain("MIT License");
  });

  test("has no duplicate function names in its own script", () => {
    const own = [...page.matchAll(/<script>([\s\S]*?)<\/script>/g)][2]![1]!;
    const names = [...own.matchAll(/^function (\w+)/gm)].map((match) => match[1]);
    expect(names.length).toBeGreaterThan(40);
    expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([]);
  });

  test("shows the findings first, then how to reproduce them", () => {
    const order = [
      "hashlog was the fastest in both workloads.",
      "Confidence: 95 %, from 3 runs of each.",
      '<table class="leaderboard"',
      "<h3>50 % reads, 50 % updates</h3> <span>YCSB A:",
      "field updates read, merge and write",
      "<h3>Latency by percentile</h3>",
      "<span>YCSB B:",
      "<h3>Engine statistics</h3>",
      "<h2>How it was measured</h2>",
      "ringbench engines --engines hashlog,lmdb --suite ycsb",
      "Seed 42",
      "recordcount",
      "Clock resolution",
    ];
    const positions = order.map((text) => page.indexOf(text));
    expect(order.filter((text) => !page.includes(text))).toEqual([]);
    expect(positions).toEqual([...positions].sort((a, b) => a - b));
  });

  test("lists only benchmarks that share a store in the overview table", () => {
    const { rows } = makeComparison(2, ["workloada", "workloadb"], 3);
    const alone = makeRow({ engine: "sqlite", benchmark: "write-read" });
    const findOverview = (text: string) => /id="overview"[\s\S]*?"legend-text"/.exec(text)![0];
    const table = findOverview(reportHtml([makeResult([...rows, alone])]));
    expectContains(table, "YCSB A");
    expectContains(table, "YCSB B");
    expectNotContains(table, "write-read");
    expectNotContains(table, "sqlite");

    const other = makeRow({ engine: "lmdb", benchmark: "workloada" });
    const one = findOverview(reportHtml([makeResult([alone, other])]));
    expectContains(one, "sqlite");
    expectNotContains(one, "lmdb");
  });

  test("explains that a single run is not ranked", () => {
    const text = reportHtml([makeComparison(2, ["workloada"], 1)]);
    expectContains(text, "but the variation of one run is unknown: no verdict.");
    expectContains(text, "A ranking needs 3 runs of each store.");
    const verdict = sliceBetween(text, 'id="verdict"', 'id="command"');
    expectNotContains(verdict, "fastest");
    expectNotContains(verdict, "led");
    expectNotContains(text, 'class="mark');
  });

  test("warns first about partial or invalid runs, skipped engines and the machine", () => {
    const loop = {
      kind: "open",
      arrivals: "poisson",
      ratePerSec: 5000,
      clients: 8,
      invalid: true,
      invalidReason: "the generator was 3 ms late at p99",
    } as const;
    const result = makeResult([makeRow({ loop, over: { partial: true } })], {
      partial: true,
      skipped: [{ engine: "rocksdb", reason: "its package is not installed" }],
      environment: { ...ENVIRONMENT, warnings: ["governor is powersave"] },
    });
    const text = reportHtml([result]);
    const alerts = sliceBetween(text, 'id="alerts"', "</ul>");
    expectContains(alerts, "Partial result");
    expectContains(alerts, "hashlog workloada run 1");
    expectContains(alerts, "the generator was 3 ms late at p99");
    const warnings = sliceBetween(text, 'id="warnings"', "</ul>");
    expectContains(warnings, "rocksdb was skipped: its package is not installed");
    expectContains(warnings, "governor is powersave");
  });

  test("has no warnings box by default, and warns of runs that are too short", () => {
    const result = makeComparison(3, ["workloada"], 3);
    const long = result.rows.map((row) => ({ ...row, elapsedNs: 2e9 }));
    expectNotContains(reportHtml([{ ...result, rows: long }]), 'id="warnings"');
    const short = long.map((row, i) => (i === 0 ? { ...row, elapsedNs: 2e8 } : row));
    expectContains(
      reportHtml([{ ...result, rows: short }]),
      "1 of 9 runs took less than a quarter of a second",
    );
  });

  test("shows the cache size for a launched cluster, but not for a remote one", () => {
    const renderPage = (target: string) => {
      const row = makeRow({ over: { target } });
      return reportHtml([makeResult([row], { command: ["ringbench", "run", "mine.yaml"] })]);
    };
    expectContains(renderPage("processes"), "64.0\u202fMiB");
    expectNotContains(renderPage("remote"), "64.0\u202fMiB");
  });

  test("warns if the results come from different machines", () => {
    const there = makeResult([makeRow()], { environment: { ...ENVIRONMENT, cores: 64 } });
    const text = reportHtml([makeResult([makeRow()]), there], { labels: ["here", "there"] });
    expectContains(text, "The results come from different machines (differences: number of cores)");
    expectContains(text, "hashlog · there");
    expectContains(text, '<tr class="differs"><th scope="row">Cores</th>');
  });

  test("shows the values of the result's rows in the table", () => {
    const row = makeRow({ opsPerSec: 123_400, operations: ["READ"] });
    row.latencyNs = { mean: 1500, p50: 1000, p95: 2000, p99: 3000, p999: 45_600, max: 7_890_000 };
    const text = reportHtml([makeResult([row])]);
    const cells = sliceBetween(text, '<tr class="total">', "READ</td>");
    const values = [...cells.matchAll(/<td[^>]*>([^<]*)</g)].map((match) => match[1]);
    expect(values.slice(0, 12)).toEqual([
      ...["all", "123", "1.50", "1.00", "2.00", "3.00", "45.6", "7,890", "7,500", "0", "os"],
      "64.0\u202fMiB",
    ]);
    expectContains(text, "Throughput <br>k ops/s");
    expectContains(text, "Latency, µs");
  });

  test("has a folded table of each store's resource usage", () => {
    const stores = [makeRow(), makeRow({ engine: "null", over: { costs: { cpuNs: 7.5e6 } } })];
    // A simulated run has no resource usage, so the table omits it.
    const virtual = makeRow({ engine: "lsm", over: { target: "sim", costs: undefined } });
    const text = reportHtml([makeResult([...stores, virtual])]);
    const table = sliceBetween(text, "<h3>Resource usage</h3>", "</details>");
    const cells = table.split("<tr>").map((row) => [...row.matchAll(/<td>(.*?)<\/td>/g)]);
    expect(cells.slice(2).map((row) => row.map((cell) => cell[1]!.replace("\u202f", " ")))).toEqual(
      [
        ["2.50 µs", "200 MiB", "60.0 MiB", "0 B", "4.00 KiB", "4.00"],
        ["1.00 µs", "–", "–", "–", "–", "–"],
      ],
    );
    const { costs: _, ...old } = makeRow();
    expectNotContains(reportHtml([makeResult([old])]), "Resource usage");
  });

  test("says that its charts show the engines' events, and how many were dropped", () => {
    const over = { events: [{ kind: "compaction", startMs: 0, endMs: 250 }], eventsDropped: 3 };
    const text = reportHtml([makeResult([makeRow({ over })])]);
    expectContains(text, "each from its start to its end. 3 more events were dropped.");
    expectNotContains(reportHtml([makeResult([makeRow()])]), "Below the lines:");
  });

  test("shows hit and miss latency, filter statistics and levels where available", () => {
    const stats = {
      filterChecks: 1000,
      filterFalsePositives: 9,
      hitLatencyNs: 340,
      missLatencyNs: 5200,
      levels: [{ files: 4, bytes: 8192 }, { files: 0 }, { files: 9, bytes: 1024 }],
    };
    const text = reportHtml([makeResult([makeRow({ over: { stats } })])]).replaceAll("\u202f", " ");
    for (const wanted of [
      "0.90 %",
      "340 ns",
      "5.20 µs",
      "0: 4 files, 8.00 KiB, 2: 9 files, 1.00 KiB",
    ]) {
      expectContains(text, `>${wanted}</td>`);
    }
    expectNotContains(reportHtml([makeResult([makeRow()])]), "Filter false pos.");
  });

  test("shows the compaction cost model's predictions, or why it does not apply", () => {
    const stats = {
      bytesWritten: { table: 100, compaction: 1130 },
      filterNegatives: 990,
      filterFalsePositives: 10,
      spaceAmplification: 1.12,
    };
    // `falseReads` is the false positive rate of the Bloom filters.
    const model = { tableWriteAmplification: 12.4, spaceAmplification: 1.1, falseReads: 0.0096 };
    const readModelTable = (row: Row) => {
      const text = reportHtml([makeResult([row])]);
      const section = sliceBetween(text, "Compaction cost model");
      const cells = [...section.matchAll(/<td>([^<]*)</g)].slice(0, 6).map(([, cell]) => cell!);
      return { section, cells: cells.map((cell) => cell.replace("\u202f", " ")) };
    };
    const { cells } = readModelTable(makeRow({ over: { stats, model } }));
    expect(cells).toEqual(["12.3", "12.4", "1.12", "1.10", "1.00 %", "0.96 %"]);
    const doesNotApply = "the model does not cover compaction policy ./mine.ts";
    const own = readModelTable(makeRow({ over: { stats, model: { doesNotApply } } }));
    expect(own.cells).toEqual(["12.3", "–", "1.12", "–", "1.00 %", "–"]);
    expectContains(own.section, `: the model does not apply: ${doesNotApply}</li>`);
    expectNotContains(reportHtml([makeResult([makeRow()])]), "Compaction cost model");
  });

  test("counts NOT_FOUND as a successful read, not as an error", () => {
    const row = makeRow({ operations: ["READ"] });
    row.perOperation[0]!.returns = { OK: 7000, NOT_FOUND: 500, ERROR: 2 };
    const text = reportHtml([makeResult([row])]);
    const cells = sliceBetween(text, "READ</td>", "</tbody>");
    expectContains(cells, '7,500<small class="range">500 not found</small></td>');
    expectContains(cells, "<td>2 ERROR</td>");
    expectNotContains(text, "NOT_FOUND");
  });

  test("names a run in which all operations failed, even if there is no chart", () => {
    const rows = [makeRow({ engine: "a" }), withAllOperationsFailed(makeRow({ engine: "b" }))];
    const some = reportHtml([makeResult(rows)]);
    expect(
      some.match(/<figcaption[^>]*>[^<]*Not plotted because all operations failed: b\.</g),
    ).toHaveLength(2);
    expectContains(
      some,
      "<li><b>b</b>: all operations failed, so there are no results to show or plot</li>",
    );
    expectNotContains(some, "Crosses: intervals with errors");
    const none = reportHtml([makeResult(rows.slice(1))]);
    expectNotContains(none, "Throughput over time");
    expectContains(
      none,
      "<li><b>b</b>: all operations failed, so there are no results to show or plot</li>",
    );
    expectNotContains(reportHtml([makeResult(rows.slice(0, 1))]), "all operations failed");
  });

  test("compares an engine across two results, with ratio, interval and a caveat", () => {
    const result = (factor: number, runs: number) =>
      makeResult(
        [1, 2, 3].slice(0, runs).flatMap((run) =>
          ["hashlog", "null"].map((engine) => {
            const opsPerSec = factor * (100_000 + run);
            return makeRow({ engine, run, opsPerSec });
          }),
        ),
      );
    const labels = ["before", "after"];
    const text = reportHtml([result(1, 3), result(2, 3)], { labels });
    const section = sliceBetween(text, 'id="engines-changes"', 'id="set-1"');
    expectContains(section, "Runs from different results were not interleaved");
    expect(section.match(/<td class="t">(hashlog|null)<\/td>/g)).toHaveLength(2);
    expectContains(section, '<td>2.00<small class="range">2.00 to 2.00</small>');
    expectContains(section, '<small class="range">better</small>');
    expectContains(section, '<small class="range">equivalent (within 5 %)</small>');
    const few = reportHtml([result(1, 3), result(2, 1)], { labels });
    expectContains(
      few,
      '<td>2.00<small class="range">a verdict needs 3 runs of each entry</small></td>',
    );
    expectNotContains(page, 'id="engines-changes"');
    const elsewhere = { ...result(1, 3), environment: { ...ENVIRONMENT, cores: 64 } };
    expectNotContains(reportHtml([result(1, 3), elsewhere], { labels }), 'id="engines-changes"');
  });

  test("renders a result without rows", () => {
    const text = reportHtml([makeResult([])]);
    expectContains(text, "Nothing was measured");
    expectNotContains(text, "<canvas");
  });
});
