// Scenario: gets, puts, deletes and compare-and-sets on a linearizable keyspace, through any
// coordinator, while nodes are cut off, die and lose power, and one loses its disk.
//
// If all nodes are voters, the disk is lost at the worst moment. A minority of voters is cut off
// while the others decide on a put. One of these loses its disk, and can then only reach the
// minority, which has missed the put. Together they are a majority, but must not decide as one.
//
// Half of the seeds have voters in three data centres. One of these is cut off for three seconds
// without other faults. The others have a majority of each key's replicas, so their clients must be
// answered as usual.
//
// Each key must be linearizable as a register with compare-and-set; an undecided key counts as a
// violation. Since a store that refuses everything would be linearizable, answers are counted too.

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

/** The maximum number of configurations per key in the search. */
const STATES_MAX = 4_000_000;
const FUNCTIONS: readonly HistoryFunction[] = ["get", "put", "cas", "delete"];
/** The number of operations of each kind among twenty. */
const FUNCTION_WEIGHTS: readonly number[] = [8, 5, 6, 1];
/** The end of the story of the lost disk. Its sessions have no other operations. */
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
/** By then a node that was down has returned, and can vote again. */
const CALM_BEFORE_CUT_MS = 2500;
const ANSWERED_SHARE = 0.99;
/** Shorter runs have no partition. */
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
      // A linearizable keyspace accepts no consistency level.
      ask: { read: {}, write: {}, mode: READ_MODE },
      timeoutMs: 3000,
      attemptTimeoutMs: 300 + shape.nextBelow(700),
      valueBytes: 16 + shape.nextBelow(200),
    },
  };
}

/** Places the nodes in one data centre, or in three by turns. */
function placed(ids: readonly string[], centres: number): RingNode[] {
  return ids.map((id, i) => ({ id, capacity: 1, rack: id, dc: `dc${1 + (i % centres)}` }));
}

function isSpread(nodes: readonly RingNode[]): boolean {
  return nodes.some(({ dc }) => dc !== nodes[0]!.dc);
}

/** The voters of a key in each data centre. Any two of three data centres have a majority. */
function votersOf(nodes: readonly RingNode[], n: number): ReplicationRule {
  const centres = Map.groupBy(nodes.slice(0, n), ({ dc }) => dc);
  return Object.fromEntries([...centres].map(([dc, { length }]) => [dc, length]));
}

function lossOf(node: string, atMs: number, forMsMax: number): SimulatedFault {
  return { kind: "disk-loss", node, atMs, forMs: Math.min(300, forMsMax) };
}

/** A minority is cut off until 1.6 s. Another node loses its disk, and the rest is cut off. */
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

/** The partition of the data centre, and the faults that are not too close to it. */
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

/** Judges linearizability, the answers during the partition, and the promises of every run. */
export function judgeRegisters(run: ClusterRun, plan: ClusterPlan): RunVerdict {
  const { world, history, auditMs, answers } = run;
  const inCut = askedInCut(history, plan);
  // A deliberately forgotten client may be refused a retry of a request that was already applied.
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

/** Each key must be linearizable as a register with compare-and-set, and be decided. */
export function judgeOrder(history: readonly HistoryEvent[]): Verdict {
  const options = { model: "cas-register", statesMax: STATES_MAX } as const;
  const verdict = checkLinearizability(history, options);
  const unknown = verdict.undecided.map((key) => ({
    message: `key ${key}: not decided within ${STATES_MAX} configurations`,
    key,
    events: [],
  }));
  return { ...verdict, violations: [...verdict.violations, ...unknown] };
}

/** The requests of clients in the other data centres during the partition, and their answers. */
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
  const message = `with a data centre cut off others had ${answered} answers of ${asked}`;
  const holds = asked === 0 || share(answered, asked) >= ANSWERED_SHARE;
  return judgeClaims("availability", asked, [{ holds, message }]);
}

function isCut(fault: SimulatedFault): fault is PartitionFault {
  return fault.kind === "partition" && fault.atMs === CUT_AT_MS && fault.forMs === CUT_FOR_MS;
}

/** The requests during the faults, by kind. */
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
  description: "registers with compare-and-set by consensus, during crashes and a disk loss",
  bugs: [
    { name: "consensus-amnesia-votes", description: "a voter that lost its disk votes at once" },
    {
      name: "consensus-does-doubtful",
      description: "an operation that may have been applied is applied again",
    },
    { name: "consensus-early-answer", description: "a voter answers before its disk has the vote" },
    { name: "consensus-minority", description: "one vote less than a majority is enough" },
    { name: "consensus-no-promise", description: "a voter forgets its promises" },
    { name: "consensus-retry-twice", description: "a retry is applied again" },
    { name: "consensus-stale-get", description: "a get returns the newest value of a minority" },
  ],
  marks: ["consensus may have forgotten a request", "consensus request was over"],
  envelope: { diskLosses: 1, membershipChanges: 0 },
  draw,
  judge: judgeRegisters,
  figures: registerFigures,
});
