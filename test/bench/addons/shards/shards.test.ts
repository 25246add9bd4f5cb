// Tests `run --shard` and `run --merge` on engines of planted speed, with imitated machines.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import { computeSetVerdict } from "../../../../reports/analysis/verdict.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { parseResult } from "../../../../reports/stored/read.ts";
import { Random } from "../../../../workloads/random.ts";
import { createFakeExecutor, type FakeOptions } from "../../../support/fake-executor.ts";
import { cliWith } from "../../cli/run-cli.ts";

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** Values that are derived from their keys need no pool, which each new seed would have to fill. */
const WORKLOAD = "records: 20, operations: 200, properties: {dataintegrity: true}";
const TWO_ENGINES = `engine: [lsm, hashlog]\nworkload: {name: workloadc, ${WORKLOAD}}`;
const TWO_WORKLOADS = TWO_ENGINES.replace("workloadc", "[workloadb, workloadc]");
const CLAIM = "claims: [hashlog opsPerSec > lsm]";

/** `hashlog` is 15 % faster than the other engines, and each run varies by up to 2 %. */
function plantSpeed({ engine, seed, index }: PlannedRun): number {
  const noise = new Random(seed).split(index).nextDouble();
  return (engine === "hashlog" ? 1150 : 1000) * (0.98 + 0.04 * noise);
}

function createSweep(text: string) {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-shards-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true, force: true }));
  const at = (...names: string[]) => path.join(dir, ...names);
  const file = at("sweep.yaml");
  fs.writeFileSync(file, text);
  const run = async (args: readonly string[], options: FakeOptions = {}) => {
    const { executeTrial, trials } = createFakeExecutor({ opsPerSec: plantSpeed, ...options });
    const outcome = await cliWith({ executeTrial }, "run", file, ...args);
    return { ...outcome, runs: trials.flatMap(({ runs }) => runs) };
  };
  return {
    at,
    file,
    run,
    shard(shard: string, machine: string, options: FakeOptions & { out?: string } = {}) {
      vi.stubEnv("RINGBENCH_MACHINE", machine);
      return run(["--shard", shard, "--out", at(options.out ?? `s${shard[0]}`)], options);
    },
    merge: (...inputs: string[]) => {
      return run(["--merge", ...inputs.map((input) => at(input)), "--out", at("all")]);
    },
    read: (out = "all") => parseResult(fs.readFileSync(at(out, "result.json"), "utf8")),
    editJournal(out: string, edit: (text: string) => string) {
      const journal = at(out, "runs.jsonl");
      fs.writeFileSync(journal, edit(fs.readFileSync(journal, "utf8")));
    },
  };
}

/** Leaves half a line, as a shard does that is killed while it writes. */
const cutLastRun = (text: string) => text.slice(0, -100);

function listPlaces(result: Result): string[][][] {
  const sets = buildComparisonSets([result], listReportSubjects([result], [""]));
  return sets.map((set) => {
    const { places } = computeSetVerdict(set);
    return places.map((place) => place.map(({ group }) => group.subject.name).sort());
  });
}

function countMachines({ rows }: Result, repeat: number): number {
  return new Set(rows.filter(({ run }) => run === repeat).map(({ machine }) => machine)).size;
}

