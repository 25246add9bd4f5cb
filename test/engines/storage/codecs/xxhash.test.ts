// Goal: our xxHash functions match those of the package whose WebAssembly binary they call.

import { expect, test } from "vitest";
import createXxhash from "xxhash-wasm";
import { plainXxhash } from "../../../../engines/storage/codecs/plain-xxhash.ts";
import { hash32, hash64, RunningHash32 } from "../../../../engines/storage/codecs/xxhash.ts";

const xxhash = await createXxhash();

test.each([0, 1, 3, 17, 1000, 70_000, 200_001])(
  "hashes %d bytes correctly, at once and incrementally",
  (length) => {
    const bytes = new Uint8Array(length).map((_, i) => i * 31 + length);
    for (const seed of [0, 5, -5, 0x7fffffff]) {
      const hash = xxhash.h32Raw(bytes, seed >>> 0);
      const running = new RunningHash32(seed);
      const other = new RunningHash32(1);
      for (let at = 0; at < length; at += 777) {
        running.update(bytes.subarray(at, at + 777));
        // Updating another hash in between must not affect this one.
        other.update(bytes.subarray(at, at + 50));
      }
      expect([hash32(bytes, seed), running.digest()]).toEqual([hash, hash]);
    }
    expect(BigInt.asUintN(64, hash64(bytes, 3n))).toBe(xxhash.h64Raw(bytes, 3n));
  },
);

test("the JavaScript fallback gives the same hashes, at once and incrementally", () => {
  const { mem, xxh32, xxh64, init32, update32, digest32 } = plainXxhash;
  const start = 49;
  mem.grow(1);
  const memory = new Uint8Array(mem.buffer);
  for (const length of [...new Array(130).keys(), 1000, 60_001]) {
    const bytes = new Uint8Array(length).map((_, i) => i * 31 + length);
    memory.set(bytes, start);
    for (const seed of [0, 5, -5, 0x7fffffff, 0xfffffff0]) {
      const expected = xxhash.h32Raw(bytes, seed >>> 0);
      expect(xxh32(start, length, seed) >>> 0).toBe(expected);
      expect(xxh64(start, length, BigInt(seed))).toBe(hash64(bytes, BigInt(seed)));
      for (const piece of [1, 7, 16, 37]) {
        memory.fill(0, 0, start);
        init32(0, seed);
        for (let at = 0; at < length; at += piece) {
          update32(0, start + at, Math.min(piece, length - at));
        }
        expect(digest32(0) >>> 0).toBe(expected);
      }
    }
  }
});
