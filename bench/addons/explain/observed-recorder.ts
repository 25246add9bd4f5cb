// Passes the operations of a profiled run to its observer. This is a subclass, and not a check in
// `Recorder.record`, so that a measured run executes no instruction for it.

import type { OperationKind } from "../../../workloads/workload.ts";
import { Recorder, type RecorderOptions } from "../../measure/record/recorder.ts";
import type { MeasurementObserver } from "../../measure/record/watch.ts";
import { Outcome } from "../../measure/target.ts";

export function createRecorder(
  observer: MeasurementObserver | undefined,
  options: RecorderOptions,
): Recorder {
  const isObserved = observer !== undefined && options.latency;
  return isObserved ? new ObservedRecorder(observer, options) : new Recorder(options);
}

class ObservedRecorder extends Recorder {
  readonly #observer: MeasurementObserver;

  constructor(observer: MeasurementObserver, options: RecorderOptions) {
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
