// Continues the workload of a finished run without measuring it, to make a few more of its writes.

import { DbBenchWorkload } from "../../workloads/db-bench/db-bench-workload.ts";
import { StepWorkload } from "../../workloads/steps/step-workload.ts";
import { OperationKind, type Workload, type WorkloadClient } from "../../workloads/workload.ts";
import { delegateWrites, estimateWriteBytes } from "../measure/native/native-clients.ts";
import { runPhase } from "../measure/phase.ts";
import { countRowOperations } from "../measure/result.ts";
import { makeWorkload } from "../measure/shared-workload.ts";
import type { MeasuredStore } from "../measure/store.ts";
import type { PlannedRun, RunWorkload } from "../plan/planned-run.ts";
import { type RunTarget, toSharedWorkload } from "../targets/run-target.ts";
import type { RunObserver } from "./run-observer.ts";

const { read, scan, insert, delete: remove } = OperationKind;
/** A kind of write that is rarer than one in this many operations may be missed. */
const SKIPPED_MAX = 1000;
const CLIENTS_MAX = 16;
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

export class ContinuedRun {
  /** The run as it is continued: by one load generator, and with other values than before. */
  readonly run: PlannedRun;
  readonly #store: ContinuedStore;
  readonly #observer: RunObserver;
  readonly #workload: Workload;
  readonly #clients: WorkloadClient[] = [];

  constructor({ cores: _, ...run }: PlannedRun, store: ContinuedStore, observer: RunObserver) {
    const clients = Math.min(CLIENTS_MAX, run.clients);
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
  async write(
    store: MeasuredStore,
    clients: number,
    { operations, seconds }: { readonly operations: number; readonly seconds: number },
  ): Promise<void> {
    const workload = this.#workload;
    for (let i = this.#clients.length; i < clients; i++)
      this.#clients.push(selectWrites(workload.runClient(i, this.run.clients), workload));
    // A driver's writes are made by threads like those of the run, whose sessions may differ.
    const batch = workload.access?.batch ?? 1;
    using _threads = delegateWrites(store, clients, estimateWriteBytes(workload, batch));
    const { target, activity } = this.#store;
    const { signal, onSteps } = this.#observer;
    if (workload instanceof StepWorkload)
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
      runClients: this.#clients,
      operations: Math.min(operations, Math.max(BATCHES_MIN, Math.ceil(KEYS_MAX / batch))),
      warmupOperations: 0,
      maxSeconds: seconds,
      heartbeatNs: HEARTBEAT_NS,
      latency: true,
      notFoundFails: false,
      isIntercepted: true,
    }).finally(() => onSteps?.(undefined));
    activity.inserted += countRowOperations(outcome, ["INSERT"]);
    activity.deleted += countRowOperations(outcome, ["DELETE", "EXPIRE"]);
  }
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
 * Leaves out the reads, and every other time the updates, so that a rare kind of write occurs too.
 * No insert or delete is left out, because later operations depend on them.
 */
function selectWrites(client: WorkloadClient, workload: Workload): WorkloadClient {
  if (workload instanceof StepWorkload) return client;
  const changesKeys = (kind: OperationKind) => kind === insert || kind === remove;
  const alternates = workload.kinds.some(changesKeys);
  let count = 0;
  return {
    next(operation) {
      const skipsUpdates = alternates && count++ % 2 === 1;
      for (let skipped = 0; skipped < SKIPPED_MAX; skipped++) {
        client.next(operation);
        if (skipsUpdates ? changesKeys(operation.kind) : !isRead(operation.kind)) return;
      }
    },
  };
}
