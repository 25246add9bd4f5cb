// Decides which partition is compared with which other replica, and when.
//
// Steps:
//  1. A pair consists of a partition and one of its other replicas. Each pair is due once per
//     interval. Initially the pairs are spread randomly over one interval.
//  2. The pair that has been due for longest is compared next, unless comparisons are running with
//     EXCHANGES_MAX other nodes, or `concurrentPartitions` of them with the same node.
//  3. The pair is due again one interval later, plus or minus 10%, or sooner if the comparison did
//     not complete.
//
// If the schedule is not automatic, only `expedite` makes a pair due, and the pair is retried until
// one comparison has completed.
//
// Invariants:
//  I1. Only one of the two nodes of a pair initiates comparisons, so that nothing is compared
//      twice. The initiator depends on the partition, so that both nodes share the work. After
//      `expedite`, the other node initiates a comparison too.
//  I2. A pair has at most one comparison running at a time.

import { NODE_DEFAULTS } from "../node-defaults.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { ComparisonReport } from "./events.ts";
import type { Partition } from "./index/key-index.ts";

/** The maximum number of nodes with which this node compares at a time. */
const EXCHANGES_MAX = 2;

interface ScheduleOptions {
  /** The time between two comparisons of a pair. Default: 600,000. */
  readonly intervalMs?: number;
  /** Whether pairs become due by themselves. Default: true. */
  readonly isAutomatic?: boolean;
  /** The delay before an incomplete comparison is retried. Default: 10,000. */
  readonly retryMs?: number;
  /** The maximum number of concurrent comparisons with one node. Default: 16. */
  readonly concurrentPartitions?: number;
}

export interface ScheduledKeyspace {
  readonly name: string;
  readonly partitions: () => readonly Partition[];
  /** Returns all current and pending replicas of the partition. */
  readonly getReplicas: (partition: Partition) => readonly NodeId[];
  /** Compares the partition with the peer's replica, and repairs both sides. */
  readonly exchange: (peer: NodeId, partition: Partition) => Promise<ComparisonReport>;
}

interface ScheduleDeps {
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
  readonly isInitiator: boolean;
  dueMs: number;
  isRunning: boolean;
  /** Whether the pair was expedited during its comparison, which may have begun too early. */
  mustRepeat?: boolean;
}

const JITTER = 0.2;
const NEVER = Number.POSITIVE_INFINITY;

export class Schedule {
  readonly #deps: ScheduleDeps;
  readonly #intervalMs: number;
  readonly #isAutomatic: boolean;
  readonly #retryMs: number;
  readonly #concurrentPartitions: number;
  /** The number of running comparisons with each node that has any. */
  readonly #busyPeers = new Map<NodeId, number>();
  #pairs: Pair[] = [];
  #cancelTimer: (() => void) | undefined;
  #isStopped = false;

