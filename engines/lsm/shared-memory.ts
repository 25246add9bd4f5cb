// Memory shared by several threads is freed only after each of those threads has collected its
// garbage. V8 starts a collection for every 64 MiB of allocated buffers, but does not count shared
// buffers (`BackingStore::PerIsolateAccountingLength`), so an idle thread would keep released
// memory alive.
//
// To force a collection, a thread that has released 64 MiB of shared memory allocates a slightly
// larger non-shared buffer and discards it. Its pages are never touched, so it uses no physical
// memory.

/** V8's `kExternalAllocationSoftLimit`. */
const GC_TRIGGER_BYTES = 64 * 1024 * 1024;

let droppedBytes = 0;

/** Records that this thread has dropped its last reference to `sizeBytes` of shared memory. */
export function releaseShared(sizeBytes: number): void {
  droppedBytes += sizeBytes;
  if (droppedBytes >= GC_TRIGGER_BYTES) requestGarbageCollection();
}

/** Makes V8 start an incremental collection of this thread's entire heap. */
export function requestGarbageCollection(): void {
  droppedBytes = 0;
  try {
    void new ArrayBuffer(GC_TRIGGER_BYTES + 1024 * 1024);
  } catch (error) {
    // Under `ulimit -v` the allocation can fail. The request is only a hint.
    if (!(error instanceof RangeError)) throw error;
  }
}
