// After a run, reads every written key from all replicas that respond, to distinguish lost writes
// from writes that some replicas have not yet received.

import type { StoreClient } from "../../measure/store-client.ts";
import type { KeyWrites } from "../../staleness/key-writes.ts";
import type { CheckedStore } from "../../targets/run-target.ts";

const CONCURRENT_READS = 64;

/**
 * Several attempts are needed, because the other nodes do not immediately contact a node that has
 * come back.
 */
const ATTEMPTS_MAX = 3;

/**
 * Resolves to the number of keys that could not be read.
 * @param waitBeforeRetry waits before unreadable keys are retried.
 * @param mayLag whether a key that misses a write is retried too
 */
export async function runFinalReads(
  store: CheckedStore,
  waitBeforeRetry: () => Promise<void>,
  mayLag = false,
): Promise<number> {
  let remaining = [...store.oracle.listWrittenKeys()];
  for (let attempt = 1; remaining.length > 0 && attempt <= ATTEMPTS_MAX; attempt++) {
    if (attempt > 1) await waitBeforeRetry();
    remaining = await readAll(store, remaining, mayLag && attempt < ATTEMPTS_MAX);
  }
  return remaining.length;
}

/** Resolves to the keys that could not be read. */
async function readAll(
  { client, oracle }: CheckedStore,
  written: readonly KeyWrites[],
  retriesStale: boolean,
): Promise<KeyWrites[]> {
  const queue = written.values();
  const unread: KeyWrites[] = [];
  const reader = async (): Promise<void> => {
    for (const writes of queue) {
      const values = await readFromAllReplicas(client, writes.key);
      if (values === undefined || (retriesStale && !oracle.isComplete(writes, values)))
        unread.push(writes);
      else oracle.checkFinalValues(writes, values);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_READS }, reader));
  return unread;
}

async function readFromAllReplicas(
  client: StoreClient,
  key: Uint8Array,
): Promise<readonly Uint8Array[] | undefined> {
  try {
    return (await client.getFromAll(key)).values;
  } catch (error) {
    if (client.codeOf(error) !== undefined) return undefined;
    throw error;
  }
}
