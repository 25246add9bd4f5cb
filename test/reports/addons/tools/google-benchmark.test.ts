import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";
import { fuzz } from "../../../support/fuzz.ts";

/** The output of version 1.7.1. Its last benchmark calls SkipWithError. */
const FAILED = readFileSync(new URL("./samples/google-benchmark.txt", import.meta.url), "utf8");
const SAMPLE = FAILED.replace('"error_occurred"', '"skipped"');
const read = (text: string) => readExternalOutput(text, "out")!;
const find = (name: string) => read(SAMPLE).runs.filter((run) => run.name.startsWith(name));
const format = (...entries: object[]) => {
  const defaults = { name: "BM", real_time: 2, cpu_time: 1, time_unit: "ns" };
  return JSON.stringify({ benchmarks: entries.map((entry) => ({ ...defaults, ...entry })) });
};

describe("the JSON of Google Benchmark", () => {
  it("has neither aggregates, complexities nor skipped benchmarks as runs", () => {
    const { runs, format, machine } = read(SAMPLE);
    expect(format).toBe("google-benchmark");
    expect(machine).toEqual({
      cores: "2",
      "CPU caches": "L1d 32 KiB, L1i 32 KiB, L2 512 KiB, L3 32768 KiB",
      "library build": "debug",
    });
    expect(runs.map(({ name }) => name)).toEqual([
      ...Array(3).fill("BM_Get/64/repeats:3"),
      ...["BM_Put/real_time/threads:1", "BM_Put/real_time/threads:2", "BM_Sum/repeats:3"],
      ...["BM_Scan/8", "BM_Scan/64"],
    ]);
  });

  it("gives the times in nanoseconds, and the counters that are finite", () => {
    expect(find("BM_Get")[0]!.values).toEqual({
      time: expect.closeTo(26.676),
      cpuNs: expect.closeTo(6.622),
      opsPerSec: expect.closeTo(151_003_553, -1),
      bytesPerSec: expect.closeTo(9_664_227_423, -1),
      "custom.hits": 3,
      "lower.probes": 2,
    });
  });

  it("gives the median if it has only aggregates", () => {
    expect(find("BM_Sum")[0]!.values.time).toBeCloseTo(28.757);
  });

  it("counts a document as a process, and its repetitions not", () => {
    const { runs } = read(`${SAMPLE}Running ./bench\n${SAMPLE}`);
    const repetitions = runs.filter(({ name }) => name.startsWith("BM_Get"));
    expect(repetitions.map(({ process }) => process)).toEqual([0, 0, 0, 1, 1, 1]);
  });

  it("has aggregates that early versions mark only by their name", () => {
    const { runs } = read(format({}, {}, { name: "BM_mean" }, { name: "BM_stddev" }));
    expect(runs.map(({ name }) => name)).toEqual(["BM", "BM"]);
    expect(read(format({ name: "BM_mean", run_type: "iteration" })).runs[0]!.name).toBe("BM_mean");
  });

  it("keeps thread counts apart, and a counter that is named like a field", () => {
    const { runs } = read(format({ threads: 1 }, { threads: 4 }));
    expect(runs.map(({ name }) => name)).toEqual(["BM", "BM/threads:4"]);
    const [first] = read(SAMPLE.replace('"hits"', '"threads"')).runs;
    expect(first!.values["custom.threads"]).toBe(3);
  });

  it.each([
    [FAILED, '"BM_Open": it failed with "cannot open the store"'],
    [SAMPLE.slice(0, -9), "line 1: the JSON that starts here is truncated"],
    [format({ time_unit: "ticks" }), '"BM": time_unit'],
    [format({ real_time: null }), '"BM": real_time'],
    [format({ family_index: 0 }, { family_index: 1 }), "two benchmarks have this name"],
    [SAMPLE + SAMPLE.replace('"num_cpus": 2', '"num_cpus": 4'), "earlier results differ in cores"],
  ])("is refused in case %#", (text, message) => {
    expect(() => read(text)).toThrow(message);
  });

  it("gives finite values or a refusal when fuzzed", () => {
    fuzz({
      samples: [Buffer.from(format({ hits: 1 }, { name: "BM_mean", threads: 2 }))],
      rejectionCodes: ["REPORT_EXTERNAL"],
      accepts: (input) => {
        const { runs } = readExternalOutput(`${Buffer.from(input)}`, "out", "google-benchmark")!;
        expect(runs.every(({ values }) => Object.values(values).every(Number.isFinite))).toBe(true);
        return true;
      },
    });
  });
});
