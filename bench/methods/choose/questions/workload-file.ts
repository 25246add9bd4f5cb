// Completes the questions of `choose` whose workload is a file, by running a sample of it.

import type { StepWorkload } from "../../../../workloads/steps/step-workload.ts";
import { probeWorkloadFile } from "../../../run/worker/probe.ts";
import { hasWorkloadFile, loadWorkloadFiles } from "../../../system/input/workload-file.ts";
import { UsageError } from "../../../system/usage.ts";
import type { Question } from "./questions.ts";
import { createSample, createUnsteadyError } from "./workload.ts";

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
  const probed = await probeWorkloadFile({ file: name, options }, signal);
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
