// Rebuilds a replica whose disk was lost, or whose corrupt store was set aside.
//
// Steps:
//  1. Copy most keys in bulk (bulk-copy.ts). Then pull each partition that this node holds from
//     every other replica that is up, several partitions at a time, which copies the rest.
//  2. A partition is done when it has been pulled from enough other replicas (`#isDone`). The
//     remaining partitions are retried after a pause.
//  3. If other replicas are missing data too, the only copy of a write may be in a corrupt store of
//     this node. In that case the readable records of its corrupt stores are recovered
//     (`salvageStores`) before any partition counts as done. A store that has gone back in time
//     would bring back deleted keys, so it is read only for partitions without a complete replica.
//  4. When all partitions are done, mark the store as complete. From then on it serves reads.
//
// A coordinator may still count a write that this replica acknowledged just before its disk was
// lost, and may deliver that write to the other replicas after they were pulled from. No write
// takes longer than LONGEST_WRITE_MS, so a pull counts only if it began at least that long after
// the loss. In a large store, the initial copy alone takes that long.
//
// In a new cluster no data has been lost, so there is no need to wait. The initial nodes of a new
// cluster are called founders, and report the state `founding` in their responses and requests. A
// node remembers these reports, so that a slow founder does not conclude that it lost its disk when
// the other nodes have long been complete. A node stops reporting `founding` once it learns that
// the cluster is not new (`#noteHistory`).
//
// The elapsed time and the pulls that count are saved, and a restart resumes from there.
//
// Invariants:
//  I1. A keyspace has one rebuild run at a time. A ring change starts a new run, which reuses the
//      data copied so far.
//  I2. Data is durable before the progress file or the completeness marker that refers to it.

import { EngineError } from "../../../engines/errors.ts";
import { salvageRecords } from "../../../engines/verify/salvage.ts";
import type { Replica } from "../../replication/replica.ts";
import { LONGEST_WRITE_MS } from "../../replication/write-request.ts";
import type { NodeId, Runtime } from "../../runtime.ts";
import { VersioningError } from "../../versioning/errors.ts";
import type { ComparisonCounts, EndReason, RebuildEvent, SalvageEvent } from "../events.ts";
import type { Partition } from "../index/key-index.ts";
import type { HeldPartition, KeyspaceRepair } from "../keyspace-repair.ts";
import { type KeyVersions, mergeAll } from "../local-replica.ts";
import { forEachConcurrently, InterruptiblePauses, waitForTurn } from "../pacing.ts";
import type { CompletenessState } from "../repair-messages.ts";
import { areFounders, hasEnoughCompleteSources, hasEnoughSources } from "./completeness.ts";
import type { RebuildProgress } from "./progress.ts";

/**
 * The first retry delay is short, because a new cluster is complete within moments. Then it
 * doubles.
 */
const RETRY_MIN_MS = 20;
const RETRY_MAX_MS = 500;
/** How long a node in a new cluster waits for unresponsive nodes. */
const FOUNDERS_WAIT_MS = 3000;
/** The maximum delay with which a coordinator notices that a deadline has passed. */
const DEADLINE_SLACK_MS = 100;
/** The minimum interval between two saves of the progress, each of which syncs the data. */
const SAVE_EVERY_MS = 1000;

interface RebuildDeps {
  readonly runtime: Runtime;
  readonly repair: KeyspaceRepair;
  readonly isUp: (node: NodeId) => boolean;
  /**
   * Merges the readable records of corrupt stores, and those of older stores in the partitions
   * without a complete replica. Resolves to false if it must be retried.
   */
  readonly salvage: (isCancelled: () => boolean, orphans: readonly Partition[]) => Promise<boolean>;
  /** Whether a store that was set aside has gone back in time. */
  readonly hasOlderStore?: boolean;
  readonly onEvent: (event: RebuildEvent) => void;
  /** Default: LONGEST_WRITE_MS. */
  readonly longestWriteMs?: number;
}

