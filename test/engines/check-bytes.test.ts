// Checks that every engine accepts only bytes as a key, value or bound, in every method and thread:
// the owner thread, which opened the store, and a thread that attached to it.

import vm from "node:vm";
import { afterAll, describe, expect, test } from "vitest";
import { WriteBatch } from "../../engines/batch.ts";
import type { Batch, BatchVisitor, Engine } from "../../engines/engine.ts";
import { completeOptions } from "../../engines/options.ts";
import { engineNames, loadEngine } from "../../engines/registry.ts";
import { inTempDir } from "./support/stores.ts";
import { OwnerThreads } from "./threads/attached.ts";

const owners = new OwnerThreads();
afterAll(() => owners.end());

const KEY = Buffer.from("key");
const NON_BYTES = ["ann", "", 7, null, [1, 2], new Uint16Array(2), new ArrayBuffer(2)] as never[];
const OPERATION = { type: "put", key: KEY, value: KEY };
const NON_BATCHES = [[OPERATION], OPERATION, new Map([[KEY, KEY]]), undefined] as never[];

/** Returns a user-defined batch, which does not validate its operations. */
function makeBatch(key: Uint8Array, value: Uint8Array): Batch {
  const forEach = (visit: BatchVisitor) => visit(key, value);
  return { count: 1, byteLength: 6, forEach } as Batch;
}

function listCalls(engine: Engine, invalid: never): Record<string, () => unknown> {
  return {
    get: () => engine.get(invalid),
    getMany: () => engine.getMany([KEY, invalid]),
    "key of put": () => engine.put(invalid, KEY),
    "value of put": () => engine.put(KEY, invalid),
    "put without a value": () => engine.put(KEY, undefined as never),
    delete: () => engine.delete(invalid),
    "key of batch": () => engine.batch(makeBatch(invalid, KEY)),
    "value of batch": () => engine.batch(makeBatch(KEY, invalid)),
    "scan gt": () => engine.scan({ gt: invalid }),
    "scan gte with limit 1": () => engine.scan({ gte: invalid, limit: 1 }),
    "scan lt": () => engine.scan({ lt: invalid }),
    "scan lte": () => engine.scan({ lte: invalid }),
  };
}

const TYPE_ERROR = { code: "ENGINE_TYPE", message: expect.stringContaining("Buffer.from") };

describe.each(engineNames())("%s", (name) => {
  test.each(["owner", "attached"])("rejects non-byte input in the %s thread", async (thread) => {
    await inTempDir(async (dir) => {
      const module = await loadEngine(name);
      const options = completeOptions({ dir });
      const engine = await (thread === "owner"
        ? module.open(options)
        : owners.attach(module, options));
      try {
        for (const invalid of NON_BYTES) {
          for (const [label, call] of Object.entries(listCalls(engine, invalid))) {
            await expect((async () => call())(), `${label}: ${invalid}`).rejects.toMatchObject(
              TYPE_ERROR,
            );
          }
        }
        for (const invalid of NON_BATCHES) {
          await expect((async () => engine.batch(invalid))()).rejects.toMatchObject({
            code: "ENGINE_TYPE",
            message: expect.stringContaining("must be a WriteBatch"),
          });
        }
        if (!module.supports.persistent) return;
        const cursor = engine.scan();
        expect(await cursor.next()).toBeUndefined();
        await cursor.close();
      } finally {
        await engine.close();
      }
    });
  });
});

test("a WriteBatch rejects non-byte input, and stays unchanged", () => {
  const batch = new WriteBatch();
  for (const invalid of NON_BYTES) {
    expect(() => batch.put(invalid, KEY)).toThrow(expect.objectContaining(TYPE_ERROR));
    expect(() => batch.put(KEY, invalid)).toThrow(expect.objectContaining(TYPE_ERROR));
    expect(() => batch.delete(invalid)).toThrow(expect.objectContaining(TYPE_ERROR));
  }
  expect([batch.count, batch.byteLength]).toEqual([0, 0]);
});

test("a Uint8Array from another realm is accepted as bytes", () => {
  const foreign = vm.runInNewContext("new Uint8Array([1, 2])");
  expect(new WriteBatch().put(foreign, foreign).byteLength).toBe(4);
});
