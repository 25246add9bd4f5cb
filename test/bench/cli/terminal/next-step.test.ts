// Runs the command that each measuring command suggests, as a shell would split it.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { FakeOptions } from "../../../support/fake-executor.ts";
import { createTimedExecutor } from "../../../support/timed-executor.ts";
import { newDir } from "../new-dir.ts";
import { withOneDataSet } from "../one-data-set.ts";
import { type CliOutcome, cli, cliWith, fakeCli } from "../run-cli.ts";

const ENGINES = "engines --engines lsm,hashlog --benchmarks fillseq --records 100".split(" ");
const CHOOSE = "choose --engines lsm,hashlog --data 100kB --seconds 1".split(" ");
const LSM_AHEAD: FakeOptions = { opsPerSec: ({ engine }) => (engine === "lsm" ? 200 : 100) };

// Suggested folders are relative to the working directory.
const startDir = process.cwd();
beforeEach(() => process.chdir(newDir()));
afterEach(() => process.chdir(startDir));

interface Finished extends CliOutcome {
  /** The arguments of the command, to which a suggestion may refer. */
  readonly args?: readonly string[];
}

async function runWith(options: FakeOptions, ...args: string[]): Promise<Finished> {
  // With the real clock, a race would have as many rounds as the machine manages.
  const { executeTrial, clock } = withOneDataSet(createTimedExecutor(options));
  return { ...(await cliWith({ executeTrial, clock }, ...args)), args };
}

/** Returns the arguments of the only suggestion, which must be the last line of its stream. */
function readNext({ out, err, args = [] }: Finished): string[] {
  expect(`${out}${err}`.match(/next, to /g), `${out}${err}`).toHaveLength(1);
  const pattern = /next, to [^:]+: (ringbench|add|use) (.*)\n$/;
  const [, kind, line] = (pattern.exec(out) ?? pattern.exec(err))!;
  const printed = execFileSync("sh", ["-c", `printf '%s\\n' ${line}`], { encoding: "utf8" });
  const words = printed.trimEnd().split("\n");
  if (kind === "ringbench") return words;
  if (kind === "add") return [...args, ...words];
  const isReplaced = (arg = "") => arg.startsWith("--") && words.includes(arg);
  return [...args.filter((arg, i) => !isReplaced(arg) && !isReplaced(args[i - 1])), ...words];
}

test("too few runs lead to more runs in a new folder, and a verdict to its charts", async () => {
  const first = await runWith(LSM_AHEAD, ...ENGINES, "--out", "it's here/", "--save", "a.yaml");
  const more = readNext(first);
  expect(more).toEqual([...ENGINES, "--out", "it's here-2", "--repeat", "3"]);
  const charts = readNext(await runWith(LSM_AHEAD, ...more));
  expect(charts).toEqual(["charts", "it's here-2", "--out", "it's here-2-charts"]);
  expect(await cli(...charts)).toMatchObject({ exit: 0 });
  expect(readNext(await fakeCli("run", "a.yaml", "--out", "b"))).toEqual(more.with(-3, "b-2"));
});

test("an inconclusive result leads to the number of runs that its verdict names", async () => {
  const noisy: FakeOptions = {
    opsPerSec: ({ engine, repeat }) => (engine === "lsm" ? [100, 120, 140][repeat % 3]! : 100),
  };
  const outcome = await runWith(noisy, ...ENGINES, "--repeat", "3", "--out", "a");
  const [, needed] = /^About (\d+) runs of each would decide\.$/m.exec(outcome.out)!;
  expect(readNext(outcome).join(" ")).toContain(`--repeat ${needed} `);
});

test("with several open workloads, the verdict and the flag have the same number", async () => {
  const opsPerSec: FakeOptions["opsPerSec"] = ({ engine, repeat, workload }) => {
    const rates = workload.name === "fillseq" ? [105, 120, 135] : [100, 120, 140];
    return engine === "lsm" ? rates[repeat % 3]! : 100;
  };
  const args = ENGINES.map((arg) => arg.replace("fillseq", "fillseq,fillrandom"));
  const outcome = await runWith({ opsPerSec }, ...args, "--repeat", "3", "--out", "a");
  const counts = [...outcome.out.matchAll(/bout\s(\d+)\sruns/g)].map(([, count]) => count);
  expect(counts).toHaveLength(1);
  expect(readNext(outcome).join(" ")).toContain(`--repeat ${counts[0]} `);
});

test("without --out, the next command writes a report; --json stays pure", async () => {
  fs.mkdirSync("results/engines", { recursive: true });
  const outcome = await runWith(LSM_AHEAD, ...ENGINES, "--repeat", "3", "--json");
  expect(JSON.parse(outcome.out).rows).toHaveLength(6);
  expect(outcome.err).toContain("and get a report: ");
  expect(await fakeCli(...readNext(outcome))).toMatchObject({ exit: 0 });
  expect(fs.existsSync("results/engines-2/report.html")).toBe(true);
});

test("a command that is too long for a line is suggested by the flags to add", async () => {
  const first = await runWith(LSM_AHEAD, ...ENGINES);
  expect(first.err + first.out).toMatch(
    /next, to [^:]+ and get a report: add --repeat 3 --out results\/engines\n/,
  );
  const second = await runWith(LSM_AHEAD, ...readNext(first));
  expect(second.out).toMatch(/^lsm was the fastest, /m);
  expect(fs.existsSync("results/engines/report.html")).toBe(true);
});

