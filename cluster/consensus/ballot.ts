// Ballots order the proposals of a key. Paxos requires that two proposals of different states never
// share a ballot.
//
// A ballot is (counter, node, attempt, step), compared in this order. The first three fields
// identify an attempt. The steps of an attempt need no new prepare phase: the promise for step 0
// holds for all of them, because no other node's ballots sort between them.
//
// Invariants:
//  I1. A node numbers its attempts uniquely within one process, and each process starts at a random
//      number below 2^48. The numbers of two processes with a million attempts each overlap with a
//      probability of about 10^-8, which matters only if key and counter are equal too.
//  I2. Step 0 requests promises; states are proposed from step 1 onwards, at most one per step.

import assert from "node:assert";
import type { NodeId, RandomStream } from "../runtime.ts";
import { type Field, integer, nodeName } from "../wire/description.ts";

const START_BOUND = 2 ** 48;
/**
 * The highest counter accepted from other nodes, so that the next counter is still a safe integer.
 */
const COUNTER_MAX = 2 ** 52;

/** Immutable. */
export class Ballot {
  /** The counter starts at 1; only `NO_BALLOT` has 0. */
  readonly counter: number;
  readonly node: NodeId;
  readonly attempt: number;
  readonly step: number;

  constructor(counter: number, node: NodeId, attempt: number, step: number) {
    this.counter = counter;
    this.node = node;
    this.attempt = attempt;
    this.step = step;
  }

  /** The next ballot of the same attempt. */
  nextStep(): Ballot {
    return new Ballot(this.counter, this.node, this.attempt, this.step + 1);
  }
}

/** The lowest ballot. */
export const NO_BALLOT = new Ballot(0, "", 0, 0);

/** Negative when `a` comes before `b`, 0 when they are equal, else positive. */
export function compareBallots(a: Ballot, b: Ballot): number {
  if (a.counter !== b.counter) return a.counter - b.counter;
  if (a.node !== b.node) return a.node < b.node ? -1 : 1;
  if (a.attempt !== b.attempt) return a.attempt - b.attempt;
  return a.step - b.step;
}

/** Creates the ballots of a node, for the lifetime of one process. */
export class BallotSource {
  readonly #node: NodeId;
  #lastAttempt: number;

  constructor(node: NodeId, random: RandomStream) {
    this.#node = node;
    this.#lastAttempt = random.nextBelow(START_BOUND);
  }

  /** Returns step 0 of a new attempt, higher than all ballots with counters up to `counter`. */
  createAbove(counter: number): Ballot {
    assert(counter >= 0 && counter <= COUNTER_MAX, "a ballot counter must be from 0 to 2^52");
    return new Ballot(counter + 1, this.#node, ++this.#lastAttempt, 0);
  }
}

/** Encodes a ballot; the other fields follow only if the counter is above 0. */
export const ballot: Field<Ballot> = {
  write(writer, { counter, node, attempt, step }) {
    integer.write(writer, counter);
    if (counter === 0) return;
    nodeName.write(writer, node);
    integer.write(writer, attempt);
    integer.write(writer, step);
  },
  read(reader) {
    const counter = reader.number();
    if (counter === 0) return NO_BALLOT;
    if (counter > COUNTER_MAX) reader.fail("the ballot counter exceeds 2^52");
    return new Ballot(counter, reader.node(), reader.number(), reader.number());
  },
};
