import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { summarizeLog } from "../../../reports/addons/hlog/log-summary.ts";
import { decodeBase64 } from "../../../reports/hdr/codec.ts";
import { parseResult, writeReport as writeReportWith } from "../../../reports/index.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import type { ReportOptions } from "../../../reports/page/report-page.ts";
import { makeResult, makeRow } from "../fixture.ts";

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "ringbench-report-"));
});

afterEach(() => {
  rmSync(dir, { recursive: true, force: true });
});

const saveResult = (file: string, result: Result) => writeFileSync(file, JSON.stringify(result));
const writeReport = (to: string, results: readonly Result[], options?: ReportOptions) =>
  writeReportWith(to, results, [saveResult, writeFileSync], options);

const OPEN_LOOP = {
  kind: "open",
  arrivals: "poisson",
  ratePerSec: 5000,
  clients: 8,
  invalid: false,
} as const;

describe("writeReport", () => {
  test("writes every kind of file, and returns their paths", async () => {
    const result = makeResult([makeRow(), makeRow({ run: 2 })]);
    const paths = await writeReport(join(dir, "new"), [result]);
    expect(parseResult(readFileSync(paths.results[0]!, "utf8"))).toEqual(result);
    expect(readFileSync(paths.html, "utf8")).toContain("<!doctype html>");
    expect(readFileSync(paths.rowsCsv, "utf8").split("\n")).toHaveLength(1 + 2 * 3 + 1);
    expect(readFileSync(paths.intervalsCsv, "utf8").split("\n")).toHaveLength(1 + 2 * 6 + 1);
    expect(readFileSync(paths.eventsCsv, "utf8")).toContain("kind,startMs");
    expect(readFileSync(paths.samplesCsv, "utf8")).toContain("atMs");
    expect(readFileSync(paths.recoveryCsv, "utf8")).toContain("atMs,pendingHints");
    expect(readFileSync(paths.outagesCsv, "utf8")).toContain("caughtUpMs");
    expect(paths.hlogs.map((path) => basename(path))).toEqual([
      "hashlog-workloada-run1.hlog",
      "hashlog-workloada-run2.hlog",
    ]);
    expect(paths.hgrms.map((path) => basename(path))).toEqual([
      "hashlog-workloada-run1.hgrm",
      "hashlog-workloada-run2.hgrm",
    ]);
  });

  test("writes an interval log, tagged by operation, whose totals match the row", async () => {
    const row = makeRow();
    const paths = await writeReport(dir, [makeResult([row])]);
    const summary = summarizeLog(readFileSync(paths.hlogs[0]!, "utf8"));
    expect(summary.totalCount).toBe(7500);
    expect(summary.p99).toBe(row.latencyNs!.p99);
    expect(summary.unit).toBe("nanoseconds");
    expect(summary.startTimeSeconds).toBe(Date.parse("2026-01-31T12:00:00Z") / 1000);
    expect(summary.tags.map((tag) => tag.tag)).toEqual(["READ", "UPDATE"]);
    expect(readFileSync(paths.hgrms[0]!, "utf8")).toContain("Total count    =         7500");
  });

  test("writes the response times of an open loop to separate files", async () => {
    const row = makeRow({ loop: OPEN_LOOP });
    const paths = await writeReport(dir, [makeResult([row])]);
    expect(paths.hlogs.map((path) => basename(path))).toEqual([
      "hashlog-workloada-run1.hlog",
      "hashlog-workloada-run1.response.hlog",
    ]);
    const response = summarizeLog(readFileSync(paths.hlogs[1]!, "utf8"));
    expect(response.p50).toBe(row.latencyNs!.p50);
    const service = summarizeLog(readFileSync(paths.hlogs[0]!, "utf8"));
    expect(service.p50).toBeLessThan(response.p50);
  });

  test("writes the same logs with and without recorded maxima", async () => {
    const row = makeRow({ loop: OPEN_LOOP });
    const computeMaxima = (histograms: Readonly<Record<string, string>>) =>
      Object.fromEntries(Object.entries(histograms).map(([k, v]) => [k, decodeBase64(v).max]));
    const intervals = row.intervals.map((interval) => ({
      ...interval,
      serviceMaxNs: computeMaxima(interval.serviceHistograms!),
      responseMaxNs: computeMaxima(interval.responseHistograms!),
    }));
    const writeAndReadLogs = async (input: Row) => {
      const { hlogs } = await writeReport(dir, [makeResult([input])]);
      return hlogs.map((path) => readFileSync(path, "utf8"));
    };
    expect(await writeAndReadLogs({ ...row, intervals })).toEqual(await writeAndReadLogs(row));
  });

  test("makes file names safe and unique, whatever the engines are called", async () => {
    const engines = ["../../evil", "a/b", "a:b", "A:B", ".hidden", "x".repeat(300), "<script>"];
    const rows = engines.map((engine) => makeRow({ engine, intervals: 2 }));
    const paths = await writeReport(dir, [makeResult(rows)]);
    const histogramDir = join(dir, "histograms");
    expect(paths.hlogs).toHaveLength(engines.length);
    expect(new Set(paths.hlogs.map((path) => path.toLowerCase())).size).toBe(engines.length);
    for (const path of [...paths.hlogs, ...paths.hgrms]) {
      expect(dirname(path)).toBe(histogramDir);
      expect(basename(path)).toMatch(/^[A-Za-z0-9_][A-Za-z0-9._-]{0,140}$/);
    }
    expect(readdirSync(histogramDir)).toHaveLength(2 * engines.length);
  });

  test("puts differing settings and the run number into file names", async () => {
    const rows = [1, 8].map((concurrency) => makeRow({ over: { concurrency } }));
    const long = makeRow({ engine: "x".repeat(300), run: 3, over: { concurrency: 8 } });
    const { hlogs } = await writeReport(dir, [makeResult([...rows, long])]);
    expect(hlogs.slice(0, 2).map((path) => basename(path))).toEqual([
      "hashlog-workloada-1_client-run1.hlog",
      "hashlog-workloada-8_clients-run1.hlog",
    ]);
    expect(hlogs[2]).toMatch(/x-run3\.hlog$/);
  });

  test("finds a unique file name for equally named rows in constant time", async () => {
    const lowered = vi.spyOn(String.prototype, "toLowerCase");
    const countCallsPerRow = async (count: number) => {
      const rows = Array.from({ length: count }, () => makeRow({ intervals: 1 }));
      lowered.mockClear();
      const { hgrms } = await writeReportWith(dir, [makeResult(rows)], [() => {}, () => {}]);
      const calls = lowered.mock.calls.length;
      expect(new Set(hgrms).size).toBe(count);
      return calls / count;
    };
    expect(await countCallsPerRow(80)).toBeLessThan(1.5 * (await countCallsPerRow(20)));
    lowered.mockRestore();
  });

  test("sanitises operation names that would break the log format", async () => {
    const paths = await writeReport(dir, [makeResult([makeRow({ operations: ["A, B\nC"] })])]);
    const summary = summarizeLog(readFileSync(paths.hlogs[0]!, "utf8"));
    expect(summary.tags.map((tag) => tag.tag)).toEqual(["A__B_C"]);
  });

  test("numbers several results, and combines them in one page", async () => {
    const paths = await writeReport(dir, [makeResult([makeRow()]), makeResult([makeRow()])], {
      labels: ["before", "after"],
    });
    expect(paths.results.map((path) => basename(path))).toEqual(["result-1.json", "result-2.json"]);
    expect(paths.hlogs.map((path) => basename(path))[1]).toBe("2-hashlog-workloada-run1.hlog");
    expect(readFileSync(paths.html, "utf8")).toContain("hashlog · after");
  });

  test("fails on a damaged histogram before it writes the page", async () => {
    const row = makeRow();
    row.perOperation[0]!.serviceHistogram = "HIST";
    await expect(writeReport(dir, [makeResult([row])])).rejects.toThrow(
      expect.objectContaining({ code: "REPORT_HISTOGRAM" }),
    );
    expect(readdirSync(dir)).not.toContain("report.html");
  });

  test("writes everything except histograms if latencies were not recorded", async () => {
    const row = makeRow({ over: { perOperation: [], intervals: [] } });
    delete row.latencyNs;
    const paths = await writeReport(dir, [makeResult([row])]);
    expect([...paths.hlogs, ...paths.hgrms]).toEqual([]);
    expect(readFileSync(paths.html, "utf8")).toContain("hashlog");
  });
});
