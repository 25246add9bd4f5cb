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
import { EngineError, ioError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { makeFolder, readReplaced, replaceFile } from "../../engines/storage/folder.ts";
import { ClusterError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import type { RingNode } from "../ring/ring.ts";
import type { NodeClock, NodeId, NodeProbes, Runtime } from "../runtime.ts";
import {
  type AutoscaleEvent,
  type CapacityNeed,
  type Decision,
  decide,
  decodeLoadMessage,
  encodeLoadMessage,
  type LoadReport,
  racksFor,
} from "./autoscale-decision.ts";
import {
  type Autoscale,
  type AutoscaleSettings,
  createAutoscale,
  type Provider,
} from "./autoscale-settings.ts";
import { planChange } from "./change-plan.ts";
import { MachinePool, type MachinesParts } from "./machines.ts";
import { nodesOf, type Ownership, type RingChange } from "./ownership.ts";
import { stewardOf } from "./steward.ts";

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
  readonly watch: (work: Promise<unknown>) => void;
}

/** A load report expires after this many intervals. */
const SILENT_INTERVALS = 3;
/**
 * Planted bugs that let every voter decide. The first alone is harmless, as the ring is changed by
 * compare-and-set.
 */
const MISTAKES = ["autoscale-all-decide", "two-scalers-act"];

export class Autoscaler {
  readonly #parts: AutoscalerParts;
  readonly #settings: Autoscale;
  readonly #rate: Rate;
  readonly #dismissal: Dismissal;
  readonly #scaler: Scaler;
  readonly #reports = new Map<NodeId, { readonly atMs: number; readonly report: LoadReport }>();
  #isBusy = false;
  #stopLooking: (() => void) | undefined;

  /** Throws ClusterError CLUSTER_SETTINGS, and EngineError. */
  constructor(parts: AutoscalerParts) {
    this.#parts = parts;
    const { runtime, dir, cluster, send } = parts;
    const settings = mistaken(createAutoscale(parts.settings), runtime.probes);
    this.#settings = settings;
    this.#rate = new Rate(runtime.clock, settings.smoothingMs);
    this.#dismissal = new Dismissal(runtime.files, dir);
    const dismiss = (node: NodeId): void =>
      send(node, encodeLoadMessage({ kind: "dismiss", cluster }));
    this.#scaler = new Scaler({ ...parts, settings, dismiss });
  }

  start(): void {
    this.#stopLooking = this.#parts.runtime.timers.after(this.#settings.intervalMs, () => {
      this.#tick();
      this.start();
    });
  }

  stop(): void {
    this.#stopLooking?.();
  }

  /** Whether this node has promised to take over no more data (I1). */
  get isDismissed(): boolean {
    return this.#dismissal.isGiven;
  }

  /** Called when the ring or its step has changed. */
  adopt(): void {
    this.#scaler.adopt();
  }

  /** @throws ClusterError CLUSTER_MESSAGE */
  receive(from: NodeId, payload: Uint8Array): void {
    const message = decodeLoadMessage(payload);
    if (message.cluster !== this.#parts.cluster) return;
    if (message.kind === "report") this.#heard(from, message);
    else this.#promise();
  }

  #promise(): void {
    const { runtime, node } = this.#parts;
    if (nodesOf(node.ownership).includes(runtime.nodeId)) return;
    try {
      this.#dismissal.give();
    } catch (error) {
      // The steward will repeat the dismissal.
      if (!(error instanceof EngineError)) throw error;
    }
  }

  #heard(node: NodeId, told: LoadReport): void {
    const isDeaf = this.#parts.runtime.probes.isPlanted("autoscale-sees-itself");
    const isOther = node !== this.#parts.runtime.nodeId;
    const report = isDeaf && isOther ? { ...told, requestsPerSecond: 0 } : told;
    this.#reports.set(node, { atMs: this.#parts.runtime.clock.nowMs(), report });
  }

  #tick(): void {
    const { runtime, cluster, node, send } = this.#parts;
    const { requests, storedBytes, hints } = node.stats();
    const requestsPerSecond = this.#rate.sample(requests);
    const place = this.isDismissed ? (hints.pending === 0 ? "done" : "dismissed") : "open";
    const report = { kind: "report", cluster, requestsPerSecond, storedBytes, place } as const;
    const stewards = this.#stewards();
    for (const steward of stewards) {
      if (steward === runtime.nodeId) this.#heard(steward, report);
      else send(steward, encodeLoadMessage(report));
    }
    if (stewards.includes(runtime.nodeId)) this.#decide();
    else this.#scaler.forget();
  }

  /** Returns at most one node, unless a planted bug lets every voter decide. */
  #stewards(): readonly NodeId[] {
    const { runtime, node, isUp } = this.#parts;
    const { probes, nodeId } = runtime;
    const isMistaken = MISTAKES.some((bug) => probes.isPlanted(bug));
    if (isMistaken) return node.ownership.voters;
    const steward = stewardOf(node.ownership, nodeId, isUp);
    return steward === undefined ? [] : [steward];
  }

  #decide(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    const deciding = this.#scaler.look(this.#parts.node.ownership, this.#recent());
    this.#parts.watch(
      deciding.finally(() => {
        this.#isBusy = false;
      }),
    );
  }

  #recent(): Map<NodeId, LoadReport> {
    const bygoneMs =
      this.#parts.runtime.clock.nowMs() - SILENT_INTERVALS * this.#settings.intervalMs;
    const recent = new Map<NodeId, LoadReport>();
    for (const [node, { atMs, report }] of this.#reports) {
      if (atMs > bygoneMs) recent.set(node, report);
      else this.#reports.delete(node);
    }
    return recent;
  }
}

