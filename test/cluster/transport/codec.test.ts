// Tests the message codec: the decoder accepts exactly the bytes that the encoder writes, and
// rejects any other input with an error.

import assert from "node:assert";
import fs from "node:fs";
import { fileURLToPath } from "node:url";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../cluster/errors.ts";
import { decodeMessage, encodeMessage } from "../../../cluster/wire/codec.ts";
import { Kind, type Message } from "../../../cluster/wire/message.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzzMessages } from "../wire/damaged-messages.ts";
import { messagesByKind } from "./arbitrary-message.ts";

const NIGHTLY = process.env.RINGBENCH_NIGHTLY === "1";
const RUNS = NIGHTLY ? 5000 : 100;
/** The number of sample messages per kind for the truncation and bit-flip tests. */
const SAMPLES = NIGHTLY ? 40 : 4;
const SEED = 5;

const kinds = Object.entries(messagesByKind);

/** Converts byte fields to plain arrays, so that comparisons ignore the underlying buffers. */
function toComparable(message: Message): unknown {
  return JSON.parse(
    JSON.stringify(message, (_, value: unknown) =>
      value instanceof Uint8Array ? { bytes: [...value] } : value,
    ),
  );
}

/** Returns the decoded message, or undefined if the codec rejects it. Rethrows other errors. */
function tryDecode(bytes: Uint8Array): Message | undefined {
  try {
    return decodeMessage(bytes);
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code !== "CLUSTER_MESSAGE") throw error;
    const { position, message } = error;
    assert(position !== undefined && position <= bytes.length, message);
    assert(message.includes(`at byte ${position}`), message);
    return undefined;
  }
}

function expectCanonical(bytes: Uint8Array): void {
  const message = tryDecode(bytes);
  if (message !== undefined)
    assert.deepStrictEqual(Buffer.from(encodeMessage(message)), Buffer.from(bytes));
}

function parseHex(hex: string): Uint8Array {
  return Uint8Array.from(Buffer.from(hex.replaceAll(" ", ""), "hex"));
}

/** Returns encoded samples, copied because the results of `encodeMessage` share a buffer. */
async function encodeSamples(kind: fc.Arbitrary<Message>, count: number): Promise<Uint8Array[]> {
  return (await fc.sample(kind, { numRuns: count, seed: SEED })).map((message) =>
    encodeMessage(message).slice(),
  );
}

test("there is a generator for every message kind", () => {
  expect(kinds.map(([name]) => name).sort()).toEqual(Object.keys(Kind).sort());
});

describe.each(kinds)("%s", (_, kind) => {
  test("round-trips through the codec", async () => {
    await fc.assert(
      fc.property(kind, (message) => {
        const decoded = decodeMessage(encodeMessage(message));
        expect(toComparable(decoded)).toEqual(toComparable(message));
        expect(Object.keys(decoded).sort()).toEqual(Object.keys(message).sort());
      }),
      { numRuns: RUNS, seed: SEED },
    );
  });

  test("is rejected if it is truncated anywhere or has trailing bytes", async () => {
    for (const bytes of await encodeSamples(kind, SAMPLES)) {
      for (let end = 0; end < bytes.length; end++) {
        expect(tryDecode(bytes.subarray(0, end)), `cut at ${end}`).toBeUndefined();
      }
      expect(tryDecode(Uint8Array.of(...bytes, 0))).toBeUndefined();
    }
  });

  test("with any bit flipped, is rejected or is the encoding of another message", async () => {
    for (const bytes of await encodeSamples(kind, SAMPLES)) {
      for (let bit = 0; bit < bytes.length * 8; bit++) {
        const flipped = bytes.slice();
        flipped[bit >> 3]! ^= 1 << (bit & 7);
        expectCanonical(flipped);
      }
    }
  });
});

test("random bytes are rejected, or re-encode to the same bytes", () => {
  const random = new Random(SEED);
  const kindTags = Object.values(Kind);
  for (let run = 0; run < 20 * RUNS; run++) {
    const bytes = Uint8Array.from({ length: 1 + random.nextBelow(60) }, () =>
      random.nextBelow(random.nextBelow(2) === 0 ? 4 : 256),
    );
    bytes[0] = kindTags[random.nextBelow(kindTags.length)]!;
    expectCanonical(bytes);
  }
});

test("corrupted messages are rejected, or re-encode to the same bytes", async () => {
  const samples = kinds.map(([, kind]) => fc.sample(kind, { numRuns: 5, seed: SEED }));
  fuzzMessages((await Promise.all(samples)).flat(), encodeMessage, decodeMessage);
});

/** Fills the encoder's shared buffer until only `count` bytes are free. */
function fillSharedBuffer(count: number): void {
  const encodeFiller = (length: number) =>
    encodeMessage({ kind: Kind.consensus, keyspace: "u", payload: new Uint8Array(length) });
  encodeFiller(20_000); // Gets its own buffer, so the next message starts a new one.
  const first = encodeFiller(1);
  const second = encodeFiller(first.buffer.byteLength - first.length - count - 5);
  expect(second.buffer).toBe(first.buffer);
  expect(second.byteOffset + second.length).toBe(second.buffer.byteLength - count);
}

