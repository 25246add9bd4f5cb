// Executes the phases of ageing on one store, in the process of their trial. Each phase is a plain
// run, which this file surrounds with its condition: a restart, a wait or a snapshot.
//
// A phase that reaches its limit of time or disk space stops, and the next one begins. Its store
// then holds other data than the stores of other engines, which its later rows record.

import type { Engine } from "../../../engines/engine.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { AgeingStop } from "../../../reports/model/row/ageing.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import type { AgeingWorkload } from "../../../workloads/ageing/ageing-workload.ts";
import { findAgeingPhase, IDLE_SECONDS } from "../../../workloads/ageing/phases.ts";
import { makeWorkload } from "../../measure/shared-workload.ts";
import { sleep } from "../../measure/time/timer.ts";
import type { KeptFolder, PlannedRun } from "../../plan/planned-run.ts";
import { type RunTarget, toSharedWorkload } from "../../targets/run-target.ts";
import { createStoreState, Execution, type StoreState } from "../measurement/execution.ts";
import type { RunObserver } from "../run-observer.ts";
import { SpaceCheck } from "../verify/space-check.ts";
import { checkRecords, checkSnapshot, drawWrite, readChecksums, type Writes } from "./checks.ts";
import { limitDiskUse } from "./limits.ts";
import {
  type AgeingHistory,
  addReopening,
  readHistory,
  reopenStore,
  saveHistory,
  writeBeforeKill,
} from "./restart.ts";

/** Yields one row for each run, and closes the store, unless the process kills itself first. */
export async function* executeAgeingPhases(
  target: RunTarget,
  runs: readonly PlannedRun[],
  observer: RunObserver,
  kept: KeptFolder,
): AsyncGenerator<Row, void, undefined> {
  try {
    const store = new AgeingStore(target, runs, observer, kept);
    for (const run of runs.slice(store.history.counts.length)) {
      const row = observer.signal.aborted ? undefined : await store.execute(run);
      if (row === undefined) return;
      yield row;
      if (store.failure !== undefined) throw store.failure;
    }
  } finally {
    await target.close();
  }
}

function buildWorkload(run: PlannedRun): AgeingWorkload {
  return makeWorkload(toSharedWorkload(run)) as AgeingWorkload;
}

function addCheck(row: Row, name: "results" | "durability", check: RowCheck): Row {
  const isKept = name === "results" && row.checks?.results?.verdict === "failed";
  return isKept ? row : { ...row, checks: { ...row.checks, [name]: check } };
}

class AgeingStore {
  readonly history: AgeingHistory;
  /** The fatal error that has ended the last run, if its row is kept. */
  failure: unknown;
  readonly #target: RunTarget;
  readonly #runs: readonly PlannedRun[];
  readonly #observer: RunObserver;
  #state: StoreState;

  constructor(
    target: RunTarget,
    runs: readonly PlannedRun[],
    observer: RunObserver,
    kept: KeptFolder,
  ) {
    this.#target = target;
    this.#runs = runs;
    this.#observer = observer;
    this.#state = createStoreState(target, runs[0]!, kept);
    this.history = target.isPreloaded ? readHistory(kept.dir) : { counts: [] };
  }

