// Goal: a MemoryDisk injects the configured faults, reports them with operating system error codes,
// and is left in the state that each fault specifies. Method: one test for each fault. The disk's
// `syncMode` is `honest` (syncs work), `failing` (they throw EIO) or `lying` (they succeed but do
// nothing).

import { describe, expect, it } from "vitest";
import { MemoryDisk } from "../../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../../workloads/random.ts";
import { bytes, text } from "../../support/stores.ts";

function openTestFile() {
  const disk = new MemoryDisk();
  const fileSystem = disk.mount();
  fileSystem.makeDirSync("/d");
  fileSystem.syncDirSync("/");
  const file = fileSystem.openSync("/d/a", "create");
  fileSystem.syncDirSync("/d");
  const write = (content: string, at = file.sizeSync()) => {
    file.writeSync(bytes(content), 0, content.length, at);
  };
  const content = () => text(disk.files().get("/d/a"));
  return { disk, fileSystem, file, write, content };
}

const error = (code: string) => expect.objectContaining({ code });

describe("a MemoryDisk without faults", () => {
  it("throws operating system errors for invalid calls", () => {
    const { fileSystem, file } = openTestFile();
    const byte = new Uint8Array(1);
    expect(() => fileSystem.openSync("/d/none", "read")).toThrow(error("ENOENT"));
    expect(() => fileSystem.openSync("/none/a", "write")).toThrow(error("ENOENT"));
    expect(() => fileSystem.openSync("/d/a", "create")).toThrow(error("EEXIST"));
    expect(() => fileSystem.openSync("/d", "write")).toThrow(error("EISDIR"));
    expect(() => fileSystem.makeDirSync("/d/a/b")).toThrow(error("EEXIST"));
    expect(() => fileSystem.renameSync("/d/none", "/d/b")).toThrow(error("ENOENT"));
    expect(() => fileSystem.renameSync("/d/a", "/none/b")).toThrow(error("ENOENT"));
    expect(() => fileSystem.removeSync("/d")).toThrow(error("EISDIR"));
    expect(() => fileSystem.syncDirSync("/none")).toThrow(error("ENOENT"));
    expect(() => fileSystem.readFileSync("/d/none")).toThrow(error("ENOENT"));
    expect(() => fileSystem.lockSync("/none")).toThrow(error("ENOENT"));
    const reader = fileSystem.openSync("/d/a", "read");
    expect(() => reader.writeSync(byte, 0, 1, 0)).toThrow(error("EBADF"));
    expect(() => reader.truncateSync(0)).toThrow(error("EBADF"));
    file.closeSync();
    file.closeSync();
    expect(() => file.readSync(byte, 0, 1, 0)).toThrow(error("EBADF"));
    expect(() => file.syncSync()).toThrow(error("EBADF"));
  });

  it("allows only one lock on a folder at a time", () => {
    const { fileSystem } = openTestFile();
    const lock = fileSystem.lockSync("/d");
    expect(() => fileSystem.lockSync("/d/")).toThrow(error("ENGINE_LOCKED"));
    lock.release();
    const next = fileSystem.lockSync("/d");
    lock.release();
    expect(() => fileSystem.lockSync("/d")).toThrow(error("ENGINE_LOCKED"));
    next.release();
  });

  it("lists files and folders, and keeps a removed file usable while it is open", () => {
    const { fileSystem, file, write } = openTestFile();
    write("still");
    fileSystem.makeDirSync("/d/e/f");
    expect(fileSystem.listSync("/d")).toEqual(["a", "e"]);
    expect(fileSystem.listSync("/")).toEqual(["d"]);
    expect(fileSystem.listSync("/none")).toEqual([]);
    fileSystem.removeSync("/d/a");
    fileSystem.removeSync("/d/a");
    expect(fileSystem.existsSync("/d/a")).toBe(false);
    expect(file.sizeSync()).toBe(5);
  });
});

