// Conflict policies: how a keyspace resolves concurrent writes. Each node has its own policy
// object; version sets are immutable, and may be shared freely. The terms actor, event and slot are
// defined in dvv-set.ts.
//
// Rules for every policy:
//  R1. `merge` is commutative, associative and idempotent, so that replicas that have seen the same
//      versions agree, whatever the order. A version is removed only by a causally later write or,
//      under `lww`, by one with a newer timestamp: nothing is pruned by size.
//  R2. Only the replica that coordinates a write calls `update`, which creates the new event. All
//      other replicas call `merge`.
//  R3. A write that would take the siblings beyond `siblingsMax` or SIBLING_BYTES_MAX is refused
//      before it becomes an event. A write that shrinks them is always accepted, because merges may
//      exceed the limits, and the key must stay repairable.
//  R4. A retried request creates no new event on a replica that already has its id. If two
//      coordinators each created an event for it, readers see one sibling.

import assert from "node:assert";
import { hashKey } from "../../engines/storage/record.ts";
import { type Context, computeContext, decodeSet, encodeSet, PolicyTag } from "./codec.ts";
import { isEncodedSetDominated } from "./dominance.ts";
import {
  type Actor,
  compareActors,
  countLiveVersions,
  DvvEntry,
  type DvvSet,
  EMPTY_SET,
  event,
  getActorCounter,
  hasRequest,
  isLive,
  last,
  listSiblings,
  lww,
  type RequestId,
  sync,
  syncRequests,
  update,
  Version,
  VersionState,
} from "./dvv-set.ts";
import { compareTimes, HybridClock, MAX_DRIFT_MS } from "./hybrid-clock.ts";
import { dropSettledIds, type SelectUnsettled } from "./retained-ids.ts";

export type PolicyName = "dvv" | "vector-clock" | "lww";

export interface PolicyOptions {
  /** The number of siblings at which a write that adds another is refused; default 100. */
  readonly siblingsMax?: number;
  /** How many of an actor's latest events always keep their request id; default 3. */
  readonly requestMemory?: number;
  /** `lww`: how far a timestamp may be ahead of the wall clock, in ms; default 10,000. */
  readonly maxDriftMs?: number;
  /**
   * `lww`: returns the time, or undefined while that is unknown. Without it, merges
   * take no timestamp to be in the future.
   */
  readonly readWallMs?: () => number | undefined;
  /**
   * `lww`: takes timestamps from the wall clock alone, even if it is behind the overwritten
   * version. This is deliberately incorrect, so that tests can show the consequences.
   */
  readonly isWallClock?: boolean;
}

export interface PolicyWrite {
  /** Undefined for a delete. The bytes must not be changed afterwards. */
  readonly value?: Uint8Array;
  /** The context that the writer has read; undefined or empty for a blind write. */
  readonly context?: Context;
  readonly request: RequestId;
  readonly actor: Actor;
  /** The wall clock of this node, in milliseconds since 1970. */
  readonly nowWallMs: number;
  readonly selectUnsettled?: SelectUnsettled;
}

type UpdateResult =
  | { readonly outcome: "written" | "duplicate"; readonly set: DvvSet }
  | { readonly outcome: "refused" };

export interface SiblingsAndContext {
  /** One version per request, tombstones included; empty when nothing was ever written. */
  readonly siblings: readonly Version[];
  readonly context: Context;
}

export interface ConflictPolicy {
  readonly name: PolicyName;
  /** Throws VERSION_STATE. The bytes must not change as long as the set is used. */
  decode(bytes: Uint8Array): DvvSet;
  encode(set: DvvSet): Uint8Array;
  /** Turns a write into an event. `stored` is undefined if this replica lacks the key. */
  update(stored: DvvSet | undefined, write: PolicyWrite): UpdateResult;
  merge(a: DvvSet, b: DvvSet): DvvSet;
  /**
   * Returns whether `incoming` dominates the stored set, so that a merge would yield `incoming`.
   * This fast path compares the encoded bytes (dominance.ts), and may give false negatives. The
   * stored set begins at offset `storedAt`; `ownEpoch` is the epoch under which this replica
   * numbers its writes of the key.
   */
  isPast(stored: Uint8Array, storedAt: number, incoming: Uint8Array, ownEpoch: number): boolean;
  read(set: DvvSet): SiblingsAndContext;
  /** Called with a set from another node before it is merged. */
  admit(set: DvvSet, nowWallMs: number): void;
  /** Returns the set that a replica stores for a merged one; nearly always the same object. */
  resolve(set: DvvSet, createActor: () => Actor): DvvSet;
}

const SIBLINGS_MAX = 100;
/**
 * The limit on the total size of a key's values, if it has several. A gRPC client accepts 4 MiB by
 * default. The rest is for the context, and for writes that other replicas accept at the same time.
 */
