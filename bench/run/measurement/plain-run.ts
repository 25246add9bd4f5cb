// Measures a run in one phase, and charges it for all postponed work. The phase includes the
// warm-up, unless that is limited by time.

import type { Row } from "../../../reports/model/result.ts";
import { OperationKind, type Workload } from "../../../workloads/workload.ts";
import type { Settling } from "../../measure/result.ts";
import type { MeasuredOutcome } from "../../measure/shared-workload.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { RunSlices } from "../run-observer.ts";
import { computeOpsPerSec, UnpausedCheck } from "../slices/unpaused-check.ts";
import type { Measure, Measurement, PhaseSettings } from "./measurement.ts";
import { splitOperations } from "./phase-settings.ts";

export class PlainRun implements Measurement {
  readonly fields: Pick<Row, "timedWarmup" | "slices"> = {};
  readonly skipsSettlingBefore: boolean;
  readonly skipsSettlingAfter: boolean;
  readonly #run: PlannedRun;
  readonly #workload: Workload;
  readonly #slices: RunSlices | undefined;
  #settings: PhaseSettings = {};

  /** @param next the following run, which may need to start with compactions in progress */
  constructor(
    run: PlannedRun,
    next: PlannedRun | undefined,
    workload: Workload,
    slices: RunSlices | undefined,
  ) {
    this.skipsSettlingBefore = run.isUnsettled === true;
    this.skipsSettlingAfter = next?.isUnsettled === true;
    this.#run = run;
    this.#workload = workload;
    this.#slices = slices;
  }

  async warmUp(measure: Measure): Promise<void> {
    const { workload, clients } = this.#run;
    if (workload.warmupSeconds === undefined || workload.warmupOperations === 0) return;
    // The measured phase keeps these clients, so that it does not repeat their operations.
    const runClients = Array.from({ length: clients }, (_, i) =>
      this.#workload.runClient(i, clients),
    );
    this.#settings = { runClients, warmupOperations: 0 };
    const outcome = await measure({ ...this.#settings, maxSeconds: workload.warmupSeconds });
    this.fields.timedWarmup = { ms: outcome.elapsedNs / 1e6 };
  }

  async measure(measurePhase: Measure): Promise<MeasuredOutcome> {
    const measure: Measure = (own) => measurePhase({ ...this.#settings, ...own });
    const slices = this.#slices;
    if (slices === undefined || slices.isAlone) return measure({});
    const { workload, allowsShortSlices = false } = this.#run;
    const { read, scan } = OperationKind;
    const isWriting = this.#workload.kinds.some((kind) => kind !== read && kind !== scan);
    await slices.prepare(allowsShortSlices, isWriting);
    const length = {
      ns: 1e9 * (workload.seconds ?? Number.POSITIVE_INFINITY),
      operations: splitOperations(workload, this.#workload).operations || Number.POSITIVE_INFINITY,
    };
    const longKind = isWriting ? "writing" : "reading";
    const check = new UnpausedCheck(length, allowsShortSlices ? "short" : longKind);
    const outcome = await measure({ onStart: (count) => slices.begin(count, check) });
    const count = slices.end();
    if (count < 2) return outcome;
    const { elapsedNs: ns, operations } = outcome;
    const { sliced, unpaused, isContradicted } = check.end({ ns, operations });
    if (Math.min(sliced.operations, sliced.ns, unpaused.ns) <= 0) return outcome;
    const slicedOpsPerSec = computeOpsPerSec(sliced);
    const rates = { slicedOpsPerSec, unpausedOpsPerSec: computeOpsPerSec(unpaused) };
    this.fields.slices = { count, dropped: 0, ...rates };
    if (isContradicted) this.fields.slices.contradicted = true;
    return outcome;
  }

  charge(settling: Settling | undefined): Settling | undefined {
    return settling;
  }
}
