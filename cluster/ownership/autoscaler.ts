// Adds nodes to the cluster and removes them, according to their load.
//
// Every `intervalMs`, each node:
//  1. Measures its load.
//  2. Reports the load to the steward, the node that leads ring changes (steward.ts). The steward
//     makes the scaling decisions (`Scaler`).
//
// Invariants:
//  I1. A node accepts its dismissal only while it is not in the ring. Afterwards it never becomes
//      ready to take over data.

import path from "node:path";
import { EngineError } from "../../engines/errors.ts";
import { ClusterError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import { computeMaxReplicas } from "../keyspace.ts";
import { repeat, SoleTask } from "../periodic.ts";
import type { RingNode } from "../ring/nodes.ts";
import type { NodeClock, NodeId, NodeProbes, Runtime } from "../runtime.ts";
import { readStateFile, writeStateFile } from "../state-file.ts";
import {
  type AutoscaleEvent,
  type CapacityNeed,
  chooseRacks,
  type Decision,
  decideScaling,
  decodeLoadMessage,
  encodeLoadMessage,
  type LoadReport,
} from "./autoscale-decision.ts";
import {
  type Autoscale,
  type AutoscaleSettings,
  createAutoscale,
  type Provider,
} from "./autoscale-settings.ts";
import { planChange } from "./change-plan.ts";
import { MachinePool, type MachinesParts } from "./machines.ts";
import { listRingNodes, type Ownership, type RingChange } from "./ownership.ts";
import { findSteward } from "./steward.ts";

/** These settings must be the same on all nodes. */
export interface AutoscaleParts {
  readonly settings: AutoscaleSettings;
  readonly provider: Provider;
}

interface AutoscalerParts extends Omit<ScalerParts, "settings" | "dismiss">, AutoscaleParts {
  readonly cluster: string;
  /** The folder of the file that records a dismissal. */
  readonly dir: string;
  readonly isUp: (node: NodeId) => boolean;
  /** Sends a message to another node; never called with this node's id. */
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

/**
 * A dismissal is a node's promise to take over no more data, so that it can be terminated. The
 * promise is durable, since the node may restart before it is terminated.
 */
const DISMISSAL_FILE = "DISMISSED";
const DISMISSAL = "the dismissal marker";
/** A load report expires after this many intervals. */
const REPORT_EXPIRY_INTERVALS = 3;
/**
 * Planted bugs that let every voter (a node that votes on ring changes) make scaling decisions. The
 * first bug alone is harmless, as the ring is changed by compare-and-set.
 */
const ALL_VOTERS_DECIDE_BUGS = ["autoscale-all-decide", "two-scalers-act"];

export class Autoscaler {
  readonly #parts: AutoscalerParts;
  readonly #settings: Autoscale;
  readonly #rate: SlidingRate;
  readonly #dismissalFile: string;
  readonly #scaler: Scaler;
  readonly #reports = new Map<NodeId, { readonly atMs: number; readonly report: LoadReport }>();
  /** Whether this node has promised to take over no more data (I1). */
  isDismissed: boolean;
  readonly #deciding: SoleTask;
  #cancelTimer: (() => void) | undefined;

  /** Throws ClusterError CLUSTER_SETTINGS, and EngineError. */
  constructor(parts: AutoscalerParts) {
    this.#parts = parts;
    const { runtime, dir, cluster, send } = parts;
    const settings = applyPlantedBugs(createAutoscale(parts.settings), runtime.probes);
    this.#settings = settings;
    this.#deciding = new SoleTask(parts.watch);
    this.#rate = new SlidingRate(runtime.clock, settings.smoothingMs);
    this.#dismissalFile = path.join(dir, DISMISSAL_FILE);
    this.isDismissed = readStateFile(runtime.files, this.#dismissalFile, DISMISSAL) !== undefined;
    const dismiss = (node: NodeId): void =>
      send(node, encodeLoadMessage({ kind: "dismiss", cluster }));
    this.#scaler = new Scaler({ ...parts, settings, dismiss });
  }

  start(): void {
    const { timers } = this.#parts.runtime;
    this.#cancelTimer = repeat(timers, this.#settings.intervalMs, () => this.#tick());
  }

  stop(): void {
    this.#cancelTimer?.();
  }

  /** Called when the ring or its step has changed. */
  adopt(): void {
    this.#scaler.adopt();
  }

  /** @throws ClusterError CLUSTER_MESSAGE */
  receive(from: NodeId, payload: Uint8Array): void {
    const message = decodeLoadMessage(payload);
    if (message.cluster !== this.#parts.cluster) return;
    if (message.kind === "report") this.#recordReport(from, message);
    else this.#acceptDismissal();
  }

  #acceptDismissal(): void {
    const { runtime, node } = this.#parts;
    if (this.isDismissed || listRingNodes(node.ownership).includes(runtime.nodeId)) return;
    try {
      writeStateFile(runtime.files, this.#dismissalFile, DISMISSAL, new Uint8Array(0));
      this.isDismissed = true;
    } catch (error) {
      // The steward will repeat the dismissal.
      if (!(error instanceof EngineError)) throw error;
    }
  }

  #recordReport(node: NodeId, received: LoadReport): void {
    const ignoresOtherNodes = this.#parts.runtime.probes.isPlanted("autoscale-sees-itself");
    const isOther = node !== this.#parts.runtime.nodeId;
    const report = ignoresOtherNodes && isOther ? { ...received, requestsPerSecond: 0 } : received;
    this.#reports.set(node, { atMs: this.#parts.runtime.clock.nowMs(), report });
  }

  #tick(): void {
    const { runtime, cluster, node, send } = this.#parts;
    const { requests, storedBytes, hints } = node.stats();
    const requestsPerSecond = this.#rate.sample(requests);
    const dismissalState = this.isDismissed ? (hints.pending === 0 ? "done" : "dismissed") : "open";
    const report = {
      kind: "report",
      cluster,
      requestsPerSecond,
      storedBytes,
      dismissalState,
    } as const;
    const stewards = this.#listStewards();
    for (const steward of stewards) {
      if (steward === runtime.nodeId) this.#recordReport(steward, report);
      else send(steward, encodeLoadMessage(report));
    }
    if (stewards.includes(runtime.nodeId)) this.#decide();
    else this.#scaler.reset();
  }

  /** Returns at most one node, unless a planted bug lets every voter decide. */
  #listStewards(): readonly NodeId[] {
    const { runtime, node, isUp } = this.#parts;
    const { probes, nodeId } = runtime;
    const isBugPlanted = ALL_VOTERS_DECIDE_BUGS.some((bug) => probes.isPlanted(bug));
    if (isBugPlanted) return node.ownership.voters;
    const steward = findSteward(node.ownership, nodeId, isUp);
    return steward === undefined ? [] : [steward];
  }

  #decide(): void {
    const { ownership } = this.#parts.node;
    this.#deciding.runIfIdle(() => this.#scaler.evaluate(ownership, this.#collectRecentReports()));
  }

  #collectRecentReports(): Map<NodeId, LoadReport> {
    const cutoffMs =
      this.#parts.runtime.clock.nowMs() - REPORT_EXPIRY_INTERVALS * this.#settings.intervalMs;
    const recent = new Map<NodeId, LoadReport>();
    for (const [node, { atMs, report }] of this.#reports) {
      if (atMs > cutoffMs) recent.set(node, report);
      else this.#reports.delete(node);
    }
    return recent;
  }
}

