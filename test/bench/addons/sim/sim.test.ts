import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { formatIndexes, parseIndexes } from "../../../../bench/spec/numbers.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli, cliAs } from "../../cli/run-cli.ts";

// Tests `ringbench sim`, the deterministic cluster simulation. In its JSON document:
// - `figures` holds the metrics: `checked` counts the checks by checker (the checker "answers"
//   validates the replies to clients), and `marks` counts how often each coverage probe was hit;
// - `envelope` is the fault budget of the scenario, and `used` is how much of it was spent;
// - `shrunk` is the minimised failing case, with `faults` of the original `ofFaults` faults, and
//   `operations` of the original `ofOperations` operations.
// `--plant` enables a deliberate bug, which the checkers must catch. A ledger is a file that
// records the seeds that have been run.
const SHORT = ["--minutes", "0.1"];
const REGISTER = ["sim", "--scenario", "register"];
/**
 * Arguments for a planted bug (quorums too small to overlap) that this seed exposes within a few
 * operations.
 */
const PLANTED = [...REGISTER, "--seed", "2", "--plant", "small-quorum", ...SHORT];

describe("sim", () => {
  test("the same seed gives the same document, and another seed another digest", async () => {
    const run = async (seed: string) => {
      const { exit, out } = await cli(...REGISTER, "--seed", seed, ...SHORT, "--json");
      expect(exit).toBe(0);
      const { figures, ...document } = JSON.parse(out);
      return { ...document, checked: figures.checked, marks: figures.marks };
    };
    const first = await run("7");
    expect(await run("7")).toEqual(first);
    expect((await run("8")).digest).not.toBe(first.digest);
    expect(first).toMatchObject({ schemaVersion: 1, scenario: "register", seeds: 1 });
    expect(first).toMatchObject({ firstSeed: 7, minutes: 0.1 });
    expect(first.planted).toBeUndefined();
    expect(first.digest).toMatch(/^[0-9a-f]{16}$/);
    expect(first.operations).toBeGreaterThan(100);
    expect(first.virtualHours).toBeGreaterThan(0.1 / 60);
    expect(first.checked.linearizability).toBe(first.operations);
  });

  test("runs the default cluster scenario unless --scenario selects another", async () => {
    const { exit, out } = await cli("sim", "--seed", "7", ...SHORT, "--json");
    expect(exit).toBe(0);
    const { scenario, operations, virtualHours, figures } = JSON.parse(out);
    expect(scenario).toBe("default");
    expect(operations / virtualHours / 3600).toBeGreaterThan(20);
    expect(figures.checked.answers).toBeGreaterThan(100);
    expect(figures.marks).toHaveProperty("a read was hedged");
  });

  test.each([
    ["All guarantees held in 1 seed of register", [...REGISTER, ...SHORT]],
    ["A guarantee was violated in 1 of 1 seed of register", [...PLANTED, "--shrink", "0"]],
  ])("the report opens with the verdict: %s", async (verdict, args) => {
    const out = newDir();
    await cli(...args, "--out", out);
    const readPage = () => fs.readFileSync(path.join(out, "report.html"), "utf8");
    const [, opening] = readPage().split('id="verdict">');
    expect(
      opening!
        .replace(/<[^>]*>/g, "")
        .trim()
        .slice(0, verdict.length),
    ).toBe(verdict);
    expect(readPage()).not.toContain("can be ranked");

    const file = path.join(out, "result.json");
    const { answer: _, ...earlierResult } = JSON.parse(fs.readFileSync(file, "utf8"));
    fs.writeFileSync(file, JSON.stringify(earlierResult));
    await cli("report", out);
    expect(readPage()).toContain("does not record whether the guarantees held");
  });

  test("operations that fail under faults do not make a report unusable", async () => {
    const out = newDir();
    expect(await cli(...REGISTER, "--minutes", "0.5", "--out", out)).toMatchObject({ exit: 0 });
    const { rows } = JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8"));
    expect(rows[0].errors).toBeGreaterThan(0);
    const comparison = newDir();
    expect(await cli("report", out, out, "--out", comparison)).toMatchObject({ exit: 0 });
    for (const dir of [out, comparison]) {
      const page = fs.readFileSync(path.join(dir, "report.html"), "utf8");
      expect(page.match(/Unusable[^<]*/g)).toBeNull();
      expect(page).toContain("Faults make operations fail or wait on purpose");
    }
  });

  test("catches a planted bug, and prints commands for a full and a shrunk replay", async () => {
    const { exit, out, err } = await cli(...PLANTED, "--shrink", "10", "--json");
    expect(exit).toBe(1);
    expect(err).toContain("seed 2: linearizability found a violation");
    expect(err).toMatch(/seed 2: linearizability with \d+ faults? and \d+ operations? .*run 10 of/);
    const { figures, planted } = JSON.parse(out);
    expect(planted).toBe("small-quorum");
    expect(figures.runSeconds).toBeLessThan(figures.realSeconds);
    const rate = JSON.parse(out).events / figures.runSeconds;
    expect(figures.eventsPerSec / rate).toBeCloseTo(1, 2);
    const [violation] = JSON.parse(out).violations;
    const { replay, shrunk } = violation;
    expect(shrunk.faults).toBeLessThanOrEqual(shrunk.ofFaults);
    expect(shrunk.operations).toBeLessThan(shrunk.ofOperations / 4);
    expect(shrunk.schedule).toHaveLength(shrunk.faults);
    const toArgs = (command: string): string[] => command.split(" ").slice(1);
    expect(replay).toMatch(/^ringbench sim --scenario register /);
    // Printed commands start with the program name that the user typed.
    const npm = "npm run -s ringbench --";
    const again = await cliAs(npm, ...toArgs(replay), "--shrink", "0", "--json");
    expect(again.exit).toBe(1);
    const [repeated] = JSON.parse(again.out).violations;
    expect(repeated.message).toBe(violation.message);
    expect(repeated.replay).toBe(replay.replace("ringbench", npm));
    const shrunkRun = await cli(...toArgs(shrunk.replay), "--json");
    expect(shrunkRun.exit).toBe(1);
    const [smallest] = JSON.parse(shrunkRun.out).violations;
    expect(smallest.checker).toBe(violation.checker);
    expect(smallest.replay).toBe(shrunk.replay);
    expect(smallest.shrunk).toBeUndefined();
    expect(JSON.parse(shrunkRun.out).operations).toBeLessThan(JSON.parse(out).operations);
  });

  test("the text output shows what ran, what was checked, and the smallest schedule", async () => {
    const { exit, out } = await cli(...PLANTED, "--shrink", "1");
    expect(exit).toBe(1);
    expect(out).toMatch(/^register: 1 seed, /);
    expect(out).toContain("diskLosses 0 of 0");
    expect(out).toContain("VIOLATED    linearizability, seed 2: ");
    expect(out).toMatch(
      /shrunk {6}\d+ of \d+ faults and \d+ of \d+ planned operations reproduce it:/,
    );
    expect(out).toContain("--only-operations");
    // Line numbers refer either to the file of --histories or to the lines printed below.
    expect(out).toContain("line numbers refer to the file that --histories DIR writes");
    expect(out).toContain("(stopped at the --shrink limit: a smaller subset may also fail)");
    expect(out).toMatch(/^violation {3}no valid order of the operations of key/m);
    expect(out).toMatch(/^ {14}line \d+: \d+ ms, process \d+ invoke put k\d /m);
  });

  test("a replay without operations exits with 2, because there is nothing to check", async () => {
    const emptyPlan = ["--only-faults", "none", "--only-operations", "none"];
    const { exit, out, err } = await cli(...REGISTER, ...SHORT, ...emptyPlan);
    expect(exit).toBe(2);
    expect(err).toContain("nothing to check");
    expect(out).not.toContain("all guarantees held");
  });

  test("--seeds and --first-seed select a range of consecutive seeds", async () => {
    const flags = ["--seeds", "2", "--first-seed", "8", "--minutes", "0.02", "--json"];
    const both = JSON.parse((await cli(...REGISTER, ...flags)).out);
    expect(both.seeds).toBe(2);
    const oneSeedArgs = ["--seeds", "1", "--first-seed", "9", "--minutes", "0.02", "--json"];
    const viaFirstSeed = JSON.parse((await cli(...REGISTER, ...oneSeedArgs)).out);
    const requested = JSON.parse(
      (await cli(...REGISTER, "--seed", "9", ...oneSeedArgs.slice(4))).out,
    );
    expect(viaFirstSeed.digest).toBe(requested.digest);
    expect(both.digest).not.toBe(viaFirstSeed.digest);
  });

  test("counts violations of unpromised session guarantees, and shows the faults", async () => {
    const flags = ["sim", "--scenario", "lost-actor-state", "--seeds", "2", ...SHORT];
    const { envelope, used, figures } = JSON.parse((await cli(...flags, "--json")).out);
    expect(envelope).toMatchObject({ durability: "group", diskLossesBetweenRepairs: 1 });
    expect(used).toMatchObject({ diskLosses: 3, diskLossesBetweenRepairs: 1 });
    const { checked, violated, rate } = figures.guarantees["monotonic-reads"];
    expect(checked).toBeGreaterThan(50);
    expect(rate).toBe(violated / checked);
    expect(figures.lostUpdates).toBe(0);
    const { out } = await cli(...flags);
    expect(out).toContain("diskLossesBetweenRepairs 1 of 1");
    expect(out).toMatch(
      /sessions {4}not guaranteed with these settings; violations: monotonic-reads \d+ of \d+ \(/,
    );
    expect(out).toContain("lost        0 updates");
  });

  test("reports scenario-specific metrics in the JSON and in the text output", async () => {
    const { exit, out } = await cli("sim", "--scenario", "sibling-explosion", "--json");
    expect(exit).toBe(0);
    const { figures } = JSON.parse(out);
    // Each put adds one number to a set, and `numbers` counts those that survive in the siblings.
    expect(figures.dvv).toEqual({ puts: 99, siblings: 2, numbers: 99 });
    expect(figures["vector-clock"].siblings).toBe(99);
    expect(figures.lostUpdates).toBeUndefined();
    // The CAP scenario partitions the cluster, and counts the requests sent ("asked") and answered.
    const cap = (await cli("sim", "--scenario", "cap", ...SHORT)).out;
    expect(cap).toMatch(/^cp minority asked \d+, answered 0, availability 0$/m);
    expect(cap).toMatch(/^ap {10}reads \d+, .*, staleReadFraction 0\.\d{4}$/m);
  });

  function readPlantedExamples(): string[] {
    const pages = ["docs/cluster/simulation.md", "bench/addons/sim/command.ts"];
    return pages.map((page) => {
      const text = fs.readFileSync(new URL(`../../../../${page}`, import.meta.url), "utf8");
      return /sim (--seeds? .*--plant ack-before-durable)/.exec(text)![1]!;
    });
  }

  test("the documented planted-bug example is the same everywhere", () => {
    expect(new Set(readPlantedExamples()).size).toBe(1);
  });

  // Each seed takes seconds.
  test.skipIf(process.env.RINGBENCH_NIGHTLY !== "1")(
    "the documented planted-bug example finds the bug (nightly)",
    async () => {
      const { exit } = await cli("sim", ...readPlantedExamples()[0]!.split(" "), "--shrink", "0");
      expect(exit).toBe(1);
    },
  );

  test("--histories writes files for which check-history gives the same verdict", async () => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-sim-"));
    try {
      const flags = ["--model", "register", "--format", "jsonl"];
      await cli(...REGISTER, "--seed", "7", ...SHORT, "--histories", dir);
      const good = path.join(dir, "history-7.jsonl");
      expect((await cli("check-history", good, ...flags)).exit).toBe(0);
      const overwriting = await cli(...REGISTER, "--seed", "7", ...SHORT, "--histories", dir);
      expect(overwriting.exit).toBe(64);
      expect(overwriting.err).toContain("history-7.jsonl already exists");
      await cli(...[...PLANTED, "--shrink", "0", "--histories", path.join(dir, "bad")]);
      const bad = path.join(dir, "bad", "history-2.jsonl");
      expect((await cli("check-history", bad, ...flags)).exit).toBe(1);
    } finally {
      fs.rmSync(dir, { recursive: true });
    }
  });

  test.each([
    [["--seed", "1", "--seeds", "2"], "--seed cannot be used with --seeds: choose one"],
    [["--scenario", "registr"], 'did you mean "register"?'],
    [["--scenario", "reg"], 'did you mean "register"?'],
    [["--scenario", "lost-a"], 'did you mean "lost-actor-state"?'],
    [["--plant", "no-write-back"], "--plant"],
    [["--seeds", "0"], "must be at least 1"],
    [["--minutes", "0"], "--minutes"],
    [["--seeds", "3", "--only-faults", "1"], "require a single --seed"],
    [["--scenario", "register", "--only-faults", "9999"], "numbered from 0"],
    [["--scenario", "register", "--only-operations", "0-99999"], "numbered from 0"],
    [["--scenario", "register", "--only-faults", "1-"], "use a list such as 0,3-7"],
    [["--scenario", "register", "--only-faults", "3-1"], "is reversed; use 1-3"],
    [["--first-seed", "3"], "requires --seeds"],
    [["--minutes", "100"], "must be at most 30, got 100"],
    [
      ["--scenario", "register", "--plant", "no-epochs"],
      "add --scenario default or lost-actor-state",
    ],
  ])("rejects %j with exit code 64", async (flags, text) => {
    const { exit, err } = await cli("sim", ...flags);
    expect(exit).toBe(64);
    expect(err).toContain(text);
  });

  test("--schema is a JSON Schema, and --help --all lists scenarios and bugs", async () => {
    expect(JSON.parse((await cli("sim", "--schema")).out).properties.digest).toBeDefined();
    const { out } = await cli("sim", "--help", "--all");
    expect(out).toContain("lost-actor-state");
    expect(out).toContain("--plant no-epochs");
  });
});

