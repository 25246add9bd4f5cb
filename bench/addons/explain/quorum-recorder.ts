// Records what the requests of coordinators wait for, and finds the waits of the slowest requests.
//
// Waits are summed in buckets by the duration of their request. Memory is therefore bounded, and
// the slowest requests of the whole cluster can be found by merging the buckets of its nodes.
//
// A coordinator that is blocked or not running sees every response late. A heartbeat timer detects
// this, so that the time is charged to the coordinator and not to a replica.

import type { NodeId, RequestTrace, RequestTracer } from "../../../cluster/runtime.ts";
import type { Clock } from "../../../engines/storage/machine.ts";
import {
  ALL_NODES,
  COORDINATOR_STEP,
  type QuorumWait,
} from "../../../reports/model/explanation.ts";
import type { Timer } from "../../measure/time/timer.ts";

const SLOW_FRACTION = 0.01;
/** The durations in a bucket differ by less than 4.5 %. */
const BUCKETS_PER_DOUBLING = 16;
const HEARTBEAT_NS = 2e6;
/** A longer gap between heartbeats is more than the imprecision of a timer. */
const HEARTBEAT_GAP_MAX_NS = 3.5e6;

interface Wait {
  readonly coordinator: NodeId;
  readonly replica: NodeId;
  readonly step: string;
  count: number;
  totalNs: number;
}

/** Requests of about the same duration. It is plain data, which node processes send as JSON. */
export interface WaitBucket {
  /** Grows with the duration. */
  readonly index: number;
  requests: number;
  readonly waits: Wait[];
}

interface RecorderOptions {
  readonly clock: Clock;
  readonly timer: Pick<Timer, "after">;
  /** Whether all nodes run on this thread, so that none can be charged with blocking it. */
  readonly isThreadShared: boolean;
}

export class QuorumRecorder {
  readonly #options: RecorderOptions;
  readonly #buckets = new Map<number, WaitBucket>();
  #isMeasuring = false;
  #heartbeatNs = 0;
  #blockedNs = 0;
  #cancelHeartbeat: (() => void) | undefined;

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  /** Traces the requests that begin in the measured part, even if they end after it. */
  readonly traceRequest: RequestTracer = (coordinator) =>
    this.#isMeasuring ? this.#createTrace(coordinator) : undefined;

  beginMeasurement(): void {
    this.#isMeasuring = true;
    this.#heartbeatNs = this.#options.clock.now();
    if (this.#cancelHeartbeat === undefined) this.#beat();
  }

  endMeasurement(): void {
    this.#isMeasuring = false;
  }

  stop(): WaitBucket[] {
    this.#isMeasuring = false;
    this.#cancelHeartbeat?.();
    return [...this.#buckets.values()];
  }

  #beat(): void {
    const nowNs = this.#options.clock.now();
    this.#blockedNs = this.#sumBlockedNs(nowNs);
    this.#heartbeatNs = nowNs;
    this.#cancelHeartbeat = this.#options.timer.after(HEARTBEAT_NS, () => this.#beat());
  }

  /** Includes the current gap, because a response may be handled before the overdue heartbeat. */
  #sumBlockedNs(nowNs: number): number {
    return this.#blockedNs + Math.max(0, nowNs - this.#heartbeatNs - HEARTBEAT_GAP_MAX_NS);
  }

  #createTrace(coordinator: NodeId): RequestTrace {
    const { clock, isThreadShared } = this.#options;
    const waits: Wait[] = [];
    const startNs = clock.now();
    let lastNs = startNs;
    let lastBlockedNs = this.#sumBlockedNs(startNs);
    const charge = (replica: NodeId, step: string, totalNs: number): void => {
      const earlier = findWait(waits, coordinator, replica, step);
      if (earlier === undefined) waits.push({ coordinator, replica, step, count: 1, totalNs });
      else earlier.totalNs += totalNs;
    };
    return {
      endWait: (replicas, step) => {
        const nowNs = clock.now();
        const waitNs = nowNs - lastNs;
        const blockedNs = this.#sumBlockedNs(nowNs) - lastBlockedNs;
        lastNs = nowNs;
        lastBlockedNs += blockedNs;
        // A local step that blocks its own process is the more precise explanation.
        const isOwnStep = !isThreadShared && replicas.length === 1 && replicas[0] === coordinator;
        // A coordinator that ran for most of the wait would have seen an earlier response.
        if (!isOwnStep && blockedNs > waitNs / 2)
          charge(isThreadShared ? ALL_NODES : coordinator, COORDINATOR_STEP, waitNs);
        else for (const replica of replicas) charge(replica, step, waitNs / replicas.length);
      },
      finish: () => this.#addRequest(lastNs - startNs, waits),
    };
  }

  #addRequest(durationNs: number, waits: readonly Wait[]): void {
    const index = Math.floor(BUCKETS_PER_DOUBLING * Math.log2(1 + durationNs));
    let bucket = this.#buckets.get(index);
    if (bucket === undefined)
      this.#buckets.set(index, (bucket = { index, requests: 0, waits: [] }));
    bucket.requests++;
    for (const wait of waits) {
      const sum = findWait(bucket.waits, wait.coordinator, wait.replica, wait.step);
      if (sum === undefined) bucket.waits.push({ ...wait });
      else {
        sum.count++;
        sum.totalNs += wait.totalNs;
      }
    }
  }
}

function findWait(waits: readonly Wait[], coordinator: NodeId, replica: NodeId, step: string) {
  return waits.find(
    (wait) => wait.replica === replica && wait.step === step && wait.coordinator === coordinator,
  );
}

const NO_REQUESTS_NOTE =
  "No waits for quorums were recorded. They are recorded for reads and writes, but not for scans " +
  "or linearizable keyspaces.";

/** Sums the waits of the slowest 1 % of the requests, from the buckets of all coordinators. */
export function summarizeQuorumWaits(buckets: readonly WaitBucket[]): {
  quorumWaits: QuorumWait[];
  notes: string[];
} {
  const countRequests = (some: readonly WaitBucket[]) =>
    some.reduce((sum, { requests }) => sum + requests, 0);
  const sums = new Map<string, QuorumWait & { coordinatorNs: Record<string, number> }>();
  let missing = Math.ceil(SLOW_FRACTION * countRequests(buckets));
  const slowestFirst = buckets.toSorted((a, b) => b.index - a.index);
  for (const group of Map.groupBy(slowestFirst, ({ index }) => index).values()) {
    if (missing <= 0) break;
    // The requests at the threshold are equally slow, so each counts with the same fraction.
    const weight = Math.min(1, missing / countRequests(group));
    missing -= countRequests(group);
    for (const { coordinator, replica, step, count, totalNs } of group.flatMap((b) => b.waits)) {
      const key = `${replica} ${step}`;
      const sum = sums.getOrInsert(key, { replica, step, count: 0, totalNs: 0, coordinatorNs: {} });
      sum.count += weight * count;
      sum.totalNs += weight * totalNs;
      sum.coordinatorNs[coordinator] = (sum.coordinatorNs[coordinator] ?? 0) + weight * totalNs;
    }
  }
  const quorumWaits = [...sums.values()]
    .map((sum) => ({ ...sum, count: Math.max(1, Math.round(sum.count)) }))
    .sort((a, b) => b.totalNs - a.totalNs);
  return { quorumWaits, notes: buckets.length === 0 ? [NO_REQUESTS_NOTE] : [] };
}