describe("a full disk", () => {
  it("writes as much as fits, and accepts more once space is freed", () => {
    const { disk, fileSystem, file, write, content } = openTestFile();
    disk.capacityBytes = 10;
    write("123456");
    expect(() => write("abcdef")).toThrow(error("ENOSPC"));
    expect(content()).toBe("123456abcd");
    expect(() => file.truncateSync(11)).toThrow(error("ENOSPC"));
    write("x", 0);
    const other = fileSystem.openSync("/d/b", "create");
    expect(() => other.writeSync(bytes("z"), 0, 1, 0)).toThrow(error("ENOSPC"));
    file.truncateSync(9);
    other.writeSync(bytes("z"), 0, 1, 0);
    fileSystem.removeSync("/d/b");
    write("!");
    expect(content()).toBe("x23456abc!");
  });
});

describe("a scheduled failure", () => {
  it("hits only the nth operation, and can leave a write partly done", () => {
    const { disk, file, write, content } = openTestFile();
    disk.failAt(2, { code: "ENOSPC", writtenShare: 0.5 });
    write("one");
    expect(() => write("four")).toThrow(error("ENOSPC"));
    write("!");
    expect(content()).toBe("onefo!");
    disk.failAt(2, { only: "read" });
    const byte = new Uint8Array(1);
    expect(file.readSync(byte, 0, 1, 0)).toBe(1);
    write("?");
    expect(() => file.readSync(byte, 0, 1, 0)).toThrow(error("EIO"));
    expect(file.readSync(byte, 0, 1, 0)).toBe(1);
  });

  it("is cancelled when the process is killed", () => {
    const { disk } = openTestFile();
    disk.failAt(1);
    disk.crashAt(2);
    disk.kill();
    const file = disk.mount().openSync("/d/a", "write");
    for (let i = 0; i < 4; i++) file.writeSync(bytes("x"), 0, 1, i);
  });
});

describe("a scheduled crash", () => {
  it("hits the nth operation, and fails every later one", async () => {
    const { disk, fileSystem, file, write, content } = openTestFile();
    const before = disk.operations;
    disk.crashAt(3, 0.5);
    write("one");
    const syncing = file.sync();
    expect(() => write("four")).toThrow("the machine is off");
    expect(disk.operations - before).toBe(3);
    expect(disk.hasCrashed).toBe(true);
    expect(() => file.sizeSync()).toThrow("the machine is off");
    expect(() => fileSystem.listSync("/d")).toThrow("the machine is off");
    await expect(syncing, "a sync that was already running").rejects.toThrow("the machine is off");
    disk.kill();
    expect(disk.hasCrashed).toBe(false);
    expect(content()).toBe("onefo");
    expect(disk.mount().readFileSync("/d/a")).toEqual(bytes("onefo"));
  });

  it("can be cancelled", () => {
    const { disk, write } = openTestFile();
    disk.crashAt(1);
    disk.crashAt(Number.POSITIVE_INFINITY);
    write("one");
    expect(disk.hasCrashed).toBe(false);
  });

  it.each(["open", "truncate", "sync", "rename", "remove", "syncDir", "makeDir"])(
    "prevents the %s that it interrupts",
    (kind) => {
      const { disk, fileSystem, file, write, content } = openTestFile();
      write("one");
      disk.crashAt(1, 1);
      const calls: Record<string, () => void> = {
        open: () => fileSystem.openSync("/d/b", "write"),
        truncate: () => file.truncateSync(0),
        sync: () => file.syncSync(),
        rename: () => fileSystem.renameSync("/d/a", "/d/b"),
        remove: () => fileSystem.removeSync("/d/a"),
        syncDir: () => fileSystem.syncDirSync("/d"),
        makeDir: () => fileSystem.makeDirSync("/d/e"),
      };
      expect(calls[kind]).toThrow("the machine is off");
      disk.kill();
      expect(content()).toBe("one");
      expect(disk.mount().listSync("/d")).toEqual(["a"]);
      disk.losePower();
      expect(content(), "the write was never synced").toBe("");
    },
  );
});

