// `ycsb` writes YCSB's own keys, and leaves them in place for later commands. It therefore refuses
// a data folder or a keyspace that holds an application's records.
//
// A name alone proves nothing, because an application may have the key `user1` too. So ycsb marks
// the stores that it loads. In a store without the mark, such as one that an earlier release has
// loaded, the values must also have the layout of the workload's records.

import fs from "node:fs";
import path from "node:path";
import type { ClusterClient } from "../../../../cluster/client.ts";
import type { Keyspace } from "../../../../cluster/keyspace.ts";
import type { Engine } from "../../../../engines/engine.ts";
import { completeOptions } from "../../../../engines/options.ts";
import { isEmptyFolder } from "../../../../engines/storage/folder.ts";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { quoteInput } from "../../../../workloads/nearest.ts";
import type { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import { KeyWriter } from "../../../../workloads/ycsb/key.ts";
import type { StoreModule } from "../../../measure/store.ts";
import { withoutStamp } from "../../../staleness/key-writes.ts";
import { tryEachLevel } from "../../../stores/cluster/cluster-space.ts";
import { StoreError } from "../../../system/store-error.ts";
import type { YcsbRun } from "./plan.ts";

const MARK_FILE = "ringbench-ycsb";
/** It sorts before YCSB's keys, so no scan of a workload finds it. */
const MARK_KEY = Buffer.from("ringbench:ycsb");
const MARK_TEXT = "ringbench ycsb may overwrite the records of this store\n";

const YCSB_KEY = /^user\d+$/;
/** The prefix of the mark, and of the temporary records of other commands. */
const OWN_PREFIX = "ringbench:";
/**
 * Scans start at the first key, after the keys with `OWN_PREFIX`, and after YCSB's keys. They thus
 * find any key that sorts outside YCSB's, without reading the whole store.
 */
const SCAN_STARTS = ["", "ringbench;", "user:"];
/** After so many of YCSB's records, the rest of their range is assumed to be YCSB's too. */
const SAMPLE_RECORDS = 1000;
const CONCURRENT_READS = 50;

interface StoredRecord {
  readonly key: Uint8Array;
  readonly values: readonly Uint8Array[];
}

interface RecordReader {
  /** Undefined if the store has no scans. */
  readonly scan: ((from: Uint8Array) => AsyncIterable<StoredRecord>) | undefined;
  readonly get: (key: Uint8Array) => Promise<StoredRecord["values"]>;
}

/**
 * Rejects with STORE_FOREIGN if the engine's folder holds other records than YCSB's. The engine is
 * opened only for this check, so that its scans change no cache or index of the measured one.
 */
export async function checkFolderOwner(
  module: StoreModule,
  dir: string,
  { run, workload }: YcsbRun,
): Promise<void> {
  if (!module.supports.persistent || isMarked(dir)) return;
  if (!fs.existsSync(dir) || isEmptyFolder(nodeFileSystem, dir)) return;
  const { durability, cacheBytes, engineSettings: settings } = run;
  const options = completeOptions({ dir, durability, cacheBytes, settings });
  const engine = (await module.open(options)) as Engine;
  const reader: RecordReader = {
    scan: module.supports.scan ? (from) => scanEngine(engine, from) : undefined,
    get: async (key) => {
      const value = await engine.get(key);
      return value === undefined ? [] : [Buffer.from(value)];
    },
  };
  const foreign = await findForeignKey(reader, workload, false).finally(() => engine.close());
  if (foreign !== undefined) throw createForeignError(dir, foreign, "use a new folder as --dir");
}

/** Call once the engine has opened the folder, because it would reject a new one with a file. */
export function markFolder({ supports }: StoreModule, dir: string): void {
  if (!supports.persistent || !fs.existsSync(dir) || isMarked(dir)) return;
  saveFile(path.join(dir, MARK_FILE), MARK_TEXT);
}

function isMarked(dir: string): boolean {
  return fs.existsSync(path.join(dir, MARK_FILE));
}

/**
 * Rejects with STORE_FOREIGN if the keyspace holds other records than YCSB's, or with ClusterError.
 * Only a load writes the mark, because the client of a run may be limited to reading.
 */
export async function claimKeyspace(
  client: ClusterClient,
  keyspace: Keyspace,
  { run, workload }: YcsbRun,
): Promise<void> {
  const { name, conflicts } = keyspace;
  const { hasMark, foreign } = await tryEachLevel(keyspace, async (consistency) => {
    const get = async (key: Uint8Array) => (await client.get(name, key, { consistency })).values;
    const scan = async function* (from: Uint8Array) {
      for await (const page of client.scan(name, { from }, { consistency })) yield* page.entries;
    };
    const reader = { get, scan: conflicts === "linearizable" ? undefined : scan };
    const hasMark = (await get(MARK_KEY)).length > 0;
    // An application may have begun to use the cluster since it was marked.
    return { hasMark, foreign: await findForeignKey(reader, workload, hasMark) };
  });
  if (foreign !== undefined) {
    const advice = "use an empty cluster, or `quorum --target`, which keeps its records apart";
    throw createForeignError(`keyspace ${JSON.stringify(name)}`, foreign, advice);
  }
  if (hasMark || !run.isLoad) return;
  await tryEachLevel(keyspace, (consistency) => {
    return client.put(name, MARK_KEY, Buffer.from(MARK_TEXT), { consistency });
  });
}

async function findForeignKey(
  { scan, get }: RecordReader,
  workload: CoreWorkload,
  hasMark: boolean,
): Promise<string | undefined> {
  if (scan === undefined && hasMark) return undefined;
  const ranges = scan
    ? SCAN_STARTS.map((start) => scan(Buffer.from(start)))
    : [readWorkloadKeys(get, workload)];
  const fits = (value: Uint8Array) => workload.layout.fits(withoutStamp(value));
  for (const records of ranges) {
    let count = 0;
    for await (const { key, values } of records) {
      const text = Buffer.from(key).toString();
      if (text.startsWith(OWN_PREFIX)) break;
      if (!YCSB_KEY.test(text) || !(hasMark || values.every(fits))) return text;
      if (++count === SAMPLE_RECORDS) break;
    }
  }
  return undefined;
}

async function* scanEngine(engine: Engine, from: Uint8Array): AsyncGenerator<StoredRecord> {
  const cursor = engine.scan(from.length === 0 ? {} : { gte: from });
  try {
    for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
      for (let i = 0; i < chunk.count; i++) yield { key: chunk.key(i), values: [chunk.value(i)] };
    }
  } finally {
    await cursor.close();
  }
}

