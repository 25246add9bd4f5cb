// Goal: corruption is never returned as data. Method: build an in-memory store with a few hundred
// bytes per file, flip each bit of each file, truncate each file to each length, and read
// everything each time. The allowed outcomes (tiny-store.ts) are correct data ("right"), a
// corruption error ("refused"), or an earlier state ("prefix"). Falling back to an earlier state is
// allowed only for damage in the file that was being written, where a flipped bit may lose at most
// the last two writes.

import path from "node:path";
import { describe, expect, it } from "vitest";
import type { Durability } from "../../../engines/engine.ts";
import { getSampleStride, OWN_ENGINES } from "../support/stores.ts";
import { buildTinyStore, checkDamagedStore, STORE_DIR } from "../support/tiny-store.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
/** A flipped bit in either of the last two writes can look like a torn tail, and lose both. */
const LOST_WRITES_MAX = 2;

describe.each(OWN_ENGINES)("$name, with any bit flipped or any file truncated,", (module) => {
  // The last column is the stride of a normal run, in bits. The nightly run tries every bit.
  it.each<[Durability, boolean, number]>([
    ["os", true, 13],
    ["os", false, 31],
    ["group", false, 31],
  ])("returns no wrong data at %s (closed cleanly: %s)", async (...row) => {
    const [level, clean, defaultStride] = row;
    const store = await buildTinyStore(module, level, clean, isNightly ? 30 : 3);
    const last = store.states.length - 1;
    expect(await checkDamagedStore(store, store.files, "untouched")).toMatchObject({
      outcome: "right",
    });
    const counts: Record<string, number> = {};
    for (const [name, content] of store.files) {
      const isOpen = name === store.openFile;
      const where = `${module.name} ${level} ${clean} ${path.relative(STORE_DIR, name)}`;
      for (let bit = 0; bit < content.length * 8; bit += getSampleStride(defaultStride)) {
        const what = `${where}, bit ${bit % 8} of byte ${bit >> 3} of ${content.length}`;
        const changed = content.slice();
        changed[bit >> 3]! ^= 1 << (bit & 7);
        const { outcome, state } = await checkDamagedStore(
          store,
          new Map(store.files).set(name, changed),
          what,
        );
        counts[outcome] = (counts[outcome] ?? 0) + 1;
        if (outcome !== "prefix") continue;
        expect(isOpen, `${what}: treated as a torn tail`).toBe(true);
        expect(state, what).toBeGreaterThanOrEqual(last - LOST_WRITES_MAX);
      }
      let before = 0;
      for (let length = 0; length < content.length; length += getSampleStride(5)) {
        const what = `${where}, truncated to ${length} of ${content.length}`;
        const truncated = new Map(store.files).set(name, content.subarray(0, length));
        const { outcome, state } = await checkDamagedStore(store, truncated, what);
        if (outcome !== "prefix") continue;
        expect(isOpen, `${what}: recovered an earlier state`).toBe(true);
        expect(state, `${what}: recovered less than from a shorter file`).toBeGreaterThanOrEqual(
          before,
        );
        before = state!;
      }
    }
    expect(counts["refused at open"]).toBeGreaterThan(100);
  });
});
