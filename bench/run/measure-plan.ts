// Measures the trials of a plan, and labels their rows.
//
//  1. A trial yields one row for each of its runs. The journal keeps only complete trials, since
//     each run depends on the store that the earlier ones left.
//  2. A workload that the store turns out not to support gets a placeholder, which only the journal
//     keeps.
//  3. If the protocol retries failed stores, a failure becomes a row with its reason, and resuming
//     measures the trial again. Otherwise the store takes no part in later repeats.

import { withProperties } from "../../reports/analysis/properties.ts";
import type { Row } from "../../reports/model/result.ts";
import { formatVersionedEngine, getStore, listNotesOfKind } from "../../reports/stored/rows.ts";
import { getKeyEngine } from "../../reports/stored/store-keys.ts";
import type { Configuration } from "../plan/configurations.ts";
import { isDbBenchRun } from "../plan/db-bench-runs.ts";
import { withFactors } from "../plan/format-plan.ts";
import type { ExperimentPlan, ExperimentRun, ExperimentTrial } from "../plan/plan.ts";
import { createEmptyRow } from "../targets/empty-row.ts";
import type { Executor } from "./executor.ts";
import type { TrialKey } from "./journal/journal.ts";
import { markFoundKeys } from "./rows/found-keys.ts";
import type { RunObserver } from "./run-observer.ts";
import type { Scheduler } from "./scheduler.ts";
import { driveTrials, type TrialRequest } from "./trial-driver.ts";

export interface MeasuredRow {
  readonly run: ExperimentRun;
  readonly row: Row;
}

export interface PlanOutcome {
  /** The rows in the order of their indexes, in which repeats are adjacent. */
  readonly rows: readonly Row[];
  /** The planned run of each row. */
  readonly runs: readonly ExperimentRun[];
  /** Whether the experiment, or one of its runs, ended early. */
  readonly partial: boolean;
  /** Set if stores have failed, and all others have finished. */
  readonly haveOthersFinished?: true;
  /** The error that prevented storing a row. */
  readonly failure?: unknown;
}

export interface PlanOptions {
  readonly execute: Executor;
  /** Returns the key of a trial in the journal. Default: the indexes of its runs. */
  readonly identify?: (trial: ExperimentTrial) => TrialKey;
  /** Names a row. Default: by the factors and aliases of its run. */
  readonly label?: (row: Row, run: ExperimentRun, trial: ExperimentTrial) => Row;
  /** Called when a store fails, unless the protocol retries it. */
  readonly onFailure?: (error: Error, trial: ExperimentTrial, observer: RunObserver) => void;
}

export function identifyByIndexes({ runs }: ExperimentTrial): TrialKey {
  return runs.map(({ index }) => index);
}

export async function measurePlan(
  plan: ExperimentPlan,
  scheduler: Scheduler,
  options: PlanOptions,
): Promise<PlanOutcome> {
  const failed = new Set<Configuration>();
  const trials = plan.trials.map((trial) => requestTrial(trial, plan, options, failed));
  const schedule = { planRound: () => trials };
  const { results, failure } = await driveTrials(scheduler, options.execute, schedule);
  const measured = results.flatMap(({ trial: { request }, rows }) => {
    const { runs, configuration } = request.trial;
    return rows.map((row, i) => ({ run: runs[i]!, row, configuration }));
  });
  const complete = results.filter(({ isComplete, rows }) => isComplete && rows.length > 0);
  const marked = measured.map(({ run, row, configuration }) => {
    if (!failed.has(configuration)) return { run, row };
    const { length } = measured.filter((each) => {
      return each.configuration === configuration && each.row.benchmark === row.benchmark;
    });
    if (length === configuration.repeat) return { run, row };
    // The runs that a failed store did finish may be its lucky ones.
    const incomparable = `the store failed after ${length} of ${configuration.repeat} runs`;
    return { run, row: { ...row, incomparable } };
  });
  const haveOthersFinished = trials.every((request) => {
    const isComplete = complete.some(({ trial }) => trial.request === request);
    return isComplete || failed.has(request.trial.configuration);
  });
  return {
    ...(failed.size > 0 && haveOthersFinished && { haveOthersFinished }),
    ...collectRows(plan, marked, complete.length < trials.length || failure !== undefined),
    ...(failure !== undefined && { failure }),
  };
}

