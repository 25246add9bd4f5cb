// Scenario: a day of traffic, compressed into one run, on an autoscaling cluster (ownership/), with
// light faults.
//
// Machines are started when the autoscaler requests them, and lose their data when it stops them.
// The cluster's guarantees are checked as in any scenario, and the scaling decisions by
// checkers/scaling.ts.

import type { ClusterNode } from "../../node.ts";
import type { NodeEvent, NodeParts } from "../../node-parts.ts";
import {
  type AutoscaleSettings,
  createAutoscale,
  type Provider,
  type Wish,
} from "../../ownership/autoscale-settings.ts";
import { encodeOwnership, getActiveRings } from "../../ownership/ownership.ts";
import type { RingNode } from "../../ring/nodes.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { checkDvvRun } from "../checkers/guarantees.ts";
import {
  checkAutoscaling,
  computeScalingMetrics,
  countScalingEvents,
  type LoadSample,
  type ObservedDay,
  type ObservedPlan,
} from "../checkers/scaling.ts";
import { createClusterScenario } from "../cluster/cluster-scenario.ts";
import { drawOperations, OPERATIONS_PER_SEC } from "../cluster/draw-operations.ts";
import type { ClusterExtension } from "../cluster/machines.ts";
import {
  type ClusterPlan,
  createShape,
  placeInOneDc,
  planClusterRing,
  type SimulatedCluster,
} from "../cluster/plan.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawFaults } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";
import type { World } from "../world/world.ts";

const KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "one-way", "slow-node", "kill", "power-loss", "clock-jump"] as const),
];

const FAULTS = 12;
const NODES_MIN = 3;
const NODES_MAX = 8;
/** The number of nodes needed at the peak. */
const PEAK_NODES = 7;
/** The number of machines; each is used once. */
const MACHINES = 24;
const PARTITIONS = 32;

interface DayPlan extends ClusterPlan {
  readonly settings: AutoscaleSettings;
  readonly pool: readonly RingNode[];
}

function draw(random: RandomStream, virtualMs: number): DayPlan {
  const nodes = drawNodes(random.split("nodes"), MACHINES);
  const machines = placeInOneDc(nodes.map(({ id }) => id));
  const initialNodes = machines.slice(0, NODES_MIN);
  const baseShape = drawShape(random.split("shape"), initialNodes);
  const day = new DailyLoad(random.split("day"));
  const operations = drawOperations(random.split("operations"), {
    untilMs: virtualMs,
    hasDeletes: true,
    hasScans: false,
  });
  const replicas = baseShape.keyspace.replicas.dc1!;
  // A request is counted by its coordinator, and by those of its replicas that are other nodes.
  const peakPerSecond = 0.85 * (1 + replicas) * day.computePeakRate(OPERATIONS_PER_SEC);
  return {
    nodes,
    chaosMs: virtualMs,
    pool: machines.slice(NODES_MIN),
    faults: drawFaults(random.split("faults"), {
      nodes: machines.slice(0, NODES_MAX).map(({ id }) => id),
      chaosMs: virtualMs,
      kinds: KINDS,
      // The maximum number of nodes that are down at once, and the mean time between faults.
      deadMax: 1,
      everyMs: virtualMs / FAULTS,
    }),
    operations: day.reschedule(operations, virtualMs),
    shape: { ...baseShape, ring: planClusterRing(baseShape, random.split("ring")) },
    settings: {
      min: NODES_MIN,
      max: NODES_MAX,
      requestsPerSecond: peakPerSecond / PEAK_NODES,
      // Scaled to a day of 24 hours, the autoscaler checks the load of the last 36 minutes every 6
      // minutes, and waits two hours after an addition.
      intervalMs: virtualMs / 240,
      smoothingMs: virtualMs / 40,
      coolDownMs: virtualMs / 12,
      // A started machine that is not in the ring after this time is stopped.
      graceMs: virtualMs / 12,
    },
  };
}

function drawShape(random: RandomStream, ringNodes: readonly RingNode[]): SimulatedCluster {
  const n = 2 + random.nextBelow(2);
  const write = 1 + random.nextBelow(n);
  return createShape(ringNodes, {
    partitions: PARTITIONS,
    keyspace: { replicas: { dc1: n } },
    requestSettings: {
      read: { count: n - write + 1 },
      write: { count: write },
      mode: { fanOut: "all", digests: true, repair: "background", hedge: false },
    },
    timeoutMs: 3000,
    attemptTimeoutMs: 300,
    antiEntropy: { intervalMs: 4000 },
  });
}

