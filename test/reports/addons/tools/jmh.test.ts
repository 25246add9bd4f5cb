import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";
import { fuzz } from "../../../support/fuzz.ts";

/** The output of version 1.37 with `-bm all -f 2 -prof gc`, and a group; shortened. */
const SAMPLE = readFileSync(new URL("./samples/jmh.txt", import.meta.url), "utf8");
const read = (text: string) => readExternalOutput(text, "out")!;
const find = (name: string) => read(SAMPLE).runs.filter((run) => run.name.endsWith(name));
const format = (entry: object, metric: object = {}) => {
  const primaryMetric = { score: 7, scoreUnit: "ns/op", rawData: [[1, 2, 9]], ...metric };
  return `${JSON.stringify([{ benchmark: "a.B.get", mode: "avgt", primaryMetric, ...entry }])}\n`;
};

describe("the JSON of JMH", () => {
  it("has a benchmark for each mode, and a process for each fork", () => {
    const { runs, format, machine } = read(SAMPLE + SAMPLE);
    const VM = "OpenJDK 64-Bit Server VM 17.0.15+6-Debian-1deb12u1";
    expect([format, machine]).toEqual(["jmh", { JDK: "17.0.15", VM }]);
    const processes = Map.groupBy(runs, ({ name }) => name);
    expect([...processes].map(([name, all]) => [name, all.map((run) => run.process)])).toEqual([
      ...["thrpt", "avgt", "sample", "ss"].map((mode) => {
        return [`demo.Edge.put/size=64/${mode}`, [0, 1, 2, 3]];
      }),
      ["demo.Edge.mix/size=64/avgt", [0, 1]],
    ]);
  });

  it.each([
    ["put/size=64/thrpt", "opsPerSec", 10_129_081.753],
    ["put/size=64/avgt", "time", 81.345],
    ["put/size=64/ss", "time", 5350],
  ])("has forks whose mean is the score of %s", (name, metric, score) => {
    const [first, second] = find(name).map(({ values }) => values[metric]!);
    expect((first! + second!) / 2).toBeCloseTo(score);
  });

  it("gives the mean and the percentiles of a fork's samples", () => {
    const rawDataHistogram = JSON.parse("[[[[1, 90], [100, 2]], [], [[3, 8]]]]");
    const text = format({ mode: "sample" }, { scoreUnit: "us/op", rawData: [], rawDataHistogram });
    const values = { time: 3140, p50: 1000, p95: 3000, p99: 1e5, p999: 1e5, max: 1e5 };
    expect(read(text).runs[0]!.values).toEqual(values);
    expect(Object.keys(find("sample")[0]!.values).join()).not.toContain("p0.");
  });

  it("gives whole allocated bytes, and other secondary metrics without a direction", () => {
    expect(find("thrpt")[0]!.values).toMatchObject({ allocatedBytes: 81, "custom.gc.count": 1 });
    expect(find("mix/size=64/avgt")[0]!.values["custom.read"]).toBeCloseTo(4.59);
    const secondaryMetrics = {
      "·gc.alloc.rate.norm": { score: 0.002, scoreUnit: "B/op", rawData: [[0.002]] },
      ratio: { score: "NaN", scoreUnit: "#", rawData: [["NaN", 1]] },
    };
    const { values } = read(format({ secondaryMetrics })).runs[0]!;
    expect(values).toEqual({ time: 4, allocatedBytes: 0 });
  });

  it("has parameters in the name, and threads, batches and the heap as conditions", () => {
    const jvmArgs = ["-Xmx1g", "-Xlog:gc:/base/log", "-Duser.dir=/base"];
    const entry = { params: { b: "2", a: "1" }, threads: 4, measurementBatchSize: 9, jvmArgs };
    expect(read(format(entry)).runs[0]).toMatchObject({
      name: "a.B.get/a=1/b=2/avgt",
      filterName: "a.B.get",
      conditions: ["4 threads", "batches of 9", "-Xmx1g", "agent: none"],
    });
  });

  it.each([
    ["thrpt", "ops/sec", { opsPerSec: 4 }],
    ["avgt", "sec/op", { time: 4e9 }],
  ])("may come from kotlinx-benchmark, in the mode %s with %s", (mode, scoreUnit, values) => {
    expect(read(format({ mode }, { scoreUnit })).runs[0]!.values).toEqual(values);
  });

  it("may have NaN without quotes, as from kotlinx-benchmark", () => {
    const text = format({ params: { a: "x NaN" } }, { scoreError: 0, scoreConfidence: [0, 0] });
    const [run] = read(text.replaceAll("0", "NaN")).runs;
    expect(run).toMatchObject({ name: "a.B.get/a=x NaN/avgt", values: { time: 4 } });
  });

  it("is one sample without raw data", () => {
    const { runs } = read(format({ forks: 5 }, { rawData: [] }));
    expect(runs.map(({ values }) => values)).toEqual([{ time: 7 }]);
  });

  it.each([
    [format({ forks: 2 }), "only 1 of 2 forks have a result"],
    [format({}, { rawData: [[1, "NaN"]] }), "its score is negative or not finite"],
    [format({}, { scoreUnit: "ops/s" }), 'the unit "ops/s" is unknown'],
    [`Iteration   1: <failure>\n${format({})}`, "line 1: a benchmark failed"],
    [SAMPLE.slice(0, 200), "truncated"],
    ["[\n]\n\n\n", "as JMH writes it if every benchmark fails"],
  ])("is refused in case %#", (text, message) => {
    expect(() => read(text)).toThrow(message);
  });

  it("gives finite values or a refusal when fuzzed", () => {
    fuzz({
      samples: [Buffer.from(format({ forks: 1, params: { a: "1" } }))],
      rejectionCodes: ["REPORT_EXTERNAL"],
      accepts: (input) => {
        const { runs } = readExternalOutput(`${Buffer.from(input)}`, "out", "jmh")!;
        expect(runs.every(({ values }) => Object.values(values).every(Number.isFinite))).toBe(true);
        return true;
      },
    });
  });
});
