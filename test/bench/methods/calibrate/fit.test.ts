import { expect, test } from "vitest";
import type { MeteredStep } from "../../../../bench/costs/cpu-meter.ts";
import { fitCosts, fitFactor, fitSpread } from "../../../../bench/methods/calibrate/fit.ts";

const COSTS = { frameUs: 49, messageUs: 2, writeUs: 15, kilobyteUs: 11 };
/** Frames, messages, writes and kilobytes of 100 operations, as the loads of a calibration have. */
const LOADS = [
  [700, 500, 0, 40],
  [800, 500, 300, 50],
  [60, 500, 0, 40],
  [70, 500, 300, 50],
  [200, 500, 150, 1000],
] as const;

function createStep([frames, messages, writes, kilobytes]: readonly number[], cpuUs: number) {
  return { frames, messages, writes, kilobytes, cpuUs } as MeteredStep;
}

test("the fit recovers the costs that produced the times", () => {
  const loads = LOADS.map((load) => {
    return [createStep(load, 49 * load[0] + 2 * load[1] + 15 * load[2] + 11 * load[3])];
  });
  expect(fitCosts(loads)).toEqual(COSTS);
  const slower = loads.map(([step]) => [{ ...step!, cpuUs: 1.5 * step!.cpuUs }]);
  expect(fitFactor(slower, COSTS)).toBe(1.5);
});

test("writes that appear to save time cost nothing", () => {
  const loads = LOADS.map((load) => [createStep(load, 49 * load[0] + 8 * load[1] - 3 * load[2])]);
  const { writeUs, frameUs } = fitCosts(loads);
  expect(writeUs).toBe(0);
  expect(frameUs).toBeCloseTo(49, -1);
});

test("the spread has the share of slow steps, and a mean of 1", () => {
  const steps = Array.from({ length: 1000 }, (_, i) => createStep([1, 0, 0, 0], i % 10 ? 49 : 539));
  const spread = fitSpread(steps, COSTS);
  expect(spread).toEqual([...Array(90).fill(0.5), ...Array(10).fill(5.5)]);
});

test("a pause in a short step is weighted by the length of that step", () => {
  const long = Array.from({ length: 99 }, () => createStep([100, 0, 0, 0], 4900));
  const short = Array.from({ length: 100 }, (_, i) => createStep([1, 0, 0, 0], i ? 49 : 4900));
  expect(Math.max(...fitSpread([...long, ...short], COSTS))).toBeCloseTo(2, 1);
});
