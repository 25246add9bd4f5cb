// Scenario: gets, puts, deletes and compare-and-sets on a linearizable keyspace, through any
// coordinator, while nodes are partitioned, crash and lose power, and one node loses its disk.
//
// If all nodes are voters, a script makes the disk loss happen at the worst moment. A minority of
// the voters is partitioned away while the majority commits a put. One node of that majority loses
// its disk, and can then reach only the minority, which missed the put. Together they form a
// majority, but they must not decide anything.
//
// Half of the seeds have voters in three data centres. One data centre is partitioned away for
// three seconds, with no other faults. The other two hold a majority of each key's replicas, so
// their clients must get responses as usual.
//
// Each key must be linearizable as a register with compare-and-set; an inconclusive check counts as
// a violation. A store that rejects every request would be linearizable, so successful responses
// are counted too.

import type { HistoryEvent, HistoryFunction, Verdict } from "../../checking/history.ts";
import { checkLinearizability } from "../../checking/linearizability.ts";
import type { ReplicationRule, RingNode } from "../../ring/nodes.ts";
import type { RandomStream } from "../../runtime.ts";
import { checkScenarioClaims, divideOrZero } from "../checkers/claims.ts";
import { checkProcessErrors, checkRequestLiveness } from "../checkers/liveness.ts";
import {
  computeScenarioMetrics,
  countLinearizableKeys,
  countSuccessfulRequests,
  listRequests,
  type RequestCounts,
} from "../checkers/metrics.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { createClusterScenario, type RunVerdict } from "../cluster/cluster-scenario.ts";
import {
  type ClusterPlan,
  createShape,
  getSessionDc,
  sortByTimeAndSession,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import type { Counts } from "../outcome.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { PartitionFault, SimulatedFault } from "../world/faults.ts";
import { getFaultEndMs } from "../world/faults.ts";
import { DEFAULT_FAULT_KINDS, drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

/** The maximum number of configurations that the linearizability search explores per key. */
const STATES_MAX = 4_000_000;
const FUNCTIONS: readonly HistoryFunction[] = ["get", "put", "cas", "delete"];
/** The relative frequency of each entry of FUNCTIONS, out of 20. */
const FUNCTION_WEIGHTS: readonly number[] = [8, 5, 6, 1];
/** The end of the scripted disk loss. The script's two sessions run no other operations. */
const SCRIPT_END_MS = 5000;
const WRITER = 10;
const READER = 11;

const SCRIPTED_OPERATIONS: readonly PlannedOperation[] = [
  { session: WRITER, atMs: 900, f: "put", key: "decided" },
  ...[2000, 2300, 2600].map((atMs): PlannedOperation => {
    return { session: READER, atMs, f: "get", key: "decided" };
  }),
];

const PARTITION_START_MS = 7000;
const PARTITION_DURATION_MS = 3000;
/**
 * The fault-free time before the partition, in which a crashed node restarts and can vote again.
 */
const QUIET_BEFORE_PARTITION_MS = 2500;
const AVAILABILITY_MIN = 0.99;
/** Runs that end before this time have no data centre partition. */
const PARTITION_END_MS = PARTITION_START_MS + PARTITION_DURATION_MS;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const shapeRandom = random.split("shape");
  const n = shapeRandom.nextBelow(2) === 0 ? 3 : 5;
  const nodes = drawNodes(shapeRandom, n + shapeRandom.nextBelow(3));
  const ids = nodes.map(({ id }) => id);
  const drawn = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    kinds: [...DEFAULT_FAULT_KINDS, "blackout", "clock-jump"],
    deadMax: 1 + shapeRandom.nextBelow(2),
    everyMs: 800 + shapeRandom.nextBelow(2000),
  });
  const ringNodes = assignDataCentres(ids, random.split("places").nextBelow(2) === 0 ? 1 : 3);
  const lossAtMs = shapeRandom.nextBelow(virtualMs);
  const loss = createDiskLoss(
    ids[shapeRandom.nextBelow(ids.length)]!,
    lossAtMs,
    virtualMs - lossAtMs,
  );
  const isScripted = ids.length === n && virtualMs > SCRIPT_END_MS;
  const baseFaults = isScripted
    ? [...createScriptedFaults(ids), ...drawn.filter(isAfterScript)]
    : [...drawn, loss];
  const hasDcPartition = isMultiDc(ringNodes) && virtualMs > PARTITION_END_MS;
  const partitionedDc = `dc${1 + random.split("cut").nextBelow(3)}`;
  const faults = hasDcPartition ? addDcPartition(baseFaults, ringNodes, partitionedDc) : baseFaults;
  const operations = [
    ...(isScripted ? SCRIPTED_OPERATIONS : []),
    ...drawRegisterOperations(random.split("operations"), virtualMs),
  ];
  return {
    nodes,
    faults: sortFaultsByTime(faults),
    operations: sortByTimeAndSession(operations),
    chaosMs: virtualMs,
    shape: createShape(ringNodes, {
      keyspace: { replicas: countVotersByDc(ringNodes, n), conflicts: "linearizable" },
      timeoutMs: 3000,
      attemptTimeoutMs: 300 + shapeRandom.nextBelow(700),
      valueBytes: 16 + shapeRandom.nextBelow(200),
    }),
  };
}

