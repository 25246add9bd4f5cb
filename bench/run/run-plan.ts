// Executes a plan for `run`, `engines`, `start` and `quorum`, which differ only in their turns.
//
//  1. Turns in real time run one after the other in the order of the plan, so that each store has
//     the machine to itself. Engines with the same workload share a turn, in which they are
//     measured side by side.
//  2. Turns in virtual time come last and run concurrently, since load on the machine does not
//     affect their figures.
//  3. After an interrupt or a failure, running turns are completed, and no others begin.

import type { Row } from "../../reports/model/result.ts";
import type { RunProgress } from "../measure/progress.ts";
import type { RunSettings } from "../plan/combinations.ts";
import { findRate } from "../plan/find-rate.ts";
import type { ExperimentPlan, ExperimentRun } from "../plan/plan.ts";
import { withFactors } from "../plan/plan-text.ts";
import { isVirtual } from "../spec/targets.ts";
import { emptyRow } from "../targets/empty-row.ts";
import type { ExecuteRun, RunObserver } from "./execute-run.ts";
import { isComplete, type Journal } from "./journal.ts";

/** Measures one store, or several side by side. */
interface Turn {
  readonly isVirtual: boolean;
  /** Stores each row as soon as it is complete. Rejects with an error that ends the whole plan. */
  run(): Promise<void>;
}

interface PlanOptions {
  readonly signal: AbortSignal;
  /** Number of concurrent turns in virtual time, at least 1. */
  readonly virtualAtOnce: number;
}

/** `failure` is the error that ended the plan early, except for an interrupt. */
export async function runPlan(
  turns: readonly Turn[],
  { signal, virtualAtOnce }: PlanOptions,
): Promise<{ readonly failure?: unknown }> {
  const failures: unknown[] = [];
  const runAll = async (left: Iterable<Turn>): Promise<void> => {
    for (const turn of left) {
      if (signal.aborted || failures.length > 0) return;
      await turn.run().catch((failure: unknown) => failures.push(failure));
    }
  };
  await runAll(turns.filter(({ isVirtual }) => !isVirtual));
  const virtual = turns.filter(({ isVirtual }) => isVirtual).values();
  await Promise.all(Array.from({ length: virtualAtOnce }, () => runAll(virtual)));
  return failures.length === 0 ? {} : { failure: failures[0] };
}

interface ExperimentOptions extends PlanOptions {
  /** Room for the data and caches of engines that are measured side by side. */
  readonly roomBytes: number;
  readonly execute: ExecuteRun;
  readonly journal: Journal;
  readonly progress: RunProgress;
  /** Called when runs that belong together have ended. */
  readonly onEnded?: (runs: readonly ExperimentRun[]) => void;
}

interface ExperimentOutcome {
  /** Rows in the order before shuffling, in which repeats are adjacent. */
  readonly rows: Row[];
  /** Whether the experiment, or one of its runs, ended early. */
  readonly partial: boolean;
  /** The error that prevented storing a row. */
  readonly failure?: unknown;
}

/**
 * Runs the plan of an experiment file, and stores the row of each run at once. A failed run also
 * gives a row with the reason, and the next run begins. A restarted experiment continues with the
 * remaining runs, and repeats failed ones, whose cause may be gone.
 */
export async function runExperiment(
  { runs }: ExperimentPlan,
  options: ExperimentOptions,
): Promise<ExperimentOutcome> {
  const { journal, signal, virtualAtOnce, progress } = options;
  const rows = new Map<number, Row>();
  for (const { index } of runs) {
    const done = journal.rowOf(index);
    if (done !== undefined) rows.set(index, done);
  }
  const left = runs.filter((each) => !isDone(journal, each));
  let kept = 0;
  const execute = async (run: ExperimentRun, shown: RunProgress): Promise<void> => {
    const told = withFactors(shown, run);
    const row = await rowOf(run, options.execute, { signal, progress: told });
    if (row === undefined) return;
    if (row.operations > 0 || !row.partial) rows.set(run.index, row);
    if (signal.aborted && row.partial) return;
    journal.add(run.index, row);
    kept++;
  };
  const turns = together(left, options.roomBytes).map((runs) => ({
    isVirtual: isVirtual(runs[0]!),
    run: async () => {
      const shownFor = (run: ExperimentRun) => {
        if (isVirtual(run) && virtualAtOnce > 1) return endsOnly(progress);
        return runs.length === 1 ? progress : (progress.apart?.() ?? progress);
      };
      const ended = await Promise.allSettled(runs.map((run) => execute(run, shownFor(run))));
      for (const each of ended) if (each.status === "rejected") throw each.reason;
      options.onEnded?.(runs);
    },
  }));
  const end = await runPlan(turns, options);
  const inOrder = [...rows].sort(([a], [b]) => a - b).map(([, row]) => row);
  const partial = kept < left.length || inOrder.some((row) => row.partial);
  return { rows: inOrder, partial, ...end };
}

