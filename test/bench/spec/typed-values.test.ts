// Sizes, times and rates have the same syntax in flags, files, limits and settings of engines.

import { describe, expect, test } from "vitest";
import { planYcsb } from "../../../bench/addons/ycsb/method/plan.ts";
import { parseRequirements } from "../../../bench/methods/choose/choice/requirements.ts";
import { parseDeadlineSeconds } from "../../../bench/methods/choose/race/deadline.ts";
import { parseMetricRequest } from "../../../bench/methods/gate/verdict/metric-request.ts";
import { parseSettings } from "../../../bench/spec/engine-list.ts";
import { count, duration, rate, size } from "../../../bench/spec/kinds.ts";
import {
  parseBytes,
  parseCount,
  parseDuration,
  parseRate,
  parseTimeIn,
  parseValues,
} from "../../../bench/spec/numbers.ts";

const ANY = { min: 0 };

describe("a size", () => {
  test.each([
    ["1.6GB", 1_717_986_918],
    ["0.1 MiB", 104_858],
    ["1.1k", 1126],
    ["512Mi", 512 * 2 ** 20],
    ["100 bytes", 100],
  ])("%s is %d bytes", (text, bytes) => {
    expect(parseBytes("--data", text, ANY)).toBe(bytes);
    expect(size(ANY).parse(text)).toBe(bytes);
    const settings = parseSettings([`lsm.tableBytes=${text}`], ["lsm"]);
    expect(settings.get("lsm")).toEqual({ tableBytes: bytes });
  });

  test.each([
    ["1.5", "is not a size"],
    ["1.5e0", "is not a size"],
    ["1.600GB", "could mean 1.6GB or 1600GB"],
  ])("%s is refused", (text, message) => {
    expect(() => parseBytes("--data", text, ANY)).toThrow(message);
    expect(() => size(ANY).parse(text)).toThrow(message);
  });
});

test("a count must be an integer, whatever the error of floating point", () => {
  expect(parseCount("--records", "4.1M", ANY)).toBe(4_100_000);
  expect(count(ANY).parse("4.1M")).toBe(4_100_000);
  for (const text of ["1.5", "1.0005k", "10/s"]) {
    expect(() => parseCount("--clients", text, ANY)).toThrow("is not an integer");
    expect(count(ANY).safeParse(text).success).toBe(false);
  }
});

describe("a time", () => {
  test.each([
    ["2m30s", 150],
    ["1h30m", 5400],
    ["1m", 60],
    ["1M", 60],
    ["90sec", 90],
    ["2 minutes", 120],
    ["1 hour 5 mins", 3900],
    ["1s500ms", 1.5],
    ["2e3ms", 2],
  ])("%s is %d seconds", (text, seconds) => {
    expect(parseDuration("--wait", text, ANY)).toBe(seconds * 1000);
    expect(parseTimeIn("s", "--seconds", text, ANY)).toBe(seconds);
    expect(parseDeadlineSeconds(text)).toBe(seconds);
    expect(duration(ANY).parse(text)).toBe(seconds * 1000);
    expect(parseMetricRequest(`p99 < ${text}`)?.limit?.value).toBe(seconds * 1e9);
    expect(parseRequirements(`reopen < ${text}`)).toHaveLength(1);
  });

  test.each(["1m30", "30s2m", "1m1m", "1 500ms", "1m-5s", "m", "", "2 months"])(
    "%j is refused",
    (text) => {
      expect(() => parseTimeIn("s", "--seconds", text, ANY)).toThrow();
      expect(duration(ANY).safeParse(text).success).toBe(false);
    },
  );

  test.each([
    ["s", "1k", 1000],
    ["min", "5m", 5],
    ["min", "1d", 1440],
    ["ms", "500us", 0.5],
  ] as const)("for a flag in %s, %s is %d", (unit, text, value) => {
    expect(parseTimeIn(unit, "--flag", text, ANY)).toBe(value);
  });
});

describe("a rate", () => {
  test.each([
    ["10k/s", 10_000],
    ["10kops/s", 10_000],
    ["5000 ops/s", 5000],
    ["1M/sec", 1e6],
    ["2k QPS", 2000],
    ["300 requests per second", 300],
    ["600/min", 10],
  ])("%s is %d per second", (text, perSecond) => {
    expect(parseRate("--write-rate", text, ANY)).toBe(perSecond);
    expect(rate().parse(text)).toBe(perSecond);
    expect(parseMetricRequest(`opsPerSec > ${text}`)?.limit?.value).toBe(perSecond);
    expect(parseRequirements(`operations > ${text}`)).toHaveLength(1);
    const ycsb = planYcsb("run", { engine: "null", preset: "workloada", target: text });
    expect(JSON.stringify(ycsb)).toContain(`"targetOpsPerSec":${perSecond},`);
  });

  test.each([
    ["10k/", "is not a rate"],
    ["10MB/s", "is not a rate"],
    ["10/node", "is not a rate"],
    ["100.000/s", "could mean 100 or 100000"],
    ["1,5k/s", "has a decimal comma"],
  ])("%s is refused", (text, message) => {
    expect(parseValues("--rate", text)).toEqual([text]);
    expect(() => parseRate("--write-rate", text, ANY)).toThrow(message);
    expect(() => rate().parse(text)).toThrow(message);
  });
});
