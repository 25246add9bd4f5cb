// Goal: a new store survives a power loss, even if its creation was interrupted at any point and
// then retried. Method: on a MemoryDisk, crash at each mutating operation in sequence.

import { describe, expect, it } from "vitest";
import type { Durability } from "../../../engines/engine.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { claimFolder, makeFolder } from "../../../engines/storage/folder.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { overrideMembers } from "../support/override-members.ts";
import { bytes, OWN_ENGINES, open, readContents } from "../support/stores.ts";

const DIR = "/srv/app/stores/one";
const IDENTITY = { engine: "hashlog", format: 1 };

/**
 * Wraps a file system to log folder creations and syncs. Syncing the folder `refused` fails with
 * `code`.
 */
function recordSyncs(base: FileSystem, refused = "", code = ""): [FileSystem, string[]] {
  const synced: string[] = [];
  const syncDirSync = (dir: string): void => {
    if (dir === refused) throw Object.assign(new Error(`${code}: injected fault`), { code });
    synced.push(dir);
    base.syncDirSync(dir);
  };
  const makeDirSync = (dir: string): void => {
    synced.push(`make ${dir}`);
    base.makeDirSync(dir);
  };
  return [overrideMembers(base, { syncDirSync, makeDirSync }), synced];
}

describe.each(OWN_ENGINES)("a new store of $name", (module) => {
  it.each<Durability>(["group", "sync"])(
    "in new folders survives a power loss with all writes acknowledged at %s",
    async (durability) => {
      const disk = new MemoryDisk();
      const fileSystem = disk.mount();
      const engine = await open(module, DIR, { durability, fileSystem });
      await engine.put(bytes("key"), bytes("value"));
      disk.losePower();
      const reopened = await open(module, DIR, { durability, fileSystem: disk.mount() });
      expect(await readContents(reopened)).toEqual(new Map([["key", "value"]]));
      await reopened.close();
    },
  );

  it("survives a power loss if its first creation was interrupted at any point", async () => {
    for (let operation = 1; ; operation++) {
      const disk = new MemoryDisk();
      disk.crashAt(operation);
      const options = { durability: "sync" } as const;
      await open(module, DIR, { ...options, fileSystem: disk.mount() }).catch(() => {});
      if (!disk.hasCrashed) {
        expect(operation, "operations for the folders, marker file and manifest").toBeGreaterThan(
          12,
        );
        return;
      }
      disk.kill();
      const engine = await open(module, DIR, { ...options, fileSystem: disk.mount() });
      await engine.put(bytes("key"), bytes("value"));
      disk.losePower();
      const reopened = await open(module, DIR, { ...options, fileSystem: disk.mount() });
      const found = await readContents(reopened);
      expect(found, `crash at operation ${operation}`).toEqual(new Map([["key", "value"]]));
      await reopened.close();
    }
  });
});

describe("the folders of a store", () => {
  it("are created top-down, each synced before the next, and only once", () => {
    const [fileSystem, synced] = recordSyncs(new MemoryDisk().mount());
    claimFolder(fileSystem, DIR, IDENTITY, false).release();
    const made = ["/srv", "/srv/app", "/srv/app/stores", DIR];
    const steps = made.flatMap((dir) => [`make ${dir}`, dir.slice(0, dir.lastIndexOf("/")) || "/"]);
    expect(synced).toEqual(["/", ...steps, DIR]);
    synced.length = 0;
    claimFolder(fileSystem, DIR, IDENTITY, false).release();
    expect(synced, "an existing store needs no syncs").toEqual([]);
  });

  it.each(["EACCES", "EPERM", "EROFS"])(
    "may have an ancestor that cannot be synced: %s",
    (code) => {
      const disk = new MemoryDisk(new Map([["/srv/user/file", bytes("")]]));
      const [fileSystem] = recordSyncs(disk.mount(), "/srv", code);
      makeFolder(fileSystem, "/srv/user/store");
      expect(fileSystem.existsSync("/srv/user/store")).toBe(true);
    },
  );

  it("cannot be created after an I/O error, or if the direct parent cannot be synced", () => {
    const files = new Map([["/srv/user/file", bytes("")]]);
    const cases: [string, string][] = [
      ["/srv", "EIO"],
      ["/srv/user", "EACCES"],
    ];
    for (const [refused, code] of cases) {
      const [fileSystem] = recordSyncs(new MemoryDisk(files).mount(), refused, code);
      const claim = () => claimFolder(fileSystem, "/srv/user/store", IDENTITY, false);
      expect(claim, refused).toThrow(
        expect.objectContaining({ code: "ENGINE_IO", file: "/srv/user/store" }),
      );
    }
  });
});
