import assert from "node:assert";
import { deflateSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { decodeBase64, encodeBase64 } from "../../../reports/hdr/codec.ts";
import { fuzz } from "../../support/fuzz.ts";
import {
  areEqual,
  catchHistogramError,
  decode,
  encode,
  encodeCompressed,
  fromHex,
  recordAll,
  V0_RANGE,
  V2_HEADER_REST,
  wrapInEnvelope,
} from "./support.ts";

describe("decoding damaged input", () => {
  const good = encode(recordAll([1, 5000]));
  const v1 = `1c849321 00000004 ${V2_HEADER_REST}`;
  const v2 = (counts: string) => {
    const length = fromHex(counts).length.toString(16).padStart(8, "0");
    return fromHex(`1c849313 ${length} ${V2_HEADER_REST} ${counts}`);
  };
  const cases: [string, Uint8Array, number][] = [
    ["empty input", fromHex(""), 0],
    ["a truncated cookie", fromHex("1c84"), 2],
    ["an unknown cookie", fromHex("deadbeef00000000"), 0],
    ["a truncated header", good.subarray(0, 20), 20],
    ["truncated counts", good.subarray(0, good.length - 1), 4],
    ["trailing bytes", Uint8Array.from([...good, 0]), 4],
    ["a truncated varint count", v2("0280"), 41],
    ["a run of zeros beyond the range", v2("02 ffffffffffffffffff"), 41],
    ["a run of 2^31 zeros", v2("ffffffff0f"), 40],
    ["a count beyond 2^53", v2("feffffffffffffffff"), 40],
    ["a sum beyond 2^53", v2("feffffffffffff1f 02"), 48],
    ["a partial word", fromHex(`${v1.replace("00000004", "00000003")} 000102`), 43],
    ["a negative word", fromHex(`${v1} 0001ffff`), 42],
    ["a word size of 0", fromHex(`${v1.replace("1c849321", "1c849301")} 00010002`), 0],
    [
      "7 significant digits",
      fromHex(`1c849388 00000007 0000000000000001 00000000d693a400 0000000000000006`),
      4,
    ],
    ["a lowest value of 0", fromHex(`1c849388 00000003 ${"0".repeat(48)}`), 4],
    [
      "a highest value below the lowest",
      fromHex(`1c849388 00000003 ${"0".repeat(15)}9${"0".repeat(32)}`),
      4,
    ],
    ["a truncated compression header", fromHex("1c84931400"), 5],
    ["a wrong length in the compression header", fromHex("1c84931400000009 00"), 4],
    ["an invalid zlib stream", wrapInEnvelope("1c849314", fromHex("0102030405")), 8],
    ["a truncated zlib stream", wrapInEnvelope("1c849314", deflateSync(good).subarray(0, 20)), 8],
    ["a V2 payload with a V1 compression header", wrapInEnvelope("1c849322", deflateSync(good)), 0],
    [
      "a doubly compressed payload",
      wrapInEnvelope("1c849314", deflateSync(encodeCompressed(recordAll([1])))),
      0,
    ],
    [
      "a decompression bomb",
      wrapInEnvelope("1c849314", deflateSync(new Uint8Array(60_000_000))),
      8,
    ],
  ];

  test.each(cases)("reports the error position for %s", (_, bytes, position) => {
    const error = catchHistogramError(() => decode(bytes));
    expect(error.code).toBe("HDR_FORMAT");
    expect(error.position).toBe(position);
  });

  test("reports the error position for invalid base64", () => {
    const text = encodeBase64(recordAll([1]));
    for (const [damaged, position] of [
      ["", 0],
      [`${text.slice(0, 5)}*${text.slice(6)}`, 5],
      [`${text.slice(0, 5)}=${text.slice(6)}`, 5],
      [`${text}\n`, text.indexOf("=") < 0 ? text.length : text.indexOf("=")],
      [text.slice(0, 9), 9],
    ] as const) {
      const error = catchHistogramError(() => decodeBase64(damaged));
      expect([error.code, error.position], damaged).toEqual(["HDR_FORMAT", position]);
    }
  });

  test("rejects a DoubleHistogram as unsupported", () => {
    expect(catchHistogramError(() => decode(fromHex("0c72124e 00000000"))).code).toBe(
      "HDR_UNSUPPORTED",
    );
    expect(catchHistogramError(() => decode(fromHex("0c72124f 00000000"))).code).toBe(
      "HDR_UNSUPPORTED",
    );
  });

  test("rejects a count beyond the range, but ignores empty V1 cells there", () => {
    // With 0 significant digits and a highest value of 7, bucket 0 has cells 0 and 1, and two more
    // buckets have one cell each.
    const header = "00000000 00000000 0000000000000001 0000000000000007 3ff0000000000000";
    const v1 = (counts: string) => fromHex(`1c849321 0000000a ${header} ${counts}`);
    expect(decode(v1("0001 0000 0000 0005 0000")).max).toBe(7);
    expect(catchHistogramError(() => decode(v1("0001 0000 0000 0005 0001"))).position).toBe(48);
    const v2 = (counts: string) => fromHex(`1c849313 00000003 ${header} ${counts}`);
    expect(decode(v2("02 03 02")).max).toBe(7);
    expect(decode(v2("02 02 03")).totalCount).toBe(2);
    expect(catchHistogramError(() => decode(v2("02 05 00"))).position).toBe(42);
    expect(catchHistogramError(() => decode(v2("07 02 02"))).position).toBe(41);
  });

  test("accepts a highest value beyond 2^53 as long as no count lies there", () => {
    const header = `00000000 00000002 0000000000000001 7fffffffffffffff 3ff0000000000000`;
    const histogram = decode(fromHex(`1c849313 00000001 ${header} 02`));
    expect(histogram.highestTrackableValue).toBe(Number.MAX_SAFE_INTEGER);
    expect(histogram.totalCount).toBe(1);
    // 2^53 - 1 is in the last of 47 * 128 cells; the next cell starts at 2^53.
    const beyond = catchHistogramError(() =>
      decode(fromHex(`1c849313 00000003 ${header} ff5d 02`)),
    );
    expect([beyond.code, beyond.position]).toEqual(["HDR_FORMAT", 42]);
    expect(decode(fromHex(`1c849313 00000003 ${header} fd5d 02`)).max).toBe(
      Number.MAX_SAFE_INTEGER,
    );
  });
});

test("damaged bytes give a histogram or a typed error, never anything else", () => {
  const histogram = recordAll([0, 1, 1, 5000, 70_000, 2 ** 33], {
    highestTrackableValue: 2 ** 36,
  });
  const v1 = fromHex(`1c849321 00000008 ${V2_HEADER_REST} 0001 0002 0000 0003`);
  fuzz({
    samples: [
      encode(histogram),
      encodeCompressed(histogram),
      v1,
      fromHex(`1c849348 ${V0_RANGE} 0000000000000006 00000001 00000002`),
      wrapInEnvelope("1c849322", deflateSync(v1)),
    ],
    rejectionCodes: ["HDR_FORMAT"],
    accepts(input, sample) {
      // Compress some damaged inputs, so that the damage gets past zlib and reaches the counts.
      const isWrapped = input.length % 3 === 0 && Buffer.compare(input, sample) !== 0;
      const result = decode(isWrapped ? wrapInEnvelope("1c849314", deflateSync(input)) : input);
      assert(areEqual(decode(encode(result)), result), "the histogram changed in a round trip");
      return true;
    },
  });
});
