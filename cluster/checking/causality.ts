// Computes the causal past of each write, using only what clients observed, because the servers'
// own clocks are under test. The causal past H(w) of a write w is
//
//   H(w) = the union of {w} and H(x) for each x returned by the response whose context w carries.
//
// We say that w "has seen" the writes in H(w).
//
// Events are processed in time order. A completed get binds its context to the returned values; a
// completed put or delete binds its context to that write and to any returned values. A write with
// a context inherits the pasts of everything bound to that context; the past of a write without a
// context is just the write itself. A cas has seen the value that it expected.
//
//  I1. If several responses have the same context, a client refers to the last of them that its
//      session received; a session that received none of them refers to all of them.
//  I2. A delete leaves no visible value. Writes in its past may be missing from any read after the
//      delete began; its effect on other writes is not checked.
//  I3. Writes that never happened (`fail`) are in no past; writes of unknown outcome may be.
//
// The pasts of n writes of one key take n * n / 8 bytes. If pasts are not computed, memory and time
// are proportional to the number of events.

import assert from "node:assert";
import { HistoryError, type HistoryEvent } from "./history.ts";
import { type EventPair, pairHistory, quoteInput } from "./operation.ts";

export interface RecordedWrite {
  /** The index of the write within its key, in invocation order. */
  readonly id: number;
  /** The written value; null for a delete. */
  readonly value: string | null;
  readonly session: string;
  readonly hasContext: boolean;
  readonly isAcknowledged: boolean;
  /**
   * The 0-based positions of the invocation and the completion in the history. `end` is Infinity
   * when the outcome is unknown.
   */
  readonly call: number;
  readonly end: number;
  /** The causal past H(w), which includes the write itself; empty if pasts are not computed. */
  readonly past: WriteSet;
}

/** A completed get. */
export interface RecordedRead {
  readonly session: string;
  readonly call: number;
  readonly end: number;
  readonly values: readonly string[];
  /** The write of each entry of `values`; undefined for a value that was never written. */
  readonly writes: readonly (RecordedWrite | undefined)[];
  /** The union of the causal pasts of all returned values; empty if pasts are not computed. */
  readonly past: WriteSet;
}

export interface KeyHistory {
  readonly key: string;
  /** The writes, indexed by id, excluding failed writes. */
  readonly writes: RecordedWrite[];
  readonly reads: RecordedRead[];
  readonly byValue: Map<string, RecordedWrite>;
  readonly deletes: RecordedWrite[];
}

interface Context {
  readonly all: WriteSet;
  readonly bySession: Map<string, WriteSet>;
}

interface KeyBuilder extends KeyHistory {
  /** The capacity of each past: the number of writes of the key, or 0 if pasts are not computed. */
  readonly size: number;
  readonly contexts: Map<string, Context>;
}

/**
 * Groups the writes and reads by key. Throws HISTORY_VALUE for a value that is missing or written
 * twice, and for an unknown context. Also throws the errors of `pairEvents`.
 */
export function buildCausalHistory(
  events: readonly HistoryEvent[],
  pasts: "with pasts" | "without pasts" = "with pasts",
): Map<string, KeyHistory> {
  const pairs = pairHistory(events).filter(({ completion }) => completion?.type !== "fail");
  const keys = new Map<string, KeyBuilder>();
  for (const [key, keyPairs] of Map.groupBy(pairs, ({ invoke }) => invoke.key)) {
    const isWrite = ({ invoke }: EventPair<HistoryEvent>) => invoke.f !== "get";
    const size = pasts === "with pasts" ? keyPairs.filter(isWrite).length : 0;
    const collections = {
      writes: [],
      reads: [],
      deletes: [],
      byValue: new Map(),
      contexts: new Map(),
    };
    keys.set(key, { key, size, ...collections });
  }
  const writesByPair = new Map<EventPair<HistoryEvent>, RecordedWrite>();
  const pairsByPosition = new Map<number, EventPair<HistoryEvent>>();
  for (const pair of pairs) pairsByPosition.set(pair.call, pair).set(pair.end, pair);
  for (const [position, { type, f, key }] of events.entries()) {
    const pair = pairsByPosition.get(position);
    if (pair === undefined) continue;
    if (type === "ok") addResponse(keys.get(key)!, pair, writesByPair.get(pair));
    else if (f !== "get") writesByPair.set(pair, addWrite(keys.get(key)!, pair));
  }
  return keys;
}

