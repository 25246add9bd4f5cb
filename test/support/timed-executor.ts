// A fake executor whose loads and trials take virtual time, for tests of deadlines and estimates.

import { systemTimer, type Timer } from "../../bench/measure/time/timer.ts";
import type { PlannedRun } from "../../bench/plan/planned-run.ts";
import type { ExecuteTrial } from "../../bench/run/execute-trial.ts";
import { createFakeExecutor, type FakeOptions } from "./fake-executor.ts";

export interface TimedOptions extends FakeOptions {
  /** The time to load an empty store, which may be infinite. Default: 1 s. */
  readonly loadMs?: (run: PlannedRun) => number;
  /** The time that a trial takes in addition to its warm-up and measurement. Default: 1 s. */
  readonly overheadMs?: (run: PlannedRun) => number;
}

const STEP_MS = 100;

/** The result can be passed to `cliWith`. Like a real trial, one that is aborted fails at once. */
export function createTimedExecutor(options: TimedOptions = {}) {
  const { loadMs = () => 1000, overheadMs = () => 1000 } = options;
  const fake = createFakeExecutor(options);
  const timers = new Set<{ readonly atNs: number; readonly callback: () => void }>();
  let nowNs = 0;
  const timer: Timer = {
    ...systemTimer,
    after(delayNs, callback) {
      const entry = { atNs: nowNs + delayNs, callback };
      timers.add(entry);
      return () => timers.delete(entry);
    },
  };
  const spend = (ms: number, signal: AbortSignal, onStep?: (spentMs: number) => void) => {
    for (let spentMs = STEP_MS; spentMs <= ms; spentMs += STEP_MS) {
      signal.throwIfAborted();
      nowNs += 1e6 * STEP_MS;
      for (const each of timers) if (each.atNs <= nowNs && timers.delete(each)) each.callback();
      onStep?.(spentMs);
    }
  };
  const executeTrial: ExecuteTrial = async function* (trial, observer, host) {
    if (trial.loadsEachRun && trial.runs.length > 1) {
      for (const each of trial.runs)
        yield* executeTrial({ ...trial, runs: [each] }, observer, host);
      return;
    }
    const run = trial.runs[0]!;
    const { signal, progress } = observer;
    const { records: total, operations, warmupSeconds = 0 } = run.workload;
    const { seconds = operations / (options.opsPerSec?.(run) ?? 1000) } = run.workload;
    if (trial.kept?.changes === undefined) {
      spend(loadMs(run), signal, (ms) => {
        const finished = (total * ms) / loadMs(run);
        progress.update({ finished, total, elapsedNs: 1e6 * ms, opsPerSec: 1 });
      });
    }
    progress.begin("trial", true);
    spend(overheadMs(run) + 1000 * (warmupSeconds + seconds), signal);
    yield* fake.executeTrial(trial, observer, host);
  };
  return { executeTrial, timer, clock: { now: () => nowNs }, trials: fake.trials };
}
