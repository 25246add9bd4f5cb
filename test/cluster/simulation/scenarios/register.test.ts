import { describe, expect, test } from "vitest";
import type { SeedPlan } from "../../../../cluster/simulation/scenario.ts";
import { registerScenario } from "../../../../cluster/simulation/scenarios/register.ts";
import { selectPlanSubset } from "../../../../cluster/simulation/shrink.ts";
import type {
  SimulationOptions,
  SimulationResult,
} from "../../../../cluster/simulation/simulate.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

function run(options: Partial<SimulationOptions>): Promise<SimulationResult> {
  return runScenario(registerScenario, { seeds: [7], minutes: 0.2, ...options });
}

describe("the register scenario", () => {
  test("violates no guarantee, while every kind of fault takes effect", async () => {
    const seeds = upTo(isNightly ? 500 : 6);
    const minutes = isNightly ? 1 : 0.3;
    const { violations, faultsByKind, checked, marks } = await run({ seeds, minutes });
    expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
    expect(Object.keys(faultsByKind).sort()).toEqual(
      [
        ...["clog", "duplicate", "kill", "kill-in-write", "loss", "one-way", "partition"],
        ...["power-loss", "reorder", "slow-disk", "slow-node"],
      ].sort(),
    );
    expect(checked.linearizability).toBeGreaterThan(300 * seeds.length);
    // Coverage marks name the code paths that were reached; "buggify" marks are forced rare events.
    expect(Object.keys(marks)).toEqual(
      expect.arrayContaining([
        "buggify a store is compacted",
        "buggify consensus asks again early", // A request to the voters was resent early.
        "consensus met its own request", // An earlier attempt was already decided.
        "consensus read finished a write", // A read completed an unfinished write.
        "hashlog merge",
        "lsm compaction",
        "lsm flush",
        "memory snapshot",
      ]),
    );
  });

  test.each(Object.keys(registerScenario.bugs))("catches the bug %s", async (name) => {
    // These seeds pass without the bug. Outside the nightly run, start at a seed known to expose
    // it.
    // With "blind-store", a replica replaces a newer value with an older one.
    const first = !isNightly && name === "blind-store" ? 12 : 1;
    let isCaught = false;
    await run({
      seeds: upTo(30).slice(first - 1),
      minutes: isNightly ? 0.5 : 0.3,
      planted: name,
      onSeed: (_seed, { verdicts }) => {
        // With "silent-read", the response to a completed read is never sent.
        const checker = name === "silent-read" ? "liveness" : "linearizability";
        isCaught = verdicts.some(
          (verdict) => verdict.checker === checker && verdict.violations.length > 0,
        );
      },
      isInterrupted: () => isCaught,
    });
    expect(isCaught).toBe(true);
  });

  test.runIf(isNightly)("nightly: shrinks a failing plan, keeping the failure", async () => {
    // With this bug, half of the replicas count as a majority.
    const options = { seeds: [1], planted: "small-quorum" };
    let attempts = 0;
    const { violations } = await run({
      ...options,
      shrinkAttemptsMax: 40,
      onAttempt: () => attempts++,
    });
    expect(attempts).toBeGreaterThan(10);
    // `kept` is the subset of the plan's faults and operations that still fails.
    const { plan, kept, checker } = violations[0]!;
    const smaller: SeedPlan = selectPlanSubset(plan, kept!);
    expect(smaller.faults.length).toBeLessThan(plan.faults.length / 4);
    expect(smaller.operations.length).toBeLessThan(plan.operations.length / 20);
    const again = await run({ ...options, kept: kept! });
    expect(again.violations[0]!.checker).toBe(checker);
    expect(again).toEqual(await run({ ...options, kept: kept! }));
  });
});