describe("a failed sync", () => {
  it.each(["sync mode", "scheduled failure"])(
    "loses data even if a later sync succeeds (%s)",
    async (failureKind) => {
      const { disk, file, write, content } = openTestFile();
      write("old");
      file.syncSync();
      write("lost".repeat(2000));
      if (failureKind === "sync mode") disk.syncMode = "failing";
      else disk.failAt(1, { only: "sync" });
      await expect(file.sync()).rejects.toThrow(error("EIO"));
      disk.syncMode = "honest";
      file.syncSync();
      await file.sync();
      expect(content(), "the page cache still has the data").toBe(`old${"lost".repeat(2000)}`);
      disk.losePower();
      expect(content(), "the length survived, but not the data").toBe(`old${"\0".repeat(8000)}`);
    },
  );

  it("does not affect pages that are rewritten and synced later", () => {
    const { disk, file, write, content } = openTestFile();
    write("a".repeat(10_000));
    disk.syncMode = "failing";
    expect(() => file.syncSync()).toThrow(error("EIO"));
    disk.syncMode = "honest";
    write("b", 5000);
    file.syncSync();
    disk.losePower();
    const page = "\0".repeat(4096);
    const written = `${"a".repeat(5000 - 4096)}b${"a".repeat(8192 - 5001)}`;
    expect(content()).toBe(`${page}${written}${"\0".repeat(10_000 - 8192)}`);
  });

  it("of a folder does not make its renames durable", () => {
    const { disk, fileSystem } = openTestFile();
    disk.syncMode = "failing";
    fileSystem.renameSync("/d/a", "/d/b");
    expect(() => fileSystem.syncDirSync("/d")).toThrow(error("EIO"));
    disk.losePower();
    expect([...disk.files().keys()]).toEqual(["/d/a"]);
  });
});

describe("a disk that ignores syncs", () => {
  it("reports success, but makes nothing durable", async () => {
    const { disk, fileSystem, file, write, content } = openTestFile();
    disk.syncMode = "lying";
    write("new");
    file.syncSync();
    await file.sync();
    fileSystem.renameSync("/d/a", "/d/b");
    fileSystem.syncDirSync("/d");
    disk.losePower();
    expect(content()).toBe("");
  });
});

describe("bit rot", () => {
  it("flips exactly the bits that it reports", () => {
    const { disk, fileSystem, file, write } = openTestFile();
    write("r".repeat(5000));
    file.syncSync();
    fileSystem.openSync("/d/empty", "create");
    const before = disk.files().get("/d/a")!;
    const rotten = disk.rot(new Random(3), 40);
    const after = disk.files().get("/d/a")!;
    const expected = before.slice();
    for (const { file: name, offset, bit } of rotten) {
      expect(name).toBe("/d/a");
      expected[offset]! ^= 1 << bit;
    }
    expect(new Set(rotten.map(({ offset, bit }) => offset * 8 + bit)).size).toBe(40);
    expect(after).toEqual(expected);
    expect(before, "a buffer returned earlier must not change").toEqual(bytes("r".repeat(5000)));
  });

  it("affects the durable data, not unsynced writes on top of it", () => {
    const { disk, file, write, content } = openTestFile();
    write("old");
    file.syncSync();
    write("new", 0);
    expect(disk.rot(new Random(1), 24), "every bit of the file").toHaveLength(24);
    expect(content()).toBe("new");
    disk.losePower();
    expect(disk.files().get("/d/a")).toEqual(bytes("old").map((byte) => ~byte));
  });

  it("flips nothing on an empty disk, or outside the given file", () => {
    const { disk, file, write } = openTestFile();
    expect(disk.rot(new Random(1), 5)).toEqual([]);
    write("old");
    file.syncSync();
    expect(disk.rot(new Random(1), 5, "/d/b")).toEqual([]);
  });
});

describe("an asynchronous read", () => {
  it("returns the file's contents at the time when it completes", async () => {
    const disk = new MemoryDisk(new Map([["/d/a", bytes("old")]]));
    let end = () => {};
    const fileSystem = disk.mount({
      settle: (kind, count, done) => {
        expect([kind, count]).toEqual(["read", 2]);
        end = done;
      },
    });
    const file = fileSystem.openSync("/d/a", "write");
    const buffer = new Uint8Array(4);
    const reading = file.read(buffer, 1, 3, 1);
    file.writeSync(bytes("new"), 0, 3, 0);
    expect(buffer).toEqual(new Uint8Array(4));
    end();
    expect(await reading).toBe(2);
    expect(buffer).toEqual(bytes("\0ew\0"));
  });
});
