// A fast path for merging: determines from the encoded bytes that an incoming set dominates the
// stored one, so that the incoming set can be stored unchanged. This holds for nearly all writes
// that arrive by replication. The result is the same as decoding and merging both sets
// (dvv-set.ts), without allocating an object for each entry and slot. A set has an entry for each
// actor, with slots for that actor's newest writes (events).
//
// The check succeeds only for small, well-formed sets without timestamps. Otherwise the general
// path merges the sets, and reports the error if there is one. The stored set is not dominated
//   - if it has seen an event that the incoming set has not,
//   - if an event is live in the incoming set and overwritten in the stored one,
//   - if the request of a live event has a second event in either set,
//   - if it retains fewer request ids for an actor than the incoming set, at the same counter.

import { ByteReader } from "../wire/bytes.ts";
import type { PolicyTag } from "./codec.ts";
import { VersionState } from "./dvv-set.ts";
import { stateError } from "./errors.ts";

/** Larger sets are rare, and are left to the general path. */
const ENTRIES_MAX = 8;
const SLOTS_MAX = 32;

const reader = new ByteReader(new Uint8Array(0), 0, stateError);

/** The entries and slots of a set in parallel arrays, which are reused between calls. */
class FlatSet {
  entryCount = 0;
  readonly nodes: string[] = new Array(ENTRIES_MAX).fill("");
  readonly epochs = new Float64Array(ENTRIES_MAX);
  readonly counters = new Float64Array(ENTRIES_MAX);
  /** The slots of entry `i` end at `slotEnds[i]`. */
  readonly slotEnds = new Uint8Array(ENTRIES_MAX);
  readonly clients = new Float64Array(SLOTS_MAX);
  readonly numbers = new Float64Array(SLOTS_MAX);
  readonly isLive = new Uint8Array(SLOTS_MAX);

  /**
   * Reads the entries starting at `at`. Returns false if the set is too large, malformed or has
   * timestamps. Throws VERSION_STATE.
   */
  read(bytes: Uint8Array, at: number): boolean {
    reader.bytes = bytes;
    reader.at = at;
    this.entryCount = reader.number();
    if (this.entryCount > ENTRIES_MAX) return false;
    let slot = 0;
    for (let i = 0; i < this.entryCount; i++) {
      this.nodes[i] = reader.node();
      this.epochs[i] = reader.number();
      this.counters[i] = reader.number();
      const slots = reader.number();
      if (i > 0 && this.compareActor(i - 1, this, i) >= 0) return false;
      if (slots > this.counters[i]! || slot + slots > SLOTS_MAX || this.counters[i] === 0) {
        return false;
      }
      for (const end = slot + slots; slot < end; slot++) if (!this.#readSlot(slot)) return false;
      this.slotEnds[i] = slot;
    }
    return reader.at === bytes.length;
  }

  #readSlot(slot: number): boolean {
    const state = reader.number();
    this.clients[slot] = reader.number();
    this.numbers[slot] = reader.number();
    this.isLive[slot] = state === VersionState.superseded ? 0 : 1;
    if (state === VersionState.value) reader.skip(reader.number());
    return state <= VersionState.tombstone && this.clients[slot] !== 0;
  }

  /** Returns a negative number if actor `i` sorts before actor `k` of the other set. */
  compareActor(i: number, other: FlatSet, k: number): number {
    if (this.nodes[i] !== other.nodes[k]) return this.nodes[i]! < other.nodes[k]! ? -1 : 1;
    return this.epochs[i]! - other.epochs[k]!;
  }

  getFirstSlot(i: number): number {
    return i === 0 ? 0 : this.slotEnds[i - 1]!;
  }

  /**
   * Whether any slot of this set except `exceptSlot`, live or not, has the same request id as
   * `slot` of the other set.
   */
  hasRequest(other: FlatSet, slot: number, exceptSlot: number): boolean {
    const end = this.entryCount === 0 ? 0 : this.slotEnds[this.entryCount - 1]!;
    for (let i = 0; i < end; i++) {
      if (this.numbers[i] !== other.numbers[slot] || i === exceptSlot) continue;
      if (this.clients[i] === other.clients[slot]) return true;
    }
    return false;
  }
}

const stored = new FlatSet();
const incoming = new FlatSet();

/**
 * Whether merging the sets yields exactly the incoming set, and that set has at least one new
 * event.
 *
 * @param tag the policy's tag, which is the first byte of its sets
 * @param storedAt the offset of the stored set in `storedBytes`
 * @param ownEpoch the epoch under which this replica numbers its writes, 0 for none. If the
 *        incoming set has more events of that epoch, this replica has lost data, which the general
 *        path handles
 */
export function isEncodedSetDominated(
  tag: PolicyTag,
  storedBytes: Uint8Array,
  storedAt: number,
  incomingBytes: Uint8Array,
  ownEpoch: number,
): boolean {
  if (storedBytes[storedAt] !== tag || incomingBytes[0] !== tag) return false;
  if (!stored.read(storedBytes, storedAt + 1) || !incoming.read(incomingBytes, 1)) return false;
  let at = 0;
  let isNewer = false;
  for (let i = 0; i < incoming.entryCount; i++) {
    const isKnown = at < stored.entryCount && stored.compareActor(at, incoming, i) === 0;
    const gap = isKnown ? incoming.counters[i]! - stored.counters[at]! : incoming.counters[i]!;
    if (gap < 0 || (gap > 0 && ownEpoch !== 0 && incoming.epochs[i] === ownEpoch)) return false;
    if (!keepsSlots(i, gap, isKnown ? at : -1)) return false;
    if (gap > 0) isNewer = true;
    if (isKnown) at++;
  }
  return isNewer && at === stored.entryCount;
}

/**
 * Whether a merge leaves the slots of incoming entry `i` unchanged. `at` is the index of the same
 * actor in the stored set, or -1, and `gap` is the difference of their counters.
 */
function keepsSlots(i: number, gap: number, at: number): boolean {
  const first = incoming.getFirstSlot(i);
  const count = incoming.slotEnds[i]! - first;
  const storedFirst = at < 0 ? 0 : stored.getFirstSlot(at);
  const storedCount = at < 0 ? 0 : stored.slotEnds[at]! - storedFirst;
  for (let k = 0; k < count; k++) {
    const slot = first + k;
    if (incoming.isLive[slot] === 0) continue;
    const storedSlot = k < gap ? -1 : storedFirst + k - gap;
    if (k >= gap && (k - gap >= storedCount || stored.isLive[storedSlot] === 0)) return false;
    if (stored.hasRequest(incoming, slot, storedSlot)) return false;
    if (incoming.hasRequest(incoming, slot, slot)) return false;
  }
  return gap > 0 || count <= storedCount;
}
