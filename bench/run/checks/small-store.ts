// Makes the crash check (crash-check.ts) on a small store of a run's engine, with its workload.

import type { Row, StoreCalls } from "../../../reports/model/result.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import { Random } from "../../../workloads/random.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { SILENT_PROGRESS } from "../../measure/progress.ts";
import type { SharedCoreWorkload } from "../../measure/shared-workload.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { awaitSingleRow } from "../execute-run.ts";
import type { Ending, RunObserver } from "../run-observer.ts";
import { TimeSliceScheduler } from "../slices/time-slices.ts";
import { countContinuedClients } from "../verify/continue-run.ts";
import { selectWorse } from "../verify/crash-check.ts";
import { executeInChildProcess } from "../worker/trial-process.ts";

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

export async function checkSmallStore(
  run: PlannedRun,
  ending: Ending,
  dataParent: string,
  signal: AbortSignal,
): Promise<SmallStoreOutcome> {
  let worst: RowCheck = { verdict: "passed" };
  const onCrashCheck: RunObserver["onCrashCheck"] = (verdicts) => {
    for (const { check } of verdicts) worst = selectWorse(worst, check);
  };
  try {
    const row = await executeAside(shrinkRun(run), dataParent, { signal, onCrashCheck, ending });
    return { check: worst, storeCalls: row?.storeCalls };
  } catch (error) {
    const reason = `the workload failed on a small store: ${(error as Error).message}`;
    return { check: { verdict: "not checked", reason } };
  }
}

/** Executes a run at once, on a store and in a process of its own. */
export async function executeAside(
  run: PlannedRun,
  dataParent: string,
  observer: Omit<RunObserver, "progress">,
): Promise<Row | undefined> {
  const trial = { runs: [run], isUnmeasured: true } as const;
  const options = { timeSlices: new TimeSliceScheduler(new Random(0)), dataParent };
  const silent = { ...observer, progress: SILENT_PROGRESS };
  return awaitSingleRow(executeInChildProcess(trial, silent, options));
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
    clients: target === "engine" ? countContinuedClients(run) : NODE_CLIENTS,
    ...(target === "engine" && run.cores !== undefined && { cores: run.cores }),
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
