// Goal: large values are stored separately from their keys and read back correctly, their space is
// reclaimed, and corruption is reported with its file and offset. Method: stores with values above
// and below `largeValueBytes`, inspected through the engine and on disk.

import path from "node:path";
import { describe, expect, it } from "vitest";
import type { Cursor, Engine } from "../../../../engines/engine.ts";
import type { File, OpenMode } from "../../../../engines/storage/filesystem.ts";
import { LOG_HEADER_BYTES } from "../../../../engines/storage/log/log-file.ts";
import { verifyFolder } from "../../../../engines/verify/verify-folder.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift, readContents, text, thrownBy } from "../../support/stores.ts";
import { STORE_DIR } from "../../support/tiny-store.ts";
import { drainBackgroundWork, expectFilesMatchManifest, openTinyLsm } from "../tiny-levels.ts";

const LARGE_BYTES = 1000;
const KEYS = 300;
const SETTINGS = { largeValueBytes: LARGE_BYTES, tableBytes: 64 * 1024, levelBaseBytes: 64 * 1024 };

const key = (i: number) => `key${String(i).padStart(4, "0")}`;
/** Every third value is small. */
const value = (i: number, round = 0) =>
  `${i}.${round}:${"v".repeat(i % 3 === 0 ? 50 : LARGE_BYTES)}`;

function open(fileSystem: MemoryFileSystem, settings = {}): Promise<Engine> {
  return openTinyLsm(fileSystem, { settings: { ...SETTINGS, ...settings } });
}

async function fill(engine: Engine, round = 0): Promise<Map<string, string>> {
  for (let i = 0; i < KEYS; i++) {
    const at = (i * 7) % KEYS;
    await engine.put(bytes(key(at)), bytes(value(at, round)));
  }
  return new Map(Array.from({ length: KEYS }, (_, i) => [key(i), value(i, round)]));
}

function listValueFiles(fileSystem: MemoryFileSystem): string[] {
  const names = fileSystem.listSync(STORE_DIR).filter((name) => name.endsWith(".val"));
  return names.map((name) => path.join(STORE_DIR, name));
}

const readMarkerLine = (fileSystem: MemoryFileSystem): string =>
  text(fileSystem.readFileSync(path.join(STORE_DIR, "ENGINE")))!.split("\n")[0]!;

async function readRemainingValues(cursor: Cursor): Promise<string[]> {
  const seen: string[] = [];
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) seen.push(text(chunk.value(i))!);
  }
  return seen;
}

