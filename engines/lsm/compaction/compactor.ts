// Schedules flushes and compactions, and installs their results.
//
// Invariants:
//  I1. At most one flush and one compaction run at a time, and memtables are flushed oldest first.
//      Several parts of a compaction may run concurrently. As an exception, while a compaction
//      merges level 0 into a large level, a second compaction may merge the sorted runs (level 0
//      tables) that were flushed since.
//  I2. The inputs of a job are pinned while it runs.
//  I3. A failed job is retried with the next flush, or when a write waits for it, but never
//      automatically, so that a full disk does not cause a retry loop.
//  I4. The output of a job is removed only if it was not installed.
//  I5. Between two flushes there are at most `MERGES_PER_TABLE` compactions per table, so that a
//      policy that never stops returning plans (rule P3 in policy.ts) does not wear out the disk.

import assert from "node:assert";
import type { EngineEvent, EngineOptions } from "../../engine.ts";
import { corruption, EngineError, ignoreIoErrors, ioError } from "../../errors.ts";
import type { LsmSettings } from "../settings.ts";
import type { SnapshotList } from "../snapshots.ts";
import { getTablePath } from "../table/table-file.ts";
import { VALUE_FILE_SIZE_FACTOR } from "../table/table-writer.ts";
import { getValueFilePath } from "../table/value-file.ts";
import type { Tree } from "../tree.ts";
import type { Background } from "./background.ts";
import {
  type CompactionPlan,
  computeInheritedDeletesSkipped,
  computeTargetTableBytes,
  createPolicyError,
  estimateCompactionDebtBytes,
  listGarbageValueFiles,
  listPartsLargestFirst,
  type PlanPart,
  planCompaction,
  planFullCompaction,
  planNewerRunMerge,
  planValueGarbageCollection,
} from "./compaction-plan.ts";
import {
  computeRunFilterBits,
  listRunKeysAfterFlush,
  listRunKeysAfterPlan,
} from "./filter-bits.ts";
import { type CompactionJob, type FlushJob, type JobResult, SPLIT_FRACTION_MIN } from "./job.ts";

/**
 * The number of parts in flight. There are two worker threads (background.ts), so a thread that
 * finishes a part finds another one queued.
 */
const CONCURRENT_PARTS = 3;
/** More merges than any table needs to reach the deepest level. */
const MERGES_PER_TABLE = 10;

export interface CompactorDeps {
  readonly options: EngineOptions;
  readonly settings: LsmSettings;
  readonly tree: Tree;
  readonly snapshots: SnapshotList;
  readonly background: Background;
  /**
   * Called with 0 when a flush or a compaction was installed, and with the number of bytes
   * processed after each of their steps.
   */
  readonly onProgress: (bytes: number) => void;
  readonly onFailure: (error: EngineError) => void;
  /**
   * Whether writes are waiting. After a failure, these are the ones that arrived while the failed
   * job was still finishing.
   */
  readonly hasWaitingWrites: () => boolean;
  /** Returns the id for the next event. */
  readonly nextEventId: () => number;
}

export class Compactor {
  readonly #deps: CompactorDeps;
  #flushing: Promise<void> | undefined;
  #compacting: Promise<void> | undefined;
  #runningPlan: CompactionPlan | undefined;
  /**
   * The second compaction (I1), which merges newer level 0 runs while `#compacting` is in progress.
   */
  #mergingNewer: Promise<void> | undefined;
  #unpacking: Promise<void> | undefined;
  #closing = false;
  #flushFailure: EngineError | undefined;
  #compactionFailure: EngineError | undefined;
  /** The error of the compaction policy for the current version, if it failed. */
  policyFailure: EngineError | undefined;
  #mergesSinceFlush = 0;
  /** The part of its memtable that the running flush has processed; undefined if none runs. */
  flushedFraction: number | undefined;
  bytesWritten = { table: 0, compaction: 0 };
  bytesRead = 0;

  constructor(deps: CompactorDeps) {
    this.#deps = deps;
  }

  /**
   * The last failure of a flush, a compaction or the policy, unless that kind of work has succeeded
   * since.
   */
  get failure(): EngineError | undefined {
    return this.#flushFailure ?? this.#compactionFailure ?? this.policyFailure;
  }

