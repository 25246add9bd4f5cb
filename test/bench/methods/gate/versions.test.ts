// Versions as `gate ab` gets them: folders as they are, commits in worktrees that are gone at the
// end; and what the gate makes of a pair whose figures are given.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { getBaseArgs } from "../../../../bench/methods/gate/new-engines.ts";
import { Checkout, measureRun } from "../../../../bench/methods/gate/versions.ts";
import { hasProc, hasProgram } from "../../../skips/skips.ts";
import { cli } from "../../cli/run-cli.ts";

let dir = "";
let home = "";

beforeAll(() => {
  home = process.cwd();
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-versions-")));
});
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

describe("a checkout", () => {
  const git = (...words: string[]) => {
    const who = [
      "-c",
      "user.name=a",
      "-c",
      "user.email=a@localhost",
      "-c",
      "advice.detachedHead=0",
    ];
    return execFileSync("git", [...who, ...words], {
      cwd: path.join(dir, "repository"),
      encoding: "utf8",
    });
  };
  const make = async (given: string, build?: string, from = "repository") => {
    process.chdir(path.join(dir, from));
    try {
      const parts = { given, side: "base", parent: path.join(dir, "room") };
      const checkout = new Checkout({ ...parts, onStep: () => {} });
      try {
        await checkout.build(build, new AbortController().signal);
        return checkout;
      } catch (error) {
        checkout.close();
        throw error;
      }
    } finally {
      process.chdir(home);
    }
  };
  const close = (checkout: Checkout) => {
    process.chdir(path.join(dir, "repository"));
    checkout.close();
    process.chdir(home);
  };

  beforeAll(() => {
    fs.mkdirSync(path.join(dir, "repository"));
    fs.mkdirSync(path.join(dir, "room"));
    git("init", "--quiet");
    for (const version of ["one", "two"]) {
      fs.writeFileSync(path.join(dir, "repository/version"), version);
      fs.mkdirSync(path.join(dir, "repository/deep"), { recursive: true });
      fs.writeFileSync(path.join(dir, "repository/deep/file"), version);
      git("add", ".");
      git("commit", "--quiet", "-m", version);
    }
  });

  test("a commit is checked out, built, and leaves nothing behind", async () => {
    const checkout = await make("HEAD~1", "cat version > built");
    expect(fs.readFileSync(path.join(checkout.dir, "built"), "utf8")).toBe("one");
    expect(fs.readFileSync(path.join(dir, "repository/version"), "utf8")).toBe("two");
    close(checkout);
    expect(fs.existsSync(checkout.dir)).toBe(false);
    expect(git("worktree", "list").trim().split("\n")).toHaveLength(1);
  });

  test("it begins where this process is in its own checkout", async () => {
    const checkout = await make("HEAD", "true", "repository/deep");
    expect(fs.readdirSync(checkout.dir)).toEqual(["file"]);
    close(checkout);
  });

  test("a folder is taken as it is, and stays", async () => {
    const folder = path.join(dir, "repository");
    const checkout = await make(folder);
    close(checkout);
    expect(checkout.dir).toBe(folder);
    expect(fs.existsSync(folder)).toBe(true);
  });

  test("what is no version, or cannot be built, says so and leaves nothing", async () => {
    await expect(make("v9")).rejects.toThrow('--base "v9" is no folder and no commit; `git fetch`');
    await expect(make("--help")).rejects.toThrow("no commit");
    await expect(make("v9", undefined, "room")).rejects.toThrow("this is no checkout of git");
    const failing = make("HEAD", "echo TS2304; exit 3");
    await expect(failing).rejects.toThrow(/cannot be built: .* ended with 3: TS2304/);
    expect(fs.readdirSync(path.join(dir, "room"))).toEqual([]);
  });
});

test("base is measured without the engines that came with head", async () => {
  const [base, head] = ["old", "new"].map((name) => path.join(dir, name)) as [string, string];
  for (const each of [base, head]) {
    fs.mkdirSync(each);
    fs.copyFileSync("test/fixtures/base-engine.ts", path.join(each, "kept.ts"));
  }
  fs.copyFileSync("test/fixtures/base-engine.ts", path.join(head, "added.ts"));
  fs.writeFileSync(path.join(head, "added.yaml"), "engine: memory\n");
  let builds = 0;
  const buildBase = async () => void builds++;
  const options = { base, head, signal: new AbortController().signal, buildBase };
  const old = (...words: string[]) => getBaseArgs(words, options);
  const rest = ["--records", "9"];
  const all = ["engines", "--engines", "memory,./kept.ts,./added.ts", ...rest];
  expect(await old(...all)).toEqual(["engines", "--engines", "memory,./kept.ts", ...rest]);
  expect(await old("engines", "--engines=./added.ts", ...rest)).toBeUndefined();
  // A slip of the pen is nothing new: the run tells of it.
  const slip = ["engines", "--engines", "./aded.ts"];
  expect(await old(...slip)).toEqual(slip);
  expect(await old("run", "quorum")).toEqual(["run", "quorum"]);
  await expect(old("run", "added.yaml")).rejects.toThrow("--build");
  expect(builds).toBe(5);
});

