// The open snapshots of an index, and the old words of its entries that they read.
//
// A history entry holds the words that a key had before the change with a given version. It links
// to the key's previous entry. A snapshot reads the key's oldest entry that is newer than itself,
// or the current words if there is none. So an entry serves the snapshots from the version of its
// previous entry up to, but not including, its own version.
//
// Invariants:
//  I1. The entries, and the versions of the open snapshots, are in ascending order.
//  I2. Every change that an open snapshot must not see is covered by an entry. An entry that serves
//      no open snapshot never serves one again, because a new snapshot either has the current
//      version or that of an open one.

import assert from "node:assert";
import type { EntryArena } from "./entry-arena.ts";
import { IdTable } from "./id-table.ts";

/** An entry has these 32-bit words: a, b, c, the id, and the index of the previous entry + 1. */
const ENTRY_WORDS = 5;
const ID_WORD = 3;
const PREVIOUS_WORD = 4;
const CAPACITY_MIN = 64;
/** Closing a snapshot does not prune fewer entries than this, because pruning allocates. */
const PRUNE_ENTRIES_MIN = 1024;
const NO_WORDS = new Uint32Array(0);
const NO_VERSIONS = new Float64Array(0);

/** The versions that are at least `from` and less than `until`. */
export interface VersionRange {
  from: number;
  until: number;
}

export class History {
  /** The versions of the open snapshots. Several snapshots may have the same version. */
  readonly #open: number[] = [];
  /** The entries. `find` returns an offset in this array. */
  words = NO_WORDS;
  #versions = NO_VERSIONS;
  #count = 0;
  /** For each id, the index of its newest entry + 1. */
  #newest = new IdTable();
  /** For each value of word `a`, which names a file, the versions that may read that file. */
  #fileReaders: (VersionRange | undefined)[] = [];
  /** The number of entries that hold a value, as opposed to the absence of a key. */
  valueCount = 0;

  get hasSnapshots(): boolean {
    return this.#open.length > 0;
  }

  /** The version of the oldest open snapshot; Infinity if there is none. */
  get oldestVersion(): number {
    return this.#open.length > 0 ? this.#open[0]! : Number.POSITIVE_INFINITY;
  }

  get memoryBytes(): number {
    return this.words.byteLength + this.#versions.byteLength + this.#newest.memoryBytes;
  }

