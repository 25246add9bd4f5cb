// Measures runs that differ only in R and W on one cluster. A level belongs to a request, so the
// runs share the nodes, their records and their warm-up, and one workload continues through all.
//
//  1. The records are loaded, and a few rounds, which are discarded, warm up every setting.
//  2. In each round, each setting gets one slice of its operations. The order rotates, and
//     continues to do so in the next repeat.
//  3. After a slice the replicas catch up, so that the next setting inherits neither a backlog nor
//     stale reads. The slice is charged for that time, which a long run could not escape.
//  4. Between rounds, the other clusters of the batch have theirs, so that a change in the speed of
//     the machine affects all of them.
//  5. Every written key is read back, and the slices of each setting become one row.

import { sum } from "../../../engines/sum.ts";
import { formatCountWithNoun } from "../../../reports/format.ts";
import { hashJsonValue } from "../../../reports/model/digest.ts";
import type { Row } from "../../../reports/model/result.ts";
import { addNotes } from "../../../reports/model/row/row-notes.ts";
import { toRedactedJson } from "../../../reports/redaction/commands.ts";
import { replaceSecrets } from "../../../reports/redaction/secrets.ts";
import type { Workload, WorkloadClient } from "../../../workloads/workload.ts";
import { checkCompactions } from "../../measure/background-failure.ts";
import { divideOperations } from "../../measure/loops/loop.ts";
import { SILENT_PROGRESS } from "../../measure/progress.ts";
import { makeWorkload } from "../../measure/shared-workload.ts";
import type { MeasuredStore } from "../../measure/store.ts";
import type { PlannedRun, PlannedTrial } from "../../plan/planned-run.ts";
import { sumRounds, WARMUP } from "../../plan/rounds.ts";
import type { AnomalyCounts } from "../../staleness/anomaly-counts.ts";
import { formatProgressName } from "../../targets/row-names.ts";
import { type RunTarget, toSharedWorkload } from "../../targets/run-target.ts";
import { createStoreState, Execution, type StoreState } from "../measurement/execution.ts";
import type { PhaseSettings } from "../measurement/phase-settings.ts";
import { listUnreadNotes } from "../measurement/run-row.ts";
import { type RunObserver, stopAtExit } from "../run-observer.ts";
import { checkCrash } from "../verify/crash-check.ts";
import { chargeCatchUp, type MeasuredSlice, waitForCatchUp } from "./catch-up.ts";
import { poolRows } from "./pool-rows.ts";
import { countSliceOperations, type SliceLength } from "./timed-slices.ts";

type TrialInRounds = Required<Pick<PlannedTrial, "runs" | "rounds">>;

interface Setting {
  readonly run: PlannedRun;
  /** Undefined if the reads are not checked. */
  readonly counts: AnomalyCounts | undefined;
  readonly warmups: SliceLength[];
  readonly slices: MeasuredSlice[];
}

export function identifyCluster(runs: readonly PlannedRun[]): string {
  return hashJsonValue(toRedactedJson(replaceSecrets(runs))).slice(0, 10);
}

/**
 * Yields one row for each run, and closes the target. After an interrupt the rows are partial, and
 * there are none unless every run has had a slice.
 *
 * @param tempDir a folder for the files of the crash check, which is omitted without one
 */
export async function* executeInRounds(
  target: RunTarget,
  trial: TrialInRounds,
  given: RunObserver,
  tempDir?: string,
): AsyncGenerator<Row, void, undefined> {
  const observer = stopAtExit(given, target.exited);
  try {
    const storeState = createStoreState(target, trial.runs[0]!);
    const rows = await new SharedCluster(target, trial, observer, storeState).measure();
    target.exited?.throwIfAborted();
    yield* rows;
    // The cluster still has the settings of the last run.
    if (tempDir !== undefined)
      await checkCrash(trial.runs.slice(-1), { ...storeState, target, tempDir }, observer);
    target.exited?.throwIfAborted();
  } catch (error) {
    // An unplanned exit is the cause of any other error.
    throw target.exited?.reason ?? error;
  } finally {
    await target.close();
  }
}

