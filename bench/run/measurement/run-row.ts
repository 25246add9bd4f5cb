import type { Engine, EngineStats } from "../../../engines/engine.ts";
import { isBuiltInEngine } from "../../../engines/registry.ts";
import type { Row, Staleness } from "../../../reports/model/result.ts";
import { createNote, type Note, type RowNote } from "../../../reports/model/row/row-notes.ts";
import { formatRowFault } from "../../../reports/stored/conditions.ts";
import { isSteadyWorkload } from "../../../workloads/catalogue.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import { TraceWorkload } from "../../../workloads/patterns/trace.ts";
import type { Workload } from "../../../workloads/workload.ts";
import { predictTree } from "../../measure/costs/tree-model.ts";
import {
  computeAvailability,
  makeRow,
  type Settling,
  stampMeasuredAt,
} from "../../measure/result.ts";
import type { MeasuredOutcome } from "../../measure/shared-workload.ts";
import type { MeasuredStore } from "../../measure/store.ts";
import { isAgeingRun } from "../../plan/ageing-runs.ts";
import { describeEmptiedStore } from "../../plan/emptied-store.ts";
import type { PlannedRun, RecordChanges } from "../../plan/planned-run.ts";
import { toRowFaults } from "../../targets/command-faults.ts";
import type { RunTarget } from "../../targets/run-target.ts";
import { isEmbedded, isForeign, isSimulated, isVirtual } from "../../targets.ts";
import { describeEngineCalls } from "./engine-calls.ts";
import { hasOneClient, listFoundKeyNotes } from "./shapes.ts";

const UNCHECKED_NOTE = createNote(
  "unchecked",
  "lost writes and stale reads were not checked: the load came from agents or load.cores",
);

/** The run that a row describes, and the store that it ran on. */
export interface RowContext {
  readonly run: PlannedRun;
  readonly target: RunTarget;
  readonly workload: Workload;
  readonly benchmark: string;
  /** Notes on what happened to the store before the run. */
  readonly storeNotes: readonly RowNote[];
  /** Whether the store's files were evicted from the page cache before the run. */
  readonly isCold: boolean;
  /** The state that the runs on this store share; see `StoreState` in execution.ts. */
  readonly storeState: {
    readonly activity: RecordChanges;
    readonly loadedBytes?: number;
  };
}

/** Information for a run's row in addition to the measured values. */
export interface RunMetadata {
  readonly statsBefore: EngineStats;
  /** Default: the store's own statistics. */
  readonly statsAfter?: EngineStats | undefined;
  /** The syncs and compactions that followed the run. */
  readonly settling?: Settling | undefined;
  /** The compaction debt that remained when the run began. */
  readonly leftBytes?: number | undefined;
  readonly staleness: Staleness | undefined;
}

/** Builds the row of a finished run. */
export function buildRunRow(
  context: RowContext,
  store: MeasuredStore,
  outcome: MeasuredOutcome,
  { staleness, ...metadata }: RunMetadata,
): Row {
  const { run } = context;
  const { repeat, workload, clients, target, faults, engineSettings } = run;
  const { cacheBytes, memoryBytes } = run;
  // A trace defines its own value sizes.
  const isTrace = workload.trace !== undefined;
  // In a sequence all workloads get the same sizes, but some of them define their own.
  const hasOwnSizes = run.sequence !== undefined && !workload.dbBench && !run.isAged;
  const valueBytes = isTrace || hasOwnSizes ? context.workload.recordBytesMax : workload.valueBytes;
  const { decidingProperties } = context.workload;
  const { module, durability = run.durability } = context.target;
  const notes = [...(module.notes ?? []), ...(run.notes ?? []), ...context.storeNotes];
  notes.push(...listWorkloadNotes(context, outcome));
  notes.push(...listUnreadNotes(staleness));
  if (isCheckOmitted(context)) notes.push(UNCHECKED_NOTE);
  if (run.waitForCompactions) notes.push(...listWaitNotes(store as Engine, metadata.statsBefore));
  notes.push(...listFaultNotes(run, outcome));
  const row = makeRow(
    {
      module,
      engine: store,
      ...metadata,
      benchmark: context.benchmark,
      run: repeat,
      durability,
      records: hasOwnSizes ? context.workload.recordCount : workload.records,
      concurrency: hasOneClient(context.workload) ? 1 : clients,
      valueBytes,
      cacheBytes,
      notes,
      hasFaults: faults.length > 0,
    },
    outcome,
  );
  const full = {
    ...(isEmbedded(target) ? describeEngineCalls(row, run) : row),
    ...(isEndedByTime(run, row) && { endedByTime: true }),
    target,
    engineSettings,
    ...(!isVirtual(run) && stampMeasuredAt()),
    ...(isSimulated(target) && run.cluster!.costs === undefined && { withoutCosts: true }),
    ...(isExternal(run) && { external: true }),
    ...(context.isCold && { cold: true }),
    ...(memoryBytes !== undefined && { memoryBytes }),
    ...(run.waitForCompactions === true && { waitForCompactions: true }),
    ...mergeConditions(run),
    ...(decidingProperties && { decidingProperties }),
    ...describeCalls(context.workload),
    ...describeData(context, row),
    ...markEmptiedStore(context, row),
    ...(faults.length === 0 ? {} : { faults: toRowFaults(faults), ...getRecovery(context.target) }),
    ...(row.operations === 0 ? {} : { availability: computeAvailability(outcome) }),
    ...(staleness === undefined ? {} : { staleness }),
  } as Row;
  const isModelled = run.waitForCompactions === true && run.engine === "lsm";
  return isModelled ? { ...full, model: predictTree(full, isUniform(run)) } : full;
}

