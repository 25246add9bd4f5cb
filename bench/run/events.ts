// The events of a benchmark. Everything that the command line prints while it measures comes from
// them, and `onEvent` of the library receives the same ones.

import type { Row } from "../../reports/model/result.ts";
import type { Progress } from "../measure/progress.ts";

/** Later releases may add types of events, and fields. The wording of messages may change. */
export type BenchEvent =
  /** Something that the user should know, but that does not stop the benchmark. */
  | { readonly type: "warning"; readonly message: string }
  /** A line about the plan, or about work that is left out. */
  | { readonly type: "info"; readonly message: string }
  /** Measuring begins. The number of runs that are left is absent if the results decide it. */
  | { readonly type: "plan"; readonly runCount?: number }
  /** The time until the end of the whole benchmark. */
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
  /** A measured phase has a preliminary row, which may lack the names that the result gives it. */
  | { readonly type: "phase-end"; readonly phase: number; readonly row?: Row }
  /** A run has ended, or was read from the journal of an interrupted benchmark. */
  | { readonly type: "row"; readonly row: Row }
  /** Text that an engine has printed in its worker. */
  | { readonly type: "output"; readonly stream: "stdout" | "stderr"; readonly text: string };

export type Emit = (event: BenchEvent) => void;
