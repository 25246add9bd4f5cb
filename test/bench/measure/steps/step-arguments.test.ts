import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { createEngineDriver } from "../../../../bench/measure/steps/backend.ts";
import { StepStore } from "../../../../bench/measure/steps/step-store.ts";
import { createStoreCalls } from "../../../../bench/measure/steps/step-target.ts";
import { openEngine } from "../../../../engines/registry.ts";
import type { ScanOptions } from "../../../../workloads/steps/public.ts";
import { cli } from "../../cli/run-cli.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-step-arguments-"));
const engine = await openEngine("memory", { dir: path.join(root, "store") });
afterAll(async () => {
  await engine.close();
  fs.rmSync(root, { recursive: true });
});
const store = new StepStore({
  backend: createEngineDriver(engine).createBackend(0),
  calls: createStoreCalls(),
  checkScan() {},
  onError() {},
  onLateCall() {},
}).beginStep();
for (const key of ["a", "b1", "b2", "b3", "c"]) await store.put(key, "value");

test.each<[string | undefined, ScanOptions | undefined, string]>([
  ["b1", undefined, "b1 b2 b3 c"],
  [undefined, undefined, "a b1 b2 b3"],
  ["b2", { reverse: true }, "b2 b1 a"],
  ["b25", { reverse: true }, "b2 b1 a"],
  [undefined, { reverse: true }, "c b3 b2 b1"],
  ["b1", { end: "b3" }, "b1 b2"],
  ["b3", { end: "b1", reverse: true }, "b3 b2"],
  ["b3", { end: "b1" }, ""],
  ["a", { prefix: "b" }, "b1 b2 b3"],
  ["b2", { prefix: "b", end: "z" }, "b2 b3"],
  [undefined, { prefix: "b", reverse: true }, "b3 b2 b1"],
  ["b2", { prefix: "b", reverse: true }, "b2 b1"],
  ["", { prefix: "" }, "a b1 b2 b3"],
])("a scan of four records from %s with %o returns %s", async (from, options, keys) => {
  const entries = await store.scan(from, 4, options);
  expect(entries.map(({ key }) => String(key)).join(" ")).toBe(keys);
});

test("a prefix may end with the highest byte", async () => {
  for (const key of [[1, 255], [1, 255, 255], [2]]) await store.put(Uint8Array.from(key), "");
  const entries = await store.scan(undefined, 9, { prefix: Uint8Array.of(1, 255), reverse: true });
  expect(entries.map(({ key }) => [...key])).toEqual([
    [1, 255, 255],
    [1, 255],
  ]);
});

test("a scan of keys returns empty values", async () => {
  const entries = await store.scan("c", 1, { keysOnly: true });
  expect(entries).toEqual([{ key: Buffer.from("c"), value: Buffer.alloc(0) }]);
});

test.each<[unknown, string]>([
  [{ reversed: true }, 'scan has an unknown option "reversed"; did you mean "reverse"?'],
  [{ reverse: "yes" }, "reverse of a scan must be true or false"],
  [{ end: 5 }, "the end of a scan must be a string or a Uint8Array"],
  [true, "the options of scan must be an object"],
  [{ prefix: "b", reverse: true }, "pass undefined as its start"],
])("a scan refuses the options %o", (options, message) => {
  expect(() => store.scan("b", 1, options as ScanOptions)).toThrow(message);
});

test("a put refuses any option", () => {
  const put = store.put as (...args: unknown[]) => unknown;
  expect(() => put("a", "b", { sync: true })).toThrow('put has no options; remove "sync"');
});

test.each([
  ["prefix", '"b"', 0, /^/],
  ["reverse", "true", 70, /do not support the option reverse of scan/],
])(
  "a cluster with the option %s: %s of a scan exits with %i",
  async (name, value, code, message) => {
    const file = path.join(root, `${name}.mjs`);
    fs.writeFileSync(
      file,
      `export const workload = {
      requires: ["scan"],
      load: (store, record) => store.put(["a", "b1", "b2", "c"][record], "value"),
      steps: { list: { async run(store) {
        const entries = await store.scan(undefined, 9, { ${name}: ${value} });
        if (entries.map(({ key }) => key).join() !== "b1,b2") throw new Error("wrong keys");
      } } },
    };`,
    );
    const workload = `workload: {name: ${file}, records: 4, operations: 10}`;
    fs.writeFileSync(
      `${file}.yaml`,
      `repeat: 1\ntarget: sim\nconsistency: {r: 2, w: 2}\n${workload}\n`,
    );
    const { exit, err } = await cli("run", `${file}.yaml`, "--out", `${file}-result`);
    expect(err).toMatch(message);
    expect(exit, err).toBe(code);
  },
  120_000,
);