/** The rebuild state of one partition. */
interface PartitionState extends HeldPartition {
  /**
   * The nodes that the partition was pulled from, with the state that each one reported. The state
   * `whole` means complete; `rebuilding` and `salvaged` mean incomplete (completeness.ts).
   */
  readonly pulledFrom: Map<NodeId, CompletenessState>;
  /** The source nodes that reported `founding` at some point, even if they are complete by now. */
  readonly founders: Set<NodeId>;
  /** Whether a replica that is not a founder has responded, which means the cluster is not new. */
  hasHistory: boolean;
  /** Whether `pulledFrom` comes from an earlier run, which may not have tried all live replicas. */
  isResumed: boolean;
}

export class Rebuild {
  readonly #deps: RebuildDeps;
  readonly #pauses: InterruptiblePauses;
  #copied = { keys: 0, bytes: 0 };
  #run = 0;
  #pauseMs = RETRY_MIN_MS;
  /**
   * Whether a pull began while writes from before the loss could be in flight, and must be
   * repeated.
   */
  #mustWaitForWrites = false;
  #savedMs = 0;
  #unsavedChanges = 0;

  constructor(parts: RebuildDeps) {
    this.#deps = parts;
    this.#pauses = new InterruptiblePauses(parts.runtime);
  }

  /** After this time, no coordinator counts an acknowledgement that was sent before the loss. */
  get #writesSettledMs(): number {
    const { repair, longestWriteMs = LONGEST_WRITE_MS } = this.#deps;
    return repair.completeness.lostMs + longestWriteMs + DEADLINE_SLACK_MS;
  }

  /** Cancels any earlier run. Resolves when the store is complete or this run is cancelled. */
  async run(): Promise<void> {
    this.stop();
    const run = this.#run;
    this.#pauseMs = RETRY_MIN_MS;
    const { repair, runtime } = this.#deps;
    const { completeness } = repair;
    const { progress, hasHistory } = completeness;
    this.#savedMs = runtime.clock.nowMs();
    this.#emitEvent("begin", true);
    const isCancelled = (): boolean => this.#run !== run || completeness.progress !== progress;
    progress.useRing(repair.ringEpoch);
    const partitions = repair
      .listHeldPartitions()
      .map((held) => restorePartitionState(held, progress, hasHistory));
    for (let remaining = partitions; remaining.length > 0;) {
      // Comparisons require the index, which has to be rebuilt after a crash.
      if (repair.index.isReady) await this.#pullAll(remaining, isCancelled);
      remaining = remaining.filter((state) => !this.#isDone(state));
      if (isCancelled()) return;
      if (remaining.length > 0 && !(await this.#salvage(remaining, isCancelled)))
        await this.#pause(isCancelled);
      if (isCancelled()) return;
    }
    const areAllFounders = partitions.every(hasOnlyFounders);
    const isCertain = this.#isFreeOfLoss(partitions);
    while (!(await this.#tryMarkComplete(areAllFounders, isCancelled))) {
      if (!isCancelled()) await this.#pause(isCancelled);
      if (isCancelled()) return;
    }
    this.#emitEvent("done", isCertain);
    this.#copied = { keys: 0, bytes: 0 };
  }

  stop(): void {
    this.#run++;
    this.#pauses.interruptAll();
  }

  #prepareBulkCopy(parts: readonly PartitionState[], isCancelled: () => boolean) {
    const { repair, isUp } = this.#deps;
    const partitions = parts.map(({ partition }) => partition);
    return repair.antiEntropy.prepareBulkCopy(partitions, {
      listSources: (partition) => repair.listNearbyPrimaries(partition).filter(isUp),
      isCancelled,
      onProgress: () => (this.#isSaveDue ? this.#save(isCancelled) : undefined),
      onCopied: (counts) => this.#countCopied(counts),
    });
  }

  #countCopied({ keysFetched, dataBytes }: ComparisonCounts): void {
    this.#copied.keys += keysFetched;
    this.#copied.bytes += dataBytes;
  }

  /** Whether the node reports `founding`, or did so before it became complete. */
  #isFounder(node: NodeId, theirs: CompletenessState): boolean {
    const { founders } = this.#deps.repair.completeness.progress;
    return theirs === "founding" || (theirs === "whole" && founders.has(node));
  }

  /** Pulls the partitions from their other replicas (step 1). */
  async #pullAll(parts: readonly PartitionState[], isCancelled: () => boolean): Promise<void> {
    const unresponsive = new Set<NodeId>();
    const copyInBulk = this.#prepareBulkCopy(parts, isCancelled);
    await forEachConcurrently(parts, async (state) => {
      for (const { node } of state.others) {
        if (isCancelled()) return;
        if (unresponsive.has(node) || state.pulledFrom.get(node) === "whole") continue;
        const end = await this.#pull(node, state, isCancelled, copyInBulk);
        if (end === "timeout") unresponsive.add(node);
        if (this.#isSaveDue) await this.#save(isCancelled);
      }
      state.isResumed = false;
    });
  }

  async #pull(
    node: NodeId,
    state: PartitionState,
    isCancelled: () => boolean,
    copyInBulk: (missingKeys: number) => Promise<void>,
  ): Promise<EndReason> {
    const { repair, isUp, runtime } = this.#deps;
    const { completeness } = repair;
    if (!isUp(node)) return "timeout";
    const isSettled = runtime.clock.nowMs() >= this.#writesSettledMs;
    // `end` is the outcome of the pull, and `theirs` is the source's completeness state.
    const { end, theirs, ...counts } = await repair.antiEntropy.compare(
      "pull",
      node,
      state.partition,
      async (missingKeys, peerState) => {
        // The copy may take hours, during which this node must not pass for a founder.
        if (!isCancelled() && !this.#isFounder(node, peerState)) this.#noteHistory(state, true);
        await copyInBulk(missingKeys);
      },
    );
    this.#countCopied(counts);
    if (theirs === undefined || isCancelled()) return end;
    if (theirs === "founding") completeness.noteFounder(node);
    const isFounder = this.#isFounder(node, theirs);
    if (!isFounder) this.#noteHistory(state, theirs !== "whole" || !repair.isEmpty);
    if (end !== "equal" && end !== "repaired") return end;
    if (isFounder) state.founders.add(node);
    // In a new cluster, no write can have been acknowledged earlier.
    if (isSettled || theirs === "founding") state.pulledFrom.set(node, theirs);
    else if (!isFounder) this.#mustWaitForWrites = true;
    if (isSettled && theirs === "whole") {
      completeness.progress.addPull(state.partition, node);
      this.#unsavedChanges++;
    }
    return end;
  }

  /**
   * Records a response from a replica that is not a founder. A node that starts late in a new
   * cluster also finds complete replicas, so those show a loss only if there are keys.
   */
  #noteHistory(state: PartitionState, showsLoss: boolean): void {
    const { repair } = this.#deps;
    state.hasHistory = true;
    if (repair.completeness.progress.hasHistory || !showsLoss) return;
    repair.completeness.noteHistory();
    this.#unsavedChanges++;
  }

  /** Returns whether the partition is done (step 2). */
  #isDone(state: PartitionState): boolean {
    const { dc, others, pulledFrom } = state;
    if (state.isResumed) return false;
    if (others.length === 0) return !this.#deps.repair.completeness.hasDamagedStores;
    if (hasEnoughCompleteSources(dc, others, pulledFrom)) return true;
    // The planted bug accepts a single source as enough.
    if (pulledFrom.size > 0 && this.#deps.runtime.probes.isPlanted("rebuilt-from-one")) return true;
    const { repair, runtime } = this.#deps;
    if (repair.completeness.hasDamagedStores) return false;
    if (hasEnoughSources(dc, others, pulledFrom) || hasPulledFromAllFounders(state)) return true;
    const waitedMs = runtime.clock.nowMs() - repair.completeness.incompleteSinceMs;
    return waitedMs >= FOUNDERS_WAIT_MS && hasOnlyFounders(state);
  }

  /**
   * Called when all partitions are done. Returns false if acknowledged writes may have been lost.
   */
  #isFreeOfLoss(parts: readonly PartitionState[]): boolean {
    const { repair } = this.#deps;
    // All partitions must look new. If only some do, all their replicas may have lost their disks.
    if (parts.every((state) => hasOnlyFounders(state) || hasPulledFromAllFounders(state)))
      return true;
    if (
      parts.every(({ dc, others, pulledFrom }) => hasEnoughCompleteSources(dc, others, pulledFrom))
    )
      return true;
    // A node that starts late in a new cluster finds no keys, and no replica that reports a loss.
    const reported = parts.flatMap(({ pulledFrom }) => [...pulledFrom.values()]);
    const isLossKnown = reported.some(
      (peerState) => peerState === "rebuilding" || peerState === "salvaged",
    );
    return repair.completeness.mayBeFounder && repair.isEmpty && !isLossKnown;
  }

  get #isSaveDue(): boolean {
    const hasChanged = this.#unsavedChanges > 0 || this.#savedMs < this.#writesSettledMs;
    return hasChanged && this.#deps.runtime.clock.nowMs() >= this.#savedMs + SAVE_EVERY_MS;
  }

  async #save(isCancelled: () => boolean): Promise<void> {
    const { repair, runtime } = this.#deps;
    if (isCancelled()) return;
    const changes = this.#unsavedChanges;
    this.#savedMs = runtime.clock.nowMs();
    this.#unsavedChanges = 0;
    const flush = async (): Promise<boolean> => (await repair.flush()) && !isCancelled();
    if (!(await repair.completeness.saveProgress(flush))) this.#unsavedChanges += changes;
  }

  /** Recovers records from corrupt stores if necessary (step 3). Returns true if it did. */
  async #salvage(
    remaining: readonly PartitionState[],
    isCancelled: () => boolean,
  ): Promise<boolean> {
    const { repair, runtime, salvage: salvageStores, hasOlderStore } = this.#deps;
    const { completeness } = repair;
    const listStates = ({ pulledFrom }: PartitionState) => [...pulledFrom.values()];
    const lacksSource = (state: PartitionState): boolean =>
      state.others.length === 0 || listStates(state).some((theirs) => theirs !== "whole");
    if (!completeness.hasDamagedStores || !remaining.some(lacksSource)) return false;
    const isPlanted = runtime.probes.isPlanted("older-store-salvaged");
    const orphans = remaining.filter((state) => isPlanted || !listStates(state).includes("whole"));
    // A replica that has not responded may be complete.
    const isUndecided = orphans.some(({ others, pulledFrom }) => pulledFrom.size < others.length);
    if (hasOlderStore === true && isUndecided) return false;
    const partitions = orphans.map(({ partition }) => partition);
    if (!(await salvageStores(isCancelled, partitions))) return false;
    completeness.markSalvaged();
    return true;
  }

  /**
   * Marks the store as complete (step 4). Returns false if the data or the marker cannot be
   * written.
   */
  async #tryMarkComplete(asFounder: boolean, isCancelled: () => boolean): Promise<boolean> {
    const { repair } = this.#deps;
    // A founder has lost nothing, so no data has to be durable before the marker (I2).
    const needsFlush = !asFounder && repair.completeness.survivesCrash;
    if (needsFlush && (!(await repair.flush()) || isCancelled())) return false;
    try {
      repair.completeness.markComplete(asFounder);
      return true;
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return false;
    }
  }

  #emitEvent(phase: RebuildEvent["phase"], isCertain: boolean): void {
    const { runtime, repair, onEvent } = this.#deps;
    const { readsRefused } = repair.completeness;
    onEvent({
      kind: "rebuild",
      atMs: runtime.clock.nowMs(),
      keyspace: repair.name,
      phase,
      ...this.#copied,
      readsRefused,
      isCertain,
    });
  }

  /**
   * Pauses in short intervals and saves in between, because the elapsed time is part of the
   * progress.
   */
  async #pause(isCancelled: () => boolean): Promise<void> {
    const writesMs = this.#mustWaitForWrites
      ? this.#writesSettledMs - this.#deps.runtime.clock.nowMs()
      : 0;
    let remainingMs = Math.max(this.#pauseMs, Math.ceil(writesMs));
    this.#pauseMs = Math.min(2 * this.#pauseMs, RETRY_MAX_MS);
    for (; remainingMs > 0 && !isCancelled(); remainingMs -= SAVE_EVERY_MS) {
      await this.#pauses.pause(Math.min(remainingMs, SAVE_EVERY_MS));
      if (this.#isSaveDue) await this.#save(isCancelled);
    }
  }
}

