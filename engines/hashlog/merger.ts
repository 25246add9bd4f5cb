// Merges segments automatically as part of writes, in steps of less than a millisecond. So dead
// space stays within its limit (merge-policy.ts), and no write waits long.
//
// A failed merge is abandoned without changing the store, and the next one starts after more
// writes. It never makes a write fail.
//
// Steps of a merge (MergeJob), which copies the live records out of its victims, the input
// segments:
//  copy  Each victim is read in order and verified. A record is copied when the index points to it.
//        A tombstone is copied if a segment outside the merge may have a superseded record of its
//        key (bitcask issue 82), and there is no newer record of the key.
//  sync  The outputs are synced, and so is the log.
//  list  The manifest replaces the victims by the outputs, all at once.
//  move  Each index entry is updated by compare-and-swap: a key that was written or deleted since
//        it was copied keeps its newer entry (merge-output.ts).
//  drop  The victims are removed as soon as no snapshot reads them.
//
// A crash before `list` leaves unlisted outputs, and a crash after it leaves unlisted victims. The
// next open removes them. In an index entry, `a` is the slot of the record's segment (0 for a
// deleted key), and `b` its offset.
//
// Invariants:
//  I1. During a step no write can be rolled back, so a dead record stays dead.
//  I2. After `move` nothing points into a victim.

import assert from "node:assert";
import type { EngineEvent } from "../engine.ts";
import { corruption, EngineError, ioError } from "../errors.ts";
import { LOG_HEADER_BYTES, LogWindow, readRecordLength } from "../storage/log/log-file.ts";
import {
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  RecordKind,
  sequenceAt,
} from "../storage/record.ts";
import { type MergeContext, MergeOutput, MergeSync } from "./merge-output.ts";
import {
  chooseVictims,
  computeAllowedDeadBytes,
  computeMergeRate,
  computeSegmentLimitBytes,
  findOldestDeadSequence,
  isMergeDue,
} from "./merge-policy.ts";
import type { Segment } from "./segments.ts";

/** A merge step runs each time this many bytes have been written. */
export const MERGE_INTERVAL_BYTES = 16 * 1024;
/** The maximum work of one step: about half a millisecond of copying. */
const STEP_BYTES_MAX = 256 * 1024;
/** These bytes, plus a quarter of a segment, are held in reserve below the limit of dead bytes. */
const RESERVE_BYTES = 2 * MERGE_INTERVAL_BYTES;
/**
 * A merge that reclaimed less than this fraction of the bytes read was not worthwhile, and delays
 * the next merge.
 */
const GAIN_FRACTION_MIN = 1 / 10;

export interface HashLogSettings {
  /** A new segment is started before one exceeds this size. */
  readonly segmentSizeBytes: number;
  /** Whether merges run automatically; otherwise only in `compact`. */
  readonly autoMerge: boolean;
  /** The maximum space amplification in percent, such as 150 for 1.5. */
  readonly spacePercentMax: number;
}

export class Merger {
  readonly #store: MergeContext;
  readonly #settings: HashLogSettings;
  /** Returns the current size of the store on disk. */
  readonly #storeBytes: () => number;
  #job: MergeJob | undefined;
  #jobEventId = 0;
  #stallEventId = 0;
  /** The number of bytes to be written before the next merge may begin. */
  #cooldownBytes = 0;
  /** The last failure, for `stats`. */
  failure: EngineError | undefined;
  stalls = 0;
  stallNs = 0;

  constructor(store: MergeContext, settings: HashLogSettings, storeBytes: () => number) {
    this.#store = store;
    this.#settings = settings;
    this.#storeBytes = storeBytes;
  }

