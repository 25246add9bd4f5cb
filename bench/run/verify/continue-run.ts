// Continues the workload of a finished run without measuring it, to make a few more of its calls
// with its own clients and batches.

import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import { StepWorkload } from "../../../workloads/steps/step-workload.ts";
import { OperationKind, type Workload, type WorkloadClient } from "../../../workloads/workload.ts";
import { delegateWrites, estimateWriteBytes } from "../../measure/native/native-clients.ts";
import { runPhase } from "../../measure/phase.ts";
import { countRowOperations } from "../../measure/result.ts";
import { makeWorkload } from "../../measure/shared-workload.ts";
import type { MeasuredStore } from "../../measure/store.ts";
import type { PlannedRun, RunWorkload } from "../../plan/planned-run.ts";
import { type RunTarget, toSharedWorkload } from "../../targets/run-target.ts";
import type { RunObserver } from "../run-observer.ts";

const { read, scan, insert, delete: remove } = OperationKind;
/** A kind of operation that is rarer than one in this many operations may be missed. */
const SKIPPED_MAX = 1000;
/** At a fixed rate, the clients are a limit that a run hardly ever reaches. */
const OPEN_LOOP_CLIENTS_MAX = 256;
/** Large batches are fewer, so that the continuation hardly changes the store. */
const KEYS_MAX = 4000;
const BATCHES_MIN = 4;
/** strace stops the process at each system call, which must not make a step exceed its time. */
const TRACING_SLOWDOWN = 50;
const HEARTBEAT_NS = 1e7;

interface ContinuedStore {
  readonly target: Pick<RunTarget, "clock" | "timer">;
  readonly activity: { inserted: number; deleted: number };
}

/** A part of a continuation. It ends when its time is up, or after its rounds and operations. */
export interface ContinuedPart {
  /** The number of calls for each client. */
  readonly rounds: number;
  readonly operations: number;
  readonly seconds: number;
  /** Whether the reads are left out. Default: false. */
  readonly isOnlyWrites?: boolean;
}

export class ContinuedRun {
  /** The run as it is continued: in closed loop, and with other values than before. */
  readonly run: PlannedRun;
  readonly #store: ContinuedStore;
  readonly #observer: RunObserver;
  readonly #workload: Workload;
  readonly #clients: WorkloadClient[] = [];

  constructor(run: PlannedRun, store: ContinuedStore, observer: RunObserver) {
    const clients = countContinuedClients(run);
    const workload = reseed(run.workload, store.activity.inserted);
    this.run = { ...run, clients, workload, seed: run.seed + 1, offer: { kind: "closed" } };
    this.#store = store;
    this.#observer = observer;
    this.#workload = makeWorkload(toSharedWorkload(this.run, 1, store.activity));
  }

  get isWriting(): boolean {
    const workload = this.#workload;
    if (workload instanceof StepWorkload) return true;
    return this.#shape !== "compaction" && workload.kinds.some((kind) => !isRead(kind));
  }

  get #shape(): string | undefined {
    return this.#workload instanceof DbBenchWorkload ? this.#workload.benchmark.shape : undefined;
  }

  /** Rejects on a fatal error of the store. */
  async write(store: MeasuredStore, clients: number, part: ContinuedPart): Promise<void> {
    const workload = this.#workload;
    for (let i = this.#clients.length; i < clients; i++)
      this.#clients.push(workload.runClient(i, this.run.clients));
    const writes = workload.kinds.filter((kind) => !isRead(kind));
    const kinds = part.isOnlyWrites ? writes : [...writes, ...workload.kinds.filter(isRead)];
    const isSteps = workload instanceof StepWorkload;
    // A driver's writes are made by threads like those of the run, whose sessions may differ.
    const batch = workload.access?.batch ?? 1;
    using _threads = delegateWrites(store, clients, estimateWriteBytes(workload, batch));
    const { target, activity } = this.#store;
    const { signal, onSteps } = this.#observer;
    const fitting = Math.max(BATCHES_MIN, Math.ceil(KEYS_MAX / batch));
    const wanted = Math.max(part.operations, part.rounds * clients);
    const writeCount = Math.max(clients, Math.min(wanted, fitting));
    if (isSteps)
      onSteps?.({ name: workload.name, timeoutMs: TRACING_SLOWDOWN * workload.timeoutMs });
    const outcome = await runPhase({
      engine: store,
      workload,
      clock: target.clock,
      timer: target.timer,
      signal,
      phase: "run",
      offer: this.run.offer,
      clients,
      runClients: isSteps ? this.#clients : this.#clients.map((each) => alternate(each, kinds)),
      operations: isSteps ? writeCount : Math.ceil((writeCount * kinds.length) / writes.length),
      warmupOperations: 0,
      maxSeconds: part.seconds,
      heartbeatNs: HEARTBEAT_NS,
      latency: true,
      notFoundFails: false,
      isIntercepted: true,
    }).finally(() => onSteps?.(undefined));
    activity.inserted += countRowOperations(outcome, ["INSERT"]);
    activity.deleted += countRowOperations(outcome, ["DELETE", "EXPIRE"]);
  }
}

export function countContinuedClients({ clients, offer }: PlannedRun): number {
  return offer.kind === "open" ? Math.min(OPEN_LOOP_CLIENTS_MAX, clients) : clients;
}

/** With the same seed, the writes would store the values that many of their keys already have. */
function reseed(workload: RunWorkload, inserted: number): RunWorkload {
  const { core, dbBench } = workload;
  if (core !== undefined) {
    const { seed, recordCount } = core.core.core;
    const settings = { ...core.core.core, seed: seed + 1, recordCount: recordCount + inserted };
    return { ...workload, core: { ...core, core: { ...core.core, core: settings } } };
  }
  if (dbBench === undefined) return workload;
  const name = dbBench.writer === undefined ? workload.name : "overwrite";
  return { ...workload, name, dbBench: { seed: dbBench.seed + 1, isContinued: true } };
}

function isRead(kind: OperationKind): boolean {
  return kind === read || kind === scan;
}

/**
 * Skips operations so that these kinds take turns, and a rare one occurs too. No insert or delete
 * is skipped, because later operations depend on them.
 */
function alternate(client: WorkloadClient, kinds: readonly OperationKind[]): WorkloadClient {
  let count = 0;
  return {
    next(operation) {
      const wanted = kinds[count++ % kinds.length];
      for (let skipped = 0; skipped < SKIPPED_MAX; skipped++) {
        client.next(operation);
        const { kind } = operation;
        if (kind === wanted || kind === insert || kind === remove) return;
      }
    },
  };
}
