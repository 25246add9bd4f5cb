import { describe, expect, test } from "vitest";
import { measurePlan } from "../../../cluster/simulation/envelope.ts";
import type { SeedOutcome } from "../../../cluster/simulation/outcome.ts";
import type { Scenario, SeedPlan } from "../../../cluster/simulation/scenario.ts";
import { SCENARIOS } from "../../../cluster/simulation/scenarios.ts";
import { drawPlan } from "../../../cluster/simulation/simulate.ts";
import type { SimulatedFault } from "../../../cluster/simulation/world/faults.ts";
import { Random } from "../../../workloads/random.ts";
import { isNightly, runScenario, upTo } from "./run-scenario.ts";

// The envelope of a scenario is the set of fault limits within which its guarantees hold. A plan is
// the list of faults and operations that a seed generates. envelope.ts asserts that a plan is
// within the limits (I1), and has no fault that loses acknowledged writes at its durability (I2).

const IDS = ["n1", "n2", "n3", "n4"];

function createDiskLoss(node: string, atMs: number): SimulatedFault {
  return { kind: "disk-loss", node, atMs, forMs: 100 };
}

function createPlan(faults: readonly SimulatedFault[]): SeedPlan {
  const nodes = IDS.map((id) => ({ id, engine: "memory" }));
  return { nodes, chaosMs: 100_000, faults, operations: [] };
}

/** Returns a scenario that repairs within a second, and stores each key on two of four nodes. */
function createScenario(envelope: Scenario["envelope"]): Scenario {
  return {
    name: "empty",
    description: "",
    bugs: {},
    envelope,
    repairMs: 1000,
    holders: () => [
      ["n1", "n2"],
      ["n3", "n4"],
    ],
    draw: () => createPlan([createDiskLoss("n1", 10), createDiskLoss("n2", 20)]),
    run: async () => ({ verdicts: [] }) as unknown as SeedOutcome,
  };
}

const UNLIMITED = createScenario({ durability: "group" });

function countLossesBetweenRepairs(...faults: SimulatedFault[]): number {
  return measurePlan(UNLIMITED, createPlan(faults)).diskLossesBetweenRepairs;
}

describe("measuring a plan", () => {
  test("counts distinct holders of one key that lose a disk before a repair", () => {
    expect(countLossesBetweenRepairs()).toBe(0);
    expect(countLossesBetweenRepairs(createDiskLoss("n1", 10), createDiskLoss("n1", 300))).toBe(1);
    expect(countLossesBetweenRepairs(createDiskLoss("n1", 10), createDiskLoss("n3", 300))).toBe(1);
    expect(countLossesBetweenRepairs(createDiskLoss("n1", 10), createDiskLoss("n2", 300))).toBe(2);
    expect(countLossesBetweenRepairs(createDiskLoss("n1", 10), createDiskLoss("n2", 1110))).toBe(1);
    expect(countLossesBetweenRepairs(createDiskLoss("n1", 10), createDiskLoss("n2", 1109))).toBe(2);
  });

  test("lets any fault between two losses delay the repair", () => {
    const clog: SimulatedFault = { kind: "clog", from: "n3", to: "n4", atMs: 600, forMs: 200 };
    expect(
      countLossesBetweenRepairs(createDiskLoss("n1", 10), clog, createDiskLoss("n2", 1500)),
    ).toBe(2);
    expect(
      countLossesBetweenRepairs(createDiskLoss("n2", 1500), clog, createDiskLoss("n1", 10)),
    ).toBe(2);
  });

  test("reports the total of disk losses, and the worst case between repairs", () => {
    const losses = [
      createDiskLoss("n1", 10),
      createDiskLoss("n1", 300),
      createDiskLoss("n2", 5000),
    ];
    expect(measurePlan(UNLIMITED, createPlan(losses))).toEqual({
      diskLosses: 3,
      diskLossesBetweenRepairs: 1,
      membershipChanges: 0,
    });
  });
});

describe("a plan that exceeds its scenario's fault envelope", () => {
  test("is rejected by the assertions I1 and I2 of measurePlan", () => {
    const oneLossAllowed = createScenario({ durability: "os", diskLossesBetweenRepairs: 1 });
    expect(() =>
      measurePlan(oneLossAllowed, createPlan([createDiskLoss("n1", 1), createDiskLoss("n2", 2)])),
    ).toThrow("I1");
    expect(measurePlan(oneLossAllowed, createPlan([createDiskLoss("n1", 1)])).diskLosses).toBe(1);
    const powerLoss: SimulatedFault = { kind: "power-loss", node: "n1", atMs: 1, forMs: 1 };
    expect(() => measurePlan(oneLossAllowed, createPlan([powerLoss]))).toThrow("I2");
    const kill: SimulatedFault = { ...powerLoss, kind: "kill" };
    expect(measurePlan(oneLossAllowed, createPlan([kill])).diskLosses).toBe(0);
    const inMemory = createScenario({ durability: "memory" });
    expect(() => measurePlan(inMemory, createPlan([kill]))).toThrow("I2");
    // The durability of the plan takes precedence over that of the scenario.
    expect(() =>
      measurePlan(oneLossAllowed, { ...createPlan([kill]), durability: "memory" }),
    ).toThrow("I2");
    expect(
      measurePlan(oneLossAllowed, { ...createPlan([powerLoss]), durability: "sync" }).diskLosses,
    ).toBe(0);
  });

  test("fails the run of its seed", async () => {
    const oneLossAllowed = createScenario({ durability: "group", diskLossesBetweenRepairs: 1 });
    await expect(runScenario(oneLossAllowed, { seeds: [1], minutes: 1 })).rejects.toThrow("I1");
  });

  test("is never drawn by a built-in scenario", () => {
    for (const scenario of SCENARIOS) {
      for (const seed of upTo(isNightly ? 60 : 4)) {
        for (const minutes of [0.01, 0.5]) {
          const plan = drawPlan(scenario, new Random(seed), minutes);
          expect(() => measurePlan(scenario, plan), `seed ${seed}`).not.toThrow();
        }
      }
    }
  });
});
