import { describe, expect, test } from "vitest";
import { SampleSeries } from "../../../../bench/measure/record/watch-series.ts";
import type { EngineStats } from "../../../../engines/engine.ts";
import { VirtualTime } from "../../virtual-time.ts";

const MS = 1e6;

describe("SampleSeries", () => {
  const stats: EngineStats & { pagesSplit: number } = {
    diskBytes: 100,
    cacheHits: Number.NaN,
    memoryBytes: { index: 3, cache: 4 },
    recovery: { ms: 5 },
    levels: [{ files: 1, bytes: 2 }],
    bytesWritten: { log: 5, table: 6 },
    writeAmplification: 3,
    // A metric that only a custom engine has.
    pagesSplit: 9,
  };

  /**
   * Samples a run of the given number of seconds, checking ten times a second whether a sample is
   * due.
   */
  function runSampling(seconds: number, costNs = 0) {
    const time = new VirtualTime(0);
    const series = new SampleSeries(time);
    let reads = 0;
    const read = () => {
      reads++;
      time.spend(costNs);
      return stats;
    };
    series.begin(read);
    for (let tick = 1; tick <= seconds * 10; tick++) {
      time.spend(100 * MS);
      if (series.isDue(time.now())) series.take(time.now(), read);
    }
    return { ...series.end(), reads };
  }

  test("samples at the start and every second, keeping numbers and summing breakdowns", () => {
    const { samples, reads } = runSampling(5);
    expect(samples.map(({ atMs }) => atMs)).toEqual([0, 1000, 2000, 3000, 4000, 5000]);
    expect(samples[1]!.stats).toEqual({
      diskBytes: 100,
      memoryBytes: 7,
      pagesSplit: 9,
      bytesWritten: 11,
      "bytesWritten.log": 5,
      "bytesWritten.table": 6,
    });
    expect(reads).toBe(6);
  });

  test("thins out the samples of a long run, and keeps the first and the last", () => {
    const { samples } = runSampling(2 * 3600);
    expect(samples.length).toBeLessThanOrEqual(241);
    expect(samples.length).toBeGreaterThan(100);
    expect(samples[0]!.atMs).toBe(0);
    expect(samples.at(-1)!.atMs).toBeGreaterThan(7_100_000);
    const gaps = samples.slice(1).map(({ atMs }, i) => atMs - samples[i]!.atMs);
    expect(Math.max(...gaps) / Math.min(...gaps)).toBeLessThan(2.1);
  });

  test("samples less often if stats() is slow, and reports the cost of sampling", () => {
    const { reads, costMs } = runSampling(60, 5 * MS);
    expect(reads).toBeLessThanOrEqual(13);
    expect(costMs).toBe(reads * 5);
    expect(costMs / 60_000).toBeLessThan(0.0015);
  });

  test("samples at least every ten seconds, however slow stats() is", () => {
    const { samples } = runSampling(60, 900 * MS);
    const gaps = samples.slice(1).map(({ atMs }, i) => atMs - samples[i]!.atMs);
    expect(gaps.length).toBeGreaterThan(4);
    for (const gap of gaps) expect(gap).toBeLessThanOrEqual(10_000);
  });

  test("a single slow sample does not postpone later samples", () => {
    const time = new VirtualTime(0);
    const series = new SampleSeries(time);
    let costNs = 0;
    const read = () => {
      time.spend(costNs);
      return stats;
    };
    series.begin(read);
    for (let tick = 1; tick <= 50; tick++) {
      time.spend(100 * MS);
      costNs = tick === 20 ? 300 * MS : 0;
      if (series.isDue(time.now())) series.take(time.now(), read);
    }
    const gaps = series.end().samples.slice(1);
    expect(gaps.length).toBe(5);
  });

  test("stops sampling after stats() throws, without failing the run", () => {
    const time = new VirtualTime(0);
    const series = new SampleSeries(time);
    let reads = 0;
    const read = (): EngineStats => {
      if (reads++ > 0) throw new Error("no");
      return stats;
    };
    series.begin(read);
    expect(series.take(time.now(), read)).toBeUndefined();
    time.spend(10e9);
    expect(series.isDue(time.now())).toBe(false);
    expect(series.end().samples).toHaveLength(1);
  });
});
