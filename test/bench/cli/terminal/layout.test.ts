// Tests what the terminal shows with and without `--verbose`, and how it fits the width.

import { expect, test } from "vitest";
import type { CliContext } from "../../../../bench/cli/context.ts";
import { printResult } from "../../../../bench/cli/terminal/print-result.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";

function print(rows: readonly Row[], columns: number, isVerbose = false): string[] {
  let text = "";
  const out = (chunk: string) => void (text += chunk);
  const context = { out, stdout: { columns, colour: false } } as CliContext;
  const result = makeResult([...rows]);
  const outcome = { result, details: {}, isInterrupted: false, failures: [], canResume: false };
  printResult(context, outcome, { json: false, isVerbose });
  return text.split("\n");
}

function createRuns(benchmark: string, rate: number, over: Partial<Row> = {}): Row[] {
  const costs = { cpuNs: 1, engineMemoryBytes: 50 * 2 ** 20 };
  const stats = { diskBytes: 2 ** 31, stalls: 7 };
  return ["hashlog", "lsm"].flatMap((engine, i) => {
    return [1, 2, 3].map((run) => {
      const opsPerSec = (rate * (99 + run)) / 100 / (i + 1);
      return makeRow({ opsPerSec, run, over: { engine, benchmark, costs, stats, ...over } });
    });
  });
}

/** Only the first benchmark has a rate with compaction, and the second has wider rates. */
const ROWS = [
  ...createRuns("fillrandom", 900, { settled: { ms: 1, opsPerSec: 400 } }),
  ...createRuns("readrandom", 2e6),
];

const listHeads = (lines: readonly string[]) => lines.filter((line) => line.startsWith("engine "));

test.each([
  [140, "engine runs ops/s range compaction p50 p99 p99.9 max memory disk", undefined],
  [100, "engine runs ops/s range compaction p50 p99 memory disk", '"p99.9" and "max"'],
  [80, "engine runs ops/s compaction p50 p99 memory disk", '"range", "p99.9" and "max"'],
])("at %i columns, each benchmark has one table, and all have one layout", (width, head, rest) => {
  const lines = print(ROWS, width);
  const heads = listHeads(lines);
  expect(heads).toEqual([heads[0], heads[0]]);
  expect(heads[0]!.replaceAll(/ +/g, " ")).toBe(head);
  expect(lines.filter(({ length }) => length > width)).toEqual([]);
  expect(lines.find((line) => line.includes("--verbose"))).toBe(rest && `--verbose adds ${rest}.`);
});

test("--verbose adds the statistics and all columns, and splits either all tables or none", () => {
  expect(print(ROWS, 100).join("\n")).not.toContain("stalls");
  const lines = print(ROWS, 100, true);
  expect(lines.filter((line) => line.includes("stalls: 7"))).toHaveLength(4);
  const [speed, costs, ...rest] = listHeads(lines);
  expect(speed).toMatch(/p99\.9 +max$/);
  expect(costs).toMatch(/^engine +memory +disk$/);
  expect(rest).toEqual([speed, costs, expect.stringMatching(/^engine +memory$/)]);
  expect(lines.join("\n")).toMatch(/^Why they differ: /m);
});

test("the costs move below the speed if leaving out columns is not enough", () => {
  const rows = ROWS.map((row) => ({ ...row, engine: row.engine.padEnd(50, "x") }));
  const lines = print(rows, 100);
  expect(listHeads(lines)[1]).toMatch(/^engine +memory +disk$/);
  expect(lines.filter(({ length }) => length > 100)).toEqual([]);
});

test("pending compactions are shown without --verbose", () => {
  const lines = print(createRuns("fillrandom", 900, { compactionLeftBytes: 2048 }), 100);
  expect(lines).toContain("  lsm: 2.00 KiB of compaction pending");
});

test("the conditions that all tables share stand once, and the others in their headings", () => {
  const lines = print([...ROWS, ...createRuns("fillsync", 50, { durability: "sync" })], 100);
  expect(lines.filter((line) => line.includes("closed loop"))).toEqual([lines[0]]);
  expect(lines[0]).not.toContain("durability");
  expect(lines).toContain("fillsync (durability sync)");
});

test("a single operation is shown by its duration, the shortest first", () => {
  const text = print(createRuns("compact", 4, { operations: 1 }), 100).join("\n");
  expect(text).toMatch(/^engine +runs +time +range /m);
  expect(text).toMatch(/^hashlog +3 +248 ms .* 245 ms to 250 ms .*\nlsm +3 +495 ms /m);
});
