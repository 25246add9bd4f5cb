// Tests the binary and text encodings of version sets and contexts: the decoders accept exactly
// what the encoders write. A set has one entry per actor, whose `slots` are its latest versions. In
// the text form, an entry is node@epoch:counter[client#request,...], and a trailing ~ms.counter is
// a timestamp.

import assert from "node:assert";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  type Context,
  computeContext,
  computeVersionsHash,
  decodeContext,
  decodeSet,
  encodeContext,
  encodeSet,
  formatContext,
  PolicyTag,
  parseContext,
} from "../../../cluster/versioning/codec.ts";
import {
  compareActors,
  DvvEntry,
  type DvvSet,
  Version,
  VersionState,
} from "../../../cluster/versioning/dvv-set.ts";
import { VersioningError } from "../../../cluster/versioning/errors.ts";
import { fuzz } from "../../support/fuzz.ts";
import { fuzzMessages } from "../wire/damaged-messages.ts";

const number = fc.oneof(fc.nat(200), fc.maxSafeNat());
const positive = number.map((value) => Math.max(1, value));

const version = fc
  .record({
    client: positive,
    number,
    state: fc.constantFrom(...Object.values(VersionState)),
    value: fc.uint8Array({ maxLength: 300 }),
    time: fc.option(fc.tuple(number, number), { nil: [0, 0] as const }),
  })
  .map(({ client, number: request, state, value, time }) => {
    const bytes = state === VersionState.value ? value : new Uint8Array(0);
    const [timeMs, timeCounter] = state === VersionState.superseded ? [0, 0] : time;
    return new Version(client, request, state, bytes, 0, bytes.length, timeMs, timeCounter);
  });

const entry = fc
  .record({
    node: fc.stringMatching(/^[A-Za-z0-9._-]{1,64}$/),
    epoch: number,
    counter: positive,
    slots: fc.array(version, { maxLength: 4 }),
  })
  .map(({ node, epoch, counter, slots }) => {
    return new DvvEntry({ node, epoch }, counter, slots.slice(0, counter));
  });

const set: fc.Arbitrary<DvvSet> = fc
  .uniqueArray(entry, { maxLength: 5, comparator: (a, b) => compareActors(a, b) === 0 })
  .map((entries) => ({ entries: entries.sort(compareActors) }));

const context: fc.Arbitrary<Context> = fc
  .record({ set, timeMs: number, timeCounter: number })
  .map(({ set: original, timeMs, timeCounter }) => ({
    ...computeContext(original),
    timeMs,
    timeCounter,
  }));

function toComparable(original: DvvSet | Context): unknown {
  return original.entries.map(({ node, epoch, counter, slots }) => ({
    actor: `${node}@${epoch}:${counter}`,
    slots: slots.map((slot) => [
      [slot.client, slot.number, slot.state, slot.timeMs, slot.timeCounter],
      Buffer.from(slot.value()).toString("hex"),
    ]),
  }));
}

const SAMPLES = { numRuns: 40, seed: 1 };

describe("corrupted input", () => {
  it("to decodeSet is rejected, or encodes another set that can be hashed", async () => {
    const decode = (bytes: Uint8Array) => {
      const decoded = decodeSet(bytes, PolicyTag.dvv);
      assert(computeVersionsHash(bytes, bytes) > 0);
      return decoded;
    };
    const encode = (original: DvvSet) => encodeSet(original, PolicyTag.dvv);
    fuzzMessages(await fc.sample(set, SAMPLES), encode, decode, "VERSION_STATE");
  });

  it("to computeVersionsHash is hashed or rejected", async () => {
    fuzz({
      samples: (await fc.sample(set, SAMPLES)).map((original) =>
        encodeSet(original, PolicyTag.dvv).slice(),
      ),
      rejectionCodes: ["VERSION_STATE"],
      accepts: (input) => computeVersionsHash(input, input) > 0,
    });
  });

  it("to decodeContext is rejected", async () => {
    fuzz({
      samples: (await fc.sample(context, SAMPLES)).map((original) =>
        encodeContext(original).slice(),
      ),
      rejectionCodes: ["VERSION_CONTEXT"],
      accepts(input, sample) {
        decodeContext(input);
        assert.strictEqual(Buffer.compare(input, sample), 0, "a modified context was accepted");
        return true;
      },
    });
  });

  it("to parseContext is rejected, or is the text of another context", async () => {
    fuzz({
      samples: (await fc.sample(context, SAMPLES)).map((original) =>
        Buffer.from(formatContext(original)),
      ),
      rejectionCodes: ["VERSION_CONTEXT"],
      accepts(input) {
        const text = Buffer.from(input).toString();
        assert.strictEqual(formatContext(parseContext(text)), text);
        return true;
      },
    });
  });
});

