// Sizes the runs of `engines` by the time that a first pair took. Scaling the number of operations
// gives both versions the same work, and never cuts a fill, a trace or a pattern short.
// The number of records stays the same, so a longer `fillrandom` overwrites more of its keys.

import type { Row } from "../../../../reports/model/result.ts";

/** Below this, a measurement is mostly the compiler's warm-up and a few garbage collections. */
const MEASURED_NS_MIN = 4e8;
/** All benchmarks get the same number of operations, so a fast one must not prolong a slow one. */
const MEASURED_NS_MAX = 7e8;
/** A smaller gain is not worth losing the first pair. */
const FACTOR_MIN = 1.25;

export function hasFlag(args: readonly string[], ...names: readonly string[]): boolean {
  return args.some((arg) => names.some((name) => arg.split("=")[0] === `--${name}`));
}

/** An experiment has the length that its file gives it. */
export function hasOwnLength(args: readonly string[]): boolean {
  return args[0] !== "engines" || hasFlag(args, "operations", "time", "max-time", "trace", "speed");
}

/** Returns the value for `--operations`; undefined if the runs are about long enough. */
export function scaleOperations(rows: readonly Row[]): number | undefined {
  // Further deletes would find no record, and hide what the others cost.
  if (rows.some(({ perOperation }) => perOperation.some(({ operation }) => operation === "DELETE")))
    return undefined;
  // A single operation, such as a compaction, does not grow with their number.
  const times = rows.filter(({ operations }) => operations > 1).map(({ elapsedNs }) => elapsedNs);
  const factor = Math.min(
    MEASURED_NS_MIN / Math.min(...times),
    MEASURED_NS_MAX / Math.max(...times),
  );
  if (!(factor >= FACTOR_MIN && Number.isFinite(factor))) return undefined;
  const count = Math.max(...rows.flatMap(({ records, operations }) => [records, operations]));
  return Math.ceil(Number((factor * count).toPrecision(2)));
}
