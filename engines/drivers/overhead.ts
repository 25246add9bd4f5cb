// Measures what the adapter adds to a driver's operations, against the driver's native loop.
//
//  1. Both loops run on one store that fits in the cache, in alternating order.
//  2. They are compared by processor time, which includes the engine's own threads but not the time
//     that other processes take.
//  3. The first pairs do not count. They find the length of a loop, and warm up the adapter.
//  4. The native loop puts 100 bytes, whatever the store holds. So does the adapter's loop, which
//     also copies the rest of the value: the size of a put costs the adapter nothing else.

import assert from "node:assert";
import { WriteBatch } from "../batch.ts";
import { canAppend, getSafeBatchSize } from "../batch-limits.ts";
import type { Engine, ScanOptions } from "../engine.ts";
import type { Clock } from "../storage/machine.ts";
import { DriverEngine } from "./driver-engine.ts";
import { getThreadBuffer } from "./library.ts";
import { type LoopCost, type LoopPair, summarizePairs } from "./loop-cost.ts";

/** These repeat the constants of `rb_loop` in sources/ringbench_driver.h. */
const LOOPS = { get: 0, put: 1, scan: 2, record: 3 } as const;
const KEY_BYTES = 16;
const PUT_BYTES = 100;
export const SCAN_RECORDS = 50;

/** `scan` reads 50 records, and `record` is one record of a full scan. */
export type LoopKind = keyof typeof LOOPS;

interface OverheadOptions {
  readonly records: number;
  readonly valueBytes: number;
  readonly pairs: number;
  /** The processor time of one loop, roughly. */
  readonly loopNs: number;
  readonly readCpuNs: () => number;
  readonly clock: Clock;
}

const WARMUP_PAIRS = 4;
/** Until V8 has optimised the adapter and grown its heap, a get costs up to three times more. */
const WARMUP_GET_LOOPS = 30;

/** Fills an empty store, and measures it. Resolves to undefined if it has no native loop. */
export async function measureOverhead(
  engine: Engine,
  options: OverheadOptions,
): Promise<Partial<Record<LoopKind, LoopCost>> | undefined> {
  if (!(engine instanceof DriverEngine) || engine.session.functions.loop === undefined) return;
  const value = await fill(engine, options);
  // Puts come last, because they leave work for the engine's threads.
  const kinds: LoopKind[] = engine.supports.scan ? ["get", "scan", "record"] : ["get"];
  const costs = [...kinds, "put" as const].map((kind) => {
    return [kind, comparePairs(engine, kind, value, options)] as const;
  });
  return Object.fromEntries(costs);
}

/** Returns the last value. Values compress to about half, as those of the workloads do. */
async function fill(
  engine: DriverEngine,
  { records, valueBytes }: OverheadOptions,
): Promise<Uint8Array> {
  const key = createKey();
  const value = Buffer.alloc(valueBytes);
  const batch = new WriteBatch();
  const limit = getSafeBatchSize(engine.supports);
  let state = 1;
  for (let record = 0; record < records; record++) {
    key.writeUInt32BE(record, 4);
    for (let i = 0; i < valueBytes >> 1; i++) {
      state = advance(state);
      value[i] = value[i + (valueBytes >> 1)] = state;
    }
    batch.put(key, value);
    const hasSpace = batch.count < 1000 && canAppend(batch, 1, key.length + valueBytes, limit);
    if (hasSpace && record < records - 1) continue;
    await engine.batch(batch);
    batch.clear();
  }
  if (engine.supports.compact) await engine.compact();
  return value;
}

