// Checks Level's reads of data that are not in the page cache.

import { expect, test } from "vitest";
import { ColdFileSystem } from "../support/cold-filesystem.ts";
import { withLevel } from "./databases.ts";

test("get overlaps and ignores later writes, whereas getSync waits", async () => {
  const fileSystem = new ColdFileSystem();
  await withLevel("lsm", { fileSystem }, async (db) => {
    await db.batch().put("a", "old").put("b", "other").write();
    await db.compactRange("a", "z");
    const pending = [db.get("a"), db.get("b")];
    expect(fileSystem.deferredReads).toBe(2);
    expect(db.getSync("b")).toBe("other");
    await db.put("a", "new");
    await db.close();
    expect(await Promise.all(pending)).toEqual(["old", "other"]);
  });
});