  /** The size on disk of merge outputs and victims that are not part of the store. */
  get extraBytes(): number {
    return (this.#job?.unlistedBytes ?? 0) + (this.#job?.unlistedVictimBytes ?? 0);
  }

  get workBytes(): number {
    return this.#job?.workBytes ?? 0;
  }

  get isBusy(): boolean {
    return this.#job !== undefined;
  }

  /** Background work of the current merge; never rejects. */
  get running(): Promise<void> | undefined {
    return this.#job?.running;
  }

  /** The sync of the log that the current merge must wait for, if any; never rejects. */
  get blockedBy(): Promise<void> | undefined {
    return this.#job?.isListed && !this.#job.isDone ? this.#job.running : undefined;
  }

  /** Does the merge work that is due for MERGE_INTERVAL_BYTES of writes. */
  runStep(): void {
    const { table, writer, options } = this.#store;
    if (writer.failure !== undefined || !this.#settings.autoMerge) return;
    const liveBytes = table.liveBytes;
    const { segmentSizeBytes, spacePercentMax } = this.#settings;
    const limitBytes = computeSegmentLimitBytes(liveBytes, segmentSizeBytes);
    const allowedBytes = computeAllowedDeadBytes(liveBytes, limitBytes, spacePercentMax);
    const deadBytes = this.#storeBytes() + this.extraBytes - liveBytes;
    this.#cooldownBytes = Math.max(0, this.#cooldownBytes - MERGE_INTERVAL_BYTES);
    if (this.#job === undefined) {
      if (this.#cooldownBytes > 0 || !isMergeDue(deadBytes, allowedBytes)) return;
      this.#begin(limitBytes, allowedBytes);
      if (this.#job === undefined) return;
    }
    const { growthBytes, workBytes } = this.#job;
    const slackBytes = allowedBytes - deadBytes - growthBytes - limitBytes / 4 - RESERVE_BYTES;
    const isStalled = slackBytes <= 0;
    const startNs = isStalled ? options.clock.now() : 0;
    this.#updateStall(isStalled);
    const budgetBytes = computeMergeRate(workBytes, slackBytes) * MERGE_INTERVAL_BYTES;
    this.#step(Math.min(STEP_BYTES_MAX, budgetBytes), !isStalled);
    if (isStalled) this.stallNs += options.clock.now() - startNs;
  }

  /** Completes the current merge synchronously. */
  finish(): void {
    while (this.#job !== undefined) {
      // The merge waits for a file to be released: the caller awaits `running` and calls again.
      if (this.#job.isListed && this.#job.running !== undefined && !this.#job.isDone) return;
      this.#step(STEP_BYTES_MAX, false);
    }
  }

  /**
   * Before a close, abandons the current merge if its outputs are not in the manifest yet, and
   * otherwise completes it.
   */
  stop(): void {
    if (this.#job !== undefined && !this.#job.isListed) {
      this.#job.abandon(undefined);
      this.#end();
    }
    this.finish();
  }

  #begin(limitBytes: number, allowedBytes: number): void {
    const { table, active } = this.#store;
    const sealed = table.listed.filter((segment) => segment !== active());
    const victims = chooseVictims(sealed, active(), limitBytes, allowedBytes / 2);
    if (victims.length === 0) {
      this.#cooldownBytes = limitBytes / 4;
      return;
    }
    this.#job = new MergeJob(this.#store, victims, limitBytes);
    this.#jobEventId = this.#store.nextEventId();
    const bytes = victims.reduce((sum, victim) => sum + victim.sizeBytes, 0);
    const detail = `${victims.length} of ${table.listed.length} segments, ${bytes} bytes`;
    this.#emit({ kind: "merge", phase: "begin", id: this.#jobEventId, detail });
  }

  #step(budgetBytes: number, mayWait: boolean): void {
    const job = this.#job!;
    try {
      job.step(budgetBytes, mayWait && this.#store.options.background === "worker");
    } catch (error) {
      this.failure = ioError(error, "cannot merge segments");
      this.#cooldownBytes = this.#settings.segmentSizeBytes;
      // Index entries that were not moved yet still point to intact files, so the next step can
      // resume the merge.
      if (job.isListed) return;
      job.abandon(this.failure);
      this.#end();
      return;
    }
    if (job.isDone) {
      const gainBytes = job.bytesRead - job.bytesWritten;
      if (gainBytes < job.bytesRead * GAIN_FRACTION_MIN) this.#cooldownBytes = job.bytesRead / 2;
      this.#end();
    }
  }

  #end(): void {
    const bytes = this.#job!.bytesRead + this.#job!.bytesWritten;
    this.#job = undefined;
    this.#updateStall(false);
    this.#emit({ kind: "merge", phase: "end", id: this.#jobEventId, bytes });
  }

  #updateStall(isStalled: boolean): void {
    if (isStalled === this.#stallEventId > 0) return;
    if (isStalled) {
      this.stalls++;
      this.#stallEventId = this.#store.nextEventId();
      this.#emit({ kind: "stall", phase: "begin", id: this.#stallEventId });
    } else {
      this.#emit({ kind: "stall", phase: "end", id: this.#stallEventId });
      this.#stallEventId = 0;
    }
  }

  #emit(event: EngineEvent): void {
    this.#store.options.onEvent(event);
  }
}

const WINDOW_BYTES = 256 * 1024;
/**
 * The cost of one index update, and of a sync or a manifest change, expressed in bytes of copying.
 */
const MOVE_COST_BYTES = 64;
const SYNC_COST_BYTES = 64 * 1024;

type Phase = "copy" | "sync" | "list" | "move" | "drop" | "done";

export class MergeJob {
  readonly victims: readonly Segment[];
  readonly #store: MergeContext;
  readonly #outputLimitBytes: number;
  readonly #outputs: MergeOutput[] = [];
  readonly #inputBytes: number;
  #phase: Phase = "copy";
  /**
   * The position of the copy phase: the current victim and the offset in it. Tombstones with a
   * higher sequence number than `#oldestDead` are kept.
   */
  #victimIndex = 0;
  #offset = LOG_HEADER_BYTES;
  #window: LogWindow | undefined;
  #oldestDead = 0;
  bytesRead = 0;
  #sync: MergeSync | undefined;
  #movingOutputIndex = 0;
  #pendingRelease: Promise<void> | undefined;

  constructor(store: MergeContext, victims: readonly Segment[], outputLimitBytes: number) {
    this.#store = store;
    this.victims = victims;
    this.#outputLimitBytes = outputLimitBytes;
    this.#inputBytes = victims.reduce((sum, victim) => sum + victim.sizeBytes, 0);
  }

  get isDone(): boolean {
    return this.#phase === "done";
  }

  /** Whether the manifest lists the outputs. From then on the job is completed, not abandoned. */
  get isListed(): boolean {
    return this.#phase === "move" || this.#phase === "drop" || this.isDone;
  }

  /** The size of outputs that are not part of the store yet. */
  get unlistedBytes(): number {
    if (this.isListed) return 0;
    return this.#outputs.reduce((sum, output) => sum + output.sizeBytes, 0);
  }

  /** The size of victims that are no longer part of the store. */
  get unlistedVictimBytes(): number {
    if (!this.isListed || this.isDone) return 0;
    return this.victims.reduce((sum, victim) => sum + victim.sizeBytes + victim.hintBytes, 0);
  }

  /** The approximate remaining work, in bytes. */
  get workBytes(): number {
    const moves = this.#outputs.reduce((sum, output) => sum + output.movesLeft, 0);
    const sync = this.isListed ? 0 : SYNC_COST_BYTES;
    return this.#inputBytes - this.bytesRead + moves * MOVE_COST_BYTES + 2 * sync;
  }

  /** The approximate number of bytes by which the outputs may still grow. */
  get growthBytes(): number {
    if (this.#phase !== "copy") return 0;
    let bytes = 0;
    for (let i = this.#victimIndex; i < this.victims.length; i++)
      bytes += this.victims[i]!.liveBytes;
    const current = this.victims[this.#victimIndex];
    if (current !== undefined) bytes -= (current.liveBytes * this.#offset) / current.sizeBytes;
    return bytes;
  }

  get bytesWritten(): number {
    return this.#outputs.reduce((sum, output) => sum + output.bytesWritten, 0);
  }

  /** Background work of this job; never rejects. */
  get running(): Promise<void> | undefined {
    return this.#phase === "sync" ? this.#sync?.running : this.#pendingRelease;
  }

  /**
   * Does about `budgetBytes` of work, or less if it has to wait for the disk. If `mayWait` is
   * false, syncs block instead of running in the background. Throws EngineError if a file operation
   * fails; the caller must then call `abandon`.
   */
  step(budgetBytes: number, mayWait: boolean): void {
    const { versions, writer } = this.#store;
    if (versions.hasUndo) writer.writeAll();
    assert(!versions.hasUndo, "I1: a merge step began while a write could be rolled back");
    for (let left = budgetBytes; left > 0 && !this.isDone;) {
      const before = this.#phase;
      left -= this.#advance(left, mayWait);
      if (before === this.#phase && before !== "move") return;
    }
  }

  /** Continues the current phase, and possibly completes it. Returns the work done, in bytes. */
  #advance(budgetBytes: number, mayWait: boolean): number {
    switch (this.#phase) {
      case "copy":
        return this.#copy(budgetBytes);
      case "sync":
        return this.#awaitSync(mayWait);
      case "list":
        return this.#list();
      case "move":
        return this.#move(Math.ceil(budgetBytes / MOVE_COST_BYTES));
      case "drop":
        return this.#drop();
      case "done":
        return 0;
    }
  }

  /** Removes the outputs after an error. It must not be called once the manifest lists them. */
  abandon(error: unknown): void {
    this.#phase = "done";
    // If the content of the manifest is unknown, files that it may list are kept.
    const isManifestUnknown = error instanceof EngineError && error.code === "ENGINE_READ_ONLY";
    if (!isManifestUnknown) for (const output of this.#outputs) output.discard();
  }

  #copy(budgetBytes: number): number {
    const from = this.bytesRead;
    const until = from + budgetBytes;
    while (this.bytesRead < until) {
      const victim = this.victims[this.#victimIndex];
      if (victim === undefined) {
        for (const output of this.#outputs) output.finish(this.#store.sequence());
        this.#sync = new MergeSync(this.#store, this.#outputs, this.victims);
        this.#phase = "sync";
        break;
      }
      // A segment with neither live records nor tombstones need not be read.
      const isWorthReading = victim.liveBytes > 0 || victim.tombstoneBytes > 0;
      if (isWorthReading || this.#window !== undefined) this.#copyFrom(victim, until);
      else {
        this.bytesRead += victim.sizeBytes - this.#offset;
        this.#offset = victim.sizeBytes;
      }
      if (this.#offset < victim.sizeBytes) break;
      this.#store.count(victim.sizeBytes, 0);
      this.#victimIndex++;
      this.#offset = LOG_HEADER_BYTES;
      this.#window = undefined;
    }
    return this.bytesRead - from;
  }

  #copyFrom(victim: Segment, until: number): void {
    const { versions, table } = this.#store;
    if (this.#window === undefined) {
      this.#window = new LogWindow(victim.file, WINDOW_BYTES);
      this.#oldestDead = findOldestDeadSequence(
        table.listed.filter((segment) => !this.victims.includes(segment)),
      );
    }
    const window = this.#window;
    const { index } = versions;
    const { entries } = index;
    while (this.#offset < victim.sizeBytes && this.bytesRead < until) {
      const offset = this.#offset;
      const length = readRecordLength(window, victim.id, offset);
      if (length === 0) {
        victim.damaged = true;
        throw corruption(victim.file.path, offset, "a record failed verification");
      }
      const at = window.locate(offset, length);
      const { buffer } = window;
      const kind = kindAt(buffer, at);
      const keyLength = keyLengthAt(buffer, at);
      if (kind === RecordKind.put) {
        const id = index.findRange(buffer.bytes, at + RECORD_HEADER_BYTES, keyLength);
        if (id !== 0 && entries.a(id) === victim.slot && entries.b(id) === offset) {
          const output = this.#getOrCreateOutput();
          output.recordMove(id, victim.slot, offset, output.append(buffer, at, length));
        }
      } else if (kind === RecordKind.delete && this.#oldestDead < sequenceAt(buffer, at)) {
        const id = index.findRange(buffer.bytes, at + RECORD_HEADER_BYTES, keyLength);
        const isSuperseded = id !== 0 && entries.a(id) !== 0;
        if (!isSuperseded) this.#getOrCreateOutput().append(buffer, at, length);
      }
      this.#offset += length;
      this.bytesRead += length;
    }
  }

  #getOrCreateOutput(): MergeOutput {
    const last = this.#outputs.at(-1);
    if (last !== undefined && last.endOffset < this.#outputLimitBytes) return last;
    last?.finish(this.#store.sequence());
    const output = new MergeOutput(this.#store);
    this.#outputs.push(output);
    return output;
  }

  #awaitSync(mayWait: boolean): number {
    const sync = this.#sync;
    assert(sync !== undefined, "the copy phase ended without creating a MergeSync");
    if (!mayWait && !sync.isDone) sync.runNow();
    else if (sync.running === undefined && !sync.isDone) sync.start();
    if (!sync.isDone) return 0;
    if (sync.failure !== undefined) throw sync.failure;
    this.#phase = "list";
    return SYNC_COST_BYTES;
  }

  #list(): number {
    const { changeManifest, onDropped, table } = this.#store;
    const outputs = this.#outputs.map((output) => output.segment);
    changeManifest(() => table.replace(this.victims, outputs));
    onDropped(this.victims);
    for (const output of this.#outputs) output.markListed();
    this.#store.count(0, this.bytesWritten);
    this.#phase = "move";
    return SYNC_COST_BYTES;
  }

  #move(count: number): number {
    const output = this.#outputs[this.#movingOutputIndex];
    if (output === undefined) {
      this.#phase = "drop";
      return 0;
    }
    const before = output.movesLeft;
    output.applyMoves(this.#store.versions, count);
    if (output.movesLeft === 0) this.#movingOutputIndex++;
    return (before - output.movesLeft) * MOVE_COST_BYTES;
  }

  #drop(): number {
    if (this.#pendingRelease !== undefined) return 0;
    const { writer } = this.#store;
    // The log writer must stop tracking the victims' files before they can be closed.
    const waits = this.victims.map(({ file }) => writer.forget(file));
    if (waits.every((wait) => wait === undefined)) this.#retire();
    else this.#pendingRelease = Promise.all(waits).then(() => this.#retire());
    return 0;
  }

  /** Retires the victims, which only snapshots can still read (I2). */
  #retire(): void {
    this.#phase = "done";
    this.#store.retire(this.victims);
  }
}
