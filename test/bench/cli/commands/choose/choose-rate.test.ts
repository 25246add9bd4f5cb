// Tests `choose --rate` on planted engines.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { findChoiceContradictions } from "../../../../../bench/addons/publish/validate-choice.ts";
import { formatPublishedResult } from "../../../../../reports/addons/publish/published-text.ts";
import { summariseResult } from "../../../../../reports/addons/publish/summary.ts";
import type { Choice } from "../../../../../reports/model/choice.ts";
import type { Result, Row } from "../../../../../reports/model/result.ts";
import { parsePublished } from "../../../../../reports/stored/read.ts";
import { createFakeExecutor, type FakeOptions } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cliWith } from "../../run-cli.ts";

/** `memory` has the lowest latency, but the least throughput, and `hashlog` has the most. */
const OPS_PER_SEC: Record<string, number> = { memory: 150, lsm: 1000, hashlog: 2000, null: 1e6 };
const LATENCY_NS: Record<string, number> = { memory: 1e4, lsm: 1e5, hashlog: 3e5, null: 1e3 };

async function choose(args: readonly string[], options: FakeOptions = {}) {
  const executor = withOneDataSet(
    createFakeExecutor({
      opsPerSec: ({ engine }) => OPS_PER_SEC[engine]!,
      latencyNs: ({ engine, repeat }) => LATENCY_NS[engine]! * (1 + (repeat % 2) / 1000),
      ...options,
    }),
  );
  const common = ["--engines", "memory,hashlog,lsm", "--data", "50KB"];
  if (!args.includes("--seconds")) common.push("--seconds", "1");
  const outcome = await cliWith(executor, "choose", ...common, "--dir", newDir(), ...args);
  return { ...outcome, out: outcome.out.replaceAll("\u202f", " "), trials: executor.trials };
}

function markGeneratorLate(...engines: string[]): FakeOptions {
  const amendRow = (row: Row): Row => {
    const isLate = row.loop.kind === "open" && engines.includes(row.engine);
    return isLate ? ({ ...row, loop: { ...row.loop, invalid: true } } as Row) : row;
  };
  return { amendRow };
}

test("ranks by p99 the engines that sustain the rate, in every output", async () => {
  const dir = newDir();
  const { exit, out } = await choose(["--rate", "200", "--out", dir, "--verbose"]);
  expect(exit).toBe(0);
  expect(out).toContain("Recommended: lsm; the p99 of hashlog is 3.00 times as high (");
  expect(out).toMatch(/^lsm .* 100 µs .*\nhashlog .*\nmemory +150 /m);
  expect(out).toContain(
    "memory: does not sustain the rate: it reached 150 operations/s, and completed 75 % of",
  );

  const page = fs.readFileSync(path.join(dir, "report.html"), "utf8").replace(/<[^>]*>|\s/g, " ");
  expect(page).toContain("Recommended: lsm; the p99 of hashlog is 3.00 times as high (");
  expect(page).toMatch(/ memory +ruled out /);

  const full: Result = JSON.parse(fs.readFileSync(path.join(dir, "result.json"), "utf8"));
  const publisher = { makerOf: [], licence: "CC0-1.0" };
  const published = parsePublished(formatPublishedResult(full, publisher), "published");
  for (const { choices, rows } of [full, published.result]) {
    const choice = choices!.mix!;
    const check = (changes: Partial<Choice>, trials = rows) =>
      findChoiceContradictions("mix", { ...choice, ...changes }, trials).join();
    expect(check({})).toBe("");
    expect(check({ ratePerSec: 400 })).toContain("ran at another rate");
    expect(check({ answer: { engines: ["memory"], text: "" } })).toContain("its rows support lsm");
    expect(check({ rows: choice.rows.map((row) => ({ ...row, p99Ns: 5 })) })).toContain("p99 of 5");
    expect(check({ rows: choice.rows.map(({ shortfall: _, ...row }) => row) })).toContain(
      "memory is ranked, but did not sustain the rate",
    );
  }
  const [ranking] = summariseResult(published).standings;
  expect(ranking!.leaders).toEqual(["lsm"]);
  expect(ranking!.stores.map(({ name }) => name)).toEqual(["lsm", "hashlog", "memory"]);
});

test("gives an answer for each rate, and exits with 1 if no engine sustains one", async () => {
  const { exit, out } = await choose(["--rate", "140,1500,4k", "--json"]);
  const answers: Choice[] = JSON.parse(out).answers;
  expect(answers.map(({ ratePerSec, answer }) => [ratePerSec, answer.engines])).toEqual([
    [140, ["memory"]],
    [1500, ["hashlog"]],
    [4000, []],
  ]);
  expect(answers[2]!.answer.text).toMatch(/^No engine sustains 4\.00 k operations\/s\./);
  expect(answers[2]!.rows.map(({ opsPerSec }) => Math.round(opsPerSec!))).toEqual([
    2000, 1000, 150,
  ]);
  expect(exit).toBe(1);
});

test("checks --need for the engines that sustain the rate", async () => {
  const { exit, out } = await choose(["--rate", "200", "--need", "p99 < 50 us"]);
  expect([exit, out]).toEqual([
    1,
    expect.stringContaining("No engine meets p99 < 50 us at 200 op"),
  ]);
});

test("an engine is not recommended if a late load generator hides a rival", async () => {
  const { exit, out } = await choose(["--rate", "200"], markGeneratorLate("lsm"));
  expect(out).toMatch(/^hashlog was ahead, but lsm was not measured: no verdict\.$/m);
  expect(out).toContain("! lsm was not measured: invalid: the load generator was the bottleneck");
  expect(exit).toBe(0);
});

test("low rates get longer trials, with the requested arrivals", async () => {
  const { trials } = await choose(["--rate", "50", "--arrivals", "poisson", "--seconds", "120"]);
  expect(trials.find(({ runs }) => runs[0]!.repeat === 1)!.runs[0]).toMatchObject({
    offer: { kind: "open", arrivals: "poisson", ratePerSec: 50 },
    workload: { seconds: 6 },
  });
});

test("refuses Poisson arrivals without a rate, instead of ignoring them", async () => {
  const { exit, err } = await choose(["--arrivals", "poisson"]);
  expect([exit, err]).toEqual([64, expect.stringContaining("--arrivals requires --rate")]);
});

test.each([
  [["--try", "--engines", "lsm"], "--try ranks profiles by throughput"],
  [["--need", "operations > 100"], '--rate fixes the throughput; remove "operations > 100"'],
  [["--need", "cpu < 1 ms"], "processor time is unknown"],
  [["--think-time", "5ms"], "cannot be combined with a rate"],
])("refuses %j before anything runs", async (args, reason) => {
  const executor = createFakeExecutor();
  const { exit, err } = await cliWith(executor, "choose", "--rate", "200", ...args);
  expect([exit, err, executor.trials]).toEqual([64, expect.stringContaining(reason), []]);
});
