// XXH32 and XXH64 (Y. Collet, xxHash specification) in JavaScript, for threads without WebAssembly
// (wasm.ts). It has the same interface as the xxhash-wasm binary: arguments are offsets in `mem`.

export interface XxhashBinary {
  readonly mem: { readonly buffer: ArrayBuffer; grow(pages: number): void };
  xxh32(at: number, length: number, seed: number): number;
  xxh64(at: number, length: number, seed: bigint): bigint;
  init32(state: number, seed: number): void;
  update32(state: number, at: number, length: number): void;
  digest32(state: number): number;
}

const PAGE_BYTES = 65_536;
let memory = new DataView(new ArrayBuffer(0));

// The XXH32 state consists of four accumulators, followed by fields at these byte offsets.
const LENGTH_AT = 16;
const HAS_STRIPE_AT = 20;
const PENDING_AT = 32;
const STRIPE_BYTES = 16;
/** The accumulators of the current call. */
const lanes = new Int32Array(4);

const P1 = 0x9e3779b1 | 0;
const P2 = 0x85ebca77 | 0;
const P3 = 0xc2b2ae3d | 0;
const P4 = 0x27d4eb2f | 0;
const P5 = 0x165667b1 | 0;

const rotate = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));
const round = (lane: number, word: number): number =>
  Math.imul(rotate((lane + Math.imul(word, P2)) | 0, 13), P1);

function seedLanes(seed: number): void {
  lanes[0] = seed + P1 + P2;
  lanes[1] = seed + P2;
  lanes[2] = seed;
  lanes[3] = seed - P1;
}

function loadLanes(state: number): void {
  for (let i = 0; i < 4; i++) lanes[i] = memory.getInt32(state + 4 * i, true);
}

function storeLanes(state: number): void {
  for (let i = 0; i < 4; i++) memory.setInt32(state + 4 * i, lanes[i]!, true);
}

/** Adds the complete stripes before `end` to the accumulators; returns the offset after them. */
function addStripes(start: number, end: number): number {
  const view = memory;
  let a = lanes[0]!;
  let b = lanes[1]!;
  let c = lanes[2]!;
  let d = lanes[3]!;
  let at = start;
  for (; at + STRIPE_BYTES <= end; at += STRIPE_BYTES) {
    a = round(a, view.getInt32(at, true));
    b = round(b, view.getInt32(at + 4, true));
    c = round(c, view.getInt32(at + 8, true));
    d = round(d, view.getInt32(at + 12, true));
  }
  lanes[0] = a;
  lanes[1] = b;
  lanes[2] = c;
  lanes[3] = d;
  return at;
}

/** Merges the accumulators with the last `length % 16` bytes, which begin at `start`. */
function finish32(hasStripe: boolean, length: number, start: number): number {
  // Without a stripe the third accumulator is still the seed.
  let hash = hasStripe
    ? rotate(lanes[0]!, 1) + rotate(lanes[1]!, 7) + rotate(lanes[2]!, 12) + rotate(lanes[3]!, 18)
    : lanes[2]! + P5;
  hash = (hash + length) | 0;
  const end = start + (length % STRIPE_BYTES);
  let at = start;
  for (; at + 4 <= end; at += 4) {
    hash = Math.imul(rotate((hash + Math.imul(memory.getInt32(at, true), P3)) | 0, 17), P4);
  }
  for (; at < end; at++) {
    hash = Math.imul(rotate((hash + Math.imul(memory.getUint8(at), P5)) | 0, 11), P1);
  }
  hash = Math.imul(hash ^ (hash >>> 15), P2);
  hash = Math.imul(hash ^ (hash >>> 13), P3);
  return hash ^ (hash >>> 16);
}

function update32(state: number, start: number, length: number): void {
  const before = memory.getUint32(state + LENGTH_AT, true);
  const pendingAt = state + PENDING_AT;
  const end = start + length;
  let pending = before % STRIPE_BYTES;
  let at = start;
  memory.setUint32(state + LENGTH_AT, before + length, true);
  if (pending + length >= STRIPE_BYTES) {
    while (pending < STRIPE_BYTES) memory.setUint8(pendingAt + pending++, memory.getUint8(at++));
    loadLanes(state);
    addStripes(pendingAt, pendingAt + STRIPE_BYTES);
    at = addStripes(at, end);
    storeLanes(state);
    memory.setUint8(state + HAS_STRIPE_AT, 1);
    pending = 0;
  }
  while (at < end) memory.setUint8(pendingAt + pending++, memory.getUint8(at++));
}

const Q1 = 0x9e3779b185ebca87n;
const Q2 = 0xc2b2ae3d27d4eb4fn;
const Q3 = 0x165667b19e3779f9n;
const Q4 = 0x85ebca77c2b2ae63n;
const Q5 = 0x27d4eb2f165667c5n;

const wrap = (value: bigint): bigint => BigInt.asUintN(64, value);
const rotate64 = (value: bigint, bits: bigint): bigint =>
  wrap(value << bits) | (wrap(value) >> (64n - bits));
const round64 = (lane: bigint, word: bigint): bigint => wrap(rotate64(lane + word * Q2, 31n) * Q1);

function xxh64(start: number, length: number, seed: bigint): bigint {
  const end = start + length;
  let at = start;
  let hash = seed + Q5;
  if (length >= 32) {
    const wide = [seed + Q1 + Q2, seed + Q2, seed, seed - Q1];
    while (at + 32 <= end) {
      for (let i = 0; i < 4; i++, at += 8) {
        wide[i] = round64(wide[i]!, memory.getBigUint64(at, true));
      }
    }
    hash = [1n, 7n, 12n, 18n].reduce((sum, bits, i) => sum + rotate64(wide[i]!, bits), 0n);
    for (const lane of wide) hash = wrap((hash ^ round64(0n, lane)) * Q1 + Q4);
  }
  hash = wrap(hash + BigInt(length));
  for (; at + 8 <= end; at += 8) {
    hash = wrap(rotate64(hash ^ round64(0n, memory.getBigUint64(at, true)), 27n) * Q1 + Q4);
  }
  for (; at + 4 <= end; at += 4) {
    hash = wrap(rotate64(hash ^ (BigInt(memory.getUint32(at, true)) * Q1), 23n) * Q2 + Q3);
  }
  for (; at < end; at++) hash = wrap(rotate64(hash ^ (BigInt(memory.getUint8(at)) * Q5), 11n) * Q1);
  hash = wrap((hash ^ (hash >> 33n)) * Q2);
  hash = wrap((hash ^ (hash >> 29n)) * Q3);
  return BigInt.asIntN(64, hash ^ (hash >> 32n));
}

export const plainXxhash: XxhashBinary = {
  mem: {
    get buffer() {
      return memory.buffer;
    },
    grow(pages) {
      memory = new DataView(memory.buffer.transfer(memory.byteLength + pages * PAGE_BYTES));
    },
  },
  xxh32(at, length, seed) {
    seedLanes(seed);
    return finish32(length >= STRIPE_BYTES, length, addStripes(at, at + length));
  },
  xxh64,
  init32(state, seed) {
    seedLanes(seed);
    storeLanes(state);
  },
  update32,
  digest32(state) {
    loadLanes(state);
    const hasStripe = memory.getUint8(state + HAS_STRIPE_AT) === 1;
    return finish32(hasStripe, memory.getUint32(state + LENGTH_AT, true), state + PENDING_AT);
  },
};
