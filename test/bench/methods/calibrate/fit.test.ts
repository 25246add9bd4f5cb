import { expect, test } from "vitest";
import type { MeteredStep } from "../../../../bench/costs/cpu-meter.ts";
import { computeCostUs, createWork, type Work } from "../../../../bench/costs/work.ts";
import { fitCosts, fitFactor, fitSpread } from "../../../../bench/methods/calibrate/fit.ts";

const COSTS = {
  ...{ wakeUs: 80, socketReadUs: 60, frameUs: 49, messageUs: 2, requestUs: 4 },
  ...{ writeUs: 15, commitUs: 30, kilobyteUs: 11 },
};

function createStep(work: Partial<Work>, cpuUs: number): MeteredStep {
  return { ...createWork(), ...work, cpuUs };
}

/** Returns loads with small and large batches and values, whose steps take exactly these costs. */
function createLoads(costs: typeof COSTS): MeteredStep[][] {
  const shapes = [
    { messages: 2, writes: 1, kilobytes: 0.2 },
    { messages: 40, writes: 4, kilobytes: 4 },
    { messages: 40, writes: 30, kilobytes: 4 },
    { messages: 10, writes: 5, kilobytes: 40 },
  ];
  return shapes.map(({ messages, writes, kilobytes }) => {
    const read = { socketReads: 1, messages, kilobytes };
    const steps = [
      { sentFrames: 2, kilobytes },
      read,
      { ...read, wakes: 2 },
      { ...read, requests: messages },
      { ...read, writes, commits: 1 },
    ];
    return steps.map((work) => createStep(work, computeCostUs(createStep(work, 0), costs)));
  });
}

test("the fit recovers the costs that produced the times", () => {
  const loads = createLoads(COSTS);
  expect(fitCosts(loads)).toEqual(COSTS);
  const slower = loads.map((steps) => steps.map((step) => ({ ...step, cpuUs: 1.5 * step.cpuUs })));
  expect(fitFactor(slower, COSTS)).toBe(1.5);
});

test("writes that appear to save time cost nothing", () => {
  const { writeUs, frameUs } = fitCosts(createLoads({ ...COSTS, writeUs: -1 }));
  expect(writeUs).toBe(0);
  expect(frameUs).toBeCloseTo(49, -1);
});

test("the spread has the share of slow steps, and a mean of 1", () => {
  const steps = Array.from({ length: 1000 }, (_, i) => {
    return createStep({ sentFrames: 1 }, i % 10 ? 49 : 539);
  });
  expect(fitSpread(steps, COSTS)).toEqual([...Array(90).fill(0.5), ...Array(10).fill(5.5)]);
});

test("a pause in a short step is weighted by the length of that step", () => {
  const long = Array.from({ length: 99 }, () => createStep({ sentFrames: 100 }, 4900));
  const short = Array.from({ length: 100 }, (_, i) => createStep({ sentFrames: 1 }, i ? 49 : 4900));
  expect(Math.max(...fitSpread([...long, ...short], COSTS))).toBeCloseTo(2, 1);
});