/**
 * Yields the existing records under the workload's keys, for a store without scans. Hashed keys are
 * only sampled, because an application does not hit upon them by chance.
 */
async function* readWorkloadKeys(
  get: RecordReader["get"],
  { settings }: CoreWorkload,
): AsyncGenerator<StoredRecord> {
  const { hashedInserts: hashed, zeroPadding, insertStart, recordCount } = settings;
  const writer = new KeyWriter({ hashed, zeroPadding });
  const last = recordCount + Math.ceil(settings.insertProportion * settings.operationCount);
  const end = hashed ? Math.min(last, insertStart + SAMPLE_RECORDS) : last;
  for (let start = insertStart; start < end; start += CONCURRENT_READS) {
    const length = Math.min(CONCURRENT_READS, end - start);
    const keys = Array.from({ length }, (_, i) => Buffer.from(writer.write(start + i)));
    const records = await Promise.all(keys.map(async (key) => ({ key, values: await get(key) })));
    yield* records.filter(({ values }) => values.length > 0);
  }
}

function createForeignError(store: string, key: string, advice: string): StoreError {
  const problem = `${store} holds records that are not this workload's, such as ${quoteInput(key)}`;
  return new StoreError("STORE_FOREIGN", `${problem}, and ycsb would write among them; ${advice}`);
}
