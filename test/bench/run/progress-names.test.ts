import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { newDir } from "../cli/new-dir.ts";
import { cli, fakeCli } from "../cli/run-cli.ts";

/** Returns the labels of the runs that have ended. */
function listLabels(err: string): string[] {
  return [...err.matchAll(/^\[\d+\/\d+\] (.*): [\d.]+.?\w? ops\/s/gm)].map(([, it]) => it!).sort();
}

test("the progress names an engine by its label, or else by its settings", async () => {
  const engines = "lsm,lsm compaction=tiered,plain=lsm compress=false";
  const workload = ["--workload", "workloadc", "--records", "20", "--operations", "20"];
  const { err } = await fakeCli("engines", "--engines", engines, ...workload);
  const names = ["lsm compaction=tiered", "lsm", "plain"];
  expect(listLabels(err)).toEqual(names.map((name) => `${name} workloadc`));
});

test("the progress tells clusters apart, and shows an active fault", async () => {
  const dir = newDir();
  const file = path.join(dir, "hints.yaml");
  const experiment = [
    "target: sim",
    "engine: memory",
    "cluster: { hints: [on, off] }",
    "workload: { name: workloada, records: 20, time: 1s }",
    "load: { clients: 2, rate: 100 }",
    "faults: [{ kind: pause, of: n2, at: 300ms, for: 400ms }]",
    "repeat: 1",
  ];
  fs.writeFileSync(file, experiment.join("\n"));
  const { err } = await cli("run", file, "--out", path.join(dir, "out"));
  for (const name of ["hints on", "hints off"]) {
    const lines = err.split("\n").filter((line) => line.includes(` workloada, ${name}: `));
    expect(lines.flatMap((line) => /n2 paused|fault ended/.exec(line) ?? [])).toEqual([
      "n2 paused",
      "fault ended",
    ]);
  }
});
