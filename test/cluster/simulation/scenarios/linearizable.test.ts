import { describe, expect, test } from "vitest";
import type { ClusterPlan } from "../../../../cluster/simulation/cluster/plan.ts";
import { linearizable } from "../../../../cluster/simulation/scenarios/linearizable.ts";
import { drawPlan } from "../../../../cluster/simulation/simulate.ts";
import type {
  PartitionFault,
  SimulatedFault,
} from "../../../../cluster/simulation/world/faults.ts";
import { Random } from "../../../../workloads/random.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

/**
 * Each bug, with the first seed known to expose it. Outside the nightly run, only the first three
 * are tested, starting at that seed.
 */
const BUGS = [
  ["consensus-amnesia-votes", 13], // A voter that lost its disk votes again immediately.
  ["consensus-retry-twice", 3], // A retry is applied again.
  ["consensus-stale-get", 2], // A get reads from only a minority of the voters.
  ["consensus-does-doubtful", 1], // An operation with an unknown outcome is applied again.
  ["consensus-early-answer", 1], // A voter responds before its vote is on disk.
  ["consensus-minority", 1], // One vote fewer than a majority is accepted.
  ["consensus-no-promise", 1], // A voter forgets its promises.
] as const;

/**
 * Seeds in which registers deliberately evict clients from their table for deduplicating retries,
 * so that availability during the partition is not checked.
 */
const EVICTING_SEEDS: ReadonlySet<number> = new Set([2]);

/** Returns the partition that cuts off a data centre in the plan of a seed, if there is one. */
function findDcPartition(seed: number): PartitionFault | undefined {
  const { faults, shape } = drawPlan(linearizable, new Random(seed), 0.2) as ClusterPlan;
  return faults.find((fault): fault is PartitionFault => {
    if (fault.kind !== "partition" || fault.forMs !== 3000) return false;
    const [first, ...others] = shape.ringNodes.filter(({ id }) => fault.group.includes(id));
    return fault.atMs === 7000 && others.every(({ dc }) => dc === first!.dc);
  });
}

describe("the scenario of a linearizable keyspace", () => {
  test("keeps every key linearizable, and serves most requests", async () => {
    let swapped = 0;
    const seeds = upTo(isNightly ? 200 : 3);
    const { violations, measures, faultsByKind } = await runScenario(linearizable, {
      seeds,
      minutes: isNightly ? 1 : 0.2,
      onSeed: (_seed, { history }) => {
        swapped += history.filter(({ f, type }) => f === "cas" && type === "ok").length;
      },
    });
    expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
    const metrics = linearizable.computeMetrics!(measures.counts!);
    const {
      linearizable: results,
      asked,
      retried,
    } = metrics as unknown as {
      linearizable: Record<string, number>;
      /** By operation type: the number of requests sent, and the fraction that succeeded. */
      asked: Record<string, { asked: number; availability: number }>;
      retried: number;
    };
    expect(results).toMatchObject({
      linearizable: results.histories,
      notLinearizable: 0,
      unknown: 0,
    });
    for (const [f, { availability }] of Object.entries(asked)) {
      expect(availability, f).toBeGreaterThan(0.8);
    }
    expect(asked.cas!.asked).toBeGreaterThan(50);
    expect(swapped).toBeGreaterThan(10);
    expect(retried).toBeGreaterThan(0);
    expect(faultsByKind["disk-loss"]).toBeGreaterThan(0);
  });

  test.each(BUGS.slice(0, isNightly ? BUGS.length : 3))(
    "catches the planted bug %s with the linearizability checker",
    async (planted, first) => {
      // Each seed takes a few hundred milliseconds, and most bugs are caught in the first few.
      for (let seed = isNightly ? 1 : first; seed <= (isNightly ? 1000 : 60); seed++) {
        const options = { seeds: [seed], minutes: 0.2, planted };
        const { violations } = await runScenario(linearizable, options);
        if (violations.some(({ checker }) => checker === "linearizability")) return;
      }
      expect.fail("no seed exposes the bug");
    },
  );

  test("stays available with one data centre cut off, but not with all of them", async () => {
    const seed = upTo(60).find(
      (candidate) => findDcPartition(candidate) !== undefined && !EVICTING_SEEDS.has(candidate),
    )!;
    const plan = drawPlan(linearizable, new Random(seed), 0.2) as ClusterPlan;
    const checkAvailability = async (faults: readonly SimulatedFault[]) => {
      const random = new Random(seed).split("run");
      const { verdicts } = await linearizable.run({ ...plan, faults }, random, undefined);
      const { operations, violations } = verdicts.find(
        (candidate) => candidate.checker === "availability",
      )!;
      return { hasRequests: operations > 0, violations: violations.length };
    };
    const cut = findDcPartition(seed)!;
    expect(await checkAvailability(plan.faults)).toEqual({ hasRequests: true, violations: 0 });
    const others = plan.shape.ringNodes.filter(({ id }) => !cut.group.includes(id));
    const group = others.filter(({ dc }) => dc === others[0]!.dc).map(({ id }) => id);
    // These partitions last longer than the client timeout.
    const longer = { ...cut, atMs: cut.atMs - 1, forMs: 4900 };
    const all = [...plan.faults, longer, { ...longer, group }];
    expect(await checkAvailability(all)).toEqual({ hasRequests: true, violations: 1 });
    // Without the partition there is nothing to check.
    const withoutPartition = plan.faults.filter((fault) => fault.atMs !== cut.atMs);
    expect(await checkAvailability(withoutPartition)).toEqual({
      hasRequests: false,
      violations: 0,
    });
  });
});
