// Records how a cluster reacts to the faults of a run, by polling the counters of its nodes.
//
// Steps of an outage:
//  1. A fault takes nodes away, and the failure detectors of the others may notice that.
//  2. The fault ends, and the nodes serve again.
//  3. All nodes reach them again, so that they miss no more writes, and their hints are delivered.
//  4. The nodes compare their replicas with the others, and respond once they lack nothing. This
//     comes after step 3, so that it takes no bandwidth from the hints.
//  5. If the run ends first, the nodes count the keys that they still lack.
//
// Invariants:
//  I1. Recording repairs nothing.
//  I2. `caughtUpMs` is set only after a complete comparison, while no hint is pending and no node
//      is away. A hint or such a node may have the only copy of a write.
//  I3. A node is away in at most one outage: faults that overlap on a node are one outage.

import type { ActivityReport } from "../../cluster/activity.ts";
import type { ReplicaCheck, ReplicaCheckOptions } from "../../cluster/repair/replica-check.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Outage, Recovery } from "../../reports/model/row/recovery.ts";
import type { Timer } from "../measure/time/timer.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import { ActivityTotals, type RepairsByNode } from "./activity-totals.ts";

const POLL_INTERVAL_MS = 250;

type CheckOptions = Omit<ReplicaCheckOptions, "keyspace">;

export interface ObservedNodes {
  /** Lists the nodes that have started and not ended. They may be suspended or cut off. */
  listRunning(): readonly string[];
  /** Resolves to undefined if the node does not respond. */
  read(node: string): Promise<ActivityReport | undefined>;
  /** Absent if replicas cannot be compared. The check of a silent node is incomplete. */
  readonly check?: ((node: string, options: CheckOptions) => Promise<ReplicaCheck>) | undefined;
}

interface TimedReport extends ActivityReport {
  readonly requestedMs: number;
  readonly receivedMs: number;
}

interface OutageFault {
  readonly kind: string;
  endMs?: number;
}

/** An outage that is still being observed. */
interface OpenOutage {
  readonly outage: Outage;
  readonly faults: readonly OutageFault[];
  readonly repairsBefore: RepairsByNode;
  /** Whether step 3 was ever complete. A later detection is due to another fault. */
  hasRejoined?: true;
  /** Ends the check of step 4; undefined while none runs. */
  check?: AbortController | undefined;
}

/** Runs whose faults begin before the row are never drawn. */
export function recordsRecovery({ faults, detectionMs }: PlannedRun): boolean {
  return faults.length > 0 && detectionMs === undefined;
}

export class RecoveryRecorder {
  readonly #nodes: ObservedNodes;
  readonly #clock: Clock;
  readonly #timer: Pick<Timer, "after">;
  readonly #totals = new ActivityTotals();
  readonly #reports = new Map<string, TimedReport>();
  /** The nodes whose response is awaited. A frozen node must not delay the samples of others. */
  readonly #awaited = new Map<string, Promise<void>>();
  readonly #outages = new Set<Outage>();
  readonly #open = new Set<OpenOutage>();
  #originNs = 0;
  /** Undefined before `begin` and after `stop`. */
  #cancelPoll: (() => void) | undefined;
  /** The result of `end`. */
  recovery: Recovery | undefined;

  constructor(nodes: ObservedNodes, clock: Clock, timer: Pick<Timer, "after">) {
    this.#nodes = nodes;
    this.#clock = clock;
    this.#timer = timer;
  }

  /** Begins to poll. All times count from now. */
  begin(): void {
    this.stop();
    this.#originNs = this.#clock.now();
    const poll = (isBaseline: boolean): void => {
      this.#cancelPoll = this.#timer.after(POLL_INTERVAL_MS * 1e6, () => poll(false));
      void this.#readNodes(isBaseline).then(() => this.#cancelPoll && this.#update());
    };
    poll(true);
  }

