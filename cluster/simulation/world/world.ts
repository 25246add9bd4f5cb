// A simulated world: machines, the network between them, and their faults.
//
// Steps of `run`:
//  1. Every machine starts. The caller has already scheduled clients and faults.
//  2. The chaos phase: faults are injected until `chaosMs`.
//  3. The quiet phase: all crashed machines restart, buggify sites are disabled, and the world runs
//     for at most `quietMs` more.
//
// Invariants:
//  I1. The world uses no real timers, files or connections, because they are not deterministic. A
//      run that tries to use one fails.

import { sum } from "../../../engines/sum.ts";
import type { NodeEvent } from "../../node-parts.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { scheduleFaults } from "./fault-injector.ts";
import { FaultCounts, type SimulatedFault } from "./faults.ts";
import { runIsolated, runReportingRejections } from "./guard.ts";
import { type Boot, SimulatedMachine } from "./machine.ts";
import {
  type DelayModel,
  type DelayTable,
  type DistanceLookup,
  SimulatedNetwork,
} from "./network.ts";
import { Probes } from "./probes.ts";
import { RunWatchPoller } from "./run-watch.ts";
import { Scheduler } from "./scheduler.ts";
import { hashBytes, RunTrace } from "./trace.ts";

/** The kinds of trace events other than machine events, which use 1 to 15. */
const FAULT_BEGINS = 16;
const FAULT_ENDS = 17;
const CLIENT = 18;

interface WorldOptions {
  readonly random: RandomStream;
  readonly nodes: readonly NodeId[];
  readonly faults: readonly SimulatedFault[];
  readonly boot: Boot;
  /** Machines that are off until they are switched on. */
  readonly standbyNodes?: readonly NodeId[];
  /** Whether a fault may begin. Default: always. */
  readonly allows?: (fault: SimulatedFault) => boolean;
  /** The name of the deliberate bug to enable, if any. */
  readonly planted?: string | undefined;
  /** Default: all nodes and clients are in one data centre. */
  readonly getDistance?: DistanceLookup | undefined;
  readonly getDelayUs?: DelayModel;
  /** The maximum initial offset of clocks. Default: half a second. */
  readonly skewMaxMs?: number;
  /** The durations of asynchronous disk operations. Default: those of a solid-state disk. */
  readonly syncDelay?: DelayTable | undefined;
}

/** An error that is not explained by a fault. */
interface ProcessError {
  /** The node that failed, or "unknown node" for an unhandled rejection. */
  readonly node: NodeId;
  readonly atMs: number;
  readonly message: string;
}

export class World {
  readonly scheduler: Scheduler;
  readonly network: SimulatedNetwork;
  readonly counts = new FaultCounts();
  readonly probes: Probes;
  readonly trace = new RunTrace();
  readonly machines = new Map<NodeId, SimulatedMachine>();
  readonly errors: ProcessError[] = [];
  readonly faults: readonly SimulatedFault[];
  /** All events reported by nodes, in chronological order. */
  readonly nodeEvents: { readonly node: NodeId; readonly event: NodeEvent }[] = [];
  #isEnded = false;

  constructor(options: WorldOptions) {
    const { random, nodes, faults, boot, standbyNodes = [], planted } = options;
    this.faults = faults;
    this.scheduler = new Scheduler(random.split("ties"));
    const networkRandom = random.split("network");
    const { getDistance, getDelayUs } = options;
    this.network = new SimulatedNetwork(
      this.scheduler,
      networkRandom,
      this.counts,
      getDistance,
      getDelayUs,
    );
    this.probes = new Probes(random.split("probes"), planted);
    for (const [index, id] of nodes.entries()) {
      const machine = new SimulatedMachine({
        id,
        scheduler: this.scheduler,
        network: this.network,
        random: random.split("machines").split(id),
        probes: this.probes,
        counts: this.counts,
        boot,
        skewMaxMs: options.skewMaxMs,
        syncDelay: options.syncDelay,
        onError: (error) => this.#onError(id, error),
        onEvent: (kind, payload) => this.trace.add(this.scheduler.nowUs, index, kind, payload),
      });
      if (standbyNodes.includes(id)) machine.switchOff();
      this.machines.set(id, machine);
    }
    const onFault = (fault: SimulatedFault, phase: "begin" | "end"): void =>
      this.#addToTrace(phase === "begin" ? FAULT_BEGINS : FAULT_ENDS, JSON.stringify(fault));
    const { scheduler, network, machines } = this;
    scheduleFaults({ scheduler, network, machines, onFault, allows: options.allows }, faults);
  }

  /** The number of started processes. */
  get starts(): number {
    return sum([...this.machines.values()], ({ starts }) => starts);
  }

  get nowMs(): number {
    return this.scheduler.nowUs / 1000;
  }

  /** Resolves after `ms` of virtual time, or in another event if that is not positive. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.scheduler.schedule(Math.max(0, ms) * 1000, resolve));
  }

  /** Adds an action of a client to the trace. */
  traceClientAction(text: string): void {
    this.#addToTrace(CLIENT, text);
  }

  /**
   * Runs the world with faults for `chaosMs`, and then without faults for `quietMs` or until
   * `isDone`. Throws RunInterrupted if the `RunWatch` interrupts the run.
   */
  async run(chaosMs: number, quietMs: number, isDone?: () => boolean): Promise<void> {
    const poller = new RunWatchPoller();
    const shouldStopQuiet = (): boolean => {
      poller.tick(this.nowMs);
      return this.#isEnded || (isDone?.() ?? false);
    };
    const shouldStopChaos = (): boolean => {
      poller.tick(this.nowMs);
      return this.#isEnded;
    };
    const runPhases = async (): Promise<void> => {
      this.scheduler.schedule(chaosMs * 1000, () => this.probes.disableBuggify(), "plain");
      for (const machine of this.machines.values()) {
        // Each start is an event, so that its promises settle before the next one.
        if (!machine.isOff) this.scheduler.schedule(0, () => machine.start());
        this.scheduler.schedule(chaosMs * 1000, () => machine.recover());
      }
      await this.scheduler.run(chaosMs * 1000, shouldStopChaos);
      await this.scheduler.run((chaosMs + quietMs) * 1000, shouldStopQuiet);
    };
    const reportRejection = (error: unknown): void => this.#onError("unknown node", error);
    await runIsolated(() => runReportingRejections(reportRejection, runPhases));
  }

  /** Ends `run` after this event. */
  end(): void {
    this.#isEnded = true;
  }

  #addToTrace(kind: number, text: string): void {
    this.trace.add(this.scheduler.nowUs, 0, kind, hashBytes(Buffer.from(text)));
  }

  #onError(node: NodeId, error: unknown): void {
    this.errors.push({ node, atMs: this.nowMs, message: formatErrorWithStack(error) });
  }
}

/** Formats an error, with its stack trace if it has one. */
export function formatErrorWithStack(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
