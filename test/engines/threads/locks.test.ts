// Goal: when an attached thread detaches from a store, the file locks that exclude other processes
// stay in place.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { openEngine } from "../../../engines/registry.ts";
import { hasProc } from "../../skips/skips.ts";
import { inTempDir } from "../support/stores.ts";
import { attachIdle } from "./idle-thread.ts";

test.skipIf(!hasProc()).each(["sqlite", "lmdb", "leveldb"])(
  "%s keeps its file locks when a thread detaches (needs /proc)",
  async (name) => {
    await inTempDir(async (dir) => {
      const engine = await openEngine(name, { dir });
      const listLockedFiles = (): string[] => {
        const locks = fs.readFileSync("/proc/locks", "utf8");
        const folder = path.join(dir, "data");
        const isLocked = (file: string) =>
          locks.includes(`:${fs.statSync(`${folder}/${file}`).ino} `);
        return fs.readdirSync(folder).filter(isLocked);
      };
      await engine.put(new Uint8Array([1]), new Uint8Array([1]));
      const before = listLockedFiles();
      expect(before).not.toEqual([]);
      const detach = await attachIdle(engine);
      await detach();
      expect(listLockedFiles()).toEqual(before);
      await engine.close();
    });
  },
);
