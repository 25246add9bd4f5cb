// Goal: a log is synced in the background before it is full, no writer waits for that sync, and a
// failed sync makes the store read-only. Method: a real store, where the test controls when each
// sync on a log's second file descriptor completes.

import path from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";
import type { Engine, EngineOptions } from "../../../engines/engine.ts";
import { nodeFileSystem, yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { bytes, inTempDir } from "../support/stores.ts";
import { openTinyLsm } from "./tiny-levels.ts";

const MIB = 1024 * 1024;
/** A record with this value is slightly smaller than 1/16 MiB. */
const VALUE = new Uint8Array(MIB / 16 - 64);

interface WatchedStore {
  readonly engine: Engine;
  readonly syncs: readonly (PromiseWithResolvers<void> & { readonly log: string })[];
  write(mib: number): Promise<void>;
}

async function withStore(
  options: Partial<EngineOptions>,
  use: (watched: WatchedStore) => Promise<void>,
): Promise<void> {
  const syncs: WatchedStore["syncs"][number][] = [];
  const open = nodeFileSystem.openSync.bind(nodeFileSystem);
  vi.spyOn(nodeFileSystem, "openSync").mockImplementation((name, mode) => {
    const file = open(name, mode);
    if (mode !== "write" || !name.endsWith(".log")) return file;
    file.sync = () => {
      syncs.push({ ...Promise.withResolvers<void>(), log: name });
      return syncs.at(-1)!.promise;
    };
    return file;
  });
  await inTempDir(async (dir) => {
    const engine = await openTinyLsm(nodeFileSystem, {
      dir: path.join(dir, "store"),
      background: "worker",
      writeGrouping: "tick",
      cacheBytes: 16 * MIB,
      settings: { memtableBytes: 4 * MIB },
      ...options,
    });
    const write = async (mib: number): Promise<void> => {
      for (let i = 0; i < 16 * mib; i++) await engine.put(bytes(`key ${i}`), VALUE);
    };
    try {
      await use({ engine, syncs, write });
    } finally {
      for (const { resolve } of syncs) resolve();
      await engine.close().catch(() => {});
    }
  });
}

afterEach(() => {
  vi.restoreAllMocks();
});

describe("the background sync of a log that is filling up", () => {
  it("starts when a log is half full, and again at half of the remainder", async () => {
    await withStore({}, async ({ syncs, write }) => {
      const counts: number[] = [];
      for (const mib of [1.75, 0.5, 0.5, 0.5, 2, 1.25]) {
        await write(mib);
        counts.push(syncs.length);
        syncs.at(-1)?.resolve();
        await yieldToEventLoop();
      }
      expect(counts).toEqual([0, 1, 1, 2, 2, 3]);
      expect(syncs[2]!.log).not.toBe(syncs[0]!.log);
    });
  });

  it("blocks no writer, and never overlaps another such sync", async () => {
    await withStore({}, async ({ syncs, write }) => {
      await write(7);
      expect(syncs).toHaveLength(1);
    });
  });

  it("makes the store read-only when it fails", async () => {
    await withStore({}, async ({ engine, syncs, write }) => {
      await write(2.25);
      syncs[0]!.reject(Object.assign(new Error("the device failed"), { code: "EIO" }));
      await yieldToEventLoop();
      await expect(write(1)).rejects.toMatchObject({ code: "ENGINE_READ_ONLY" });
      await expect(engine.close()).rejects.toMatchObject({ code: "ENGINE_READ_ONLY" });
    });
  });

  // `scratch` marks a disposable store, which need not survive a power loss.
  const optionsWithoutSyncAhead = [
    { scratch: true },
    { durability: "group" },
    { background: "inline" },
  ] as const;
  it.each(optionsWithoutSyncAhead)("is skipped with %o", async (options) => {
    await withStore(options, async ({ syncs, write }) => {
      await write(3);
      expect(syncs).toEqual([]);
    });
  });
});
