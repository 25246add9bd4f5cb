// The hints that a node keeps for one other node, in memory, with their counters. The hints on disk
// are in hint-store.ts.
//
// Invariants:
//  I1. stored = delivered + expired + superseded + pending, after every change.
//  I2. Hints are in the order in which their keys were first kept; keeping a key again does not
//      move it.

import assert from "node:assert";
import type { NodeId } from "../runtime.ts";

/**
 * How a hint ended.
 *
 * - `delivered`: the target has the versions.
 * - `expired`: the target was down for too long. All other owners of the key have the versions, and
 *   anti-entropy brings them to the target.
 * - `superseded`: another hint replaced it: a newer one of the same key for the same target, or
 *   those for the key's new owners.
 */
export type HintEnd = "delivered" | "expired" | "superseded";

/** Counts since the node started. */
export interface HintAccount {
  /** Hints left by an earlier run, or kept by this one; keeping a key again counts again. */
  readonly stored: number;
  readonly delivered: number;
  readonly expired: number;
  readonly superseded: number;
  readonly pending: number;
  /** Writes without a hint, since a limit was reached. */
  readonly refused: number;
  /** The size of pending hints: names, and versions that are only here because of them. */
  readonly bytes: number;
}

export interface KeptHint {
  readonly sinceMs: number;
  copyBytes: number;
  /** A new number each time that the key is kept. */
  addition: number;
  /** Running writes that store the versions of the hint. */
  writes: number;
}

export const NO_HINTS: HintAccount = {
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
  /** Hints by key, as `textOf` gives it. */
  #hints = new Map<string, KeptHint>();
  #stored = 0;
  #refused = 0;
  #bytes = 0;
  readonly #ended: Record<HintEnd, number> = { delivered: 0, expired: 0, superseded: 0 };
  /** The account reported last. */
  #told = NO_HINTS;

  constructor(target: NodeId) {
    this.#target = target;
  }

  get size(): number {
    return this.#hints.size;
  }

  get account(): HintAccount {
    const pending = this.#hints.size;
    const counts = { stored: this.#stored, refused: this.#refused, bytes: this.#bytes };
    return { ...this.#ended, ...counts, pending };
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the change of the account since the last call; undefined for none. */
  news(): HintAccount | undefined {
    const [now, told] = [this.account, this.#told];
    const news = {
      stored: now.stored - told.stored,
      delivered: now.delivered - told.delivered,
      expired: now.expired - told.expired,
      superseded: now.superseded - told.superseded,
      refused: now.refused - told.refused,
    };
    if (Object.values(news).every((count) => count === 0)) return undefined;
    this.#told = now;
    return { ...news, pending: now.pending, bytes: now.bytes };
  }

  /** The time of the oldest hint; undefined without hints. */
  get sinceMs(): number | undefined {
    return this.#hints.values().next().value?.sinceMs;
  }

  get(key: string): KeptHint | undefined {
    return this.#hints.get(key);
  }

  /** Returns all hints in order (I2). Hints may be added and removed during the iteration. */
  entries(): MapIterator<[string, KeptHint]> {
    return this.#hints.entries();
  }

  /** @param sinceMs used only for a new key */
  add(key: string, sinceMs: number, copyBytes: number, addition: number): KeptHint {
    this.#stored++;
    let kept = this.#hints.get(key);
    if (kept === undefined) {
      kept = { sinceMs, copyBytes, addition, writes: 0 };
      this.#hints.set(key, kept);
      this.#bytes += this.bytesOf(key, copyBytes);
    } else {
      this.#ended.superseded++;
      this.#bytes += copyBytes - kept.copyBytes;
      kept.copyBytes = copyBytes;
      kept.addition = addition;
    }
    this.#check();
    return kept;
  }

  remove(key: string, end: HintEnd): void {
    const kept = this.#hints.get(key);
    assert(kept !== undefined, "I1: what ends was there");
    this.#hints.delete(key);
    this.#bytes -= this.bytesOf(key, kept.copyBytes);
    this.#ended[end]++;
    this.#check();
  }

  /** Returns the size of a hint: its name, and versions that are only here because of it. */
  bytesOf(key: string, copyBytes: number): number {
    return this.#target.length + key.length + copyBytes;
  }

  refuse(): void {
    this.#refused++;
  }

  /** Restores the order by age after hints were added in another order. */
  sort(): void {
    const sorted = [...this.#hints].sort(([, a], [, b]) => a.sinceMs - b.sinceMs);
    this.#hints = new Map(sorted);
  }

  #check(): void {
    const { delivered, expired, superseded } = this.#ended;
    const ended = delivered + expired + superseded;
    assert(this.#stored === ended + this.#hints.size, "I1: the account is even");
  }
}

export function addAccounts(a: HintAccount, b: HintAccount): HintAccount {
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
 * Reported about once a second for each node whose hints have changed. The counts are those since
 * the last event; `pending` and `bytes` are current.
 */
export interface HintsEvent extends HintAccount {
  readonly kind: "hints";
  readonly atMs: number;
  /** The target of the hints. */
  readonly node: NodeId;
}