  get isCompacting(): boolean {
    return (this.#compacting ?? this.#mergingNewer) !== undefined;
  }

  get isBusy(): boolean {
    return this.#flushing !== undefined || this.isCompacting;
  }

  /** Starts the jobs that are due and not running. */
  schedule(): void {
    if (this.#closing) return;
    if (this.#flushing === undefined && this.#deps.tree.sealed.length > 0) {
      this.#flushing = this.#flush().finally(() => {
        this.#flushing = undefined;
        if (this.#flushFailure === undefined || this.#deps.hasWaitingWrites()) this.schedule();
        this.#deps.onProgress(0);
      });
    }
    if (this.#mergingNewer !== undefined) return;
    if (this.#compacting !== undefined) {
      this.#mergeNewer();
      return;
    }
    const plan = this.#nextPlan();
    if (plan !== undefined) this.#startCompaction(plan);
    else this.unpackNext();
  }

  /** Makes sure that a stalled write has a job to wait for, and retries a failed one (I3). */
  scheduleForStall(): void {
    // Running jobs schedule their successors, so planning for every stall would be wasted.
    if (this.failure !== undefined || !this.isBusy) this.schedule();
  }

  /**
   * Merges newly flushed runs during a long compaction. Otherwise level 0 would fill up while a
   * large level is rewritten, and writes would stop.
   */
  #mergeNewer(): void {
    const { tree, settings, onProgress } = this.#deps;
    const plan = this.#runningPlan && planNewerRunMerge(tree.version, this.#runningPlan, settings);
    if (plan === undefined) return;
    const limitError = this.#checkMergeLimit();
    if (limitError !== undefined) {
      this.policyFailure = limitError;
      return;
    }
    this.#mergingNewer = this.#compact(plan).finally(() => {
      this.#mergingNewer = undefined;
      if (this.#compactionFailure === undefined || this.#deps.hasWaitingWrites()) this.schedule();
      onProgress(0);
    });
  }

