import { describe, expect, test } from "vitest";
import { PATTERNS } from "../../workloads/catalogue.ts";
import type { Workload } from "../../workloads/workload.ts";
import { decodeLatin1, takeClientOperations } from "./operation.ts";
import { createTestWorkload } from "./patterns/patterns.ts";

/** The workloads that are generated from a seed. A trace is read from a file instead. */
const NAMES = ["workloada", ...PATTERNS.map(({ name }) => name).filter((name) => name !== "trace")];

/** Returns the keys of the load phase when it is split among the given number of clients. */
function listLoadedKeys(workload: Workload, clients: number): string[] {
  return Array.from({ length: clients }, (_, client) => {
    const count = workload.loadCount(client, clients);
    return takeClientOperations(workload.loadClient(client, clients), count).map(({ key }) =>
      decodeLatin1(key),
    );
  }).flat();
}

describe.each(NAMES)("%s", (name) => {
  // Copying large values is slow, and small values exercise the same code.
  const small = name === "large-values" ? { properties: { valuesize: "uniform:1,20" } } : {};

  const workload = createTestWorkload(name, small);
  const takeOperations = (from: Workload, client: number) =>
    takeClientOperations(from.runClient(client, 8), 200);

  test("repeats its operations for the same seed and client, and only then", () => {
    const operations = takeOperations(workload, 2);
    expect(takeOperations(createTestWorkload(name, small), 2)).toEqual(operations);
    expect(takeOperations(workload, 3)).not.toEqual(operations);
    expect(takeOperations(createTestWorkload(name, { ...small, seed: 2 }), 2)).not.toEqual(
      operations,
    );
  });

  test("loads each record exactly once, for any number of clients", () => {
    const keys = listLoadedKeys(workload, 1);
    expect(keys).toHaveLength(workload.recordCount);
    expect(new Set(keys).size).toBe(workload.recordCount);
    expect(listLoadedKeys(workload, 3).sort()).toEqual(keys.sort());
  });

  test("issues exactly its declared operation kinds, within its maximum record size", () => {
    const operations = takeClientOperations(workload.runClient(0, 8), 2000);
    const kinds = new Set(operations.map(({ kind }) => kind));
    expect([...kinds].sort()).toEqual([...workload.kinds].sort());
    const largest = Math.max(...operations.map(({ value }) => value.length));
    expect(largest).toBeLessThanOrEqual(workload.recordBytesMax);
  });
});

describe("validation", () => {
  test("rejects an unknown workload or property, and suggests the closest name", () => {
    expect(() => createTestWorkload("write-raed")).toThrow(
      'unknown workload "write-raed"; did you mean "write-read"?',
    );
    expect(() => createTestWorkload("write-read", { properties: { writeback: "1" } })).toThrow(
      'unknown property "writeback"; did you mean "writesback"?',
    );
    expect(() => createTestWorkload("workloada", { properties: { readproportoin: "1" } })).toThrow(
      "readproportion",
    );
  });

  test("rejects out-of-range numbers", () => {
    expect(() =>
      createTestWorkload("write-read", { properties: { writeproportion: "2" } }),
    ).toThrow("at most 1");
    expect(() => createTestWorkload("write-read", { records: 0 })).toThrow(
      "records must be an integer",
    );
  });
});
