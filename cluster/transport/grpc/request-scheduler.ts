// Paces the requests of gRPC clients, which cannot see the node's limits. A request waits here
// until the node has room for it, instead of being refused.
//
// Steps:
//  1. A request joins its flow: a session, a batch, or the single calls of one connection.
//  2. The flows take turns to start a request, while the node has a free slot and free memory.
//  3. The values of a response count against the memory limit at once. If the flow already holds
//     too much, because values were larger than expected, the read is repeated later.
//
// Invariants:
//  I1. At most half of the node's slots are used here, which leaves room for ringbench's clients.
//  I2. The bytes in flight stay well below what the queue to a replica can take (peer.ts).
//  I3. A flow whose client does not read stops, and holds only a fraction of the memory.
//  I4. A batch frees its memory only when it is complete, so batches could block each other. They
//      therefore share a quota, and one batch at a time is exempt from it.

import { ClusterError } from "../../errors.ts";
import type { Coordinator } from "../../replication/coordinator.ts";
import { computeWriteBytes } from "../../replication/memory-limit.ts";
import type { NodeLimits } from "../../replication/request-table.ts";
import type { Runtime } from "../../runtime.ts";
import { type ClientAnswer, type ClientMessage, Kind } from "../../wire/message.ts";
import type { Outbox } from "./unsent-responses.ts";

const IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024;
const FLOW_BYTES_MAX = 8 * 1024 * 1024;
/** Writes and batches up to these sizes do not wait for large ones. */
const SMALL_WRITE_BYTES = 4096;
const SMALL_BATCH_BYTES = 256 * 1024;
/** How many requests a session or batch queues in advance. */
const QUEUED_MAX = 64;
/** Other clients and nodes free slots and memory without notice. */
const POLL_MS = 20;
/** How long a request without a deadline may take once it has started. */
const DEFAULT_TIMEOUT_MS = 5000;

const CANCELLED_ERROR = new ClusterError("CLUSTER_CLOSED", "the client has ended the call");
const WAITED_TOO_LONG_ERROR = new ClusterError(
  "CLUSTER_OVERLOADED",
  "the node is overloaded, and the request would miss its deadline; retry later or on another node",
);
const SCAN_TIMEOUT_ERROR = new ClusterError(
  "CLUSTER_TIMEOUT",
  "the scan timed out: request fewer keys, or use a longer deadline",
);

export class Flow {
  readonly outbox: Outbox;
  readonly isBatch: boolean;
  readonly queue: Job[] = [];
  /** The bytes of results that are not written yet. */
  heldBytes = 0;
  isClosed = false;
  /** Wakes the session or batch that waits to queue more requests. */
  wake: (() => void) | undefined;

  constructor(outbox: Outbox, isBatch: boolean) {
    this.outbox = outbox;
    this.isBatch = isBatch;
  }
}

/** One operation of a client, which may take several requests. Times are on the node's clock. */
export interface Operation {
  readonly flow: Flow;
  readonly call: { readonly cancelled: boolean };
  /** Infinite if the call has no deadline. */
  readonly deadlineMs: number;
  /** The operation is refused if it cannot start by then. */
  readonly latestStartMs: number;
  /** The bytes of its last response, which its flow holds. */
  heldBytes: number;
}

interface Job {
  readonly operation: Operation;
  readonly message: ClientMessage;
  readonly complete: (message: ClientMessage) => ClientMessage;
  readonly resolve: (answer: ClientAnswer) => void;
  readonly reject: (error: unknown) => void;
}

/** Predicts the memory of open reads. It rises at once with a large response, and falls slowly. */
class ReadLoad {
  open = 0;
  expectedBytes = 64 * 1024;

  get bytes(): number {
    return this.open * this.expectedBytes;
  }

  record(bytes: number): void {
    this.expectedBytes = Math.max(bytes, 0.9 * this.expectedBytes);
  }
}

export class RequestScheduler {
  /** Handles the requests; undefined until the node has started. */
  coordinator: Pick<Coordinator, "receive" | "recordFinished"> | undefined;
  readonly #limits: NodeLimits;
  readonly #runtime: Pick<Runtime, "clock" | "timers">;
  readonly #inFlightBytesMax: number;
  readonly #flowBytesMax: number;
  /** The flows with queued requests, in the order of their next turn. */
  readonly #waiting = new Set<Flow>();
  readonly #gets = new ReadLoad();
  readonly #scans = new ReadLoad();
  #running = 0;
  #writeBytes = 0;
  /** The bytes that incomplete batches hold, except for the exempt one (I4). */
  #batchBytes = 0;
  #exemptBatch: Flow | undefined;
  #isDispatchDue = false;
  #cancelPoll: (() => void) | undefined;

