import { describe, expect, test } from "vitest";
import {
  type QuorumRequirements,
  recommendQuorum,
} from "../../../../bench/methods/quorum/advice.ts";
import { composeAnswer } from "../../../../bench/methods/quorum/answer/answer.ts";
import { toStoredAdvice } from "../../../../bench/methods/quorum/answer/stored-advice.ts";
import { formatChartPointsCsv } from "../../../../reports/addons/charts/chart-points.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import type { Result } from "../../../../reports/model/result.ts";
import type { PageData } from "../../../../reports/page/chart-spec.ts";
import { reportHtml } from "../../../../reports/page/report-page.ts";
import { makeResult } from "../../fixture.ts";
import { makeQuorumResult, makeQuorumRow, makeStartResult } from "../../quorum-fixture.ts";
import { sliceBetween } from "../../slice-between.ts";

const MS = 1e6;

/** A read takes R ms and a write 2 W ms, unless `writeMs` is given. The p99 is ten times that. */
function advise(required: QuorumRequirements, writeMs = 2): Result {
  const result = makeQuorumResult(1);
  const toLatency = (ms: number) => ({ p50: ms * MS, p99: 10 * ms * MS, p999: 20 * ms * MS });
  const rows = result.rows.map(({ cluster, staleness }) => {
    const { r, w } = cluster as { r: number; w: number };
    return {
      ...{ n: 3, r, w, level: null, sloppy: false, promisesFresh: r + w > 3 },
      readLatencyNs: toLatency(r),
      writeLatencyNs: toLatency(writeMs * w),
      staleReadFraction: staleness!.staleReads / staleness!.reads,
      staleReadInterval: staleness!.interval,
    } as QuorumRow;
  });
  const advice = recommendQuorum(rows, required);
  const answer = composeAnswer(advice, required, { replicas: { dc: 3 }, latency: "wan" }, [])!;
  return { ...result, answer, quorumAdvice: [toStoredAdvice(advice, required, [...rows.keys()])] };
}

function toText(markup: string): string {
  return markup
    .replace(/<[^>]*>/g, " ")
    .replace(/\s+/g, " ")
    .trim();
}

function readAnswer(result: Result, start = 'id="verdict"') {
  const page = reportHtml([result]);
  const part = sliceBetween(page, start, "<script");
  const { charts }: PageData = JSON.parse(/id="ringbench-data">(.*?)<\/script>/s.exec(page)![1]!);
  const find = (pattern: RegExp) => [...part.matchAll(pattern)].map(([, text]) => toText(text!));
  return {
    text: toText(part),
    headline: find(/<p class="answer">(.*?)<\/p>/gs)[0],
    /** The headline and the sentences right below it. */
    answer: find(/<p class="answer">(.*?<\/p>(?:<p class="detail">.*?<\/p>)?)/gs)[0],
    tiles: find(/<div>(<dt>.*?)<\/div>/gs),
    marked: find(/<tr class="recommended">(.*?)<\/th>/gs),
    chart: charts.find((chart) => chart.kind === "tradeoff")!,
  };
}

