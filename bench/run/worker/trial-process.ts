// Executes a trial in its own process, which inherits no compiled code, memory or garbage from
// earlier trials.

import path from "node:path";
import type { Row } from "../../../reports/model/result.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import type { KeptFolder, PlannedRun, PlannedTrial } from "../../plan/planned-run.ts";
import { DataDir } from "../../system/data-dir.ts";
import type { SliceGrant } from "../../system/gate-link.ts";
import { MemoryGroup } from "../../system/process/memory-group.ts";
import { removeTemporarySpace } from "../../targets/temporary-space.ts";
import { getRealTimeTarget } from "../../targets.ts";
import type { Interleaver } from "../interleaver.ts";
import type { RunObserver } from "../run-observer.ts";
import { evictFromPageCache } from "../stores/cold.ts";
import { StepWatchdog } from "./step-watchdog.ts";
import type { TrialTask } from "./trial-messages.ts";
import { TrialWorker } from "./trial-worker.ts";

interface ChildProcessOptions {
  readonly interleaver?: Interleaver | undefined;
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
  const { dataParent, group: sharedGroup, limitMs, source } = options;
  const interleaver = options.interleaver?.canPause(trial) ? options.interleaver : undefined;
  const { signal, onCrashCheck } = observer;
  const { memoryBytes, isAged } = trial.runs[0]!;
  const ownGroup =
    sharedGroup === undefined ? createMemoryGroup(memoryBytes, trial.kept) : undefined;
  // The runner owns the directory, so that it is removed however the child process ends.
  const dataDir = new DataDir(dataParent);
  if (trial.runs[0]!.store?.start !== undefined) dataDir.allowTraversal();
  const { tls, allowsCommands } = source ?? {};
  const task: TrialTask = {
    start: trial,
    dataParent: dataDir.path,
    tls,
    allowsCommands,
    crashFile: onCrashCheck && path.join(dataDir.path, "last-writes"),
    ending: observer.ending,
  };
  const worker = new TrialWorker(task, observer, sharedGroup ?? ownGroup, interleaver?.workerEntry);
  const interrupt = () => (isAged ? void worker.kill() : worker.interrupt());
  signal.addEventListener("abort", interrupt);
  const cancel =
    limitMs === undefined ? undefined : systemTimer.after(limitMs * 1e6, () => void worker.kill());
  const watchdog = new StepWatchdog(observer);
  const resume = (grant: SliceGrant) => watchdog.supervise((onNote) => worker.next(grant, onNote));
  try {
    for (let rows = 0; !isAged || onCrashCheck || rows < trial.runs.length; rows++) {
      const { done } = await (interleaver?.runInSlices(resume) ?? resume({}));
      if (done?.row === undefined) return;
      yield done.row;
    }
  } finally {
    cancel?.();
    signal.removeEventListener("abort", interrupt);
    await worker.kill();
    dataDir.close();
    ownGroup?.close();
    const space = watchdog.temporarySpace;
    // The worker process has ended before it could remove its space.
    if (space !== undefined) {
      const [run] = trial.runs as [PlannedRun];
      const clear = () => getRealTimeTarget(run.target).clearSpace!(run, space, tls);
      await removeTemporarySpace(space, clear, (line) => observer.progress.reportSkipped(line));
    }
  }
}
