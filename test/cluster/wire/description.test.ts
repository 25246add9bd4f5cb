import { describe, expect, test } from "vitest";
import {
  bytes,
  checked,
  decodeAs,
  encodeAs,
  integer,
  list,
  nodeName,
  oneOfKinds,
  record,
} from "../../../cluster/wire/description.ts";

const greeting = oneOfKinds("a greeting", {
  hello: [1, { node: nodeName, port: integer }],
  bye: [2, { node: nodeName }],
});

describe("a codec built from a message description", () => {
  test("encodes and decodes the documented example", () => {
    const hello = { kind: "hello", node: "n1", port: 300 } as const;
    const written = encodeAs(greeting, hello);
    expect([...written]).toEqual([0x01, 0x02, 0x6e, 0x31, 0xac, 0x02]);
    expect(decodeAs(greeting, written)).toEqual(hello);
  });

  test.each([
    ["an unknown kind", [3], "a greeting of unknown kind 3"],
    ["empty input", [], "a truncated varint"],
    ["a truncated message", [1, 2, 0x6e], "a node name that is empty, too long or truncated"],
    ["trailing bytes", [2, 1, 0x6e, 0], "unexpected trailing data"],
  ])("rejects %s", (_, input, message) => {
    expect(() => decodeAs(greeting, Uint8Array.from(input))).toThrow(message);
  });

  test("encodes messages of any length without overwriting earlier ones", () => {
    const page = list(record({ key: bytes, number: integer }));
    const samples = [1, 300, 20_000, 70_000, 5].map((length) => {
      const items = Array.from({ length: 3 }, (_, i) => ({
        key: new Uint8Array(length).fill(length + i),
        number: length,
      }));
      return { items, written: encodeAs(page, items, [new Uint8Array([7])]) };
    });
    for (const { items, written } of samples) {
      expect(written.at(-1)).toBe(7);
      expect(decodeAs(page, written.subarray(0, -1))).toEqual(items);
    }
  });

  test("enforces the item limit of a list, and the check of each value", () => {
    const shortList = list(
      checked(integer, (it) => it < 5, "five or more"),
      2,
    );
    expect(decodeAs(shortList, new Uint8Array([2, 4, 4]))).toEqual([4, 4]);
    expect(() => decodeAs(shortList, new Uint8Array([3, 4, 4, 4]))).toThrow(
      "a list must have at most 2 items, got 3",
    );
    expect(() => decodeAs(shortList, new Uint8Array([1, 5]))).toThrow("five or more");
  });
});
