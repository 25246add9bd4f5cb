// Goal: the index needs at most 25 bytes per key in addition to the key itself, the ordered index
// needs 8 more, and neither allocates an object per key. The nightly run checks this at every
// million keys up to 17 million, which is more than a Map can hold.

import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, expect, it } from "vitest";
import { KeyIndex } from "../../../../engines/storage/index/key-index.ts";
import { OrderedIndex } from "../../../../engines/storage/index/ordered-index.ts";
import { createXorshift } from "../../support/stores.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const KEY_BYTES = 16;
/** The number of keys between two measurements. `MAX_KEYS` is the final number of keys. */
const STEP_KEYS = isNightly ? 1_000_000 : 50_000;
const MAX_KEYS = isNightly ? 17_000_000 : 1_000_000;
const HASH_INDEX_BYTES_MAX = 25;
const ORDER_BYTES_MAX = 8;
/** Leaves and tables are heap objects, but each holds hundreds or thousands of keys. */
const HEAP_BYTES_PER_KEY_MAX = 2;

// Collect garbage before measuring, so that dead objects are not counted as index memory.
setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

describe("the index's memory usage", () => {
  it("is at most 25 bytes per key, plus 8 for the ordered index", () => {
    const index = new KeyIndex();
    const random = createXorshift(1);
    const key = new Uint8Array(KEY_BYTES);
    const words = new Uint32Array(key.buffer);
    collectGarbage();
    const heapBefore = getHeapStatistics().used_heap_size;
    const violations: string[] = [];
    for (let i = 0; i < MAX_KEYS;) {
      for (const end = i + STEP_KEYS; i < end; i++) {
        for (let word = 0; word < words.length; word++) words[word] = random(0x1_0000_0000);
        words[3] = i;
        index.insert(key);
      }
      // Pages are allocated one megabyte at a time, which matters while there are few keys.
      const slack = 1024 * 1024;
      const bytes = index.memoryBytes + index.entries.memoryBytes - slack;
      const perKey = bytes / i - KEY_BYTES;
      if (perKey > HASH_INDEX_BYTES_MAX)
        violations.push(`${i} keys: ${perKey.toFixed(1)} bytes per key`);
    }
    expect(violations).toEqual([]);
    const order = new OrderedIndex(index.entries, index.entries.listIds(index.size));
    expect(order.memoryBytes / index.size).toBeLessThan(ORDER_BYTES_MAX);
    for (let i = 0; i < STEP_KEYS; i++) {
      for (let word = 0; word < words.length; word++) words[word] = random(0x1_0000_0000);
      words[3] = MAX_KEYS + i;
      order.insert(index.insert(key));
    }
    expect(order.memoryBytes / index.size).toBeLessThan(ORDER_BYTES_MAX);
    collectGarbage();
    const heapPerKey = (getHeapStatistics().used_heap_size - heapBefore) / index.size;
    expect(heapPerKey).toBeLessThan(HEAP_BYTES_PER_KEY_MAX);
  });

  it.each([
    ["ascending", (i: number) => i],
    ["descending", (i: number) => 0xffff_ffff - i],
    ["scattered", (i: number) => Math.imul(i, 0x9e3779b1) >>> 0],
  ] as const)(
    "for ordering stays below 8 bytes per key with %s inserts",
    (_name, createKeyNumber) => {
      const index = new KeyIndex();
      const order = new OrderedIndex(index.entries, new Uint32Array(0));
      const key = new Uint8Array(4);
      const view = new DataView(key.buffer);
      for (let i = 0; i < 60_000; i++) {
        view.setUint32(0, createKeyNumber(i));
        order.insert(index.insert(key));
        if (i >= 5000 && i % 1000 === 0) {
          expect(order.memoryBytes / (i + 1)).toBeLessThan(ORDER_BYTES_MAX);
        }
      }
      let seen = 0;
      let last = -1;
      let isAscending = true;
      for (let position = order.first(), id = 0; (id = order.forward(position)) !== 0; seen++) {
        const next = index.entries.keyWord(id, 0);
        if (next <= last) isAscending = false;
        last = next;
      }
      expect(isAscending).toBe(true);
      expect(seen).toBe(60_000);
    },
  );
});
