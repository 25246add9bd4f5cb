// The key index with undo for failed writes, and with snapshots.
//
// A key's entry has three integer words, `a`, `b` and `c`, that locate its newest value; word `a`
// is 0 if the key is absent. Old words are kept only as long as they may be needed:
//
//   undo     the words before each change since the last `commit`, newest first on `rollback`
//   history  the words that open snapshots see, if they have changed since (history.ts)
//
// Invariants:
//  I1. `version` grows by one with every change.
//  I2. A rebuild keeps every key that has a value, now or in an open snapshot.
//  I3. Rolling back restores the words, in reverse order, to what they were at the last commit.

import assert from "node:assert";
import type { Snapshot } from "../../engine.ts";
import { History } from "./history.ts";
import { KeyIndex, type PublishIndexChange } from "./key-index.ts";

/** The number of 32-bit words in an undo entry: id, a, b, c. */
const UNDO_WORDS = 4;

export class IndexSnapshot implements Snapshot {
  readonly version: number;
  /** The index that this snapshot belongs to. */
  readonly owner: VersionedIndex;
  readonly #release: (version: number) => void;
  open = true;

  constructor(owner: VersionedIndex, version: number, release: (version: number) => void) {
    this.owner = owner;
    this.version = version;
    this.#release = release;
  }

  close(): void {
    if (!this.open) return;
    this.open = false;
    this.#release(this.version);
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
  readonly history = new History();
  #publish: PublishIndexChange | undefined;
  /** Called after a snapshot with this version was closed. */
  onRelease: (version: number) => void = () => {};
  /** The words found by the last `read`. */
  a = 0;
  b = 0;
  c = 0;

  get hasSnapshots(): boolean {
    return this.history.hasSnapshots;
  }

  /** Whether there are changes since the last commit, which can be rolled back. */
  get hasUndo(): boolean {
    return this.#undoCount > 0;
  }

  /** Whether nothing has changed since the snapshot was taken. */
  isCurrent(snapshot: IndexSnapshot): boolean {
    return snapshot.version === this.#version;
  }

  /** Whether no reader and no rollback can see anything but the current state. */
  get hasOneState(): boolean {
    return this.history.oldestVersion >= this.#version && !this.hasUndo;
  }

  /** The memory of tables, entries and history in bytes. */
  get memoryBytes(): number {
    return this.index.memoryBytes + this.index.entries.memoryBytes + this.history.memoryBytes;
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
    if (this.history.hasSnapshots) this.history.record(entries, id, this.#version);
    entries.set(id, a, b, c);
  }

  /** Makes all changes so far permanent. */
  commit(): void {
    this.#undoCount = 0;
  }

  /** Undoes every `set` since the last commit, the newest first. */
  rollback(visit: RollbackVisitor): void {
    const entries = this.index.entries;
    // A snapshot must not read the location of an undone write, because the log reuses it.
    this.history.truncate(this.#version - this.#undoCount);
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

  /** Takes a snapshot of the current state, or another one of the state of the open `source`. */
  snapshot(source?: IndexSnapshot): IndexSnapshot {
    const version = source === undefined ? this.#version : source.version;
    this.history.addSnapshot(version);
    return new IndexSnapshot(this, version, this.#release);
  }

  /** Reads the words of the id, now or as of a snapshot, into `a`, `b` and `c`. */
  read(id: number, snapshot: IndexSnapshot | undefined): void {
    const entries = this.index.entries;
    this.a = entries.a(id);
    this.b = entries.b(id);
    this.c = entries.c(id);
    if (snapshot === undefined || snapshot.version === this.#version) return;
    assert(snapshot.open, "a snapshot must be open while it is read");
    const at = this.history.find(id, snapshot.version);
    if (at < 0) return;
    const { words } = this.history;
    this.a = words[at]!;
    this.b = words[at + 1]!;
    this.c = words[at + 2]!;
  }

  /** Shares the index with reader threads. It is shared again after each rebuild. */
  share(publish: PublishIndexChange): void {
    this.#publish = publish;
    this.index.share(publish);
  }

  /** Drops the keys that no reader sees, and renumbers the others. Requires a commit first. */
  rebuild(): void {
    assert(!this.hasUndo, "I3: cannot rebuild the index with uncommitted changes");
    const { history } = this;
    const { entries } = this.index;
    history.prune();
    const fresh = this.index.rebuild((id) => entries.a(id) !== 0 || history.hasValue(id)); // I2
    history.prune((id) => fresh.find(entries.keyView(id)));
    this.index = fresh;
    if (this.#publish !== undefined) fresh.share(this.#publish);
  }

  readonly #release = (version: number): void => {
    this.history.removeSnapshot(version);
    this.onRelease(version);
  };

  #growUndo(): void {
    const larger = new Uint32Array(this.#undo.length * 2);
    larger.set(this.#undo);
    this.#undo = larger;
  }
}
