import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import type { PlannedRun, RunWorkload } from "../../../../bench/plan/planned-run.ts";
import { executeRealTimeTrial } from "../../../../bench/run/execute-run.ts";
import { KeptStores } from "../../../../bench/run/stores/kept-stores.ts";
import { markStoreOpen } from "../../../../bench/run/stores/store-state.ts";
import { nodeFileSystem, systemClock } from "../../../../engines/storage/machine.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { hasProc } from "../../../skips/skips.ts";
import { createClusterSpec, createTestRun } from "../runs.ts";

// Tests `--keep`, which keeps loaded stores in a directory so that later commands can reuse them.

let parent: string;
let dir: string;
beforeEach(() => {
  parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-kept-"));
  dir = path.join(parent, "stores");
});
afterEach(() => fs.rmSync(parent, { recursive: true }));

function createMixedRun(properties: Record<string, string>, workload: Partial<RunWorkload> = {}) {
  const { cluster: _, ...run } = createTestRun(createClusterSpec(1, 1), {
    target: "engine",
    engine: "hashlog",
  });
  const sizes = { records: 100, operations: 200, warmupOperations: 0, valueBytes: 50 };
  return { ...run, workload: { name: "mix", ...sizes, properties, ...workload } };
}

const READS = createMixedRun({ readproportion: "1", updateproportion: "0" });
const UPDATES = createMixedRun({});
const INSERTS = createMixedRun({ insertproportion: "1" });

/**
 * Simulates one command with `--keep`. Returns its messages, its rows and its load and run steps.
 */
async function runCommand(
  runs: readonly PlannedRun[],
  { seed = 1, at = dir, signal = new AbortController().signal, onBegin = () => {} } = {},
) {
  const messages: string[] = [];
  const notify = (line: string) => void messages.push(line.replaceAll(at, "DIR"));
  const steps: string[] = [];
  const rows: Row[] = [];
  const stores = new KeptStores(at);
  const begin = (label: string) => {
    steps.push(label.endsWith(", loading") ? "load" : "run");
    onBegin();
  };
  const progress = { begin, update() {}, end() {}, reportSkipped() {} };
  const real = { clock: systemClock, timer: systemTimer, dataParent: parent };
  try {
    const execute = (trial: Parameters<typeof executeRealTimeTrial>[0]) =>
      executeRealTimeTrial(trial, { signal, progress }, real);
    for await (const row of stores.executeOnKeptStore({ runs }, { seed, notify }, execute))
      rows.push(row);
  } finally {
    notify(stores.close());
  }
  return { messages: messages.slice(0, -1), steps, rows, last: messages.at(-1) };
}

const LOAD_AND_RUN = ["load", "run"];

test("a store is reloaded after a file that its engine imports has changed", async () => {
  const engine = path.join(parent, "mine.mjs");
  const knobs = path.join(parent, "knobs.mjs");
  const hashlog = JSON.stringify(path.resolve("engines/hashlog/hashlog.ts"));
  const text = `import "./knobs.mjs"; export { hashlogModule as engine } from ${hashlog};`;
  fs.writeFileSync(engine, text);
  fs.writeFileSync(knobs, "export const FORMAT = 1;");
  const runForMessages = async () => (await runCommand([{ ...READS, engine }])).messages.join();
  await runForMessages();
  expect(await runForMessages()).toContain("reuses the store in");
  fs.writeFileSync(knobs, "export const FORMAT = 2;");
  expect(await runForMessages()).toMatch(/reloading .*: .* has code \w+, not \w+$/);
});

test("a store is loaded once, and reused by later commands with the same records", async () => {
  expect(await runCommand([READS])).toMatchObject({ steps: LOAD_AND_RUN, messages: [] });
  const other = { ...UPDATES, clients: 3, workload: { ...UPDATES.workload, operations: 50 } };
  const second = await runCommand([other]);
  expect(second).toMatchObject({
    steps: ["run"],
    messages: ["hashlog reuses the store in DIR/hashlog-1"],
  });
  const [row] = second.rows;
  expect(row!.errors).toBe(0);
  expect(row!.perOperation.find(({ operation }) => operation === "READ")!.returns).toEqual({
    OK: expect.any(Number),
  });
  expect(second.last).toMatch(/^DIR contains 1 store, \S+ KiB$/);
});

test("a store is reused only for its own compression ratio", async () => {
  const incompressible = { ...READS, workload: { ...READS.workload, compressionRatio: 1 } };
  await runCommand([READS]);
  expect(await runCommand([incompressible])).toMatchObject({
    steps: LOAD_AND_RUN,
    messages: ["reloading hashlog: DIR/hashlog-1 has compression ratio default, not 1"],
  });
  expect((await runCommand([incompressible])).messages).toEqual([
    "hashlog reuses the store in DIR/hashlog-2",
  ]);
  expect((await runCommand([READS])).messages).toEqual([
    "hashlog reuses the store in DIR/hashlog-1",
  ]);
});

