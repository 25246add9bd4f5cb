// Warms up a run, measures it, and charges it for the work that it has postponed.
//
//  1. A warm-up that is limited by time is a phase of its own. On an aged store it may end as
//     soon as the rate is steady (measure/steadiness/warmup.ts).
//  2. The measurement follows without a wait for compactions, so they overlap it as in real use.
//  3. The run is charged for the backlog that it has added, but not for one that any run ends with,
//     however long it is.

import type { Engine } from "../../../engines/engine.ts";
import type { Row } from "../../../reports/model/result.ts";
import { OperationKind, type Workload } from "../../../workloads/workload.ts";
import { chargePostponedWork } from "../../measure/costs/postponed-work.ts";
import { countWrites, type Settling } from "../../measure/result.ts";
import type { MeasuredOutcome } from "../../measure/shared-workload.ts";
import { WarmupCheck } from "../../measure/steadiness/warmup.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { RunObserver } from "../run-observer.ts";
import { getDrainableDebtBytes } from "../stores/until-idle.ts";
import { type PhaseSettings, splitOperations } from "./phase-settings.ts";

/** A trial on an aged store may last only a few of these. */
const HEARTBEAT_NS = { warmup: 3e7, measured: 5e7 };
const FIRST_PHASE_NS = 2e7;

/** Runs one phase of the run's workload. The settings override those of the run. */
export type Measure = (settings: PhaseSettings) => Promise<MeasuredOutcome>;

interface MeasurementParts {
  readonly workload: Workload;
  readonly store: Pick<Engine, "stats" | "supports">;
  readonly observer: Pick<RunObserver, "interleave" | "watch" | "settle">;
  /** Whether this is the first run of its process. */
  readonly isFirst: boolean;
}

export class Measurement {
  /** The row gets these fields. */
  readonly fields: Pick<Row, "timedWarmup" | "slices"> = {};
  readonly #run: PlannedRun;
  readonly #parts: MeasurementParts;
  #settings: PhaseSettings;
  /** The compaction debt during the measured part, if the engine writes and reports it. */
  #debts: number[] = [];
  #warmupWrites = 0;
  #writes = 0;
  /** Whether the engine has been without a background task, and whether it has one now. */
  #tasks = { wasIdle: false, isOpen: false };

  constructor(run: PlannedRun, parts: MeasurementParts) {
    this.#run = run;
    this.#parts = parts;
    // An aged store may lack a key, since a kill has ended its last trial.
    this.#settings = run.isAged
      ? { notFoundFails: false, toleratesPauses: true, heartbeatNs: HEARTBEAT_NS.measured }
      : {};
  }

  get hasWritten(): boolean {
    return this.#writes + this.#warmupWrites > 0;
  }

  /** Each of several load generators sees only its own operations. */
  get #hasOneGenerator(): boolean {
    return this.#run.cores === undefined;
  }

  get #mayWrite(): boolean {
    const { read, scan } = OperationKind;
    return this.#parts.workload.kinds.some((kind) => kind !== read && kind !== scan);
  }

  async warmUp(measurePhase: Measure): Promise<void> {
    const { workload, clients, offer, isAged } = this.#run;
    const { warmupSeconds: maxSeconds = 0, warmupOperations } = workload;
    if (maxSeconds === 0 || (warmupOperations === 0 && !isAged)) return;
    // The measured phase keeps these clients, so that it does not repeat their operations.
    const createClient = (_: unknown, i: number) => this.#parts.workload.runClient(i, clients);
    const runClients = Array.from({ length: clients }, createClient);
    this.#settings = { ...this.#settings, runClients, warmupOperations: 0 };
    let ms = 0;
    const measure = async (own: PhaseSettings): Promise<void> => {
      const outcome = await measurePhase({ ...this.#settings, ...own });
      this.#warmupWrites += countWrites(outcome);
      ms += outcome.elapsedNs / 1e6;
    };
    // At a fixed rate, the rate is steady long before the latencies are.
    const mayEndEarly = isAged && offer.kind === "closed" && this.#hasOneGenerator;
    const check = mayEndEarly ? new WarmupCheck(this.#parts.isFirst) : undefined;
    // V8 discards code that was compiled for a single phase, or before any phase had ended.
    if (isAged) await measure({ maxSeconds: FIRST_PHASE_NS / 1e9, heartbeatNs: FIRST_PHASE_NS });
    const onHeartbeat: PhaseSettings["onHeartbeat"] = (counts) => {
      if (check!.isLongEnough) this.#sampleTasks();
      return check!.add(counts);
    };
    await measure({ maxSeconds, ...(check && { heartbeatNs: HEARTBEAT_NS.warmup, onHeartbeat }) });
    this.fields.timedWarmup = { ms, ...(check?.isLongEnough && { steady: check.wasSteady }) };
  }

  /** @param onWarmedUp called when a warm-up within the measured phase has ended */
  async measure(measurePhase: Measure, onWarmedUp: () => void): Promise<MeasuredOutcome> {
    const { interleave, settle } = this.#parts.observer;
    const counts = splitOperations(this.#run.workload, this.#parts.workload);
    const { warmupOperations = counts.warmupOperations } = this.#settings;
    const isFollowed = settle !== undefined && this.#hasOneGenerator;
    const sampleDebt = () => {
      if (isFollowed && this.#mayWrite) this.#sampleDebt();
      return false;
    };
    const measure = (onStart?: PhaseSettings["onStart"]) => {
      const start: PhaseSettings["onStart"] = (countOperations) => {
        this.#debts = [];
        if (warmupOperations > 0) onWarmedUp();
        onStart?.(countOperations);
      };
      const following = isFollowed && { onStart: start, onHeartbeat: sampleDebt };
      return measurePhase({ ...this.#settings, ...following });
    };
    const length = {
      ns: 1e9 * (this.#run.workload.seconds ?? Number.POSITIVE_INFINITY),
      operations: counts.operations || Number.POSITIVE_INFINITY,
    };
    const sliced = await interleave?.(measure, { length, isWriting: this.#mayWrite });
    if (sliced?.slices !== undefined) this.fields.slices = sliced.slices;
    const outcome = sliced?.outcome ?? (await measure());
    if (outcome.failure === undefined) sampleDebt();
    this.#writes = countWrites(outcome);
    this.#warmupWrites += (this.#writes * outcome.warmup.operations) / outcome.operations || 0;
    return outcome;
  }

  /** Returns the part of the work after the run that the run is charged for. */
  charge(settling: Settling, elapsedNs: number): Settling {
    // The puts of a concurrent writer are not counted, but all of them belong to the run.
    const share = this.hasWritten ? this.#writes / (this.#writes + this.#warmupWrites) : 1;
    // An engine without a debt keeps up if the task that it is busy with has followed a rest.
    const { wasIdle, isOpen } = this.#tasks;
    const debts = this.#debts.length === 0 && wasIdle && isOpen ? [0, 0] : this.#debts;
    return chargePostponedWork(settling, share, elapsedNs, debts);
  }

  #sampleDebt(): void {
    const bytes = getDrainableDebtBytes(this.#parts.store);
    if (bytes !== undefined) this.#debts.push(bytes);
    this.#sampleTasks();
  }

  #sampleTasks(): void {
    const isOpen = this.#parts.observer.watch?.hasOpenWork === true;
    this.#tasks = { wasIdle: this.#tasks.wasIdle || !isOpen, isOpen };
  }
}
