// Records the results of native clients, as the loops and `EngineTarget` record those of an engine.

import type { Clock } from "../../../engines/storage/machine.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import { OperationKind, type Workload } from "../../../workloads/workload.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { ExtraMeasurement, type Recorder } from "../record/recorder.ts";
import { newOperation, Outcome, type Target } from "../target.ts";
import type { ClientPool } from "./client-pool.ts";
import type { OperationFeed } from "./operation-feed.ts";
import { getTagKind, OwnFlag } from "./own-tag.ts";
import { ACTION_MASK, Action, Flag, ResultDouble, ResultWord, STATUS_LAYOUT } from "./protocol.ts";
import type { ResultLane, ResultVisitor } from "./result-lane.ts";
import type { SampleReplay } from "./sample-replay.ts";
import type { ScanSource } from "./scan-source.ts";

export interface ReaderParts {
  readonly pool: ClientPool;
  readonly workload: Workload;
  readonly replay: SampleReplay | undefined;
  readonly feed: OperationFeed;
  readonly scan: ScanSource | undefined;
  readonly clock: Clock;
  readonly recorder: Recorder;
  /** It decides which errors end the run. */
  readonly target: Target;
}

/** The names of the actions in messages. */
const CALL_NAMES = ["get", "put", "delete", "scan", "put", "batch", "cannot run an operation"];

export class ResultReader implements ResultVisitor {
  /** The number of calls that have been read, without expiries. */
  finished = 0;
  /** The sum of the service times of the inserts. */
  insertNs = 0;
  /** In an open loop, the lateness of the generator and the clients after the warm-up. */
  readonly lateness = new Histogram();
  readonly #parts: ReaderParts;
  readonly #recorder: Recorder;
  readonly #isOpenLoop: boolean;
  /** Until the last result of the warm-up has been read, later ones stay in their lanes. */
  #isWarmingUp: boolean;
  #warmupLeft: number;
  #warmupEndNs = 0;
  #readBytes = 0;
  #writtenBytes = 0;

  /** @param warmupOperations the number of results that will have `OwnFlag.warmup` */
  constructor(parts: ReaderParts, isOpenLoop: boolean, warmupOperations: number) {
    this.#parts = parts;
    this.#recorder = parts.recorder;
    this.#isOpenLoop = isOpenLoop;
    this.#isWarmingUp = warmupOperations > 0;
    this.#warmupLeft = warmupOperations;
  }

  readAll(): void {
    this.#readLanes();
    if (this.#isWarmingUp && this.#warmupLeft === 0) {
      this.#isWarmingUp = false;
      this.#recorder.beginMeasurement(this.#warmupEndNs);
      this.#readLanes();
    }
    this.#parts.replay?.advance();
  }

  #readLanes(): void {
    const { pool } = this.#parts;
    pool.readResults(this);
    pool.engine.countUserBytes(this.#readBytes, this.#writtenBytes);
    this.#readBytes = 0;
    this.#writtenBytes = 0;
  }

  visit(lane: ResultLane, at: number): boolean {
    const { words, doubles } = lane;
    const tag = words[at + ResultWord.tag]!;
    const times = at >> 1;
    const sentNs = doubles[times + ResultDouble.sentNs]!;
    const doneNs = doubles[times + ResultDouble.doneNs]!;
    const intendedNs = this.#isOpenLoop ? doubles[times + ResultDouble.dueNs]! : sentNs;
    if (this.#isWarmingUp) {
      if ((tag & OwnFlag.warmup) === 0) return false;
      if ((tag & OwnFlag.expiry) === 0) this.#warmupLeft--;
      this.#warmupEndNs = Math.max(this.#warmupEndNs, doneNs);
    } else if (this.#isOpenLoop) {
      this.lateness.record(Math.max(0, doubles[times + ResultDouble.lateNs]!));
    }
    const status = words[at + ResultWord.status]!;
    const outcome = status === 0 ? Outcome.ok : status === -1 ? Outcome.notFound : Outcome.error;
    this.#readBytes += Math.max(0, words[at + ResultWord.readBytes]!);
    if ((tag & ACTION_MASK) === Action.continueScan) {
      this.#recordChunk(lane, at, sentNs, doneNs);
      return true;
    }
    const kind = getTagKind(tag);
    if ((tag & OwnFlag.expiry) === 0) {
      this.#recorder.record(kind, outcome, intendedNs, sentNs, doneNs);
      this.finished++;
    } else this.#recorder.recordExtra(ExtraMeasurement.expire, outcome, intendedNs, sentNs, doneNs);
    if (kind === OperationKind.insert) this.insertNs += doneNs - sentNs;
    if ((tag & OwnFlag.group) !== 0) {
      this.#recordGroup(lane, at, outcome);
      return true;
    }
    this.#writtenBytes += Math.max(0, words[at + ResultWord.writtenBytes]!);
    if (kind === OperationKind.readModifyWrite) this.#recordSteps(lane, at, outcome);
    if (kind === OperationKind.scan && outcome === Outcome.ok) {
      this.#recordScan(words[at + ResultWord.rows]!, intendedNs, sentNs, doneNs);
    }
    if (outcome === Outcome.error) this.#recordError(lane, at);
    else if ((tag & Flag.details) !== 0) this.#verify(lane, at, kind);
    if ((tag & Flag.sampled) !== 0) this.#parts.replay!.add(lane, at, this.#parts.workload);
    return true;
  }

