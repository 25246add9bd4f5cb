// Tests what `choose` says about its duration. Loads and trials take virtual time.

import { expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { createTimedExecutor } from "../../../../support/timed-executor.ts";
import { newDir } from "../../new-dir.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cliWith, fakeCli } from "../../run-cli.ts";

const EXPLANATION =
  "sizes the trials, without their warm-ups; a clear lead ends them sooner, and --deadline " +
  "limits the total";

async function describePlan(args: string): Promise<string[]> {
  const { out } = await fakeCli("choose", ...args.split(" "), "--dir", newDir(), "--dry-run");
  return out.split("\n").slice(0, 2);
}

test("the total covers every stage, and the reason for exceeding --seconds is given", async () => {
  const args = "--engines lsm,hashlog,memory --seconds 30 --memory 1GB,500MB";
  expect(await describePlan(`${args} --compression-ratio 0.5,1`)).toEqual([
    "about 12 min in total for 2 configurations x 3 engines: 65 s to load, 5 min of " +
      "trials, 55 s of sustained runs, 2 min for the other memory limits, 3 min for a " +
      "smaller store, which shows how costs grow",
    `--seconds 30 ${EXPLANATION}`,
  ]);
});

test("the load time is estimated separately from the requested time", async () => {
  expect(await describePlan("--engines lsm --seconds 60 --data 1GB --growth off")).toEqual([
    "about 1.5 min in total for 1 engine: 20 s to load, 50 s of trials, 30 s of sustained runs",
    `--seconds 60 ${EXPLANATION}`,
  ]);
});

test("a total close to --seconds needs no explanation", async () => {
  const lines = await describePlan("--engines lsm,hashlog --seconds 300 --data 1MB");
  expect(lines[0]).toMatch(/^about 5 min in total/);
  expect(lines[1]).not.toContain("--seconds");
});

test("the total of --try includes a confirmation that depends on the noise", async () => {
  const [total] = await describePlan("--engines lsm --try --data 1MB");
  expect(total).toBe(
    "about 8 min in total for 8 tuning profiles and a confirmation run: 20 s to load, " +
      "5 min of trials, 60 s of sustained runs, 2 min to confirm; up to 12 min on a " +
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

test.each([
  { loadMs: 100, corrections: [] },
  {
    loadMs: 300_000,
    corrections: [
      "lsm loads more slowly than assumed: about 7 min in total, or 12 min if the others load " +
        "as slowly",
      "hashlog loads more slowly than assumed: about 12 min in total",
    ],
  },
])(
  "the total is corrected only if loading is far slower: $loadMs ms",
  async ({ loadMs, corrections }) => {
    const timed = withOneDataSet(createTimedExecutor({ loadMs: () => loadMs }));
    const args = ["--engines", "lsm,hashlog", "--data", "100kB", "--seconds", "30"];
    const { err } = await cliWith(timed, "choose", ...args, "--dir", newDir());
    expect(err.split("\n").filter((line) => line.includes("assumed"))).toEqual(corrections);
  },
);