function restorePartitionState(
  held: HeldPartition,
  progress: RebuildProgress,
  hasHistory: boolean,
): PartitionState {
  const nodes = held.others.map(({ node }) => node);
  const pulled = nodes.filter((node) => progress.hasPull(held.partition, node));
  const founders = new Set(pulled.filter((node) => progress.founders.has(node)));
  const pulledFrom = new Map<NodeId, CompletenessState>(pulled.map((node) => [node, "whole"]));
  return { ...held, pulledFrom, founders, hasHistory, isResumed: pulled.length > 0 };
}

/** Whether a majority of the replicas reports `founding`, and no replica contradicts that. */
function hasOnlyFounders({ others, pulledFrom, hasHistory }: PartitionState): boolean {
  return !hasHistory && areFounders(others, pulledFrom);
}

/** Whether every other replica was a founder when it was pulled from, however long that took. */
function hasPulledFromAllFounders({ others, founders, hasHistory }: PartitionState): boolean {
  return !hasHistory && others.every(({ node }) => founders.has(node));
}

/** Limits on a batch of records, which are merged concurrently so that they can share an fsync. */
const RECORDS_MAX = 256;
const BYTES_MAX = 256 * 1024;

interface SalvageDeps {
  readonly runtime: Runtime;
  readonly keyspace: string;
  readonly replica: Pick<Replica, "read" | "merge" | "extractVersions">;
  /** The folders of the corrupt stores, newest first. */
  readonly corruptDirs: readonly string[];
  readonly onEvent: (event: SalvageEvent) => void;
}

