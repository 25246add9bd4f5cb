// The client interface for stores that are accessed over a connection: a ringbench cluster, or an
// external database. Workloads, faults and checkers use only this interface; each kind of store has
// an adapter (cluster-client.ts, and addons/databases/).

/** The response to a read or a write: the values that the store found for the key. */
export interface Found {
  /** The values of the key: several if the store keeps siblings, none if the key does not exist. */
  readonly values: readonly Uint8Array[];
  /**
   * The causal context to pass to a write that replaces these values; undefined if the store does
   * not need one.
   */
  readonly context?: Uint8Array | undefined;
  /** Number of attempts that the client made. */
  readonly attempts: number;
}

export interface FoundRange {
  readonly entries: readonly {
    readonly key: Uint8Array;
    readonly values: readonly Uint8Array[];
  }[];
  /** The key at which the scan continues; undefined at the end. */
  readonly next: Uint8Array | undefined;
  /** The number of attempts that the request took. Default: 1. */
  readonly attempts?: number;
}

/** The caller must not modify keys and values until the request has completed. */
export interface StoreClient {
  /** Whether a write must carry the context of an earlier read to avoid creating a sibling. */
  readonly wantsContext: boolean;
  /** Whether every read-modify-write is to use `compareAndSet`. Default: false. */
  readonly isLinearizable?: boolean;
  /** Whether records can have a time to live. Default: false. */
  readonly expires?: boolean;
  get(key: Uint8Array): Promise<Found>;
  /** Reads from all replicas, for the consistency check after the run. */
  getFromAll(key: Uint8Array): Promise<Found>;
  /** @param expireSeconds the record's time to live; passed only if `expires` is true */
  put(
    key: Uint8Array,
    value: Uint8Array,
    context?: Uint8Array,
    expireSeconds?: number,
  ): Promise<Found>;
  /**
   * Writes only if the record has the expected value, or does not exist if `expected` is undefined.
   * Resolves to whether it wrote. Absent if the store has no compare-and-set.
   */
  compareAndSet?(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array,
    expireSeconds?: number,
  ): Promise<boolean>;
  delete(key: Uint8Array, context?: Uint8Array): Promise<Found>;
  /** Reads up to `limit` keys in order, starting at `from`. */
  scan(from: Uint8Array, limit: number): Promise<FoundRange>;
  /**
   * Returns a stable code for an error from the store, or undefined for a bug in ringbench itself.
   */
  codeOf(error: unknown): string | undefined;
  /**
   * Whether no operation can succeed after an error with this code. STORE_READ_ONLY and STORE_FULL
   * end a run only if the store has not accepted any write yet.
   */
  isFatal(code: string): boolean;
}
