// Goal: the values and chunks that reads return do not pile up as garbage, and values that the
// caller keeps stay intact. Each engine reads in a new process, whose buffers are counted by V8.

import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { openTinyLsm } from "../lsm/tiny-levels.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, inTempDir } from "../support/stores.ts";

const toUrl = (file: string) => new URL(`../../../engines/${file}`, import.meta.url).href;

/** A young generation of fixed size, and sweeping on the main thread, make the count repeatable. */
const FLAGS = ["--min-semi-space-size=32", "--no-concurrent-array-buffer-sweeping"];

const createProgram = (engine: string, dir: string) => `
  import { getHeapStatistics } from "node:v8";
  import { runInNewContext } from "node:vm";
  import { loadEngine } from "${toUrl("registry.ts")}";
  import { completeOptions } from "${toUrl("options.ts")}";
  const options = completeOptions({ dir: ${JSON.stringify(dir)}, durability: "os" });
  const store = await (await loadEngine("${engine}")).open(options);
  const key = (i) => Uint8Array.of(i % 200);
  for (let i = 0; i < 200; i++) await store.put(key(i), new Uint8Array(1000).fill(i));
  const kept = store.get(key(7));
  const before = getHeapStatistics().external_memory;
  let garbageBytes = 0;
  for (let i = 0; i < 100_000; i++) {
    store.get(key(i));
    if (i % 100 !== 0) continue;
    const cursor = store.scan({ limit: 50 });
    while (cursor.next() !== undefined);
    cursor.close();
    garbageBytes = Math.max(garbageBytes, getHeapStatistics().external_memory - before);
  }
  await store.close();
  const isIntact = kept.every((byte) => byte === 7);
  console.log(JSON.stringify({ garbageBytes, isIntact, gc: runInNewContext("typeof gc") }));
`;

test("engines read although V8's flags cannot be changed", () => {
  return inTempDir(async (dir) => {
    const program = createProgram("lsm", `${dir}/store`);
    const args = ["--freeze-flags-after-init", "--input-type=module", "--eval", program];
    expect(JSON.parse(execFileSync(process.execPath, args).toString()).isIntact).toBe(true);
  });
});

test("a value of lsm outlasts the `close` of its cursor", async () => {
  const engine = await openTinyLsm(new MemoryFileSystem(), {});
  for (const key of ["a", "b", "c"]) await engine.put(bytes(key), bytes(key));
  const values: Uint8Array[] = [];
  for (const key of ["a", "b"]) {
    const cursor = engine.scan({ gte: bytes(key), limit: 2 });
    values.push((await cursor.next())!.value(0));
    await cursor.close();
  }
  await engine.close();
  expect(Buffer.concat(values).toString()).toBe("ab");
});

test.each(["lsm", "hashlog", "memory"])("%s reads 150 MB and leaves little garbage", (engine) => {
  return inTempDir(async (dir) => {
    const args = [...FLAGS, "--input-type=module", "--eval", createProgram(engine, `${dir}/store`)];
    const { garbageBytes, ...rest } = JSON.parse(execFileSync(process.execPath, args).toString());
    expect(rest).toEqual({ isIntact: true, gc: "undefined" });
    expect(garbageBytes).toBeLessThan(16 * 2 ** 20);
  });
});
