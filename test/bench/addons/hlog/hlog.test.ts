// Tests the notes and errors of `ringbench hlog`. Its numbers are checked in test/reports/hdr.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Histogram } from "../../../../reports/hdr/histogram.ts";
import { formatLogHeader, formatLogInterval } from "../../../../reports/hdr/interval-log.ts";
import { cli } from "../../cli/run-cli.ts";

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-hlog-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

/** Writes a log whose start time is second 100, with a one-second interval at each given second. */
function writeLog(seconds: readonly number[], comment = "made by hand"): string {
  const histogram = new Histogram();
  histogram.recordCount(42, 1);
  const lines = seconds.map((startSeconds) => {
    return formatLogInterval({ startSeconds, endSeconds: startSeconds + 1, histogram });
  });
  const file = path.join(dir, "log.hlog");
  const text = formatLogHeader({ comments: [comment], startTimeMs: 100_000 }) + lines.join("");
  fs.writeFileSync(file, `\ufeff${text}`);
  return file;
}

test("--from excludes intervals before the log's start time, and reports how many", async () => {
  const file = writeLog([98, 99, 100, 101]);
  const some = await cli("hlog", file, "--from", "1", "--json");
  expect(some.err).toBe(
    "ringbench: 2 intervals began before the log's start time and are excluded\n",
  );
  expect(JSON.parse(some.out)).toMatchObject({ intervals: 1, beforeStart: 2 });
  const all = await cli("hlog", file, "--json");
  expect(all.err).toBe("");
  expect(JSON.parse(all.out)).toMatchObject({ intervals: 4, totalCount: 4 });
});

test("--unit sets the unit if the log does not record one", async () => {
  const file = writeLog([100]);
  expect((await cli("hlog", file)).out).toContain("set it with --unit");
  const named = await cli("hlog", file, "--unit", "us");
  expect(named.out).toContain("unit       microseconds\n");
  const ringbenchLog = writeLog([100], "ringbench: lsm, get, run 1, service time in nanoseconds");
  expect((await cli("hlog", ringbenchLog, "--unit", "ns")).exit).toBe(0);
  const { exit, err } = await cli("hlog", ringbenchLog, "--unit", "ms");
  expect([exit, err]).toEqual([64, expect.stringContaining("in nanoseconds: remove --unit")]);
  expect((await cli("hlog", file, "--unit", "s")).err).toContain("expected one of ns, us, ms");
});

const ROWS = "       0.250 0.000000000000          3           1.00\n";

test.each([
  ["percentile distribution", `       Value     Percentile TotalCount 1/(1-Percentile)\n\n${ROWS}`],
  [
    "percentile distribution",
    '"Value","Percentile","TotalCount","1/(1-Percentile)"\r\n1,0,1,1\r\n',
  ],
  ["percentile distribution", ROWS],
  ["YCSB's summary", "[OVERALL], RunTime(ms), 12\n[READ], 99thPercentileLatency(us), 40\n"],
  ["a table of percentiles", "Running 5s test\n  Latency Distribution\n     50%  250.00us\n"],
  ["a table of percentiles", "Microseconds per read:\nPercentiles: P50: 1.20 P75: 1.90\n"],
])("a percentile report is rejected, and identified as: %s", async (name, text) => {
  const file = path.join(dir, "percentiles.txt");
  fs.writeFileSync(file, text);
  const { exit, err } = await cli("hlog", file);
  expect(exit).toBe(70);
  expect(err).toContain("it is not an interval log but ");
  expect(err).toContain(name);
});