  /** Returns undefined if an interrupt comes before the measurement. */
  async execute(run: PlannedRun): Promise<Row | undefined> {
    const target = this.#target;
    const { condition } = findAgeingPhase(run.workload.name) ?? {};
    if (run === this.#runs[0] && run.finds !== "empty" && !target.isPreloaded)
      await new Execution(run, this.#observer, target, this.#state).load();
    if (condition === "killed") return target.isPreloaded ? this.#reopen(run) : this.#kill(run);
    if (condition === "snapshot") return this.#holdSnapshot(run);
    if (condition === "idle") await this.#wait(run);
    return this.#measure(run);
  }

  async #measure(run: PlannedRun, earlierStop?: AgeingStop): Promise<Row> {
    const { history } = this;
    const { signal: interrupt } = this.#observer;
    using disk = limitDiskUse(this.#target.dir!, this.#target.timer);
    const observer = { ...this.#observer, signal: AbortSignal.any([interrupt, disk.signal]) };
    const execution = new Execution(run, observer, this.#target, this.#state);
    const measured = await execution.execute(undefined);
    this.failure = execution.failure;
    const { operations } = run.workload;
    const isFull = disk.signal.aborted && !interrupt.aborted && this.failure === undefined;
    const isShort = measured.operations < operations && (isFull || !measured.partial);
    const stop = isShort ? (isFull ? "disk" : "time") : earlierStop;
    const { stoppedIn } = history;
    history.counts.push(measured.operations);
    if (stop !== undefined) history.stoppedIn ??= measured.benchmark;
    return {
      ...measured,
      ...(isFull && { partial: false }),
      ...(isShort && { cutShortOf: operations }),
      ageing: { phase: run.workload.name, ...(stop && { stop }), ...(stoppedIn && { stoppedIn }) },
    };
  }

  async #wait({ workload }: PlannedRun): Promise<void> {
    const { signal } = this.#observer;
    const { timer } = this.#target;
    await this.#target.open(this.#runs[0]!.durability);
    // The seeks last a second, unless the user has set a shorter time for all phases.
    const steps = Math.ceil(10 * IDLE_SECONDS * workload.seconds!);
    for (let step = 0; step < steps && !signal.aborted; step++) await sleep(timer, 1e8);
  }

  async #holdSnapshot(run: PlannedRun): Promise<Row> {
    const engine = (await this.#target.open(run.durability)) as Engine;
    const createClient = () => buildWorkload(run).runClient(0, 1);
    const writes = { createClient, count: run.workload.operations };
    // A snapshot rightly keeps garbage, and a B-tree keeps the file that has grown for it.
    this.#state = { ...this.#state, space: new SpaceCheck(undefined) };
    const before = await readChecksums(engine, writes);
    const snapshot = engine.snapshot();
    try {
      const row = await this.#measure(run);
      if (row.partial) return row;
      const after = await readChecksums(engine, writes, snapshot);
      return addCheck(row, "results", checkSnapshot(before, after));
    } finally {
      snapshot.close();
    }
  }

  async #kill(run: PlannedRun): Promise<undefined> {
    const target = this.#target;
    const { signal, kill } = this.#observer;
    const { check } = this.#state;
    const engine = check.begin(await target.open(run.durability)) as Engine;
    const client = buildWorkload(run).createKilledClient();
    const killed = await writeBeforeKill(engine, client, run, target, signal);
    if (signal.aborted) return undefined;
    // These calls are synchronous, so no timer of the engine can save its writes in between.
    check.save();
    saveHistory(target.dir!, { ...this.history, killed });
    return kill!();
  }

  async #reopen(run: PlannedRun): Promise<Row> {
    const { count, stop } = this.history.killed!;
    const workload = buildWorkload(run);
    const createClient = () => workload.createKilledClient();
    const history = [...this.#listEarlierWrites(), { createClient, count: count + 1 }];
    // The first put continues the killed writes.
    const first = drawWrite({ createClient, count: count + 1 });
    const reopening = await reopenStore(this.#target, run, first, this.#state.check);
    const row = addReopening(await this.#measure(run, stop), reopening);
    if (row.partial) return row;
    const engine = (await this.#target.open(run.durability)) as Engine;
    return addCheck(row, "durability", await checkRecords(engine, history));
  }

  /** All phases before the restart put records. */
  #listEarlierWrites(): Writes[] {
    const [first] = this.#runs as [PlannedRun];
    const loader = { createClient: () => buildWorkload(first).loadClient(0, 1) };
    const loaded = first.finds === "empty" ? [] : [{ ...loader, count: first.workload.records }];
    const measured = this.history.counts.map((count, i) => {
      return { createClient: () => buildWorkload(this.#runs[i]!).runClient(0, 1), count };
    });
    return [...loaded, ...measured];
  }
}