test("a shard slowed by 30 % separates no equal engines, and hides no lead of 15 %", async () => {
  const engines = `engine: [lsm, memory, hashlog]\nworkload: {name: workloadc, ${WORKLOAD}}`;
  const sweep = createSweep(`repeat: 6\n${engines}\n${CLAIM}`);
  const slow = { opsPerSec: (run: PlannedRun) => 0.7 * plantSpeed(run) };
  expect((await sweep.shard("1/3", "first-host")).exit).toBe(0);
  expect((await sweep.shard("2/3", "second-host", slow)).exit).toBe(0);
  expect((await sweep.shard("3/3", "third-host")).exit).toBe(0);
  expect(fs.existsSync(sweep.at("s1", "result.json"))).toBe(false);

  const merged = await sweep.merge("s3", "s1/runs.jsonl", "s2");
  expect(merged).toMatchObject({ exit: 0, runs: [] });
  expect(merged.out).toContain("The runs come from 3 machines");
  const result = sweep.read();
  expect(listPlaces(result)).toEqual([[["hashlog"], ["lsm", "memory"]]]);
  expect(result.claims![0]!.measured).toBeCloseTo(1.15, 1);
  expect([1, 2, 3, 4, 5, 6].map((repeat) => countMachines(result, repeat))).toEqual([
    1, 1, 1, 1, 1, 1,
  ]);
  expect(JSON.stringify(result)).not.toContain("-host");
  expect(fs.readFileSync(sweep.at("all", "rows.csv"), "utf8")).toContain(result.rows[0]!.machine);

  await sweep.run(["--out", sweep.at("one")]);
  const alone = sweep.read("one");
  const identify = ({ rows }: Result) => rows.map(({ engine, run }) => [engine, run]);
  expect(identify(result)).toEqual(identify(alone));
  expect(result.claims![0]!.verdict).toBe("holds");
  expect(result.claims![0]!.measured).toBeCloseTo(alone.claims![0]!.measured!, 4);
});

test("a merge without a shard exits with 2, and prints the missing commands", async () => {
  const sweep = createSweep(`repeat: 6\n${TWO_ENGINES}\n${CLAIM}`);
  await sweep.shard("1/3", "a");
  await sweep.shard("3/3", "c");
  sweep.editJournal("s3", cutLastRun);
  const partial = await sweep.merge("s1", "s2", "s3");
  expect(partial.exit).toBe(2);
  expect(partial.out).toContain("no shard finished 3 of 6 blocks");
  expect(partial.out).toContain("verdicts are provisional");
  const report = await cliWith({}, "report", sweep.at("all"), "--claims", sweep.file);
  expect(report.exit).toBe(2);
  const gate = await cliWith({}, "gate", "compare", sweep.at("all"), "--metrics", "errors = 0");
  expect(gate.err).toContain("lacks 3 of 6 blocks");
  expect(gate.exit).not.toBe(0);
  expect(fs.readFileSync(sweep.at("all", "report.html"), "utf8")).toContain("(provisional:");
  expect(partial.err.match(/--shard .*/g)).toEqual([
    `--shard 2/3 --out ${sweep.at("s2")}`,
    `--shard 3/3 --out ${sweep.at("s3")}`,
  ]);
  expect(sweep.read().partial).toBe(true);
  expect(sweep.read().rows.map(({ run }) => run)).toEqual([1, 3, 4, 1, 3, 4]);

  await sweep.shard("2/3", "b");
  expect((await sweep.shard("3/3", "c")).runs).toHaveLength(1);
  expect((await sweep.merge("s1", "s2", "s3")).exit).toBe(0);
  // Fewer shards must not replace the complete result.
  expect(await sweep.merge("s1")).toMatchObject({ exit: 64 });
  expect(sweep.read()).toMatchObject({ partial: false, merge: { missingBlockCount: 0 } });
});

test("a shard that resumes on another machine starts only its unfinished block again", async () => {
  const sweep = createSweep(`repeat: 3\n${TWO_ENGINES}`);
  await sweep.shard("1/1", "a");
  sweep.editJournal("s1", cutLastRun);
  expect((await sweep.shard("1/1", "b")).runs.map(({ repeat }) => repeat)).toEqual([3, 3]);
  // Each machine has now measured one run of the block, which is still not a block.
  sweep.editJournal("s1", cutLastRun);
  expect((await sweep.merge("s1")).exit).toBe(2);
  expect((await sweep.shard("1/1", "a")).runs).toHaveLength(2);
  expect((await sweep.shard("1/1", "c")).runs).toEqual([]);
  expect((await sweep.merge("s1")).exit).toBe(0);
  expect(Object.keys(sweep.read().merge!.machines)).toHaveLength(1);
});

