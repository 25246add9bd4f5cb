// The generator's side of the lane in which one native client leaves its results.

import {
  alignTo8,
  DETAILED_RESULT_BYTES,
  LANE_HEADER_BYTES,
  LaneDouble,
  LaneWord,
  ResultWord,
  type Views,
} from "./protocol.ts";

/** The details of a result; `details` in protocol.h. The views last until the lane is read on. */
export interface ResultDetails {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly argument: number;
  readonly response: Uint8Array;
  readonly chunkRows: number;
}

export interface ResultVisitor {
  /**
   * Returns false to leave this result and the later ones in the lane.
   *
   * @param at the index of the result's first word
   */
  visit(lane: ResultLane, at: number): boolean;
}

export class ResultLane {
  readonly words: Int32Array;
  readonly doubles: Float64Array;
  readonly #bytes: Uint8Array;
  readonly #capacity: number;

  constructor({ bytes, words, doubles }: Views, capacity: number) {
    this.words = words;
    this.doubles = doubles;
    this.#bytes = bytes;
    this.#capacity = capacity;
  }

  get doneBytes(): number {
    return Atomics.load(this.words, LaneWord.doneBytes);
  }

  get orderedNs(): number {
    return this.doubles[LaneDouble.orderedNs]!;
  }

  get spunNs(): number {
    return this.doubles[LaneDouble.spunNs]!;
  }

  /** Passes the new results to the visitor, and frees their memory. */
  read(visitor: ResultVisitor): void {
    const { words } = this;
    const written = Atomics.load(words, LaneWord.written);
    let read = words[LaneWord.read]!;
    if (read === written) return;
    while (read !== written) {
      const at = (LANE_HEADER_BYTES + (read & (this.#capacity - 1))) >> 2;
      if (!visitor.visit(this, at)) break;
      read = (read + words[at + ResultWord.size]!) | 0;
    }
    Atomics.store(words, LaneWord.read, read);
  }

  /** The result must have `Flag.details`, or an error. */
  getDetails(at: number): ResultDetails {
    const { words } = this;
    const keyStart = 4 * at + DETAILED_RESULT_BYTES;
    const keyEnd = keyStart + words[at + ResultWord.keyBytes]!;
    const valueEnd = keyEnd + words[at + ResultWord.valueBytes]!;
    const responseStart = alignTo8(valueEnd);
    const responseEnd = responseStart + words[at + ResultWord.responseBytes]!;
    return {
      key: this.#bytes.subarray(keyStart, keyEnd),
      value: this.#bytes.subarray(keyEnd, valueEnd),
      argument: words[at + ResultWord.argument]!,
      response: this.#bytes.subarray(responseStart, responseEnd),
      chunkRows: words[at + ResultWord.chunkRows]!,
    };
  }

  /** The result must have an error. */
  getMessage(at: number): string {
    return new TextDecoder().decode(this.getDetails(at).response);
  }
}
