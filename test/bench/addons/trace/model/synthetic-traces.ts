// Builds traces with known properties for the tests of models.

import { Random } from "../../../../../workloads/random.ts";
import { OperationTrace, UNKNOWN } from "../../../../../workloads/traces/operation-trace.ts";
import { OperationKind } from "../../../../../workloads/workload.ts";

type Step = [key: number | string, kind?: OperationKind, amount?: number];

/** A key that is given as a number sorts by it. The default is a get of unknown size. */
export function buildTrace(length: number, step: (i: number, random: Random) => Step) {
  const trace = new OperationTrace();
  const random = new Random(1);
  for (let i = 0; i < length; i++) {
    const [key, kind = OperationKind.read, amount = UNKNOWN] = step(i, random);
    const text = typeof key === "string" ? key : `user:${String(key).padStart(7, "0")}`;
    trace.add(kind, trace.addKey(text, 0, i + 1), amount, i + 1);
  }
  return trace.finish();
}

/** Draws a rank below `count`, lower ranks more often. */
export function drawSkewed(random: Random, count: number): number {
  return Math.floor(count * random.nextDouble() ** 4);
}

/** Gets of 2000 keys whose popularity has nothing to do with their order. */
export function buildSkewedTrace(): OperationTrace {
  return buildTrace(20_000, (_, random) => [(drawSkewed(random, 2000) * 7919) % 2000]);
}

export function readKey(trace: OperationTrace, key: number): string {
  const bytes = Buffer.alloc(trace.longestKey.bytes);
  return bytes.toString("latin1", 0, trace.table.copy(key, bytes));
}
