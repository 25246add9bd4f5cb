// Finds the tables of the output level that a compaction need not rewrite.
//
// A plan takes every table between the smallest and the largest key of its inputs. But the tables
// of a queue have keys only at its two ends, and nothing in between. Pebble avoids the same waste
// by splitting its flushes (`FlushSplitBytes`); here a table of level 0 is always a whole run.

import { compareRanges } from "../../storage/keys.ts";
import { EntrySource, TableFeeder } from "../table/entry-source.ts";
import type { Table } from "../table/table.ts";

/**
 * Returns the `candidates` in whose key range none of the `newer` groups has an entry. All lists
 * are sorted by key. With random keys, this reads one block for each candidate.
 */
export function findUntouchedTables(
  candidates: readonly Table[],
  newer: readonly (readonly Table[])[],
  onRead: (bytes: number) => void,
): readonly Table[] {
  let untouched = candidates;
  for (const group of newer) {
    let source: EntrySource | undefined;
    untouched = untouched.filter(({ metadata: { smallest, largest } }) => {
      if (source === undefined || (!source.done && compareNextKey(source, smallest) < 0)) {
        const start = { key: smallest, inclusive: true };
        const feeder = new TableFeeder(group, { reverse: false, start, aheadBytesMax: 0, onRead });
        source = new EntrySource(feeder, false, start, source?.run);
      }
      return source.done || compareNextKey(source, largest) > 0;
    });
  }
  return untouched;
}

function compareNextKey({ run, keyStart, keyLength }: EntrySource, key: Uint8Array): number {
  return compareRanges(run.keys, keyStart, keyLength, key, 0, key.length);
}
