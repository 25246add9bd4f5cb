// Completes the questions of `choose` whose workload is a file, by running a sample of it.

import type { StepWorkload } from "../../../../workloads/steps/step-workload.ts";
import { WorkThread } from "../../../run/worker/work-thread.ts";
import { hasWorkloadFile, loadWorkloadFiles } from "../../../system/input/workload-file.ts";
import { UsageError } from "../../../system/usage.ts";
import type { ProbeResult, ProbeTask } from "./probe-thread.ts";
import type { Question } from "./questions.ts";
import { createSample, createUnsteadyError } from "./workload.ts";

/** The probe's own work between two steps must not count against a short time limit. */
const GRACE_MS = 2000;

/**
 * A workload file declares neither the size of its records nor whether it writes. Returns other
 * questions unchanged. Rejects with UsageError or WorkloadError.
 */
export async function fitToWorkloadFile(
  question: Question,
  signal: AbortSignal,
): Promise<Question> {
  if (!hasWorkloadFile(question)) return question;
  const { workload, traffic, run } = question;
  const { name, trace: _, ...sizes } = workload;
  if (run.load.cores !== undefined) {
    throw new UsageError("a workload file supports only one load generator; remove --cores");
  }
  const limit = question.requirements.find(({ text }) => /^(read|write)\s*p99/i.test(text));
  if (limit !== undefined) {
    const fix = "limit p99, or that of one step: steps.NAME.p99";
    throw new UsageError(
      `--need "${limit.text}": the steps of ${name} are timed as a whole; ${fix}`,
    );
  }
  await loadWorkloadFiles([name]);
  const { requires } = createSample(workload, run.load.clients) as StepWorkload;
  if (requires.includes("atomicBatch") && question.servers.length > 0) {
    throw new UsageError(
      `${name} requires atomic batches, which only engines have; remove --store`,
    );
  }
  const options = { ...sizes, operations: 0, seed: run.seed, clients: run.load.clients };
  const probed = await probe(name, options, signal);
  const { recordBytes, meanValueBytes, isWriting, hasState } = probed;
  if (probed.isDraining) throw createUnsteadyError(name, "empties its store");
  if (hasState) {
    const problem =
      "chooses keys by variables of its module, keys.sequential, a clock or Math.random";
    throw createUnsteadyError(name, problem, "draw new keys from the context's `random`, or use");
  }
  const fitted = {
    ...question,
    traffic: { ...traffic, isWriting },
    meanValueBytes,
  };
  if (recordBytes > 0) {
    const records = Math.max(1, Math.round(question.dataBytes / recordBytes));
    return { ...fitted, workload: { ...workload, records } };
  }
  if (question.hasGrowth || question.scale !== undefined) {
    throw new UsageError(`${name} loads no data; remove --growth and --scale-to`);
  }
  const note = `${name} loads no data, so --data only sets its \`records\` to ${workload.records}`;
  const empty = { dataBytes: 0, hasGrowth: false, notes: [note] };
  return { ...fitted, ...empty };
}

/** Runs the probe on a thread of its own, which has a fresh module and can be stopped. */
async function probe(file: string, options: ProbeTask["options"], signal: AbortSignal) {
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
    return await thread.run({ file, options }, undefined, watch);
  } catch (error) {
    signal.throwIfAborted();
    if (!timeout?.aborted) throw error;
    throw new UsageError(`${file}: a step or its load did not return; fix it, or raise timeoutMs`);
  } finally {
    signal.removeEventListener("abort", stop);
    await thread.close();
  }
}
