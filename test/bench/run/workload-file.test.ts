// Runs workload files through the command line, on real stores.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, describe, expect, test } from "vitest";
import type { Result } from "../../../reports/model/result.ts";
import { hasProgram } from "../../skips/skips.ts";
import { reservePort } from "../../support/free-port.ts";
import { startServer, stopServers } from "../../support/server-process.ts";
import { cli } from "../cli/run-cli.ts";

const SHOP = fileURLToPath(new URL("../../../docs/examples/shop-workload.ts", import.meta.url));
const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-workload-file-"));
afterAll(async () => {
  await stopServers();
  fs.rmSync(dir, { recursive: true, force: true });
});

let nameCount = 0;
const createPath = (extension = "") => path.join(dir, `${++nameCount}${extension}`);

function save(extension: string, text: string): string {
  const file = createPath(extension);
  fs.writeFileSync(file, text);
  return file;
}

const saveWorkload = (fields: string, prelude = "") =>
  save(".mjs", `${prelude}\nexport const workload = { ${fields} };`);

async function runExperiment(name: string, settings: object, ...flags: string[]) {
  const { workload, ...others } = settings as { readonly workload?: object };
  const sizes = { name, records: 50, operations: 200, value: 20, ...workload };
  const file = save(".yaml", JSON.stringify({ engine: "memory", workload: sizes, ...others }));
  const folder = createPath();
  const outcome = await cli("run", file, "--out", folder, ...flags);
  return { ...outcome, folder };
}

function readResult(folder: string): Result {
  return JSON.parse(fs.readFileSync(path.join(folder, "result.json"), "utf8"));
}

/** Each run of the step checks all six operations on keys of its own. */
const SELF_CHECK = saveWorkload(
  `requires: ["scan"],
  load: (store, record) => store.put("loaded:" + record, "é" + record),
  steps: { check: { async run({ get, getMany, put, batch, scan, delete: remove }, { keys }) {
    const record = keys.uniform();
    assert.equal(text(await get("loaded:" + record)), "é" + record);
    const [a, b, c] = ["a", "b", "c"].map((name) => "own:" + (1e6 + count) + name);
    count++;
    const buffer = Buffer.from("1");
    const writing = put(a, buffer);
    buffer.write("x");
    await writing;
    assert.equal(text(await get(a)), "1");
    await put(a, "0");
    await put(c, "3");
    await batch([
      { type: "put", key: b, value: "9" },
      { type: "put", key: b, value: "2" },
      { type: "delete", key: c },
    ]);
    assert.deepEqual((await getMany([b, c, a])).map(text), ["2", undefined, "0"]);
    const entries = await scan(a, 2);
    assert.deepEqual(entries.map(({ key, value }) => text(key) + text(value)), [a + 0, b + 2]);
    await remove(a);
    assert.equal(await get(a), undefined);
  } } }`,
  `import assert from "node:assert/strict";
  const text = (bytes) => bytes && new TextDecoder().decode(bytes);
  let count = 0;`,
);

async function expectSelfCheckToPass(settings: object): Promise<void> {
  const sizes = { workload: { operations: 20 }, load: { clients: 3 }, durability: "os" };
  const { exit, err, folder } = await runExperiment(SELF_CHECK, { ...sizes, ...settings });
  expect(exit, err).toBe(0);
  const [row] = readResult(folder).rows;
  expect(row).toMatchObject({ operations: 20, errors: 0, storeCalls: { batch: 20, scan: 20 } });
  expect(row!.staleness).toBeUndefined();
}

test.each([
  { target: "engine", engine: "lsm" },
  { target: "engine", engine: "hashlog" },
  { target: "process" },
  { target: "processes" },
  { target: "sim" },
  { target: "sim", keyspace: { conflicts: "lww" } },
])("all operations have the same results on %o", (settings) => expectSelfCheckToPass(settings));

test("the example has at most 30 lines, and repeats exactly in virtual time", async () => {
  expect(fs.readFileSync(SHOP, "utf8").trimEnd().split("\n").length).toBeLessThanOrEqual(30);
  const workload = { properties: { items: [1, 10] } };
  const run = async () => {
    const { folder, out } = await runExperiment(SHOP, { target: "sim", workload });
    expect(out).toContain("stale reads and lost writes were not checked");
    return readResult(folder).rows;
  };
  const rows = await run();
  expect(await run()).toEqual(rows);
  for (const { factors, storeCalls, perOperation } of rows) {
    const [browse, checkout] = perOperation.map(({ count }) => count);
    const keysRead = browse! + checkout! * (1 + Number(factors!.items));
    expect(storeCalls).toMatchObject({ keysRead, keysFound: keysRead, batch: checkout });
  }
  expect(rows).toHaveLength(2);
});