/**
 * Merges every readable record of the corrupt stores, as if another replica had sent it. Outdated
 * versions do no harm, and the other replicas have the records that are unreadable here. Returns
 * false if some records could not be stored, or if the rebuild was cancelled.
 *
 * This runs only when other replicas are missing data too. Otherwise they have every acknowledged
 * write, and salvaging would be a risk: a corrupt store could resurrect a deleted key whose
 * tombstone has been removed, if only the records of the delete are unreadable.
 */
export async function salvageStores(
  deps: SalvageDeps,
  isCancelled: () => boolean,
): Promise<boolean> {
  const { runtime, corruptDirs } = deps;
  // The planted bug discards the readable records of the corrupt stores.
  if (runtime.probes.isPlanted("sound-keys-given-up")) return true;
  try {
    for (const dir of corruptDirs) if (!(await salvageStore(deps, dir, isCancelled))) return false;
    return true;
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
    return false;
  }
}

async function salvageStore(
  { runtime, keyspace, replica: store, onEvent }: SalvageDeps,
  dir: string,
  isCancelled: () => boolean,
): Promise<boolean> {
  let keys = 0;
  let bytes = 0;
  let entries: KeyVersions[] = [];
  const mergeEntries = async (): Promise<boolean> => {
    const failed = await mergeAll({ runtime, store }, entries);
    keys += entries.length;
    [entries, bytes] = [[], 0];
    return failed === 0;
  };
  for (const record of salvageRecords(runtime.files, dir)) {
    if (record === undefined) {
      await waitForTurn(runtime);
      if (isCancelled()) return false;
      continue;
    }
    const versions = tryExtractVersions(store, record.value);
    if (versions === undefined) continue;
    entries.push({ key: record.key, versions });
    bytes += record.key.length + versions.length;
    if (entries.length < RECORDS_MAX && bytes < BYTES_MAX) continue;
    if (!(await mergeEntries())) return false;
  }
  if (!(await mergeEntries())) return false;
  onEvent({ kind: "salvage", atMs: runtime.clock.nowMs(), keyspace, dir, keys });
  return true;
}

/** Returns the versions in a stored record, or undefined if the record is malformed. */
function tryExtractVersions(
  replica: Pick<Replica, "extractVersions">,
  record: Uint8Array,
): Uint8Array | undefined {
  try {
    return replica.extractVersions(record);
  } catch (error) {
    if (!(error instanceof VersioningError)) throw error;
    return undefined;
  }
}