describe("large values in lsm", () => {
  it("are returned by gets and by scans in both directions, also after compaction", async () => {
    const fileSystem = new MemoryFileSystem();
    let engine = await open(fileSystem);
    for (let round = 0; round < 4; round++) {
      const expected = await fill(engine, round);
      for (const stage of ["as written", "compacted", "reopened"]) {
        if (stage === "compacted") await engine.compact();
        if (stage === "reopened") {
          await engine.close();
          engine = await open(fileSystem);
        }
        const what = `round ${round}, ${stage}`;
        for (const [name, wanted] of expected) {
          expect(text(await engine.get(bytes(name))), what).toBe(wanted);
        }
        expect(await readContents(engine), what).toEqual(expected);
        const backward = await readRemainingValues(engine.scan({ reverse: true }));
        expect(backward, what).toEqual([...expected.values()].reverse());
      }
    }
    expect(listValueFiles(fileSystem).length).toBeGreaterThan(0);
    expect((await engine.verify()).problems).toEqual([]);
    await engine.close();
  });

  it("upgrade an existing folder to format 2 when the first value file is written", async () => {
    const fileSystem = new MemoryFileSystem();
    const first = await open(fileSystem, { largeValueBytes: 1024 * 1024 });
    const expected = await fill(first);
    await first.compact();
    await first.close();
    expect(readMarkerLine(fileSystem)).toBe("ringbench-engine lsm 1");
    expect(listValueFiles(fileSystem)).toEqual([]);
    const engine = await open(fileSystem);
    expect(await readContents(engine)).toEqual(expected);
    expect(readMarkerLine(fileSystem)).toBe("ringbench-engine lsm 1");
    await engine.put(bytes(key(0)), bytes(value(0, 1)));
    const cursor = engine.scan();
    await engine.compact();
    expect(readMarkerLine(fileSystem)).toBe("ringbench-engine lsm 2");
    const large = [...expected.values()].filter((stored) => stored.length >= LARGE_BYTES);
    const files = listValueFiles(fileSystem).map((file) => text(fileSystem.readFileSync(file)));
    const fileContents = files.join();
    expect(large.filter((stored) => !fileContents.includes(stored))).toEqual([]);
    expect(await readRemainingValues(cursor)).toEqual(
      [value(0, 1), ...expected.values()].toSpliced(1, 1),
    );
    await engine.close();
  });

  it("have their space reclaimed when they are overwritten or deleted", async () => {
    const fileSystem = new MemoryFileSystem();
    const engine = await open(fileSystem);
    const random = createXorshift(3);
    let highest = 0;
    for (let step = 0; step < 6000; step++) {
      await engine.put(bytes(key(random(KEYS))), bytes(value(1, step)));
      if (step % 100 > 0) continue;
      await drainBackgroundWork();
      const sizes = listValueFiles(fileSystem).map((file) => fileSystem.readFileSync(file).length);
      highest = Math.max(
        highest,
        sizes.reduce((sum, size) => sum + size, 0),
      );
    }
    // Twice the live data, plus the memtables whose old versions have not been compacted yet.
    expect(highest).toBeLessThan(2 * KEYS * 1100 + 4 * 64 * 1024);
    expect(engine.stats().deadBytes).toBeGreaterThan(0);
    for (let i = 0; i < KEYS; i++) await engine.delete(bytes(key(i)));
    await engine.compact();
    await drainBackgroundWork();
    expect(listValueFiles(fileSystem)).toEqual([]);
    expectFilesMatchManifest(fileSystem, "after deleting all keys");
    await engine.close();
  });

  it("are kept as long as a cursor or a snapshot can see them", async () => {
    const fileSystem = new MemoryFileSystem();
    const engine = await open(fileSystem);
    const old = await fill(engine, 1);
    await engine.compact();
    const pinned = listValueFiles(fileSystem);
    const cursor = engine.scan();
    const snapshot = engine.snapshot();
    const later = await fill(engine, 2);
    await engine.compact();
    await drainBackgroundWork();
    for (const file of pinned) expect(fileSystem.existsSync(file), file).toBe(true);
    expect(await readRemainingValues(cursor)).toEqual([...old.values()]);
    await cursor.close();
    expect(await readRemainingValues(engine.scan({ snapshot }))).toEqual([...old.values()]);
    snapshot.close();
    await engine.compact();
    await drainBackgroundWork();
    expectFilesMatchManifest(fileSystem, "after closing both");
    for (const file of pinned) expect(fileSystem.existsSync(file), file).toBe(false);
    expect(await readContents(engine)).toEqual(later);
    await engine.close();
  });

  it("are scanned with few reads, and are not read by a keys-only scan", async () => {
    let reads = 0;
    class ReadCountingFileSystem extends MemoryFileSystem {
      override openSync(filePath: string, mode: OpenMode): File {
        const file = super.openSync(filePath, mode);
        if (!filePath.endsWith(".val") || mode !== "read") return file;
        const readSync: File["readSync"] = (...range) => {
          reads++;
          return file.readSync(...range);
        };
        return { path: filePath, readSync, closeSync: () => file.closeSync() } as File;
      }
    }
    const engine = await open(new ReadCountingFileSystem(), { memtableBytes: 64 * 1024 });
    for (let i = 0; i < 60; i++) await engine.put(bytes(key(i)), bytes(value(1, i)));
    await engine.compact();
    for (const reverse of [false, true]) {
      reads = 0;
      expect(await readRemainingValues(engine.scan({ reverse, keysOnly: true }))).toHaveLength(60);
      expect(reads).toBe(0);
      expect(await readRemainingValues(engine.scan({ reverse }))).toHaveLength(60);
      expect(reads, `reverse: ${reverse}`).toBeLessThanOrEqual(8);
    }
    await engine.close();
  });
});

