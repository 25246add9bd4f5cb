// Checks after a run that each thread sees what any thread writes (rule R9 in engines/engine.ts).
// During the run, no thread can tell which value is right for a key that several threads write.

import { type PackedBatch, WriteBatch } from "../../../engines/batch.ts";
import type { Engine } from "../../../engines/engine.ts";
import { systemTimer } from "../time/timer.ts";

type Value = Uint8Array | undefined;

/** A get, a put, or a delete if the value to write is undefined. */
export interface Turn {
  readonly key: Uint8Array;
  readonly write?: { readonly value: Value };
}

/** Calls `takeTurn` in one thread. Turns must not overlap. */
export type TakeTurn = (turn: Turn) => Promise<Value>;

export type ThreadCall = Turn | { readonly writes: PackedBatch };

/** Calls `takeTurn` in the thread of a load generator. These calls may overlap. */
export type CallThread = (call: ThreadCall) => Promise<Value>;

const KEYS_MIN = 8;

export async function takeTurn(engine: Engine, call: ThreadCall): Promise<Value> {
  // R9 applies only from the next tick.
  await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
  if ("writes" in call) {
    await engine.batch(WriteBatch.unpack(call.writes));
    return undefined;
  }
  const { key, write } = call;
  if (write === undefined) return engine.get(key);
  await (write.value === undefined ? engine.delete(key) : engine.put(key, write.value));
  return undefined;
}

/**
 * Lets the idle threads take turns to change one of the keys and to restore it. Returns an example
 * of a wrong result, if there is one. Rejects with the errors of the engine.
 */
export async function checkThreads(
  threads: readonly TakeTurn[],
  keys: readonly Uint8Array[],
): Promise<string | undefined> {
  const readInAll = async (key: Uint8Array) => {
    const values: Value[] = [];
    for (const take of threads) values.push(await take({ key }));
    return values;
  };
  for (let i = 0; i < Math.max(KEYS_MIN, threads.length); i++) {
    const key = keys[i % keys.length]!;
    const writer = threads[i % threads.length]!;
    const [original] = await readInAll(key);
    const changed = original?.length ? original.map((byte) => ~byte) : new Uint8Array(1);
    let isSeen = true;
    for (const value of [changed, original]) {
      await writer({ key, write: { value } });
      for (const read of await readInAll(key)) {
        isSeen &&= read && value ? Buffer.compare(read, value) === 0 : read === value;
      }
    }
    if (!isSeen) return "a get did not return what one of the threads had just written";
  }
  return undefined;
}
