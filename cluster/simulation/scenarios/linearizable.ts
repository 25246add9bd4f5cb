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
import { READ_MODE } from "../../client/options.ts";
import { createKeyspace } from "../../keyspace.ts";
import type { ReplicationRule, RingNode } from "../../ring/ring.ts";
import type { RandomStream } from "../../runtime.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { clusterScenario, type RunVerdict } from "../cluster/cluster-scenario.ts";
import {
  byTime,
  byTimeAndSession,
  type ClusterPlan,
  dcOfSession,
  USUAL_CLUSTER,
} from "../cluster/plan.ts";
import { judgeClaims, share } from "../judges/claims.ts";
import {
  type AnswerCount,
  countAnswered,
  countKeyOrders,
  withAvailability,
} from "../judges/figures.ts";
import { judgeLiveness, judgeProcesses } from "../judges/liveness.ts";
import type { Counts } from "../outcome.ts";
import type { Figures, PlannedOperation } from "../scenario.ts";
import type { PartitionFault, SimulatedFault } from "../world/faults.ts";
import { drawFaults, USUAL_FAULTS } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

/** The maximum number of configurations that the linearizability search explores per key. */
const STATES_MAX = 4_000_000;
const FUNCTIONS: readonly HistoryFunction[] = ["get", "put", "cas", "delete"];
/** The relative frequency of each entry of FUNCTIONS, out of 20. */
const FUNCTION_WEIGHTS: readonly number[] = [8, 5, 6, 1];
/** The end of the scripted disk loss. The script's two sessions run no other operations. */
const STORY_MS = 5000;
const WRITER = 10;
const READER = 11;

const STORY_OPERATIONS: readonly PlannedOperation[] = [
  { session: WRITER, atMs: 900, f: "put", key: "decided" },
  ...[2000, 2300, 2600].map((atMs): PlannedOperation => {
    return { session: READER, atMs, f: "get", key: "decided" };
  }),
];

const CUT_AT_MS = 7000;
const CUT_FOR_MS = 3000;
/**
 * The fault-free time before the partition, in which a crashed node restarts and can vote again.
 */
const CALM_BEFORE_CUT_MS = 2500;
const ANSWERED_SHARE = 0.99;
/** Runs that end before this time have no data centre partition. */
const CUT_UNTIL_MS = CUT_AT_MS + CUT_FOR_MS;

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const shape = random.split("shape");
  const n = shape.nextBelow(2) === 0 ? 3 : 5;
  const nodes = drawNodes(shape, n + shape.nextBelow(3));
  const ids = nodes.map(({ id }) => id);
  const drawn = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    kinds: [...USUAL_FAULTS, "blackout", "clock-jump"],
    deadMax: 1 + shape.nextBelow(2),
    everyMs: 800 + shape.nextBelow(2000),
  });
  const ringNodes = placed(ids, random.split("places").nextBelow(2) === 0 ? 1 : 3);
  const lossAtMs = shape.nextBelow(virtualMs);
  const loss = lossOf(ids[shape.nextBelow(ids.length)]!, lossAtMs, virtualMs - lossAtMs);
  const isStory = ids.length === n && virtualMs > STORY_MS;
  const told = isStory ? [...storyFaults(ids), ...drawn.filter(isAfterStory)] : [...drawn, loss];
  const isCut = isSpread(ringNodes) && virtualMs > CUT_UNTIL_MS;
  const cutDc = `dc${1 + random.split("cut").nextBelow(3)}`;
  const faults = isCut ? withCut(told, ringNodes, cutDc) : told;
  const operations = [
    ...(isStory ? STORY_OPERATIONS : []),
    ...drawRegisterOperations(random.split("operations"), virtualMs),
  ];
  return {
    nodes,
    faults: byTime(faults),
    operations: byTimeAndSession(operations),
    chaosMs: virtualMs,
    shape: {
      ringNodes,
      ...USUAL_CLUSTER,
      keyspace: createKeyspace({
        name: "data",
        replicas: votersOf(ringNodes, n),
        conflicts: "linearizable",
      }),
      // A linearizable keyspace does not accept consistency levels.
      ask: { read: {}, write: {}, mode: READ_MODE },
      timeoutMs: 3000,
      attemptTimeoutMs: 300 + shape.nextBelow(700),
      valueBytes: 16 + shape.nextBelow(200),
    },
  };
}

