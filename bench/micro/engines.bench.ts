// Hot paths of the built-in engines, and reads through the Level-compatible interface.

import { tmpdir } from "node:os";
import type { Engine } from "../../engines/engine.ts";
import { RingbenchLevel } from "../../engines/level/level.ts";
import { openEngine } from "../../engines/registry.ts";
import { KeyIndex } from "../../engines/storage/index/key-index.ts";
import {
  createRecordBuffer,
  encodeRecord,
  RecordKind,
  recordBytes,
  verifyRecord,
} from "../../engines/storage/record.ts";
import { Random } from "../../workloads/random.ts";
import { DataDir } from "../system/data-dir.ts";
import type { MicroBenchmark } from "./micro-benchmark.ts";

const KEYS = 300_000;
const KEY_BYTES = 16;
const PROBES = 10_000;

/** Probing and filling the index that our engines share. */
export async function createIndexBenchmarks(): Promise<MicroBenchmark[]> {
  const random = new Random(1);
  const keys = Array.from({ length: KEYS }, () => randomKey(random));
  const absent = Array.from({ length: PROBES }, () => randomKey(random));
  const index = new KeyIndex();
  for (const key of keys) index.insert(key);
  let next = 0;
  return [
    {
      name: `find an existing key among ${KEYS}`,
      operations: PROBES,
      run() {
        // The step is coprime with the number of keys, so each probe is far from the previous one.
        for (let i = 0; i < PROBES; i++) index.find(keys[(next = (next + 7919) % KEYS)]!);
      },
    },
    {
      name: "find a missing key",
      operations: PROBES,
      run() {
        for (let i = 0; i < PROBES; i++) index.find(absent[i]!);
      },
    },
    {
      name: `insert ${PROBES} keys into an empty index`,
      operations: PROBES,
      run() {
        const fresh = new KeyIndex();
        for (let i = 0; i < PROBES; i++) fresh.insert(keys[i]!);
      },
    },
  ];
}

function randomKey(random: Random): Uint8Array {
  return Uint8Array.from({ length: KEY_BYTES }, () => random.nextBelow(256));
}

const LOG_RECORDS = 8000;
const KEY = new Uint8Array(16).fill(7);
const LOG_VALUE = new Uint8Array(100).fill(9);
const FILE = 3;

/** Encoding and verifying a log record of our engines, with 16 B of key and 100 B of value. */
export async function createRecordBenchmarks(): Promise<MicroBenchmark[]> {
  const length = recordBytes(KEY.length, LOG_VALUE.length);
  const buffer = createRecordBuffer(LOG_RECORDS * length);
  const encodeAll = () => {
    for (let i = 0; i < LOG_RECORDS; i++) {
      const at = i * length;
      encodeRecord(buffer, at, FILE, at, RecordKind.put, 0, i, KEY, LOG_VALUE);
    }
  };
  encodeAll();
  return [
    { name: "encode a record of 116 B", operations: LOG_RECORDS, run: encodeAll },
    {
      name: "verify a record",
      operations: LOG_RECORDS,
      run() {
        for (let i = 0; i < LOG_RECORDS; i++) {
          const at = i * length;
          if (!verifyRecord(buffer, at, length, FILE, at))
            throw new Error(`record ${i} is corrupt`);
        }
      },
    },
  ];
}

const DELETES = 300_000;
/** Enough microtask ticks for an inline flush and compaction to finish. */
const SETTLE_TICKS = 20_000;

/**
 * Seeking the first live key of an `lsm` store past many deleted keys, after an earlier read has
 * triggered their compaction.
 */
export async function createDeleteBenchmarks(): Promise<MicroBenchmark[]> {
  const dir = new DataDir(tmpdir()).emptyDir("deletes");
  // The memtable is large enough for all tombstones, so that no regular flush or compaction drops
  // them.
  const engine = await openEngine("lsm", { dir, background: "inline", cacheBytes: 2 ** 28 });
  const numbers = Array.from({ length: DELETES }, (_, i) => Buffer.from(String(i).padStart(16)));
  for (const key of numbers) await engine.put(key, VALUE);
  await engine.put(Buffer.from("last"), VALUE);
  await engine.compact();
  for (const key of numbers) await engine.delete(key);
  const seek = async (): Promise<void> => {
    const cursor = engine.scan({ limit: 1 });
    await cursor.next();
    await cursor.close();
  };
  await seek();
  for (let tick = 0; tick < SETTLE_TICKS; tick++) await undefined;
  return [{ name: `seek past ${DELETES} compacted deletes`, operations: 1, run: seek }];
}

const SCANNED = 100_000;
const SEEKS = 1000;

/**
 * Creates an `lsm` store that fits in its cache, and reads every key so that its tables are cached
 * in decoded ("unpacked") form.
 */
async function createUnpackedStore(keys: readonly Uint8Array[]): Promise<Engine> {
  const dir = new DataDir(tmpdir()).emptyDir("unpacked");
  const engine = await openEngine("lsm", { dir, background: "inline", cacheBytes: 2 ** 26 });
  for (const key of keys) await engine.put(key, VALUE);
  await engine.compact();
  for (const key of keys) await engine.get(key);
  for (let tick = 0; tick < SETTLE_TICKS; tick++) await undefined;
  return engine;
}