/** Applies planted bugs to the settings. */
function applyPlantedBugs(settings: Autoscale, probes: NodeProbes): Autoscale {
  if (probes.isPlanted("autoscale-ignores-minimum")) return { ...settings, min: 1 };
  if (!probes.isPlanted("autoscale-no-hysteresis")) return settings;
  return { ...settings, tolerance: 0, coolDownMs: 0 };
}

// Decides whether to add or remove nodes, and carries out the decision. Runs on the steward only.
//
// Steps of each evaluation:
//  1. While the ring is changing, nothing else is decided. The change is abandoned if, after
//     `graceMs`, it is still waiting for a joining node that does not report or was dismissed.
//  2. Machines that are not in the ring are dismissed and stopped (machines.ts).
//  3. The size of each data centre is decided (autoscale-decision.ts).
//  4. To add nodes, machines are started. Once each has either reported or is overdue, the machines
//     that have reported join in one ring change.
//  5. To remove a node, a ring change takes it out of the ring and moves its data to other nodes.
//
// Invariants:
//  I2. A change is planned from the ring for which it was decided, and started by one
//      compare-and-set in the ownership register (plan-register.ts). So if two nodes both act as
//      steward, one fails and decides again.

/** The parts of a node that its autoscaler uses. */
interface ScaledNode {
  readonly ownership: Ownership;
  stats(): {
    /** The number of requests since the node started. */
    readonly requests: number;
    readonly storedBytes: number;
    readonly hints: { readonly pending: number };
  };
  beginChange(plan: (ownership: Ownership) => RingChange): Promise<Ownership>;
  abandonChange(): Promise<Ownership>;
}

