// Tests how `gate ab`, the A/B performance gate, obtains the old version (base) and the new one
// (head): directories are used as they are, and commits are checked out into temporary worktrees.
// Also tests the gate's verdict for a pair of versions with fixed results.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { getBaseArgs } from "../../../../bench/methods/gate/checkout/new-engines.ts";
import { Checkout, measureRun } from "../../../../bench/methods/gate/versions.ts";
import { hasProc, hasProgram } from "../../../skips/skips.ts";
import { cli } from "../../cli/run-cli.ts";

let dir = "";
let originalCwd = "";

beforeAll(() => {
  originalCwd = process.cwd();
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-versions-")));
});
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

describe("Checkout", () => {
  const git = (...args: string[]) => {
    const identity = [
      "-c",
      "user.name=a",
      "-c",
      "user.email=a@localhost",
      "-c",
      "advice.detachedHead=0",
    ];
    return execFileSync("git", [...identity, ...args], {
      cwd: path.join(dir, "repository"),
      encoding: "utf8",
    });
  };
  const steps: string[] = [];
  const buildCheckout = async (given: string, build?: string, from = "repository") => {
    process.chdir(path.join(dir, from));
    try {
      const options = { given, side: "base", parent: path.join(dir, "worktrees") };
      const checkout = new Checkout({ ...options, onStep: (step) => steps.push(step) });
      try {
        await checkout.build(build, new AbortController().signal);
        return checkout;
      } catch (error) {
        checkout.close();
        throw error;
      }
    } finally {
      process.chdir(originalCwd);
    }
  };
  const close = (checkout: Checkout) => {
    process.chdir(path.join(dir, "repository"));
    checkout.close();
    process.chdir(originalCwd);
  };

  beforeAll(() => {
    fs.mkdirSync(path.join(dir, "repository"));
    fs.mkdirSync(path.join(dir, "worktrees"));
    git("init", "--quiet");
    for (const version of ["one", "two"]) {
      fs.writeFileSync(path.join(dir, "repository/version"), version);
      fs.mkdirSync(path.join(dir, "repository/deep"), { recursive: true });
      fs.writeFileSync(path.join(dir, "repository/deep/file"), version);
      git("add", ".");
      git("commit", "--quiet", "-m", version);
    }
  });

  test("checks out and builds a commit, and leaves nothing behind", async () => {
    const checkout = await buildCheckout("HEAD~1", "cat version > built");
    expect(fs.readFileSync(path.join(checkout.dir, "built"), "utf8")).toBe("one");
    expect(fs.readFileSync(path.join(dir, "repository/version"), "utf8")).toBe("two");
    close(checkout);
    expect(fs.existsSync(checkout.dir)).toBe(false);
    expect(git("worktree", "list").trim().split("\n")).toHaveLength(1);
  });

  test("uses the subdirectory that corresponds to the working directory", async () => {
    const checkout = await buildCheckout("HEAD", "true", "repository/deep");
    expect(fs.readdirSync(checkout.dir)).toEqual(["file"]);
    close(checkout);
  });

  test("announces a build, unless it is the placeholder `true`", async () => {
    steps.length = 0;
    for (const build of ["true", "touch built"]) await buildCheckout(dir, build);
    expect(steps).toEqual(["base: touch built"]);
  });

  test("uses a directory as it is, and does not remove it", async () => {
    const folder = path.join(dir, "repository");
    const checkout = await buildCheckout(folder);
    close(checkout);
    expect(checkout.dir).toBe(folder);
    expect(fs.existsSync(folder)).toBe(true);
  });

  test("reports an unknown version or a failed build, and leaves nothing behind", async () => {
    await expect(buildCheckout("v9")).rejects.toThrow(
      '--base "v9" is neither a folder nor a commit; check the name, or run `git fetch`',
    );
    await expect(buildCheckout("--help")).rejects.toThrow("nor a commit");
    await expect(buildCheckout("v9", undefined, "worktrees")).rejects.toThrow(
      "the working directory is not in a git repository",
    );
    const failing = buildCheckout("HEAD", "echo TS2304; exit 3");
    await expect(failing).rejects.toThrow(/cannot build base: .* exited with code 3: TS2304/);
    expect(fs.readdirSync(path.join(dir, "worktrees"))).toEqual([]);
  });
});