  #nextPlan(): CompactionPlan | undefined {
    const { tree, settings } = this.#deps;
    this.policyFailure = undefined;
    try {
      const plan = planCompaction(tree.version, settings);
      const count = tree.version.levels[0]!.length;
      // `policy.runs` is the policy's own limit on the tables in level 0 (rule P4 in policy.ts).
      // Above it, writes could wait for a compaction that never comes.
      if (plan === undefined && count > settings.policy.runs) {
        throw createPolicyError(
          settings.policy,
          `violates rule P4: it leaves ${count} tables in level 0`,
        );
      }
      const limitError = plan && this.#checkMergeLimit();
      if (limitError !== undefined) throw limitError;
      return plan;
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      this.policyFailure = error;
      return undefined;
    }
  }

  /**
   * Returns an error if the policy has exceeded the limit of compactions between two flushes (I5).
   */
  #checkMergeLimit(): EngineError | undefined {
    const { tree, settings } = this.#deps;
    const mergesMax = MERGES_PER_TABLE * (1 + tree.version.tables().length);
    if (this.#mergesSinceFlush < mergesMax) return undefined;
    const problem =
      "violates rule P3: it still plans more work after " +
      `${mergesMax} compactions since the last flush`;
    return createPolicyError(settings.policy, problem);
  }

  /** Waits until every sealed memtable is flushed. Throws the error of a failed flush. */
  async flushAll(): Promise<void> {
    const { tree } = this.#deps;
    while (tree.sealed.length > 0) {
      this.schedule();
      await this.#flushing;
      this.assertOpen();
      // A successful flush has started the next one; after a failed one none is running.
      if (this.#flushing === undefined && tree.sealed.length > 0) {
        assert(
          this.#flushFailure !== undefined,
          "I1: a sealed memtable remains, but no flush is running or has failed",
        );
        throw this.#flushFailure;
      }
    }
  }

  /**
   * Merges all tables into one level, and then moves live values out of the value files that are
   * mostly garbage. Throws the error of a failed job.
   */
  async compactAll(): Promise<void> {
    while (this.isCompacting) await (this.#compacting ?? this.#mergingNewer);
    this.assertOpen();
    const { tree, settings } = this.#deps;
    let plan =
      planFullCompaction(tree.version, settings) ??
      planValueGarbageCollection(tree.version, settings);
    while (plan !== undefined) {
      await (this.#compacting ?? this.#mergingNewer ?? this.#startCompaction(plan));
      this.assertOpen();
      if (this.#compactionFailure !== undefined) throw this.#compactionFailure;
      plan = planValueGarbageCollection(tree.version, settings);
    }
  }

  /**
   * Throws ENGINE_CLOSED after `close`, so that a caller that was waiting for a job does not start
   * another.
   */
  assertOpen(): void {
    if (!this.#closing) return;
    throw new EngineError(
      "ENGINE_CLOSED",
      "the engine was closed while the operation was in progress",
    );
  }

  get debtBytes(): number {
    const { tree, settings } = this.#deps;
    return this.#nextPlan() === undefined ? 0 : estimateCompactionDebtBytes(tree.version, settings);
  }

  /** Lets a flush finish, and stops a compaction. */
  async close(): Promise<void> {
    this.#closing = true;
    await this.#flushing;
    await this.#deps.background.close();
    await Promise.all([this.#compacting, this.#mergingNewer]);
    await this.#unpacking;
  }

  /**
   * Builds the in-memory image (table-image.ts) of the next frequently read (hot) table, as long as
   * the entire store fits in the cache.
   */
  unpackNext(): void {
    const { tree, options, background } = this.#deps;
    if (this.#closing || this.isCompacting) return;
    if (this.#unpacking !== undefined || !tree.canFitAllImages) return;
    const table = tree.version.tables().find(({ isHot }) => isHot);
    if (table === undefined) return;
    const job = { kind: "unpack", dir: options.dir, tableId: table.metadata.id } as const;
    const pinned = tree.version.hold();
    this.#unpacking = background
      .run(job, () => {})
      .then(
        ({ image }) => tree.installImage(table, image!),
        // Reads continue to use single blocks, and report any damage when they reach it.
        () => table.disableImageRequests(),
      )
      .finally(() => {
        pinned.release();
        this.#unpacking = undefined;
        this.unpackNext();
      });
  }

  #startCompaction(plan: CompactionPlan): Promise<void> {
    assert(!this.isCompacting, "I1: a compaction is already running");
    const { onProgress } = this.#deps;
    this.#runningPlan = plan;
    this.#compacting = this.#compact(plan).finally(() => {
      this.#compacting = undefined;
      this.#runningPlan = undefined;
      if (this.#compactionFailure === undefined || this.#deps.hasWaitingWrites()) this.schedule();
      onProgress(0);
    });
    return this.#compacting;
  }

  async #flush(): Promise<void> {
    const { tree, options, snapshots, background } = this.#deps;
    const memtable = tree.sealed[0]!;
    const job: FlushJob = {
      kind: "flush",
      dir: options.dir,
      tableOptions: createTableOptions(this.#deps, () =>
        listRunKeysAfterFlush(tree.version, memtable.keyCount),
      ),
      snapshots: snapshots.listSequences(),
      tableId: tree.files.nextId(),
      memory: memtable.image.buffer.bytes.buffer,
      endOffset: memtable.sealedBytes,
    };
    const event = this.#beginEvent("flush", `${memtable.keyCount} keys`);
    let result: JobResult | undefined;
    this.flushedFraction = 0;
    try {
      // A flush interrupts the compaction on its thread, so paced writers must follow its steps.
      result = await background.run(job, (bytes) => {
        this.flushedFraction! += bytes / job.endOffset;
        this.#deps.onProgress(bytes);
      });
      await tree.installFlush(memtable, result.tables[0]!, this.#deps.hasWaitingWrites());
      this.bytesWritten.table += result.bytesWritten;
      this.#mergesSinceFlush = 0;
      this.#flushFailure = undefined;
    } catch (error) {
      this.#flushFailure = ioError(error, "cannot flush a memtable");
      this.#handleFailure(this.#flushFailure, [job.tableId]);
    } finally {
      this.flushedFraction = undefined;
      this.#endEvent(event, result?.bytesWritten);
    }
  }

  async #compact(plan: CompactionPlan): Promise<void> {
    this.#mergesSinceFlush++;
    const { tree } = this.#deps;
    const tables = plan.groups.flat();
    const detail = `${tables.length} tables into level ${plan.toLevel}`;
    if (plan.isMove) {
      // Install the result asynchronously, like that of any other job.
      await undefined;
      try {
        await tree.installTables(
          tables,
          tables.map((table) => ({ level: plan.toLevel, table })),
        );
        this.#compactionFailure = undefined;
      } catch (error) {
        this.#compactionFailure = ioError(error, "cannot move a table");
        this.#handleFailure(this.#compactionFailure, []);
      }
      return;
    }
    const event = this.#beginEvent("compaction", detail);
    const before = this.bytesRead + this.bytesWritten.compaction;
    const unlisted = new Set<number>();
    let isDone = false;
    try {
      const waiting = listPartsLargestFirst(plan);
      let rangeEntries = 0;
      const work = async (): Promise<void> => {
        for (let part = waiting.shift(); part !== undefined; part = waiting.shift()) {
          const entries = await this.#merge(plan, part, unlisted).catch((error) => {
            waiting.length = 0;
            throw error;
          });
          rangeEntries += entries;
        }
      };
      const outcomes = await Promise.allSettled(Array.from({ length: CONCURRENT_PARTS }, work));
      const errors = outcomes.flatMap((outcome) =>
        outcome.status === "rejected" ? [outcome.reason] : [],
      );
      // I4: an ENGINE_READ_ONLY error takes precedence over the errors of other parts, since the
      // manifest may list the output of the part that threw it.
      const isManifestUnknown = (error: { code?: unknown }) => error.code === "ENGINE_READ_ONLY";
      if (errors.length > 0) throw errors.find(isManifestUnknown) ?? errors[0];
      await this.#removeRangeInputs(plan, rangeEntries);
      this.#compactionFailure = undefined;
      isDone = true;
    } catch (error) {
      this.#compactionFailure = ioError(error, "cannot compact");
      // I3: reset the count, or every read that skips another delete would trigger a retry.
      for (const table of tables) table.deletesSkipped = 0;
      this.#handleFailure(this.#compactionFailure, [...unlisted]);
    } finally {
      const bytes = this.bytesRead + this.bytesWritten.compaction - before;
      this.#endEvent(event, isDone ? bytes : undefined);
    }
  }

  /**
   * Merges one part of a plan, and installs the result. Returns the number of entries read from
   * tables that the part merges only within its key range.
   *
   * @param unlisted holds the ids of the output tables until they are installed
   */
  async #merge(plan: CompactionPlan, part: PlanPart, unlisted: Set<number>): Promise<number> {
    const { tree, background, onProgress } = this.#deps;
    const { groups, range } = part;
    const job = this.#createCompactionJob(plan, part);
    for (const id of job.outputIds) unlisted.add(id);
    // A pin of the entire version would keep the inputs of finished parts on disk.
    const pinned = tree.version.select(groups.flat()).hold();
    try {
      const result = await background.run(job, onProgress).finally(() => pinned.release());
      const newTables = tree.files.openTables(result.tables);
      for (const table of newTables)
        table.deletesSkipped = computeInheritedDeletesSkipped(plan, table);
      const added = newTables.map((table) => ({ level: plan.toLevel, table }));
      const merged = range === undefined ? groups.flat() : groups.at(-1)!;
      const removed = merged.filter(({ metadata }) => !result.keptIds?.includes(metadata.id));
      if (removed.length + added.length > 0) await tree.installTables(removed, added);
      for (const id of job.outputIds) unlisted.delete(id);
      this.bytesRead += result.bytesRead;
      this.bytesWritten.compaction += result.bytesWritten;
      return result.rangeEntries ?? 0;
    } finally {
      if (range !== undefined) onProgress(0);
    }
  }

  /** After all parts are done, removes the tables that were merged range by range. */
  async #removeRangeInputs({ parts, groups }: CompactionPlan, entriesRead: number): Promise<void> {
    if (parts?.[0]?.range === undefined) return;
    const tables = groups.slice(0, -1).flat();
    if (tables.length === 0) return;
    const entries = tables.reduce((sum, { metadata }) => sum + metadata.entryCount, 0);
    if (entries !== entriesRead) {
      const problem = `expected ${entries} entries in the compaction inputs, found ${entriesRead}`;
      throw corruption(tables[0]!.file.path, 0, problem);
    }
    await this.#deps.tree.installTables(tables, []);
  }

  #createCompactionJob(plan: CompactionPlan, { groups, range }: PlanPart): CompactionJob {
    const { tree, options, settings, snapshots } = this.#deps;
    const tableBytes = computeTargetTableBytes(tree.version, settings.tableBytes);
    let inputBytes = 0;
    for (const { metadata } of groups.flat()) {
      inputBytes += metadata.sizeBytes;
      // Moved values fill value files, and a full value file also ends an output table.
      for (const { liveBytes } of metadata.valueUses)
        inputBytes += liveBytes / VALUE_FILE_SIZE_FACTOR;
    }
    const outputs = plan.splits ? Math.ceil(inputBytes / (SPLIT_FRACTION_MIN * tableBytes)) + 1 : 1;
    return {
      kind: "compaction",
      dir: options.dir,
      tableOptions: createTableOptions(this.#deps, () => listRunKeysAfterPlan(tree.version, plan)),
      snapshots: snapshots.listSequences(),
      range,
      keepsUntouched: plan.keepsUntouched,
      groups: groups.map((group) => group.map(({ metadata }) => metadata.id)),
      older: plan.older.map((list) =>
        list.map(({ metadata: { smallest, largest } }) => ({ smallest, largest })),
      ),
      outputIds: Array.from({ length: outputs }, () => tree.files.nextId()),
      tableBytes: plan.splits ? tableBytes : Number.POSITIVE_INFINITY,
      garbageValueFiles: listGarbageValueFiles(tree.version),
    };
  }

  /** Removes the output of a job, unless the manifest may list it (I4). */
  #handleFailure(error: EngineError, ids: readonly number[]): void {
    const { tree, options, onFailure } = this.#deps;
    const listed = new Set(tree.version.tables().map(({ metadata }) => metadata.id));
    assert(
      !ids.some((id) => listed.has(id)),
      "I4: cannot remove a table that is part of the store",
    );
    if (error.code !== "ENGINE_READ_ONLY") {
      for (const id of ids) {
        for (const path of [getTablePath(options.dir, id), getValueFilePath(options.dir, id)]) {
          ignoreIoErrors(() => options.fileSystem.removeSync(path));
        }
      }
    }
    if (!this.#closing) onFailure(error);
  }

  #beginEvent(kind: EngineEvent["kind"], detail: string): Pick<EngineEvent, "kind" | "id"> {
    const id = this.#deps.nextEventId();
    this.#deps.options.onEvent({ kind, id, phase: "begin", detail });
    return { kind, id };
  }

  #endEvent(event: Pick<EngineEvent, "kind" | "id">, bytes: number | undefined): void {
    const measured = bytes === undefined ? {} : { bytes };
    this.#deps.options.onEvent({ ...event, phase: "end", ...measured });
  }
}

/**
 * Returns the options for a new table. With the setting `filterBitsByRun`, the filter's bits per
 * key depend on the size of the table's sorted run.
 *
 * @param runs returns the key count of each sorted run of the store, with the new run first
 */
function createTableOptions({ settings, options }: CompactorDeps, runs: () => number[]) {
  const { blockBytes, filter, compress, largeValueBytes } = settings;
  const given = settings.filterBitsPerKey;
  const filterBitsPerKey = settings.filterBitsByRun
    ? computeRunFilterBits(runs(), 0, given, filter)
    : given;
  const syncsInPieces = options.spreadsWork === true && options.scratch !== true;
  return { blockBytes, filter, filterBitsPerKey, compress, largeValueBytes, syncsInPieces };
}
