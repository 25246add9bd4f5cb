// Draws a trace from a model.

import { Random } from "../../random.ts";
import { OperationKind } from "../../workload.ts";
import { OperationTrace, UNKNOWN } from "../operation-trace.ts";
import type { TraceModel } from "./model.ts";

export function generateTrace(
  model: TraceModel,
  options: { operations: number; records?: number | undefined; seed: number },
): OperationTrace {
  const random = new Random(options.seed);
  const trace = new OperationTrace();
  const stack: number[] = [];
  for (let i = 0; i < options.operations; i++) {
    let bin = 0;
    for (let rest = random.nextBelow(model.operations); rest >= model.reuse[bin]!; bin++)
      rest -= model.reuse[bin]!;
    const depth = bin === 0 ? stack.length : 2 ** (bin - 1) - 1 + random.nextBelow(2 ** (bin - 1));
    const isNew = depth >= stack.length;
    const key = isNew ? trace.addKey(`k${i}`, 0, 0) : stack.splice(-1 - depth, 1)[0]!;
    stack.push(key);
    trace.add(OperationKind.read, key, UNKNOWN, 0);
  }
  return trace.finish();
}
