import { expect, test } from "vitest";
import type { ClusterPlan } from "../../../../cluster/simulation/cluster/plan.ts";
import { deletes } from "../../../../cluster/simulation/scenarios/deletes.ts";
import { hintsScenario } from "../../../../cluster/simulation/scenarios/hints.ts";
import { drawPlan } from "../../../../cluster/simulation/simulate.ts";
import { Random } from "../../../../workloads/random.ts";
import { upTo } from "../run-scenario.ts";

/** Returns the maximum number of writes to one key during a single fault. */
function countMaxWritesDuringFault({ faults, operations }: ClusterPlan): number {
  const writes = operations.filter(({ f }) => f !== "get");
  const times = [...Map.groupBy(writes, ({ key }) => key).values()].map((ofKey) => {
    return ofKey.map(({ atMs }) => atMs);
  });
  const counts = faults.flatMap((fault) => {
    if (!("forMs" in fault)) return [];
    const isDuring = (atMs: number) => atMs >= fault.atMs && atMs <= fault.atMs + fault.forMs;
    return times.map((all) => all.filter(isDuring).length);
  });
  return counts.reduce((max, count) => Math.max(max, count), 0);
}

test.each([deletes, hintsScenario])(
  "$name: writes to one key during a fault never outnumber its remembered request IDs",
  (scenario) => {
    for (const seed of upTo(8)) {
      for (const minutes of [1, 3]) {
        const plan = drawPlan(scenario, new Random(seed), minutes) as ClusterPlan;
        // The number of request IDs that a key remembers per actor, to recognise retries.
        const { requestMemory } = plan.shape.keyspace;
        expect(countMaxWritesDuringFault(plan), `seed ${seed}`).toBeLessThanOrEqual(requestMemory);
      }
    }
  },
);