/** Assigns the nodes to the given number of data centres, round-robin. */
function placed(ids: readonly string[], centres: number): RingNode[] {
  return ids.map((id, i) => ({ id, capacity: 1, rack: id, dc: `dc${1 + (i % centres)}` }));
}

function isSpread(nodes: readonly RingNode[]): boolean {
  return nodes.some(({ dc }) => dc !== nodes[0]!.dc);
}

/** Counts a key's voters in each data centre. Any two of three data centres hold a majority. */
function votersOf(nodes: readonly RingNode[], n: number): ReplicationRule {
  const centres = Map.groupBy(nodes.slice(0, n), ({ dc }) => dc);
  return Object.fromEntries([...centres].map(([dc, { length }]) => [dc, length]));
}

function lossOf(node: string, atMs: number, forMsMax: number): SimulatedFault {
  return { kind: "disk-loss", node, atMs, forMs: Math.min(300, forMsMax) };
}

/**
 * Returns the scripted faults: a minority is partitioned away until 1.6 s, another node loses its
 * disk, and the remaining nodes are partitioned away.
 */
function storyFaults(ids: readonly string[]): SimulatedFault[] {
  const minority = Math.floor(ids.length / 2);
  return [
    { kind: "partition", group: ids.slice(0, minority), atMs: 500, forMs: 1100 },
    { kind: "partition", group: ids.slice(minority + 1), atMs: 1390, forMs: STORY_MS - 1500 },
    lossOf(ids[minority]!, 1400, STORY_MS),
  ];
}

function isAfterStory({ atMs }: SimulatedFault): boolean {
  return atMs > STORY_MS;
}

/**
 * Adds the partition of data centre `dc`, and removes the faults that are too close to it in time.
 */