  /** No comparison starts before the first call of `refresh`. */
  constructor(deps: ScheduleDeps, options: ScheduleOptions = {}) {
    this.#deps = deps;
    this.#intervalMs = options.intervalMs ?? NODE_DEFAULTS.antiEntropyIntervalMs;
    this.#isAutomatic = options.isAutomatic ?? true;
    this.#retryMs = Math.min(options.retryMs ?? 10_000, this.#intervalMs);
    this.#concurrentPartitions = options.concurrentPartitions ?? NODE_DEFAULTS.concurrentPartitions;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  /**
   * Reloads the partitions and replicas after a ring change. Unchanged pairs keep their due time.
   */
  refresh(): void {
    const { runtime, keyspaces } = this.#deps;
    const old = new Map(this.#pairs.map((pair) => [formatPairKey(pair), pair]));
    this.#pairs = [];
    for (const keyspace of keyspaces) {
      for (const partition of keyspace.partitions()) {
        const replicas = keyspace.getReplicas(partition);
        if (!replicas.includes(runtime.nodeId)) continue;
        for (const peer of replicas) {
          if (peer === runtime.nodeId) continue;
          const isInitiator =
            this.#isAutomatic && initiatesComparison(partition, runtime.nodeId, peer);
          const pair = { keyspace, partition, peer, isInitiator, dueMs: 0, isRunning: false };
          const existing = old.get(formatPairKey(pair));
          pair.dueMs = isInitiator
            ? this.#getTimeAfter(this.#intervalMs * runtime.random.nextDouble())
            : NEVER;
          this.#pairs.push(existing ?? pair);
        }
      }
    }
    this.#startDuePairs();
  }

  /** Makes all pairs with this node due now, because it was down or hints for it were refused. */
  expedite(node: NodeId): void {
    // A requested repair reports that it skips a node that is down, so it must not run later.
    if (!this.#isAutomatic && !this.#deps.isUp(node)) return;
    this.#expediteWhere((pair) => pair.peer === node);
  }

  /** Makes the pairs of this keyspace, or of all, due now if the schedule is automatic. */
  expediteAll(keyspace?: string): void {
    // The planted bug skips the immediate repair of a node that has missed writes.
    if (!this.#isAutomatic || this.#deps.runtime.probes.isPlanted("return-unnoticed")) return;
    this.#expediteWhere((pair) => keyspace === undefined || pair.keyspace.name === keyspace);
  }

  #expediteWhere(isSelected: (pair: Pair) => boolean): void {
    for (const pair of this.#pairs.filter(isSelected)) {
      pair.dueMs = this.#getTimeAfter(0);
      pair.mustRepeat = pair.isRunning;
    }
    this.#startDuePairs();
  }

  /** Counts the comparisons that are running, or wait for their turn with a node that is up. */
  countDuePairs(): number {
    const nowMs = this.#getTimeAfter(0);
    return this.#pairs.filter(({ dueMs, peer }) => dueMs <= nowMs && this.#deps.isUp(peer)).length;
  }

  #getTimeAfter(delayMs: number): number {
    return this.#deps.runtime.clock.nowMs() + delayMs;
  }

  /** Starts the comparisons that are due, and sets a timer for the next one. */
  #startDuePairs(): void {
    const { runtime, isUp } = this.#deps;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    while (!this.#isStopped) {
      const pair = this.#findEarliestPair();
      if (pair === undefined) return;
      const waitMs = pair.dueMs - this.#getTimeAfter(0);
      if (waitMs > 0) {
        // Round up to a millisecond, because the clock may be coarser than the remaining time.
        this.#cancelTimer = runtime.timers.after(Math.ceil(waitMs), () => this.#startDuePairs());
        return;
      }
      // An automatic schedule may forget the pair, because the peer's return expedites it again.
      const isRetried = pair.isInitiator || !this.#isAutomatic;
      if (isUp(pair.peer)) this.#startComparison(pair);
      else pair.dueMs = isRetried ? this.#getTimeAfter(this.#addJitter(this.#retryMs)) : NEVER;
    }
  }

  #findEarliestPair(): Pair | undefined {
    let earliest: Pair | undefined;
    for (const pair of this.#pairs) {
      if (pair.dueMs === NEVER || pair.isRunning || !this.#mayCompareWith(pair.peer)) continue;
      if (earliest === undefined || pair.dueMs < earliest.dueMs) earliest = pair;
    }
    return earliest;
  }

  #mayCompareWith(peer: NodeId): boolean {
    const running = this.#busyPeers.get(peer);
    if (running === undefined) return this.#busyPeers.size < EXCHANGES_MAX;
    return running < this.#concurrentPartitions;
  }

  #startComparison(pair: Pair): void {
    const { keyspace, partition, peer } = pair;
    pair.isRunning = true;
    this.#busyPeers.set(peer, (this.#busyPeers.get(peer) ?? 0) + 1);
    const onEnd = ({ end }: ComparisonReport): void => {
      pair.isRunning = false;
      const running = this.#busyPeers.get(peer)! - 1;
      if (running === 0) this.#busyPeers.delete(peer);
      else this.#busyPeers.set(peer, running);
      const isComplete = end === "equal" || end === "repaired";
      const delayMs = isComplete ? this.#intervalMs : this.#retryMs;
      pair.dueMs =
        pair.isInitiator || !isComplete ? this.#getTimeAfter(this.#addJitter(delayMs)) : NEVER;
      if (pair.mustRepeat === true) pair.dueMs = this.#getTimeAfter(0);
      pair.mustRepeat = false;
      this.#startDuePairs();
    };
    this.#deps.watch(keyspace.exchange(peer, partition).then(onEnd));
  }

  #addJitter(ms: number): number {
    return ms * (1 - JITTER / 2 + JITTER * this.#deps.runtime.random.nextDouble());
  }
}

/** Whether `node`, rather than `peer`, initiates the comparisons of this partition (I1). */
function initiatesComparison({ to }: Partition, node: NodeId, peer: NodeId): boolean {
  // The ends of equal-sized partitions differ only in their high bits, so all bits are mixed.
  const isSwapped = Math.imul(to, 0x9e3779b1) >>> 31 === 1;
  return node < peer !== isSwapped;
}

function formatPairKey({ keyspace, partition, peer }: Pair): string {
  return `${keyspace.name} ${partition} ${peer}`;
}
