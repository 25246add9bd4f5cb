import { describe, expect, it } from "vitest";
import { BENCHER } from "../../../../reports/addons/tools/bencher.ts";

const read = (text: string) => BENCHER.read(text, "out").runs;

describe("the Bencher Metric Format", () => {
  it.each([
    ["latency", "time"],
    ["Latency", "time"],
    ["throughput", "opsPerSec"],
    ["bytes-throughput", "bytesPerSec"],
    ["allocated", "allocatedBytes"],
    ["allocations", "allocations"],
    ["B/op", "allocatedBytes"],
    ["Build Time", "lower.build-time"],
    ["file-size", "lower.file-size"],
    ["p99", "p99"],
    ["higher.hits", "higher.hits"],
    ["lower.stalls", "lower.stalls"],
    ["cache hits", "custom.cache-hits"],
    ["operations", "custom.operations"],
    ["errors", "custom.errors"],
    ["stats.x", "custom.stats.x"],
    ["__proto__", "custom.__proto__"],
  ])("gives the measure %s as %s", (measure, metric) => {
    const text = `{"__proto__":{"${measure}":{"lower_value":1,"value":2.5,"upper_value":3}}}`;
    expect(BENCHER.recognizes(text)).toBe(true);
    expect(read(text)).toEqual([{ name: "__proto__", process: 0, values: { [metric]: 2.5 } }]);
  });

  it("allows zero, and a negative custom value", () => {
    const [run] = read('{"a":{"allocations":{"value":0},"drift":{"value":-1}}}');
    expect(run!.values).toEqual({ allocations: 0, "custom.drift": -1 });
  });

  it.each([
    ['{"a":{"latency":{"value":"1"}}}', "not a finite number"],
    ['{"a":{"latency":{"value":1e999}}}', "not a finite number"],
    ['{"a":{"latency":{"lower_value":1}}}', "not a finite number"],
    ['{"a":{"latency":{"value":-1}}}', "negative"],
    ['{"a":{"latency":{"value":1},"time":{"value":2}}}', "two measures stand for time"],
    ['{"a":{"latency":{"value":1}},"a":{"latency":{"value":2}}}', '"a" occurs twice'],
    ['{"a":{" ":{"value":1}}}', "empty name"],
    ['{"":{"latency":{"value":1}}}', "empty name"],
    ['{"version":1,"a":{"latency":{"value":1}}}', '"version": expected version 0'],
    ['{"a":[{"measures":{"latency":{"p99":1}}}]}', "expected version 0"],
  ])("refuses %s", (text, problem) => {
    expect(() => read(text)).toThrow(problem);
  });
});