function addWrite(
  key: KeyBuilder,
  { invoke, completion, call, end }: EventPair<HistoryEvent>,
): RecordedWrite {
  const value = getWrittenValue(invoke, call);
  const session = getSession(invoke);
  const id = key.writes.length;
  const past = createEmptyPast(key);
  if (key.size > 0) {
    assert(id < key.size, "a write id must be below the number of writes counted for its key");
    past.add(id);
  }
  if (invoke.ctxIn !== undefined) past.addAll(resolveContext(key, invoke.ctxIn, session, call));
  if (invoke.f === "cas") {
    const expected = key.byValue.get(String(invoke.value?.[0]));
    if (expected !== undefined) past.addAll(expected.past);
  }
  const hasContext = invoke.ctxIn !== undefined || invoke.f === "cas";
  const isAcknowledged = completion?.type === "ok";
  const write = { id, value, session, hasContext, isAcknowledged, call, end, past };
  key.writes.push(write);
  if (value === null) key.deletes.push(write);
  else if (key.byValue.has(value)) {
    const first = key.byValue.get(value)!.call + 1;
    throw new HistoryError(
      "HISTORY_VALUE",
      call + 1,
      `${quoteInput(value)} was already written to key ${quoteInput(key.key)} on line ${first}; ` +
        "written values must be unique, so that each identifies its write",
    );
  } else key.byValue.set(value, write);
  return write;
}

function createEmptyPast({ size }: KeyBuilder): WriteSet {
  return size === 0 ? NO_PAST : new WriteSet(size);
}

function getWrittenValue({ f, value }: HistoryEvent, position: number): string | null {
  if (f === "delete") return null;
  const written = f === "cas" ? value?.[1] : value;
  if (typeof written === "string" && (f === "cas") === Array.isArray(value)) return written;
  throw new HistoryError(
    "HISTORY_VALUE",
    position + 1,
    `the value of this ${f} is missing or has the wrong type: expected ` +
      `${f === "cas" ? "[expected, written]" : "a string"}`,
  );
}

/** Returns the writes that a client with this context has seen (I1 at the top of this file). */
function resolveContext(
  key: KeyBuilder,
  name: string,
  session: string,
  position: number,
): WriteSet {
  const context = key.contexts.get(name);
  if (context !== undefined) return context.bySession.get(session) ?? context.all;
  throw new HistoryError(
    "HISTORY_VALUE",
    position + 1,
    `no earlier response for key ${quoteInput(key.key)} returned the context ` +
      `${quoteInput(name)}; record the response that the context came from`,
  );
}

function addResponse(
  key: KeyBuilder,
  { invoke, completion, call, end }: EventPair<HistoryEvent>,
  ownWrite: RecordedWrite | undefined,
): void {
  const response = completion!;
  const values = getReturnedValues(response);
  const writes = values.map((value) => key.byValue.get(value));
  const past = createEmptyPast(key);
  for (const write of writes) if (write !== undefined) past.addAll(write.past);
  const session = getSession(invoke);
  if (invoke.f === "get") key.reads.push({ session, call, end, values, writes, past });
  if (response.ctxOut === undefined) return;
  if (ownWrite !== undefined) past.addAll(ownWrite.past);
  const context = key.contexts.get(response.ctxOut);
  if (context === undefined) {
    const all = key.size === 0 ? past : past.clone();
    key.contexts.set(response.ctxOut, { all, bySession: new Map([[session, past]]) });
  } else {
    context.all.addAll(past);
    context.bySession.set(session, past);
  }
}

