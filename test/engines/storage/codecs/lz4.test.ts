// Goal: our LZ4 codec and the native module decode each other's blocks, and invalid input is
// rejected.

import { compressSync, uncompressSync } from "lz4-napi";
import { expect, test } from "vitest";
import { compressBlock, uncompressBlock } from "../../../../engines/storage/codecs/lz4.ts";
import { decodeLz4 } from "../../../../engines/storage/codecs/plain-lz4.ts";
import { Random } from "../../../../workloads/random.ts";

/** Creates data that repeats with period `distance`, except for one random byte in about 60. */
function createRepetitiveBytes(random: Random, length: number, distance: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i++) {
    const isNew = i < distance || random.nextBelow(60) === 0;
    bytes[i] = isNew ? random.nextBelow(256) : bytes[i - distance]!;
  }
  return bytes;
}

test("decodes native blocks of any length and match distance", () => {
  const random = new Random(5);
  for (const length of [0, 1, 12, 13, 300, 4096, 9999, 70_000, 1_100_000]) {
    for (const distance of [1, 7, 8, 15, 16, 17, 300, 65_535]) {
      const block = createRepetitiveBytes(random, length, distance);
      const packed = compressSync(Buffer.from(block));
      const padded = Buffer.concat([Buffer.of(1, 2, 3), packed, Buffer.of(4)]);
      const found: Uint8Array[] = [uncompressBlock(packed)!.slice()];
      found.push(uncompressBlock(padded, 3, 3 + packed.length)!);
      found.push(new Uint8Array(length));
      expect(decodeLz4(packed, 4, found[2]!)).toBe(true);
      for (const decoded of found) {
        expect(Buffer.compare(decoded, block), `${length} bytes, distance ${distance}`).toBe(0);
      }
    }
  }
});

test("our compressor's output is readable by the native module, and about as small", () => {
  const random = new Random(6);
  for (const length of [0, 1, 12, 13, 14, 20, 300, 4096, 65_536, 65_537]) {
    for (const distance of [1, 3, 7, 16, 40, 300, 65_535]) {
      const block = createRepetitiveBytes(random, length, distance);
      const packed = Buffer.from(compressBlock(block));
      const what = `${length} bytes, distance ${distance}`;
      expect(Buffer.compare(uncompressSync(packed), block), what).toBe(0);
      const reference = compressSync(Buffer.from(block)).length;
      expect(packed.length, what).toBeLessThan(1.1 * reference + 20);
    }
  }
});

test("a damaged block is rejected, or decodes to its declared length", () => {
  const random = new Random(7);
  const packed = compressSync(Buffer.from(createRepetitiveBytes(random, 4096, 40)));
  let rejected = 0;
  for (let run = 0; run < 3000; run++) {
    const damaged = Uint8Array.from(packed.subarray(0, 5 + random.nextBelow(packed.length - 4)));
    for (let i = 0; i < 3; i++) {
      damaged[4 + random.nextBelow(damaged.length - 4)] = random.nextBelow(256);
    }
    const found = uncompressBlock(damaged);
    const plain = new Uint8Array(4096);
    expect(decodeLz4(damaged, 4, plain)).toBe(found !== undefined);
    if (found === undefined) rejected++;
    else expect(Buffer.compare(found, plain)).toBe(0);
  }
  expect(rejected).toBeGreaterThan(1000);
  // This block starts with a match, which has no earlier output to copy from.
  expect(uncompressBlock(Uint8Array.of(8, 0, 0, 0, 4, 1, 0, 0))).toBeUndefined();
  expect(uncompressBlock(Uint8Array.of(8, 0, 0, 0))).toBeUndefined();
});

test.each([1, 5000])("rejects a match at offset 0 whose length takes %i bytes", (count) => {
  // One literal, a match, and five literals.
  const pack = (offset: number) => {
    const lengthBytes = [...new Array(count - 1).fill(255), 0];
    const packed = Buffer.from([
      0,
      0,
      0,
      0,
      0x1f,
      7,
      offset,
      0,
      ...lengthBytes,
      0x50,
      1,
      2,
      3,
      4,
      5,
    ]);
    packed.writeUInt32LE(1 + 19 + 255 * (count - 1) + 5);
    return packed;
  };
  expect(uncompressBlock(pack(1))?.at(-6)).toBe(7);
  expect(uncompressBlock(pack(0)) === undefined).toBe(true);
});