describe("corruption in an lsm value file", () => {
  async function openDamagedStore(change: (file: File, sizeBytes: number) => void) {
    const fileSystem = new MemoryFileSystem();
    const engine = await open(fileSystem);
    const expected = await fill(engine);
    await engine.compact();
    const [file] = listValueFiles(fileSystem);
    const opened = fileSystem.openSync(file!, "write");
    change(opened, opened.sizeSync());
    opened.closeSync();
    return { fileSystem, engine, expected, file: file! };
  }

  function flip(file: File, offset: number): void {
    const byte = new Uint8Array(1);
    file.readSync(byte, 0, 1, offset);
    byte[0] = byte[0]! ^ 0x10;
    file.writeSync(byte, 0, 1, offset);
  }

  it("in any field is reported by get, scan and verify; other values stay readable", async () => {
    // Offsets within the first record: its checksum, lengths, sequence number, key and value.
    for (const at of [0, 5, 6, 8, 13, 21, 30, 500]) {
      const offset = LOG_HEADER_BYTES + at;
      const { engine, expected, file } = await openDamagedStore((opened) => flip(opened, offset));
      const expectedError = { code: "ENGINE_CORRUPTION", file, offset: LOG_HEADER_BYTES };
      const refused: string[] = [];
      for (const [name, wanted] of expected) {
        const error = await thrownBy(async () => {
          expect(text(await engine.get(bytes(name)))).toBe(wanted);
        });
        if (error === undefined) continue;
        expect(error, `byte ${at}, get ${name}`).toMatchObject(expectedError);
        refused.push(name);
      }
      expect(refused, `byte ${at}`).toHaveLength(1);
      for (const reverse of [false, true]) {
        const error = await thrownBy(() => readRemainingValues(engine.scan({ reverse })));
        expect(error, `byte ${at}, scan`).toMatchObject(expectedError);
      }
      const { problems } = await engine.verify();
      expect(problems, `byte ${at}`).toMatchObject([{ file, offset: LOG_HEADER_BYTES }]);
      await engine.close();
    }
  });

  it("is reported before any file is changed if the file is truncated or missing", async () => {
    const { fileSystem, engine, file } = await openDamagedStore((opened, sizeBytes) => {
      opened.truncateSync(sizeBytes - 8);
    });
    expect((await engine.verify()).problems).toMatchObject([{ file }]);
    await engine.close();
    expect(await thrownBy(() => open(fileSystem))).toMatchObject({
      code: "ENGINE_CORRUPTION",
      file,
    });
    fileSystem.removeSync(file);
    const before = fileSystem.listSync(STORE_DIR);
    expect(await thrownBy(() => open(fileSystem))).toMatchObject({
      code: "ENGINE_CORRUPTION",
      file,
    });
    expect(fileSystem.listSync(STORE_DIR)).toEqual(before);
  });

  it("is reported by verify if the file comes from another store", async () => {
    const folders = await Promise.all(
      ["mine", "your"].map(async (name) => {
        const fileSystem = new MemoryFileSystem();
        const engine = await open(fileSystem);
        for (let i = 0; i < 30; i++) await engine.put(bytes(`${name}${i}`), bytes(value(1, i)));
        await engine.compact();
        await engine.close();
        return fileSystem;
      }),
    );
    const [file] = listValueFiles(folders[0]!);
    const files = new Map(folders[0]!.files()).set(file!, folders[1]!.readFileSync(file!));
    const fileSystem = new MemoryFileSystem(files);
    const table = file!.replace(".val", ".sst");
    const engine = await open(fileSystem);
    expect((await engine.verify()).problems).toMatchObject([{ file: table }]);
    await engine.close();
    const { problems } = await verifyFolder({ dir: STORE_DIR, fileSystem });
    expect(problems).toMatchObject([{ file: table }]);
  });

  it("fails the compaction that would move the value, and the file is kept", async () => {
    const { fileSystem, engine, expected, file } = await openDamagedStore((opened) => {
      flip(opened, LOG_HEADER_BYTES + 100);
    });
    // Turn most of the file into garbage, except its first value.
    for (let i = 2; i < KEYS; i++) await engine.delete(bytes(key(i)));
    await thrownBy(() => engine.compact());
    await drainBackgroundWork();
    expect(await thrownBy(() => engine.compact())).toMatchObject({ file });
    expect(fileSystem.existsSync(file)).toBe(true);
    expect(text(await engine.get(bytes(key(0))))).toBe(expected.get(key(0)));
    expect(await thrownBy(() => engine.get(bytes(key(1))))).toMatchObject({ file });
    await engine.close();
  });
});
