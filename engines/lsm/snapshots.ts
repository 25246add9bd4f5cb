// A snapshot sees the writes up to its sequence number. While it is open, the memtable keeps the
// records that it can see, and so does a compaction.

import type { Snapshot } from "../engine.ts";

export class LsmSnapshot implements Snapshot {
  readonly sequence: number;
  readonly owner: SnapshotList;
  open = true;
  /** The position in the list of its owner. */
  index = 0;

  constructor(owner: SnapshotList, sequence: number) {
    this.owner = owner;
    this.sequence = sequence;
  }

  close(): void {
    if (!this.open) return;
    this.open = false;
    this.owner.release(this);
  }
}

export class SnapshotList {
  /** Every scan adds and removes a snapshot, which would make a Set rehash itself. */
  readonly #open: LsmSnapshot[] = [];

  get isEmpty(): boolean {
    return this.#open.length === 0;
  }

  take(sequence: number): LsmSnapshot {
    const snapshot = new LsmSnapshot(this, sequence);
    snapshot.index = this.#open.push(snapshot) - 1;
    return snapshot;
  }

  release(snapshot: LsmSnapshot): void {
    const last = this.#open.pop()!;
    if (last === snapshot) return;
    last.index = snapshot.index;
    this.#open[last.index] = last;
  }

  /** The sequence number of the oldest open snapshot; Infinity if there is none. */
  get oldest(): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const { sequence } of this.#open) if (sequence < oldest) oldest = sequence;
    return oldest;
  }

  /** Returns the distinct sequence numbers of the open snapshots, in ascending order. */
  listSequences(): number[] {
    return [...new Set(this.#open.map(({ sequence }) => sequence))].sort((a, b) => a - b);
  }
}

/**
 * Returns whether the sorted array `sequences` has a value that is at least `from` and less than
 * `to`.
 */
export function hasSequenceBetween(
  sequences: readonly number[],
  from: number,
  to: number,
): boolean {
  let low = 0;
  let high = sequences.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sequences[middle]! < from) low = middle + 1;
    else high = middle;
  }
  return low < sequences.length && sequences[low]! < to;
}