  /** The call has been recorded as one operation, and its other keys are counted here. */
  #recordGroup(lane: ResultLane, at: number, outcome: Outcome): void {
    const { feed, replay } = this.#parts;
    const tag = lane.words[at + ResultWord.tag]!;
    const kind = getTagKind(tag);
    const { keyCount, writtenBytes, sampled } = feed.groups.get(tag);
    const isFound = kind === OperationKind.read && outcome === Outcome.ok;
    const absent = isFound ? keyCount - lane.words[at + ResultWord.rows]! : 0;
    this.#recorder.addKeys(kind, outcome, keyCount - absent - 1);
    this.#recorder.addKeys(kind, Outcome.notFound, absent);
    this.#writtenBytes += writtenBytes;
    if (outcome === Outcome.error) this.#recordError(lane, at);
    if (sampled !== undefined) replay!.addBatch(lane, at, sampled);
    else if ((tag & Flag.sampled) !== 0) replay!.addMultiGet(lane, at);
    feed.groups.release(tag);
  }

  /** Each record counts as an operation, with its share of the time. */
  #recordChunk(lane: ResultLane, at: number, sentNs: number, doneNs: number): void {
    const { pool, scan } = this.#parts;
    const status = lane.words[at + ResultWord.status]!;
    const rows = lane.words[at + ResultWord.rows]!;
    if (status === 0) scan!.complete(lane.getDetails(at), rows);
    else scan!.fail(pool.engine.createError(status, "scan", lane.getMessage(at)));
    if (rows > 0) this.#recorder.recordShared(OperationKind.scan, rows, sentNs, doneNs);
    this.finished += rows;
  }

  #recordSteps({ words, doubles }: ResultLane, at: number, outcome: Outcome): void {
    const isFound = words[at + ResultWord.readBytes]! >= 0;
    const hasWritten = words[at + ResultWord.writtenBytes]! >= 0;
    if (outcome === Outcome.error && !hasWritten) return;
    const times = at >> 1;
    const middleNs = doubles[times + ResultDouble.middleNs]!;
    // The wait for a shared thread may have begun before the get, but never ends after it.
    const sentNs = Math.min(middleNs, doubles[times + ResultDouble.sentNs]!);
    const readOutcome = isFound ? Outcome.ok : Outcome.notFound;
    this.#recorder.recordStep(OperationKind.read, readOutcome, sentNs, middleNs);
    if (outcome !== Outcome.ok) return;
    const doneNs = doubles[times + ResultDouble.doneNs]!;
    this.#recorder.recordStep(OperationKind.update, outcome, middleNs, doneNs);
  }

  #recordScan(rows: number, intendedNs: number, sentNs: number, doneNs: number): void {
    if (rows === 0) return;
    const endNs = sentNs + (doneNs - sentNs) / rows;
    this.#recorder.recordExtra(
      ExtraMeasurement.scanPerRecord,
      Outcome.ok,
      intendedNs,
      sentNs,
      endNs,
    );
  }

  #recordError(lane: ResultLane, at: number): void {
    const { pool, workload, target } = this.#parts;
    const tag = lane.words[at + ResultWord.tag]!;
    const status = lane.words[at + ResultWord.status]!;
    const hasWritten = lane.words[at + ResultWord.writtenBytes]! >= 0;
    const operation = { ...newOperation(), kind: getTagKind(tag) };
    let error: Error;
    if (status === STATUS_LAYOUT && workload instanceof CoreWorkload) {
      error = workload.layout.createMismatchError("a record that was read");
    } else {
      const action = tag & ACTION_MASK;
      let call = action === Action.merge && !hasWritten ? "get" : CALL_NAMES[action]!;
      if (action === Action.get && (tag & Flag.extended) !== 0) call = "getMany";
      error = pool.engine.createError(status, call, lane.getMessage(at));
    }
    target.fail(0, operation, error);
    // Without retries, this only decides whether a failed insert ends the load.
    target.retryDelayNs(0, operation, Outcome.error);
  }

  /** Records the check of YCSB's `dataintegrity`. */
  #verify(lane: ResultLane, at: number, kind: OperationKind): void {
    const { workload, clock } = this.#parts;
    const isRead = kind === OperationKind.read || kind === OperationKind.readModifyWrite;
    if (workload.check === undefined || !isRead) return;
    const { key, response } = lane.getDetails(at);
    const sentNs = clock.now();
    let outcome: Outcome = Outcome.error;
    if (response.length > 0) {
      outcome = workload.check(Number.NaN, key, response) ? Outcome.ok : Outcome.unexpectedState;
    }
    this.#recorder.recordExtra(ExtraMeasurement.verify, outcome, sentNs, sentNs, clock.now());
  }
}
