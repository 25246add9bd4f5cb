// Fits a model to a trace.

import type { OperationTrace } from "../operation-trace.ts";
import { forEachReuseDistance } from "../reuse-distances.ts";
import type { TraceModel } from "./model.ts";

export function fitModel(trace: OperationTrace): TraceModel {
  const reuse = new Array<number>(33).fill(0);
  const keys = trace.table.count;
  forEachReuseDistance(trace.keys, keys, (distance) => reuse[32 - Math.clz32(distance + 1)]!++);
  return { format: "ringbench-trace-model", version: 1, operations: trace.length, keys, reuse };
}
