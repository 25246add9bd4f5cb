// Virtual time: a queue of events that run in order on one thread.
//
// Steps of `run`:
//  1. The event with the lowest (time, tie-breaker, sequence number) is removed. The tie-breaker is
//     random, so simultaneous events run in a different order for each seed.
//  2. Its callback runs.
//  3. If the callback may have left pending promises, the real event loop settles them by draining
//     the microtask queue. The simulator's own ("plain") events leave none, and skip this step.
//
// Invariants:
//  I1. Time never runs backwards.
//  I2. An event runs once, or never if it was cancelled.
//
// Step 3 costs 1 to 2 µs. It is needed because Node cannot report whether microtasks are left.
//
// Rejected alternatives:
//  - After a fixed number of `await`s, longer chains of promises would continue while time passes.
//  - Counting promises with `async_hooks` slows every promise of the process several times over.
//  - A context of `node:vm` has its own microtask queue, but native modules cannot be loaded into
//    it.

import assert from "node:assert";
import type { RandomStream } from "../../runtime.ts";
import { repeatAfterMicrotasks } from "./guard.ts";

/** A handle consists of the event's sequence number and, in the lowest bits, its slot. */
const SLOT_BITS = 20;
const SLOTS = 2 ** SLOT_BITS;

export type EventKind = "promises" | "plain";

export class Scheduler {
  readonly #random: RandomStream;
  #times = new Float64Array(1024);
  #tieBreakers = new Int32Array(1024);
  #sequences = new Float64Array(1024);
  readonly #callbacks: ((() => void) | undefined)[] = [];
  readonly #mayLeavePromises: boolean[] = [];
  readonly #freeSlots: number[] = [];
  /** A binary heap of slots, ordered by time, tie-breaker and sequence number. */
  #heap = new Int32Array(1024);
  #size = 0;
  #lastSequence = 0;
  #nowUs = 0;
  events = 0;

  constructor(random: RandomStream) {
    this.#random = random;
  }

  /** Microseconds since the start. */
  get nowUs(): number {
    return this.#nowUs;
  }

  get pending(): number {
    return this.#size;
  }

  /**
   * Runs the callback after `delayUs`, rounded to an integer. Pass `plain` as `kind` if the
   * callback leaves no pending promises. Returns a handle for `cancel`.
   */
  schedule(delayUs: number, callback: () => void, kind: EventKind = "promises"): number {
    return this.#add(delayUs, callback, kind, this.#random.nextInt32());
  }

  /**
   * Like `schedule`, for a callback that only reads the state of the simulation. It draws no random
   * number, so the other events of a seed are the same with and without it.
   */
  observe(delayUs: number, callback: () => void): number {
    return this.#add(delayUs, callback, "promises", 0);
  }

  #add(delayUs: number, callback: () => void, kind: EventKind, tieBreaker: number): number {
    assert(delayUs >= 0, "cannot schedule an event in the past (invariant I1)");
    const slot = this.#freeSlots.pop() ?? this.#callbacks.length;
    assert(slot < SLOTS, `at most ${SLOTS} events can be pending at a time`);
    if (slot >= this.#times.length) this.#grow();
    this.#times[slot] = this.#nowUs + Math.round(delayUs);
    this.#tieBreakers[slot] = tieBreaker;
    this.#sequences[slot] = ++this.#lastSequence;
    this.#callbacks[slot] = callback;
    this.#mayLeavePromises[slot] = kind === "promises";
    this.#siftUp(this.#size++, slot);
    return this.#lastSequence * SLOTS + slot;
  }

  /** Does nothing when the event has already run or was cancelled. */
  cancel(handle: number): void {
    const slot = handle % SLOTS;
    if (this.#sequences[slot] !== Math.floor(handle / SLOTS)) return;
    // The slot remains in the heap until its time.
    this.#callbacks[slot] = undefined;
  }

  /**
   * Runs all events up to `untilUs` and advances the time to it. Stops early if `isDone` returns
   * true after an event.
   */
  run(untilUs: number, isDone: () => boolean = () => false): Promise<void> {
    let hasRunEvent = false;
    return repeatAfterMicrotasks(() => {
      if (hasRunEvent && isDone()) return false;
      hasRunEvent = true;
      return this.#runUntilPromises(untilUs, isDone);
    });
  }

  /** Returns true after an event that may have left pending promises, and false at the end. */
  #runUntilPromises(untilUs: number, isDone: () => boolean): boolean {
    while (this.#size > 0 && this.#times[this.#heap[0]!]! <= untilUs) {
      const slot = this.#popMin();
      const callback = this.#callbacks[slot];
      this.#release(slot);
      if (callback === undefined) continue;
      assert(this.#times[slot]! >= this.#nowUs, "time must not run backwards (invariant I1)");
      this.#nowUs = this.#times[slot]!;
      this.events++;
      const mayLeavePromises = this.#mayLeavePromises[slot]!;
      callback();
      if (mayLeavePromises) return true;
      if (isDone()) return false;
    }
    this.#nowUs = Math.max(this.#nowUs, untilUs);
    return false;
  }

  #release(slot: number): void {
    this.#callbacks[slot] = undefined;
    this.#sequences[slot] = 0;
    this.#freeSlots.push(slot);
  }

  #isBefore(a: number, b: number): boolean {
    const times = this.#times;
    if (times[a] !== times[b]) return times[a]! < times[b]!;
    if (this.#tieBreakers[a] !== this.#tieBreakers[b])
      return this.#tieBreakers[a]! < this.#tieBreakers[b]!;
    return this.#sequences[a]! < this.#sequences[b]!;
  }

  #siftUp(from: number, slot: number): void {
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      const above = this.#heap[parent]!;
      if (!this.#isBefore(slot, above)) break;
      this.#heap[at] = above;
      at = parent;
    }
    this.#heap[at] = slot;
  }

  #popMin(): number {
    const heap = this.#heap;
    const first = heap[0]!;
    const moved = heap[--this.#size]!;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= this.#size) break;
      if (child + 1 < this.#size && this.#isBefore(heap[child + 1]!, heap[child]!)) child++;
      if (!this.#isBefore(heap[child]!, moved)) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = moved;
    return first;
  }

  #grow(): void {
    const capacity = this.#times.length * 2;
    const times = new Float64Array(capacity);
    times.set(this.#times);
    this.#times = times;
    const tieBreakers = new Int32Array(capacity);
    tieBreakers.set(this.#tieBreakers);
    this.#tieBreakers = tieBreakers;
    const sequences = new Float64Array(capacity);
    sequences.set(this.#sequences);
    this.#sequences = sequences;
    const heap = new Int32Array(capacity);
    heap.set(this.#heap);
    this.#heap = heap;
  }
}
