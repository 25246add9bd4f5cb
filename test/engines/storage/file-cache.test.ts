// Goal: the file cache limits the number of open descriptors without losing data. Method: an
// in-memory disk that counts descriptors and can lose power, with the smallest cache.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, it, test } from "vitest";
import { openEngine } from "../../../engines/registry.ts";
import { openCached } from "../../../engines/storage/file-cache.ts";
import type { File, OpenMode } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { repairStore } from "../../../engines/verify/repair-store.ts";
import { verifyFolder } from "../../../engines/verify/verify-folder.ts";
import { Random } from "../../../workloads/random.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, inTempDir, readContents, text } from "../support/stores.ts";

const CAPACITY = 8;

class LimitedFileSystem extends MemoryFileSystem {
  readonly open = new Set<File>();
  /** The limit on open files, like `ulimit -n`. */
  descriptorsMax = 20;

  cachedFilesMax(): number {
    return CAPACITY;
  }

  override openSync(filePath: string, mode: OpenMode): File {
    if (this.open.size >= this.descriptorsMax) throw systemError("EMFILE");
    const file = super.openSync(filePath, mode);
    const closeSync = file.closeSync.bind(file);
    this.open.add(file);
    file.closeSync = () => {
      this.open.delete(file);
      closeSync();
    };
    return file;
  }

  find(filePath: string): File | undefined {
    return [...this.open].find((file) => file.path === filePath);
  }
}

function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/** Returns a file with one unsynced byte, and a function that evicts every evictable file. */
function setUp() {
  const fileSystem = new LimitedFileSystem(new Map([["/d/a", new Uint8Array(0)]]));
  const file = openCached(fileSystem, "/d/a", "write");
  file.writeSync(Uint8Array.of(7), 0, 1, 0);
  const evict = () => {
    for (let i = 0; i < 3 * CAPACITY; i++) openCached(fileSystem, `/d/${i}`, "write");
  };
  return { fileSystem, file, evict };
}

describe("a cached file", () => {
  it("is synced before it is evicted", () => {
    const { fileSystem, file, evict } = setUp();
    evict();
    expect([fileSystem.open.size, fileSystem.find("/d/a")]).toEqual([CAPACITY, undefined]);
    file.syncSync();
    expect(fileSystem.find("/d/a")).toBeUndefined();
    fileSystem.disk.losePower();
    expect([...fileSystem.files().get("/d/a")!]).toEqual([7]);
  });

  it("reports a failed eviction sync at every later sync", async () => {
    const { fileSystem, file, evict } = setUp();
    fileSystem.find("/d/a")!.syncSync = () => {
      throw systemError("EIO");
    };
    evict();
    expect(() => file.syncSync()).toThrow("EIO");
    expect(file.sizeSync()).toBe(1);
    await expect(file.sync()).rejects.toThrow("EIO");
  });

  it("syncs data that a previous process left unsynced, even after eviction", () => {
    const { fileSystem, file, evict } = setUp();
    file.closeSync();
    const recovered = openCached(fileSystem, "/d/a", "write");
    evict();
    recovered.syncSync();
    fileSystem.disk.losePower();
    expect([...fileSystem.files().get("/d/a")!]).toEqual([7]);
  });

  it("syncs data written during an earlier sync, even after eviction", async () => {
    const { fileSystem, file, evict } = setUp();
    const syncing = file.sync();
    file.writeSync(Uint8Array.of(8), 0, 1, 1);
    await syncing;
    evict();
    await file.sync();
    fileSystem.disk.losePower();
    expect([...fileSystem.files().get("/d/a")!]).toEqual([7, 8]);
  });

  it.each(["read", "sync", "appends"])("keeps its descriptor during %s", async (use) => {
    const { fileSystem, file, evict } = setUp();
    file.expectAppends!(use === "appends");
    const running = [
      use === "read" && file.read(new Uint8Array(1), 0, 1, 0),
      use === "sync" && file.sync(),
    ];
    evict();
    expect(fileSystem.find("/d/a")).toBeDefined();
    await Promise.all(running);
    file.expectAppends!(false);
    evict();
    expect(fileSystem.find("/d/a")).toBeUndefined();
  });

  it("is not recreated after it was removed, or reopened after it was closed", () => {
    const { fileSystem, file, evict } = setUp();
    evict();
    fileSystem.removeSync("/d/a");
    expect(() => file.writeSync(Uint8Array.of(8), 0, 1, 1)).toThrow("ENOENT");
    expect(fileSystem.existsSync("/d/a")).toBe(false);
    file.closeSync();
    expect(() => file.sizeSync()).toThrow("EBADF");
  });

  it("evicts other files when the process runs out of descriptors", () => {
    const { fileSystem, file, evict } = setUp();
    evict();
    fileSystem.descriptorsMax = 2;
    expect(file.sizeSync()).toBe(1);
  });
});

