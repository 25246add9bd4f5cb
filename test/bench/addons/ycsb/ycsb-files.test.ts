import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { writeYcsbOutput } from "../../../../bench/addons/ycsb/files.ts";
import { summarizeLog } from "../../../../reports/addons/hlog/log-summary.ts";
import { encodeBase64 } from "../../../../reports/hdr/codec.ts";
import { Histogram } from "../../../../reports/hdr/histogram.ts";
import type { Interval, Result } from "../../../../reports/model/result.ts";
import { resolveProperties } from "../../../../workloads/ycsb/core-settings.ts";

function encodeHistogram(valueNs: number): string {
  const histogram = new Histogram();
  histogram.record(valueNs);
  return encodeBase64(histogram);
}

function createInterval(startMs: number, warmup: boolean): Interval {
  return {
    startMs,
    durationMs: 100,
    warmup,
    operations: 1,
    errors: 0,
    serviceHistograms: { READ: encodeHistogram(7_000) },
    responseHistograms: { READ: encodeHistogram(93_000) },
  };
}

test.each([
  ["op", { READ: 7 }],
  ["intended", { READ: 93 }],
  ["both", { READ: 7, "Intended-READ": 93 }],
])(
  "measurement.interval=%s writes its latencies in microseconds, without warm-up",
  (intervalKind, maxima) => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-hdr-"));
    try {
      const properties = [
        `measurement.interval=${intervalKind}`,
        `hdrhistogram.output.path=${dir}/`,
      ];
      const { client } = resolveProperties(["hdrhistogram.fileoutput=true"], properties);
      const intervals = [
        createInterval(0, true),
        createInterval(100, false),
        createInterval(200, false),
      ];
      const result = { rows: [{ intervals }], startedAt: new Date(1.7e12).toISOString() };
      writeYcsbOutput({ out() {} }, result as unknown as Result, client, true);
      const found: Record<string, number> = {};
      for (const file of fs.readdirSync(dir)) {
        const summary = summarizeLog(fs.readFileSync(path.join(dir, file), "utf8"));
        expect(summary).toMatchObject({ intervals: 2, totalCount: 2, startTimeSeconds: 1.7e9 });
        found[file.replace(/\.hdr$/, "")] = summary.max;
      }
      expect(found).toEqual(maxima);
    } finally {
      fs.rmSync(dir, { recursive: true });
    }
  },
);

test("a result without rows does not overwrite the export file of an earlier run", () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-export-"));
  try {
    const file = path.join(dir, "export.txt");
    fs.writeFileSync(file, "earlier");
    const { client } = resolveProperties(["hdrhistogram.fileoutput=true"], [`exportfile=${file}`]);
    writeYcsbOutput({ out() {} }, { rows: [] } as unknown as Result, client, false);
    expect(fs.readFileSync(file, "utf8")).toBe("earlier");
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
});
