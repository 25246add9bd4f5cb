import { describe, expect, test } from "vitest";
import { lostUpdates } from "../../../../cluster/simulation/scenarios/lost-updates.ts";
import type { SimulationOptions } from "../../../../cluster/simulation/simulate.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

function run(options: Partial<SimulationOptions>) {
  return runScenario(lostUpdates, { seeds: [1], minutes: 0.2, ...options });
}

/** Each bug, and the checker that catches it. Only the first is tested outside the nightly run. */
const BUGS = [
  ["merge-overwrites", "lost-updates"], // Received versions replace the stored ones.
  ["context-ignored", "siblings"], // A write does not replace the versions it had read.
  ["fresh-request-id", "siblings"], // A retry gets a new request ID.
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

  test("does not require lost updates when only some of the operations run", async () => {
    // `kept` has the indexes of the planned faults and operations to run.
    const { violations } = await run({ kept: { faults: [], operations: [0, 1] } });
    expect(violations).toEqual([]);
  });

  test.each(BUGS)("catches the bug %s with the %s checker", async (planted, checker) => {
    const { violations } = await run({ seeds: [1], minutes: 0.3, planted });
    expect(violations.map((violation) => violation.checker)).toContain(checker);
  });
});
