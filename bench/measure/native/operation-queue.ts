// The generator's side of the queue from which native clients take their operations.
//
// Invariants:
//  I1. head <= tail <= `#end`, as positions that wrap. Clients see the operations before the tail.
//  I2. `#end` is never more than the capacity ahead of the head.

import type { WriteBatch } from "../../../engines/batch.ts";
import { discardPages, measureResidentBytes } from "../../../engines/storage/c-library.ts";
import { sum } from "../../../reports/sum.ts";
import {
  ACTION_MASK,
  Action,
  alignTo8,
  ControlWord,
  HEAD_CLOSED,
  HEAD_POSITION,
  OPERATION_BYTES,
  OperationDouble,
  OperationWord,
  type Views,
} from "./protocol.ts";

/** An operation as the clients get it; `operation` in protocol.h. */
export interface NativeOperation {
  tag: number;
  key: Uint8Array;
  value: Uint8Array;
  argument: number;
  slot: number;
  ticket: number;
  client: number;
  dueNs: number;
}

const NO_BYTES = new Uint8Array(0);
/** The head counts the openings of the queue in these bits. */
const HEAD_OPENINGS = 6;

export function createNativeOperation(): NativeOperation {
  const numbers = { tag: 0, argument: 0, slot: 0, ticket: 0, client: 0, dueNs: Number.NaN };
  return { key: NO_BYTES, value: NO_BYTES, ...numbers };
}

/** Gives an operation the offsets and the bytes of a batch, which must not be empty. */
export function setBatch(operation: NativeOperation, batch: WriteBatch): void {
  const { offsets, count } = batch;
  const last = count - 1;
  const end = batch.keyStart(last) + batch.keyLength(last) + batch.valueLength(last);
  operation.key = new Uint8Array(offsets.buffer, offsets.byteOffset, 12 * count);
  operation.value = batch.buffer.bytes.subarray(0, end);
  operation.argument = count;
}

/** Makes an operation fail with ENGINE_LIMIT without reaching the driver. */
export function setRefusal(operation: NativeOperation, message: string): void {
  operation.tag = (operation.tag & ~ACTION_MASK) | Action.refuse;
  operation.key = NO_BYTES;
  operation.value = Buffer.from(message);
}

export class OperationQueue {
  /** The most bytes of key and value that one operation may have. */
  readonly requestBytesMax: number;
  /** Each pause takes operations back. New memory for each would count as the engine's. */
  readonly #copies = new Map<Uint8Array<ArrayBuffer>, UnsentOperations>();
  readonly #control: Int32Array;
  readonly #memory: Views;
  readonly #capacity: number;
  #tail = 0;
  #end = 0;

  /** @param memory has the capacity, a power of two, and then space for the longest operation */
  constructor(control: Int32Array, memory: Views, capacity: number) {
    this.requestBytesMax = memory.bytes.length - capacity - OPERATION_BYTES;
    this.#control = control;
    this.#memory = memory;
    this.#capacity = capacity;
    control[ControlWord.head] = HEAD_CLOSED;
  }

