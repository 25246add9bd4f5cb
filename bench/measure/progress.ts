// Progress reports of a measurement, and the interface of their receivers.

import type { Row } from "../../reports/model/result.ts";

/** The progress of a phase. */
export interface Progress {
  readonly finished: number;
  /**
   * Number of finished operations that succeeded; rates count only these. The default is
   * `finished`.
   */
  readonly succeeded?: number;
  /** Total number of operations; 0 if the phase ends only at its time limit. */
  readonly total: number;
  readonly elapsedNs: number;
  /** Rate since the last report. */
  readonly opsPerSec: number;
  /** Set if the nodes are simulated without CPU costs, so that the rate must not be shown. */
  readonly withoutCosts?: true;
  /** The injected faults that are in effect according to their schedule, such as `n2 down`. */
  readonly faults?: string;
  /** Additional status text, for metrics that only some kinds of load have. */
  readonly more?: string;
}

/** Receives the progress of runs. */
export interface RunProgress {
  /**
   * Called at the start of a phase, with a label such as "hashlog workloada", or "hashlog
   * workloada, loading" for an untimed load.
   */
  begin(label: string, timed: boolean): void;
  update(progress: Progress): void;
  end(row: Row | undefined): void;
  /** Called with a message that names a skipped benchmark and the reason. */
  reportSkipped(line: string): void;
}

/** Discards all progress reports. */
export const SILENT_PROGRESS: RunProgress = {
  begin() {},
  update() {},
  end() {},
  reportSkipped() {},
};
