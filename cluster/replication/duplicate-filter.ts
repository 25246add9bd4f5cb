// Detects duplicate datagrams. Without this, one copy of a write could be rejected and reported as
// `not-done` while the other copy takes effect.
//
// Each sender has a sliding window over the sequence numbers of its requests (request-table.ts),
// like the anti-replay window of IPsec (RFC 4303, section 3.4.3). The window's bitmap is a ring of
// 32-bit words, which is never shifted (RFC 6479):
//  1. A sequence number above the highest so far advances the window, and is new.
//  2. A sequence number inside the window is new if its bit is not set yet.
//  3. A sequence number below the window counts as a duplicate. To the sender, the message appears
//     lost.
//
// A sender that restarts under the same name continues from a new random sequence number, which may
// be lower. A sequence number far from all earlier ones therefore belongs to a new incarnation of
// the sender, which gets its own window. The windows of recent incarnations are kept, because
// duplicates of their messages may still arrive.
//
// Invariants:
//  I1. A duplicate is detected if its sender is among the last SENDERS_MAX, its incarnation is
//      among that sender's last INCARNATIONS_MAX, and the incarnation has advanced by fewer than
//      `incarnationGap` sequence numbers since. Any other duplicate counts as a new message.
//  I2. A new message is mistaken for a duplicate in only two cases: it arrives after a message that
//      is a full window ahead of it; or its sender restarted less than `incarnationGap` below its
//      last sequence number, and has not caught up yet.

import assert from "node:assert";
import { getRequestSequence } from "./request-table.ts";

const SENDERS_MAX = 512;
const INCARNATIONS_MAX = 3;
const WORD_BITS = 32;

/**
 * The window of one incarnation of a sender. Word n of the bitmap is at n modulo `words.length`.
 */
class Incarnation {
  readonly words: Int32Array;
  /** The number of the word with the highest sequence number received. The window ends there. */
  highest: number;

  constructor(words: number, highest: number) {
    this.words = new Int32Array(words);
    this.highest = highest;
  }

  /** Records a sequence number. Returns whether it was received before, or is below the window. */
  isDuplicate(word: number, bit: number): boolean {
    const { words } = this;
    const ahead = word - this.highest;
    if (-ahead >= words.length) return true;
    if (ahead > 0) this.#advance(ahead);
    const index = word & (words.length - 1);
    if ((words[index]! & bit) !== 0) return true;
    words[index]! |= bit;
    return false;
  }

  #advance(ahead: number): void {
    const { words } = this;
    if (ahead >= words.length) words.fill(0);
    else {
      for (let i = 1; i <= ahead; i++) words[(this.highest + i) & (words.length - 1)] = 0;
    }
    this.highest += ahead;
  }
}

class Sender {
  /** The sender's incarnations, newest first. */
  readonly incarnations: Incarnation[] = [];
  lastSeen = 0;
}

/** Tracks the recent messages of all senders, which are identified by a unique name or number. */
export class DuplicateFilter<Id extends string | number> {
  readonly #words: number;
  readonly #gapWords: number;
  readonly #senders = new Map<Id, Sender>();
  /**
   * A logical clock that counts received messages. A sender's `lastSeen` is a value of this clock.
   */
  #now = 0;

  /**
   * @param windowSize a power of 2, at least 64; costs one bit per sequence number and sender
   * @param incarnationGap larger than the window; sequence numbers this far apart belong to
   *        different incarnations
   */
  constructor(windowSize: number, incarnationGap: number) {
    assert(
      windowSize >= 64 && Number.isInteger(Math.log2(windowSize)),
      "the window size must be a power of 2, at least 64",
    );
    assert(incarnationGap > windowSize, "the incarnation gap must be larger than the window");
    this.#words = windowSize / WORD_BITS;
    this.#gapWords = incarnationGap / WORD_BITS;
  }

  /** @param number a request number from the sender's SlotTable, unique per message */
  isDuplicate(from: Id, number: number): boolean {
    const sequence = getRequestSequence(number);
    const word = Math.floor(sequence / WORD_BITS);
    return this.#findIncarnation(from, word).isDuplicate(word, 1 << (sequence % WORD_BITS));
  }

  #findIncarnation(from: Id, word: number): Incarnation {
    const { incarnations } = this.#touchSender(from);
    for (let i = 0; i < incarnations.length; i++) {
      const incarnation = incarnations[i]!;
      if (Math.abs(word - incarnation.highest) < this.#gapWords) return incarnation;
    }
    const incarnation = new Incarnation(this.#words, word);
    if (incarnations.unshift(incarnation) > INCARNATIONS_MAX) incarnations.pop();
    return incarnation;
  }

  #touchSender(from: Id): Sender {
    let sender = this.#senders.get(from);
    if (sender === undefined) {
      if (this.#senders.size === SENDERS_MAX) this.#evictOldestSender();
      sender = new Sender();
      this.#senders.set(from, sender);
    }
    sender.lastSeen = ++this.#now;
    return sender;
  }

  /** Evicts the sender whose last message is the oldest. */
  #evictOldestSender(): void {
    let oldest: Id | undefined;
    let lastSeen = Number.POSITIVE_INFINITY;
    for (const [id, sender] of this.#senders) {
      if (sender.lastSeen >= lastSeen) continue;
      oldest = id;
      lastSeen = sender.lastSeen;
    }
    this.#senders.delete(oldest!);
  }
}