test("base is measured without the engines that only head has", async () => {
  const [base, head] = ["old", "new"].map((name) => path.join(dir, name)) as [string, string];
  for (const versionDir of [base, head]) {
    fs.mkdirSync(versionDir);
    fs.copyFileSync("test/fixtures/base-engine.ts", path.join(versionDir, "kept.ts"));
  }
  fs.copyFileSync("test/fixtures/base-engine.ts", path.join(head, "added.ts"));
  fs.writeFileSync(path.join(head, "added.yaml"), "engine: memory\n");
  let builds = 0;
  const buildBase = async () => void builds++;
  const options = { base, head, signal: new AbortController().signal, buildBase };
  const toBaseArgs = (...args: string[]) => getBaseArgs(args, options);
  const rest = ["--records", "9"];
  const all = ["engines", "--engines", "memory,./kept.ts,./added.ts", ...rest];
  expect(await toBaseArgs(...all)).toEqual(["engines", "--engines", "memory,./kept.ts", ...rest]);
  expect(await toBaseArgs("engines", "--engines=./added.ts", ...rest)).toBeUndefined();
  // A misspelled engine does not count as new: it is kept, so that the run reports the error.
  const typo = ["engines", "--engines", "./aded.ts"];
  expect(await toBaseArgs(...typo)).toEqual(typo);
  expect(await toBaseArgs("run", "quorum")).toEqual(["run", "quorum"]);
  await expect(toBaseArgs("run", "added.yaml")).rejects.toThrow("--build");
  expect(builds).toBe(5);
});

test("every run of an experiment gets its own directory, which is then removed", async () => {
  const file = path.join(dir, "tiny.yaml");
  const workload = "workload: {name: workloadc, records: 50, operations: 200, warmup: 0}";
  fs.writeFileSync(file, `engine: memory\n${workload}\n`);
  const { signal } = new AbortController();
  const rates = [];
  for (const _ of [1, 2]) {
    const set = await measureRun({ dir, args: ["run", file], env: {}, signal });
    rates.push(set!.metrics[0]!.values[0]);
  }
  // In a shared directory, the second run would have resumed the first and reported the same
  // values.
  expect(rates[0]).not.toBe(rates[1]);
  expect(fs.existsSync(path.join(dir, "results"))).toBe(false);
});

test("a failed run reports its exit code and error", async () => {
  const args = ["engines", "--engines", "nosuch"];
  const run = measureRun({ dir, args, env: {}, signal: new AbortController().signal });
  await expect(run).rejects.toThrow(/exited with code 64 .*nosuch/);
});

/**
 * The source of a fake ringbench version. It prints a result with the rate in $RATE, and logs which
 * side ran and on which cores. The verdict therefore depends on fixed values, however busy the
 * machine is.
 */
const FAKE_VERSION_SOURCE = `
import fs from "node:fs";
import path from "node:path";
if (process.connected) {
  process.send({ stage: 1, isUntimed: false });
  await new Promise((resolve) => process.once("message", resolve));
  process.disconnect();
}
const side = path.basename(process.cwd());
const linux = fs.existsSync("/proc/self/status");
const status = linux ? fs.readFileSync("/proc/self/status", "utf8") : "";
const cores = /^Cpus_allowed_list:\\s*(.*)$/m.exec(status)?.[1];
fs.appendFileSync("../runs.log", JSON.stringify({ side, cores }) + "\\n");
const tick = fs.readFileSync("../runs.log", "utf8").length;
const result = JSON.parse(fs.readFileSync("../result.json", "utf8"));
for (const row of result.rows) row.opsPerSec = Number(process.env.RATE) * (1 + (tick % 7) / 1000);
process.stdout.write(JSON.stringify(result));
`;

