// Goal: cursors and snapshots keep a consistent view across overwrites, flushes and compactions.
// Closing them releases exactly the files and versions that they alone were pinning. Method: open
// them, overwrite and compact the entire store, then read from them and inspect the folder.

import { describe, expect, it } from "vitest";
import type { Cursor } from "../../../engines/engine.ts";
import type { EngineError } from "../../../engines/errors.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, readContents, text } from "../support/stores.ts";
import {
  drainBackgroundWork,
  expectFilesMatchManifest,
  listTableFiles,
  openTinyLsm,
} from "./tiny-levels.ts";

const KEYS = 700;
const key = (i: number) => bytes(`key${String(i).padStart(4, "0")}`);

async function readRemaining(cursor: Cursor): Promise<string[]> {
  const seen: string[] = [];
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) {
      seen.push(`${text(chunk.key(i))}=${text(chunk.value(i))!.slice(0, 3)}`);
    }
  }
  return seen;
}

function listExpectedRecords(prefix: string): string[] {
  return Array.from({ length: KEYS }, (_, i) => `${text(key(i))}=${prefix}`);
}

async function open(fileSystem: FaultyFileSystem) {
  const engine = await openTinyLsm(fileSystem);
  const fill = async (prefix: string) => {
    for (let i = 0; i < KEYS; i++) await engine.put(key(i), bytes(prefix + "v".repeat(300)));
  };
  return { engine, fill };
}

