// Goal: shared memory that a thread has released is freed, although V8 does not count it when
// deciding to collect garbage. `releaseShared` counts the released bytes, and triggers a collection
// when there are enough.

import { expect, test } from "vitest";
import { releaseShared } from "../../../../engines/lsm/cache/shared-memory.ts";
import { yieldToEventLoop } from "../../../../engines/storage/machine.ts";

const MEBIBYTE = 2 ** 20;

/**
 * Allocates shared memory that survives young-generation collections. `onFreed` is called when the
 * memory is collected.
 */
function allocateLongLived(sizeBytes: number, onFreed: () => void): FinalizationRegistry<void> {
  const memory = new SharedArrayBuffer(sizeBytes);
  const registry = new FinalizationRegistry<void>(onFreed);
  registry.register(memory);
  for (let i = 0; i < 50_000; i++) void new Array(200).fill(i);
  return registry;
}

test("shared memory is freed once 64 MiB have been released", async () => {
  // Repeat the test, because V8 may occasionally collect on its own, but not in every round.
  for (let round = 0; round < 5; round++) {
    let isFreed = false;
    const registry = allocateLongLived(16 * MEBIBYTE, () => {
      isFreed = true;
    });
    for (let i = 0; i < 4; i++) releaseShared(16 * MEBIBYTE);
    for (let i = 0; i < 20_000 && !isFreed; i++) await yieldToEventLoop();
    expect(isFreed, `round ${round}`).toBe(true);
    expect(registry).toBeDefined();
  }
});
