import { describe, expect, test } from "vitest";
import { createSizeTable, SIZE_COUNT } from "../../../workloads/patterns/size-distribution.ts";
import { computeChiSquarePValue } from "../generators/chi-square.ts";
import { decodeLatin1, takeClientOperations } from "../operation.ts";
import { countOccurrences, createTestWorkload } from "./patterns.ts";

/** Returns a sorted table of SIZE_COUNT sizes at evenly spaced quantiles of the distribution. */
const listSizes = (distribution: string, min = 0, max = 2 ** 30) =>
  createSizeTable("valuesize", distribution, min, max);

/** Returns the u-quantile of the sizes. */
const quantile = (distribution: string, u: number) =>
  listSizes(distribution)[Math.floor(u * SIZE_COUNT)]!;

describe("size distributions", () => {
  test.each([
    ["1000", 0.3, 1000],
    ["constant:7", 0.9, 7],
    ["uniform:100,199", 0.5, 150],
    ["uniform:100,199", 0.999, 199],
    // From the normal table: 84.13 % lie below +1 standard deviation, and 2.275 % below -2.
    ["lognormal:1000,1.5", 0.5, 1000],
    ["lognormal:1000,1.5", 0.841345, 1000 * Math.exp(1.5)],
    ["lognormal:1000,1.5", 0.02275, 1000 * Math.exp(-3)],
    // The generalized Pareto quantile is sigma ((1 - u)^-k - 1) / k, here with 1 - u = 1/2 and
    // 1/1024.
    ["pareto:214.476,0.348238", 0.5, 168.1],
    ["pareto:214.476,0.348238", 1023 / 1024, 6268],
    ["extreme:30.7984,8.20449,0.078688", 0.5, 33.85],
    ["boundedpareto:1,1000,2000", 0.5, 1333.3],
    ["histogram:10=1,500=2,90=1", 0.2, 10],
    ["histogram:10=1,500=2,90=1", 0.4, 90],
    ["histogram:10=1,500=2,90=1", 0.6, 500],
  ])("%s: the %d quantile is about %d", (distribution, u, size) => {
    expect(Math.abs(quantile(distribution, u) / size - 1)).toBeLessThan(0.02);
  });

  test("zipfian gives its smallest size the probability of YCSB's first rank", () => {
    const counts = countOccurrences([...listSizes("zipfian:50,149")]);
    const zeta = Array.from({ length: 100 }, (_, i) => (i + 1) ** -0.99).reduce((a, b) => a + b);
    expect(counts[50]! / SIZE_COUNT).toBeCloseTo(1 / zeta, 3);
    expect(counts[51]! / SIZE_COUNT).toBeCloseTo(0.5 ** 0.99 / zeta, 3);
    expect(counts.length).toBe(150);
  });

  test("sizes are clamped to the given limits", () => {
    const clamped = listSizes("uniform:0,100", 8, 50);
    expect([clamped[0], clamped.at(-1)]).toEqual([8, 50]);
  });
});

test.each([
  ["lognormal:1000", "is not valid for lognormal:MEDIAN,SIGMA"],
  ["uniform:9,8", "is not valid for uniform:MIN,MAX"],
  ["pareto:1,-2", "is not valid for pareto:SIGMA,K"],
  ["", "is not valid for constant:BYTES"],
  ["zipfain:1,2", 'did you mean "zipfian"?'],
  ["histogram:10", "is not of the form histogram:BYTES=WEIGHT,..."],
  ["histogram:10=0", "is not of the form histogram:BYTES=WEIGHT,..."],
])("rejects the size distribution %s", (distribution, message) => {
  expect(() => listSizes(distribution)).toThrow(message);
});

describe("size distributions in a workload", () => {
  const properties = { valuesize: "histogram:0=1,20=1,300=2", keysize: "histogram:8=1,30=3" };
  const workload = createTestWorkload("write-read", { properties, records: 4000 });

  test("value sizes follow the distribution", () => {
    const written = takeClientOperations(workload.loadClient(0, 1), 4000).map(
      ({ value }) => value.length,
    );
    const counts = countOccurrences(written, 301);
    expect(
      computeChiSquarePValue([counts[0]!, counts[20]!, counts[300]!], [0.25, 0.25, 0.5]),
    ).toBeGreaterThan(1e-3);
    expect(counts[0]! + counts[20]! + counts[300]!).toBe(4000);
    expect(workload.recordBytesMax).toBe(300);
  });

  test("key sizes follow the distribution, and a key has the same size for all clients", () => {
    const loaded = new Map(
      takeClientOperations(workload.loadClient(0, 1), 4000).map(({ keyNumber, key }) => [
        keyNumber,
        decodeLatin1(key),
      ]),
    );
    const short = [...loaded.values()].filter((key) => key.length === 8).length;
    expect(computeChiSquarePValue([short, 4000 - short], [0.25, 0.75])).toBeGreaterThan(1e-3);
    for (const { keyNumber, key } of takeClientOperations(workload.runClient(1, 3), 1000)) {
      expect(decodeLatin1(key)).toBe(loaded.get(keyNumber));
    }
  });
});
