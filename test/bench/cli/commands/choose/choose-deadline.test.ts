// Tests `choose --deadline` with loads and trials that take virtual time. A choice's `starts` is
// its number of trials per engine.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { findRivalEngines } from "../../../../../reports/analysis/choice/rivals.ts";
import { createTimedExecutor, type TimedOptions } from "../../../../support/timed-executor.ts";
import { newDir } from "../../new-dir.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cli, cliWith } from "../../run-cli.ts";

const SPEEDS: Readonly<Record<string, number>> = { hashlog: 200, lsm: 100, memory: 400 };

/** Runs `choose`, and checks that it ended in time to write its report. */
async function choose(args: string, deadline: string | undefined, options: TimedOptions = {}) {
  const timed = withOneDataSet(
    createTimedExecutor({
      opsPerSec: ({ engine }) => SPEEDS[engine] ?? 100,
      ...options,
    }),
  );
  const out = path.join(newDir(), "out");
  const flags = [...args.split(" "), ...(deadline ? ["--deadline", deadline] : [])];
  const folders = ["--dir", newDir(), "--out", out];
  const run = await cliWith(timed, "choose", "--data", "10kB", ...flags, ...folders);
  const seconds = timed.clock.now() / 1e9;
  if (deadline !== undefined) {
    const limit = Number.parseFloat(deadline) * (deadline.endsWith("min") ? 60 : 1);
    expect(seconds).toBeLessThanOrEqual(Math.max(0, limit - 3));
  }
  const json = flags.includes("--json") && run.out !== "" ? JSON.parse(run.out) : undefined;
  const [, suggested] = /try --deadline (\w+)/.exec(run.out + run.err) ?? [];
  return { ...run, json, seconds, suggested, folder: out, trials: timed.trials };
}

function loadSlowly(slow: string, ms = Number.POSITIVE_INFINITY): TimedOptions {
  return { loadMs: ({ engine }) => (engine === slow ? ms : 1000) };
}

test("a deadline that is long enough changes neither the trials nor the answer", async () => {
  const args = "--engines lsm,hashlog --seconds 40 --growth on --json";
  const free = await choose(args, undefined);
  const limited = await choose(args, "60min");
  expect(limited.trials.map(({ runs }) => runs)).toEqual(free.trials.map(({ runs }) => runs));
  expect(limited.json.answer).toEqual(free.json.answer);
  expect([limited.json.deadline, limited.seconds]).toEqual([undefined, free.seconds]);
});

test("a deadline overrides --seconds, and the verdict keeps its text and exit code", async () => {
  const run = await choose("--engines lsm,hashlog --seconds 3600 --growth on --verbose", "60s");
  expect(run.exit).toBe(0);
  expect(run.out).toContain("Recommended: hashlog");
  expect(run.out.replace(/\n +/g, " ")).toContain(
    "Cut short by --deadline 1min: hashlog had no complete sustained run; the smaller store is " +
      "left out.",
  );
  expect(run.err).not.toMatch(/interrupted|smaller store: /);
  const saved = JSON.parse(fs.readFileSync(path.join(run.folder, "result.json"), "utf8"));
  expect(saved).toMatchObject({ partial: false, experiment: { choose: { deadline: "60s" } } });
});

test("a round that the deadline stops counts for no engine", async () => {
  // In the third round `hashlog` completes its trial, and `lsm` hangs.
  const overheadMs = ({ engine, repeat }: PlannedRun) => {
    return engine === "lsm" && repeat === 3 ? Number.POSITIVE_INFINITY : 1000;
  };
  // The noise keeps the first look from beating `lsm`.
  const opsPerSec = ({ engine, repeat }: PlannedRun) => (engine === "lsm" ? 100 : 200 + repeat);
  const run = await choose("--engines hashlog,lsm --json", "2min", { overheadMs, opsPerSec });
  expect(run).toMatchObject({ exit: 0, json: { starts: 2, answer: { engines: ["hashlog"] } } });
  expect(run.json.deadline.text).toContain("the trials ended after 2 rounds");
  expect(await cli("publish", "--check", run.folder)).toMatchObject({ exit: 0 });
});

test.each(["memory,lsm,hashlog", "lsm,hashlog,memory"])(
  "an engine that never loads leaves time for the others, and is not beaten: %s",
  async (engines) => {
    const run = await choose(`--engines ${engines} --json`, "3min", loadSlowly("memory"));
    const { answer, rows, pairs, starts } = run.json;
    expect(run.exit).toBe(0);
    expect(starts).toBeGreaterThanOrEqual(4);
    expect(answer.text).toMatch(/^hashlog was ahead, .*, but memory was not measured: no verdict/);
    expect(rows.at(-1)).toMatchObject({ engine: "memory", notMeasured: true });
    expect(pairs).toMatchObject([{ faster: "hashlog", slower: "lsm" }]);
    // Reports and sites mark a winner only if it has no rivals.
    const unconfirmed = run.json.rows[0].sustained === undefined ? ["lsm"] : [];
    expect(findRivalEngines(run.json, "hashlog")).toEqual([...unconfirmed, "memory"]);
    expect(await cli("publish", "--check", run.folder)).toMatchObject({ exit: 0 });
  },
);

test.each([
  ["--engines lsm,memory", "so lsm could not be compared"],
  ["--engines lsm,hashlog,memory --need ops>300", "no other engine was shown to meet the limits"],
])("%s is inconclusive if memory was not measured", async (args, reason) => {
  const { exit, out, err, suggested } = await choose(args, "3min", loadSlowly("memory"));
  expect(out + err).toMatch(new RegExp(`ringbench choose .*--deadline ${suggested}`));
  expect([exit, out.replace(/\n +/g, " ")]).toEqual([2, expect.stringContaining(reason)]);
  expect(out).toContain("! memory was not measured: it did not load within its share");
});

