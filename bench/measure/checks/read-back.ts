// Reads the sampled keys after a run, outside its timing, with each kind of read that the run used.
// This finds lost updates and deletes, and examines more reads than a run can afford to.

import { isDeepStrictEqual } from "node:util";
import type { Engine, ScanOptions } from "../../../engines/engine.ts";
import type { Clock } from "../../../engines/storage/machine.ts";
import { scanEngine } from "../steps/backend.ts";
import type { StoreClient } from "../store-client.ts";
import { getChecked } from "./checked-client.ts";
import { CheckedEngine } from "./checked-engine.ts";
import { compareKeys, type KeySample } from "./key-sample.ts";
import { checkKeyInRange, checkRange } from "./range-check.ts";
import { ROWS_MAX, ScanCheck } from "./scan-check.ts";

/** At least so many calls of `getMany` are made, each as large as the largest of the run. */
const GET_MANY_CALLS = 8;
const RANGE_SCANS_MIN = 8;
const SCAN_ROWS_MAX = 50;
/** This many keys are read however slow the engine is, and more until the time is up. */
const KEYS_MIN = 128;
const REMOTE_KEYS_MIN = 8;
const TIME_LIMIT_NS = 1e8;
/** Likewise for the rows of a long scan. It gets more time, since few of them are sampled keys. */
const LONG_SCAN_ROWS_MIN = 16 * ROWS_MAX;
const LONG_SCAN_TIME_LIMIT_NS = 5e8;

/** Rejects with the errors of the engine. */
export async function readBack(
  plain: Engine,
  sample: KeySample,
  { getManyKeysMax, rangeScans, scanLimitMax, longScan }: CheckedEngine,
  clock: Clock,
): Promise<void> {
  if (longScan !== undefined) await repeatScan(plain, sample, longScan, clock);
  const rangesEndNs = clock.now() + TIME_LIMIT_NS;
  for (const [i, scan] of rangeScans.entries()) {
    if (i < RANGE_SCANS_MIN || clock.now() < rangesEndNs) await checkRange(plain, sample, scan);
  }
  for (const [i, sampled] of sample.listKeys().slice(0, KEYS_MIN).entries()) {
    const scan = rangeScans[i % rangeScans.length];
    if (scan !== undefined) await checkKeyInRange(plain, sample, scan, sampled);
  }
  const engine = new CheckedEngine(plain, sample);
  const keys = sample.listKeys().map(({ key }) => key);
  if (getManyKeysMax > 0 && keys.length > 0)
    await repeatGetMany(plain, sample, keys, getManyKeysMax);
  const endNs = clock.now() + TIME_LIMIT_NS;
  for (const [i, key] of keys.entries()) {
    if (i >= KEYS_MIN && clock.now() > endNs) return;
    sample.checkRead("a get", key, await plain.get(key), sample.time);
    sample.resetBudget();
    if (scanLimitMax === 0 || i >= KEYS_MIN) continue;
    // In a large store few rows are sampled keys, so the others are compared with a second scan
    // that starts one row later, and the last one with a get.
    const limit = Math.min(scanLimitMax, SCAN_ROWS_MAX);
    const [, ...rows] = await scanEngine(engine, { gte: key, limit });
    if (rows.length === 0) continue;
    const first = rows[0]!;
    const last = rows.at(-1)!;
    if (
      !isDeepStrictEqual(rows, await scanEngine(engine, { gte: first.key, limit: rows.length }))
    ) {
      sample.example ??= "two scans of one range returned different rows";
    }
    const value = await engine.get(last.key);
    if (value === undefined || Buffer.compare(value, last.value) !== 0) {
      sample.example ??= "a scan and a get of one key returned different values";
    }
  }
}

/** Like `readBack`, for a cluster or a database whose reads must be fresh. */
export async function readBackThrough(client: StoreClient, sample: KeySample, clock: Clock) {
  const endNs = clock.now() + TIME_LIMIT_NS;
  for (const [i, { key }] of sample.listKeys().entries()) {
    if (i >= REMOTE_KEYS_MIN && clock.now() > endNs) return;
    await getChecked(client, sample, key);
  }
}

async function repeatGetMany(
  engine: Engine,
  sample: KeySample,
  keys: readonly Uint8Array[],
  size: number,
): Promise<void> {
  const calls = Math.max(GET_MANY_CALLS, Math.ceil(KEYS_MIN / size));
  for (let call = 0; call < calls; call++) {
    const asked = Array.from(
      { length: size },
      (_, i) => keys[(call * (size + 1) + i) % keys.length]!,
    );
    const values = await engine.getMany(asked);
    for (const [i, key] of asked.entries())
      sample.checkRead("a getMany", key, values?.[i], sample.time);
  }
}

async function repeatScan(engine: Engine, sample: KeySample, options: ScanOptions, clock: Clock) {
  const sorted = sample.listKeys().sort((a, b) => compareKeys(a.key, b.key));
  const check = new ScanCheck(sample, sorted, options);
  const endNs = clock.now() + LONG_SCAN_TIME_LIMIT_NS;
  const cursor = engine.scan(options);
  try {
    for (let rows = 0; rows < LONG_SCAN_ROWS_MIN || clock.now() < endNs;) {
      const chunk = await cursor.next();
      check.addChunk(chunk, Number.POSITIVE_INFINITY);
      if (chunk === undefined) return;
      rows += chunk.count;
    }
  } finally {
    await cursor.close();
  }
}
