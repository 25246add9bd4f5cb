import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { formatBaseline } from "../../../../bench/methods/gate/baseline-file.ts";
import { toRunSet } from "../../../../bench/methods/gate/run-set.ts";
import { BENCHER } from "../../../../reports/addons/tools/bencher.ts";
import { TINYBENCH } from "../../../../reports/addons/tools/tinybench.ts";
import { VITEST } from "../../../../reports/addons/tools/vitest.ts";
import { fuzz } from "../../../support/fuzz.ts";
import { makeComparison } from "../../fixture.ts";

const readFile = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
const format = (name: string, value: number, indent = 0) =>
  JSON.stringify({ [name]: { latency: { value } } }, null, indent);
const read = (text: string) =>
  BENCHER.read(text, "out").runs.map(({ name, process, values }) => [name, process, values.time]);

const READERS = [TINYBENCH, VITEST, BENCHER];
const SAMPLES = [
  [TINYBENCH, readFile("samples/tinybench-2.txt").split("\n")[0]!],
  [TINYBENCH, readFile("samples/tinybench-6.txt").split("\n")[0]!],
  [TINYBENCH, readFile("samples/tinybench-6.txt").split("\n")[1]!],
  [VITEST, readFile("samples/vitest-4.txt").trim()],
  [VITEST, readFile("samples/vitest-5.txt").trim()],
  [BENCHER, format("get", 5, 2)],
] as const;

describe("JSON in the output of a command", () => {
  it("is found between log lines", () => {
    const logs = [
      ...["", "> store@1.0.0 bench", "[INFO] loading {", "[1/3] done", "{ rows: [ 1 ] }"],
      ...["{", "  open: true", "}", '{"level":30,"request":{"id":{"value":7}}}', "[]"],
    ].join("\n");
    expect(read(`${logs}\n${format('a"}]', 5, 2)}\n${logs}`)).toEqual([['a"}]', 0, 5]]);
    expect(read(`\ufeff${format("a", 5)} done`)).toEqual([["a", 0, 5]]);
  });

  it("belongs to the next process where a name repeats", () => {
    const text = `${format("a", 1)}\n${format("b", 2)}${format("a", 3)}\n${format("b", 4)}`;
    expect(read(text).map(([, process]) => process)).toEqual([0, 0, 1, 1]);
  });

  it("is refused with its line wherever it is cut", () => {
    for (const [reader, sample] of SAMPLES) {
      for (let length = 1; length < sample.length; length += length < 50 ? 1 : 37) {
        const text = `log\n${sample.slice(0, length)}`;
        expect(() => reader.read(text, "out")).toThrow(/out, line 2: .* truncated/);
      }
      expect(reader.recognizes(sample.slice(0, -2))).toBe(true);
    }
  });

  it("is refused if a log line or another document interrupts it", () => {
    const whole = format("a", 1, 2);
    expect(() => read(whole.replace('"latency"', 'loading\n"latency"'))).toThrow("line 1");
    expect(() => read(whole.replace("{", "{\nloading"))).toThrow("not a JSON document");
    expect(() => read(`{"b":{"lat\n${whole}`)).toThrow("line 1");
  });

  it("is refused, not skipped, after a prefix", () => {
    const text = `${format("a", 1)}\nlog\nresults: ${format("b", 1)}`;
    expect(() => read(text)).toThrow(/line 3: .* starts a line/);
  });

  it("is recognised by one reader only", () => {
    for (const [reader, sample] of SAMPLES) {
      expect(READERS.filter(({ recognizes }) => recognizes(`log\n${sample}`))).toEqual([reader]);
    }
  });

  it("is not recognised in our own files, or in a package.json", () => {
    const result = makeComparison(2, ["readrandom"], 2);
    const texts = [JSON.stringify(result, null, 2), formatBaseline(toRunSet(result))];
    for (const text of [...texts, readFile("../../../../package.json"), "BenchmarkA-8 1 2 ns/op"]) {
      expect(READERS.filter(({ recognizes }) => recognizes(text))).toEqual([]);
    }
  });

  it("is searched without a hang in long and hostile text", () => {
    for (const part of ["[", "{", " ", "[\n", '{"a":', '"', '\\"', '"filepath":"', '"latency" ']) {
      const text = part.repeat(300_000);
      expect(READERS.filter(({ recognizes }) => recognizes(text))).toEqual([]);
    }
  });

  it.each(READERS)("gives finite values or a refusal when fuzzed for $title", (reader) => {
    fuzz({
      samples: SAMPLES.filter(([own]) => own === reader).map(([, text]) => Buffer.from(text)),
      rejectionCodes: ["REPORT_EXTERNAL"],
      accepts: (input) => {
        const { runs } = reader.read(Buffer.from(input).toString(), "out");
        expect(runs.flatMap(({ values }) => Object.values(values)).every(Number.isFinite)).toBe(
          true,
        );
        return runs.length > 0;
      },
    });
  });
});