/** Assigns the nodes to the given number of data centres, round-robin. */
function assignDataCentres(ids: readonly string[], centres: number): RingNode[] {
  return ids.map((id, i) => ({ id, capacity: 1, rack: id, dc: `dc${1 + (i % centres)}` }));
}

function isMultiDc(nodes: readonly RingNode[]): boolean {
  return nodes.some(({ dc }) => dc !== nodes[0]!.dc);
}

/** Counts a key's voters in each data centre. Any two of three data centres hold a majority. */
function countVotersByDc(nodes: readonly RingNode[], n: number): ReplicationRule {
  const centres = Map.groupBy(nodes.slice(0, n), ({ dc }) => dc);
  return Object.fromEntries([...centres].map(([dc, { length }]) => [dc, length]));
}

function createDiskLoss(node: string, atMs: number, forMsMax: number): SimulatedFault {
  return { kind: "disk-loss", node, atMs, forMs: Math.min(300, forMsMax) };
}

/**
 * Returns the scripted faults: a minority is partitioned away until 1.6 s, another node loses its
 * disk, and the remaining nodes are partitioned away.
 */
function createScriptedFaults(ids: readonly string[]): SimulatedFault[] {
  const minority = Math.floor(ids.length / 2);
  return [
    { kind: "partition", group: ids.slice(0, minority), atMs: 500, forMs: 1100 },
    { kind: "partition", group: ids.slice(minority + 1), atMs: 1390, forMs: SCRIPT_END_MS - 1500 },
    createDiskLoss(ids[minority]!, 1400, SCRIPT_END_MS),
  ];
}

function isAfterScript({ atMs }: SimulatedFault): boolean {
  return atMs > SCRIPT_END_MS;
}

/**
 * Adds the partition of data centre `dc`, and removes the faults that are too close to it in time.
 */
function addDcPartition(
  faults: readonly SimulatedFault[],
  nodes: readonly RingNode[],
  dc: string,
): SimulatedFault[] {
  const group = nodes.filter((node) => node.dc === dc).map(({ id }) => id);
  const isOutsideWindow = (fault: SimulatedFault): boolean => {
    const endMs = getFaultEndMs(fault);
    return endMs < PARTITION_START_MS - QUIET_BEFORE_PARTITION_MS || fault.atMs > PARTITION_END_MS;
  };
  return [
    ...faults.filter(isOutsideWindow),
    { kind: "partition", group, atMs: PARTITION_START_MS, forMs: PARTITION_DURATION_MS },
  ];
}

/** Draws operations of a few sessions on a few keys. */
export function drawRegisterOperations(random: RandomStream, untilMs: number): PlannedOperation[] {
  const operations: PlannedOperation[] = [];
  const sessions = 3 + random.nextBelow(4);
  const keys = 2 + random.nextBelow(5);
  const pauseMaxMs = 100 + random.nextBelow(300);
  for (let session = 0; session < sessions; session++) {
    for (let atMs = 0; atMs < untilMs; atMs += 1 + random.nextBelow(pauseMaxMs)) {
      const f = drawFunction(random);
      operations.push({ session, atMs, f, key: `k${random.nextBelow(keys)}` });
    }
  }
  return sortByTimeAndSession(operations);
}

function drawFunction(random: RandomStream): HistoryFunction {
  let remaining = random.nextBelow(FUNCTION_WEIGHTS.reduce((sum, weight) => sum + weight, 0));
  for (const [i, f] of FUNCTIONS.entries()) {
    remaining -= FUNCTION_WEIGHTS[i]!;
    if (remaining < 0) return f;
  }
  return "get";
}

/**
 * Checks linearizability, availability during the data centre partition, liveness, and that no
 * process failed unexpectedly.
 */
