import { describe, expect, test } from "vitest";
import { parseMetricValue } from "../../../../bench/limits/parse.ts";
import {
  FALSE_READS,
  findMetric,
  formatMetric,
  METRICS,
  OPS_PER_SEC,
  P99,
  readSamples,
  SETTLED_OPS_PER_SEC,
  SPACE_AMPLIFICATION,
  TABLE_WRITE_AMPLIFICATION,
} from "../../../../reports/analysis/metrics/metrics.ts";
import { findProblem, findRowProblems } from "../../../../reports/analysis/validity.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeRow } from "../../fixture.ts";

function createRowWithOperation(operation: string, returns: Record<string, number>): Row {
  return { ...makeRow(), succeeded: 1000, perOperation: [{ operation, count: 1000, returns }] };
}

const readRow = createRowWithOperation("READ", { OK: 1000 });
const writeRow = createRowWithOperation("UPDATE", { OK: 1000 });

describe("the table of metrics", () => {
  test("gives each name and alias one meaning", () => {
    for (const metric of METRICS) {
      for (const name of [metric.name, ...metric.aliases]) {
        expect(findMetric(name.toUpperCase()), name).toBe(metric);
      }
    }
    expect(findMetric("stats.cacheBytes")).toMatchObject({ unit: "bytes" });
    expect(findMetric("speed")).toBeUndefined();
  });

  test("has a rate that includes compactions only if their duration is known", () => {
    expect(SETTLED_OPS_PER_SEC.read(readRow)).toBe(readRow.opsPerSec);
    expect(SETTLED_OPS_PER_SEC.read(writeRow)).toBeUndefined();
    const settled = { ...writeRow, settled: { ms: 5, opsPerSec: 7 } };
    expect(SETTLED_OPS_PER_SEC.read(settled)).toBe(7);
    expect(OPS_PER_SEC.read(settled)).toBe(writeRow.opsPerSec);
  });

  test("derives amplification from the statistics of the engine", () => {
    const bytesWritten = { log: 900, table: 100, compaction: 300 };
    const stats = { bytesWritten, diskBytes: 30, filterNegatives: 99, filterFalsePositives: 1 };
    const row = { ...readRow, samples: [], dataBytes: 20, stats };
    // FALSE_READS is the false positive rate of the Bloom filters.
    const metrics = [TABLE_WRITE_AMPLIFICATION, SPACE_AMPLIFICATION, FALSE_READS];
    const texts = metrics.map((metric) => formatMetric(metric.unit, metric.read(row)!));
    expect(texts).toEqual(["4.00x", "1.50x", "1.00 %"]);
  });

  test("space amplification does not depend on when a stall lets a sample fall", () => {
    const read = (...written: readonly number[]) => {
      const samples = written.map((userBytesWritten, i) => {
        return { atMs: 1000 * i, stats: { userBytesWritten, diskBytes: 100 + userBytesWritten } };
      });
      const stats = { diskBytes: 300 };
      return SPACE_AMPLIFICATION.read({ ...writeRow, samples, dataBytes: 100, stats });
    };
    expect([read(0, 200), read(0, 10, 200), read(0, 190, 190, 200)]).toEqual([2, 2, 2]);
  });

  test("keeps rows with the same run number as separate samples", () => {
    expect(readSamples([readRow, { ...readRow, opsPerSec: 1 }], OPS_PER_SEC).size).toBe(2);
  });

  test.each([
    ["5 ms", "p99", 5e6],
    ["2 μs", "cpu", 2e3],
    ["50k/s", "ops", 50e3],
    ["1 MiB", "memory", 2 ** 20],
    ["2 %", "staleReads", 0.02],
    [
      "5",
      "p99",
      "5 is not a valid value for p99; the supported units are ns, us, µs, ms, s, min, h",
    ],
  ])("parses %s as a value of %s", (text, name, value) => {
    expect(parseMetricValue(text, findMetric(name)!)).toBe(value);
  });
});

describe("row problems", () => {
  const faults = [{ kind: "kill", atMs: 0, of: ["n1"] }];
  const behind = { stats: { compactionDebtBytes: 1e12, spaceAmplification: 2 } };
  const metrics = [OPS_PER_SEC, P99, SPACE_AMPLIFICATION, findMetric("errors")!];

  // The last column has the expected kind of problem for each of `metrics`. `cutShortOf` is the
  // requested number of operations of a run that the time limit ended early.
  test.each<[string, Partial<Row>, (string | undefined)[]]>([
    ["no problem", {}, []],
    ["a failure", { failure: "full" }, ["failed", "failed", "failed", "failed"]],
    ["an interrupt", { partial: true }, ["partial", "partial", "partial", "partial"]],
    ["no elapsed time", { elapsedNs: 0 }, ["invalid", "invalid", "invalid", "invalid"]],
    ["errors", { errors: 1 }, ["errors", "errors", "errors"]],
    ["errors under faults", { errors: 1, faults }, [undefined, "errors under faults"]],
    ["a time limit", { cutShortOf: 1e9 }, ["time limit", "time limit", "time limit"]],
    ["different keys", { incomparable: "none" }, Array(3).fill("not comparable")],
    ["compaction debt", behind, [undefined, undefined, "compactions behind"]],
    ["compaction debt that writes waited for", { ...behind, waitForCompactions: true }, []],
  ])("a row with %s is unusable only for the affected metrics", (_, change, kinds) => {
    const rows = [readRow, { ...readRow, ...change }];
    const found = metrics.map((metric) => findProblem(rows, metric)?.kind);
    expect(found).toEqual(metrics.map((_, i) => kinds[i]));
  });

  test("a row whose reads miss the loaded records is not comparable", () => {
    const allMisses = createRowWithOperation("READ", { NOT_FOUND: 1000 });
    expect(findRowProblems({ ...allMisses, benchmark: "workloadc" }, OPS_PER_SEC)).toEqual([
      {
        kind: "not comparable",
        reason: "not comparable: 100 % of the reads found no record",
        cause: "100 % of the reads found no record",
      },
    ]);
    expect(findRowProblems({ ...allMisses, benchmark: "readrandom" }, OPS_PER_SEC)).toHaveLength(1);
    expect(findRowProblems({ ...allMisses, benchmark: "readmissing" }, OPS_PER_SEC)).toEqual([]);
  });
});
