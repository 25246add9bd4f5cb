// Checks that corruption and failed reads produce an error with the location, in whichever
// operation hits them. The rest of the store must stay readable, a compaction must keep the input
// that it could not read, and a cursor must skip no records. Table bytes are changed, and reads are
// made to fail, while the store is open.

import path from "node:path";
import { describe, expect, it } from "vitest";
import type { Engine } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import type { File, OpenMode } from "../../../engines/storage/filesystem.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, readContents, text, thrownBy } from "../support/stores.ts";
import { listTableFiles, openTinyLsm } from "./tiny-levels.ts";

const KEYS = 300;
const makeKey = (i: number) => bytes(`key${String(i).padStart(4, "0")}`);
const makeValue = (i: number) => bytes(`${i}:${"v".repeat(400)}`);

/** A file system that can fail a chosen read of a table file. */
class FailingReadFileSystem extends MemoryFileSystem {
  /** The number of table reads up to and including the one that fails, or 0 for no failure. */
  failAt = 0;
  reads = 0;

  override openSync(filePath: string, mode: OpenMode): File {
    const file = super.openSync(filePath, mode);
    if (!filePath.endsWith(".sst") || mode !== "read") return file;
    return new Proxy(file, {
      get: (target, name) => {
        if (name === "readSync") {
          return (...args: Parameters<File["readSync"]>) => {
            this.reads++;
            if (--this.failAt === 0)
              throw Object.assign(new Error("EIO: injected fault"), { code: "EIO" });
            return target.readSync(...args);
          };
        }
        const member: unknown = Reflect.get(target, name);
        return typeof member === "function" ? member.bind(target) : member;
      },
    });
  }
}

/** Opens a store with a few hundred keys, all compacted into tables. */
async function openFilledStore(fileSystem: MemoryFileSystem): Promise<Engine> {
  const engine = await openTinyLsm(fileSystem);
  for (let i = 0; i < KEYS; i++)
    await engine.put(makeKey((i * 7) % KEYS), makeValue((i * 7) % KEYS));
  await engine.compact();
  return engine;
}

/** Returns the table file and the offset of the value of key `i`. */
function locateValue(fileSystem: MemoryFileSystem, i: number): { file: string; offset: number } {
  for (const file of listTableFiles(fileSystem)) {
    const offset = Buffer.from(fileSystem.readFileSync(file)).indexOf(makeValue(i));
    if (offset >= 0) return { file, offset };
  }
  throw new Error(`key ${i} is not in any table`);
}

function flipBit(fileSystem: MemoryFileSystem, file: string, offset: number): void {
  const opened = fileSystem.openSync(file, "write");
  const byte = new Uint8Array(1);
  opened.readSync(byte, 0, 1, offset);
  byte[0] = byte[0]! ^ 0x10;
  opened.writeSync(byte, 0, 1, offset);
  opened.closeSync();
}

function expectCorruption(error: unknown, file: string, offset: number, label: string): void {
  expect(error, label).toBeInstanceOf(EngineError);
  expect(error, label).toMatchObject({ code: "ENGINE_CORRUPTION", file });
  const at = (error as EngineError).offset!;
  expect(at, `${label}: the offset of the block`).toBeLessThanOrEqual(offset);
  expect(at, `${label}: the offset of the block`).toBeGreaterThan(offset - 1200);
}