test.each(["engine", "sim"])("each repeat on target %s has fresh module state", async (target) => {
  const file = saveWorkload(
    `load: async () => { if (++count > 50) throw new Error("loaded before"); },
    steps: { read: { run: (store) => store.get("a") } }`,
    "let count = 0;",
  );
  const { exit, err } = await runExperiment(file, { target, repeat: 2 });
  expect(exit, err).toBe(0);
});

test("a target that lacks a requirement is left out by name", async () => {
  const file = saveWorkload(`requires: ["atomicBatch"], steps: { a: { run: (s) => s.batch([]) } }`);
  const { err, folder } = await runExperiment(file, { target: ["engine", "sim"] });
  expect(err).toContain("a cluster of memory (target sim) does not support atomic batches");
  expect(readResult(folder).rows.map(({ target }) => target)).toEqual(["engine"]);
});

test("randomness without a seed is refused in virtual time, with its line", async () => {
  const file = saveWorkload(`steps: { a: { run: (store) => store.get("" + Math.random()) } }`);
  const { exit, err } = await runExperiment(file, { target: "sim" });
  expect(err).toContain(`Math.random was called in virtual time (at ${file}:2:`);
  expect(exit).toBe(70);
});

/** The loop never returns to the event loop. It sleeps to leave the CPU to other tests. */
const ENDLESS = saveWorkload(
  "timeoutMs: 100, steps: { spin: { async run() { for (;;) Atomics.wait(cell, 0, 0, 100); } } }",
  "const cell = new Int32Array(new SharedArrayBuffer(4));",
);

test.each(["engine", "sim"])(
  "an endless loop on target %s ends, leaving no data",
  async (target) => {
    const data = createPath();
    const { exit, err } = await runExperiment(ENDLESS, { target }, "--dir", data);
    expect(err).toContain("a step that blocks its thread did not finish within 0.1 s");
    expect(exit).toBe(70);
    expect(fs.existsSync(data) ? fs.readdirSync(data) : []).toEqual([]);
  },
);

describe.skipIf(!hasProgram(process.env, ["redis-server"]))("on Redis (needs redis-server)", () => {
  test("all operations have the same results", () =>
    expectSelfCheckToPass({ target: "store", engine: undefined, store: { start: "redis" } }));

  test("an endless loop leaves no records in a running server", async () => {
    const port = String(await reservePort());
    const flags = ["--bind", "127.0.0.1", "--port", port, "--save", "", "--dir", dir];
    await startServer("redis-server", flags, Number(port));
    const store = { address: `redis://127.0.0.1:${port}` };
    const { err } = await runExperiment(ENDLESS, { target: "store", engine: undefined, store });
    expect(err).toContain("blocks its thread");
    expect(execFileSync("redis-cli", ["-p", port, "dbsize"], { encoding: "utf8" })).toBe("0\n");
  });
});

const unusedAddress = `127.0.0.1:${await reservePort()}`;

describe("is refused before anything runs", () => {
  test.each([
    [{}, ["--agents", unusedAddress], "agents take no files"],
    [{}, ["--histories"], "remove --histories"],
    [{ load: { cores: 2, clients: 2 } }, [], "only one load generator"],
    [{ workload: { properties: { item: 1 } } }, [], 'did you mean "items"?'],
    [{ workload: { name: saveWorkload("steps: { a: {} }") } }, [], "steps.a.run must be"],
    [{ workload: { name: "./absent.ts" } }, [], "no such file"],
  ])("case %#", async (settings, flags, message) => {
    const { exit, err } = await runExperiment(SHOP, settings, ...flags);
    expect(err).toContain(message);
    expect(exit).toBe(64);
  });
});

describe.each([
  ["run", async (file: string) => (await runExperiment(file, {}, "--with-code")).folder],
  [
    "engines",
    async (file: string) => {
      const folder = createPath();
      const flags = ["--engines", "memory", "--records", "50", "--with-code", "--out", folder];
      await cli("engines", "--benchmarks", file, ...flags);
      return folder;
    },
  ],
])("a result of %s", (_, measure) => {
  test("carries the file with its imports, and runs it only with --allow-code", async () => {
    const marker = createPath();
    const imported = save(".mjs", 'export const key = "imported";');
    const file = saveWorkload(
      "steps: { read: { run: (store) => store.get(key) } }",
      `import fs from "node:fs";
      import { key } from "./${path.basename(imported)}";
      fs.writeFileSync(${JSON.stringify(marker)}, "");`,
    );
    const folder = await measure(file);
    const shared = [file, imported].map((each) => `.../${path.basename(each)}`);
    expect(readResult(folder).modules!.map((each) => each.path)).toEqual(shared);
    for (const each of [marker, file, imported]) fs.rmSync(each);

    const refused = await cli("run", folder, "--out", createPath());
    expect(refused.err).toContain(`would execute ${shared[0]}; use --allow-code`);
    expect(fs.existsSync(marker)).toBe(false);

    const rerun = createPath();
    await cli("run", folder, "--allow-code", "--out", rerun);
    expect(readResult(rerun).rows[0]!.perOperation[0]!.operation).toBe("read");
  });
});