  addSnapshot(version: number): void {
    const open = this.#open;
    if (open.length === 0 || open[open.length - 1]! <= version) open.push(version);
    else open.splice(this.#countOlder(version), 0, version);
  }

  removeSnapshot(version: number): void {
    const open = this.#open;
    if (open[open.length - 1] === version) open.pop();
    else open.splice(this.#countOlder(version), 1);
    if (this.words === NO_WORDS) return;
    if (open.length === 0) {
      this.#reset(0);
      this.#fileReaders = [];
      return;
    }
    const isHalfObsolete = this.#versions[this.#count >>> 1]! <= open[0]!;
    if (isHalfObsolete && this.#count >= PRUNE_ENTRIES_MIN) this.prune();
  }

  /** Whether an open snapshot has a version that is at least `from` and less than `until`. */
  hasSnapshotBetween(from: number, until: number): boolean {
    const first = this.#countOlder(from);
    return first < this.#open.length && this.#open[first]! < until;
  }

  /** Saves the words of an id before the change with this version. A snapshot must be open. */
  record(entries: EntryArena, id: number, version: number): void {
    if (this.#count === this.#versions.length) this.prune();
    const previous = this.#getNewest(id);
    const from = this.#getVersion(previous);
    if (from > this.#open[this.#open.length - 1]!) return;
    const a = entries.a(id);
    this.#append(id, previous, version, a, entries.b(id), entries.c(id));
    if (a === 0) return;
    this.#fileReaders[a] ??= { from, until: version };
    const readers = this.#fileReaders[a];
    readers.from = Math.min(readers.from, from);
    readers.until = version;
  }

  /** Returns the offset of the id's words as of a version, or -1 if they have not changed since. */
  find(id: number, version: number): number {
    let found = -1;
    for (let entry = this.#getNewest(id); entry >= 0 && this.#versions[entry]! > version;) {
      found = entry * ENTRY_WORDS;
      entry = this.words[found + PREVIOUS_WORD]! - 1;
    }
    return found;
  }

  /** Whether any entry of the id holds a value. */
  hasValue(id: number): boolean {
    for (let entry = this.#getNewest(id); entry >= 0;) {
      if (this.words[entry * ENTRY_WORDS] !== 0) return true;
      entry = this.words[entry * ENTRY_WORDS + PREVIOUS_WORD]! - 1;
    }
    return false;
  }

  /** Returns the versions that may read a file, and forgets them, since its number is reused. */
  takeFileReaders(a: number): VersionRange | undefined {
    const readers = this.#fileReaders[a];
    this.#fileReaders[a] = undefined;
    return readers;
  }

  /** Drops the entries of the changes after this version, because they were undone. */
  truncate(version: number): void {
    while (this.#count > 0 && this.#versions[this.#count - 1]! > version) {
      const at = --this.#count * ENTRY_WORDS;
      if (this.words[at] !== 0) this.valueCount--;
      this.#newest.set(this.words[at + ID_WORD]!, this.words[at + PREVIOUS_WORD]!);
    }
  }

  /**
   * Drops the entries that serve no open snapshot, and leaves space for as many new entries as
   * remain. `renumber` returns the new id of a key, or 0 to drop its entries.
   */
  prune(renumber?: (id: number) => number): void {
    const { words } = this;
    const versions = this.#versions;
    const needed = this.#listNeeded();
    this.#reset(Math.max(CAPACITY_MIN, 2 * needed.length));
    for (const entry of needed) {
      const at = entry * ENTRY_WORDS;
      const id = renumber?.(words[at + ID_WORD]!) ?? words[at + ID_WORD]!;
      if (id === 0) continue;
      const previous = this.#getNewest(id);
      this.#append(id, previous, versions[entry]!, words[at]!, words[at + 1]!, words[at + 2]!);
    }
  }

  /** Returns the indexes of the entries that serve an open snapshot. */
  #listNeeded(): Uint32Array {
    const needed = new Uint32Array(this.#count);
    let count = 0;
    for (let entry = 0; entry < this.#count; entry++) {
      const from = this.#getVersion(this.words[entry * ENTRY_WORDS + PREVIOUS_WORD]! - 1);
      if (this.hasSnapshotBetween(from, this.#versions[entry]!)) needed[count++] = entry;
    }
    return needed.subarray(0, count);
  }

  #append(id: number, previous: number, version: number, a: number, b: number, c: number): void {
    const entry = this.#count++;
    assert(version > this.#getVersion(entry - 1), "I1: history entries must be in version order");
    const { words } = this;
    const at = entry * ENTRY_WORDS;
    words[at] = a;
    words[at + 1] = b;
    words[at + 2] = c;
    words[at + ID_WORD] = id;
    words[at + PREVIOUS_WORD] = previous + 1;
    this.#versions[entry] = version;
    this.#newest.set(id, entry + 1);
    if (a !== 0) this.valueCount++;
  }

  #reset(capacity: number): void {
    this.words = capacity === 0 ? NO_WORDS : new Uint32Array(capacity * ENTRY_WORDS);
    this.#versions = capacity === 0 ? NO_VERSIONS : new Float64Array(capacity);
    if (!this.#newest.isEmpty) this.#newest = new IdTable();
    this.#count = 0;
    this.valueCount = 0;
  }

  /** Returns the index of the id's newest entry, or -1 if it has none. */
  #getNewest(id: number): number {
    return Math.max(0, this.#newest.get(id)) - 1;
  }

  /** Returns the version of an entry, or 0 for the index -1. */
  #getVersion(entry: number): number {
    return entry < 0 ? 0 : this.#versions[entry]!;
  }

  /** Returns the number of open snapshots whose version is lower. */
  #countOlder(version: number): number {
    let low = 0;
    for (let high = this.#open.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#open[middle]! < version) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
