// Dotted version vector sets: the siblings of one key and their causality in one clock (Almeida,
// Baquero, Goncalves, Preguica, Fonte: "Scalable and Accurate Causality Tracking for Eventually
// Consistent Stores", DAIS 2014; Goncalves et al.: "Concise Server-Wide Causality Management for
// Eventually Consistent Data Stores", DAIS 2015). The functions `sync`, `event`, `update`, `last`
// and `lww` are named as in the papers and their reference implementation.
//
// An event is one write, numbered by an actor. An entry (actor, counter, slots) records that the
// set has seen the actor's first `counter` events; slot i holds event counter - i. Events older
// than the slots have been seen and overwritten (superseded). An event survives a merge if it is
// live on both sides, or live on one side and not seen by the other.
//
// Steps to merge two entries of the same actor:
//  1. Take the slots of the entry with the higher counter. If the counters are equal, take the
//     shorter list.
//  2. Mark a slot superseded if the other side has seen its event and does not hold it live.
//
// Unlike in the papers, a superseded slot stays, to retain its request id (`syncRequests`). Only
// a write removes it (retained-ids.ts).

import type { NodeId } from "../runtime.ts";

/**
 * The source of events, which numbers them: a node in one of its epochs. An epoch is an incarnation
 * number: a node takes a new one whenever it may have lost its counter (replica-versions.ts).
 */
export interface Actor {
  readonly node: NodeId;
  /** 0 to 2^53 - 1. */
  readonly epoch: number;
}

export interface ClockEntry extends Actor {
  /** The number of the actor's events seen, 1 to 2^53 - 1; 0 is the same as no entry. */
  readonly counter: number;
}

/**
 * The number of events seen from each actor (Fidge 1988, Mattern 1989), in ascending order of
 * actors, without duplicates. It is exact only while every actor is serial, that is, never assigns
 * the same number to two events.
 */
export type VectorClock = readonly ClockEntry[];

export type Order = "before" | "after" | "equal" | "concurrent";

/** Identifies one event: the `counter`-th of its actor. */
export type Dot = ClockEntry;

/** Orders actors by node as text, then by epoch, which is the same order on every machine. */
export function compareActors(a: Actor, b: Actor): number {
  if (a.node === b.node) return a.epoch - b.epoch;
  return a.node < b.node ? -1 : 1;
}

/**
 * Converts "the first has seen more" and "the first has seen less" to an order; both may be true.
 */
export function toOrder(isAhead: boolean, isBehind: boolean): Order {
  if (isAhead) return isBehind ? "concurrent" : "after";
  return isBehind ? "before" : "equal";
}

/** Returns the clock's counter for the actor, or 0 if it has none. */
export function getActorCounter(clock: VectorClock, actor: Actor): number {
  for (const entry of clock) {
    if (entry.epoch === actor.epoch && entry.node === actor.node) return entry.counter;
  }
  return 0;
}

const EMPTY_BYTES = new Uint8Array(0);

/** Uniquely identifies a request: each client picks a random id, and numbers its requests. */
export interface RequestId {
  /** 1 to 2^53 - 1. */
  readonly client: number;
  /** 0 to 2^53 - 1; a retry has the number of the request that it repeats. */
  readonly number: number;
}

export const VersionState = { superseded: 0, value: 1, tombstone: 2 } as const;
export type VersionState = (typeof VersionState)[keyof typeof VersionState];

/**
 * One version of a value, with the id of the request that wrote it. A client that gets no response
 * retries on another coordinator with the same id, so one request may become two events; the id
 * shows that they are the same write. After a version is overwritten, only its id is kept for a
 * while (`superseded`), so that a late duplicate is recognized.
 *
 * A version is immutable. Its value is a range of `bytes`, which must not change while it is used.
 */
export class Version implements RequestId {
  readonly client: number;
  readonly number: number;
  readonly state: VersionState;
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** The hybrid timestamp (hybrid-clock.ts); both parts are 0 for a policy without a clock. */
  readonly timeMs: number;
  readonly timeCounter: number;

  constructor(
    client: number,
    number: number,
    state: VersionState,
    bytes: Uint8Array = EMPTY_BYTES,
    start = 0,
    end: number = bytes.length,
    timeMs = 0,
    timeCounter = 0,
  ) {
    this.client = client;
    this.number = number;
    this.state = state;
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.timeMs = timeMs;
    this.timeCounter = timeCounter;
  }

