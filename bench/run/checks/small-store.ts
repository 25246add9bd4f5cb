// Makes the crash check (crash-check.ts) on a small store of a run's engine, with its workload.

import { selectWorse } from "../../../reports/analysis/engine-checks.ts";
import type { StoreCalls } from "../../../reports/model/result.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import type { SharedCoreWorkload } from "../../measure/shared-workload.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { isEmbedded } from "../../targets.ts";
import type { Ending, RunObserver } from "../run-observer.ts";
import { countContinuedClients } from "../verify/continue-run.ts";
import { buildWorkload, mayWrite } from "./call-usage.ts";
import type { CheckContext } from "./check.ts";
import { identifyWorkload } from "./users-engine.ts";

const RECORDS_MAX = 1000;
const DATA_BYTES_MAX = 8 * 2 ** 20;
const OPERATIONS = 2000;
const SECONDS = 0.1;
const NODE_CLIENTS = 16;

interface SmallStoreOutcome {
  readonly check: RowCheck;
  /** The calls that the steps of a workload file have made. */
  readonly storeCalls?: StoreCalls | undefined;
}

/** The checks of durability and of calls share this trial. */
export function closeSmallStore(run: PlannedRun, context: CheckContext) {
  return context.once<SmallStoreOutcome>(["small store", identifyWorkload(run)], async () => {
    if (!mayWrite(run, await buildWorkload(run))) return { check: { verdict: "passed" } };
    return checkSmallStore(run, "close", context);
  });
}

export async function checkSmallStore(
  run: PlannedRun,
  ending: Ending,
  { runAside }: CheckContext,
): Promise<SmallStoreOutcome> {
  let worst: RowCheck = { verdict: "passed" };
  const onCrashCheck: RunObserver["onCrashCheck"] = (verdicts) => {
    for (const { check } of verdicts) worst = selectWorse(worst, check);
  };
  try {
    const trial = { runs: [shrinkRun(run)], isUnmeasured: true } as const;
    const { storeCalls } = await runAside(trial, { onCrashCheck, ending });
    return { check: worst, storeCalls };
  } catch (error) {
    const reason = `the workload failed on a small store: ${(error as Error).message}`;
    return { check: { verdict: "not checked", reason } };
  }
}

function shrinkRun(run: PlannedRun): PlannedRun {
  const { index, repeat, seed, engine, engineSettings, durability, cacheBytes, target } = run;
  const { warmupSeconds: _, passOperations: __, core, ...workload } = run.workload;
  const fitting = Math.ceil(DATA_BYTES_MAX / Math.max(1, workload.valueBytes));
  const records = Math.min(workload.records, RECORDS_MAX, fitting);
  // The records of a trace cannot be reduced, so its writes go to an empty store.
  const isEmpty = run.finds === "empty" || workload.trace !== undefined;
  // Only clusters can compare and set, and for their engines that is a plain write.
  const { "ringbench.compareandset": ___, ...properties } = workload.properties;
  return {
    ...{ index, repeat, seed, engine, engineSettings, durability, cacheBytes },
    target: "engine",
    clients: isEmbedded(target) ? countContinuedClients(run) : NODE_CLIENTS,
    ...(isEmbedded(target) && run.cores !== undefined && { cores: run.cores }),
    offer: { kind: "closed" },
    faults: [],
    finds: isEmpty ? "empty" : "filled",
    isUnsettled: true,
    workload: {
      ...workload,
      ...(workload.trace === undefined && { records }),
      properties,
      operations: OPERATIONS,
      warmupOperations: 0,
      seconds: SECONDS,
      ...(core && { core: shrinkCore(core, records, run.isLoad === true) }),
    },
  };
}

/** The continuation of a load is a run that only inserts. */
function shrinkCore(shared: SharedCoreWorkload, records: number, isLoad: boolean) {
  const sizes = {
    recordCount: records,
    insertStart: 0,
    insertCount: records,
    operationCount: OPERATIONS,
  };
  const inserts = {
    proportions: [{ value: OperationKind.insert, weight: 1 }],
    insertProportion: 1,
  };
  const core = { ...shared.core.core, ...sizes, ...(isLoad && inserts) };
  return { ...shared, core: { ...shared.core, core } };
}
