// Determines which keys of a damaged store are lost or possibly stale, given the gaps in its files.
//
// A gap may have held the newest record of a key. These records count as older than a gap:
//  - In files of another rank: the records with a higher rank (lower ranks are newer;
//    store-files.ts).
//  - In a log that was written in order: the records before the next intact record.
//  - In a hashlog segment without its hint file: all records, because a merge may have written it.
//
// Steps for each gap:
//  1. A key whose only record was in the gap is lost. If an older record survives, that record is
//     salvaged but may be stale. The same applies to a key that was deleted in the gap.
//  2. In a table, the same holds for every key in the gap's range that the filter may contain.
//  3. If a key in the gap is unreadable or may itself be damaged, any older value may be stale.
//     Such values are only counted.

import { findPartitionPoint } from "../partition-point.ts";
import { compareKeys } from "../storage/keys.ts";
import type { Gap, LostRecord } from "./found-records.ts";
import type { NewestRecord, NewestRecords } from "./newest-records.ts";
import type { StoreFile } from "./store-files.ts";

/** The limit on the total size of the keys that are listed. Further keys are only counted. */
const LISTED_KEY_BYTES_MAX = 32 * 1024 * 1024;

/** A count of keys, and as many of the keys themselves as fit within the size limit. */
export interface KeyList {
  readonly count: number;
  readonly keys: readonly Uint8Array[];
}

export interface Loss {
  readonly file: string;
  readonly offset: number;
  readonly bytes: number;
  readonly message: string;
  /** Keys with no surviving record. A key that was read from damaged bytes may be wrong. */
  readonly lost: KeyList;
  /** Whether further keys may be lost that cannot be identified. */
  readonly hasNameless: boolean;
  /** The inclusive bounds of the keys that a table has lost. */
  readonly from?: Uint8Array;
  readonly to?: Uint8Array;
}

/**
 * The values that may be stale because the gap at `file` and `offset`, or an older gap, contains
 * unidentified keys.
 */
export interface Suspects {
  readonly file: string;
  readonly offset: number;
  readonly count: number;
  /** An upper bound on how many of the `count` values are actually stale. */
  readonly atMost: number;
}

export interface LocatedGap {
  readonly file: StoreFile;
  readonly gap: Gap;
  /** Among files of the same rank, records below this sequence number are older than the gap. */
  readonly before: number;
}

class BoundedKeyList implements KeyList {
  readonly #budget: { bytes: number };
  readonly keys: Uint8Array[] = [];
  count = 0;

  constructor(budget: { bytes: number }) {
    this.#budget = budget;
  }

  add(key: Uint8Array): void {
    this.count++;
    if (this.#budget.bytes < key.length) return;
    this.#budget.bytes -= key.length;
    this.keys.push(key);
  }
}

export class Losses {
  readonly #newest: NewestRecords;
  readonly #budget = { bytes: LISTED_KEY_BYTES_MAX };
  readonly #gapsWithRange = new Map<StoreFile, LocatedGap[]>();
  #newestUnknownGap: LocatedGap | undefined;
  /** An upper bound on the total number of records in the gaps with unidentified keys. */
  #unknownRecordsMax = 0;
  readonly list: Loss[] = [];
  /** Gaps that caused no data loss. */
  readonly harmless: LocatedGap[] = [];

  /** `newest` must already contain the records of all files. */
  constructor(newest: NewestRecords) {
    this.#newest = newest;
  }

  /** Records damage to a file, such as the manifest, that leaves the extent of the loss unknown. */
  addUnidentified(file: string, message: string): void {
    const lost = { count: 0, keys: [] };
    this.list.push({ file, offset: 0, bytes: 0, message, lost, hasNameless: true });
  }