/** A point of the load curve: `at` is a fraction of the day, `level` a fraction of the peak. */
interface Point {
  readonly at: number;
  readonly level: number;
}

const STEPS = 1000;

/** A day of traffic: a night, a morning ramp, a peak, an evening decline, and a sudden spike. */
class DailyLoad {
  readonly #points: readonly Point[];
  /** The cumulative load up to each step of the day. */
  readonly #sums = new Float64Array(STEPS + 1);
  readonly #spike: { readonly at: number; readonly until: number; readonly level: number };

  constructor(random: RandomStream) {
    const drawBetween = (from: number, to: number): number =>
      from + (to - from) * random.nextDouble();
    const night = drawBetween(0.1, 0.2);
    const morning = drawBetween(0.12, 0.2);
    const evening = drawBetween(0.62, 0.7);
    this.#points = [
      { at: 0, level: night },
      { at: morning, level: night },
      { at: morning + drawBetween(0.12, 0.2), level: 1 },
      { at: drawBetween(0.45, 0.5), level: 1 },
      { at: evening, level: night },
      { at: 1, level: night },
    ];
    const at = drawBetween(0.74, 0.78);
    this.#spike = { at, until: at + 0.08, level: drawBetween(0.5, 0.8) };
    const sums = this.#sums;
    for (let i = 0; i < STEPS; i++) sums[i + 1] = sums[i]! + this.levelAt((i + 0.5) / STEPS);
  }

  /** Returns the load at this fraction of the day, as a fraction of the peak. */
  levelAt(dayFraction: number): number {
    const points = this.#points;
    const next = Math.max(
      1,
      points.findIndex(({ at }) => at >= dayFraction),
    );
    const a = points[next - 1]!;
    const b = points[next]!;
    const baseLevel = a.level + ((b.level - a.level) * (dayFraction - a.at)) / (b.at - a.at);
    const { at, until, level } = this.#spike;
    return dayFraction >= at && dayFraction < until ? Math.max(baseLevel, level) : baseLevel;
  }

  /** Returns the peak rate of a day with this mean rate. */
  computePeakRate(mean: number): number {
    return (mean * STEPS) / this.#sums[STEPS]!;
  }

  /** Reschedules evenly spaced operations to follow the load curve, preserving their order. */
  reschedule(operations: readonly PlannedOperation[], dayMs: number): PlannedOperation[] {
    const sums = this.#sums;
    const total = sums[STEPS]!;
    let step = 0;
    return operations.map((operation) => {
      const done = (operation.atMs / dayMs) * total;
      while (step < STEPS - 1 && sums[step + 1]! < done) step++;
      const dayFraction = (step + (done - sums[step]!) / (sums[step + 1]! - sums[step]!)) / STEPS;
      return { ...operation, atMs: Math.floor(dayFraction * dayMs) };
    });
  }
}

/** A requested machine starts after START_MIN_MS plus up to START_JITTER_MS. */
const START_MIN_MS = 100;
const START_JITTER_MS = 600;

interface PoolOptions {
  /** The initial ring. */
  readonly ring: Ring;
  /** The machines that can be started; each is used once. */
  readonly pool: readonly RingNode[];
  readonly settings: AutoscaleSettings;
  readonly sampleMs: number;
  readonly random: RandomStream;
}

/** Starts and stops machines for the autoscaler, and records changes of the ring. */
class MachinePool implements ClusterExtension {
  readonly standBy: readonly NodeId[];
  /** The options that every node gets. */
  readonly parts: Partial<NodeParts>;
  readonly plans: ObservedPlan[];
  readonly samples: LoadSample[] = [];
  /** Epochs for which nodes had different rings. */
  readonly conflictingEpochs = new Set<number>();
  readonly #options: PoolOptions;
  readonly #unused: RingNode[];
  readonly #ownershipByEpoch = new Map<number, string>();
  /** For each machine, the process at the last sample and its request count at that time. */
  readonly #counted = new Map<NodeId, { readonly node: ClusterNode; readonly requests: number }>();
  #world: World | undefined;
  #nodes: ReadonlyMap<NodeId, ClusterNode> = new Map();

