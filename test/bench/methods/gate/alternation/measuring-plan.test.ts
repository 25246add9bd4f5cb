// Runs `gate ab` on fake versions, whose rates depend on whether the gate pauses them.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { Row } from "../../../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../../../reports/fixture.ts";
import { newDir } from "../../../cli/new-dir.ts";
import { cli } from "../../../cli/run-cli.ts";

const VERSION_SOURCE = `
import fs from "node:fs";
const isSliced = process.connected === true;
if (isSliced) {
  process.send({ stage: 1, isUntimed: false });
  await new Promise((resolve) => process.once("message", resolve));
  process.disconnect();
}
const kind = isSliced ? "sliced" : "whole";
fs.appendFileSync("runs.log", kind + "\\n");
process.stdout.write(fs.readFileSync(kind + ".json"));
`;

type Version = Readonly<Record<"sliced" | "whole", Partial<Row>>>;

const SLICES = { count: 10, dropped: 0 };
const STEADY: Version = { sliced: { slices: SLICES }, whole: {} };

async function runGate(base: Version, head: Version, metrics = "opsPerSec") {
  const folders = [base, head].map((version) => {
    const dir = newDir();
    for (const folder of ["cli", "system"])
      fs.mkdirSync(path.join(dir, "bench", folder), { recursive: true });
    fs.writeFileSync(path.join(dir, "bench/cli/main.ts"), VERSION_SOURCE);
    fs.writeFileSync(path.join(dir, "bench/system/gate-link.ts"), "");
    for (const [kind, over] of Object.entries(version)) {
      const result = makeResult([makeRow({ intervals: 2, opsPerSec: 1000, over })]);
      fs.writeFileSync(path.join(dir, `${kind}.json`), JSON.stringify(result));
    }
    return dir;
  });
  const { exit, out, err } = await cli(
    ...["gate", "ab", "--base", folders[0]!, "--head", folders[1]!, "--metrics", metrics],
    ...["--runs", "6", "--json", "--no-explain"],
    ...["--", "engines", "--engines", "hashlog", "--operations", "100"],
  );
  const log = fs.readFileSync(path.join(folders[1]!, "runs.log"), "utf8");
  return { exit, err, evaluation: JSON.parse(out), headRuns: log.trim().split("\n") };
}

test.each([
  ["base", "regression", 3000, 1000],
  ["head", "gain", 1000, 3000],
])("slices that favour %s do not show a %s", async (side, _, ...rates) => {
  const [base, head] = rates.map((opsPerSec) => {
    const slices = { ...SLICES, slicedOpsPerSec: opsPerSec, unpausedOpsPerSec: 1000 };
    return { sliced: { opsPerSec, slices }, whole: {} };
  });
  const { exit, err, evaluation } = await runGate(base!, head!);
  expect([exit, evaluation.verdict], err).toEqual([0, "unchanged"]);
  expect(err).toContain(`now alternate run by run: time slices favoured ${side} in`);
});

test.each([
  [500, 1],
  [2000, 0],
])("a limit is checked on uninterrupted runs of %i ops/s", async (opsPerSec, expected) => {
  const head = { ...STEADY, whole: { opsPerSec } };
  const limit = opsPerSec < 1000 ? 800 : 1500;
  const { exit, err, headRuns } = await runGate(STEADY, head, `opsPerSec > ${limit} within 5 %`);
  expect(exit, err).toBe(expected);
  expect(headRuns.slice(0, 6).join()).toBe("sliced,whole,sliced,whole,sliced,whole");
  expect(err).toContain("in slices of milliseconds; limits are checked on uninterrupted runs");
});

test("a limit is not met if the uninterrupted runs are unusable", async () => {
  const head = { ...STEADY, whole: { partial: true } };
  const { exit, evaluation } = await runGate(STEADY, head, "opsPerSec > 800, p50");
  expect(exit).toBe(2);
  expect(evaluation.metrics[0].reason).toBe("no usable opsPerSec in 3 of 3 uninterrupted runs");
});

test("limits alone need no slices", async () => {
  const head = { ...STEADY, whole: { opsPerSec: 1500 } };
  const { exit, err, headRuns } = await runGate(STEADY, head, "opsPerSec > 1200");
  expect([exit, headRuns.lastIndexOf("sliced")], err).toEqual([0, 0]);
  expect(err).toContain("the versions alternate run by run");
});

test("a probe that takes turns is not announced as slices", async () => {
  const limited = { memoryBytes: 2 ** 28 };
  const version = { sliced: limited, whole: limited };
  expect((await runGate(version, version)).err).toContain("the versions alternate run by run");
});

test("an earlier release in base is compared in slices, even if head records none", async () => {
  const base = { ...STEADY, sliced: { slices: SLICES, costsRevision: 2 } };
  const head = { ...STEADY, sliced: { costsRevision: 3 } };
  const { exit, err } = await runGate(base, head);
  expect(exit, err).toBe(0);
});
