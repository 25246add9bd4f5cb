// Scenarios: nodes lose their disks (disk-loss), or bits on them change (corruption), during
// requests and all other faults.
//
// Losses are repeated, and affect as many nodes at a time as acknowledged writes can survive: W - 1
// holders of a key, until each has recovered (loss-guard.ts). So the promises are those of a
// cluster without losses. In some seeds losses are random, in others they come at the worst moment:
//
//   out of reach   Writes reach a quorum while the other replicas are cut off. Then one node of the
//                  quorum loses its data, just when the others return and the rest of the quorum is
//                  cut off. If it only copies from the nodes that it reaches, it misses the writes.
//   under way      A write reaches one replica at once, some late, and the others never. The first
//                  replica loses its disk, and returns before the write arrives at the replicas
//                  from which it copies the lost data.
//   everywhere     The disks of most nodes are damaged at once, each in records of other keys. No
//                  store is intact, but no record is damaged on all of them.

import { checkLostWrites } from "../../checking/lost-writes.ts";
import { checkRegular } from "../../checking/regular.ts";
import { checkSiblings } from "../../checking/siblings.ts";
import { createKeyspace } from "../../keyspace.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import { positionOf } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { ASK_AFTER_MS, type ClusterRun } from "../cluster/cluster-run.ts";
import { clusterScenario } from "../cluster/cluster-scenario.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import { FOUNDED_MS } from "../cluster/loss-guard.ts";
import {
  byTime,
  type ClusterPlan,
  isRegular,
  ringOfCluster,
  type SimulatedCluster,
  USUAL_CLUSTER,
} from "../cluster/plan.ts";
import { share } from "../judges/claims.ts";
import { judgeLiveness, judgeProcesses } from "../judges/liveness.ts";
import { judgeConvergence } from "../judges/promises.ts";
import type { Counts } from "../outcome.ts";
import type { Figures, Scenario } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";

type Loss = "disk-loss" | "corruption";

const KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "one-way", "clog", "slow-node", "slow-disk", "clock-jump"] as const),
  ...(["kill", "kill-in-write", "power-loss", "full-disk"] as const),
];

/** If every disk is damaged, each node needs many keys, and in more than the ends of logs. */
const WIDE = { keys: 120, valueBytes: 4000 };

type DiskFault = Extract<SimulatedFault, { readonly kind: Loss }>;

/** Only one node is damaged in each of these periods, so that no two are down at the same time. */
const SLOT_MS = 300;

/** Damage while a node is stopped is found when it starts. */
const LOSE: Readonly<Record<Loss, Lose>> = {
  "disk-loss": (node, atMs, forMs) => [{ kind: "disk-loss", node, atMs, forMs }],
  corruption: (node, atMs, forMs) => [
    { kind: "kill", node, atMs, forMs },
    { kind: "corruption", node, atMs: atMs + forMs / 2, bits: 500 },
  ],
};

const BUGS: Scenario["bugs"] = [
  { name: "serves-while-rebuilding", description: "a replica that lacks keys answers reads" },
  { name: "rebuilt-from-one", description: "a rebuild ends after copying from a single replica" },
  {
    name: "no-epochs",
    description: "a replica that lost its data keeps its actor id, and reuses numbers",
  },
];

const DAMAGE_BUGS: Scenario["bugs"] = [
  {
    name: "empty-store-is-whole",
    description: "a node that set its store aside answers reads from the empty one",
  },
  { name: "sound-keys-given-up", description: "nothing is read from a damaged store" },
  { name: "damage-is-nothing", description: "a damaged record is treated as absent" },
];

