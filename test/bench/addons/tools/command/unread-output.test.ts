// A gate reads the logs of Pebble's benchmark program, and never passes on a part of an output.

import { describe, expect, test } from "vitest";
import { toExternalRunSet } from "../../../../../bench/addons/tools/external-run-set.ts";
import { TOOLS_MATCHER } from "../../../../../bench/addons/tools/external-selection.ts";
import { createSequentialMeasurer, runAbTest } from "../../../../../bench/methods/gate/ab-test.ts";
import { formatBaseline, parseBaseline } from "../../../../../bench/methods/gate/baseline-file.ts";
import type { RunSet } from "../../../../../bench/methods/gate/run-set.ts";
import { DEFAULT_RULES } from "../../../../../bench/methods/gate/verdict/comparison.ts";
import { evaluateRunSets } from "../../../../../bench/methods/gate/verdict/evaluation.ts";
import {
  formatGateJunit,
  formatGateText,
} from "../../../../../bench/methods/gate/verdict/evaluation-text.ts";
import { type Format, readExternalOutput } from "../../../../../reports/addons/tools/formats.ts";

const OPTIONS = {
  rules: DEFAULT_RULES,
  wanted: undefined,
  allowDifferent: false,
  matcher: TOOLS_MATCHER,
};

function read(text: string, format?: Format): RunSet {
  const output = readExternalOutput(text, "out", format)!;
  return toExternalRunSet(output, { title: "out", startedAt: "" });
}

function readProcesses(print: (run: number) => string, format?: Format): RunSet {
  return read(Array.from({ length: 10 }, (_, run) => print(run)).join(""), format);
}

const compare = (base: RunSet, head: RunSet) => evaluateRunSets(base, head, OPTIONS);

describe("the logs of Pebble", () => {
  const readLogs = (opsPerSec: number, concurrency = 8) =>
    readProcesses((run) => {
      const values = `${opsPerSec + run}.5 ops/sec  91 read  123 write  5.10 r-amp  2.90 w-amp`;
      const result = `Benchmarkycsb/A/values=256 4000  ${values}`;
      return `dir data\nconcurrency ${concurrency}\ninserted keys [1-1000)\n\n${result}\n\n`;
    });

  test("are one process each, and half the rate is a regression", () => {
    expect(compare(readLogs(4000), readLogs(4000)).verdict).toBe("unchanged");
    expect(compare(readLogs(4000), readLogs(2000)).metrics).toMatchObject([
      { name: "Benchmarkycsb/A/values=256 higher.ops/sec", verdict: "regressed" },
    ]);
  });

  test("are not comparable at another concurrency", () => {
    expect(() => compare(readLogs(4000), readLogs(4000, 16))).toThrow("different conditions");
  });
});

describe("an output with a result that was not read", () => {
  const UNREAD = "10:00:01 BenchmarkScan-2 1 42 ns/op\n";
  const print = (ns: number, other = "") => `BenchmarkGet-2 500 ${ns} ns/op\n${other}PASS\n`;
  const measure = (ns: number, other = "", format?: Format) =>
    readProcesses((run) => print(ns + run, other), format);

  test.each([
    [UNREAD, "is not read (line 2"],
    ["SET: 1500.00 requests per second\n", "also has the output of redis-benchmark"],
  ])("cannot pass in base or in head: %s", (other, note) => {
    for (const evaluation of [
      compare(measure(1000, other), measure(1000)),
      compare(measure(1000), measure(1000, other)),
      compare(measure(1000), measure(500, other)),
    ]) {
      expect(evaluation.verdict).toBe("insufficient");
      expect(formatGateText(evaluation)).toContain(note);
      expect(formatGateText(evaluation)).toContain("insufficient: an output has results that");
      expect(formatGateJunit(evaluation, "insufficient")).toContain("unread output");
    }
  });

  test("can still regress", () => {
    expect(compare(measure(1000), measure(2000, UNREAD)).verdict).toBe("regressed");
  });

  test("cannot pass as a baseline", () => {
    const baseline = parseBaseline(JSON.parse(formatBaseline(measure(1000, UNREAD))), "base.json");
    expect(compare(baseline, measure(1000)).verdict).toBe("insufficient");
  });

  test.each([1000, 500])(
    "cannot pass an A/B test if one later run has it, at %d ns",
    async (ns) => {
      let count = 0;
      const measurePair = createSequentialMeasurer(async (side) => {
        count++;
        return read(print((side === "head" ? ns : 1000) + count / 100, count === 4 ? UNREAD : ""));
      });
      const options = { ...OPTIONS, maxRuns: 20, decidesEach: true as const, measure: measurePair };
      expect(await runAbTest(options)).toMatchObject({ verdict: "insufficient" });
    },
  );

  test("passes with a note if --format has excluded that result", () => {
    const set = measure(1000, "sum      time:   [1.0 ns 2.0 ns 3.0 ns]\n", "go");
    const { verdict, notes } = compare(set, set);
    expect(verdict).toBe("unchanged");
    expect(notes.join()).toContain("also has the output of Criterion");
  });
});
