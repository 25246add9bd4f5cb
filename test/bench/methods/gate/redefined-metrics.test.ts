// Rows without `costsRevision` are from a release that defined some costs differently.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import {
  DISK_BYTES,
  PEAK_MEMORY,
  readMedian,
  TOTAL_CPU,
} from "../../../../reports/analysis/metrics/metrics.ts";
import { withholdFormerMetrics } from "../../../../reports/analysis/metrics/revisions.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { listNotes } from "../../../../reports/text/notes.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli } from "../../cli/run-cli.ts";
import { unwrap } from "../../cli/unwrap.ts";

function makeRuns(diskBytes: number, more: Partial<Row> = {}, first = 1, count = 6): Row[] {
  return Array.from({ length: count }, (_, i) => ({
    ...makeRow({ run: first + i }),
    stats: { diskBytes: diskBytes + i },
    costs: { cpuNs: 1, peakAnonymousBytes: 1e8 + i },
    ...more,
  }));
}

const CURRENT = { costsRevision: 2 };

function save(rows: readonly Row[], day = 1): string {
  const file = path.join(newDir(), "result.json");
  const startedAt = new Date(Date.UTC(2026, 0, day)).toISOString();
  const { environment } = makeResult([]);
  const commit = { ...environment, gitCommit: String(day).padStart(40, "0") };
  fs.writeFileSync(file, JSON.stringify(makeResult(rows, { startedAt, environment: commit })));
  return file;
}

async function saveBaseline(rows: readonly Row[]): Promise<string> {
  const file = path.join(newDir(), "baseline.json");
  fs.writeFileSync(file, (await cli("gate", "baseline", save(rows))).out);
  return file;
}

test("a median leaves out the former definition, and only that", () => {
  const rows = withholdFormerMetrics([...makeRuns(9e6), ...makeRuns(1e6, CURRENT, 7, 1)]);
  expect(readMedian(rows, DISK_BYTES)).toBe(1e6);
  expect(rows.map(PEAK_MEMORY.read).filter(Boolean)).toHaveLength(1);
  expect(rows.map(TOTAL_CPU.read)).not.toContain(undefined);
  const texts = listNotes([makeResult(rows)]).map(({ text }) => text);
  expect(texts).toContainEqual(expect.stringContaining("medians leave those values out"));
});

test("a gate gives no verdict on a change of definition, but checks the rest", async () => {
  const base = await saveBaseline(makeRuns(1e6));
  const head = save(makeRuns(2e6, CURRENT), 2);
  const compare = (metrics: string) => cli("gate", "compare", base, head, "--metrics", metrics);
  const disk = await compare("disk");
  expect(disk.exit).toBe(2);
  expect(unwrap(disk.out)).toContain("defined it differently");
  expect((await compare("memory")).exit).toBe(2);
  expect((await compare("cpu")).exit).toBe(0);
  expect((await compare("disk < 3MB")).exit).toBe(0);
  expect((await compare("disk < 1MB")).exit).toBe(1);
});

test.each([
  [3 * 2 ** 20, 2],
  [32 * 1024, 1],
])("overwrites of %i bytes at half of the former rate exit with %i", async (valueBytes, exit) => {
  const write = (opsPerSec: number, more = {}) => {
    return makeRuns(1e6, { benchmark: "overwrite", valueBytes, ...more }).map((row, i) => {
      return { ...row, opsPerSec: opsPerSec + i, stats: { userBytesWritten: 1 } };
    });
  };
  const files = [await saveBaseline(write(2000)), save(write(1000, CURRENT), 2)];
  expect((await cli("gate", "compare", ...files, "--metrics", "opsPerSec")).exit).toBe(exit);
});

test("a gate says that sizes are scaled", async () => {
  const grown = save(makeRuns(9e6, { ...CURRENT, growthFactor: 10 }));
  const { exit, out } = await cli("gate", "compare", grown, "--metrics", "disk < 1MB");
  expect([exit, unwrap(out)]).toEqual([0, expect.stringContaining("sizes on disk are scaled")]);
});

test("a new baseline keeps its definition", async () => {
  const base = await saveBaseline(makeRuns(1e6, CURRENT));
  const head = save(makeRuns(2e6, CURRENT), 2);
  expect((await cli("gate", "compare", base, head, "--metrics", "disk")).exit).toBe(1);
});

test("a history begins a new series for a redefined metric only", async () => {
  const days = Array.from({ length: 16 }, (_, i) => i + 1);
  const files = days.map((day) => save(day > 12 ? makeRuns(2e6, CURRENT) : makeRuns(1e6), day));
  const history = path.join(newDir(), "history.db");
  await cli("gate", "history", "--db", history, "--add", ...files);
  const trend = (metrics: string) => cli("gate", "history", "--db", history, "--metrics", metrics);
  const disk = await trend("disk");
  expect(disk.exit).toBe(2);
  expect(unwrap(disk.out)).toContain("a new series has begun");
  expect((await trend("cpu")).exit).toBe(0);
});
