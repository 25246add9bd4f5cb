// Runs the steps of a workload file as the operations of a load loop.
//
// Invariants:
//  I1. A step ends when its function has settled and none of its store calls is in flight.
//  I2. A step fails if its function throws or one of its store calls fails, even if the function
//      catches that error. Otherwise a store that rejects requests would look fast.
//  I3. An error in the load phase ends the run, because the steps rely on the loaded records.

import type { StoreCalls } from "../../../reports/model/result.ts";
import { createNote, type Note } from "../../../reports/model/row/row-notes.ts";
import { WorkloadError } from "../../../workloads/errors.ts";
import type { StepWorkload } from "../../../workloads/steps/step-workload.ts";
import { FIRST_STEP_KIND, type Operation } from "../../../workloads/workload.ts";
import type { TargetOptions } from "../store.ts";
import {
  Outcome,
  PENDING,
  type SupervisionOptions,
  type Target,
  type TargetResult,
} from "../target.ts";
import type { StepDriver } from "./backend.ts";
import { describeStepError, locateStepError } from "./step-error.ts";
import { StepStore } from "./step-store.ts";

/** How often the steps in progress are checked against the time limit. */
const CHECK_INTERVAL_NS = 1e8;
/** After an interrupt, a step that has taken this long is abandoned. */
const INTERRUPT_GRACE_MS = 1000;

interface Client {
  readonly store: StepStore;
  /** The step in progress. */
  operation: Operation | undefined;
  /** The first error of the step in progress, or of the last one. */
  failure: { readonly error: unknown; readonly isFromStore: boolean } | undefined;
  /** When a check first saw the step in progress; NaN if none has. This saves a clock reading. */
  seenNs: number;
  retryCount: number;
}

export class StepTarget implements Target {
  pending: Promise<unknown> = Promise.resolve();
  fatal: unknown;
  readonly isElsewhere: boolean;
  readonly finishFromKind: number;
  readonly storeCalls = createStoreCalls();
  readonly #values = { count: 0, bytes: 0 };
  readonly #workload: StepWorkload;
  readonly #options: TargetOptions;
  readonly #driver: StepDriver;
  readonly #clients: readonly Client[];
  /** The kinds of the steps whose first error has been recorded. */
  readonly #reportedKinds = new Set<number>();

  constructor(workload: StepWorkload, options: TargetOptions, driver: StepDriver) {
    this.isElsewhere = driver.isElsewhere;
    this.finishFromKind = driver.hasCentres ? 0 : Number.MAX_SAFE_INTEGER;
    this.#workload = workload;
    this.#options = options;
    this.#driver = driver;
    this.#clients = Array.from({ length: options.clients }, (_, i) => this.#createClient(i));
  }

  start(index: number, operation: Operation): TargetResult {
    const client = this.#clients[index]!;
    client.operation = operation;
    client.failure = undefined;
    client.seenNs = Number.NaN;
    try {
      this.pending = Promise.resolve(operation.step!(client.store.beginStep()));
    } catch (error) {
      // The function is not async. Its calls in flight must still complete (I1).
      this.pending = Promise.reject(error);
    }
    return PENDING;
  }

  resume(index: number, operation: Operation): TargetResult {
    const client = this.#clients[index]!;
    if (!client.store.isIdle) {
      this.pending = client.store.waitUntilIdle();
      return PENDING;
    }
    client.operation = undefined;
    client.store.endStep(client.failure === undefined ? "succeeded" : "failed");
    if (client.failure === undefined) {
      client.retryCount = 0;
      return Outcome.ok;
    }
    if (operation.kind >= FIRST_STEP_KIND && !this.#reportedKinds.has(operation.kind)) {
      this.#reportedKinds.add(operation.kind);
      this.#options.recorder.recordError(this.#describeFailure(client, operation));
    }
    return Outcome.error;
  }

  fail(index: number, operation: Operation, error: unknown): TargetResult {
    this.#clients[index]!.failure ??= { error, isFromStore: false };
    return this.resume(index, operation);
  }

  finish(
    client: number,
    { kind }: Operation,
    outcome: Outcome,
    intendedNs: number,
    sentNs: number,
    doneNs: number,
  ): void {
    this.#options.recorder.recordInCentre(client, kind, outcome, intendedNs, sentNs, doneNs);
  }

