// Moves keys when the ring changes. First the new replicas copy them (`Transfers`); when the change
// is complete, nodes that are no longer replicas remove their copies (`Handoff`).
//
// Neither stores its progress. After an interruption, both compare the replicas again to find the
// remaining keys.

import { ignoreEngineError } from "../../engines/errors.ts";
import type { Ownership } from "../ownership/ownership.ts";
import { repeat, SoleTask } from "../periodic.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { BulkProgress } from "./bulk-copy.ts";
import type { BeforeCopy } from "./comparison.ts";
import type { PartitionHandedOffEvent } from "./events.ts";
import type { Partition } from "./index/key-index.ts";
import type { KeyspaceRepair } from "./keyspace-repair.ts";
import { estimateSpan } from "./local-replica.ts";
import { forEachConcurrently, InterruptiblePauses, STEP_KEYS, waitForTurn } from "./pacing.ts";

const RETRY_MS = 300;
const CHECK_INTERVAL_MS = 1000;
/** The approximate size of a delete in a store, without the key. */
const REMOVAL_BYTES = 32;

interface TransfersParts {
  readonly runtime: Runtime;
  readonly isUp: (node: NodeId) => boolean;
  /** Undefined for a node without anti-entropy, which cannot copy anything. */
  readonly keyspaces: () => readonly KeyspaceRepair[] | undefined;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

/**
 * Copies each partition that this node is about to hold from all nodes that hold it now, except
 * nodes that are permanently gone. An acknowledged write may be on any W of them, so all are
 * needed, and the transfer waits for a node that is down. Only nodes at the same epoch respond, and
 * they no longer accept writes of an older epoch.
 *
 * Invariants:
 *  I1. `isReady` is true for an epoch only after every partition was pulled in that epoch, into
 *      the stores that are open now.
 */
export class Transfers {
  /** The partitions that the current step `transfer` has to copy, and those that it has copied. */
  progress = { incomingPartitions: 0, copiedPartitions: 0 };
  readonly #parts: TransfersParts;
  #epoch = 0;
  #isDone = false;
  /** The stores that the transfers fill. Each start of the transfers has its own list. */
  #stores: readonly KeyspaceRepair[] | undefined;
  readonly #pauses: InterruptiblePauses;

  constructor(parts: TransfersParts) {
    this.#parts = parts;
    this.#pauses = new InterruptiblePauses(parts.runtime);
  }

  /** Starts the transfers for this ownership, and cancels earlier transfers. */
  adopt(ownership: Ownership): void {
    this.stop();
    this.#epoch = ownership.epoch;
    this.progress = { incomingPartitions: 0, copiedPartitions: 0 };
    this.#isDone = ownership.step !== "transfer";
    if (!this.#isDone) this.#parts.watch(this.#pullAll(ownership));
  }

  /** Starts again if a store has been replaced, which this is asked often enough to notice. */
  isReady(ownership: Ownership): boolean {
    if (this.#epoch !== ownership.epoch) return false;
    const isReplaced = this.#stores?.some((store) => !this.#parts.keyspaces()?.includes(store));
    if (isReplaced === true) this.adopt(ownership);
    return this.#isDone;
  }

  stop(): void {
    this.#epoch = 0;
    this.#stores = undefined;
    this.#pauses.interruptAll();
  }

  async #pullAll(ownership: Ownership): Promise<void> {
    const { runtime } = this.#parts;
    const keyspaces = this.#parts.keyspaces()?.slice();
    this.#stores = keyspaces;
    const isCancelled = (): boolean => this.#stores !== keyspaces;
    if (keyspaces === undefined) return;
    const { progress } = this;
    for (const each of keyspaces)
      progress.incomingPartitions += each.listPendingPartitions().length;
    for (const keyspace of keyspaces) {
      const partitions = keyspace.listPendingPartitions();
      const before = progress.copiedPartitions;
      const copyInBulk = this.#prepareBulkCopy(keyspace, partitions, isCancelled);
      let pulled = 0;
      await forEachConcurrently(partitions, async (partition) => {
        while (!isCancelled() && !(await this.#pull(ownership, keyspace, partition, copyInBulk))) {
          if (runtime.probes.isPlanted("transfer-not-resumed")) return new Promise(() => {});
          await this.#pauses.pause(RETRY_MS);
        }
        progress.copiedPartitions = Math.max(progress.copiedPartitions, before + ++pulled);
      });
      if (isCancelled()) return;
    }
    this.#isDone = true;
    // Counts the nodes that have finished copying all their new partitions.
    runtime.probes.mark("a node has all that it takes over");
  }

  /** Shows the copied keys as that part of the partitions, short of the last one. */
  #prepareBulkCopy(
    keyspace: KeyspaceRepair,
    partitions: readonly Partition[],
    isCancelled: () => boolean,
  ): BeforeCopy {
    const { progress } = this;
    const listSources = (partition: Partition): NodeId[] =>
      keyspace.listNearbyPrimaries(partition).filter(this.#parts.isUp);
    const before = progress.copiedPartitions;
    const copiedBySource = new Map<NodeId, number>();
    const onProgress = ({ source, fraction, partitions: { length } }: BulkProgress): void => {
      copiedBySource.set(source, Math.floor(fraction * length));
      const copied = [...copiedBySource.values()].reduce((sum, count) => sum + count);
      const shown = before + Math.min(copied, partitions.length - 1);
      progress.copiedPartitions = Math.max(progress.copiedPartitions, shown);
    };
    return keyspace.antiEntropy.prepareBulkCopy(partitions, {
      listSources,
      isCancelled,
      onProgress,
    });
  }

  /** Returns false if the pull must be repeated. */
  async #pull(
    ownership: Ownership,
    keyspace: KeyspaceRepair,
    partition: Partition,
    beforeCopy: BeforeCopy,
  ): Promise<boolean> {
    const { isUp, runtime } = this.#parts;
    const { probes } = runtime;
    const gone = new Set(ownership.change!.gone);
    // Two bugs planted to test the simulator: copy nothing, and skip the sources that are down.
    if (probes.isPlanted("transfer-from-none")) return true;
    for (const source of keyspace.listPrimaries(partition)) {
      if (gone.has(source)) continue;
      if (!isUp(source) && probes.isPlanted("transfer-without-the-dead")) continue;
      if (!isUp(source)) return false;
      const { end, theirs } = await keyspace.antiEntropy.compare(
        "pull",
        source,
        partition,
        beforeCopy,
      );
      if (end !== "equal" && end !== "repaired") return false;
      // The source may still salvage writes from a damaged store that no other node has, so retry
      // later. But if a replica is permanently gone, the source would wait for it forever.
      if (theirs === "rebuilding" && gone.size === 0) return false;
    }
    return true;
  }
}

interface HandoffParts {
  readonly runtime: Runtime;
  readonly isUp: (node: NodeId) => boolean;
  readonly keyspaces: () => readonly KeyspaceRepair[];
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
  readonly onEvent: (event: PartitionHandedOffEvent) => void;
}

/**
 * Removes this node's data of partitions that it does not own. Such data remains after a ring
 * change, or after the node has substituted for a replica.
 *
 * Steps, for several partitions at a time:
 *  1. Skip the partition while the ring is changing, a replica is down, or its keys are still being
 *     written on this node.
 *  2. Send every replica the versions that it is missing. Only nodes at the same epoch respond,
 *     which ensures that no coordinator reads from this node any more.
 *  3. Remove the keys in batches, as the bandwidth budget allows.
 *
 * Invariants:
 *  I1. A key is removed only after every replica has all of this node's versions of it.
 */
export class Handoff {
  readonly #parts: HandoffParts;
  #ownership: Ownership | undefined;
  /** The number of writes at the last check, by keyspace and partition. */
  readonly #puts = new Map<string, number>();
  readonly #handingOff: SoleTask;
  #cancelTimer: (() => void) | undefined;

