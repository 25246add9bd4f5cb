// Tests that `ringbench repair` recovers a damaged folder into a new, consistent one, and leaves
// the original unchanged.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { openEngine } from "../../../../engines/registry.ts";
import { yieldToEventLoop } from "../../../../engines/storage/machine.ts";
import { clusterDown, clusterUp, stopAllClusters } from "../../../support/cluster.ts";
import { fingerprintFolder } from "../../../support/fingerprint.ts";
import { cli } from "../../cli/run-cli.ts";

const ENGINES = ["hashlog", "lsm", "memory"];

let root = "";
beforeAll(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-repair-"));
});
afterAll(async () => {
  await stopAllClusters();
  fs.rmSync(root, { recursive: true, force: true });
});

const encodeKey = (i: number) => new TextEncoder().encode(`key ${i}`);

async function makeStore(name: string, dir: string, count = 300): Promise<void> {
  const engine = await openEngine(name, { dir, background: "inline" });
  for (let i = 0; i < count; i++) await engine.put(encodeKey(i), new Uint8Array(400).fill(i));
  if (count > 0) await engine.compact();
  await engine.close();
}

function flipBit(file: string, offset: number): void {
  const bytes = fs.readFileSync(file);
  bytes[offset]! ^= 4;
  fs.writeFileSync(file, bytes);
}

interface RepairDocument {
  readonly out?: string;
  /** How much of the data was recovered: "all", "part" or "nothing". */
  readonly saved: string;
  readonly recordsSaved: number;
  readonly stores: { dir: string; engine: string; recordsSaved: number }[];
  /** The unreadable parts, each with its lost keys or with the key range `from` to `to`. */
  readonly lost: {
    file: string;
    offset: number;
    keys: string[];
    from?: string;
    to?: string;
  }[];
  readonly notes: { file: string; message: string }[];
}

/**
 * Runs `repair`, and asserts that the original folder is unchanged and that the new folder, if one
 * was written, passes `verify`.
 */
async function repair(dir: string, ...flags: string[]) {
  const out = `${dir}-saved`;
  fs.rmSync(out, { recursive: true, force: true });
  const before = fingerprintFolder(dir);
  const result = await cli("repair", dir, "--out", out, "--json", ...flags);
  expect(fingerprintFolder(dir)).toEqual(before);
  expect(fs.readdirSync(root).filter((name) => name.startsWith("ringbench-data"))).toEqual([]);
  const document = result.out === "" ? undefined : (JSON.parse(result.out) as RepairDocument);
  expect(fs.existsSync(out)).toBe(document?.out !== undefined);
  if (document?.out !== undefined) expect(await cli("verify", out)).toMatchObject({ exit: 0 });
  return { ...result, out, document };
}

describe.each(ENGINES)("repair of a %s folder", (name) => {
  test("recovers all records except those in the damaged part of a file", async () => {
    const dir = path.join(root, `${name}-damaged`);
    await makeStore(name, dir);
    const extension = { hashlog: ".log", lsm: ".sst", memory: ".snap" }[name]!;
    const files = fs.readdirSync(dir).filter((each) => each.endsWith(extension));
    const file = path.join(dir, files.at(-1)!);
    const offset = Math.floor(fs.statSync(file).size / 2);
    flipBit(file, offset);
    expect((await cli("verify", dir)).exit).toBe(1);
    const { exit, document } = await repair(dir);
    expect(exit).toBe(1);
    expect(document).toMatchObject({ saved: "part", lost: [{ file }] });
    expect(document!.lost[0]!.offset).toBeLessThanOrEqual(offset);
    const [{ keys, from, to }] = document!.lost as [RepairDocument["lost"][number]];
    expect(keys.length > 0 || (from !== undefined && to !== undefined)).toBe(true);
    expect(document!.recordsSaved).toBeGreaterThan(280);
    expect(document!.recordsSaved).toBeLessThan(300);
  });

  test("copies an intact folder completely", async () => {
    const dir = path.join(root, `${name}-sound`);
    await makeStore(name, dir);
    const { exit, document } = await repair(dir);
    expect(exit).toBe(0);
    expect(document).toMatchObject({ saved: "all", recordsSaved: 300, lost: [], notes: [] });
  });

  test("creates no new folder if nothing is readable", async () => {
    const dir = path.join(root, `${name}-nothing`);
    await makeStore(name, dir);
    for (const file of fs.readdirSync(dir).filter((each) => /^\d/.test(each))) {
      fs.writeFileSync(path.join(dir, file), new Uint8Array(5000).fill(7));
    }
    const { exit, document } = await repair(dir);
    expect(exit).toBe(2);
    expect(document).toMatchObject({ saved: "nothing", recordsSaved: 0 });
    expect(document!.lost.length).toBeGreaterThan(0);
  });
});

