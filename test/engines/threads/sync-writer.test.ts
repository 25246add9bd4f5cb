// Goal: at `sync` each write has its own sync. LevelDB and RocksDB let concurrent writers share
// one, so all threads must pass their writes to the owner, whose statistics then count them.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { expect } from "vitest";
import type { Durability } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/registry.ts";
import { testWithEngine } from "../../skips/engine-test.ts";
import { inTempDir } from "../support/stores.ts";

const REGISTRY = new URL("../../../engines/registry.ts", import.meta.url).href;
const WRITER = `
  const { registry, name, handle } = require("node:worker_threads").workerData;
  import(registry).then(async ({ loadEngine }) => {
    const engine = await (await loadEngine(name)).attach(handle);
    await engine.put(Buffer.from("key"), Buffer.from("value"));
    await engine.close();
  });`;

async function countOwnerBytes(name: string, durability: Durability): Promise<number> {
  let bytes = 0;
  await inTempDir(async (dir) => {
    const engine = await openEngine(name, { dir, durability });
    const workerData = { registry: REGISTRY, name, handle: engine.share!() };
    await once(new Worker(WRITER, { eval: true, workerData, trackUnmanagedFds: false }), "exit");
    expect(await engine.get(Buffer.from("key"))).toHaveLength(5);
    bytes = engine.stats().userBytesWritten!;
    await engine.close();
  });
  return bytes;
}

for (const name of ["leveldb", "rocksdb"]) {
  testWithEngine(name, `only the owner of ${name} writes at sync`, async () => {
    expect(await countOwnerBytes(name, "sync"), name).toBe(8);
    expect(await countOwnerBytes(name, "group"), name).toBe(0);
  });
}
