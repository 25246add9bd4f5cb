// `choose` answers for all of a trace, and confirms its answer in a sustained run of the leaders.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import type { Choice } from "../../../../../reports/model/choice.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { createTimedExecutor, type TimedOptions } from "../../../../support/timed-executor.ts";
import { newDir } from "../../new-dir.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cli, cliWith } from "../../run-cli.ts";

const SPEEDS: Readonly<Record<string, number>> = { memory: 400, hashlog: 200, lsm: 100 };
/** A trial lasts at most 4 s, and the shortest sustained run 2.5 s. */
const isSustained = ({ workload: { seconds = 0 } }: PlannedRun) => seconds > 4 || seconds === 2.5;

async function choose(args: string, options: TimedOptions = {}, ...more: string[]) {
  const timed = withOneDataSet(
    createTimedExecutor({ opsPerSec: ({ engine }) => SPEEDS[engine] ?? 1, ...options }),
  );
  const folder = path.join(newDir(), "out");
  const flags = [...args.split(" "), ...more, "--dir", newDir(), "--out", folder];
  const data = args.includes("--trace") ? [] : ["--data", "41600"];
  const run = await cliWith(timed, "choose", ...flags, ...data);
  const { choices } = JSON.parse(fs.readFileSync(path.join(folder, "result.json"), "utf8"));
  const runs = timed.trials.map(({ runs: [first] }) => first!);
  const text = run.out.replace(/\n +/g, " ");
  return { ...run, text, folder, runs, choice: Object.values(choices)[0] as Choice };
}

/** Changes the rows of the sustained runs of some engines. */
function inSustainedRun(engines: string, change: (row: Row) => Partial<Row>): TimedOptions {
  return {
    amendRow: (row, run) => {
      return isSustained(run) && engines.includes(run.engine) ? { ...row, ...change(row) } : row;
    },
  };
}

function slowDown(factor: number, afterMs: number) {
  return ({ intervals }: Row) => ({
    intervals: intervals.map((each) => {
      return each.startMs < afterMs ? each : { ...each, operations: each.operations / factor };
    }),
  });
}

const stall = ({ latencyNs }: Row) => ({ latencyNs: { ...latencyNs!, max: 2e9, p999: 3e8 } });
const ALL = "--engines lsm,hashlog,memory --seconds 120";

