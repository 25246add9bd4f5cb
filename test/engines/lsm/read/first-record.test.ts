// Checks seeks in a store whose tables overlap and do not fit in the cache, so that each table's
// block overwrites the block in which the smallest key so far was found.

import { expect, it } from "vitest";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift, text } from "../../support/stores.ts";
import { drainBackgroundWork, openTinyLsm } from "../tiny-levels.ts";

const KEYS = 5000;
const formatKey = (i: number) => `key${String(i).padStart(5, "0")}`;

it.each([true, false])("a seek finds the newest next record (compress: %s)", async (compress) => {
  const random = createXorshift(5);
  const engine = await openTinyLsm(new MemoryFileSystem(), {
    settings: { compress, level0Trigger: 12, blockBytes: 1024 },
  });
  const values = new Map<number, string>();
  for (let step = 0; step < 3000; step++) {
    const i = random(KEYS);
    values.set(i, `${step}:`.padEnd(20 + random(100), "v"));
    await engine.put(bytes(formatKey(i)), bytes(values.get(i)!));
  }
  await drainBackgroundWork();
  expect(engine.stats().levels![0]!.files).toBeGreaterThan(3);
  let expected: string | undefined;
  for (let i = KEYS - 1; i >= 0; i--) {
    const key = bytes(formatKey(i));
    if (values.has(i)) expected = `${formatKey(i)}=${values.get(i)}`;
    const chunk = await engine.scan({ gte: key, limit: 1 }).next();
    const found = chunk && `${text(chunk.key(0))}=${text(chunk.value(0))}`;
    if (found !== expected) expect.fail(`seek of ${i}: expected ${expected}, found ${found}`);
  }
  await engine.close();
});
