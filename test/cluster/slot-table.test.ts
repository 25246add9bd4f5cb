import assert from "node:assert";
import { describe, expect, it } from "vitest";
import { getRequestSequence, SLOTS, SlotTable } from "../../cluster/replication/request-table.ts";
import { Random } from "../../workloads/random.ts";

// A slot table holds a node's open requests. Each request number combines a slot with a sequence
// number. "I1" and "I2" label the table's assertions: that a slot is free, and that a number is
// open.
describe("a slot table", () => {
  it("behaves like a Map, and never reuses a request number", () => {
    const random = new Random(1);
    const table = new SlotTable<number>(1 + random.nextBelow(2 ** 32));
    const model = new Map<number, number>();
    const issued = new Set<number>();
    for (let step = 0; step < 20_000; step++) {
      const open = [...model.keys()];
      const number = open[random.nextBelow(Math.max(1, open.length))];
      if (number === undefined || (model.size < 40 && random.nextBelow(2) === 0)) {
        const next = table.reserve();
        assert.strictEqual(issued.has(next), false);
        issued.add(next);
        table.set(next, step);
        model.set(next, step);
      } else {
        assert.strictEqual(table.get(number), model.get(number));
        assert.strictEqual(table.delete(number), true);
        assert.strictEqual(table.delete(number), false);
        assert.strictEqual(table.get(number), undefined);
        model.delete(number);
      }
      assert.strictEqual(table.size, model.size);
    }
    expect(table.values().sort()).toEqual([...model.values()].sort());
  });

  it("gives each request its own sequence number, and wraps around after the last one", () => {
    const table = new SlotTable<number>(2 ** 37 - 2);
    const numbers = Array.from({ length: 4 }, (_, i) => {
      const number = table.reserve();
      if (i !== 1) table.delete(number);
      return number;
    });
    expect(numbers.map(getRequestSequence)).toEqual([2 ** 37 - 2, 2 ** 37 - 1, 1, 2]);
    expect(numbers.every(Number.isSafeInteger)).toBe(true);
  });

  it("is full when every slot is taken, and rejects a value for a deleted number", () => {
    const table = new SlotTable<string>(1);
    const numbers = Array.from({ length: SLOTS }, () => table.reserve());
    expect(table.isFull).toBe(true);
    expect(() => table.reserve()).toThrow("I1");
    table.delete(numbers[7]!);
    expect(table.isFull).toBe(false);
    expect(() => table.set(numbers[7]!, "late")).toThrow("I2");
    expect(table.reserve() % SLOTS).toBe(numbers[7]! % SLOTS);
  });
});
