// Hot paths of our engines, and reads through the interface for Level databases.

import { registerHooks } from "node:module";
import { tmpdir } from "node:os";
import type { Engine, EngineModule } from "../../engines/engine.ts";
import { hashlogModule } from "../../engines/hashlog/hashlog.ts";
import { RingbenchLevel } from "../../engines/level/level.ts";
import { completeOptions } from "../../engines/options.ts";
import { openEngine } from "../../engines/registry.ts";
import { KeyIndex } from "../../engines/storage/key-index.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import {
  encodeRecord,
  newRecordBuffer,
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
export async function indexBenchmarks(): Promise<MicroBenchmark[]> {
  const random = new Random(1);
  const keys = Array.from({ length: KEYS }, () => randomKey(random));
  const absent = Array.from({ length: PROBES }, () => randomKey(random));
  const index = new KeyIndex();
  for (const key of keys) index.insert(key);
  let next = 0;
  return [
    {
      name: `find a key that is there, of ${KEYS}`,
      operations: PROBES,
      run() {
        // The step has no common factor with the number of keys: each probe is far from the last.
        for (let i = 0; i < PROBES; i++) index.find(keys[(next = (next + 7919) % KEYS)]!);
      },
    },
    {
      name: "find a key that is not there",
      operations: PROBES,
      run() {
        for (let i = 0; i < PROBES; i++) index.find(absent[i]!);
      },
    },
    {
      name: `insert, from nothing to ${PROBES}`,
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
export async function recordBenchmarks(): Promise<MicroBenchmark[]> {
  const length = recordBytes(KEY.length, LOG_VALUE.length);
  const buffer = newRecordBuffer(LOG_RECORDS * length);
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
      name: "verify it",
      operations: LOG_RECORDS,
      run() {
        for (let i = 0; i < LOG_RECORDS; i++) {
          const at = i * length;
          if (!verifyRecord(buffer, at, length, FILE, at))
            throw new Error(`record ${i} is damaged`);
        }
      },
    },
  ];
}

const DELETES = 300_000;
/** More turns of the microtask queue than flush and compaction have steps. */
const TURNS = 20_000;

/** The first key of an `lsm` store behind deletes, after a read that has had them compacted. */
export async function deletesBenchmarks(): Promise<MicroBenchmark[]> {
  const dir = new DataDir(tmpdir()).emptyDir("deletes");
  // The memtable has room for all deletes, so that no ordinary flush or compaction drops them.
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
  for (let turn = 0; turn < TURNS; turn++) await undefined;
  return [{ name: `a seek behind ${DELETES}, compacted`, operations: 1, run: seek }];
}

const SCANNED = 100_000;
const SEEKS = 1000;

/** The same records in a store that fits into its cache, and that reads have had unpacked. */
async function unpackedTree(keys: readonly Uint8Array[]): Promise<Engine> {
  const dir = new DataDir(tmpdir()).emptyDir("unpacked");
  const engine = await openEngine("lsm", { dir, background: "inline", cacheBytes: 2 ** 26 });
  for (const key of keys) await engine.put(key, VALUE);
  await engine.compact();
  for (const key of keys) await engine.get(key);
  for (let turn = 0; turn < TURNS; turn++) await undefined;
  return engine;
}

/** Reads of `lsm`, from several tables of level 0 and a memtable, and from unpacked tables. */
export async function treeBenchmarks(): Promise<MicroBenchmark[]> {
  const dir = new DataDir(tmpdir()).emptyDir("tree");
  const engine = await openEngine("lsm", { dir, background: "inline", cacheBytes: 2 ** 24 });
  const random = new Random(1);
  const keys = Array.from({ length: SCANNED }, () => randomKey(random));
  for (const key of keys) await engine.put(key, VALUE);
  const unpacked = await unpackedTree(keys);
  return [...readsOf("", engine, keys), ...readsOf(" of unpacked tables", unpacked, keys)];
}

function readsOf(where: string, engine: Engine, keys: readonly Uint8Array[]): MicroBenchmark[] {
  let at = 0;
  const next = (): Uint8Array => keys[(at = (at + 797) % SCANNED)]!;
  const absent = new Uint8Array(KEY_BYTES);
  return [
    {
      name: `get${where}`,
      operations: SEEKS,
      run() {
        for (let i = 0; i < SEEKS; i++) engine.get(next());
      },
    },
    {
      name: `get an absent key${where}`,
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
      name: `scan, a record${where}`,
      operations: SCANNED,
      async run() {
        const cursor = engine.scan();
        for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
          for (let i = 0; i < chunk.count; i++) {
            if (chunk.key(i).length + chunk.value(i).length === 0) throw new Error("no record");
          }
        }
      },
    },
    {
      name: `seek, and one record${where}`,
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

const LOGGED = 100_000;

/** Puts that the kernel has when they return, and gets of what merges of `hashlog` have written. */
export async function logBenchmarks(): Promise<MicroBenchmark[]> {
  const random = new Random(1);
  const keys = Array.from({ length: LOGGED }, () => randomKey(random));
  const open = (name: string): Promise<Engine> => {
    const dir = new DataDir(tmpdir()).emptyDir(`log-${name}`);
    return openEngine(name, { dir, durability: "os", cacheBytes: 2 ** 26 });
  };
  const benchmarks: MicroBenchmark[] = [];
  let at = 0;
  for (const name of ["hashlog", "lsm", "memory"]) {
    const engine = await open(name);
    const run = async (): Promise<void> => {
      for (let i = 0; i < SEEKS; i++) {
        const done = engine.put(keys[(at = (at + 797) % LOGGED)]!, VALUE);
        if (done !== undefined) await done;
      }
    };
    benchmarks.push({ name: `put of ${name} at os`, operations: SEEKS, run });
  }
  const merged = await open("hashlog");
  for (const key of keys) await merged.put(key, VALUE);
  await merged.compact();
  const run = (): void => {
    for (let i = 0; i < SEEKS; i++) merged.get(keys[(at = (at + 797) % LOGGED)]!);
  };
  return [...benchmarks, { name: "get of hashlog after a merge", operations: SEEKS, run }];
}

const LARGE_VALUES = 3000;
const LARGE_VALUE = Buffer.alloc(10_000, 7);

/** Large values of `lsm`, which are in files of their own. */
export async function valuesBenchmarks(): Promise<MicroBenchmark[]> {
  const dir = new DataDir(tmpdir()).emptyDir("values");
  const engine = await openEngine("lsm", { dir });
  const keys = Array.from({ length: LARGE_VALUES }, (_, i) => Buffer.from(String(i).padStart(16)));
  for (const key of keys) await engine.put(key, LARGE_VALUE);
  await engine.compact();
  let at = 0;
  return [
    {
      name: "get of 10 kB",
      operations: LARGE_VALUES,
      run() {
        for (let i = 0; i < LARGE_VALUES; i++) engine.get(keys[(at = (at + 797) % LARGE_VALUES)]!);
      },
    },
    {
      name: "scan, a value of 10 kB",
      operations: LARGE_VALUES,
      async run() {
        const cursor = engine.scan();
        while ((await cursor.next()) !== undefined);
        await cursor.close();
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
 * Reads through `ringbench/level` compared with classic-level. The engine `leveldb` wraps
 * classic-level with hardly more than a check, and is called directly without an adapter.
 */
export async function levelBenchmarks(): Promise<MicroBenchmark[]> {
  const data = new DataDir(tmpdir());
  const keys = Array.from({ length: RECORDS }, (_, i) => `key${String(i).padStart(13, "0")}`);
  const ours = ["hashlog", "memory", "lsm"].map((engine) => adapterBenchmarks(data, engine, keys));
  return (await Promise.all([...ours, baseline(data, keys)])).flat();
}

async function adapterBenchmarks(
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
        for (let i = 0; i < GETS; i++) db.getSync(encoded[(at = stepFrom(at))]!);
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

async function baseline(data: DataDir, keys: readonly string[]): Benchmarks {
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
        for (let i = 0; i < GETS; i++) engine.get(encoded[(at = stepFrom(at))]!);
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

/** The step has no common factor with the number of records, so each get is far from the last. */
function stepFrom(at: number): number {
  return (at + 7919) % RECORDS;
}

const CHECKED_RECORDS = 200_000;
/** So few that most runs are over before another process gets the core. */
const CHECKED_GETS = 50;
const CHECK = /checksumWords\(buffer\.words, word \+ 1, .* === buffer\.words\[word\]! &&/;

/** Reads of 100 B from files that the kernel has in memory, with their checksum and without. */
export async function checkBenchmarks(): Promise<MicroBenchmark[]> {
  const data = new DataDir(tmpdir());
  const keys = Array.from({ length: CHECKED_RECORDS }, (_, i) => Buffer.from(`${i}`.padStart(16)));
  const gets = async (name: string, module: EngineModule): Promise<MicroBenchmark> => {
    // The smallest cache holds next to none of the records.
    const engine = await module.open(completeOptions({ dir: data.emptyDir(name), cacheBytes: 1 }));
    for (const key of keys) await engine.put(key, VALUE);
    let at = 0;
    return {
      name,
      operations: CHECKED_GETS,
      run() {
        for (let i = 0; i < CHECKED_GETS; i++)
          engine.get(keys[(at = (at + 7919) % CHECKED_RECORDS)]!);
      },
    };
  };
  return inTurns([
    await gets("hashlog get", hashlogModule),
    await gets("hashlog get, not verified", await withoutCheck()),
  ]);
}

/**
 * Runs all whenever one is to run, each time in the other order, so that a busy moment of the
 * machine hits them alike.
 */
function inTurns(benchmarks: readonly MicroBenchmark[]): MicroBenchmark[] {
  const durations: number[][] = benchmarks.map(() => []);
  const order = [...benchmarks.entries()];
  const runAll = () => {
    for (const [i, each] of order.reverse()) {
      const startNs = systemClock.now();
      each.run();
      durations[i]!.push((systemClock.now() - startNs) / 1e6);
    }
  };
  return benchmarks.map((each, i) => ({
    ...each,
    run() {
      if (durations[i]!.length === 0) runAll();
      return { overriddenDuration: durations[i]!.pop()! };
    },
  }));
}

/** Loads the engine once more, with a line of its source taken away. */
async function withoutCheck(): Promise<EngineModule> {
  const query = "?unchecked";
  const engines = new URL("../../engines/", import.meta.url).href;
  registerHooks({
    resolve(specifier, context, next) {
      const found = next(specifier, context);
      const { parentURL = "" } = context;
      const isAsked = parentURL === import.meta.url || parentURL.endsWith(query);
      return isAsked && found.url.startsWith(engines)
        ? { ...found, url: found.url + query }
        : found;
    },
    load(url, context, next) {
      const loaded = next(url, context);
      if (!url.endsWith(`/record.ts${query}`)) return loaded;
      const source = String(loaded.source);
      if (!CHECK.test(source)) throw new Error("record.ts verifies in another way now");
      return { ...loaded, source: source.replace(CHECK, "") };
    },
  });
  return (await import("../../engines/hashlog/hashlog.ts")).hashlogModule;
}
