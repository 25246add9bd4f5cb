// Determines whether a single corrupted byte explains an XXH32 checksum mismatch (record.ts), and
// locates that byte.
//
// Each step of the hash is invertible when its input is known. So for each 32-bit word, given all
// the other words, exactly one value would produce the expected checksum. If that value differs
// from the stored word in a single byte, that byte is taken to be the corrupted one. For data
// unrelated to the checksum, the chance of such a match is 1 in 4 million per word.
//
// The search runs from the last word to the first. It compares the actual hash states with the
// states that would lead to the expected checksum:
//  1. Invert the final mix, then the bytes after the last word, then the words after the last
//     complete stripe of four words.
//  2. For each of the four lanes, assume that it accounts for the entire difference, and invert its
//     words.

import { PRIME_1, PRIME_2, PRIME_3, PRIME_4, PRIME_5 } from "../record.ts";

/** Returns the multiplicative inverse of an odd number, modulo 2^32. */
function invertModulo32(prime: number): number {
  let inverse = prime;
  // Newton's method: each round doubles the number of correct bits, starting from 3.
  for (let round = 0; round < 4; round++) {
    inverse = Math.imul(inverse, 2 - Math.imul(prime, inverse));
  }
  return inverse;
}

const INVERSE_1 = invertModulo32(PRIME_1);
const INVERSE_2 = invertModulo32(PRIME_2);
const INVERSE_3 = invertModulo32(PRIME_3);
const INVERSE_4 = invertModulo32(PRIME_4);
const INVERSE_5 = invertModulo32(PRIME_5);

/** The left rotation, in bits, that is applied to each lane before the lanes are summed. */
const LANE_ROTATIONS = [1, 7, 12, 18] as const;

/**
 * Returns whether one changed byte, in the data or in the checksum, explains the mismatch.
 *
 * @param expected the stored checksum of words[start .. start + count)
 */
export function isOneByteOff(
  words: Uint32Array,
  start: number,
  count: number,
  seed: number,
  expected: number,
): boolean {
  const hashed = hashWords(words, start, count, seed, count * 4);
  if (isOneByte(mix(hashed.states.at(-1)!) ^ expected)) return true;
  return !findWordCorrections(hashed, unmix(expected)).next().done;
}

export interface ByteCorrection {
  readonly at: number;
  readonly byte: number;
}

/** Yields every single-byte replacement that would give `bytes` the expected checksum. */
export function* findByteCorrections(
  bytes: Uint8Array,
  seed: number,
  expected: number,
): Generator<ByteCorrection> {
  const count = bytes.length >>> 2;
  const words = new Uint32Array(count);
  new Uint8Array(words.buffer).set(bytes.subarray(0, count * 4));
  const hashed = hashWords(words, 0, count, seed, bytes.length);
  const rest = bytes.subarray(count * 4);
  const states = [hashed.states.at(-1)!];
  for (const byte of rest) {
    states.push(
      Math.imul(rotateLeft((states.at(-1)! + Math.imul(byte, PRIME_5)) | 0, 11), PRIME_1),
    );
  }
  let goal = unmix(expected);
  for (let i = rest.length - 1; i >= 0; i--) {
    const sum = rotateLeft(Math.imul(goal, INVERSE_1), 21);
    const byte = Math.imul(sum - states[i]!, INVERSE_5) >>> 0;
    if (byte < 256) yield { at: count * 4 + i, byte };
    goal = (sum - Math.imul(rest[i]!, PRIME_5)) | 0;
  }
  for (const { at, word } of findWordCorrections(hashed, goal)) {
    const shift = [0, 8, 16, 24].find((bits) => ((word ^ words[at]!) >>> bits) & 0xff)!;
    yield { at: at * 4 + shift / 8, byte: (word >>> shift) & 0xff };
  }
}

interface HashedWords {
  readonly words: Uint32Array;
  readonly start: number;
  readonly stripes: number;
  readonly lanes: readonly number[];
  /** The hash state after the stripes, and after each word that follows them. */
  readonly states: readonly number[];
}

