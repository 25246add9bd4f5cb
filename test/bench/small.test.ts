import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { formatYcsbStatusLine } from "../../bench/addons/ycsb/files.ts";
import { captureEnvironment, runEnvironmentChecks } from "../../bench/doctor/environment.ts";
import { evaluateLateness } from "../../bench/measure/loops/lateness.ts";
import { measureClock, SparseClock } from "../../bench/measure/time/clock.ts";
import { parseBytes, parseCount, parseNumber, parseTimeIn } from "../../bench/spec/numbers.ts";
import { DataDir } from "../../bench/system/data-dir.ts";
import { createChildEnvironment } from "../../bench/system/process/child-environment.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import { resultSchema } from "../../reports/model/result.ts";
import { VirtualTime } from "./virtual-time.ts";

describe("numbers", () => {
  test.each([
    ["1000000", 1e6],
    ["1_000_000", 1e6],
    ["1e6", 1e6],
    ["1.5e3", 1500],
    ["2M", 2e6],
    ["0", 0],
  ])("parses the count %s", (text, value) => {
    expect(parseCount("--n", text, { min: 0 })).toBe(value);
  });

  test.each([
    ["4096", 4096],
    ["32MiB", 2 ** 25],
    ["32M", 2 ** 25],
    ["1gb", 2 ** 30],
    ["64k", 65_536],
    ["300 MB", 300 * 2 ** 20],
  ])("parses the byte size %s", (text, value) => {
    expect(parseBytes("--b", text, { min: 0 })).toBe(value);
  });

  test.each([
    ["30", 30],
    ["0.1", 0.1],
    ["30s", 30],
    ["200 ms", 0.2],
    ["2min", 120],
    ["1k", 1000],
  ])("parses %s for a flag in seconds", (text, seconds) => {
    expect(parseTimeIn("s", "--seconds", text, { min: 0 })).toBe(seconds);
  });

  test("rejects an invalid or out-of-range duration, using the flag's unit", () => {
    const parse = (text: string) => parseTimeIn("s", "--seconds", text, { min: 1 });
    expect(() => parse("soon")).toThrow('--seconds "soon" is not a duration, such as 5, 5s or 1h');
    expect(() => parse("200ms")).toThrow("must be at least 1");
  });

  test.each(["", "x", "1.5", "1e-3", "-1", "0x10", "1e", "5T", "Infinity", "1__k"])(
    "rejects %j as a count",
    (text) => {
      expect(() => parseCount("--n", text, { min: 0, max: 1e9 })).toThrow(/^--n /);
    },
  );

  test("the bounds of a range are inclusive", () => {
    expect(parseNumber("--x", "0.5", { min: 0.5, max: 0.5 })).toBe(0.5);
    expect(() => parseNumber("--x", "0.4", { min: 0.5 })).toThrow("at least 0.5");
  });
});

describe("clock", () => {
  test("measures the cost and step of a clock that takes 25 ns per read", () => {
    expect(measureClock(new VirtualTime(25))).toEqual({ costNs: 25, stepNs: 25 });
  });

  test("the sparse clock reads its source rarely, but every time if calls are slow", () => {
    const quick = new VirtualTime(10);
    const sparse = new SparseClock(quick);
    for (let i = 0; i < 6400; i++) sparse.now();
    expect(quick.currentNs / 10).toBeLessThan(120);
    const slow = new VirtualTime(2e6);
    const exact = new SparseClock(slow);
    for (let i = 0; i < 100; i++) exact.now();
    expect(slow.currentNs / 2e6).toBeGreaterThan(95);
  });
});

describe("environment", () => {
  test("conforms to the result schema", () => {
    const environment = captureEnvironment(os.tmpdir());
    expect(resultSchema.shape.environment.parse(environment)).toEqual(environment);
    expect(environment.node).toBe(process.version);
    expect(environment.clockCostNs).toBeGreaterThan(0);
  });

  test("reports the parent's file system for a directory that does not exist yet", () => {
    const below = path.join(os.tmpdir(), "no", "such", "folder");
    const parent = captureEnvironment(os.tmpdir()).fileSystem;
    expect(captureEnvironment(below).fileSystem).toBe(parent);
  });

  test("warns only about conditions that make measurements unreliable", () => {
    const listWarnings = (info: Parameters<typeof runEnvironmentChecks>[0]) => {
      return runEnvironmentChecks(info).filter(({ state }) => state === "poor");
    };
    const { warnings: _, ...info } = captureEnvironment(os.tmpdir());
    const { governor: _governor, fileSystem: _type, ...rest } = info;
    const quiet = { ...rest, cores: 8, loadAverage: 0.1, clockStepNs: 40, gitDirty: false };
    expect(listWarnings(quiet)).toEqual([]);
    const noisy = { ...quiet, governor: "powersave", fileSystem: "tmpfs", clockStepNs: 1e6 };
    expect(listWarnings(noisy)).toHaveLength(3);
    // The load average still shows work that has ended.
    expect(listWarnings({ ...quiet, loadAverage: 7 })).toEqual([]);
  });
});

