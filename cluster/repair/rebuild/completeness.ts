// A replica is complete if it has all the data of its keyspace that it should have. An incomplete
// replica accepts writes, but leaves reads to other replicas until rebuild.ts has completed it. The
// replicas of a new cluster, its founders, become complete without copying anything.
//
// Invariants:
//  I1. A replica is complete only if its disk has a marker file, which is lost with the data.
//  I2. With durability `memory`, a process that dies loses its data. So in that mode the marker is
//      written at a clean stop, and removed before anything changes.
//  I3. The same holds for the progress of a rebuild. Every further loss discards it.

import type { Durability } from "../../../engines/engine.ts";
import type { Contact } from "../../replication/consistency.ts";
import { computeMajority } from "../../replication/quorum-count.ts";
import type { NodeClock, NodeId } from "../../runtime.ts";
import type { CompletenessState } from "../repair-messages.ts";
import type { StoreFolder } from "../store-folder.ts";
import { RebuildProgress } from "./progress.ts";

/**
 * How long a founder continues to report `founding`, for nodes that start later. It must be short,
 * because a node that has lost its disk trusts the report too. Nodes that receive the report in
 * time record it (`noteFounder`).
 */
const FOUNDING_MS = 3000;

interface CompletenessParts {
  readonly folder: StoreFolder;
  readonly clock: NodeClock;
  readonly durability: Durability;
  /** Whether the ring has never changed, so that the cluster may be new. */
  readonly isFirstRing: boolean;
}

export class Completeness {
  readonly #parts: CompletenessParts;
  #mayBeFounder: boolean;
  #isComplete: boolean;
  #hasDamagedStores: boolean;
  #foundedMs = Number.NEGATIVE_INFINITY;
  #incompleteSinceMs: number;
  #progress: RebuildProgress;
  /** The number of reads and partial scans that were left to other replicas. */
  readsRefused = 0;

  /** Must be created before the data engine is opened. Throws EngineError. */
  constructor(parts: CompletenessParts) {
    const { folder, durability, isFirstRing } = parts;
    this.#parts = parts;
    this.#isComplete = folder.isMarkedComplete();
    this.#hasDamagedStores = !this.#isComplete && folder.listSalvageableDirs().length > 0;
    this.#incompleteSinceMs = parts.clock.nowMs();
    const saved = this.#isComplete ? undefined : folder.readProgress();
    this.#progress = new RebuildProgress(saved);
    this.#mayBeFounder = isFirstRing && !this.hasHistory;
    // Remove a marker or progress file that outlived its data, before the engine refills the
    // folder.
    const isStale = !this.#isComplete && saved === undefined;
    if (isStale || durability === "memory") folder.markIncomplete();
  }

  get isComplete(): boolean {
    return this.#isComplete;
  }

