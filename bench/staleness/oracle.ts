// Detects stale reads and lost updates. A single process sends all operations, so it has a record
// of every write and its acknowledgement time, and can determine what later reads must return.
//
// Definitions (also in docs/reference/quorum.md):
//  - A read is stale if it misses a write that was acknowledged before the read began. With
//    siblings, that means that no returned value is the write or descends from it; without
//    siblings, that the write had superseded the returned value.
//  - An update is lost if it was acknowledged, but neither a final value nor any other write
//    descends from it.
//
// A read that only fetches the context of a write is not counted, because nobody uses its value. In
// the workload `write-read`, such reads would halve the share of stale reads.
//
// Two session guarantees are checked per client and key (Terry et al., Session Guarantees for
// Weakly Consistent Replicated Data, PDIS 1994; jepsen.io/consistency lists them as single-process
// models):
//  - Read your writes: a read reflects all earlier writes of its session.
//  - Monotonic reads: a read reflects every write that an earlier read of its session reflected.
// A read also reflects a write if a later write has superseded or deleted it. A store without
// siblings keeps either of two concurrent writes, and clients cannot determine their order, so a
// read that returns the other write violates neither guarantee. Quorums with R + W > N provide read
// your writes. They provide monotonic reads only with blocking read repair: otherwise, while a
// write is in flight, one read may return it and the next may not.
//
// Invariants:
//  I1. A client has at most one operation in progress.
//  I2. Only acknowledged writes can be missed. A failed write may take effect later, which is not a
//      violation.

import assert from "node:assert";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Histogram } from "../../reports/hdr/histogram.ts";
import type { Staleness } from "../../reports/model/result.ts";
import { DEFAULT_CENTRE, selectForClient } from "../measure/loops/centres.ts";
import { AnomalyCounts } from "./anomaly-counts.ts";
import { formatHistoryKey, type HistoryLog } from "./history-log.ts";
import {
  appendStamp,
  isCovered,
  KeyWrites,
  NO_WRITES,
  NOTHING_READ,
  PREEXISTING_WRITE,
  readWriteNumbers,
  VersionedWrite,
} from "./key-writes.ts";

/** The current operation of a client. */
interface PendingOperation {
  readonly keyNumber: number;
  readonly writes: KeyWrites | undefined;
  readonly startNs: number;
  /** Writes that a read must not miss. */
  readonly newest: readonly VersionedWrite[];
  /** The write; undefined for a read. */
  readonly write: VersionedWrite | undefined;
}

/** A stretch of time whose operations belong to one measurement. It lasts until the next begins. */
interface Period {
  readonly startNs: number;
  readonly counts: AnomalyCounts;
}

/** The nodes of one machine read the same clock, and so their timestamps agree within this time. */
export const CLOCK_ERROR_NS = 1e7;

/** The client ID under which the final read of every key is recorded. */
const FINAL_READ_CLIENT = -1;

export class StalenessOracle {
  readonly #clock: Clock;
  /** Whether the store keeps concurrent writes as siblings. */
  readonly #keepsSiblings: boolean;
  readonly #keys = new Map<number, KeyWrites>();
  /** The operation in progress of each client, oldest first. */
  readonly #pending = new Map<number, PendingOperation>();
  readonly #centres: readonly string[];
  /** Optional log of all operations. Must be set before the first operation. */
  history: HistoryLog | undefined;
  /** The verdict on the read that `endRead` was last called for. */
  wasLastReadStale = false;
  #lastNumber = 0;
  /** The operations of the load and of warm-ups, of which only the lost writes matter. */
  readonly #unmeasured: AnomalyCounts;
  /** Receives the operations that end now. */
  #counts: AnomalyCounts;
  #periods: Period[];

