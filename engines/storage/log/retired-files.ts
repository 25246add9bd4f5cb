// Keeps the files that a merge or a snapshot file has replaced, each for as long as a reader may
// need it. A file is known by its slot, which is word `a` of the index entries that point into it.
//
// Invariants:
//  I1. Neither the index nor an undo entry points into a retired file. So only the snapshots that
//      were open when it was retired can read it.

import type { VersionRange } from "../index/history.ts";
import type { VersionedIndex } from "../index/versioned-index.ts";

interface RetiredFile {
  readonly slot: number;
  readonly sizeBytes: number;
  /** The versions of the snapshots that may read the file; undefined if there are none. */
  readonly readers: VersionRange | undefined;
}

export class RetiredFiles {
  readonly #versions: VersionedIndex;
  readonly #remove: (slot: number) => void;
  #files: RetiredFile[] = [];
  /** The slots of each running `hold`. */
  readonly #holds = new Set<readonly number[]>();
  /** No snapshot with this version or a later one reads a retired file. */
  #readUntil = 0;

  /** `remove` is called once for each retired file, when nothing reads it any more. */
  constructor(versions: VersionedIndex, remove: (slot: number) => void) {
    this.#versions = versions;
    this.#remove = remove;
    versions.onRelease = (version) => {
      if (version < this.#readUntil) this.#removeUnread();
    };
  }

  get sizeBytes(): number {
    return this.#files.reduce((sum, file) => sum + file.sizeBytes, 0);
  }

  /** Retires a file that the manifest does not list any more (I1). */
  add(slot: number, sizeBytes: number): void {
    const readers = this.#versions.history.takeFileReaders(slot);
    const file = { slot, sizeBytes, readers };
    if (this.#isRead(file)) this.#files.push(file);
    else this.#remove(slot);
    this.#readUntil = Math.max(this.#readUntil, readers?.until ?? 0);
  }

  /** Keeps the files in these slots while `read` runs, which reads them without the index. */
  async hold<T>(slots: readonly number[], read: () => Promise<T>): Promise<T> {
    this.#holds.add(slots);
    try {
      return await read();
    } finally {
      this.#holds.delete(slots);
      this.#removeUnread();
    }
  }

  /**
   * Removes the files that only snapshots need, because a closed engine is not read. A reader that
   * ends later must not remove anything, since the folder may then have another owner.
   */
  close(): void {
    for (const { slot } of this.#files.splice(0)) if (!this.#isHeld(slot)) this.#remove(slot);
  }

  #removeUnread(): void {
    const files = this.#files;
    this.#files = [];
    for (const file of files) {
      if (this.#isRead(file)) this.#files.push(file);
      else this.#remove(file.slot);
    }
  }

  #isRead({ slot, readers }: RetiredFile): boolean {
    const { history } = this.#versions;
    if (readers !== undefined && history.hasSnapshotBetween(readers.from, readers.until)) {
      return true;
    }
    return this.#isHeld(slot);
  }

  #isHeld(slot: number): boolean {
    return this.#holds.values().some((slots) => slots.includes(slot));
  }
}
