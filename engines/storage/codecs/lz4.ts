// Compresses and decompresses LZ4 blocks (github.com/lz4/lz4, doc/lz4_Block_format.md).
//
// Calling a native module and allocating its result buffer takes longer than processing 4 KiB, so
// the codec is written in WebAssembly (assembled with wasm.ts). It copies 16 bytes at a time, and
// may write up to 16 bytes past the end of its output. For long blocks, or if WebAssembly is
// unavailable (`tryWasm`), the native module compresses and plain-lz4.ts decompresses.
//
// Invariant: no data in the WebAssembly memory outlives a call, except its result.

import { createRequire } from "node:module";
import type * as lz4Napi from "lz4-napi";
import { copyBytes } from "../record.ts";
import { decodeLz4 } from "./plain-lz4.ts";
import {
  ABOVE,
  ADD,
  AND,
  AT_LEAST,
  AT_MOST,
  addToLocal,
  BELOW,
  breakIf,
  type Code,
  doWhileLoop,
  EQUAL,
  EQUAL_64,
  FILL,
  get,
  IS_ZERO,
  instantiate,
  int,
  LOAD_8,
  LOAD_16,
  LOAD_32,
  LOAD_64,
  LOAD_128,
  NOT_EQUAL,
  OR,
  RETURN,
  SELECT,
  SHIFT_LEFT,
  SHIFT_RIGHT,
  STORE_8,
  STORE_16,
  STORE_128,
  SUBTRACT,
  set,
  TIMES,
  TRAILING_ZEROS_64,
  tryWasm,
  when,
  whileLoop,
  XOR_64,
} from "./wasm.ts";

// If its optional binary is missing, an `import` of this CommonJS package also causes an unhandled
// rejection, which ends the process before the registry can explain the error.
const { compressSync }: typeof lz4Napi = createRequire(import.meta.url)("lz4-napi");

interface Lz4 {
  readonly memory: { readonly buffer: ArrayBuffer; grow(pages: number): void };
  /** Returns the end of the output, or 0 if the input is not valid. */
  decode(from: number, fromEnd: number, to: number, toEnd: number): number;
  /** Returns the end of the output. `from` must be `TABLE_BYTES`: the hash table lies before it. */
  encode(from: number, fromEnd: number, to: number): number;
}

// The indexes of the WebAssembly locals: first the parameters, then the variables.
const FROM = 0;
const FROM_END = 1;
const TO = 2;
const LENGTH = 4;
const SOURCE = 5;
const STOP = 6;

/** Returns code that copies from SOURCE to TO in steps of `bytes`, until TO reaches STOP. */
const copy = (load: Code, store: Code, bytes: number): Code =>
  doWhileLoop(
    [get(TO), get(SOURCE), load, store, addToLocal(TO, int(bytes)), addToLocal(SOURCE, int(bytes))],
    [get(TO), get(STOP), BELOW],
  );

function buildDecoder(): Code {
  const TO_END = 3;
  const START = 7;
  const TOKEN = 8;
  const BYTE = 9;
  const DISTANCE = 10;
  const INVALID: Code = [int(0), RETURN];
  /** A length of 15 continues in the following bytes, up to the first byte that is not 255. */
  const readLength: Code = when(
    [get(LENGTH), int(15), EQUAL],
    doWhileLoop(
      [set(BYTE, get(FROM), LOAD_8), addToLocal(FROM, int(1)), addToLocal(LENGTH, get(BYTE))],
      [get(BYTE), int(255), EQUAL, get(FROM), get(FROM_END), BELOW, AND],
    ),
  );
  return [
    set(START, get(TO)),
    doWhileLoop(
      [
        set(TOKEN, get(FROM), LOAD_8),
        addToLocal(FROM, int(1)),
        // Literals.
        set(LENGTH, get(TOKEN), int(4), SHIFT_RIGHT),
        readLength,
        set(STOP, get(TO), get(LENGTH), ADD),
        set(SOURCE, get(FROM)),
        addToLocal(FROM, get(LENGTH)),
        when([get(STOP), get(TO_END), ABOVE, get(FROM), get(FROM_END), ABOVE, OR], INVALID),
        copy(LOAD_128, STORE_128, 16),
        set(TO, get(STOP)),
        // The last literals of a block are not followed by a match.
        when([get(FROM), get(FROM_END), EQUAL], get(TO), RETURN),
        // A match repeats earlier output. Its source may overlap the bytes that it writes.
        set(DISTANCE, get(FROM), LOAD_16),
        addToLocal(FROM, int(2)),
        set(SOURCE, get(TO), get(DISTANCE), SUBTRACT),
        set(LENGTH, get(TOKEN), int(15), AND),
        readLength,
        set(STOP, get(TO), get(LENGTH), ADD, int(4), ADD),
        // Offset 0 would copy what an earlier block has left in the memory.
        when([get(DISTANCE), IS_ZERO], INVALID),
        when([get(DISTANCE), get(TO), get(START), SUBTRACT, ABOVE], INVALID),
        when([get(STOP), get(TO_END), ABOVE], INVALID),
        when([get(DISTANCE), int(16), AT_LEAST], copy(LOAD_128, STORE_128, 16)),
        when([get(TO), get(STOP), BELOW], copy(LOAD_8, STORE_8, 1)),
        set(TO, get(STOP)),
      ],
      [get(FROM), get(FROM_END), BELOW],
    ),
    int(0),
  ];
}

