// Learns what a workload file does not declare, by running a sample of it (probe-thread.ts).

import { UsageError } from "../../system/usage.ts";
import type { ProbeResult, ProbeTask } from "./probe-thread.ts";
import { WorkThread } from "./work-thread.ts";

/** The probe's own work between two steps must not count against a short time limit. */
const GRACE_MS = 2000;

/** Runs the probe on a thread of its own, which has a fresh module and can be stopped. */
export async function probeWorkloadFile(task: ProbeTask, signal: AbortSignal) {
  const thread = WorkThread.take<ProbeTask, number, ProbeResult>(
    new URL("./probe-thread.ts", import.meta.url),
  );
  const stop = () => void thread.close();
  let timeout: AbortSignal | undefined;
  // The thread reports the time limit of each call that it is about to make.
  const watch = (timeoutMs: number) => {
    timeout?.removeEventListener("abort", stop);
    timeout = AbortSignal.timeout(timeoutMs + GRACE_MS);
    timeout.addEventListener("abort", stop);
  };
  signal.addEventListener("abort", stop);
  try {
    return await thread.run(task, undefined, watch);
  } catch (error) {
    signal.throwIfAborted();
    if (!timeout?.aborted) throw error;
    const problem = "a step or its load did not return; fix it, or raise timeoutMs";
    throw new UsageError(`${task.file}: ${problem}`);
  } finally {
    signal.removeEventListener("abort", stop);
    await thread.close();
  }
}
