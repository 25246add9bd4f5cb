// Tests `run RESULT` on the results of other commands. It reruns the same command, and compares the
// new result with the old one.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import type { Result } from "../../../reports/model/result.ts";
import { writeEngineVariant } from "../../support/changed-engine.ts";
import { reservePort } from "../../support/free-port.ts";
import { cli, fakeCli, inProcessCli } from "./run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-repeatable-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

function readResult(out: string): Result {
  return JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8")) as Result;
}

/**
 * Copies a result into a new folder with some flags of its command replaced, and returns the
 * folder.
 */
function copyWithFlags(out: string, name: string, flags: object): string {
  const result = readResult(out);
  const [[commandName, originalFlags]] = Object.entries(result.experiment!) as [[string, object]];
  const folder = path.join(dir, name);
  fs.mkdirSync(folder);
  const experiment = { [commandName]: { ...originalFlags, ...flags } };
  fs.writeFileSync(path.join(folder, "result.json"), JSON.stringify({ ...result, experiment }));
  return folder;
}

const SIZES = ["--records", "50", "--operations", "200"];
const ENGINES = ["engines", "--suite", "ycsb", "--benchmarks", "workloadc", "--engines"];

test.each([
  ["quorum", ["quorum", "--n", "2", "--records", "100", "--operations", "100"]],
  ["engines", [...ENGINES, "memory,null", "--dir", dir, ...SIZES]],
])("the result of %s records the complete command, which run repeats", async (name, args) => {
  const first = path.join(dir, name);
  const again = path.join(dir, `${name}-again`);
  expect(await inProcessCli(...args, "--out", first)).toMatchObject({ exit: 0 });
  expect(await inProcessCli("run", first, "--out", again)).toMatchObject({ exit: 0 });
  const original = readResult(first);
  const other = readResult(again);
  expect(original.experiment).toMatchObject({ [name]: { seed: "1", clients: expect.any(String) } });
  expect(other.experiment).toEqual(original.experiment);
  const listPlans = ({ rows }: Result) =>
    rows.map(({ engine, benchmark, records, operations, valueBytes, cacheBytes, cluster }) => {
      return { engine, benchmark, records, operations, valueBytes, cacheBytes, cluster };
    });
  expect(listPlans(other)).toEqual(listPlans(original));
});

test("a rerun of ycsb run reloads the records, and ignores the result's output paths", async () => {
  const first = path.join(dir, "ycsb");
  const again = path.join(dir, "ycsb-again");
  const store = ["--engine", "memory", "--dir", path.join(dir, "records"), "--preset", "workloada"];
  const sizes = ["-p", "recordcount=50", "-p", "operationcount=200"];
  await cli("ycsb", "load", ...store, ...sizes);
  expect(await cli("ycsb", "run", ...store, ...sizes, "--out", first)).toMatchObject({ exit: 0 });
  fs.rmSync(path.join(dir, "records"), { recursive: true });
  const { p } = readResult(first).experiment!["ycsb run"] as { readonly p: readonly string[] };
  const elsewhere = path.join(dir, "elsewhere");
  const file = path.join(dir, "results.txt");
  const withOutputPaths = copyWithFlags(first, "writing", {
    dir: elsewhere,
    p: [...p, `exportfile=${file}`],
  });
  const outcome = await cli("run", withOutputPaths, "--out", again, "--json");
  expect(outcome).toMatchObject({ exit: 0 });
  expect(JSON.parse(outcome.out).rows).toMatchObject([{ benchmark: "workloada", operations: 200 }]);
  expect([elsewhere, file].filter((each) => fs.existsSync(each))).toEqual([]);
});