describe("a corrupted block in lsm", () => {
  it("fails get, scan, verify and compact, and the other data stays readable", async () => {
    const fileSystem = new MemoryFileSystem();
    const engine = await openFilledStore(fileSystem);
    const { file, offset } = locateValue(fileSystem, 150);
    flipBit(fileSystem, file, offset + 20);
    expectCorruption(await thrownBy(() => engine.get(makeKey(150))), file, offset, "get");
    for (const reverse of [false, true]) {
      const cursor = engine.scan({ reverse });
      const seen: string[] = [];
      const error = await thrownBy(async () => {
        for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
          for (let i = 0; i < chunk.count; i++) seen.push(text(chunk.key(i))!);
        }
      });
      expectCorruption(error, file, offset, "scan");
      const order = reverse ? (i: number) => KEYS - 1 - i : (i: number) => i;
      expect(seen, "the keys before the corrupted block").toEqual(
        seen.map((_, i) => text(makeKey(order(i)))),
      );
      expectCorruption(await thrownBy(() => cursor.next()), file, offset, "the same cursor again");
      await cursor.close();
    }
    const { problems } = await engine.verify();
    expect(problems.map((problem) => problem.file)).toEqual([file]);
    await engine.put(makeKey(3), bytes("new"));
    await engine.delete(makeKey(151));
    expectCorruption(await thrownBy(() => engine.compact()), file, offset, "compact");
    expect(fileSystem.existsSync(file), "the corrupted table must be kept").toBe(true);
    for (let i = 0; i < KEYS; i++) {
      const error = await thrownBy(() => engine.get(makeKey(i)));
      if (error !== undefined) expectCorruption(error, file, offset, `get of ${i}`);
    }
    expect(text(await engine.get(makeKey(3)))).toBe("new");
    expect(text(await engine.get(makeKey(299)))).toBe(text(makeValue(299)));
    expectCorruption(await thrownBy(() => engine.get(makeKey(150))), file, offset, "get, later");
    await engine.close();
    const reopened = await openTinyLsm(fileSystem);
    expect(text(await reopened.get(makeKey(3)))).toBe("new");
    expectCorruption(
      await thrownBy(() => reopened.get(makeKey(150))),
      file,
      offset,
      "get, reopened",
    );
    await reopened.close();
  });

  it("lets writes succeed until level 0 is full, then fails them as corruption", async () => {
    const fileSystem = new MemoryFileSystem();
    const engine = await openFilledStore(fileSystem);
    const { file, offset } = locateValue(fileSystem, 150);
    flipBit(fileSystem, file, offset);
    const codes: string[] = [];
    let written = 0;
    for (let i = 0; i < 1500; i++) {
      const error = await thrownBy(() => engine.put(makeKey(i % KEYS), bytes("w".repeat(3000))));
      if (error === undefined) written++;
      else codes.push((error as EngineError).code);
    }
    expect(written).toBeGreaterThan(200);
    expect(new Set(codes)).toEqual(new Set(["ENGINE_CORRUPTION"]));
    await engine.close();
    expect(fileSystem.existsSync(file)).toBe(true);
  });

  it("fails a checkpoint if the table was truncated", async () => {
    const fileSystem = new MemoryFileSystem();
    const engine = await openFilledStore(fileSystem);
    const [file] = listTableFiles(fileSystem);
    const opened = fileSystem.openSync(file!, "write");
    opened.truncateSync(100);
    opened.closeSync();
    const error = await thrownBy(() => engine.checkpoint("/copy"));
    expect(error).toMatchObject({ code: "ENGINE_CORRUPTION", file });
    await engine.close();
  });
});

describe("a failed read in lsm", () => {
  it("fails the scan, which skips no records if it is continued", async () => {
    const fileSystem = new FailingReadFileSystem();
    await (await openFilledStore(fileSystem)).close();
    let failed = 0;
    for (let failAt = 1; failAt < 60; failAt++) {
      for (const reverse of [false, true]) {
        const engine = await openTinyLsm(fileSystem);
        const cursor = engine.scan({ reverse });
        fileSystem.failAt = failAt;
        const seen: string[] = [];
        const codes: string[] = [];
        for (let attempt = 0; attempt < 3; attempt++) {
          const error = await thrownBy(async () => {
            for (
              let chunk = await cursor.next();
              chunk !== undefined;
              chunk = await cursor.next()
            ) {
              for (let i = 0; i < chunk.count; i++) seen.push(text(chunk.key(i))!);
            }
          });
          if (error !== undefined) codes.push((error as EngineError).code);
        }
        fileSystem.failAt = 0;
        const label = `read ${failAt}, ${codes}`;
        const order = reverse ? (i: number) => KEYS - 1 - i : (i: number) => i;
        expect(seen, label).toEqual(seen.map((_, i) => text(makeKey(order(i)))));
        if (codes.length === 0) expect(seen.length, label).toBe(KEYS);
        else failed++;
        expect(new Set(codes).size, label).toBeLessThanOrEqual(1);
        if (codes.length > 0) expect(codes[0], label).toBe("ENGINE_IO");
        await cursor.close();
        await engine.close();
      }
    }
    expect(failed).toBeGreaterThan(50);
  });

  it("of a compaction input loses nothing, and the next compaction succeeds", async () => {
    for (let failAt = 1; failAt < 40; failAt += 3) {
      const fileSystem = new FailingReadFileSystem();
      const engine = await openFilledStore(fileSystem);
      for (let i = 0; i < 50; i++) await engine.put(makeKey(i), bytes("new"));
      const before = listTableFiles(fileSystem);
      fileSystem.failAt = failAt;
      const error = await thrownBy(() => engine.compact());
      fileSystem.failAt = 0;
      expect(error, `read ${failAt}`).toMatchObject({ code: "ENGINE_IO" });
      const kept = await readContents(engine);
      await engine.compact();
      const found = await readContents(engine);
      expect(found).toEqual(kept);
      expect(found.size).toBe(KEYS);
      expect(found.get(text(makeKey(7))!)).toBe("new");
      expect(listTableFiles(fileSystem).map((name) => path.basename(name))).not.toContain(
        path.basename(before[0]!),
      );
      await engine.close();
    }
  });
});
