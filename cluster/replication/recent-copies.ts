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
import { turnOf } from "./request-table.ts";

const SENDERS_MAX = 512;
const RUNS_MAX = 3;
const WORD_BITS = 32;

/**
 * The window of one incarnation of a sender. Word n of the bitmap is at n modulo `words.length`.
 */
class Run {
  readonly words: Int32Array;
  /** The number of the word with the highest sequence number received. The window ends there. */
  highest: number;

  constructor(words: number, highest: number) {
    this.words = new Int32Array(words);
    this.highest = highest;
  }

  /** Records a sequence number. Returns whether it was received before, or is below the window. */
  isCopy(word: number, bit: number): boolean {
    const { words } = this;
    const ahead = word - this.highest;
    if (-ahead >= words.length) return true;
    if (ahead > 0) this.#moveUp(ahead);
    const at = word & (words.length - 1);
    if ((words[at]! & bit) !== 0) return true;
    words[at]! |= bit;
    return false;
  }

  #moveUp(ahead: number): void {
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
  readonly runs: Run[] = [];
  heardAt = 0;
}

/** Tracks the recent messages of all senders, which are identified by a unique name or number. */
export class RecentCopies<Id extends string | number> {
  readonly #words: number;
  readonly #farWords: number;
  readonly #senders = new Map<Id, Sender>();
  /** A logical clock that counts received messages. */
  #now = 0;

  /**
   * @param windowSize a power of 2, at least 64; costs one bit per sequence number and sender
   * @param incarnationGap larger than the window; sequence numbers this far apart belong to
   *        different incarnations
   */
  constructor(windowTurns: number, farTurns: number) {
    assert(
      windowTurns >= 64 && Number.isInteger(Math.log2(windowTurns)),
      "the window size must be a power of 2, at least 64",
    );
    assert(farTurns > windowTurns, "the incarnation gap must be larger than the window");
    this.#words = windowTurns / WORD_BITS;
    this.#farWords = farTurns / WORD_BITS;
  }

  /** @param number a request number from the sender's SlotTable, unique per message */
  isCopy(from: Id, number: number): boolean {
    const turn = turnOf(number);
    const word = Math.floor(turn / WORD_BITS);
    return this.#runOf(from, word).isCopy(word, 1 << (turn % WORD_BITS));
  }

  #runOf(from: Id, word: number): Run {
    const { runs } = this.#heard(from);
    for (let i = 0; i < runs.length; i++) {
      const run = runs[i]!;
      if (Math.abs(word - run.highest) < this.#farWords) return run;
    }
    const run = new Run(this.#words, word);
    if (runs.unshift(run) > RUNS_MAX) runs.pop();
    return run;
  }

  #heard(from: Id): Sender {
    let sender = this.#senders.get(from);
    if (sender === undefined) {
      if (this.#senders.size === SENDERS_MAX) this.#forgetOne();
      sender = new Sender();
      this.#senders.set(from, sender);
    }
    sender.heardAt = ++this.#now;
    return sender;
  }

  /** Evicts the sender whose last message is the oldest. */
  #forgetOne(): void {
    let oldest: Id | undefined;
    let heardAt = Number.POSITIVE_INFINITY;
    for (const [id, sender] of this.#senders) {
      if (sender.heardAt >= heardAt) continue;
      oldest = id;
      heardAt = sender.heardAt;
    }
    this.#senders.delete(oldest!);
  }
}