test.each<[string, string, TimedOptions]>([
  ["too short for the trials", "6s", {}],
  ["used up by loading", "60s", { loadMs: () => 100_000 }],
  ["used up by the first round", "60s", { overheadMs: ({ repeat }) => (repeat ? 20_000 : 0) }],
])("a deadline %s gives exit code 2, and names one that does", async (_, deadline, options) => {
  const args = "--engines lsm,hashlog --json";
  const run = await choose(args, deadline, options);
  expect(run).toMatchObject({ exit: 2, out: "", err: expect.stringContaining("no answer: ") });
  // A deadline that no machine can meet is refused at once.
  expect(run.seconds === 0).toBe(deadline === "6s");
  const { json } = await choose(args, run.suggested, options);
  expect(json.answer.text).toContain("Recommended: hashlog");
});

test("the deadline that an incomplete answer names measures every engine", async () => {
  const args = "--engines memory,lsm,hashlog --json";
  const options = loadSlowly("memory", 200_000);
  const { suggested } = await choose(args, "2min", options);
  expect((await choose(args, suggested, options)).json.answer.text).toContain(
    "Recommended: memory",
  );
});

test("a smaller store that does not finish is left out of the answer", async () => {
  const loadMs = ({ workload }: PlannedRun) => (workload.records < 10 ? 1e9 : 1000);
  const args = "--engines lsm,hashlog --seconds 10 --growth on --json";
  const { exit, json } = await choose(args, "5min", { loadMs });
  expect([exit, json.growth, json.deadline]).toEqual([
    0,
    undefined,
    { text: "Cut short by --deadline 5min: the smaller store is left out." },
  ]);
});

test("configurations share the deadline, and those without an answer are named", async () => {
  const args = "--engines lsm,hashlog --value 100,200,300 --json";
  const all = await choose(args, "3min", { opsPerSec: ({ repeat }) => 100 + repeat });
  expect([all.exit, all.json.answers.length]).toEqual([0, 3]);
  const some = await choose(args, "50s");
  expect([some.exit, some.json.answers.length]).toEqual([2, 1]);
  expect(some.err).toContain("no answer for value 200; value 300: --deadline 50s is too short");
});

const TRY = "--engines lsm --try --profiles tiered,fuse --json";
const isTiered = ({ engineSettings }: PlannedRun) => engineSettings?.compaction === "tiered";
const TIERED_WINS: TimedOptions = { opsPerSec: (run) => (isTiered(run) ? 200 : 100) };

test("--try leaves time to confirm its winner", async () => {
  const { exit, json } = await choose(`${TRY} --seconds 3600`, "3min", TIERED_WINS);
  expect([exit, json.verdict, json.settings]).toEqual([0, "better", { compaction: "tiered" }]);
});

test("--try screens only the profiles that leave time for the confirmation", async () => {
  const { json } = await choose("--engines lsm --try --json", "150s", TIERED_WINS);
  expect([json.verdict, json.settings]).toEqual(["better", { compaction: "tiered" }]);
  expect(json.deadline.text).toContain("small-memtables were not measured");
});

test("--try without time to confirm gives the table of its screening", async () => {
  const { json } = await choose("--engines lsm --try --json", "1min", TIERED_WINS);
  expect(json.verdict).toBe("not-proved");
});

test.each([
  [2, 100],
  [3, 1000],
  [7, 100],
  [7, 1000],
])("an open race of %i engines takes the announced time; overhead %i ms", async (count, ms) => {
  const names = Array.from({ length: count }, (_, i) => `lsm_blockBytes=${1024 * (i + 1)}`);
  const engines = names.join().replaceAll("_", "\t");
  // Equal engines with a little noise stay in the race.
  const opsPerSec = ({ repeat, engineSettings }: PlannedRun) => {
    return 100 + 30 * Math.sin(repeat * Number(engineSettings!.blockBytes));
  };
  const flags = `--engines ${engines} --reads 50% --seconds 60`;
  const { err, seconds } = await choose(flags, undefined, { opsPerSec, overheadMs: () => ms });
  const [, amount, unit] = /about ([\d.]+) (min|s) in total/.exec(err)!;
  const announced = Number(amount) * (unit === "min" ? 60 : 1);
  expect(seconds / announced).toBeGreaterThan(0.75);
  expect(seconds / announced).toBeLessThan(1.25);
});

test.each(["load", "trials"])(
  "--try recommends nothing if the deadline cuts the confirmation's %s",
  async (part) => {
    let loads = 0;
    // The screening opens each of its three stores twice: to load it, and after `kill -9`.
    const isProof = () => loads > 6;
    const run = await choose(TRY, "5min", {
      ...TIERED_WINS,
      overheadMs: (each) => {
        if (each.repeat === 0) loads++;
        const isStuck = isProof() && isTiered(each) && each.repeat === (part === "load" ? 0 : 4);
        return isStuck ? Number.POSITIVE_INFINITY : 1000;
      },
    });
    expect(run).toMatchObject({
      exit: 2,
      json: { verdict: "not-proved", settings: {}, flags: [] },
    });
    expect(run.json.text).toContain("Not confirmed, because the deadline came first");
    expect(run.json.file).toBeUndefined();
  },
);

test("--try does not rule out a gain while a profile is not measured", async () => {
  const { json } = await choose(TRY, "5min", { loadMs: (run) => (isTiered(run) ? 1e9 : 1000) });
  expect(json.outcome).toBe("inconclusive");
  expect(json.deadline.text).toContain("tiered was not measured");
});