  /** @param centres the data centres with clients; clients are assigned to them round-robin */
  constructor(clock: Clock, keepsSiblings: boolean, centres: readonly string[] = [DEFAULT_CENTRE]) {
    this.#clock = clock;
    this.#keepsSiblings = keepsSiblings;
    this.#centres = centres;
    this.#unmeasured = new AnomalyCounts(centres, 0);
    this.#counts = new AnomalyCounts(centres, 0);
    this.#periods = [{ startNs: 0, counts: this.#counts }];
  }

  /** Number of data centres with clients. */
  get centres(): number {
    return this.#centres.length;
  }

  get gapsNs(): Histogram {
    return this.#counts.gapsNs;
  }

  /** See `AnomalyCounts`. The lost writes include those from before the measurement. */
  get beyondClocks(): Readonly<AnomalyCounts["beyondClocks"]> {
    const { staleReads, lostWrites } = this.#counts.beyondClocks;
    return { staleReads, lostWrites: lostWrites + this.#unmeasured.beyondClocks.lostWrites };
  }

  /** All written keys, for the final reads. */
  listWrittenKeys(): IterableIterator<KeyWrites> {
    return this.#keys.values();
  }

  /** Ends the warm-up: resets all counts, but keeps the writes. */
  reset(): void {
    this.#periods = [];
    this.countIn(this.createCounts());
  }

  createCounts(): AnomalyCounts {
    return new AnomalyCounts(this.#centres, this.#clock.now());
  }

  /**
   * Selects one of several measurements that alternate on the store. It gets the operations from
   * now on, and `computeStaleness` describes it.
   *
   * @param counts undefined for operations that are not measured
   */
  countIn(counts = this.#unmeasured): void {
    this.#counts = counts;
    this.#periods.push({ startNs: this.#clock.now(), counts });
  }

  beginRead(client: number, keyNumber: number, key: Uint8Array): void {
    this.history?.read(client, key);
    const writes = this.#keys.get(keyNumber);
    const newest = writes?.newest ?? NO_WRITES;
    this.#begin(client, { keyNumber, writes, newest, write: undefined });
  }

  /** Returns the writes that the read observed, as the context for a subsequent write. */
  endRead(client: number, values: readonly Uint8Array[]): readonly VersionedWrite[] {
    const { keyNumber, newest, startNs } = this.#end(client);
    const centre = selectForClient(this.#counts.centres, client);
    this.#counts.reads++;
    centre.reads++;
    if (values.length > 1) this.#counts.siblingReads++;
    this.wasLastReadStale = false;
    // The first write of the key may have begun after the read.
    const writes = this.#keys.get(keyNumber);
    this.history?.recordSuccess(client, readWriteNumbers(values, writes));
    if (writes === undefined) return NO_WRITES;
    const found = writes.identifyWrites(values);
    this.wasLastReadStale =
      newest.length > 0 && this.#checkStaleness(writes, newest, found, startNs);
    if (this.wasLastReadStale) centre.staleReads++;
    this.#checkSessionGuarantees(client, writes, found);
    return found;
  }

  /** Like `endRead`, for a read that only fetches the context of a write. */
  endContextRead(client: number, values: readonly Uint8Array[]): readonly VersionedWrite[] {
    const writes = this.#keys.get(this.#end(client).keyNumber);
    this.history?.recordSuccess(client, readWriteNumbers(values, writes));
    return writes?.identifyWrites(values) ?? NO_WRITES;
  }

  /**
   * @param seen the writes that the preceding read observed; undefined for a blind write.
   * @param value undefined for a delete.
   * @returns the value to send, stamped with the write's number
   */
  beginWrite(
    client: number,
    keyNumber: number,
    key: Uint8Array,
    value: Uint8Array | undefined,
    seen: readonly VersionedWrite[] | undefined,
  ): Uint8Array | undefined {
    let writes = this.#keys.get(keyNumber);
    if (writes === undefined) {
      writes = new KeyWrites(key.slice());
      this.#keys.set(keyNumber, writes);
    }
    const { newest } = writes;
    const isBlind = seen === undefined;
    // If the read found no value, `seen` lists all deletes that could explain that. An
    // unacknowledged delete may still take effect later, so it does not count as superseded.
    const superseded = seen?.filter(
      ({ isDelete, ackedNs }) => !isDelete || Number.isFinite(ackedNs),
    );
    const replaced = isBlind && this.#keepsSiblings ? NO_WRITES : (superseded ?? newest);
    const write = new VersionedWrite(++this.#lastNumber, client, !isBlind);
    write.hasFoundNothing = seen?.some(({ isDelete }) => isDelete) ?? false;
    write.isDelete = value === undefined;
    write.startNs = this.#clock.now();
    const [oldest] = this.#pending.values();
    writes.begin(write, replaced, oldest?.startNs ?? write.startNs);
    this.#begin(client, { keyNumber, writes, newest, write });
    this.history?.write(client, key, write.isDelete ? undefined : write.number);
    return value === undefined ? undefined : appendStamp(value, write.number);
  }

  /** @param isMerged whether the value was computed from the one that was read */
  endWrite(client: number, isMerged = false): void {
    const { writes, newest, write } = this.#end(client);
    this.#counts.writes++;
    if (isMerged) this.#counts.mergedWrites++;
    // Without siblings, a write replaces all other values, even those that it has not seen.
    if (!this.#keepsSiblings) {
      for (const each of new Set([...newest, ...writes!.newest])) {
        // The other write may have superseded this one before this one was acknowledged.
        if (!write!.isUpdate || write!.isBefore(each) || isCovered(each, [write!])) continue;
        if (each.isDelete && write!.hasFoundNothing) continue;
        if (!each.isLost) this.#counts.overwritten++;
        each.isLost = true;
      }
      writes!.replace(write!, newest);
    }
    writes!.acknowledge(write!, this.#clock.now());
    this.history?.recordSuccess(client);
  }

  /** Ends a write that the store rejected, and that therefore had no effect. */
  endRejectedWrite(client: number): void {
    const { writes, write } = this.#end(client);
    writes!.forget(write!);
    this.history?.recordRejection(client);
  }

  /** Ends any operation whose outcome is unknown (I2). */
  fail(client: number, error: string): void {
    const operation = this.#pending.get(client);
    if (operation === undefined) return;
    this.#pending.delete(client);
    if (operation.write !== undefined) operation.writes!.trackFailed(operation.write);
    this.history?.recordUnknownOutcome(client, error);
  }

  /** Whether these values of a key miss none of its acknowledged writes. */
  isComplete(writes: KeyWrites, values: readonly Uint8Array[]): boolean {
    const found = writes.identifyWrites(values);
    return writes.newest.every((write) => write.isLost || !this.#isMissed(write, found, writes));
  }

  /** Compares the final values of a key with its writes. */
  checkFinalValues(writes: KeyWrites, values: readonly Uint8Array[]): void {
    this.history?.read(FINAL_READ_CLIENT, writes.key);
    this.history?.recordSuccess(FINAL_READ_CLIENT, readWriteNumbers(values, writes));
    const found = writes.identifyWrites(values);
    for (const write of writes.newest) {
      if (write.isLost || !this.#isMissed(write, found, writes)) continue;
      write.isLost = true;
      const period = this.#periods.findLast(({ startNs }) => startNs < write.ackedNs);
      const counts = period?.counts ?? this.#unmeasured;
      if (isLongAfter(write, found)) counts.beyondClocks.lostWrites++;
      counts.gone++;
      counts.goneExample ??= describeLostWrite(write, writes.key, values, counts.startNs);
    }
  }

  computeStaleness(): Staleness {
    return this.#counts.toStaleness(this.#unmeasured.gone);
  }

  #begin(
    client: number,
    operation: Pick<PendingOperation, "keyNumber" | "writes" | "newest" | "write">,
  ): void {
    this.#pending.set(client, { ...operation, startNs: this.#clock.now() });
  }

  #end(client: number): PendingOperation {
    const operation = this.#pending.get(client);
    assert(operation !== undefined, "I1: the client has no operation in progress");
    this.#pending.delete(client);
    return operation;
  }

  /** Returns whether the read is stale, and updates the staleness statistics. */
  #checkStaleness(
    writes: KeyWrites,
    newest: readonly VersionedWrite[],
    found: readonly VersionedWrite[],
    startNs: number,
  ): boolean {
    const counts = this.#counts;
    counts.gapsNs.record(Math.max(0, startNs - Math.max(...newest.map(({ ackedNs }) => ackedNs))));
    const isMissed = (write: VersionedWrite) => this.#isMissed(write, found, writes);
    if (!newest.some(isMissed)) return false;
    counts.staleReads++;
    if (newest.some((write) => isMissed(write) && isLongAfter(write, found)))
      counts.beyondClocks.staleReads++;
    const missed = writes.listKnownWrites().filter((write) => {
      return write.ackedNs <= startNs && isCovered(write, newest) && isMissed(write);
    });
    for (const write of missed) {
      if (!write.isMissed) counts.writesMissed++;
      write.isMissed = true;
    }
    counts.versionsBehindMax = Math.max(counts.versionsBehindMax, missed.length);
    counts.behindNs.record(startNs - Math.min(...missed.map(({ ackedNs }) => ackedNs)));
    return true;
  }

  #checkSessionGuarantees(
    client: number,
    writes: KeyWrites,
    found: readonly VersionedWrite[],
  ): void {
    const isMissed = (write: VersionedWrite) => this.#isMissed(write, found, writes);
    if (writes.own.get(client)?.some(isMissed)) this.#counts.ownWritesMissed++;
    const { values, deletes } = writes.read.get(client) ?? NOTHING_READ;
    const missed = values.filter(isMissed);
    // Any of several deletes could explain why an earlier read found no value, so a violation
    // requires that this read misses all of them.
    const isUndone = deletes.length > 0 && deletes.every(isMissed);
    if (missed.length > 0 || isUndone) this.#counts.monotonicReadViolations++;
    // Keep the missed writes, so that every later read that misses them also counts as a violation.
    writes.read.set(client, {
      values: [...missed, ...found.filter((each) => !each.isDelete && each !== PREEXISTING_WRITE)],
      deletes: isUndone ? deletes : found.filter(({ isDelete }) => isDelete),
    });
  }

  #isMissed(write: VersionedWrite, found: readonly VersionedWrite[], writes: KeyWrites): boolean {
    if (!this.#keepsSiblings) return found.every((each) => each.isBefore(write));
    // A delete leaves no value, so it counts as missed if a read returns a value that it deleted.
    if (write.isDelete) return found.some((each) => !each.isDelete && isCovered(each, [write]));
    return !isCovered(write, found) && !isCovered(write, writes.deletes());
  }
}

/** @param startNs when the measurement began */
function describeLostWrite(
  write: VersionedWrite,
  key: Uint8Array,
  values: readonly Uint8Array[],
  startNs: number,
): string[] {
  const operationName = write.isDelete ? "delete" : "write";
  const seconds = ((write.ackedNs - startNs) / 1e9).toFixed(3);
  const name = formatHistoryKey(key);
  const finalState = values.length === 0 ? "has no value" : "has the value of an earlier write";
  return [
    `${seconds} s: the ${operationName} of ${name} by client ${write.client} is acknowledged`,
    `at the end: ${name} ${finalState}`,
  ];
}

/** Whether `write` began so long after the others that it must have the latest timestamp. */
function isLongAfter({ startNs }: VersionedWrite, others: readonly VersionedWrite[]): boolean {
  return others.every((each) => {
    return each === PREEXISTING_WRITE || each.ackedNs + CLOCK_ERROR_NS < startNs;
  });
}