describe("index lists, ledgers and reports of sim", () => {
  test("parseIndexes reads back what formatIndexes writes", async () => {
    await fc.assert(
      fc.property(fc.uniqueArray(fc.nat(200)), (indexes) => {
        const ascending = [...indexes].sort((a, b) => a - b);
        expect(parseIndexes("--x", formatIndexes(ascending))).toEqual(ascending);
      }),
    );
    expect(formatIndexes([0, 1, 2, 5])).toBe("0-2,5");
    expect(formatIndexes([])).toBe("none");
  });

  test("--ledger runs the seeds that are not recorded yet, and prints the totals", async () => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-ledger-"));
    const file = path.join(dir, "ledger.jsonl");
    const flags = ["--minutes", "0.02", "--seeds", "2", "--ledger", file, "--json"];
    const run = () => cli(...REGISTER, ...flags);
    const first = await run();
    const second = await run();
    expect([first, second].map(({ out }) => JSON.parse(out).firstSeed)).toEqual([1, 3]);
    expect(second.err).toMatch(/ledger +0\.0 virtual hours in 2 runs, 0\.00 % of a year; 0 viol/);
    const lines = fs.readFileSync(file, "utf8").trimEnd().split("\n");
    expect(JSON.parse(lines[1]!)).toMatchObject({ scenario: "register", firstSeed: 3, seeds: 2 });
    const chosen = await cli(...REGISTER, "--seed", "1", "--ledger", file);
    expect(chosen).toMatchObject({ exit: 64 });
    fs.appendFileSync(file, "{}\n");
    const refused = await run();
    expect(refused).toMatchObject({ exit: 64 });
    expect(refused.err).toContain("ledger.jsonl:3 is not a valid ledger entry");
    fs.rmSync(dir, { recursive: true });
  });

  test("a report has a timeline of the faults and the nodes' activity", async () => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-sim-"));
    const out = path.join(dir, "report");
    const outcome = await cli("sim", "--scenario", "scale-out", ...SHORT, "--out", out, "--json");
    expect(outcome.err).toContain(`report: ${path.join(out, "report.html")}`);
    const { rows } = JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8"));
    const [{ benchmark, operations, intervals, events }] = rows;
    expect(benchmark).toBe("seed 1");
    const requested = JSON.parse(outcome.out).operations;
    expect(operations).toBeGreaterThan(requested / 2);
    expect(operations).toBeLessThanOrEqual(requested);
    expect(intervals.length).toBeGreaterThan(5);
    // "plan" events are steps of a ring change, and "pull" events are transfers of key ranges.
    const kinds = new Set(events.map(({ kind }: { readonly kind: string }) => kind.split(" ")[0]));
    expect([...kinds]).toEqual(expect.arrayContaining(["fault", "plan", "pull"]));
    fs.rmSync(dir, { recursive: true });
  });
});
