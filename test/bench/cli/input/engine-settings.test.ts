// Every command that takes an engine understands `lsm compress=off`. Those that run it with
// settings apply them, and the others say that they take only its name.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import type { Command } from "commander";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { COMMANDS } from "../../../../bench/cli/commands.ts";
import type { CliContext } from "../../../../bench/cli/context.ts";
import { clusterUp, stopAllClusters } from "../../../support/cluster.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { cli, cliWith } from "../run-cli.ts";

const originalDir = process.cwd();
let dir = "";

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-settings-"));
  process.chdir(dir);
});

afterEach(async () => {
  await stopAllClusters();
  process.chdir(originalDir);
  fs.rmSync(dir, { recursive: true });
});

const VALID = "lsm compress=off";
const INVALID = "lsm compress=maybe";
const YCSB = "--dir data --preset A -p recordcount=20 -p operationcount=20 --json --engine";

/** The engines follow each of these lines. `run` gets them in a file. */
const LISTS = [
  "engines --workload A --records 20 --engines",
  "choose --data 1MB --engines",
  "quorum --engine",
  "quorum --target process --engine",
  "run",
];
const START = "start --quorum-operations 0 --engines";
const FAULTS = "engines --suite faults --json --engines";
const SINGLES = [`ycsb load ${YCSB}`, `ycsb run ${YCSB}`, "cluster up --dir nodes --engine"];
const NAMES_ONLY = ["settings", "conform", "drivers build", "quorum --calibrate --engine"];

async function run(line: string, engines: string, ...flags: string[]) {
  fs.writeFileSync("mine.yaml", `{workload: A, engine: [${engines}]}`);
  const { executeTrial, trials } = createFakeExecutor();
  // The control is the quickest of the faults, and its name has a space.
  if (line === FAULTS) flags.push("--benchmarks", "no damage");
  const args = [...line.split(" "), line === "run" ? "mine.yaml" : engines, ...flags];
  return { ...(await cliWith({ executeTrial }, ...args)), trials };
}

test("no other command takes an engine", async () => {
  const list = (command: Command, name: string): string[] => {
    const inputs = [...command.options, ...command.registeredArguments];
    const own = inputs.some((input) => /^engines?$/.test(input.name())) ? [name] : [];
    return [...own, ...command.commands.flatMap((sub) => list(sub, `${name} ${sub.name()}`))];
  };
  const names: string[] = [];
  for (const [name, { load }] of Object.entries(COMMANDS)) {
    const command = (await load())({} as CliContext, () => {});
    names.push(...list(command, name));
  }
  const lines = [...LISTS, START, ...SINGLES, ...NAMES_ONLY];
  const untested = names.filter((name) => !lines.some((line) => line.startsWith(name)));
  // The first takes the file of a project, and the second the format of a folder.
  expect(untested).toEqual(["new gate", "repair"]);
});

describe("an engine with settings but no label", () => {
  test.each(LISTS)("is planned beside the plain engine: %s", async (line) => {
    const { exit, out, err } = await run(line, `lsm,${VALID}`, "--dry-run", "--json");
    expect(exit, err).toBe(0);
    const runs: { engine: string; engineSettings: object }[] = JSON.parse(out).runs;
    const stores = runs.map((each) => `${each.engine} ${JSON.stringify(each.engineSettings)}`);
    expect(new Set(stores)).toEqual(new Set(["lsm {}", 'lsm {"compress":"off"}']));
  });

  test("is planned by start", async () => {
    const { out, err } = await run(START, `lsm,${VALID}`, "--dry-run");
    expect(out, err).toContain(`engines: lsm, ${VALID}\n`);
  });

  test.each([LISTS[0]!, FAULTS])("has rows under its own name: %s", async (line) => {
    const { exit, out, err } = await run(line, `lsm,${VALID}`, "--json");
    expect(exit, err).toBe(0);
    const rows: { engine: string }[] = JSON.parse(out).rows;
    expect(rows.map(({ engine }) => engine)).toEqual(["lsm", VALID]);
  });

  test("is named with its settings in the answer of quorum", async () => {
    const line = "quorum --target process --level ONE --p99 1s --json --engine";
    const { out, err } = await run(line, `lsm,${VALID}`);
    const [sizing, ...others] = JSON.parse(out).sizing;
    expect(others, err).toEqual([]);
    expect(sizing.engines).toMatchObject([{ engine: "lsm" }, { engine: VALID }]);
  });

  test("is loaded and run by ycsb", async () => {
    for (const line of SINGLES.slice(0, 2)) {
      const { exit, out, err } = await cli(...line.split(" "), VALID);
      expect(exit, err).toBe(0);
      expect(JSON.parse(out).config.engineSettings).toEqual({ lsm: { compress: "off" } });
    }
  });

  test("becomes the settings of the nodes of cluster up", async () => {
    const { exit, err } = await clusterUp(
      path.join(dir, "nodes"),
      "--nodes",
      "1",
      "--engine",
      VALID,
    );
    expect(exit, err).toBeUndefined();
    const [file] = fs.globSync("nodes/n1/*.yaml");
    expect(fs.readFileSync(file!, "utf8")).toMatch(/compress"?: "?off/);
  });

  test.each(NAMES_ONLY)("leads to the name alone: %s", async (line) => {
    const { exit, err } = await run(line, VALID);
    expect(exit).toBe(64);
    expect(err).toContain('settings are not possible here, so use "lsm" alone');
  });

  test.each(["quorum --engine", ...SINGLES])("gets no label in %s", async (line) => {
    expect((await run(line, `plain=${VALID}`)).err).toContain('takes no label; remove "plain="');
  });

  test("cannot be listed twice", async () => {
    const { err } = await run(LISTS[0]!, `${VALID},lsm  compress=off`);
    expect(err).toContain(`--engines lists ${VALID} twice`);
  });
});

describe("an invalid variant is an error before anything is measured", () => {
  test.each([
    ...[...LISTS, START, FAULTS].map((line) => [line, `lsm,${INVALID}`]),
    ...[LISTS[0]!, FAULTS].map((line) => [line, `lsm,bad=${INVALID}`]),
    ...SINGLES.filter((line) => !line.startsWith("ycsb run")).map((line) => [line, INVALID]),
    ["engines --engines lsm --setting", "lsm.compress=on,maybe"],
  ])("%s %s", async (line, engines) => {
    const { exit, out, err, trials } = await run(line, engines);
    expect({ exit, out, trials }, err).toEqual({ exit: 64, out: "", trials: [] });
    expect(err).toContain("compress of engine lsm must be true or false");
  });
});

describe("a version of an engine that has none", () => {
  test.each([...LISTS, START, SINGLES[0]!, SINGLES[2]!, ...NAMES_ONLY])(
    "leads to the driver: %s",
    async (line) => {
      const { exit, err } = await run(line, "sqlite@3.46.0");
      expect(exit).toBe(64);
      expect(err).toContain("use its driver: sqlite-native@3.46.0");
    },
  );

  test.each([
    ["old=RocksDB@9.0.0", "use its driver: rocksdb-native@9.0.0"],
    ["lsm@1.0.0", "lsm has only one version, so remove @1.0.0"],
    ["bolt@1.3.0", 'did you mean "bbolt@1.3.0"?'],
  ])("%s gets advice", async (engine, advice) => {
    expect((await run(LISTS[0]!, engine)).err).toContain(advice);
  });
});