function comparePairs(
  engine: DriverEngine,
  kind: LoopKind,
  value: Uint8Array,
  { records, pairs, loopNs, readCpuNs, clock }: OverheadOptions,
): LoopCost {
  const { functions, handle } = engine.session;
  const head = Buffer.concat([value], PUT_BYTES);
  const rest = value.subarray(PUT_BYTES);
  const runNative = (count: number, seed: number) => {
    getThreadBuffer().set(head);
    return engine.check(functions.loop!(handle, LOOPS[kind], count, records, seed), "native loop");
  };
  const runAdapter = (count: number, seed: number) => {
    return ADAPTER_LOOPS[kind]({ engine, count, records, seed, head, rest });
  };
  let count = kind === "record" ? 1 : 10;
  let seed = 1;
  const time = (run: typeof runNative) => {
    seed = advance(seed);
    const startCpuNs = readCpuNs();
    const startNs = clock.now();
    const done = run(count, seed >>> 0);
    const cpuNs = readCpuNs() - startCpuNs;
    const elapsedNs = clock.now() - startNs;
    assert(done >= count, `the ${kind} loop of ${engine.name} did not find its records`);
    const units = kind === "record" ? done : count;
    return { cpuNs: cpuNs / units, elapsedNs: elapsedNs / units };
  };
  const measured: LoopPair[] = [];
  for (let pair = -WARMUP_PAIRS; pair < pairs; pair++) {
    if (kind === "get" && pair === -1) runAdapter(count * WARMUP_GET_LOOPS, seed >>> 0);
    const before = pair % 2 === 0 ? time(runAdapter) : undefined;
    const native = time(runNative);
    const adapter = before ?? time(runAdapter);
    if (pair >= 0) measured.push({ native, adapter });
    else count = Math.ceil(loopNs / estimateUnitNs(native) / (kind === "record" ? records : 1));
  }
  return summarizePairs(measured);
}

/**
 * A short loop may be charged no processor time: some kernels count it in ticks, and Linux deducts
 * the time that a hypervisor took (`update_rq_clock_task` in kernel/sched/core.c). The elapsed time
 * then keeps the next loop, whose scans may copy megabytes each, from taking minutes.
 */
function estimateUnitNs({ cpuNs, elapsedNs }: LoopPair["native"]): number {
  return Math.max(20, cpuNs, elapsedNs / 10);
}

interface Loop {
  readonly engine: DriverEngine;
  readonly count: number;
  readonly records: number;
  readonly seed: number;
  /** The part of a value that is put, and (next field) the part that is only copied. */
  readonly head: Uint8Array;
  readonly rest: Uint8Array;
}

/** Each returns the number of records found or written, like `rb_loop`. */
const ADAPTER_LOOPS: Readonly<Record<LoopKind, (loop: Loop) => number>> = {
  get: (loop) => forEachKey(loop, (key) => Number(loop.engine.get(key) !== undefined)),
  put: (loop) =>
    forEachKey(loop, (key) => {
      if (loop.rest.length > 0) getThreadBuffer().set(loop.rest, KEY_BYTES + PUT_BYTES);
      return Number(!loop.engine.put(key, loop.head));
    }),
  scan: (loop) => forEachKey(loop, (gte) => scan(loop.engine, { gte, limit: SCAN_RECORDS })),
  record: (loop) => forEachKey(loop, () => scan(loop.engine, {})),
};

function forEachKey({ count, records, seed }: Loop, run: (key: Uint8Array) => number): number {
  const key = createKey();
  let done = 0;
  for (let i = 0, state = seed | 0; i < count; i++) {
    state = advance(state);
    key.writeUInt32BE((state >>> 2) % records, 4);
    done += run(key);
  }
  return done;
}

function scan(engine: DriverEngine, options: ScanOptions): number {
  const cursor = engine.scan(options);
  let found = 0;
  for (let chunk = cursor.next(); chunk !== undefined; chunk = cursor.next()) {
    for (let i = 0; i < chunk.count; i++) {
      if (chunk.key(i).length + chunk.value(i).length >= KEY_BYTES) found++;
    }
  }
  cursor.close();
  return found;
}

function createKey(): Buffer {
  return Buffer.alloc(KEY_BYTES, "0").fill(0, 0, 8);
}

/** One step of xorshift32, as in `rb_draw_key`. */
function advance(state: number): number {
  const first = state ^ (state << 13);
  const second = first ^ (first >>> 17);
  return second ^ (second << 5);
}
