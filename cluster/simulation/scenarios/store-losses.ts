// Scenarios: nodes lose their disks (disk-loss), or bits on their disks flip (corruption),
// concurrently with requests and all other faults.
//
// Data loss is repeated, and affects as many nodes at a time as acknowledged writes can survive:
// W-1 replicas of a key, until each has recovered (loss-guard.ts). The guarantees are therefore the
// same as without data loss. In some seeds the losses are random; in others they are scripted for
// the worst moment:
//
//   unreachable    Writes reach a quorum while the other replicas are cut off. Then one node of the
//                  quorum loses its data, just when the other replicas return and the rest of the
//                  quorum is cut off. If it copies only from reachable nodes, it misses the writes.
//   in-flight A write reaches one replica immediately, some late, and the rest never. The first
//                  replica loses its disk, and restarts before the write arrives at the replicas
//                  from which it copies the lost data.
//   everywhere     The disks of most nodes are corrupted at once, each in the records of different
//                  keys. No store is intact, but no record is corrupt on all nodes.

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

/**
 * The workload for corrupting every disk. Each node needs many keys, and enough data that they are
 * not all in the log tails, which are never corrupted.
 */
const WIDE = { keys: 120, valueBytes: 4000 };

type DiskFault = Extract<SimulatedFault, { readonly kind: Loss }>;

/** Only one node is corrupted in each time slot, so that no two are down at the same time. */
const SLOT_MS = 300;

/**
 * The faults for each kind of loss. Corruption is injected while the node is down, so that the node
 * detects it at startup.
 */
const LOSE: Readonly<Record<Loss, Lose>> = {
  "disk-loss": (node, atMs, forMs) => [{ kind: "disk-loss", node, atMs, forMs }],
  corruption: (node, atMs, forMs) => [
    { kind: "kill", node, atMs, forMs },
    { kind: "corruption", node, atMs: atMs + forMs / 2, bits: 500 },
  ],
};

const BUGS: Scenario["bugs"] = [
  {
    name: "serves-while-rebuilding",
    description: "a replica that is still missing keys serves reads",
  },
  { name: "rebuilt-from-one", description: "a rebuild ends after copying from a single replica" },
  {
    name: "no-epochs",
    description: "a replica that lost its data keeps its actor id, and reuses counter values",
  },
];

const DAMAGE_BUGS: Scenario["bugs"] = [
  {
    name: "empty-store-is-whole",
    description: "a node that quarantined its corrupt store serves reads from the new, empty store",
  },
  { name: "sound-keys-given-up", description: "intact keys are not salvaged from a corrupt store" },
  { name: "damage-is-nothing", description: "a corrupt record is treated as absent" },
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
      // `requestMemory` is the number of request ids kept per key to detect retries.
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
    // Half of the remaining seeds have random losses, and half have the scripted worst cases.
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
  // Restart each corrupted node: a running node with its data in memory detects corruption late,
  // which would delay all later losses.
  const bySlot = new Map(losses.map((it) => [Math.floor(it.atMs / SLOT_MS), it as DiskFault]));
  const found = [...bySlot].flatMap(([slot, { node }]) => {
    return LOSE.corruption(node, slot * SLOT_MS, SLOT_MS / 2);
  });
  return [...others, ...found];
}

/** Returns the faults that make a replica lose its data and restart after `forMs`. */
type Lose = (node: NodeId, atMs: number, forMs: number) => readonly SimulatedFault[];

interface StoryParts {
  readonly nodes: readonly NodeId[];
  /** For each operation, the replicas of its key. */
  readonly holders: readonly (readonly NodeId[])[];
  /** The number of replicas that acknowledge a write. */
  readonly copies: number;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly lose: Lose;
}

/** The time between the starts of two scripts; each script takes less than this. */
const EVERY_MS = 7500;
/** How long the replicas outside the write quorum are partitioned away. */
const LACKING_MS = 1500;
/** How long the rest of the write quorum is partitioned away afterwards. */
const AWAY_MS = 5000;
const UNDER_WAY_MS = 100;
/**
 * The delay of a late write; shorter than the time after which a client tries another coordinator.
 */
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
/**
 * The time between two rounds of corruption. Stores recover faster than this, except for writes
 * made shortly before the previous round.
 */
const AGAIN_MS = 4000;

/** Corrupts the disks of most nodes repeatedly. Some nodes keep running, and others restart. */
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
    // The total duration of all rebuilds.
    msUntilWhole: 0,
  };
  /** The start time of each node's current rebuild. */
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
      // How many replicas may be missing data at once, until they have been rebuilt.
      lossesUntilWhole: "W-1 of the replicas of a key",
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
  "nodes repeatedly lose their disks and are rebuilt, while reads stay regular",
);

export const corruptionScenario = scenarioOf(
  "corruption",
  "bits flip on disks: the corruption is detected and repaired, and never returned to clients",
);
