// Carries out the plan of `ycsb load` or `ycsb run`, and reports it like YCSB.

import type { Command } from "commander";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { type CompressionFigures, measureCompression } from "../../../../workloads/compression.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import type { CoreSettings, ResolvedProperties } from "../../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import { captureEnvironment } from "../../../doctor/environment.ts";
import { type RunOptions, runPhase } from "../../../measure/phase.ts";
import { makeResult } from "../../../measure/result.ts";
import type { StoreModule } from "../../../measure/store.ts";
import type { Watch } from "../../../measure/watch.ts";
import { wishesOf } from "../../../measure/wishes.ts";
import type { EngineRun } from "../../../plan/engine-defaults.ts";
import type { Factors } from "../../../plan/plan.ts";
import { factorsText } from "../../../plan/plan-text.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import {
  clusterConfig,
  compressionConfig,
  compressionLine,
  inCommon,
} from "../../../run/config.ts";
import { executeOnOneFilling, type RunObserver, withoutPlan } from "../../../run/execute-run.ts";
import { failureOf } from "../../../run/failure.ts";
import type { Exit } from "../../../system/usage.ts";
import type { RunTarget } from "../../../targets/run-target.ts";
import type { CliContext } from "../../context.ts";
import { repeatable } from "../../flags/repeatable.ts";
import { sayClaims } from "../../terminal/claims-text.ts";
import { exitOf } from "../../terminal/conclude.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { ProgressView } from "../../terminal/progress.ts";
import { factorLines, writeYcsbHistograms, ycsbFigures, ycsbStatusLine } from "./files.ts";

/** A run whose store is open. */
export interface OpenedRun {
  readonly module: StoreModule;
  readonly target: RunTarget;
  readonly run: PlannedRun;
  /** What tells it from the others of the command; empty for one alone. */
  readonly factors: Factors;
  readonly workload: CoreWorkload;
  readonly resolved: ResolvedProperties;
}

export interface YcsbPlan {
  readonly phase: "load" | "run";
  readonly first: OpenedRun;
  /** Open the store for further runs, each after the one before. */
  readonly others: readonly (() => Promise<OpenedRun>)[];
  readonly json: boolean;
  /** Receives the engine's events. */
  readonly watch: Watch;
  /** Whether to show figures of the engine on standard error during the run. */
  readonly live: boolean;
  readonly out: string | undefined;
  /** Folder of the data. */
  readonly dir: string;
}

export async function runYcsb(
  context: CliContext,
  plan: YcsbPlan,
  command: Command,
): Promise<Exit> {
  const { module, workload, resolved } = plan.first;
  const { client } = resolved;
  const startedAtMs = wallClockMs();
  const environment = captureEnvironment(plan.dir);
  const benchmark = plan.phase === "load" ? "load" : workload.name;
  const compression = measureCompression(workload);
  context.warn(compressionLine(compression));
  // With -s, standard error is reserved for status lines, unless --watch is given too.
  const quiet = !plan.live && (client.status || context.stderr.isTTY !== true);
  const progress = new ProgressView({
    stream: context.stderr,
    phases: plan.others.length > 0 ? plan.others.length + 1 : 0,
    quiet,
    colour: context.colour,
    watch: plan.live,
  });
  const interrupt = new Interrupt({ clock: context.clock, warn: progress.warn });
  const { signal } = interrupt;
  plan.watch.onState = progress.onState;
  try {
    if (quiet) context.warn(`${module.name} ${benchmark} begins`);
    const status = client.status ? statusOf(plan.first, progress) : undefined;
    const observer = { signal, progress, watch: plan.watch, status };
    const done = await measureAll(context, plan, observer);
    const isShort = done.failure !== undefined || done.rows.length <= plan.others.length;
    const result = makeResult({
      kind: "ycsb",
      title: `YCSB ${benchmark}: ${module.name}`,
      startedAtMs,
      seed: workload.seed,
      environment,
      config: configOf(plan, done.runs, compression),
      skipped: [],
      rows: done.rows,
      partial: isShort || done.rows.some(({ partial }) => partial),
      ...(await repeatable(context, command, {
        ...{ rows: done.rows, runs: done.runs.map(engineRun), instead: allProperties(plan.first) },
      })),
    });
    try {
      await write(context, plan, result, startedAtMs);
    } catch (error) {
      if (done.failure === undefined) throw error;
      context.warn(failureOf(error).line);
    }
    return exitCode(context, plan, done, result, signal.aborted);
  } finally {
    interrupt.close();
  }
}

interface Done {
  readonly rows: readonly Row[];
  /** Those that began. */
  readonly runs: readonly OpenedRun[];
  /** The error that ended them early. */
  readonly failure: unknown;
}

/** Ends early at a failure, or when the user interrupts. Rejects if there is no row yet. */
async function measureAll(
  context: CliContext,
  { phase, first, others }: YcsbPlan,
  observer: RunObserver,
): Promise<Done> {
  const rows: Row[] = [];
  const runs: OpenedRun[] = [];
  const { signal } = observer;
  try {
    for (const open of [() => first, ...others]) {
      if (signal.aborted && runs.length > 0) break;
      const opened = await open();
      runs.push(opened);
      const { target, run, factors } = opened;
      const isSecond = phase === "run" && (await hasFirstInsert(opened, { ...context, signal }));
      const isVaried = Object.keys(factors).length > 0;
      for await (const row of executeOnOneFilling(target, [run], observer)) {
        const notes = isSecond ? [...row.notes, REPLACED] : row.notes;
        rows.push({ ...withoutPlan(row), notes, ...(isVaried && { factors }) });
      }
    }
    return { rows, runs, failure: undefined };
  } catch (failure) {
    if (rows.length === 0) throw failure;
    return { rows, runs, failure };
  }
}

