// Writes one run in every output format, and checks that each has the values of the JSON, apart
// from rounding.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { summarizeLog } from "../../../../reports/addons/hlog/log-summary.ts";
import { parseResult } from "../../../../reports/stored/read.ts";
import { cli } from "../run-cli.ts";

const WORKLOAD_ARGS = ["--engine", "memory", "--preset", "workloada", "-p", "recordcount=500"];

/** Matches the commas outside quotes. */
const COMMAS = /,(?=(?:[^"]*"[^"]*")*[^"]*$)/;

/** Returns whether the page shows the duration, rounded to three digits in any unit. */
function isShown(page: string, ns: number): boolean {
  return [1, 1e3, 1e6, 1e9].some((unit) => {
    const value = ns / unit;
    // toLocaleString alone would round 9.055, whose double is slightly smaller, to 9.06.
    const text =
      value < 100 ? value.toFixed(value < 10 ? 2 : 1) : Math.round(value).toLocaleString("en");
    return page.includes(`>${text}<`);
  });
}

test("CSV, hlog, hgrm, YCSB's text and the page have the numbers of the JSON", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-formats-"));
  const read = (...names: string[]) => fs.readFileSync(path.join(dir, "out", ...names), "utf8");
  try {
    const data = ["--dir", path.join(dir, "data")];
    expect((await cli("ycsb", "load", ...WORKLOAD_ARGS, ...data)).exit).toBe(0);
    const size = ["-p", "operationcount=5000", "--out", path.join(dir, "out")];
    const { out: ycsb, exit } = await cli("ycsb", "run", ...WORKLOAD_ARGS, ...data, ...size);
    expect(exit).toBe(0);
    const [row] = parseResult(read("result.json")).rows;
    const [head, ...lines] = read("rows.csv")
      .trim()
      .split("\n")
      .map((line) => line.split(COMMAS));
    const getCell = (operation: string, column: string): string => {
      const line = lines.find((cells) => cells[head!.indexOf("operation")] === operation)!;
      return line[head!.indexOf(column)]!;
    };
    const names = fs.readdirSync(path.join(dir, "out", "histograms"));
    const [hgrm, hlog] = names.sort().map((name) => read("histograms", name));
    const log = summarizeLog(hlog!);
    const page = read("report.html");
    expect(row!.perOperation.map(({ operation }) => operation)).toEqual(["READ", "UPDATE"]);
    for (const { operation, count, service } of row!.perOperation) {
      const { p99, max, mean } = service!;
      expect(Number(getCell(operation, "count"))).toBe(count);
      expect(Number(getCell(operation, "serviceP99Ns"))).toBe(p99);
      expect(Number(getCell(operation, "serviceMeanNs"))).toBe(mean);
      const tag = log.tags.find((each) => each.tag === operation)!;
      expect(tag).toMatchObject({ totalCount: count, p99, max });
      expect(ycsb).toContain(`[${operation}], Operations, ${count}\n`);
      const microseconds = Math.floor(p99 / 1000);
      expect(ycsb).toContain(`[${operation}], 99thPercentileLatency(us), ${microseconds}\n`);
      expect(isShown(page, p99), `${p99} ns on the page`).toBe(true);
    }
    const { p99, max } = row!.latencyNs!;
    expect(log).toMatchObject({ totalCount: 5000, p99, max });
    expect(hgrm).toMatch(new RegExp(`Max += +${(max / 1000).toFixed(3)}, Total count += +5000`));
    expect(isShown(page, p99), `${p99} ns on the page`).toBe(true);
    expect(Number(getCell("OVERALL", "opsPerSec"))).toBe(row!.opsPerSec);
  } finally {
    fs.rmSync(dir, { recursive: true, force: true });
  }
});
