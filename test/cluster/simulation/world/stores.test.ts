import { describe, expect, test } from "vitest";
import { loadEngines, openStore } from "../../../../cluster/simulation/world/stores.ts";
import { World } from "../../../../cluster/simulation/world/world.ts";
import { Random } from "../../../../workloads/random.ts";

const NODES = ["hashlog", "lsm", "memory"].map((engine) => ({ id: engine, engine }));
/** A mark counts how often a code path was reached. This one is a compaction forced at random. */
const FORCED_COMPACTION_MARK = "buggify a store is compacted";

/**
 * Returns the probe marks of a run in which each store overwrites 100 keys with 600 KB in total.
 */
async function collectMarks(seed: number): Promise<Record<string, number>> {
  const modules = await loadEngines(NODES);
  const world = new World({
    random: new Random(seed),
    nodes: NODES.map(({ id }) => id),
    faults: [],
    boot: (runtime, watch) => ({
      async start() {
        // `watch` reports a rejected background promise as an error of the run.
        const engine = await openStore(modules.get(runtime.nodeId)!, runtime, watch);
        const value = new Uint8Array(300);
        const write = async (count: number): Promise<void> => {
          if (count === 2000) return;
          await engine.put(new Uint8Array([count % 100]), value);
          runtime.timers.after(1, () => watch(write(count + 1)));
        };
        await write(0);
      },
    }),
  });
  await world.run(10_000, 0);
  expect(world.errors, `seed ${seed}`).toEqual([]);
  return world.probes.marks();
}

describe("the stores of a simulation", () => {
  test("flush, merge, compact and snapshot on their own within seconds", async () => {
    const marks = new Set<string>();
    for (let seed = 1; seed <= 4; seed++) {
      const seedMarks = Object.keys(await collectMarks(seed));
      if (!seedMarks.includes(FORCED_COMPACTION_MARK))
        for (const mark of seedMarks) marks.add(mark);
    }
    expect([...marks]).toEqual(
      expect.arrayContaining(["hashlog merge", "lsm compaction", "lsm flush", "memory snapshot"]),
    );
  });
});
