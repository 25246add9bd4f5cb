// The names by which `choose` and `start` show engines: labels, and the names that files declare.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { writeEngineVariant } from "../../../../support/changed-engine.ts";
import type { FakeOptions } from "../../../../support/fake-executor.ts";
import { createTimedExecutor } from "../../../../support/timed-executor.ts";
import { newDir } from "../../new-dir.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cliWith, fakeCli } from "../../run-cli.ts";

const TUNED = "tuned=lsm compress=false";
const SMALL = {
  choose: ["--data", "10kB", "--seconds", "1"],
  start: ["--seconds", "1", "--quorum-operations", "0"],
};

const isTuned = ({ engineSettings }: PlannedRun) => engineSettings.compress === false;

async function measure(command: keyof typeof SMALL, engines: string, options: FakeOptions) {
  const fake = withOneDataSet(createTimedExecutor(options));
  const out = path.join(newDir(), "out");
  const run = await cliWith(fake, command, "--engines", engines, ...SMALL[command], "--out", out);
  expect(run.exit, run.err).toBe(0);
  const { rows, choices } = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  return {
    ...run,
    engines: new Set(rows.map(({ engine }) => engine)),
    winners: new Set(Object.values(choices!).flatMap(({ answer }) => answer.engines)),
  };
}

describe.each(["choose", "start"] as const)("%s", (command) => {
  test("names a store by its label, and applies its settings", async () => {
    const opsPerSec = (run: PlannedRun) => (isTuned(run) ? 200 : 100);
    const { out, err, engines, winners } = await measure(command, `${TUNED},lsm`, { opsPerSec });
    expect(engines).toEqual(new Set(["tuned", "lsm"]));
    expect(winners).toEqual(new Set(["tuned"]));
    expect(out).toMatch(/^tuned +\d.*\nlsm +\d.*^(Recommended: tuned|tuned was the fastest)\b/ms);
    expect(out + err).toMatch(/next, to .* --engines '[^']*lsm compress=false/);
  });

  test.each([
    [`${TUNED},tuned=hashlog`, "names two stores tuned"],
    ["lsm=lsm compress=false,lsm", "names two stores lsm"],
    ["hashlog=lsm compress=false", "the label hashlog is the name of an engine"],
  ])("refuses the labels of %s", async (engines, reason) => {
    const { exit, err } = await fakeCli(command, "--engines", engines, "--dry-run");
    expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(reason) });
  });

  test("shows an engine from a file by its declared name, and stores its path", async () => {
    const file = writeEngineVariant(newDir(), "file", '{ name: "declared" }');
    const opsPerSec = ({ engine }: PlannedRun) => (engine === file ? 200 : 100);
    const { out, engines, winners } = await measure(command, `${file},lsm`, { opsPerSec });
    expect(engines).toEqual(new Set([".../file.mjs", "lsm"]));
    expect(winners).toEqual(new Set([".../file.mjs"]));
    expect(out).toMatch(/^declared +\d.*^(Recommended: declared|declared was the fastest)\b/ms);
    expect(out.replace(/^next, .*/m, "")).not.toContain("file.mjs");
  });
});

test("a longer run of only the candidates keeps the entry of a label", async () => {
  const opsPerSec = (run: PlannedRun) => {
    if (run.engine === "hashlog") return 100;
    return isTuned(run) ? 1040 + 140 * (run.repeat % 2) : 1000;
  };
  const { err } = await measure("choose", `${TUNED},lsm,hashlog`, { opsPerSec });
  expect(/next, to decide: .*/.exec(err)?.[0]).toContain(` --engines '${TUNED},lsm' `);
});
