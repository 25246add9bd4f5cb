// Makes a run of a few seconds stand for a long one, in `choose` and `start`.
//
//  1. The warm-up lasts until the rate is steady (measure/steadiness/warmup.ts).
//  2. The measurement follows without a wait for compactions, so they overlap it as in real use.
//  3. Short time slices have an unpaused stretch in their middle, which does not count for the
//     rate. The method compares it and the warm-up with the slices
//     (reports/analysis/slice-agreement.ts).
//  4. The run is charged for the work that it has postponed, but not for a backlog that any run
//     ends with, however long it is.

import type { Engine } from "../../../engines/engine.ts";
import { isNativeEngine, mayWriteInMap } from "../../../engines/registry.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { Workload } from "../../../workloads/workload.ts";
import { chargePostponedWork } from "../../measure/costs/postponed-work.ts";
import { countWrites, type Settling } from "../../measure/result.ts";
import type { MeasuredOutcome } from "../../measure/shared-workload.ts";
import { WarmupCheck } from "../../measure/steadiness/warmup.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { RunObserver } from "../run-observer.ts";
import { MiddleStretch } from "../slices/middle-stretch.ts";
import { computeOpsPerSec } from "../slices/unpaused-check.ts";
import { getDrainableDebtBytes } from "../stores/until-idle.ts";
import type { Measure, Measurement, PhaseSettings } from "./measurement.ts";

const HEARTBEAT_NS = { warmup: 3e7, measured: 5e7 };
const FIRST_PHASE_NS = 2e7;

interface SteadyRunParts {
  readonly workload: Workload;
  readonly getStore: () => Pick<Engine, "stats" | "supports">;
  readonly observer: Pick<RunObserver, "slices" | "watch">;
  /** Whether this is the first run of its process. */
  readonly isFirst: boolean;
  readonly followsWrites?: boolean | undefined;
}

export class SteadyRun implements Measurement {
  readonly fields: Pick<Row, "timedWarmup" | "slices"> = {};
  readonly #run: PlannedRun;
  readonly #parts: SteadyRunParts;
  /** A key may be missing, since a kill has ended the last trial. */
  #settings: PhaseSettings = { notFoundFails: false, toleratesPauses: true };
  /** The compaction debt during the measured part, if the engine writes and reports it. */
  readonly #debts: number[] = [];
  #warmupOpsPerSec: number | undefined;
  #warmupWrites = 0;
  #writes = 0;
  /** Whether the engine has been without a background task, and whether it has one now. */
  #tasks = { wasIdle: false, isOpen: false };

  constructor(run: PlannedRun, parts: SteadyRunParts) {
    this.#run = run;
    this.#parts = parts;
  }

  /** Each earlier run has waited for its own work. */
  get skipsSettlingBefore(): boolean {
    return !this.#parts.isFirst;
  }

  get skipsSettlingAfter(): boolean {
    return this.#writes + this.#warmupWrites === 0;
  }