/** Reads of `lsm`: from several level-0 tables and a memtable, and from unpacked tables. */
export async function createLsmReadBenchmarks(): Promise<MicroBenchmark[]> {
  const dir = new DataDir(tmpdir()).emptyDir("tree");
  const engine = await openEngine("lsm", { dir, background: "inline", cacheBytes: 2 ** 24 });
  const random = new Random(1);
  const keys = Array.from({ length: SCANNED }, () => randomKey(random));
  for (const key of keys) await engine.put(key, VALUE);
  const unpacked = await createUnpackedStore(keys);
  return [
    ...createReadBenchmarks("", engine, keys),
    ...createReadBenchmarks(" (unpacked tables)", unpacked, keys),
  ];
}

function createReadBenchmarks(
  nameSuffix: string,
  engine: Engine,
  keys: readonly Uint8Array[],
): MicroBenchmark[] {
  let at = 0;
  const next = (): Uint8Array => keys[(at = (at + 797) % SCANNED)]!;
  const absent = new Uint8Array(KEY_BYTES);
  return [
    {
      name: `get${nameSuffix}`,
      operations: SEEKS,
      run() {
        for (let i = 0; i < SEEKS; i++) engine.get(next());
      },
    },
    {
      name: `get an absent key${nameSuffix}`,
      operations: SEEKS,
      run() {
        for (let i = 0; i < SEEKS; i++) {
          absent.set(next());
          absent[KEY_BYTES - 1]! ^= 1;
          engine.get(absent);
        }
      },
    },
    {
      name: `scan, per record${nameSuffix}`,
      operations: SCANNED,
      async run() {
        const cursor = engine.scan();
        for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
          for (let i = 0; i < chunk.count; i++) {
            if (chunk.key(i).length + chunk.value(i).length === 0)
              throw new Error("the scan returned an empty record");
          }
        }
      },
    },
    {
      name: `seek and read one record${nameSuffix}`,
      operations: SEEKS,
      async run() {
        for (let i = 0; i < SEEKS; i++) {
          const cursor = engine.scan({ gte: next(), limit: 1 });
          await cursor.next();
        }
      },
    },
  ];
}

const RECORDS = 20_000;
const GETS = 5000;
const NEXT_RECORDS = 1000;
const VALUE = Buffer.alloc(100, 7);
const BYTES = { keyEncoding: "view", valueEncoding: "view" } as const;

type Benchmarks = Promise<readonly MicroBenchmark[]>;

/**
 * Reads through `ringbench/level` compared with classic-level. The baseline is the `leveldb`
 * engine, a thin wrapper around classic-level, called without the Level adapter.
 */
export async function createLevelBenchmarks(): Promise<MicroBenchmark[]> {
  const data = new DataDir(tmpdir());
  const keys = Array.from({ length: RECORDS }, (_, i) => `key${String(i).padStart(13, "0")}`);
  const builtIn = ["hashlog", "memory", "lsm"].map((engine) =>
    createAdapterBenchmarks(data, engine, keys),
  );
  return (await Promise.all([...builtIn, createBaselineBenchmarks(data, keys)])).flat();
}

async function createAdapterBenchmarks(
  data: DataDir,
  engine: string,
  keys: readonly string[],
): Benchmarks {
  const db = new RingbenchLevel<Uint8Array, Uint8Array>(data.emptyDir(engine), {
    engine,
    ...BYTES,
  });
  const encoded = keys.map((key) => Buffer.from(key));
  await db.batch(encoded.map((key) => ({ type: "put", key, value: VALUE })));
  let at = 0;
  return [
    {
      name: `${engine}: getSync`,
      operations: GETS,
      run() {
        for (let i = 0; i < GETS; i++) db.getSync(encoded[(at = getNextIndex(at))]!);
      },
    },
    {
      name: `${engine}: iterator.nextv(${NEXT_RECORDS})`,
      operations: RECORDS,
      async run() {
        const iterator = db.iterator();
        while ((await iterator.nextv(NEXT_RECORDS)).length > 0);
        await iterator.close();
      },
    },
  ];
}

async function createBaselineBenchmarks(data: DataDir, keys: readonly string[]): Benchmarks {
  const engine: Engine = await openEngine("leveldb", { dir: data.emptyDir("leveldb") });
  const encoded = keys.map((key) => Buffer.from(key));
  for (const key of encoded) await engine.put(key, VALUE);
  await engine.compact();
  let at = 0;
  return [
    {
      name: "classic-level: getSync",
      operations: GETS,
      run() {
        for (let i = 0; i < GETS; i++) engine.get(encoded[(at = getNextIndex(at))]!);
      },
    },
    {
      name: `classic-level: iterator.nextv(${NEXT_RECORDS})`,
      operations: RECORDS,
      async run() {
        const cursor = engine.scan();
        while ((await cursor.next()) !== undefined);
        await cursor.close();
      },
    },
  ];
}

/** The step is coprime with the number of records, so each get is far from the previous one. */
function getNextIndex(at: number): number {
  return (at + 7919) % RECORDS;
}