  constructor(limits: NodeLimits, runtime: Pick<Runtime, "clock" | "timers">) {
    this.#limits = limits;
    this.#runtime = runtime;
    const { clientBytesMax } = limits.memory;
    this.#inFlightBytesMax = Math.min(IN_FLIGHT_BYTES_MAX, clientBytesMax / 8);
    this.#flowBytesMax = Math.min(FLOW_BYTES_MAX, clientBytesMax / 16);
  }

  /**
   * Sends the message in its turn, with the time that is then left. Rejects with ClusterError.
   * @param complete adds the fields that must not be chosen before then
   */
  send(
    operation: Operation,
    message: ClientMessage,
    complete: Job["complete"],
  ): Promise<ClientAnswer> {
    this.setHeldBytes(operation, 0);
    return new Promise((resolve, reject) => {
      const job = { operation, message, complete, resolve, reject };
      const { flow } = operation;
      if (this.#waiting.size === 0 && this.#mayStart(job)) this.#start(job);
      else {
        flow.queue.push(job);
        this.#waiting.add(flow);
        this.dispatchSoon();
      }
    });
  }

  /** Returns a promise if the session or batch must wait before it queues another request. */
  waitForCapacity(flow: Flow): Promise<void> | undefined {
    if (this.#hasCapacity(flow)) return undefined;
    return new Promise((resolve) => {
      flow.wake = resolve;
    });
  }

  setHeldBytes(operation: Operation, bytes: number): void {
    this.hold(operation.flow, bytes - operation.heldBytes);
    operation.heldBytes = bytes;
  }

  /** Changes the bytes that a flow holds; `bytes` may be negative. */
  hold(flow: Flow, bytes: number): void {
    if (flow.isClosed || bytes === 0) return;
    flow.heldBytes += bytes;
    if (flow === this.#exemptBatch) return;
    flow.outbox.hold(bytes);
    if (flow.isBatch) this.#batchBytes += bytes;
  }

  /** Counts a response of the flow as unsent, and returns the function to call once it is sent. */
  beginSending(flow: Flow, bytes: number): () => void {
    if (flow.isBatch) this.#releaseAll(flow);
    flow.outbox.addUnsent(bytes);
    return () => {
      flow.outbox.markSent(bytes);
      this.#wake(flow);
      this.dispatchSoon();
    };
  }

  close(flow: Flow): void {
    this.#releaseAll(flow);
    flow.isClosed = true;
    flow.outbox.close();
    this.#waiting.delete(flow);
    for (const job of flow.queue.splice(0)) job.reject(CANCELLED_ERROR);
    this.#wake(flow);
    this.dispatchSoon();
  }

  dispatchSoon(): void {
    if (this.#isDispatchDue || this.#waiting.size === 0) return;
    this.#isDispatchDue = true;
    queueMicrotask(() => this.#dispatch());
  }

  #releaseAll(flow: Flow): void {
    this.hold(flow, -flow.heldBytes);
    if (flow === this.#exemptBatch) this.#exemptBatch = undefined;
  }

  #hasCapacity(flow: Flow): boolean {
    const isReading = flow.outbox.unsentBytes < this.#flowBytesMax;
    return flow.isClosed || (flow.queue.length < QUEUED_MAX && isReading);
  }

  #wake(flow: Flow): void {
    if (!this.#hasCapacity(flow)) return;
    flow.wake?.();
    flow.wake = undefined;
  }

  /** Performs step 2. A flow that starts a request moves to the end, and is visited again there. */
  #dispatch(): void {
    this.#isDispatchDue = false;
    for (const flow of this.#waiting) {
      if (!this.#hasFreeSlot) break;
      const job = flow.queue[0]!;
      if (!this.#mayStart(job)) continue;
      flow.queue.shift();
      this.#waiting.delete(flow);
      if (flow.queue.length > 0) this.#waiting.add(flow);
      this.#start(job);
      this.#wake(flow);
    }
    if (this.#waiting.size === 0) return;
    this.#cancelPoll ??= this.#runtime.timers.after(POLL_MS, () => {
      this.#cancelPoll = undefined;
      this.dispatchSoon();
    });
  }

  get #hasFreeSlot(): boolean {
    const { active, allowed } = this.#limits.clients;
    return this.#running < allowed / 2 && active < allowed;
  }

  #mayStart({ operation: { flow, call }, message }: Job): boolean {
    if (call.cancelled || flow.isClosed) return true;
    if (!this.#hasFreeSlot) return false;
    const { memory } = this.#limits;
    const load = this.#findReadLoad(message);
    const fitsFlow = flow.isBatch
      ? this.#admitBatchBytes(flow, load?.expectedBytes ?? 0)
      : flow.outbox.bytes < this.#flowBytesMax;
    if (!fitsFlow) return false;
    if (load !== undefined) return load.bytes < this.#inFlightBytesMax && memory.admitsReads;
    const bytes = countWriteBytes(message);
    const fitsQueues = bytes <= SMALL_WRITE_BYTES || this.#writeBytes < this.#inFlightBytesMax;
    return fitsQueues && memory.admitsWrite(bytes, true);
  }

  /** Returns whether a batch may grow by these bytes, and exempts it if need be (I4). */
  #admitBatchBytes(flow: Flow, bytes: number): boolean {
    const isSmall = flow.heldBytes + bytes <= SMALL_BATCH_BYTES;
    const quota = this.#limits.memory.clientBytesMax / (isSmall ? 2 : 4);
    if (flow === this.#exemptBatch || this.#batchBytes + bytes <= quota) return true;
    if (this.#exemptBatch !== undefined) return false;
    const { heldBytes } = flow;
    this.hold(flow, -heldBytes);
    this.#exemptBatch = flow;
    this.hold(flow, heldBytes);
    return true;
  }

  #findReadLoad({ kind }: ClientMessage): ReadLoad | undefined {
    if (kind === Kind.scan) return this.#scans;
    return kind === Kind.get ? this.#gets : undefined;
  }

  #start(job: Job): void {
    const { operation, message } = job;
    const { clock, timers } = this.#runtime;
    const nowMs = clock.nowMs();
    const refusal = this.#findRefusal(operation, nowMs);
    if (refusal !== undefined) {
      job.reject(refusal);
      return;
    }
    const hasDeadline = Number.isFinite(operation.deadlineMs);
    const timeoutMs = hasDeadline ? Math.max(1, operation.deadlineMs - nowMs) : DEFAULT_TIMEOUT_MS;
    const load = this.#findReadLoad(message);
    const writeBytes = countWriteBytes(message);
    const count = (change: 1 | -1): void => {
      this.#running += change;
      this.#writeBytes += change * writeBytes;
      if (load !== undefined) load.open += change;
    };
    count(1);
    // A scan of this node's own store has no deadline, so it needs a timer here. The coordinator
    // enforces the deadlines of all other requests.
    const stopWaiting =
      message.kind === Kind.scan
        ? timers.after(timeoutMs, () => job.reject(SCAN_TIMEOUT_ERROR))
        : undefined;
    const onAnswer = (answer: ClientAnswer): void => {
      stopWaiting?.();
      count(-1);
      this.#finish(job, answer, load);
      this.dispatchSoon();
    };
    try {
      this.coordinator!.receive(onAnswer, job.complete({ ...message, timeoutMs }));
    } catch (error) {
      count(-1);
      job.reject(error);
    }
  }

  #findRefusal({ flow, call, latestStartMs }: Operation, nowMs: number): ClusterError | undefined {
    if (call.cancelled || flow.isClosed) return CANCELLED_ERROR;
    if (this.coordinator === undefined) {
      const message = "the node is starting: use another node until it is ready";
      return new ClusterError("CLUSTER_CLOSED", message);
    }
    if (nowMs <= latestStartMs) return undefined;
    this.#limits.clients.countRefusal();
    return WAITED_TOO_LONG_ERROR;
  }

  /** Performs step 3. */
  #finish(job: Job, answer: ClientAnswer, load: ReadLoad | undefined): void {
    const { flow } = job.operation;
    const bytes = countValueBytes(answer);
    if (answer.error === undefined) load?.record(bytes);
    if (load === undefined || bytes === 0 || flow.isClosed || this.#mayHold(flow, bytes)) {
      this.setHeldBytes(job.operation, bytes);
      job.resolve(answer);
      return;
    }
    flow.queue.unshift(job);
    this.#waiting.add(flow);
  }

  #mayHold(flow: Flow, bytes: number): boolean {
    if (!flow.isBatch) return flow.outbox.bytes < 4 * this.#flowBytesMax;
    return this.#admitBatchBytes(flow, bytes);
  }
}

function countWriteBytes(message: ClientMessage): number {
  const isWrite = message.kind === Kind.put || message.kind === Kind.compareAndSet;
  return isWrite ? computeWriteBytes(message.key, message.value) : 0;
}

function countValueBytes(answer: ClientAnswer): number {
  let bytes = 0;
  for (const { values } of answer.kind === Kind.answer ? [answer] : answer.entries) {
    for (const value of values) bytes += value.length;
  }
  return bytes;
}
