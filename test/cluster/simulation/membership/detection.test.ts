// Compares the failure detector, at a small scale, with the formulas of the SWIM paper. Tolerances
// are three standard deviations.

import { expect, test } from "vitest";
import { measureDetection } from "../../../../cluster/simulation/membership/detection.ts";
import { Random } from "../../../../workloads/random.ts";

/** No packet loss, and no member is stopped. Times are measured in protocol periods. */
const QUIET = { members: 16, lossPercent: 0, periods: 20, stops: 0 };

test("a stopped member is pinged after 1.55 periods, and then suspected", async () => {
  const settings = { ...QUIET, protocol: "ringbench", stops: 60, random: new Random(1) } as const;
  const measured = await measureDetection(settings);
  expect(measured).toMatchObject({ falseSuspicions: 0, falseDeaths: 0 });
  expect(Math.abs(measured.firstPing! - 1.551)).toBeLessThan(0.37);
  // Members start their periods at different times, so the suspicion follows after half a period on
  // average.
  expect(Math.abs(measured.firstSuspicion! - measured.firstPing! - 0.5)).toBeLessThan(0.15);
});

test("false suspicions match SWIM's formula, and more indirect probes reduce them", async () => {
  const measureWithLoss = async (protocol: "swim" | "ringbench") => {
    const settings = { ...QUIET, protocol, lossPercent: 10, periods: 150, random: new Random(1) };
    return measureDetection(settings);
  };
  const paper = await measureWithLoss("swim");
  const ours = await measureWithLoss("ringbench");
  const deliveryRate = 0.9;
  const expected = (1 - deliveryRate ** 2) * (1 - deliveryRate ** 4);
  expect(Math.abs(paper.falseSuspicions / expected - 1)).toBeLessThan(0.24);
  expect(ours.falseSuspicions).toBeLessThan(paper.falseSuspicions / 3);
  expect([paper.falseDeaths, paper.firstPing]).toEqual([0, undefined]);
});