const REPLACED =
  "its inserts replaced those of an earlier run: to add new records, set recordcount to the " +
  "number of records that are there";

/** Reads the first key that the run phase will insert, which only an earlier run has written. */
async function hasFirstInsert(
  { target, run, workload, resolved }: OpenedRun,
  { clock, timer, signal }: Pick<RunOptions, "clock" | "timer" | "signal">,
): Promise<boolean> {
  const engine = await target.open(run.durability);
  if (!workload.kinds.includes(OperationKind.insert) || !engine.supports.persistent) return false;
  const { core } = resolved;
  const oneRead: CoreSettings = {
    ...core,
    ...{ insertStart: core.recordCount, insertCount: 1, recordCount: core.recordCount + 1 },
    ...{ requestDistribution: "sequential", operationCount: 1, insertProportion: 0 },
    proportions: [{ value: OperationKind.read, weight: 1 }],
    ...{ fieldLengthDistribution: "constant", dataIntegrity: false },
  };
  const { perOperation } = await runPhase({
    ...{ engine, clock, timer, signal, phase: "run", offer: { kind: "closed" } },
    workload: new CoreWorkload({ ...resolved, core: oneRead }, { name: workload.name }),
    ...{ clients: 1, operations: 1, warmupOperations: 0, latency: false, notFoundFails: true },
    // The run itself tells of a store that does not answer.
    keepsFailed: true,
  });
  return perOperation.some(({ returns }) => (returns.OK ?? 0) > 0);
}

/** The nodes of a cluster in this process share the cache. */
function engineRun({ run, module }: OpenedRun): EngineRun {
  const nodes = module.cluster?.nodes ?? 1;
  return { ...run, cacheBytes: Math.floor(run.cacheBytes / nodes) };
}

/** All properties, whatever files and flags they are from. Lists stay as they were given. */
function allProperties({ resolved, factors }: OpenedRun) {
  const isList = { threadcount: "clients" in factors, target: "rate" in factors };
  const p = Object.entries(resolved.inForce).filter(([name]) => {
    return !isList[name as keyof typeof isList];
  });
  return {
    ...{ p: p.map((each) => each.join("=")), P: undefined, l: undefined, dir: undefined },
    ...(!isList.threadcount && { threads: undefined }),
    ...(!isList.target && { target: undefined }),
  };
}

function configOf(
  { phase, first }: YcsbPlan,
  runs: readonly OpenedRun[],
  compression: CompressionFigures,
): Record<string, unknown> {
  return {
    phase,
    ...inCommon(runs.map(({ run: { durability, cacheBytes } }) => ({ durability, cacheBytes }))),
    properties: inCommon(runs.map(({ resolved }) => resolved.inForce)),
    ...clusterConfig([first.module]),
    compression: compressionConfig(compression),
  };
}

function statusOf(
  { resolved: { client } }: OpenedRun,
  view: ProgressView,
): NonNullable<RunOptions["status"]> {
  return {
    intervalNs: client.statusIntervalSec * 1e9,
    print: (progress, operations) => {
      // YCSB counts operations whatever becomes of them (its ClientThread).
      const all = { ...progress, opsPerSec: progress.answeredPerSec };
      const line = ycsbStatusLine(client.label, wallClockMs(), all, operations);
      view.line(line);
    },
  };
}

async function write(
  context: CliContext,
  plan: YcsbPlan,
  result: Result,
  startedAtMs: number,
): Promise<void> {
  const { client } = plan.first.resolved;
  const figures = result.rows.map((row) => factorLines(row) + ycsbFigures(row, client)).join("");
  if (client.exportFile !== undefined) saveFile(client.exportFile, figures);
  if (plan.json) context.out(`${JSON.stringify(result)}\n`);
  else if (client.exportFile === undefined) context.out(figures);
  if (client.histogramFileOutput) writeYcsbHistograms(result.rows[0]!, client, startedAtMs);
  if (plan.out === undefined) return;
  const { saveReport } = await import("../../../run/save-report.ts");
  context.warn(`report: ${await saveReport(plan.out, result)}`);
}

function exitCode(
  context: CliContext,
  plan: YcsbPlan,
  { rows, failure }: Done,
  result: Result,
  interrupted: boolean,
): Exit {
  const { module, run, workload } = plan.first;
  const operations = rows.flatMap(({ perOperation }) => perOperation);
  const missing = operations.reduce((sum, { returns }) => sum + (returns.NOT_FOUND ?? 0), 0);
  if (missing > 0) {
    const isExpiring = wishesOf(workload).expireSeconds > 0;
    const why = isExpiring ? "those expire" : "was it loaded with the same properties?";
    context.warn(`${missing} operations found no record: ${why}`);
  }
  // The others tell of the store and the workload, whatever was measured.
  const planned = [module, run].flatMap(({ notes = [] }) => notes);
  for (const { loop, notes, factors = {} } of rows) {
    const which = ["invalid", factorsText(factors)].filter((text) => text !== "").join(", ");
    if (loop.kind === "open" && loop.invalid) context.warn(`${which}: ${loop.invalidReason}`);
    for (const note of notes.slice(planned.length)) context.warn(`${module.name}: ${note}`);
  }
  sayClaims(context, result, plan.json);
  return exitOf(context, result, failure, interrupted);
}
