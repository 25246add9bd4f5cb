// Tests the CLI on a system that resembles macOS (see `imitate.ts`).

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { resultSchema } from "../../reports/model/result.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { MAIN, runImitated } from "./imitated-run.ts";

/** Runs a command line in a new folder, with a `dd` that, like BSD's, rejects `iflag=nocache`. */
function run(line: string, platform: NodeJS.Platform = "darwin") {
  const [dir, inputs] = [newDir(), newDir()];
  const dd = "#!/bin/sh\necho 'dd: unknown iflag nocache' >&2\necho usage >&2\nexit 1\n";
  fs.writeFileSync(path.join(inputs, "dd"), dd, { mode: 0o755 });
  const workload = "workload: {name: workloadc, records: 100, operations: 100";
  const head = `target: engine\nengine: lsm\n${workload}`;
  fs.writeFileSync(path.join(inputs, "memory.yaml"), `${head}}\nmemory: 1GB\n`);
  fs.writeFileSync(path.join(inputs, "cold.yaml"), `${head}, cold: true}\n`);
  const args = line.split(" ").map((arg) => (arg.endsWith(".yaml") ? path.join(inputs, arg) : arg));
  const PATH = `${inputs}${path.delimiter}${process.env.PATH}`;
  const ended = runImitated(platform, dir, [MAIN, ...args], { PATH });
  const entries = fs.readdirSync(dir, { recursive: true, withFileTypes: true });
  return { ...ended, files: entries.filter((entry) => entry.isFile()).map(({ name }) => name) };
}

const ENGINES = "engines --engines lsm --benchmarks readrandom --records 100";
const COMMANDS = [
  "choose --engines lsm --data 1MB --seconds 1",
  ENGINES,
  "start --engines lsm --seconds 1 --quorum-operations 0",
  "ycsb run --engine lsm --dir data --preset workloadc",
];

describe("a Linux-only flag is rejected in one line, before any data is loaded", () => {
  test.each([
    ...COMMANDS.map((line) => `${line} --memory 1GB`),
    "quorum --target processes --memory 1GB",
    "run memory.yaml --out out",
  ])("%s", (line) => {
    const err = /^ringbench: --memory requires Linux control groups, .*omit --memory .*\n$/;
    expect(run(line)).toEqual({ exit: 64, out: "", err: expect.stringMatching(err), files: [] });
  });

  test.each([
    ...COMMANDS.map((line) => `${line} --cold`),
    "quorum --target process --cold",
    "run cold.yaml --out out",
  ])("%s", (line) => {
    const err =
      /^ringbench: ENGINE_UNSUPPORTED: --cold requires Linux .* macOS; remove --cold .*\n$/;
    expect(run(line)).toEqual({ exit: 64, out: "", err: expect.stringMatching(err), files: [] });
  });

  test("--cold on Linux with a non-GNU dd quotes the error of dd", () => {
    const err = /^ringbench: .* dd failed here \(dd: unknown iflag nocache\); remove --cold .*\n$/;
    expect(run(`${ENGINES} --cold`, "linux")).toMatchObject({
      exit: 64,
      err: expect.stringMatching(err),
    });
  });
});

test("the README's first example is accepted, and --memory is not suggested", () => {
  const readme = fs.readFileSync("README.md", "utf8");
  const [, example] = /`ringbench (choose [^`]+)`/.exec(readme)!;
  // The disk space check is the last one before the load, so failing it avoids a measurement.
  const { err } = run(`${example} --engines lsm --data 900000GB --value 1MB`);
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
