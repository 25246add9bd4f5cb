// Goal: a thread finds the blocks that another thread added to the shared cache, and never reads a
// block that was evicted or is being written.

import { expect, test } from "vitest";
import { SharedBlocks } from "../../../../engines/lsm/cache/shared-blocks.ts";
import { Random } from "../../../../workloads/random.ts";

const BLOCK_BYTES = 64;

/** Creates block `number` of a table, filled with repetitions of its own identifier. */
function createBlock(table: number, number: number): Uint8Array {
  return Buffer.alloc(40 + (number % 30), `${table}/${number} `);
}

test("two views of a cache find each other's blocks, and never a wrong block", () => {
  const one = SharedBlocks.ofSize(64 * 1024, BLOCK_BYTES)!;
  const other = new SharedBlocks(one.memory);
  const random = new Random(1);
  let found = 0;
  for (let step = 0; step < 20_000; step++) {
    const table = 1 + random.nextBelow(4);
    const number = random.nextBelow(400);
    const [writer, reader] = random.nextBelow(2) === 0 ? [one, other] : [other, one];
    const block = reader.find(table, number);
    if (block === undefined)
      expect(writer.add(table, number, createBlock(table, number))).toBe(true);
    else {
      expect(Buffer.from(block).toString()).toBe(
        Buffer.from(createBlock(table, number)).toString(),
      );
      found++;
    }
  }
  // The cache holds about 600 of the 1,600 blocks.
  expect(found).toBeGreaterThan(4000);
  expect(found).toBeLessThan(12_000);
});

test("a frame whose writer exited mid-write is skipped, and other frames stay readable", () => {
  const blocks = SharedBlocks.ofSize(8 * 200, BLOCK_BYTES)!;
  blocks.add(1, 1, createBlock(1, 1));
  blocks.add(1, 2, createBlock(1, 2));
  // Each frame (cache slot) has a header of five integers in `heads`: a version, then the table and
  // block numbers, and two more. An odd version marks a write in progress.
  const { heads } = blocks.memory;
  const head = heads.findIndex((word, i) => i % 5 === 2 && word === 1) - 2;
  heads[head]!++;
  expect(blocks.find(1, 1)).toBeUndefined();
  expect(blocks.find(1, 2)).toEqual(Buffer.from(createBlock(1, 2)));
});

test("an oversized block is not shared, and a tiny budget gets no shared cache", () => {
  const blocks = SharedBlocks.ofSize(64 * 1024, BLOCK_BYTES)!;
  expect(blocks.add(1, 1, new Uint8Array(100))).toBe(false);
  expect(blocks.find(1, 1)).toBeUndefined();
  expect(SharedBlocks.ofSize(100, BLOCK_BYTES)).toBeUndefined();
});
