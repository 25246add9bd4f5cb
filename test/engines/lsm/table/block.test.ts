// Checks that a block returns its entries, both by full decoding and by point lookup, whatever
// prefixes they share. Random entries with shared prefixes and many versions per key are compared
// with a linear search.

import { describe, expect, it } from "vitest";
import {
  BlockBuilder,
  BlockSeeker,
  EntryKind,
  LookupResult,
} from "../../../../engines/lsm/table/block.ts";
import { EntryRun } from "../../../../engines/lsm/table/entry-run.ts";
import { bytes, createXorshift } from "../../support/stores.ts";
import {
  type Entry,
  formatTestEntry,
  put,
  randomEntries,
  randomKey,
  tombstone,
} from "../entries.ts";

/** The number of entries between restart points, which store a full key (see block.ts). */
const RESTART_INTERVAL = 16;
/** The base sequence number of the block, chosen to need more than 32 bits. */
const BASE_SEQUENCE = 2 ** 33 + 17;

/**
 * Returns the entry's `age` field, which is how a block stores a sequence number: relative to the
 * base, starting at 1, so that a newer entry has a higher `age`. Sequence number 0 is stored as 0.
 */
function computeAge({ sequence }: Entry): number {
  return sequence === 0 ? 0 : sequence - BASE_SEQUENCE + 1;
}

function buildBlock(builder: BlockBuilder, entries: readonly Entry[]): Uint8Array {
  for (const entry of entries) {
    const { key, isDelete, value } = entry;
    const tag = value.length * 2 + (isDelete ? 1 : 0);
    builder.add(key, 0, key.length, tag, computeAge(entry), value, 0, value.length);
    expect(builder.lastKey).toEqual(key);
  }
  const { sizeBytes } = builder;
  const block = builder.finish().slice();
  expect(block.length).toBe(sizeBytes);
  expect(builder.entryCount).toBe(0);
  return block;
}

function decodeEntries(block: Uint8Array): Entry[] {
  const run = new EntryRun();
  run.decode(block, BASE_SEQUENCE);
  return Array.from({ length: run.count }, (_, i) => ({
    key: run.keys.slice(run.keyStart(i), run.keyStart(i) + run.keyLength(i)),
    sequence: run.sequences[i]!,
    isDelete: run.kinds[i] === EntryKind.delete,
    value: run.values.slice(run.valueStarts[i]!, run.valueStarts[i]! + run.valueLengths[i]!),
  }));
}

function expectFound(
  block: Uint8Array,
  entries: readonly Entry[],
  key: Uint8Array,
  ageMax: number,
) {
  const seeker = new BlockSeeker();
  const found = seeker.seekPoint(block, key, ageMax);
  const expected = entries.find(
    (entry) => Buffer.compare(entry.key, key) === 0 && computeAge(entry) <= ageMax,
  );
  const label = `${Buffer.from(key).toString("hex")} up to age ${ageMax}`;
  if (expected === undefined) {
    expect(found, label).toBe(LookupResult.notFound);
    return;
  }
  expect(found, label).toBe(expected.isDelete ? LookupResult.tombstone : LookupResult.value);
  const value = block.subarray(seeker.valueStart, seeker.valueStart + seeker.valueLength);
  expect(Buffer.compare(value, expected.value), label).toBe(0);
  expect(seeker.age, label).toBe(computeAge(expected));
}

/** Zeroes the sequence number of the oldest version of some keys, as a compaction does. */
function zeroSomeSequences(entries: readonly Entry[], random: (below: number) => number): Entry[] {
  return entries.map((entry, i) => {
    const next = entries[i + 1];
    const isOldest = next === undefined || Buffer.compare(next.key, entry.key) !== 0;
    return isOldest && !entry.isDelete && random(2) === 0 ? { ...entry, sequence: 0 } : entry;
  });
}

describe("a block", () => {
  it("decodes and finds every entry, whatever prefixes the keys share", () => {
    const builder = new BlockBuilder();
    for (let seed = 1; seed <= 60; seed++) {
      const random = createXorshift(seed);
      const entries = zeroSomeSequences(
        randomEntries(random, 1 + random(90), BASE_SEQUENCE),
        random,
      );
      const block = buildBlock(builder, entries);
      expect(decodeEntries(block).map(formatTestEntry), `seed ${seed}`).toEqual(
        entries.map(formatTestEntry),
      );
      const keys = [
        ...entries.map(({ key }) => key),
        ...Array.from({ length: 60 }, () => randomKey(random)),
      ];
      for (const key of keys) {
        for (const ageMax of [Number.POSITIVE_INFINITY, 0, 1 + random(90)]) {
          expectFound(block, entries, key, ageMax);
        }
      }
    }
  });

  it("finds every version of a key that spans several restart intervals", () => {
    const count = RESTART_INTERVAL * 5 + 3;
    for (const before of [0, 1, RESTART_INTERVAL - 1, RESTART_INTERVAL]) {
      const smaller = Array.from({ length: before }, (_, i) =>
        put(bytes(`a${String(i).padStart(3, "0")}`), BASE_SEQUENCE, bytes("s")),
      );
      const versions = Array.from({ length: count }, (_, i) => {
        const sequence = BASE_SEQUENCE + count - i;
        return i % 7 === 3
          ? tombstone(bytes("b"), sequence)
          : put(bytes("b"), sequence, bytes(`${i}`));
      });
      const entries = [...smaller, ...versions, put(bytes("ba"), BASE_SEQUENCE, bytes("behind"))];
      const block = buildBlock(new BlockBuilder(), entries);
      for (let ageMax = 0; ageMax <= count + 2; ageMax++) {
        expectFound(block, entries, bytes("b"), ageMax);
      }
      expectFound(block, entries, bytes("ba"), Number.POSITIVE_INFINITY);
      expectFound(block, entries, bytes("aa"), Number.POSITIVE_INFINITY);
    }
  });

  it("stores the longest key, the empty key, and a value over 16 KiB", () => {
    const largest = new Uint8Array(65_535).fill(0xff);
    const entries = [
      put(new Uint8Array(0), BASE_SEQUENCE, new Uint8Array(70_000).fill(7)),
      put(largest.subarray(0, 65_534), BASE_SEQUENCE + 1, new Uint8Array(0)),
      put(largest, Number.MAX_SAFE_INTEGER, bytes("x")),
    ];
    const block = buildBlock(new BlockBuilder(), entries);
    expect(decodeEntries(block).map(formatTestEntry)).toEqual(entries.map(formatTestEntry));
    for (const { key } of entries) expectFound(block, entries, key, Number.POSITIVE_INFINITY);
    expectFound(block, entries, largest.subarray(0, 65_533), Number.POSITIVE_INFINITY);
  });
});
