// Goal: a job's manifest is synced on other threads, and is right wherever a full memtable's write
// or an error interrupts that.

import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ManifestWriter } from "../../../engines/lsm/manifest-writer.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { readManifest } from "../../../engines/storage/manifest.ts";
import { bytes, inTempDir } from "../support/stores.ts";
import { openTinyLsm } from "./tiny-levels.ts";

const list = (...names: string[]) => names.map((name) => ({ name, sizeBytes: 1 }));
const SYNCS = ["file", "folder"] as const;

/** Calls `onSync` at each sync on another thread, which fails if `onSync` throws. */
function createWriter(dir: string, onSync: (kind: (typeof SYNCS)[number]) => void = () => {}) {
  const syncDirSync = vi.fn(nodeFileSystem.syncDirSync);
  const renameSync = vi.fn(nodeFileSystem.renameSync);
  const openSync: FileSystem["openSync"] = (path, mode) => {
    const sync = async () => onSync(path === dir ? "folder" : "file");
    return Object.assign(nodeFileSystem.openSync(path, mode), { sync });
  };
  const writer = new ManifestWriter({ ...nodeFileSystem, openSync, syncDirSync, renameSync }, dir);
  writer.write(list("old"));
  syncDirSync.mockClear();
  const change = (getNames: () => string[], onApply = () => {}) => {
    const apply = () => {
      onApply();
      writer.write(list(...getNames()));
    };
    return writer.change(() => list(...getNames()), apply).finally(() => writer.freed);
  };
  const read = () => readManifest(nodeFileSystem, dir)!.map(({ name }) => name);
  return { writer, change, read, syncDirSync, renameSync };
}

function failSync(): never {
  throw new Error("planted");
}

describe("a change of the manifest", () => {
  it("is synced on other threads before it is applied, one change at a time", async () => {
    await inTempDir(async (dir) => {
      const steps: string[] = [];
      const { change, read, syncDirSync } = createWriter(dir, (kind) => {
        steps.push(`${kind} ${read()}`);
      });
      const onApply = () => steps.push("apply");
      await Promise.all([change(() => ["a"], onApply), change(() => ["b"], onApply)]);
      expect(steps).toEqual(["file old", "folder a", "apply", "file a", "folder b", "apply"]);
      expect(syncDirSync).not.toHaveBeenCalled();
    });
  });

  it.each(SYNCS)("never drops a log that is added during the sync of its %s", async (at) => {
    await inTempDir(async (dir) => {
      const logs: string[] = [];
      const { writer, change, read } = createWriter(dir, (kind) => {
        if (kind !== at) return;
        logs.push("log");
        writer.write(list("old", ...logs));
      });
      const onApply = () => expect(read()).toEqual(["old", "log"]);
      await change(() => ["new", ...logs], onApply);
      expect(read()).toEqual(["new", "log"]);
    });
  });

  it.each(SYNCS)(
    "is written again if a write replaces it during the sync of its %s",
    async (at) => {
      await inTempDir(async (dir) => {
        const { writer, change, read } = createWriter(dir, (kind) => {
          if (kind === at) writer.write(list("old"));
        });
        await change(() => ["new"]);
        expect(read()).toEqual(["new"]);
      });
    },
  );

  it("does not install the temporary file of a write that failed meanwhile", async () => {
    await inTempDir(async (dir) => {
      const { writer, change, read, renameSync } = createWriter(dir, (kind) => {
        if (kind !== "file") return;
        renameSync.mockImplementationOnce(failSync);
        expect(() => writer.write(list("failed"))).toThrow("planted");
      });
      const onApply = () => expect(read()).toEqual(["old"]);
      await change(() => ["new"], onApply);
      expect(read()).toEqual(["new"]);
    });
  });

  it("is kept if a write finds the disk full during the sync of its folder", async () => {
    await inTempDir(async (dir) => {
      const { writer, change, read, renameSync } = createWriter(dir, (kind) => {
        if (kind !== "folder") return;
        renameSync.mockImplementation(failSync);
        expect(() => writer.write(list("failed"))).toThrow("planted");
      });
      await change(() => ["new"]);
      expect(read()).toEqual(["new"]);
    });
  });

  it("is written again if a write replaced it, and then failed", async () => {
    await inTempDir(async (dir) => {
      const { writer, change, read, syncDirSync } = createWriter(dir, (kind) => {
        if (kind !== "folder") return;
        syncDirSync.mockImplementationOnce(failSync);
        expect(() => writer.write(list("failed"))).toThrow("reopen the store");
      });
      await change(() => ["new"]);
      expect(read()).toEqual(["new"]);
    });
  });

  it.each(SYNCS)("is synced again if the sync of its %s fails", async (at) => {
    await inTempDir(async (dir) => {
      const { change, read, syncDirSync } = createWriter(dir, (kind) => kind === at && failSync());
      await change(() => ["new"]);
      expect(read()).toEqual(["new"]);
      expect(syncDirSync).toHaveBeenCalledOnce();
    });
  });

  it.each([
    ["file", "old", { message: "planted" }],
    ["folder", "new", { code: "ENGINE_READ_ONLY" }],
  ])("fails at its %s with an error that fits the %s manifest", async (at, name, error) => {
    await inTempDir(async (dir) => {
      const { change, read, renameSync } = createWriter(dir, (kind) => {
        if (kind !== at) return;
        renameSync.mockImplementation(failSync);
        failSync();
      });
      await expect(change(() => ["new"])).rejects.toMatchObject(error);
      expect(read()).toEqual([name]);
    });
  });
});

it("flushes and compacts without a sync of the folder on the store's thread", async () => {
  await inTempDir(async (dir) => {
    const engine = await openTinyLsm(nodeFileSystem, { dir, background: "worker" });
    await engine.put(bytes("key"), bytes("old"));
    await engine.compact();
    await engine.put(bytes("key"), bytes("new"));
    const syncDirSync = vi.spyOn(nodeFileSystem, "syncDirSync");
    onTestFinished(() => syncDirSync.mockRestore());
    await engine.compact();
    // Sealing the memtable creates a log, and lists it.
    expect(syncDirSync).toHaveBeenCalledTimes(2);
    expect(engine.stats().bytesWritten!.compaction).toBeGreaterThan(0);
    await engine.close();
  });
});
