// The schedule of an open loop that replays a trace at its recorded times.
//
//  1. An event is an operation of the trace, or a delete that stands for an expiry
//     (trace-expiries.ts). Events are taken in the order of their times.
//  2. A due event goes to the client that has been free longest. If an earlier event on its key is
//     unfinished, it is queued behind that event instead, and takes no client.
//  3. A client that finishes an event continues with the event that is queued behind it.
//
// Invariants:
// I1. A client is free, ready with an event that was queued, or busy.
// I2. `#lastByKey` has the newest taken event of a key while that event is unfinished, else NONE.
// I3. Only due events are queued, so a ready client never waits for its event.

import { formatCount } from "../../../reports/format.ts";
import { createNote, type Note } from "../../../reports/model/row/row-notes.ts";
import { hasTtls, type TraceWorkload } from "../../../workloads/patterns/trace.ts";
import type { OperationTrace } from "../../../workloads/traces/operation-trace.ts";
import type { Operation, WorkloadClient } from "../../../workloads/workload.ts";
import { ClientQueue, type Dispatch, NO_CLIENT } from "./schedule.ts";
import {
  computeTtlSeconds,
  type ExpiryDeletes,
  type ExpiryOptions,
  planExpiryDeletes,
} from "./trace-expiries.ts";

const NONE = -1;
/** With more operations than this share waiting for a client, the wait affects the p99. */
const CLIENT_WAIT_SHARE_MAX = 0.01;

interface ReplayOptions extends ExpiryOptions {
  readonly clients: number;
}

export class TraceReplay implements Dispatch {
  /** Each generates the operation that this schedule has assigned to its client. */
  readonly clients: readonly WorkloadClient[];
  readonly #trace: OperationTrace;
  readonly #timesUs: Float64Array;
  readonly #options: ReplayOptions;
  /** Events below `#count` are positions in the trace; the others continue in `#deletes`. */
  readonly #count: number;
  readonly #deletes: ExpiryDeletes;
  readonly #nsPerUs: number;
  readonly #free: ClientQueue;
  readonly #ready: ClientQueue;
  readonly #eventsByClient: Int32Array;
  readonly #lastByKey: Int32Array;
  /** The event that is queued behind each event, or NONE. */
  readonly #successors: Int32Array;
  #startNs = 0;
  #nextPosition = 0;
  #nextDelete = 0;
  #sentOperations = 0;
  #sentDeletes = 0;
  #sentTtls = 0;
  #newestDueNs = 0;
  /** When the last period ended in which all clients had a request in flight. */
  #allBusyUntilNs = Number.NEGATIVE_INFINITY;
  #clientWaits = 0;

  /** Plans the expiries, which takes time: create the replay before the clock starts. */
  constructor(workload: TraceWorkload, options: ReplayOptions) {
    const { trace } = workload;
    this.#trace = trace;
    this.#timesUs = trace.timesUs!;
    this.#options = options;
    this.#count = options.count;
    this.#deletes = planExpiryDeletes(trace, options);
    this.#nsPerUs = 1000 / options.speed;
    this.#free = new ClientQueue(options.clients);
    this.#ready = new ClientQueue(options.clients);
    this.#eventsByClient = new Int32Array(options.clients);
    this.#lastByKey = new Int32Array(trace.table.count).fill(NONE);
    this.#successors = new Int32Array(options.count + this.#deletes.keys.length).fill(NONE);
    this.clients = Array.from({ length: options.clients }, (_, client) => {
      this.#free.add(client);
      return this.#createClient(workload, client);
    });
  }

  /** Sets the due time of the first operation. */
  begin(startNs: number): this {
    this.#startNs = startNs;
    return this;
  }

  get newestDueNs(): number {
    return this.#newestDueNs;
  }

