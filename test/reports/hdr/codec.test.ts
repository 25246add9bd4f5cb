import { deflateSync } from "node:zlib";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  addBase64,
  decodeBase64,
  decodeMaxValue,
  encodeBase64,
} from "../../../reports/hdr/codec.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import {
  areEqual,
  decode,
  encode,
  findCell,
  fromHex,
  inflateEnvelope,
  recordAll,
  SEED,
  toHex,
  V0_RANGE,
  V2_HEADER_REST,
  wrapInEnvelope,
} from "./support.ts";

describe("the V2 encoding", () => {
  test("matches the Java library for values over the entire range", () => {
    const histogram = recordAll(
      [0, 1, 2, 2, 2, 300, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 1099511640121, 2 ** 52],
      { highestTrackableValue: Number.MAX_SAFE_INTEGER, significantDigits: 2 },
    );
    histogram.record(Number.MAX_SAFE_INTEGER);
    histogram.recordCount(5000, 1e12);
    const java = `1c849313 0000001f 00000000 00000002 0000000000000001 001fffffffffffff
      3ff0000000000000
      020206a50402890880c0a8ca9a3ac3250202fb010202fd0f02fd1702fb0102`;
    expect(toHex(encode(histogram))).toBe(toHex(fromHex(java)));
    const decoded = decode(fromHex(java));
    expect(areEqual(decoded, histogram)).toBe(true);
    expect(decoded.highestTrackableValue).toBe(Number.MAX_SAFE_INTEGER);
    expect(decoded.totalCount).toBe(1000000000013);
    expect(decoded.mean).toBe(18519.91558595091);
    expect(decoded.standardDeviation).toBe(1.0062515186574898e10);
    expect([decoded.min, decoded.valueAtPercentile(50)]).toEqual([0, 5023]);
    expect(decoded.max).toBe(Number.MAX_SAFE_INTEGER);
  });

  test("matches the Java library for a unit above 1, and for an empty histogram", () => {
    const options = { lowestDiscernibleValue: 1000, highestTrackableValue: 3.6e9 };
    const histogram = recordAll([5, 1024, 123456, 3599999999], options);
    const java = `1c849313 0000000a 00000000 00000003 00000000000003e8 00000000d693a400
      3ff0000000000000 020002db030283d70102`;
    expect(toHex(encode(histogram))).toBe(toHex(fromHex(java)));
    const decoded = decode(fromHex(java));
    expect([decoded.min, decoded.max, decoded.mean]).toEqual([0, 3600809983, 899971648]);
    expect(decoded.standardDeviation).toBe(1558724345.4986942);
    const empty = `1c849313 00000001 ${V2_HEADER_REST} 00`;
    expect(toHex(encode(new Histogram({ highestTrackableValue: 3.6e9 })))).toBe(
      toHex(fromHex(empty)),
    );
    expect(decode(fromHex(empty)).totalCount).toBe(0);
  });

  test("decodeMaxValue and addBase64 match max and add(), even across layouts", () => {
    for (const significantDigits of [2, 3]) {
      for (const values of [[], [0], [42, 5e6, 7e9]]) {
        const histogram = recordAll(values, { significantDigits });
        const text = encodeBase64(histogram);
        expect(decodeMaxValue(text)).toBe(histogram.max);
        const sum = recordAll([3]);
        const expected = recordAll([3]);
        addBase64(sum, text);
        expected.add(histogram);
        expect(areEqual(sum, expected)).toBe(true);
      }
    }
  });

  test("decodes the base64 output of the JavaScript and Go libraries", () => {
    const one = decodeBase64("HISTFAAAACJ4nJNpmSzMwMDAxMDAwMjAwMDMAAGMUJoJxg9mAgA1TQGm");
    expect([...one.recordedCells()]).toEqual([{ lowestValue: 42, highestValue: 42, count: 1 }]);
    const other = decodeBase64("HISTFAAAAB542pNpmSzMwMDAxAABzFCaEUoz2X+AMIKZAEARAtM=");
    expect([other.mean, other.totalCount]).toEqual([42, 1]);
    const empty = decodeBase64("HISTFAAAABl4nJNpmSzMgADMUFoEyn1h/wHCAgBDogN4");
    expect([empty.totalCount, empty.lowestDiscernibleValue]).toEqual([0, 20]);
    expect(empty.highestTrackableValue).toBe(1000);
  });

  test("has the same payload as other libraries, and starts with HISTFAAA in base64", () => {
    const histogram = recordAll([42], { highestTrackableValue: 2 });
    const text = encodeBase64(histogram);
    expect(text).toMatch(/^HISTFAAA/);
    const reference = "HISTFAAAAB542pNpmSzMwMDAxAABzFCaEUoz2X+AMIKZAEARAtM=";
    expect(toHex(encode(histogram))).toBe(toHex(inflateEnvelope(reference)));
  });
});

