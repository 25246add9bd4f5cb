// Bounds the memory of the buffers that reads have returned to their callers.
//
// Only a garbage collection shows that a caller has dropped a value. V8 starts one when its young
// generation is full, or after 64 MiB of buffers (`Heap::AllocateExternalBackingStore`). A value of
// a kilobyte takes little of the young generation, so that many buffers would pile up, and the C
// allocator keeps their memory afterwards. A collection of the young generation costs in proportion
// to the objects that survive it, so it is cheap to run one more often.
//
// A collection pauses the thread for less than a millisecond, or longer in a program with many
// young objects.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";

/** V8's `kExternalAllocationSoftLimit`. */
export const GC_TRIGGER_BYTES = 64 * 1024 * 1024;
const GARBAGE_BYTES_MAX = 4 * 1024 * 1024;
/** The buffer that is in use during a collection stays until the next full one. */
const YOUNG_COLLECTIONS_PER_FULL = 128;
/**
 * The objects of a chunk and a record count for a third of their size. They then fill no more of
 * the young generation than loading a program does.
 */
const CHUNK_WEIGHT_BYTES = 1024;
const RECORD_WEIGHT_BYTES = 96;

/** V8's `gc` function (src/extensions/gc-extension.h). */
type Collect = (options: { type: "minor" }) => void;

/** V8 aborts the process if a frozen flag is set. Workers may not inherit `execArgv`. */
const FROZEN_KEY = "ringbench: frozen flags";
const areFlagsFrozen =
  getEnvironmentData(FROZEN_KEY) === true ||
  process.execArgv.some((flag) => /^--freeze[-_]flags/.test(flag));
if (areFlagsFrozen) setEnvironmentData(FROZEN_KEY, true);

let collect: Collect | undefined;
let garbageBytes = 0;
let youngCollections = 0;

/** Returns uninitialized memory whose views are handed to callers, and so cannot be reused. */
export function allocateForCaller(sizeBytes: number): ArrayBuffer {
  countGarbage(sizeBytes);
  return Buffer.allocUnsafeSlow(sizeBytes).buffer;
}

/** Counts the views of a chunk or batch, which would fill a young generation of 64 MiB. */
export function countChunkGarbage(recordCount: number): void {
  countGarbage(CHUNK_WEIGHT_BYTES + RECORD_WEIGHT_BYTES * recordCount);
}

/** Call it before allocating a buffer of this size for a caller. */
export function countGarbage(sizeBytes: number): void {
  garbageBytes += sizeBytes;
  if (garbageBytes <= GARBAGE_BYTES_MAX) return;
  garbageBytes = sizeBytes;
  collect ??= loadCollector();
  collect?.({ type: "minor" });
  if (++youngCollections % YOUNG_COLLECTIONS_PER_FULL === 0) requestGarbageCollection();
}

/**
 * Makes V8 start an incremental collection of this thread's entire heap, by allocating a buffer
 * that exceeds its limit. The pages are never touched, so they take no physical memory.
 */
export function requestGarbageCollection(): void {
  try {
    // A zeroed buffer would be touched if the C allocator took it from its free memory.
    Buffer.allocUnsafeSlow(GC_TRIGGER_BYTES + 1024 * 1024);
  } catch (error) {
    // Under `ulimit -v` the allocation can fail. The request is only a hint.
    if (!(error instanceof RangeError)) throw error;
  }
}

/**
 * V8 defines `gc` in the contexts that are created while `--expose-gc` is set. The flag is reset at
 * once, so the program sees no change. Returns undefined if another thread has reset it first.
 */
function loadCollector(): Collect | undefined {
  const find = () => runInNewContext("globalThis.gc") as Collect | undefined;
  const exposed = find();
  if (exposed !== undefined) return exposed;
  if (areFlagsFrozen) return () => {};
  setFlagsFromString("--expose-gc");
  try {
    return find();
  } finally {
    setFlagsFromString("--no-expose-gc");
  }
}
