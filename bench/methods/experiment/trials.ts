// Turns the runs of an experiment into trials. A failed run produces a row that records the reason,
// and the experiment continues. Resuming the experiment retries failed runs, because the cause may
// have been fixed.

import type { Row } from "../../../reports/model/result.ts";
import { findRate } from "../../plan/find-rate.ts";
import { withFactors } from "../../plan/format-plan.ts";
import type { ExperimentPlan, ExperimentRun } from "../../plan/plan.ts";
import type { ExecuteRun } from "../../run/execute-run.ts";
import type { RunObserver } from "../../run/run-observer.ts";
import { estimateDemand, type Scheduler, type Trial } from "../../run/scheduler.ts";
import { createEmptyRow } from "../../targets/empty-row.ts";

export interface ExperimentOutcome {
  /** The rows in their planned order (before shuffling), in which repeats are adjacent. */
  readonly rows: readonly Row[];
  /** The planned run of each row. */
  readonly runs: readonly ExperimentRun[];
  /** Whether the experiment, or one of its runs, ended early. */
  readonly partial: boolean;
  /** The error that prevented storing a row. */
  readonly failure?: unknown;
}

export async function measureExperiment(
  { runs }: ExperimentPlan,
  scheduler: Scheduler,
  execute: ExecuteRun,
): Promise<ExperimentOutcome> {
  const trials = runs.map((run) => createTrial(run, execute));
  const { results, failure } = await scheduler.run({ planRound: () => trials });
  const measured = results
    .flatMap(({ trial, rows }) => rows.map((row) => ({ run: trial.run, row })))
    .sort((a, b) => a.run.index - b.run.index);
  const rows = measured.map(({ row }) => row);
  const isIncomplete = rows.length < runs.length || failure !== undefined;
  return {
    rows,
    runs: measured.map(({ run }) => run),
    partial: isIncomplete || rows.some((row) => row.partial),
    ...(failure !== undefined && { failure }),
  };
}

function createTrial(run: ExperimentRun, execute: ExecuteRun): Trial & { run: ExperimentRun } {
  // A search for the highest sustainable rate, like a cluster, needs the machine to itself.
  const runsExclusively = run.target !== "engine" || run.search !== undefined;
  const block = JSON.stringify([run.repeat, run.split]);
  return {
    run,
    runs: [run],
    key: run.index,
    demand: runsExclusively ? undefined : estimateDemand(run, block),
    async *execute(observer) {
      const progress = withFactors(observer.progress, run);
      const row = await executeRun(run, execute, { ...observer, progress });
      if (row !== undefined && (row.operations > 0 || !row.partial)) yield row;
    },
  };
}

/**
 * Executes one run and labels its row. Returns undefined if the run was interrupted before it
 * measured anything.
 */
async function executeRun(
  { factors, split, search, ...run }: ExperimentRun,
  execute: ExecuteRun,
  observer: RunObserver,
): Promise<Row | undefined> {
  const { properties } = run.workload;
  const label = (row: Row) => {
    const described = {
      ...row,
      ...(Object.keys(factors).length > 0 && { factors }),
      ...(split && { split }),
      ...(Object.keys(properties).length > 0 && { properties }),
    };
    return applyAliases(described, run.as);
  };
  // `offer` is the load model: a closed loop, or an open loop at a fixed rate.
  const { offer } = run;
  try {
    if (search === undefined || offer.kind === "closed") return label(await execute(run, observer));
    const runAt = (ratePerSec: number) => {
      return execute({ ...run, offer: { ...offer, ratePerSec } }, observer);
    };
    return label(await findRate(search, runAt));
  } catch (error) {
    if (observer.signal.aborted) return undefined;
    return label({ ...createEmptyRow(run), failure: formatError(error) });
  }
}

/**
 * Labels the row with the `as` aliases of its settings.
 *
 * @param as the alias of the row's engine
 */
function applyAliases(row: Row, as: string | undefined): Row {
  const { cluster, keyspace, consistency, workload = row.benchmark } = row.factors ?? {};
  const names = [cluster, keyspace, consistency].filter((name) => name !== undefined);
  const benchmark = String(workload);
  if (names.length === 0) return { ...row, benchmark, ...(as !== undefined && { engine: as }) };
  return { ...row, benchmark, engine: [as ?? row.engine.split(" ")[0], ...names].join(" ") };
}

function formatError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code } = error as { readonly code?: unknown };
  const text = typeof code === "string" ? `${code}: ${error.message}` : error.message;
  return text.replace(/\s*[\r\n]+\s*/g, "; ");
}
