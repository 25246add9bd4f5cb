// Tests the copy of an experiment that is recorded in results, with its defaults expanded.

import { expect, test } from "vitest";
import { buildRecordedExperiment } from "../../../bench/plan/recorded-experiment.ts";
import { parseExperiment } from "../../../bench/spec/experiment-file.ts";
import { planYamlLines } from "../plan/plans.ts";

async function recordAndReplan(...lines: readonly string[]) {
  const plan = await planYamlLines(...lines);
  const written = buildRecordedExperiment(parseExperiment(lines.join("\n")), plan.runs);
  return { plan, written, again: await planYamlLines(JSON.stringify(written)) };
}

test.each([
  ["an engine", ["workload: workloada"]],
  ["several numbers of operations", ["workload: {name: workloada, operations: [10, 1000]}"]],
  ["a time limit", ["workload: {name: workloada, time: 5s}"]],
  ["a cold store and a warm one", ["workload: {name: workloada, cold: [true, false]}"]],
  ["clusters", ["target: sim", "consistency: [{r: 1, w: 1}, QUORUM]", "workload: workloada"]],
  ["data centres", ["target: sim", "cluster: {nodes: {eu: 3, us: 2}}", "workload: workloada"]],
  [
    "sub-experiments to which different settings apply",
    [
      "consistency: QUORUM",
      "workload: workloada",
      "parts:",
      "  ours: {target: process}",
      "  theirs: {store: {start: redis, nodes: 1}}",
      "  ring: {placement: fixed-partitions}",
    ],
  ],
])("%s: the recorded experiment plans the same runs", async (_, lines) => {
  const { plan, again } = await recordAndReplan(...lines);
  expect(again).toEqual(plan);
});

test("defaults that derive from other settings are recorded too", async () => {
  const { written } = await recordAndReplan(
    "target: sim",
    "cluster: {nodes: 2}",
    "workload: workloada",
  );
  expect(written).toMatchObject({
    keyspace: [{ n: 2 }],
    consistency: [{ level: "QUORUM" }],
    workload: [{ operations: 100_000, warmup: 5000 }],
  });
});
