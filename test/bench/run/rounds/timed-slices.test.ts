import { expect, test } from "vitest";
import {
  countSliceOperations,
  type SliceLength,
} from "../../../../bench/run/rounds/timed-slices.ts";
import { sum } from "../../../../engines/sum.ts";

const TOTAL_NS = 12e9;
const ROUNDS = 24;

/** The warm-up takes 1 ms for each operation. */
function simulateRounds(getOperationNs: (round: number) => number): SliceLength[] {
  const warmup = { operations: 2000, elapsedNs: 2e9 };
  const slices: SliceLength[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const operations = countSliceOperations(TOTAL_NS, ROUNDS, [warmup, warmup], slices);
    slices.push({ operations, elapsedNs: operations * getOperationNs(round) });
  }
  return slices;
}

test.each([1e6, 0.5e6, 0.1e6])("a run with %d ns per operation lasts its time", (ns) => {
  const slices = simulateRounds(() => ns);
  expect(sum(slices, ({ elapsedNs }) => elapsedNs) / TOTAL_NS).toBeCloseTo(1, 3);
});

test("a stall does not shorten the later slices", () => {
  const slices = simulateRounds((round) => (round === 3 ? 100e6 : 1e6));
  expect(slices.map(({ operations }) => operations)).toEqual(Array(ROUNDS).fill(500));
});