const TABLE_BITS = 12;
const TABLE_BYTES = 2 << TABLE_BITS;
/**
 * Multiplicative hashing: the product's upper bits depend on all input bits (Knuth, TAOCP 3, 6.4).
 */
const HASH_FACTOR = 2_654_435_761;
/**
 * The format requires that a match starts at least 12 bytes before the end of the block, and that
 * the last 5 bytes are literals.
 */
const MATCH_START_MIN = 12;
const LITERALS_MIN = 5;
/**
 * The step between match attempts grows by one byte after every `1 << SKIP_BITS` failures. Snappy
 * also starts to skip after 32 (`CompressFragment` in snappy.cc). LZ4's 64 would make a compressed
 * text only 0.15 % smaller.
 */
const SKIP_BITS = 5;

// The indexes of the encoder's additional variables.
const ANCHOR = 3;
const AT = 7;
const MATCH = 8;
const WORD = 9;
const SLOT = 10;
const TRIES = 11;
const TOKEN_AT = 12;
const TOKEN = 13;
const LAST_START = 14;
const LAST_END = 15;

/** Writes the extra bytes of a length of 15 or more. The token holds the first 15. */
const writeLength: Code = when(
  [get(LENGTH), int(15), AT_LEAST],
  addToLocal(LENGTH, int(-15)),
  whileLoop(
    [get(LENGTH), int(255), AT_LEAST],
    ...[get(TO), int(255), STORE_8, addToLocal(TO, int(1)), addToLocal(LENGTH, int(-255))],
  ),
  ...[get(TO), get(LENGTH), STORE_8, addToLocal(TO, int(1))],
);
/** The part of the length that fits in the token: min(length, 15). */
const shortLength: Code = [...[get(LENGTH), int(15), get(LENGTH), int(15), BELOW], SELECT];
const writeLiterals: Code = [
  set(TOKEN_AT, get(TO)),
  addToLocal(TO, int(1)),
  set(TOKEN, shortLength, int(4), SHIFT_LEFT),
  set(SOURCE, get(ANCHOR)),
  set(STOP, get(LENGTH)),
  writeLength,
  addToLocal(STOP, get(TO)),
  copy(LOAD_128, STORE_128, 16),
  set(TO, get(STOP)),
];
/** Leaves AT at a match, or beyond LAST_START. Most of the encoder's time is spent in this loop. */
const findMatch: Code = [
  set(TRIES, int(1 << SKIP_BITS)),
  whileLoop(
    [
      set(WORD, get(AT), LOAD_32),
      set(SLOT, get(WORD), int(HASH_FACTOR), TIMES, int(32 - TABLE_BITS), SHIFT_RIGHT),
      set(SLOT, get(SLOT), int(1), SHIFT_LEFT),
      set(MATCH, get(SLOT), LOAD_16, int(TABLE_BYTES), ADD),
      ...[get(SLOT), get(AT), int(TABLE_BYTES), SUBTRACT, STORE_16],
      ...[get(MATCH), LOAD_32, get(WORD), NOT_EQUAL],
    ],
    addToLocal(AT, get(TRIES), int(SKIP_BITS), SHIFT_RIGHT),
    addToLocal(TRIES, int(1)),
    breakIf([get(AT), get(LAST_START), ABOVE]),
  ),
];
const loadPreviousByte = (local: number): Code => [get(local), int(1), SUBTRACT, LOAD_8];
const extendBack: Code = whileLoop(
  [
    ...[get(AT), get(ANCHOR), ABOVE, get(MATCH), get(FROM), ABOVE, AND],
    ...[loadPreviousByte(AT), loadPreviousByte(MATCH), EQUAL, AND],
  ],
  ...[addToLocal(AT, int(-1)), addToLocal(MATCH, int(-1))],
);
/** Moves STOP past the bytes that equal those at SOURCE, but not beyond LAST_END. */
const extendForward: Code = [
  whileLoop(
    [
      ...[get(STOP), get(LAST_END), int(8), SUBTRACT, AT_MOST],
      ...[get(STOP), LOAD_64, get(SOURCE), LOAD_64, EQUAL_64, AND],
    ],
    ...[addToLocal(STOP, int(8)), addToLocal(SOURCE, int(8))],
  ),
  // The lowest bit that differs lies in the first byte that differs.
  set(LENGTH, get(STOP), LOAD_64, get(SOURCE), LOAD_64, XOR_64, TRAILING_ZEROS_64),
  addToLocal(STOP, get(LENGTH), int(3), SHIFT_RIGHT),
  set(STOP, get(STOP), get(LAST_END), get(STOP), get(LAST_END), BELOW, SELECT),
];
const writeMatch: Code = [
  ...[get(TO), get(AT), get(MATCH), SUBTRACT, STORE_16, addToLocal(TO, int(2))],
  set(SOURCE, get(MATCH), int(4), ADD),
  set(STOP, get(AT), int(4), ADD),
  extendForward,
  set(LENGTH, get(STOP), get(AT), SUBTRACT, int(4), SUBTRACT),
  ...[get(TOKEN_AT), get(TOKEN), shortLength, OR, STORE_8],
  set(AT, get(STOP)),
  set(ANCHOR, get(AT)),
  writeLength,
];