  /** Returns the value as a view; empty for a tombstone. */
  value(): Uint8Array {
    return this.bytes.subarray(this.start, this.end);
  }

  /**
   * Returns what is retained of this version once a later write has overwritten it: the request id.
   */
  superseded(): Version {
    return new Version(this.client, this.number, VersionState.superseded);
  }
}

export function isLive(version: Version): boolean {
  return version.state !== VersionState.superseded;
}

function isSameRequest(a: RequestId, b: RequestId): boolean {
  return a.number === b.number && a.client === b.client;
}

/** The events seen from one actor; immutable. */
export class DvvEntry implements ClockEntry {
  readonly node: string;
  readonly epoch: number;
  readonly counter: number;
  /** The slots, newest first; at most `counter` of them. */
  readonly slots: readonly Version[];

  /** @param actor may be another entry of the same actor */
  constructor(actor: Actor, counter: number, slots: readonly Version[]) {
    this.node = actor.node;
    this.epoch = actor.epoch;
    this.counter = counter;
    this.slots = slots;
  }
}

export interface DvvSet {
  /** One entry per actor, in ascending order. */
  readonly entries: readonly DvvEntry[];
}

/** Returns whether `a` is not newer than `b`. */
export type LessOrEqual = (a: Version, aActor: Actor, b: Version, bActor: Actor) => boolean;

export const EMPTY_SET: DvvSet = { entries: [] };

/** Returns the number of live values. */
export function countLiveVersions(set: DvvSet): number {
  let count = 0;
  for (const { slots } of set.entries) for (const slot of slots) if (isLive(slot)) count++;
  return count;
}

/**
 * Merges the entries of both sides. A slot that is live on one side, and that the other side has
 * already removed, is added to `dropped`.
 */
function syncEntries(
  a: readonly DvvEntry[],
  b: readonly DvvEntry[],
  dropped: Version[],
): readonly DvvEntry[] {
  if (b.length === 0) return a;
  if (a.length === 0) return b;
  const merged: DvvEntry[] = [];
  let i = 0;
  let k = 0;
  while (i < a.length && k < b.length) {
    const x = a[i]!;
    const y = b[k]!;
    const actorOrder = compareActors(x, y);
    merged.push(actorOrder < 0 ? x : actorOrder > 0 ? y : mergeEntry(x, y, dropped));
    if (actorOrder <= 0) i++;
    if (actorOrder >= 0) k++;
  }
  while (i < a.length) merged.push(a[i++]!);
  while (k < b.length) merged.push(b[k++]!);
  return merged;
}

/**
 * Returns `given` itself if `merged` has the same events, as when `given` dominated the other side;
 * otherwise returns `merged`.
 */
function reuseIfEqual(
  merged: readonly DvvEntry[],
  given: readonly DvvEntry[],
): readonly DvvEntry[] {
  if (merged.length !== given.length) return merged;
  for (let i = 0; i < merged.length; i++) {
    const entry = merged[i]!;
    const other = given[i]!;
    if (entry === other) continue;
    if (entry.slots.length !== other.slots.length || compareActors(entry, other) !== 0) {
      return merged;
    }
    if (entry.counter !== other.counter) return merged;
    for (let k = 0; k < entry.slots.length; k++) {
      if (entry.slots[k] !== other.slots[k]) return merged;
    }
  }
  return given;
}

function mergeEntry(a: DvvEntry, b: DvvEntry, dropped: Version[]): DvvEntry {
  const isFirstHigher =
    a.counter === b.counter ? a.slots.length < b.slots.length : a.counter > b.counter;
  const high = isFirstHigher ? a : b;
  const low = isFirstHigher ? b : a;
  const gap = high.counter - low.counter;
  for (let i = Math.max(0, high.slots.length - gap); i < low.slots.length; i++) {
    if (isLive(low.slots[i]!)) dropped.push(low.slots[i]!);
  }
  let slots: Version[] | undefined;
  for (let i = gap; i < high.slots.length; i++) {
    const slot = mergeSlot(high.slots[i]!, low.slots[i - gap]);
    if (slot === high.slots[i] && slots === undefined) continue;
    slots ??= high.slots.slice(0, i);
    slots.push(slot);
  }
  return slots === undefined ? high : new DvvEntry(high, high.counter, slots);
}

