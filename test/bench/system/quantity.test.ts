// "100.000" means a hundred in some countries and a hundred thousand in others. Wherever a count,
// rate or size is expected, such a number is rejected, and the error shows both readings.

import { describe, expect, test } from "vitest";
import { parseMetrics } from "../../../bench/cli/commands/gate/flags.ts";
import { parseRequirements } from "../../../bench/methods/choose/choice/requirements.ts";
import { parseMetricRequest } from "../../../bench/methods/gate/verdict/metric-request.ts";
import { parseSettingLists, parseSettings } from "../../../bench/spec/engine-list.ts";
import {
  parseBytes,
  parseCount,
  parseNumber,
  parseRate,
  parseValues,
} from "../../../bench/spec/numbers.ts";
import { makeRow } from "../../reports/fixture.ts";
import { planYamlLines } from "../plan/plans.ts";

/** Rates as written, each with its value or the expected error message. */
const RATES: readonly (readonly [string, number | string])[] = [
  ["100", 100],
  ["99.5", 99.5],
  ["333.333", 333.333],
  ["0.500", 0.5],
  ["1.000e5", 1e5],
  ["1.5k", 1500],
  ["100.000", '"100.000" could mean 100 or 100000; write one of these'],
  ["1000.000", '"1000.000" could mean 1000 or 1000000; write one of these'],
  ["12.500", '"12.500" could mean 12.5 or 12500; write one of these'],
  ["10.000k", '"10.000k" could mean 10k or 10000k; write one of these'],
  ["1.500.000", '"1.500.000" has a thousands separator; write 1500000'],
];

const RATES_WITH_COMMAS: typeof RATES = [
  ["100,000", '"100,000" could mean 100 or 100000; write one of these'],
  ["1,500,000", '"1,500,000" has a thousands separator; write 1500000'],
  ["0,5", '"0,5" has a decimal comma; write 0.5'],
];

/** Returns the result of `read`, or the message of the error that it throws. */
function getValueOrError<T>(read: () => T): T | string {
  try {
    return read();
  } catch (error) {
    return (error as Error).message;
  }
}

const toMatcher = (value: number | string) =>
  typeof value === "number" ? value : expect.stringContaining(value);

describe("a rate is parsed, or rejected as ambiguous", () => {
  test.each([...RATES, ...RATES_WITH_COMMAS])("in a flag: --rate %s", (text, value) => {
    expect(getValueOrError(() => parseRate("--rate", text, { min: 0 }))).toEqual(toMatcher(value));
  });

  test.each(RATES)("in a gate limit: %s", (text, value) => {
    const limit = getValueOrError(
      () => parseMetrics([`opsPerSec > ${text}`], "--metrics")[0]!.limit?.value,
    );
    // Gate limits do not support exponents.
    if (!text.includes("e")) expect(limit).toEqual(toMatcher(value));
  });

  test.each([...RATES, ...RATES_WITH_COMMAS])(
    "in a requirement: operations >= %s",
    (text, value) => {
      const requirements = parseRequirements(`operations >= ${text}, memory < 1 GB`);
      if (typeof value === "string") {
        expect(requirements).toEqual({ error: expect.stringContaining(value) });
        return;
      }
      const [requirement] = requirements as Exclude<typeof requirements, { error: string }>;
      const evaluateAt = (opsPerSec: number) => {
        const row = makeRow({ opsPerSec: 1, intervals: 2, over: { opsPerSec } });
        return requirement!.evaluate([row, row]).verdict;
      };
      // The verdict "kept" means that the requirement is met, and "broken" that it is violated.
      expect([evaluateAt(value), evaluateAt(value - 0.001)]).toEqual(["kept", "broken"]);
    },
  );

  test.each([...RATES, ...RATES_WITH_COMMAS])("in an experiment: rate: %s", async (text, value) => {
    const runs = planYamlLines("workload: workloada", "load:", `  rate: ${text}`);
    if (typeof value === "string") await expect(runs).rejects.toThrow(`3:9: ${value}`);
    else expect((await runs).runs[0]!.offer).toMatchObject({ ratePerSec: value });
  });
});

test.each<[string, number | string]>([
  ["10000", 10_000],
  ["1.25M", 1_250_000],
  ["10.000", '"10.000" could mean 10 or 10000; write one of these'],
  ["10.500", '"10.500" has a thousands separator; write 10500'],
  ["10.500k", '"10.500k" could mean 10.5k or 10500k; write one of these'],
  ["12.345", '"12.345" has a thousands separator; write 12345'],
  ["10 000", '"10 000" has a thousands separator; write 10000'],
  ["10'000", '"10\'000" has a thousands separator; write 10000'],
  ["1.5", '"1.5" is not an integer'],
])("the count %s is parsed, or rejected with the reason", (text, value) => {
  expect(getValueOrError(() => parseCount("--records", text, { min: 0 }))).toEqual(
    toMatcher(value),
  );
});

test("ambiguous sizes and engine settings are rejected too", () => {
  const size = () => parseBytes("--data", "1.000 MB", { min: 0 });
  expect(size).toThrow('--data "1.000 MB" could mean 1MB or 1000MB; write one of these');
  const setting = () => parseSettings(["lsm.memtableBytes=4.000"], ["lsm"]);
  expect(setting).toThrow('"4.000" could mean 4 or 4000');
});

test("a setting given twice is rejected, unless both values are equal", () => {
  const parse = (...values: string[]) =>
    parseSettings(
      values.map((value) => `lsm.memtableBytes=${value}`),
      ["lsm"],
    );
  expect(() => parse("4MiB", "8MiB")).toThrow(
    "--setting lsm.memtableBytes has more than one value",
  );
  expect(parse("4MiB", "4096k").get("lsm")).toEqual({ memtableBytes: 2 ** 22 });
});

test("settings of built-in engines are lists; a custom engine's text keeps its commas", () => {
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
  const custom = parseSettingLists(["mine.names=a,b", "mine.sizes=1,2"], ["mine"]);
  expect(custom.get("mine")).toEqual({ names: ["a,b"], sizes: [1, 2] });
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
])("the flag value %s is split only at commas that separate values", (text, values) => {
  expect(parseValues("--value", text)).toEqual(values);
});

test("fractions and latencies with three decimals are not ambiguous", () => {
  expect(parseNumber("--skew", "1.000", { min: 0 })).toBe(1);
  expect(parseMetricRequest("p99 < 5.000 ms")!.limit).toMatchObject({ side: "below", value: 5e6 });
  const [requirement] = parseRequirements("p99 < 5.000 ms") as Exclude<
    ReturnType<typeof parseRequirements>,
    { error: string }
  >;
  const rows = [4.9e6, 5.1e6].map((p99) => {
    const row = makeRow({ intervals: 2 });
    return { ...row, latencyNs: { ...row.latencyNs!, p99 } };
  });
  const verdicts = rows.map((row) => requirement!.evaluate([row, row]).verdict);
  expect(verdicts).toEqual(["kept", "broken"]);
});

test("a thousands comma in a list of metrics is explained, not read as a metric", () => {
  const metrics = () => parseMetrics(["opsPerSec > 100", "000"], "--metrics");
  expect(metrics).toThrow("commas separate metrics, so write 10,000 as 10000");
});
