// Goal: `sortIdsByKey` gives the same order as a plain comparison sort.

import { expect, test } from "vitest";
import { sortIdsByKey } from "../../../../engines/storage/index/sort-keys.ts";
import { compareKeys, type KeySource } from "../../../../engines/storage/keys.ts";
import { Random } from "../../../../workloads/random.ts";

/** Enough keys that `sortIdsByKey` does not fall back to a comparison sort. */
const COUNT = 7000;

const SHAPES: Readonly<Record<string, (random: Random) => string>> = {
  "numbers with a common prefix": (random) => `/tenants/17/${random.nextBelow(5000)}`,
  "zero-padded numbers": (random) => String(random.nextBelow(9000)).padStart(24, "0"),
  "keys with one of two long prefixes": (random) =>
    `${"ab"[random.nextBelow(2)]!.repeat(20)}${random.nextBelow(9000)}`,
  "runs of zero bytes of different lengths": (random) => "\0".repeat(random.nextBelow(40)),
  "one frequent key and a few rare ones": (random) =>
    random.nextBelow(100) > 0 ? "often" : `${random.nextBelow(99)}`,
  "keys that diverge at multiples of eight bytes": (random) =>
    `${"a".repeat(8 * random.nextBelow(36))}b`.padEnd(290, "a"),
  "keys with non-ASCII bytes": (random) =>
    `${"é€\u{1f600}z"[random.nextBelow(5)]}${random.nextBelow(2 ** 40)}`,
  "identical keys": () => "always",
  "short keys that contain zero bytes": (random) =>
    random.nextBelow(256).toString(2).replaceAll("0", "\0"),
};

test.each(Object.entries(SHAPES))("sorts %s", (_name, createKey) => {
  const random = new Random(7);
  const keys = Array.from({ length: COUNT }, () => Buffer.from(createKey(random)));
  const compareEntries = (left: number, right: number) => {
    return compareKeys(keys[left]!, keys[right]!) || right - left;
  };
  const source: KeySource = {
    keyWord(id, from) {
      let word = 0;
      for (let at = from; at < from + 4; at++) word = word * 256 + (keys[id]![at] ?? 0);
      return word;
    },
    keyView: (id) => keys[id]!,
    compareKey: (id, key) => compareKeys(keys[id]!, key),
    compareEntries,
  };
  const ids = Uint32Array.from(keys, (_, id) => id);
  const given = ids.slice();
  expect([...sortIdsByKey(source, ids)]).toEqual([...ids].sort(compareEntries));
  expect(ids).toEqual(given);
  const sorted = ids.toSorted(compareEntries);
  expect(sortIdsByKey(source, sorted)).toEqual(sorted);
  const lastIsFirst = Uint32Array.of(...sorted.subarray(1), sorted[0]!);
  expect(sortIdsByKey(source, lastIsFirst)).toEqual(sorted);
});
