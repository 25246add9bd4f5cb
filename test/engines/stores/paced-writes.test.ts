// A loop of `await put` never reaches the event loop unless a write returns a promise. So an engine
// must make it wait for the asynchronous work that reclaims space, and release it if that fails.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { Engine, EngineEvent } from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import type { File, OpenMode } from "../../../engines/storage/filesystem.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import {
  bytes,
  getSmallFileSettings,
  inTempDir,
  measureFolderBytes,
  text,
} from "../support/stores.ts";

const VALUE = new Uint8Array(1000);

/** An asynchronous sync takes a turn of the event loop, as a real one does. */
class SlowSyncFileSystem extends FaultyFileSystem {
  override openSync(filePath: string, mode: OpenMode): File {
    const file = super.openSync(filePath, mode);
    const sync = async () => {
      await fs.promises.access(path.dirname(filePath));
    };
    return { ...file, sync };
  }
}

async function openSmall(name: string, dir: string, events: EngineEvent[] = []) {
  const module = await loadEngine(name);
  const fileSystem = new SlowSyncFileSystem();
  const settings = getSmallFileSettings(module);
  const onEvent = (event: EngineEvent) => void events.push(event);
  const engine = await module.open(completeOptions({ dir, fileSystem, settings, onEvent }));
  return { engine, fileSystem };
}

async function overwrite(engine: Engine, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await engine.put(bytes(`key${i % 50}`), VALUE);
}

test.each([
  ["memory", "flush"],
  ["memory", "compact"],
  ["hashlog", "flush"],
  ["hashlog", "compact"],
] as const)("%s stays small in a loop of writes that does not await a %s", (name, method) =>
  inTempDir(async (dir) => {
    const events: EngineEvent[] = [];
    const { engine } = await openSmall(name, dir, events);
    await overwrite(engine, 50);
    const running = engine[method]();
    await overwrite(engine, 4000);
    expect(measureFolderBytes(dir)).toBeLessThan(1e6);
    await running;
    const { stalls } = engine.stats();
    await engine.close();
    const stallEvents = events.filter(({ kind }) => kind === "stall");
    expect(stalls).toBeGreaterThan(0);
    expect(stallEvents.filter(({ phase }) => phase === "begin")).toHaveLength(stalls!);
    expect(stallEvents.filter(({ phase }) => phase === "end")).toHaveLength(stalls!);
  }),
);

test.each(["fails", "is closed"])("a waiting write is acknowledged if the snapshot %s", (end) =>
  inTempDir(async (dir) => {
    const { engine, fileSystem } = await openSmall("memory", dir);
    let waiting: unknown;
    let count = 0;
    while (waiting === undefined && count < 1000) {
      waiting = engine.put(bytes("key"), bytes(String(++count).padEnd(1000)));
    }
    expect(waiting).toBeInstanceOf(Promise);
    if (end === "fails") {
      fileSystem.failNext("open", "ENOSPC");
      await waiting;
    }
    await engine.close();
    await waiting;
    const reopened = (await openSmall("memory", dir)).engine;
    expect(Number(text(await reopened.get(bytes("key"))))).toBe(count);
    await reopened.close();
  }),
);
