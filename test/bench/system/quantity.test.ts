// 100.000 is a hundred in one country and a hundred thousand in the next: wherever a count, a rate
// or a size is asked for, it is refused with both readings.

import { describe, expect, test } from "vitest";
import { parseMetrics } from "../../../bench/cli/commands/gate/flags.ts";
import { parseRequirements } from "../../../bench/methods/choose/requirements.ts";
import { parseMetricRequest } from "../../../bench/methods/gate/run-set.ts";
import { parseSettingLists, parseSettings } from "../../../bench/spec/engine-list.ts";
import {
  parseBytes,
  parseCount,
  parseNumber,
  parseRate,
  parseValues,
} from "../../../bench/spec/numbers.ts";
import { makeRow } from "../../reports/fixture.ts";
import { planned } from "../plan/plans.ts";

/** Rates: what is written, and its value or what the refusal says. */
const RATES: readonly (readonly [string, number | string])[] = [
  ["100", 100],
  ["99.5", 99.5],
  ["333.333", 333.333],
  ["0.500", 0.5],
  ["1.000e5", 1e5],
  ["1.5k", 1500],
  ["100.000", '"100.000" can mean 100 or 100000: write one of the two'],
  ["1000.000", '"1000.000" can mean 1000 or 1000000: write one of the two'],
  ["12.500", '"12.500" can mean 12.5 or 12500: write one of the two'],
  ["10.000k", '"10.000k" can mean 10k or 10000k: write one of the two'],
  ["1.500.000", '"1.500.000" has a sign between the thousands: write 1500000'],
];

const COMMAS: typeof RATES = [
  ["100,000", '"100,000" can mean 100 or 100000: write one of the two'],
  ["1,500,000", '"1,500,000" has a sign between the thousands: write 1500000'],
  ["0,5", '"0,5" has a decimal comma: write 0.5'],
];

/** Either the value or the message of an error. */
function result<T>(read: () => T): T | string {
  try {
    return read();
  } catch (error) {
    return (error as Error).message;
  }
}

const expected = (value: number | string) =>
  typeof value === "number" ? value : expect.stringContaining(value);

describe("a rate", () => {
  test.each([...RATES, ...COMMAS])("--rate %s", (text, value) => {
    expect(result(() => parseRate("--rate", text, { min: 0 }))).toEqual(expected(value));
  });

  test.each(RATES)("as a limit of a gate: %s", (text, value) => {
    const limit = result(() => parseMetrics([`opsPerSec > ${text}`], "--metrics")[0]!.limit?.value);
    // A limit has no exponent.
    if (!text.includes("e")) expect(limit).toEqual(expected(value));
  });

  test.each([...RATES, ...COMMAS])("as a wish: operations > %s", (text, value) => {
    const wishes = parseRequirements(`operations > ${text}, memory < 1 GB`);
    if (typeof value === "string") {
      expect(wishes).toEqual({ error: expect.stringContaining(value) });
      return;
    }
    const [wish] = wishes as Exclude<typeof wishes, { error: string }>;
    const verdictOn = (opsPerSec: number) => {
      const row = makeRow({ opsPerSec: 1, intervals: 2, over: { opsPerSec } });
      return wish!.evaluate([row, row]).verdict;
    };
    expect([verdictOn(value), verdictOn(value - 0.001)]).toEqual(["kept", "broken"]);
  });

  test.each([...RATES, ...COMMAS])("in an experiment: rate: %s", async (text, value) => {
    const runs = planned("workload: workloada", "load:", `  rate: ${text}`);
    if (typeof value === "string") await expect(runs).rejects.toThrow(`3:9: ${value}`);
    else expect((await runs).runs[0]!.offer).toMatchObject({ ratePerSec: value });
  });
});

