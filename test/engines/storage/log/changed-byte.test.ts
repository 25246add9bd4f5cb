// Goal: the checksum distinguishes a record with one changed byte from unrelated bytes.

import { expect, test } from "vitest";
import { findByteCorrections, isOneByteOff } from "../../../../engines/storage/log/changed-byte.ts";
import { checksumBytes, checksumWords } from "../../../../engines/storage/record.ts";
import { Random } from "../../../../workloads/random.ts";

const SEED = 5;

/** Lengths with and without complete stripes of four 32-bit words, and with a remainder. */
test.each([1, 2, 3, 4, 5, 7, 8, 33, 190, 1501])(
  `detects one changed byte in %i 32-bit words, seed ${SEED}`,
  (count) => {
    const random = new Random(SEED).split(count);
    const words = Uint32Array.from({ length: count + 1 }, () => random.nextInt32());
    const seed = random.nextInt32();
    const checksum = checksumWords(words, 1, count, seed);
    const bytes = new Uint8Array(words.buffer);
    let falsePositives = 0;
    for (let at = 4; at < bytes.length; at++) {
      const change = 1 + random.nextBelow(255);
      bytes[at]! ^= change;
      expect(isOneByteOff(words, 1, count, seed, checksum), `byte ${at}`).toBe(true);
      const other = 4 + ((at - 4 + 1 + random.nextBelow(bytes.length - 5)) % (bytes.length - 4));
      bytes[other]! ^= change;
      if (isOneByteOff(words, 1, count, seed, checksum)) falsePositives++;
      bytes[other]! ^= change;
      bytes[at]! ^= change;
    }
    expect(falsePositives).toBeLessThan(1 + bytes.length / 1000);
    for (const bit of [0, 9, 31]) {
      expect(isOneByteOff(words, 1, count, seed, (checksum ^ (1 << bit)) >>> 0)).toBe(true);
    }
    expect(isOneByteOff(words, 1, count, seed, (checksum ^ 0x1010) >>> 0)).toBe(false);
  },
);

test.each([1, 2, 3, 4, 5, 18, 31, 500, 3003])(
  `locates the changed byte among %i bytes, seed ${SEED}`,
  (count) => {
    const random = new Random(SEED).split(count);
    const bytes = Uint8Array.from({ length: count }, () => random.nextBelow(256));
    const checksum = checksumBytes(bytes, SEED);
    for (let at = 0; at < count; at++) {
      const byte = bytes[at]!;
      bytes[at]! ^= 1 + random.nextBelow(255);
      expect([...findByteCorrections(bytes, SEED, checksum)]).toContainEqual({ at, byte });
      bytes[at] = byte;
    }
  },
);
