// Checks what a sample of the keys cannot: that a snapshot keeps its values, and that a killed
// store has every acknowledged write. Workloads are seeded, so their writes can be drawn again.

import { crc32 } from "node:zlib";
import type { Engine, Snapshot } from "../../../engines/engine.ts";
import { formatCount } from "../../../reports/format.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import { KeyBuffer } from "../../../workloads/keys.ts";
import type { Operation, WorkloadClient } from "../../../workloads/workload.ts";
import { newOperation } from "../../measure/target.ts";

/** The first operations of a client. */
export interface Writes {
  readonly createClient: () => WorkloadClient;
  readonly count: number;
}

function* replay({ createClient, count }: Writes): Generator<Operation> {
  const client = createClient();
  const operation = newOperation();
  for (let i = 0; i < count; i++) {
    client.next(operation);
    yield operation;
  }
}

/** Returns the last of the writes. */
export function drawWrite(writes: Writes): Operation {
  let last = newOperation();
  for (const operation of replay(writes)) last = operation;
  return last;
}

/** Returns a checksum of the value of each key that the writes will change; -1 for no value. */
export async function readChecksums(engine: Engine, writes: Writes, snapshot?: Snapshot) {
  const checksums: number[] = [];
  for (const { key } of replay(writes)) {
    const value = await engine.get(key, snapshot);
    checksums.push(value === undefined ? -1 : crc32(value));
  }
  return checksums;
}

export function checkSnapshot(before: readonly number[], after: readonly number[]): RowCheck {
  const changed = before.filter((checksum, i) => checksum !== after[i]).length;
  if (changed === 0) return { verdict: "passed" };
  const reads = `${formatCount(changed)} of ${formatCount(before.length)} reads from a snapshot`;
  return { verdict: "failed", reason: `${reads} did not return the value that it was taken with` };
}

/** @param history all acknowledged puts, in order */
export async function checkRecords(engine: Engine, history: readonly Writes[]): Promise<RowCheck> {
  // The values are views of one pool, so that this takes eight bytes per record.
  const expected: (Uint8Array | undefined)[] = [];
  let keyBytes = 0;
  for (const writes of history) {
    for (const { key, keyNumber, value } of replay(writes)) {
      expected[keyNumber] = value;
      keyBytes = key.length;
    }
  }
  const key = new KeyBuffer(keyBytes);
  let wrong = 0;
  for (const [keyNumber, value] of expected.entries()) {
    if (value === undefined) continue;
    key.set(keyNumber);
    const found = await engine.get(key.bytes);
    if (found === undefined || Buffer.compare(found, value) !== 0) wrong++;
  }
  if (wrong === 0) return { verdict: "passed" };
  const records = `${formatCount(wrong)} of ${formatCount(expected.length)} records`;
  return { verdict: "failed", reason: `after a kill, ${records} lacked their last write` };
}
