import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { listQuestions } from "../../../bench/methods/choose/questions/questions.ts";
import { collectEngineDefaults } from "../../../bench/plan/engine-defaults.ts";
import { expandEngineGroups } from "../../../bench/spec/engine-groups.ts";
import { type ExperimentPart, parseExperiment } from "../../../bench/spec/experiment-file.ts";
import { writeDescribedFile } from "../../support/described-file.ts";
import { cli, fakeCli } from "./run-cli.ts";

const startDir = process.cwd();
let dir: string;

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "default-engines-"));
  vi.stubEnv("RINGBENCH_DRIVERS", dir);
  for (const name of ["lmdb-native", "pebble"]) writeDescribedFile(`${dir}/${name}.so`, name);
});

afterEach(() => {
  process.chdir(startDir);
  vi.unstubAllEnvs();
  fs.rmSync(dir, { recursive: true });
});

async function listSavedEngines(...args: string[]): Promise<string | undefined> {
  await fakeCli(...args, "--dry-run", "--out", `${dir}/out`, "--save", `${dir}/saved.yaml`);
  return /^ {2}engines: (.*)$/m.exec(fs.readFileSync(`${dir}/saved.yaml`, "utf8"))?.[1];
}

test("choose replaces a binding by its built driver, and start has only ours", async () => {
  expect(await listSavedEngines("start")).toBe("[hashlog, lsm, memory]");
  fs.rmSync(`${dir}/saved.yaml`);
  expect(await listSavedEngines("choose")).toBe(
    "[hashlog, lsm, memory, leveldb, rocksdb, lmdb-native, sqlite]",
  );
});

test("a binding that is named stays the binding", async () => {
  expect(await listSavedEngines("choose", "--engines", "lsm,lmdb")).toBe("[lsm, lmdb]");
  expect(await listSavedEngines("choose", "--setting", "lmdb.readAhead=false")).toContain("lmdb,");
});

test("choose turns off the read-ahead of lmdb-native for data beyond memory", () => {
  const [question] = listQuestions({ engines: "lmdb-native", data: "1GB", memory: "512MiB" }, dir);
  expect(question!.engines[0]!.settings).toEqual({ readAhead: false });
});

test("a driver that is not built has no defaults to record", async () => {
  const runs = ["fjall", "pebble"].map((engine) => ({ engine, cacheBytes: 2 ** 25 }));
  expect(Object.keys(await collectEngineDefaults(runs))).toEqual(["pebble"]);
});

test("settings lists the drivers that are built", async () => {
  const names = (await cli("settings")).out.match(/^[\w-]+(?=: )/gm)!;
  expect(names.slice(-3)).toEqual(["sqlite", "lmdb-native", "pebble"]);
});

test("choose says that its default engines omit a built driver", async () => {
  const run = (...args: string[]) =>
    fakeCli("choose", ...args, "--dry-run", "--dir", `${dir}/data`);
  expect((await run()).err).toMatch(/pebble is built, but not measured by default; .*go, rust, c/);
  expect((await run("--engines", "lsm")).err).not.toContain("pebble");
});

test.each(["start", "choose", "engines"])(
  "%s --engines native is every built driver",
  async (command) => {
    const args = ["--engines", "native,lsm,pebble", "--dry-run", "--out", `${dir}/out`];
    const { out, err } = await fakeCli(command, ...args);
    // These files cannot be opened, so the command names each driver as one that it skips.
    expect(out + err).toContain("lmdb-native");
    expect(out + err).not.toMatch(/fjall|twice|engine native/);
  },
);

test.each(["start", "choose", "engines"])(
  "%s saves the members of groups, each once",
  async (command) => {
    expect(await listSavedEngines(command, "--engines", "GO,lsm,badger,native,go")).toBe(
      "[pebble, bbolt, lsm, badger, lmdb-native]",
    );
  },
);

test("an experiment records the members of a group, and keeps the positions of its entries", () => {
  const text = "workload: workloada\nengine:\n  - Rust\n  - {name: c}\n  - redb\n  - lsm";
  const [{ written, locator }] = parseExperiment(text).parts as [ExperimentPart];
  const names = ["fjall", "lmdb-native", "sqlite-native", "rocksdb-native", "redb", "lsm"];
  expect(written.engine).toEqual(names);
  const lines = names.map((_, i) => locator.findPosition(["engine", i]).line);
  expect(lines).toEqual([3, 3, 3, 4, 5, 6]);
});

test("a user's package keeps the name of a group, and never becomes a member of one", () => {
  for (const name of ["c", "badger"]) {
    fs.mkdirSync(`${dir}/node_modules/${name}`, { recursive: true });
    fs.writeFileSync(`${dir}/node_modules/${name}/index.js`, "");
  }
  process.chdir(dir);
  expect(expandEngineGroups(["c", "badger"])).toEqual(["c", "badger"]);
  expect(() => expandEngineGroups(["go"])).toThrow(/badger, but that name means a package/);
});