function withCut(
  faults: readonly SimulatedFault[],
  nodes: readonly RingNode[],
  dc: string,
): SimulatedFault[] {
  const group = nodes.filter((node) => node.dc === dc).map(({ id }) => id);
  const isFar = (fault: SimulatedFault): boolean => {
    const endMs = fault.atMs + ("forMs" in fault ? fault.forMs : 0);
    return endMs < CUT_AT_MS - CALM_BEFORE_CUT_MS || fault.atMs > CUT_UNTIL_MS;
  };
  return [
    ...faults.filter(isFar),
    { kind: "partition", group, atMs: CUT_AT_MS, forMs: CUT_FOR_MS },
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
  return byTimeAndSession(operations);
}

function drawFunction(random: RandomStream): HistoryFunction {
  let left = random.nextBelow(FUNCTION_WEIGHTS.reduce((sum, share) => sum + share, 0));
  for (const [i, f] of FUNCTIONS.entries()) {
    left -= FUNCTION_WEIGHTS[i]!;
    if (left < 0) return f;
  }
  return "get";
}

/**
 * Checks linearizability, availability during the data centre partition, liveness, and that no
 * process failed unexpectedly.
 */
export function judgeRegisters(run: ClusterRun, plan: ClusterPlan): RunVerdict {
  const { world, history, auditMs, answers } = run;
  const inCut = askedInCut(history, plan);
  // If this buggify site fired, voters dropped their per-client deduplication state, and may reject
  // the retry of a request that was already applied.
  const isForgetful = "buggify consensus forgets clients" in world.probes.marks();
  const verdicts = [
    judgeOrder(history),
    judgeCut(isForgetful ? { asked: 0, answered: 0 } : inCut),
    judgeLiveness(history, auditMs),
    judgeProcesses(world),
  ];
  const counts: Counts = {
    linearizable: { ...countKeyOrders(history, STATES_MAX) },
    asked: askedIn(history, plan.chaosMs),
    centreCut: { ...inCut },
    retried: answers.filter(({ attempts }) => attempts > 1).length,
  };
  return { verdicts, counts };
}

/**
 * Checks that each key is linearizable as a register with compare-and-set. An inconclusive search
 * counts as a violation.
 */
export function judgeOrder(history: readonly HistoryEvent[]): Verdict {
  const options = { model: "cas-register", statesMax: STATES_MAX } as const;
  const verdict = checkLinearizability(history, options);
  const unknown = verdict.undecided.map((key) => ({
    message: `key ${key}: the search was inconclusive after ${STATES_MAX} configurations`,
    key,
    events: [],
  }));
  return { ...verdict, violations: [...verdict.violations, ...unknown] };
}

/**
 * Counts the requests and responses of clients outside the partitioned data centre, during the
 * partition.
 */
function askedInCut(history: readonly HistoryEvent[], plan: ClusterPlan): AnswerCount {
  const { ringNodes } = plan.shape;
  const cut = plan.faults.find(isCut);
  const dc = ringNodes.find(({ id }) => cut?.group.includes(id) === true)?.dc;
  return countAnswered(history, ({ session, time }) => {
    const own = dcOfSession(plan, Number(session?.slice(1)));
    const sinceMs = time / 1e6 - CUT_AT_MS;
    const isWithin = sinceMs >= 0 && sinceMs < CUT_FOR_MS;
    return dc !== undefined && own !== undefined && own !== dc && isWithin;
  });
}

function judgeCut({ asked, answered }: AnswerCount): Verdict {
  const message =
    `while one data centre was partitioned, only ${answered} of ${asked} requests in the other ` +
    "data centres succeeded";
  const holds = asked === 0 || share(answered, asked) >= ANSWERED_SHARE;
  return judgeClaims("availability", asked, [{ holds, message }]);
}

function isCut(fault: SimulatedFault): fault is PartitionFault {
  return fault.kind === "partition" && fault.atMs === CUT_AT_MS && fault.forMs === CUT_FOR_MS;
}

/** Counts the requests and responses during the chaos phase, by operation type. */
function askedIn(history: readonly HistoryEvent[], chaosMs: number): Counts {
  const byFunction = FUNCTIONS.map((f) => {
    const asked = countAnswered(history, (it) => it.f === f && it.time < chaosMs * 1e6);
    return [f, { ...asked }] as const;
  });
  return Object.fromEntries(byFunction);
}

export function registerFigures(counts: Counts): Figures {
  const { linearizable: orders = {}, asked = {}, centreCut, retried = 0 } = counts;
  const byFunction = Object.entries(asked as unknown as Record<string, AnswerCount>);
  const rated = byFunction.map(([f, of]) => [f, { ...withAvailability(of) }] as const);
  return {
    linearizable: orders,
    asked: Object.fromEntries(rated),
    centreCut: { ...withAvailability(centreCut as unknown as AnswerCount) },
    retried,
  };
}

export const linearizable = clusterScenario({
  name: "linearizable",
  description: "compare-and-set registers replicated by consensus, during crashes and a disk loss",
  bugs: [
    {
      name: "consensus-amnesia-votes",
      description: "a voter that lost its disk votes again immediately",
    },
    {
      name: "consensus-does-doubtful",
      description: "an operation that may already have been applied is applied again",
    },
    { name: "consensus-early-answer", description: "a voter responds before its vote is on disk" },
    { name: "consensus-minority", description: "one vote fewer than a majority is accepted" },
    { name: "consensus-no-promise", description: "a voter forgets its promises" },
    { name: "consensus-retry-twice", description: "a retry is applied again" },
    {
      name: "consensus-stale-get",
      description: "a get returns the newest value among a minority of voters",
    },
  ],
  // Labels passed to `probes.mark`; the result reports how often each was reached.
  marks: ["consensus may have forgotten a request", "consensus request was over"],
  envelope: { diskLosses: 1, membershipChanges: 0 },
  draw,
  judge: judgeRegisters,
  figures: registerFigures,
});
