// Tests the CLI on a system that resembles macOS (see `imitate.ts`).

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { resultSchema } from "../../reports/model/result.ts";
import type { CliOutcome } from "../bench/cli/run-cli.ts";
import { MAIN, runImitated } from "./imitated-run.ts";

const RUN_COMMANDS = fileURLToPath(new URL("./run-commands.ts", import.meta.url));

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-macos-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

// Like BSD's, this `dd` rejects `iflag=nocache`.
const DD = "#!/bin/sh\necho 'dd: unknown iflag nocache' >&2\necho usage >&2\nexit 1\n";
const PATH = `${root}${path.delimiter}${process.env.PATH}`;

beforeAll(() => {
  fs.writeFileSync(path.join(root, "dd"), DD, { mode: 0o755 });
  const workload = "workload: {name: workloadc, records: 100, operations: 100";
  const head = `target: engine\nengine: lsm\n${workload}`;
  fs.writeFileSync(path.join(root, "memory.yaml"), `${head}}\nmemory: 1GB\n`);
  fs.writeFileSync(path.join(root, "cold.yaml"), `${head}, cold: true}\n`);
});

/** Returns the arguments of a command line, and a new folder to run it in. */
function prepare(line: string) {
  const args = line.split(" ").map((arg) => (arg.endsWith(".yaml") ? path.join(root, arg) : arg));
  return { args, dir: fs.mkdtempSync(path.join(root, "cwd-")) };
}

function run(line: string, platform: NodeJS.Platform = "darwin") {
  const { args, dir } = prepare(line);
  return runImitated(platform, dir, [MAIN, ...args], { PATH });
}

/** Runs the lines in one process. Returns the outcome of each, with the files that it left. */
function runTogether(lines: readonly string[]) {
  const commands = lines.map(prepare);
  const ended = runImitated("darwin", root, [RUN_COMMANDS, JSON.stringify(commands)], { PATH });
  expect(ended).toMatchObject({ exit: 0, err: "" });
  const outcomes = JSON.parse(ended.out) as CliOutcome[];
  return new Map(
    commands.map(({ dir }, i) => {
      const entries = fs.readdirSync(dir, { recursive: true, withFileTypes: true });
      const files = entries.filter((entry) => entry.isFile()).map(({ name }) => name);
      return [lines[i]!, { ...outcomes[i]!, files }];
    }),
  );
}

const ENGINES = "engines --engines lsm --benchmarks readrandom --records 100";
const COMMANDS = [
  "choose --engines lsm --data 1MB --seconds 1",
  ENGINES,
  "start --engines lsm --seconds 1 --quorum-operations 0",
  "ycsb run --engine lsm --dir data --preset workloadc",
];

const WITH_MEMORY = [
  ...COMMANDS.map((line) => `${line} --memory 1GB`),
  "quorum --target processes --memory 1GB",
  "run memory.yaml --out out",
];
const WITH_COLD = [
  ...COMMANDS.map((line) => `${line} --cold`),
  "quorum --target process --cold",
  "run cold.yaml --out out",
];

describe("a Linux-only flag is rejected in one line, before any data is loaded", () => {
  let outcomes: ReturnType<typeof runTogether>;
  beforeAll(() => {
    outcomes = runTogether([...WITH_MEMORY, ...WITH_COLD]);
  });

  function expectRejected(line: string, message: RegExp): void {
    const err = expect.stringMatching(message);
    expect(outcomes.get(line)).toEqual({ exit: 64, out: "", err, files: [] });
  }

  test.each(WITH_MEMORY)("%s", (line) => {
    const err = /^ringbench: --memory requires Linux control groups, .*omit --memory .*\n$/;
    expectRejected(line, err);
  });

  test.each(WITH_COLD)("%s", (line) => {
    const err =
      /^ringbench: ENGINE_UNSUPPORTED: --cold requires Linux .* macOS; remove --cold .*\n$/;
    expectRejected(line, err);
  });

  test("--cold on Linux with a non-GNU dd quotes the error of dd", () => {
    const err = /^ringbench: .* dd failed here \(dd: unknown iflag nocache\); remove --cold .*\n$/;
    expect(run(`${ENGINES} --cold`, "linux")).toMatchObject({
      exit: 64,
      err: expect.stringMatching(err),
    });
  });
});

test("the tutorial's example of choose is accepted, and --memory is not suggested", () => {
  const tutorial = fs.readFileSync("docs/start.md", "utf8");
  const [, traffic] = /\$ ringbench choose --engines \S+ (.+) --data /.exec(tutorial)!;
  // The disk space check is the last one before the load, so failing it avoids a measurement.
  const { err } = run(`choose ${traffic} --engines lsm --data 900000GB --value 1MB`);
  expect(err).toContain("would fit");
  expect(err).not.toContain("--memory");
});

test("engines are measured, and metrics that come from /proc are omitted", () => {
  const flags = "--benchmarks fillrandom,readrandom --records 500 --operations 500 --json";
  const { exit, out, err } = run(`engines --engines hashlog,lsm,memory ${flags}`);
  expect(exit, err).toBe(0);
  const { rows } = resultSchema.parse(JSON.parse(out));
  expect(rows).toHaveLength(6);
  for (const { costs } of rows) {
    expect(costs).toHaveProperty("cpuNs");
    expect(costs).not.toHaveProperty("peakAnonymousBytes");
    expect(costs).not.toHaveProperty("deviceBytesWritten");
  }
});