test("a long command that changes a flag is suggested by the flags to use", async () => {
  const { out, err } = await runWith(LSM_AHEAD, ...ENGINES, "--repeat", "1");
  expect(err + out).toMatch(/next, to [^:]+: use --repeat 3 --out results\/engines\n/);
});

test("the flags to add also work on a command that has saved itself", async () => {
  const next = readNext(await runWith(LSM_AHEAD, ...ENGINES, "--save", "a.yaml"));
  const { exit, err } = await runWith(LSM_AHEAD, ...next);
  expect(exit, err).toBe(0);
});

test("after --out, a long command is given in full", async () => {
  const { out, err } = await runWith(LSM_AHEAD, ...ENGINES, "--out", "a");
  const [line] = /next, to .*/.exec(out + err)!;
  expect(line).toContain(`: ringbench ${ENGINES.join(" ")} `);
  expect(line.length).toBeGreaterThan(100);
});

test("a failed run gets no suggestion", async () => {
  const onRun = () => Promise.reject(new Error("broken"));
  const { exit, out, err } = await runWith({ onRun }, ...ENGINES, "--out", "a");
  expect(exit).toBe(70);
  expect(out + err).not.toContain("next, to");
});

test("a sweep leads to its charts", async () => {
  const workload = "workload: { name: workloadc, records: 10, operations: 10, value: [1, 2, 4] }";
  fs.writeFileSync("sweep.yaml", `engine: [lsm, hashlog]\n${workload}\n`);
  const next = readNext(await fakeCli("run", "sweep.yaml", "--out", "a"));
  expect(next).toEqual(["charts", "a", "--out", "a-charts"]);
  expect(await cli(...next)).toMatchObject({ exit: 0 });
});

test("start leads to choose, and to quorum", async () => {
  const args = "start --engines lsm --seconds 1 --quorum-operations 0".split(" ");
  const { out, exit } = await runWith({ opsPerSec: () => 100 }, ...args);
  const steps = out
    .match(/^next, to .*\n/gm)!
    .map((line) => readNext({ out: line, err: "", exit }));
  expect(steps.map(([command]) => command)).toEqual(["choose", "quorum"]);
  for (const next of steps) expect(await fakeCli(...next, "--dry-run")).toMatchObject({ exit: 0 });
});

test("choose leads to tuning the winner with its settings, and that to the charts", async () => {
  const settings = ["--setting", "lsm.compress=false", "--growth", "off"];
  const next = readNext(await runWith(LSM_AHEAD, ...CHOOSE, ...settings));
  expect(next).toEqual(expect.arrayContaining(["lsm compress=false", "--try", "100kB"]));
  const charts = readNext(await runWith(LSM_AHEAD, ...next));
  expect(charts[0]).toBe("charts");
  expect(await cli(...charts)).toMatchObject({ exit: 0 });
});

test("an open choice leads to a longer run of its candidates, with their settings", async () => {
  const opsPerSec: FakeOptions["opsPerSec"] = ({ engine, repeat }) => {
    if (engine === "memory") return 10;
    return engine === "lsm" ? 300 + 150 * (repeat % 2) : 250 - 50 * (repeat % 2);
  };
  const args = "choose --engines lsm,memory,hashlog --data 100kB --seconds 1 --growth off";
  const settings = "--setting lsm.compress=false --setting memory.fileSizeBytes=64MiB";
  const outcome = await runWith({ opsPerSec }, ...`${args} ${settings}`.split(" "), "--json");
  const next = readNext(outcome);
  // The terminal leaves the duration to the suggestion, but the stored answer names it.
  const { text } = JSON.parse(outcome.out).answer;
  const [, seconds] = /--seconds (\d+) would probably decide/.exec(text)!;
  expect(next).toEqual(expect.arrayContaining(["lsm,hashlog", "lsm.compress=false", seconds]));
  expect(await fakeCli(...next, "--dry-run")).toMatchObject({ exit: 0 });
});

test("an undecided choice leads to the default duration if useless, never to tuning", async () => {
  const suggest = async (high: number) => {
    const opsPerSec: FakeOptions["opsPerSec"] = ({ engine, repeat }) => {
      return (repeat % 2 === 0) === (engine === "lsm") ? high : 100;
    };
    const args = "choose --engines lsm,hashlog --data 100kB --growth off --seconds 1".split(" ");
    return readNext(await runWith({ opsPerSec }, ...args)).join(" ");
  };
  expect(await suggest(400)).toContain("--seconds 120");
  expect(await suggest(130)).not.toMatch(/--try|--seconds 120/);
});

test("quorum without limits leads to a recommendation", async () => {
  const args = "quorum --n 1 --operations 100 --records 100".split(" ");
  const next = readNext({ ...(await cli(...args)), args });
  const { exit, out } = await cli(...next);
  expect(exit).toBe(0);
  expect(out).toMatch(/^1 {2}1 \* .*\n\nRecommended: R=1 W=1 with N=1,/m);
});

test("ycsb load leads to a run that ends, and that keeps the export of the load", async () => {
  const load = "ycsb load --engine hashlog --dir data -p recordcount=10 -p exportfile=out.txt";
  const core = ["-p", "workload=site.ycsb.workloads.CoreWorkload"];
  const next = readNext(await cli(...load.split(" "), ...core, "-threads", "2", "-s"));
  const exported = fs.readFileSync("out.txt", "utf8");
  expect(await cli(...next)).toMatchObject({ exit: 0, out: "" });
  expect(fs.readFileSync("out.txt", "utf8")).toBe(exported);
  expect(fs.readFileSync("out-2.txt", "utf8")).toContain("[READ], Operations");
});