test("repair rejects a locked folder, and an --out that exists or is inside it", async () => {
  const dir = path.join(root, "refused");
  await makeStore("lsm", dir, 10);
  const engine = await openEngine("lsm", { dir, background: "inline" });
  const locked = await cli("repair", dir, "--out", `${dir}-new`);
  await engine.close();
  expect(locked).toMatchObject({ exit: 70, out: "" });
  expect(locked.err).toContain("ENGINE_LOCKED");
  expect(fs.existsSync(`${dir}-new`)).toBe(false);

  const link = path.join(root, "link");
  fs.symlinkSync(dir, link);
  const before = fingerprintFolder(dir);
  for (const [out, message] of [
    [root, "already exists"],
    [dir, "already exists"],
    [path.join(dir, "new"), "is inside"],
    [path.join(link, "deep", "new"), "is inside"],
  ] as const) {
    const { exit, err } = await cli("repair", dir, "--out", out);
    expect(err).toContain(message);
    expect(exit).toBe(64);
  }
  expect(fingerprintFolder(dir)).toEqual(before);
});

test("repair reports a missing argument or an invalid folder", async () => {
  expect((await cli("repair")).err).toContain("repair requires <dir>");
  expect((await cli("repair", root)).err).toContain("repair requires --out");
  const file = path.join(root, "file");
  fs.writeFileSync(file, "x");
  for (const [dir, message] of [
    [path.join(root, "none"), "does not exist"],
    [file, `${file} is not a folder`],
  ] as const) {
    const { exit, err } = await cli("repair", dir, "--out", `${root}/new`);
    expect({ exit, err }).toMatchObject({ exit: 70, err: expect.stringContaining(message) });
  }
});

test("repair requires --engine for log files without an ENGINE marker file", async () => {
  const dir = path.join(root, "unmarked");
  const engine = await openEngine("memory", { dir, background: "inline" });
  await engine.put(encodeKey(1), encodeKey(2));
  await engine.close();
  fs.rmSync(path.join(dir, "ENGINE"));
  const withoutEngineFlag = await repair(dir);
  expect(withoutEngineFlag.exit).toBe(64);
  expect(withoutEngineFlag.err).toContain("--engine with one of: hashlog, memory, lsm");
  const { exit, document } = await repair(dir, "--engine", "memory");
  expect(exit).toBe(0);
  expect(document).toMatchObject({ recordsSaved: 1, stores: [{ engine: "memory" }] });
  for (const name of fs.readdirSync(dir)) fs.truncateSync(path.join(dir, name));
  const emptied = await repair(dir, "--engine", "memory");
  expect(emptied.exit).toBe(2);
  expect(emptied.document).toMatchObject({ saved: "nothing", recordsSaved: 0 });
});

