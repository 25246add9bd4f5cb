// Keeps the slowest operations of a run in fixed memory, without allocating per operation.

import type { TimedOperation } from "./tail-attribution.ts";

/** The numbers per operation: latency, intended start, send time, and 1 for a read. */
const FIELDS = 4;
const TIMELINE_PARTS = 200;
const FIRST_PART_NS = 1e4;

function readOperation(values: Float64Array, index: number): TimedOperation {
  const at = index * FIELDS;
  const intendedNs = values[at + 1]!;
  const doneNs = intendedNs + values[at]!;
  const sentNs = Math.min(values[at + 2]!, doneNs);
  return { intendedNs, sentNs, doneNs, isRead: values[at + 3] === 1 };
}

function copyOperation(values: Float64Array, from: number, to: number): void {
  for (let i = 0; i < FIELDS; i++) values[to * FIELDS + i] = values[from * FIELDS + i]!;
}

export class SlowestKept {
  count = 0;
  readonly #startNs: number;
  readonly #capacity: number;
  /**
   * A binary heap with the fastest operation at its root. Unlike a list that is sorted when it is
   * full, it never causes a pause of its own. Empty places have a latency of -1.
   */
  readonly #heap: Float64Array;
  /** The slowest operation of each part of the run. Parts double in length as the run goes on. */
  readonly #parts = new Float64Array(TIMELINE_PARTS * FIELDS).fill(-1);
  #partNs = FIRST_PART_NS;

  constructor(startNs: number, heap: Float64Array) {
    this.#startNs = startNs;
    this.#heap = heap;
    this.#capacity = heap.length / FIELDS;
  }

  /** Allocates the memory for `capacity` operations, which should precede the measurement. */
  static allocate(capacity: number): Float64Array {
    return new Float64Array(capacity * FIELDS).fill(-1);
  }

  add(intendedNs: number, sentNs: number, doneNs: number, isRead: boolean): void {
    this.count++;
    const latencyNs = doneNs - intendedNs;
    const offsetNs = Math.max(0, intendedNs - this.#startNs);
    while (offsetNs / this.#partNs >= TIMELINE_PARTS) this.#mergeParts();
    const parts = this.#parts;
    const part = Math.floor(offsetNs / this.#partNs) * FIELDS;
    if (latencyNs > parts[part]!) {
      parts[part] = latencyNs;
      parts[part + 1] = intendedNs;
      parts[part + 2] = sentNs;
      parts[part + 3] = isRead ? 1 : 0;
    }
    const heap = this.#heap;
    if (latencyNs <= heap[0]!) return;
    let index = 0;
    for (let child = 1; child < this.#capacity; child = 2 * index + 1) {
      const hasSibling = child + 1 < this.#capacity;
      if (hasSibling && heap[(child + 1) * FIELDS]! < heap[child * FIELDS]!) child++;
      if (heap[child * FIELDS]! >= latencyNs) break;
      copyOperation(heap, child, index);
      index = child;
    }
    heap[index * FIELDS] = latencyNs;
    heap[index * FIELDS + 1] = intendedNs;
    heap[index * FIELDS + 2] = sentNs;
    heap[index * FIELDS + 3] = isRead ? 1 : 0;
  }

  listSlowest(): TimedOperation[] {
    return listOperations(this.#heap);
  }

  listTimeline(): TimedOperation[] {
    return listOperations(this.#parts);
  }

  #mergeParts(): void {
    const parts = this.#parts;
    for (let i = 0; i < TIMELINE_PARTS; i += 2) {
      copyOperation(parts, parts[i * FIELDS]! >= parts[(i + 1) * FIELDS]! ? i : i + 1, i / 2);
    }
    parts.fill(-1, parts.length / 2);
    this.#partNs *= 2;
  }
}

function listOperations(values: Float64Array): TimedOperation[] {
  const operations: TimedOperation[] = [];
  for (let i = 0; i < values.length / FIELDS; i++) {
    if (values[i * FIELDS]! >= 0) operations.push(readOperation(values, i));
  }
  return operations;
}
