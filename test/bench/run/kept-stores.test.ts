import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { systemTimer } from "../../../bench/measure/timer.ts";
import type { PlannedRun, RunWorkload } from "../../../bench/plan/planned-run.ts";
import { executeRealTimeTrial } from "../../../bench/run/execute-run.ts";
import { KeptStores } from "../../../bench/run/kept-stores.ts";
import { nodeFileSystem, systemClock } from "../../../engines/storage/machine.ts";
import type { Row } from "../../../reports/model/result.ts";
import { hasProc } from "../../skips/skips.ts";
import { clusterOf, runOf } from "./runs.ts";

let parent: string;
let dir: string;
beforeEach(() => {
  parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-kept-"));
  dir = path.join(parent, "stores");
});
afterEach(() => fs.rmSync(parent, { recursive: true }));

function mixOf(properties: Record<string, string>, workload: Partial<RunWorkload> = {}) {
  const { cluster: _, ...run } = runOf(clusterOf(1, 1), { target: "engine", engine: "hashlog" });
  const sizes = { records: 100, operations: 200, warmupOperations: 0, valueBytes: 50 };
  return { ...run, workload: { name: "mix", ...sizes, properties, ...workload } };
}

const READS = mixOf({ readproportion: "1", updateproportion: "0" });
const UPDATES = mixOf({});
const INSERTS = mixOf({ insertproportion: "1" });

/**
 * Simulates one command with `--keep`. Returns its messages, its rows and its load and run steps.
 */
async function command(
  runs: readonly PlannedRun[],
  { seed = 1, at = dir, signal = new AbortController().signal, onBegin = () => {} } = {},
) {
  const messages: string[] = [];
  const tell = (line: string) => void messages.push(line.replaceAll(at, "DIR"));
  const steps: string[] = [];
  const rows: Row[] = [];
  const stores = new KeptStores(at);
  const begin = (label: string) => {
    steps.push(label.replace(/^hashlog.* mix ?/, "") || "run");
    onBegin();
  };
  const progress = { begin, update() {}, end() {}, reportSkipped() {} };
  const real = { clock: systemClock, timer: systemTimer, dataParent: parent };
  try {
    const execute = (start: Parameters<typeof executeRealTimeTrial>[0]) =>
      executeRealTimeTrial(start, { signal, progress }, real);
    for await (const row of stores.executeOnKeptStore({ runs }, { seed, notify: tell }, execute))
      rows.push(row);
  } finally {
    tell(stores.close());
  }
  return { messages: messages.slice(0, -1), steps, rows, last: messages.at(-1) };
}

const LOADED = ["load", "run"];

test("a store is reloaded after a file that its engine imports has changed", async () => {
  const [engine, knobs] = [path.join(parent, "mine.mjs"), path.join(parent, "knobs.mjs")];
  const hashlog = JSON.stringify(path.resolve("engines/hashlog/hashlog.ts"));
  const text = `import "./knobs.mjs"; export { hashlogModule as engine } from ${hashlog};`;
  fs.writeFileSync(engine, text);
  fs.writeFileSync(knobs, "export const FORMAT = 1;");
  const runForMessages = async () => (await command([{ ...READS, engine }])).messages.join();
  await runForMessages();
  expect(await runForMessages()).toContain("reuses the store in");
  fs.writeFileSync(knobs, "export const FORMAT = 2;");
  expect(await runForMessages()).toMatch(/reloading .*: .* has code \w+, not \w+$/);
});

test("a store is loaded once, and reused by later commands with the same records", async () => {
  expect(await command([READS])).toMatchObject({ steps: LOADED, messages: [] });
  const other = { ...UPDATES, clients: 3, workload: { ...UPDATES.workload, operations: 50 } };
  const second = await command([other]);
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
  const dense = { ...READS, workload: { ...READS.workload, compressionRatio: 1 } };
  await command([READS]);
  expect(await command([dense])).toMatchObject({
    steps: LOADED,
    messages: ["reloading hashlog: DIR/hashlog-1 has compression ratio default, not 1"],
  });
  expect((await command([dense])).messages).toEqual(["hashlog reuses the store in DIR/hashlog-2"]);
  expect((await command([READS])).messages).toEqual(["hashlog reuses the store in DIR/hashlog-1"]);
});

test("a store is reused with a note after updates, but reloaded after inserts", async () => {
  await command([UPDATES]);
  const after = await command([READS]);
  expect(after).toMatchObject({ steps: ["run"], messages: [expect.stringContaining("not fresh")] });
  expect(after.rows[0]!.notes).toEqual([expect.stringContaining("not fresh")]);
  expect((await command([INSERTS])).steps).toEqual(["run"]);
  const anew = await command([READS]);
  expect(anew).toMatchObject({
    steps: LOADED,
    messages: [expect.stringContaining("was changed by a run's inserts")],
  });
  expect(anew.rows[0]!.notes).toEqual([]);
  expect(fs.readdirSync(dir).toSorted()).toEqual(["LOCK", "hashlog-1", "ringbench-stores"]);
});

test("a row notes that its store was loaded with a different cache size", async () => {
  await command([{ ...READS, cacheBytes: 2 ** 20 }]);
  const { rows, steps } = await command([{ ...READS, cacheBytes: 2 ** 21 }]);
  expect(steps).toEqual(["run"]);
  expect(rows[0]!.notes).toEqual([expect.stringMatching(/^loaded with 1.00.MiB of cache$/)]);
  const again = await command([{ ...READS, cacheBytes: 2 ** 20 }]);
  expect(again.rows[0]!.notes).toEqual([]);
});

test("a run that needs fresh records reloads the store, and keeps it for reuse", async () => {
  expect((await command([INSERTS, READS])).steps).toEqual(["load", "run", "load", "run"]);
  expect((await command([READS])).steps).toEqual(["run"]);
});