test.each([
  ["lsmm", "unknown engine for repair"],
  ["sqlite", "unknown engine for repair"],
  ["memory", "holds data of engine lsm, not of memory; omit --engine"],
])("--engine %s is rejected for an lsm store", async (name, message) => {
  const dir = path.join(root, `engine-${name}`);
  await makeStore("lsm", dir, 10);
  for (const file of ["LOCK", "ENGINE"]) {
    const { exit, err, document } = await repair(dir, "--engine", name);
    expect({ exit, document }).toEqual({ exit: 64, document: undefined });
    expect(err).toContain(message);
    // Without the ENGINE marker file, the table files identify the engine.
    fs.rmSync(path.join(dir, file));
  }
  expect((await repair(dir, "--engine", "lsm")).exit).toBe(0);
});

describe("repair of a cluster folder", () => {
  let dir = "";
  beforeAll(async () => {
    dir = path.join(root, "cluster");
    const store = ["--engine", "lsm", "--nodes", "3", "--n", "3", "--dir", dir];
    const { exit, err } = await cli(
      ...["ycsb", "load", ...store, "--preset", "workloada", "-p", "recordcount=50"],
    );
    expect(exit, err).toBe(0);
  });

  test("keeps the ring, and makes a node that lost a record rebuild from its peers", async () => {
    const data = path.join(dir, "n1", "keyspaces", "ycsb", "data");
    const log = fs.readdirSync(data).find((name) => name.endsWith(".log"))!;
    flipBit(path.join(data, log), 5000);
    const progress = path.join("n1", "keyspaces", "ycsb", "REBUILD");
    fs.writeFileSync(path.join(dir, progress), "");
    const { exit, out, document } = await repair(dir);
    expect(fs.existsSync(path.join(out, progress))).toBe(false);
    expect(exit).toBe(1);
    const ofKeyspace = document!.stores.filter((store) => store.dir.includes("keyspaces"));
    expect(ofKeyspace.map(({ recordsSaved }) => recordsSaved)).toEqual([49, 50, 50]);
    // The plan register of each node holds the count of its votes.
    expect(document!.recordsSaved).toBe(149 + 3);
    expect(document!.lost).toMatchObject([{ file: path.join(data, log) }]);
    expect(document!.lost[0]!.keys).toHaveLength(1);
    expect(fs.readFileSync(path.join(out, "RING"))).toEqual(
      fs.readFileSync(path.join(dir, "RING")),
    );
    // A node that starts without its EPOCHS file rebuilds the keyspace from its peers.
    const getEpochsPath = (node: string) => path.join(out, node, "keyspaces/ycsb/epochs/EPOCHS");
    expect(fs.existsSync(getEpochsPath("n1"))).toBe(false);
    expect(fs.existsSync(getEpochsPath("n2"))).toBe(true);
    // If only the store were repaired, the node would not know that it must rebuild the lost record
    // from its peers.
    const storeOnly = await cli("repair", data, "--out", path.join(root, "alone"));
    expect(storeOnly.out).toContain("repair the node's folder instead");
    const store = ["--engine", "lsm", "--nodes", "3", "--n", "3", "--dir", out];
    const counts = ["-p", "recordcount=50", "-p", "operationcount=50"];
    const run = await cli("ycsb", "run", ...store, "--preset", "workloada", ...counts);
    expect(run.exit, run.err).toBe(0);
  });

  test("reports a damaged ENGINE file and a damaged RING file", async () => {
    const copy = path.join(root, "marks");
    fs.cpSync(dir, copy, { recursive: true });
    for (const name of ["ENGINE", "RING"]) flipBit(path.join(copy, name), 3);
    const out = `${copy}-saved`;
    const { exit, out: stdout } = await cli("repair", copy, "--out", out, "--json");
    expect(exit).toBe(1);
    const files = (JSON.parse(stdout) as RepairDocument).lost.map(({ file }) =>
      path.basename(file),
    );
    expect(files).toEqual(expect.arrayContaining(["ENGINE", "RING"]));
    expect(fs.existsSync(path.join(out, "RING"))).toBe(true);
  });

  test("rewrites the paths in node.yaml to point to the new folder", async () => {
    const old = path.join(root, "settings");
    await makeStore("lsm", path.join(old, "n1", "data", "hints", "data"), 1);
    const nodeDataDir = path.join(old, "n1", "data");
    fs.writeFileSync(
      path.join(old, "n1", "node.yaml"),
      `id: n1 # the first\ndir: ${nodeDataDir}\n`,
    );
    const { exit, out } = await repair(old);
    expect(exit).toBe(0);
    const text = fs.readFileSync(path.join(out, "n1", "node.yaml"), "utf8");
    expect(parse(text)).toEqual({ id: "n1", dir: path.join(out, "n1", "data") });
  });
});