  /** Only the load of a record is retried, and only after an error of the store (I3). */
  retryDelayNs(index: number, operation: Operation): number {
    if (operation.kind >= FIRST_STEP_KIND || this.fatal !== undefined) return -1;
    const client = this.#clients[index]!;
    const retry = this.#options.insertRetry;
    const mayRetry = client.failure!.isFromStore && client.retryCount++ < (retry?.limit ?? 0);
    if (mayRetry) return retry!.delayNs();
    this.fatal = new WorkloadError("WORKLOAD_STEP", this.#describeFailure(client, operation));
    return -1;
  }

  onMeasurement(): void {
    Object.assign(this.storeCalls, createStoreCalls());
    Object.assign(this.#values, { count: 0, bytes: 0 });
  }

  get meanValueBytes(): number | undefined {
    const { count, bytes } = this.#values;
    return count === 0 ? undefined : bytes / count;
  }

  notes(): readonly Note[] {
    const { keysRead, keysFound, keysScanned: _, ...calls } = this.storeCalls;
    const notes = this.#driver.listNotes(this.storeCalls);
    if (keysRead > 0 && keysFound === 0) notes.push("no read found its key");
    if (Object.values(calls).every((count) => count === 0)) notes.push("no step called the store");
    return notes.map((note) => createNote("workload", `workload file: ${note}`));
  }

  /** Rejects with WORKLOAD_TIMEOUT if a step exceeds the time limit. */
  async supervise(loop: Promise<void>, { clock, timer, signal }: SupervisionOptions) {
    const abandoned = Promise.withResolvers<void>();
    // A pause holds back the callbacks of `timer` until all steps have ended.
    const unpausable = timer.underlying ?? timer;
    const check = (): void => {
      cancel = unpausable.after(CHECK_INTERVAL_NS, check);
      const limitMs = signal.aborted ? INTERRUPT_GRACE_MS : this.#workload.timeoutMs;
      const overdue = this.#findOverdueStep(clock.now(), limitMs);
      if (overdue === undefined) return;
      for (const { store } of this.#clients) store.endStep("failed");
      if (signal.aborted) abandoned.resolve();
      else {
        this.fatal ??= createTimeoutError(this.#workload, this.#nameOperation(overdue));
        abandoned.reject(this.fatal);
      }
    };
    let cancel = unpausable.after(CHECK_INTERVAL_NS, check);
    try {
      await Promise.race([loop, abandoned.promise]);
    } finally {
      cancel();
    }
  }

  #findOverdueStep(nowNs: number, limitMs: number): Operation | undefined {
    for (const client of this.#clients) {
      if (client.operation === undefined) continue;
      if (Number.isNaN(client.seenNs)) client.seenNs = nowNs;
      if (nowNs - client.seenNs >= limitMs * 1e6) return client.operation;
    }
    return undefined;
  }

  #createClient(index: number): Client {
    const store = new StepStore({
      backend: this.#driver.createBackend(index),
      onLateCall: () => {
        this.fatal ??= createLateCallError(this.#workload.name);
      },
      calls: this.storeCalls,
      values: this.#values,
      checkScan: () => this.#checkScan(),
      onError: (error) => {
        client.failure ??= { error, isFromStore: true };
        if (this.#driver.isFatal(error)) this.fatal ??= error;
      },
    });
    const idle = { operation: undefined, failure: undefined, seenNs: Number.NaN, retryCount: 0 };
    const client: Client = { store, ...idle };
    return client;
  }

  /** Stores are left out, and databases indexed, according to `requires`, so it must be right. */
  #checkScan(): void {
    const { name, requires } = this.#workload;
    if (requires.includes("scan")) return;
    const fix = 'add requires: ["scan"] to the workload';
    this.fatal ??= new WorkloadError("WORKLOAD_MODULE", `${name} calls scan; ${fix}`);
    throw this.fatal;
  }

  #describeFailure({ failure }: Client, operation: Operation): string {
    const description = describeStepError(failure!.error, this.#workload.name);
    return `${this.#nameOperation(operation)} failed: ${description}`;
  }

  #nameOperation({ kind, keyNumber }: Operation): string {
    if (kind < FIRST_STEP_KIND) return `the load of record ${keyNumber}`;
    return `step ${this.#workload.stepNames[kind - FIRST_STEP_KIND]}`;
  }
}

export function createStoreCalls(): StoreCalls {
  const keys = { keysRead: 0, keysFound: 0, keysScanned: 0 };
  return { get: 0, getMany: 0, put: 0, delete: 0, batch: 0, scan: 0, ...keys };
}

/** The time of such a call would be charged to another step, or to none. */
function createLateCallError(file: string): WorkloadError {
  const position = locateStepError(new Error(), file);
  const problem = `a step called the store after it had returned (${position})`;
  const fix = "await every function that uses the store, and do not keep the store for later steps";
  return new WorkloadError("WORKLOAD_STEP", `${problem}; ${fix}`);
}

/** @param subject what has exceeded the limit, such as `step checkout` */
export function createTimeoutError(
  { name, timeoutMs }: Pick<StepWorkload, "name" | "timeoutMs">,
  subject: string,
): WorkloadError {
  const problem = `${name}: ${subject} did not finish within ${timeoutMs / 1000} s`;
  const fix = "look for an endless loop or a promise that never settles, or raise timeoutMs";
  return new WorkloadError("WORKLOAD_TIMEOUT", `${problem}; ${fix}`);
}
