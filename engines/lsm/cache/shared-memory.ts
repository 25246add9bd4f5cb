// Memory shared by several threads is freed only after each of those threads has collected its
// garbage. V8 starts a collection for every 64 MiB of allocated buffers, but does not count shared
// buffers (`BackingStore::PerIsolateAccountingLength`), so an idle thread would keep released
// memory alive. A thread therefore requests a collection when it has released that much.

import { GC_TRIGGER_BYTES, requestGarbageCollection } from "../../storage/garbage.ts";

let droppedBytes = 0;

/** Records that this thread has dropped its last reference to `sizeBytes` of shared memory. */
export function releaseShared(sizeBytes: number): void {
  droppedBytes += sizeBytes;
  if (droppedBytes < GC_TRIGGER_BYTES) return;
  droppedBytes = 0;
  requestGarbageCollection();
}