interface ScalerParts extends Pick<MachinesParts, "provider" | "dismiss"> {
  readonly runtime: Runtime;
  readonly settings: Autoscale;
  readonly keyspaces: readonly Keyspace[];
  readonly node: ScaledNode;
  readonly onEvent: (event: AutoscaleEvent) => void;
}

type Reports = ReadonlyMap<NodeId, LoadReport>;

class Scaler {
  readonly #parts: ScalerParts;
  readonly #machines: MachinePool;
  /** The capacity that each data centre needed at each evaluation since the last ring change. */
  readonly #needs = new Map<string, CapacityNeed[]>();
  #changedMs: number;

  constructor(parts: ScalerParts) {
    this.#parts = parts;
    const { runtime, settings, provider, dismiss, onEvent } = parts;
    const { graceMs } = settings;
    this.#machines = new MachinePool({ clock: runtime.clock, graceMs, provider, dismiss, onEvent });
    this.#changedMs = runtime.clock.nowMs();
  }

  /** Called when the ring or its step has changed. */
  adopt(): void {
    this.#changedMs = this.#parts.runtime.clock.nowMs();
    this.#needs.clear();
  }

  /** Called when another node has become steward. */
  reset(): void {
    this.#needs.clear();
    this.#machines.reset();
  }

  /** Runs one evaluation. `reports` has the recent reports of all nodes, including this node. */
  async evaluate(ownership: Ownership, reports: Reports): Promise<void> {
    const { settings, runtime } = this.#parts;
    const sinceMs = runtime.clock.nowMs() - this.#changedMs;
    try {
      if (ownership.step !== "stable") {
        if (sinceMs >= settings.graceMs) await this.#abandonIfStuck(ownership, reports);
        return;
      }
      if (!settings.isDryRun) await this.#machines.retireIdle(listRingNodes(ownership), reports);
      // The measured load still reflects the previous ring.
      if (sinceMs < settings.smoothingMs) return;
      for (const [dc, replicas] of Object.entries(computeMaxReplicas(this.#parts.keyspaces))) {
        const members = ownership.ring.nodes.filter((node) => node.dc === dc);
        if (replicas === 0 || members.length === 0) continue;
        const decision = this.#decide(ownership.epoch, { dc, members, replicas }, reports);
        if (decision.action === "none" || settings.isDryRun) continue;
        await this.#carryOut(ownership, dc, decision, reports);
        return;
      }
    } catch (error) {
      // Another change won, or no majority was reachable. A later evaluation decides again.
      if (!(error instanceof ClusterError)) throw error;
      const { message } = error;
      this.#parts.onEvent({ kind: "scaling-failed", atMs: runtime.clock.nowMs(), message });
    }
  }

  #decide(
    epoch: number,
    centre: { readonly dc: string; readonly members: readonly RingNode[]; replicas: number },
    reports: Reports,
  ): Decision {
    const { runtime, settings, onEvent } = this.#parts;
    const { dc, members, replicas } = centre;
    const nowMs = runtime.clock.nowMs();
    const needs = this.#needs.getOrInsert(dc, []);
    const state = { nowMs, members, replicas, needs, self: runtime.nodeId };
    const decision = decideScaling(state, reports, settings);
    needs.push({ atMs: nowMs, capacity: decision.need });
    while (needs.length > 1 && needs[1]!.atMs <= nowMs - settings.coolDownMs) needs.shift();
    const sumReported = (name: "requestsPerSecond" | "storedBytes"): number =>
      members.reduce((sum, { id }) => sum + (reports.get(id)?.[name] ?? 0), 0);
    onEvent({
      kind: "scaling",
      atMs: nowMs,
      dc,
      epoch,
      nodes: members.length,
      ...decision,
      requestsPerSecond: sumReported("requestsPerSecond"),
      storedBytes: sumReported("storedBytes"),
      isDryRun: settings.isDryRun,
    });
    return decision;
  }

  async #carryOut(
    ownership: Ownership,
    dc: string,
    { action, count, which }: Decision,
    reports: Reports,
  ): Promise<void> {
    if (action === "remove") {
      await this.#changeRing(ownership, [], which);
      return;
    }
    const starting = this.#machines.listStarting(dc);
    const shortfall = count - starting.length;
    if (shortfall > 0) {
      const members = [...ownership.ring.nodes, ...starting].filter((node) => node.dc === dc);
      await this.#machines.start(shortfall, { dc, racks: chooseRacks(members, shortfall) });
    }
    const ready = this.#machines.listReady(dc, reports).slice(0, count);
    if (ready.length > 0) await this.#changeRing(ownership, ready, []);
  }

