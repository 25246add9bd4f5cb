import { describe, expect, test } from "vitest";
import type { SeedPlan } from "../../../cluster/simulation/scenario.ts";
import { shrinkPlan } from "../../../cluster/simulation/shrink.ts";
import type { SimulatedFault } from "../../../cluster/simulation/world/faults.ts";

const faults: SimulatedFault[] = Array.from({ length: 40 }, (_, i) => ({
  kind: "kill",
  atMs: i,
  forMs: 1,
  node: `n${i}`,
}));
/**
 * The faults and operations of a run. Shrinking returns, as `kept`, the indexes that still fail.
 */
const plan: SeedPlan = {
  nodes: [],
  chaosMs: 1000,
  faults,
  operations: Array.from({ length: 300 }, (_, i) => ({
    session: 0,
    atMs: i,
    f: "get",
    key: "k",
  })),
};

function createFailurePredicate(faultNodes: readonly string[], times: readonly number[]) {
  return async (smaller: SeedPlan): Promise<boolean> => {
    const nodes = smaller.faults.map((fault) => ("node" in fault ? fault.node : ""));
    const kept = smaller.operations.map(({ atMs }) => atMs);
    return (
      faultNodes.every((required) => nodes.includes(required)) &&
      times.every((required) => kept.includes(required))
    );
  };
}

describe("shrinking", () => {
  test("keeps exactly the faults and operations that cause the failure", async () => {
    const fails = createFailurePredicate(["n3", "n20"], [7, 100, 299]);
    const { kept, hasReachedLimit } = await shrinkPlan(plan, fails, 10_000);
    expect(hasReachedLimit).toBe(false);
    expect(kept).toEqual({ faults: [3, 20], operations: [7, 100, 299] });
  });

  test("drops everything if the empty plan fails too", async () => {
    const { kept, attempts } = await shrinkPlan(plan, createFailurePredicate([], []), 100);
    expect(kept).toEqual({ faults: [], operations: [] });
    expect(attempts).toBeLessThan(10);
  });

  test("stops at the attempt limit, with a plan that still fails", async () => {
    const fails = createFailurePredicate(["n3"], [7, 100]);
    const { kept, attempts, hasReachedLimit } = await shrinkPlan(plan, fails, 12);
    expect({ attempts, isStopped: hasReachedLimit }).toEqual({ attempts: 12, isStopped: true });
    expect(kept.operations.length).toBeGreaterThan(2);
    expect(kept.operations).toContain(7);
    expect(kept.operations).toContain(100);
  });
});