  /** Records step 1. Returns a function that must be called when the fault ends. */
  beginOutage(kind: string, nodes: readonly string[]): () => void {
    if (this.#cancelPoll === undefined || nodes.length === 0) return () => {};
    const overlapping: OpenOutage[] = [];
    for (const open of this.#open) {
      // The check may be waiting for one of these nodes.
      this.#abortCheck(open);
      if (!open.outage.nodes.some((node) => nodes.includes(node))) continue;
      if (open.outage.returnedMs === undefined) overlapping.push(open);
      else this.#close(open);
    }
    const fault: OutageFault = { kind };
    this.#openOutage(fault, nodes, overlapping);
    return () => {
      fault.endMs = this.#nowMs;
      this.noteRunningNodes();
    };
  }

  /** The new outage replaces those that it overlaps (I3). */
  #openOutage(fault: OutageFault, nodes: readonly string[], overlapping: OpenOutage[]): void {
    const [first] = overlapping.sort((a, b) => a.outage.startMs - b.outage.startMs);
    for (const open of overlapping) {
      this.#open.delete(open);
      this.#outages.delete(open.outage);
    }
    const faults = [...overlapping.flatMap((open) => open.faults), fault];
    const outage: Outage = {
      kind: faults.map(({ kind }) => kind).join("+"),
      nodes: [...new Set([...overlapping.flatMap((open) => open.outage.nodes), ...nodes])],
      startMs: first?.outage.startMs ?? this.#nowMs,
      observedUntilMs: this.#nowMs,
      pendingHints: 0,
      ...this.#totals.sumRepairs([]),
    };
    const repairsBefore = first?.repairsBefore ?? this.#totals.copyRepairs();
    this.#outages.add(outage);
    this.#open.add({ outage, faults, repairsBefore });
  }