/** Sorts rows, drops the placeholders, and marks those that did other work than their peers. */
export function collectRows(
  { trials }: ExperimentPlan,
  measured: readonly MeasuredRow[],
  isIncomplete: boolean,
): PlanOutcome {
  const real = measured.filter(({ row }) => row.skipped === undefined);
  // Stores find the same keys if they had the same benchmarks and seed.
  const peers = new Map<number, string>();
  for (const { runs, configuration } of trials.filter(({ runs }) => isDbBenchRun(runs[0]!))) {
    const [{ repeat, sequence }] = runs as [ExperimentRun];
    const key = JSON.stringify([repeat, sequence?.workloads, configuration.settings.workload]);
    for (const { index } of runs) peers.set(index, key);
  }
  const all = [...Map.groupBy(real, ({ run }) => peers.get(run.index))].flatMap(([key, group]) => {
    if (key === undefined) return group;
    const rows = markFoundKeys(group.map(({ row }) => row));
    return group.map(({ run }, i) => ({ run, row: rows[i]! }));
  });
  all.sort((a, b) => a.run.index - b.run.index);
  const rows = all.map(({ row }) => row);
  const partial = isIncomplete || rows.some((row) => row.partial);
  return { rows, runs: all.map(({ run }) => run), partial };
}

/** Returns the warnings of external programs, which a result also lists with its environment. */
export function listRivalWarnings(rows: readonly Row[]): string[] {
  return listNotesOfKind(rows, "rival").map(({ text }) => text);
}

function requestTrial(
  trial: ExperimentTrial,
  { protocol: { stop } }: ExperimentPlan,
  { identify = identifyByIndexes, label = labelByFactors, onFailure }: PlanOptions,
  failed: Set<Configuration>,
): TrialRequest & { readonly trial: ExperimentTrial } {
  const { runs, rehearsal = [], isAgeing, configuration } = trial;
  const { settings, search, factors } = configuration;
  const plain = runs.map(({ factors: _, split: __, search: ___, ...run }) => run);
  return {
    trial,
    planned: { runs: plain, rehearsal, ...(isAgeing && { isAgeing }) },
    search,
    estimated: settings.rival === undefined ? runs : [],
    key: identify(trial),
    isCancelled: () => failed.has(configuration),
    observe(observer) {
      const progress = withFactors(observer.progress, { engine: settings.engine, factors });
      return { ...observer, progress };
    },
    // An interrupted run may have no metrics.
    label: (row, i) =>
      row.operations === 0 && row.partial ? undefined : label(row, runs[i]!, trial),
    onFailure(error, rowCount, observer) {
      if (stop.after !== "repeats" || !stop.retriesFailed) {
        failed.add(configuration);
        onFailure?.(error as Error, trial, observer);
        throw error;
      }
      if (observer.signal.aborted) return [];
      return runs.slice(rowCount).map((run, i) => {
        const cause = i === 0 ? "" : "an earlier workload of the sequence failed: ";
        const failure = `${cause}${formatError(error)}`;
        return label({ ...createEmptyRow(run), failure }, run, trial);
      });
    },
  };
}

function labelByFactors(row: Row, { factors, split, workload, as }: ExperimentRun): Row {
  const described = {
    ...row,
    ...(Object.keys(factors).length > 0 && { factors }),
    ...(split && { split }),
  };
  return applyAliases(withProperties(described, workload.properties), as);
}

/**
 * Labels the row with the `as` aliases of its settings.
 *
 * @param as the alias of the row's engine
 */
function applyAliases(row: Row, as: string | undefined): Row {
  const { cluster, keyspace, consistency, workload = row.benchmark } = row.factors ?? {};
  const aliases = [cluster, keyspace, consistency].filter((name) => name !== undefined).map(String);
  const benchmark = String(workload);
  if (aliases.length === 0 && as === undefined) return { ...row, benchmark };
  const { engine: declared, version } = getStore(row);
  const store = {
    engine: declared,
    ...(version !== undefined && { version }),
    ...(as !== undefined && { label: as }),
    ...(aliases.length > 0 && { aliases }),
  };
  // A folder may have spaces, so it need not be the first word of the key.
  const own = version === undefined ? getKeyEngine(row.engine) : formatVersionedEngine(store);
  const engine = [as ?? own, ...aliases].join(" ");
  return { ...row, benchmark, engine, store };
}

function formatError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code } = error as { readonly code?: unknown };
  const text = typeof code === "string" ? `${code}: ${error.message}` : error.message;
  return text.replace(/\s*[\r\n]+\s*/g, "; ");
}
