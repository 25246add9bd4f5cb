// Claims (an experiment's expected results), regression gates and the limits of `--need` share one
// grammar. These tests check how each of them interprets a statement.

import { expect, test } from "vitest";
import { parseRequirements } from "../../../../bench/methods/choose/choice/requirements.ts";
import { parseMetricRequest } from "../../../../bench/methods/gate/verdict/metric-request.ts";
import { parseStatement } from "../../../../reports/analysis/statement.ts";

const NS_PER_MS = 1e6;

test.each([
  ["p99", { tokens: ["p99"] }],
  ["p99 readrandom", { tokens: ["p99", "readrandom"] }],
  [
    "p99 < 5 ms",
    { tokens: ["p99"], limit: { side: "below", value: 5 * NS_PER_MS, isStrict: true } },
  ],
  ["p99<5ms", { tokens: ["p99"], limit: { side: "below", value: 5 * NS_PER_MS, isStrict: true } }],
  [
    "p99.9 < 1 s",
    { tokens: ["p999"], limit: { side: "below", value: 1000 * NS_PER_MS, isStrict: true } },
  ],
  [
    "opsPerSec > 50_000",
    { tokens: ["opsPerSec"], limit: { side: "above", value: 50_000, isStrict: true } },
  ],
  ["readrandom opsPerSec within 3 %", { tokens: ["readrandom", "opsPerSec"], minChange: 0.03 }],
  [
    "p99 < 5 ms within 10 %",
    {
      tokens: ["p99"],
      limit: { side: "below", value: 5 * NS_PER_MS, isStrict: true },
      minChange: 0.1,
    },
  ],
])("a gate parses %s", (text, expected) => {
  expect(parseMetricRequest(text)).toEqual({ text, ...expected });
});

test.each([
  ...["", "000", "5 ms", "within 3 %", "p99 > 5 ms", "p99 < 5 MB", "p99 < 0 ms", "p99 within 0 %"],
  ...["opsPerSec > 1.000", "p99 < lmdb", "p99 within 3 % of lmdb", "opsPerSec falls with value"],
])("a gate rejects %j", (text) => {
  expect(parseMetricRequest(text)).toBeUndefined();
});

test.each([
  [
    "read p99 < 1 ms",
    "read p99 <= 1ms",
    "memory < 500 MB",
    "ops/s > 10 k/s",
    "write  P99 < 1.000 ms",
  ],
])("--need accepts %s", (...texts) => {
  expect(parseRequirements(texts.join(", "))).toMatchObject(texts.map((text) => ({ text })));
});

test.each(["memory", "memory < 500", "memory within 3 %", "read p99 falls with value"])(
  "--need rejects %s",
  (text) => {
    expect(parseRequirements(text)).toMatchObject({
      error: expect.stringContaining("invalid limit"),
    });
  },
);

test.each([
  [
    "lsm tiered=true writeAmplification < 0.5x tiered=false",
    {
      subject: "lsm tiered=true writeAmplification",
      limit: { sign: "<", bound: "0.5x tiered=false" },
    },
  ],
  [
    "r=1 staleReads within 2 points of predicted",
    { subject: "r=1 staleReads", within: { tolerance: "2 points", of: "predicted" } },
  ],
  [
    "lsm opsPerSec falls with value",
    { subject: "lsm opsPerSec", trend: { direction: "falls", setting: "value" } },
  ],
  [
    "workloadb lsm opsPerSec is highest over engine",
    { subject: "workloadb lsm opsPerSec", extreme: { which: "highest", setting: "engine" } },
  ],
])("a claim parses %s", (text, statement) => {
  expect(parseStatement(text)).toEqual(statement);
});
