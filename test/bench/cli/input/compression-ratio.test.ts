// Tests --compression-ratio end to end, from the flag or experiment file to the bytes of the
// values.

import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { makeWorkload } from "../../../../bench/measure/shared-workload.ts";
import { getSingleRun } from "../../../../bench/plan/combinations.ts";
import { partSchema } from "../../../../bench/spec/table.ts";
import { toSharedWorkload } from "../../../../bench/targets/run-target.ts";
import { choiceSchema } from "../../../../reports/model/choice.ts";
import { parseResult } from "../../../../reports/stored/read.ts";
import { measureCompression } from "../../../../workloads/compression.ts";
import { repeatFirstTrials } from "../../../support/repeated-trials.ts";
import { countedCli } from "../counted-cli.ts";
import { newDir } from "../new-dir.ts";
import { cli, fakeCli } from "../run-cli.ts";
import { unwrap } from "../unwrap.ts";

afterEach(() => void vi.restoreAllMocks());

function planRun(name: string, settings: object = {}) {
  return getSingleRun(partSchema.parse({ workload: { name, records: 300, ...settings } }));
}

test.each(["workloada", "mix", "queue", "mixgraph", "readrandom"])(
  "the values of %s compress to the requested ratio",
  (name) => {
    for (const compressionRatio of [0.2, 1]) {
      const { workload, clients } = planRun(name, { compressionRatio });
      const planned = name === "readrandom" ? { ...workload, dbBench: { seed: 1 } } : workload;
      const generated = makeWorkload(toSharedWorkload({ workload: planned, clients, seed: 1 }));
      expect(Math.abs(measureCompression(generated).lz4! - compressionRatio)).toBeLessThan(0.1);
    }
  },
);

test("stating the default ratio leaves a plan unchanged; YCSB workloads have none", () => {
  for (const name of ["mix", "fillrandom"]) {
    const named = planRun(name, { compressionRatio: "50%" });
    expect(JSON.stringify(named)).toBe(JSON.stringify(planRun(name)));
  }
  expect(planRun("workloada", { compressionRatio: 0.5 }).workload.compressionRatio).toBe(0.5);
});

test("an experiment has one row for each ratio of a list", async () => {
  const dir = newDir();
  const file = path.join(dir, "ratios.yaml");
  const workload = "{name: mix, records: 50, operations: 50, compressionRatio: [0.1, 0.5, 1]}";
  fs.writeFileSync(file, `engine: memory\nworkload: ${workload}\n`);
  const { exit, out } = await fakeCli("run", file, "--out", path.join(dir, "out"), "--json");
  expect(exit).toBe(0);
  const factors = parseResult(out).rows.map((row) => JSON.stringify(row.factors));
  expect(factors.toSorted()).toEqual(
    [0.1, 0.5, 1].map((ratio) => `{"compressionRatio":${ratio}}`).toSorted(),
  );
});

test("ycsb translates the flag into its property", async () => {
  const args = ["--engine", "memory", "--dir", newDir(), "--preset", "workloada", "--json"];
  const { out } = await cli("ycsb", "load", ...args, "--compression-ratio", "25%");
  expect(out).toContain('"ringbench.compressionratio":"0.25"');
});

test("choose states its default ratio, and uses the ratio that is given", async () => {
  repeatFirstTrials();
  const dir = newDir();
  const args = ["--reads", "100%", "--data", "2MB", "--seconds", "1", "--engines", "lsm"];
  const assumed = await countedCli("choose", ...args, "--verbose", "--out", dir, "--dir", newDir());
  const sentence = /values that compress to 50 % of their size.*--compression-ratio/;
  expect(unwrap(assumed.out)).toMatch(sentence);
  expect(fs.readFileSync(path.join(dir, "report.html"), "utf8")).toMatch(sentence);
  const { choices } = parseResult(fs.readFileSync(path.join(dir, "result.json"), "utf8"));
  const given = await countedCli(
    "choose",
    ...args,
    "--compression-ratio",
    "1",
    "--dir",
    newDir(),
    "--json",
  );
  const choice = choiceSchema.parse(JSON.parse(given.out));
  expect([choices!.mix!.compressionRatio, choice.compressionRatio]).toEqual([0.5, 1]);
  expect(choice.rows[0]!.diskBytes).toBeGreaterThan(1.4 * choices!.mix!.rows[0]!.diskBytes!);
});

test.each([["engines"], ["choose"], ["start"], ["quorum"]])(
  "%s explains that a 4:1 ratio must be written as 0.25",
  async (command) => {
    const { exit, err } = await cli(command, "--compression-ratio", "4", "--out", newDir());
    expect(exit).toBe(64);
    expect(err).toMatch(/--compression-ratio "4" is not .* write 0.25 or 25% for 4:1/);
  },
);

test("a property that conflicts with the ratio is rejected", async () => {
  const args = ["--engines", "memory", "--suite", "patterns", "--benchmarks", "mix"];
  const ratios = ["--compression-ratio", "0.2", "--property", "compressionratio=0.9"];
  const { exit, err } = await cli("engines", ...args, ...ratios, "--dir", newDir());
  expect(exit).toBe(64);
  expect(err).toContain("compressionratio=0.9 conflicts with the compression ratio 0.2");
});