/** Returns the result, or the code of a VersioningError. Rethrows other errors. */
function tryDecode<T>(run: () => T): T | string {
  try {
    return run();
  } catch (error) {
    if (error instanceof VersioningError) return error.code;
    throw error;
  }
}

interface Mutation {
  readonly at: number;
  readonly byte: number;
  readonly kind: "change" | "cut" | "insert";
}

const mutation: fc.Arbitrary<Mutation> = fc.record({
  at: fc.nat(),
  byte: fc.nat(255),
  kind: fc.constantFrom("change" as const, "cut" as const, "insert" as const),
});

function mutate(bytes: Uint8Array, { at, byte, kind }: Mutation): Uint8Array {
  const offset = at % (bytes.length + 1);
  if (kind === "cut") return bytes.slice(0, offset);
  const rest = bytes.subarray(kind === "insert" ? offset : offset + 1);
  return new Uint8Array([...bytes.subarray(0, offset), byte, ...rest]);
}

describe("the encoding of a version set", () => {
  it("matches the worked example in codec.ts", () => {
    const hi = new TextEncoder().encode("hi");
    const slots = [
      new Version(7, 12, VersionState.value, hi),
      new Version(7, 11, VersionState.superseded),
    ];
    const example = { entries: [new DvvEntry({ node: "a", epoch: 2 }, 5, slots)] };
    expect(Buffer.from(encodeSet(example, PolicyTag.dvv)).toString("hex")).toBe(
      "01010161020502" + "01070c026869" + "00070b",
    );
  });

  it("round-trips", async () => {
    await fc.assert(
      fc.property(set, (original) => {
        const decoded = decodeSet(encodeSet(original, PolicyTag.lww), PolicyTag.lww);
        expect(toComparable(decoded)).toEqual(toComparable(original));
      }),
      { numRuns: 500 },
    );
  });

  it("holds values of any length, and is not overwritten by later encodings", () => {
    const lengths = [0, 64, 65, 4096, 3_000_000, 100];
    const encoded = lengths.map((length) => {
      const slots = [new Version(1, 1, VersionState.value, new Uint8Array(length).fill(length))];
      const original = {
        entries: [new DvvEntry({ node: "a", epoch: 1 }, 1, slots)],
      };
      return encodeSet(original, PolicyTag.dvv);
    });
    for (const [i, length] of lengths.entries()) {
      const value = decodeSet(encoded[i]!, PolicyTag.dvv).entries[0]!.slots[0]!.value();
      expect(Buffer.compare(value, Buffer.alloc(length, length % 256)), `${length} bytes`).toBe(0);
    }
  });

  it("is canonical: any input is rejected, or re-encodes to the same bytes", async () => {
    const check = (bytes: Uint8Array) => {
      const decoded = tryDecode(() => decodeSet(bytes, PolicyTag.dvv));
      if (typeof decoded === "string") expect(decoded).toBe("VERSION_STATE");
      else expect(Buffer.compare(encodeSet(decoded, PolicyTag.dvv), bytes)).toBe(0);
    };
    await fc.assert(
      fc.property(set, mutation, (original, change) =>
        check(mutate(encodeSet(original, 1), change)),
      ),
      { numRuns: 2000 },
    );
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        check(bytes);
        check(new Uint8Array([1, ...bytes]));
      }),
      { numRuns: 2000 },
    );
  });

  it.each([
    ["actors out of order", [2, 1, 0x62, 1, 1, 0, 1, 0x61, 1, 1, 0]],
    ["a duplicate actor", [2, 1, 0x61, 1, 1, 0, 1, 0x61, 1, 1, 0]],
    ["an actor with a counter of 0", [1, 1, 0x61, 1, 0, 0]],
    ["an actor with more slots than its counter", [1, 1, 0x61, 1, 1, 2, 0, 7, 1, 0, 7, 2]],
    ["a varint that is not in its shortest form", [1, 1, 0x61, 0x81, 0x00, 1, 0]],
    ["an empty name", [1, 0, 1, 1, 0]],
    ["a name with an invalid character", [1, 1, 0x40, 1, 1, 0]],
    ["client 0", [1, 1, 0x61, 1, 1, 1, 0, 0, 1]],
    ["unknown flags", [1, 1, 0x61, 1, 1, 1, 8, 7, 1]],
  ])("is rejected with %s", (_what, body) => {
    const bytes = new Uint8Array([PolicyTag.dvv, ...body]);
    expect(tryDecode(() => decodeSet(bytes, PolicyTag.dvv))).toBe("VERSION_STATE");
  });

  it("is rejected immediately if a count exceeds the size of the input", () => {
    const huge = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f];
    const oversizedCounts = [huge, [1, 1, 0x61, 1, ...huge, ...huge], [1, ...huge], []];
    for (const body of oversizedCounts) {
      const decoded = tryDecode(() => decodeSet(new Uint8Array([1, ...body]), PolicyTag.dvv));
      expect(decoded).toBe("VERSION_STATE");
    }
  });
});

