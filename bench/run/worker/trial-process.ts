// Executes a trial in its own process, which inherits no compiled code, memory or garbage from
// earlier trials. The process alternates with concurrent trials in time slices, and is suspended in
// between.

import path from "node:path";
import type { Row } from "../../../reports/model/result.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import type { KeptFolder, PlannedTrial } from "../../plan/planned-run.ts";
import { suitsShortSlices } from "../../plan/protocol.ts";
import { DataDir } from "../../system/data-dir.ts";
import { readIntoPageCache } from "../../system/data-files.ts";
import type { GateLink } from "../../system/gate-link.ts";
import { MemoryGroup } from "../../system/process/memory-group.ts";
import type { RunObserver } from "../run-observer.ts";
import type { TimeSliceScheduler } from "../slices/time-slices.ts";
import { evictFromPageCache } from "../stores/cold.ts";
import { removeAbandonedSpace } from "./abandoned-space.ts";
import { StepWatchdog } from "./step-watchdog.ts";
import { dispatchRunNote, isEngineLike, type RunNote, type TrialTask } from "./trial-messages.ts";
import { TrialWorker } from "./trial-worker.ts";

interface ChildProcessOptions {
  readonly timeSlices: TimeSliceScheduler;
  /** Present if the slices also alternate with those of another version. */
  readonly gate?: GateLink | undefined;
  readonly dataParent: string;
  /**
   * The cgroup that limits memory across all trials of the store. Default: a cgroup for this trial.
   */
  readonly group?: MemoryGroup | undefined;
  /** After this time the process is killed and the trial fails. Default: no limit. */
  readonly limitMs?: number;
  readonly source?: Pick<TrialTask, "tls" | "allowsCommands"> | undefined;
}

/** Creates the cgroup that limits a store's memory in all its trials; undefined for no limit. */
export function createMemoryGroup(
  memoryBytes: number | undefined,
  kept: KeptFolder | undefined,
): MemoryGroup | undefined {
  if (memoryBytes === undefined) return undefined;
  // Evict the store's files: pages cached by an earlier command would not count towards the limit.
  // (`changes` is set if the kept store is already loaded.)
  if (kept?.changes !== undefined) evictFromPageCache(kept.dir);
  return new MemoryGroup(memoryBytes);
}

/**
 * Like `executeRealTimeTrial`, but runs in a child process. A trial on an aged store must end like
 * a crash, so the process is killed without closing the engine: immediately on an interrupt, and
 * otherwise after the last run.
 */
export async function* executeInChildProcess(
  trial: PlannedTrial,
  observer: RunObserver,
  options: ChildProcessOptions,
): AsyncGenerator<Row, void, undefined> {
  const { timeSlices, dataParent, group: sharedGroup, limitMs, source } = options;
  const gate = suitsInterleaving(trial) ? options.gate : undefined;
  const { signal, onCrashCheck } = observer;
  const { memoryBytes, isAged } = trial.runs[0]!;
  const ownGroup =
    sharedGroup === undefined ? createMemoryGroup(memoryBytes, trial.kept) : undefined;
  // The runner owns the directory, so that it is removed however the child process ends.
  const dataDir = new DataDir(dataParent);
  if (trial.runs[0]!.store?.start !== undefined) dataDir.allowTraversal();
  const { tls, allowsCommands } = source ?? {};
  const task: TrialTask = {
    start: gate ? withShortSlices(trial) : trial,
    dataParent: dataDir.path,
    tls,
    allowsCommands,
    crashFile: onCrashCheck && path.join(dataDir.path, "last-writes"),
    ending: observer.ending,
  };
  const worker = new TrialWorker(task, observer, sharedGroup ?? ownGroup);
  const interrupt = () => (isAged ? void worker.kill() : worker.interrupt());
  signal.addEventListener("abort", interrupt);
  const cancel =
    limitMs === undefined ? undefined : systemTimer.after(limitMs * 1e6, () => void worker.kill());
  const watchdog = new StepWatchdog(signal);
  const runInSlices: TimeSliceScheduler["runInSlices"] = trial.isUnmeasured
    ? async (work) => (await work(true))!
    : (work) => timeSlices.runInSlices(work);
  const runSlice = (isAlone: boolean, core: number | undefined) => {
    const args = { isAlone: isAlone || !isSliced(trial), core };
    return watchdog.supervise((onNote) => {
      return worker.next(args, (note) => {
        onNote(note as RunNote);
        dispatchRunNote(note as RunNote, observer);
      });
    });
  };
  try {
    for (let rows = 0; !isAged || onCrashCheck || rows < trial.runs.length; rows++) {
      let slices = 0;
      const { row } = await runInSlices(async (isAlone) => {
        // The measured part begins with the second slice (slices/slicer.ts).
        if (++slices === 2 && !gate && startsCached(trial)) readIntoPageCache(dataDir.path);
        const response = await (gate?.runSlice(slices === 1, (core) => runSlice(false, core)) ??
          runSlice(isAlone, timeSlices.core));
        if (!trial.isUnmeasured) timeSlices.core = response.core;
        return response.done;
      });
      if (row === undefined) return;
      yield row;
    }
  } finally {
    cancel?.();
    signal.removeEventListener("abort", interrupt);
    await worker.kill();
    dataDir.close();
    ownGroup?.close();
    if (watchdog.temporarySpace !== undefined) {
      const warn = (line: string) => observer.progress.reportSkipped(line);
      await removeAbandonedSpace(trial.runs[0]!, watchdog.temporarySpace, { tls, warn });
    }
  }
}

/**
 * These runs are not sliced: runs that set `cores` (several load generators cannot be paused
 * together, and a run with one generator must be comparable with them), runs on a database server,
 * which cannot be paused, runs that wait for compactions, which do not measure speed, and the
 * phases of ageing, in which a pause would give the engine's timers time to return space.
 */
function isSliced(trial: PlannedTrial): boolean {
  return (
    isEngineLike(trial) &&
    !trial.isAgeing &&
    trial.runs.every(({ cores, store, waitForCompactions }) => {
      return cores === undefined && store === undefined && waitForCompactions !== true;
    })
  );
}

/**
 * A store that has waited for others may have lost its pages even with free memory, as under
 * Linux's proactive reclaim (Documentation/admin-guide/mm/damon/reclaim.rst). Stores only take
 * turns if they fit in memory together (scheduler.ts), unless they are aged.
 */
function startsCached({ runs }: PlannedTrial): boolean {
  return runs.every(({ cold, memoryBytes, isAged }) => !cold && !isAged && !memoryBytes);
}

function suitsInterleaving(trial: PlannedTrial): boolean {
  return isSliced(trial) && !trial.isUnmeasured && trial.runs.every(suitsShortSlices);
}

function withShortSlices(trial: PlannedTrial): PlannedTrial {
  return { ...trial, runs: trial.runs.map((run) => ({ ...run, allowsShortSlices: true })) };
}