export function checkRegisterRun(run: ClusterRun, plan: ClusterPlan): RunVerdict {
  const { world, history, auditMs, answers } = run;
  const duringPartition = countRequestsInPartition(history, plan);
  // If this buggify site fired, voters dropped their per-client deduplication state, and may reject
  // the retry of a request that was already applied.
  const hasDroppedClients = "buggify consensus forgets clients" in world.probes.marks();
  const verdicts = [
    checkCasLinearizability(history),
    checkPartitionAvailability(hasDroppedClients ? { asked: 0, answered: 0 } : duringPartition),
    checkRequestLiveness(history, auditMs),
    checkProcessErrors(world),
  ];
  const counts: Counts = {
    linearizable: countLinearizableKeys(history, STATES_MAX),
    // The requests sent (`asked`) and successful (`answered`), by operation type.
    asked: countRequestsByType(history, plan.chaosMs),
    // The same counts for the other data centres while one is partitioned away.
    centreCut: duringPartition,
    retried: answers.filter(({ attempts }) => attempts > 1).length,
  };
  return { verdicts, counts };
}

/**
 * Checks that each key is linearizable as a register with compare-and-set. An inconclusive search
 * counts as a violation.
 */
export function checkCasLinearizability(history: readonly HistoryEvent[]): Verdict {
  const options = { model: "cas-register", statesMax: STATES_MAX } as const;
  const verdict = checkLinearizability(history, options);
  const unknown = verdict.undecided.map((key) => ({
    message:
      `key ${key}: the linearizability search was inconclusive ` +
      `after ${STATES_MAX} configurations`,
    key,
    events: [],
  }));
  return { ...verdict, violations: [...verdict.violations, ...unknown] };
}

/**
 * Counts the requests and responses of clients outside the partitioned data centre, during the
 * partition.
 */
function countRequestsInPartition(
  history: readonly HistoryEvent[],
  plan: ClusterPlan,
): RequestCounts {
  const { ringNodes } = plan.shape;
  const cut = plan.faults.find(isDcPartition);
  const dc = ringNodes.find(({ id }) => cut?.group.includes(id) === true)?.dc;
  const requests = listRequests(history, ({ session, time }) => {
    const clientDc = getSessionDc(plan, Number(session?.slice(1)));
    const sinceMs = time / 1e6 - PARTITION_START_MS;
    const isWithin = sinceMs >= 0 && sinceMs < PARTITION_DURATION_MS;
    return dc !== undefined && clientDc !== undefined && clientDc !== dc && isWithin;
  });
  return countSuccessfulRequests(requests);
}

function checkPartitionAvailability({ asked, answered }: RequestCounts): Verdict {
  const message =
    `while one data centre was partitioned, only ${answered} of ${asked} requests in the other ` +
    "data centres succeeded";
  const holds = asked === 0 || divideOrZero(answered, asked) >= AVAILABILITY_MIN;
  return checkScenarioClaims("availability", asked, [{ holds, message }]);
}

function isDcPartition(fault: SimulatedFault): fault is PartitionFault {
  return (
    fault.kind === "partition" &&
    fault.atMs === PARTITION_START_MS &&
    fault.forMs === PARTITION_DURATION_MS
  );
}

/** Counts the requests and responses during the chaos phase, by operation type. */
function countRequestsByType(history: readonly HistoryEvent[], chaosMs: number): Counts {
  const byFunction = FUNCTIONS.map((f) => {
    const requests = listRequests(history, (it) => it.f === f && it.time < chaosMs * 1e6);
    return [f, countSuccessfulRequests(requests)] as const;
  });
  return Object.fromEntries(byFunction);
}

export const linearizable = createClusterScenario({
  name: "linearizable",
  description: "compare-and-set registers replicated by consensus, during crashes and a disk loss",
  bugs: {
    "consensus-amnesia-votes": "a voter that lost its disk votes again immediately",
    "consensus-does-doubtful": "an operation that may already have been applied is applied again",
    "consensus-early-answer": "a voter responds before its vote is on disk",
    "consensus-minority": "one vote fewer than a majority is accepted",
    "consensus-no-promise": "a voter forgets the ballots that it has promised",
    "consensus-retry-twice": "a retried operation is applied twice",
    "consensus-stale-get": "a get returns the newest value among a minority of voters",
  },
  // Labels passed to `probes.mark`. They count requests that fail because the outcome of an earlier
  // attempt may have been evicted, and attempts that arrive after their client has closed the
  // request.
  marks: ["consensus may have forgotten a request", "consensus request was over"],
  // The settings and fault limits within which the checked guarantees hold.
  envelope: { diskLosses: 1, membershipChanges: 0 },
  draw,
  check: checkRegisterRun,
  computeMetrics: computeScenarioMetrics,
});