/** Merges one slot. If the other side lacks it, that side has seen the event overwritten. */
function mergeSlot(slot: Version, other: Version | undefined): Version {
  if (!isLive(slot)) return slot;
  if (other === undefined) return slot.superseded();
  return isLive(other) ? slot : other;
}

/**
 * Merges two sets as in the papers: commutative, associative, idempotent. If `b` dominates `a`, the
 * result shares `b`'s entries array.
 */
export function sync(a: DvvSet, b: DvvSet): DvvSet {
  return { entries: reuseIfEqual(syncEntries(a.entries, b.entries, []), b.entries) };
}

/** Returns the entries with a new event of the actor added. */
export function event(entries: readonly DvvEntry[], actor: Actor, version: Version): DvvEntry[] {
  const result: DvvEntry[] = [];
  let at = 0;
  while (at < entries.length && compareActors(entries[at]!, actor) < 0) {
    result.push(entries[at++]!);
  }
  const own = entries[at];
  if (own !== undefined && compareActors(own, actor) === 0) {
    result.push(new DvvEntry(actor, own.counter + 1, [version, ...own.slots]));
    at++;
  } else result.push(new DvvEntry(actor, 1, [version]));
  while (at < entries.length) result.push(entries[at++]!);
  return result;
}

/** Makes the version an event of the actor, and drops the versions that the context covers. */
export function update(
  context: readonly DvvEntry[],
  version: Version,
  stored: DvvSet,
  actor: Actor,
): DvvSet {
  return { entries: event(sync({ entries: context }, stored).entries, actor, version) };
}

/** Returns the value that is not older than any other; undefined if no value is live. */
export function last(lessOrEqual: LessOrEqual, set: DvvSet): Version | undefined {
  let winner: Version | undefined;
  let by: Actor | undefined;
  for (const entry of set.entries) {
    for (const slot of entry.slots) {
      if (!isLive(slot)) continue;
      if (winner !== undefined && !lessOrEqual(winner, by!, slot, entry)) continue;
      winner = slot;
      by = entry;
    }
  }
  return winner;
}

/** Reduces the set to its newest value. The other values leave only their request ids. */
export function lww(lessOrEqual: LessOrEqual, set: DvvSet): DvvSet {
  const winner = last(lessOrEqual, set);
  const entries: DvvEntry[] = [];
  for (const entry of set.entries) {
    const slots: Version[] = [];
    for (const slot of entry.slots) {
      slots.push(slot === winner || !isLive(slot) ? slot : slot.superseded());
    }
    entries.push(new DvvEntry(entry, entry.counter, slots));
  }
  return { entries };
}

/**
 * Compares two sets by the events that each has seen, and those that each has seen overwritten.
 * Returns `before` if `b` has seen everything that `a` has, and more.
 */
export function compareSets(a: DvvSet, b: DvvSet): Order {
  let isAhead = false;
  let isBehind = false;
  let i = 0;
  let k = 0;
  while (i < a.entries.length || k < b.entries.length) {
    const x = a.entries[i];
    const y = b.entries[k];
    const actorOrder = x === undefined ? 1 : y === undefined ? -1 : compareActors(x, y);
    if (actorOrder < 0) isAhead = true;
    else if (actorOrder > 0) isBehind = true;
    else {
      if (x!.counter > y!.counter || supersedes(x!, y!)) isAhead = true;
      if (x!.counter < y!.counter || supersedes(y!, x!)) isBehind = true;
    }
    if (actorOrder <= 0) i++;
    if (actorOrder >= 0) k++;
  }
  return toOrder(isAhead, isBehind);
}

/** Returns whether an event that is live in `b` is overwritten in `a`. */
function supersedes(a: DvvEntry, b: DvvEntry): boolean {
  if (a.slots === b.slots && a.counter === b.counter) return false;
  const shift = a.counter - b.counter;
  for (let i = Math.max(0, -shift); i < b.slots.length; i++) {
    if (!isLive(b.slots[i]!)) continue;
    const slot = a.slots[i + shift];
    if (slot === undefined || !isLive(slot)) return true;
  }
  return false;
}

