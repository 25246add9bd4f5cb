// After a run, reads every written key from all replicas that respond, to distinguish lost writes
// from writes that some replicas have not yet received.

import type { StoreClient } from "../measure/store-client.ts";
import type { KeyWrites } from "../staleness/key-writes.ts";
import type { JudgedStore } from "../targets/run-target.ts";

const AT_A_TIME = 64;

/**
 * Several attempts are needed, because the other nodes do not immediately contact a node that has
 * come back.
 */
const TRIES = 3;

/**
 * Resolves to the number of keys that could not be read.
 * @param rest waits before unreadable keys are retried.
 */
export async function readAtTheEnd(
  judged: JudgedStore,
  rest: () => Promise<void>,
): Promise<number> {
  let left = [...judged.oracle.written()];
  for (let tries = 1; left.length > 0 && tries <= TRIES; tries++) {
    if (tries > 1) await rest();
    left = await readAll(judged, left);
  }
  return left.length;
}

/** Resolves to the keys that could not be read. */
async function readAll(
  { client, oracle }: JudgedStore,
  written: readonly KeyWrites[],
): Promise<KeyWrites[]> {
  const next = written.values();
  const unread: KeyWrites[] = [];
  const reader = async (): Promise<void> => {
    for (const writes of next) {
      const values = await valuesOf(client, writes.key);
      if (values === undefined) unread.push(writes);
      else oracle.endKey(writes, values);
    }
  };
  await Promise.all(Array.from({ length: AT_A_TIME }, reader));
  return unread;
}

async function valuesOf(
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
