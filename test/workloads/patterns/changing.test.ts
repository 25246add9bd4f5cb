import { describe, expect, test } from "vitest";
import { OperationKind } from "../../../workloads/workload.ts";
import { computeChiSquarePValue } from "../generators/chi-square.ts";
import { computeYcsbZipfianDistribution } from "../generators/exact-distributions.ts";
import { takeClientOperations } from "../operation.ts";
import { countOccurrences, createTestWorkload } from "./patterns.ts";

const OPERATIONS = 40_000;

describe("diurnal", () => {
  const operations = takeClientOperations(
    createTestWorkload("diurnal", { operations: 48_000 }).runClient(0, 1),
    48_000,
  );

  /** The number of writes in each hour of the two simulated days. */
  const writes = Array.from({ length: 48 }, (_, hour) => {
    const inHour = operations.slice(hour * 1000, (hour + 1) * 1000);
    return inHour.filter(({ kind }) => kind === OperationKind.update).length;
  });

  /** Returns the expected fraction of all writes in each hour, if they peak at hour `midnight`. */
  function computeHourlyFractions(midnight: number): number[] {
    const shares = writes.map((_, hour) => {
      const angle = (2 * Math.PI * (hour + 0.5 - midnight)) / 24;
      return 0.275 + 0.225 * Math.cos(angle);
    });
    const sum = shares.reduce((total, share) => total + share, 0);
    return shares.map((share) => share / sum);
  }

  test("writes oscillate between 50 % and 5 %, with two daily cycles per run", () => {
    expect(computeChiSquarePValue(writes, computeHourlyFractions(0))).toBeGreaterThan(1e-3);
    // The test detects a shift of two hours.
    expect(computeChiSquarePValue(writes, computeHourlyFractions(2))).toBeLessThan(1e-9);
    expect(writes[0]! / 1000).toBeCloseTo(0.5, 1);
    expect(writes[12]! / 1000).toBeLessThan(0.08);
  });

  test("keys follow a Zipfian distribution", () => {
    const night = operations.slice(0, 8000).map(({ keyNumber }) => keyNumber);
    expect(
      computeChiSquarePValue(
        countOccurrences(night, 1000),
        computeYcsbZipfianDistribution(1000, 0.99),
      ),
    ).toBeGreaterThan(1e-3);
  });
});

describe("hotspot-shift", () => {
  // With two clients, each runs half of the operations and sees every shift.
  const workload = createTestWorkload("hotspot-shift", { operations: OPERATIONS, clients: 2 });
  const operations = takeClientOperations(workload.runClient(1, 2), OPERATIONS / 2);
  const stages = Array.from({ length: 10 }, (_, stage) =>
    countOccurrences(
      operations.slice(stage * 2000, (stage + 1) * 2000).map((each) => each.keyNumber),
      1000,
    ),
  );
  /** The 50 keys starting at `first` share 95 % of the probability; the others share the rest. */
  const computeHotSetDistribution = (first: number) =>
    Array.from({ length: 1000 }, (_, key) =>
      key >= first && key < first + 50 ? 0.019 : 0.05 / 950,
    );

  test("the hot set moves to the adjacent keys after each tenth of the run", () => {
    stages.forEach((counts, stage) => {
      expect(
        computeChiSquarePValue(counts, computeHotSetDistribution(stage * 50)),
        `stage ${stage}`,
      ).toBeGreaterThan(1e-4);
    });
    // The test detects a hot set that moved too early.
    expect(computeChiSquarePValue(stages[3]!, computeHotSetDistribution(4 * 50))).toBeLessThan(
      1e-9,
    );
  });

  test("5 % of the operations are writes", () => {
    const writes = operations.filter(({ kind }) => kind === OperationKind.update).length;
    expect(
      computeChiSquarePValue([writes, operations.length - writes], [0.05, 0.95]),
    ).toBeGreaterThan(1e-3);
  });

  test("the shift interval is configurable, and the hot set wraps around", () => {
    const properties = { shiftoperations: "10", hotproportion: "1", hotfraction: "0.25" };
    const keys = takeClientOperations(
      createTestWorkload("hotspot-shift", { properties, records: 8 }).runClient(0, 1),
      50,
    );
    keys.forEach(({ keyNumber }, index) => {
      expect(Math.floor(keyNumber / 2)).toBe(Math.floor(index / 10) % 4);
    });
  });
});

test("flash-crowd: one key's share of requests rises from 0 to 90 % and falls again", () => {
  const workload = createTestWorkload("flash-crowd", { operations: OPERATIONS });
  const operations = takeClientOperations(workload.runClient(0, 1), OPERATIONS);
  const getHotKeyFraction = (from: number, to: number) => {
    const part = operations.slice(from * OPERATIONS, to * OPERATIONS);
    return part.filter(({ keyNumber }) => keyNumber === 999).length / part.length;
  };
  expect(getHotKeyFraction(0, 0.25)).toBeLessThan(0.002);
  expect(getHotKeyFraction(0.25, 0.3)).toBeCloseTo(0.45, 1);
  expect(getHotKeyFraction(0.3, 0.55)).toBeCloseTo(0.9, 1.5);
  expect(getHotKeyFraction(0.55, 0.75)).toBeCloseTo(0.45, 1.5);
  expect(getHotKeyFraction(0.7, 0.75)).toBeCloseTo(0.1125, 1.5);
  expect(getHotKeyFraction(0.75, 1)).toBeLessThan(0.002);
});

test("flash-crowd: in an unbounded run, the spike recurs every million operations", () => {
  const workload = createTestWorkload("flash-crowd", { operations: 0, clients: 1000 });
  // Each of the 1000 clients runs 1/1000 of the operations, so a client's operation 400 is
  // operation 400,000 overall.
  const operations = takeClientOperations(workload.runClient(0, 1000), 2000);
  const countHotKeyRequests = (from: number) =>
    operations.slice(from, from + 100).filter(({ keyNumber }) => keyNumber === 999).length;
  expect(countHotKeyRequests(400)).toBeGreaterThan(75);
  expect(countHotKeyRequests(800)).toBeLessThan(5);
  expect(countHotKeyRequests(1400)).toBeGreaterThan(75);
});
