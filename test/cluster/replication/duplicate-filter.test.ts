import { describe, expect, test } from "vitest";
import { DuplicateFilter } from "../../../cluster/replication/duplicate-filter.ts";
import { SLOTS } from "../../../cluster/replication/request-table.ts";
import { Random } from "../../../workloads/random.ts";

const WINDOW = 256;
const FAR = 2 ** 22;
/** The window moves in 32-bit words, so it may cover up to 31 fewer sequence numbers. */
const WINDOW_MIN = WINDOW - 31;

const numberOf = (turn: number, slot = 7): number => turn * SLOTS + slot;

describe("duplicate messages", () => {
  test("are detected on every repetition, whatever the slot of the request number", () => {
    const copies = new DuplicateFilter(WINDOW, FAR);
    for (const turn of [0, 1, 31, 32, 2 ** 32, 2 ** 37 - 1]) {
      for (const slot of [0, 1, SLOTS - 1]) {
        const from = `n${slot}`;
        expect(copies.isDuplicate(from, numberOf(turn, slot))).toBe(false);
        expect(copies.isDuplicate(from, numberOf(turn, slot))).toBe(true);
        expect(copies.isDuplicate(from, numberOf(turn, slot))).toBe(true);
      }
    }
  });

  test.each([1, 2, 3, 4])("are detected as by a set, within the window (seed %i)", (seed) => {
    const random = new Random(seed);
    const copies = new DuplicateFilter<number>(WINDOW, FAR);
    const model = new Set<number>();
    let highest = 1000 + random.nextBelow(2 ** 36);
    model.add(highest);
    copies.isDuplicate(9, numberOf(highest));
    let tooOld = 0;
    for (let i = 0; i < 20_000; i++) {
      // Sequence numbers are skipped, sometimes many at once, and arrive up to 300 late.
      const isJump = random.nextBelow(500) === 0;
      const offset = isJump ? random.nextBelow(600) : 30 - random.nextBelow(330);
      const turn = highest + offset;
      const isCopy = copies.isDuplicate(9, numberOf(turn));
      if (turn > highest - WINDOW_MIN) expect(isCopy, `sequence ${turn}`).toBe(model.has(turn));
      else if (turn <= highest - WINDOW) {
        expect(isCopy, `sequence ${turn}`).toBe(true);
        tooOld++;
      } else if (model.has(turn)) expect(isCopy, `sequence ${turn}`).toBe(true);
      if (!isCopy) model.add(turn);
      highest = Math.max(highest, turn);
    }
    expect(tooOld).toBeGreaterThan(100);
    expect(model.size).toBeGreaterThan(5000);
  });

  test("are detected after many more messages than the window holds", () => {
    const copies = new DuplicateFilter(WINDOW, FAR);
    const start = 2 ** 35;
    expect(copies.isDuplicate("n1", numberOf(start))).toBe(false);
    let taken = 0;
    for (let turn = start + 1; turn < start + 200_000; turn++) {
      if (copies.isDuplicate("n1", numberOf(turn))) taken++;
    }
    expect(taken, "new messages that were mistaken for duplicates").toBe(0);
    expect(copies.isDuplicate("n1", numberOf(start))).toBe(true);
    expect(copies.isDuplicate("n1", numberOf(start + 100_000))).toBe(true);
    expect(copies.isDuplicate("n2", numberOf(start))).toBe(false);
  });
});

describe("a sender that restarts", () => {
  test.each([
    ["higher", 2 ** 30, 2 ** 35],
    ["lower", 2 ** 35, 2 ** 30],
    ["minimal", 2 ** 35, 1],
  ])(
    "with %s sequence numbers is accepted, and duplicates of both runs are detected",
    (_, before, after) => {
      const copies = new DuplicateFilter(WINDOW, FAR);
      const runs = [before, after].map((start) => [0, 1, 2, 500, 501].map((i) => start + i));
      for (const turn of runs.flat()) expect(copies.isDuplicate("n1", numberOf(turn))).toBe(false);
      for (const turn of runs.flat()) expect(copies.isDuplicate("n1", numberOf(turn))).toBe(true);
      // A late duplicate from the first run has not moved the window of the second run.
      expect(copies.isDuplicate("n1", numberOf(after + 502))).toBe(false);
    },
  );

  test("just below its old sequence number is accepted once it catches up", () => {
    const copies = new DuplicateFilter(WINDOW, FAR);
    const start = 2 ** 35;
    expect(copies.isDuplicate("n1", numberOf(start))).toBe(false);
    expect(copies.isDuplicate("n1", numberOf(start - WINDOW - 1))).toBe(true);
    expect(copies.isDuplicate("n1", numberOf(start - 1))).toBe(false);
    expect(copies.isDuplicate("n1", numberOf(start + 1))).toBe(false);
  });

  test("repeatedly is tracked for its last three runs", () => {
    const copies = new DuplicateFilter(WINDOW, FAR);
    const starts = [1, 2, 3, 4].map((run) => run * 2 ** 30);
    for (const start of starts) expect(copies.isDuplicate("n1", numberOf(start))).toBe(false);
    const isKnown = (start: number): boolean => copies.isDuplicate("n1", numberOf(start));
    expect(starts.toReversed().map(isKnown)).toEqual([true, true, true, false]);
  });
});

test("with too many senders, the least recently seen one is evicted", () => {
  const copies = new DuplicateFilter<number>(WINDOW, FAR);
  for (let sender = 0; sender < 512; sender++) copies.isDuplicate(sender, numberOf(5));
  expect(copies.isDuplicate(0, numberOf(5))).toBe(true);
  expect(copies.isDuplicate(512, numberOf(5))).toBe(false);
  expect(copies.isDuplicate(0, numberOf(5))).toBe(true);
  expect(copies.isDuplicate(2, numberOf(5))).toBe(true);
  expect(copies.isDuplicate(1, numberOf(5))).toBe(false);
});
