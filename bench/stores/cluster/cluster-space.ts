// Keeps the records of a run apart from those of an application on a running cluster. A client
// cannot create a keyspace, so the run's space is a key prefix, as in Redis (served-store.ts).
//
// Invariants:
//  I1. Every key of the run begins with `ringbench:NAME:`, and no scan leaves that range.
//  I2. `clear` deletes only keys in that range.

import type { ClusterClient, ScanPage, ScanRange } from "../../../cluster/client.ts";
import { ClusterError } from "../../../cluster/errors.ts";
import type { Keyspace } from "../../../cluster/keyspace.ts";
import type { Consistency } from "../../../cluster/replication/consistency.ts";
import type { FoundRange } from "../../measure/store-client.ts";

/** The number of keys that are read with one request, and then deleted concurrently. */
const PAGE_KEYS = 256;
/** A write that is still on its way can outlive one pass, but not several. */
const PASSES_MAX = 5;

/**
 * Tries the work at each level, strongest first, because a run may have measured an outage. Only
 * ALL is certain to see a write that one replica has acknowledged. Rejects with the last error.
 */
export async function tryEachLevel<T>(
  { conflicts }: Keyspace,
  work: (consistency: Consistency) => Promise<T>,
): Promise<T> {
  const attempt = (level: NonNullable<Consistency["level"]>) => {
    return work(conflicts === "linearizable" ? {} : { level });
  };
  return attempt("ALL")
    .catch(() => attempt("QUORUM"))
    .catch(() => attempt("ONE"));
}

export class ClusterSpace {
  readonly name: string;
  readonly #keyspace: Keyspace;
  readonly #prefix: Buffer;
  /** The first key after the space; ";" follows ":". */
  readonly #end: Buffer;
  /**
   * The written keys in Latin-1, without the prefix. Only a linearizable keyspace needs them,
   * because it cannot be scanned.
   */
  readonly #written: Set<string> | undefined;
  readonly #onNewKey: ((key: string) => void) | undefined;

  /** @param onNewKey receives the keys that `addWrittenKeys` needs in the process that clears */
  constructor(name: string, keyspace: Keyspace, onNewKey?: (key: string) => void) {
    this.name = name;
    this.#keyspace = keyspace;
    this.#prefix = Buffer.from(`ringbench:${name}:`);
    this.#end = Buffer.from(`ringbench:${name};`);
    this.#written = keyspace.conflicts === "linearizable" ? new Set() : undefined;
    this.#onNewKey = onNewKey;
  }

  get prefixBytes(): number {
    return this.#prefix.length;
  }

  addPrefix(key: Uint8Array): Uint8Array {
    return Buffer.concat([this.#prefix, key]);
  }

  /** Call before a write, which may take effect even if it fails. */
  noteWrite(key: Uint8Array): void {
    if (this.#written === undefined) return;
    const text = Buffer.from(key).toString("latin1");
    if (!this.#written.has(text)) this.#onNewKey?.(text);
    this.#written.add(text);
  }

  /** Adds the keys that another load generator has written. */
  addWrittenKeys(keys: readonly string[]): void {
    for (const key of keys) this.#written?.add(key);
  }

  /** Returns the range from this key to the end of the space. */
  toRange(from: Uint8Array, pageKeys: number): ScanRange {
    return { from: this.addPrefix(from), to: this.#end, pageKeys };
  }

  removePrefixes({ entries, next, attempts }: ScanPage): FoundRange {
    const { length } = this.#prefix;
    const hasMore = next !== undefined && Buffer.compare(next, this.#end) < 0;
    return {
      entries: entries.map(({ key, values }) => ({ key: key.subarray(length), values })),
      next: hasMore ? next.subarray(length) : undefined,
      attempts,
    };
  }

  /**
   * Deletes the records that were written through this object. Rejects with ClusterError.
   * @param onDeleted receives the number of keys of each page
   */
  clear(client: ClusterClient, onDeleted: (count: number) => void): Promise<void> {
    return tryEachLevel(this.#keyspace, (consistency) => {
      return this.#written === undefined
        ? this.#deleteScannedKeys(client, consistency, onDeleted)
        : this.#deleteWrittenKeys(client, this.#written, onDeleted);
    });
  }

  /**
   * Removes the records that another process has left behind, and resolves to whether there were
   * any. No marker is needed, because ringbench has made up the name for one run. Rejects with
   * CLUSTER_KEYSPACE in a linearizable keyspace, whose keys only that process knew.
   */
  async clearAbandoned(client: ClusterClient): Promise<boolean> {
    const hasRecords = await tryEachLevel(this.#keyspace, async (consistency) => {
      for await (const { entries } of this.#scan(client, consistency))
        if (entries.length > 0) return true;
      return false;
    });
    if (hasRecords) await this.clear(client, () => {});
    return hasRecords;
  }

  #scan(client: ClusterClient, consistency: Consistency) {
    const range = this.toRange(new Uint8Array(0), PAGE_KEYS);
    return client.scan(this.#keyspace.name, range, { consistency });
  }

  async #deleteScannedKeys(
    client: ClusterClient,
    consistency: Consistency,
    onDeleted: (count: number) => void,
  ): Promise<void> {
    const { name } = this.#keyspace;
    for (let pass = 0; pass < PASSES_MAX; pass++) {
      let isEmpty = true;
      for await (const { entries } of this.#scan(client, consistency)) {
        isEmpty &&= entries.length === 0;
        await Promise.all(
          entries.map(({ key, context }) => client.delete(name, key, { consistency, context })),
        );
        onDeleted(entries.length);
      }
      if (isEmpty) return;
    }
    throw new ClusterError("CLUSTER_QUORUM", `some remain after ${PASSES_MAX} attempts`);
  }

  async #deleteWrittenKeys(
    client: ClusterClient,
    written: Set<string>,
    onDeleted: (count: number) => void,
  ): Promise<void> {
    const remove = async (key: string) => {
      await client.delete(this.#keyspace.name, this.addPrefix(Buffer.from(key, "latin1")));
      written.delete(key);
    };
    const keys = [...written];
    for (let start = 0; start < keys.length; start += PAGE_KEYS) {
      const page = keys.slice(start, start + PAGE_KEYS);
      await Promise.all(page.map(remove));
      onDeleted(page.length);
    }
  }
}
