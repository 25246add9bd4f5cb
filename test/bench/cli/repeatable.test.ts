// `run RESULT` for the results of commands: the same command, compared with what it gave before.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import type { Result } from "../../../reports/model/result.ts";
import { changedEngine } from "../../support/changed-engine.ts";
import { freePort } from "../../support/free-port.ts";
import { cli, fakeCli, inProcessCli } from "./run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-repeatable-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

function resultIn(out: string): Result {
  return JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8")) as Result;
}

/** The folder of a result like another one, but for its command. */
function changed(out: string, name: string, flags: object): string {
  const result = resultIn(out);
  const [[verb, given]] = Object.entries(result.experiment!) as [[string, object]];
  const folder = path.join(dir, name);
  fs.mkdirSync(folder);
  const experiment = { [verb]: { ...given, ...flags } };
  fs.writeFileSync(path.join(folder, "result.json"), JSON.stringify({ ...result, experiment }));
  return folder;
}

const SIZES = ["--records", "50", "--operations", "200"];
const ENGINES = ["engines", "--suite", "ycsb", "--benchmarks", "workloadc", "--engines"];

test.each([
  ["quorum", ["quorum", "--n", "2", "--records", "100", "--operations", "500"]],
  ["engines", [...ENGINES, "memory,null", "--dir", dir, ...SIZES]],
])("%s: its result has the whole command, which run repeats", async (name, words) => {
  const [first, again] = [path.join(dir, name), path.join(dir, `${name}-again`)];
  expect(await inProcessCli(...words, "--out", first)).toMatchObject({ exit: 0 });
  expect(await inProcessCli("run", first, "--out", again)).toMatchObject({ exit: 0 });
  const [one, other] = [resultIn(first), resultIn(again)];
  expect(one.experiment).toMatchObject({ [name]: { seed: "1", clients: expect.any(String) } });
  expect(other.experiment).toEqual(one.experiment);
  const plansOf = ({ rows }: Result) =>
    rows.map(({ engine, benchmark, records, operations, valueBytes, cacheBytes, cluster }) => {
      return { engine, benchmark, records, operations, valueBytes, cacheBytes, cluster };
    });
  expect(plansOf(other)).toEqual(plansOf(one));
});

test("ycsb run: records are loaded anew, and no file of the result is written", async () => {
  const [first, again] = [path.join(dir, "ycsb"), path.join(dir, "ycsb-again")];
  const store = ["--engine", "memory", "--dir", path.join(dir, "records"), "--preset", "workloada"];
  const sizes = ["-p", "recordcount=50", "-p", "operationcount=200"];
  await cli("ycsb", "load", ...store, ...sizes);
  expect(await cli("ycsb", "run", ...store, ...sizes, "--out", first)).toMatchObject({ exit: 0 });
  fs.rmSync(path.join(dir, "records"), { recursive: true });
  const { p } = resultIn(first).experiment!["ycsb run"] as { readonly p: readonly string[] };
  const [elsewhere, file] = [path.join(dir, "elsewhere"), path.join(dir, "figures.txt")];
  const writing = changed(first, "writing", { dir: elsewhere, p: [...p, `exportfile=${file}`] });
  const ran = await cli("run", writing, "--out", again, "--json");
  expect(ran).toMatchObject({ exit: 0 });
  expect(JSON.parse(ran.out).rows).toMatchObject([{ benchmark: "workloada", operations: 200 }]);
  expect([elsewhere, file].filter((each) => fs.existsSync(each))).toEqual([]);
});

test("its code runs only if that is allowed, and programs and addresses do not", async () => {
  const first = path.join(dir, "mine-first");
  const mine = changedEngine(dir, "mine", "{}");
  const ran = await fakeCli(
    ...ENGINES,
    mine,
    ...SIZES,
    "--dir",
    dir,
    "--with-code",
    "--out",
    first,
  );
  expect(ran).toMatchObject({ exit: 0 });
  fs.rmSync(mine);
  const refused = await cli("run", first);
  expect(refused).toMatchObject({ exit: 64, err: expect.stringContaining("--allow-code") });
  expect(refused.out).toContain("memoryModule");
  const again = path.join(dir, "mine-again");
  expect(await cli("run", first, "--allow-code", "--out", again)).toMatchObject({ exit: 0 });
  expect(resultIn(again).rows[0]!.engine).toBe("mine");

  const plain = { engines: "memory" };
  // Nobody listens there, so that nobody is reached if it is not refused.
  const place = `127.0.0.1:${await freePort()}`;
  for (const [flags, reason] of [
    [{ engines: ["memory", "./hidden.mjs"] }, "runs ./hidden.mjs: give --allow-code"],
    [{ engines: "memory,./hidden.mjs" }, "runs ./hidden.mjs: give --allow-code"],
    [{ ...plain, rival: "touch it" }, "would run touch it: give --allow-commands"],
    [{ ...plain, store: `redis://me:secret@${place}` }, `measured redis://${place}, and a result`],
  ] as const) {
    const other = changed(again, `refused-${reason.length}-${flags.engines.length}`, flags);
    const document = resultIn(other);
    fs.writeFileSync(path.join(other, "result.json"), JSON.stringify({ ...document, modules: [] }));
    const { exit, err } = await cli("run", other);
    expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(reason) });
  }
});

test("engines get the defaults that they had", async () => {
  const out = path.join(dir, "defaults");
  const words = [...ENGINES, "hashlog,memory", ...SIZES, "--dir", dir, "--out", out];
  await fakeCli(...words, "--setting", "hashlog.autoMerge=true");
  const { engineDefaults, ...result } = resultIn(out);
  expect(engineDefaults).toMatchObject({ memory: { settings: { fileSizeBytes: 2 ** 30 } } });
  const settingsAfter = async (settings: object, experiment: object) => {
    const older = { memory: { cacheBytes: [2 ** 25], settings } };
    const file = path.join(dir, "older-defaults.json");
    fs.writeFileSync(file, JSON.stringify({ ...result, engineDefaults: older, experiment }));
    const ran = await fakeCli(
      "run",
      file,
      "--json",
      "--out",
      fs.mkdtempSync(path.join(dir, "again-")),
    );
    const { config, rows } = JSON.parse(ran.out) as Result;
    return JSON.stringify([config.engineSettings, rows.map(({ engine }) => engine)]);
  };
  const part = { engine: ["hashlog", "memory"], workload: { name: "workloada", records: 50 } };
  for (const experiment of [result.experiment!, part]) {
    const changed = await settingsAfter({ fileSizeBytes: 2 ** 20 }, experiment);
    expect(changed).toMatch(/fileSizeBytes\W+1048576/);
    const same = await settingsAfter({ fileSizeBytes: 2 ** 30 }, experiment);
    expect(same).not.toContain("fileSizeBytes");
  }
});

test("a result from before says that it cannot be run", async () => {
  const older = path.join(dir, "older.json");
  const { experiment: _, ...result } = resultIn(path.join(dir, "quorum"));
  fs.writeFileSync(older, JSON.stringify(result));
  const { exit, err } = await cli("run", older);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining("no experiment") });
});

test("an experiment of a database is not run at the address that its result has", async () => {
  const place = `127.0.0.1:${await freePort()}`;
  const experiment = { workload: "workloada", store: `redis://${place}` };
  const file = path.join(dir, "store.json");
  const result = { ...resultIn(path.join(dir, "quorum")), experiment };
  fs.writeFileSync(file, JSON.stringify(result));
  const { exit, err } = await cli("run", file, "--out", path.join(dir, "store"));
  const reason = `measured redis://${place}, and a result connects to nobody`;
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(reason) });
});
