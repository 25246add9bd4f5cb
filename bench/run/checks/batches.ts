// Makes the batch check (measure/batches/check.ts) for the runs of a user's engine, and adds its
// verdict to their rows. Rows without such batches are not affected.

import { createHash } from "node:crypto";
import v8 from "node:v8";
import { loadEngine } from "../../../engines/registry.ts";
import type { Row } from "../../../reports/model/result.ts";
import { listOmittedChecks } from "../../../reports/model/row/checks.ts";
import { type BatchVerdict, checkShape, findShapes } from "../../measure/batches/check.ts";
import type { BatchShape, BatchTask } from "../../measure/batches/messages.ts";
import { BatchWorkers } from "../../measure/batches/workers.ts";
import { identifyBatchTask, toUsersBatchTask } from "../../plan/batch-task.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { loadWorkloadFiles } from "../../system/input/workload-file.ts";
import { isExternal } from "../measurement/run-row.ts";
import type { RunObserver } from "../run-observer.ts";

const TIMEOUT_MS = 120_000;

export class BatchChecks {
  /** Several workloads may have batches of one shape. */
  readonly #byShape = new Map<string, BatchVerdict>();
  readonly #byTask = new Map<string, BatchVerdict>();
  readonly #dataParent: string;

  /** @param dataParent the parent of the temporary folders */
  constructor(dataParent: string) {
    this.#dataParent = dataParent;
  }

  /** Call it while nothing is timed. Calls must not overlap. */
  async check(run: PlannedRun, { signal, progress }: RunObserver): Promise<void> {
    if (isExternal(run)) await loadWorkloadFiles([run.workload.name]);
    const task = toUsersBatchTask(run);
    if (task === undefined || this.#byTask.has(identifyBatchTask(task))) return;
    const verdict = await this.#checkTask(task, signal);
    if (signal.aborted) return;
    this.#byTask.set(identifyBatchTask(task), verdict);
    // The reason for a failure comes with the results.
    const [omission] = listOmittedChecks(verdict);
    if (!hasPassed(verdict))
      progress.reportSkipped(`${run.engine}: ${omission ?? "failed the check of its batches"}`);
  }

  addTo(row: Row, run: PlannedRun): Row {
    const task = toUsersBatchTask(run);
    const verdict = task && this.#byTask.get(identifyBatchTask(task));
    if (verdict === undefined || hasPassed(verdict)) return row;
    // If the run's own check of results has failed too, this reason is the more exact one.
    return { ...row, checks: { ...row.checks, ...verdict } };
  }

  async #checkTask(task: BatchTask, signal: AbortSignal): Promise<BatchVerdict> {
    const options = { dataParent: this.#dataParent, timeoutMs: TIMEOUT_MS, signal };
    await using workers = new BatchWorkers(task, options);
    try {
      const { supports } = await loadEngine(task.engine);
      for (const shape of await findShapes(workers)) {
        const key = identifyShape(task, shape);
        const verdict = this.#byShape.get(key) ?? (await checkShape(workers, shape, supports));
        this.#byShape.set(key, verdict);
        if (!hasPassed(verdict)) return verdict;
      }
      return {};
    } catch (error) {
      const cause = workers.isStopped ? "did not finish" : `failed: ${(error as Error).message}`;
      return { durability: { verdict: "not checked", reason: `the test of its batches ${cause}` } };
    }
  }
}

function hasPassed({ results, durability }: BatchVerdict): boolean {
  return results === undefined && durability === undefined;
}

function identifyShape({ engine, options, clients }: BatchTask, shape: BatchShape): string {
  const digest = createHash("sha256").update(v8.serialize(shape)).digest("hex");
  return JSON.stringify([engine, options, clients, digest]);
}
