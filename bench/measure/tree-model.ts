// What an LSM tree writes, keeps and reads in vain by its shape, while it keeps up with compactions
// and all keys are overwritten evenly. After Dayan and Idreos (Dostoevsky, SIGMOD 2018), with the
// real sizes of the levels instead of powers of the size ratio.
//
//  1. A flush writes each byte once. Runs in level 0 are merged `trigger` at a time, so that a byte
//     is written again for each time that its run has grown so many times.
//  2. A merge into a level rewrites what it overlaps there: the size of that level over the bytes
//     that the level above gives up for the same range of keys.
//  3. A level is the smallest right after it gave something away, and grows evenly until its turn
//     comes again. So it gives up twice what it has on average, and what just came.
//  4. The last level has every key. It gets no larger, as each new value replaces an old one.

import type { EngineStats } from "../../engines/engine.ts";
import { falsePositiveRate } from "../../engines/lsm/filter.ts";
import { fullRunsBytes } from "../../engines/lsm/policies/lazy-leveled.ts";
import { completeLsmSettings } from "../../engines/lsm/settings.ts";
import type { Row } from "../../reports/model/result.ts";

interface TreeShape {
  /** The mean size of the runs that memtables are flushed to. */
  readonly flushBytes: number;
  /** The number of similar runs that are merged into one. */
  readonly trigger: number;
  /** The bytes that one merge of level 0 moves into the next level; absent without a next one. */
  readonly givenBytes?: number;
  /** The levels below level 0, the last one with all keys; or the oldest run in level 0. */
  readonly levelBytes: readonly number[];
}

/** Returns the bytes written to tables for each byte that is flushed. */
export function expectedWrites(shape: TreeShape): number {
  const { flushBytes, trigger, givenBytes, levelBytes } = shape;
  const mergesUpTo = (bytes: number) => Math.log(bytes / flushBytes) / Math.log(trigger);
  if (givenBytes === undefined) return 1 + mergesUpTo(levelBytes.at(-1)!);
  // The last of these merges goes to the next level.
  let writes = Math.max(1, mergesUpTo(givenBytes));
  let given = givenBytes;
  for (const [i, bytes] of levelBytes.entries()) {
    const isLast = i === levelBytes.length - 1;
    writes += bytes / given + (isLast ? 0 : 1);
    given += 2 * bytes;
  }
  return writes;
}

/** Returns the mean size of a tree over that of its newest values. */
export function expectedSpace({ trigger, givenBytes, levelBytes }: TreeShape): number {
  // The oldest run is merged again with as many others as make it whole, each of an equal part.
  if (givenBytes === undefined) return 1 + (1 - 1 / trigger) / 2;
  const upper = levelBytes.slice(0, -1).reduce((sum, bytes) => sum + bytes, givenBytes / 2);
  return 1 + upper / levelBytes.at(-1)!;
}

type Settings = ReturnType<typeof completeLsmSettings>;

/**
 * Returns what the model expects of a run of `lsm`, or why it does not apply.
 *
 * @param isUniform whether each key is overwritten as often as the others
 */
export function expectTree(row: Row, isUniform: boolean): NonNullable<Row["model"]> {
  const { cacheBytes, engineSettings = {}, records } = row;
  const settings = completeLsmSettings({ cacheBytes, settings: engineSettings });
  const shape = shapeOf(row, settings);
  const doesNotApply = whyNot(row, settings, shape, isUniform);
  if (doesNotApply !== undefined) return { doesNotApply };
  const { compress, filter, filterBitsPerKey, filterBitsByRun } = settings;
  const keysPerByte = records / shape.levelBytes.at(-1)!;
  const rates = tablesAsked(row).map((bytes) => {
    return falsePositiveRate(filter, bytes * keysPerByte, filterBitsPerKey);
  });
  return {
    tableWriteAmplification: expectedWrites(shape),
    // Nobody knows how far the values can be compressed.
    ...(!compress && { spaceAmplification: expectedSpace(shape) }),
    // Filters with bits by run are not all alike.
    ...(!filterBitsByRun && { falseReads: sum(rates) / rates.length }),
  };
}

/** The mean sizes of tables in each sorted run but the last, where a get finds its key. */
function tablesAsked({ stats }: Row): number[] {
  const { levels = [] } = stats as EngineStats;
  const tables = levels.flatMap(({ files, bytes }, level) => {
    return new Array<number>(level === 0 ? files : Math.min(files, 1)).fill(bytes / files);
  });
  return tables.length > 1 ? tables.slice(0, -1) : tables;
}

function shapeOf(row: Row, { compaction, level0Trigger: trigger, sizeRatio }: Settings): TreeShape {
  const { levels = [] } = row.stats as EngineStats;
  const flushes = (row.events ?? []).filter(({ kind }) => kind === "flush");
  const flushCount = flushes.reduce((sum, { count = 1 }) => sum + count, 0);
  const flushBytes = flushedBytes(row) / flushCount;
  if (compaction === "tiered") {
    const spread = { flushBytes, trigger, levelBytes: [1] };
    const allBytes = sum(levels.map(({ bytes }) => bytes));
    return { ...spread, levelBytes: [allBytes / expectedSpace(spread)] };
  }
  const levelBytes = levels.slice(1).flatMap(({ bytes }) => (bytes > 0 ? [bytes] : []));
  const isLazy = compaction === "lazy-leveled";
  const leastBytes = isLazy ? fullRunsBytes(levelBytes.at(-1) ?? 0, sizeRatio) : 0;
  const givenBytes = Math.max(trigger * flushBytes, leastBytes);
  return { flushBytes, trigger, givenBytes, levelBytes };
}

function whyNot(
  row: Row,
  { compaction, largeValueBytes }: Settings,
  { levelBytes }: TreeShape,
  isUniform: boolean,
): string | undefined {
  const changesRecords = row.perOperation.some(({ operation, count }) => {
    return count > 0 && (operation === "INSERT" || operation === "DELETE");
  });
  if (!["leveled", "tiered", "lazy-leveled"].includes(compaction)) {
    return `the policy ${compaction} is not known to it`;
  }
  if (changesRecords) return "records were added or removed";
  if (!isUniform) return "some keys are overwritten more often than others";
  if (row.valueBytes >= largeValueBytes) return "large values are not in the tree";
  const isSteady = levelBytes.length > 0 && flushedBytes(row) >= 2 * levelBytes.at(-1)!;
  return isSteady ? undefined : "less than twice the data was overwritten";
}

function flushedBytes({ stats }: Row): number {
  return (stats as EngineStats).bytesWritten?.table ?? 0;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
