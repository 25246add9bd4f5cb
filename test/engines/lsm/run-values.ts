// Values and comparisons for the random runs (random-run.ts). Each value identifies the step that
// wrote it, and the expected result of a scan is computed from the model's state.

import { expect } from "vitest";
import type { Cursor, ScanOptions } from "../../../engines/engine.ts";
import { bytes, text } from "../support/stores.ts";

/** Maps each key to a summary of its value: `STEP+LENGTH`, where STEP is the step that wrote it. */
export type ModelState = ReadonlyMap<string, string>;

export function encodeRunValue(value: string): Uint8Array {
  const length = Number(value.split("+")[1]);
  return bytes(`${value}:${"v".repeat(length)}`);
}

export function decodeRunValue(value: Uint8Array | undefined): string | undefined {
  if (value === undefined) return undefined;
  const written = text(value)!;
  const name = written.slice(0, written.indexOf(":"));
  const isIntact = written === text(encodeRunValue(name));
  return isIntact ? name : `damaged ${written.slice(0, 60)}`;
}

/** Fails at the first difference, because a complete diff would be pages long. */
export function expectSame(seen: readonly string[], wanted: readonly string[], what: string): void {
  for (let i = 0; i < Math.max(seen.length, wanted.length); i++) {
    if (seen[i] !== wanted[i]) {
      expect.fail(
        `${what}: record ${i} is ${seen[i]}, expected ${wanted[i]} (of ${wanted.length} records)`,
      );
    }
  }
}

/** Returns `key=value` for each record that the scan must return, in scan order. */
export function computeExpectedScan(state: ModelState, options: ScanOptions): string[] {
  const { gt, gte, lt, lte, reverse, limit = -1 } = options;
  const keys = [...state.keys()].filter((key) => {
    const position = Buffer.from(key);
    if (
      gt !== undefined
        ? Buffer.compare(position, gt) <= 0
        : gte && Buffer.compare(position, gte) < 0
    )
      return false;
    return !(lt !== undefined
      ? Buffer.compare(position, lt) >= 0
      : lte && Buffer.compare(position, lte) > 0);
  });
  // The keys are ASCII, so string order equals byte order.
  keys.sort();
  if (reverse) keys.reverse();
  return (limit < 0 ? keys : keys.slice(0, limit)).map((key) => `${key}=${state.get(key)}`);
}

/** Reads up to `chunks` chunks from the cursor, and appends their records to `seen`. */
export async function drain(cursor: Cursor, seen: string[], chunks = Number.POSITIVE_INFINITY) {
  for (let i = 0; i < chunks; i++) {
    const chunk = await cursor.next();
    if (chunk === undefined) return;
    for (let position = 0; position < chunk.count; position++) {
      seen.push(`${text(chunk.key(position))}=${decodeRunValue(chunk.value(position))}`);
    }
  }
}
