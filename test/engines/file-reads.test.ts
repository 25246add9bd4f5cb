// The witness is a file system that counts the calls itself.

import { expect, test } from "vitest";
import { openEngine } from "../../engines/registry.ts";
import type { File, FileSystem } from "../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { Random } from "../../workloads/random.ts";
import { newDir } from "../bench/cli/new-dir.ts";

const RECORDS = 4000;

function createCountingFileSystem(onRead: () => void): FileSystem {
  const watch = (file: File) =>
    new Proxy(file, {
      get(target, name) {
        const member = Reflect.get(target, name);
        if (typeof member !== "function") return member;
        return (...args: unknown[]) => {
          if (name === "readSync" || name === "tryReadSync") onRead();
          return member.apply(target, args);
        };
      },
    });
  return { ...nodeFileSystem, openSync: (...args) => watch(nodeFileSystem.openSync(...args)) };
}

/** The multiplier is prime to the count, so neighbouring keys are written far apart. */
const getKey = (i: number) => Buffer.from(`key${String((i * 1237) % RECORDS).padStart(5, "0")}`);

test.each(["hashlog", "lsm", "memory"])(
  "%s counts the file reads of gets and scans",
  async (name) => {
    const settings = name === "memory" ? { memoryBytes: 2 ** 20 } : {};
    const options = { dir: newDir(), durability: "os", cacheBytes: 2 ** 20, settings } as const;
    const loader = await openEngine(name, options);
    const random = new Random(1);
    const drawValue = () => Uint8Array.from({ length: 1000 }, () => random.nextBelow(256));
    for (let i = 0; i < RECORDS; i++) await loader.put(getKey(i), drawValue());
    await loader.compact();
    await loader.close();
    let calls = 0;
    const engine = await openEngine(name, {
      ...options,
      fileSystem: createCountingFileSystem(() => calls++),
    });
    const get = (i: number) => engine.get(getKey(7 * i));
    const scan = async (i: number) => {
      const cursor = engine.scan({ gte: getKey(7 * i), limit: 50 });
      while (await cursor.next()) {}
      await cursor.close();
    };
    for (const read of [get, scan]) {
      const before = engine.stats().fileReads!;
      calls = 0;
      for (let i = 0; i < 100; i++) await read(i);
      expect(calls).toBeGreaterThan(50);
      expect(engine.stats().fileReads! - before).toBe(calls);
    }
    await engine.close();
  },
);