describe("the sustained run", () => {
  test("of the leader takes a sixth of the time, also if decided early", async () => {
    const { exit, text, runs, choice } = await choose(`${ALL} --verbose`);
    const long = runs.filter(isSustained).map(({ engine, workload }) => [engine, workload.seconds]);
    expect(long.flat()).toEqual(["memory", 20]);
    expect([exit, choice.starts, choice.answer.engines]).toEqual([0, 4, ["memory"]]);
    expect(text).toMatch(/memory: ran for 20\.0 s without a pause at 400 .* overw/);
    const { overwrites } = choice.rows[0]!.sustained!;
    expect(Math.abs(overwrites! / ((400 * 20) / 2 / 100) - 1)).toBeLessThan(0.3);
  });

  test("changes the answer if the leader's rate falls near its end", async () => {
    const { exit, text, folder } = await choose(ALL, inSustainedRun("memory", slowDown(20, 15e3)));
    expect([exit, text]).toEqual([0, expect.stringMatching(/^Recommended: hashlog/m)]);
    expect(text).toMatch(/memory was faster in the trials, but .* fell to 20(\.0)? operations/);
    expect(await cli("publish", "--check", folder)).toMatchObject({ exit: 0 });
  });

  test("tolerates a fall that is within the noise of the trials", async () => {
    const opsPerSec = ({ engine, repeat }: PlannedRun) => SPEEDS[engine]! * (1 + (repeat % 2) / 4);
    const fall = inSustainedRun("memory", slowDown(1.3, 15e3));
    const noisy = await choose(ALL, { ...fall, opsPerSec });
    const quiet = await choose(ALL, fall);
    expect([noisy.choice.answer.engines, quiet.choice.answer.engines]).toEqual([["memory"], []]);
  });

  test.each([
    [
      "a leader that stalls is still ahead",
      "memory",
      stall,
      /memory is not .* stalled for 2\.00 s/,
    ],
  ])("withholds the answer if %s", async (_, engines, change, reason) => {
    const { exit, text, folder } = await choose(ALL, inSustainedRun(engines, change));
    expect([exit, text]).toEqual([2, expect.stringMatching(/^Inconclusive/m)]);
    expect(text.slice(text.indexOf("\nInconclusive"))).toMatch(reason);
    expect(fs.readFileSync(path.join(folder, "report.html"), "utf8")).not.toMatch(/Recommended/);
    expect(await cli("publish", "--check", folder)).toMatchObject({ exit: 0 });
  });

  test.each([
    ["fall", slowDown(20, 0)],
    ["fail", () => ({ errors: 1 })],
  ])("is also made for the third engine if both leaders %s", async (_, change) => {
    const { exit, text, folder } = await choose(
      `${ALL} --verbose`,
      inSustainedRun("memory hashlog", change),
    );
    expect([exit, text]).toEqual([
      0,
      expect.stringMatching(/^lsm: ran for .* without a pause.*^Recommended: lsm, /ms),
    ]);
    expect(await cli("publish", "--check", folder)).toMatchObject({ exit: 0 });
  });

  test.each([
    ["max < 1 s", "hashlog"],
    ["p99.9 < 100 ms", "hashlog"],
    ["max < 3 s", "memory"],
  ])("decides the limit %s", async (need, best) => {
    const { exit, choice } = await choose(ALL, inSustainedRun("memory", stall), "--need", need);
    expect([exit, choice.answer.engines]).toEqual([0, [best]]);
    expect(choice.rows.at(-1)!.wishes).toMatchObject([{ verdict: "undecided" }]);
  });

  test("keeps a limit from being met if it violates it", async () => {
    const slow = inSustainedRun("memory", ({ latencyNs }) => ({
      latencyNs: { ...latencyNs!, p99: 1e8 },
    }));
    const { choice } = await choose(ALL, slow, "--need", "p99 < 50 ms");
    expect(choice.rows[0]!.wishes).toMatchObject([{ verdict: "undecided" }]);
  });

  test.each([
    [2e6, 2],
    [5e5, 0],
  ])("does so for the size too: %i bytes on disk give exit code %i", async (diskBytes, exit) => {
    const grow = inSustainedRun("lsm", ({ stats }) => ({ stats: { ...stats, diskBytes } }));
    expect((await choose("--engines lsm", grow, "--need", "disk < 1 MB")).exit).toBe(exit);
  });

  test("is not needed to keep a third engine among those that may be as fast", async () => {
    const opsPerSec = ({ engine, repeat }: PlannedRun) => {
      return engine === "lsm" ? 100 * (repeat % 2 ? 0.2 : 3) : SPEEDS[engine]!;
    };
    const options = { opsPerSec, latencyNs: () => 1000 };
    const { text } = await choose("--engines lsm,hashlog,memory --seconds 30", options, ...MAX);
    expect(text).toMatch(/^memory was ahead.*\nlsm may be as fast too\.$/m);
  });
  const MAX = ["--need", "max < 1 s"];

  test("leaves a limit on the slowest operation undecided if the deadline cuts it", async () => {
    const { exit, text } = await choose(
      "--engines lsm --seconds 120 --deadline 60s --verbose",
      {},
      ...MAX,
    );
    expect([exit, text]).toEqual([2, expect.stringMatching(/sustained run/)]);
    expect(text).toMatch(/try --deadline/);
  });

  test("catches a collapse in its last second", async () => {
    const fall = inSustainedRun("memory", slowDown(100, 4000));
    const opsPerSec = ({ engine, repeat }: PlannedRun) => SPEEDS[engine]! * (1 + (repeat % 2) / 4);
    const { choice } = await choose("--engines lsm,memory --seconds 30", { ...fall, opsPerSec });
    expect(choice.answer.engines).toEqual(["lsm"]);
  });

  test("is needed for a recommendation, if the deadline leaves no time for it", async () => {
    const overheadMs = (run: PlannedRun) => (isSustained(run) ? Number.POSITIVE_INFINITY : 1000);
    const { text, folder } = await choose("--engines lsm,memory --deadline 3min", { overheadMs });
    expect(text).toMatch(/^memory was ahead.*, but memory had no sustained run: no verdict/m);
    const page = fs.readFileSync(path.join(folder, "report.html"), "utf8");
    expect(page).not.toMatch(/Recommended|Conclusive/);
  });

  test("is left out, and said to be, if --seconds is too short for it", async () => {
    const { exit, text, runs } = await choose("--engines lsm,memory --seconds 5 --verbose");
    expect([exit, runs.some(isSustained)]).toEqual([0, false]);
    expect(text).toMatch(/--seconds 15 adds a sustained run/);
  });

  test("is made for a limit on the slowest operation, however short --seconds is", async () => {
    const stalls = inSustainedRun("lsm", stall);
    expect((await choose("--engines lsm --seconds 1", stalls, ...MAX)).exit).toBe(1);
  });

  test("rules out the winner of --try", async () => {
    const isTiered = ({ engineSettings }: PlannedRun) => engineSettings.compaction === "tiered";
    const opsPerSec = (run: PlannedRun) => (isTiered(run) ? 200 : 100);
    const amendRow = (row: Row, run: PlannedRun) => {
      return isSustained(run) && isTiered(run) ? { ...row, ...slowDown(20, 15e3)(row) } : row;
    };
    const args = "--engines lsm --try --profiles tiered --seconds 120";
    expect((await choose(args, { opsPerSec })).text).toMatch(/^Recommended.*without a pause/ms);
    expect((await choose(args, { opsPerSec, amendRow })).text).toMatch(/ruled\s+out: its rate/);
  });
});

describe("a trial of a trace", () => {
  function writeTrace(length: number): string {
    const file = path.join(newDir(), "day.csv");
    fs.writeFileSync(file, Array.from({ length }, (_, i) => `set,k${i % 50},20\n`).join(""));
    return file;
  }

  test("replays whole passes if it can, and otherwise says which share it sampled", async () => {
    const args = `--engines lsm,memory --seconds 5 --verbose --trace ${writeTrace(500)}`;
    const { text, runs, choice } = await choose(args);
    const planned = runs
      .filter(({ repeat }) => repeat === 1)
      .slice(0, 2)
      .map(({ workload }) => workload);
    expect(planned).toMatchObject([
      { operations: 500, passOperations: 500 },
      { operations: 100, passOperations: 100 },
    ]);
    expect(planned.map(({ seconds }) => seconds)).toEqual([undefined, undefined]);
    expect(choice.rows.map(({ traceShare }) => traceShare)).toEqual([1, 0.2]);
    expect(text).toMatch(/evenly spaced parts of the trace: 20.0 % for lsm/);
  });
});
