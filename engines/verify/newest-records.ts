// Tracks the newest surviving record of each key. It keeps the keys in memory, but not the values:
// a key costs its own length, 12 bytes for its index entry, and 8 to 13 bytes in a hash table. The
// three words of an entry (entry-arena.ts) hold:
//
//   a: rank * 4 + state (rank: see store-files.ts)
//   b: the low 32 bits of the sequence number
//   c: its high bits, plus STALE_FLAG

import assert from "node:assert";
import { WORD_A_MAX } from "../storage/index/entry-arena.ts";
import { KeyIndex } from "../storage/index/key-index.ts";
import type { Entry } from "./found-records.ts";

const TWO_POW_32 = 0x1_0000_0000;
const STALE_FLAG = 0x8000_0000;
const RANK_MAX = Math.floor(WORD_A_MAX / 4);

/** Whether the record is a put, a delete, or a put that `take` has already selected. */
const State = { value: 1, delete: 2, taken: 3 } as const;

export interface NewestRecord {
  readonly rank: number;
  readonly sequence: number;
  readonly isDelete: boolean;
  /** Whether a newer record may have been lost. */
  readonly mayBeStale: boolean;
}

export class NewestRecords {
  readonly #index = new KeyIndex();

  /** Adds a record. The lower rank is newer; within a rank, the higher sequence number is. */
  add({ key, value, sequence }: Entry, rank: number, mayBeStale: boolean): void {
    assert(rank <= RANK_MAX, "the rank of a file (its position by age) must fit in 21 bits");
    const { entries } = this.#index;
    const id = this.#index.insert(key);
    if (entries.a(id) !== 0) {
      const known = this.getRecord(id);
      const isSame = known.rank === rank && known.sequence === sequence;
      // A duplicate of a record only replaces it if that clears the stale flag.
      if (isSame && (mayBeStale || !known.mayBeStale)) return;
      if (known.rank < rank || (known.rank === rank && known.sequence > sequence)) return;
    }
    const state = value === undefined ? State.delete : State.value;
    const high = Math.floor(sequence / TWO_POW_32) + (mayBeStale ? STALE_FLAG : 0);
    entries.set(id, rank * 4 + state, sequence % TWO_POW_32, high);
  }

  /**
   * Returns whether the entry is the newest record of its key and has a value. Returns true at most
   * once per key.
   */
  take({ key, value, sequence }: Entry, rank: number): boolean {
    if (value === undefined) return false;
    const { entries } = this.#index;
    const id = this.#index.find(key);
    const low = entries.b(id);
    const high = entries.c(id);
    if (entries.a(id) !== rank * 4 + State.value) return false;
    if (low + (high % STALE_FLAG) * TWO_POW_32 !== sequence) return false;
    entries.set(id, rank * 4 + State.taken, low, high);
    return true;
  }

  find(key: Uint8Array): NewestRecord | undefined {
    const id = this.#index.find(key);
    return id === 0 ? undefined : this.getRecord(id);
  }

  ids(): Iterable<number> {
    return this.#index.entries.ids();
  }

  /** A view of the key, which never changes. */
  getKey(id: number): Uint8Array {
    return this.#index.entries.keyView(id);
  }

  getRecord(id: number): NewestRecord {
    const { entries } = this.#index;
    const a = entries.a(id);
    const high = entries.c(id);
    return {
      rank: Math.floor(a / 4),
      sequence: entries.b(id) + (high % STALE_FLAG) * TWO_POW_32,
      isDelete: a % 4 === State.delete,
      mayBeStale: high >= STALE_FLAG,
    };
  }

  /** Records that a newer record of the key may have been lost. */
  markMaybeStale(key: Uint8Array): void {
    const { entries } = this.#index;
    const id = this.#index.find(key);
    const high = entries.c(id);
    if (high < STALE_FLAG) entries.set(id, entries.a(id), entries.b(id), high + STALE_FLAG);
  }
}