describe.each(["read", "write"] as const)("an evicted file on a real disk, in %s mode,", (mode) => {
  /** Opens current/data, where `current` is a symlink to the folder `a`, and evicts the file. */
  function withEvictedFile(check: (file: File, resolve: (name: string) => string) => void) {
    return inTempDir(async (dir) => {
      const resolve = (name: string) => path.join(dir, name);
      for (const name of ["a", "b"]) {
        fs.mkdirSync(resolve(name));
        fs.writeFileSync(resolve(`${name}/data`), name);
      }
      fs.symlinkSync("a", resolve("current"));
      const fileSystem = { ...nodeFileSystem, cachedFilesMax: () => CAPACITY };
      const files = [openCached(fileSystem, resolve("current/data"), mode)];
      for (let i = 0; i < 3 * CAPACITY; i++)
        files.push(openCached(fileSystem, resolve(`${i}`), "write"));
      try {
        check(files[0]!, resolve);
      } finally {
        for (const file of files) file.closeSync();
      }
    });
  }

  it("reopens the same file after a symlink in its path is retargeted", () =>
    withEvictedFile((file, resolve) => {
      fs.unlinkSync(resolve("current"));
      fs.symlinkSync("b", resolve("current"));
      const read = new Uint8Array(1);
      file.readSync(read, 0, 1, 0);
      expect(text(read)).toBe("a");
    }));

  it("fails while its path refers to a different file", () =>
    withEvictedFile((file, resolve) => {
      fs.renameSync(resolve("a"), resolve("moved"));
      fs.renameSync(resolve("b"), resolve("a"));
      const expectedError = expect.objectContaining({
        code: "ENGINE_IO",
        file: resolve("current/data"),
      });
      expect(() => file.readSync(new Uint8Array(1), 0, 1, 0)).toThrow(expectedError);
      expect(() => file.truncateSync(0)).toThrow(expectedError);
      fs.renameSync(resolve("moved/data"), resolve("a/data"));
      expect(file.sizeSync()).toBe(1);
    }));
});

const SETTINGS = {
  hashlog: { segmentSizeBytes: 65_536 },
  lsm: { memtableBytes: 65_536, tableBytes: 8192, largeValueBytes: 1000, compress: false },
  memory: { memoryBytes: 65_536, snapshotLogBytes: 65_536, fileSizeBytes: 65_536 },
} as const;

test.each(["hashlog", "lsm", "memory"] as const)(
  "%s serves snapshots, cursors and checkpoints from more files than it may open",
  async (name) => {
    const fileSystem = new LimitedFileSystem();
    const options = { dir: "/store", fileSystem, settings: SETTINGS[name], cacheBytes: 2 ** 17 };
    // `scratch` marks the store as disposable: it need not survive a power loss.
    const engine = await openEngine(name, { ...options, scratch: true });
    const random = new Random(1);
    const fill = async (round: number) => {
      const written = new Map<string, string>();
      for (let i = 0; i < 2000; i++) {
        const key = `key ${(i * 7) % 2000}`;
        written.set(key, `${round} ${key}`.padEnd(600 + random.nextBelow(800), "."));
        await engine.put(bytes(key), bytes(written.get(key)!));
      }
      return written;
    };
    const old = await fill(1);
    expect(engine.stats().files).toBeGreaterThan(fileSystem.descriptorsMax);
    const snapshot = engine.snapshot();
    const cursor = engine.scan();
    const copied = engine.checkpoint!("/copy");
    const current = await fill(2);
    await engine.compact!();
    await copied;
    for (const [key, value] of old)
      expect(text(await engine.get(bytes(key), snapshot))).toBe(value);
    snapshot.close();
    await engine.compact!();
    expect(await readContents({ scan: () => cursor } as never)).toEqual(old);
    await cursor.close();
    expect((await engine.verify!()).problems).toEqual([]);
    await engine.close();
    expect(fileSystem.open.size).toBe(0);

    expect((await verifyFolder(options)).problems).toEqual([]);
    await repairStore({ dir: "/store", out: "/repaired", fileSystem });
    const expected = { "/store": current, "/copy": old, "/repaired": current };
    for (const [dir, records] of Object.entries(expected)) {
      const reopened = await openEngine(name, { ...options, dir });
      expect(await readContents(reopened), dir).toEqual(records);
      await reopened.close();
    }
  },
);
