import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { TINYBENCH } from "../../../../reports/addons/tools/tinybench.ts";

/** A sample has the tasks of one run in its first line, and their table in the second. */
function loadSample(version: number) {
  const text = readFileSync(new URL(`samples/tinybench-${version}.txt`, import.meta.url), "utf8");
  const [[{ name, ...result }], table] = text.split("\n", 2).map((line) => JSON.parse(line));
  return { name, result, table };
}

const read = (value: unknown) => TINYBENCH.read(JSON.stringify(value), "out").runs;

describe.each([2, 3, 4, 5, 6])("the output of tinybench %i", (version) => {
  const { name, result, table } = loadSample(version);
  const { mean, p50, p99, samplesCount: operations } = result.latency ?? result;

  it("gives the latencies in ns, from a spread or a nested result", () => {
    const values = { time: mean * 1e6, p99: p99 * 1e6, ...(version > 2 && { p50: p50 * 1e6 }) };
    const labels = new Map([
      ...(version >= 4 ? Object.entries({ runtime: "node", runtimeVersion: "26.10.0" }) : []),
      ...(version >= 6 ? Object.entries({ timestampProviderName: "performanceNow" }) : []),
    ]);
    const runs = [{ name: "parse", process: 0, values, labels, operations }];
    expect(read([{ name, ...result }])).toEqual(runs);
    expect(read([{ name, result }])).toEqual(runs);
  });

  it("gives the same latencies from the table", () => {
    const [run] = read(table);
    expect(run!.name).toBe("parse");
    expect(run!.values.time! / (mean * 1e6)).toBeCloseTo(1, 3);
    if (version > 2) expect(run!.values.p50! / (p50 * 1e6)).toBeCloseTo(1, 3);
  });

  it("is refused without names, with the code to print", () => {
    expect(() => read([result])).toThrow(/no names; print JSON.stringify\(bench.tasks.map/);
  });
});

describe("the tasks of tinybench", () => {
  const { result } = loadSample(6);
  const good = { name: "good", ...result };

  it.each([
    [{ error: {} }, "it failed"],
    [{ state: "errored", error: {} }, "it failed"],
    [{ ...loadSample(5).result, aborted: true }, "it was aborted"],
    [{ ...result, state: "aborted-with-statistics" }, 'its state is "aborted-with-statistics"'],
    [{ state: "not-started" }, 'its state is "not-started"'],
    [{}, "it has no result"],
    [{ mean: 1200 }, "it has no result"],
    [{ latency: { mean: null } }, "mean: "],
    [{ latency: { mean: -1 } }, "mean: "],
    [{ latency: { mean: 1e308 } }, "mean: "],
  ])("are refused if one has no usable result (%#)", (bad, problem) => {
    expect(() => read([good, { name: "bad", ...bad }])).toThrow(`line 1: task "bad": ${problem}`);
  });

  it.each([
    [{ Error: "boom" }, 'it failed with "boom"'],
    [{ "Latency avg (ns)": "N/A", Remarks: "aborted" }, 'its state is "aborted"'],
    [{ "Average Time (ns)": "NaN" }, 'Average Time (ns) is "NaN"'],
    [{ "Latency avg (ns)": "1,200 ± 1%" }, "Latency avg (ns) is"],
    [{ "Latency avg (ms)": "1.2 ± 1%" }, "no mean latency"],
  ])("are refused if a row has no usable result (%#)", (row, problem) => {
    expect(() => read([{ "Task name": "bad", ...row }])).toThrow(problem);
  });

  it("are recognised if all failed", () => {
    expect(TINYBENCH.recognizes('[{"name":"fails","error":{}}]')).toBe(true);
  });

  it("are refused if two have the same name, or if they are not a list", () => {
    expect(() => read([good, good])).toThrow('"good" occurs twice');
    expect(() => read({ tasks: [good] })).toThrow("expected a list of tasks");
  });
});
