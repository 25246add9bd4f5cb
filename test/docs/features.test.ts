// Runs every cell of the table in docs/reference/features.md at a tiny size, on real engines. A
// cell that says "yes" must measure with its feature, and any other must refuse it.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import type { PlannedRun } from "../../bench/plan/planned-run.ts";
import * as library from "../../bench/public.ts";
import type { ExecuteTrial } from "../../bench/run/execute-trial.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { parseResult } from "../../reports/stored/read.ts";
import { writeFakeRival } from "../bench/addons/rivals/fake-rival.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { cli, cliWith } from "../bench/cli/run-cli.ts";
import { hasProgram } from "../skips/skips.ts";
import { writeEngineVariant } from "../support/changed-engine.ts";
import { executeInProcess } from "../support/fake-executor.ts";

const PAGE = fs.readFileSync("docs/reference/features.md", "utf8");
const [HEADER, , ...TABLE] = PAGE.split("\n")
  .filter((line) => line.startsWith("|"))
  .map((line) => line.split("|").map((cell) => cell.trim().replace(/^\[(.*)\]\(.*\)$/, "$1")));
const COMMANDS = HEADER!.slice(3, -1).map((cell) => cell.replaceAll("`", ""));

const TINY: Readonly<Record<string, string>> = {
  engines: "--engines memory --records 50 --operations 100",
  choose: "--engines memory --seconds 1",
  start: "--engines memory --seconds 1 --quorum-operations 0",
  quorum: "--n 1 --operations 100 --clients 2",
};
const EXPERIMENT = { engine: "memory", load: { clients: 1 } };
const WORKLOAD = { name: "workloadc", records: 50, operations: 100 };

const files = { ycsb: "", code: "", trace: "", model: "", engine: "", rival: "" };

beforeAll(async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-features-"));
  const write = (name: string, text: string) => {
    fs.writeFileSync(path.join(dir, name), text);
    return path.join(dir, name);
  };
  files.ycsb = write("mine", "recordcount=50\nreadproportion=0.9\nupdateproportion=0.1\n");
  files.code = path.resolve("docs/examples/shop-workload.ts");
  const lines = Array.from({ length: 400 }, (_, i) => {
    return `${i / 1000},${i % 10 === 0 ? "set" : "get"},k${(i * 7) % 40},20\n`;
  });
  files.trace = write("trace.csv", `timestamp,op,key,size\n${lines.join("")}`);
  files.model = path.join(dir, "model.json");
  const { exit, err } = await cli("trace", files.trace, "--save-model", files.model);
  expect(exit, err).toBe(0);
  files.engine = writeEngineVariant(dir, "mine", "{}");
  files.rival = `"${writeFakeRival(dir)}" finds-all`;
  return () => fs.rmSync(dir, { recursive: true });
});

interface Feature {
  /** The settings of an experiment, besides the tiny defaults. */
  readonly settings: () => object;
  readonly getFlags: (command: string) => string[];
  /** Whether a row was measured with the feature. */
  readonly isShownBy: (row: Row, result: Result) => boolean;
}

function createWorkloadFeature(getName: () => string, benchmark: string, isSized = false): Feature {
  return {
    settings: () => ({ workload: { ...WORKLOAD, name: getName() } }),
    getFlags: (command) => {
      const data = command === "choose" && !isSized ? ["--data", "20KB"] : [];
      return ["--workload", getName(), ...data];
    },
    isShownBy: (row) => row.benchmark.includes(benchmark),
  };
}

const READS = ["--workload", "workloadc"];

function withReads(command: string, ...flags: string[]): string[] {
  const workload = { engines: READS, choose: [...READS, "--data", "20KB"] }[command] ?? [];
  return [...workload, ...flags];
}

