import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { DuplicateFilter } from "../../../cluster/replication/duplicate-filter.ts";
import { SLOTS } from "../../../cluster/replication/request-table.ts";
import { Random } from "../../../workloads/random.ts";

const WINDOW = 256;
/** Sequence numbers that are this far apart belong to different runs of the sender's process. */
const INCARNATION_GAP = 2 ** 22;
/** The window moves in 32-bit words, so it may cover up to 31 fewer sequence numbers. */
const WINDOW_MIN = WINDOW - 31;

/**
 * A request number combines a sequence number with a slot in the sender's table of open requests.
 */
const toRequestNumber = (sequence: number, slot = 7): number => sequence * SLOTS + slot;

describe("duplicate messages", () => {
  test("are detected on every repetition, whatever the slot of the request number", () => {
    const filter = new DuplicateFilter(WINDOW, INCARNATION_GAP);
    for (const sequence of [0, 1, 31, 32, 2 ** 32, 2 ** 37 - 1]) {
      for (const slot of [0, 1, SLOTS - 1]) {
        const from = `n${slot}`;
        expect(filter.isDuplicate(from, toRequestNumber(sequence, slot))).toBe(false);
        expect(filter.isDuplicate(from, toRequestNumber(sequence, slot))).toBe(true);
        expect(filter.isDuplicate(from, toRequestNumber(sequence, slot))).toBe(true);
      }
    }
  });

  test.each([1, 2, 3, 4])("match a reference Set, within the window (seed %i)", (seed) => {
    const random = new Random(seed);
    const filter = new DuplicateFilter<number>(WINDOW, INCARNATION_GAP);
    const model = new Set<number>();
    let highest = 1000 + random.nextBelow(2 ** 36);
    model.add(highest);
    filter.isDuplicate(9, toRequestNumber(highest));
    let tooOld = 0;
    for (let i = 0; i < 20_000; i++) {
      // Sequence numbers are skipped, sometimes many at once, and a late message is up to 300
      // numbers below the highest so far.
      const isJump = random.nextBelow(500) === 0;
      const offset = isJump ? random.nextBelow(600) : 30 - random.nextBelow(330);
      const sequence = highest + offset;
      const isDuplicate = filter.isDuplicate(9, toRequestNumber(sequence));
      if (sequence > highest - WINDOW_MIN)
        assert.strictEqual(isDuplicate, model.has(sequence), `sequence ${sequence}`);
      else if (sequence <= highest - WINDOW) {
        assert(isDuplicate, `sequence ${sequence}`);
        tooOld++;
      } else if (model.has(sequence)) assert(isDuplicate, `sequence ${sequence}`);
      if (!isDuplicate) model.add(sequence);
      highest = Math.max(highest, sequence);
    }
    expect(tooOld).toBeGreaterThan(100);
    expect(model.size).toBeGreaterThan(5000);
  });

  test("are detected after many more messages than the window holds", () => {
    const filter = new DuplicateFilter(WINDOW, INCARNATION_GAP);
    const start = 2 ** 35;
    expect(filter.isDuplicate("n1", toRequestNumber(start))).toBe(false);
    let falsePositives = 0;
    for (let sequence = start + 1; sequence < start + 200_000; sequence++) {
      if (filter.isDuplicate("n1", toRequestNumber(sequence))) falsePositives++;
    }
    expect(falsePositives, "new messages that were mistaken for duplicates").toBe(0);
    expect(filter.isDuplicate("n1", toRequestNumber(start))).toBe(true);
    expect(filter.isDuplicate("n1", toRequestNumber(start + 100_000))).toBe(true);
    expect(filter.isDuplicate("n2", toRequestNumber(start))).toBe(false);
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
      const filter = new DuplicateFilter(WINDOW, INCARNATION_GAP);
      const runs = [before, after].map((start) => [0, 1, 2, 500, 501].map((i) => start + i));
      for (const sequence of runs.flat())
        expect(filter.isDuplicate("n1", toRequestNumber(sequence))).toBe(false);
      for (const sequence of runs.flat())
        expect(filter.isDuplicate("n1", toRequestNumber(sequence))).toBe(true);
      // A late duplicate from the first run has not moved the window of the second run.
      expect(filter.isDuplicate("n1", toRequestNumber(after + 502))).toBe(false);
    },
  );

  test("just below its old sequence number is accepted once it catches up", () => {
    const filter = new DuplicateFilter(WINDOW, INCARNATION_GAP);
    const start = 2 ** 35;
    expect(filter.isDuplicate("n1", toRequestNumber(start))).toBe(false);
    expect(filter.isDuplicate("n1", toRequestNumber(start - WINDOW - 1))).toBe(true);
    expect(filter.isDuplicate("n1", toRequestNumber(start - 1))).toBe(false);
    expect(filter.isDuplicate("n1", toRequestNumber(start + 1))).toBe(false);
  });

  test("repeatedly is tracked for its last three runs", () => {
    const filter = new DuplicateFilter(WINDOW, INCARNATION_GAP);
    const firstSequences = [1, 2, 3, 4].map((run) => run * 2 ** 30);
    for (const start of firstSequences)
      expect(filter.isDuplicate("n1", toRequestNumber(start))).toBe(false);
    const isKnown = (start: number): boolean => filter.isDuplicate("n1", toRequestNumber(start));
    expect(firstSequences.toReversed().map(isKnown)).toEqual([true, true, true, false]);
  });
});

test("with too many senders, the least recently seen one is evicted", () => {
  const filter = new DuplicateFilter<number>(WINDOW, INCARNATION_GAP);
  for (let sender = 0; sender < 512; sender++) filter.isDuplicate(sender, toRequestNumber(5));
  expect(filter.isDuplicate(0, toRequestNumber(5))).toBe(true);
  expect(filter.isDuplicate(512, toRequestNumber(5))).toBe(false);
  expect(filter.isDuplicate(0, toRequestNumber(5))).toBe(true);
  expect(filter.isDuplicate(2, toRequestNumber(5))).toBe(true);
  expect(filter.isDuplicate(1, toRequestNumber(5))).toBe(false);
});
