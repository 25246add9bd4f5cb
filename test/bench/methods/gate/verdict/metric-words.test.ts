// Tests that all outputs of the gate say one thing about each metric.

import { expect, test } from "vitest";
import { toExternalRunSet } from "../../../../../bench/addons/tools/external-run-set.ts";
import { TOOLS_MATCHER } from "../../../../../bench/addons/tools/external-selection.ts";
import { createSequentialMeasurer, runAbTest } from "../../../../../bench/methods/gate/ab-test.ts";
import { DEFAULT_RULES } from "../../../../../bench/methods/gate/verdict/comparison.ts";
import type { GateEvaluation } from "../../../../../bench/methods/gate/verdict/evaluation.ts";
import {
  formatGateAnnotations,
  formatGateJunit,
  formatGateMarkdown,
  formatGateText,
  toGateDocument,
} from "../../../../../bench/methods/gate/verdict/evaluation-text.ts";

/** Returns the time of a benchmark in head, where base takes about 100. */
type Times = (run: number) => number;

const slower: Times = (run) => 200 + run;
const same: Times = (run) => 100 + (run % 3);
/** Mostly much slower, which a few runs suggest but cannot prove. */
const suspect: Times = (run) => [140, 150, 90, 160, 80, 145, 85, 155][run % 8]!;
const scattered: Times = (run) => [30, 130, 40, 150, 25, 120][run % 6]!;

async function runGate(benchmarks: readonly Times[], maxRuns: number, decidesEach?: true) {
  const counts = { base: 0, head: 0 };
  const measure = createSequentialMeasurer(async (side, undecided) => {
    const run = counts[side]++;
    const runs = benchmarks.flatMap((times, index) => {
      const name = `Benchmark${index}`;
      const time = (side === "head" ? times : same)(run);
      return undecided?.has(name) === false ? [] : { name, process: 0, values: { time } };
    });
    return toExternalRunSet({ runs, format: "go", tool: "Go" }, { title: side, startedAt: "" });
  });
  const options = {
    rules: DEFAULT_RULES,
    wanted: undefined,
    allowDifferent: false,
    matcher: TOOLS_MATCHER,
    maxRuns,
  };
  return (await runAbTest({ ...options, measure, ...(decidesEach && { decidesEach }) }))!;
}

function formatOutputs(evaluation: GateEvaluation): string[] {
  return [
    formatGateText(evaluation),
    formatGateMarkdown(evaluation),
    formatGateJunit(evaluation, "insufficient"),
    formatGateAnnotations(evaluation).join("\n"),
  ];
}

function listWords(text: string): string[] {
  return [...new Set(text.match(/insufficient|inconclusive|unfinished|chance|runs per side/g))];
}

test.each([undefined, true] as const)(
  "a metric that a failed gate has cut short says only that, deciding each: %s",
  async (decidesEach) => {
    const evaluation = await runGate([slower, suspect], 20, decidesEach);
    for (const output of formatOutputs(evaluation)) {
      expect(listWords(output)).toEqual(["unfinished"]);
      expect(output).toContain("not measured to the end, because another metric has failed");
      expect(output).not.toContain("add runs");
    }
    expect(toGateDocument(evaluation)).toMatchObject({
      verdict: "regressed",
      inconclusive: ["Benchmark1 time"],
    });
  },
);

test("a metric that has had all its runs is not unfinished", async () => {
  const evaluation = await runGate([slower, suspect, same, same], 6);
  expect(evaluation.verdict).toBe("regressed");
  for (const output of formatOutputs(evaluation)) expect(output).not.toContain("unfinished");
});

test("a metric that keeps the gate from passing is only insufficient", async () => {
  const evaluation = await runGate([same, scattered], 6);
  expect(evaluation.verdict).toBe("insufficient");
  for (const output of formatOutputs(evaluation))
    expect(listWords(output)).toEqual(["insufficient"]);
});

test("a noisy secondary metric is only inconclusive, but keeps its verdict in JSON", async () => {
  const blocked = await runGate([same, scattered], 6);
  const metrics = blocked.metrics.map(({ isRequired: _, ...metric }) => ({
    ...metric,
    family: "secondary" as const,
  }));
  const evaluation = { ...blocked, metrics, verdict: "unchanged" as const };
  for (const output of formatOutputs(evaluation))
    expect(listWords(output)).toEqual(["inconclusive"]);
  expect(toGateDocument(evaluation).metrics[1]!.verdict).toBe("insufficient");
});

test("the text below the table does not repeat a long list of metrics", async () => {
  const evaluation = await runGate(Array(8).fill(scattered), 10);
  const [, below] = formatGateText(evaluation).split("\n\n");
  expect(below).toContain("the 8 metrics marked insufficient: ");
  expect(below!.match(/Benchmark\d/g)).toHaveLength(3);
});
