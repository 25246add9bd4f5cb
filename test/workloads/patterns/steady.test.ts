import { describe, expect, test } from "vitest";
import { type Operation, OperationKind } from "../../../workloads/workload.ts";
import { computeChiSquarePValue } from "../generators/chi-square.ts";
import { takeClientOperations } from "../operation.ts";
import { countOccurrences, createTestWorkload } from "./patterns.ts";

describe("queue", () => {
  test("clients share one queue: each message is inserted once, then deleted once", () => {
    const workload = createTestWorkload("queue");
    const queued = new Set(Array.from({ length: 1000 }, (_, message) => message));
    const deleted = new Set<number>();
    for (let client = 0; client < 8; client++) {
      for (const { kind, keyNumber } of takeClientOperations(workload.runClient(client, 8), 1000)) {
        if (kind === OperationKind.insert) {
          expect(queued.has(keyNumber) || deleted.has(keyNumber)).toBe(false);
          queued.add(keyNumber);
        } else if (kind === OperationKind.delete) {
          expect(queued.delete(keyNumber)).toBe(true);
          deleted.add(keyNumber);
        }
      }
    }
    // All deleted messages are older than the queued ones.
    const last = Math.max(...deleted);
    expect([...queued].filter((message) => message < last).length).toBe(0);
    expect(last).toBeGreaterThan(2500);
  });

  test("20 % of operations are scans, which start 100 messages before the head", () => {
    const operations = takeClientOperations(createTestWorkload("queue").runClient(0, 1), 8000);
    const counts = countOccurrences(
      operations.map(({ kind }) => kind),
      6,
    );
    const [, , inserts, scans, , deletes] = counts;
    expect(computeChiSquarePValue([inserts!, deletes!, scans!], [0.4, 0.4, 0.2])).toBeGreaterThan(
      1e-3,
    );
    let first = 0;
    for (const { kind, keyNumber, scanLength } of operations) {
      if (kind === OperationKind.delete) first = keyNumber + 1;
      if (kind !== OperationKind.scan) continue;
      expect(keyNumber).toBe(Math.max(0, first - 100));
      expect(scanLength).toBe(10);
    }
  });

  test("keys sort in message order, and peekproportion=0 removes the scans", () => {
    const properties = { peekproportion: "0" };
    const workload = createTestWorkload("queue", { properties, records: 1 });
    expect(workload.kinds).toEqual([OperationKind.insert, OperationKind.delete]);
    const inserts = takeClientOperations(workload.runClient(0, 1), 2000).filter(
      ({ value }) => value.length > 0,
    );
    inserts.slice(1).forEach(({ key }, i) => {
      expect(Buffer.compare(inserts[i]!.key, key)).toBe(-1);
    });
  });
});

const KEYS_PER_SERIES = 2 ** 32;