/** Returns the values in an operation's response; for a put or delete, only its siblings. */
function getReturnedValues({ f, value, siblings }: HistoryEvent): readonly string[] {
  if (siblings !== undefined) return siblings;
  return f === "get" && typeof value === "string" ? [value] : [];
}

function getSession({ session, process }: HistoryEvent): string {
  return session ?? `process ${process}`;
}

/**
 * Finds the first write in `expected` that is missing from `actual`. Ignores writes in the past of
 * a delete that began before position `before` (I2 at the top of this file).
 */
export function findMissingWrite(
  { writes, deletes }: KeyHistory,
  expected: WriteSet,
  actual: WriteSet,
  before: number,
): RecordedWrite | undefined {
  for (
    let id = expected.nextMissing(actual, 0);
    id >= 0;
    id = expected.nextMissing(actual, id + 1)
  ) {
    if (!deletes.some(({ past, call }) => call < before && past.has(id))) return writes[id];
  }
  return undefined;
}

/** Maps the id of each overwritten write to an acknowledged write that had seen it. */
export function mapOverwrittenWrites({ writes }: KeyHistory): Map<number, RecordedWrite> {
  const successors = new Map<number, RecordedWrite>();
  for (const write of writes) {
    if (!write.isAcknowledged) continue;
    for (const older of write.past.ids()) if (older !== write.id) successors.set(older, write);
  }
  return successors;
}

/** Describes a write for a message: `put "a:1" (line 3)`. */
export function describeWrite({ value, call }: RecordedWrite): string {
  const line = call + 1;
  return value === null ? `delete (line ${line})` : `put ${quoteInput(value)} (line ${line})`;
}

/** Returns the 1-based event numbers of the operations, for a `Violation`. */
export function listEventNumbers(operations: readonly { call: number; end: number }[]): number[] {
  const positions = operations.flatMap(({ call, end }) => [call, end]).filter(Number.isFinite);
  return [...new Set(positions)].sort((a, b) => a - b).map((position) => position + 1);
}

// A set of writes of one key, as a bit set of their ids.

export class WriteSet {
  readonly #words: Int32Array;

  /** Members are 0 <= id < size. Sets that are combined must have the same size. */
  constructor(size: number | Int32Array) {
    this.#words = typeof size === "number" ? new Int32Array((size + 31) >>> 5) : size;
  }

  clone(): WriteSet {
    return new WriteSet(this.#words.slice());
  }

  add(id: number): void {
    this.#words[id >>> 5]! |= 1 << (id & 31);
  }

  has(id: number): boolean {
    return (this.#words[id >>> 5]! & (1 << (id & 31))) !== 0;
  }

  addAll(other: WriteSet): void {
    const words = this.#words;
    for (let i = 0; i < words.length; i++) words[i]! |= other.#words[i]!;
  }

  get isEmpty(): boolean {
    return this.#words.every((word) => word === 0);
  }

  /** Returns the lowest member at or above `from` that is missing from `other`, or -1. */
  nextMissing(other: WriteSet, from: number): number {
    const words = this.#words;
    let mask = -1 << (from & 31);
    for (let i = from >>> 5; i < words.length; i++) {
      const missingBits = words[i]! & ~other.#words[i]! & mask;
      if (missingBits !== 0) return 32 * i + (31 - Math.clz32(missingBits & -missingBits));
      mask = -1;
    }
    return -1;
  }

  /** Yields the members in ascending order. */
  *ids(): Generator<number> {
    for (let i = 0; i < this.#words.length; i++) {
      for (let word = this.#words[i]!; word !== 0; word &= word - 1) {
        yield 32 * i + (31 - Math.clz32(word & -word));
      }
    }
  }
}

/** The empty past shared by all writes when pasts are not computed; never modified. */
const NO_PAST = new WriteSet(0);