describe("contexts", () => {
  it("round-trip through both the binary and the text form", async () => {
    await fc.assert(
      fc.property(context, (original) => {
        for (const decoded of [
          decodeContext(encodeContext(original)),
          parseContext(formatContext(original)),
        ]) {
          expect(toComparable(decoded)).toEqual(toComparable(original));
          expect([decoded.timeMs, decoded.timeCounter]).toEqual([
            original.timeMs,
            original.timeCounter,
          ]);
        }
      }),
      { numRuns: 500 },
    );
  });

  it.each(["{}", "{a@2:5,b@1:3}", "{a@2:5[7#12,7#11],b@1:3}", "{a@0:1}~1700000000000.3"])(
    "round-trip from the text %s",
    (text) => {
      expect(formatContext(parseContext(text))).toBe(text);
    },
  );

  it.each([
    "",
    "{",
    "{a@2:5,}",
    "{a@2:5}}",
    "{a@2:05}",
    "{a@2:0}",
    "{a@2:-1}",
    "{a@2}",
    "{b@1:3,a@2:5}",
    "{a@2:5,a@2:6}",
    "{a@2:1[1#1,1#2]}",
    "{a@2:1[0#1]}",
    "{a@2:1[]}",
    "{a@9007199254740992:1}",
    "{ä@1:1}",
    "{a@1:1}~5",
    " {}",
    "null",
  ])("are not parsed from the invalid text %j", (text) => {
    expect(tryDecode(() => parseContext(text))).toBe("VERSION_CONTEXT");
  });

  it("are rejected if any byte was changed", async () => {
    await fc.assert(
      fc.property(context, mutation, (original, change) => {
        const bytes = encodeContext(original);
        const changed = mutate(bytes, change);
        if (Buffer.compare(changed, bytes) === 0) return;
        expect(tryDecode(() => decodeContext(changed))).toBe("VERSION_CONTEXT");
      }),
      { numRuns: 2000 },
    );
  });

  it("are not decoded from random bytes, or from text that is not canonical", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 80 }), fc.string(), (bytes, text) => {
        expect(tryDecode(() => decodeContext(bytes))).toBe("VERSION_CONTEXT");
        expect(tryDecode(() => decodeContext(new Uint8Array([0xc1, ...bytes])))).toBe(
          "VERSION_CONTEXT",
        );
        const parsed = tryDecode(() => parseContext(`{${text}`));
        if (typeof parsed === "string") expect(parsed).toBe("VERSION_CONTEXT");
        else expect(formatContext(parsed)).toBe(`{${text}`);
      }),
      { numRuns: 2000 },
    );
  });

  it("are rejected if they contain values, even with a valid checksum", () => {
    const slots = [new Version(1, 1, VersionState.value, new Uint8Array(3))];
    const entries = [new DvvEntry({ node: "a", epoch: 1 }, 1, slots)];
    const bytes = encodeContext({ entries, timeMs: 0, timeCounter: 0 });
    expect(tryDecode(() => decodeContext(bytes))).toBe("VERSION_CONTEXT");
  });
});
