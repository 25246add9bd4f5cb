// The progress of a measurement, as it is reported to whoever shows it.

import type { Row } from "../../reports/model/result.ts";

/** The progress of a phase. */
export interface Progress {
  readonly finished: number;
  /** Those of them that succeeded, which rates are of; the default is all. */
  readonly succeeded?: number;
  /** Total number of operations; 0 when only time ends the phase. */
  readonly total: number;
  readonly elapsedNs: number;
  /** Rate since the last report. */
  readonly opsPerSec: number;
  /** Figures that only some loads have, as text. */
  readonly more?: string;
}

/** Receives the progress of runs. */
export interface RunProgress {
  /** Called at the start of "hashlog workloada", or of the untimed "hashlog workloada load". */
  begin(label: string, timed: boolean): void;
  update(progress: Progress): void;
  end(row: Row | undefined): void;
  /** Called for what is skipped: "hashlog readseq is left out: it has no scans". */
  leftOut(line: string): void;
}

/** For work whose progress nobody sees. */
export const SILENT: RunProgress = { begin() {}, update() {}, end() {}, leftOut() {} };
