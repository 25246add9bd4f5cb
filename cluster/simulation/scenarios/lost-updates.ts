// Scenario: runs the same operations with last-write-wins and with siblings, to count lost updates.
//
// During faults, several concurrent sessions read one of a few keys and then write it, and
// sometimes write without reading first. An acknowledged write is a lost update if it disappears
// although no later write was based on it (checking/lost-writes.ts): `lww` drops one of two
// concurrent writes, whereas `dvv` keeps both.
//
// With these settings `lww` loses about 20 % of the updates.

import { checkLostWrites } from "../../checking/lost-writes.ts";
import { checkSiblings } from "../../checking/siblings.ts";
import type { RingNode } from "../../ring/nodes.ts";
import type { RandomStream } from "../../runtime.ts";
import type { PolicyName } from "../../versioning/policy.ts";
import { checkScenarioClaims, divideOrZero } from "../checkers/claims.ts";
import { createComparisonScenario } from "../cluster/cluster-scenario.ts";
import type { ClusterPlan } from "../cluster/plan.ts";
import { createShape, placeInOneDc, sortByTimeAndSession } from "../cluster/plan.ts";
import type { Counts } from "../outcome.ts";
import type { PlannedOperation, ScenarioMetrics } from "../scenario.ts";
import { DEFAULT_FAULT_KINDS, drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

const NODES = 5;
const SESSIONS = 8;
const KEYS = 6;
/** One write in this many is blind, i.e. not preceded by a read. */
const BLIND_ONE_IN = 8;
const PACE_MS = 400;

const POLICIES: readonly PolicyName[] = ["lww", "dvv"];

interface LostUpdatesPlan extends ClusterPlan {
  /** The number of operations before shrinking. A shrunk plan is not required to lose updates. */
  readonly drawnOperationCount: number;
}

interface Tally {
  readonly acknowledgedWrites: number;
  readonly lostUpdates: number;
}

function draw(random: RandomStream, virtualMs: number): LostUpdatesPlan {
  const nodes = drawNodes(random.split("shape"), NODES);
  const faults = drawFaults(random.split("faults"), {
    nodes: nodes.map(({ id }) => id),
    chaosMs: virtualMs,
    // No clock jumps, because `lww` rejects writes when clocks differ by seconds (hybrid-clock.ts).
    kinds: DEFAULT_FAULT_KINDS,
    deadMax: 1,
    everyMs: 1500,
  });
  const operations = drawOperations(random.split("operations"), virtualMs);
  const ringNodes = placeInOneDc(nodes.map(({ id }) => id));
  const shape = createPolicyShape(ringNodes, "dvv");
  return {
    nodes,
    faults,
    operations,
    chaosMs: virtualMs,
    shape,
    drawnOperationCount: operations.length,
  };
}

function createPolicyShape(ringNodes: readonly RingNode[], conflicts: PolicyName) {
  return createShape(ringNodes, { keyspace: { conflicts }, attemptTimeoutMs: 600, valueBytes: 64 });
}

function drawOperations(random: RandomStream, untilMs: number): PlannedOperation[] {
  const operations: PlannedOperation[] = [];
  for (let session = 0; session < SESSIONS; session++) {
    for (let atMs = random.nextBelow(PACE_MS); atMs < untilMs;) {
      const request = { session, atMs, key: `k${random.nextBelow(KEYS)}` };
      const isBlind = random.nextBelow(BLIND_ONE_IN) === 0;
      if (!isBlind) operations.push({ ...request, f: "get" });
      operations.push({ ...request, f: "put", isBlind });
      atMs += 1 + random.nextBelow(2 * PACE_MS);
    }
  }
  return sortByTimeAndSession(operations);
}

/** Checks that `dvv` loses no updates, and that `lww` loses some if the complete plan ran. */
function checkLostUpdateCount(
  policy: PolicyName,
  { acknowledgedWrites, lostUpdates }: Tally,
  isCompletePlan: boolean,
): ReturnType<typeof checkScenarioClaims> {
  const message = `${lostUpdates} of ${acknowledgedWrites} acknowledged writes were lost updates`;
  const holds = policy === "dvv" ? lostUpdates === 0 : lostUpdates > 0 || !isCompletePlan;
  return checkScenarioClaims("lost-updates", acknowledgedWrites, [{ holds, message }]);
}

function computeMetrics(counts: Counts): ScenarioMetrics {
  const tallies = Object.entries(counts as unknown as Record<string, Tally>);
  return Object.fromEntries(
    tallies.map(([policy, tally]) => {
      const rate = divideOrZero(tally.lostUpdates, tally.acknowledgedWrites);
      return [policy, { ...tally, lostUpdateFraction: rate }];
    }),
  );
}

export const lostUpdates = createComparisonScenario({
  name: "lost-updates",
  description: "counts lost updates for the same writes with last-write-wins and with siblings",
  bugs: {
    "context-ignored": "a write does not replace the versions that its client had read",
    "merge-overwrites":
      "a replica overwrites its versions with received ones instead of merging them",
    "fresh-request-id": "a coordinator assigns a new request id to a write",
  },
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { n: 3, r: 2, w: 2, diskLosses: 0, membershipChanges: 0 },
  draw,
  listSettings: ({ shape }) =>
    POLICIES.map((name) => ({ name, shape: createPolicyShape(shape.ringNodes, name) })),
  check: (policy, { history, final }, { operations, drawnOperationCount }) => {
    const conflicts = policy === "lww" ? "last-write-wins" : "siblings";
    const lost = checkLostWrites(history, { conflicts, final });
    const tally: Tally = { acknowledgedWrites: lost.operations, lostUpdates: lost.lostUpdates };
    const verdicts = [
      lost,
      checkLostUpdateCount(policy, tally, operations.length === drawnOperationCount),
      ...(policy === "dvv" ? [checkSiblings(history, { final })] : []),
    ];
    return { verdicts, counts: { ...tally } };
  },
  computeMetrics,
});