export const SIBLING_BYTES_MAX = 3 * 1024 * 1024;
const REQUEST_MEMORY = 3;
const NONE: readonly never[] = [];

/**
 * The two policies that keep concurrent versions as siblings. A reader gets all of them, and its
 * next write, with the context of that read, replaces them.
 *
 * `dvv`: a write replaces exactly the versions that it has seen (dvv-set.ts).
 *
 * `vector-clock`: one plain clock covers all siblings, as in Riak before dotted versions. A write
 * replaces all of them if it has seen everything, and otherwise none, so alternating writers pile
 * up siblings that they have overwritten ("sibling explosion"). This policy also merges event by
 * event: the classic rule (keep the side with the larger clock, or else all siblings of both) is
 * not associative, so replicas could end up with the same clock but different siblings.
 */
abstract class SiblingPolicy implements ConflictPolicy {
  abstract readonly name: PolicyName;
  protected abstract readonly tag: PolicyTag;
  readonly #siblingsMax: number;
  readonly #requestMemory: number;

  constructor(options: PolicyOptions) {
    this.#siblingsMax = options.siblingsMax ?? SIBLINGS_MAX;
    this.#requestMemory = options.requestMemory ?? REQUEST_MEMORY;
    assert(this.#siblingsMax >= 1, "siblingsMax is at least 1");
    assert(this.#requestMemory >= 0, "requestMemory is at least 0");
  }

  /**
   * Returns the stored entries merged with the write's context, without the versions that the write
   * replaces.
   */
  protected abstract discard(
    stored: readonly DvvEntry[],
    context: readonly DvvEntry[],
  ): readonly DvvEntry[];

  decode(bytes: Uint8Array): DvvSet {
    return decodeSet(bytes, this.tag);
  }

  encode(set: DvvSet): Uint8Array {
    return encodeSet(set, this.tag);
  }

  update(stored: DvvSet | undefined, write: PolicyWrite): UpdateResult {
    const set = stored ?? EMPTY_SET;
    if (hasRequest(set, write.request)) return { outcome: "duplicate", set };
    const remaining = this.discard(set.entries, write.context?.entries ?? NONE);
    const entries = event(remaining, write.actor, createVersion(write));
    const siblings = listSiblings({ entries });
    if (siblings.length > 1 && this.#growsBeyondLimits(listSiblings(set), siblings)) {
      return { outcome: "refused" };
    }
    return finishWrite(entries, write, this.#requestMemory);
  }

  /** Implements R3. */
  #growsBeyondLimits(before: readonly Version[], after: readonly Version[]): boolean {
    if (after.length > Math.max(this.#siblingsMax, before.length)) return true;
    // One value may be larger than the limit, even beside tombstones.
    const hasSeveralValues = after.filter(({ state }) => state === VersionState.value).length > 1;
    return hasSeveralValues && sumBytes(after) > Math.max(SIBLING_BYTES_MAX, sumBytes(before));
  }

  merge(a: DvvSet, b: DvvSet): DvvSet {
    return { entries: syncRequests(a.entries, b.entries) };
  }

  isPast(stored: Uint8Array, storedAt: number, incoming: Uint8Array, ownEpoch: number): boolean {
    return isEncodedSetDominated(this.tag, stored, storedAt, incoming, ownEpoch);
  }

  read(set: DvvSet): SiblingsAndContext {
    return { siblings: listSiblings(set), context: computeContext(set) };
  }

  admit(_set: DvvSet, _nowWallMs: number): void {}

  resolve(set: DvvSet): DvvSet {
    return set;
  }
}

class DvvPolicy extends SiblingPolicy {
  readonly name = "dvv";
  protected readonly tag = PolicyTag.dvv;

  protected discard(
    stored: readonly DvvEntry[],
    context: readonly DvvEntry[],
  ): readonly DvvEntry[] {
    return syncRequests(stored, context);
  }
}

class VectorClockPolicy extends SiblingPolicy {
  readonly name = "vector-clock";
  protected readonly tag = PolicyTag.vectorClock;

  protected discard(
    stored: readonly DvvEntry[],
    context: readonly DvvEntry[],
  ): readonly DvvEntry[] {
    const hasSeenAll = stored.every((entry) => getActorCounter(context, entry) >= entry.counter);
    if (hasSeenAll) return syncRequests(stored, context);
    // The writer has not seen everything, so every sibling stays. Events that only the writer has
    // seen are added only for actors without a live sibling: for the other actors, advancing the
    // counter past a sibling would require distinguishing the sibling from the events in between.
    const known = context.filter((entry) => {
      const current = stored.find((other) => getActorCounter([other], entry) > 0);
      return (
        current === undefined || (current.counter < entry.counter && !current.slots.some(isLive))
      );
    });
    return syncRequests(stored, known);
  }
}

function sumBytes(versions: readonly Version[]): number {
  return versions.reduce((sum, { start, end }) => sum + end - start, 0);
}

/** Returns the result of a write whose event is the newest of its actor in `written`. */
function finishWrite(
  written: readonly DvvEntry[],
  { actor, selectUnsettled }: PolicyWrite,
  requestMemory: number,
): UpdateResult {
  const entries = dropSettledIds(written, actor, requestMemory, selectUnsettled);
  return { outcome: "written", set: { entries } };
}

/** Creates the version that a write stores. */
function createVersion(write: PolicyWrite, timeMs = 0, timeCounter = 0): Version {
  const { value, request } = write;
  const state = value === undefined ? VersionState.tombstone : VersionState.value;
  const { client, number } = request;
  return new Version(client, number, state, value, 0, value?.length ?? 0, timeMs, timeCounter);
}

/** Creates the policy of one node. Out-of-range options fail an assertion. */
export function createPolicy(name: PolicyName, options: PolicyOptions = {}): ConflictPolicy {
  switch (name) {
    case "dvv":
      return new DvvPolicy(options);
    case "vector-clock":
      return new VectorClockPolicy(options);
    case "lww":
      return new LastWriteWinsPolicy(options);
  }
}

/** A counter from here on is a time in ms since 1970; a hybrid clock never counts this far. */
const WALL_COUNTER_MIN = 2 ** 32;

/**
 * Last write wins, by hybrid timestamps: one version survives, and the writers of the other
 * versions are not notified. The version vector tells which replica lacks a write.
 *
 * Order of versions: timestamp, then actor, then a hash of the value, then its bytes. This order is
 * total, so every replica keeps the same version.
 *
 * Invariants:
 *  I1. At most one version of a stored set is live.
 *  I2. A new version is newer than the version that its replica holds, and than any that its writer
 *      has seen; so the live version of a set is the newest of all events that the set has seen.
 *
 * A dropped version is a lost update if the writer of the winning version had not seen it. Dropping
 * one of two events of the same request loses nothing. A retry through a coordinator that has not
 * seen the first event gets a later timestamp, and may replace an intervening write, which then
 * counts as lost. Dropping the retry instead, as the sibling policies do, could leave no value at
 * all on a replica where a third write had already lost to the retry.
 *
 * A wrong clock may leave a version in the future. A lower timestamp must not replace it: without
 * I2, two replicas could each drop the version that the other has kept. So later writes of that key
 * keep its `timeMs`, and put the true time in the counter. A write by a replica that lacked the
 * future version has a lower timestamp, although it is later. `merge` keeps both versions, `read`
 * returns the later one, and `resolve` writes that again above the future one.
 */
class LastWriteWinsPolicy implements ConflictPolicy {
  readonly name = "lww";
  readonly #clock: HybridClock;
  readonly #requestMemory: number;
  readonly #isWallClock: boolean;
  readonly #readWallMs: PolicyOptions["readWallMs"];

  constructor(options: PolicyOptions) {
    this.#clock = new HybridClock(options.maxDriftMs ?? MAX_DRIFT_MS);
    this.#requestMemory = options.requestMemory ?? REQUEST_MEMORY;
    this.#isWallClock = options.isWallClock === true;
    this.#readWallMs = options.readWallMs;
    assert(this.#requestMemory >= 0, "requestMemory is at least 0");
  }

  decode(bytes: Uint8Array): DvvSet {
    return decodeSet(bytes, PolicyTag.lww);
  }

  encode(set: DvvSet): Uint8Array {
    return encodeSet(set, PolicyTag.lww);
  }

  update(stored: DvvSet | undefined, write: PolicyWrite): UpdateResult {
    const set = stored ?? EMPTY_SET;
    if (hasRequest(set, write.request)) return { outcome: "duplicate", set };
    const { context, actor } = write;
    const current = findLiveVersion(set);
    const version = this.#stamp(current, write);
    assert(
      this.#isWallClock ||
        current === undefined ||
        compareTimes(current.timeMs, current.timeCounter, version.timeMs, version.timeCounter) < 0,
      "I2: a new version is newer than the stored one",
    );
    const { entries } = keepNewest(update(context?.entries ?? NONE, version, set, actor));
    return finishWrite(entries, write, this.#requestMemory);
  }

  /** Creates the version of a write, with a timestamp above all that it follows (I2). */
  #stamp(current: Version | undefined, write: PolicyWrite): Version {
    const { context, nowWallMs } = write;
    const clock = this.#isWallClock ? new HybridClock(this.#clock.maxDriftMs) : this.#clock;
    const isContextNewer = context && (!current || compareTimestamps(context, current) > 0);
    const newest = this.#isWallClock ? undefined : isContextNewer ? context : current;
    if (newest !== undefined) this.#receive(newest, nowWallMs);
    clock.tick(nowWallMs);
    if (
      newest === undefined ||
      compareTimes(newest.timeMs, newest.timeCounter, clock.timeMs, clock.counter) < 0
    ) {
      return createVersion(write, clock.timeMs, clock.counter);
    }
    return createVersion(write, newest.timeMs, Math.max(newest.timeCounter + 1, clock.timeMs));
  }

  /** Advances the clock beyond the timestamp, and keeps a true time out of its counter. */
  #receive({ timeMs, timeCounter }: Timestamp, nowWallMs: number): void {
    if (timeCounter < WALL_COUNTER_MIN) this.#clock.receive(timeMs, timeCounter, nowWallMs);
    else this.#clock.receive(timeMs + 1, 0, nowWallMs);
  }

  merge(a: DvvSet, b: DvvSet): DvvSet {
    const merged = sync(a, b);
    return this.#keepLaterWrite(merged) ?? keepNewest(merged);
  }

  /** Returns the set with two live versions, if a later write would lose to a future version. */
  #keepLaterWrite(set: DvvSet): DvvSet | undefined {
    if (countLiveVersions(set) <= 1) return undefined;
    const wallMs = this.#readWallMs?.();
    const newest = last(isNotNewer, set)!;
    if (wallMs === undefined || !this.#clock.isFuture(newest.timeMs, wallMs)) return undefined;
    const getTrueMs = ({ timeMs, timeCounter }: Version): number => {
      if (!this.#clock.isFuture(timeMs, wallMs)) return timeMs;
      // The true time of a write by the wrong clock is unknown.
      return timeCounter < WALL_COUNTER_MIN ? 0 : timeCounter;
    };
    const latest = listSiblings(set).reduce(
      (a, b) => (getTrueMs(b) > getTrueMs(a) ? b : a),
      newest,
    );
    if (latest === newest) return undefined;
    const keep = (slot: Version) => (slot === newest || slot === latest ? slot : slot.superseded());
    const entries = set.entries.map((it) => new DvvEntry(it, it.counter, it.slots.map(keep)));
    return { entries };
  }

  resolve(set: DvvSet, createActor: () => Actor): DvvSet {
    if (countLiveVersions(set) <= 1) return set;
    const { siblings, context } = this.read(set);
    const { client, number, state, bytes, start, end, timeMs, timeCounter } = siblings[0]!;
    const trueMs = timeCounter < WALL_COUNTER_MIN ? timeMs : timeCounter;
    const counter = Math.max(context.timeCounter + 1, trueMs);
    const again = new Version(client, number, state, bytes, start, end, context.timeMs, counter);
    return update(context.entries, again, set, createActor());
  }

  /**
   * Always false: the fast path does not apply, because each timestamp must be compared and must
   * advance the clock.
   */
  isPast(): boolean {
    return false;
  }

  read(set: DvvSet): SiblingsAndContext {
    const siblings = listSiblings(set);
    // Of two live versions, the one with the lower timestamp is the later write.
    if (siblings.length > 1) siblings.sort(compareTimestamps).length = 1;
    return { siblings, context: computeContext(set) };
  }

  admit(set: DvvSet, nowWallMs: number): void {
    const newest = findLiveVersion(set);
    if (newest !== undefined) this.#receive(newest, nowWallMs);
  }
}

function keepNewest(set: DvvSet): DvvSet {
  return countLiveVersions(set) <= 1 ? set : lww(isNotNewer, set);
}

type Timestamp = Pick<Version, "timeMs" | "timeCounter">;

function compareTimestamps(a: Timestamp, b: Timestamp): number {
  return compareTimes(a.timeMs, a.timeCounter, b.timeMs, b.timeCounter);
}

/** Returns the live version (I1). */
function findLiveVersion(set: DvvSet): Version | undefined {
  for (const { slots } of set.entries) {
    for (const slot of slots) if (isLive(slot)) return slot;
  }
  return undefined;
}

function isNotNewer(a: Version, aActor: Actor, b: Version, bActor: Actor): boolean {
  const byTime = compareTimes(a.timeMs, a.timeCounter, b.timeMs, b.timeCounter);
  if (byTime !== 0) return byTime < 0;
  const byActor = compareActors(aActor, bActor);
  if (byActor !== 0) return byActor < 0;
  return compareValues(a, b) <= 0;
}

function compareValues(a: Version, b: Version): number {
  const byHash =
    hashKey(a.bytes, a.start, a.end - a.start) - hashKey(b.bytes, b.start, b.end - b.start);
  return byHash !== 0 ? byHash : Buffer.compare(a.value(), b.value());
}