describe("lsm cursors and snapshots", () => {
  it("keep reading compacted tables, which are removed after they close", async () => {
    const fileSystem = new FaultyFileSystem({}, new MemoryFileSystem());
    const { engine, fill } = await open(fileSystem);
    await fill("one");
    await engine.compact();
    const forward = engine.scan();
    const backward = engine.scan({ reverse: true });
    const first = await forward.next();
    expect(first!.count).toBeLessThan(KEYS);
    const started = first!.count;
    const pinned = listTableFiles(fileSystem);
    await fill("two");
    await engine.compact();
    await drainBackgroundWork();
    for (const table of pinned) expect(fileSystem.existsSync(table), table).toBe(true);
    expect(await readRemaining(forward)).toEqual(listExpectedRecords("one").slice(started));
    for (const table of pinned) expect(fileSystem.existsSync(table), table).toBe(true);
    expect(await readRemaining(backward)).toEqual(listExpectedRecords("one").reverse());
    await forward.close();
    await backward.close();
    for (const table of pinned) expect(fileSystem.existsSync(table), table).toBe(false);
    expectFilesMatchManifest(fileSystem, "after closing both cursors");
    expect(await readRemaining(engine.scan())).toEqual(listExpectedRecords("two"));
    await engine.close();
    expect(fileSystem.openFiles).toBe(0);
  });

  it("keep reading a flushed memtable, whose log is removed immediately", async () => {
    const fileSystem = new FaultyFileSystem({}, new MemoryFileSystem());
    const { engine, fill } = await open(fileSystem);
    for (let i = 0; i < 100; i++) await engine.put(key(i), bytes(`one${i}`));
    const cursor = engine.scan();
    const snapshot = engine.snapshot();
    await fill("two");
    await engine.compact();
    await drainBackgroundWork();
    expectFilesMatchManifest(fileSystem, "while a memtable is pinned");
    expect(await readRemaining(cursor)).toEqual(listExpectedRecords("one").slice(0, 100));
    expect(text(await engine.get(key(7), snapshot))).toBe("one7");
    expect(await engine.get(key(100), snapshot)).toBeUndefined();
    snapshot.close();
    await engine.close();
  });

  it("pin the versions that they see, until the first compaction after they close", async () => {
    const fileSystem = new FaultyFileSystem({}, new MemoryFileSystem());
    const { engine, fill } = await open(fileSystem);
    const snapshots = [];
    for (const prefix of ["one", "two", "red"]) {
      await fill(prefix);
      snapshots.push(engine.snapshot());
      await engine.compact();
    }
    for (let i = 0; i < KEYS; i++) await engine.delete(key(i));
    await engine.compact();
    const size = () => engine.stats().diskBytes!;
    const initialBytes = size();
    for (const [at, prefix] of ["one", "two", "red"].entries()) {
      expect(await readRemaining(engine.scan({ snapshot: snapshots[at]! })), prefix).toEqual(
        listExpectedRecords(prefix),
      );
    }
    expect((await readContents(engine)).size).toBe(0);
    snapshots[1]!.close();
    await engine.compact();
    expect(size(), "one of the three versions was dropped").toBeLessThan(initialBytes * 0.8);
    expect(await readRemaining(engine.scan({ snapshot: snapshots[0]! }))).toEqual(
      listExpectedRecords("one"),
    );
    expect(await readRemaining(engine.scan({ snapshot: snapshots[2]! }))).toEqual(
      listExpectedRecords("red"),
    );
    snapshots[0]!.close();
    snapshots[2]!.close();
    await engine.compact();
    expect(listTableFiles(fileSystem), "after closing all snapshots").toEqual([]);
    expectFilesMatchManifest(fileSystem, "after closing all snapshots");
    await engine.close();
  });

  it("let compaction reclaim overwritten values once they are closed", async () => {
    const fileSystem = new FaultyFileSystem({}, new MemoryFileSystem());
    const { engine, fill } = await open(fileSystem);
    await fill("one");
    const snapshot = engine.snapshot();
    await fill("two");
    await engine.compact();
    const both = engine.stats().diskBytes!;
    snapshot.close();
    await engine.compact();
    expect(engine.stats().diskBytes).toBeLessThan(both * 0.6);
    expect(await readRemaining(engine.scan())).toEqual(listExpectedRecords("two"));
    await engine.close();
  });

  it("release their files when the engine closes, and do no I/O afterwards", async () => {
    const memory = new MemoryFileSystem();
    const fileSystem = new FaultyFileSystem({}, memory);
    const { engine, fill } = await open(fileSystem);
    await fill("one");
    await engine.compact();
    const cursor = engine.scan();
    await cursor.next();
    await fill("two");
    await engine.compact();
    await engine.close();
    expect(fileSystem.openFiles, "files left open").toBe(0);
    const before = fileSystem.operations;
    const next = await openTinyLsm(memory);
    await expect(async () => cursor.next()).rejects.toMatchObject({ code: "ENGINE_CLOSED" });
    await cursor.close();
    expect(fileSystem.operations, "file operations after the engine closed").toBe(before);
    expect(await readRemaining(next.scan())).toEqual(listExpectedRecords("two"));
    expectFilesMatchManifest(memory, "after reopening");
    await next.close();
  });

  it("never return a key with another key's value after a failed write", async () => {
    for (const reverse of [false, true]) {
      const fileSystem = new FaultyFileSystem({}, new MemoryFileSystem());
      const settings = { memtableBytes: 1024 * 1024 };
      const sizes = { cacheBytes: 2 * settings.memtableBytes, settings };
      const engine = await openTinyLsm(fileSystem, { writeGrouping: "tick", ...sizes });
      const edge = reverse ? "a" : "z";
      for (let i = 0; i < 40; i++) await engine.put(bytes(`m${i + 10}`), bytes("v".repeat(4000)));
      const refused = engine.put(bytes(edge), bytes("refused ".repeat(100)));
      fileSystem.failNext("write", "ENOSPC");
      const cursor = engine.scan({ reverse });
      const first = await cursor.next();
      expect(first!.count).toBeLessThan(40);
      const error: EngineError = await Promise.resolve(refused).then(
        () => expect.fail("expected the write to fail"),
        (thrown) => thrown,
      );
      expect(error.code).toBe("ENGINE_NO_SPACE");
      await engine.put(bytes(`${edge}${edge}`), bytes("OTHER".repeat(160)));
      for (const record of await readRemaining(cursor)) {
        expect(record, "record returned by the cursor").toMatch(
          reverse ? /^(m\d+=vvv|a=ref)$/ : /^(m\d+=vvv|z=ref)$/,
        );
      }
      await cursor.close();
      await engine.close();
    }
  });
});
