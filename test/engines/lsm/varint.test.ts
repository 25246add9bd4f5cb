// Goal: every decoder reads back any integer up to 2^53 - 1, and stops at the start of the next
// one. Method: all powers of two and their neighbours, and random numbers.

import { describe, expect, it } from "vitest";
import {
  readLongVarint,
  VARINT_BYTES_MAX,
  VarintReader,
  varintBytes,
  writeVarint,
} from "../../../engines/storage/codecs/varint.ts";
import { createXorshift } from "../support/stores.ts";

function createNumbers(): number[] {
  const random = createXorshift(5);
  const list = [0];
  for (let exponent = 0; exponent <= 53; exponent++) {
    for (const near of [2 ** exponent - 1, 2 ** exponent, 2 ** exponent + 1]) {
      if (near <= Number.MAX_SAFE_INTEGER) list.push(near);
    }
  }
  for (let i = 0; i < 5000; i++) {
    list.push(Math.floor((random(2 ** 31) * 2 ** 31 + random(2 ** 31)) / 2 ** (random(60) + 9)));
  }
  return list;
}

describe("varint", () => {
  it("reads back a sequence of numbers", () => {
    const list = createNumbers();
    const bytes = new Uint8Array(list.length * VARINT_BYTES_MAX);
    let at = 0;
    for (const number of list) {
      const end = writeVarint(bytes, at, number);
      expect(end - at, `${number}`).toBe(varintBytes(number));
      expect(end - at).toBeLessThanOrEqual(VARINT_BYTES_MAX);
      at = end;
    }
    const reader = new VarintReader(bytes, 0);
    for (const number of list) expect(reader.next()).toBe(number);
    expect(reader.at).toBe(at);
  });

  it("readLongVarint finishes a number whose first two bytes are already decoded", () => {
    const bytes = new Uint8Array(VARINT_BYTES_MAX);
    for (const number of createNumbers().filter((each) => each >= 2 ** 14)) {
      writeVarint(bytes, 0, number);
      const low = (bytes[0]! & 127) | ((bytes[1]! & 127) << 7);
      expect(readLongVarint(bytes, 2, low), `${number}`).toBe(number);
    }
  });

  it("uses one byte below 128, and eight bytes for the largest safe integer", () => {
    expect(varintBytes(127)).toBe(1);
    expect(varintBytes(128)).toBe(2);
    expect(varintBytes(Number.MAX_SAFE_INTEGER)).toBe(VARINT_BYTES_MAX);
  });
});
