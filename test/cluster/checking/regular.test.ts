import { describe, expect, test } from "vitest";
import { checkRegular } from "../../../cluster/checking/regular.ts";
import { Random } from "../../../workloads/random.ts";
import { parseCompactHistory } from "./compact-history.ts";
import { generateLinearizableHistory, injectHistoryFault } from "./generate.ts";

// Histories are written in the notation that compact-history.ts defines.
const TWO_DELETES = "b?delete:x c?delete:x c! a?put:x=1 a!";

describe("the regularity checker, with one value per key", () => {
  test.each([
    ["accepts an empty read before any write", "a?get:x a!", 0],
    ["reports an empty read after a write", "a?put:x=1 a! a?get:x a!", 1],
    ["accepts an empty read after a delete", "a?put:x=1 a! a?delete:x a! a?get:x a!", 0],
    [
      "reports an empty read after a delete and a later write",
      "a?delete:x a! a?put:x=1 a! a?get:x a!",
      1,
    ],
    ["accepts an empty read concurrent with a delete", "a?put:x=1 a! b?delete:x a?get:x a! b!", 0],
    [
      "accepts an empty read after an earlier delete of unknown outcome",
      "b?delete:x b~ a?put:x=1 a! a?get:x a!",
      0,
    ],
    [
      "accepts an empty read while the first of two deletes is still running",
      `${TWO_DELETES} a?get:x a! b!`,
      0,
    ],
    [
      "reports an empty read if both deletes completed before the last write",
      `${TWO_DELETES} b! a?put:x=2 a! a?get:x a!`,
      1,
    ],
    ["accepts a read of the last write", "a?put:x=1 a! a?put:x=2 a! a?get:x a!=2", 0],
    ["reports a read of an overwritten value", "a?put:x=1 a! a?put:x=2 a! a?get:x a!=1", 1],
    [
      "accepts a read of either of two concurrent writes",
      "a?put:x=1 b?put:x=2 a! b! a?get:x a!=1",
      0,
    ],
    ["accepts a read of a write in progress", "a?put:x=1 a! b?put:x=2 a?get:x a!=2 b!", 0],
    [
      "accepts reads of the new and then the old value during a write",
      "a?put:x=1 a! b?put:x=2 a?get:x a!=2 a?get:x a!=1 b!",
      0,
    ],
    [
      "accepts a late read of a write of unknown outcome",
      "a?put:x=1 a~ b?put:x=2 b! b?get:x b!=1",
      0,
    ],
    ["reports a read of a failed write", "a?put:x=1 a- b?get:x b!=1", 1],
    ["reports a read of a later write", "b?get:x b!=1 a?put:x=1 a!", 1],
    [
      "reports a read of a value that a cas overwrote",
      "a?put:x=1 a! a?cas:x=1,2 a! a?get:x a!=1",
      1,
    ],
  ])("%s", (_, text, violations) => {
    const verdict = checkRegular(parseCompactHistory(text), { values: "one" });
    expect(verdict.violations).toHaveLength(violations);
    expect(verdict).toMatchObject({ checker: "regular", undecided: [] });
    expect(verdict.operations).toBeGreaterThan(0);
  });

  test("a violation names the events and the write that was missed", () => {
    const events = parseCompactHistory("a?put:x=1 a! a?put:x=2 a! b?get:x b!=1");
    const [violation] = checkRegular(events, { values: "one" }).violations;
    expect(violation).toEqual({
      key: "x",
      message:
        'the get on line 5 returned 1 and missed the put "2" (line 3), which was ' +
        "acknowledged before the get began",
      events: [3, 4, 5, 6],
    });
  });

  test("memory use is linear in the length of the history", () => {
    const text = Array.from({ length: 8000 }, (_, i) => `a?put:x=${i} a! a?get:x a!=${i}`);
    const events = parseCompactHistory(text.join(" "));
    const before = process.memoryUsage().arrayBuffers;
    expect(checkRegular(events, { values: "one" }).violations).toEqual([]);
    // A set of 8,000 writes for each of the 8,000 writes and 8,000 reads would take 16 MB.
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(4e6);
  });

  test("rejects a read with several values, which a register cannot return", () => {
    const events = parseCompactHistory("a?put:x=1 a! a?put:x=2 a! a?get:x a!=1,2");
    expect(() => checkRegular(events, { values: "one" })).toThrow(
      expect.objectContaining({ code: "HISTORY_MODEL", line: 6 }),
    );
  });

  test("accepts linearizable histories, and reports stale reads and future reads", () => {
    for (let seed = 1; seed <= 500; seed++) {
      const random = new Random(seed);
      const sizes = { operations: 40, processes: 5, keys: 2, withCas: seed % 2 === 0 };
      const events = generateLinearizableHistory(random, sizes);
      const good = checkRegular(events, { values: "one" });
      expect(good.violations, `seed ${seed}`).toEqual([]);
      for (const fault of ["stale read", "read of the future"] as const) {
        const bad = injectHistoryFault(events, fault, random);
        if (bad === undefined) continue;
        const found = checkRegular(bad, { values: "one" }).violations.length;
        expect(found, `${fault}, seed ${seed}`).toBeGreaterThan(0);
      }
    }
  });
});

describe("the regularity checker, with siblings", () => {
  test.each([
    ["accepts a read of both of two blind writes", "a?put:x=1 a! b?put:x=2 b! a?get:x a!=1,2", 0],
    ["reports a read of only one of two blind writes", "a?put:x=1 a! b?put:x=2 b! a?get:x a!=2", 1],
    [
      "accepts a read of only the overwriting value",
      "a?put:x=1 a!>c b?put:x=2<c b! a?get:x a!=2",
      0,
    ],
    ["accepts a read that misses a write in progress", "a?put:x=1 b?get:x b! a!", 0],
    [
      "accepts an empty read after a delete that had seen the value",
      "a?put:x=1 a!>c b?delete:x<c b! a?get:x a!",
      0,
    ],
    [
      "reports an empty read after a delete that had not seen the value",
      "a?put:x=1 a! b?delete:x b! a?get:x a!",
      1,
    ],
    [
      "accepts an empty read during a delete that had seen the value",
      "a?put:x=1 a!>c b?delete:x<c a?get:x a! b!",
      0,
    ],
    [
      "reports an empty read before the delete began",
      "a?put:x=1 a!>c a?get:x a! b?delete:x<c b!",
      1,
    ],
    ["reports a read of a deleted value", "a?put:x=1 a!>c b?delete:x<c b! a?get:x a!=1", 1],
  ])("%s", (_, text, violations) => {
    const verdict = checkRegular(parseCompactHistory(text), { values: "siblings" });
    expect(verdict.violations).toHaveLength(violations);
  });
});
