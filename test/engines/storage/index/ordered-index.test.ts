// Goal: OrderedIndex matches a sorted array in both directions, whether keys are bulk-loaded or
// inserted one at a time.

import { describe, expect, it } from "vitest";
import { KeyIndex } from "../../../../engines/storage/index/key-index.ts";
import { OrderedIndex } from "../../../../engines/storage/index/ordered-index.ts";
import { createXorshift } from "../../support/stores.ts";

/**
 * Creates keys that have long common prefixes, are prefixes of each other, and contain 0xFF bytes.
 */
function randomKey(random: (below: number) => number): Uint8Array {
  const length = random(14);
  return Uint8Array.from({ length }, (_, i) =>
    i < 4 ? 0x75 : [0, 1, 0x7f, 0xfe, 0xff][random(5)]!,
  );
}

describe("OrderedIndex", () => {
  it.each([100, 3000, 30_000])("orders %i keys by their bytes", (count) => {
    const random = createXorshift(count);
    const index = new KeyIndex();
    while (index.size < count / 2) index.insert(randomKeyWithSuffix(random));
    const order = new OrderedIndex(index.entries, index.entries.listIds(index.size));
    while (index.size < count) {
      const size = index.size;
      const id = index.insert(randomKeyWithSuffix(random));
      if (index.size > size) order.insert(id);
    }
    const expected = [...index.entries.ids()].sort((left, right) =>
      Buffer.compare(index.entries.keyView(left), index.entries.keyView(right)),
    );
    const forward: number[] = [];
    for (let position = order.first(), id = 0; (id = order.forward(position)) !== 0;)
      forward.push(id);
    expect(forward).toEqual(expected);
    const backward: number[] = [];
    for (let position = order.end(), id = 0; (id = order.backward(position)) !== 0;)
      backward.push(id);
    expect(backward.reverse()).toEqual(expected);
    for (let i = 0; i < 200; i++) {
      const key = randomKeyWithSuffix(random);
      for (const after of [false, true]) {
        const wanted = expected.find((id) => {
          const comparison = Buffer.compare(index.entries.keyView(id), key);
          return after ? comparison > 0 : comparison >= 0;
        });
        expect(order.forward(order.seek(key, after))).toBe(wanted ?? 0);
      }
    }
  });
});

function randomKeyWithSuffix(random: (below: number) => number): Uint8Array {
  const key = randomKey(random);
  if (random(2) === 0) return key;
  return Uint8Array.from([...key, random(256), random(256), random(256)]);
}
