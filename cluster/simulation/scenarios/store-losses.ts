// Scenarios: nodes lose their disks (disk-loss), or bits on their disks flip (corruption),
// concurrently with requests and all other faults.
//
// Data loss is repeated, and affects as many nodes at a time as acknowledged writes can survive:
// W-1 replicas of a key, until each has recovered (loss-guard.ts). The guarantees are therefore the
// same as without data loss. In some seeds the losses are random; in others they are scripted for
// the worst moment:
//
//  - Unreachable: writes reach a quorum while the other replicas are cut off. Then one node of the
//    quorum loses its data, just when the other replicas return and the rest of the quorum is cut
//    off. If it copies only from reachable nodes, it misses the writes.
//  - In flight: a write reaches one replica immediately, some late, and the rest never. The first
//    replica loses its disk, and restarts before the write arrives at the replicas from which it
//    copies the lost data.
//  - Everywhere: the disks of most nodes are corrupted at once, each in the records of different
//    keys. No store is intact, but no record is corrupt on all nodes.

import { positionOf } from "../../ring/position.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { divideOrZero } from "../checkers/claims.ts";
import { checkDvvRun } from "../checkers/guarantees.ts";
import { CLIENT_GRACE_MS, type ClusterRun } from "../cluster/cluster-run.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import { drawOperations } from "../cluster/draw-operations.ts";
import { BOOTSTRAP_END_MS } from "../cluster/loss-guard.ts";
import {
  type ClusterPlan,
  createShape,
  placeInThreeRacks,
  planClusterRing,
  sortFaultsByTime,
} from "../cluster/plan.ts";
import type { Counts } from "../outcome.ts";
import type { PlantedBugs, Scenario, ScenarioMetrics } from "../scenario.ts";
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
const LARGE_WORKLOAD = { keys: 120, valueBytes: 4000 };

type DiskFault = Extract<SimulatedFault, { readonly kind: Loss }>;

/** Only one node is corrupted in each time slot, so that no two are down at the same time. */
const SLOT_MS = 300;

/**
 * The faults for each kind of loss. Corruption is injected while the node is down, so that the node
 * detects it at startup.
 */
const LOSS_FAULTS: Readonly<Record<Loss, CreateLossFaults>> = {
  "disk-loss": (node, atMs, forMs) => [{ kind: "disk-loss", node, atMs, forMs }],
  corruption: (node, atMs, forMs) => [
    { kind: "kill", node, atMs, forMs },
    { kind: "corruption", node, atMs: atMs + forMs / 2, bits: 500 },
  ],
};

const BUGS: PlantedBugs = {
  "serves-while-rebuilding": "a replica that is still missing keys serves reads",
  "rebuilt-from-one": "a rebuild ends after copying from a single replica",
  "no-epochs": "a replica that lost its data keeps its actor id, and reuses counter values",
};

const DAMAGE_BUGS: PlantedBugs = {
  "empty-store-is-whole":
    "a node that quarantined its corrupt store serves reads from the new, empty store",
  "sound-keys-given-up": "intact keys are not salvaged from a corrupt store",
  "damage-is-nothing": "a corrupt record is treated as absent",
};

