// Tests that a custom compaction policy is treated as user code, like a custom engine. The policy's
// `runs` is its limit on sorted runs in level 0; the tests change it only to edit the policy's
// source.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import type { Result } from "../../../../reports/model/result.ts";
import { cli, fakeCli } from "../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-user-policy-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

const policyFile = path.join(dir, "mine.mjs");
const writePolicy = (sortedRuns: number) => {
  const policy = `{ name: "mine", runs: ${sortedRuns}, plan: () => undefined }`;
  fs.writeFileSync(policyFile, `export const policy = ${policy};\n`);
};
const readResult = (out: string): Result => {
  return JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8"));
};

test("an experiment repeats only the benchmark runs whose policy was edited", async () => {
  writePolicy(4);
  const file = path.join(dir, "mine.yaml");
  const workload = "workload: {name: workloada, records: 50, operations: 50}";
  fs.writeFileSync(
    file,
    `engine: {name: lsm, compaction: [leveled, ${policyFile}]}\n${workload}\n`,
  );
  const run = () => fakeCli("run", file, "--out", path.join(dir, "edited"));
  expect(await run()).toMatchObject({ exit: 0 });
  expect((await run()).err).toContain("2 of them are already complete");
  writePolicy(5);
  expect((await run()).err).toContain("1 of them is already complete");
});

test("the imports of a policy count as its code, and are embedded in the result", async () => {
  const home = path.join(dir, "imports");
  const policy = path.join(home, "policies", "p.mts");
  const knobs = path.join(home, "knobs.mts");
  fs.mkdirSync(path.dirname(policy), { recursive: true });
  const text = `export const policy = { name: "p", runs: RUNS, plan: () => undefined };`;
  fs.writeFileSync(policy, `import { RUNS } from "../knobs.mts";\n${text}`);
  const setSortedRuns = (sortedRuns: number) =>
    fs.writeFileSync(knobs, `export const RUNS = ${sortedRuns};`);
  const file = path.join(dir, "imports.yaml");
  const out = path.join(dir, "imports-out");
  const lines = [
    `engine: {name: lsm, compaction: [leveled, ${policy}]}`,
    "workload: {name: workloada, records: 50, operations: 50}",
    `claims: ["compaction=${policy} opsPerSec > 0"]`,
  ];
  fs.writeFileSync(file, lines.join("\n"));
  setSortedRuns(4);
  await fakeCli("run", file, "--out", out);
  setSortedRuns(5);
  const changed = await cli(
    "run",
    out,
    "--allow-code",
    "--supply",
    `p.mts=${policy}`,
    "--out",
    `${out}-changed`,
  );
  expect(changed).toMatchObject({ exit: 64, err: expect.stringContaining(`requires ${knobs}`) });
  const edited = await fakeCli("run", file, "--with-code", "--out", out);
  expect(edited.err).toContain("1 of them is already complete");

  fs.rmSync(home, { recursive: true });
  const refused = await cli("run", out, "--out", `${out}-refused`);
  expect(refused.out).toContain("RUNS = 5");
  const again = await cli("run", out, "--allow-code", "--out", `${out}-again`);
  expect(again.exit, again.err).toBe(edited.exit);
  expect(readResult(`${out}-again`).rows.map(({ operations }) => operations)).toEqual([50, 50]);
});

const SIZES = ["--records", "50", "--operations", "50", "--benchmarks", "workloada"];

test("a policy that is embedded in a result runs only with --allow-code", async () => {
  writePolicy(4);
  const file = path.join(dir, "carried.yaml");
  const workload = "workload: {name: workloada, records: 50, operations: 50}";
  fs.writeFileSync(file, `engine: {name: lsm, compaction: ${policyFile}}\n${workload}\n`);
  const setting = ["--setting", `lsm.compaction=${policyFile}`];
  for (const args of [
    ["run", file],
    ["engines", "--suite", "ycsb", "--engines", "lsm", ...SIZES, ...setting],
  ]) {
    writePolicy(4);
    const out = path.join(dir, `by-${args[0]}`);
    expect(await fakeCli(...args, "--with-code", "--out", out)).toMatchObject({ exit: 0 });
    const { modules } = readResult(out);
    expect(modules).toMatchObject([
      { path: ".../mine.mjs", code: fs.readFileSync(policyFile, "utf8") },
    ]);
    fs.rmSync(policyFile);
    const refused = await cli("run", out, "--out", `${out}-refused`);
    expect(refused).toMatchObject({ exit: 64, err: expect.stringContaining("--allow-code") });
    expect(refused.out).toContain('name: "mine"');
    const again = await cli("run", out, "--allow-code", "--out", `${out}-again`);
    expect(again).toMatchObject({ exit: 0 });
  }
});