test.each<[string, number | string]>([
  ["10000", 10_000],
  ["1.25M", 1_250_000],
  ["10.000", '"10.000" can mean 10 or 10000: write one of the two'],
  ["10.500", '"10.500" has a sign between the thousands: write 10500'],
  ["10.500k", '"10.500k" can mean 10.5k or 10500k: write one of the two'],
  ["12.345", '"12.345" has a sign between the thousands: write 12345'],
  ["10 000", '"10 000" has a sign between the thousands: write 10000'],
  ["10'000", '"10\'000" has a sign between the thousands: write 10000'],
  ["1.5", '"1.5" is not a whole number'],
])("a count: %s", (text, value) => {
  expect(result(() => parseCount("--records", text, { min: 0 }))).toEqual(expected(value));
});

test("sizes and settings of engines too", () => {
  const size = () => parseBytes("--data", "1.000 MB", { min: 0 });
  expect(size).toThrow('--data "1.000 MB" can mean 1MB or 1000MB: write one of the two');
  const setting = () => parseSettings(["lsm.memtableBytes=4.000"], ["lsm"]);
  expect(setting).toThrow('"4.000" can mean 4 or 4000');
});

test("a setting with two values is refused, and one that is repeated is not", () => {
  const parse = (...values: string[]) =>
    parseSettings(
      values.map((value) => `lsm.memtableBytes=${value}`),
      ["lsm"],
    );
  expect(() => parse("4MiB", "8MiB")).toThrow("--setting lsm.memtableBytes has two values");
  expect(parse("4MiB", "4096k").get("lsm")).toEqual({ memtableBytes: 2 ** 22 });
});

test("settings of our engines take lists; a text for another one keeps its commas", () => {
  const given = ["memtableBytes=4MiB,8MiB", "compress=true,false", "names=a,b", "blockBytes=4,096"];
  const lists = parseSettingLists(
    given.map((setting) => `lsm.${setting}`),
    ["lsm"],
  );
  expect(lists.get("lsm")).toEqual({
    memtableBytes: [2 ** 22, 2 ** 23],
    compress: [true, false],
    names: ["a", "b"],
    blockBytes: ["4,096"],
  });
  const own = parseSettingLists(["mine.names=a,b", "mine.sizes=1,2"], ["mine"]);
  expect(own.get("mine")).toEqual({ names: ["a,b"], sizes: [1, 2] });
});

test.each([
  ["400,1KiB", ["400", "1KiB"]],
  ["1,16,128", ["1", "16", "128"]],
  ["os, group", ["os", "group"]],
  ["5k,10k", ["5k", "10k"]],
  ["1,000", ["1,000"]],
  ["1,024", ["1,024"]],
  ["2,500,000", ["2,500,000"]],
  ["1,5KiB", ["1,5KiB"]],
  ["2,5ms", ["2,5ms"]],
  ["12,5%", ["12,5%"]],
  ["50%,95%", ["50%", "95%"]],
])("values of a flag: %s", (text, values) => {
  expect(parseValues("--value", text)).toEqual(values);
});

test("shares and latencies keep their digits", () => {
  expect(parseNumber("--skew", "1.000", { min: 0 })).toBe(1);
  expect(parseMetricRequest("p99 < 5.000 ms")!.limit).toEqual({ side: "below", value: 5e6 });
  const [wish] = parseRequirements("p99 < 5.000 ms") as Exclude<
    ReturnType<typeof parseRequirements>,
    { error: string }
  >;
  const rows = [4.9e6, 5.1e6].map((p99) => {
    const row = makeRow({ intervals: 2 });
    return { ...row, latencyNs: { ...row.latencyNs!, p99 } };
  });
  const verdicts = rows.map((row) => wish!.evaluate([row, row]).verdict);
  expect(verdicts).toEqual(["kept", "broken"]);
});

test("a comma in a list of metrics is told, and not taken for a metric", () => {
  const metrics = () => parseMetrics(["opsPerSec > 100", "000"], "--metrics");
  expect(metrics).toThrow("a comma begins the next one, so write 10,000 as 10000");
});