const FEATURES: Readonly<Record<string, Feature>> = {
  "named workload": createWorkloadFeature(() => "workloadb", "workloadb"),
  "YCSB file": createWorkloadFeature(() => files.ycsb, "ycsb:mine", true),
  "workload file": createWorkloadFeature(() => files.code, "shop-workload"),
  trace: createWorkloadFeature(() => files.trace, "trace", true),
  "trace model": createWorkloadFeature(() => files.model, "trace", true),
  "a steady benchmark of db_bench, such as `readrandom`": createWorkloadFeature(
    () => "readrandom",
    "readrandom",
  ),
  "fills, and sequences on one store": {
    settings: () => ({ workload: { ...WORKLOAD, name: ["fillseq", "readseq"], sequence: true } }),
    getFlags: () => ["--benchmarks", "fillseq,readseq"],
    isShownBy: (row) => row.benchmark === "readseq" && row.operations === 50,
  },
  "fixed rate": {
    settings: () => ({ load: { rate: 500 } }),
    getFlags: (command) => withReads(command, "--rate", "500"),
    isShownBy: ({ loop }) => loop.kind === "open" && loop.ratePerSec === 500,
  },
  "replay at recorded times": {
    settings: () => ({ workload: files.trace, load: { speed: 2 } }),
    getFlags: () => ["--workload", files.trace, "--speed", "2"],
    isShownBy: ({ loop }) => loop.kind === "open" && loop.speed === 2,
  },
  "set time": {
    settings: () => ({ workload: { ...WORKLOAD, operations: "1G", time: "50ms" } }),
    getFlags: (command) => {
      if (command === "quorum") return ["--time", "50ms", "--target", "process"];
      const isTimed = TINY[command]!.includes("--seconds");
      return withReads(command, ...(isTimed ? [] : ["--time", "50ms", "--operations", "1G"]));
    },
    isShownBy: (row) => row.endedByTime === true,
  },
  "your own engine": {
    settings: () => ({ engine: files.engine }),
    getFlags: (command) => {
      if (command === "quorum") return ["--engine", files.engine, "--target", "process"];
      return withReads(command, "--engines", files.engine);
    },
    isShownBy: (row) => row.engine.includes("mine"),
  },
  cluster: {
    settings: () => ({ cluster: { nodes: 2 } }),
    getFlags: (command) => withReads(command, command === "quorum" ? "--n" : "--nodes", "2"),
    isShownBy: (row) => row.cluster?.nodes === 2,
  },
  database: {
    settings: () => ({ engine: undefined, store: { start: "redis" } }),
    getFlags: (command) => withReads(command, "--store", "redis"),
    isShownBy: (row) => row.engine.startsWith("redis"),
  },
  rival: {
    settings: () => ({ rival: files.rival, workload: { ...WORKLOAD, name: "readrandom" } }),
    getFlags: () => ["--workload", "readrandom", "--rival", files.rival],
    isShownBy: (row) => row.engine === "mock",
  },
  shards: {
    settings: () => ({ repeat: 2 }),
    getFlags: (command) => withReads(command, "--shard", "1/2"),
    isShownBy: (row) => row.machine !== undefined && row.run === 2,
  },
  resuming: {
    settings: () => ({ repeat: 3 }),
    getFlags: (command) => {
      const quorum = ["--n", "2", "--target", "process", "--repeat", "3"];
      const more = { engines: ["--repeat", "3"], quorum };
      return withReads(command, ...(more[command as "engines"] ?? []));
    },
    isShownBy: (_, { sessions }) => sessions?.length === 2,
  },
  deadline: {
    settings: () => ({}),
    getFlags: (command) => withReads(command, "--deadline", "1h"),
    isShownBy: (_, { experiment }) => JSON.stringify(experiment).includes('"deadline":"1h"'),
  },
};

function listArgs(name: string, command: string, dir: string): string[] {
  const { settings, getFlags } = FEATURES[name]!;
  if (command === "run") {
    const file = path.join(dir, "experiment.yaml");
    fs.writeFileSync(file, JSON.stringify({ ...EXPERIMENT, workload: WORKLOAD, ...settings() }));
    const flags = name === "deadline" ? ["--deadline", "1h"] : [];
    return [command, file, "--allow-commands", ...flags];
  }
  const flags = getFlags(command);
  const defaults = TINY[command]!.split(/ (?=--)/).map((pair) => pair.split(" "));
  const replaced = flags.includes("--time") ? [...flags, "--operations"] : flags;
  return [command, ...defaults.filter(([flag]) => !replaced.includes(flag!)).flat(), ...flags];
}

const TRIAL_OPERATIONS = 64;
const DRAWN_OPERATIONS = 400;

/** Replaces the times of a run of `choose` or `start`, which no flag can shorten, with a count. */
function shortenRun(run: PlannedRun): PlannedRun {
  if (run.isAged !== true) return run;
  const { seconds: _, draw, passOperations, ...untimed } = run.workload;
  const workload = {
    ...untimed,
    operations: TRIAL_OPERATIONS,
    warmupSeconds: 0,
    ...(passOperations !== undefined && { passOperations: TRIAL_OPERATIONS }),
    ...(draw && { draw: { ...draw, operations: DRAWN_OPERATIONS } }),
  };
  return { ...run, workload };
}