  dueNs(): number {
    if (this.#ready.size > 0) return this.#getDueNs(this.#eventsByClient[this.#ready.first]!);
    const event = this.#free.size > 0 ? this.#peek() : NONE;
    return event === NONE ? Number.POSITIVE_INFINITY : this.#getDueNs(event);
  }

  take(): number {
    if (this.#ready.size > 0) return this.#countSent(this.#ready.take());
    const event = this.#peek();
    if (event < this.#count) this.#nextPosition++;
    else this.#nextDelete++;
    const key = this.#getKey(event);
    const previous = this.#lastByKey[key]!;
    this.#lastByKey[key] = event;
    if (previous !== NONE) {
      this.#successors[previous] = event;
      return NO_CLIENT;
    }
    this.#newestDueNs = this.#getDueNs(event);
    if (event < this.#count && this.#newestDueNs < this.#allBusyUntilNs) this.#clientWaits++;
    const client = this.#free.take();
    this.#eventsByClient[client] = event;
    return this.#countSent(client);
  }

  release(client: number, waitedUntilNs?: number): void {
    if (waitedUntilNs !== undefined && this.#free.size === 0) this.#allBusyUntilNs = waitedUntilNs;
    const event = this.#eventsByClient[client]!;
    const successor = this.#successors[event]!;
    if (successor === NONE) {
      this.#lastByKey[this.#getKey(event)] = NONE;
      this.#free.add(client);
      return;
    }
    this.#eventsByClient[client] = successor;
    this.#ready.add(client);
  }

  isExpiry(client: number): boolean {
    return this.#eventsByClient[client]! >= this.#count;
  }

  backlog(nowNs: number): number {
    let due = this.#nextPosition;
    while (due < this.#count && this.#getDueNs(due) <= nowNs) due++;
    return due - this.#sentOperations;
  }

  /** Notes for the row on what was sent so far. */
  listNotes(): Note[] {
    const isLimited = this.#clientWaits > CLIENT_WAIT_SHARE_MAX * this.#sentOperations;
    const limited =
      `trace: more than ${100 * CLIENT_WAIT_SHARE_MAX} % of the operations waited for a free ` +
      "client, which counts in their response time";
    return [
      ...this.#describeExpiries().map((note) => createNote("workload", `trace: ${note}`)),
      ...(isLimited ? [createNote("workload", limited, "more-clients")] : []),
    ];
  }

  #describeExpiries(): string[] {
    if (!hasTtls(this.#trace)) return [];
    const deletes = `deletes at their time (${formatCount(this.#sentDeletes)} of them)`;
    const counted = "are listed as EXPIRE, and are not part of the throughput and the latencies";
    if (!this.#options.hasExpiry) {
      return [`on stores without expiry, TTLs are replayed as ${deletes}, which ${counted}`];
    }
    const carried =
      `on stores with expiry, writes carry their TTL (${formatCount(this.#sentTtls)} of them), ` +
      "divided by the speed and rounded up to whole seconds";
    if (this.#sentDeletes === 0) return [carried];
    const where = "where the rounding would distort";
    return [`${carried}; ${where}, TTLs are replayed as ${deletes}, which ${counted}`];
  }

  #createClient(workload: TraceWorkload, client: number): WorkloadClient {
    const source = workload.createReplayClient();
    const { hasExpiry, speed } = this.#options;
    return {
      next: (operation: Operation) => {
        const event = this.#eventsByClient[client]!;
        if (event >= this.#count) {
          source.fillDelete(this.#getKey(event), operation);
          return;
        }
        source.fill(event, operation);
        if (!hasExpiry) return;
        operation.expireSeconds = computeTtlSeconds(this.#trace, event, speed);
        if (operation.expireSeconds > 0) this.#sentTtls++;
      },
    };
  }

  #countSent(client: number): number {
    if (this.isExpiry(client)) this.#sentDeletes++;
    else this.#sentOperations++;
    return client;
  }

  /** Returns the next event by time, or NONE. At equal times, an expiry follows only its write. */
  #peek(): number {
    const position = this.#nextPosition;
    const index = this.#nextDelete;
    const { timesUs, writes } = this.#deletes;
    if (index === timesUs.length) return position < this.#count ? position : NONE;
    const isFirst =
      position === this.#count ||
      (timesUs[index]! <= this.#timesUs[position]! && writes[index]! < position);
    return isFirst ? this.#count + index : position;
  }

  #getKey(event: number): number {
    if (event < this.#count) return this.#trace.keys[event]!;
    return this.#deletes.keys[event - this.#count]!;
  }

  #getDueNs(event: number): number {
    const timeUs =
      event < this.#count ? this.#timesUs[event]! : this.#deletes.timesUs[event - this.#count]!;
    return this.#startNs + timeUs * this.#nsPerUs;
  }
}
