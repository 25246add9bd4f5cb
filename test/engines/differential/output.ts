// An engine's result for one operation, as a flat list of byte strings. A scan yields alternating
// keys and values, an absent value is undefined, and a write yields an empty list.

import { formatBytesPreview } from "../../../engines/conformance/expect.ts";

export type OperationOutput = readonly (Uint8Array | undefined)[];

/** Describes the first difference, or returns undefined if the results are equal. */
export function describeOutputDifference(
  expected: OperationOutput,
  actual: OperationOutput,
): string | undefined {
  const common = Math.min(expected.length, actual.length);
  for (let i = 0; i < common; i++) {
    if (!isEqual(expected[i], actual[i])) {
      return (
        `item ${i}: the model returned ${formatBytesPreview(expected[i])}, but the engine ` +
        `returned ${formatBytesPreview(actual[i])}`
      );
    }
  }
  if (expected.length === actual.length) return undefined;
  const next = expected.length > common ? expected[common] : actual[common];
  return (
    `the model returned ${expected.length} items, but the engine returned ${actual.length}; ` +
    `the first extra item is ${formatBytesPreview(next)}`
  );
}

function isEqual(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.length === b.length && Buffer.compare(a, b) === 0;
}
