// Derives LevelDB's compaction debt, which it does not report, by the rule with which it starts
// compactions (`VersionSet::Finalize` and `MaxBytesForLevel` in db/version_set.cc). A compaction
// changes the tables only when it ends, so it counts until then. Compactions that reads trigger
// are not visible.

const LEVEL0_TABLES_TRIGGER = 4;
/** Each further level holds ten times as much. */
const LEVEL1_BYTES = 10 * 2 ** 20;
/** The seventh level is never compacted. */
const COMPACTED_LEVELS = 6;

/**
 * Returns at least 1 while a flush or a compaction is due or running.
 *
 * @param tables the property `leveldb.sstables`; `leveldb.stats` rounds the sizes to whole MiB
 * @param fileNames the store's files. A second log belongs to a memtable that is being flushed.
 */
export function computeLeveldbDebtBytes(tables: string, fileNames: readonly string[]): number {
  let isDue = fileNames.filter((name) => name.endsWith(".log")).length > 1;
  let debtBytes = 0;
  const levels = tables.split(/^--- level \d+ ---$/m).slice(1, 1 + COMPACTED_LEVELS);
  for (const [level, text] of levels.entries()) {
    const sizes = [...text.matchAll(/^ \d+:(\d+)\[/gm)].map(([, bytes]) => Number(bytes));
    const limitBytes = level === 0 ? 0 : LEVEL1_BYTES * 10 ** (level - 1);
    const excessBytes = sizes.reduce((sum, bytes) => sum + bytes, 0) - limitBytes;
    if (level === 0 ? sizes.length < LEVEL0_TABLES_TRIGGER : excessBytes < 0) continue;
    isDue = true;
    debtBytes += excessBytes;
  }
  return Math.max(debtBytes, Number(isDue));
}