test("a rerun needs permission for code and commands, and ignores stored addresses", async () => {
  const first = path.join(dir, "mine-first");
  const engineFile = writeEngineVariant(dir, "mine", "{}");
  // At any other durability, the rerun would begin with the crash cases of `conform`.
  const outcome = await fakeCli(
    ...ENGINES,
    engineFile,
    ...["--durability", "memory"],
    ...SIZES,
    "--dir",
    dir,
    "--with-code",
    "--out",
    first,
  );
  expect(outcome).toMatchObject({ exit: 0 });
  fs.rmSync(engineFile);
  const refused = await cli("run", first);
  expect(refused).toMatchObject({ exit: 64, err: expect.stringContaining("--allow-code") });
  expect(refused.out).toContain("memoryModule");
  const again = path.join(dir, "mine-again");
  expect(await cli("run", first, "--allow-code", "--out", again)).toMatchObject({ exit: 0 });
  expect(readResult(again).rows[0]!.engine).toBe("mine");

  const plain = { engines: "memory" };
  // Nothing listens on this port, so no server is contacted even if the check fails.
  const address = `127.0.0.1:${await reservePort()}`;
  for (const [flags, reason] of [
    [{ engines: ["memory", "./hidden.mjs"] }, "would execute ./hidden.mjs; use --allow-code"],
    [{ engines: "memory,./hidden.mjs" }, "would execute ./hidden.mjs; use --allow-code"],
    // --rival is the command of an external benchmark program with db_bench's interface.
    [{ ...plain, rival: "touch it" }, "would run touch it: use --allow-commands"],
    [
      { ...plain, store: `redis://me:secret@${address}` },
      `measured redis://${address}, but ringbench does not connect`,
    ],
  ] as const) {
    const other = copyWithFlags(again, `refused-${reason.length}-${flags.engines.length}`, flags);
    const document = readResult(other);
    fs.writeFileSync(path.join(other, "result.json"), JSON.stringify({ ...document, modules: [] }));
    const { exit, err } = await cli("run", other);
    expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(reason) });
  }
});

test("a rerun uses the engine defaults that the result recorded", async () => {
  const out = path.join(dir, "defaults");
  const args = [...ENGINES, "hashlog,memory", ...SIZES, "--dir", dir, "--out", out];
  await fakeCli(...args, "--setting", "hashlog.autoMerge=true");
  const { engineDefaults, ...result } = readResult(out);
  expect(engineDefaults).toMatchObject({ memory: { settings: { fileSizeBytes: 2 ** 30 } } });
  const rerunWithDefaults = async (settings: object, experiment: object) => {
    const older = { memory: { cacheBytes: [2 ** 25], settings } };
    const file = path.join(dir, "older-defaults.json");
    fs.writeFileSync(file, JSON.stringify({ ...result, engineDefaults: older, experiment }));
    const outcome = await fakeCli(
      "run",
      file,
      "--json",
      "--out",
      fs.mkdtempSync(path.join(dir, "again-")),
    );
    const { config, rows } = JSON.parse(outcome.out) as Result;
    return JSON.stringify([config.engineSettings, rows.map(({ engine }) => engine)]);
  };
  const plainExperiment = {
    engine: ["hashlog", "memory"],
    workload: { name: "workloada", records: 50, operations: 200 },
  };
  for (const experiment of [result.experiment!, plainExperiment]) {
    const changed = await rerunWithDefaults({ fileSizeBytes: 2 ** 20 }, experiment);
    expect(changed).toMatch(/fileSizeBytes\W+1048576/);
    const same = await rerunWithDefaults({ fileSizeBytes: 2 ** 30 }, experiment);
    expect(same).not.toContain("fileSizeBytes");
  }
});

test("an old result without an experiment cannot be rerun", async () => {
  const older = path.join(dir, "older.json");
  const { experiment: _, ...result } = readResult(path.join(dir, "quorum"));
  fs.writeFileSync(older, JSON.stringify(result));
  const { exit, err } = await cli("run", older);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining("no experiment") });
});

test("a rerun of an experiment does not connect to the address in its result", async () => {
  const address = `127.0.0.1:${await reservePort()}`;
  const experiment = { workload: "workloada", store: `redis://${address}` };
  const file = path.join(dir, "store.json");
  const result = { ...readResult(path.join(dir, "quorum")), experiment };
  fs.writeFileSync(file, JSON.stringify(result));
  const { exit, err } = await cli("run", file, "--out", path.join(dir, "store"));
  const reason = `measured redis://${address}, but ringbench does not connect to addresses stored in a result`;
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(reason) });
});
