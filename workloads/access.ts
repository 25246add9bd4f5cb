// Changes how the operations of a workload reach a store: several keys in one call, reads of absent
// keys, and other kinds of scan. Without these options a workload keeps its own clients, so its
// operations and their cost are unchanged.

import { Scratch } from "./buffers.ts";
import { WorkloadError } from "./errors.ts";
import type { Random } from "./random.ts";
import {
  type Access,
  type KeyGroup,
  type Operation,
  OperationKind,
  type ScanMode,
  type ScanRange,
  type WorkloadClient,
} from "./workload.ts";

export interface AccessOptions {
  /** The keys that each write commits atomically. Default: 1. */
  readonly batch?: number | undefined;
  /** The keys that each read gets. Default: 1. */
  readonly multiGet?: number | undefined;
  /** The fraction of the keys of reads that do not exist. Default: 0. */
  readonly misses?: number | undefined;
  /** `plain`, or `SCAN_MODE_PARTS` joined by "+". Default: `plain`. */
  readonly scanMode?: string | undefined;
}

export const SCAN_MODE_PARTS = ["prefix", "reverse", "keys"] as const;

/** In a workload with prefixes, they are the first bytes of a key. */
const PREFIX_BYTES = 4;

/** How often each kind of operation is drawn. The weights need not add up to 1. */
export type KindWeights = readonly { readonly value: OperationKind; readonly weight: number }[];

/** A client that can also draw the further keys of a call. */
export interface RepeatingClient extends WorkloadClient {
  /** Whether a value may change with the next operation. Default: false. */
  readonly reusesValues?: boolean;
  /** Whether a key stays valid until the next call of `next`. Default: false. */
  readonly keepsKeys?: boolean;
  /** Draws another operation of the same kind. Returns false if the workload has none now. */
  repeat(operation: Operation): boolean;
}

export function parseScanMode(text = "plain"): ScanMode {
  const parts = text.split("+");
  return {
    isByPrefix: parts.includes("prefix"),
    reverse: parts.includes("reverse"),
    keysOnly: parts.includes("keys"),
  };
}

export function createSettingError(setting: string, message: string): WorkloadError {
  return new WorkloadError("WORKLOAD_VALUE", message, setting);
}

export function sumWeights(weights: KindWeights, ...kinds: OperationKind[]): number {
  return weights.reduce((sum, { value, weight }) => sum + (kinds.includes(value) ? weight : 0), 0);
}

/** Returns the options that apply to these kinds; undefined if none does. Throws WORKLOAD_VALUE. */
export function planAccess(
  name: string,
  options: AccessOptions,
  weights: KindWeights,
): Access | undefined {
  const { read, update, insert, scan, readModifyWrite, delete: remove } = OperationKind;
  if ((options.batch ?? 1) > 1 && sumWeights(weights, readModifyWrite) > 0) {
    const problem = `${name} has read-modify-writes, which a batch cannot hold`;
    throw createSettingError("batch", `${problem}; remove --batch, or use another workload`);
  }
  const reads = sumWeights(weights, read);
  const writes = sumWeights(weights, update, insert, remove);
  const batch = writes > 0 ? (options.batch ?? 1) : 1;
  const multiGet = reads > 0 ? (options.multiGet ?? 1) : 1;
  const misses = reads > 0 ? (options.misses ?? 0) : 0;
  const mode = parseScanMode(options.scanMode);
  const scanMode =
    sumWeights(weights, scan) > 0 && Object.values(mode).includes(true) ? mode : undefined;
  if (batch === 1 && multiGet === 1 && misses === 0 && scanMode === undefined) return undefined;
  const total = sumWeights(weights, ...Object.values(OperationKind));
  const keysPerCall = 1 + (writes * (batch - 1) + reads * (multiGet - 1)) / total;
  return { batch, multiGet, misses, scanMode, keysPerCall };
}

/** Throws WORKLOAD_VALUE if scans by prefix are requested of a workload without prefixes. */
export function refusePrefixes(name: string, access: Access | undefined): void {
  if (!access?.scanMode?.isByPrefix) return;
  const problem = `the keys of ${name} have no prefixes`;
  throw createSettingError("scanMode", `${problem}; for scans by prefix, use mix or feed`);
}

/** @param random must be used for nothing else, so that the client's own choices do not change */
export function applyAccess(
  client: RepeatingClient,
  access: Access | undefined,
  random: () => Random,
): WorkloadClient {
  return access === undefined ? client : new AccessClient(client, access, random());
}

/** As in db_bench's readmissing, an absent key is the key of a record with one more byte. */
const ABSENT = 0x2e;
const NO_SUFFIX = -1;
/** A loop copies up to this many bytes faster than `TypedArray.set` does. */
const LOOP_BYTES_MAX = 32;
const NO_BYTES = new Uint8Array(0);
/** Keys whose numbers grow then rarely need a new buffer. */
const SPARE_KEY_BYTES = 4;

/** The keys and values of one call. */
class CallBuffers {
  readonly writes: KeyGroup = { count: 0, keyNumbers: [], keys: [], values: [] };
  readonly reads: KeyGroup = { count: 0, keyNumbers: [], keys: [], values: [] };
  readonly #values: Scratch[] = [];
  /** The keys share one buffer, because a buffer of its own would cost each a kilobyte. */
  #keyBytes = NO_BYTES;
  #slotBytes = 0;
  /** Each slot has a view of an even and of an odd length, since numbers differ by a digit. */
  #views: (Uint8Array | undefined)[] = [];

