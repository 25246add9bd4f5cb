// Keeps the order of the operations on a key, where their results depend on it.
//
// Each slot of keys has a ticket lock for readers and writers. An exclusive operation waits for all
// earlier ones of its slot, and any other operation for those up to the last exclusive one. A call
// with several keys has one ticket for each of their slots. Tickets are issued in the order of the
// queue, so a call waits only for earlier ones, and there is no deadlock.
//
// All keys share `ORDER_SLOTS` slots, so large batches in a workload with deletes also wait for
// unrelated keys.

import { WRITE_READ } from "../../../workloads/patterns/steady.ts";
import { TraceWorkload } from "../../../workloads/patterns/trace.ts";
import { type KeyGroup, OperationKind, type Workload } from "../../../workloads/workload.ts";
import { ORDER_SLOTS, TICKET_WORDS } from "./protocol.ts";

/** The slot of an operation that needs no ticket. */
export const NO_SLOT = -1;

const { update, insert, readModifyWrite, delete: remove } = OperationKind;
/** 2^32 divided by the golden ratio, which separates numbers that differ only in high bits. */
const GOLDEN = 0x9e3779b9 | 0;

function listExclusiveKinds(workload: Workload): OperationKind[] {
  const ordersUpdates = workload instanceof TraceWorkload || workload.name === WRITE_READ.name;
  const exclusive: OperationKind[] = [insert, remove];
  if (ordersUpdates) exclusive.push(update, readModifyWrite);
  else if (workload.kinds.length === 1) return [];
  return exclusive.filter((kind) => workload.kinds.includes(kind));
}

export function needsKeyOrder(workload: Workload): boolean {
  return listExclusiveKinds(workload).length > 0;
}

/** Chooses the slots of one sequence of operations, which may span several loops. */
export class SlotChooser {
  /**
   * Batches occupy so many slots that other keys would often share one with them. If only inserts
   * are exclusive, the keys below all inserted ones can do without.
   */
  readonly #skipsOldKeys: boolean;
  #insertedMin = Number.POSITIVE_INFINITY;
  /** The number of the group that has last used each slot. */
  #lastGroups: Int32Array | undefined;
  #groupNumber = 0;

  constructor(workload: Workload) {
    const isOnlyInserts = listExclusiveKinds(workload).every((kind) => kind === insert);
    this.#skipsOldKeys = isOnlyInserts && (workload.access?.keysPerCall ?? 1) > 1;
  }

  /** Neighbouring numbers, such as those of concurrent inserts, never share a slot. */
  choose(kind: OperationKind, keyNumber: number): number {
    if (this.#skipsOldKeys && keyNumber < this.#insertedMin) {
      if (kind !== insert) return NO_SLOT;
      this.#insertedMin = keyNumber;
    }
    return ((keyNumber | 0) + Math.imul(keyNumber / 2 ** 32, GOLDEN)) & (ORDER_SLOTS - 1);
  }

  /**
   * Writes each slot of a group once, since a second ticket would wait for the first. Returns the
   * index after the last ticket.
   */
  chooseAll(kind: OperationKind, group: KeyGroup, words: Uint32Array, start: number): number {
    this.#lastGroups ??= new Int32Array(ORDER_SLOTS);
    this.#groupNumber = (this.#groupNumber + 1) | 0;
    let end = start;
    for (let i = 0; i < group.count; i++) {
      const keyNumber = group.keyNumbers[i]!;
      // Nothing writes a key that is meant to be absent.
      const slot = keyNumber < 0 ? NO_SLOT : this.choose(kind, keyNumber);
      if (slot === NO_SLOT || this.#lastGroups[slot] === this.#groupNumber) continue;
      this.#lastGroups[slot] = this.#groupNumber;
      words[end] = slot;
      end += TICKET_WORDS;
    }
    return end;
  }
}

/** Issues the tickets of one loop. */
export class KeyOrder {
  readonly #exclusiveKinds: number;
  readonly #issued = new Int32Array(ORDER_SLOTS);
  readonly #lastExclusive = new Int32Array(ORDER_SLOTS);

  constructor(workload: Workload) {
    const kinds = listExclusiveKinds(workload);
    this.#exclusiveKinds = kinds.reduce((bits: number, kind) => bits | (1 << kind), 0);
  }

  issueTicket(kind: OperationKind, slot: number): number {
    const earlier = this.#issued[slot]!;
    this.#issued[slot] = earlier + 1;
    if ((this.#exclusiveKinds & (1 << kind)) === 0) return this.#lastExclusive[slot]!;
    this.#lastExclusive[slot] = earlier + 1;
    return earlier;
  }
}
