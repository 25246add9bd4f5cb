// Measures the error rates and the power of the race by simulation. The nightly test has the seeds
// of the tables in docs/results/verdicts.md, which must show exactly its rates. With that many
// seeds, a rate of 1 % has a standard error of 0.3 points.

import fs from "node:fs";
import { expect, test } from "vitest";
import { createLead, ONE_STALLS, simulateMethod2, simulateRaces, TRUTHS } from "./races.ts";

const PAGE = new URL("../../docs/results/verdicts.md", import.meta.url);
const NIGHTLY_SEEDS = 1500;
const isNightly = process.env.RINGBENCH_NIGHTLY === "1";

// Two engines have the least slack, and are cheap. A true rate of 1 % gives more than 2 % of 500
// races with a probability of 1.3 %.
test.each(Object.keys(TRUTHS))("a race of two engines rarely errs: %s", async (title) => {
  const { bestBeaten, boundWrong } = await simulateRaces(TRUTHS[title]!, 2, 500);
  expect(Math.max(bestBeaten, boundWrong)).toBeLessThanOrEqual(2);
});

test.each(["all equal, 4 rounds", "one 5 times as noisy, 4 rounds"])(
  "a race of seven engines rarely errs: %s",
  async (title) => {
    const { bestBeaten } = await simulateRaces(TRUTHS[title]!, 7, 1500);
    expect(bestBeaten).toBeLessThanOrEqual(1.2);
  },
);

test("with 56 trials, the race names the best of seven more often than method 2 did", async () => {
  const truth = createLead(0.05, 8);
  const { bestNamed } = await simulateRaces(truth, 7, 200);
  expect(bestNamed).toBeGreaterThan(Math.max(80, simulateMethod2(truth, 7, 200)));
});

function expectOnPage(cells: readonly string[]): void {
  expect(fs.readFileSync(PAGE, "utf8").split("\n")).toContain(`| ${cells.join(" | ")} |`);
}

const ROWS = { ...TRUTHS, "only one has such trials, and the same mean": ONE_STALLS };

test.skipIf(!isNightly).each(Object.entries(ROWS))(
  "the docs state the error rates: %s (nightly)",
  async (title, truth) => {
    const cells = [title];
    for (const engines of [2, 3, 4, 7]) {
      const { bestBeaten, boundWrong } = await simulateRaces(truth, engines, NIGHTLY_SEEDS);
      cells.push(`${bestBeaten.toFixed(1)} / ${boundWrong.toFixed(1)}`);
    }
    expectOnPage(cells);
  },
);

test.skipIf(!isNightly).each([5, 10, 20])(
  "the docs state the power at a noise of %i percent (nightly)",
  async (percent) => {
    const cells = [`${percent} %`];
    for (const truth of [4, 8].map((rounds) => createLead(percent / 100, rounds))) {
      const { bestNamed } = await simulateRaces(truth, 7, NIGHTLY_SEEDS);
      cells.push(bestNamed.toFixed(0));
    }
    expectOnPage(cells);
  },
);