test("every run of an experiment has its own folder, and leaves none", async () => {
  const file = path.join(dir, "tiny.yaml");
  const workload = "workload: {name: workloadc, records: 50, operations: 200, warmup: 0}";
  fs.writeFileSync(file, `engine: memory\n${workload}\n`);
  const { signal } = new AbortController();
  const rates = [];
  for (const _ of [1, 2]) {
    const set = await measureRun({ dir, args: ["run", file], env: {}, signal });
    rates.push(set!.metrics[0]!.values[0]);
  }
  // In one folder the second would have gone on where the first ended, and told its figures again.
  expect(rates[0]).not.toBe(rates[1]);
  expect(fs.existsSync(path.join(dir, "results"))).toBe(false);
});

test("a run that fails says why", async () => {
  const words = ["engines", "--engines", "nosuch"];
  const run = measureRun({ dir, args: words, env: {}, signal: new AbortController().signal });
  await expect(run).rejects.toThrow(/ended with 64 .*nosuch/);
});

/**
 * A version whose ringbench prints a result with the rate that it is given, and notes whose turn it
 * was and on which cores: the verdict then follows from figures, on however busy a machine.
 */
const VERSION = `
import fs from "node:fs";
import path from "node:path";
const side = path.basename(process.cwd());
const linux = fs.existsSync("/proc/self/status");
const status = linux ? fs.readFileSync("/proc/self/status", "utf8") : "";
const cores = /^Cpus_allowed_list:\\s*(.*)$/m.exec(status)?.[1];
fs.appendFileSync("../turns", JSON.stringify({ side, cores }) + "\\n");
const turn = fs.readFileSync("../turns", "utf8").length;
const result = JSON.parse(fs.readFileSync("../result.json", "utf8"));
for (const row of result.rows) row.opsPerSec = Number(process.env.RATE) * (1 + (turn % 7) / 1000);
process.stdout.write(JSON.stringify(result));
`;

describe("a pair of versions with given figures", () => {
  let pair = "";
  const measured = ["engines", "--engines", "memory", "--benchmarks", "readrandom"];

  beforeAll(async () => {
    pair = path.join(dir, "pair");
    for (const side of ["base", "head"]) {
      fs.mkdirSync(path.join(pair, side, "bench/cli"), { recursive: true });
      fs.writeFileSync(path.join(pair, side, "bench/cli/main.ts"), VERSION);
    }
    const tiny = ["--records", "50", "--operations", "100", "--warmup", "0", "--json"];
    const { out } = await cli(...measured, ...tiny);
    fs.writeFileSync(path.join(pair, "result.json"), out);
  });

  async function compare(headRate: number, ...flags: string[]) {
    fs.rmSync(path.join(pair, "turns"), { force: true });
    const versions = ["--base", path.join(pair, "base"), "--head", path.join(pair, "head")];
    const rates = ["--base-env", "RATE=100000", "--head-env", `RATE=${headRate}`];
    const judged = ["--runs", "10", "--metrics", "opsPerSec", "--json", ...flags];
    const words = [...versions, ...rates, ...judged, "--", ...measured];
    const { exit, out, err } = await cli("gate", "ab", ...words);
    const lines = fs.readFileSync(path.join(pair, "turns"), "utf8").trim().split("\n");
    const turns = lines.map((line) => JSON.parse(line) as { side: string; cores?: string });
    return { exit, err, turns, judgement: JSON.parse(out) };
  }

  test("both run, in turn, and the slower one has regressed in two rounds", async () => {
    const { exit, err, turns, judgement } = await compare(50_000);
    expect([exit, judgement.verdict], err).toEqual([1, "regressed"]);
    expect(judgement.metrics[0].changePercent).toBeCloseTo(-50, 0);
    expect(judgement.base).toEqual({ version: path.join(pair, "base"), reason: "as --base says" });
    expect(judgement.notes[0]).toBe(`base is ${pair}/base, as --base says`);
    expect(err).toContain("second round");
    const order = turns.map(({ side }) => side);
    expect(order.slice(0, 4)).toEqual(["base", "head", "head", "base"]);
    expect(order.filter((side) => side === "base")).toHaveLength(order.length / 2);
  });

  test("the same figures on both sides are no change", async () => {
    const { exit, err, judgement } = await compare(100_000);
    expect([exit, judgement.verdict], err).toEqual([0, "unchanged"]);
    expect(err).not.toContain("second round");
  });

  const hasTaskset = hasProgram(process.env, ["taskset"]);
  const canPin = hasTaskset && hasProc();
  test.skipIf(!canPin)("both at once share one core (needs taskset, needs /proc)", async () => {
    const { exit, err, turns, judgement } = await compare(50_000, "--together");
    expect([exit, judgement.verdict], err).toEqual([1, "regressed"]);
    expect(new Set(turns.map(({ side }) => side)).size).toBe(2);
    const cores = new Set(turns.map((turn) => turn.cores));
    expect([...cores]).toEqual([expect.stringMatching(/^\d+$/)]);
  });
});
