// Goal: a thread that reads another thread's hot values (the memory engine's value cache) gets
// either the newest value of a key or nothing, even while pages are evicted and reused.

import { expect, test } from "vitest";
import { HotReader } from "../../../engines/memory/hot-reader.ts";
import { HotValues } from "../../../engines/storage/hot/hot-values.ts";
import { Random } from "../../../workloads/random.ts";

const BUDGET_BYTES = 64 * 1024;

function createWriterAndReader(budgetBytes: number) {
  const hot = new HotValues(budgetBytes);
  const reader = new HotReader(budgetBytes);
  hot.share((update) => reader.applyUpdate(update));
  hot.sendState((update) => reader.applyUpdate(update));
  const put = (key: Uint8Array, value: Uint8Array) => hot.put(key, 0, key.length, value);
  return { hot, reader, put };
}

const createKey = (number: number) => new TextEncoder().encode(`key ${number}`.padEnd(16));
const createValue = (number: number, length: number) => new Uint8Array(length).fill(number);

test.each([
  ["pages are evicted", BUDGET_BYTES, 3000],
  ["hash tables are split", 2 ** 22, 20_000],
])("a reader sees the writer's values while %s", (_, budgetBytes, keys) => {
  const { hot, reader, put } = createWriterAndReader(budgetBytes);
  const random = new Random(1);
  let found = 0;
  for (let step = 0; step < 40_000; step++) {
    const key = createKey(random.nextBelow(keys));
    if (step % 5 === 0) hot.remove(key, 0, key.length);
    else put(key, createValue(step, 50 + random.nextBelow(10)));
    const other = createKey(random.nextBelow(keys));
    const address = hot.find(other, 0, other.length);
    const value = reader.read(other);
    if (address !== 0) found++;
    const expected = address === 0 ? undefined : hot.read(address);
    if (Buffer.compare(value ?? createKey(0), expected ?? createKey(0)) !== 0) {
      expect(value, `step ${step}`).toEqual(expected);
    }
  }
  expect(found).toBeGreaterThan(1000);
});

test("a read is discarded if the record's memory is reused during the read", () => {
  const { reader, put } = createWriterAndReader(BUDGET_BYTES);
  const key = createKey(0);
  put(key, createValue(7, 48));
  let lastBytes = 0;
  let onLastByte = () => void lastBytes++;
  const watched = new Proxy(key, {
    get(target, name) {
      if (name === `${key.length - 1}`) onLastByte();
      return Reflect.get(target, name, target);
    },
  });
  expect(reader.read(watched)).toEqual(createValue(7, 48));
  // The final access to the key's last byte is the key comparison, just before the value is copied.
  let left = lastBytes;
  onLastByte = () => {
    if (--left === 0) for (let i = 1; i < 3000; i++) put(createKey(i), createValue(9, 48));
  };
  expect(reader.read(watched)).toBeUndefined();
});

test("a value is invisible to readers while it is locked for a write", () => {
  const { hot, reader, put } = createWriterAndReader(BUDGET_BYTES);
  const key = createKey(0);
  put(key, createValue(1, 48));
  const release = hot.lockForWrite(key, 0, key.length);
  put(createKey(1), createValue(2, 48));
  expect(reader.read(key)).toBeUndefined();
  release();
  expect(reader.read(key)).toEqual(createValue(1, 48));
});
