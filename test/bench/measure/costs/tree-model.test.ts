// Goal: the LSM tree cost model agrees with the published formulas and with a simulation, and
// reports when it does not apply.

import { describe, expect, test } from "vitest";
import {
  predictSpaceAmplification,
  predictTree,
  predictWriteAmplification,
} from "../../../../bench/measure/costs/tree-model.ts";
import { estimateFalsePositiveRate } from "../../../../engines/lsm/table/filter.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeRow } from "../../../reports/fixture.ts";

// The example has 2^20 entries of 128 bytes, which fill 512 memtables, and each level is 8 times as
// large as the previous one. All sizes are in units of one memtable. The expected values come from
// a simulation that overwrites 65,536 keys at random, and measures the writes per flushed entry and
// the mean extra space.
describe("the worked example", () => {
  const ratio = 8;
  // `trigger` is the number of similar sorted runs that are merged into one. `pushedDownBytes` is
  // how much one merge of level 0 moves into the next level.
  const flush = { flushBytes: 1, trigger: ratio };

  test("leveling: a memtable is merged directly into level 1, without a flush", () => {
    // 3.5 and 28 are the mean sizes of levels that are emptied when they reach 8 and 64.
    const shape = { ...flush, pushedDownBytes: 1, levelBytes: [3.5, 28, 512] };
    expect(predictWriteAmplification(shape) - 1).toBeCloseTo(17.1, 0);
    expect(predictSpaceAmplification(shape)).toBeCloseTo(1.059, 2);
  });

  test("lazy leveling: 8 sorted runs of 8 memtables are merged into the last level", () => {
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
])(
  "a Bloom filter with 512-bit blocks and %d bits per key has a false positive rate of %d",
  (bits, rate) => {
    expect(estimateFalsePositiveRate("bloom", 1e6, bits) / rate).toBeCloseTo(1, 1);
  },
);

const MIB = 2 ** 20;

/** Creates a row for 200 MiB of data (800 memtables) that was overwritten three times. */
function createOverwrittenRow(
  settings: Row["engineSettings"],
  levels: readonly number[],
  overrides = {},
): Row {
  const stats = {
    levels: levels.map((mib) => ({ files: Math.ceil(mib), bytes: mib * MIB })),
    bytesWritten: { table: 600 * MIB },
  };
  const events = [{ kind: "flush", startMs: 0, count: 2400 }];
  const row = { records: 2_000_000, valueBytes: 80, engineSettings: settings, stats, events };
  return makeRow({ operations: ["READ", "UPDATE"], over: { ...row, ...overrides } });
}

describe("a benchmark run", () => {
  test("gets predictions from its final level sizes, for each compaction policy", () => {
    const plain = { compress: false };
    const leveled = predictTree(createOverwrittenRow(plain, [0, 2, 20, 200]), true);
    // The terms are: the flush; merging 1 MiB into the 2 MiB of level 1; and merging a fifth of
    // level 1, then a 45th of level 2, into the next level.
    expect(leveled.tableWriteAmplification).toBeCloseTo(1 + 3 + (1 + 20 / 5) + 200 / 45, 5);
    expect(leveled.spaceAmplification).toBeCloseTo(1.1125, 5);
    // `falseReads` is the false positive rate of the tables' filters.
    expect(leveled.falseReads).toBeCloseTo(0.00946, 5);
    const lazy = predictTree(createOverwrittenRow({ compaction: "lazy-leveled" }, [16, 200]), true);
    expect(lazy.tableWriteAmplification).toBeCloseTo(Math.log(160) / Math.log(4) + 5, 5);
    const tiered = predictTree(createOverwrittenRow({ ...plain, tiered: true }, [275]), true);
    expect(tiered.tableWriteAmplification).toBeCloseTo(1 + Math.log(800) / Math.log(4), 5);
    expect(tiered.spaceAmplification).toBe(1.375);
    expect(lazy.spaceAmplification, "compressed").toBeUndefined();
  });

  test("gets a false positive rate, unless filter sizes vary by sorted run", () => {
    const predictFalseReads = (settings: Row["engineSettings"]) => {
      return predictTree(createOverwrittenRow(settings, [0, 20, 200]), true).falseReads;
    };
    expect(predictFalseReads({ filter: "fuse" })).toBe(2 ** -8);
    expect(predictFalseReads({ filterBitsPerKey: 0 })).toBe(1);
    expect(predictFalseReads({ filterBitsByRun: true })).toBeUndefined();
  });

  test.each([
    ["skewed keys", createOverwrittenRow({}, [0, 200]), false, "more often than others"],
    [
      "inserts",
      { ...createOverwrittenRow({}, [0, 200]), ...createInsertOperations() },
      true,
      "records were added",
    ],
    [
      "large values",
      createOverwrittenRow({}, [0, 200], { valueBytes: 5000 }),
      true,
      "large values",
    ],
    [
      "few writes",
      createOverwrittenRow({}, [0, 400]),
      true,
      "less than twice the size of the data",
    ],
    ["no tables", createOverwrittenRow({}, [1]), true, "less than twice the size of the data"],
    [
      "another policy",
      createOverwrittenRow({ compaction: "/my/policy.ts" }, [9]),
      true,
      "/my/policy.ts",
    ],
  ])("with %s gets no prediction, but a reason", (_, row, isUniform, reason) => {
    expect(predictTree(row, isUniform)).toEqual({ doesNotApply: expect.stringContaining(reason) });
  });
});

function createInsertOperations(): Pick<Row, "perOperation"> {
  return makeRow({ operations: ["INSERT"] });
}