/** Puts engines with the same workload together. Searches for a rate run alone. */
function together(runs: readonly ExperimentRun[], roomBytes: number): ExperimentRun[][] {
  return inRoom(runs, roomBytes, (run) => {
    const isAlone = run.target !== "engine" || run.search !== undefined;
    return demandOf(run, isAlone ? `${run.index}` : `repeat ${run.repeat}`);
  });
}

/** @param own told apart from all others, also with the same workload */
export function demandOf({ workload, cacheBytes, memoryBytes }: RunSettings, own: string): Demand {
  const bytes = memoryBytes ?? workload.records * workload.valueBytes + cacheBytes;
  return { key: JSON.stringify([own, workload]), bytes };
}

interface Demand {
  /** Equal for those that may be together. */
  readonly key: string;
  readonly bytes: number;
}

/** Makes groups as large as there is room for, each at the place of its first member. */
export function inRoom<T>(
  all: readonly T[],
  roomBytes: number,
  demandOf: (each: T) => Demand,
): T[][] {
  const groups: { readonly members: T[]; readonly key: string; bytes: number }[] = [];
  for (const each of all) {
    const { key, bytes } = demandOf(each);
    const group = groups.find((its) => its.key === key && its.bytes + bytes <= roomBytes);
    if (group === undefined) groups.push({ members: [each], key, bytes });
    else {
      group.members.push(each);
      group.bytes += bytes;
    }
  }
  return groups.map(({ members }) => members);
}

/** Shows only the ends of runs, since the progress of concurrent runs would mix. */
function endsOnly(progress: RunProgress): RunProgress {
  let label = "";
  return {
    begin: (text) => {
      label = text;
    },
    update: () => {},
    end: (row) => {
      if (row === undefined) return;
      progress.begin(label, true);
      progress.end(row);
    },
    leftOut: (line) => progress.leftOut(line),
  };
}

/** Whether a restart skips the run. */
export function isDone(journal: Journal, { index }: ExperimentRun): boolean {
  const row = journal.rowOf(index);
  return row !== undefined && isComplete(row);
}

/** Undefined when the run was interrupted before it had any figures. */
async function rowOf(
  { factors, search, ...run }: ExperimentRun,
  execute: ExecuteRun,
  observer: RunObserver,
): Promise<Row | undefined> {
  const { properties } = run.workload;
  const told = {
    ...(Object.keys(factors).length === 0 ? {} : { factors }),
    ...(Object.keys(properties).length === 0 ? {} : { properties }),
  };
  const { offer } = run;
  try {
    if (search === undefined || offer.kind === "closed") {
      return withNames({ ...(await execute(run, observer)), ...told }, run.as);
    }
    const runAt = (ratePerSec: number) => {
      return execute({ ...run, offer: { ...offer, ratePerSec } }, observer);
    };
    return withNames({ ...(await findRate(search, runAt)), ...told }, run.as);
  } catch (error) {
    if (observer.signal.aborted) return undefined;
    return withNames({ ...emptyRow(run), failure: textOf(error), ...told }, run.as);
  }
}

/** Names of entries stand in a row for what they have. @param as that of its engine */
function withNames(row: Row, as: string | undefined): Row {
  const { cluster, keyspace, consistency, workload = row.benchmark } = row.factors ?? {};
  const names = [cluster, keyspace, consistency].filter((name) => name !== undefined);
  const benchmark = String(workload);
  if (names.length === 0) return { ...row, benchmark, ...(as !== undefined && { engine: as }) };
  return { ...row, benchmark, engine: [as ?? row.engine.split(" ")[0], ...names].join(" ") };
}

function textOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code } = error as { readonly code?: unknown };
  const text = typeof code === "string" ? `${code}: ${error.message}` : error.message;
  return text.replace(/\s*[\r\n]+\s*/g, "; ");
}
