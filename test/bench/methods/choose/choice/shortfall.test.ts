import { expect, test } from "vitest";
import {
  buildChoiceRow,
  toCurvePoints,
} from "../../../../../bench/methods/choose/choice/choice.ts";
import { findShortfall } from "../../../../../bench/methods/choose/choice/shortfall.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { makeRow } from "../../../../reports/fixture.ts";

const LOOP = {
  kind: "open",
  arrivals: "constant",
  ratePerSec: 500,
  clients: 1,
  invalid: false,
} as const;
const [QUICK, BUSY, SLOW] = [4000, 1.2e6, 4e6].map((medianNs) => {
  return makeRow({ loop: LOOP, medianNs, intervals: 2, operations: ["UPDATE"] });
}) as [Row, Row, Row];

/** A trial of 2 s, in which 1000 operations were due. */
function makeTrial(
  operations: number,
  settledMs = 0,
  changes: Partial<Row> = {},
  base = QUICK,
): Row {
  const settled = { ms: settledMs, opsPerSec: operations / (2 + settledMs / 1000) };
  const measured = { operations, elapsedNs: 2e9, opsPerSec: operations / 2, concurrency: 1 };
  return { ...base, ...measured, settled, ...changes };
}

test("a stall in one trial counts, although the median hides it", () => {
  expect(findShortfall([1000, 970, 1000, 1000].map((count) => makeTrial(count)))).toBeUndefined();
  expect(findShortfall([1000, 600, 1000, 1000].map((count) => makeTrial(count)))).toBe(
    "it reached 500 operations/s, and completed 90 % of the operations that were due",
  );
});

test("fewer Poisson arrivals than expected are not the engine's fault", () => {
  const loop = { ...LOOP, arrivals: "poisson" } as const;
  expect(findShortfall([makeTrial(930, 0, { loop })])).toBeUndefined();
  expect(findShortfall([makeTrial(930)])).toBeDefined();
  expect(findShortfall([makeTrial(800, 0, { loop })])).toBeDefined();
});

test("deferred work counts unless it fits well into the engine's idle time", () => {
  expect(findShortfall([makeTrial(1000, 400)])).toBeUndefined();
  expect(findShortfall([makeTrial(1000, 400, {}, BUSY)])).toContain("only by postponing");
  expect(findShortfall([makeTrial(1000, 2000)])).toBe(
    "it reached 500 operations/s only by postponing compactions, and 250 with them",
  );
  expect(findShortfall([makeTrial(1000, 0, { compactionLeftBytes: 2 ** 30 })])).toContain(
    "of compactions were still pending",
  );
});

test("with a late load generator, only an engine that is too slow by itself is to blame", () => {
  const loop = { ...LOOP, invalid: true };
  expect(findShortfall([makeTrial(400, 0, { loop })])).toBeUndefined();
  expect(findShortfall([makeTrial(400, 0, { loop }, SLOW)])).toContain("completed 40 %");
});

test("the memory curve has a p99 only where the rate was sustained", () => {
  const points = [1000, 600].flatMap((operations) => {
    const starts = [{ rows: new Map([["mix", makeTrial(operations)]]) }];
    const engine = { name: "lsm", engine: "lsm", settings: {} };
    return toCurvePoints(buildChoiceRow({ engine, starts }, "mix"), 1e9, 1e9);
  });
  expect(points.map(({ p99Ns }) => p99Ns)).toEqual([QUICK.latencyNs!.p99, undefined]);
});
