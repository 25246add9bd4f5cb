import { expect, test } from "vitest";
import { readMany } from "../../../engines/native/rocksdb.ts";

/**
 * Creates a fake store that, like the package, returns null for keys beyond `highWaterMarkBytes`.
 */
function createFakeStore(records: ReadonlyMap<string, Uint8Array>, highWaterMarkBytes: number) {
  const reads: number[] = [];
  const _getManySync = (keys: readonly Uint8Array[]) => {
    reads.push(keys.length);
    let bytes = 0;
    return keys.map((key) => {
      if (bytes > highWaterMarkBytes) return null;
      const value = records.get(String(key));
      bytes += value?.length ?? 0;
      return value;
    });
  };
  return { _getManySync, reads };
}

test("rocksdb's getMany reads again when the values exceed the size of one response", () => {
  const keys = Array.from({ length: 10 }, (_, i) => new Uint8Array([i]));
  const value = new Uint8Array(100);
  const records = new Map(keys.filter((_, i) => i !== 5).map((key) => [String(key), value]));
  const all = keys.map((key) => records.get(String(key)));

  const small = createFakeStore(records, 250);
  expect(readMany(small, keys)).toEqual(all);
  expect(small.reads).toEqual([10, 7, 3]);

  const large = createFakeStore(records, 1000);
  expect(readMany(large, keys)).toEqual(all);
  expect(large.reads).toEqual([10]);
});
