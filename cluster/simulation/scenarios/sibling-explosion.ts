// Scenario: two clients alternately write one key without reading, after riak_test's
// sibling_explosion. Each client maintains a set of numbers: it merges the siblings in the response
// to its own last put, adds its next number, and puts the set with the context of that response.
// One client begins with 0 and then counts down the even numbers from 98; the other begins with 1
// and then counts down the odd numbers from 97.
//
// Each put is concurrent with the other client's latest put. Dotted version vectors identify the
// older puts that its context covers, so only two siblings remain, which together contain all
// numbers. Plain vector clocks cannot identify them, and keep all siblings. With last-write-wins,
// numbers are lost.

import type { Verdict } from "../../checking/history.ts";
import { checkSiblings } from "../../checking/siblings.ts";
import type { RingNode } from "../../ring/nodes.ts";
import type { RandomStream } from "../../runtime.ts";
import type { PolicyName } from "../../versioning/policy.ts";
import { checkScenarioClaims } from "../checkers/claims.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { createComparisonScenario } from "../cluster/cluster-scenario.ts";
import { type ClusterPlan, createShape, placeInOneDc } from "../cluster/plan.ts";
import type { SessionOverrides } from "../cluster/session.ts";
import type { Counts } from "../outcome.ts";
import type { PlannedOperation, ScenarioMetrics } from "../scenario.ts";
import { drawNodes } from "../world/stores.ts";

const NODES = 3;
const KEY = "set";
/** The numbers 0 to 98 are put once each. */
const NUMBERS = 99;
const PUT_INTERVAL_MS = 100;

const POLICIES: readonly PolicyName[] = ["dvv", "vector-clock", "lww"];

/** The state of the key after all puts, summed over seeds; `computeMetrics` takes the means. */
interface FinalSiblings {
  readonly runs: number;
  readonly puts: number;
  readonly siblings: number;
  /** The number of distinct numbers across all siblings. */
  readonly numbers: number;
}

function draw(random: RandomStream): ClusterPlan {
  const nodes = drawNodes(random.split("shape"), NODES);
  const ringNodes = placeInOneDc(nodes.map(({ id }) => id));
  const operations = Array.from({ length: NUMBERS }, (_, i): PlannedOperation => {
    return { session: i % 2, atMs: (1 + i) * PUT_INTERVAL_MS, f: "put", key: KEY };
  });
  return {
    nodes,
    faults: [],
    operations,
    chaosMs: (2 + NUMBERS) * PUT_INTERVAL_MS,
    shape: createPolicyShape(ringNodes, "dvv"),
    isBuggifyDisabled: true,
  };
}

function createPolicyShape(ringNodes: readonly RingNode[], conflicts: PolicyName) {
  return createShape(ringNodes, {
    partitions: 8,
    keyspace: { replicas: { dc1: NODES }, conflicts },
    timeoutMs: 5000,
    attemptTimeoutMs: 2000,
    valueBytes: 0,
  });
}

/** Returns the n-th number (1-based) of client 0 (even numbers) or client 1 (odd numbers). */
function computeNthNumber(client: number, n: number): number {
  return n === 1 ? client : 102 - 2 * n - client;
}

function parseNumbers(sets: readonly string[]): Set<number> {
  return new Set(sets.flatMap((set) => set.split(",").map(Number)));
}

/** Makes each put return the key's values. The next put writes their union, plus one new number. */
function createSetWriterBehaviour(session: string): SessionOverrides {
  return {
    wantsValues: true,
    nextValue: (writes, seen) => {
      const number = computeNthNumber(Number(session.slice(1)), writes);
      return [...parseNumbers(seen), number].join();
    },
  };
}

/** Summarises the final values on the first replica; all replicas are equal at the end. */
function summarizeFinalSiblings({ history, final }: ClusterRun): FinalSiblings {
  const siblings = final.get(KEY)?.[0]?.siblings ?? [];
  const puts = history.filter(({ f, type }) => f === "put" && type === "ok").length;
  return { runs: 1, puts, siblings: siblings.length, numbers: parseNumbers(siblings).size };
}

function checkFinalSiblings({ puts, siblings, numbers }: FinalSiblings): Verdict {
  const expectedSiblings = Math.min(2, puts);
  const message =
    `after ${puts} puts, ${siblings} siblings with ${numbers} distinct numbers remain, ` +
    `expected ${expectedSiblings} siblings with ${puts} numbers`;
  const holds = siblings === expectedSiblings && numbers === puts;
  return checkScenarioClaims("explosion", puts, [{ holds, message }]);
}

/** Computes the means per run, for each conflict policy. */
function computeMetrics(counts: Counts): ScenarioMetrics {
  const byPolicy = Object.entries(counts as unknown as Record<string, FinalSiblings>);
  return Object.fromEntries(
    byPolicy.map(([policy, { runs, ...finalSiblings }]) => {
      const means = Object.entries(finalSiblings).map(([name, sum]) => [name, sum / runs] as const);
      return [policy, Object.fromEntries(means)];
    }),
  );
}

export const siblingExplosion = createComparisonScenario({
  name: "sibling-explosion",
  description:
    "two clients alternately write one key; compares the siblings under dvv, vector-clock and lww",
  bugs: {
    "context-ignored": "a write does not replace the versions that its client had read",
  },
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { diskLosses: 0, membershipChanges: 0 },
  draw,
  listSettings: ({ shape }) =>
    POLICIES.map((name) => {
      return {
        name,
        shape: createPolicyShape(shape.ringNodes, name),
        getOverrides: createSetWriterBehaviour,
      };
    }),
  check: (policy, run) => {
    const finalSiblings = summarizeFinalSiblings(run);
    // The other policies are expected to keep too many or too few values, so they are not checked.
    const isChecked = policy === "dvv";
    const verdicts = isChecked
      ? [checkFinalSiblings(finalSiblings), checkSiblings(run.history, run)]
      : [];
    return { verdicts, counts: { ...finalSiblings } };
  },
  computeMetrics,
});
