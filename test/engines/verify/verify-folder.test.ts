// Goal: verifying a folder uses a bounded amount of memory, regardless of the folder's size.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { completeOptions } from "../../../engines/options.ts";
import { openEngine } from "../../../engines/registry.ts";
import type { File, FileSystem, OpenMode } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { checkStore, STORE_FORMATS } from "../../../engines/verify/check-store.ts";
import { LiveKeys } from "../../../engines/verify/live-keys.ts";
import { ReadOnlyFileSystem } from "../../../engines/verify/read-only-files.ts";
import { verifyFolder } from "../../../engines/verify/verify-folder.ts";
import { Random } from "../../../workloads/random.ts";

const MIB = 1024 * 1024;
/** The size of the read window for logs, which is the largest single read. */
const READ_BYTES_MAX = MIB;

let root = "";
beforeAll(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-verify-folder-"));
});
afterAll(() => {
  fs.rmSync(root, { recursive: true, force: true });
});

/** A read-only file system that records the length of the longest read. */
class WatchedFileSystem implements FileSystem {
  longestReadBytes = 0;

  #recordRead<T>(length: number, read: T): T {
    this.longestReadBytes = Math.max(this.longestReadBytes, length);
    return read;
  }

  openSync(filePath: string, mode: OpenMode): File {
    const file = nodeFileSystem.openSync(filePath, mode);
    return {
      path: file.path,
      readSync: (buffer, offset, length, position) =>
        this.#recordRead(length, file.readSync(buffer, offset, length, position)),
      read: (buffer, offset, length, position) =>
        this.#recordRead(length, file.read(buffer, offset, length, position)),
      writeSync: () => expect.fail("verification must not write"),
      syncSync: () => expect.fail("verification must not sync"),
      sync: () => expect.fail("verification must not sync"),
      truncateSync: () => expect.fail("verification must not truncate"),
      sizeSync: () => file.sizeSync(),
      closeSync: () => file.closeSync(),
    };
  }

  readFileSync(filePath: string): Uint8Array {
    const bytes = nodeFileSystem.readFileSync(filePath);
    return this.#recordRead(bytes.length, bytes);
  }

  listSync = (dir: string) => nodeFileSystem.listSync(dir);
  existsSync = (filePath: string) => nodeFileSystem.existsSync(filePath);
  lockSync = (dir: string) => nodeFileSystem.lockSync(dir);
  makeDirSync = () => expect.fail("verification must not create folders");
  renameSync = () => expect.fail("verification must not rename");
  removeSync = () => expect.fail("verification must not remove files");
  syncDirSync = () => expect.fail("verification must not sync");
}

test.each([
  ["hashlog", {}],
  ["memory", {}],
  ["lsm", { memtableBytes: 512 * 1024, compress: false }],
])("a %s folder is verified in bounded reads, without buffering", async (name, settings) => {
  const dir = path.join(root, name);
  const engine = await openEngine(name, { dir, settings, background: "inline" });
  const key = new Uint8Array(16);
  const value = new Uint8Array(200);
  const count = 12_000;
  for (let i = 0; i < count; i++) {
    new DataView(key.buffer).setUint32(0, Math.imul(i, 0x9e3779b1));
    await engine.put(key, value);
  }
  await engine.close();
  const sizes = fs.readdirSync(dir).map((file) => fs.statSync(path.join(dir, file)).size);
  expect(sizes.reduce((sum, size) => sum + size)).toBeGreaterThan(2 * READ_BYTES_MAX);

  const fileSystem = new WatchedFileSystem();
  const opened = vi.spyOn(ReadOnlyFileSystem.prototype, "openSync");
  const report = await verifyFolder({ dir, fileSystem });
  const modes = opened.mock.calls.map(([, mode]) => mode);
  opened.mockRestore();
  expect(report).toMatchObject({ problems: [], notes: [], liveRecords: count });
  expect(fileSystem.longestReadBytes).toBeLessThanOrEqual(READ_BYTES_MAX);
  expect(new Set(modes)).toEqual(new Set(["read"]));
});

const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? 3 : 1;

/** Small file sizes, so that flushes, merges and snapshot files occur early. */
const TINY_SETTINGS: Readonly<Record<string, Record<string, number>>> = {
  hashlog: { segmentSizeBytes: 64 * 1024 },
  memory: { snapshotLogBytes: 64 * 1024, fileSizeBytes: 64 * 1024 },
  lsm: { memtableBytes: 64 * 1024, tableBytes: 16 * 1024, levelBaseBytes: 64 * 1024 },
};

test.each(Object.keys(TINY_SETTINGS))(
  "%s: the live key count matches a scan of the open store",
  async (name) => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const random = new Random(seed);
      const dir = path.join(root, `${name}-${seed}`);
      const options = { settings: TINY_SETTINGS[name]!, background: "inline" } as const;
      const engine = await openEngine(name, { dir, ...options });
      // A snapshot keeps old versions, which must not be counted.
      const snapshot = engine.snapshot();
      for (let i = 0; i < 3000; i++) {
        const key = new TextEncoder().encode(`key ${random.nextBelow(800)}`);
        if (random.nextBelow(4) === 0) await engine.delete(key);
        else await engine.put(key, new Uint8Array(random.nextBelow(300)).fill(i));
      }
      await engine.flush();
      const crashed = `${dir}-crashed`;
      fs.cpSync(dir, crashed, { recursive: true });
      snapshot.close();
      await engine.close();
      for (const folder of [crashed, dir]) {
        const { liveRecords, problems } = await verifyFolder({ dir: folder });
        expect(problems, folder).toEqual([]);
        const format = STORE_FORMATS.find(({ identity }) => identity.engine === name)!;
        // Count again with only 64 slots for keys, which forces several passes.
        using files = new ReadOnlyFileSystem(nodeFileSystem);
        const checkOptions = completeOptions({ dir: folder, fileSystem: files });
        expect(await checkStore(format, checkOptions, new LiveKeys(64))).toMatchObject({
          liveRecords,
        });
        const opened = await openEngine(name, { dir: folder, ...options });
        let records = 0;
        for (const cursor = opened.scan(); ;) {
          const chunk = await cursor.next();
          if (chunk === undefined) break;
          records += chunk.count;
        }
        await opened.close();
        expect(liveRecords, folder).toBe(records);
      }
    }
  },
);
