import { describe, expect, test } from "vitest";
import {
  listDurableLevels,
  listSurvivingLevels,
  sortLevels,
  walkStalenessBoundary,
} from "../../../../bench/methods/quorum/pairs.ts";
import type { Level } from "../../../../cluster/replication/consistency.ts";
import { Random } from "../../../../workloads/random.ts";

const THREE_CENTRES = { replicas: { eu: 3, us: 3, ap: 3 } };
const LEVEL_ORDER: readonly Level[] = ["LOCAL_ONE", "LOCAL_QUORUM", "QUORUM", "EACH_QUORUM", "ALL"];

describe("the consistency levels to try", () => {
  test("tolerate the given failure, with other levels replacing local ones that do not", () => {
    expect(listSurvivingLevels(THREE_CENTRES, {})).toEqual(LEVEL_ORDER);
    expect(listSurvivingLevels(THREE_CENTRES, { surviveCentres: 1 })).toEqual(
      LEVEL_ORDER.slice(0, 3),
    );
    expect(listSurvivingLevels(THREE_CENTRES, { surviveNodes: 2 })).toEqual([
      ...["LOCAL_ONE", "TWO", "THREE", "QUORUM"],
    ]);
    expect(listSurvivingLevels({ replicas: { a: 1, b: 1 } }, { surviveNodes: 1 })).toEqual(["ONE"]);
  });

  test("are sorted by the number of replicas they wait for", () => {
    expect(sortLevels(["ALL", "QUORUM", "ANY", "LOCAL_ONE"])).toEqual([
      ...["ANY", "LOCAL_ONE", "QUORUM", "ALL"],
    ]);
  });

  test("always include the fastest read/write pair within the staleness limit", async () => {
    for (let seed = 1; seed <= 200; seed++) {
      const random = new Random(seed);
      // A level that waits for more replicas is never staler, and always slower.
      const increments = LEVEL_ORDER.map(
        () => [1 + random.nextBelow(9), 1 + random.nextBelow(9)] as const,
      );
      const sum = (level: Level, side: 0 | 1) => {
        return increments
          .slice(0, LEVEL_ORDER.indexOf(level) + 1)
          .reduce((total, increment) => total + increment[side], 0);
      };
      const freshnessThreshold = random.nextBelow(80);
      const isFresh = (read: Level, write: Level) =>
        sum(read, 0) * sum(write, 1) >= freshnessThreshold;
      const listFreshCosts = (pairs: readonly (readonly [Level, Level])[]) => {
        return pairs.filter((pair) => isFresh(...pair)).map(([r, w]) => sum(r, 0) + sum(w, 1));
      };
      const tried: [Level, Level][] = [];
      await walkStalenessBoundary(LEVEL_ORDER, LEVEL_ORDER, ({ read, write }) => {
        tried.push([read.level!, write.level!]);
        return isFresh(read.level!, write.level!);
      });
      const all = LEVEL_ORDER.flatMap((read) => LEVEL_ORDER.map((write) => [read, write] as const));
      expect([seed, Math.min(...listFreshCosts(tried))]).toEqual([
        seed,
        Math.min(...listFreshCosts(all)),
      ]);
      expect(tried.length).toBeLessThan(2 * LEVEL_ORDER.length);
    }
  });
});

test("the levels that preserve acknowledged writes are listed cheapest first", () => {
  expect(listDurableLevels(THREE_CENTRES, { surviveCentres: 1 })).toEqual(["QUORUM"]);
  expect(listDurableLevels({ replicas: { a: 1, b: 1, c: 1 } }, { surviveCentres: 1 })).toEqual([
    "TWO",
  ]);
  expect(listDurableLevels({ replicas: { a: 5 } }, { surviveNodes: 1 })).toEqual(["TWO", "THREE"]);
  // If one of two data centres fails, no level both preserves earlier writes and accepts new ones.
  expect(listDurableLevels({ replicas: { a: 3, b: 3 } }, { surviveCentres: 1 })).toEqual([
    "QUORUM",
    "ALL",
  ]);
  expect(listDurableLevels(THREE_CENTRES, { surviveCentres: 1 }, ["ANY", "ONE"])).toEqual([]);
});

test("with one data centre, the level that preserves writes is not a local one", () => {
  expect(listDurableLevels({ replicas: { dc1: 3 } }, { surviveNodes: 1 })).toEqual(["TWO"]);
});
