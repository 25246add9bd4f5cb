// Tests the output of `engines` other than its table of throughput and latency: histograms,
// progress lines and engine statistics.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { IntervalLines } from "../../../../../bench/cli/terminal/interval-lines.ts";
import { ProgressDisplay } from "../../../../../bench/cli/terminal/progress-display.ts";
import { formatStatsLine } from "../../../../../bench/cli/terminal/stats-line.ts";
import { getLatencyBuckets } from "../../../../../bench/measure/record/latency-buckets.ts";
import { emitPhases } from "../../../../../bench/run/phase-events.ts";
import { encodeBase64 } from "../../../../../reports/hdr/codec.ts";
import { Histogram } from "../../../../../reports/hdr/histogram.ts";
import { type Row, resultSchema } from "../../../../../reports/model/result.ts";
import { VirtualTime } from "../../../virtual-time.ts";
import { cli, inProcessCli } from "../../run-cli.ts";

let dir = "";

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-output-"));
});

afterAll(() => fs.rmSync(dir, { recursive: true }));

describe("--histogram", () => {
  const common = ["engines", "--engines", "null", "--records", "1000", "--benchmarks", "fillseq"];

  test("prints a histogram for each row after the result tables", async () => {
    const { out, exit } = await inProcessCli(...common, "--histogram", "--dir", dir);
    expect(exit).toBe(0);
    const [, block] = out.split("null fillseq, run 1: nanoseconds per INSERT\n");
    expect(block).toMatch(/^Count: 1,000 {2}Average: \S+ {2}Max: \S+\nPercentiles: P50: /);
    const rows = [...block!.matchAll(/^[[(] +(\d+), +(\d+) \] +(\d+) +([\d.]+)% +([\d.]+)%/gm)];
    expect(rows.reduce((sum, [, , , count]) => sum + Number(count), 0)).toBe(1000);
    expect(Number(rows.at(-1)![5])).toBe(100);
    expect((await inProcessCli(...common, "--dir", dir)).out).not.toContain("nanoseconds per");
  });

  test("adds the buckets to the JSON output", async () => {
    const { out } = await inProcessCli(...common, "--histogram", "--json", "--dir", dir);
    const [row] = resultSchema.parse(JSON.parse(out)).rows;
    const counts = row!.latencyBuckets!.map(({ buckets }) =>
      buckets.reduce((sum, { count }) => sum + count, 0),
    );
    expect(counts).toEqual([1000]);
    const { out: without } = await inProcessCli(...common, "--json", "--dir", dir);
    expect(resultSchema.parse(JSON.parse(without)).rows[0]!.latencyBuckets).toBeUndefined();
  });

  test("uses db_bench's bucket limits, and counts each value in the right bucket", () => {
    const histogram = new Histogram();
    const values = [1, 2, 3, 5, 6, 11, 15, 76, 77, 110, 111, 171, 1300, 1301, 6500, 9950, 14_001];
    for (const value of values) histogram.record(value);
    const serviceHistogram = encodeBase64(histogram);
    const row = { perOperation: [{ operation: "READ", serviceHistogram }] } as unknown as Row;
    const { buckets } = getLatencyBuckets(row)[0]!;
    expect(buckets.map(({ fromNs, toNs, count }) => [fromNs, toNs, count])).toEqual([
      ...[
        [0, 1, 1],
        [1, 2, 1],
        [2, 3, 1],
        [4, 6, 2],
        [10, 15, 2],
        [51, 76, 1],
      ],
      ...[
        [76, 110, 2],
        [110, 170, 1],
        [170, 250, 1],
        [870, 1300, 1],
        [1300, 1900, 1],
      ],
      ...[
        [4400, 6600, 1],
        [9900, 14_000, 1],
        [14_000, 22_000, 1],
      ],
    ]);
  });
});

describe("--stats-interval-seconds", () => {
  function setUp(seconds: number) {
    let text = "";
    const stderr = { write: (part: string) => void (text += part) };
    const display = new ProgressDisplay({
      stderr,
      clock: new VirtualTime(0),
      colour: false,
      warn: () => {},
    });
    const intervalLines = new IntervalLines(seconds);
    const addTrial = () => emitPhases((event) => intervalLines.onEvent(event, display));
    // A narrow space separates values from their units.
    return { lines: addTrial(), addTrial, text: () => text.replaceAll("\u202f", " ") };
  }
  const createProgress = (seconds: number, finished: number) =>
    ({ finished, total: 0, elapsedNs: seconds * 1e9, opsPerSec: 0 }) as const;

  test("prints the operations since the last line and since the start", () => {
    const { lines, text } = setUp(2);
    lines.begin("hashlog readrandom", true);
    for (let tenth = 1; tenth <= 45; tenth++) {
      const finished = tenth <= 20 ? 1000 * tenth : 20_000 + 3000 * (tenth - 20);
      lines.update(createProgress(tenth / 10, finished));
    }
    lines.end(undefined);
    expect(text().trimEnd().split("\n")).toEqual([
      "hashlog readrandom: 2.0 s: 20,000 operations, 10.0 k ops/s; " +
        "20,000 since the start, 10.0 k ops/s",
      "hashlog readrandom: 4.0 s: 60,000 operations, 30.0 k ops/s; " +
        "80,000 since the start, 20.0 k ops/s",
    ]);
  });

  test("counts each benchmark from its own start, and skips untimed phases", () => {
    const { lines, text } = setUp(1);
    lines.begin("hashlog fill", false);
    lines.update(createProgress(5, 100));
    lines.begin("hashlog readseq", true);
    lines.update(createProgress(0.9, 50));
    lines.update(createProgress(1.1, 110));
    expect(text()).toBe(
      "hashlog readseq: 1.1 s: 110 operations, 100 ops/s; 110 since the start, 100 ops/s\n",
    );
  });

  test("counts concurrent engines separately", () => {
    const { lines, addTrial, text } = setUp(1);
    const other = addTrial();
    lines.begin("hashlog readseq", true);
    other.begin("lsm readseq", true);
    lines.update(createProgress(1, 100));
    other.update(createProgress(1, 300));
    expect(text().trimEnd().split("\n")).toEqual([
      "hashlog readseq: 1.0 s: 100 operations, 100 ops/s; 100 since the start, 100 ops/s",
      "lsm readseq: 1.0 s: 300 operations, 300 ops/s; 300 since the start, 300 ops/s",
    ]);
  });

  test("rejects a value that is not a number", async () => {
    const argv = ["engines", "--engines", "null", "--stats-interval-seconds", "often"];
    expect(await cli(...argv)).toMatchObject({ exit: 64 });
  });
});

describe("the line of engine statistics", () => {
  const createGroup = (...stats: Row["stats"][]) =>
    ({ rows: stats.map((each) => ({ stats: each, perOperation: [] })) }) as unknown as Parameters<
      typeof formatStatsLine
    >[0];

  const formatLine = (...stats: Row["stats"][]) =>
    formatStatsLine(createGroup(...stats)).replaceAll("\u202f", " ");

  test("shows the median over the runs of each available statistic", () => {
    const typical = {
      writeAmplification: 2,
      spaceAmplification: 1.25,
      stalls: 4,
      stallNs: 3e6,
      cacheHits: 90,
      cacheMisses: 10,
      filterChecks: 1000,
      filterFalsePositives: 9,
    };
    const line =
      "amplification: write 2.00, space 1.25; stalls: 4, 3.00 ms in total; " +
      "cache hits: 90.0 %; filter false positives: 0.90 %";
    expect(formatLine(typical)).toBe(line);
    const runs = [
      { ...typical, writeAmplification: 1 },
      typical,
      { ...typical, writeAmplification: 9 },
    ];
    expect(formatLine(...runs)).toBe(line);
  });

  test("shows the keys found and the bytes returned, over all runs", () => {
    const row = (hitCount: number) => {
      const returns = { OK: hitCount, NOT_FOUND: 1000 - hitCount };
      return {
        // A fifth of these bytes were read during the warm-up.
        stats: { userBytesRead: 2560 },
        operations: 1000,
        warmup: { operations: 250 },
        perOperation: [{ operation: "READ", count: 1000, returns }],
      };
    };
    const read = { rows: [row(600), row(650)] } as unknown as Parameters<typeof formatStatsLine>[0];
    expect(formatStatsLine(read).replaceAll("\u202f", " ")).toBe(
      "keys found: 62.5 %; returned by reads: 2.00 KiB",
    );
  });

  test("omits an unavailable statistic instead of showing 0", () => {
    expect(formatStatsLine(createGroup({}))).toBe("");
    expect(formatStatsLine(createGroup({ diskBytes: 5, cacheHits: 3 }))).toBe("");
    expect(formatStatsLine(createGroup({ cacheHits: 0, cacheMisses: 0 }))).toBe("");
    expect(formatStatsLine(createGroup({ stalls: 0, stallNs: 0 }))).toBe("stalls: 0");
  });
});