describe("with requirements", () => {
  test("the first screen gives the setting, its lead, its p99 and the evidence", () => {
    const { headline, answer, tiles, marked } = readAnswer(advise({ staleness: 0 }));
    // 3 + 2 ms against 2 + 4 ms.
    expect(headline).toBe(
      "Recommended: R=3 W=1 with N=3, at a p99 of 30.0 ms for reads and 20.0 ms for writes.",
    );
    expect(answer).toBe(
      `${headline} Its median latency is 17 % below that of R=2 W=2, the next that qualifies. ` +
        "If one node is lost, it still serves writes, but reads fail. It can lose " +
        "acknowledged writes.",
    );
    expect(tiles).toEqual([
      expect.stringMatching(/^Throughput 1\d\.\d k ops\/s runner-up R=2 W=2: 1\d\.\d k ops\/s$/),
      "p99 of reads 30.0 ms writes: 20.0 ms",
      "Stale reads Never the quorums overlap; observed 0 of 100,000 reads",
      "How sure Simulated 1 run in virtual time; variation unknown",
    ]);
    expect(marked, "in all three tables").toEqual(Array(3).fill("R=3 W=1 recommended"));
  });

  test("without a cost profile, the median latency replaces the throughput", () => {
    const result = advise({ staleness: 0 });
    const rows = result.rows.map((row) => {
      return { ...row, cluster: { ...row.cluster!, costProfile: undefined } };
    });
    expect(readAnswer({ ...result, rows }).tiles[0]).toBe(
      "Median latency 2.50 ms reads and writes, weighted by their shares",
    );
  });

  test("every line of the stored answer is on the page", () => {
    const result = advise({ staleness: 0.001, surviveNodes: 1, p99Ns: 50 * MS });
    const { text, about, others } = result.answer!;
    const shown = readAnswer(result).text;
    expect([text, ...about, ...others].filter((line) => !shown.includes(toText(line)))).toEqual([]);
  });

  test("a near tie claims no lead, and the risk of lost writes is in the answer", () => {
    const { answer } = readAnswer(advise({ staleness: 0 }, 1));
    expect(answer).toContain("it is the smallest quorum within 5 % of the lowest latency.");
    expect(answer).not.toContain("below that of");
    expect(readAnswer(advise({ surviveNodes: 1 })).answer).toMatch(
      /^Recommended: R=1 W=1 with N=3, .* It can lose acknowledged writes\. Reads may be stale/,
    );
  });

  test("the tile of a recommendation does not call unobserved stale reads guaranteed", () => {
    const result = advise({ surviveNodes: 1 });
    const rows = result.rows.map((row) => ({
      ...row,
      staleness: { ...row.staleness!, staleReads: 0 },
    }));
    expect(readAnswer({ ...result, rows }).tiles[2]).toMatch(
      /^Stale reads None observed not guaranteed: 0 of 100,000 reads, up to/,
    );
  });

  test("the chart has the limits, and names the misses that a position does not show", () => {
    const { chart } = readAnswer(advise({ staleness: 0.001, surviveNodes: 1, p99Ns: 50 * MS }));
    expect(chart).toMatchObject({ p99LimitNs: 50 * MS, staleLimitPercent: 0.1 });
    const find = (name: string) => chart.points.find(({ label }) => label === name);
    expect(find("R=2 W=2")).toMatchObject({ status: "recommended", p99Ns: 40 * MS });
    expect(find("R=3 W=1")).toMatchObject({ status: "rejected", note: "fails in an outage" });
    expect(find("R=1 W=1")).toMatchObject({
      status: "rejected",
      note: "",
      stalePercent: expect.closeTo(9.18),
    });
    expect(formatChartPointsCsv(chart, [])).toContain("R=2 W=2,0,true,40000000,recommended");
  });

  test.each<[QuorumRequirements, string, number]>([
    [{ readP99Ns: 25 * MS }, "Read p99", 10],
    [{ writeP99Ns: 99 * MS }, "Write p99", 60],
    [{ readP99Ns: 99 * MS, writeP99Ns: 25 * MS }, "Write p99", 60],
    [{ p99Ns: 25 * MS }, "Higher p99", 60],
    [{ staleness: 0 }, "Read + write p99", 70],
  ])("for %j the latency axis is %s", (required, axis, ms) => {
    const { chart } = readAnswer(advise(required));
    expect(chart.axis).toBe(axis);
    expect(chart.points.find(({ label }) => label === "R=1 W=3")!.p99Ns).toBe(ms * MS);
  });

  test.each<[QuorumRequirements, RegExp]>([
    [
      { p99Ns: MS },
      /^No combination of R and W meets all requirements: .* The closest is R=1 W=1, but p99 of /,
    ],
    [{ staleness: 0.0918, p99Ns: 20 * MS, readP99Ns: 10 * MS }, /^Undecided: R=1 W=1 may meet /],
  ])("for %j nothing looks recommended", (required, expected) => {
    const { answer, text, marked, chart, tiles } = readAnswer(advise(required));
    expect(answer).toMatch(expected);
    expect(tiles).toEqual([]);
    expect(text).toMatch(/Stale reads R=1 W=1 \w+, closest [^=]* 9\.18 % R=/);
    expect(marked).toEqual([]);
    expect(chart.points.filter(({ status }) => status === "recommended")).toEqual([]);
  });

  test("a result of an earlier release begins with its stored answer", () => {
    const { quorumAdvice: _, ...result } = advise({ staleness: 0 });
    const { answer, text, chart } = readAnswer(result);
    expect(answer).toBe(toText(result.answer!.text));
    expect(text).toContain("Required: no stale reads.");
    expect(new Set(chart.points.map(({ status }) => status))).toEqual(new Set(["measured"]));
  });
});

describe("without requirements", () => {
  test("one run of each setting names no winner", () => {
    const chance = /^R=\d W=\d led among the settings without stale reads, but this may be due/;
    expect(readAnswer(makeQuorumResult(1)).headline).toMatch(chance);
    const { rows } = makeQuorumResult(3);
    const equal = rows.map((row) => ({ ...row, perOperation: rows[0]!.perOperation }));
    expect(readAnswer(makeResult(equal)).headline).toMatch(/^No clear winner among the settings/);
  });

  test("`start` leads with the setting that survives a lost node", () => {
    const { answer, text } = readAnswer(makeStartResult(), 'id="clusters"');
    expect(answer).toMatch(/^R=2 W=2 is the only .* That loss destroys no acknowledged writes\.$/);
    expect(text).toMatch(/Stale reads R=2 W=2 .* Fastest overall: R=1 W=1, /);
  });

  test("stale reads that were only not observed are not shown as guaranteed", () => {
    const rows = [makeQuorumRow({ r: 1, w: 1 }), makeQuorumRow({ r: 2, w: 2 })];
    const { answer, text, chart } = readAnswer(makeResult(rows));
    expect(answer).toMatch(/^R=2 W=2 is the only measured setting without stale reads/);
    expect(text).toMatch(/R=1 W=1 [^R]* none observed/);
    expect(chart.points.map(({ isGuaranteed }) => isGuaranteed)).toEqual([false, true]);
  });

  test("a point has the stale reads of a partition or a prediction, if those are higher", () => {
    const row = makeQuorumRow({ r: 1, w: 2 });
    const withLoss = { of: ["n1"], reads: 100, staleReads: 21, interval: row.staleness!.interval };
    const partitioned = { ...row, staleness: { ...row.staleness!, withLoss } };
    const rows = [makeQuorumRow({ r: 1, w: 1, predicted: 0.25 }), partitioned];
    const { chart } = readAnswer(makeResult(rows));
    expect(chart.points.map(({ stalePercent }) => stalePercent)).toEqual([25, 21]);
  });
});
