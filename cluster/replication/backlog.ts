// The in-memory list of the hints that this node holds for one target node, with their counters.
// hint-store.ts stores the hints on disk.
//
// Invariants:
//  I1. stored = delivered + expired + superseded + pending, after every change.
//  I2. Hints are ordered by the time at which their key was first hinted. Storing another hint for
//      the same key does not change its position.

import assert from "node:assert";
import type { NodeId } from "../runtime.ts";

/**
 * The reason why a hint was removed.
 *
 * - `delivered`: the target has the versions.
 * - `expired`: the target was down for too long, or is gone. All other owners of the key have the
 *   versions, and anti-entropy will copy them to the target.
 * - `superseded`: it was replaced, by a newer hint for the same key and target, by hints for the
 *   key's new owners, or by a hint on another node.
 */
export type HintOutcome = "delivered" | "expired" | "superseded";

/** Hint counters since the node started. */
export interface HintCounters {
  /** Hints loaded at startup or stored since. Each new hint for the same key counts again. */
  readonly stored: number;
  readonly delivered: number;
  readonly expired: number;
  readonly superseded: number;
  readonly pending: number;
  /** Writes for which no hint was stored because a limit had been reached. */
  readonly refused: number;
  /**
   * The size of the pending hints: their names (target, keyspace and key), plus the versions that
   * this node stores only because of these hints.
   */
  readonly bytes: number;
}

export interface StoredHint {
  readonly sinceMs: number;
  /** The size of the versions that this node stores only because of the hint. */
  copyBytes: number;
  /** A sequence number that changes each time a hint is stored for the key. */
  sequence: number;
  /** The number of in-flight writes that are storing the hint's versions. */
  writes: number;
}

export const ZERO_HINT_COUNTERS: HintCounters = {
  stored: 0,
  delivered: 0,
  expired: 0,
  superseded: 0,
  pending: 0,
  refused: 0,
  bytes: 0,
};

export class Backlog {
  readonly #target: NodeId;
  /** The hints, keyed by keyspace and key as formatted in hint-store.ts. */
  #hints = new Map<string, StoredHint>();
  readonly #counts = { stored: 0, delivered: 0, expired: 0, superseded: 0, refused: 0 };
  #bytes = 0;
  /** The counters as they were last reported. */
  #lastReported = ZERO_HINT_COUNTERS;

  constructor(target: NodeId) {
    this.#target = target;
  }

  get size(): number {
    return this.#hints.size;
  }

  get counters(): HintCounters {
    return { ...this.#counts, bytes: this.#bytes, pending: this.#hints.size };
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Returns the change in the counters since the last call, or undefined if nothing has changed.
   */
  takeChanges(): HintCounters | undefined {
    const current = this.counters;
    const previous = this.#lastReported;
    const changes = {
      stored: current.stored - previous.stored,
      delivered: current.delivered - previous.delivered,
      expired: current.expired - previous.expired,
      superseded: current.superseded - previous.superseded,
      refused: current.refused - previous.refused,
    };
    if (Object.values(changes).every((count) => count === 0)) return undefined;
    this.#lastReported = current;
    return { ...changes, pending: current.pending, bytes: current.bytes };
  }

  /** The time at which the oldest hint was stored, or undefined if there are no hints. */
  get sinceMs(): number | undefined {
    return this.#hints.values().next().value?.sinceMs;
  }

  get(key: string): StoredHint | undefined {
    return this.#hints.get(key);
  }

  /** Returns all hints in order (I2). Hints may be added and removed during the iteration. */
  entries(): MapIterator<[string, StoredHint]> {
    return this.#hints.entries();
  }

  /** @param sinceMs ignored if the key already has a hint */
  add(key: string, sinceMs: number, copyBytes: number, sequence: number): StoredHint {
    this.#counts.stored++;
    let hint = this.#hints.get(key);
    if (hint === undefined) {
      hint = { sinceMs, copyBytes, sequence, writes: 0 };
      this.#hints.set(key, hint);
      this.#bytes += this.computeHintBytes(key, copyBytes);
    } else {
      this.#counts.superseded++;
      this.#bytes += copyBytes - hint.copyBytes;
      hint.copyBytes = copyBytes;
      hint.sequence = sequence;
    }
    this.#checkCounters();
    return hint;
  }

  remove(key: string, outcome: HintOutcome): void {
    const hint = this.#hints.get(key);
    assert(hint !== undefined, "I1: only a pending hint can be removed");
    this.#hints.delete(key);
    this.#bytes -= this.computeHintBytes(key, hint.copyBytes);
    this.#counts[outcome]++;
    this.#checkCounters();
  }

  /** Returns the size of a hint: its name, plus the versions that are stored only because of it. */
  computeHintBytes(key: string, copyBytes: number): number {
    return this.#target.length + key.length + copyBytes;
  }

  countRefusal(): void {
    this.#counts.refused++;
  }

  /** Restores the order by age after hints were added in another order. */
  sort(): void {
    const sorted = [...this.#hints].sort(([, a], [, b]) => a.sinceMs - b.sinceMs);
    this.#hints = new Map(sorted);
  }

  #checkCounters(): void {
    const { stored, delivered, expired, superseded } = this.#counts;
    const ended = delivered + expired + superseded;
    assert(
      stored === ended + this.#hints.size,
      "I1: stored hints must equal removed plus pending hints",
    );
  }
}

export function addHintCounters(a: HintCounters, b: HintCounters): HintCounters {
  return {
    stored: a.stored + b.stored,
    delivered: a.delivered + b.delivered,
    expired: a.expired + b.expired,
    superseded: a.superseded + b.superseded,
    pending: a.pending + b.pending,
    refused: a.refused + b.refused,
    bytes: a.bytes + b.bytes,
  };
}

/**
 * Emitted about once a second for each node whose hints have changed. The counts cover the time
 * since the previous event; `pending` and `bytes` are current values.
 */
export interface HintsEvent extends HintCounters {
  readonly kind: "hints";
  readonly atMs: number;
  /** The target of the hints. */
  readonly node: NodeId;
}
