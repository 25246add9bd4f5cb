// The events of a benchmark. The command line derives all its progress output from them, and the
// library passes the same events to `onEvent`.

import type { Row } from "../../reports/model/result.ts";
import type { Progress } from "../measure/progress.ts";

/** Later releases may add event types and fields. The wording of messages may change. */
export type BenchEvent =
  /** A problem that does not stop the benchmark. */
  | { readonly type: "warning"; readonly message: string }
  /** A line about the plan, or about work that is skipped. */
  | { readonly type: "info"; readonly message: string }
  /**
   * Measuring begins. `runCount`, the number of remaining runs, is absent if it depends on results.
   */
  | { readonly type: "plan"; readonly runCount?: number }
  /** The estimated time until the whole benchmark ends. */
  | { readonly type: "estimate"; readonly remainingMs: number }
  /** A phase is the loading of a store, or a measured run. Several may be in progress at once. */
  | {
      readonly type: "phase-start";
      readonly phase: number;
      readonly label: string;
      readonly isMeasured: boolean;
    }
  /** Sent about ten times a second. */
  | { readonly type: "phase-progress"; readonly phase: number; readonly progress: Progress }
  /**
   * A measured phase has a preliminary row, whose names may differ from those in the final result.
   */
  | { readonly type: "phase-end"; readonly phase: number; readonly row?: Row }
  /** The table of `choose` or `start` so far. It replaces the last one, and may be empty. */
  | { readonly type: "interim-table"; readonly lines: readonly string[] }
  /** A run has ended, or was read from the journal of an interrupted benchmark. */
  | { readonly type: "row"; readonly row: Row }
  /** Text that an engine has printed in its worker. */
  | { readonly type: "output"; readonly stream: "stdout" | "stderr"; readonly text: string };

export type Emit = (event: BenchEvent) => void;
