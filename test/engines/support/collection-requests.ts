// Spares a test the garbage collections that lsm requests, for example in each `compact`. Each one
// visits the whole heap, which test files share, and only returns memory to the system earlier.

import { afterAll, beforeAll } from "vitest";
import { GC_TRIGGER_BYTES } from "../../../engines/storage/garbage.ts";

/** Ignores the requests in the calling file, whose buffers must all be smaller than 64 MiB. */
export function ignoreCollectionRequests(): void {
  const { allocUnsafeSlow } = Buffer;
  beforeAll(() => {
    // A request is the allocation of an unused buffer that exceeds V8's limit.
    Buffer.allocUnsafeSlow = (size) => allocUnsafeSlow(size > GC_TRIGGER_BYTES ? 0 : size);
  });
  afterAll(() => {
    Buffer.allocUnsafeSlow = allocUnsafeSlow;
  });
}
