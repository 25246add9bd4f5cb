// Runs the trials of every benchmark. A trial is a sequence of one or more runs on one store.
//
//  1. The stopping rule decides whether another round of trials is needed.
//  2. Trials that are recorded in the journal are not run again.
//  3. Real-time trials run in the order of their round, so that each has exclusive use of the
//     machine. Only loads, and clusters that take turns, form batches that run at the same time.
//  4. Virtual-time trials run last and concurrently, because machine load does not affect them.
//  5. Under a deadline, a round begins only if it is expected to end in time. One that does not is
//     stopped, and counts for no store, because stores are compared round by round.
//  6. After an interrupt or a fatal error, the running trials end and no new trials start.

import type { Clock } from "../../engines/storage/machine.ts";
import { addEnvironmentHash } from "../../reports/analysis/provenance.ts";
import type { Environment, Row } from "../../reports/model/result.ts";
import { isVirtual } from "../targets.ts";
import type { BenchContext } from "./context.ts";
import type { ExecuteRun } from "./execute-run.ts";
import type { Journal, TrialKey } from "./journal/journal.ts";
import { emitPhases } from "./phase-events.ts";
import type { RunObserver } from "./run-observer.ts";
import { type Deadline, UNKNOWN_FRACTION } from "./time/deadline.ts";
import { type EstimatedRun, estimatePlanMs, probeEngineRates } from "./time/estimate.ts";
import { RemainingTime } from "./time/remaining-time.ts";
import { WorkMeter } from "./time/work-meter.ts";

export interface Trial {
  /** The trial's runs in order, for the time estimate; empty if they are unknown. */
  readonly runs: readonly EstimatedRun[];
  /** Identifies the trial in the journal. A trial without a key is never recorded. */
  readonly key?: TrialKey;
  /** The resources that the trial needs. A trial without a demand runs alone. */
  readonly demand?: Demand | undefined;
  execute(observer: RunObserver): AsyncIterable<Row>;
}

export interface Demand {
  /** Trials with the same group may run concurrently. */
  readonly group: string;
  /** The total size of the trial's data and caches. */
  readonly bytes: number;
  /** The size of its data, which a memory limit does not reduce. Default: 0. */
  readonly diskBytes?: number;
}

export interface TrialResult<T extends Trial = Trial> {
  readonly trial: T;
  readonly rows: readonly Row[];
  /** Whether the trial finished without an error or an interrupt. */
  readonly isComplete: boolean;
  /** The error with which the trial failed. */
  readonly error?: unknown;
}

export interface RoundProgress {
  /** The number of completed rounds. */
  readonly rounds: number;
  /** The mean duration of the completed rounds; 0 before the first. */
  readonly roundMs: number;
}

/** Returns the expected number of rounds that are still needed; 0 ends the schedule. */
export type StoppingRule = (done: RoundProgress) => number;

export function stopAfter(count: number): StoppingRule {
  return ({ rounds }) => count - rounds;
}

export interface Schedule<T extends Trial> {
  /** @param round the zero-based index of the round */
  planRound(round: number): readonly T[] | Promise<readonly T[]>;
  /** The name under which the result records the time of these rounds. Default: `trials`. */
  readonly stage?: string | undefined;
  /** Default: one round. */
  readonly rule?: StoppingRule;
  /** Called after each round, before the stopping rule, with the results in trial order. */
  readonly onRound?: (results: readonly TrialResult<T>[]) => void;
  /** Whether the error of a trial is fatal. By default the other trials continue. */
  readonly stopsAtError?: boolean;
  /** Default: no limit. */
  readonly deadline?: Deadline | undefined;
  /** The rounds that an answer needs, for advice on a deadline that was too short. Default: 1. */
  readonly roundsMin?: number;
}

export interface ScheduleOutcome<T extends Trial> {
  /** The results in round order. A trial that never started has no result. */
  readonly results: readonly TrialResult<T>[];
  /** The fatal error, if any, such as a failure to write the journal. */
  readonly failure?: unknown;
}

export interface SchedulerOptions extends Pick<BenchContext, "signal" | "emit" | "onState"> {
  readonly clock: Clock;
  /** Executes the short probe runs that estimate the speed of the engines, if any are wanted. */
  readonly probe: ExecuteRun | undefined;
  /** The number of concurrent trials in virtual time, at least 1. */
  readonly parallelSimulations: number;
  /** Returns the total bytes that concurrent trials may use. */
  readonly findCapacityBytes: () => number;
  /** Returns the total `diskBytes` of concurrent trials. Default: no limit. */
  readonly findDiskCapacityBytes?: () => number;
  /** The description of the machine, which is recorded in each row. Absent in a dry run. */
  readonly environment?: Environment | undefined;
  readonly journal?: Journal | undefined;
}

