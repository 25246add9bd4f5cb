// Makes the batch check (measure/batches/check.ts) for the runs of a user's engine, and adds its
// verdict to their rows. Rows without such batches are not affected.

import { createHash } from "node:crypto";
import v8 from "node:v8";
import { loadEngine } from "../../../engines/registry.ts";
import { listOmittedChecks } from "../../../reports/model/row/checks.ts";
import { type BatchVerdict, checkShape, findShapes } from "../../measure/batches/check.ts";
import type { BatchShape, BatchTask } from "../../measure/batches/messages.ts";
import { BatchWorkers } from "../../measure/batches/workers.ts";
import { toUsersBatchTask } from "../../plan/batch-task.ts";
import { loadWorkloadFiles } from "../../system/input/workload-file.ts";
import type { Check, CheckContext } from "./check.ts";
import { identifyWorkload } from "./users-engine.ts";

const TIMEOUT_MS = 120_000;

export const BATCH_CHECK: Check<BatchVerdict> = {
  identify(run) {
    const { cacheBytes, workload } = run;
    const key = identifyWorkload(run);
    return key && [key, cacheBytes, workload.compressionRatio];
  },

  async before(run, context) {
    await loadWorkloadFiles([run.workload.name]);
    const task = toUsersBatchTask(run);
    if (task === undefined) return {};
    const verdict = await checkTask(task, context);
    // The reason for a failure comes with the results.
    const [omission = "failed the check of its batches"] = listOmittedChecks(verdict);
    if (!hasPassed(verdict)) context.notify(`${run.engine}: ${omission}`);
    return verdict;
  },

  // If the run's own check of results has failed too, this reason is the more exact one.
  after: (row, { finding = {} }) =>
    hasPassed(finding) ? row : { ...row, checks: { ...row.checks, ...finding } },
};

async function checkTask(task: BatchTask, context: CheckContext): Promise<BatchVerdict> {
  const { dataParent, signal, once } = context;
  await using workers = new BatchWorkers(task, { dataParent, timeoutMs: TIMEOUT_MS, signal });
  try {
    const { supports } = await loadEngine(task.engine);
    for (const shape of await findShapes(workers)) {
      // Several workloads may have batches of one shape.
      const key = identifyShape(task, shape);
      const verdict = await once(key, () => checkShape(workers, shape, supports));
      if (!hasPassed(verdict)) return verdict;
    }
    return {};
  } catch (error) {
    const cause = workers.isStopped ? "did not finish" : `failed: ${(error as Error).message}`;
    return { durability: { verdict: "not checked", reason: `the test of its batches ${cause}` } };
  }
}

function hasPassed({ results, durability }: BatchVerdict): boolean {
  return results === undefined && durability === undefined;
}

function identifyShape({ engine, options, clients }: BatchTask, shape: BatchShape): unknown[] {
  const digest = createHash("sha256").update(v8.serialize(shape)).digest("hex");
  return ["batches", engine, options, clients, digest];
}
