// The cases that every store behind `ServedStore` must pass.

import { expect, test } from "vitest";
import {
  MissingFeatureError,
  STORE_CASES,
  type StoreCaseContext,
} from "../../../../bench/stores/served/conformance.ts";
import { claimSpace } from "../../../../bench/stores/served/served-store.ts";

interface Cases extends StoreCaseContext {
  /** Writes, as somebody else, what would be in the way of the space. */
  readonly intrude: (space: string) => Promise<void>;
  /** Whether the store can scan keys in their order. Default: true. */
  readonly hasScans?: boolean;
  /** What else the store has not. */
  readonly lacks?: readonly string[];
}

export function storeCases({ connect, intrude, hasScans = true, lacks = [] }: Cases): void {
  for (const { name, needs, run } of STORE_CASES) {
    if (needs === undefined || hasScans) {
      test(name, async () => {
        const lacking = await run({ connect }).catch((error) => {
          if (error instanceof MissingFeatureError) return error.message;
          throw error;
        });
        if (lacking !== undefined) expect(lacks).toContain(lacking);
      });
    }
  }

  test("keys of somebody else are refused, and stay", async () => {
    const store = await connect({ space: "taken" });
    const entry = { space: "taken", scans: false, endpoint: "here" };
    await intrude("taken");
    expect(await store.owner()).toBe("somebody else");
    await expect(claimSpace(store, { ...entry, isNew: true })).rejects.toMatchObject({
      code: "STORE_FOREIGN",
    });
    const inTheWay = { connect: () => connect({ space: "taken" }) };
    for (const { name, run } of STORE_CASES) {
      await expect(run(inTheWay), name).rejects.toMatchObject({ code: "STORE_FOREIGN" });
    }
    expect(await store.owner()).toBe("somebody else");
    await store.clear();
    expect(await store.owner()).toBe("nobody");
    await store.close();
  });
}
