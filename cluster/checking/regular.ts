// Checks that reads are regular (Lamport, On Interprocess Communication, 1986, extended to several
// writers): a read sees all writes that ended before it began, and may see concurrent writes.
//
// For a register: the value was written by a write w1 that began before the read ended, and no
// write w2 ran entirely between w1 and the read. To find such a w2, acknowledged writes are sorted
// by their end, annotated with the latest start so far, and binary-searched. For siblings: every
// write that ended before the read began is in the causal past (causality.ts) of the returned
// values.

import { findPartitionPoint } from "../../engines/partition-point.ts";
import {
  buildCausalHistory,
  describeWrite,
  findMissingWrite,
  type KeyHistory,
  listEventNumbers,
  type RecordedRead,
  type RecordedWrite,
  WriteSet,
} from "./causality.ts";
import { HistoryError, type HistoryEvent, type Verdict, type Violation } from "./history.ts";

export interface RegularOptions {
  /** `one`: a register with last-write-wins. `siblings`: values remain until overwritten. */
  readonly values: "one" | "siblings";
}

/** Throws HistoryError, with code HISTORY_MODEL if a read of a register returned several values. */
export function checkRegular(events: readonly HistoryEvent[], options: RegularOptions): Verdict {
  const violations: Violation[] = [];
  let operations = 0;
  // For a register, only a value's write and its timing matter, not its causal past.
  const pasts = options.values === "one" ? "without pasts" : "with pasts";
  for (const history of buildCausalHistory(events, pasts).values()) {
    operations += history.reads.length;
    if (options.values === "one") checkOneValue(history, violations);
    else checkSiblings(history, violations);
  }
  return { checker: "regular", operations, violations, undecided: [] };
}

function checkOneValue(history: KeyHistory, violations: Violation[]): void {
  const ended = history.writes.filter(({ isAcknowledged }) => isAcknowledged);
  ended.sort((a, b) => a.end - b.end);
  const latest: RecordedWrite[] = [];
  for (const write of ended) {
    const before = latest.at(-1);
    latest.push(before === undefined || write.call > before.call ? write : before);
  }
  const findLastDelete = createLastEndingLookup(history.deletes);
  for (const read of history.reads) {
    const line = read.end + 1;
    if (read.values.length > 1) {
      throw new HistoryError(
        "HISTORY_MODEL",
        line,
        `a read returned ${read.values.length} values, but a register holds only one; check ` +
          'the history with values: "siblings"',
      );
    }
    const [value] = read.values;
    const source = value === undefined ? findLastDelete(read.end) : read.writes[0];
    if (value !== undefined && source === undefined) {
      violations.push(createUnwrittenValueViolation(history.key, read, value));
      continue;
    }
    const newer = latest[findLastEndedBefore(ended, read.call)];
    if (newer === undefined || newer.call < (source?.end ?? -1)) continue;
    violations.push(createStaleReadViolation(history.key, read, newer));
  }
}

/** Returns a function that finds the last write to end among those that began before a position. */
function createLastEndingLookup(
  writes: readonly RecordedWrite[],
): (before: number) => RecordedWrite | undefined {
  const best: RecordedWrite[] = [];
  for (const write of writes) {
    const last = best.at(-1);
    best.push(last === undefined || write.end > last.end ? write : last);
  }
  return (before) => {
    const count = findPartitionPoint(writes, (write) => write.call < before);
    return best[count - 1];
  };
}

/** Returns the index of the last write that ended before a position, or -1. */
function findLastEndedBefore(ended: readonly RecordedWrite[], position: number): number {
  return findPartitionPoint(ended, (write) => write.end < position) - 1;
}

function checkSiblings(history: KeyHistory, violations: Violation[]): void {
  const { writes, reads } = history;
  const ended = writes.filter(({ isAcknowledged }) => isAcknowledged);
  ended.sort((a, b) => a.end - b.end);
  const completedPuts = new WriteSet(writes.length);
  const completedDeletes: RecordedWrite[] = [];
  let next = 0;
  for (const read of [...reads].sort((a, b) => a.call - b.call)) {
    for (; next < ended.length && ended[next]!.end < read.call; next++) {
      const write = ended[next]!;
      if (write.value === null) completedDeletes.push(write);
      else completedPuts.add(write.id);
    }
    const missing = findMissingWrite(history, completedPuts, read.past, read.end);
    if (missing !== undefined)
      violations.push(createStaleReadViolation(history.key, read, missing));
    for (const write of read.writes) {
      const missedDelete = write && completedDeletes.find(({ past }) => past.has(write.id));
      if (missedDelete !== undefined)
        violations.push(createStaleReadViolation(history.key, read, missedDelete));
    }
  }
}

function createStaleReadViolation(
  key: string,
  read: RecordedRead,
  missed: RecordedWrite,
): Violation {
  const found = read.values.length === 0 ? "nothing" : read.values.join(", ");
  return {
    key,
    message:
      `the get on line ${read.call + 1} returned ${found} and missed the ` +
      `${describeWrite(missed)}, which was acknowledged before the get began`,
    events: listEventNumbers([missed, read]),
  };
}

function createUnwrittenValueViolation(key: string, read: RecordedRead, value: string): Violation {
  const message = `the get on line ${read.call + 1} returned ${value}, which had not been written`;
  return { key, message, events: listEventNumbers([read]) };
}
