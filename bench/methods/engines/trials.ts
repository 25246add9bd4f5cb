// The trials of `engines`: runs the same suite several times on several stores, interleaved.
//
//  1. A round has one trial for each store and combination of settings, with all benchmarks.
//     Engines with the same workload run the first benchmark side by side, then the second. Other
//     stores run alone.
//  2. The order rotates by one with each round and its start depends on the seed, so that no store
//     and no setting always runs first.
//  3. A store that fails is excluded from later rounds.
//  4. The journal keeps only complete trials, since each benchmark depends on the store contents
//     that the earlier benchmarks left behind.
//  5. The rows are sorted by the requested order of stores, benchmarks and settings. A repeated
//     benchmark gets a new name (`readrandom#2`), since its rows would otherwise look like repeats.

import type { Row } from "../../../reports/model/result.ts";
import { withFactors } from "../../plan/format-plan.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { EstimatedRun } from "../../run/estimate.ts";
import {
  type Demand,
  estimateDemand,
  type Scheduler,
  stopAfter,
  type Trial,
} from "../../run/scheduler.ts";
import { type ComparedStore, planSuite, type Suite, type SuiteSettings } from "../../run/suite.ts";
import type { SkippedEngine } from "../../spec/engine-list.ts";
import { DataDir } from "../../system/data-dir.ts";
import type { Contender } from "./contenders.ts";

export interface PlannedTrial {
  readonly contender: Contender;
  /** 1-based. */
  readonly repeat: number;
  /** One for each benchmark. */
  readonly planned: readonly PlannedRun[];
  /**
   * The runs used to estimate the duration. Empty for an external program, whose speed is unknown.
   */
  readonly runs: readonly EstimatedRun[];
  /** Identifies the trial in the journal, from which an interrupted run resumes. */
  readonly key: string;
  /** The resources needed to run side by side with other trials; undefined to run alone. */
  readonly demand: Demand | undefined;
}

export interface Comparison {
  /** Sorted by requested store and benchmark, then by run. */
  readonly rows: readonly Row[];
  /** The stores that have failed, with the reason. */
  readonly failed: readonly SkippedEngine[];
  /** Whether a trial is missing or has ended early. */
  readonly partial: boolean;
  /** The first error of a store, or the error that prevented storing a trial. */
  readonly failure?: unknown;
}

/** Returns the trials of each round, in their order. */
export function planRounds(
  suite: Suite,
  contenders: readonly Contender[],
  repeats: number,
): PlannedTrial[][] {
  return Array.from({ length: repeats }, (_, round) => {
    const repeat = round + 1;
    const trials = contenders.map((contender): PlannedTrial => {
      const { store, settings, isProgram } = contender;
      const { runs: planned } = planSuite(suite, settings, repeat);
      // The key uses an index instead of the settings, because a database that ringbench starts
      // gets a different port each time.
      const siblings = contenders.filter((other) => other.store.name === store.name);
      return {
        contender,
        repeat,
        planned,
        runs: isProgram ? [] : planned.map((run, i) => ({ ...run, isLoaded: i > 0 })),
        key: JSON.stringify([store.name, siblings.indexOf(contender), settings.factors, repeat]),
        demand: isProgram || settings.target !== "engine" ? undefined : estimateDemand(settings),
      };
    });
    return rotate(trials, (contenders[0]?.settings.seed ?? 0) + round);
  });
}

interface CompareOptions {
  readonly suite: Suite;
  /** In the order of the rows. */
  readonly contenders: readonly Contender[];
  readonly rounds: readonly (readonly PlannedTrial[])[];
  /** The parent of the temporary data folder for external programs. */
  readonly dataParent: string;
}