/** @param sizeBytes the length of the checksummed data, including any bytes after the last word */
function hashWords(
  words: Uint32Array,
  start: number,
  count: number,
  seed: number,
  sizeBytes: number,
): HashedWords {
  const stripes = count >>> 2;
  const lanes = computeLanes(words, start, stripes, seed);
  const sum = lanes.reduce((all, lane, i) => (all + rotateLeft(lane, LANE_ROTATIONS[i]!)) | 0, 0);
  const states = [((stripes === 0 ? seed + PRIME_5 : sum) + sizeBytes) | 0];
  for (let at = start + stripes * 4; at < start + count; at++) {
    const state = (states.at(-1)! + Math.imul(words[at]!, PRIME_3)) | 0;
    states.push(Math.imul(rotateLeft(state, 17), PRIME_4));
  }
  return { words, start, stripes, lanes, states };
}

interface WordCorrection {
  readonly at: number;
  readonly word: number;
}

/** Yields each word in which changing one byte would make the final hash state equal `expected`. */
function* findWordCorrections(hashed: HashedWords, expected: number): Generator<WordCorrection> {
  const { words, start, stripes, lanes, states } = hashed;
  const tail = start + stripes * 4;
  let goal = expected;
  for (let at = tail + states.length - 2; at >= tail; at--) {
    const sumBefore = rotateLeft(Math.imul(goal, INVERSE_4), 15);
    const word = Math.imul(sumBefore - states[at - tail]!, INVERSE_3);
    if (isOneByte(word ^ words[at]!)) yield { at, word };
    goal = (sumBefore - Math.imul(words[at]!, PRIME_3)) | 0;
  }
  if (stripes === 0) return;
  const missing = (goal - states[0]!) | 0;
  for (const [i, rotation] of LANE_ROTATIONS.entries()) {
    const lane = rotateLeft((rotateLeft(lanes[i]!, rotation) + missing) | 0, 32 - rotation);
    yield* findCorrectionsInLane(words, start + i, stripes, lanes[i]!, lane);
  }
}

/**
 * Like `findWordCorrections`, for one lane, which consists of every fourth word starting at
 * `first`.
 */
function* findCorrectionsInLane(
  words: Uint32Array,
  first: number,
  stripes: number,
  lane: number,
  expected: number,
): Generator<WordCorrection> {
  let state = lane;
  let goal = expected;
  for (let at = first + (stripes - 1) * 4; at >= first; at -= 4) {
    state = rotateLeft(Math.imul(state, INVERSE_1), 19);
    goal = rotateLeft(Math.imul(goal, INVERSE_1), 19);
    const word = words[at]! + Math.imul(goal - state, INVERSE_2);
    if (isOneByte(word ^ words[at]!)) yield { at, word };
    const input = Math.imul(words[at]!, PRIME_2);
    state = (state - input) | 0;
    goal = (goal - input) | 0;
  }
}

/** Returns the states of the four lanes after all complete stripes. */
function computeLanes(words: Uint32Array, start: number, stripes: number, seed: number): number[] {
  const lanes = [seed + PRIME_1 + PRIME_2, seed + PRIME_2, seed, seed - PRIME_1];
  for (let i = 0; i < stripes * 4; i++) {
    const sum = (lanes[i & 3]! + Math.imul(words[start + i]!, PRIME_2)) | 0;
    lanes[i & 3] = Math.imul(rotateLeft(sum, 13), PRIME_1);
  }
  return lanes;
}

function mix(state: number): number {
  let hash = Math.imul(state ^ (state >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return hash ^ (hash >>> 16);
}

function unmix(checksum: number): number {
  let hash = Math.imul(checksum ^ (checksum >>> 16), INVERSE_3);
  hash = Math.imul(hash ^ (hash >>> 13) ^ (hash >>> 26), INVERSE_2);
  return hash ^ (hash >>> 15) ^ (hash >>> 30);
}

function rotateLeft(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}

/** Returns whether exactly one byte of an XOR difference is non-zero. */
function isOneByte(difference: number): boolean {
  let bytes = 0;
  for (let left = difference >>> 0; left > 0; left >>>= 8) if ((left & 0xff) > 0) bytes++;
  return bytes === 1;
}