  async #changeRing(
    { epoch }: Ownership,
    join: readonly RingNode[],
    leave: readonly NodeId[],
  ): Promise<void> {
    await this.#parts.node.beginChange((current) => {
      if (current.epoch !== epoch) {
        const text =
          `the ring moved from epoch ${epoch} to ${current.epoch} after the scaling decision; ` +
          "the load will be evaluated again";
        throw new ClusterError("CLUSTER_CHANGE", text);
      }
      const { keyspaces, runtime, settings } = this.#parts;
      // The planted bug declares nodes permanently lost (`gone`) instead of moving their data.
      const skipsHandoff = leave.length > 0 && runtime.probes.isPlanted("autoscale-ends-at-once");
      const gone = current.ring.nodes.slice(settings.min).map(({ id }) => id);
      const request = skipsHandoff ? { gone, force: true } : { join, leave };
      return planChange(current, keyspaces, request, runtime.random).change;
    });
  }

  async #abandonIfStuck({ ring, change, step }: Ownership, reports: Reports): Promise<void> {
    const members = new Set(ring.nodes.map(({ id }) => id));
    const isMissing = ({ id }: RingNode): boolean =>
      !members.has(id) && reports.get(id)?.dismissalState !== "open";
    if (step === "transfer" && change!.ring.nodes.some(isMissing))
      await this.#parts.node.abandonChange();
  }
}

// The rate of a counter per second, over a sliding window.

class SlidingRate {
  readonly #clock: Pick<NodeClock, "nowMs">;
  readonly #windowMs: number;
  /** Samples, oldest first. The first one is as old as the window, or the oldest available. */
  readonly #samples: { readonly atMs: number; readonly count: number }[] = [];

  constructor(clock: Pick<NodeClock, "nowMs">, windowMs: number) {
    this.#clock = clock;
    this.#windowMs = windowMs;
  }

  /**
   * Adds a sample, and returns the rate over the window, or since the first sample if that is
   * shorter. `count` must never decrease.
   */
  sample(count: number): number {
    const samples = this.#samples;
    const atMs = this.#clock.nowMs();
    samples.push({ atMs, count });
    while (samples.length > 2 && samples[1]!.atMs <= atMs - this.#windowMs) samples.shift();
    const first = samples[0]!;
    return atMs === first.atMs ? 0 : ((count - first.count) * 1000) / (atMs - first.atMs);
  }
}