  /** Step 1: classifies the known keys of a gap as lost or possibly stale. */
  add(located: LocatedGap): void {
    const { file, gap } = located;
    const lost = new BoundedKeyList(this.#budget);
    let isStale = false;
    for (const { key, sequence, isDelete } of keepNewestPerKey(gap.records)) {
      const known = this.#newest.find(key);
      if (known !== undefined && !isOlder(known, located, sequence)) continue;
      if (known === undefined || known.isDelete) {
        if (!isDelete || sequence === undefined) lost.add(key);
        continue;
      }
      this.#newest.markMaybeStale(key);
      isStale = true;
    }
    const isHarmless = gap.kind === "harmless" || (gap.isKnown && lost.count === 0 && !isStale);
    if (isHarmless) {
      this.harmless.push(located);
      return;
    }
    const { path = file.path, offset, bytes, message, range } = gap;
    const { from, to } = range ?? {};
    const bounds = { ...(from === undefined ? {} : { from }), ...(to === undefined ? {} : { to }) };
    const hasNameless = !gap.isKnown && from === undefined && to === undefined;
    this.list.push({ file: path, offset, bytes, message, lost, hasNameless, ...bounds });
    if (gap.isKnown) return;
    if (from !== undefined || to !== undefined) {
      this.#gapsWithRange.getOrInsert(file, []).push(located);
      return;
    }
    this.#unknownRecordsMax += gap.recordsMax ?? Number.POSITIVE_INFINITY;
    if (this.#newestUnknownGap === undefined || isNewer(located, this.#newestUnknownGap)) {
      this.#newestUnknownGap = located;
    }
  }

  /** Step 2: marks a key as possibly stale if a newer table gap may have contained it. */
  checkKey(id: number): void {
    if (this.#gapsWithRange.size === 0) return;
    const record = this.#newest.getRecord(id);
    if (record.isDelete || record.mayBeStale) return;
    const key = this.#newest.getKey(id);
    for (const gaps of this.#gapsWithRange.values()) {
      const located = findGap(gaps, key);
      if (located === undefined || !isOlder(record, located)) continue;
      if (located.gap.range!.mayHold(key)) this.#newest.markMaybeStale(key);
    }
  }

  /** Step 3: returns whether a value may be stale only because of a gap with unidentified keys. */
  isSuspect(record: NewestRecord): boolean {
    const unknown = this.#newestUnknownGap;
    return unknown !== undefined && !record.mayBeStale && isOlder(record, unknown);
  }

  /**
   * Returns the values that may be stale: `older` lists the keys that a gap is known to affect, and
   * `suspects` counts the values of step 3. Call it after `checkKey` has run for all keys.
   */
  listStale(): { readonly older: KeyList; readonly suspects: Suspects | undefined } {
    const older = new BoundedKeyList(this.#budget);
    let count = 0;
    for (const id of this.#newest.ids()) {
      const record = this.#newest.getRecord(id);
      if (record.isDelete) continue;
      if (record.mayBeStale) older.add(this.#newest.getKey(id));
      else if (this.isSuspect(record)) count++;
    }
    if (count === 0) return { older, suspects: undefined };
    const { file, gap } = this.#newestUnknownGap!;
    const atMost = Math.ceil(Math.min(count, this.#unknownRecordsMax));
    return { older, suspects: { file: file.path, offset: gap.offset, count, atMost } };
  }
}

/** Keeps one record per key: the one with the highest sequence number, or else the last one. */
function keepNewestPerKey(records: readonly LostRecord[]): Iterable<LostRecord> {
  const found = new Map<string, LostRecord>();
  for (const record of records) {
    const name = Buffer.from(record.key).toString("latin1");
    const { sequence = 0 } = found.get(name) ?? {};
    if ((record.sequence ?? sequence) >= sequence) found.set(name, record);
  }
  return found.values();
}

/** Returns whether the record is older than the gap, or than `sequence` in it if that is given. */
function isOlder(record: NewestRecord, { file, before }: LocatedGap, sequence = before): boolean {
  if (record.rank !== file.rank) return record.rank > file.rank;
  return record.sequence < sequence;
}

function isNewer(left: LocatedGap, right: LocatedGap): boolean {
  if (left.file.rank !== right.file.rank) return left.file.rank < right.file.rank;
  return left.before > right.before;
}

/** Returns the gap whose range contains the key. The gaps of a table are in key order. */
function findGap(gaps: readonly LocatedGap[], key: Uint8Array): LocatedGap | undefined {
  const index = findPartitionPoint(gaps, (located) => {
    const { to } = located.gap.range!;
    return to !== undefined && compareKeys(to, key) < 0;
  });
  const found = gaps[index];
  if (found === undefined) return undefined;
  const { from } = found.gap.range!;
  return from === undefined || compareKeys(from, key) <= 0 ? found : undefined;
}