function listFaultNotes({ target, faults }: RowContext["run"], outcome: MeasuredOutcome): string[] {
  const notes: string[] = [];
  if (!isSimulated(target) && faults.some(({ kind }) => kind === "partition")) {
    const reason =
      "all traffic between nodes goes through a ringbench proxy, so that it can be cut off";
    notes.push(`the whole run is slower than one without a partition fault: ${reason}`);
  }
  const durationMs = outcome.warmup.ms + outcome.elapsedNs / 1e6;
  for (const fault of toRowFaults(faults).filter(({ atMs }) => atMs > durationMs)) {
    notes.push(`the run ended before this fault was injected: ${formatRowFault(fault)}`);
  }
  return notes;
}

export function listUnreadNotes(staleness: Staleness | undefined): string[] {
  return staleness?.unread ? [`${staleness.unread} keys could not be read after the run`] : [];
}

function listWorkloadNotes({ run, workload }: RowContext, outcome: MeasuredOutcome): RowNote[] {
  const own = workload instanceof TraceWorkload ? workload.notes : [];
  return [
    ...(run.workload.dbBench === undefined ? [] : listFoundKeyNotes(workload, outcome)),
    ...own.map((text) => createNote("workload", text)),
    ...(isAgeingRun(run) ? [] : warnOfPadding(run, workload)),
  ];
}

/** See `Row.sharedData` for these workloads. */
function describeData({ workload, storeState }: RowContext, { concurrency }: Row) {
  const isShared =
    workload instanceof DbBenchWorkload ||
    workload instanceof TraceWorkload ||
    ["queue", "time-series"].includes(workload.name);
  return { ...getDataBytes(storeState), ...(isShared && concurrency > 1 && { sharedData: true }) };
}

/** The plan refuses such a run if it has a number of operations, but not if it has a time. */
function markEmptiedStore({ run, workload }: RowContext, row: Row): Pick<Row, "incomparable"> {
  const operations = row.operations + run.workload.warmupOperations;
  const incomparable = describeEmptiedStore(workload, workload.recordCount, operations);
  return incomparable === undefined ? {} : { incomparable };
}

function describeCalls({ access }: Workload): Pick<Row, "keysPerCall"> {
  if (access === undefined || access.keysPerCall === 1) return {};
  const { batch, multiGet, keysPerCall } = access;
  return { keysPerCall: { write: batch, read: multiGet, expected: keysPerCall } };
}

/** From this share of a record on, padding changes which store seems smallest or fastest. */
const PADDING_SHARE_MIN = 0.15;

function warnOfPadding({ workload }: PlannedRun, { paddingShare = 0 }: Workload): Note[] {
  if (workload.keyShape !== undefined || paddingShare < PADDING_SHARE_MIN) return [];
  const problem = `${Math.round(100 * paddingShare)} % of each record is padding in its key`;
  return [createNote("workload", `${problem}, which compresses to nothing`, "key-shape")];
}

function getRecovery(target: RunTarget): Pick<Row, "recovery"> {
  const recovery = target.getRecovery?.();
  return recovery === undefined ? {} : { recovery };
}

function listWaitNotes({ supports }: Engine, { compactionDebtBytes }: EngineStats): string[] {
  if (compactionDebtBytes !== undefined && !supports.compactsOnWrites) return [];
  return ["writes did not wait for compactions: the engine reports none in the background"];
}

function isEndedByTime({ workload, isLoad }: PlannedRun, row: Row): boolean {
  const isTimeUp = workload.operations === 0 || row.cutShortOf !== undefined;
  const isMeasured = row.operations > 0 && !row.partial && !isLoad;
  return isTimeUp && isMeasured && isSteadyWorkload(workload.name);
}

/** Whether all keys are written equally often. */
function isUniform(run: PlannedRun): boolean {
  const { dbBench, core, properties } = run.workload;
  // `inForce` holds the effective properties of a YCSB core workload.
  const { requestdistribution, skew } = { ...properties, ...core?.core.inForce };
  return dbBench !== undefined || requestdistribution === "uniform" || Number(skew) === 0;
}

function mergeConditions(run: PlannedRun): Pick<Row, "conditions"> {
  const { conditions, workload } = run;
  const all = { ...workload.conditions, ...conditions };
  return Object.keys(all).length === 0 ? {} : { conditions: all };
}

/** Returns the size of the loaded data, if the runs have neither added nor removed records. */
function getDataBytes({ loadedBytes, activity }: RowContext["storeState"]): Pick<Row, "dataBytes"> {
  const isSame = activity.inserted + activity.deleted === 0;
  return !loadedBytes || !isSame ? {} : { dataBytes: loadedBytes };
}

/**
 * Returns whether the run uses a user-supplied engine. A database or an existing cluster never
 * does, whatever the run's default engine is.
 */
export function isExternal({ target, engine }: PlannedRun): boolean {
  return !isForeign(target) && !isBuiltInEngine(engine);
}

/**
 * Whether a store that is normally checked for lost writes was not, because other processes sent
 * its load. No generator can check its own writes: a write that another one replaced looks like a
 * lost write, and telling them apart takes the order of all requests on one clock.
 */
function isCheckOmitted({ run, target }: RowContext): boolean {
  // The `ycsb` command, whose workloads have `core`, does not check a running store in any case.
  const isCheckWanted = run.isJudged !== false && run.workload.core === undefined;
  return isCheckWanted && !isEmbedded(run) && target.measure !== undefined;
}
