// Goal: a rollback restores earlier values of index entries, and a snapshot keeps reading them,
// whatever happens in between. An entry holds three integers; the test tracks the first, `a`, which
// `read` leaves in `versions.a`.

import { describe, expect, it } from "vitest";
import {
  type IndexSnapshot,
  VersionedIndex,
} from "../../../../engines/storage/index/versioned-index.ts";
import { createXorshift } from "../../support/stores.ts";

describe("VersionedIndex", () => {
  it("matches copies of a Map across random changes, commits, rollbacks and snapshots", () => {
    for (let seed = 1; seed <= 60; seed++) runRandom(seed);
  });

  it("never lets a snapshot read the words of a write that was undone", () => {
    const versions = new VersionedIndex();
    const id = versions.index.insert(new Uint8Array([1]));
    versions.set(id, 1, 0, 0);
    versions.commit();
    versions.set(id, 2, 0, 0);
    const snapshot = versions.snapshot();
    versions.set(id, 3, 0, 0);
    versions.rollback(() => {});
    versions.read(id, snapshot);
    expect(versions.a).toBe(1);
  });
});

function runRandom(seed: number): void {
  const random = createXorshift(seed);
  const versions = new VersionedIndex();
  const ids = Array.from({ length: 12 }, (_, i) => versions.index.insert(new Uint8Array([i])));
  let committed = new Map<number, number>();
  let current = new Map<number, number>();
  const snapshots: { snapshot: IndexSnapshot; state: Map<number, number> }[] = [];
  for (let step = 0; step < 300; step++) {
    const id = ids[random(ids.length)]!;
    const action = random(12);
    if (action < 7) {
      const a = random(4) === 0 ? 0 : step + 1;
      versions.set(id, a, step, step);
      current.set(id, a);
    } else if (action === 7) {
      versions.commit();
      committed = new Map(current);
    } else if (action === 8) {
      versions.rollback(() => {});
      current = new Map(committed);
    } else if (action === 9) {
      // Engines may take a snapshot at any time, and a later rollback must not affect it.
      versions.commit();
      committed = new Map(current);
      snapshots.push({ snapshot: versions.snapshot(), state: new Map(current) });
    } else if (snapshots.length > 0) {
      snapshots.splice(random(snapshots.length), 1)[0]!.snapshot.close();
    }
    for (const { snapshot, state } of [...snapshots, { snapshot: undefined, state: current }]) {
      for (const known of ids) {
        versions.read(known, snapshot);
        // Compare directly, because a million `expect` calls would dominate the run time.
        const expected = state.get(known) ?? 0;
        if (versions.a !== expected)
          expect(versions.a, `seed ${seed}, step ${step}`).toBe(expected);
      }
    }
  }
}
