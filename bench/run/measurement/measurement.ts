// How a run is warmed up, measured, and charged for the work that it has postponed. A run is either
// measured as it is (plain-run.ts), or stands for a long one on an aged store (steady-run.ts).

import type { Row } from "../../../reports/model/result.ts";
import type { RunOptions } from "../../measure/phase.ts";
import type { Settling } from "../../measure/result.ts";
import type { MeasuredOutcome } from "../../measure/shared-workload.ts";

export type PhaseSettings = Partial<
  Pick<
    RunOptions,
    | ("maxSeconds" | "heartbeatNs" | "onHeartbeat" | "onStart")
    | ("runClients" | "notFoundFails" | "toleratesPauses")
    | ("operations" | "warmupOperations" | "take" | "onProgress")
  >
>;

/** Runs one phase of the run's workload. The settings override those of the run. */
export type Measure = (settings: PhaseSettings) => Promise<MeasuredOutcome>;

export interface Measurement {
  /** The row gets these fields, which describe the warm-up and the slices. */
  readonly fields: Pick<Row, "timedWarmup" | "slices">;
  /** Whether the run begins without a wait for the store's background work. */
  readonly skipsSettlingBefore: boolean;
  /** Likewise after the measurement. */
  readonly skipsSettlingAfter: boolean;
  warmUp(measure: Measure): Promise<void>;
  measure(measure: Measure): Promise<MeasuredOutcome>;
  /** Returns the part of the work after the run that the run is charged for. */
  charge(settling: Settling | undefined, elapsedNs: number): Settling | undefined;
}
