// Requests a trial for each run of a plan. It opens the user's store, measures, and closes it.

import os from "node:os";
import { withProperties } from "../../../../reports/analysis/properties.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import type { CoreSettings } from "../../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import { runPhase } from "../../../measure/phase.ts";
import type { HostContext } from "../../../run/context.ts";
import { stripPlanFields } from "../../../run/execute-run.ts";
import { createExecutor, type Executor } from "../../../run/executor.ts";
import type { RunObserver } from "../../../run/run-observer.ts";
import type { Scheduler } from "../../../run/scheduler.ts";
import type { TrialStore } from "../../../run/stores/trial-store.ts";
import { type EstimatedRun, estimatePhases, estimatePlanMs } from "../../../run/time/estimate.ts";
import { driveTrials, type TrialRequest } from "../../../run/trial-driver.ts";
import type { YcsbPlan } from "./plan.ts";
import { pickChangedYcsbProperties } from "./properties.ts";
import type { OpenedRun, YcsbStores } from "./stores.ts";

interface TrialOptions extends Pick<RunObserver, "status"> {
  readonly stores: YcsbStores;
  readonly session: HostContext;
  /** The first run, whose store is open already. */
  readonly first: OpenedRun;
}

interface MeasuredRuns {
  readonly rows: readonly Row[];
  /** The runs whose store was opened. */
  readonly opened: readonly OpenedRun[];
  /** The error that ended the runs early. */
  readonly failure: unknown;
}

/**
 * Measures the runs, and stops early on an error or an interrupt. Rejects if an error occurs before
 * any row is produced.
 */
export async function measureRuns(
  plan: YcsbPlan,
  scheduler: Scheduler,
  { stores, first, status, session }: TrialOptions,
): Promise<MeasuredRuns> {
  const opened = [first];
  const requests = plan.runs.map((planned, index): TrialRequest => {
    const store: TrialStore = {
      async *execute(_trial, observer, execute) {
        const run = (opened[index] ??= await stores.open(planned));
        const { watch } = stores;
        watch.onState = observer.onState;
        const isLimited = plan.memoryBytes !== undefined;
        yield* executeRun(run, isLimited, { ...observer, watch, status }, execute);
      },
    };
    return { planned: { runs: [planned.run] }, store, estimated: [describeWork(plan, index)] };
  });
  // The folder of the store is the user's, so the checks use another.
  const executor = createExecutor(session, { dataParent: os.tmpdir() });
  const schedule = { planRound: () => requests, stopsAtError: true };
  const { results, failure } = await driveTrials(scheduler, executor, schedule);
  const rows = results.flatMap((result) => result.rows);
  if (failure !== undefined && rows.length === 0) throw failure;
  return { rows, opened, failure };
}

/** A shorter command would be over before its total is of use. */
const ANNOUNCED_MS_MIN = 10_000;
const FAST_OPS_PER_SEC = 2e6;

/**
 * Returns the duration of the runs, if their time limits or rates decide it. A probe of the speed
 * would open a second store beside the user's.
 */
export function estimateFixedMs(plan: YcsbPlan): number | undefined {
  const runs = plan.runs.map((_, index) => describeWork(plan, index));
  const isFixed = runs.every((run) => {
    const [usual, fast] = [undefined, FAST_OPS_PER_SEC].map((rate) => estimatePhases(run, rate));
    return usual!.measureMs === fast!.measureMs;
  });
  const totalMs = estimatePlanMs(runs, 1, () => undefined);
  return isFixed && totalMs >= ANNOUNCED_MS_MIN ? totalMs : undefined;
}

/**
 * Describes a run for the estimate of the remaining time. `isLoaded` means that no time is needed
 * to load records before the run.
 */
function describeWork({ runs, startsServer }: YcsbPlan, index: number): EstimatedRun {
  const { run } = runs[index]!;
  if (run.isLoad) {
    // A load inserts each record once, regardless of `operationcount`.
    return {
      ...run,
      isLoaded: true,
      workload: { ...run.workload, operations: run.workload.records },
    };
  }
  // One server is started for each durability level, and the first run on it loads the records.
  const isFirstOnServer =
    runs.findIndex((other) => other.run.durability === run.durability) === index;
  return { ...run, isLoaded: !(startsServer && isFirstOnServer) };
}

const OVERWRITTEN_NOTE =
  "the inserts overwrote those of an earlier run; to add new records, set recordcount to the " +
  "number of records in the store";

async function* executeRun(
  opened: OpenedRun,
  isLimited: boolean,
  observer: RunObserver,
  execute: Executor,
): ReturnType<Executor> {
  const { target, run, factors } = opened;
  const isReplacing = !run.isLoad && (await hasFirstInsert(opened, observer.signal));
  const hasFactors = Object.keys(factors).length > 0;
  for await (const row of execute({ runs: [run] }, observer, { target, isLimited })) {
    const notes = isReplacing ? [...row.notes, OVERWRITTEN_NOTE] : row.notes;
    const labelled = { ...stripPlanFields(row), notes, ...(hasFactors && { factors }) };
    yield withProperties(labelled, pickChangedYcsbProperties(opened.spec, opened.resolved));
  }
}

/**
 * Whether the first key that the run phase will insert already exists, which means that an earlier
 * run wrote it.
 */
async function hasFirstInsert(
  { target, run, workload, resolved }: OpenedRun,
  signal: AbortSignal,
): Promise<boolean> {
  const engine = await target.open(run.durability);
  if (!workload.kinds.includes(OperationKind.insert) || !engine.supports.persistent) return false;
  const { core } = resolved;
  const oneRead: CoreSettings = {
    ...core,
    insertStart: core.recordCount,
    insertCount: 1,
    recordCount: core.recordCount + 1,
    requestDistribution: "sequential",
    operationCount: 1,
    insertProportion: 0,
    proportions: [{ value: OperationKind.read, weight: 1 }],
    fieldLengthDistribution: "constant",
    dataIntegrity: false,
  };
  const { perOperation } = await runPhase({
    engine,
    clock: target.clock,
    timer: target.timer,
    signal,
    phase: "run",
    offer: { kind: "closed" },
    workload: new CoreWorkload({ ...resolved, core: oneRead }, { name: workload.name }),
    clients: 1,
    operations: 1,
    warmupOperations: 0,
    latency: false,
    notFoundFails: true,
    // Do not throw on a fatal error: the run itself reports an unresponsive store, not this probe.
    keepsFailed: true,
  });
  return perOperation.some(({ returns }) => (returns.OK ?? 0) > 0);
}
