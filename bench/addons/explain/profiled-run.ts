// Runs the warm-up and the measured part of a run under a profiler, if the run asks for that.

import fs from "node:fs";
import type { MeasuredOutcome } from "../../measure/shared-workload.ts";
import type { MeasuredStore } from "../../measure/store.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { listWorkloadFiles } from "../../plan/user-code.ts";
import type { RunObserver } from "../../run/run-observer.ts";
import type { RunTarget } from "../../targets/run-target.ts";

/** The profiler is imported lazily, so that measured runs never load it. */
const importExplainer = () => import("./run-explainer.ts");

/** Call it before any code of the store runs. */
export async function prepareProfiling([first]: readonly PlannedRun[]): Promise<void> {
  if (first?.explain?.hasInlining === false) (await importExplainer()).disableInlining();
}

interface MeasuredPart {
  readonly target: RunTarget;
  readonly store: MeasuredStore;
  /** Runs the timed warm-up. It is a phase of its own, which must not pass for the measurement. */
  readonly warmUp: () => Promise<void>;
}

/** Resolves to the outcome of `measure`, and passes the findings to the observer. */
export async function withProfiler(
  { explain, workload }: PlannedRun,
  { target, store, warmUp }: MeasuredPart,
  { watch, onFindings }: RunObserver,
  measure: () => Promise<MeasuredOutcome>,
): Promise<MeasuredOutcome> {
  if (explain === undefined || watch === undefined) {
    await warmUp();
    return measure();
  }
  const { RunExplainer } = await importExplainer();
  const { readModule } = await import("../../plan/user-modules.ts");
  const nodes = await target.observeNodes?.();
  const modules = listWorkloadFiles({ workload }).flatMap(readModule);
  const workloadFiles = modules.map(({ path }) => fs.realpathSync(path));
  const options = { ...explain, store, clock: target.clock, nodes, workloadFiles };
  const explainer = await RunExplainer.start(options);
  let outcome: MeasuredOutcome | undefined;
  try {
    await warmUp();
    watch.profiler = explainer;
    outcome = await measure();
    return outcome;
  } finally {
    watch.profiler = undefined;
    const findings = await explainer.stop(outcome);
    onFindings?.(findings);
  }
}
