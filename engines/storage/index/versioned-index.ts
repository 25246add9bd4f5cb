// The key index with undo for failed writes, and with snapshots.
//
// A key's entry has three integer words, `a`, `b` and `c`, that locate its newest value; word `a`
// is 0 if the key is absent. Old words are kept only as long as they may be needed:
//
//   undo     the words before each change since the last `commit`, newest first on `rollback`
//   history  the words before each change while a snapshot is open, linked per key
//
// Invariants:
//  I1. `version` grows by one with every change.
//  I2. History has an entry for every change since the oldest open snapshot was taken.
//  I3. Rolling back restores the words, in reverse order, to what they were at the last commit.

import assert from "node:assert";
import type { Snapshot } from "../../engine.ts";
import { IdTable } from "./id-table.ts";
import { KeyIndex, type PublishIndexChange } from "./key-index.ts";

/** The number of 32-bit words in an undo entry: id, a, b, c. */
const UNDO_WORDS = 4;
/** The number of 32-bit words in a history entry: index of the id's previous entry + 1, a, b, c. */
const HISTORY_WORDS = 4;

export class IndexSnapshot implements Snapshot {
  readonly version: number;
  /** The index that this snapshot belongs to. */
  readonly owner: VersionedIndex;
  readonly #release: () => void;
  open = true;

  constructor(owner: VersionedIndex, version: number, release: () => void) {
    this.owner = owner;
    this.version = version;
    this.#release = release;
  }

  close(): void {
    if (!this.open) return;
    this.open = false;
    this.#release();
  }
}

/**
 * Called for each undone change, with the words that are undone and the old words that replace
 * them.
 */
export type RollbackVisitor = (
  id: number,
  a: number,
  b: number,
  c: number,
  oldA: number,
  oldB: number,
  oldC: number,
) => void;

export class VersionedIndex {
  index = new KeyIndex();
  #version = 0;
  #undo = new Uint32Array(UNDO_WORDS * 64);
  #undoCount = 0;
  #snapshotCount = 0;
  #history = new Uint32Array(0);
  #historyVersions = new Float64Array(0);
  #historyCount = 0;
  #newestHistoryEntry = new IdTable();
  #publish: PublishIndexChange | undefined;
  /** Called after the last open snapshot was closed. */
  onNoSnapshots: () => void = () => {};
  /** The words found by the last `read`. */
  a = 0;
  b = 0;
  c = 0;

  get hasSnapshots(): boolean {
    return this.#snapshotCount > 0;
  }

  /** Whether there are changes since the last commit, which can be rolled back. */
  get hasUndo(): boolean {
    return this.#undoCount > 0;
  }

  /** Whether nothing has changed since the snapshot was taken. */
  isCurrent(snapshot: IndexSnapshot): boolean {
    return snapshot.version === this.#version;
  }

  /** Whether a key that this snapshot does not see is absent for good, until it is written. */
  isOnlyState(snapshot: IndexSnapshot): boolean {
    return this.isCurrent(snapshot) && this.#snapshotCount === 1 && !this.hasUndo;
  }

  /** The memory of tables, entries and history in bytes. */
  get memoryBytes(): number {
    return this.index.memoryBytes + this.index.entries.memoryBytes + this.#history.byteLength;
  }

