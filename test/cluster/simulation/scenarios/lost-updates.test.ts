import { describe, expect, test } from "vitest";
import { lostUpdates } from "../../../../cluster/simulation/scenarios/lost-updates.ts";
import type { SimulationOptions } from "../../../../cluster/simulation/simulate.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

function run(options: Partial<SimulationOptions>) {
  return runScenario(lostUpdates, { seeds: [1], minutes: 0.2, ...options });
}

/** Each bug, and the checker that catches it. Only the first is tested outside the nightly run. */
const BUGS = [
  ["merge-overwrites", "lost-updates"],
  ["context-ignored", "siblings"],
  ["fresh-request-id", "siblings"],
].slice(0, isNightly ? 3 : 1) as [string, string][];

describe("the scenario of lost updates", () => {
  test("loses updates with last-write-wins, and none with siblings", async () => {
    const { violations, measures } = await run({
      seeds: upTo(isNightly ? 100 : 2),
      minutes: isNightly ? 1 : 0.15,
    });
    expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
    const metrics = lostUpdates.computeMetrics!(measures.counts!);
    expect(metrics).toMatchObject({ dvv: { lostUpdates: 0, lostUpdateFraction: 0 } });
    const { lww, dvv } = metrics as Record<string, Record<string, number>>;
    expect(dvv!.acknowledgedWrites).toBeGreaterThan(200);
    expect(lww!.lostUpdates).toBeGreaterThan(20);
    expect(lww!.lostUpdateFraction).toBe(lww!.lostUpdates! / lww!.acknowledgedWrites!);
  });

  test("does not expect lost updates from a subset of the plan", async () => {
    const { violations } = await run({ kept: { faults: [], operations: [0, 1] } });
    expect(violations).toEqual([]);
  });

  test.each(BUGS)("catches the bug %s with the %s checker", async (planted, checker) => {
    const { violations } = await run({ seeds: [1], minutes: 0.3, planted });
    expect(violations.map((violation) => violation.checker)).toContain(checker);
  });
});