/** Runs short trials in this process. If time is the feature, the first round keeps its length. */
function createShortExecutor(name: string): ExecuteTrial {
  return (trial, ...rest) => {
    const isKept = name === "set time" && trial.runs[0]!.repeat === 1;
    const runs = isKept ? trial.runs : trial.runs.map(shortenRun);
    return executeInProcess({ ...trial, runs }, ...rest);
  };
}

/** Interrupts the command as Ctrl-C does, when its third trial begins. */
async function interrupt(args: readonly string[]): Promise<void> {
  let count = 0;
  const executeTrial: ExecuteTrial = (...given) => {
    if (++count === 3) process.emit("SIGINT");
    return createShortExecutor("resuming")(...given);
  };
  const { exit, err } = await cliWith({ executeTrial }, ...args);
  expect(exit, err).toBe(130);
}

async function runCell(name: string, command: string) {
  const dir = newDir();
  const args = listArgs(name, command, dir);
  const out = path.join(dir, "out");
  const shortCli = (...argv: string[]) =>
    cliWith({ executeTrial: createShortExecutor(name) }, ...argv);
  if (name === "resuming") await interrupt([...args, "--out", out]);
  if (name === "shards" && command === "run") {
    const shards = ["1", "2"].map((number) => path.join(dir, number));
    for (const [i, own] of shards.entries())
      await shortCli(...args, "--shard", `${i + 1}/2`, "--out", own);
    args.push("--merge", ...shards);
  }
  return { ...(await shortCli(...args, "--out", out)), file: path.join(out, "result.json") };
}

const LIBRARY_CALLS: Readonly<Record<string, (dir: string) => Promise<Result>>> = {
  run: (dir) => library.run({ ...EXPERIMENT, workload: WORKLOAD }, { dir }),
  choose: async (dir) => {
    const spec = { engines: "memory", reads: "100%", data: "20KB", seconds: 1 };
    return (await library.choose(spec, { dir })).result;
  },
  quorum: async (dir) => (await library.quorum({ n: 1, operations: 100 }, { dir })).result,
};

describe.each(TABLE.map(([, name, , ...cells]) => ({ name: name!, cells })))("$name", (feature) => {
  const { name, cells } = feature;
  const cases = COMMANDS.map((command, i) => ({ command, cell: cells[i]! }));
  const supported = cases.filter(({ cell }) => cell === "yes");

  async function expectFeature({ command }: { readonly command: string }): Promise<void> {
    if (name === "library") {
      return expect((await LIBRARY_CALLS[command]!(newDir())).rows).not.toEqual([]);
    }
    const { exit, err, file } = await runCell(name, command);
    // On a busy machine a fixed rate is not kept, which is an answer and not an error.
    const isOpenLoop = name === "fixed rate" || name.startsWith("replay");
    expect(isOpenLoop ? [0, 1, 2] : [0], err).toContain(exit);
    const result = parseResult(fs.readFileSync(file, "utf8"));
    const rows = result.rows.filter((row) => row.operations > 0 && row.errors === 0);
    expect(rows.some((row) => FEATURES[name]!.isShownBy(row, result))).toBe(true);
  }

  if (name === "database") {
    describe.skipIf(!hasProgram(process.env, ["redis-server"]))("(needs redis-server)", () => {
      test.each(supported)("works in $command", expectFeature);
    });
  } else test.each(supported)("works in $command", expectFeature);

  for (const { command, cell } of cases.filter((each) => !supported.includes(each))) {
    test(`is refused by ${command}, for a stated reason`, async () => {
      expect(PAGE).toMatch(new RegExp(`^${cell}\\. \\S`, "m"));
      if (name === "library") return expect(library).not.toHaveProperty(command);
      if (name === "resuming") {
        const dir = newDir();
        await interrupt([...listArgs(name, command, dir), "--out", dir]);
        return expect(fs.readdirSync(dir)).not.toContain("runs.jsonl");
      }
      const { exit, err } = await runCell(name, command);
      expect(exit, err).toBe(64);
      expect(err).not.toContain("did you mean");
    });
  }
});
