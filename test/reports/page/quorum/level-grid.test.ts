import { describe, expect, test } from "vitest";
import { renderResultPage } from "../../../../reports/addons/publish/pages.ts";
import { summariseResult } from "../../../../reports/addons/publish/summary.ts";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import { formatRowsCsv } from "../../../../reports/files/csv.ts";
import type { ClusterSettings, Row } from "../../../../reports/model/result.ts";
import type { LineChart } from "../../../../reports/page/chart-spec.ts";
import { reportCharts, reportHtml } from "../../../../reports/page/report-page.ts";
import { describeCostProfiles } from "../../../../reports/text/quorum/simulated-values.ts";
import { parseCsv } from "../../files/parse-csv.ts";
import { makeResult } from "../../fixture.ts";
import { makeQuorumRow } from "../../quorum-fixture.ts";
import { sliceBetween } from "../../slice-between.ts";

const ERROR = { throughput: 0.12, p50: 0.1, p99: 0.2 };
const RATES: Record<string, number> = { ONE: 77_700, QUORUM: 33_300, ALL: 11_100 };
const THROUGHPUT = /\b(77\.7\sk|77700\b).{0,40}/g;

function makeCell(
  engine: string,
  level: string,
  settings: Partial<ClusterSettings> = {},
  over: Partial<Row> = {},
): Row {
  const costProfile = { name: engine, digest: `digest-${engine}`, error: ERROR };
  const cluster = { nodes: 3, n: 3, level, conflicts: "lww", costProfile, ...settings };
  const name = `${engine} x${cluster.nodes} n3 ${level} lww${cluster.hedge ? " hedged" : ""} sim`;
  const row = makeQuorumRow({ r: 1, w: 1, staleReads: level === "ONE" ? 2500 : 0 });
  const named = { engine: name, store: { engine } };
  return { ...row, ...named, cluster, factors: undefined, opsPerSec: RATES[level]!, ...over };
}

function makeCells(engine: string, settings?: Partial<ClusterSettings>, over?: Partial<Row>) {
  return ["ALL", "ONE", "QUORUM"].map((level) => makeCell(engine, level, settings, over));
}

/** A grid needs a second line. */
const OTHER_LINE = makeCells("hashlog").map((row) => ({ ...row, opsPerSec: row.opsPerSec / 2 }));

function toText(markup: string): string {
  const text = markup.replaceAll(/<(script|style)\b.*?<\/\1>/gs, "").replaceAll(/<[^>]*>/g, "");
  return text.replaceAll(/\s+/g, " ").trim();
}

/** Returns the text of each cell, by grid and line. */
function readGrids(rows: Row[]): string[][][] {
  const tables = reportHtml([makeResult(rows)]).match(/<table class="level-grid">.*?<\/table>/gs);
  return (tables ?? []).map((table) => {
    return table
      .match(/<tr>.*?<\/tr>/gs)!
      .map((line) => line.match(/<t[hd]\b.*?<\/t[hd]>/gs)!.map(toText));
  });
}

const listLabels = (rows: Row[]) =>
  readGrids(rows)[0]!
    .slice(1)
    .map(([label]) => label);

