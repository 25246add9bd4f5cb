// Draws the operations of a workload ahead of the native clients, as one sequence.
//
//  1. The logical clients contribute in turn, and any free thread takes the next operation. So the
//     sequence does not depend on the speed of the threads.
//  2. An operation waits for the earlier ones on its key, if one of them changes whether the key
//     exists. In a trace and in `write-read`, it also does so for any write. Other operations on
//     one key overlap, as in a service.
//  3. An insert is acknowledged to the workload once so many later ones have been drawn as are
//     in flight on average. YCSB then reads keys as old as its own threads would, and rarely waits.
//  4. A phase leaves its unsent operations to the next phase of the same clients.

import type { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import { WRITE_READ } from "../../../workloads/patterns/steady.ts";
import { TraceWorkload } from "../../../workloads/patterns/trace.ts";
import {
  type Operation,
  OperationKind,
  type Workload,
  type WorkloadClient,
} from "../../../workloads/workload.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import type { Dispatch } from "../schedule.ts";
import { newOperation } from "../target.ts";
import type { BatchSource } from "./batch-source.ts";
import type { ClientPool } from "./client-pool.ts";
import {
  createNativeOperation,
  type NativeOperation,
  type UnsentOperations,
} from "./operation-queue.ts";
import { ACTION_MASK, Action, Flag, ORDER_SLOTS, OWN_TAG_SHIFT } from "./protocol.ts";
import type { SampleReplay } from "./sample-replay.ts";
import type { ScanSource } from "./scan-source.ts";

/** The generator's bits of a tag: the kind of the operation, and two flags. */
const KIND_MASK = 7 << OWN_TAG_SHIFT;
export const OwnFlag = { warmup: 8 << OWN_TAG_SHIFT, expiry: 16 << OWN_TAG_SHIFT } as const;

export function getTagKind(tag: number): OperationKind {
  return ((tag & KIND_MASK) >> OWN_TAG_SHIFT) as OperationKind;
}

/** The operations of one loop. */
export interface FeedPlan {
  /** Their number, with the warm-up; Infinity if it is unlimited, or left to the schedule. */
  readonly operations: number;
  /** The schedule of an open loop, which begins at the time 0. */
  readonly dispatch?: Dispatch;
  /** So many of the first operations get `OwnFlag.warmup`. Default: 0. */
  readonly warmupOperations?: number;
}

/** The state that the phases of one set of logical clients share. */
interface Sequence {
  nextClient: number;
  drawnBytes: number;
  /** The most recently returned operations are last, and come first. */
  readonly unsent: UnsentOperations[];
  /** The key numbers of the inserts that were drawn last. */
  readonly unacknowledged: number[];
  /** The mean number of inserts in flight; undefined before it has been measured. */
  insertsInFlight?: number;
}

const sequences = new WeakMap<WorkloadClient, Sequence>();

const FIRST_BYTES = 32 << 10;
const NO_BYTES = new Uint8Array(0);
const { read, update, insert, scan, readModifyWrite, delete: remove } = OperationKind;
/** The actions by kind. An update of one field is a merge. */
const ACTIONS = [Action.get, Action.put, Action.put, Action.scan, Action.merge, Action.delete];

interface FeedParts {
  readonly pool: ClientPool;
  readonly workload: Workload;
  readonly clients: readonly WorkloadClient[];
  readonly replay: SampleReplay | undefined;
  /** Present if all operations are puts in batches, which only the first client draws. */
  readonly batches: BatchSource | undefined;
  /** Present if the only client scans the whole store. */
  readonly scan: ScanSource | undefined;
}

export class OperationFeed {
  readonly #parts: FeedParts;
  readonly #engine: DriverEngine;
  readonly #plan: FeedPlan;
  readonly #sequence: Sequence;
  readonly #drawn = newOperation();
  readonly #next = createNativeOperation();
  readonly #order: KeyOrder | undefined;
  /** Whether the operations depend on the acknowledgements of inserts. */
  readonly #followsInserts: boolean;
  #warmupLeft: number;
  /** The operations that were appended, and their size. */
  #count = 0;
  #bytes = 0;

  constructor(parts: FeedParts, plan: FeedPlan) {
    const { pool, workload, clients } = parts;
    this.#parts = parts;
    this.#engine = pool.engine;
    this.#plan = plan;
    this.#warmupLeft = plan.warmupOperations ?? 0;
    this.#sequence = sequences.get(clients[0]!) ?? {
      nextClient: 0,
      drawnBytes: 0,
      unsent: [],
      unacknowledged: [],
    };
    sequences.set(clients[0]!, this.#sequence);
    this.#order = pool.threadCount > 1 ? createKeyOrder(workload) : undefined;
    const isMixed = workload.kinds.includes(insert) && this.#order !== undefined;
    this.#followsInserts = isMixed && workload instanceof CoreWorkload;
  }

  /** The due time of the next operation; 0 in a closed loop, and Infinity after the last one. */
  get #nextDueNs(): number {
    const { operations, dispatch } = this.#plan;
    if (this.#count >= operations) return Number.POSITIVE_INFINITY;
    return dispatch === undefined ? 0 : dispatch.dueNs();
  }

  /** The mean size of the operations so far. */
  get meanBytes(): number {
    return this.#bytes / Math.max(1, this.#count);
  }

  get isExhausted(): boolean {
    return this.#nextDueNs === Number.POSITIVE_INFINITY;
  }

  /** The bytes to append now. Few are drawn ahead until the inserts in flight are known. */
  get wantedBytes(): number {
    const { freeBytes } = this.#parts.pool.queue;
    if (!this.#followsInserts) return freeBytes;
    return Math.min(freeBytes, Math.max(FIRST_BYTES, this.#sequence.drawnBytes));
  }

  /** @param count the mean number of inserts in flight so far, if no client had waited */
  setInsertsInFlight(count: number): void {
    const { threadCount } = this.#parts.pool;
    if (this.#followsInserts)
      this.#sequence.insertsInFlight = Math.min(Math.floor(count), threadCount - 1);
  }

  /** Appends operations until they have at least so many bytes, or none is left. Returns those. */
  append(wantedBytes: number): number {
    const { queue } = this.#parts.pool;
    const next = this.#next;
    let bytes = 0;
    while (bytes < wantedBytes) {
      next.dueNs = this.#nextDueNs;
      if (next.dueNs === Number.POSITIVE_INFINITY) break;
      this.#count += this.#takeNext();
      bytes += queue.append(next);
    }
    this.#bytes += bytes;
    this.#sequence.drawnBytes += bytes;
    return bytes;
  }

  /** Takes back the operations of the closed queue. Returns how many were due at that time. */
  takeBack(elapsedNs: number): number {
    const unsent = this.#parts.pool.queue.takeUnsent();
    this.#sequence.unsent.push(unsent);
    const { dispatch } = this.#plan;
    return dispatch === undefined ? 0 : unsent.countDue(elapsedNs) + dispatch.backlog(elapsedNs);
  }

  /** Returns the number of the workload's operations that it has taken. */
  #takeNext(): number {
    const { clients } = this.#parts;
    const { operations, dispatch } = this.#plan;
    const source = this.#parts.batches ?? this.#parts.scan;
    if (source) return source.draw(clients[0]!, operations - this.#count, this.#next);
    if (dispatch === undefined) this.#takeInTurn();
    else this.#takeScheduled(dispatch);
    this.#addFlags(this.#next);
    return 1;
  }

  #takeInTurn(): void {
    const sequence = this.#sequence;
    const { unsent } = sequence;
    while (unsent.length > 0) {
      if (unsent.at(-1)!.takeNext(this.#next)) {
        this.#next.tag &= ACTION_MASK | KIND_MASK;
        return;
      }
      unsent.pop();
    }
    const { clients } = this.#parts;
    this.#draw(clients[sequence.nextClient]!);
    if (++sequence.nextClient >= clients.length) sequence.nextClient = 0;
  }

  #takeScheduled(dispatch: Dispatch): void {
    const client = dispatch.take();
    // Only the schedule of a trace has expiries, and it chooses the operation of its client.
    if (dispatch.isExpiry === undefined) this.#takeInTurn();
    else this.#draw(this.#parts.clients[client]!);
    if (dispatch.isExpiry?.(client) === true) this.#next.tag |= OwnFlag.expiry;
    dispatch.release(client);
  }

  #draw(client: WorkloadClient): void {
    const drawn = this.#drawn;
    const next = this.#next;
    client.next(drawn);
    const { kind, key, field } = drawn;
    const action = kind === update && field >= 0 ? Action.merge : ACTIONS[kind]!;
    next.tag = action | (kind << OWN_TAG_SHIFT);
    next.key = key;
    next.value = action === Action.put || action === Action.merge ? drawn.value : NO_BYTES;
    next.argument = kind === scan ? drawn.scanLength : field;
    next.slot = findSlot(drawn.keyNumber);
    if (kind === insert) this.#acknowledgeEarlier(drawn);
    const refusal = this.#engine.describeRefusal(key, next.value);
    if (refusal === undefined) return;
    if (kind === scan) {
      // A bound may have any length, and the bytes beyond the longest key do not affect the order.
      next.key = key.subarray(0, this.#engine.supports.maxKeyBytes + 1);
      return;
    }
    next.tag = Action.refuse | (kind << OWN_TAG_SHIFT);
    next.key = NO_BYTES;
    next.value = Buffer.from(refusal);
  }

  #acknowledgeEarlier({ keyNumber }: Operation): void {
    const { unacknowledged, insertsInFlight = 0 } = this.#sequence;
    unacknowledged.push(keyNumber);
    while (unacknowledged.length > insertsInFlight) {
      this.#parts.workload.acknowledge(unacknowledged.shift()!);
    }
  }

  #addFlags(next: NativeOperation): void {
    const { replay, workload } = this.#parts;
    const kind = getTagKind(next.tag);
    if (this.#warmupLeft > 0) {
      if ((next.tag & OwnFlag.expiry) === 0) this.#warmupLeft--;
      next.tag |= OwnFlag.warmup | (this.#warmupLeft === 0 ? Flag.urgent : 0);
    }
    this.#order?.assignTicket(next, kind);
    if ((next.tag & ACTION_MASK) === Action.refuse) return;
    if (replay?.wants(next) === true) next.tag |= Flag.details | Flag.sampled;
    if (workload.check !== undefined && (kind === read || kind === readModifyWrite)) {
      next.tag |= Flag.details;
    }
  }
}

/** 2^32 divided by the golden ratio, which separates numbers that differ only in high bits. */
const GOLDEN = 0x9e3779b9 | 0;

/** Neighbouring numbers, such as those of concurrent inserts, never share a slot. */
function findSlot(keyNumber: number): number {
  return ((keyNumber | 0) + Math.imul(keyNumber / 2 ** 32, GOLDEN)) & (ORDER_SLOTS - 1);
}

function createKeyOrder(workload: Workload): KeyOrder | undefined {
  const ordersUpdates = workload instanceof TraceWorkload || workload.name === WRITE_READ.name;
  const exclusive: OperationKind[] = [
    insert,
    remove,
    ...(ordersUpdates ? [update, readModifyWrite] : []),
  ];
  const { kinds } = workload;
  const isNeeded =
    kinds.some((kind) => exclusive.includes(kind)) && (ordersUpdates || kinds.length > 1);
  return isNeeded ? new KeyOrder(exclusive) : undefined;
}

/**
 * A ticket lock for readers and writers in each slot of keys. An exclusive operation waits for all
 * earlier ones of its slot, and any other operation for those up to the last exclusive one.
 */
class KeyOrder {
  readonly #exclusiveKinds: number;
  readonly #issued = new Int32Array(ORDER_SLOTS);
  readonly #lastExclusive = new Int32Array(ORDER_SLOTS);

  constructor(exclusive: readonly OperationKind[]) {
    this.#exclusiveKinds = exclusive.reduce((bits: number, kind) => bits | (1 << kind), 0);
  }

  assignTicket(next: NativeOperation, kind: OperationKind): void {
    const { slot } = next;
    const earlier = this.#issued[slot]!;
    const isExclusive = (this.#exclusiveKinds & (1 << kind)) !== 0;
    next.tag |= Flag.ordered;
    next.ticket = isExclusive ? earlier : this.#lastExclusive[slot]!;
    this.#issued[slot] = earlier + 1;
    if (isExclusive) this.#lastExclusive[slot] = earlier + 1;
  }
}
