import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { agentLoadSchema } from "../../../bench/agents/protocol.ts";
import { formatPlanSummary } from "../../../bench/plan/format-plan.ts";
import {
  createClusterFolder,
  readSharedSettings,
} from "../../../bench/stores/cluster/process-cluster.ts";
import { describeClusterForRows } from "../../../bench/targets/row-names.ts";
import { reservePort } from "../../support/free-port.ts";
import { planYamlLines } from "./plans.ts";

function plan(target: string, cluster: string, ...lines: string[]) {
  const common = ["engine: memory", "workload: workloada", "repeat: 1"];
  return planYamlLines(`target: ${target}`, `cluster: {${cluster}}`, ...common, ...lines);
}

test("the switches distinguish runs and rows, and leave the defaults alone", async () => {
  const { runs } = await plan("processes", "hints: [true, false], antiEntropy: [on, off]");
  const sorted = runs.toSorted((a, b) => a.index - b.index);
  const rows = sorted.map((run) => describeClusterForRows(run, run.cluster!));
  expect(rows.map(({ name }) => name.replace("memory x3 n3 QUORUM ", ""))).toEqual([
    "processes",
    "no anti-entropy processes",
    "no hints processes",
    "no hints no anti-entropy processes",
  ]);
  expect(rows[3]!.cluster).toEqual({ ...rows[0]!.cluster, hints: false, antiEntropy: false });
  expect(sorted[1]!.factors).toEqual({ hints: "on", antiEntropy: "off" });
  expect(sorted[0]!.cluster).toEqual((await plan("processes", "nodes: 3")).runs[0]!.cluster);
});

test("load generators accept a cluster with the switches and other optional settings", async () => {
  const hedged = "consistency: {fanOut: r, hedge: on}";
  const { runs } = await plan("processes", "hints: off, antiEntropy: off, slow: 2", hedged);
  const { cluster } = runs[0]!;
  expect(agentLoadSchema.options[0].shape.cluster.parse(cluster)).toEqual(cluster);
});

test("a switch is refused on targets where it has no effect", async () => {
  for (const target of ["process", "remote", "engine"])
    await expect(plan(target, "hints: false")).rejects.toThrow("applies only to target");
  await expect(plan("sim", "antiEntropy: [true, false]")).rejects.toThrow(
    "simulated nodes never run anti-entropy; use target processes",
  );
  const { runs } = await plan("sim", "hints: [true, false], antiEntropy: false");
  expect(runs.map(({ factors }) => Object.keys(factors))).toEqual([["hints"], ["hints"]]);
});

test.each([
  ["keyspace: {quorum: sloppy}", "warning: without hints, sloppy quorums act as strict ones"],
  ["consistency: {r: ONE, w: ANY}", "warning: without hints, a write at ANY needs a replica"],
])("the plan says what becomes of %s without hints", async (line, warning) => {
  const summarize = async (hints: boolean) => {
    const planned = await plan("sim", `hints: ${hints}`, line);
    return formatPlanSummary(planned, planned.runs, 0).join("\n");
  };
  expect(await summarize(false)).toContain(warning);
  expect(await summarize(true)).not.toContain("warning");
});

test("a new cluster folder keeps the switches of the environment for later nodes", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "switches-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    fs.rmSync(dir, { recursive: true });
  });
  vi.stubEnv("RINGBENCH_NODE_HINTS", "off");
  vi.stubEnv("RINGBENCH_NODE_ANTI_ENTROPY", "false");
  await createClusterFolder(dir, {
    ...{ cluster: "c", engine: "memory", cacheBytes: 1 << 20, keyspaces: [], nodes: { dc1: 1 } },
    ...{ replicaCalls: "stream", port: await reservePort(), delayMs: 0, antiEntropy: true },
  });
  expect(readSharedSettings(dir)).toMatchObject({ hints: false, antiEntropy: true });
});