test("a store is reused with a note after updates, but reloaded after inserts", async () => {
  await runCommand([UPDATES]);
  const after = await runCommand([READS]);
  expect(after).toMatchObject({ steps: ["run"], messages: [expect.stringContaining("not fresh")] });
  expect(after.rows[0]!.notes).toEqual([expect.stringContaining("not fresh")]);
  expect((await runCommand([INSERTS])).steps).toEqual(["run"]);
  const reloaded = await runCommand([READS]);
  expect(reloaded).toMatchObject({
    steps: LOAD_AND_RUN,
    messages: [expect.stringContaining("was changed by a run's inserts")],
  });
  expect(reloaded.rows[0]!.notes).toEqual([]);
  expect(fs.readdirSync(dir).toSorted()).toEqual(["LOCK", "hashlog-1", "ringbench-stores"]);
});

test("a row notes that its store was loaded with a different cache size", async () => {
  await runCommand([{ ...READS, cacheBytes: 2 ** 20 }]);
  const { rows, steps } = await runCommand([{ ...READS, cacheBytes: 2 ** 21 }]);
  expect(steps).toEqual(["run"]);
  expect(rows[0]!.notes).toEqual([
    expect.stringMatching(/^the store was loaded with a cache size of 1.00.MiB$/),
  ]);
  const again = await runCommand([{ ...READS, cacheBytes: 2 ** 20 }]);
  expect(again.rows[0]!.notes).toEqual([]);
});

test("a run that needs fresh records reloads the store, and keeps it for reuse", async () => {
  expect((await runCommand([INSERTS, READS])).steps).toEqual(["load", "run", "load", "run"]);
  expect((await runCommand([READS])).steps).toEqual(["run"]);
});

test("a run that starts from an empty store does not change the kept store", async () => {
  expect((await runCommand([READS, { ...INSERTS, finds: "empty" }])).rows.length).toBe(2);
  expect((await runCommand([READS])).steps).toEqual(["run"]);
});

test.each<[string, PlannedRun, number?]>([
  ["records 100, not 90", createMixedRun({}, { records: 90 })],
  ["bytes of a value 50, not 60", createMixedRun({}, { valueBytes: 60 })],
  ["durability os, not group", { ...READS, durability: "group" }],
  [
    "settings none, not spacePercentMax=300",
    { ...READS, engineSettings: { spacePercentMax: 300 } },
  ],
  ["seed 1, not 2", READS, 2],
  ["different keys or values", createMixedRun({ compressionratio: "0.9" })],
  ["different keys or values", createMixedRun({ keysize: "20" })],
])("a store with %s is kept, and a matching store is added", async (difference, run, seed = 1) => {
  await runCommand([READS]);
  const messages = [`reloading hashlog: DIR/hashlog-1 has ${difference}`];
  expect(await runCommand([run], { seed })).toMatchObject({ steps: LOAD_AND_RUN, messages });
  expect((await runCommand([run], { seed })).steps).toEqual(["run"]);
  expect((await runCommand([READS])).steps).toEqual(["run"]);
});

const bootIdTest = test.skipIf(!hasProc());
bootIdTest("a store is reused after a kill, but not after power loss (needs /proc)", async () => {
  const copy = path.join(parent, "killed");
  await runCommand([READS]);
  await runCommand([UPDATES], { onBegin: () => fs.cpSync(dir, copy, { recursive: true }) });
  const file = path.join(copy, "hashlog-1", "ringbench-store.json");
  // `openSince` identifies the boot in which the store was left with unsynced files.
  const { openSince, ...description } = JSON.parse(fs.readFileSync(file, "utf8"));
  expect(openSince).toBe(nodeFileSystem.bootId!());
  expect((await runCommand([READS], { at: copy })).steps).toEqual(["run"]);
  fs.writeFileSync(file, JSON.stringify({ ...description, openSince: openSince + 1 }));
  const { steps, messages } = await runCommand([READS], { at: copy });
  expect({ steps, messages }).toEqual({
    steps: LOAD_AND_RUN,
    messages: [expect.stringContaining("lost power")],
  });
});

test("a store whose process was killed is synced when the command releases it", async () => {
  await runCommand([READS]);
  const file = path.join(dir, "hashlog-1", "ringbench-store.json");
  const readOpenSince = () => JSON.parse(fs.readFileSync(file, "utf8")).openSince;
  const kept = { dir: path.join(dir, "hashlog-1", "data"), changes: { inserted: 0, deleted: 0 } };
  const stores = new KeptStores(dir);
  markStoreOpen(kept);
  expect(readOpenSince()).toBeDefined();
  stores.release(kept);
  stores.close();
  expect(readOpenSince()).toBeUndefined();
});

test("without a boot id, a store that was left open is reloaded, with the reason", async () => {
  await runCommand([READS]);
  const file = path.join(dir, "hashlog-1", "ringbench-store.json");
  const description = JSON.parse(fs.readFileSync(file, "utf8"));
  fs.writeFileSync(file, JSON.stringify({ ...description, openSince: 0 }));
  const { steps, messages } = await runCommand([READS]);
  expect({ steps, messages }).toEqual({
    steps: LOAD_AND_RUN,
    messages: [expect.stringContaining("was left open, and the machine may have lost power")],
  });
});