  constructor(options: PoolOptions) {
    this.#options = options;
    const { ring, pool, settings } = options;
    this.#unused = [...pool];
    this.standBy = pool.map(({ id }) => id);
    this.plans = [{ atMs: 0, epoch: ring.epoch, step: "stable", ring }];
    const provider: Provider = {
      start: async (count, request) => this.#start(count, request),
      stop: async (node) => this.#world!.machines.get(node)!.switchOff(),
    };
    this.parts = { autoscale: { settings, provider } };
  }

  begin(world: World, nodes: ReadonlyMap<NodeId, ClusterNode>): void {
    this.#world = world;
    this.#nodes = nodes;
    this.#scheduleSample();
  }

  onEvent(node: NodeId, event: NodeEvent): void {
    // A plan is an assignment of keys to nodes, and its epoch is its version number.
    if (event.kind !== "plan") return;
    const { ownership } = this.#nodes.get(node)!;
    const { epoch, step } = ownership;
    const text = encodeOwnership(ownership);
    const known = this.#ownershipByEpoch.get(epoch);
    if (known !== undefined) {
      if (known !== text) this.conflictingEpochs.add(epoch);
      return;
    }
    this.#ownershipByEpoch.set(epoch, text);
    this.plans.push({
      atMs: this.#world!.nowMs,
      epoch,
      step,
      ring: getActiveRings(ownership).reads,
    });
  }

  /** Starts machines for the autoscaler, whose request lists the racks that need a new node. */
  #start(count: number, { racks }: Wish): readonly RingNode[] {
    const { random } = this.#options;
    const { scheduler, machines } = this.#world!;
    const started = this.#unused.splice(0, Math.min(count, racks.length));
    if (started.length === 0) throw new Error("the machine pool is exhausted");
    for (const { id } of started) {
      const delayMs = START_MIN_MS + random.nextBelow(START_JITTER_MS);
      scheduler.schedule(delayMs * 1000, () => machines.get(id)!.switchOn());
    }
    return started;
  }

  #scheduleSample(): void {
    const world = this.#world!;
    world.scheduler.schedule(this.#options.sampleMs * 1000, () => {
      let requests = 0;
      let hasRestart = false;
      for (const [id, node] of this.#nodes) {
        const before = this.#counted.get(id);
        const now = node.stats().requests;
        if (before !== undefined && before.node !== node) hasRestart = true;
        requests += now - (before?.node === node ? before.requests : 0);
        this.#counted.set(id, { node, requests: now });
      }
      const nodes = this.plans.at(-1)!.ring.nodes.length;
      this.samples.push({ atMs: world.nowMs, requests, nodes, hasRestart });
      this.#scheduleSample();
    });
  }
}

export const autoscale = createClusterScenario({
  name: "autoscale",
  description: "a day of traffic on a cluster that adds and removes nodes automatically",
  bugs: {
    "autoscale-no-hysteresis":
      "the autoscaler reacts to any deviation from the target load, without a cool-down",
    "autoscale-ignores-minimum": "the ring may shrink to one node",
    "autoscale-ends-at-once": "the autoscaler stops nodes before other nodes hold their data",
    "autoscale-sees-itself": "the autoscaler considers only the load of the node that it runs on",
    "two-scalers-act":
      "several nodes make scaling decisions, and change the ring without a compare-and-set",
  },
  // The coverage label of a node that has received all keys of its new partitions.
  marks: ["a node has all that it takes over"],
  // The fault limits within which the guarantees hold.
  envelope: { machinesDownAtOnce: 1, diskLosses: 0 },
  draw,
  createExtension: ({ shape, settings, pool }, random) => {
    const sampleMs = settings.intervalMs!;
    return new MachinePool({
      ring: shape.ring!,
      pool,
      settings,
      sampleMs,
      random: random.split("stage"),
    });
  },
  check: (run, { shape, settings, chaosMs }, { plans, samples, conflictingEpochs }) => {
    const day: ObservedDay = {
      plans,
      samples,
      conflictingEpochs,
      settings: createAutoscale(settings),
    };
    const verdicts = [...checkDvvRun(run, shape), ...checkAutoscaling(day)];
    return { verdicts, counts: countScalingEvents(day, chaosMs, run.transferred) };
  },
  computeMetrics: computeScalingMetrics,
});
