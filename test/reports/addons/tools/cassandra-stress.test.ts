// The samples follow the format strings of StressMetrics.java, with invented numbers.

import { describe, expect, it } from "vitest";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";
import { fuzz } from "../../../support/fuzz.ts";

const read = (text: string) => readExternalOutput(text, "out")!.runs;
const summarize = (errors = "0") => `
Results:
Op rate                   :   12,500 op/s  [WRITE: 12,500 op/s]
Latency mean              :    0.7 ms [WRITE: 0.7 ms]
Latency 99th percentile   :    4.1 ms [WRITE: 4.1 ms]
Latency 99.9th percentile :    9.0 ms [WRITE: 9.0 ms]
Latency max               : 1,200.5 ms [WRITE: 1,200.5 ms]
Total partitions          :    100,000 [WRITE: 100,000]
Total errors              :          ${errors} [WRITE: ${errors}]
Total operation time      : 00:00:08

`;
const step = (threads: number, errors?: string) =>
  `Running WRITE with ${threads} threads for 100000 iteration\n${summarize(errors)}`;
const mixed = (
  operations: string,
  reads: number,
) => `Running [${operations}] with 8 threads 1 minutes
Op rate      : 9000 op/s  [READ: ${reads} op/s, WRITE: ${9000 - reads} op/s]
Latency mean : 2.0 ms [READ: 3.0 ms, WRITE: 1.0 ms]
Total errors : 0 [READ: 0, WRITE: 0]
`;
const VALUES = { opsPerSec: 12_500, mean: 7e5, p99: 41e5, p999: 9e6, max: 12_005e5, errors: 0 };

describe("the output of cassandra-stress", () => {
  it.each([
    ["with END", "END\n"],
    ["without END", ""],
  ])("has a benchmark for each number of threads, in appended runs %s", (_, end) => {
    const runs = read(`${step(4)}${step(8)}${end}`.repeat(2));
    expect(runs.map(({ name, process }) => `${name} ${process}`)).toEqual([
      ...["WRITE/threads=4 0", "WRITE/threads=8 0", "WRITE/threads=4 1", "WRITE/threads=8 1"],
    ]);
  });

  it.each<[string, (text: string) => string]>([
    ["as it is", (text) => text],
    ["saved on Windows", (text) => `\ufeff${text.replaceAll("\n", "\r\n")}`],
    ["in German", (text) => text.replace(/(?<=\d)[.,](?!9th)/g, (c) => (c === "," ? "." : ","))],
    ["in French", (text) => text.replace(/,(?=\d)/g, "\u202f").replace(/\.(?=\d )/g, ",")],
    ["by early versions", (text) => text.toLowerCase().replace(/ op\/s| ms|,/g, "")],
  ])("gives the rate and the latencies in nanoseconds %s", (_, rewrite) => {
    expect(read(rewrite(summarize())).map(({ values }) => values)).toEqual([VALUES]);
  });

  it("has a benchmark for each operation of a mix, in whichever order they are listed", () => {
    const runs = read(mixed("WRITE, READ", 4500) + mixed("READ, WRITE", 4550));
    expect(runs.slice(0, 3).map(({ name, values }) => [name, values.mean])).toEqual([
      ["READ+WRITE/threads=8", 2e6],
      ["READ+WRITE/threads=8 READ", 3e6],
      ["READ+WRITE/threads=8 WRITE", 1e6],
    ]);
    expect(runs[3]).toMatchObject({ name: "READ+WRITE/threads=8", process: 1 });
  });

  it.each([
    ["mix", mixed("READ, WRITE", 4500), mixed("READ, WRITE", 8000)],
    ["length", step(4), step(4).replace("100000", "500")],
    ["consistency_level", `  Consistency Level: ONE\n${step(4)}END\n`, step(4)],
    ["rate_limit", `  OpsPer Sec: 0\n${step(4)}`, `  OpsPer Sec: 50\n${step(4)}`],
  ])("does not pool runs that differ in their %s", (key, first, second) => {
    expect(read(first + second)[0]!.name).toContain(` ${key}=`);
  });

  it("counts errors, and distrusts a run with more than 1 % of them", () => {
    const runs = read(step(4, "3") + step(8, "1,200"));
    expect(runs.map(({ values, problem }) => [values.errors, problem])).toEqual([
      [3, undefined],
      [1200, "1200 operations failed"],
    ]);
  });

  it("may be summaries alone, if END separates them", () => {
    const runs = read(`${summarize()}END\n`.repeat(2));
    expect(runs.map(({ name, process }) => `${name} ${process}`)).toEqual(["WRITE 0", "WRITE 1"]);
  });

  it.each([
    [`${step(4)}FAILURE\n`, "line 13: cassandra-stress failed"],
    [`Running WRITE with 2 threads for 9 iteration\n${step(4)}`, "line 1: this run lacks"],
    [step(4).replace(/Total errors.*/s, ""), "so it was cut off"],
    [step(4).replace(/\]\nTotal op.*/s, ""), "line 10: the line is damaged"],
    [summarize() + summarize(), "the threads of this summary are unknown"],
  ])("is refused in case %#", (text, message) => {
    expect(() => read(text)).toThrow(message);
  });

  it("gives finite values or a refusal when fuzzed", () => {
    fuzz({
      samples: [Buffer.from(step(4)), Buffer.from(mixed("READ, WRITE", 10))],
      rejectionCodes: ["REPORT_EXTERNAL"],
      accepts: (input) => {
        const { runs } = readExternalOutput(`${Buffer.from(input)}`, "out", "cassandra-stress")!;
        expect(runs.every(({ values }) => Object.values(values).every(Number.isFinite))).toBe(true);
        return true;
      },
    });
  });
});
