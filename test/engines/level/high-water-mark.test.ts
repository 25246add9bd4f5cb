// Checks that `nextv` limits the size of a page as classic-level does.

import { describe, expect, test } from "vitest";
import { LEVEL_ENGINES, withLevel } from "./databases.ts";

interface Pages {
  nextv(size: number): Promise<unknown[]>;
  close(): Promise<void>;
}

async function listPageSizes(iterator: Pages): Promise<number[]> {
  const sizes: number[] = [];
  for (let page: unknown[]; (page = await iterator.nextv(1000)).length > 0;)
    sizes.push(page.length);
  await iterator.close();
  return sizes;
}

describe.each(LEVEL_ENGINES)("an iterator on %s", (engine) => {
  test("stops after the item that exceeds highWaterMarkBytes", async () => {
    await withLevel(engine, {}, async (db) => {
      for (const key of "abcde") await db.put(key, "x".repeat(10_000));
      const withHighWaterMark = (highWaterMarkBytes: number) => ({ highWaterMarkBytes }) as object;
      expect(await listPageSizes(db.iterator())).toEqual([2, 2, 1]);
      expect(await listPageSizes(db.iterator(withHighWaterMark(0)))).toEqual([1, 1, 1, 1, 1]);
      expect(await listPageSizes(db.iterator(withHighWaterMark(20_001)))).toEqual([2, 2, 1]);
      expect(await listPageSizes(db.values(withHighWaterMark(20_001)))).toEqual([3, 2]);
      expect(await listPageSizes(db.keys(withHighWaterMark(3)))).toEqual([4, 1]);
      expect(await db.iterator(withHighWaterMark(0)).all()).toHaveLength(5);
    });
  });
});
