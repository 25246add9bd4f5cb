// The test cases that every adapter for an external database server (`ServedStore`) must pass.
// Foreign data is data that ringbench did not write.

import { expect, test } from "vitest";
import {
  MissingFeatureError,
  STORE_CASES,
  type StoreCaseContext,
} from "../../../../bench/addons/databases/conformance.ts";
import { claimSpace } from "../../../../bench/addons/databases/served-store.ts";

interface StoreTestOptions extends StoreCaseContext {
  /** Writes foreign data that conflicts with the given key space. */
  readonly writeForeignData: (space: string) => Promise<void>;
  /** Whether the store can scan keys in their order. Default: true. */
  readonly hasScans?: boolean;
  /** Other features that the store does not support, as `MissingFeatureError` names them. */
  readonly missingFeatures?: readonly string[];
}

export function defineStoreTests({
  connect,
  writeForeignData,
  hasScans = true,
  missingFeatures = [],
}: StoreTestOptions): void {
  for (const { name, needs, run } of STORE_CASES) {
    if (needs === undefined || hasScans) {
      test(name, async () => {
        const missing = await run({ connect }).catch((error) => {
          if (error instanceof MissingFeatureError) return error.message;
          throw error;
        });
        if (missing !== undefined) expect(missingFeatures).toContain(missing);
      });
    }
  }

  test("a key space with foreign keys is rejected and left unchanged", async () => {
    const store = await connect({ space: "taken" });
    const entry = { space: "taken", scans: false, endpoint: "here" };
    await writeForeignData("taken");
    expect(await store.owner()).toBe("somebody else");
    await expect(claimSpace(store, { ...entry, isNew: true })).rejects.toMatchObject({
      code: "STORE_FOREIGN",
    });
    const occupied = { connect: () => connect({ space: "taken" }) };
    for (const { name, run } of STORE_CASES) {
      await expect(run(occupied), name).rejects.toMatchObject({ code: "STORE_FOREIGN" });
    }
    expect(await store.owner()).toBe("somebody else");
    await store.clear();
    expect(await store.owner()).toBe("nobody");
    await store.close();
  });
}
