// Draws the operations of a workload ahead of the native clients, as one sequence.
//
//  1. The logical clients contribute in turn, and any free thread takes the next operation. So the
//     sequence does not depend on the speed of the threads.
//  2. An operation waits for the earlier ones on its key, if one of them changes whether the key
//     exists. In a trace and in `write-read`, it also does so for any write. Other operations on
//     one key overlap, as in a service. This holds for each key of a batch or a multi-get.
//  3. An insert is acknowledged to the workload once so many later ones have been drawn as are
//     in flight on average. YCSB then reads keys as old as its own threads would, and rarely waits.
//  4. A phase leaves its unsent operations to the next phase of the same clients.

import assert from "node:assert/strict";
import type { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import {
  type KeyGroup,
  OperationKind,
  type Workload,
  type WorkloadClient,
} from "../../../workloads/workload.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import type { Dispatch } from "../loops/schedule.ts";
import { newOperation } from "../target.ts";
import type { ClientPool } from "./client-pool.ts";
import { GroupCalls } from "./group-calls.ts";
import { KeyOrder, NO_SLOT, needsKeyOrder, SlotChooser } from "./key-order.ts";
import {
  createNativeOperation,
  type NativeOperation,
  setRefusal,
  type UnsentOperations,
} from "./operation-queue.ts";
import { getTagKind, KIND_MASK, OwnFlag } from "./own-tag.ts";
import { ACTION_MASK, Action, Flag, OWN_TAG_SHIFT } from "./protocol.ts";
import { RangeEncoder } from "./range-scans.ts";
import type { SampleReplay } from "./sample-replay.ts";
import type { ScanSource } from "./scan-source.ts";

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
  /** The mean number of inserted keys in flight; undefined before it has been measured. */
  insertsInFlight?: number;
  readonly slots: SlotChooser;
}

const sequences = new WeakMap<WorkloadClient, Sequence>();

const FIRST_BYTES = 32 << 10;
const NO_BYTES = new Uint8Array(0);
/** The bits of a tag that an unsent operation keeps for the next loop. */
const LASTING_BITS = ACTION_MASK | Flag.extended | KIND_MASK | OwnFlag.group;
const { read, update, insert, scan, readModifyWrite } = OperationKind;
/** The actions by kind. An update of one field is a merge. */
const ACTIONS = [Action.get, Action.put, Action.put, Action.scan, Action.merge, Action.delete];

interface FeedParts {
  readonly pool: ClientPool;
  readonly workload: Workload;
  readonly clients: readonly WorkloadClient[];
  readonly replay: SampleReplay | undefined;
  /** Present if the only client scans the whole store. */
  readonly scan: ScanSource | undefined;
}

export class OperationFeed {
  readonly groups: GroupCalls;
  readonly #parts: FeedParts;
  readonly #engine: DriverEngine;
  readonly #plan: FeedPlan;
  readonly #sequence: Sequence;
  readonly #drawn = Object.assign(newOperation(), { isCopied: true });
  readonly #next = createNativeOperation();
  readonly #order: KeyOrder | undefined;
  readonly #ranges: RangeEncoder;
  /** Whether the operations depend on the acknowledgements of inserts. */
  readonly #followsInserts: boolean;
  #warmupLeft: number;
  /** The operations that were appended, and their size. */
  #count = 0;
  #bytes = 0;

