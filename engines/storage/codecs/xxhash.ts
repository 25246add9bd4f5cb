// XXH32 and XXH64 (Y. Collet, xxHash specification) in WebAssembly, from the package xxhash-wasm.
//
// The package only has an asynchronous initialiser. Using it would require top-level await, and
// CommonJS could then not load any module that imports this one (`require` throws
// ERR_REQUIRE_ASYNC_MODULE). So the binary is compiled here, synchronously. The package does not
// export the binary, so package.json pins an exact version.
//
// Invariant: no data in the WebAssembly memory outlives a call. For a running hash, the state is at
// offset 0, and the input follows it.

import { createRequire } from "node:module";
import path from "node:path";
import { nodeFileSystem } from "../machine.ts";
import { plainXxhash, type XxhashBinary } from "./plain-xxhash.ts";
import { tryWasm } from "./wasm.ts";

/** The subset of the global that is used here. TypeScript only declares it in its DOM types. */
declare const WebAssembly: {
  readonly Module: new (binary: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: unknown };
};

const STATE_32_BYTES = 48;
const PAGE_BYTES = 65_536;

function load(): XxhashBinary {
  const entry = createRequire(import.meta.url).resolve("xxhash-wasm");
  const file = path.join(path.dirname(entry), "..", "workerd", "xxhash.wasm");
  const module = new WebAssembly.Module(nodeFileSystem.readFileSync(file));
  return new WebAssembly.Instance(module).exports as XxhashBinary;
}

const { mem, xxh32, xxh64, init32, update32, digest32 } = tryWasm(load) ?? plainXxhash;
let memory = new Uint8Array(mem.buffer);

function reserve(sizeBytes: number): void {
  if (sizeBytes <= memory.length) return;
  mem.grow(Math.ceil((sizeBytes - memory.length) / PAGE_BYTES));
  memory = new Uint8Array(mem.buffer);
}

function write(bytes: Uint8Array, at: number): void {
  reserve(at + bytes.length);
  memory.set(bytes, at);
}

/** Returns the XXH32 hash, from 0 to 2^32 - 1. `seed` may be any 32 bits. */
export function hash32(bytes: Uint8Array, seed: number): number {
  write(bytes, 0);
  return xxh32(0, bytes.length, seed) >>> 0;
}

/** Like `hash32`, for `bytes[start..end)`; creating a view of the range would take longer. */
export function hashRange32(bytes: Uint8Array, start: number, end: number, seed: number): number {
  reserve(end - start);
  Buffer.prototype.copy.call(bytes, memory, 0, start, end);
  return xxh32(0, end - start, seed) >>> 0;
}

/** Returns the XXH64 hash as a signed integer. */
export function hash64(bytes: Uint8Array, seed: bigint): bigint {
  write(bytes, 0);
  return xxh64(0, bytes.length, seed);
}

/** Computes XXH32 incrementally. `digest` returns the hash of all bytes so far. */
export class RunningHash32 {
  readonly #state = new Uint8Array(STATE_32_BYTES);

  /** @param seed any 32 bits */
  constructor(seed: number) {
    // The binary sets only some fields, and expects zeros in the others.
    write(this.#state, 0);
    init32(0, seed);
    this.#save();
  }

  update(bytes: Uint8Array): void {
    write(this.#state, 0);
    write(bytes, STATE_32_BYTES);
    update32(0, STATE_32_BYTES, bytes.length);
    this.#save();
  }

  /** Returns 0 to 2^32 - 1. */
  digest(): number {
    write(this.#state, 0);
    return digest32(0) >>> 0;
  }

  #save(): void {
    this.#state.set(memory.subarray(0, STATE_32_BYTES));
  }
}