describe("the grid of engines by levels", () => {
  test("each workload has one, under its charts and before every other table", () => {
    const rows = ["workloada", "workloadb"].flatMap((benchmark) => {
      return ["lsm", "hashlog"].flatMap((engine) => makeCells(engine, {}, { benchmark }));
    });
    const grids = readGrids(rows);
    expect(grids).toHaveLength(2);
    expect(grids[1]!.map(([label]) => label)).toEqual([
      "Engine",
      "lsm a compressed LSM tree",
      "hashlog a log with a hash index",
    ]);
    expect(grids[1]![0]).toEqual(["Engine", "ONE", "QUORUM", "ALL"]);
    expect(grids[1]![1]![1]).toMatch(
      /^77.7 k ops\/s .* read \(p99 .* write \(p99 .* 2.50 % stale$/,
    );
    const parts = reportHtml([makeResult(rows)]).match(/<(?:table|canvas)[^>]*>/g)!;
    expect(parts.slice(0, 3).map((tag) => /"(level[\w-]*)/.exec(tag)?.[1])).toEqual([
      "levels-1-latency",
      "levels-1-throughput",
      "level-grid",
    ]);
  });

  test("a single line is a table with a row for each setting instead", () => {
    expect(readGrids(makeCells("lsm"))).toEqual([]);
    const page = reportHtml([makeResult(makeCells("lsm"))]);
    const table = sliceBetween(page, 'id="quorum-overview"', "</table>");
    const names = table.match(/<th scope="row".*?<\/th>/gs)!.map(toText);
    expect(names.toSorted()).toEqual(["ALL", "ONE", "QUORUM"]);
  });

  test("other factors become lines", () => {
    const base = makeCells("lsm");
    expect(listLabels([...base, ...makeCells("lsm", { nodes: 6 })])).toEqual([
      "lsm · 3 nodes",
      "lsm · 6 nodes",
    ]);
    expect(listLabels([...base, ...makeCells("lsm", { hedge: true })])).toEqual([
      "lsm",
      "lsm hedged",
    ]);
    expect(listLabels([...base, ...makeCells("lsm", { slow: 4 })])).toEqual([
      "lsm",
      "lsm one node 4 times as slow",
    ]);
    expect(listLabels([...base, ...makeCells("lsm", {}, { concurrency: 2 })])).toEqual([
      "lsm 8 clients",
      "lsm 2 clients",
    ]);
  });

  test("repeats give the median, and only a conclusive lead is marked", () => {
    const repeat = (factors: number[]) => {
      return factors.flatMap((factor, i) => {
        // With several engines, the answer compares the cells instead.
        const larger = makeCells("lsm", { nodes: 6 }, { opsPerSec: 1000 });
        return [...makeCells("lsm"), ...larger].map((row) => ({
          ...row,
          run: i + 1,
          opsPerSec: factor * row.opsPerSec,
        }));
      });
    };
    const [, one, quorum] = readGrids(repeat([0.99, 1.02, 1]))[0]![1]!;
    expect(one).toMatch(/^77.7 k .* fastest$/);
    expect(quorum).not.toContain("fastest");
    expect(readGrids(repeat([1])).join()).not.toContain("fastest");
  });

  test("Cassandra's levels are columns", () => {
    const rows = [
      ["QUORUM", "QUORUM"],
      ["ONE", "ALL"],
      ["ONE", "ONE"],
    ].map(([reads, writes]) => {
      const cluster = { nodes: 3, n: 3, reads, writes, conflicts: "lww" };
      return makeCell("cassandra", "ONE", {}, { engine: "cassandra", target: "store", cluster });
    });
    const larger = rows.map((row) => ({ ...row, concurrency: 16 }));
    const [head, ...lines] = readGrids([...rows, ...larger])[0]!;
    expect(head).toEqual(["Engine", "ONE", "ONE reads + ALL writes", "QUORUM"]);
    expect(lines.map(([label]) => label)).toEqual(["cassandra 8 clients", "cassandra 16 clients"]);
  });

  test("unusable and failed cells say why, as text", () => {
    const failed = { failure: "<i>no disk</i>", operations: 0, staleness: undefined };
    const rows = [
      makeCell("<u>lsm", "ONE", {}, { partial: true }),
      makeCell("<u>lsm", "ALL", { costProfile: undefined }, failed),
      makeCell("hashlog", "ONE"),
    ];
    const [label, one, all] = readGrids(rows)[0]![1]!;
    expect(label).toBe("&lt;u&gt;lsm");
    expect(one).toContain("Unusable: interrupted");
    expect(all).toBe("failed: &lt;i&gt;no disk&lt;/i&gt;");
  });

  test("a rate beyond capacity reads overloaded", () => {
    const loop = {
      kind: "open",
      arrivals: "poisson",
      ratePerSec: 33_300,
      clients: 8,
      invalid: false,
    } as const;
    const rows = ["lsm", "hashlog"]
      .flatMap((engine) => makeCells(engine, {}, { loop }))
      .filter(({ opsPerSec }) => opsPerSec < 40_000);
    const [, quorum, all] = readGrids(rows)[0]![1]!;
    expect(quorum).toContain("p99");
    expect(all).toContain("overloaded");
    expect(all).not.toMatch(/s p99/);
  });

  test("a load curve keeps its overloaded points, and marks them", () => {
    const rows = [10_000, 11_000, 40_000].map((ratePerSec) => {
      const backlog = ratePerSec > 20_000 ? "growing" : "steady";
      const loop = {
        kind: "open",
        arrivals: "constant",
        ratePerSec,
        clients: 8,
        invalid: false,
        backlog,
      } as const;
      return makeCell("lsm", "ALL", {}, { loop, factors: { rate: ratePerSec } });
    });
    const chart = reportCharts([makeResult(rows)]).find(
      ({ kind }) => kind === "sweep",
    ) as LineChart;
    const line = chart.series[chart.views[chart.choices[0]!.initial]![0]!]!;
    expect(line.points).toHaveLength(6);
    expect(line.gapsAt).toBeUndefined();
    expect(line.problems).toMatchObject({ 2: { kind: "overloaded" } });
  });

  test.each([
    ["a grid", [...makeCells("lsm"), ...OTHER_LINE]],
    ["a single line", makeCells("lsm")],
  ])("the throughput of a closed loop is not presented as the capacity in %s", (_name, rows) => {
    expect(toText(reportHtml([makeResult(rows)]))).toMatch(
      /rate of 8 clients that wait for each response, not the capacity\..*--rate/,
    );
  });

  test("the best setting of a line is not recommended if another engine competes", () => {
    const loop = {
      kind: "open",
      arrivals: "poisson",
      ratePerSec: 9000,
      clients: 8,
      invalid: false,
    } as const;
    const rows = ["lsm", "hashlog"].map((engine) =>
      makeCell(engine, "ALL", {}, { loop, factors: { engine } }),
    );
    const latency = { p50: 1e6, p99: 2e6 };
    const setting = {
      misses: [],
      readLatencyNs: latency,
      writeLatencyNs: latency,
      promisesFresh: true,
      isDurable: true,
    };
    const quorumAdvice = [0, 1].map((row) => {
      const settings = [{ ...setting, row, status: "recommended" as const }];
      return { requirements: ["no stale reads"], limits: {}, settings };
    });
    const answer = { text: "Recommended: lsm.", about: [], others: [] };
    const text = toText(reportHtml([makeResult(rows, { kind: "quorum", quorumAdvice, answer })]));
    expect(text).toContain("best of its line");
    expect(text).not.toContain("recommended");
    expect(text).toContain("must sustain 9.00 k ops/s");
  });

  test("a guarantee names what it guarantees", () => {
    expect(readGrids([...makeCells("lsm"), ...OTHER_LINE])[0]![1]![2]).toMatch(
      / 0 of [\d,]+ stale \(guaranteed fresh\)/,
    );
  });

  test("other tables and charts also count nodes in words", () => {
    const page = reportHtml([makeResult([...makeCells("lsm"), ...makeCells("lsm", { nodes: 6 })])]);
    expect(page).toContain("6 nodes QUORUM");
    expect(page).not.toContain("x6 QUORUM");
  });

  test("lost updates are explained only under lww", () => {
    const staleness = { ...makeCell("lsm", "ALL").staleness!, lostUpdates: 7 };
    const render = (conflicts: string) =>
      toText(
        reportHtml([
          makeResult([...makeCells("lsm", { conflicts }, { staleness }), ...OTHER_LINE]),
        ]),
      );
    expect(render("lww")).toMatch(/7 lost updates.*as it does at any level\. --conflicts dvv/);
    expect(render("dvv")).not.toContain("lost concurrent updates");
  });
});

describe("cost profiles", () => {
  test("several share one note, with what the model leaves out", () => {
    const costProfile = {
      name: "r.json",
      digest: "r",
      error: { ...ERROR, p99: 0.3 },
      simulatedAs: "memory",
    };
    const rocksdb = makeCell("rocksdb", "ONE", { costProfile });
    const cached = [makeCell("lsm", "ONE"), rocksdb].map((row) => ({ ...row, records: 10 }));
    expect(describeCostProfiles(cached)).toBe(
      "Simulated with the cost profiles lsm and r.json (median error: throughput 12 %, p50 10 %, " +
        "p99 20 to 30 %). The model leaves out compactions and data beyond the cache. rocksdb is " +
        "simulated as memory with its own costs, so its settings have no effect.",
    );
  });

  test.each([1, 3])("without one, only CSV has the throughput of %i runs", (runs) => {
    const rows = [1, 2, 3].slice(0, runs).flatMap((run) => {
      return [2, 4, 8].flatMap((concurrency) =>
        makeCells("lsm", { costProfile: undefined }, { run, concurrency }),
      );
    });
    for (const shown of [rows, rows.map((row) => ({ ...row, staleness: undefined }))]) {
      const result = makeResult(shown);
      const page = reportHtml([result]);
      expect(page.match(THROUGHPUT)).toBeNull();
      expect(toText(page).match(/No throughput is shown/g)).toHaveLength(1);
      expect(reportCharts([result]).filter((chart) => "y" in chart && chart.y === "rate")).toEqual(
        [],
      );
      const summary = summariseResult({ result, publisher: { makerOf: [] } } as never);
      const site = renderResultPage(
        { title: "" } as never,
        { ...summary, repeatedBy: [] } as never,
        result,
      );
      expect(site.match(THROUGHPUT)).toBeNull();
      expect(toText(site)).toMatch(/No throughput is shown.*QUORUM/);
    }
    expect(parseCsv(formatRowsCsv([makeResult(rows)], [""]))).toContainEqual(
      expect.objectContaining({ opsPerSec: "77700", withoutCostProfile: "true" }),
    );
  });

  test("runs with other profiles or a slow node are no repeats, but engines are compared", () => {
    const other = { name: "lsm", digest: "other", error: ERROR };
    const result = makeResult([
      makeCell("lsm", "ONE"),
      makeCell("hashlog", "ONE"),
      makeCell("lsm", "ONE", { costProfile: other }),
      makeCell("lsm", "ONE", { costProfile: undefined }),
      makeCell("lsm", "ONE", { slow: 2 }),
      makeCell("lsm", "ONE", { slow: 4 }),
    ]);
    const sets = buildComparisonSets([result], listReportSubjects([result], [""]));
    expect(sets.map(({ groups }) => groups.map(({ rows }) => rows.length))).toEqual([
      [1, 1, 1],
      [1],
      [1],
      [1],
    ]);
  });

  test("the page compares any two entries with the errors of their models", () => {
    const compared = reportCharts([makeResult(makeCells("lsm"))]).find((chart) => {
      return chart.kind === "compare";
    });
    expect(compared!.entries[0]!.modelErrors![0]).toBe(ERROR.throughput);
  });

  test("a failed run, which records no profile, stays with its repeats", () => {
    const failed = { run: 2, failure: "crashed", operations: 0 };
    const result = makeResult([
      makeCell("lsm", "ONE"),
      makeCell("lsm", "ONE", { costProfile: undefined }, failed),
    ]);
    const [set] = buildComparisonSets([result], listReportSubjects([result], [""]));
    expect(set!.groups[0]!.failed).toHaveLength(1);
  });
});