/**
 * A greedy encoder, like LZ4's fast mode: a hash table holds the last position of each four-byte
 * sequence, and the first match found is used.
 */
function buildEncoder(): Code {
  return [
    ...[int(0), int(0), int(TABLE_BYTES), FILL],
    set(ANCHOR, get(FROM)),
    set(AT, get(FROM), int(1), ADD),
    set(LAST_START, get(FROM_END), int(MATCH_START_MIN), SUBTRACT),
    set(LAST_END, get(FROM_END), int(LITERALS_MIN), SUBTRACT),
    whileLoop(
      [get(AT), get(LAST_START), AT_MOST],
      findMatch,
      when(
        [get(AT), get(LAST_START), AT_MOST],
        extendBack,
        set(LENGTH, get(AT), get(ANCHOR), SUBTRACT),
        writeLiterals,
        writeMatch,
      ),
    ),
    set(LENGTH, get(FROM_END), get(ANCHOR), SUBTRACT),
    writeLiterals,
    ...[get(TOKEN_AT), get(TOKEN), STORE_8],
    get(TO),
  ];
}

const PAGES = 4;
const PAGE_BYTES = 65_536;
const wasm = tryWasm(() => {
  const functions = [
    { name: "decode", parameters: 4, variables: 7, code: buildDecoder() },
    { name: "encode", parameters: 3, variables: 13, code: buildEncoder() },
  ];
  return instantiate(functions, PAGES) as Lz4;
});
let memory = wasm?.memory.buffer ?? new ArrayBuffer(0);
let bytes = new Uint8Array(memory);

/** The maximum number of bytes that the codec writes past the end of its output. */
const OVERRUN_BYTES = 16;
/** WebAssembly memory never shrinks, so longer blocks are decoded in JavaScript. */
const DECODE_BYTES_MAX = 1024 * 1024;
/** The longest block for the WebAssembly encoder, whose hash table stores 16-bit positions. */
const ENCODE_BYTES_MAX = 65_536;
/** The shortest block that can contain a match. */
const ENCODE_BYTES_MIN = MATCH_START_MIN + 1;

/**
 * Returns the LZ4-compressed block, prefixed with its uncompressed length (u32, little-endian). The
 * result is valid until the next call to a function of this module.
 */
export function compressBlock(block: Uint8Array): Uint8Array {
  const { length } = block;
  if (wasm === undefined || length > ENCODE_BYTES_MAX || length < ENCODE_BYTES_MIN) {
    return compressSync(block as Buffer);
  }
  bytes.set(block, TABLE_BYTES);
  const end = TABLE_BYTES + length;
  const start = end + OVERRUN_BYTES;
  bytes[start] = length;
  bytes[start + 1] = length >>> 8;
  bytes[start + 2] = length >>> 16;
  bytes[start + 3] = 0;
  return bytes.subarray(start, wasm.encode(TABLE_BYTES, end, start + 4));
}

/**
 * Decompresses `packed[start..end)`, which starts with the decoded length (u32, little-endian).
 * Returns undefined if the input is invalid. The result is valid until the next call to a function
 * of this module.
 */
export function uncompressBlock(
  packed: Uint8Array,
  start = 0,
  end = packed.length,
): Uint8Array | undefined {
  const packedBytes = end - start;
  const low = packed[start]! | (packed[start + 1]! << 8) | (packed[start + 2]! << 16);
  const length = low + packed[start + 3]! * 16_777_216;
  // One input byte never expands to more than 255 output bytes.
  if (packedBytes < 4 || length > 255 * packedBytes) return undefined;
  if (wasm === undefined || length + packedBytes > DECODE_BYTES_MAX) {
    const block = new Uint8Array(length);
    return decodeLz4(packed.subarray(start, end), 4, block) ? block : undefined;
  }
  const to = packedBytes + OVERRUN_BYTES;
  const missingBytes = to + length + OVERRUN_BYTES - bytes.length;
  if (missingBytes > 0) {
    wasm.memory.grow(Math.ceil(missingBytes / PAGE_BYTES));
    memory = wasm.memory.buffer;
    bytes = new Uint8Array(memory);
  }
  copyBytes(packed, start, packedBytes, bytes, 0);
  if (wasm.decode(4, packedBytes, to, to + length) !== to + length) return undefined;
  return new Uint8Array(memory, to, length);
}