describe("a round trip", () => {
  test("preserves any histogram, whether plain, compressed or in base64", async () => {
    const options = fc.record({
      lowestDiscernibleValue: fc.integer({ min: 1, max: 2 ** 20 }),
      significantDigits: fc.integer({ min: 0, max: 3 }),
    });
    const counts = fc.array(
      fc.tuple(fc.oneof(fc.nat(4000), fc.maxSafeNat()), fc.integer({ min: 1, max: 2 ** 46 })),
      { maxLength: 40 },
    );
    const property = fc.property(options, counts, (options, counts) => {
      const histogram = new Histogram(options);
      for (const [value, count] of counts) histogram.recordCount(value, count);
      const decoded = [
        decode(encode(histogram)),
        decodeBase64(encodeBase64(histogram)),
        decodeBase64(encodeBase64(histogram).replaceAll("=", "")),
      ];
      for (const copy of decoded) {
        expect(areEqual(copy, histogram)).toBe(true);
        expect(copy.highestTrackableValue).toBe(histogram.highestTrackableValue);
        expect(copy.summary()).toEqual(histogram.summary());
      }
    });
    await fc.assert(property, { seed: SEED, numRuns: 200 });
  });

  test("preserves a histogram with 5 significant digits", () => {
    const histogram = recordAll([3, 123_456_789, 123_457_890, 2 ** 40], { significantDigits: 5 });
    const copy = decodeBase64(encodeBase64(histogram));
    expect(areEqual(copy, histogram)).toBe(true);
    expect(copy.valueAtPercentile(50)).toBe(findCell(histogram, 123_456_789).high);
  });
});

describe("the V0 and V1 encodings", () => {
  const expected = new Histogram({ highestTrackableValue: 3.6e9 });
  expected.record(0);
  expected.recordCount(1, 2);
  expected.recordCount(3, 3);
  const countsByWordSize: Record<string, string> = {
    2: "0001 0002 0000 0003",
    4: "00000001 00000002 00000000 00000003",
    8: "0000000000000001 0000000000000002 0000000000000000 0000000000000003",
  };

  test.each(["2", "4", "8"])("are decoded with %s-byte words", (size) => {
    const counts = countsByWordSize[size]!;
    const length = (Number(size) * 4).toString(16).padStart(8, "0");
    const v0 = fromHex(`1c8493${size}8 ${V0_RANGE} 0000000000000099 ${counts}`);
    const v1 = fromHex(`1c8493${size}1 ${length} ${V2_HEADER_REST} ${counts}`);
    const decoded = [
      decode(v0),
      decode(v1),
      decode(wrapInEnvelope(`1c8493${size}9`, deflateSync(v0))),
      decode(wrapInEnvelope(`1c8493${size}2`, deflateSync(v1))),
      // Later encoders use the lowest bit of the word size as a flag.
      decode(fromHex(`1c8493${Number(size) + 1}1 ${length} ${V2_HEADER_REST} ${counts}`)),
    ];
    for (const histogram of decoded) {
      expect(areEqual(histogram, expected)).toBe(true);
      expect(histogram.highestTrackableValue).toBe(3.6e9);
    }
  });

  test("may have a count beyond 32 bits, which is read as Java reads it", () => {
    const histogram = decode(
      fromHex(
        `1c849388 ${V0_RANGE} 0000000000000006 ` +
          `${countsByWordSize[8]!.slice(0, -16)} 0000000100000003`,
      ),
    );
    expect(histogram.totalCount).toBe(4294967302);
    expect(histogram.mean).toBe(2.9999999983701855);
    expect(histogram.standardDeviation).toBe(6.291359895865168e-5);
  });
});
