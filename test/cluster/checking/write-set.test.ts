import { expect, test } from "vitest";
import { WriteSet } from "../../../cluster/checking/causality.ts";
import { Random } from "../../../workloads/random.ts";

test("a WriteSet behaves like a Set of numbers", () => {
  for (const size of [1, 32, 33, 64, 150]) {
    const random = new Random(size);
    for (let round = 0; round < 300; round++) {
      const a = new Set<number>();
      const b = new Set<number>();
      const expected = new WriteSet(size);
      const actual = new WriteSet(size);
      const label = `size ${size}, round ${round}`;
      expect(expected.isEmpty, label).toBe(true);
      for (let i = random.nextBelow(12); i >= 0; i--) {
        const x = random.nextBelow(size);
        const y = random.nextBelow(size);
        a.add(x);
        expected.add(x);
        b.add(y);
        actual.add(y);
      }
      expect(expected.isEmpty, label).toBe(false);
      expect([...expected.ids()], label).toEqual([...a].sort((x, y) => x - y));
      const from = random.nextBelow(size);
      const missing = [...a].filter((x) => x >= from && !b.has(x));
      const lowest = missing.length === 0 ? -1 : Math.min(...missing);
      expect(expected.nextMissing(actual, from), label).toBe(lowest);
      expect(expected.nextMissing(actual, size), label).toBe(-1);
      const union = expected.clone();
      union.addAll(actual);
      expect([...union.ids()], label).toEqual([...new Set([...a, ...b])].sort((x, y) => x - y));
      expect(
        [...expected.ids()].every((x) => expected.has(x) && union.has(x)),
        label,
      ).toBe(true);
    }
  }
});
