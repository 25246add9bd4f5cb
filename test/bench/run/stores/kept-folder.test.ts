import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { cli, inProcessCli } from "../../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-keep-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));
const keep = ["--keep", path.join(dir, "stores")];

function writeExperiment(...lines: readonly string[]): string {
  const file = path.join(dir, "experiment.yaml");
  fs.writeFileSync(file, lines.join("\n"));
  return file;
}

test("`run --keep` reuses the store that `engines --keep` loaded", async () => {
  const args = ["--engines", "hashlog", "--suite", "ycsb", "--benchmarks", "workloadc"];
  const sizes = ["--records", "50", "--operations", "100", "--value", "40"];
  const first = await inProcessCli("engines", ...args, ...sizes, ...keep, "--json");
  expect(first).toMatchObject({ exit: 0, err: expect.stringContaining("workloadc, loading") });
  const workload = "workload: {name: workloadc, records: 50, operations: 200, value: 40}";
  const file = writeExperiment("seed: 1", "engine: hashlog", workload);
  const second = await inProcessCli("run", file, "--out", path.join(dir, "out"), ...keep);
  expect(second).toMatchObject({ exit: 0, err: expect.stringContaining("reuses the store in") });
  expect(second.err).not.toContain("workloadc, loading");
});

test("--keep is rejected if there is no loaded store to keep", async () => {
  const filling = await cli("engines", "--benchmarks", "fillrandom,readrandom", ...keep);
  expect(filling).toMatchObject({
    exit: 64,
    err: expect.stringContaining("fillrandom starts with an empty store"),
  });
  const file = writeExperiment("target: sim", "workload: write-read");
  const clusters = await cli("run", file, "--out", path.join(dir, "sim"), ...keep);
  expect(clusters).toMatchObject({ exit: 64, err: expect.stringContaining("target engine") });
});