test("child processes use huge pages, unless the user has disabled them", () => {
  const getTunables = (given?: string) => {
    const environment = given === undefined ? {} : { GLIBC_TUNABLES: given };
    return createChildEnvironment(environment).GLIBC_TUNABLES;
  };
  expect(getTunables()).toBe("glibc.malloc.hugetlb=1");
  expect(getTunables("glibc.malloc.hugetlb=0")).toBe("glibc.malloc.hugetlb=0");
  expect(getTunables("glibc.malloc.check=3")).toBe("glibc.malloc.check=3:glibc.malloc.hugetlb=1");
});

// Lateness is how long after its scheduled time an open-loop load generator sends a request.
// `workLateness` is the part that the generator's own work causes, rather than a late wake-up.
describe("lateness", () => {
  const createResponseTimes = (p99: number) => {
    return { latencyNs: { mean: 1, p50: 1, p95: 1, p99, p999: 1, max: 1 }, elapsedNs: 1e9 };
  };
  const createHistogram = (value: number) => {
    const histogram = new Histogram();
    histogram.recordCount(value, 1000);
    return histogram;
  };
  const createLateness = (value: number, work = value) => {
    return { lateness: createHistogram(value), workLateness: createHistogram(work) };
  };

  test("is noise up to a tenth of the response time, and invalidates the run above that", () => {
    const noise = evaluateLateness(createLateness(990_000), createResponseTimes(1e7));
    expect(noise).toMatchObject({ invalid: false, latenessNs: { p99: expect.any(Number) } });
    expect(noise.note).toBeUndefined();
    const verdict = evaluateLateness(createLateness(1_010_000), createResponseTimes(1e7));
    expect(verdict.invalid).toBe(true);
    expect(verdict.invalidReason).toMatch(/^the load generator was the bottleneck: .* 10 %$/);
  });

  test("of up to 100 µs only adds a note, however fast the store is", () => {
    const { invalid, note } = evaluateLateness(
      createLateness(99_000),
      createResponseTimes(101_000),
    );
    expect(invalid).toBe(false);
    expect(note).toContain("the load generator's own p99 lateness");
    expect(evaluateLateness(createLateness(101_000), createResponseTimes(102_000)).invalid).toBe(
      true,
    );
  });

  test("only adds a note if caused by late wake-ups, but invalidates if caused by work", () => {
    const evaluate = (work: number) =>
      evaluateLateness(createLateness(2e6, work), createResponseTimes(5e6));
    expect(evaluate(490_000)).toMatchObject({ invalid: false, note: expect.any(String) });
    expect(evaluate(510_000).invalid).toBe(true);
  });

  test("is not evaluated if no request was sent", () => {
    const silent = { lateness: new Histogram(), workLateness: new Histogram() };
    expect(evaluateLateness(silent, createResponseTimes(1000))).toEqual({ invalid: false });
  });
});

test("a status line follows YCSB's format", () => {
  const histogram = new Histogram();
  for (let i = 1; i <= 4; i++) histogram.record(i * 1000);
  const progress = { finished: 2000, total: 10_000, elapsedNs: 20e9, opsPerSec: 123.456 };
  const now = new Date(2026, 0, 31, 9, 5, 7, 42).getTime();
  const line = formatYcsbStatusLine("run ", now, progress, [{ operation: "READ", histogram }]);
  expect(line).toBe(
    "run 2026-01-31 09:05:07:042 20 sec: 2000 operations; 123.46 current ops/sec; " +
      "est completion in 1 minute 20 seconds " +
      "[READ: Count=4, Max=4, Min=1, Avg=2.5, 50=2, 90=4, 99=4, 99.9=4, 99.99=4]",
  );
});

test("closing removes the data directory, and its parent if that was created for it", () => {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-dir-"));
  const parent = path.join(root, "results");
  const data = new DataDir(parent);
  fs.mkdirSync(data.emptyDir("engine"));
  fs.writeFileSync(path.join(data.path, "engine", "x"), "1");
  data.close();
  expect(fs.readdirSync(root)).toEqual([]);
  fs.mkdirSync(parent);
  new DataDir(parent).close();
  expect(fs.readdirSync(root)).toEqual(["results"]);
  fs.rmSync(root, { recursive: true });
});
