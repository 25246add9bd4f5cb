// Goal: a batch returns the operations that were added, also after packing or conversion from
// another Batch implementation.

import { expect, test } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Batch } from "../../../engines/engine.ts";
import { hashKey, recordBytes } from "../../../engines/storage/record.ts";
import { createXorshift } from "../support/stores.ts";

type Operation = readonly [key: Buffer, value: Buffer | undefined];

function listOperations(batch: Batch): Operation[] {
  const found: Operation[] = [];
  batch.forEach((key, value) => {
    found.push([Buffer.from(key), value === undefined ? undefined : Buffer.from(value)]);
  });
  return found;
}

test("a batch returns its operations in order and by index, also after copying", () => {
  const below = createXorshift(3);
  const random = (length: number) => Buffer.from(Array.from({ length }, () => below(256)));
  const batch = new WriteBatch();
  for (let round = 0; round < 50; round++) {
    batch.clear();
    const operations = Array.from({ length: below(40) }, (): Operation => {
      const key = random(below(4) === 0 ? below(200) : below(20));
      return [key, below(4) === 0 ? undefined : random(below(5) === 0 ? below(700) : below(9))];
    });
    for (const [key, value] of operations) {
      if (value === undefined) batch.delete(key);
      else batch.put(key, value);
    }
    const lengths = operations.map(([key, value]) => [key.length, value?.length ?? 0] as const);
    const byteLength = lengths.reduce((sum, [key, value]) => sum + key + value, 0);
    const logged = lengths.reduce((sum, [key, value]) => sum + recordBytes(key, value), 0);
    const foreign = { forEach: batch.forEach.bind(batch) } as Batch;
    const copies = [
      batch,
      WriteBatch.unpack(structuredClone(batch.pack())),
      WriteBatch.of(foreign),
    ];
    for (const copy of copies) {
      expect(listOperations(copy)).toEqual(operations);
      expect([copy.byteLength, copy.recordBytes()]).toEqual([byteLength, logged]);
      for (const [i, [key, value]] of operations.entries()) {
        const start = copy.keyStart(i);
        const end = start + copy.keyLength(i) + copy.valueLength(i);
        const packed = Buffer.from(copy.buffer.bytes.subarray(start, end));
        expect(packed).toEqual(Buffer.concat([key, value ?? Buffer.alloc(0)]));
        expect([start % 4, copy.isDelete(i)]).toEqual([0, value === undefined]);
        expect(copy.keyHash(i)).toBe(hashKey(key));
      }
    }
  }
});