test("the size bounds hold, so no message overflows the shared buffer", () => {
  const max = Number.MAX_SAFE_INTEGER;
  const name = "n".repeat(64);
  const names = new Array<string>(33).fill(name);
  const value = new Uint8Array(1);
  const text = `\ufeff${"\uffff".repeat(400)}`;
  const failure = { code: "CLUSTER_CLOSED", text } as const;
  const error = { ...failure, fate: "unknown" } as const;
  const dcs = names.map((_, i) => `${i}`.padStart(64, "d"));
  const responseFields = {
    attempt: max,
    error,
    answeredBy: { primaries: names, fallbacks: names, dcs },
  };
  const entry = { key: value, values: new Array<Uint8Array>(500).fill(value), context: value };
  const replicaRequestFields = { number: max, epoch: max, keyspace: name };
  const plain = { kind: Kind.answer, context: value, isSwapped: true } as const;
  const messages: Message[] = [
    { ...plain, ...responseFields, values: [] },
    {
      ...plain,
      ...responseFields,
      values: [],
      answeredBy: { primaries: [], fallbacks: [], dcs: [] },
    },
    { ...plain, ...responseFields, values: entry.values },
    {
      ...responseFields,
      kind: Kind.manyAnswer,
      entries: [{ ...entry, error: failure }, entry],
      next: value,
    },
    {
      kind: Kind.scanPartAnswer,
      number: max,
      status: 0,
      hasMore: true,
      keys: entry.values,
      versions: entry.values,
    },
    {
      ...replicaRequestFields,
      kind: Kind.scanPart,
      from: value,
      to: value,
      limit: max,
      vnodes: new Array<number>(500).fill(max),
    },
  ];
  for (const message of messages) {
    fillSharedBuffer(5000);
    const expected = encodeMessage(message);
    expect(toComparable(decodeMessage(expected))).toEqual(toComparable(message));
    fillSharedBuffer(expected.length - 1);
    expect(Buffer.compare(encodeMessage(message), expected), `kind ${message.kind}`).toBe(0);
  }
});

test("the example in the header comment of codec.ts is correct", () => {
  const file = new URL("../../../cluster/wire/codec.ts", import.meta.url);
  const source = fs.readFileSync(fileURLToPath(file), "utf8");
  const example = /For example, `([0-9a-f ]+)` in hexadecimal/.exec(source)![1]!;
  const message: Message = {
    kind: Kind.merge,
    number: 300,
    epoch: 3,
    keyspace: "u",
    key: Uint8Array.of(0x68, 0x69),
    versions: Uint8Array.of(1, 0, 255),
    standsInFor: undefined,
  };
  const bytes = parseHex(example);
  expect(toComparable(decodeMessage(bytes))).toEqual(toComparable(message));
  expect([...encodeMessage(message)]).toEqual([...bytes]);
});

test("a decoding error names the problem and its byte position", () => {
  const getDecodeError = (hex: string): string => {
    try {
      decodeMessage(parseHex(hex));
    } catch (error) {
      if (error instanceof ClusterError) return `${error.code} ${error.position} ${error.message}`;
    }
    return "";
  };
  expect(getDecodeError("")).toMatch(/^CLUSTER_MESSAGE 0 .*; check that all nodes/);
  expect(getDecodeError("07")).toMatch(/ 0 .*unknown message kind 7/);
  expect(getDecodeError("25 01 08")).toMatch(/ 3 .*unknown status 8/);
  expect(getDecodeError("25 01 00 00")).toMatch(/ 3 .*unexpected trailing data/);
  expect(getDecodeError("20 01 01 01 75 01 6b 02")).toMatch(/ 8 .*a flag must be 0 or 1, got 2/);
  expect(getDecodeError("10 01 10")).toMatch(/unknown error code 16/);
  expect(getDecodeError("10 01 01 01 ff 00")).toMatch(/text that is not valid UTF-8/);
  expect(getDecodeError("27 01 00 01 01 61 00 00")).toMatch(
    /different numbers of keys and versions/,
  );
  expect(getDecodeError("04 01 01 01 75 01 7f")).toMatch(/a list that is longer than the message/);
  expect(getDecodeError("01 01 01 01 75 01 01 6b 0a 00 00 00")).toMatch(
    /unknown consistency level 10/,
  );
  expect(getDecodeError("01 01 01 01 75 01 01 6b 01 00 00 0c")).toMatch(/invalid read mode 12/);
  expect(getDecodeError("05 01 01 01 75 01 00 00 00 01 00 00")).toMatch(/a scan with a limit of 0/);
  expect(getDecodeError("03 01 01 01 75 01 01 6b 00 00 00 01")).toMatch(/the invalid client id 0/);
});
