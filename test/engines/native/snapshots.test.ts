// The conformance suite lets a cursor refuse to read once its snapshot is closed. The bindings
// promise more: the cursor continues, and every other use of the closed snapshot is refused.

import { expect } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import { drainCursor } from "../../../engines/conformance/case.ts";
import { openEngine } from "../../../engines/registry.ts";
import { testWithEngine } from "../../skips/engine-test.ts";
import { bytes, inTempDir, text } from "../support/stores.ts";

const KEY_COUNT = 2500;

function createBatch(value: string): WriteBatch {
  const batch = new WriteBatch();
  for (let i = 0; i < KEY_COUNT; i++) batch.put(bytes(`key${i}`), bytes(value));
  return batch;
}

for (const name of ["leveldb", "lmdb", "sqlite"]) {
  testWithEngine(name, `${name}: a cursor outlives its snapshot, which cannot be used again`, () =>
    inTempDir(async (dir) => {
      const engine = await openEngine(name, { dir, scratch: true });
      await engine.batch(createBatch("old"));
      const snapshot = engine.snapshot();
      const cursor = engine.scan({ snapshot });
      snapshot.close();
      snapshot.close();
      await engine.batch(createBatch("new"));
      const newer = engine.snapshot();
      const closed = expect.objectContaining({ code: "ENGINE_CLOSED" });
      expect(() => engine.get(bytes("key0"), snapshot)).toThrow(closed);
      expect(() => engine.scan({ snapshot })).toThrow(closed);
      expect(text(await engine.get(bytes("key0"), newer))).toBe("new");
      const values = (await drainCursor(cursor)).map(({ value }) => text(value));
      expect(values).toEqual(Array(KEY_COUNT).fill("old"));
      newer.close();
      await engine.close();
    }),
  );
}