  constructor(parts: FeedParts, plan: FeedPlan) {
    const { pool, workload, clients, replay } = parts;
    this.#parts = parts;
    this.#engine = pool.engine;
    this.#plan = plan;
    this.#warmupLeft = plan.warmupOperations ?? 0;
    this.#sequence = sequences.get(clients[0]!) ?? {
      nextClient: 0,
      drawnBytes: 0,
      unsent: [],
      unacknowledged: [],
      slots: new SlotChooser(workload),
    };
    sequences.set(clients[0]!, this.#sequence);
    const isOrdered = pool.threadCount > 1 && needsKeyOrder(workload);
    this.#order = isOrdered ? new KeyOrder(workload) : undefined;
    const { slots } = this.#sequence;
    const { engine, queue } = pool;
    const callBytesMax = (workload.access?.keysPerCall ?? 1) > 1 ? queue.requestBytesMax : 0;
    this.groups = new GroupCalls({ engine, callBytesMax, replay, slots, order: this.#order });
    this.#ranges = new RangeEncoder(engine.supports.maxKeyBytes);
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

  /** @param count the mean number of inserting calls in flight so far, if no client had waited */
  setInsertsInFlight(count: number): void {
    if (!this.#followsInserts) return;
    const { pool, workload } = this.#parts;
    const calls = Math.min(Math.floor(count), pool.threadCount - 1);
    this.#sequence.insertsInFlight = calls * (workload.access?.batch ?? 1);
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
    // No later insert may come to acknowledge these.
    this.#acknowledgeOldest(0);
    const { dispatch } = this.#plan;
    return dispatch === undefined ? 0 : unsent.countDue(elapsedNs) + dispatch.backlog(elapsedNs);
  }

  /** Returns the number of the workload's operations that it has taken. */
  #takeNext(): number {
    const { operations, dispatch } = this.#plan;
    if (this.#parts.scan) return this.#parts.scan.draw(operations - this.#count, this.#next);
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
        this.#next.tag &= LASTING_BITS;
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
    const { kind, key, field, group, range } = drawn;
    if (group !== undefined) {
      this.#encodeGroup(kind, group);
      return;
    }
    const action = kind === update && field >= 0 ? Action.merge : ACTIONS[kind]!;
    next.tag = action | (kind << OWN_TAG_SHIFT);
    next.key = key;
    next.value = action === Action.put || action === Action.merge ? drawn.value : NO_BYTES;
    next.argument = kind === scan ? drawn.scanLength : field;
    next.slot = this.#sequence.slots.choose(kind, drawn.keyNumber);
    if (kind === insert) this.#acknowledgeLater(drawn.keyNumber);
    if (range !== undefined) {
      this.#ranges.encode(range, next);
      return;
    }
    const refusal = this.#engine.describeRefusal(key, next.value);
    if (refusal === undefined) return;
    if (kind === scan) {
      // A bound may have any length, and the bytes beyond the longest key do not affect the order.
      next.key = key.subarray(0, this.#engine.supports.maxKeyBytes + 1);
      return;
    }
    setRefusal(next, refusal);
  }

  #encodeGroup(kind: OperationKind, group: KeyGroup): void {
    const next = this.#next;
    this.groups.encode(kind, group, next);
    const { requestBytesMax } = this.#parts.pool.queue;
    assert(next.key.length + next.value.length <= requestBytesMax, "the queue fits every call");
    if (kind !== insert) return;
    for (let i = 0; i < group.count; i++) this.#acknowledgeLater(group.keyNumbers[i]!);
  }

  #acknowledgeLater(keyNumber: number): void {
    const { unacknowledged, insertsInFlight = 0 } = this.#sequence;
    // The list would take a sixth of the time that the generator needs for a batched key.
    if (insertsInFlight === 0 && unacknowledged.length === 0) {
      this.#parts.workload.acknowledge(keyNumber);
      return;
    }
    unacknowledged.push(keyNumber);
    this.#acknowledgeOldest(insertsInFlight);
  }

  #acknowledgeOldest(keptCount: number): void {
    const { unacknowledged } = this.#sequence;
    while (unacknowledged.length > keptCount) {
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
    if ((next.tag & OwnFlag.group) !== 0) {
      this.groups.register(next);
      return;
    }
    if (this.#order !== undefined && next.slot !== NO_SLOT) {
      next.tag |= Flag.ordered;
      next.ticket = this.#order.issueTicket(kind, next.slot);
    }
    if ((next.tag & ACTION_MASK) === Action.refuse) return;
    if (replay?.wants(next) === true) next.tag |= Flag.details | Flag.sampled;
    if (workload.check !== undefined && (kind === read || kind === readModifyWrite)) {
      next.tag |= Flag.details;
    }
  }
}
