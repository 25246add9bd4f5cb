// Keeps writers from outrunning asynchronous work that reclaims space, such as a snapshot file.
//
// That work advances only between turns of the event loop, and a loop of `await put` never reaches
// the next turn unless a write returns a promise. So the work gives the writers credit, in bytes,
// as it advances. A write beyond the credit is applied as usual, but its acknowledgement waits for
// more credit. Many writes thus wait for one step each, and none for the entire work.
//
// Invariants:
//  I1. Writes wait only while work is running, so they resume even if the work fails.

import type { EngineOptions } from "../../engine.ts";

export class WritePacer {
  readonly #options: Pick<EngineOptions, "clock" | "onEvent">;
  readonly #nextEventId: () => number;
  #runningCount = 0;
  #creditBytes = 0;
  #resume: () => void = () => {};
  #waitStartNs = 0;
  /** All waits for one piece of work count as one stall. This is its event's id, or 0. */
  #stallEventId = 0;
  /** What acknowledgements must wait for; undefined while writers have credit. Never rejects. */
  resumed: Promise<void> | undefined;
  stalls = 0;
  stallNs = 0;

  constructor(options: Pick<EngineOptions, "clock" | "onEvent">, nextEventId: () => number) {
    this.#options = options;
    this.#nextEventId = nextEventId;
  }

  get isPacing(): boolean {
    return this.#runningCount > 0;
  }

  /** Paces the writers while `work` runs. They begin with `creditBytes`, unless already paced. */
  async run<T>(creditBytes: number, work: () => Promise<T>): Promise<T> {
    if (this.#runningCount++ === 0) this.#creditBytes = creditBytes;
    try {
      return await work();
    } finally {
      if (--this.#runningCount === 0) this.#endStall();
    }
  }

  /** Counts bytes that are about to be written. */
  charge(bytes: number): void {
    if (!this.isPacing) return; // I1
    this.#creditBytes -= bytes;
    if (this.#creditBytes >= 0 || this.resumed !== undefined) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.resumed = promise;
    this.#resume = resolve;
    this.#waitStartNs = this.#options.clock.now();
    if (this.#stallEventId !== 0) return;
    this.stalls++;
    this.#stallEventId = this.#nextEventId();
    this.#options.onEvent({ kind: "stall", phase: "begin", id: this.#stallEventId });
  }

  /** Lets the writers write this many more bytes. */
  credit(bytes: number): void {
    this.#creditBytes += bytes;
    if (this.#creditBytes >= 0) this.#endWait();
  }

  #endStall(): void {
    this.#endWait();
    const id = this.#stallEventId;
    this.#stallEventId = 0;
    if (id !== 0) this.#options.onEvent({ kind: "stall", phase: "end", id });
  }

  #endWait(): void {
    if (this.resumed === undefined) return;
    this.stallNs += this.#options.clock.now() - this.#waitStartNs;
    this.resumed = undefined;
    this.#resume();
  }
}