  /**
   * Returns the state to report to other nodes. `whole`: the replica is complete. `founding`: it
   * may be a founder, or became complete as one within FOUNDING_MS. `rebuilding`: it is incomplete,
   * and has damaged stores to salvage. `salvaged`: it is incomplete, and has nothing left to
   * salvage.
   */
  getReportedState(): CompletenessState {
    const isRecentFounder = this.#parts.clock.nowMs() < this.#foundedMs + FOUNDING_MS;
    if (this.#isComplete) return isRecentFounder ? "founding" : "whole";
    if (this.#mayBeFounder) return "founding";
    return this.#hasDamagedStores ? "rebuilding" : "salvaged";
  }

  /** Whether there are damaged stores that may hold data that no other node has. */
  get hasDamagedStores(): boolean {
    return this.#hasDamagedStores;
  }

  /** Records that all readable records of damaged stores were merged. */
  markSalvaged(): void {
    this.#hasDamagedStores = false;
  }

  /** While incomplete: the time of the loss, or the time the store was opened if that is later. */
  get incompleteSinceMs(): number {
    return this.#incompleteSinceMs;
  }

  /** The latest possible time of the loss; the replica has every write since then. */
  get lostMs(): number {
    return this.#incompleteSinceMs - this.#progress.waitedMs;
  }

  /** Whether this replica may be a founder: it was never complete, and the cluster may be new. */
  get mayBeFounder(): boolean {
    return this.#mayBeFounder;
  }

  /** Whether the cluster is known not to be new, from this node's disk or from another node. */
  get hasHistory(): boolean {
    return this.#progress.hasHistory || this.#parts.folder.hasHistory;
  }

  /** The progress since the last loss. Each loss replaces the object. */
  get progress(): RebuildProgress {
    return this.#progress;
  }

  /** Records that a node reported `founding`, so it cannot have been complete much earlier. */
  noteFounder(node: NodeId): void {
    if (this.#mayBeFounder && !this.#isComplete) this.#progress.founders.add(node);
  }

  /** Records that the cluster is not new, so that this replica no longer reports `founding`. */
  noteHistory(): void {
    this.#mayBeFounder = false;
    this.#progress.hasHistory = true;
  }

  /** Whether `flush` of the data engine protects data from a crash (I2). */
  get survivesCrash(): boolean {
    return this.#parts.durability !== "memory";
  }

  /**
   * Saves the progress so far, after `flush` has made its data durable. If `flush` resolves to
   * false, nothing is saved. Returns whether the progress was saved.
   */
  async saveProgress(flush: () => Promise<boolean>): Promise<boolean> {
    if (!this.survivesCrash) return false;
    const progress = this.#progress;
    // Encode first: pulls that finish during the flush may not be covered by it.
    const file = this.#encodeProgress();
    if (!(await flush()) || this.#progress !== progress || this.#isComplete) return false;
    this.#parts.folder.writeProgress(file);
    return true;
  }

  #encodeProgress(): Uint8Array {
    return this.#progress.encode(this.#parts.clock.nowMs() - this.lostMs);
  }

  /** Records a loss of data. The replica becomes incomplete even if this throws an EngineError. */
  markLost(): void {
    this.#isComplete = false;
    this.#mayBeFounder = false;
    this.#incompleteSinceMs = this.#parts.clock.nowMs();
    this.#progress = new RebuildProgress();
    this.#parts.folder.markIncomplete();
  }

  /** Marks the replica complete; `asFounder` means that the cluster is new. Throws EngineError. */
  markComplete(asFounder: boolean): void {
    const { folder, durability, clock } = this.#parts;
    if (durability !== "memory") folder.markComplete();
    if (asFounder) this.#foundedMs = clock.nowMs();
    this.#isComplete = true;
    this.#hasDamagedStores = false;
  }

  /** Must be called after the data engine was closed without an error. Throws EngineError. */
  close(): void {
    const { folder } = this.#parts;
    if (this.survivesCrash) return;
    if (this.#isComplete) folder.markComplete();
    else folder.writeProgress(this.#encodeProgress());
  }
}

/** The state that each replica reported when this node pulled from it. */
type PulledStates = ReadonlyMap<NodeId, CompletenessState>;

/**
 * Whether a partition can be complete without pulling from the replicas that are not in `pulled`.
 * `others` are all other replicas of the partition, and `dc` is this replica's data centre.
 *
 * Let N replicas hold a key, and let W of them, a majority, acknowledge a write. Reads query R > N
 * - W replicas, so they find the write as long as it is missing from at most N - W of the complete
 * replicas (1).
 *
 *  - A write that this replica had acknowledged is on at least W - 1 others. By (1), it is missing
 *    from at most N - W of the complete replicas. So any N - W + 1 complete replicas include one
 *    that has it: both others at N = 3, three of four at N = 5. A majority that includes this
 *    replica would be one too few.
 *  - That many complete replicas exist if at most W - 1 disks were lost, including this one.
 *  - If W is less than a majority, that many replicas may not suffice. All other replicas together
 *    have every write for any W. So this node pulls from every replica that is up, and skips only
 *    replicas that are down.
 *  - A replica that is itself incomplete does not count.
 *  - If all other replicas respond but too few are complete, each must first salvage what it can
 *    from its own damaged stores. Until then, a pull from it does not count.
 *  - LOCAL_QUORUM and EACH_QUORUM count per data centre, so the rule must hold both in the data
 *    centre and across all data centres.
 */
export function hasEnoughSources(
  dc: string,
  others: readonly Contact[],
  pulled: PulledStates,
): boolean {
  const isUsableSource = (it: CompletenessState | undefined) =>
    it !== undefined && it !== "rebuilding";
  return (
    others.every(({ node }) => isUsableSource(pulled.get(node))) ||
    hasEnoughCompleteSources(dc, others, pulled)
  );
}

/** Whether the complete replicas that were pulled from have every acknowledged write. */
export function hasEnoughCompleteSources(
  dc: string,
  others: readonly Contact[],
  pulled: PulledStates,
): boolean {
  const local = others.filter((it) => it.dc === dc);
  return coversAllWrites(others, pulled) && coversAllWrites(local, pulled);
}

/**
 * Whether the cluster is new, so that there is nothing to copy. If some nodes do not respond, a
 * majority that never had data is enough: the alternative is that more disks were lost at once than
 * any quorum survives.
 */
export function areFounders(others: readonly Contact[], pulled: PulledStates): boolean {
  const states = others.map(({ node }) => pulled.get(node)).filter((it) => it !== undefined);
  const n = others.length + 1;
  return states.every((it) => it === "founding") && states.length + 1 >= computeMajority(n);
}

/** Whether more complete replicas were pulled from than can be missing an acknowledged write. */
function coversAllWrites(others: readonly Contact[], pulled: PulledStates): boolean {
  const completeCount = others.filter(({ node }) => pulled.get(node) === "whole").length;
  const n = others.length + 1;
  return completeCount >= Math.min(others.length, n - computeMajority(n) + 1);
}