test("a run that starts from an empty store does not change the kept store", async () => {
  expect((await command([READS, { ...INSERTS, finds: "empty" }])).rows.length).toBe(2);
  expect((await command([READS])).steps).toEqual(["run"]);
});

test.each<[string, PlannedRun, number?]>([
  ["records 100, not 90", mixOf({}, { records: 90 })],
  ["bytes of a value 50, not 60", mixOf({}, { valueBytes: 60 })],
  ["durability os, not group", { ...READS, durability: "group" }],
  [
    "settings none, not spacePercentMax=300",
    { ...READS, engineSettings: { spacePercentMax: 300 } },
  ],
  ["seed 1, not 2", READS, 2],
  ["different keys or values", mixOf({ compressionratio: "0.9" })],
  ["different keys or values", mixOf({ keysize: "20" })],
])("a store with %s is kept, and a matching store is added", async (difference, run, seed = 1) => {
  await command([READS]);
  const messages = [`reloading hashlog: DIR/hashlog-1 has ${difference}`];
  expect(await command([run], { seed })).toMatchObject({ steps: LOADED, messages });
  expect((await command([run], { seed })).steps).toEqual(["run"]);
  expect((await command([READS])).steps).toEqual(["run"]);
});

const bootIdTest = test.skipIf(!hasProc());
bootIdTest("a store is reused after a kill, but not after power loss (needs /proc)", async () => {
  const copy = path.join(parent, "killed");
  await command([READS]);
  await command([UPDATES], { onBegin: () => fs.cpSync(dir, copy, { recursive: true }) });
  const file = path.join(copy, "hashlog-1", "ringbench-store.json");
  const { openSince, ...description } = JSON.parse(fs.readFileSync(file, "utf8"));
  expect(openSince).toBe(nodeFileSystem.bootId!());
  expect((await command([READS], { at: copy })).steps).toEqual(["run"]);
  fs.writeFileSync(file, JSON.stringify({ ...description, openSince: openSince + 1 }));
  const { steps, messages } = await command([READS], { at: copy });
  expect({ steps, messages }).toEqual({
    steps: LOADED,
    messages: [expect.stringContaining("lost power")],
  });
});

test("without a boot id, a store that was left open is reloaded, with the reason", async () => {
  await command([READS]);
  const file = path.join(dir, "hashlog-1", "ringbench-store.json");
  const description = JSON.parse(fs.readFileSync(file, "utf8"));
  fs.writeFileSync(file, JSON.stringify({ ...description, openSince: 0 }));
  const { steps, messages } = await command([READS]);
  expect({ steps, messages }).toEqual({
    steps: LOADED,
    messages: [expect.stringContaining("was left open, and the machine may have lost power")],
  });
});

test("an engine syncs the same way whether or not its store is kept", async () => {
  const { rows } = await command([{ ...READS, engine: "lmdb" }]);
  expect(rows[0]!.durabilityNote).toContain("measured as a scratch store");
});

test("a store is reloaded if the engine version has changed", async () => {
  await command([READS]);
  const file = path.join(dir, "hashlog-1", "ringbench-store.json");
  const description = JSON.parse(fs.readFileSync(file, "utf8"));
  description.contents.version = "0.0.1";
  fs.writeFileSync(file, JSON.stringify(description));
  const { steps, messages } = await command([READS]);
  expect({ steps, messages }).toEqual({
    steps: LOADED,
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
  await command([READS], { signal: interrupt.signal, onBegin });
  expect(fs.readdirSync(dir).toSorted()).toEqual(["LOCK", "ringbench-stores"]);
  const after = await command([READS], { at: copy });
  const messages = ["reloading hashlog: DIR/hashlog-1 was not completely loaded"];
  expect(after).toMatchObject({ steps: LOADED, messages });
});

test("a run that will insert records marks the store as changed before it begins", async () => {
  await command([READS]);
  const copy = path.join(parent, "killed");
  await command([INSERTS], { onBegin: () => fs.cpSync(dir, copy, { recursive: true }) });
  expect((await command([READS], { at: copy })).steps).toEqual(LOADED);
});

test("a directory with foreign files is rejected and left unchanged", () => {
  fs.mkdirSync(dir);
  fs.writeFileSync(path.join(dir, "thesis.txt"), "mine");
  expect(() => new KeptStores(dir)).toThrow("use a new or empty directory");
  expect(fs.readdirSync(dir)).toEqual(["thesis.txt"]);
});

test("files that the user adds next to the stores are preserved", async () => {
  await command([INSERTS]);
  fs.mkdirSync(path.join(dir, "hashlog-2"));
  fs.writeFileSync(path.join(dir, "hashlog-2", "thesis.txt"), "mine");
  await command([READS]);
  await command([mixOf({}, { records: 90 })]);
  expect(fs.readdirSync(path.join(dir, "hashlog-2"))).toEqual(["thesis.txt"]);
  expect(fs.existsSync(path.join(dir, "hashlog-3"))).toBe(true);
});

test("a concurrent command is rejected, and identical engines get a store each", async () => {
  const stores = new KeptStores(dir);
  const one = { seed: 1, notify: () => {} };
  expect(() => new KeptStores(dir)).toThrow("in use by another command");
  const both = [await stores.take(READS, one), await stores.take(READS, one)];
  expect(both.map((store) => path.relative(dir, store!.dir))).toEqual([
    ...["hashlog-1/data", "hashlog-2/data"],
  ]);
  stores.close();
});

test("a non-persistent engine is loaded each time, with a message", async () => {
  const run = { ...READS, engine: "null" };
  const { messages } = await command([run]);
  expect(messages).toEqual(["null is not persistent, so it is loaded each time"]);
});
