// Encodes the batches and multi-gets of one loop for native clients, and keeps what their results
// leave out.
//
// A call is encoded once, when it is drawn. It is registered whenever it enters the queue, since a
// later loop sends the unsent calls with tickets and a sample of its own.

import assert from "node:assert/strict";
import { WriteBatch } from "../../../engines/batch.ts";
import type { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import { type KeyGroup, OperationKind } from "../../../workloads/workload.ts";
import { fillBatch } from "../group-target.ts";
import type { KeyOrder, SlotChooser } from "./key-order.ts";
import { type NativeOperation, setBatch, setRefusal } from "./operation-queue.ts";
import { GROUP_ID_SHIFT, getTagKind, OwnFlag } from "./own-tag.ts";
import {
  ACTION_MASK,
  Action,
  Flag,
  OWN_TAG_SHIFT,
  TICKET_WORDS,
  ValueEnd,
  WRITE_WORDS,
} from "./protocol.ts";
import type { SampleReplay } from "./sample-replay.ts";

const NO_BYTES = new Uint8Array(0);
const ID_COUNT = 2 ** (32 - GROUP_ID_SHIFT);

export interface PendingGroup {
  keyCount: number;
  /** The bytes of the keys and values of a batch. */
  writtenBytes: number;
  /** The writes of a batch that the check of results needs, in their order. */
  sampled: WriteBatch | undefined;
}

interface GroupCallsParts {
  readonly engine: DriverEngine;
  readonly replay: SampleReplay | undefined;
  readonly slots: SlotChooser;
  readonly order: KeyOrder | undefined;
}

export class GroupCalls {
  readonly #parts: GroupCallsParts;
  readonly #batch = new WriteBatch();
  /** The offsets and the tickets of the last call. */
  #words = new Uint32Array(0);
  /** The calls by their id. The objects are reused with the ids. */
  readonly #pending: PendingGroup[] = [];
  readonly #freeIds: number[] = [];

  constructor(parts: GroupCallsParts) {
    this.#parts = parts;
  }

  /** Fills in `next`, which is valid until the next call. */
  encode(kind: OperationKind, group: KeyGroup, next: NativeOperation): void {
    const isRead = kind === OperationKind.read;
    next.tag = OwnFlag.group | (kind << OWN_TAG_SHIFT);
    next.argument = group.count;
    const refusal = this.#findRefusal(group, !isRead && kind !== OperationKind.delete);
    if (refusal !== undefined) {
      setRefusal(next, refusal);
      return;
    }
    // The keys of a multi-get have the layout of deletes.
    setBatch(next, fillBatch(this.#batch, isRead ? OperationKind.delete : kind, group));
    next.tag |= isRead ? Action.get | Flag.extended : Action.batch;
    if (this.#parts.order !== undefined) this.#appendSlots(kind, group, next);
  }

  /** Gives an encoded call its id, its tickets and the flags for the check of results. */
  register(next: NativeOperation): void {
    const id = this.#freeIds.pop() ?? this.#addId();
    const pending = this.#pending[id]!;
    next.tag |= id << GROUP_ID_SHIFT;
    pending.keyCount = next.argument;
    pending.writtenBytes = 0;
    const action = next.tag & ACTION_MASK;
    if (action === Action.refuse) return;
    const { order, replay } = this.#parts;
    const words = new Uint32Array(next.key.buffer, next.key.byteOffset, next.key.length / 4);
    const writesEnd = WRITE_WORDS * next.argument;
    if (order !== undefined && words.length > writesEnd) {
      const kind = getTagKind(next.tag);
      next.tag |= Flag.ordered;
      for (let at = writesEnd; at < words.length; at += TICKET_WORDS) {
        words[at + 1] = order.issueTicket(kind, words[at]!);
      }
    }
    let isSampled: boolean | undefined;
    if (action === Action.batch) {
      pending.writtenBytes = countWrittenBytes(words, writesEnd);
      pending.sampled = replay?.selectWrites(next, words);
      isSampled = pending.sampled !== undefined;
    } else isSampled = replay?.markReads(next, words);
    if (isSampled) next.tag |= Flag.details | Flag.sampled;
  }

  get(tag: number): Readonly<PendingGroup> {
    return this.#pending[tag >>> GROUP_ID_SHIFT]!;
  }

  /** Call when the result with this tag has been recorded. */
  release(tag: number): void {
    const id = tag >>> GROUP_ID_SHIFT;
    this.#pending[id]!.sampled = undefined;
    this.#freeIds.push(id);
  }

  #addId(): number {
    const id = this.#pending.length;
    assert(id < ID_COUNT, "the queue and the lanes hold fewer calls than there are ids");
    this.#pending.push({ keyCount: 0, writtenBytes: 0, sampled: undefined });
    return id;
  }

  #findRefusal({ count, keys, values }: KeyGroup, hasValues: boolean): string | undefined {
    const { engine } = this.#parts;
    for (let i = 0; i < count; i++) {
      const refusal = engine.describeRefusal(keys[i]!, hasValues ? values[i]! : NO_BYTES);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  #appendSlots(kind: OperationKind, group: KeyGroup, next: NativeOperation): void {
    const wordsMax = (WRITE_WORDS + TICKET_WORDS) * group.count;
    if (this.#words.length < wordsMax) this.#words = new Uint32Array(wordsMax);
    const end = this.#parts.slots.chooseAll(kind, group, this.#words, WRITE_WORDS * group.count);
    const bytes = new Uint8Array(this.#words.buffer, 0, 4 * end);
    bytes.set(next.key);
    next.key = bytes;
    next.tag |= Flag.extended;
  }
}

function countWrittenBytes(words: Uint32Array, end: number): number {
  let bytes = 0;
  for (let at = 0; at < end; at += WRITE_WORDS) {
    const valueEnd = words[at + 2]!;
    bytes += (valueEnd === ValueEnd.delete ? words[at + 1]! : valueEnd) - words[at]!;
  }
  return bytes;
}