export class Scheduler {
  /** All rows produced or restored so far. These are the same objects that the journal holds. */
  readonly rows: Row[] = [];
  /** The time that the rounds of each stage have taken. */
  readonly #stagesMs = new Map<string, number>();
  #hasRestored = false;
  readonly #options: SchedulerOptions;
  readonly #meter: WorkMeter;

  constructor(options: SchedulerOptions) {
    this.#options = options;
    this.#meter = new WorkMeter(options.clock, options.parallelSimulations);
  }

  /** Undefined in a dry run. */
  get environment(): Environment | undefined {
    return this.#options.environment;
  }

  /** Returns whether the journal has this trial, in which case it is not run again. */
  isDone(key: TrialKey): boolean {
    return this.#options.journal?.find(key) !== undefined;
  }

  /** Estimates the duration of the runs. For a long plan, first probes the engines briefly. */
  async estimateMs(runs: readonly EstimatedRun[]): Promise<number> {
    const { signal, probe, emit } = this.#options;
    if (probe === undefined) return this.#meter.estimateMs(runs);
    const message = "running each engine briefly to estimate the total time";
    const onBegin = () => emit({ type: "warning", message });
    this.#meter.getRate = await probeEngineRates(runs, { signal, execute: probe, onBegin });
    return this.#meter.estimateMs(runs);
  }

  /** Estimates the duration of runs that execute one at a time, by the probes of `estimateMs`. */
  estimateAloneMs(runs: readonly EstimatedRun[]): number {
    return estimatePlanMs(runs, 1, this.#meter.getRate);
  }

  /** Starts the estimate of the remaining time, which covers all later schedules. */
  begin(totalMs: number, review = (remainingMs: number) => remainingMs): void {
    const { clock, emit } = this.#options;
    const remaining = new RemainingTime(clock, (event) => {
      emit({ ...event, remainingMs: review(event.remainingMs) });
    });
    this.#meter.begin(remaining, totalMs);
  }

  /** Rejects only if one of the schedule's callbacks fails. Only one schedule may run at a time. */
  async run<T extends Trial>(schedule: Schedule<T>): Promise<ScheduleOutcome<T>> {
    const { signal, clock } = this.#options;
    const { rule = stopAfter(1), stopsAtError = false, deadline, roundsMin = 1 } = schedule;
    const { stage = "trials" } = schedule;
    const results: TrialResult<T>[] = [];
    const startNs = clock.now();
    using expiry = deadline?.watch();
    const recordCut = (rounds: number) => {
      const spentMs = (clock.now() - startNs) / 1e6;
      const roundMs = spentMs / (rounds || UNKNOWN_FRACTION);
      deadline!.recordCut(deadline!.elapsedMs - spentMs + roundsMin * roundMs);
      return { results };
    };
    for (let rounds = 0; rounds === 0 || !signal.aborted; rounds++) {
      const roundMs = rounds === 0 ? 0 : (clock.now() - startNs) / 1e6 / rounds;
      const wanted = rule({ rounds, roundMs });
      if (wanted <= 0) break;
      const possible = deadline ? Math.floor(deadline.remainingMs / (roundMs || 1)) : wanted;
      if (possible < 1 || expiry?.signal.aborted) return recordCut(rounds);
      const stop = expiry ? AbortSignal.any([signal, expiry.signal]) : signal;
      const round = new Round(await schedule.planRound(rounds), stopsAtError, stop);
      this.#restore(round);
      this.#meter.beginRound({
        pending: round.listPending().flatMap(({ runs }) => runs),
        round: round.trials.flatMap(({ runs }) => runs),
        laterRounds: Math.min(wanted, possible) - 1,
        isFirst: rounds === 0,
      });
      const roundStartNs = clock.now();
      await this.#runRound(round);
      this.#stagesMs.set(
        stage,
        (this.#stagesMs.get(stage) ?? 0) + (clock.now() - roundStartNs) / 1e6,
      );
      if (expiry?.signal.aborted && !signal.aborted) return recordCut(rounds);
      results.push(...round.listResults());
      schedule.onRound?.(round.listResults());
      if (round.failures.length > 0) return { results, failure: round.failures[0] };
    }
    return { results };
  }

  /** Returns none after a resume, since the time of the restored rows is unknown. */
  listStages(): { name: string; ms: number }[] {
    if (this.#hasRestored) return [];
    return [...this.#stagesMs].map(([name, ms]) => ({ name, ms: Math.round(ms) }));
  }

  #restore<T extends Trial>(round: Round<T>): void {
    for (const trial of round.trials) {
      const rows = trial.key === undefined ? undefined : this.#options.journal?.find(trial.key);
      if (rows === undefined) continue;
      this.#hasRestored = true;
      for (const row of rows) this.#addRow(row);
      round.results.set(trial, { trial, rows, isComplete: true });
    }
  }

  async #runRound<T extends Trial>(round: Round<T>): Promise<void> {
    const { parallelSimulations, findCapacityBytes, findDiskCapacityBytes } = this.#options;
    const runBatches = async (batches: Iterable<readonly T[]>): Promise<void> => {
      for (const batch of batches) {
        if (round.signal.aborted || round.failures.length > 0) return;
        await Promise.all(batch.map((trial) => this.#runTrial(trial, round)));
      }
    };
    const pending = round.listPending();
    const real = pending.filter((trial) => !isInVirtualTime(trial));
    if (real.length > 0)
      await runBatches(formBatches(real, findCapacityBytes(), findDiskCapacityBytes?.()));
    // The loops share one iterator, so that each trial runs once.
    const virtual = pending.filter(isInVirtualTime).map((trial) => [trial]);
    const queue = virtual.values();
    await Promise.all(Array.from({ length: parallelSimulations }, () => runBatches(queue)));
  }

  /** Never rejects. */
  async #runTrial<T extends Trial>(trial: T, round: Round<T>): Promise<void> {
    const { emit, onState, environment } = this.#options;
    const { signal } = round;
    using progress = this.#meter.meterTrial(trial.runs, emitPhases(emit));
    const onOutput: RunObserver["onOutput"] = (stream, text) =>
      emit({ type: "output", stream, text });
    const observer = { signal, progress, onState, onOutput };
    const rows: Row[] = [];
    try {
      for await (const measured of trial.execute(observer)) {
        const row =
          environment === undefined ? measured : addEnvironmentHash(measured, environment);
        rows.push(row);
        this.#addRow(row);
      }
      const hasAllRows = rows.length > 0 && rows.length === trial.runs.length;
      const isComplete = !signal.aborted || (hasAllRows && rows.every((row) => !row.partial));
      round.results.set(trial, { trial, rows, isComplete });
      if (isComplete) this.#store(trial, rows, round);
    } catch (error) {
      round.results.set(trial, { trial, rows, isComplete: false, error });
      if (round.stopsAtError) round.failures.push(error);
    }
  }

  #store<T extends Trial>({ key }: T, rows: readonly Row[], round: Round<T>): void {
    const hasAllRows = typeof key === "string" ? rows.length > 0 : rows.length === key?.length;
    try {
      if (hasAllRows) this.#options.journal?.add(key!, rows);
    } catch (error) {
      round.failures.push(error);
    }
  }

  #addRow(row: Row): void {
    if (row.skipped !== undefined) return;
    this.rows.push(row);
    this.#options.emit({ type: "row", row });
  }
}

