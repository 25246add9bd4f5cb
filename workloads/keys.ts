// Writes the keys of all workloads but YCSB's and traces. The first eight bytes of a key identify
// its record, and its shape decides what the others are.

export const KEY_SHAPES = ["padded", "random", "rising"] as const;
export type KeyShape = (typeof KEY_SHAPES)[number];

/** The bytes of a key that hold its number. */
export const KEY_NUMBER_BYTES = 8;

const CODE_ZERO = 48;
const TWO_POW_32 = 2 ** 32;
/** 2^32 divided by the golden ratio. */
const GOLDEN = 0x9e3779b9 | 0;

/** A permutation of the integers of 32 bits whose results look random (MurmurHash3's fmix32). */
export function mixWord(word: number): number {
  const first = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}

/**
 * A reusable buffer for keys. A `padded` key is in db_bench's format: its number, big-endian, and
 * then the character "0". In the other shapes, bytes that do not compress follow the number.
 */
export class KeyBuffer {
  readonly bytes: Uint8Array;
  readonly #view: DataView;
  readonly #isPadded: boolean;

  /** @param keyBytes at least `KEY_NUMBER_BYTES` */
  constructor(keyBytes: number, shape: KeyShape = "padded") {
    // The spare bytes let the end of a key be written as a word.
    const buffer = new Uint8Array(keyBytes + 3).fill(CODE_ZERO);
    this.bytes = buffer.subarray(0, keyBytes);
    this.#view = new DataView(buffer.buffer);
    this.#isPadded = shape === "padded";
  }

  /** These keys sort like their numbers. */
  set(keyNumber: number): void {
    this.setWords(Math.floor(keyNumber / TWO_POW_32), keyNumber | 0);
  }

  /** These keys have no order. Two rounds of a Feistel network keep them distinct. */
  setHashed(keyNumber: number): void {
    const high = Math.floor(keyNumber / TWO_POW_32) ^ mixWord((keyNumber | 0) ^ GOLDEN);
    this.setWords(high, (keyNumber | 0) ^ mixWord((high + GOLDEN) | 0));
  }

  /**
   * These keys are as evenly spread as hashes, but sort like their numbers.
   *
   * @param numberBits 1 to 53; `keyNumber` is below 2 to this power
   */
  setSpread(keyNumber: number, numberBits: number): void {
    const noise = mixWord((keyNumber | 0) ^ GOLDEN);
    if (numberBits < 32) {
      this.setWords((keyNumber << (32 - numberBits)) | (noise >>> numberBits), mixWord(noise));
      return;
    }
    const lowBits = numberBits - 32;
    const low = lowBits === 0 ? noise : (keyNumber << (32 - lowBits)) | (noise >>> lowBits);
    this.setWords(Math.floor(keyNumber / 2 ** lowBits) | 0, low);
  }

  setWords(high: number, low: number): void {
    const view = this.#view;
    view.setInt32(0, high);
    view.setInt32(4, low);
    if (this.#isPadded) return;
    let state = mixWord(high) ^ low;
    for (let at = KEY_NUMBER_BYTES; at < this.bytes.length; at += 4) {
      state = mixWord((state + GOLDEN) | 0);
      view.setInt32(at, state);
    }
  }
}

export function computePaddingShare(keyBytes: number, valueBytes: number): number {
  return (keyBytes - KEY_NUMBER_BYTES) / (keyBytes + valueBytes);
}
