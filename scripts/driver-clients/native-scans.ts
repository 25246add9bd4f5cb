// Measures scans in a driver's native loop, on a store like the one that ringbench loads.

import assert from "node:assert";
import { WriteBatch } from "../../engines/batch.ts";
import { DriverEngine } from "../../engines/drivers/driver-engine.ts";
import { openEngine } from "../../engines/registry.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { Permutation } from "../../workloads/generators/scatter.ts";
import { KeyBuffer } from "../../workloads/keys.ts";
import type { ClientsWorkload, RunValues } from "./cases.ts";

/** These are RB_LOOP_SCAN and RB_LOOP_KEY_BYTES of ringbench_driver.h. */
const LOOP_SCAN = 2;
const KEY_BYTES = 16;
/** This is the size of ringbench's batches (bench/measure/load.ts). */
const BATCH_RECORDS = 500;
/** The clock is read between calls of this many scans. */
const SCANS_PER_CALL = 10_000;

function openStore({ engine, durability }: ClientsWorkload, dir: string) {
  return openEngine(engine, { dir, durability, scratch: true });
}

/**
 * The loop draws consecutive key numbers. They are loaded in a scattered order, like the keys of
 * `mix`, because the order decides how full the pages of a B-tree are.
 */
async function load(workload: ClientsWorkload, dir: string): Promise<void> {
  const { records, valueBytes } = workload;
  const engine = await openStore(workload, dir);
  const order = new Permutation(records);
  const key = new KeyBuffer(KEY_BYTES);
  const value = Buffer.alloc(valueBytes, "v");
  const batch = new WriteBatch();
  for (let record = 0; record < records; record++) {
    key.set(order.at(record));
    batch.put(key.bytes, value);
    if (batch.count < BATCH_RECORDS && record < records - 1) continue;
    await engine.batch(batch);
    batch.clear();
  }
  await engine.close();
}

export async function runNativeScans(
  workload: ClientsWorkload,
  seconds: number,
  dir: string,
): Promise<RunValues> {
  await load(workload, dir);
  const engine = await openStore(workload, dir);
  try {
    assert(engine instanceof DriverEngine);
    const { functions, handle } = engine.session;
    let seed = 0;
    const scan = (count: number) => {
      // Xorshift would begin alike from small seeds, so they are spread by the golden ratio.
      seed = (seed + 0x9e3779b9) >>> 0;
      const found = functions.loop!(handle, LOOP_SCAN, count, workload.records, seed);
      assert(engine.check(found, "native loop") >= count, "the native loop missed its records");
    };
    scan(workload.warmupOperations);
    const startNs = systemClock.now();
    let scans = 0;
    for (; systemClock.now() - startNs < 1e9 * seconds; scans += SCANS_PER_CALL) {
      scan(SCANS_PER_CALL);
    }
    return { opsPerSec: (1e9 * scans) / (systemClock.now() - startNs), readP99Ns: 0 };
  } finally {
    await engine.close();
  }
}