  /** The sum of the sizes of all operations that were ever claimed, modulo 2^32. */
  get head(): number {
    return Atomics.load(this.#control, ControlWord.head) & HEAD_POSITION;
  }

  get unsentBytes(): number {
    return sum([...this.#copies.keys()], (copy) => measureResidentBytes(copy) ?? 0);
  }

  discardUnsentPages(): void {
    for (const copy of this.#copies.keys()) discardPages(copy);
  }

  get isEmpty(): boolean {
    return this.head === this.#end;
  }

  /** The bytes of operations that can be appended, after which the longest one still fits. */
  get freeBytes(): number {
    const usedBytes = (this.#end - this.head) | 0;
    return this.#capacity - usedBytes - OPERATION_BYTES - this.requestBytesMax;
  }

  /** Returns the size of the operation. The clients see it after the next `publish`. */
  append({ tag, key, value, argument, slot, ticket, client, dueNs }: NativeOperation): number {
    const { bytes, words, doubles } = this.#memory;
    const offset = this.#end & (this.#capacity - 1);
    const at = offset >> 2;
    const size = OPERATION_BYTES + alignTo8(key.length + value.length);
    words[at + OperationWord.size] = size;
    words[at + OperationWord.tag] = tag;
    words[at + OperationWord.keyBytes] = key.length;
    words[at + OperationWord.valueBytes] = value.length;
    words[at + OperationWord.argument] = argument;
    words[at + OperationWord.slot] = slot;
    words[at + OperationWord.ticket] = ticket;
    words[at + OperationWord.client] = client;
    doubles[(at >> 1) + OperationDouble.dueNs] = dueNs;
    bytes.set(key, offset + OPERATION_BYTES);
    if (value.length > 0) bytes.set(value, offset + OPERATION_BYTES + key.length);
    this.#end = (this.#end + size) | 0;
    return size;
  }

  publish(): void {
    this.#tail = this.#end;
    Atomics.store(this.#control, ControlWord.tail, this.#tail);
  }

  /**
   * Lets the bell ring when so many bytes of operations have been claimed, or half of the
   * published ones. Returns false if that has happened meanwhile.
   */
  requestRefill(afterBytes = Number.POSITIVE_INFINITY): boolean {
    const { head } = this;
    const position = (head + Math.min(afterBytes, (this.#tail - head) >> 1)) | 0;
    Atomics.store(this.#control, ControlWord.refillAt, position);
    return ((position - this.head) | 0) >= 0 && head !== this.#tail;
  }

  open(): void {
    const head = Atomics.load(this.#control, ControlWord.head);
    if ((head & HEAD_CLOSED) === 0) return;
    const openings = (head + 2) & HEAD_OPENINGS;
    Atomics.store(this.#control, ControlWord.head, (head & HEAD_POSITION) | openings);
  }

  /** After this call, no client can claim an operation. */
  close(): void {
    Atomics.or(this.#control, ControlWord.head, HEAD_CLOSED);
  }

  /** Removes the operations from the closed queue, and returns copies of them. */
  takeUnsent(): UnsentOperations {
    const { bytes, words } = this.#memory;
    const { head } = this;
    const free = [...this.#copies].find(([, unsent]) => unsent.isEmpty)?.[0];
    const memory = free ?? new Uint8Array(bytes.length);
    const copy = memory.subarray(0, (this.#end - head) | 0);
    // Only an operation that reaches the end of the capacity interrupts the sequence.
    for (let copied = 0; copied < copy.length;) {
      const start = (head + copied) & (this.#capacity - 1);
      const limit = Math.min(this.#capacity, start + copy.length - copied);
      let end = start;
      while (end < limit) end += words[(end >> 2) + OperationWord.size]!;
      copy.set(bytes.subarray(start, end), copied);
      copied += end - start;
    }
    this.#end = head;
    this.publish();
    const unsent = new UnsentOperations(copy);
    this.#copies.set(memory, unsent);
    return unsent;
  }
}

/** Operations that have left a queue, in their order. */
export class UnsentOperations {
  readonly #bytes: Uint8Array;
  readonly #words: Int32Array;
  readonly #doubles: Float64Array;
  #offset = 0;

  constructor(bytes: Uint8Array<ArrayBuffer>) {
    this.#bytes = bytes;
    this.#words = new Int32Array(bytes.buffer);
    this.#doubles = new Float64Array(bytes.buffer);
  }

  get isEmpty(): boolean {
    return this.#offset === this.#bytes.length;
  }

  discard(): void {
    this.#offset = this.#bytes.length;
  }

  /** Counts the operations that are due at this time. */
  countDue(nowNs: number): number {
    let count = 0;
    for (let offset = this.#offset; offset < this.#bytes.length; count++) {
      if (this.#doubles[(offset >> 3) + OperationDouble.dueNs]! > nowNs) break;
      offset += this.#words[(offset >> 2) + OperationWord.size]!;
    }
    return count;
  }

  /** Fills in the tag, the bytes, the argument and the slot. Returns false if none is left. */
  takeNext(operation: NativeOperation): boolean {
    if (this.isEmpty) return false;
    const words = this.#words;
    const at = this.#offset >> 2;
    const keyStart = this.#offset + OPERATION_BYTES;
    const keyEnd = keyStart + words[at + OperationWord.keyBytes]!;
    const valueBytes = words[at + OperationWord.valueBytes]!;
    operation.tag = words[at + OperationWord.tag]!;
    operation.key = this.#bytes.subarray(keyStart, keyEnd);
    operation.value =
      valueBytes === 0 ? NO_BYTES : this.#bytes.subarray(keyEnd, keyEnd + valueBytes);
    operation.argument = words[at + OperationWord.argument]!;
    operation.slot = words[at + OperationWord.slot]!;
    this.#offset += words[at + OperationWord.size]!;
    return true;
  }
}