/**
 * Above this number of live versions, requests are looked up in a hash set instead of by a scan.
 */
const SCAN_MAX = 24;

/**
 * Merges both sides, and treats two events of one request as one write.
 *
 * A write that has seen one event of a request has seen the request. So when an event is
 * superseded, every other event of its request is as well, even one that arrives later. Two live
 * events of one request both stay, since a later write may have seen either; readers get them as
 * one sibling.
 *
 * Returns `b` itself if `b` dominates `a`.
 */
export function syncRequests(a: readonly DvvEntry[], b: readonly DvvEntry[]): readonly DvvEntry[] {
  const dropped: Version[] = [];
  return reuseIfEqual(supersedeDuplicates(syncEntries(a, b, dropped), dropped), b);
}

/**
 * Marks a live slot superseded if its request is superseded anywhere. `dropped` holds the
 * superseded versions that are no longer in the entries.
 */
function supersedeDuplicates(
  entries: readonly DvvEntry[],
  dropped: readonly Version[],
): readonly DvvEntry[] {
  let live = 0;
  let superseded = dropped.length;
  for (const { slots } of entries) {
    for (let i = 0; i < slots.length; i++) {
      if (isLive(slots[i]!)) live++;
      else superseded++;
    }
  }
  if (live === 0 || superseded === 0) return entries;
  const supersededRequests = live > SCAN_MAX ? collectSupersededKeys(entries, dropped) : undefined;
  let result: DvvEntry[] | undefined;
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]!;
    let slots: Version[] | undefined;
    for (let k = 0; k < entry.slots.length; k++) {
      const slot = entry.slots[k]!;
      if (!isLive(slot)) continue;
      const isDuplicate =
        supersededRequests === undefined
          ? isSuperseded(entries, slot) || includes(dropped, slot)
          : supersededRequests.has(formatRequestKey(slot));
      if (!isDuplicate) continue;
      slots ??= entry.slots.slice();
      slots[k] = slot.superseded();
    }
    if (slots === undefined) continue;
    result ??= entries.slice();
    result[i] = new DvvEntry(entry, entry.counter, slots);
  }
  return result ?? entries;
}

function isSuperseded(entries: readonly DvvEntry[], request: RequestId): boolean {
  for (const { slots } of entries) {
    for (let i = 0; i < slots.length; i++) {
      if (!isLive(slots[i]!) && isSameRequest(slots[i]!, request)) return true;
    }
  }
  return false;
}

function collectSupersededKeys(
  entries: readonly DvvEntry[],
  dropped: readonly Version[],
): Set<string> {
  const keys = new Set(dropped.map(formatRequestKey));
  for (const { slots } of entries) {
    for (const slot of slots) if (!isLive(slot)) keys.add(formatRequestKey(slot));
  }
  return keys;
}

export function formatRequestKey(request: RequestId): string {
  return `${request.client}#${request.number}`;
}

/** Returns the live versions, one per request, in order of actors. */
export function listSiblings(set: DvvSet): Version[] {
  const siblings: Version[] = [];
  let seen: Set<string> | undefined;
  for (const { slots } of set.entries) {
    for (const slot of slots) {
      if (!isLive(slot)) continue;
      if (siblings.length === SCAN_MAX) seen ??= new Set(siblings.map(formatRequestKey));
      if (seen === undefined ? includes(siblings, slot) : seen.has(formatRequestKey(slot)))
        continue;
      siblings.push(slot);
      seen?.add(formatRequestKey(slot));
    }
  }
  return siblings;
}

function includes(versions: readonly Version[], request: RequestId): boolean {
  for (let i = 0; i < versions.length; i++) if (isSameRequest(versions[i]!, request)) return true;
  return false;
}

/** Returns whether the set has an event of the request, and still retains its id. */
export function hasRequest(set: DvvSet, request: RequestId): boolean {
  for (const { slots } of set.entries) if (includes(slots, request)) return true;
  return false;
}

/** Returns the entries as they appear in a reader's context: the same events, all superseded. */
export function supersedeAll(entries: readonly DvvEntry[]): readonly DvvEntry[] {
  return entries.map((entry) => {
    const slots = entry.slots.map((slot) => (isLive(slot) ? slot.superseded() : slot));
    return new DvvEntry(entry, entry.counter, slots);
  });
}