class SharedCluster {
  readonly #target: RunTarget;
  readonly #observer: RunObserver;
  readonly #storeState: StoreState;
  readonly #rounds: number;
  readonly #settings: readonly Setting[];
  readonly #workload: Workload;
  readonly #clients: readonly WorkloadClient[];

  constructor(target: RunTarget, trial: TrialInRounds, observer: RunObserver, state: StoreState) {
    const oracle = target.checked?.oracle;
    const total = sumRounds(trial);
    this.#target = target;
    this.#observer = observer;
    this.#storeState = state;
    this.#rounds = trial.rounds;
    this.#settings = trial.runs.map((run) => {
      return { run, counts: oracle?.createCounts(), warmups: [], slices: [] };
    });
    this.#workload = makeWorkload(toSharedWorkload(total, oracle?.centres));
    this.#clients = Array.from({ length: total.clients }, (_, client) => {
      return this.#workload.runClient(client, total.clients);
    });
  }

  async measure(): Promise<Row[]> {
    const { progress, signal } = this.#observer;
    const { run } = this.#settings[0]!;
    // The name leaves out the levels, which change.
    const name = formatProgressName(this.#target.module, { hasLevels: false });
    const label = [`${name} ${this.#workload.name}`, run.progressNote].filter(Boolean).join(", ");
    const loading = { ...progress, begin: () => progress.begin(`${label}, loading`, false) };
    const first = this.#createExecution(run, this.#target, {
      ...this.#observer,
      progress: loading,
    });
    this.#target.checked?.oracle.reset();
    this.#target.checked?.oracle.countIn(undefined);
    await first.load();
    const store = this.#storeState.check.begin(await this.#target.open(run.durability));
    await this.#observer.timeShare?.nextTurn();
    const settings = formatCountWithNoun(this.#settings.length, "setting");
    progress.begin(`${label}, ${settings} in ${formatCountWithNoun(this.#rounds, "round")}`, true);
    await this.#warmUp(store);
    await this.#measureRounds(store);
    progress.end(undefined);
    if (this.#settings.some(({ slices }) => slices.length === 0)) return [];
    this.#target.exited?.throwIfAborted();
    await this.#observer.timeShare?.nextTurn();
    checkCompactions(store.stats());
    const unread = await first.readBack();
    const sampleCheck = await this.#storeState.check.end(this.#workload, signal.aborted);
    return this.#settings.map((setting) => {
      const execution = this.#select(setting);
      this.#target.checked?.oracle.countIn(setting.counts);
      const staleness = execution.computeStaleness(unread);
      const row = addNotes(
        { ...this.#poolSlices(setting), ...(staleness && { staleness }) },
        listUnreadNotes(staleness),
      );
      return { ...row, ...execution.evaluateChecks(row, sampleCheck, signal.aborted) };
    });
  }

  async #warmUp(store: MeasuredStore): Promise<void> {
    const { signal } = this.#observer;
    const { operations, seconds = 0 } = this.#settings[0]!.run.workload;
    const length = {
      ...(seconds > 0 && limitTime((1e9 * seconds) / WARMUP.parts)),
      operations: Math.ceil(operations / WARMUP.parts),
    };
    for (let i = 0; i < WARMUP.rounds * this.#settings.length && !signal.aborted; i++) {
      const setting = this.#settings[i % this.#settings.length]!;
      const phase = { ...length, runClients: this.#clients };
      setting.warmups.push(await this.#select(setting).measureSlice(store, phase));
      await waitForCatchUp(store, this.#target, signal);
    }
  }

  /** Returns the operations of the setting's slice in this round. */
  #countOperations({ run, warmups, slices }: Setting, round: number): number {
    const { operations, seconds = 0 } = run.workload;
    const share = divideOperations(operations, this.#rounds)[round]!;
    if (seconds === 0) return share;
    const measured = slices.map(({ row }) => row);
    const fitting = countSliceOperations(1e9 * seconds, this.#rounds, warmups, measured);
    const timed = Math.max(fitting, this.#clients.length);
    return operations > 0 ? Math.min(share, timed) : timed;
  }

  async #measureRounds(store: MeasuredStore): Promise<void> {
    const { progress, signal, timeShare } = this.#observer;
    const { length } = this.#settings;
    const earlierRounds = (this.#settings[0]!.run.repeat - 1) * this.#rounds;
    const measured = { finished: 0, elapsedNs: 0 };
    const expected = sum(this.#settings, (setting) => {
      const { operations, seconds } = setting.run.workload;
      return seconds ? this.#rounds * this.#countOperations(setting, 0) : operations;
    });
    for (let round = 0; round < this.#rounds && !signal.aborted; round++) {
      await timeShare?.nextTurn();
      for (let i = 0; i < length && !signal.aborted; i++) {
        const setting = this.#settings[(earlierRounds + round + i) % length]!;
        const slice = await this.#measureSlice(store, setting, {
          ...shareOperations(this.#countOperations(setting, round)),
          maxSeconds: Number.POSITIVE_INFINITY,
          runClients: this.#clients,
          onProgress: (now) => {
            const finished = measured.finished + now.finished;
            const elapsedNs = measured.elapsedNs + now.elapsedNs;
            progress.update({
              finished,
              total: Math.max(expected, finished),
              elapsedNs,
              opsPerSec: (1e9 * finished) / (elapsedNs || 1),
            });
          },
        });
        measured.finished += slice.operations;
        measured.elapsedNs += slice.elapsedNs;
      }
    }
  }

  async #measureSlice(store: MeasuredStore, setting: Setting, phase: PhaseSettings): Promise<Row> {
    const oracle = this.#target.checked?.oracle;
    const execution = this.#select(setting);
    const roundTripNs = 2e6 * setting.run.cluster!.wanMs;
    // In a long run, there are always writes on their way to distant replicas.
    if (roundTripNs > 0 && this.#rounds > 1)
      await execution.measureSlice(store, { ...limitTime(roundTripNs), runClients: this.#clients });
    oracle?.countIn(setting.counts);
    const row = await execution.measureSlice(store, phase);
    oracle?.countIn(undefined);
    const busyNs = await waitForCatchUp(store, this.#target, this.#observer.signal);
    if (row.operations > 0) setting.slices.push(chargeCatchUp(row, busyNs, roundTripNs));
    return row;
  }

  /** Gives the cluster the R and W of a setting. */
  #select({ run }: Setting): Execution {
    const module = { ...this.#target.module, ...this.#target.switchQuorum!(run) };
    const observer = { ...this.#observer, progress: SILENT_PROGRESS };
    return this.#createExecution(run, { ...this.#target, module }, observer);
  }

  #createExecution(run: PlannedRun, target: RunTarget, observer: RunObserver): Execution {
    return new Execution(run, observer, target, this.#storeState, this.#workload);
  }

  #poolSlices(setting: Setting): Row {
    const cluster = identifyCluster(this.#settings.map(({ run }) => run));
    const peers = [...(this.#observer.timeShare?.peers ?? [cluster])].sort();
    const slices = setting.slices.map(({ row: _, ...slice }) => slice);
    const pooled = poolRows(setting.slices.map(({ row }) => row));
    return {
      ...pooled,
      partial: pooled.partial || slices.length < this.#rounds,
      rounds: { cluster, batch: hashJsonValue(peers).slice(0, 10), slices },
    };
  }
}

/**
 * All clients stay busy until the end. With equal quotas, the last ones would have the cluster to
 * themselves, which in a short slice makes the weak levels look faster than in a long run.
 */
function shareOperations(operations: number): PhaseSettings {
  let left = operations;
  return { operations, take: () => (left-- > 0 ? 1 : 0) };
}

/** The time limit is checked at heartbeats, which may come slightly early. */
function limitTime(ns: number): PhaseSettings {
  return { operations: 0, heartbeatNs: ns, maxSeconds: ns / 2e9 };
}