  /** Records step 2 for the nodes that run again. Call it when a node has started. */
  noteRunningNodes(): void {
    if (this.#cancelPoll === undefined) return;
    const running = this.#nodes.listRunning();
    for (const { outage, faults } of this.#open) {
      const lastEndMs = Math.max(...faults.map(({ endMs }) => endMs ?? Number.POSITIVE_INFINITY));
      if (outage.returnedMs !== undefined || lastEndMs > this.#nowMs) continue;
      if (!outage.nodes.every((node) => running.includes(node))) continue;
      outage.returnedMs = this.#nowMs;
      outage.startupMs = outage.returnedMs - lastEndMs;
    }
  }

  /** Ends the polls and checks. */
  stop(): void {
    this.#cancelPoll?.();
    this.#cancelPoll = undefined;
    for (const open of this.#open) this.#abortCheck(open);
  }

  /** Runs step 5, and sets `recovery`. Call it after the load, before faults are undone. */
  async end(): Promise<void> {
    if (this.#cancelPoll === undefined) return;
    this.stop();
    const absent = this.#listAbsentNodes();
    const awaited = [...this.#awaited].filter(([node]) => !absent.includes(node));
    await Promise.all(awaited.map(([, response]) => response));
    await this.#readNodes(false, absent);
    this.#update();
    const returned = [...this.#open].filter(({ outage }) => outage.returnedMs !== undefined);
    for (const open of this.#open) this.#close(open);
    await Promise.all(returned.map((open) => this.#countKeysBehind(open, absent)));
    const reports = [...this.#reports.values()].map(({ activity }) => activity);
    if (reports.length === 0) return;
    this.recovery = {
      storesHints: reports.some(({ storesHints }) => storesHints),
      schedulesAntiEntropy: reports.some(({ schedulesAntiEntropy }) => schedulesAntiEntropy),
      samples: this.#totals.listSamples(),
      outages: [...this.#outages].sort((a, b) => a.startMs - b.startMs),
    };
  }

  get #nowMs(): number {
    return Math.round((this.#clock.now() - this.#originNs) / 1e6);
  }

  async #readNodes(isBaseline: boolean, skipped: readonly string[] = []): Promise<void> {
    const requestedMs = this.#nowMs;
    const idle = this.#nodes.listRunning().filter((node) => !this.#awaited.has(node));
    const read = (node: string): Promise<void> => {
      const response = this.#nodes.read(node).then((report) => {
        this.#awaited.delete(node);
        if (report === undefined) return;
        this.#reports.set(node, { ...report, requestedMs, receivedMs: this.#nowMs });
        this.#totals.add(node, report.activity, isBaseline);
      });
      this.#awaited.set(node, response);
      return response;
    };
    await Promise.all(idle.filter((node) => !skipped.includes(node)).map(read));
  }

  #update(): void {
    this.#totals.takeSample(this.#nowMs);
    const absent = this.#listAbsentNodes();
    for (const open of this.#open) {
      const { outage } = open;
      if (outage.caughtUpMs !== undefined) {
        this.#close(open);
        continue;
      }
      if (outage.detectedMs === undefined && !open.hasRejoined) this.#findDetection(outage, absent);
      // A write that timed out leaves its hint seconds later, so the hints may drain repeatedly.
      if (!this.#isDrained(open, absent)) {
        delete outage.drainedMs;
        continue;
      }
      outage.drainedMs ??= this.#nowMs;
      open.hasRejoined = true;
      const isDue = absent.length === 0 && open.check === undefined;
      if (isDue && this.#cancelPoll !== undefined) void this.#awaitCatchUp(open);
    }
  }

  #findDetection(outage: Outage, absent: readonly string[]): void {
    const times = [...this.#reports].flatMap(([observer, { activity, receivedMs }]) => {
      const down = activity.members.filter(({ id, isUp }) => !isUp && outage.nodes.includes(id));
      // A node that is cut off considers all others to be down.
      const isWitness = ![...outage.nodes, ...absent].includes(observer);
      if (!isWitness || down.length < outage.nodes.length) return [];
      return Math.round(receivedMs - Math.min(...down.map(({ unchangedMs }) => unchangedMs)));
    });
    // An earlier detection belongs to an earlier outage.
    const first = Math.min(...times.filter((atMs) => atMs >= outage.startMs));
    if (Number.isFinite(first)) outage.detectedMs = first;
  }

  /** Whether step 3 is complete. */
  #isDrained(open: OpenOutage, absent: readonly string[]): boolean {
    const { returnedMs } = open.outage;
    if (returnedMs === undefined) return false;
    const targets = this.#listPresentNodes(open, absent);
    const observers = this.#nodes.listRunning().filter((node) => !absent.includes(node));
    const areReached = observers.every((observer) => {
      const report = this.#reports.get(observer);
      if (report === undefined || report.requestedMs < returnedMs) return false;
      const down = report.activity.members.filter(({ isUp }) => !isUp).map(({ id }) => id);
      return ![...down, ...report.unreached].some((node) => targets.includes(node));
    });
    return areReached && this.#totals.sumPendingHints(targets) === 0;
  }

  /** Runs step 4. The next poll repeats a check that has failed. */
  async #awaitCatchUp(open: OpenOutage): Promise<void> {
    const controller = new AbortController();
    const { signal } = controller;
    open.check = controller;
    const check = await this.#check(open, { waits: true, skippedNodes: [], signal });
    if (signal.aborted) return;
    open.check = undefined;
    if (check?.isComplete !== true || open.outage.drainedMs === undefined) return;
    open.outage.caughtUpMs = this.#nowMs;
  }

  async #countKeysBehind(open: OpenOutage, skippedNodes: string[]): Promise<void> {
    const { outage } = open;
    const { signal } = new AbortController();
    const check = await this.#check(open, { waits: false, skippedNodes, signal });
    if (check === undefined) return;
    if (skippedNodes.length > 0) outage.skippedNodes = skippedNodes;
    if (!check.isComplete) outage.isCheckIncomplete = true;
    const doubts = check.keysBehind + outage.pendingHints + skippedNodes.length;
    const hasCaughtUp = check.isComplete && doubts === 0;
    if (hasCaughtUp) outage.caughtUpMs = outage.observedUntilMs = this.#nowMs;
    else outage.keysBehind = check.keysBehind;
  }

  /** Checks all affected nodes. Returns undefined if they cannot be compared. */
  async #check(open: OpenOutage, options: CheckOptions): Promise<ReplicaCheck | undefined> {
    const { check } = this.#nodes;
    const nodes = this.#listPresentNodes(open, options.skippedNodes);
    if (check === undefined || nodes.length === 0) return undefined;
    const checks = await Promise.all(nodes.map((node) => check(node, options)));
    return {
      keysBehind: checks.reduce((sum, { keysBehind }) => sum + keysBehind, 0),
      isComplete: checks.every(({ isComplete }) => isComplete),
    };
  }

  #abortCheck(open: OpenOutage): void {
    open.check?.abort();
    open.check = undefined;
  }

  #close(open: OpenOutage): void {
    const { outage, repairsBefore } = open;
    const affected = listAffectedNodes(open);
    this.#abortCheck(open);
    this.#open.delete(open);
    const targets = affected ?? this.#listPresentNodes(open, this.#listAbsentNodes());
    Object.assign(outage, this.#totals.sumRepairs(affected, repairsBefore), {
      observedUntilMs: this.#nowMs,
      pendingHints: outage.caughtUpMs === undefined ? this.#totals.sumPendingHints(targets) : 0,
    });
  }

  #listAbsentNodes(): string[] {
    const away = [...this.#open].filter(({ outage }) => outage.returnedMs === undefined);
    return away.flatMap(({ outage }) => outage.nodes).sort();
  }

  /** Lists the affected members of the ring that are not absent. */
  #listPresentNodes(open: OpenOutage, absent: readonly string[]): string[] {
    const members = [...this.#reports].filter(([node, { activity }]) =>
      activity.members.some(({ id }) => id === node),
    );
    const affected = listAffectedNodes(open) ?? members.map(([node]) => node);
    return affected.filter((node) => !absent.includes(node));
  }
}

/** Lists the nodes that miss writes. Returns undefined if all do, as in a partition. */
function listAffectedNodes({ outage, faults }: OpenOutage): readonly string[] | undefined {
  return faults.some(({ kind }) => kind === "partition") ? undefined : outage.nodes;
}
