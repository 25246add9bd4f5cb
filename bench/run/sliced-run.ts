// Lets an ordinary run alternate with another version in short slices (system/gate-link.ts). A run
// on an aged store also evaluates its slices, and does both in steady-run.ts.

import { OperationKind, type Workload } from "../../workloads/workload.ts";
import type { MeasuredOutcome } from "../measure/shared-workload.ts";
import type { RunSlices } from "./run-observer.ts";
import type { Measure } from "./steady-run.ts";

/** Without `slices`, the run is measured in one piece. */
export async function measureInSlices(
  measure: Measure,
  { kinds }: Workload,
  slices: RunSlices | undefined,
): Promise<MeasuredOutcome> {
  if (slices === undefined) return measure({});
  const isWriting = kinds.some(
    (kind) => kind !== OperationKind.read && kind !== OperationKind.scan,
  );
  await slices.prepare(true, isWriting);
  const outcome = await measure({ onStart: (countOperations) => slices.begin(countOperations) });
  slices.end(outcome.elapsedNs);
  return outcome;
}
