// Tests what `choose` says about its duration. Loads and trials take virtual time.

import fs from "node:fs";
import { expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { sum } from "../../../../../engines/sum.ts";
import type { Result, Row } from "../../../../../reports/model/result.ts";
import { createTimedExecutor } from "../../../../support/timed-executor.ts";
import { newDir } from "../../new-dir.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cliWith, fakeCli } from "../../run-cli.ts";

async function describePlan(args: string): Promise<string> {
  const { out } = await fakeCli("choose", ...args.split(" "), "--dir", newDir(), "--dry-run");
  return out.split("\n")[0]!;
}

test("the total covers every stage", async () => {
  const args = "--engines lsm,hashlog,memory --seconds 30 --memory 1GB,500MB";
  expect(await describePlan(`${args} --compression-ratio 0.5,1`)).toBe(
    "about 4 min in total for 2 configurations x 3 engines: 35 s to load, 2 min of trials, " +
      "35 s of sustained runs, 45 s for the other memory limits",
  );
});

test("the load time is estimated separately from the requested time", async () => {
  expect(await describePlan("--engines lsm --seconds 60 --data 1GB")).toBe(
    "about 65 s in total for 1 engine: 20 s to load, 25 s of trials, 25 s of sustained runs",
  );
});

test("the smaller store is measured only if a report shows it", async () => {
  const args = "--engines lsm,hashlog --data 1GB";
  expect(await describePlan(args)).not.toContain("smaller store");
  expect(await describePlan(`${args} --out ${newDir()}`)).toContain("for a smaller store");
});

test("--growth on prints its table after the answer", async () => {
  const amendRow = (row: Row) => ({ ...row, stats: { diskBytes: 1000 * row.records + row.run } });
  const timed = withOneDataSet(createTimedExecutor({ amendRow }));
  const args = ["--engines", "lsm", "--data", "100kB", "--seconds", "4", "--growth", "on"];
  const { out } = await cliWith(timed, "choose", ...args, "--dir", newDir());
  expect(out).toMatch(/lsm reached[\s\S]*\nPer additional GiB/);
});

test("an engine below the rate does not make the calls of the others too few", async () => {
  const opsPerSec = ({ engine }: PlannedRun) => (engine === "lsm" ? 1000 : 10);
  const timed = withOneDataSet(createTimedExecutor({ opsPerSec }));
  const args = ["--engines", "lsm,hashlog", "--data", "100kB", "--rate", "500", "--seconds", "8"];
  const { out } = await cliWith(timed, "choose", ...args, "--dir", newDir(), "--verbose");
  expect(out).toContain("did not sustain");
  expect(out).not.toContain("too few calls");
});

test("--seconds limits the trials at a rate of few calls, and a note says so", async () => {
  const args = [
    "--engines",
    "lsm,hashlog",
    "--batch",
    "32768",
    "--rate",
    "131072",
    "--reads",
    "0%",
  ];
  const timed = withOneDataSet(createTimedExecutor({ opsPerSec: () => 131_072 }));
  const rest = ["--value", "8", "--data", "1MB", "--seconds", "16", "--dir", newDir()];
  const { out } = await cliWith(timed, "choose", ...args, ...rest);
  const seconds = timed.trials.map(({ runs }) => runs[0]!.workload.seconds!);
  expect(Math.max(...seconds)).toBeLessThan(16 / 2);
  expect(out).toContain("too few calls for a reliable p99");
});

test("a result has the time of each stage, and --verbose prints it", async () => {
  const timed = withOneDataSet(createTimedExecutor({ loadMs: () => 7000 }));
  const dir = newDir();
  const args = ["--engines", "lsm", "--data", "100kB", "--out", dir, "--verbose"];
  const { out } = await cliWith(timed, "choose", ...args, "--dir", newDir());
  const { stages = [] } = JSON.parse(fs.readFileSync(`${dir}/result.json`, "utf8")) as Result;
  expect(stages.map(({ name }) => name)).toEqual([
    "loading",
    "trials",
    "sustained runs",
    "harness",
  ]);
  expect(sum(stages, ({ ms }) => ms)).toBeCloseTo(timed.clock.now() / 1e6, -1);
  expect(out).toMatch(/^Time: loading [78] s, trials \d+ s, sustained runs 4\d s, harness /m);
});

test("the total of --try includes a confirmation that depends on the noise", async () => {
  const total = await describePlan("--engines lsm --try --data 1MB");
  expect(total).toBe(
    "about 4 min in total for 8 tuning profiles and a confirmation run: 10 s to load, " +
      "2 min of trials, 50 s of sustained runs, 60 s to confirm; up to 6 min on a " +
      "noisy machine",
  );
});

test.each([
  ["100%", 8],
  ["50%", 6],
])("a close race with --reads %s has %i trials", async (reads, expected) => {
  const opsPerSec = ({ engine, repeat }: PlannedRun) =>
    (engine.length + repeat) % 2 === 0 ? 100 : 130;
  const timed = withOneDataSet(createTimedExecutor({ opsPerSec }));
  const args = ["--engines", "lsm,hashlog,memory", "--reads", reads, "--seconds", "30"];
  const rest = ["--data", "100kB", "--dir", newDir(), "--json"];
  const { out } = await cliWith(timed, "choose", ...args, ...rest);
  expect(JSON.parse(out).starts).toBe(expected);
});
