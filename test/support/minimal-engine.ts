// A user's engine with the least that a node needs, which takes the liberties that the contract
// allows: one durability level, short keys, a subfolder, calls that complete in a later tick, and
// cursors that see later writes and reuse their Buffers.

import path from "node:path";
import { systemTimer } from "../../bench/measure/time/timer.ts";
import {
  type Capabilities,
  type Cursor,
  type Engine,
  EngineError,
  type EngineModule,
  loadEngine,
  type ScanOptions,
  WriteBatch,
} from "../../engines/public.ts";

const supports: Capabilities = {
  durability: ["os"],
  persistent: true,
  scan: true,
  scanIsolation: false,
  snapshot: false,
  atomicBatch: false,
  synchronous: false,
  verify: false,
  verifiesReads: false,
  checkpoint: false,
  compact: false,
  minKeyBytes: 1,
  maxKeyBytes: 511,
  maxValueBytes: 2 ** 24,
};

function nextTick<T = void>(value?: T): Promise<T> {
  return new Promise((resolve) => systemTimer.nextTurn(() => resolve(value as T)));
}

function refuse(): never {
  throw new EngineError("ENGINE_UNSUPPORTED", "minimal: this feature is not supported");
}

function copyKey(key: Uint8Array): Uint8Array {
  if (key.length >= 1 && key.length <= supports.maxKeyBytes) return Buffer.from(key);
  throw new EngineError("ENGINE_LIMIT", `minimal: invalid key of ${key.length} bytes`);
}

function scanOneByOne(store: Engine, options: ScanOptions): Cursor {
  let range = structuredClone(options);
  let left = options.limit ?? -1;
  let lent: Buffer[] = [];
  const overwrite = (): void => {
    for (const buffer of lent) buffer.fill(0xee);
  };
  return {
    close: overwrite,
    next: async () => {
      overwrite();
      await nextTick();
      if (left === 0) return undefined;
      left--;
      const cursor = store.scan({ ...range, limit: 1 });
      const chunk = await cursor.next();
      lent = chunk === undefined ? [] : [Buffer.from(chunk.key(0)), Buffer.from(chunk.value(0))];
      await cursor.close();
      if (chunk === undefined) return undefined;
      range = { ...range, [options.reverse ? "lt" : "gt"]: Buffer.from(lent[0]!) };
      return { count: 1, key: () => lent[0]!, value: () => lent[1]! };
    },
  };
}

export const engine: EngineModule = {
  name: "minimal",
  description: "persistence and scans only",
  version: () => "1",
  supports,
  async open(options) {
    if (options.durability !== "os") refuse();
    const dir = path.join(options.dir, "sub", "folder");
    const store = await (await loadEngine("memory")).open({ ...options, dir });
    const get = async (key: Uint8Array) => store.get(await nextTick(copyKey(key)));
    const batch: Engine["batch"] = async (writes) => {
      const copy = new WriteBatch();
      writes.forEach((key, value) => {
        if (value === undefined) copy.delete(copyKey(key));
        else copy.put(copyKey(key), value);
      });
      await store.batch(await nextTick(copy));
    };
    return {
      name: "minimal",
      supports,
      durability: "os",
      get,
      batch,
      getMany: (keys) => Promise.all(keys.map(get)),
      put: (key, value) => batch(new WriteBatch().put(key, value)),
      delete: (key) => batch(new WriteBatch().delete(key)),
      scan: (range = {}) => scanOneByOne(store, range),
      flush: () => nextTick().then(() => store.flush()),
      close: () => nextTick().then(() => store.close()),
      stats: () => ({}),
      snapshot: refuse,
      compact: refuse,
      verify: refuse,
      checkpoint: refuse,
    };
  },
};