class Round<T extends Trial> {
  readonly trials: readonly T[];
  readonly stopsAtError: boolean;
  /** Aborts at an interrupt, or at the deadline. */
  readonly signal: AbortSignal;
  readonly results = new Map<T, TrialResult<T>>();
  readonly failures: unknown[] = [];

  constructor(trials: readonly T[], stopsAtError: boolean, signal: AbortSignal) {
    this.signal = signal;
    this.trials = trials;
    this.stopsAtError = stopsAtError;
  }

  listPending(): T[] {
    return this.trials.filter((trial) => !this.results.has(trial));
  }

  listResults(): TrialResult<T>[] {
    return this.trials.flatMap((trial) => this.results.get(trial) ?? []);
  }
}

function isInVirtualTime({ runs: [first] }: Trial): boolean {
  return first !== undefined && isVirtual(first);
}

/** Makes batches as large as the capacity allows, each at the position of its first trial. */
function formBatches<T extends Trial>(
  trials: readonly T[],
  capacityBytes: number,
  diskCapacityBytes = Number.POSITIVE_INFINITY,
): T[][] {
  const batches: { trials: T[]; group: string | undefined; bytes: number; diskBytes: number }[] =
    [];
  for (const trial of trials) {
    const { group, bytes = 0, diskBytes = 0 } = trial.demand ?? {};
    const batch = batches.find((each) => {
      if (group === undefined || each.group !== group) return false;
      return each.bytes + bytes <= capacityBytes && each.diskBytes + diskBytes <= diskCapacityBytes;
    });
    if (batch === undefined) batches.push({ trials: [trial], group, bytes, diskBytes });
    else {
      batch.trials.push(trial);
      batch.bytes += bytes;
      batch.diskBytes += diskBytes;
    }
  }
  return batches.map((batch) => batch.trials);
}
