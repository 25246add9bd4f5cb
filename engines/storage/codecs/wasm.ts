// A minimal assembler that builds short WebAssembly functions at module load (WebAssembly Core
// Specification 2.0). All parameters, variables and results are 32-bit integers. Locals are
// addressed by index, with the parameters first.

import { readAddressSpaceLimitBytes } from "../process-limits.ts";

/** The subset of the global that is used here. TypeScript only declares it in its DOM types. */
declare const WebAssembly: {
  readonly Module: new (binary: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: unknown };
};

/** Opcodes (see the specification's Index of Instructions) and their operands. */
export type Code = readonly (number | Code)[];

const I32 = 0x7f;
const NO_RESULT = 0x40;
const SIMD = 0xfd;
const LOOP = 0x03;
const IF = 0x04;
const END = 0x0b;
const BRANCH = 0x0c;
const BRANCH_IF = 0x0d;
export const RETURN = 0x0f;
export const IS_ZERO = 0x45;
export const EQUAL = 0x46;
export const BELOW = 0x49;
export const ABOVE = 0x4b;
export const AT_MOST = 0x4d;
export const AT_LEAST = 0x4f;
export const ADD = 0x6a;
export const SUBTRACT = 0x6b;
export const TIMES = 0x6c;
export const AND = 0x71;
export const OR = 0x72;
export const SHIFT_LEFT = 0x74;
export const SHIFT_RIGHT = 0x76;
export const NOT_EQUAL = 0x47;
/** These take two 64-bit integers. */
export const EQUAL_64 = 0x51;
export const XOR_64 = 0x85;
/** Counts the trailing zero bits of an i64, and leaves the count as an i32. */
export const TRAILING_ZEROS_64: Code = [0x7a, 0xa7];
/** Selects one of two values by a condition. */
export const SELECT = 0x1b;
/** Fills a range of memory. Operands: address, byte, length. */
export const FILL: Code = [0xfc, 0x0b, 0];
// Operands of loads and stores: an alignment that is only a hint, and an offset.
export const LOAD_8: Code = [0x2d, 0, 0];
export const LOAD_16: Code = [0x2f, 0, 0];
export const LOAD_32: Code = [0x28, 0, 0];
export const LOAD_64: Code = [0x29, 0, 0];
export const LOAD_128: Code = [SIMD, 0x00, 0, 0];
export const STORE_8: Code = [0x3a, 0, 0];
export const STORE_16: Code = [0x3b, 0, 0];
export const STORE_128: Code = [SIMD, 0x0b, 0, 0];

export const get = (local: number): Code => [0x20, local];
export const set = (local: number, ...value: Code): Code => [value, 0x21, local];
export const addToLocal = (local: number, ...by: Code): Code => set(local, get(local), by, ADD);
export const when = (condition: Code, ...then: Code): Code => [condition, IF, NO_RESULT, then, END];
/** A do-while loop: runs the steps, and repeats them while the condition holds. */
export const doWhileLoop = (steps: Code, condition: Code): Code => [
  ...[LOOP, NO_RESULT, steps, condition],
  ...[BRANCH_IF, 0, END],
];
/** A while loop: tests the condition before each run of the steps. */
export const whileLoop = (condition: Code, ...steps: Code): Code => [
  ...[LOOP, NO_RESULT, when(condition, steps, BRANCH, 1)],
  END,
];
/** Leaves a `whileLoop`. It must be one of the loop's own steps, and not inside a `when`. */
export const breakIf = (condition: Code): Code => [condition, BRANCH_IF, 0];

export function int(value: number): Code {
  const bytes: number[] = [];
  // Signed LEB128: the last byte repeats the sign in its bit 6.
  for (let rest = value | 0; ; rest >>= 7) {
    const low = rest & 127;
    if (rest >> 6 === 0 || rest >> 6 === -1) return [0x41, ...bytes, low];
    bytes.push(low | 128);
  }
}

interface WasmFunction {
  readonly name: string;
  readonly parameters: number;
  readonly variables: number;
  readonly code: Code;
}

/**
 * Under a lower `ulimit -v`, the WebAssembly memories of a few dozen threads would exhaust the
 * address space.
 */
const ADDRESS_SPACE_BYTES_MIN = 2 ** 40;

/** Whether `ulimit -v` is so low that this process must conserve address space. */
export const isAddressSpaceScarce = readAddressSpaceLimitBytes() < ADDRESS_SPACE_BYTES_MIN;

/**
 * Returns the instance that `load` creates; undefined if the caller must fall back to JavaScript.
 * V8 reserves 8 to 10 GiB of address space for every memory, however small (Node's documentation of
 * `--disable-wasm-trap-handler`), and each thread has its own.
 */
export function tryWasm<Exports>(load: () => Exports): Exports | undefined {
  if (isAddressSpaceScarce || typeof WebAssembly === "undefined") return undefined;
  try {
    return load();
  } catch (error) {
    if (error instanceof RangeError) return undefined; // The reservation failed.
    throw error;
  }
}

/** Returns the exports: the functions by name, and a `memory` of `pages` pages of 64 KiB. */
export function instantiate(functions: readonly WasmFunction[], pages: number): unknown {
  const types = functions.map(({ parameters }) => {
    return [0x60, parameters, Array.from({ length: parameters }, () => I32), 1, I32];
  });
  const exported = functions.map(({ name }, at) => [encodeName(name), 0, at]);
  const bodies = functions.map(({ variables, code }) =>
    prefixWithSize([1, variables, I32, code, END]),
  );
  const count = functions.length;
  const binary: Code = [
    ...[0, ...Buffer.from("asm"), 1, 0, 0, 0],
    ...[1, prefixWithSize([count, ...types])],
    ...[3, prefixWithSize([count, ...functions.keys()])],
    ...[5, prefixWithSize([1, 0, pages])],
    ...[7, prefixWithSize([count + 1, ...exported, encodeName("memory"), 2, 0])],
    ...[10, prefixWithSize([count, ...bodies])],
  ];
  const module = new WebAssembly.Module(Uint8Array.from(flatten(binary)));
  return new WebAssembly.Instance(module).exports;
}

function flatten(code: Code): number[] {
  return code.flatMap((part) => (typeof part === "number" ? [part] : flatten(part)));
}

function prefixWithSize(code: Code): Code {
  const { length } = flatten(code);
  return [(length & 127) | 128, length >> 7, code];
}

function encodeName(text: string): Code {
  return [text.length, ...Buffer.from(text)];
}
