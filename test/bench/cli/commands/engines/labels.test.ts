// Goal: `engines --engines "plain=lsm compress=false"` names a store in every output, and also when
// the command is run again from a saved file or from its result.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { resultSchema } from "../../../../../reports/model/result.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { cliWith, fakeCli } from "../../run-cli.ts";

const WORK = "--benchmarks fillseq --records 100".split(" ");
const LABELLED = ["engines", "--engines", "lsm,plain=lsm compress=false", ...WORK];

/** Runs a command on stores that are twice as fast without compression. */
async function run(...args: string[]) {
  const { executeTrial } = createFakeExecutor({
    opsPerSec: ({ engineSettings }) => (engineSettings.compress === false ? 200 : 100),
  });
  const { exit, out, err } = await cliWith({ executeTrial }, ...args);
  expect(exit, err).toBe(0);
  return out;
}

async function expectLabelledRows(...args: string[]): Promise<void> {
  const { rows } = resultSchema.parse(JSON.parse(await run(...args, "--json")));
  expect(rows.map(({ engine, store, opsPerSec }) => ({ engine, store, opsPerSec }))).toEqual([
    { engine: "lsm", store: { engine: "lsm" }, opsPerSec: 100 },
    { engine: "plain", store: { engine: "lsm", label: "plain" }, opsPerSec: 200 },
  ]);
}

test("a label names the rows of its store, and only that store gets the settings", async () => {
  await expectLabelledRows(...LABELLED);
});

test("the table, the answer and the report show the label", async () => {
  const dir = newDir();
  const out = await run(...LABELLED, "--repeat", "3", "--out", dir);
  expect(out).toMatch(/^plain\b.* 200 .*\nlsm\b.* 100 /m);
  expect(out).toMatch(/^ +plain \(compress=false\): 2\.00 times as fast /m);
  expect(out).not.toContain("lsm compress=false");
  const page = fs.readFileSync(path.join(dir, "report.html"), "utf8");
  expect(page).toContain("plain differs clearly from lsm.");
});

test("a saved command and a result run again with the label and its settings", async () => {
  const dir = newDir();
  const file = path.join(dir, "saved.yaml");
  const out = path.join(dir, "out");
  await run(...LABELLED, "--save", file, "--out", out);
  const saved = parse(fs.readFileSync(file, "utf8"));
  expect(saved.engines.engines).toBe("lsm,plain=lsm compress=false");
  await expectLabelledRows("run", file);
  await expectLabelledRows("run", path.join(out, "result.json"));
});

test.each([
  ["plain=lsm,plain=hashlog", "--engines names two stores plain; give each its own label"],
  ["hashlog=lsm", "the label hashlog is the name of an engine"],
])("--engines %s is rejected", async (engines, reason) => {
  const { exit, err } = await fakeCli("engines", "--engines", engines, ...WORK);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(reason) });
});
