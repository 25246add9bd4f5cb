// Goal: shared memory that a thread has dropped is freed, though V8 does not count it.

import { expect, test } from "vitest";
import { releaseShared } from "../../../engines/lsm/shared-memory.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";

const MEBIBYTE = 2 ** 20;

/** Makes memory that outlives collections of young objects; `onFreed` is called at its end. */
function makeOld(sizeBytes: number, onFreed: () => void): FinalizationRegistry<void> {
  const memory = new SharedArrayBuffer(sizeBytes);
  const registry = new FinalizationRegistry<void>(onFreed);
  registry.register(memory);
  for (let i = 0; i < 50_000; i++) void new Array(200).fill(i);
  return registry;
}

test("memory is freed once 64 MiB were dropped", async () => {
  // V8 may collect by itself now and then, but not each time.
  for (let round = 0; round < 5; round++) {
    let isFreed = false;
    const registry = makeOld(16 * MEBIBYTE, () => {
      isFreed = true;
    });
    for (let i = 0; i < 4; i++) releaseShared(16 * MEBIBYTE);
    for (let i = 0; i < 20_000 && !isFreed; i++) await yieldToEventLoop();
    expect(isFreed, `round ${round}`).toBe(true);
    expect(registry).toBeDefined();
  }
});