function createPlanGenerator(loss: Loss) {
  return (random: RandomStream, virtualMs: number): ClusterPlan => {
    const shapeRandom = random.split("shape");
    const nodes = drawNodes(random.split("nodes"), 3 + shapeRandom.nextBelow(4));
    const ids = nodes.map(({ id }) => id);
    const n = ids.length >= 5 && shapeRandom.nextBelow(2) === 0 ? 5 : 3;
    const majority = (n + 1) / 2;
    const write = shapeRandom.nextBelow(3) === 0 ? n : majority;
    const baseCluster = createShape(placeInThreeRacks(ids), {
      keyspace: { replicas: { dc1: n } },
      requestSettings: {
        read: { count: n - write + 1 },
        write: { count: write },
        mode: {
          fanOut: shapeRandom.nextBelow(2) === 0 ? "all" : "r",
          digests: shapeRandom.nextBelow(2) === 0,
          repair: shapeRandom.nextBelow(2) === 0 ? "background" : "off",
          hedge: false,
        },
      },
      timeoutMs: 1500,
      attemptTimeoutMs: 400,
      valueBytes: 500,
      antiEntropy: {
        intervalMs: 5000 + shapeRandom.nextBelow(10_000),
        // Scrubbing pauses for `restMs` between rounds.
        scrub: { bytesPerSecond: 1e6, restMs: 2000 },
      },
    });
    const ring = planClusterRing(baseCluster, random.split("ring"));
    const lists = new PreferenceLists(ring, baseCluster.keyspace.replicas);
    const isEverywhere = loss === "corruption" && shapeRandom.nextBelow(3) === 0;
    const operations = drawOperations(random.split("operations"), {
      untilMs: virtualMs + CLIENT_GRACE_MS,
      hasDeletes: true,
      hasScans: true,
      ...(isEverywhere ? { keys: LARGE_WORKLOAD.keys } : {}),
    });
    const holders = operations.map(({ key }) => lists.of(positionOf(Buffer.from(key))).nodes);
    const times = { fromMs: BOOTSTRAP_END_MS, untilMs: virtualMs };
    const plan = { nodes, chaosMs: virtualMs };
    if (isEverywhere) {
      const faults = drawDamageEverywhere(random.split("everywhere"), { nodes: ids, ...times });
      const { valueBytes } = LARGE_WORKLOAD;
      return { ...plan, faults, operations, shape: { ...baseCluster, ring, valueBytes } };
    }
    // Half of the remaining seeds have random losses, and half have the scripted worst cases.
    const faults =
      shapeRandom.nextBelow(2) === 0
        ? drawChaos(random.split("faults"), loss, ids, virtualMs)
        : drawScriptedLosses(random.split("stories"), {
            nodes: ids,
            holders,
            copies: write,
            ...times,
            createLossFaults: LOSS_FAULTS[loss],
          });
    return {
      ...plan,
      copies: write,
      faults: sortFaultsByTime(faults),
      operations,
      shape: { ...baseCluster, ring },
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
  const otherFaults = drawFaults(random.split("others"), {
    ...settings,
    kinds: KINDS,
    everyMs: 2500,
  });
  const losses = drawFaults(random.split("losses"), { ...settings, kinds: [loss], everyMs: 1000 });
  if (loss === "disk-loss") return [...otherFaults, ...losses];
  // Restart each corrupted node: a running node with its data in memory detects corruption late,
  // which would delay all later losses.
  const bySlot = new Map(losses.map((it) => [Math.floor(it.atMs / SLOT_MS), it as DiskFault]));
  const corruptions = [...bySlot].flatMap(([slot, { node }]) => {
    return LOSS_FAULTS.corruption(node, slot * SLOT_MS, SLOT_MS / 2);
  });
  return [...otherFaults, ...corruptions];
}

/** Returns the faults that make a replica lose its data and restart after `forMs`. */
type CreateLossFaults = (node: NodeId, atMs: number, forMs: number) => readonly SimulatedFault[];

interface LossScriptOptions {
  readonly nodes: readonly NodeId[];
  /** For each operation, the replicas of its key. */
  readonly holders: readonly (readonly NodeId[])[];
  /** The number of replicas that acknowledge a write. */
  readonly copies: number;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly createLossFaults: CreateLossFaults;
}

/** The time between the starts of two scripts; each script takes less than this. */
const SCRIPT_INTERVAL_MS = 7500;
/** How long the replicas outside the write quorum are partitioned away. */
const STALE_PARTITION_MS = 1500;
/** How long the rest of the write quorum is partitioned away afterwards. */
const QUORUM_PARTITION_MS = 5000;
const IN_FLIGHT_LOSS_DELAY_MS = 100;
/**
 * The delay of a late write; shorter than the time after which a client tries another coordinator.
 */
const WRITE_DELAY_MS = 350;
const LINK_DOWN_MS = 3000;

function drawScriptedLosses(random: RandomStream, options: LossScriptOptions): SimulatedFault[] {
  const { nodes, holders, copies, fromMs, untilMs, createLossFaults } = options;
  const faults: SimulatedFault[] = [];
  for (let atMs = fromMs; atMs + SCRIPT_INTERVAL_MS <= untilMs; atMs += SCRIPT_INTERVAL_MS) {
    const replicas = holders[random.nextBelow(holders.length)]!;
    const victim = replicas[0]!;
    const quorumPeers = replicas.slice(1, copies);
    const staleReplicas = replicas.slice(copies);
    const nonReplicas = nodes.filter((node) => !replicas.includes(node));
    const isInFlight = nonReplicas.length > 0 && random.nextBelow(2) === 0;
    const coordinator = nonReplicas[random.nextBelow(Math.max(1, nonReplicas.length))]!;
    const script = isInFlight
      ? createInFlightFaults(coordinator, quorumPeers, staleReplicas, atMs)
      : createUnreachableFaults(quorumPeers, staleReplicas, atMs);
    const loseAtMs = atMs + (isInFlight ? IN_FLIGHT_LOSS_DELAY_MS : STALE_PARTITION_MS - 100);
    faults.push(...script, ...createLossFaults(victim, loseAtMs, isInFlight ? 50 : 150));
  }
  return faults;
}

function createUnreachableFaults(
  quorumPeers: readonly NodeId[],
  staleReplicas: readonly NodeId[],
  atMs: number,
): SimulatedFault[] {
  if (staleReplicas.length === 0) return [];
  return [
    { kind: "partition", group: staleReplicas, atMs, forMs: STALE_PARTITION_MS },
    {
      kind: "partition",
      group: quorumPeers,
      atMs: atMs + STALE_PARTITION_MS,
      forMs: QUORUM_PARTITION_MS,
    },
  ];
}

function createInFlightFaults(
  from: NodeId,
  quorumPeers: readonly NodeId[],
  staleReplicas: readonly NodeId[],
  atMs: number,
): SimulatedFault[] {
  return [
    ...quorumPeers.map(
      (to): SimulatedFault => ({ kind: "clog", from, to, atMs, forMs: WRITE_DELAY_MS }),
    ),
    ...staleReplicas.map(
      (to): SimulatedFault => ({ kind: "one-way", from, to, atMs, forMs: LINK_DOWN_MS }),
    ),
  ];
}

const BITS_MAX = 60;
/**
 * The time between two rounds of corruption. Stores recover faster than this, except for writes
 * made shortly before the previous round.
 */
const CORRUPTION_INTERVAL_MS = 4000;

/**
 * Corrupts the disks of most nodes repeatedly, each in a different subset of the keys (`share`).
 * Some nodes keep running, and others restart.
 */
function drawDamageEverywhere(
  random: RandomStream,
  { nodes, fromMs, untilMs }: Pick<LossScriptOptions, "nodes" | "fromMs" | "untilMs">,
): SimulatedFault[] {
  const faults: SimulatedFault[] = [];
  for (
    let atMs = fromMs + CORRUPTION_INTERVAL_MS / 2;
    atMs < untilMs;
    atMs += CORRUPTION_INTERVAL_MS
  ) {
    for (const [i, node] of nodes.entries()) {
      if (random.nextBelow(5) === 0) continue;
      const bits = 1 + random.nextBelow(BITS_MAX);
      if (random.nextBelow(2) === 0) faults.push({ kind: "kill", node, atMs, forMs: 200 });
      faults.push({ kind: "corruption", node, atMs: atMs + 100, bits, share: [i, nodes.length] });
    }
  }
  return faults;
}

function collectCounts({ world }: ClusterRun): Counts {
  const counts = {
    losses: (world.counts.byKind()["disk-loss"] ?? 0) + (world.counts.byKind().corruption ?? 0),
    damageFound: 0,
    scrubFindings: 0,
    // Corrupt stores that were quarantined and replaced with empty stores.
    storesSetAside: 0,
    keysSalvaged: 0,
    rebuilds: 0,
    // Rebuilds that may have missed acknowledged writes, because too many replicas had lost data.
    uncertain: 0,
    // The keys and bytes that rebuilds copied from other replicas.
    keysTaken: 0,
    bytesTaken: 0,
    readsRefused: 0,
    // The total duration of all rebuilds.
    msUntilWhole: 0,
  };
  /** The start time of each node's current rebuild. */
  const rebuildStartsMs = new Map<NodeId, number>();
  for (const { node, event } of world.nodeEvents) {
    if (event.kind === "damage") counts.damageFound++;
    else if (event.kind === "scrub") counts.scrubFindings += event.findings;
    else if (event.kind === "store-set-aside") counts.storesSetAside++;
    else if (event.kind === "salvage") counts.keysSalvaged += event.keys;
    else if (event.kind !== "rebuild") continue;
    else if (event.phase === "begin")
      rebuildStartsMs.set(node, rebuildStartsMs.get(node) ?? event.atMs);
    else {
      const { keys, bytes, readsRefused, isCertain, atMs } = event;
      const sinceMs = rebuildStartsMs.get(node)!;
      rebuildStartsMs.delete(node);
      if (sinceMs < BOOTSTRAP_END_MS) continue;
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

function computeMetrics(counts: Counts): ScenarioMetrics {
  const { msUntilWhole = 0, rebuilds = 0, ...rest } = counts as Readonly<Record<string, number>>;
  return { ...rest, rebuilds, meanMsUntilWhole: Math.round(divideOrZero(msUntilWhole, rebuilds)) };
}

function createLossScenario(name: Loss, description: string): Scenario {
  return createClusterScenario({
    name,
    description,
    bugs: name === "corruption" ? { ...BUGS, ...DAMAGE_BUGS } : BUGS,
    // The settings and fault limits within which the checked guarantees hold.
    envelope: {
      machinesDownAtOnce: 2,
      // How many replicas may be missing data at once, until they have been rebuilt.
      lossesUntilWhole: "W-1 of the replicas of a key",
      membershipChanges: 0,
    },
    draw: createPlanGenerator(name),
    check: (run, { shape }) => ({ verdicts: checkDvvRun(run, shape), counts: collectCounts(run) }),
    computeMetrics,
  });
}

export const diskLoss = createLossScenario(
  "disk-loss",
  "nodes repeatedly lose their disks and are rebuilt, while reads stay regular",
);

export const corruptionScenario = createLossScenario(
  "corruption",
  "bits flip on disks: the corruption is detected and repaired, and never returned to clients",
);
