// Goal: no output of any command destroys an input or another file of the user. The outputs are
// found in the command tree, and the files of a folder by running the command.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { Command } from "commander";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { getFullCommandName } from "../../../../bench/cli/command-name.ts";
import { FLAME_GRAPH_FILE, findPathRole } from "../../../../bench/cli/command-paths.ts";
import { COMMANDS } from "../../../../bench/cli/commands.ts";
import type { CliContext } from "../../../../bench/cli/context.ts";
import { cli, cliWith, fakeCli } from "../run-cli.ts";

interface Parameter {
  readonly commandName: string;
  readonly name: string;
  /** The placeholder of the value, and the help. */
  readonly text: string;
}

function listParameters(command: Command): Parameter[] {
  const commandName = getFullCommandName(command);
  const args = command.registeredArguments.map((argument) => {
    const name = `<${argument.name()}>`;
    return { commandName, name, text: `${name} ${argument.description}` };
  });
  const flags = command.options
    .filter(({ required, optional }) => required || optional)
    .map(({ long, short, flags, description }) => {
      return { commandName, name: long ?? short!, text: `${flags} ${description}` };
    });
  return [...args, ...flags, ...command.commands.flatMap(listParameters)];
}

const root = new Command("ringbench");
for (const { load } of Object.values(COMMANDS))
  root.addCommand((await load())({} as CliContext, () => {}));
const PARAMETERS = listParameters(root);

const PATH_WORDS = /\b(?:files?|dirs?|director(?:y|ies)|folders?|paths?|modules?|output)\b/i;

/** Their help mentions a file, but their value is none. */
const NOT_PATHS = [
  ...["--property", "-p", "--repeat", "--format", "--initial", "--only", "--type", "--build"],
  ...[
    "--command",
    "--memory",
    "cluster snapshot <name>",
    "cluster replace <new>",
    "cluster restore --node",
    "stores up <store>",
  ],
];

const ENGINES = "engines --engines null --records 100 --benchmarks fillseq --repeat 1";
const JSON_EXPORTER = "site.ycsb.measurements.exporter.JSONArrayMeasurementsExporter";
const YCSB = "--engine null -P input.properties";

/** A valid command line of each command that has outputs, and an input that it names. */
const COMMAND_LINES: Readonly<Record<string, readonly [line: string, input: string]>> = {
  start: ["start --engines ./engine.ts", "engine.ts"],
  choose: ["choose --trace trace.csv", "trace.csv"],
  engines: ["engines --engines null --trace trace.csv", "trace.csv"],
  "ycsb load": [`ycsb load ${YCSB}`, "input.properties"],
  "ycsb run": [`ycsb run ${YCSB}`, "input.properties"],
  run: ["run experiment.yaml", "experiment.yaml"],
  quorum: ["quorum --latency latency.csv", "latency.csv"],
  trace: ["trace trace.csv", "trace.csv"],
  // It reads no file, so this one is only of another kind.
  sim: ["sim --seeds 1 --minutes 0.05", "trace.csv"],
  report: ["report one", "one/result.json"],
  charts: ["charts one --only percentile", "one/result.json"],
  "gate compare": ["gate compare one one", "one/result.json"],
  "gate ab": ["gate ab FLAGS -- run experiment.yaml", "experiment.yaml"],
  "gate history": ["gate history --db runs.sqlite", "runs.sqlite"],
};

/** A file that each output folder gets, if it is not report.html. */
const FOLDER_FILES: Readonly<Record<string, string>> = {
  "sim --histories": "history-1.jsonl",
  "charts --out": "latency-by-percentile-fillseq.csv",
  "gate history --out": "trends.html",
};

const USER_TEXT = "op,key,size\nget,a,1\nput,b,2\n";
const home = process.cwd();
let dir: string;

beforeAll(async () => {
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-paths-")));
  process.chdir(dir);
  fs.writeFileSync("trace.csv", USER_TEXT);
  fs.writeFileSync("engine.ts", "export default {};\n");
  const quantiles = ["W", "A", "R", "S"].map((leg) => `${leg},0,1\n${leg},1,2\n`);
  fs.writeFileSync("latency.csv", `leg,quantile,latencyMs\n${quantiles.join("")}`);
  fs.writeFileSync("input.properties", "recordcount=10\noperationcount=10\n");
  const workload = "workload: { name: workloada, records: 100, operations: 100 }";
  const claims = "claims: ['errors = 0']";
  fs.writeFileSync("experiment.yaml", `engine: "null"\nrepeat: 1\n${workload}\n${claims}\n`);
  await succeed(`${ENGINES} --out one`);
  await succeed("gate history --db runs.sqlite --add one --commit a");
});

afterAll(() => {
  process.chdir(home);
  fs.rmSync(dir, { recursive: true, force: true });
});

