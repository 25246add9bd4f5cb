// The keys and values that killed-writer.ts writes, by write number.

import { bytes } from "../support/stores.ts";

const KEYS = 700;

export function makeWriterKey(i: number): Uint8Array {
  return bytes(`key${String((i * 37) % KEYS).padStart(4, "0")}`);
}

/** Returns undefined if write `i` is a delete. */
export function makeWriterValue(i: number): Uint8Array | undefined {
  return i % 6 === 5 ? undefined : bytes(`${i}:${"v".repeat(900)}`);
}

/** Returns the state after the first `count` writes: the last value of each key, as text. */
export function computeStateAfterWrites(count: number): Map<string, string> {
  const state = new Map<string, string>();
  for (let i = 0; i < count; i++) {
    const key = new TextDecoder().decode(makeWriterKey(i));
    const value = makeWriterValue(i);
    if (value === undefined) state.delete(key);
    else state.set(key, new TextDecoder().decode(value));
  }
  return state;
}
