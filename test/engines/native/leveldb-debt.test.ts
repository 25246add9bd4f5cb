import { expect, test } from "vitest";
import { computeLeveldbDebtBytes } from "../../../engines/native/leveldb-debt.ts";
import { openEngine } from "../../../engines/registry.ts";
import { inTempDir } from "../support/stores.ts";

const MIB = 2 ** 20;

/** Formats the sizes of each level's tables as LevelDB does, with keys that resemble the format. */
function formatTables(...levels: number[][]): string {
  const formatTable = (bytes: number) => ` 17:${bytes}['--- level 1 ---' @ 1 : 1 .. ' 3:9[']\n`;
  return levels
    .map((sizes, i) => `--- level ${i} ---\n${sizes.map(formatTable).join("")}`)
    .join("");
}

test.each<[string, number[][], number]>([
  ["three tables in level 0", [[5, 5, 5]], 0],
  ["four tables in level 0", [[5, 5, 5, 5]], 20],
  ["levels just below their limits", [[], [10 * MIB - 1], [100 * MIB - 1]], 0],
  ["a level at its limit", [[], [5 * MIB, 5 * MIB]], 1],
  ["levels above their limits", [[], [11 * MIB], [102 * MIB]], 3 * MIB],
  ["a full last level", [[], [], [], [], [], [], [2 ** 50]], 0],
])("the debt of %s follows LevelDB's scores", (_, levels, expected) => {
  expect(computeLeveldbDebtBytes(formatTables(...levels), ["000003.log", "LOG"])).toBe(expected);
});

test("a memtable that is being flushed is a debt", () => {
  expect(computeLeveldbDebtBytes(formatTables([]), ["000003.log", "000005.log"])).toBe(1);
});

test("leveldb has a debt while it compacts, which returns to 0", async () => {
  await inTempDir(async (dir) => {
    const settings = { writeBufferBytes: 64 * 1024, compression: false };
    const engine = await openEngine("leveldb", { dir, durability: "os", settings });
    const readDebtBytes = () => engine.stats().compactionDebtBytes;
    expect(readDebtBytes()).toBe(0);
    for (let i = 0; readDebtBytes()! <= 1; i++) {
      expect(i).toBeLessThan(10_000);
      await engine.put(Buffer.from(`key ${i % 20}`), Buffer.alloc(100_000));
    }
    await expect.poll(readDebtBytes, { timeout: 60_000 }).toBe(0);
    await engine.close();
  });
});
