// Intervals of time: a bounded log to collect them, and a set that measures overlaps.

import { findPartitionPoint } from "../../../engines/partition-point.ts";

export type Interval = readonly [startNs: number, endNs: number];

/** Returns the number of values in an ascending list that are at most `limit`. */
export function countAtMost(ascending: readonly number[], limit: number): number {
  return findPartitionPoint(ascending, (value) => value <= limit);
}

/** The union of intervals. */
export class IntervalSet {
  readonly #startsNs: number[] = [];
  readonly #endsNs: number[] = [];
  /** The total length of the intervals before each one. */
  readonly #beforeNs: number[] = [];

  constructor(...lists: readonly (readonly Interval[])[]) {
    let totalNs = 0;
    for (const [startNs, endNs] of lists.flat().sort((a, b) => a[0] - b[0])) {
      const lastEndNs = this.#endsNs.at(-1) ?? Number.NEGATIVE_INFINITY;
      const fromNs = Math.max(startNs, lastEndNs);
      if (endNs <= fromNs) continue;
      this.#startsNs.push(fromNs);
      this.#endsNs.push(endNs);
      this.#beforeNs.push(totalNs);
      totalNs += endNs - fromNs;
    }
  }

  /** Returns how much of the time from `fromNs` to `toNs` lies in the set. */
  measureOverlap(fromNs: number, toNs: number): number {
    return toNs > fromNs ? this.#measureUpTo(toNs) - this.#measureUpTo(fromNs) : 0;
  }

  #measureUpTo(ns: number): number {
    const i = countAtMost(this.#startsNs, ns) - 1;
    return i < 0 ? 0 : this.#beforeNs[i]! + Math.min(ns, this.#endsNs[i]!) - this.#startsNs[i]!;
  }
}

/** A stretch of time, and how much of it a pause took. */
export type Pause = readonly [startNs: number, endNs: number, pausedNs: number];

const PAUSES_MAX = 2 ** 19;

/** Collects pauses without allocating. When it is full, it drops the shorter ones. */
export class PauseLog {
  /** Pauses of at most this length were dropped; 0 if the log is complete. */
  droppedUpToNs = 0;
  /** Three numbers per pause. The system provides the pages only when they are written. */
  readonly #values: Float64Array;
  #length = 0;

  constructor(capacity = PAUSES_MAX) {
    this.#values = new Float64Array(3 * capacity);
  }

  add(startNs: number, endNs: number, pausedNs = endNs - startNs): void {
    if (pausedNs <= this.droppedUpToNs) return;
    const values = this.#values;
    values[this.#length++] = startNs;
    values[this.#length++] = endNs;
    values[this.#length++] = pausedNs;
    while (this.#length === values.length) this.#dropShortest();
  }

  listPauses(): Pause[] {
    const values = this.#values;
    return Array.from({ length: this.#length / 3 }, (_, i) => {
      return [values[3 * i]!, values[3 * i + 1]!, values[3 * i + 2]!];
    });
  }

  listIntervals(): Interval[] {
    return this.listPauses().map(([startNs, endNs]) => [startNs, endNs]);
  }

  /** Drops the pauses up to the mean length, which takes two passes and no sorting. */
  #dropShortest(): void {
    const values = this.#values;
    let totalNs = 0;
    for (let i = 2; i < values.length; i += 3) totalNs += values[i]!;
    this.droppedUpToNs = Math.ceil(totalNs / (values.length / 3));
    this.#length = 0;
    for (let i = 0; i < values.length; i += 3) {
      if (values[i + 2]! <= this.droppedUpToNs) continue;
      values.copyWithin(this.#length, i, i + 3);
      this.#length += 3;
    }
  }
}
