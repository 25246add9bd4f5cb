// Decides which partition is compared with which other replica, and when.
//
// Steps:
//  1. A pair consists of a partition and one of its other replicas. Each pair is due once per
//     interval. Initially the pairs are spread randomly over one interval.
//  2. The pair that has been due for longest is compared next, unless `exchangesMax` comparisons
//     are running or a comparison with the same node is running.
//  3. The pair is due again one interval later, plus or minus 10%, or sooner if the comparison did
//     not complete.
//
// Invariants:
//  I1. Only one of the two nodes of a pair initiates comparisons, so that nothing is compared
//      twice. The initiator depends on the partition, so that both nodes share the work. After
//      `expedite`, the other node initiates a comparison too.
//  I2. A pair has at most one comparison running at a time.

import type { NodeId, Runtime } from "../runtime.ts";
import type { ComparisonReport } from "./events.ts";
import type { Partition } from "./key-index.ts";

interface ScheduleOptions {
  /** The time between two comparisons of a pair. Default: 600,000. */
  readonly intervalMs?: number;
  /** The delay before an incomplete comparison is retried. Default: 10,000. */
  readonly retryMs?: number;
  /** The maximum number of concurrent comparisons initiated by this node. Default: 2. */
  readonly exchangesMax?: number;
}

export interface ScheduledKeyspace {
  readonly name: string;
  readonly partitions: () => readonly Partition[];
  /** Returns all current and pending replicas of the partition. */
  readonly replicasOf: (partition: Partition) => readonly NodeId[];
  readonly exchange: (peer: NodeId, partition: Partition) => Promise<ComparisonReport>;
}

interface ScheduleParts {
  readonly runtime: Runtime;
  readonly keyspaces: readonly ScheduledKeyspace[];
  readonly isUp: (node: NodeId) => boolean;
  /** Supervises background work: an error in it stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
}

interface Pair {
  readonly keyspace: ScheduledKeyspace;
  readonly partition: Partition;
  readonly peer: NodeId;
  /** Whether this node initiates the comparisons of this pair (I1). */
  readonly isOurs: boolean;
  dueMs: number;
  isRunning: boolean;
}

const JITTER = 0.2;
const NEVER = Number.POSITIVE_INFINITY;

export class Schedule {
  readonly #parts: ScheduleParts;
  readonly #intervalMs: number;
  readonly #retryMs: number;
  readonly #exchangesMax: number;
  /** Nodes with which a comparison is running. */
  readonly #busy = new Set<NodeId>();
  #pairs: Pair[] = [];
  #cancelTimer: (() => void) | undefined;
  #isStopped = false;

  /** No comparison starts before the first call of `refresh`. */
  constructor(parts: ScheduleParts, options: ScheduleOptions = {}) {
    this.#parts = parts;
    this.#intervalMs = options.intervalMs ?? 600_000;
    this.#retryMs = Math.min(options.retryMs ?? 10_000, this.#intervalMs);
    this.#exchangesMax = options.exchangesMax ?? 2;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  /**
   * Reloads the partitions and replicas after a ring change. Unchanged pairs keep their due time.
   */
  refresh(): void {
    const { runtime, keyspaces } = this.#parts;
    const old = new Map(this.#pairs.map((pair) => [nameOf(pair), pair]));
    this.#pairs = [];
    for (const keyspace of keyspaces) {
      for (const partition of keyspace.partitions()) {
        const replicas = keyspace.replicasOf(partition);
        if (!replicas.includes(runtime.nodeId)) continue;
        for (const peer of replicas) {
          if (peer === runtime.nodeId) continue;
          const isOurs = beginsAt(partition, runtime.nodeId, peer);
          const pair = { keyspace, partition, peer, isOurs, dueMs: 0, isRunning: false };
          const kept = old.get(nameOf(pair));
          pair.dueMs = isOurs ? this.#later(this.#intervalMs * runtime.random.nextDouble()) : NEVER;
          this.#pairs.push(kept ?? pair);
        }
      }
    }
    this.#next();
  }

  /** Makes all pairs with this node due now, because it was down or hints for it were refused. */
  hurry(node: NodeId): void {
    for (const pair of this.#pairs) if (pair.peer === node) pair.dueMs = this.#later(0);
    this.#next();
  }

  #later(delayMs: number): number {
    return this.#parts.runtime.clock.nowMs() + delayMs;
  }

  /** Starts the comparisons that are due, and sets a timer for the next one. */
  #next(): void {
    const { runtime, isUp } = this.#parts;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    while (!this.#isStopped && this.#busy.size < this.#exchangesMax) {
      const pair = this.#earliest();
      if (pair === undefined) return;
      const waitMs = pair.dueMs - this.#later(0);
      if (waitMs > 0) {
        // Round up to a millisecond, because the clock may be coarser than the remaining time.
        this.#cancelTimer = runtime.timers.after(Math.ceil(waitMs), () => this.#next());
        return;
      }
      if (isUp(pair.peer)) this.#begin(pair);
      else pair.dueMs = pair.isOurs ? this.#later(this.#jittered(this.#retryMs)) : NEVER;
    }
  }

  #earliest(): Pair | undefined {
    let earliest: Pair | undefined;
    for (const pair of this.#pairs) {
      if (pair.dueMs === NEVER || pair.isRunning || this.#busy.has(pair.peer)) continue;
      if (earliest === undefined || pair.dueMs < earliest.dueMs) earliest = pair;
    }
    return earliest;
  }

  #begin(pair: Pair): void {
    const { keyspace, partition, peer } = pair;
    pair.isRunning = true;
    this.#busy.add(peer);
    const ended = ({ end }: ComparisonReport): void => {
      pair.isRunning = false;
      this.#busy.delete(peer);
      const isWhole = end === "equal" || end === "repaired";
      const delayMs = isWhole ? this.#intervalMs : this.#retryMs;
      pair.dueMs = pair.isOurs || !isWhole ? this.#later(this.#jittered(delayMs)) : NEVER;
      this.#next();
    };
    this.#parts.watch(keyspace.exchange(peer, partition).then(ended));
  }

  #jittered(ms: number): number {
    return ms * (1 - JITTER / 2 + JITTER * this.#parts.runtime.random.nextDouble());
  }
}

/** Whether `node`, rather than `peer`, initiates the comparisons of this partition (I1). */
function beginsAt({ to }: Partition, node: NodeId, peer: NodeId): boolean {
  // The ends of equal-sized partitions differ only in their high bits, so all bits are mixed.
  const isSwapped = Math.imul(to, 0x9e3779b1) >>> 31 === 1;
  return node < peer !== isSwapped;
}

function nameOf({ keyspace, partition, peer }: Pair): string {
  return `${keyspace.name} ${partition} ${peer}`;
}
