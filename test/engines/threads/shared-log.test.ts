// Goal: an attached thread that shares the index of a log-structured engine reads what the owner
// has written, while the index grows, splits and is rebuilt, and while files are merged and
// removed.

import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { expect, test } from "vitest";
import { openEngine } from "../../../engines/registry.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { Random } from "../../../workloads/random.ts";
import { inTempDir } from "../support/stores.ts";
import type { FollowerData } from "./follower.ts";
import { valueAt } from "./value-at.ts";

const FOLLOWER = fileURLToPath(new URL("./follower.ts", import.meta.url));
/** Enough for several splits of the index. */
const KEYS = 60_000;
const SMALL_SETTINGS = {
  hashlog: { segmentSizeBytes: 2 ** 18 },
  memory: { memoryBytes: 2 ** 18, snapshotLogBytes: 2 ** 20, fileSizeBytes: 2 ** 20 },
  // Some of the values are large enough to be stored in value files.
  lsm: { memtableBytes: 2 ** 20, largeValueBytes: 64 },
} as const;

test.each(["hashlog", "memory", "lsm"] as const)(
  "%s: a thread reads current values from a growing store",
  async (name) => {
    await inTempDir(async (dir) => {
      const engine = await openEngine(name, {
        dir,
        settings: SMALL_SETTINGS[name],
        cacheBytes: 2 ** 22,
      });
      // Two entries per key: the version of the last write that started, and that completed.
      const versions = new Int32Array(new SharedArrayBuffer(8 * KEYS));
      const stop = new Int32Array(new SharedArrayBuffer(4));
      const handle = engine.share!();
      const workerData: FollowerData = {
        engine: name,
        handle,
        keys: KEYS,
        seed: 2,
        versions,
        stop,
      };
      const worker = new Worker(FOLLOWER, { workerData, trackUnmanagedFds: false });
      expect(await once(worker, "message")).toEqual(["open"]);
      const random = new Random(1);
      for (let step = 0; step < 300_000; step++) {
        // The key range grows, so that new keys keep being inserted.
        const key = random.nextBelow(Math.min(KEYS, 100 + step));
        const version = versions[2 * key]! + 1;
        Atomics.store(versions, 2 * key, version);
        const bytes = Buffer.from(`key${key}`);
        const value = Buffer.from(valueAt(key, version));
        const done = version % 2 === 1 ? engine.delete(bytes) : engine.put(bytes, value);
        if (done !== undefined) await done;
        Atomics.store(versions, 2 * key + 1, version);
        if (step % 1000 === 0) await yieldToEventLoop();
        if (step % 100_000 === 99_999) await engine.compact();
      }
      Atomics.store(stop, 0, 1);
      const [{ wrong, reads }] = await once(worker, "message");
      expect(wrong).toEqual([]);
      expect(reads).toBeGreaterThan(0);
      await engine.close();
    });
  },
);