test("a cluster of processes restarts after repair regenerates its damaged metadata", async () => {
  const dir = path.join(root, "processes");
  const { address } = await clusterUp(dir, "--nodes", "2");
  expect(await cli("put", "k", "kept", "--cluster", address)).toMatchObject({ exit: 0 });
  await clusterDown(dir);
  const ring = path.join("data", "plan", "known", "OWNERSHIP");
  const damaged = ["cluster.json", path.join("n1", ring)].map((name) => path.join(dir, name));
  for (const file of damaged) fs.truncateSync(file);
  for (const isMissing of [false, true]) {
    if (isMissing) fs.rmSync(damaged[0]!);
    const { exit, out } = await cli("verify", dir, "--json");
    expect(exit).toBe(1);
    const { problems } = JSON.parse(out) as { problems: { file: string; cure: string }[] };
    expect(problems.map(({ file }) => file)).toEqual(damaged);
    // `cure` is the suggested fix.
    expect(problems[0]!.cure).toContain("ringbench repair");
  }

  const repaired = `${dir}-saved`;
  const saved = await cli("repair", dir, "--out", repaired, "--json");
  expect(saved.exit, saved.out).toBe(0);
  const { lost, notes } = JSON.parse(saved.out) as RepairDocument;
  expect({ lost, noted: notes.map(({ file }) => file) }).toEqual({ lost: [], noted: damaged });
  const again = await clusterUp(repaired);
  expect(again.exit, again.err).toBeUndefined();
  const found = await cli("get", "k", "--cluster", again.address);
  expect(found, found.err).toMatchObject({ out: "kept\n" });
  await clusterDown(repaired);

  // With every copy of the ring damaged and the node list unrecoverable, repair reports a loss.
  const others = [path.join(dir, "n2", "node.yaml"), path.join(dir, "n2", ring)];
  for (const file of others) fs.truncateSync(file);
  const part = await cli("repair", dir, "--out", `${dir}-part`, "--json");
  expect(part.exit, part.out).toBe(1);
  const files = (JSON.parse(part.out) as RepairDocument).lost.map(({ file }) => file);
  expect(files.sort()).toEqual([...damaged, ...others].sort());
});

test("Ctrl-C during repair leaves no files behind", async () => {
  const dir = path.join(root, "interrupted");
  await makeStore("memory", dir, 20_000);
  const before = fs.readdirSync(root);
  const running = cli("repair", dir, "--out", path.join(root, "a/b/c"));
  // The command often yields to the event loop. The new folders show that it has started.
  while (!fs.existsSync(path.join(root, "a", "b"))) await yieldToEventLoop();
  process.emit("SIGINT");
  const { exit, err, out } = await running;
  expect({ exit, out }, err).toEqual({ exit: 130, out: "" });
  expect(err).toContain("was not written");
  expect(fs.readdirSync(root)).toEqual(before);
});

test("--schema describes the JSON document", async () => {
  const { out } = await cli("repair", "--schema");
  const { title, properties } = JSON.parse(out) as { title: string; properties: object };
  expect(title).toBe("The data recovered by ringbench repair");
  // `older` lists the keys whose recovered value may be stale, and `suspect` the damage for which
  // the affected keys are unknown.
  expect(Object.keys(properties)).toEqual(expect.arrayContaining(["lost", "older", "suspect"]));
});