test("an engine syncs the same way whether or not its store is kept", async () => {
  const { rows } = await runCommand([{ ...UPDATES, engine: "lmdb" }]);
  expect(rows[0]!.durabilityNote).toContain("a power loss may destroy the file");
});

test("a store is reloaded if the engine version has changed", async () => {
  await runCommand([READS]);
  const file = path.join(dir, "hashlog-1", "ringbench-store.json");
  const description = JSON.parse(fs.readFileSync(file, "utf8"));
  description.contents.version = "0.0.1";
  fs.writeFileSync(file, JSON.stringify(description));
  const { steps, messages } = await runCommand([READS]);
  expect({ steps, messages }).toEqual({
    steps: LOAD_AND_RUN,
    messages: [expect.stringContaining("version 0.0.1, not")],
  });
});

test("an interrupted load is never treated as complete", async () => {
  const interrupt = new AbortController();
  const copy = path.join(parent, "killed");
  const onBegin = () => {
    // Copy the directory in the state that kill -9 would leave.
    if (!fs.existsSync(copy)) fs.cpSync(dir, copy, { recursive: true });
    interrupt.abort();
  };
  await runCommand([READS], { signal: interrupt.signal, onBegin });
  expect(fs.readdirSync(dir).toSorted()).toEqual(["LOCK", "ringbench-stores"]);
  const after = await runCommand([READS], { at: copy });
  const messages = ["reloading hashlog: DIR/hashlog-1 was not completely loaded"];
  expect(after).toMatchObject({ steps: LOAD_AND_RUN, messages });
});

test("a run that will insert records marks the store as changed before it begins", async () => {
  await runCommand([READS]);
  const copy = path.join(parent, "killed");
  await runCommand([INSERTS], { onBegin: () => fs.cpSync(dir, copy, { recursive: true }) });
  expect((await runCommand([READS], { at: copy })).steps).toEqual(LOAD_AND_RUN);
});

test("a directory with unrelated files is rejected and left unchanged", () => {
  fs.mkdirSync(dir);
  fs.writeFileSync(path.join(dir, "thesis.txt"), "mine");
  expect(() => new KeptStores(dir)).toThrow("use a new or empty directory");
  expect(fs.readdirSync(dir)).toEqual(["thesis.txt"]);
});

test("files that the user adds next to the stores are preserved", async () => {
  await runCommand([INSERTS]);
  fs.mkdirSync(path.join(dir, "hashlog-2"));
  fs.writeFileSync(path.join(dir, "hashlog-2", "thesis.txt"), "mine");
  await runCommand([READS]);
  await runCommand([createMixedRun({}, { records: 90 })]);
  expect(fs.readdirSync(path.join(dir, "hashlog-2"))).toEqual(["thesis.txt"]);
  expect(fs.existsSync(path.join(dir, "hashlog-3"))).toBe(true);
});

test("a concurrent command is rejected, and identical engines get a store each", async () => {
  const stores = new KeptStores(dir);
  const options = { seed: 1, notify: () => {} };
  expect(() => new KeptStores(dir)).toThrow("in use by another command");
  const both = [await stores.take(READS, options), await stores.take(READS, options)];
  expect(both.map((store) => path.relative(dir, store!.dir))).toEqual([
    ...["hashlog-1/data", "hashlog-2/data"],
  ]);
  stores.close();
});

test("a non-persistent engine is loaded each time, with a message", async () => {
  const run = { ...READS, engine: "null" };
  const { messages } = await runCommand([run]);
  expect(messages).toEqual(["null is not persistent, so it is loaded each time"]);
});

test("a reused store keeps its sample, unless an earlier release has used it since", async () => {
  const findVerdict = async () => (await runCommand([READS])).rows[0]!.checks?.results?.verdict;
  const findFile = (pattern: string) => fs.globSync(path.join(dir, "*", pattern))[0]!;
  await runCommand([READS]);
  const sample = findFile("*.sample");
  const description = findFile("*.json");
  const outdated = fs.readFileSync(sample);
  await runCommand([UPDATES]);
  expect(await findVerdict()).toBe("passed");
  const restoreSample = (ageSeconds: number) => {
    fs.writeFileSync(sample, outdated);
    const seconds = fs.statSync(description).mtimeMs / 1000 - ageSeconds;
    fs.utimesSync(sample, seconds, seconds);
  };
  restoreSample(-1);
  expect(await findVerdict()).toBe("failed");
  // Every release rewrites the description when it opens the store.
  restoreSample(1);
  expect(await findVerdict()).toBe("passed");
});

test("a command does not repeat the updates that a kept store has already had", async () => {
  const countUpdates = async (at: string) => {
    const { rows } = await runCommand([createMixedRun({}, { operations: 2000 })], { at });
    return rows[0]!.perOperation.find(({ operation }) => operation === "UPDATE")!.count;
  };
  // The same seed would give the same number of updates.
  const counts = [await countUpdates(dir), await countUpdates(dir), await countUpdates(dir)];
  expect(new Set(counts).size).toBe(3);
  expect(await countUpdates(path.join(parent, "fresh"))).toBe(counts[0]);
});
