// Attaches the profiler to a trial: to its nodes when they start, and then to each of its runs.

import fs from "node:fs";
import v8 from "node:v8";
import type { MeasuredOutcome } from "../../measure/shared-workload.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { listWorkloadFiles } from "../../plan/user-code.ts";
import { readModule } from "../../plan/user-modules.ts";
import type { Instrument, InstrumentOptions } from "../../targets/instrument.ts";
import { type NodeObserver, observeLocalNodes } from "./node-observer.ts";
import { NodeProcessObserver } from "./node-process-observer.ts";
import { QuorumRecorder } from "./quorum-recorder.ts";
import { RunExplainer } from "./run-explainer.ts";

const NO_INLINING_FLAGS = ["--no-turbo-inlining", "--no-maglev-inlining"];

export function createInstrument(
  { explain }: PlannedRun,
  { clock, timer, onFindings }: InstrumentOptions,
): Instrument {
  const { hasInlining } = explain!;
  const v8Flags = hasInlining ? [] : NO_INLINING_FLAGS;
  // The flags affect only code that V8 compiles later.
  for (const flag of v8Flags) v8.setFlagsFromString(flag);
  const resources = new DisposableStack();
  /** Starts to observe the latest cluster. Undefined unless ringbench has started its nodes. */
  let observeNodes: (() => Promise<NodeObserver>) | undefined;
  return {
    traceLocalNodes() {
      const recorder = new QuorumRecorder({ clock, timer, isThreadShared: true });
      resources.defer(() => void recorder.stop());
      observeNodes = async () => observeLocalNodes(recorder);
      return recorder.traceRequest;
    },
    observeNodeProcesses() {
      const observer = new NodeProcessObserver(timer, v8Flags);
      observeNodes = () => observer.start();
      return observer;
    },
    async observeRun({ workload }, { store, watch, warmUp, measure }) {
      const nodes = await observeNodes?.();
      const modules = listWorkloadFiles({ workload }).flatMap(readModule);
      const workloadFiles = modules.map(({ path }) => fs.realpathSync(path));
      const options = { hasInlining, store, clock, nodes, workloadFiles };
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
    },
    [Symbol.dispose]: () => resources.dispose(),
  };
}
