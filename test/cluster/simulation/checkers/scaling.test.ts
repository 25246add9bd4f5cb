// The autoscaler's checkers, on synthetic days of traffic: "demand" checks that the ring's size
// follows the load, "flapping" that no change is reversed too soon, and "bounds" that the size
// stays between `min` and `max`.

import { describe, expect, test } from "vitest";
import { createAutoscale } from "../../../../cluster/ownership/autoscale-settings.ts";
import { fixedPartitions } from "../../../../cluster/ring/fixed-partitions.ts";
import { plan } from "../../../../cluster/ring/plan.ts";
import type { Ring } from "../../../../cluster/ring/ring.ts";
import {
  checkAutoscaling,
  type ObservedPlan,
} from "../../../../cluster/simulation/checkers/scaling.ts";
import { Random } from "../../../../workloads/random.ts";

const REQUESTS_PER_NODE = 100;
const settings = createAutoscale({
  min: 2,
  max: 9,
  requestsPerSecond: REQUESTS_PER_NODE,
  intervalMs: 500,
  smoothingMs: 3000,
  coolDownMs: 6000,
});
const SAMPLE_INTERVAL_MS = 500;

const rings = new Map<number, Ring>();
function getRing(nodes: number): Ring {
  const known = rings.get(nodes);
  if (known !== undefined) return known;
  const members = Array.from({ length: nodes }, (_, i) => {
    return { id: `n${i + 1}`, capacity: 1, rack: `r${i + 1}`, dc: "dc1" };
  });
  const rules = { replicas: { dc1: 2 } };
  const { ring } = plan(undefined, members, rules, fixedPartitions(32), new Random(1));
  rings.set(nodes, ring);
  return ring;
}

/**
 * Returns the names of the checkers that report a violation. `sizes` has pairs of a time and the
 * ring size from that time on; `needed` returns how many nodes the load requires.
 */
function listFailedCheckers(
  sizes: readonly (readonly [number, number])[],
  needed: (atMs: number) => number,
) {
  // A plan is a state of the ring as the nodes observed it: transferring data, or stable.
  const plans: ObservedPlan[] = sizes.flatMap(([atMs, nodes], epoch) => [
    ...(atMs === 0 ? [] : [{ atMs, epoch, step: "transfer" as const, ring: getRing(nodes) }]),
    { atMs, epoch, step: "stable" as const, ring: getRing(nodes) },
  ]);
  const samples = Array.from({ length: 120 }, (_, i) => {
    const atMs = (i + 1) * SAMPLE_INTERVAL_MS;
    const nodes = sizes.findLast(([fromMs]) => fromMs <= atMs)![1];
    const requests = (needed(atMs) * REQUESTS_PER_NODE * SAMPLE_INTERVAL_MS) / 1000;
    return { atMs, nodes, requests, hasRestart: false };
  });
  const verdicts = checkAutoscaling({ settings, plans, samples, conflictingEpochs: new Set() });
  return verdicts.filter((verdict) => verdict.violations.length > 0).map(({ checker }) => checker);
}

describe("a ring", () => {
  test("that promptly follows demand up and down passes all checks", () => {
    const sizes = [
      [0, 2],
      [14_000, 6],
      [48_000, 3],
    ] as const;
    expect(listFailedCheckers(sizes, (atMs) => (atMs > 5000 && atMs < 30_000 ? 6 : 2.5))).toEqual(
      [],
    );
  });

  test("that grows too slowly, one node at a time, fails the demand check", () => {
    const sizes = [0, 1, 2, 3, 4].map((step) => [step * 13_000, 3 + step] as const);
    expect(listFailedCheckers(sizes, () => 8)).toEqual(["demand"]);
  });

  test("that is twice as large as needed all day fails the demand check", () => {
    expect(listFailedCheckers([[0, 8]], () => 4)).toEqual(["demand"]);
  });

  test("that adds a node right after removing one fails the flapping check", () => {
    const sizes = [
      [0, 3],
      [30_000, 2],
      [30_100, 3],
    ] as const;
    // The ring was also too small while it had two nodes.
    expect(listFailedCheckers(sizes, () => 2.8)).toEqual(["flapping", "demand"]);
  });

  test("that removes a new node within the cool-down fails the flapping check", () => {
    const sizes = [
      [0, 3],
      [30_000, 4],
      [34_000, 3],
    ] as const;
    expect(listFailedCheckers(sizes, () => 2.8)).toEqual(["flapping"]);
  });

  test("with more nodes than allowed fails the bounds check", () => {
    expect(listFailedCheckers([[0, 10]], () => 10)).toEqual(["bounds"]);
  });
});