async function succeed(line: string): Promise<void> {
  const { exit, err } = await fakeCli(...line.split(" "));
  expect(exit, `${line}: ${err}`).toBeLessThanOrEqual(2);
}

function listFiles(folder: string): string[] {
  const names = fs.readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names.filter((name) => fs.lstatSync(path.join(folder, name)).isFile());
}

function describeFiles(): string[] {
  return listFiles(".").map((name) => {
    const { ino, size, mtimeNs } = fs.statSync(name, { bigint: true });
    return `${name} ${ino} ${size} ${mtimeNs}`;
  });
}

/** Expects that the command measures nothing, and creates or changes no file. */
async function expectRefusal(line: string, message: string | RegExp): Promise<void> {
  const before = describeFiles();
  const executeTrial = () => expect.fail("a trial was started");
  const { exit, out, err } = await cliWith({ executeTrial }, ...line.split(" "));
  expect({ exit, out }, `${line}: ${err}`).toEqual({ exit: 64, out: "" });
  expect(err, line).toMatch(message);
  expect(describeFiles(), line).toEqual(before);
}

function makeFolder(): string {
  return path.basename(fs.mkdtempSync(path.join(dir, "out-")));
}

test("every flag and argument that takes a path is declared", () => {
  const undeclared = PARAMETERS.filter(({ commandName, name, text }) => {
    const isExempt = NOT_PATHS.includes(name) || NOT_PATHS.includes(`${commandName} ${name}`);
    return PATH_WORDS.test(text) && !isExempt && findPathRole(commandName, name) === undefined;
  });
  expect(
    undeclared.map(({ commandName, text }) => `${commandName} ${text}`),
    "add these to bench/cli/command-paths.ts, or to NOT_PATHS",
  ).toEqual([]);
});

describe("an output that is pointed at an input", () => {
  for (const { commandName, name } of PARAMETERS) {
    const { type = "input" } = findPathRole(commandName, name) ?? {};
    if (type === "input" || type === "managed") continue;
    const title = `${commandName} ${name}`;
    test(`${title} is refused, under any name`, async () => {
      const [line, input] =
        name === "--db"
          ? ["gate history --add one", "one/result.json"]
          : COMMAND_LINES[commandName]!;
      const withOutput = (given: string) =>
        (line.includes("FLAGS") ? line : `${line} FLAGS`).replace("FLAGS", `${name} ${given}`);
      const message = /is the input|exists|writes there too|not a valid ledger/;
      for (const link of [fs.symlinkSync, fs.linkSync]) {
        const out = makeFolder();
        const file = path.join(out, FOLDER_FILES[title] ?? "report.html");
        link(path.resolve(input), file);
        await expectRefusal(withOutput(type === "folder" ? out : file), message);
      }
      const spellings = [input, path.resolve(input), `one/../${input}`];
      for (const given of spellings)
        await expectRefusal(
          withOutput(given),
          type === "folder" ? /is a file|not a directory/ : message,
        );
    });
  }

  test.each([
    ["publish one --to", "one/result.json"],
    ["repair one --out", "one"],
    ["new engine", "engine.ts"],
    [`${ENGINES} --dir`, "trace.csv"],
    ["engines --engines lsm --benchmarks readrandom --records 100 --keep", "trace.csv"],
  ])("%s, whose folder has its own checks, is refused", async (line, input) => {
    await expectRefusal(`${line} ${input}`, input);
  });
});

test.each([
  `${ENGINES} --out`,
  "run experiment.yaml --out",
  `ycsb load ${YCSB} --out`,
  "trace trace.csv --out",
  "sim --seeds 1 --minutes 0.05 --out",
  "report one --out",
  "report one one --out",
  "report go.txt --out",
  "charts one --only percentile --out",
  "gate history --db runs.sqlite --out",
])("%s replaces each of its own files, and none of the user's", async (line) => {
  fs.writeFileSync("go.txt", "goos: linux\nBenchmarkGet-2 \t1000\t 12.5 ns/op\nPASS\n");
  const own = makeFolder();
  await succeed(`${line} ${own}`);
  expect(listFiles(own)).not.toEqual([]);
  for (const name of listFiles(own)) {
    const out = makeFolder();
    fs.mkdirSync(path.dirname(path.join(out, name)), { recursive: true });
    fs.writeFileSync(path.join(out, name), USER_TEXT);
    await expectRefusal(`${line} ${out}`, name === "result.json" ? /result/ : name);
  }
  // A benchmark never replaces a result.
  if (/^(?:engines|ycsb)/.test(line)) fs.rmSync(path.join(own, "result.json"));
  await succeed(`${line} ${own}`);
});

