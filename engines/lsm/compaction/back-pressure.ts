// Step 2 of the write path (lsm.ts): stalls writers when background work does not keep up. There
// are three cases:
//
//  - Memtable nearly full: the previous memtable is not flushed yet, so each step of the flush
//    admits its share of the remaining space.
//  - Stopped: level 0 has twice the number of tables at which pacing begins, so writes wait for a
//    compaction.
//  - Paced: level 0 has at least SLOW_TABLES tables and more than the policy leaves there, or about
//    a third of the spare space (the disk space allowed for unmerged data) is used. Each step of
//    a compaction or a flush then admits writes up to a fraction of the bytes it has processed.
//
// Pacing needs no clock and no estimated rate: writers proceed in small steps, as the compaction
// does. So many writes wait briefly, instead of a few waiting for a long time. The fraction falls
// as the spare space fills up, and so converges on the rate at which merging keeps up with writing.
// Writers below that rate save up to a memtable of credit, so they do not wait while a job syncs
// its files, or while level 0 is on disk twice at the end of its merge.
//
// The longest waits come at the end of that merge. Not counting the part of level 0 that it has
// already copied would shorten them, but the store would then exceed its limit. Emptying level 1
// before the merge made them longer. Size-tiered levels above the last one would rewrite fewer
// bytes, but reads would check five more tables, and their merges would take a tenth more space.
//
// I3 (writes apply in call order) and I4 (no write waits for a job that has failed) refer to the
// invariants in lsm.ts.

import assert from "node:assert";
import { WriteBatch } from "../../batch.ts";
import type { EngineOptions, MaybePromise } from "../../engine.ts";
import type { EngineError } from "../../errors.ts";

interface PressureGauges {
  readonly level0Tables: number;
  /** The fraction of the spare space that unmerged data uses (compaction-plan.ts). */
  readonly spareUsage: number;
  readonly isCompacting: boolean;
}

interface PressureSettings {
  readonly memtableBytes: number;
  /** `runs` is the maximum number of tables that the policy leaves in level 0. */
  readonly policy: { readonly runs: number };
}

const SLOW_TABLES = 12;
/** The bytes of writes admitted per byte merged, when level 0 has too many tables. */
const LEVEL0_PACE = 1 / 4;
/**
 * As the used fraction of the spare space goes from `from` to `to`, the pace falls linearly from 1
 * to PACE_MIN. The space above `to` is left for the output of merges.
 */
const PACED_SPARE_USAGE = { from: 0.35, to: 0.6 };
const PACE_MIN = 1 / 32;
const SPARE_BATCH_BYTES_MAX = 2 * 1024 * 1024;

interface WaitingWrite {
  readonly batch: WriteBatch;
  readonly resolve: (done: MaybePromise<void>) => void;
  readonly reject: (error: unknown) => void;
}

export class BackPressure {
  readonly #options: EngineOptions;
  readonly #nextEventId: () => number;
  readonly #slowTables: number;
  readonly #creditBytesMax: number;
  readonly #waiting: WaitingWrite[] = [];
  /** A load in large batches would otherwise leave a buffer of garbage behind with each stall. */
  #spareBatch: WriteBatch | undefined;
  #mode: "free" | "paced" | "stopped" = "free";
  /** Whether writes can proceed immediately. This is the only check on the fast path. */
  isFree = true;
  /** The bytes of writes admitted per byte merged. */
  #pace = 1;
  #creditBytes = 0;
  #waitingSinceNs = 0;
  /** The event id of the current stall; 0 if no write is waiting. */
  #stallEventId = 0;
  stalls = 0;
  stallNs = 0;

  constructor(options: EngineOptions, nextEventId: () => number, settings: PressureSettings) {
    this.#options = options;
    this.#nextEventId = nextEventId;
    this.#slowTables = Math.max(SLOW_TABLES, settings.policy.runs + 1);
    this.#creditBytesMax = settings.memtableBytes;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Whether writes are paced, and have used up half of the credit that they can save. */
  get isBehind(): boolean {
    return this.#pace < 1 && this.#creditBytes < this.#creditBytesMax / 2;
  }

  /** Recomputes the mode and the pace from the current backlog of background work. */
  update({ level0Tables, spareUsage, isCompacting }: PressureGauges): void {
    const { from, to } = PACED_SPARE_USAGE;
    const paceBySpace = Math.max(PACE_MIN, 1 - Math.max(0, spareUsage - from) / (to - from));
    this.#pace = Math.min(paceBySpace, level0Tables >= this.#slowTables ? LEVEL0_PACE : 1);
    if (level0Tables >= 2 * this.#slowTables) this.#mode = "stopped";
    else this.#mode = this.#pace < 1 && isCompacting ? "paced" : "free";
    this.#updateFree();
  }

  /** Admits more writes, in proportion to the bytes that a job has processed. */
  credit(bytes: number): void {
    this.#creditBytes = Math.min(this.#creditBytesMax, this.#creditBytes + bytes * this.#pace);
  }

  /** Returns whether `length` bytes may be written now, and if so deducts them from the credit. */
  tryAdmit(length: number): boolean {
    if (this.#mode === "free") return true;
    if (this.#mode === "stopped" || this.#creditBytes <= 0) return false;
    this.#creditBytes -= length;
    return true;
  }

  /** Queues a stalled write. `fill` must copy the write's arguments into the batch. */
  wait(fill: (batch: WriteBatch) => void): Promise<void> {
    const batch = this.#spareBatch ?? new WriteBatch();
    this.#spareBatch = undefined;
    fill(batch);
    this.isFree = false;
    if (this.#waiting.length === 0) {
      const { clock, onEvent } = this.#options;
      this.#waitingSinceNs = clock.now();
      this.stalls++;
      this.#stallEventId = this.#nextEventId();
      onEvent({ kind: "stall", phase: "begin", id: this.#stallEventId });
    }
    return new Promise((resolve, reject) => this.#waiting.push({ batch, resolve, reject }));
  }

  /** Retries the waiting writes in order (I3), until `write` returns "wait". */
  resume(write: (batch: WriteBatch) => MaybePromise<void> | "wait"): void {
    if (this.#waiting.length === 0) return;
    let ended = 0;
    for (const { batch, resolve, reject } of this.#waiting) {
      try {
        const done = write(batch);
        if (done === "wait") break;
        resolve(done);
      } catch (error) {
        reject(error);
      }
      ended++;
      batch.clear();
      if (batch.buffer.bytes.length <= SPARE_BATCH_BYTES_MAX) this.#spareBatch = batch;
    }
    // Removing each write by itself would move the rest of a long queue each time.
    this.#waiting.splice(0, ended);
    if (this.#waiting.length === 0) this.#endWait();
  }

  /** Rejects the waiting writes, because the job that they are waiting for has failed (I4). */
  rejectWaiting(error: EngineError): void {
    for (const { reject } of this.#waiting.splice(0)) reject(error);
    this.#endWait();
    assert(this.#waiting.length === 0, "I4: writes are still waiting after all were rejected");
  }

  #updateFree(): void {
    this.isFree = this.#mode === "free" && this.#waiting.length === 0;
  }

  #endWait(): void {
    this.#updateFree();
    if (this.#stallEventId === 0) return;
    const { clock, onEvent } = this.#options;
    this.stallNs += clock.now() - this.#waitingSinceNs;
    onEvent({ kind: "stall", phase: "end", id: this.#stallEventId });
    this.#stallEventId = 0;
  }
}