  /** Changes the words of an id; the old ones can be rolled back, and read through snapshots. */
  set(id: number, a: number, b: number, c: number): void {
    const entries = this.index.entries;
    if (this.#undoCount * UNDO_WORDS === this.#undo.length) this.#growUndo();
    const at = this.#undoCount++ * UNDO_WORDS;
    this.#undo[at] = id;
    this.#undo[at + 1] = entries.a(id);
    this.#undo[at + 2] = entries.b(id);
    this.#undo[at + 3] = entries.c(id);
    this.#version++;
    if (this.#snapshotCount > 0) this.#recordHistory(id);
    entries.set(id, a, b, c);
  }

  /** Makes all changes so far permanent. */
  commit(): void {
    this.#undoCount = 0;
  }

  /** Undoes every `set` since the last commit, the newest first. */
  rollback(visit: RollbackVisitor): void {
    const entries = this.index.entries;
    while (this.#undoCount > 0) {
      const at = --this.#undoCount * UNDO_WORDS;
      const id = this.#undo[at]!;
      assert(id !== 0, "I3: an undo entry must have a valid key id");
      const oldA = this.#undo[at + 1]!;
      const oldB = this.#undo[at + 2]!;
      const oldC = this.#undo[at + 3]!;
      visit(id, entries.a(id), entries.b(id), entries.c(id), oldA, oldB, oldC);
      entries.set(id, oldA, oldB, oldC);
      this.#version++;
    }
  }

  snapshot(): IndexSnapshot {
    this.#snapshotCount++;
    return new IndexSnapshot(this, this.#version, this.#release);
  }

  /** Reads the words of the id, now or as of a snapshot, into `a`, `b` and `c`. */
  read(id: number, snapshot: IndexSnapshot | undefined): void {
    const entries = this.index.entries;
    this.a = entries.a(id);
    this.b = entries.b(id);
    this.c = entries.c(id);
    if (snapshot === undefined || snapshot.version === this.#version) return;
    assert(snapshot.open, "a snapshot must be open while it is read");
    let entry = this.#newestHistoryEntry.get(id);
    while (entry >= 0 && this.#historyVersions[entry]! > snapshot.version) {
      const at = entry * HISTORY_WORDS;
      this.a = this.#history[at + 1]!;
      this.b = this.#history[at + 2]!;
      this.c = this.#history[at + 3]!;
      entry = this.#history[at]! - 1;
    }
  }

  /** Shares the index with reader threads. It is shared again after each rebuild. */
  share(publish: PublishIndexChange): void {
    this.#publish = publish;
    this.index.share(publish);
  }

  /** Drops absent keys. Allowed only without snapshots and uncommitted changes. */
  rebuild(): void {
    assert(
      this.#snapshotCount === 0 && this.#undoCount === 0,
      "I2: cannot rebuild the index with open snapshots or uncommitted changes",
    );
    this.index = this.index.rebuild();
    if (this.#publish !== undefined) this.index.share(this.#publish);
  }

  #recordHistory(id: number): void {
    const entry = this.#historyCount++;
    if (entry * HISTORY_WORDS >= this.#history.length) this.#growHistory();
    const entries = this.index.entries;
    const at = entry * HISTORY_WORDS;
    this.#history[at] = this.#newestHistoryEntry.get(id) + 1;
    this.#history[at + 1] = entries.a(id);
    this.#history[at + 2] = entries.b(id);
    this.#history[at + 3] = entries.c(id);
    this.#historyVersions[entry] = this.#version;
    this.#newestHistoryEntry.set(id, entry);
    assert(this.#version > 0, "I1: the index version must be positive after a change");
  }

  readonly #release = (): void => {
    if (--this.#snapshotCount > 0) return;
    if (this.#historyCount > 0) {
      this.#historyCount = 0;
      this.#newestHistoryEntry = new IdTable();
      this.#history = new Uint32Array(0);
      this.#historyVersions = new Float64Array(0);
    }
    this.onNoSnapshots();
  };

  #growUndo(): void {
    const larger = new Uint32Array(this.#undo.length * 2);
    larger.set(this.#undo);
    this.#undo = larger;
  }

  #growHistory(): void {
    const capacity = Math.max(64, this.#historyVersions.length * 2);
    const history = new Uint32Array(capacity * HISTORY_WORDS);
    history.set(this.#history);
    this.#history = history;
    const versions = new Float64Array(capacity);
    versions.set(this.#historyVersions);
    this.#historyVersions = versions;
  }
}