test.each([
  ["trace trace.csv --save-model ", "a trace model"],
  [`${ENGINES} --save `, "a saved command"],
  ["gate compare one one --junit ", "a JUnit report"],
  ["gate compare one one --bencher-json ", "an export for Bencher"],
  ["gate compare one one --action-json ", "an export for github-action-benchmark"],
  ["gate compare one one --summary ", "Markdown"],
  [`ycsb load ${YCSB} -p exportfile=`, "an export of YCSB"],
  [`ycsb load ${YCSB} -p exporter=${JSON_EXPORTER} -p exportfile=`, "an export of YCSB"],
])("%sFILE replaces only an empty file or %s", async (line, kind) => {
  const file = path.join(makeFolder(), "tmp.Ab3dEf");
  fs.writeFileSync(file, "");
  for (const given of [file, file, "/dev/null"]) await succeed(line + given);
  expect(fs.statSync(file).size).toBeGreaterThan(0);
  for (const other of [
    USER_TEXT,
    fs.readFileSync("one/result.json"),
    fs.readFileSync("runs.sqlite"),
  ]) {
    fs.writeFileSync(file, other);
    await expectRefusal(line + file, `is not ${kind}`);
  }
  await expectRefusal(`${line}engine.ts`, `is not ${kind}`);
});

test.each([
  "gate compare one one --junit new.xml --bencher-json ./new.xml",
  "gate compare one one --summary new.md --junit one/../new.md",
  `${ENGINES} --out new --save new/result.json`,
  `${ENGINES} --out new/inner --save new`,
  `ycsb load ${YCSB} --save new -p exportfile=new`,
  "sim --out new --ledger new/rows.csv",
])("%s is refused, since two outputs are one file", async (line) => {
  await expectRefusal(line, "writes there too");
});

test("files whose names the command line does not contain are protected", async () => {
  const out = makeFolder();
  for (const name of ["events.csv", "a-INSERT.hdr", "n1-key.pem", "go.txt.report.csv"])
    fs.writeFileSync(path.join(out, name), USER_TEXT);
  const workload = `workload: { name: trace, trace: ${out}/events.csv }`;
  fs.writeFileSync("replay.yaml", `engine: "null"\n${workload}\n`);
  await expectRefusal(`run replay.yaml --out ${out}`, "events.csv");
  const histograms = `-p hdrhistogram.fileoutput=true -p hdrhistogram.output.path=${out}/a-`;
  await expectRefusal(`ycsb load ${YCSB} ${histograms}`, "a-INSERT.hdr");
  await expectRefusal(`certs node n1 --hosts localhost --dir ${out}`, "is not a private key");
  fs.copyFileSync("one/result.json", path.join(out, "base.json"));
  await expectRefusal(`report ${out}/base.json`, "events.csv");
  fs.writeFileSync(path.join(out, "go.txt"), "BenchmarkGet-2 \t1000\t 12.5 ns/op\n");
  await expectRefusal(`report ${out}/go.txt`, "go.txt.report.csv");
  fs.mkdirSync("results", { recursive: true });
  fs.writeFileSync(FLAME_GRAPH_FILE, USER_TEXT);
  await expectRefusal("gate ab", FLAME_GRAPH_FILE);
  fs.rmSync(FLAME_GRAPH_FILE);
});

test("a comparison is rebuilt in place, but its results are not swapped", async () => {
  await succeed("run experiment.yaml --out two");
  await succeed("report one two --out both");
  await succeed("report both/result-1.json both/result-2.json --out both");
  await expectRefusal("report both/result-2.json both/result-1.json --out both", "is the input");
});

test("resuming replaces a damaged result, but no result.json of another program", async () => {
  await succeed("run experiment.yaml --out resumed");
  fs.truncateSync("resumed/result.json", 10);
  await succeed("run experiment.yaml --out resumed");
  fs.writeFileSync("resumed/result.json", '{"passed":12}');
  await expectRefusal("run experiment.yaml --out resumed", "is not a result of ringbench");
});

test("sim does not replace a measured result", async () => {
  await expectRefusal("sim --out one", "is not a result of sim");
});

test("a saved command can update itself, and be saved in a new --out", async () => {
  await succeed(`${ENGINES} --out fresh --save fresh/saved.yaml`);
  await succeed("run fresh/saved.yaml --repeat 2 --save fresh/saved.yaml");
  expect(fs.readFileSync("fresh/saved.yaml", "utf8")).toContain("repeat: 2");
});

test("a redirected stream keeps its content, and takes several outputs", async () => {
  fs.writeFileSync("job.log", "earlier step\n");
  const descriptor = fs.openSync("job.log", "a");
  const stream = `/dev/fd/${descriptor}`;
  const { exit } = await cli(
    "gate",
    "compare",
    "one",
    "one",
    "--junit",
    stream,
    "--action-json",
    stream,
  );
  fs.closeSync(descriptor);
  expect(exit).toBeLessThanOrEqual(2);
  expect(fs.readFileSync("job.log", "utf8")).toMatch(/^earlier step\n<\?xml[\s\S]*"unit"/);
});
