import { expect, test } from "vitest";
import { observeWrites, WriteLog } from "../../../../bench/measure/checks/observed-writes.ts";
import { WriteBatch } from "../../../../engines/batch.ts";
import type { Engine } from "../../../../engines/engine.ts";

const KEY = Buffer.from("key");
const VALUE = Buffer.from("value");

/** Makes each kind of write twice, on an engine with one key. Returns the kinds that count. */
function traceRepeatedWrites(hasOneClient: boolean): string[] {
  let stored: Uint8Array | undefined;
  const store = (_key: Uint8Array, value?: Uint8Array) => {
    stored = value;
  };
  const plain: Partial<Engine> = {
    get: () => stored,
    put: store,
    delete: store,
    batch: (batch) => batch.forEach(store),
  };
  const log = Object.assign(new WriteLog(), { hasOneClient, getPosition: () => 0 });
  const engine = observeWrites(plain as Engine, log) as Engine;
  for (const _ of [1, 2]) void engine.put(KEY, VALUE);
  for (const _ of [1, 2]) void engine.delete(KEY);
  for (const _ of [1, 2]) void engine.batch(new WriteBatch().put(KEY, VALUE));
  expect(stored).toEqual(new Uint8Array(VALUE));
  return log.takeTracedWrites().map(({ kind }) => kind);
}

test("a write that changes nothing needs no sync", () => {
  expect(traceRepeatedWrites(false)).toEqual(["inserts", "deletes", "batches"]);
});

test("with one client, such a write is made to change something", () => {
  expect(traceRepeatedWrites(true).join()).toBe("inserts,updates,deletes,deletes,batches,batches");
});