  /** Each of several load generators sees only its own operations, and cannot pause the others. */
  get #hasOneGenerator(): boolean {
    return this.#run.cores === undefined;
  }

  /** The phases of a trace differ in speed, so no part of it could check the others. */
  get #isSliced(): boolean {
    const { allowsShortSlices = false, workload } = this.#run;
    const isShared = this.#parts.observer.slices?.isAlone === false;
    return isShared && allowsShortSlices && workload.trace === undefined;
  }

  async warmUp(measurePhase: Measure): Promise<void> {
    const { workload, offer, clients } = this.#run;
    if (!workload.warmupSeconds) return;
    const createClient = (_: unknown, i: number) => this.#parts.workload.runClient(i, clients);
    this.#settings = {
      ...this.#settings,
      runClients: Array.from({ length: clients }, createClient),
    };
    const measure: Measure = (own) => measurePhase({ ...this.#settings, ...own });
    const check = new WarmupCheck({
      records: workload.records,
      cachedRecords: this.#run.cacheBytes / workload.valueBytes,
      limitNs: 1e9 * workload.warmupSeconds,
      isNewProcess: this.#parts.isFirst,
      isNative: isNativeEngine(this.#run.engine),
      isWarmForWrites: this.#parts.followsWrites === true && !mayWriteInMap(this.#run.engine),
    });
    // At a fixed rate, the rate is steady long before the latencies are.
    const isChecked = offer.kind === "closed" && this.#hasOneGenerator;
    const onHeartbeat: PhaseSettings["onHeartbeat"] = (counts) => {
      if (check.isLongEnough) this.#sampleTasks();
      return check.add(counts);
    };
    // V8 discards code that was compiled for a single phase, or before any phase had ended.
    const first = await measure({ maxSeconds: FIRST_PHASE_NS / 1e9, heartbeatNs: FIRST_PHASE_NS });
    const outcome = await measure({
      maxSeconds: workload.warmupSeconds,
      ...(isChecked && { heartbeatNs: HEARTBEAT_NS.warmup, onHeartbeat }),
    });
    this.#warmupWrites = countWrites(first) + countWrites(outcome);
    this.#warmupOpsPerSec = check.finalOpsPerSec;
    const steady = check.isLongEnough && { steady: check.wasSteady };
    this.fields.timedWarmup = { ms: (first.elapsedNs + outcome.elapsedNs) / 1e6, ...steady };
  }

  async measure(measurePhase: Measure): Promise<MeasuredOutcome> {
    const measure: Measure = (own) => measurePhase({ ...this.#settings, ...own });
    const outcome = await (this.#hasOneGenerator ? this.#measureInSlices(measure) : measure({}));
    this.#writes = countWrites(outcome);
    return outcome;
  }

  async #measureInSlices(measure: Measure): Promise<MeasuredOutcome> {
    const { slices } = this.#parts.observer;
    const sampling: PhaseSettings = {
      heartbeatNs: HEARTBEAT_NS.measured,
      onHeartbeat: ({ writes }) => {
        if (writes + this.#warmupWrites > 0) this.#sampleDebt();
        return false;
      },
    };
    if (!this.#isSliced) return measure(sampling);
    await slices!.prepare(true, this.#warmupWrites > 0);
    const stretch = new MiddleStretch(this.#run.workload.seconds!, this.#run.repeat);
    const outcome = await measure({
      ...sampling,
      maxSeconds: stretch.totalSeconds,
      onStart: (count) => slices!.begin(count, stretch),
    });
    this.fields.slices = { count: slices!.end(), dropped: 0 };
    const { elapsedNs: ns, operations } = outcome;
    const parts = stretch.end({ ns, operations });
    if (parts === undefined) return outcome;
    const slicedOpsPerSec = computeOpsPerSec(parts.sliced);
    const unpausedOpsPerSec = computeOpsPerSec(parts.unpaused);
    const warmup = this.#warmupOpsPerSec && { warmupOpsPerSec: this.#warmupOpsPerSec };
    Object.assign(this.fields.slices, { slicedOpsPerSec, unpausedOpsPerSec, ...warmup });
    return { ...outcome, rateNs: Math.round((1e9 * operations) / slicedOpsPerSec) };
  }

  charge(settling: Settling | undefined, elapsedNs: number): Settling | undefined {
    const share = this.#writes === 0 ? 0 : this.#writes / (this.#writes + this.#warmupWrites);
    // An engine without a debt keeps up if the task that it is busy with has followed a rest.
    const { wasIdle, isOpen } = this.#tasks;
    const debts = this.#debts.length === 0 && wasIdle && isOpen ? [0] : this.#debts;
    return settling && chargePostponedWork(settling, share, elapsedNs, debts);
  }

  #sampleDebt(): void {
    const bytes = getDrainableDebtBytes(this.#parts.getStore());
    if (bytes !== undefined) this.#debts.push(bytes);
    this.#sampleTasks();
  }

  #sampleTasks(): void {
    const isOpen = this.#parts.observer.watch?.hasOpenWork === true;
    this.#tasks = { wasIdle: this.#tasks.wasIdle || !isOpen, isOpen };
  }
}
