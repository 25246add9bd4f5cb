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
import { READ_MODE } from "../../client/options.ts";
import { createKeyspace } from "../../keyspace.ts";
import type { RandomStream } from "../../runtime.ts";
import type { PolicyName } from "../../versioning/policy.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { comparingScenario } from "../cluster/cluster-scenario.ts";
import {
  type ClusterPlan,
  inOneCentre,
  type SimulatedCluster,
  USUAL_CLUSTER,
} from "../cluster/plan.ts";
import type { SessionHabits } from "../cluster/session.ts";
import { judgeClaims } from "../judges/claims.ts";
import type { Counts } from "../outcome.ts";
import type { Figures, PlannedOperation } from "../scenario.ts";
import { drawNodes } from "../world/stores.ts";

const NODES = 3;
const KEY = "set";
/** The numbers 0 to 98 are put once each. */
const NUMBERS = 99;
const EVERY_MS = 100;

const POLICIES: readonly PolicyName[] = ["dvv", "vector-clock", "lww"];

/** The state of the key after all puts, summed over seeds; `computeMetrics` takes the means. */
interface Left {
  readonly runs: number;
  readonly puts: number;
  readonly siblings: number;
  /** The number of distinct numbers across all siblings. */
  readonly numbers: number;
}

function draw(random: RandomStream): ClusterPlan {
  const nodes = drawNodes(random.split("shape"), NODES);
  const ringNodes = inOneCentre(nodes.map(({ id }) => id));
  const operations = Array.from({ length: NUMBERS }, (_, i): PlannedOperation => {
    return { session: i % 2, atMs: (1 + i) * EVERY_MS, f: "put", key: KEY };
  });
  return {
    nodes,
    faults: [],
    operations,
    chaosMs: (2 + NUMBERS) * EVERY_MS,
    shape: shapeOf(ringNodes, "dvv"),
    isCalm: true,
  };
}

function shapeOf(
  ringNodes: SimulatedCluster["ringNodes"],
  conflicts: PolicyName,
): SimulatedCluster {
  const quorum = { level: "QUORUM" } as const;
  return {
    ringNodes,
    ...USUAL_CLUSTER,
    partitions: 8,
    keyspace: createKeyspace({ name: "data", replicas: { dc1: NODES }, conflicts }),
    ask: { read: quorum, write: quorum, mode: READ_MODE },
    timeoutMs: 5000,
    attemptTimeoutMs: 2000,
    valueBytes: 0,
  };
}

/** Returns the n-th number (1-based) of client 0 (even numbers) or client 1 (odd numbers). */
function numberOf(client: number, n: number): number {
  return n === 1 ? client : 102 - 2 * n - client;
}

function numbersIn(sets: readonly string[]): Set<number> {
  return new Set(sets.flatMap((set) => set.split(",").map(Number)));
}

/** Makes each put return the key's values. The next put writes their union, plus one new number. */
function counterHabits(session: string): SessionHabits {
  return {
    wantsValues: true,
    nextValue: (writes, seen) => {
      const number = numberOf(Number(session.slice(1)), writes);
      return [...numbersIn(seen), number].join();
    },
  };
}

/** Summarises the final values on the first replica; all replicas are equal at the end. */
function leftIn({ history, final }: ClusterRun): Left {
  const siblings = final.get(KEY)?.[0]?.siblings ?? [];
  const puts = history.filter(({ f, type }) => f === "put" && type === "ok").length;
  return { runs: 1, puts, siblings: siblings.length, numbers: numbersIn(siblings).size };
}

function judgeLeft({ puts, siblings, numbers }: Left): Verdict {
  const last = Math.min(2, puts);
  const message =
    `after ${puts} puts, ${siblings} siblings with ${numbers} distinct numbers remain, ` +
    `expected ${last} siblings with ${puts} numbers`;
  const holds = siblings === last && numbers === puts;
  return judgeClaims("explosion", puts, [{ holds, message }]);
}

/** Computes the means per run, for each conflict policy. */
function figures(counts: Counts): Figures {
  const lefts = Object.entries(counts as unknown as Record<string, Left>);
  return Object.fromEntries(
    lefts.map(([policy, { runs, ...left }]) => {
      const means = Object.entries(left).map(([name, sum]) => [name, sum / runs] as const);
      return [policy, Object.fromEntries(means)];
    }),
  );
}

export const siblingExplosion = comparingScenario({
  name: "sibling-explosion",
  description:
    "two clients alternately write one key; compares the siblings under dvv, vector-clock and lww",
  bugs: [
    {
      name: "context-ignored",
      description: "a write does not replace the versions that its client had read",
    },
  ],
  envelope: { diskLosses: 0, membershipChanges: 0 },
  draw,
  settingsOf: ({ shape }) =>
    POLICIES.map((name) => {
      return { name, shape: shapeOf(shape.ringNodes, name), habitsOf: counterHabits };
    }),
  judge: (policy, run) => {
    const left = leftIn(run);
    // The other policies are expected to keep too many or too few values, so they are not checked.
    const isRight = policy === "dvv";
    const verdicts = isRight ? [judgeLeft(left), checkSiblings(run.history, run)] : [];
    return { verdicts, counts: { ...left } };
  },
  figures,
});