describe("time-series", () => {
  // With 168 points in 16 series, half of the series have ten points and half have eleven.
  const workload = createTestWorkload("time-series", {
    records: 168,
    properties: { series: "16" },
  });
  const points = new Array<number>(16).fill(0);
  /**
   * `behind` is the number of the series' points that are newer than the scanned range, and
   * `points` is the length of the series.
   */
  const scans: { readonly behind: number; readonly length: number; readonly points: number }[] = [];
  for (const { keyNumber } of takeClientOperations(workload.loadClient(0, 1), 168)) {
    points[Math.floor(keyNumber / KEYS_PER_SERIES)]!++;
  }

  test("each series is appended to in order", () => {
    for (let client = 0; client < 8; client++) {
      for (const operation of takeClientOperations(workload.runClient(client, 8), 2500)) {
        const series = Math.floor(operation.keyNumber / KEYS_PER_SERIES);
        const point = operation.keyNumber % KEYS_PER_SERIES;
        if (operation.kind === OperationKind.insert) {
          expect(point).toBe(points[series]);
          points[series]!++;
        } else {
          const length = operation.scanLength;
          scans.push({ behind: points[series]! - point - length, length, points: points[series]! });
        }
      }
    }
    expect(Math.max(...points) / Math.min(...points)).toBeLessThan(1.15);
  });

  test("scans read up to 100 points, and 85 % of them end at the latest point", () => {
    expect(
      computeChiSquarePValue([scans.length, 20_000 - scans.length], [0.1, 0.9]),
    ).toBeGreaterThan(1e-3);
    // Use only long series, in which a historical range rarely ends at the latest point by chance.
    const longSeriesScans = scans.filter((scan) => scan.points > 400);
    const recent = longSeriesScans.filter(({ behind }) => behind === 0).length;
    expect(
      computeChiSquarePValue([recent, longSeriesScans.length - recent], [0.85, 0.15]),
    ).toBeGreaterThan(1e-3);
    const shortScans = longSeriesScans.filter(({ length }) => length <= 50).length;
    expect(
      computeChiSquarePValue([shortScans, longSeriesScans.length - shortScans], [0.5, 0.5]),
    ).toBeGreaterThan(1e-3);
    expect(Math.min(...scans.map(({ behind }) => behind))).toBe(0);
  });

  test("writes to an empty series first, and rejects fewer series than clients", () => {
    const [first] = takeClientOperations(
      createTestWorkload("time-series", { records: 1 }).runClient(3, 8),
      1,
    );
    expect(first!.kind).toBe(OperationKind.insert);
    const options = { properties: { series: "7" }, lane: { index: 0, count: 8 } };
    expect(() => createTestWorkload("time-series", options)).toThrow(
      "8 load generators require at least 8 series",
    );
  });
});

const MIB = 1024 * 1024;

test("large-values: writes the requested total bytes in values of 1 to 16 MiB", () => {
  const requested = { records: 400_000, operations: 200_000, valueBytes: 1000 };
  const workload = createTestWorkload("large-values", requested);
  const sizes: number[] = [];
  const client = workload.loadClient(0, 1);
  for (let i = 0; i < workload.recordCount; i++)
    sizes.push(takeClientOperations(client, 1)[0]!.value.length);
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  expect(bytes / 400e6).toBeGreaterThan(0.8);
  expect(bytes / 400e6).toBeLessThan(1.25);
  expect(Math.min(...sizes)).toBeGreaterThanOrEqual(MIB);
  expect(Math.max(...sizes)).toBeLessThanOrEqual(16 * MIB);
  // The median of the distribution is MIB (1 - (1 - 16^-1.1) / 2)^(-1 / 1.1).
  const below = sizes.filter((size) => size < 1.81 * MIB).length / sizes.length;
  expect(below).toBeCloseTo(0.5, 0.7);
  expect(workload.operationCount / workload.recordCount).toBeCloseTo(0.5, 1);
});

test("large-values: with a small valuesize, keeps the requested counts", () => {
  const workload = createTestWorkload("large-values", { properties: { valuesize: "10" } });
  expect([workload.recordCount, workload.operationCount]).toEqual([1000, 1000]);
});

const DRAWS = 40_000;

/** Returns, for each read, how many writes the client made after the write that it reads. */
function listReadDistances(operations: readonly Operation[]): number[] {
  const written: number[] = [];
  const distances: number[] = [];
  for (const { kind, keyNumber } of operations) {
    if (kind === OperationKind.update) written.push(keyNumber);
    else distances.push(written.length - 1 - written.lastIndexOf(keyNumber));
  }
  return distances;
}

/** Returns a geometric distribution with the given mean. The last cell covers the tail. */
function computeGeometricDistribution(mean: number, cells: number): number[] {
  const q = mean / (1 + mean);
  return Array.from({ length: cells }, (_, b) => (b < cells - 1 ? (1 - q) * q ** b : q ** b));
}

/** Returns the p-value of the hypothesis that the distances are geometric with this mean. */
function computePValueForMean(distances: readonly number[], mean: number): number {
  const cells = 12;
  return computeChiSquarePValue(
    countOccurrences(distances.map((distance) => Math.min(distance, cells - 1))),
    computeGeometricDistribution(mean, cells),
  );
}