test("a block that was measured twice counts once, with its first attempt", async () => {
  const sweep = createSweep(`repeat: 1\n${TWO_ENGINES}`);
  await sweep.shard("1/1", "a", { opsPerSec: () => 500, out: "late" });
  await sweep.shard("1/2", "b", { opsPerSec: () => 2000, out: "early" });
  sweep.editJournal("early", (text) => text.replaceAll(/"at":"\d{4}/g, '"at":"2001'));
  for (const inputs of [
    ["late", "early"],
    ["early", "late", "early"],
  ]) {
    expect((await sweep.merge(...inputs)).exit).toBe(0);
    expect(sweep.read().rows.map(({ opsPerSec }) => Math.round(opsPerSec))).toEqual([2000, 2000]);
  }
});

test("a failed run fails the merge, until its shard has measured it again", async () => {
  const sweep = createSweep(`repeat: 4\n${TWO_ENGINES}`);
  const onRun = ({ engine, repeat }: PlannedRun) => {
    if (engine === "hashlog" && repeat === 2) throw new Error("planted failure");
  };
  expect((await sweep.shard("1/1", "a", { onRun })).exit).toBe(70);
  const failed = await sweep.merge("s1");
  expect(failed.exit).toBe(70);
  expect(failed.err).toContain("planted failure");
  expect(failed.out).not.toContain("The verdicts omit");
  expect(listPlaces(sweep.read())).toEqual([[]]);
  expect((await sweep.shard("1/1", "a")).runs).toHaveLength(1);
  const retried = await sweep.merge("s1");
  expect(retried.exit).toBe(0);
  expect(retried.out).toMatch(/The verdicts omit 1 failed run.*planted\s+failure/s);
});

test("a shard without work exits with 0, and leaves a journal to collect", async () => {
  const sweep = createSweep(`repeat: 1\n${TWO_ENGINES}\n${CLAIM}`);
  const idle = await sweep.shard("2/2", "b");
  expect(idle).toMatchObject({ exit: 0, runs: [] });
  expect(idle.err).toContain("shard 2/2 has no work");
  const merged = await sweep.merge("s2/runs.jsonl");
  expect(merged.exit).toBe(2);
  expect(merged.err).toContain("--shard 1/2");
});

test("the merge refuses other plans, builds, code and versions, and damaged journals", async () => {
  const sweep = createSweep(`repeat: 2\n${TWO_ENGINES}`);
  await sweep.shard("1/2", "a");
  await sweep.shard("2/2", "b");
  const original = fs.readFileSync(sweep.at("s2", "runs.jsonl"), "utf8");
  const cases: [edit: (text: string) => string, message: string][] = [
    [(text) => text.replace('"records":20', '"records":30'), "the runs differ in workload"],
    [(text) => text.replace('"build":"', '"build":"0'), "another build of ringbench"],
    [(text) => text.replaceAll('"engineVersion":"', "$&new"), "different versions of lsm"],
    [
      (text) => text.replaceAll('"engineVersion":', '"nativeClients":"threads",$&'),
      "the shards measured lsm differently: some runs called the driver from JavaScript",
    ],
    [(text) => text.replace('"row":{', '"row":'), "runs.jsonl:2: this is not a line"],
    [(text) => text.replace(/,"shard":\{.*?\}/, ""), "was written without --shard"],
  ];
  for (const [edit, message] of cases) {
    sweep.editJournal("s2", () => edit(original));
    const refused = await sweep.merge("s1", "s2");
    expect(refused.err).toContain(message);
    expect(refused.exit).toBe(64);
  }
  sweep.editJournal("s2", () => `\uFEFF${original.replaceAll("\n", "\r\n")}`);
  expect((await sweep.merge("s1", "s2")).exit).toBe(0);

  const engine = sweep.at("mine.ts");
  const source = `import { loadEngine } from ${JSON.stringify(path.resolve("engines/registry.ts"))};
export default { ...(await loadEngine("memory")), name: "mine" };`;
  fs.writeFileSync(engine, source);
  const own = createSweep(`engine: ${engine}\nworkload: {name: workloadc, ${WORKLOAD}}`);
  expect((await own.shard("1/1", "a")).exit).toBe(0);
  fs.appendFileSync(engine, "\n// edited");
  expect((await own.merge("s1")).err).toContain(`another version of ${engine}`);
});

test("shards, merges and whole runs do not write to each other's folders", async () => {
  const sweep = createSweep(`repeat: 2\n${TWO_ENGINES}`);
  await sweep.shard("1/2", "a");
  await sweep.run(["--out", sweep.at("all")]);
  const readFiles = () => {
    return ["s1/runs.jsonl", "all/runs.jsonl", "all/result.json"].map((name) => {
      return fs.readFileSync(sweep.at(name), "utf8");
    });
  };
  const before = readFiles();
  expect((await sweep.shard("2/2", "a", { out: "s1" })).err).toContain("belongs to shard 1/2");
  expect((await sweep.shard("2/2", "a", { out: "all" })).exit).toBe(64);
  expect((await sweep.run(["--out", sweep.at("s1")])).exit).toBe(64);
  expect((await sweep.merge("s1")).exit).toBe(64);
  expect(readFiles()).toEqual(before);
});

test("a merge does not replace that of another experiment with some equal rows", async () => {
  const sweep = createSweep(`target: sim\n${TWO_ENGINES}`);
  await sweep.shard("1/1", "a");
  await sweep.merge("s1");
  fs.writeFileSync(sweep.file, `target: sim\n${TWO_ENGINES.replace("hashlog", "memory")}`);
  await sweep.shard("1/1", "a", { out: "other" });
  // The fake dates its rows, unlike a simulation.
  const date = `"measuredAt":"${sweep.read().rows[0]!.measuredAt}"`;
  sweep.editJournal("other", (text) => text.replaceAll(/"measuredAt":"[^"]*"/g, date));
  expect((await sweep.merge("other")).err).toContain("already contains a result");
});

test("a missing command does not use the folder of a shard with another count", async () => {
  const sweep = createSweep(`repeat: 3\n${TWO_ENGINES}`);
  await sweep.shard("1/3", "a");
  await sweep.shard("2/2", "b");
  sweep.editJournal("s2", cutLastRun);
  expect((await sweep.merge("s1", "s2")).err).toContain(`2/3 --out ${sweep.at("s2-of-3")}`);
});

test("a missing command allows the commands of faults, which the merge does not run", async () => {
  const fault = "faults: [{kind: command, run: [absent-program], at: 1s}]";
  const sweep = createSweep(`target: processes\n${TWO_ENGINES}\n${fault}`);
  await sweep.shard("2/2", "b");
  expect((await sweep.merge("s2")).err).toContain("--allow-commands --shard 1/2");
});

test("a split makes more blocks, and nothing is ranked or claimed across it", async () => {
  const sweep = createSweep(`repeat: 3\n${TWO_ENGINES}\nsplit: [engine]`);
  expect((await sweep.run(["--dry-run"])).out).toMatch(/6 blocks; the longest takes about \d/);
  const first = await sweep.shard("1/2", "a");
  expect(first.runs.map(({ engine, repeat }) => `${engine} ${repeat}`)).toEqual([
    ...["lsm 1", "lsm 3", "hashlog 2"],
  ]);
  await sweep.shard("2/2", "b");
  await sweep.merge("s1", "s2");
  expect(listPlaces(sweep.read())).toEqual([[], []]);

  fs.appendFileSync(sweep.file, `\n${CLAIM}`);
  const message = "sweep.yaml:5:10: the claim compares engine hashlog with engine lsm";
  expect((await sweep.merge("s1", "s2")).err).toContain(message);
  const report = await cliWith({}, "report", sweep.at("all"), "--claims", sweep.file);
  expect(report.err).toContain("the claim compares engine hashlog with engine lsm");
  const misspelt = await createSweep(`${TWO_ENGINES}\nsplit: engin`).run(["--dry-run"]);
  expect(misspelt.err).toMatch(/sweep.yaml:3:8: split must name .*engine/);
});

test("the machines of a split do not widen the interval of a claim", async () => {
  const measure = async (slowdown: number) => {
    const sweep = createSweep(`repeat: 3\n${TWO_WORKLOADS}\nsplit: workload\n${CLAIM}`);
    await sweep.shard("1/2", "a");
    await sweep.shard("2/2", "b", { opsPerSec: (run) => plantSpeed(run) / slowdown });
    await sweep.merge("s1", "s2");
    return sweep.read().claims![0]!.interval!;
  };
  const equal = await measure(1);
  const unequal = await measure(2);
  expect(unequal[0]).toBeCloseTo(equal[0], 3);
  expect(unequal[0]).toBeGreaterThan(1);
});

test("runs in virtual time go to any shard, and are ranked together", async () => {
  const sweep = createSweep(`repeat: 3\ntarget: sim\n${TWO_ENGINES}\nsplit: engine\n${CLAIM}`);
  for (const shard of ["1/5", "2/5", "3/5", "4/5", "5/5"]) {
    expect((await sweep.shard(shard, shard)).runs.length).toBeGreaterThan(0);
  }
  expect((await sweep.merge("s1", "s2", "s3", "s4", "s5")).exit).toBe(0);
  expect(listPlaces(sweep.read())[0]).toHaveLength(2);
});

test("a result from unequal machines, or from shards that shared one, says so", async () => {
  const sweep = createSweep(`repeat: 3\n${TWO_ENGINES}`);
  vi.spyOn(os, "loadavg").mockReturnValue([2000, 0, 0]);
  await sweep.shard("1/3", "a");
  vi.spyOn(os, "loadavg").mockReturnValue([1000, 0, 0]);
  await sweep.shard("2/3", "a");
  vi.spyOn(os, "totalmem").mockReturnValue(os.totalmem() + 2 ** 36);
  await sweep.shard("3/3", "b");
  for (const [i, used] of [2000, 1000, 1000].entries()) {
    const warnings = `"warnings":["the machine was busy: other programs used ${used} cores"]`;
    sweep.editJournal(`s${i + 1}`, (text) => text.replace(/"warnings":\[[^\]]*\]/, warnings));
  }
  const { out } = await sweep.merge("s1", "s2", "s3");
  expect(out).toContain("The machines differ: memory");
  expect(out.match(/used \d+/g)).toEqual(["used 2000"]);
  expect(out).not.toContain("at the same time");
  expect(sweep.read().environment.cpuModel).toContain("2 kinds of machine");
  sweep.editJournal("s2", (text) => text.replace(/"startedAt":"\d{4}/, '"startedAt":"2001'));
  expect((await sweep.merge("s1", "s2", "s3")).out).toContain("ran at the same time on 1 machine");
});

test("--dir holds the stores, and a network file system causes a warning", async () => {
  const sweep = createSweep(TWO_ENGINES);
  const { readFileSync } = fs;
  const shared = fs.realpathSync(sweep.at());
  vi.spyOn(fs, "readFileSync").mockImplementation(((file: string, encoding: "utf8") => {
    const mounts = `server:/export ${shared} nfs4 rw 0 0\n/dev/sdb ${shared}/local ext4 rw 0 0\n`;
    return file === "/proc/self/mounts" ? mounts : readFileSync(file, encoding);
  }) as typeof readFileSync);
  const args = ["--shard", "1/1", "--out"];
  expect((await sweep.run([...args, sweep.at("s1")])).err).toContain("nfs4, a network file system");
  fs.mkdirSync(sweep.at("local"));
  const local = await sweep.run([...args, sweep.at("s2"), "--dir", sweep.at("local")]);
  expect(local.err).not.toContain("network file system");
  await sweep.merge("s2");
  expect(sweep.read().environment.fileSystem).toBe("ext4");
});

test.each([
  [["--shard", "0/3", "--dry-run"], "numbered from 1 to 3"],
  [["--shard", "4/3", "--dry-run"], "numbered from 1 to 3"],
  [["--shard", "2", "--dry-run"], "such as 2/5"],
  [["--shard", "1/3"], "--shard requires a folder"],
  [["--shard", "1/3", "--merge", "x"], "--shard does not apply"],
])("run %j is refused", async (args, message) => {
  const refused = await createSweep(TWO_ENGINES).run(args);
  expect(refused.err).toContain(message);
  expect(refused.exit).toBe(64);
});

test.each(["target: remote\naddresses: [db.invalid:7000]", "store: redis://:secret@db.invalid"])(
  "--shard refuses a store that all shards would load: %j",
  async (store) => {
    const sweep = createSweep(`${store}\nworkload: workloadc`);
    // A dry run connects to nothing.
    const refused = await sweep.run(["--shard", "1/2", "--dry-run"]);
    expect(refused.err).toContain("all shards would load the running store");
    expect(refused.err).not.toContain("secret");
  },
);