/** Applies planted bugs to the settings. */
function mistaken(settings: Autoscale, probes: NodeProbes): Autoscale {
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
  beginChange(make: (ownership: Ownership) => RingChange): Promise<Ownership>;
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
  /** The observed needs of each data centre since the last change. */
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
  forget(): void {
    this.#needs.clear();
    this.#machines.forget();
  }

  /** Runs one evaluation. `reports` has the recent reports of all nodes, including this node. */
  async look(ownership: Ownership, reports: Reports): Promise<void> {
    const { settings, runtime } = this.#parts;
    const sinceMs = runtime.clock.nowMs() - this.#changedMs;
    try {
      if (ownership.step !== "stable") {
        if (sinceMs >= settings.graceMs) await this.#giveUp(ownership, reports);
        return;
      }
      if (!settings.isDryRun) await this.#machines.look(nodesOf(ownership), reports);
      // The measured load still reflects the previous ring.
      if (sinceMs < settings.smoothingMs) return;
      for (const [dc, replicas] of this.#replicas()) {
        const members = ownership.ring.nodes.filter((node) => node.dc === dc);
        if (members.length === 0) continue;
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

  /** The highest replica count of any keyspace, by data centre. */
  #replicas(): Map<string, number> {
    const most = new Map<string, number>();
    for (const { replicas } of this.#parts.keyspaces) {
      for (const [dc, count] of Object.entries(replicas)) {
        if (count > 0) most.set(dc, Math.max(count, most.get(dc) ?? 0));
      }
    }
    return most;
  }

  #decide(
    epoch: number,
    centre: { readonly dc: string; readonly members: readonly RingNode[]; replicas: number },
    reports: Reports,
  ): Decision {
    const { runtime, settings, onEvent } = this.#parts;
    const { dc, members, replicas } = centre;
    const nowMs = runtime.clock.nowMs();
    const needs = this.#needs.get(dc) ?? [];
    this.#needs.set(dc, needs);
    const state = { nowMs, members, replicas, needs, self: runtime.nodeId };
    const decision = decide(state, reports, settings);
    needs.push({ atMs: nowMs, capacity: decision.need });
    while (needs.length > 1 && needs[1]!.atMs <= nowMs - settings.coolDownMs) needs.shift();
    const sumOf = (name: "requestsPerSecond" | "storedBytes"): number =>
      members.reduce((sum, { id }) => sum + (reports.get(id)?.[name] ?? 0), 0);
    onEvent({
      kind: "scaling",
      atMs: nowMs,
      dc,
      epoch,
      nodes: members.length,
      ...decision,
      requestsPerSecond: sumOf("requestsPerSecond"),
      storedBytes: sumOf("storedBytes"),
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
      await this.#change(ownership, [], which);
      return;
    }
    const coming = this.#machines.comingTo(dc);
    const lacking = count - coming.length;
    if (lacking > 0) {
      const members = [...ownership.ring.nodes, ...coming].filter((node) => node.dc === dc);
      await this.#machines.start(lacking, { dc, racks: racksFor(members, lacking) });
    }
    const ready = this.#machines.readyFor(dc, reports).slice(0, count);
    if (ready.length > 0) await this.#change(ownership, ready, []);
  }

  async #change(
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
      const isHasty = leave.length > 0 && runtime.probes.isPlanted("autoscale-ends-at-once");
      const gone = current.ring.nodes.slice(settings.min).map(({ id }) => id);
      const request = isHasty ? { gone, force: true } : { join, leave };
      return planChange(current, keyspaces, request, runtime.random).change;
    });
  }

  async #giveUp({ ring, change, step }: Ownership, reports: Reports): Promise<void> {
    const members = new Set(ring.nodes.map(({ id }) => id));
    const isMissing = ({ id }: RingNode): boolean =>
      !members.has(id) && reports.get(id)?.place !== "open";
    if (step === "transfer" && change!.ring.nodes.some(isMissing))
      await this.#parts.node.abandonChange();
  }
}