export async function compareEngines(
  options: CompareOptions,
  scheduler: Scheduler,
): Promise<Comparison> {
  const { suite, contenders, rounds } = options;
  const failures = new Map<Contender, Error>();
  const dataDir = new DataDir(options.dataParent);
  const { results, failure: fatal } = await scheduler
    .run({
      rule: stopAfter(rounds.length),
      planRound: (round) => {
        const remaining = rounds[round]!.filter(({ contender }) => !failures.has(contender));
        return remaining.map((trial) => createTrial(trial, dataDir, failures));
      },
    })
    .finally(() => dataDir.close());
  const byContender = Map.groupBy(results, ({ trial }) => trial.contender);
  // Rows can only be checked against each other, for example by the number of keys found, among
  // stores that ran the same workload. `suite.mark` makes these checks and marks the rows that are
  // incomparable.
  const byWorkload = Map.groupBy(contenders, ({ settings }) => JSON.stringify(settings.workload));
  const rows = [...byWorkload.values()].flatMap((group) => {
    const marked = group.flatMap((contender) => {
      const measured = byContender.get(contender)?.flatMap(({ rows }) => rows) ?? [];
      return failures.has(contender) ? markIncomparable(measured, rounds.length) : measured;
    });
    return suite.mark?.(marked) ?? marked;
  });
  const [failure = fatal] = failures.values();
  const hasMissingTrials =
    results.filter(({ isComplete }) => isComplete).length < rounds.flat().length;
  const stores = contenders.map(({ store }) => store);
  return {
    rows: sortRows(rows, stores, numberRepeated(contenders[0]?.settings.benchmarks ?? [])),
    failed: [...failures].map(([{ store }, { message }]) => {
      return { engine: store.name, reason: message, isAbsent: false };
    }),
    partial: hasMissingTrials || failure !== undefined || rows.some((row) => row.partial),
    ...(failure !== undefined && { failure }),
  };
}

/** @param failures receives the error if the store fails */
function createTrial(
  planned: PlannedTrial,
  dataDir: DataDir,
  failures: Map<Contender, Error>,
): Trial & PlannedTrial {
  const { contender, repeat } = planned;
  const { store, settings } = contender;
  return {
    ...planned,
    async *execute(observer) {
      const progress = withFactors(observer.progress, settings);
      try {
        const rows = store.execute(settings, { ...observer, progress, run: repeat, dataDir });
        yield* nameRows(rows, store.name, settings);
      } catch (error) {
        failures.set(contender, error as Error);
        progress.reportSkipped(
          `skipping the remaining trials of ${store.name}: ${(error as Error).message}`,
        );
        throw error;
      }
    },
  };
}

/**
 * Marks the rows of a store that failed partway as incomparable, because the runs that it did
 * finish have survivorship bias.
 */
function markIncomparable(rows: readonly Row[], repeat: number): Row[] {
  return rows.map((row) => {
    const runs = rows.filter(({ benchmark }) => benchmark === row.benchmark).length;
    if (runs === repeat) return row;
    return { ...row, incomparable: `the store failed after ${runs} of ${repeat} runs` };
  });
}

/** Labels each row with the store name and the varied factors, and numbers repeated benchmarks. */
async function* nameRows(
  rows: AsyncGenerator<Row, void, undefined>,
  engine: string,
  { factors, benchmarks }: SuiteSettings,
): AsyncGenerator<Row, void, undefined> {
  const seen = new Map<string, number>();
  for await (const row of rows) {
    const benchmark = nextName(row.benchmark, seen);
    const workload = benchmarks.length > 1 && { workload: benchmark };
    yield { ...row, engine, benchmark, ...(factors && { factors: { ...factors, ...workload } }) };
  }
}

/** Names `readrandom,readrandom` as `readrandom`, `readrandom#2`. */
function numberRepeated(benchmarks: readonly string[]): string[] {
  const seen = new Map<string, number>();
  return benchmarks.map((name) => nextName(name, seen));
}

function nextName(name: string, seen: Map<string, number>): string {
  const number = (seen.get(name) ?? 0) + 1;
  seen.set(name, number);
  return number === 1 ? name : `${name}#${number}`;
}

function rotate<T>(list: readonly T[], by: number): T[] {
  if (list.length === 0) return [];
  const first = by % list.length;
  return [...list.slice(first), ...list.slice(0, first)];
}

/** Sorts rows by store, benchmark and number of cores. Settings and runs keep their order. */
function sortRows(
  rows: readonly Row[],
  stores: readonly ComparedStore[],
  benchmarks: readonly string[],
): Row[] {
  const names = stores.map(({ name }) => name);
  const findPosition = ({ engine, benchmark }: Row) => {
    return names.indexOf(engine) * benchmarks.length + benchmarks.indexOf(benchmark);
  };
  return rows.toSorted(
    (a, b) => findPosition(a) - findPosition(b) || (a.cores ?? 1) - (b.cores ?? 1),
  );
}
