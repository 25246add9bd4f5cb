// The order of sorted ids, against comparisons alone.

import { expect, test } from "vitest";
import { compareKeys, type KeySource } from "../../../engines/storage/keys.ts";
import { sortIdsByKey } from "../../../engines/storage/sort-keys.ts";
import { Random } from "../../../workloads/random.ts";

/** More than are sorted by comparisons alone. */
const COUNT = 7000;

const SHAPES: Readonly<Record<string, (random: Random) => string>> = {
  "numbers behind a common prefix": (random) => `/tenants/17/${random.nextBelow(5000)}`,
  "numbers behind zeros": (random) => String(random.nextBelow(9000)).padStart(24, "0"),
  "two prefixes": (random) => `${"ab"[random.nextBelow(2)]!.repeat(20)}${random.nextBelow(9000)}`,
  "zeros of different lengths": (random) => "\0".repeat(random.nextBelow(40)),
  "one key and few others": (random) =>
    random.nextBelow(100) > 0 ? "often" : `${random.nextBelow(99)}`,
  "keys that part eight bytes after each other": (random) =>
    `${"a".repeat(8 * random.nextBelow(36))}b`.padEnd(290, "a"),
  "high bytes": (random) => `${"é€\u{1f600}z"[random.nextBelow(5)]}${random.nextBelow(2 ** 40)}`,
  "one key": () => "always",
  "the empty key and bytes": (random) => random.nextBelow(256).toString(2).replaceAll("0", "\0"),
};

test.each(Object.entries(SHAPES))("sorts %s", (_name, keyOf) => {
  const random = new Random(7);
  const keys = Array.from({ length: COUNT }, () => Buffer.from(keyOf(random)));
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
});
