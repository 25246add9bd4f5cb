// Encodes the batches and multi-gets of one loop for native clients, and keeps what their results
// leave out.
//
// A call is encoded once, when it is drawn. It is registered whenever it enters the queue, since a
// later loop sends the unsent calls with tickets and a sample of its own.

import assert from "node:assert/strict";
import type { WriteBatch } from "../../../engines/batch.ts";
import type { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import { type KeyGroup, OperationKind } from "../../../workloads/workload.ts";
import type { KeyOrder, SlotChooser } from "./key-order.ts";
import { type NativeOperation, setRefusal } from "./operation-queue.ts";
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
/** A loop copies up to this many bytes faster than `TypedArray.set` does. */
const LOOP_BYTES_MAX = 32;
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
  /** 0 if the workload has no groups. */
  readonly callBytesMax: number;
  readonly replay: SampleReplay | undefined;
  readonly slots: SlotChooser;
  readonly order: KeyOrder | undefined;
}

export class GroupCalls {
  readonly #parts: GroupCallsParts;
  /** The keys and values of the last call. Pages that are never touched take no memory. */
  readonly #bytes: Uint8Array;
  /** The offsets and the tickets of the last call. */
  #words = new Uint32Array(0);
  /** The calls by their id. The objects are reused with the ids. */
  readonly #pending: PendingGroup[] = [];
  readonly #freeIds: number[] = [];

  constructor(parts: GroupCallsParts) {
    this.#parts = parts;
    this.#bytes = new Uint8Array(parts.callBytesMax);
  }

  /** Fills in `next`, which is valid until the next call. */
  encode(kind: OperationKind, group: KeyGroup, next: NativeOperation): void {
    const isRead = kind === OperationKind.read;
    next.tag = OwnFlag.group | (kind << OWN_TAG_SHIFT);
    next.argument = group.count;
    const wordsMax = (WRITE_WORDS + TICKET_WORDS) * group.count;
    if (this.#words.length < wordsMax) this.#words = new Uint32Array(wordsMax);
    const hasValues = !isRead && kind !== OperationKind.delete;
    if (!this.#pack(group, hasValues, next)) return;
    next.tag |= isRead ? Action.get | Flag.extended : Action.batch;
    let end = WRITE_WORDS * group.count;
    if (this.#parts.order !== undefined) {
      end = this.#parts.slots.chooseAll(kind, group, this.#words, end);
      next.tag |= Flag.extended;
    }
    next.key = new Uint8Array(this.#words.buffer, 0, 4 * end);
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
      pending.writtenBytes = next.value.length;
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

  /**
   * Writes the offsets, and gives `next` the keys and values without gaps. Returns false if it has
   * refused the call instead. With a `WriteBatch`, the generator would limit a fast engine.
   */
  #pack({ count, keys, values }: KeyGroup, hasValues: boolean, next: NativeOperation): boolean {
    const { engine } = this.#parts;
    const { minKeyBytes, maxKeyBytes, maxValueBytes } = engine.supports;
    const words = this.#words;
    const bytes = this.#bytes;
    let end = 0;
    for (let i = 0; i < count; i++) {
      const key = keys[i]!;
      const value = hasValues ? values[i]! : NO_BYTES;
      const keyBytes = key.length;
      const valueBytes = value.length;
      if (keyBytes < minKeyBytes || keyBytes > maxKeyBytes || valueBytes > maxValueBytes) {
        setRefusal(next, engine.describeRefusal(key, value)!);
        return false;
      }
      const valueStart = end + keyBytes;
      if (keyBytes > LOOP_BYTES_MAX) bytes.set(key, end);
      else for (let j = 0; j < keyBytes; j++) bytes[end + j] = key[j]!;
      if (valueBytes > 0) bytes.set(value, valueStart);
      words[WRITE_WORDS * i] = end;
      words[WRITE_WORDS * i + 1] = valueStart;
      end = valueStart + valueBytes;
      words[WRITE_WORDS * i + 2] = hasValues ? end : ValueEnd.delete;
    }
    next.value = bytes.subarray(0, end);
    return true;
  }
}
