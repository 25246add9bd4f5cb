import path from "node:path";
import { expect, test } from "vitest";
import type { Cursor, Snapshot } from "../../../engines/engine.ts";
import { RingbenchLevel } from "../../../engines/level/level.ts";
import { loadEngine, openEngine } from "../../../engines/public.ts";
import { bytes, inTempDir, text } from "../support/stores.ts";

test("lmdb allows 1000 open snapshots and cursors; too many give ENGINE_LIMIT", async () => {
  await inTempDir(async (dir) => {
    const engine = await openEngine("lmdb", { dir });
    const open: (Cursor | Snapshot)[] = [];
    for (let i = 0; i < 1000; i++) {
      await engine.put(bytes(`key${i}`), bytes(`${i}`));
      open.push(engine.snapshot(), engine.scan());
    }
    expect(text(await engine.get(bytes("key7"), open[14] as Snapshot))).toBe("7");
    expect(await engine.get(bytes("key8"), open[14] as Snapshot)).toBeUndefined();
    // Snapshots of the same state share a reader, so change the state before each one.
    const openTooMany = async () => {
      for (let i = 0; i < 10_000; i++) {
        await engine.put(bytes("key"), bytes(`${i}`));
        open.push(engine.snapshot());
      }
    };
    await expect(openTooMany()).rejects.toMatchObject({
      code: "ENGINE_LIMIT",
      message: expect.stringContaining("close snapshots"),
    });
    const level = new RingbenchLevel(path.join(dir, "unused"), {
      engine: { ...(await loadEngine("lmdb")), open: async () => engine },
    });
    await level.open();
    const tooMany = expect.objectContaining({ code: "LEVEL_TOO_MANY_OPEN" });
    await engine.put(bytes("key"), bytes("a state of its own"));
    expect(() => level.snapshot()).toThrow(tooMany);
    expect(() => level.iterator()).toThrow(tooMany);
    for (const reader of open) await reader.close();
    await level.snapshot().close();
    await level.close();
  });
});