  /** @param suffix a byte to append, or `NO_SUFFIX` */
  copyKey(index: number, key: Uint8Array, suffix: number): Uint8Array {
    const length = suffix === NO_SUFFIX ? key.length : key.length + 1;
    if (length > this.#slotBytes || (index + 1) * this.#slotBytes > this.#keyBytes.length) {
      // The earlier keys of this call stay valid in the former buffer.
      this.#slotBytes = Math.max(this.#slotBytes, length + SPARE_KEY_BYTES);
      const slots = Math.max(2 * (index + 1), this.#views.length / 2);
      this.#keyBytes = new Uint8Array(slots * this.#slotBytes);
      this.#views = Array.from({ length: 2 * slots });
    }
    const at = 2 * index + (length & 1);
    let view = this.#views[at];
    if (view?.length !== length) {
      const start = index * this.#slotBytes;
      view = this.#keyBytes.subarray(start, start + length);
      this.#views[at] = view;
    }
    fill(view, key, suffix);
    return view;
  }

  copyValue(index: number, value: Uint8Array): Uint8Array {
    if (index === this.#values.length) this.#values.push(new Scratch());
    return copy(this.#values[index]!, value, NO_SUFFIX);
  }
}

/** These serve all clients whose operations are copied at once. */
const sharedBuffers = new CallBuffers();

class AccessClient implements WorkloadClient {
  readonly #client: RepeatingClient;
  readonly #access: Access;
  readonly #random: Random;
  readonly #buffers = new CallBuffers();
  readonly #lower = new Scratch();
  readonly #upper = new Scratch();
  readonly #range: { -readonly [Name in keyof ScanRange]: ScanRange[Name] };

  constructor(client: RepeatingClient, access: Access, random: Random) {
    this.#client = client;
    this.#access = access;
    this.#random = random;
    const { reverse, keysOnly } = access.scanMode ?? parseScanMode();
    this.#range = { gte: NO_BYTES, lt: undefined, limit: 0, reverse, keysOnly };
  }

  next(operation: Operation): void {
    const { batch, scanMode } = this.#access;
    this.#client.next(operation);
    operation.group = undefined;
    operation.range = undefined;
    const { kind } = operation;
    if (kind === OperationKind.read) this.#completeRead(operation);
    else if (kind === OperationKind.scan) {
      if (scanMode !== undefined) this.#completeScan(operation, scanMode);
    } else if (batch > 1) this.#completeBatch(operation);
  }

  #completeRead(operation: Operation): void {
    const { multiGet } = this.#access;
    const buffers = operation.isCopied ? sharedBuffers : this.#buffers;
    if (multiGet === 1) {
      if (this.#drawMiss(operation)) operation.key = buffers.copyKey(0, operation.key, ABSENT);
      return;
    }
    const group = buffers.reads;
    let count = 0;
    do {
      const suffix = this.#drawMiss(operation) ? ABSENT : NO_SUFFIX;
      group.keys[count] = buffers.copyKey(count, operation.key, suffix);
      group.keyNumbers[count] = operation.keyNumber;
    } while (++count < multiGet && this.#client.repeat(operation));
    if (group.keys.length > count) group.keys.length = count;
    group.count = count;
    operation.group = group;
  }

  /** Returns whether the read must miss, and then changes its key number. */
  #drawMiss(operation: Operation): boolean {
    const { misses } = this.#access;
    if (misses === 0 || this.#random.nextDouble() >= misses) return false;
    operation.keyNumber = -1 - operation.keyNumber;
    return true;
  }

  #completeBatch(operation: Operation): void {
    const buffers = operation.isCopied ? sharedBuffers : this.#buffers;
    const group = buffers.writes;
    const client = this.#client;
    let count = 0;
    do {
      const { key, value } = operation;
      group.keys[count] = client.keepsKeys ? key : buffers.copyKey(count, key, NO_SUFFIX);
      group.values[count] = client.reusesValues ? buffers.copyValue(count, value) : value;
      group.keyNumbers[count] = operation.keyNumber;
    } while (++count < this.#access.batch && client.repeat(operation));
    group.count = count;
    operation.group = group;
  }

  #completeScan(operation: Operation, { isByPrefix, reverse }: ScanMode): void {
    const range = this.#range;
    const { key } = operation;
    range.limit = operation.scanLength;
    if (isByPrefix) {
      range.gte = copyPrefix(this.#lower, key);
      range.lt = increment(copyPrefix(this.#upper, key));
    } else if (reverse) range.lt = copy(this.#upper, key, 0);
    else range.gte = key;
    operation.range = range;
  }
}

/** @param suffix a byte to append, or `NO_SUFFIX` */
function copy(scratch: Scratch, source: Uint8Array, suffix: number): Uint8Array {
  const length = suffix === NO_SUFFIX ? source.length : source.length + 1;
  scratch.reserve(length);
  fill(scratch.bytes, source, suffix);
  return scratch.view(length);
}

function fill(bytes: Uint8Array, source: Uint8Array, suffix: number): void {
  if (source.length > LOOP_BYTES_MAX) bytes.set(source);
  else for (let i = 0; i < source.length; i++) bytes[i] = source[i]!;
  if (suffix !== NO_SUFFIX) bytes[source.length] = suffix;
}

function copyPrefix(scratch: Scratch, key: Uint8Array): Uint8Array {
  scratch.reserve(PREFIX_BYTES);
  for (let i = 0; i < PREFIX_BYTES; i++) scratch.bytes[i] = key[i]!;
  return scratch.view(PREFIX_BYTES);
}

/** Changes a prefix into the next one of its length. Returns undefined for the last one. */
function increment(prefix: Uint8Array): Uint8Array | undefined {
  for (let i = prefix.length - 1; i >= 0; i--) {
    prefix[i] = prefix[i]! + 1;
    if (prefix[i] !== 0) return prefix;
  }
  return undefined;
}
