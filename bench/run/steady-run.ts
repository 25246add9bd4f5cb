// Makes a run of a few seconds stand for a long one, in `choose` and `start`.
//
//  1. The warm-up lasts until the rate is steady (measure/warmup.ts).
//  2. The measurement follows without a wait for compactions, so they overlap it as in real use.
//  3. Disturbed slices do not count for the rate (measure/disturbance.ts).
//  4. The run is charged for the work that it has postponed, but not for a backlog that any run
//     ends with, however long it is.

import type { Engine } from "../../engines/engine.ts";
import type { Row } from "../../reports/model/result.ts";
import type { RunOptions } from "../measure/phase.ts";
import { chargePostponedWork } from "../measure/postponed-work.ts";
import { countWrites, type Settling } from "../measure/result.ts";
import type { MeasuredOutcome } from "../measure/shared-workload.ts";
import { WarmupCheck } from "../measure/warmup.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { RunObserver } from "./run-observer.ts";
import { getDrainableDebtBytes } from "./until-idle.ts";

const HEARTBEAT_NS = { warmup: 3e7, measured: 5e7 };
const FIRST_PHASE_NS = 2e7;

export type PhaseSettings = Pick<
  RunOptions,
  "maxSeconds" | "heartbeatNs" | "onHeartbeat" | "onStart"
>;
export type Measure = (settings: PhaseSettings) => Promise<MeasuredOutcome>;

export class SteadyRun {
  /** What the row records about the warm-up and the slices. */
  readonly fields: Pick<Row, "timedWarmup" | "slices"> = {};
  readonly #run: PlannedRun;
  readonly #store: Pick<Engine, "stats" | "supports">;
  readonly #observer: Pick<RunObserver, "slices" | "watch">;
  /** The compaction debt during the measured part, if the engine writes and reports it. */
  readonly #debts: number[] = [];
  #warmupWrites = 0;
  #writes = 0;
  /** Whether the engine has been without a background task, and whether it has one now. */
  #tasks = { wasIdle: false, isOpen: false };

  constructor(
    run: PlannedRun,
    store: Pick<Engine, "stats" | "supports">,
    observer: Pick<RunObserver, "slices" | "watch">,
  ) {
    this.#run = run;
    this.#store = store;
    this.#observer = observer;
  }

  /** Each of several load generators sees only its own operations, and cannot pause the others. */
  get #hasOneGenerator(): boolean {
    return this.#run.cores === undefined;
  }

  async warmUp(measure: Measure, isNewProcess: boolean): Promise<void> {
    const { workload, offer } = this.#run;
    const check = new WarmupCheck(workload.records, isNewProcess);
    // At a fixed rate, the rate is steady long before the latencies are.
    const isChecked = offer.kind === "closed" && this.#hasOneGenerator;
    const onHeartbeat: PhaseSettings["onHeartbeat"] = (counts) => {
      if (check.isLongEnough) this.#sampleTasks();
      return check.add(counts);
    };
    const checked = isChecked && { heartbeatNs: HEARTBEAT_NS.warmup, onHeartbeat };
    // V8 discards code that was compiled for a single phase, or before any phase had ended.
    const first = await measure({ maxSeconds: FIRST_PHASE_NS / 1e9, heartbeatNs: FIRST_PHASE_NS });
    const outcome = await measure({ maxSeconds: workload.warmupSeconds!, ...checked });
    this.#warmupWrites = countWrites(first) + countWrites(outcome);
    const steady = check.isLongEnough && { steady: check.wasSteady };
    this.fields.timedWarmup = { ms: (first.elapsedNs + outcome.elapsedNs) / 1e6, ...steady };
  }

  async measure(measure: Measure): Promise<MeasuredOutcome> {
    const outcome = await this.#measureInSlices(measure);
    this.#writes = countWrites(outcome);
    return outcome;
  }

  get hasOnlyRead(): boolean {
    return this.#writes + this.#warmupWrites === 0;
  }

  async #measureInSlices(measure: Measure): Promise<MeasuredOutcome> {
    if (!this.#hasOneGenerator) return measure({});
    const { slices } = this.#observer;
    await slices?.prepare(this.#run.allowsShortSlices === true, this.#warmupWrites > 0);
    const outcome = await measure({
      heartbeatNs: HEARTBEAT_NS.measured,
      onStart: (countOperations) => slices?.begin(countOperations),
      onHeartbeat: ({ writes }) => {
        if (writes + this.#warmupWrites > 0) this.#sampleDebt();
        return false;
      },
    });
    const { operationNs, ...counts } = slices?.end(outcome.elapsedNs) ?? { count: 0, dropped: 0 };
    if (counts.count === 0 || outcome.loop.kind === "open") return outcome;
    this.fields.slices = counts;
    if (operationNs === undefined) return outcome;
    return { ...outcome, rateNs: Math.round(operationNs * outcome.operations) };
  }

  /** Returns the part of the work after the run that the run is charged for. */
  charge(settling: Settling | undefined, elapsedNs: number): Settling | undefined {
    const share = this.#writes === 0 ? 0 : this.#writes / (this.#writes + this.#warmupWrites);
    // An engine without a debt keeps up if the task that it is busy with has followed a rest.
    const { wasIdle, isOpen } = this.#tasks;
    const debts = this.#debts.length === 0 && wasIdle && isOpen ? [0] : this.#debts;
    return settling && chargePostponedWork(settling, share, elapsedNs, debts);
  }

  #sampleDebt(): void {
    const bytes = getDrainableDebtBytes(this.#store);
    if (bytes !== undefined) this.#debts.push(bytes);
    this.#sampleTasks();
  }

  #sampleTasks(): void {
    const isOpen = this.#observer.watch?.hasOpenWork === true;
    this.#tasks = { wasIdle: this.#tasks.wasIdle || !isOpen, isOpen };
  }
}
