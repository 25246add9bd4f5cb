// Tests YAML features in experiment files: plain scalars that look like a number or null, and merge
// keys.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { parseExperiment } from "../../../bench/spec/experiment-file.ts";
import { cli } from "../cli/run-cli.ts";
import { planYamlLines } from "./plans.ts";

const WORKLOAD_A = "workload: workloada";

test.each([
  ["title: 2026", "2026"],
  ["title: 1.10", "1.10"],
  ["title: null", "null"],
  ["title: '007'", "007"],
])("%s is read as a string", (line, title) => {
  expect(parseExperiment(`${WORKLOAD_A}\n${line}`).title).toBe(title);
});

test("the engine name null is not treated as a missing value", async () => {
  const { runs } = await planYamlLines(WORKLOAD_A, "engine: [memory, null]");
  expect(runs.map(({ engine }) => engine).sort()).toEqual(["memory", "null"]);
  expect((await planYamlLines(WORKLOAD_A, "engine: {name: null}")).runs[0]!.engine).toBe("null");
});

test("an empty value is still an error", async () => {
  await expect(planYamlLines(WORKLOAD_A, "engine:")).rejects.toThrow("2:8: expected");
});

const MERGED = [
  "parts:",
  "  a: &a {engine: memory, target: engine, workload: {name: workloada, records: 5}}",
  "  b: {<<: *a, engine: hashlog}",
];

test("<< merges in the settings of another mapping", async () => {
  const { runs } = await planYamlLines(...MERGED);
  expect(runs.map(({ engine, workload }) => [engine, workload.records]).sort()).toEqual([
    ["hashlog", 5],
    ["memory", 5],
  ]);
});

test("mistakes in settings that << merges in are reported where they are written", async () => {
  const cluster = "  c: {<<: [*a, {cluster: {nodes: 3}}], engine: hashlog}";
  await expect(planYamlLines(...MERGED, cluster)).rejects.toThrow(
    "4:17: cluster has no effect here",
  );
  await expect(planYamlLines(WORKLOAD_A, "<<: 5")).rejects.toThrow(
    "invalid YAML: Merge sources must be maps",
  );
});

test("options of the `choose` command are parsed in a file as on the command line", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-yaml-"));
  const file = path.join(dir, "choose.yaml");
  try {
    fs.writeFileSync(file, "choose:\n  reads: 80%\n  clients: 10.000\n");
    const { exit, err } = await cli("choose", file);
    expect({ exit, err }).toEqual({
      exit: 64,
      err: expect.stringContaining('--clients "10.000" could mean 10 or 10000'),
    });
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
});