describe("write-read", () => {
  test("each key is written and read by one client, and all keys are written", () => {
    const workload = createTestWorkload("write-read", { records: 1003 });
    const writers = new Map<number, number>();
    for (let client = 0; client < 8; client++) {
      for (const { kind, keyNumber } of takeClientOperations(workload.runClient(client, 8), 600)) {
        expect(writers.get(keyNumber) ?? client).toBe(client);
        if (kind === OperationKind.update) writers.set(keyNumber, client);
        else expect(writers.get(keyNumber)).toBe(client);
      }
    }
    expect([...writers.keys()].sort((a, b) => a - b)).toEqual(
      Array.from({ length: 1003 }, (_, i) => i),
    );
  });

  test("half of the operations are writes, and read distances are geometric", () => {
    const operations = takeClientOperations(
      createTestWorkload("write-read").runClient(3, 8),
      DRAWS,
    );
    const distances = listReadDistances(operations);
    expect(
      computeChiSquarePValue([distances.length, DRAWS - distances.length], [0.5, 0.5]),
    ).toBeGreaterThan(1e-3);
    expect(computePValueForMean(distances, 1)).toBeGreaterThan(1e-3);
    // The test detects a mean that is slightly off.
    expect(computePValueForMean(distances, 1.1)).toBeLessThan(1e-6);
  });

  test("the write proportion and the mean read distance are configurable", () => {
    // `writesback` is the mean read distance: how many writes ago the key of a read was written.
    const properties = { writeproportion: "0.2", writesback: "4" };
    const operations = takeClientOperations(
      createTestWorkload("write-read", { properties }).runClient(0, 8),
      DRAWS,
    );
    const distances = listReadDistances(operations);
    expect(
      computeChiSquarePValue([distances.length, DRAWS - distances.length], [0.8, 0.2]),
    ).toBeGreaterThan(1e-3);
    expect(computePValueForMean(distances, 4)).toBeGreaterThan(1e-3);
    const last = takeClientOperations(
      createTestWorkload("write-read", { properties: { writesback: "0" } }).runClient(0, 1),
      500,
    );
    expect(new Set(listReadDistances(last))).toEqual(new Set([0]));
  });

  test("clients form groups with one client per data centre, and read the group's writes", () => {
    const workload = createTestWorkload("write-read", { records: 1000, clients: 8, centres: 3 });
    const clients = Array.from({ length: 8 }, (_, i) => workload.runClient(i, 8));
    const readerWriterPairs = new Set<string>();
    const lastWritten = new Map<number, number>();
    // The clients run round-robin, as they do in a closed loop.
    for (let round = 0; round < 600; round++) {
      clients.forEach((client, reader) => {
        const [{ kind, keyNumber }] = takeClientOperations(client, 1) as [Operation];
        const writer = keyNumber % 8;
        if (kind === OperationKind.update) {
          expect(writer).toBe(reader);
          lastWritten.set(keyNumber, round);
        } else {
          readerWriterPairs.add(`${reader} of ${writer}`);
          // The key was written recently: within the current pass over the client's 125 keys.
          expect(round - lastWritten.get(keyNumber)!).toBeLessThan(125);
        }
      });
    }
    const groups = [[0, 1, 2], [3, 4, 5], [6, 7]]; // biome-ignore format: a line
    const pairs = groups.flatMap((group) => group.flatMap((a) => group.map((b) => `${a} of ${b}`)));
    expect([...readerWriterPairs].sort()).toEqual(pairs.sort());
  });

  test("requires at least one key per client", () => {
    const operations = takeClientOperations(
      createTestWorkload("write-read", { records: 8 }).runClient(5, 8),
      100,
    );
    expect(new Set(operations.map(({ keyNumber }) => keyNumber))).toEqual(new Set([5]));
    expect(() => createTestWorkload("write-read", { records: 7 })).toThrow(
      "8 clients require at least 8 records",
    );
  });
});
