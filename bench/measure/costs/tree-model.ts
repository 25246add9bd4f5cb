// Predicts the write amplification, space amplification and false-positive reads of an LSM tree
// from its shape. It assumes that compactions keep up and that all keys are overwritten uniformly.
// The model follows Dayan and Idreos (Dostoevsky, SIGMOD 2018), but uses the actual level sizes
// instead of powers of the size ratio.
//
// 1. A flush writes each byte once. Sorted runs in level 0 are merged `trigger` at a time, so a
//    byte is rewritten each time its run grows by a factor of `trigger`.
// 2. A merge into a level rewrites the data that it overlaps there. The cost per byte is the size
//    of that level divided by the bytes that the level above pushes down for the same key range.
// 3. A key range of a level is smallest just after it was compacted, and grows evenly until its
//    next compaction. So the level pushes down twice its average size, plus the data that has just
//    arrived.
// 4. The last level holds every key. It does not grow, because each new value replaces an old one.

import type { EngineStats } from "../../../engines/engine.ts";
import { computeRunMergeThresholdBytes } from "../../../engines/lsm/policies/lazy-leveled.ts";
import { completeLsmSettings } from "../../../engines/lsm/settings.ts";
import { estimateFalsePositiveRate } from "../../../engines/lsm/table/filter.ts";
import { sum } from "../../../engines/sum.ts";
import type { Row } from "../../../reports/model/result.ts";

interface TreeShape {
  /** The mean size of the runs that memtables are flushed to. */
  readonly flushBytes: number;
  /** The number of similar runs that are merged into one. */
  readonly trigger: number;
  /**
   * The bytes that one level-0 merge moves into the next level; absent if there is no next level.
   */
  readonly pushedDownBytes?: number;
  /**
   * The sizes of the levels below level 0, of which the last holds all keys. If there is only level
   * 0, the size of its oldest run.
   */
  readonly levelBytes: readonly number[];
}

/** Returns the bytes written to tables for each byte that is flushed. */
export function predictWriteAmplification(shape: TreeShape): number {
  const { flushBytes, trigger, pushedDownBytes, levelBytes } = shape;
  const mergesUpTo = (bytes: number) => Math.log(bytes / flushBytes) / Math.log(trigger);
  if (pushedDownBytes === undefined) return 1 + mergesUpTo(levelBytes.at(-1)!);
  // The last of these merges goes to the next level.
  let writes = Math.max(1, mergesUpTo(pushedDownBytes));
  let incomingBytes = pushedDownBytes;
  for (const [i, bytes] of levelBytes.entries()) {
    const isLast = i === levelBytes.length - 1;
    writes += bytes / incomingBytes + (isLast ? 0 : 1);
    incomingBytes += 2 * bytes;
  }
  return writes;
}

/**
 * Returns the space amplification: the mean size of the tree divided by the size of its live data.
 */
export function predictSpaceAmplification({
  trigger,
  pushedDownBytes,
  levelBytes,
}: TreeShape): number {
  // The oldest run is merged again once `trigger - 1` newer runs exist, each 1 / `trigger` of its
  // size. On average, half of them are present.
  if (pushedDownBytes === undefined) return 1 + (1 - 1 / trigger) / 2;
  const upper = levelBytes.slice(0, -1).reduce((sum, bytes) => sum + bytes, pushedDownBytes / 2);
  return 1 + upper / levelBytes.at(-1)!;
}

type Settings = ReturnType<typeof completeLsmSettings>;

/**
 * Returns the model's predictions for a benchmark of the `lsm` engine, or the reason why the model
 * does not apply.
 *
 * @param isUniform whether all keys are overwritten equally often
 */
export function predictTree(row: Row, isUniform: boolean): NonNullable<Row["model"]> {
  const { cacheBytes, engineSettings = {}, records } = row;
  const settings = completeLsmSettings({ cacheBytes, settings: engineSettings });
  const shape = computeTreeShape(row, settings);
  const doesNotApply = findViolatedAssumption(row, settings, shape, isUniform);
  if (doesNotApply !== undefined) return { doesNotApply };
  const { compress, filter, filterBitsPerKey, filterBitsByRun } = settings;
  const keysPerByte = records / shape.levelBytes.at(-1)!;
  const rates = listProbedTableSizes(row).map((bytes) => {
    return estimateFalsePositiveRate(filter, bytes * keysPerByte, filterBitsPerKey);
  });
  return {
    tableWriteAmplification: predictWriteAmplification(shape),
    // With compression the size is unpredictable, because the compressibility of the values is
    // unknown.
    ...(!compress && { spaceAmplification: predictSpaceAmplification(shape) }),
    // With `filterBitsByRun`, the filters differ in bits per key, which this estimate does not
    // model.
    ...(!filterBitsByRun && { falseReads: sum(rates) / rates.length }),
  };
}

/**
 * Returns the mean table size of each sorted run whose filter a get checks: all but the last, which
 * holds the key.
 */
function listProbedTableSizes({ stats }: Row): number[] {
  const { levels = [] } = stats as EngineStats;
  const tables = levels.flatMap(({ files, bytes }, level) => {
    return new Array<number>(level === 0 ? files : Math.min(files, 1)).fill(bytes / files);
  });
  return tables.length > 1 ? tables.slice(0, -1) : tables;
}

function computeTreeShape(
  row: Row,
  { compaction, level0Trigger: trigger, sizeRatio }: Settings,
): TreeShape {
  const { levels = [] } = row.stats as EngineStats;
  const flushes = (row.events ?? []).filter(({ kind }) => kind === "flush");
  const flushCount = sum(flushes, ({ count = 1 }) => count);
  const flushBytes = getFlushedBytes(row) / flushCount;
  if (compaction === "tiered") {
    const unitShape = { flushBytes, trigger, levelBytes: [1] };
    const allBytes = sum(levels.map(({ bytes }) => bytes));
    return { ...unitShape, levelBytes: [allBytes / predictSpaceAmplification(unitShape)] };
  }
  const levelBytes = levels.slice(1).flatMap(({ bytes }) => (bytes > 0 ? [bytes] : []));
  const isLazy = compaction === "lazy-leveled";
  const minBytes = isLazy ? computeRunMergeThresholdBytes(levelBytes.at(-1) ?? 0, sizeRatio) : 0;
  const pushedDownBytes = Math.max(trigger * flushBytes, minBytes);
  return { flushBytes, trigger, pushedDownBytes, levelBytes };
}

function findViolatedAssumption(
  row: Row,
  { compaction, largeValueBytes }: Settings,
  { levelBytes }: TreeShape,
  isUniform: boolean,
): string | undefined {
  const changesRecords = row.perOperation.some(({ operation, count }) => {
    return count > 0 && (operation === "INSERT" || operation === "DELETE");
  });
  if (!["leveled", "tiered", "lazy-leveled"].includes(compaction)) {
    return `the model does not cover compaction policy ${compaction}`;
  }
  if (row.storeCalls !== undefined) return "the model does not cover workload files";
  if (changesRecords) return "records were added or removed";
  if (!isUniform) return "some keys are overwritten more often than others";
  if (row.valueBytes >= largeValueBytes) return "large values are stored outside the tree";
  const isSteady = levelBytes.length > 0 && getFlushedBytes(row) >= 2 * levelBytes.at(-1)!;
  return isSteady ? undefined : "the benchmark wrote less than twice the size of the data";
}

function getFlushedBytes({ stats }: Row): number {
  return (stats as EngineStats).bytesWritten?.table ?? 0;
}