  constructor(parts: HandoffParts) {
    this.#parts = parts;
    this.#handingOff = new SoleTask(parts.watch);
  }

  adopt(ownership: Ownership): void {
    this.#ownership = ownership;
    this.#puts.clear();
    const { timers } = this.#parts.runtime;
    this.#cancelTimer ??= repeat(timers, CHECK_INTERVAL_MS, () => this.#check());
  }

  stop(): void {
    this.#ownership = undefined;
    this.#cancelTimer?.();
  }

  #check(): void {
    const ownership = this.#ownership;
    if (ownership?.step !== "stable") return;
    // If the store cannot be read, the next check retries.
    this.#handingOff.runIfIdle(() => this.#handOffAll(ownership).catch(ignoreEngineError));
  }

  async #handOffAll(ownership: Ownership): Promise<void> {
    const { keyspaces, runtime, isUp } = this.#parts;
    for (const repair of keyspaces()) {
      await forEachConcurrently(repair.index.partitions, async (partition) => {
        if (this.#ownership !== ownership || !repair.index.isReady) return;
        if ((repair.index.treeOf(partition)?.keys ?? 0) === 0) return;
        const replicas = repair.listReplicas(partition);
        if (replicas.includes(runtime.nodeId) || !replicas.every(isUp)) return;
        if (this.#isQuiet(repair, partition)) await this.#handOff(ownership, repair, partition);
      });
    }
  }

  /** Returns whether nothing was written to the partition since the last check. */
  #isQuiet({ name, index }: KeyspaceRepair, partition: Partition): boolean {
    const mapKey = `${name} ${partition}`;
    const puts = index.putsOf(partition);
    const isQuiet = this.#puts.get(mapKey) === puts;
    this.#puts.set(mapKey, puts);
    return isQuiet;
  }

  /** Runs steps 2 and 3. */
  async #handOff(
    ownership: Ownership,
    repair: KeyspaceRepair,
    partition: Partition,
  ): Promise<void> {
    const { runtime, onEvent } = this.#parts;
    const { index, witness, budget, name: keyspace } = repair;
    const puts = index.putsOf(partition);
    const isUnchanged = (): boolean => {
      return this.#ownership === ownership && index.isReady && index.putsOf(partition) === puts;
    };
    // The planted bug removes the keys without sending them to the replicas first.
    if (!runtime.probes.isPlanted("give-back-unasked")) {
      for (const replica of repair.listReplicas(partition)) {
        const { end } = await repair.antiEntropy.compare("give", replica, partition);
        if (end !== "equal" && end !== "repaired") return;
      }
    }
    const keys = index.treeOf(partition)?.keys ?? 0;
    let removed = 0;
    for (let start = 0; start < partition.size && isUnchanged();) {
      const spans = [estimateSpan(partition, start, STEP_KEYS, keys)];
      const { entries, end } = await index.list(partition, spans, { entriesMax: 2 * STEP_KEYS });
      await budget.take(entries.reduce((sum, { key }) => sum + key.length + REMOVAL_BYTES, 0));
      await waitForTurn(runtime);
      if (!isUnchanged()) break;
      // Restarts any tombstone removal in this partition, since versions have moved (witness.ts).
      witness.recordTransfer(partition);
      const failed = await witness.drop(entries);
      removed += entries.length - failed;
      if (failed > 0) break;
      start = end;
    }
    const atMs = runtime.clock.nowMs();
    if (removed > 0) onEvent({ kind: "given-back", atMs, keyspace, partition, keys: removed });
  }
}
