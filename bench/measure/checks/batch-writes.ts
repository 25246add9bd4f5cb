// Shows the writes of a batch to a sample of keys.

import type { WriteBatch } from "../../../engines/batch.ts";
import type { KeySample, SampledKey } from "./key-sample.ts";

/**
 * Begins the last write of each sampled key, since the writes of a batch apply in order. Returns
 * the writes to end; undefined if there are none.
 */
export function beginBatch(sample: KeySample, batch: WriteBatch): SampledKey[] | undefined {
  const { bytes } = batch.buffer;
  let begun: SampledKey[] | undefined;
  let seen: Set<string> | undefined;
  // `forEach` would allocate two views for each write.
  for (let i = batch.count - 1; i >= 0; i--) {
    const start = batch.keyStart(i);
    const end = start + batch.keyLength(i);
    if (!sample.wantsWrite(bytes, start, end)) continue;
    const key = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);
    const text = key.toString("latin1");
    seen ??= new Set();
    if (seen.has(text)) continue;
    seen.add(text);
    const value = batch.isDelete(i) ? undefined : bytes.subarray(end, end + batch.valueLength(i));
    const sampled = sample.beginWrite(key, value);
    begun ??= [];
    if (sampled !== undefined) begun.push(sampled);
  }
  return begun;
}
