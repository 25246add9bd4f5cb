// Goal: the model gives what its authors' formulas and a simulation give, and says where it does
// not apply.

import { describe, expect, test } from "vitest";
import {
  predictSpaceAmplification,
  predictTree,
  predictWriteAmplification,
} from "../../../bench/measure/tree-model.ts";
import { falsePositiveRate } from "../../../engines/lsm/filter.ts";
import type { Row } from "../../../reports/model/result.ts";
import { makeRow } from "../../reports/fixture.ts";

// 2^20 entries of 128 bytes in 512 memtables, levels that grow by 8. All sizes are in memtables.
// Simulated with 65,536 keys that are overwritten at random: writes of an entry for each flush, and
// mean extra space.
describe("the worked example", () => {
  const ratio = 8;
  const flush = { flushBytes: 1, trigger: ratio };

  test("leveling: a memtable is merged right into level 1, so that it has no flush", () => {
    // The mean sizes of levels that are emptied at 8 and 64.
    const shape = { ...flush, pushedDownBytes: 1, levelBytes: [3.5, 28, 512] };
    expect(predictWriteAmplification(shape) - 1).toBeCloseTo(17.1, 0);
    expect(predictSpaceAmplification(shape)).toBeCloseTo(1.059, 2);
  });

  test("lazy leveling: 8 runs of 8 memtables go to the last level", () => {
    const shape = { ...flush, pushedDownBytes: 64, levelBytes: [512] };
    expect(predictWriteAmplification(shape)).toBeCloseTo(10.2, 0);
    expect(predictSpaceAmplification(shape)).toBeCloseTo(1.061, 2);
  });

  test("tiering: each level is written once", () => {
    const shape = { ...flush, levelBytes: [512] };
    expect(predictWriteAmplification(shape)).toBeCloseTo(4, 1);
    expect(predictSpaceAmplification(shape)).toBeCloseTo(1.42, 1);
  });
});

test.each([
  [5, 0.0929],
  [8, 0.0231],
  [10, 0.00957],
  [12, 0.00407],
  [16, 0.00082],
])("a Bloom filter in lines of 512 bits, with %d bits per key, lets %d pass", (bits, rate) => {
  expect(falsePositiveRate("bloom", 1e6, bits) / rate).toBeCloseTo(1, 1);
});

const MIB = 2 ** 20;

/** 200 MiB in 800 memtables, overwritten three times. */
function overwritten(settings: Row["engineSettings"], levels: readonly number[], over = {}): Row {
  const stats = {
    levels: levels.map((mib) => ({ files: Math.ceil(mib), bytes: mib * MIB })),
    bytesWritten: { table: 600 * MIB },
  };
  const events = [{ kind: "flush", startMs: 0, count: 2400 }];
  const row = { records: 2_000_000, valueBytes: 80, engineSettings: settings, stats, events };
  return makeRow({ operations: ["READ", "UPDATE"], over: { ...row, ...over } });
}

describe("a run", () => {
  test("of each policy has its figures from the levels that it left", () => {
    const plain = { compress: false };
    const leveled = predictTree(overwritten(plain, [0, 2, 20, 200]), true);
    // A flush; 1 MiB into 2; then a fifth of level 1, and a 45th of level 2, at a time.
    expect(leveled.tableWriteAmplification).toBeCloseTo(1 + 3 + (1 + 20 / 5) + 200 / 45, 5);
    expect(leveled.spaceAmplification).toBeCloseTo(1.1125, 5);
    expect(leveled.falseReads).toBeCloseTo(0.00946, 5);
    const lazy = predictTree(overwritten({ compaction: "lazy-leveled" }, [16, 200]), true);
    expect(lazy.tableWriteAmplification).toBeCloseTo(Math.log(160) / Math.log(4) + 5, 5);
    const tiered = predictTree(overwritten({ ...plain, tiered: true }, [275]), true);
    expect(tiered.tableWriteAmplification).toBeCloseTo(1 + Math.log(800) / Math.log(4), 5);
    expect(tiered.spaceAmplification).toBe(1.375);
    expect(lazy.spaceAmplification, "compressed").toBeUndefined();
  });

  test("with other filters has their false reads, or none where each run has its own", () => {
    const falseReads = (settings: Row["engineSettings"]) => {
      return predictTree(overwritten(settings, [0, 20, 200]), true).falseReads;
    };
    expect(falseReads({ filter: "fuse" })).toBe(2 ** -8);
    expect(falseReads({ filterBitsPerKey: 0 })).toBe(1);
    expect(falseReads({ filterBitsByRun: true })).toBeUndefined();
  });

  test.each([
    ["skewed keys", overwritten({}, [0, 200]), false, "more often than others"],
    ["inserts", { ...overwritten({}, [0, 200]), ...inserts() }, true, "records were added"],
    ["large values", overwritten({}, [0, 200], { valueBytes: 5000 }), true, "large values"],
    ["few writes", overwritten({}, [0, 400]), true, "less than twice the data"],
    ["no tables", overwritten({}, [1]), true, "less than twice the data"],
    ["another policy", overwritten({ compaction: "/my/policy.ts" }, [9]), true, "/my/policy.ts"],
  ])("with %s is not one for the model, which says why", (_, row, isUniform, why) => {
    expect(predictTree(row, isUniform)).toEqual({ doesNotApply: expect.stringContaining(why) });
  });
});

function inserts(): Pick<Row, "perOperation"> {
  return makeRow({ operations: ["INSERT"] });
}