function drawOf(loss: Loss) {
  return (random: RandomStream, virtualMs: number): ClusterPlan => {
    const own = random.split("shape");
    const nodes = drawNodes(random.split("nodes"), 3 + own.nextBelow(4));
    const ids = nodes.map(({ id }) => id);
    const n = ids.length >= 5 && own.nextBelow(2) === 0 ? 5 : 3;
    const majority = (n + 1) / 2;
    const write = own.nextBelow(3) === 0 ? n : majority;
    const bare: SimulatedCluster = {
      ringNodes: ids.map((id, i) => ({ id, capacity: 1, rack: `r${i % 3}`, dc: "dc1" })),
      ...USUAL_CLUSTER,
      keyspace: createKeyspace({ name: "data", replicas: { dc1: n }, requestMemory: 64 }),
      ask: {
        read: { count: n - write + 1 },
        write: { count: write },
        mode: {
          fanOut: own.nextBelow(2) === 0 ? "all" : "r",
          digests: own.nextBelow(2) === 0,
          repair: own.nextBelow(2) === 0 ? "background" : "off",
          hedge: false,
        },
      },
      timeoutMs: 1500,
      attemptTimeoutMs: 400,
      valueBytes: 500,
      antiEntropy: {
        intervalMs: 5000 + own.nextBelow(10_000),
        confirmMs: 200,
        scrub: { bytesPerSecond: 1e6, restMs: 2000 },
      },
    };
    const ring = ringOfCluster(bare, random.split("ring"));
    const lists = new PreferenceLists(ring, bare.keyspace.replicas);
    const isEverywhere = loss === "corruption" && own.nextBelow(3) === 0;
    const operations = drawOperations(random.split("operations"), {
      untilMs: virtualMs + ASK_AFTER_MS,
      hasDeletes: true,
      hasScans: true,
      ...(isEverywhere ? { keys: WIDE.keys } : {}),
    });
    const holders = operations.map(({ key }) => lists.of(positionOf(Buffer.from(key))).nodes);
    const times = { fromMs: FOUNDED_MS, untilMs: virtualMs };
    const plan = { nodes, chaosMs: virtualMs };
    if (isEverywhere) {
      const faults = drawDamageEverywhere(random.split("everywhere"), { nodes: ids, ...times });
      const { valueBytes } = WIDE;
      return { ...plan, faults, operations, shape: { ...bare, ring, valueBytes } };
    }
    // Half of the other seeds have random losses, the rest have the worst cases.
    const faults =
      own.nextBelow(2) === 0
        ? drawChaos(random.split("faults"), loss, ids, virtualMs)
        : drawLossStories(random.split("stories"), {
            nodes: ids,
            holders,
            copies: write,
            ...times,
            lose: LOSE[loss],
          });
    return {
      ...plan,
      copies: write,
      faults: byTime(faults),
      operations,
      shape: { ...bare, ring },
    };
  };
}

function drawChaos(
  random: RandomStream,
  loss: Loss,
  nodes: readonly NodeId[],
  chaosMs: number,
): SimulatedFault[] {
  const settings = { nodes, chaosMs, deadMax: 1 };
  const others = drawFaults(random.split("others"), { ...settings, kinds: KINDS, everyMs: 2500 });
  const losses = drawFaults(random.split("losses"), { ...settings, kinds: [loss], everyMs: 1000 });
  if (loss === "disk-loss") return [...others, ...losses];
  // A node that has its data in memory finds damage late, which would delay all later losses.
  const bySlot = new Map(losses.map((it) => [Math.floor(it.atMs / SLOT_MS), it as DiskFault]));
  const found = [...bySlot].flatMap(([slot, { node }]) => {
    return LOSE.corruption(node, slot * SLOT_MS, SLOT_MS / 2);
  });
  return [...others, ...found];
}

/** Makes a replica lose its data, and return after `forMs`. */
type Lose = (node: NodeId, atMs: number, forMs: number) => readonly SimulatedFault[];

interface StoryParts {
  readonly nodes: readonly NodeId[];
  /** The holders of the key of each operation. */
  readonly holders: readonly (readonly NodeId[])[];
  /** The number of replicas that acknowledge a write. */
  readonly copies: number;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly lose: Lose;
}

/** The time between the beginnings of two stories; each takes less. */
const EVERY_MS = 7500;
const LACKING_MS = 1500;
const AWAY_MS = 5000;
const UNDER_WAY_MS = 100;
/** Less than the time after which a client asks another coordinator. */
const LATE_MS = 350;
const NEVER_MS = 3000;

function drawLossStories(random: RandomStream, parts: StoryParts): SimulatedFault[] {
  const { nodes, holders, copies, fromMs, untilMs, lose } = parts;
  const faults: SimulatedFault[] = [];
  for (let atMs = fromMs; atMs + EVERY_MS <= untilMs; atMs += EVERY_MS) {
    const of = holders[random.nextBelow(holders.length)]!;
    const loser = of[0]!;
    const keepers = of.slice(1, copies);
    const lacking = of.slice(copies);
    const strangers = nodes.filter((node) => !of.includes(node));
    const isUnderWay = strangers.length > 0 && random.nextBelow(2) === 0;
    const coordinator = strangers[random.nextBelow(Math.max(1, strangers.length))]!;
    const story = isUnderWay
      ? underWay(coordinator, keepers, lacking, atMs)
      : outOfReach(keepers, lacking, atMs);
    const loseAtMs = atMs + (isUnderWay ? UNDER_WAY_MS : LACKING_MS - 100);
    faults.push(...story, ...lose(loser, loseAtMs, isUnderWay ? 50 : 150));
  }
  return faults;
}

