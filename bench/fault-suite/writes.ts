// The fixed sequence of writes that the fault suite applies. Because it is deterministic, any
// process can compute the expected value of every key after each write.

import { WriteBatch } from "../../engines/batch.ts";
import type { Engine, MaybePromise } from "../../engines/engine.ts";

const KEYS = 40;
/** One write in this many has a value that is larger than a block of any engine. */
const LARGE_EVERY = 37;
const LARGE_BYTES = 6000;

/** All keys in sorted order, including one key that is never written. */
export const KEY_NAMES: readonly string[] = [
  ...Array.from({ length: KEYS }, (_, i) => `key ${String(i).padStart(2, "0")}`),
  "never written",
];
const encoder = new TextEncoder();
const decoder = new TextDecoder("latin1");
export const KEY_BYTES: readonly Uint8Array[] = KEY_NAMES.map((name) => encoder.encode(name));

/**
 * For each key, in the order of `KEY_NAMES`, the number of the write whose value it holds, or 0 if
 * it has no value.
 */
export type State = readonly number[];

/** Used in place of a write number for a value that no write produced. */
export const FOREIGN = -1;

type Change = readonly [key: number, isDelete: boolean];

/** Returns the changes of write `n` (1-based): a single put or delete, or a batch of them. */
export function getWriteChanges(n: number, supportsBatches: boolean): readonly Change[] {
  const key = (n * 7 + Math.floor(n / KEYS) * 3) % KEYS;
  if (n % 6 === 5) return [[key, true]];
  if (!supportsBatches || n % 9 !== 4) return [[key, false]];
  return [
    [key, false],
    [(key + 11) % KEYS, false],
    [(key + 23) % KEYS, true],
  ];
}

function createText(write: number): string {
  const text = `value of write ${write}. `;
  const length = write % LARGE_EVERY === 0 ? LARGE_BYTES : text.length + ((write * 53) % 180);
  return text.padEnd(length, "abcdefghijklmnopqrstuvwxyz, ");
}

function createValue(write: number): Uint8Array {
  return encoder.encode(createText(write));
}

/**
 * Returns the number of the write that produced `value`: 0 for no value, and FOREIGN if no write
 * produced it.
 */
export function identifyWrite(value: Uint8Array | undefined): number {
  if (value === undefined) return 0;
  // The texts are ASCII, and Latin-1 decodes no other byte to ASCII.
  const text = decoder.decode(value);
  const write = Number(/^value of write (\d+)\. /.exec(text)?.[1]);
  return Number.isSafeInteger(write) && text === createText(write) ? write : FOREIGN;
}

/** Applies write `n` to the engine. */
export function applyWrite(engine: Engine, n: number): MaybePromise<void> {
  const changes = getWriteChanges(n, engine.supports.atomicBatch);
  const [[key, isDelete]] = changes as [Change];
  if (changes.length === 1) {
    return isDelete ? engine.delete(KEY_BYTES[key]!) : engine.put(KEY_BYTES[key]!, createValue(n));
  }
  const batch = new WriteBatch();
  for (const [batchKey, isBatchDelete] of changes) {
    if (isBatchDelete) batch.delete(KEY_BYTES[batchKey]!);
    else batch.put(KEY_BYTES[batchKey]!, createValue(n));
  }
  return engine.batch(batch);
}

/** Returns the expected state after each of the writes 0 to `last`. State 0 is the empty store. */
export function computeExpectedStates(last: number, supportsBatches: boolean): readonly State[] {
  const states: State[] = [KEY_NAMES.map(() => 0)];
  for (let n = 1; n <= last; n++) {
    const state = [...states[n - 1]!];
    for (const [key, isDelete] of getWriteChanges(n, supportsBatches))
      state[key] = isDelete ? 0 : n;
    states.push(state);
  }
  return states;
}