describe("a pair of versions with fixed results", () => {
  let pair = "";
  const benchmarkArgs = ["engines", "--engines", "memory", "--benchmarks", "readrandom"];

  beforeAll(async () => {
    pair = path.join(dir, "pair");
    for (const side of ["base", "head"]) {
      fs.mkdirSync(path.join(pair, side, "bench/cli"), { recursive: true });
      fs.writeFileSync(path.join(pair, side, "bench/cli/main.ts"), FAKE_VERSION_SOURCE);
      fs.mkdirSync(path.join(pair, side, "bench/system"));
      fs.writeFileSync(path.join(pair, side, "bench/system/gate-link.ts"), "");
    }
    const tiny = ["--records", "50", "--operations", "100", "--warmup", "0", "--json"];
    const { out } = await cli(...benchmarkArgs, ...tiny);
    fs.writeFileSync(path.join(pair, "result.json"), out);
  });

  async function compare(headRate: number, flags: string[] = []) {
    fs.rmSync(path.join(pair, "runs.log"), { force: true });
    const versions = ["--base", path.join(pair, "base"), "--head", path.join(pair, "head")];
    const rates = ["--base-env", "RATE=100000", "--head-env", `RATE=${headRate}`];
    const gateFlags = [
      "--runs",
      "10",
      "--metrics",
      "opsPerSec",
      "--json",
      "--no-explain",
      ...flags,
    ];
    const args = [
      ...versions,
      ...rates,
      ...gateFlags,
      "--",
      ...benchmarkArgs,
      "--operations",
      "100",
    ];
    const { exit, out, err } = await cli("gate", "ab", ...args);
    const lines = fs.readFileSync(path.join(pair, "runs.log"), "utf8").trim().split("\n");
    const runs = lines.map((line) => JSON.parse(line) as { side: string; cores?: string });
    return { exit, err, runs, evaluation: JSON.parse(out) };
  }

  test("run alternately, and a slower head is found to regress in both rounds", async () => {
    const { exit, err, runs, evaluation } = await compare(50_000);
    expect(evaluation.metrics[0].firstRound.changePercent).toBeCloseTo(-50, 0);
    expect([exit, evaluation.verdict], err).toEqual([1, "regressed"]);
    expect(evaluation.metrics[0].changePercent).toBeCloseTo(-50, 0);
    expect(evaluation.base).toEqual({ version: ".../base", reason: "given by --base" });
    expect(evaluation.notes[0]).toBe("base is .../base, given by --base");
    expect(err).toContain("second round");
    const order = runs.map(({ side }) => side);
    expect(order.slice(0, 4)).toEqual(["base", "head", "head", "base"]);
    expect(order.filter((side) => side === "base")).toHaveLength(order.length / 2);
  });

  test("are unchanged if both report the same rate", async () => {
    const { exit, err, evaluation } = await compare(100_000);
    expect([exit, evaluation.verdict], err).toEqual([0, "unchanged"]);
    expect(err).not.toContain("second round");
  });

  test("are refused before base is built if its ringbench has no time slices", async () => {
    const old = path.join(pair, "old");
    fs.cpSync(path.join(pair, "base/bench/cli"), path.join(old, "bench/cli"), { recursive: true });
    const versions = ["--base", old, "--head", path.join(pair, "head"), "--build", "touch built"];
    const { exit, err } = await cli("gate", "ab", ...versions, "--", ...benchmarkArgs);
    expect(err).toMatch(/base has a release of ringbench before a7e8d31.*merge the upgrade/);
    expect([exit, fs.readdirSync(old)]).toEqual([64, ["bench"]]);
  });

  const hasTaskset = hasProgram(process.env, ["taskset"]);
  const canPin = hasTaskset && hasProc();
  test.skipIf(!canPin)("share one core with --together (needs taskset, needs /proc)", async () => {
    const { exit, err, runs, evaluation } = await compare(50_000, ["--together"]);
    expect([exit, evaluation.verdict], err).toEqual([1, "regressed"]);
    expect(new Set(runs.map(({ side }) => side)).size).toBe(2);
    // The first pair has the machine to itself.
    const cores = new Set(runs.slice(2).map((run) => run.cores));
    expect([...cores]).toEqual([expect.stringMatching(/^\d+$/)]);
  });

  test.skipIf(!canPin).each([
    ["p99 < 5 s", "memory readrandom p99 has an absolute limit"],
    ["max", "memory readrandom max would measure the wait for the core"],
  ])("do not share a core for %s (needs taskset, needs /proc)", async (metric, reason) => {
    const { err, runs } = await compare(100_000, ["--together", "--metrics", metric]);
    expect(err).toContain(`; they do not share a core, because ${reason}`);
    expect(new Set(runs.map(({ cores }) => cores)).size).toBe(1);
  });

  test.skipIf(!canPin)(
    "do not share a core if the clients are native threads (needs taskset, needs /proc)",
    async () => {
      const file = path.join(pair, "result.json");
      const original = fs.readFileSync(file, "utf8");
      onTestFinished(() => fs.writeFileSync(file, original));
      const result = JSON.parse(original);
      for (const row of result.rows) row.nativeClients = "threads";
      fs.writeFileSync(file, JSON.stringify(result));
      const { err, runs } = await compare(100_000, ["--together"]);
      expect(err).toContain("; they do not share a core, because a driver's clients would wait");
      expect(new Set(runs.map(({ cores }) => cores)).size).toBe(1);
    },
  );
});