// The rate of a counter per second, over a sliding window.

class Rate {
  readonly #clock: Pick<NodeClock, "nowMs">;
  readonly #windowMs: number;
  /** Samples, oldest first. The first one is as old as the window, or the oldest available. */
  readonly #looks: { readonly atMs: number; readonly count: number }[] = [];

  constructor(clock: Pick<NodeClock, "nowMs">, windowMs: number) {
    this.#clock = clock;
    this.#windowMs = windowMs;
  }

  /**
   * Adds a sample, and returns the rate over the window, or since the first sample if that is
   * shorter. `count` must never decrease.
   */
  sample(count: number): number {
    const looks = this.#looks;
    const atMs = this.#clock.nowMs();
    looks.push({ atMs, count });
    while (looks.length > 2 && looks[1]!.atMs <= atMs - this.#windowMs) looks.shift();
    const first = looks[0]!;
    return atMs === first.atMs ? 0 : ((count - first.count) * 1000) / (atMs - first.atMs);
  }
}

// A dismissal is a node's promise to take over no more data, so that it can be terminated. The
// promise is durable, since the node may restart before it is terminated.

const FILE = "DISMISSED";

class Dismissal {
  readonly #files: FileSystem;
  readonly #dir: string;
  #isGiven: boolean;

  /** Throws EngineError. */
  constructor(files: FileSystem, dir: string) {
    this.#files = files;
    this.#dir = dir;
    try {
      this.#isGiven = readReplaced(files, dir, FILE) !== undefined;
    } catch (error) {
      throw ioError(error, "cannot read the dismissal marker", path.join(dir, FILE));
    }
  }

  get isGiven(): boolean {
    return this.#isGiven;
  }

  /** Records the dismissal durably. Throws EngineError. */
  give(): void {
    if (this.#isGiven) return;
    try {
      makeFolder(this.#files, this.#dir);
      replaceFile(this.#files, this.#dir, FILE, new Uint8Array(0));
    } catch (error) {
      throw ioError(error, "cannot write the dismissal marker", path.join(this.#dir, FILE));
    }
    this.#isGiven = true;
  }
}
