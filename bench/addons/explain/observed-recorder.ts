// Passes the operations of a profiled run to its observer. This is a subclass, and not a check in
// `Recorder.record`, so that a measured run executes no instruction for it.

import type { OperationKind } from "../../../workloads/workload.ts";
import { Recorder, type RecorderOptions } from "../../measure/record/recorder.ts";
import { Outcome } from "../../measure/target.ts";

interface OperationObserver {
  /** Called for each successful operation, in the warm-up too. */
  onOperation(intendedNs: number, sentNs: number, doneNs: number, kind: OperationKind): void;
}

export class ObservedRecorder extends Recorder {
  readonly #observer: OperationObserver;

  constructor(observer: OperationObserver, options: RecorderOptions) {
    super(options);
    this.#observer = observer;
  }

  override record(
    kind: OperationKind,
    outcome: Outcome,
    intendedNs: number,
    sentNs: number,
    doneNs: number,
  ): void {
    super.record(kind, outcome, intendedNs, sentNs, doneNs);
    if (outcome < Outcome.error) this.#observer.onOperation(intendedNs, sentNs, doneNs, kind);
  }
}