function outOfReach(
  keepers: readonly NodeId[],
  lacking: readonly NodeId[],
  atMs: number,
): SimulatedFault[] {
  if (lacking.length === 0) return [];
  return [
    { kind: "partition", group: lacking, atMs, forMs: LACKING_MS },
    { kind: "partition", group: keepers, atMs: atMs + LACKING_MS, forMs: AWAY_MS },
  ];
}

function underWay(
  from: NodeId,
  keepers: readonly NodeId[],
  lacking: readonly NodeId[],
  atMs: number,
): SimulatedFault[] {
  return [
    ...keepers.map((to): SimulatedFault => ({ kind: "clog", from, to, atMs, forMs: LATE_MS })),
    ...lacking.map((to): SimulatedFault => ({ kind: "one-way", from, to, atMs, forMs: NEVER_MS })),
  ];
}

const BITS_MAX = 60;
/** Stores recover in less time, except for writes shortly before the last damage. */
const AGAIN_MS = 4000;

/** Damages the disks of most nodes repeatedly. Some nodes keep running, others restart. */
function drawDamageEverywhere(
  random: RandomStream,
  { nodes, fromMs, untilMs }: Pick<StoryParts, "nodes" | "fromMs" | "untilMs">,
): SimulatedFault[] {
  const faults: SimulatedFault[] = [];
  for (let atMs = fromMs + AGAIN_MS / 2; atMs < untilMs; atMs += AGAIN_MS) {
    for (const [i, node] of nodes.entries()) {
      if (random.nextBelow(5) === 0) continue;
      const bits = 1 + random.nextBelow(BITS_MAX);
      if (random.nextBelow(2) === 0) faults.push({ kind: "kill", node, atMs, forMs: 200 });
      faults.push({ kind: "corruption", node, atMs: atMs + 100, bits, share: [i, nodes.length] });
    }
  }
  return faults;
}

function countsOf({ world }: ClusterRun): Counts {
  const counts = {
    losses: (world.counts.byKind()["disk-loss"] ?? 0) + (world.counts.byKind().corruption ?? 0),
    damageFound: 0,
    scrubFindings: 0,
    storesSetAside: 0,
    keysSalvaged: 0,
    rebuilds: 0,
    uncertain: 0,
    keysTaken: 0,
    bytesTaken: 0,
    readsRefused: 0,
    msUntilWhole: 0,
  };
  /** The time since which each node is incomplete. */
  const lacking = new Map<NodeId, number>();
  for (const { node, event } of world.nodeEvents) {
    if (event.kind === "damage") counts.damageFound++;
    else if (event.kind === "scrub") counts.scrubFindings += event.findings;
    else if (event.kind === "store-set-aside") counts.storesSetAside++;
    else if (event.kind === "salvage") counts.keysSalvaged += event.keys;
    else if (event.kind !== "rebuild") continue;
    else if (event.phase === "begin") lacking.set(node, lacking.get(node) ?? event.atMs);
    else {
      const { keys, bytes, readsRefused, isCertain, atMs } = event;
      const sinceMs = lacking.get(node)!;
      lacking.delete(node);
      if (sinceMs < FOUNDED_MS) continue;
      counts.rebuilds++;
      counts.uncertain += isCertain ? 0 : 1;
      counts.keysTaken += keys;
      counts.bytesTaken += bytes;
      counts.readsRefused += readsRefused;
      counts.msUntilWhole += atMs - sinceMs;
    }
  }
  return counts;
}

function figures(counts: Counts): Figures {
  const { msUntilWhole = 0, rebuilds = 0, ...rest } = counts as Readonly<Record<string, number>>;
  return { ...rest, rebuilds, meanMsUntilWhole: Math.round(share(msUntilWhole, rebuilds)) };
}

function scenarioOf(name: Loss, description: string): Scenario {
  return clusterScenario({
    name,
    description,
    bugs: name === "corruption" ? [...BUGS, ...DAMAGE_BUGS] : BUGS,
    envelope: {
      machinesDownAtOnce: 2,
      lossesUntilWhole: "W-1 of the holders of a key",
      membershipChanges: 0,
    },
    draw: drawOf(name),
    judge: (run, { shape }) => {
      const { history, final, world, auditMs } = run;
      const verdicts = [
        checkLostWrites(history, { conflicts: "siblings", final }),
        checkSiblings(history, { final }),
        ...(isRegular(shape) ? [checkRegular(history, { values: "siblings" })] : []),
        judgeConvergence(run),
        judgeLiveness(history, auditMs),
        judgeProcesses(world),
      ];
      return { verdicts, counts: countsOf(run) };
    },
    figures,
  });
}

export const diskLoss = scenarioOf(
  "disk-loss",
  "nodes lose their disks repeatedly and are refilled, while reads stay regular",
);

export const corruptionScenario = scenarioOf(
  "corruption",
  "bits on disks change: the damage is found and repaired, and never returned to clients",
);
