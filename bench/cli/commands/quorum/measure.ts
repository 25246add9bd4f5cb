// Measures the settings of a sweep for `quorum` and `start`, and prints them as a table.

import os from "node:os";
import type { QuorumRow } from "../../../../reports/model/quorum.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import {
  alignCells,
  formatCount,
  formatDuration,
  formatNanoseconds,
  formatPercent,
  formatRate,
} from "../../../../reports/text/format.ts";
import type { RunProgress } from "../../../measure/progress.ts";
import { InvalidRowError } from "../../../measure/result.ts";
import type { Advice } from "../../../methods/quorum/advice.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import { checkCanBeCold } from "../../../run/cold.ts";
import { createRunExecutor } from "../../../run/executor.ts";
import { runPlan } from "../../../run/run-plan.ts";
import { checkDataFolder } from "../../../system/folders.ts";
import type { CliContext } from "../../context.ts";
import { StatusLine } from "../../terminal/status-line.ts";

interface MeasuredQuorums {
  /** Rows by index of the run; undefined for a run that did not start or gave no row. */
  readonly rows: readonly (Row | undefined)[];
  /** The error that ended the sweep early, except for an interrupt. */
  readonly failure?: unknown;
}

/** The first failure ends the sweep, since incomplete results do not answer the question. */
export async function measureQuorums(
  context: CliContext,
  runs: readonly PlannedRun[],
  signal: AbortSignal,
): Promise<MeasuredQuorums> {
  const isVirtual = runs[0]!.target === "sim";
  const dataParent = isVirtual ? "" : checkDataFolder(context, "--dir", undefined);
  if (runs[0]!.cold) checkCanBeCold(dataParent);
  const rows: (Row | undefined)[] = runs.map(() => undefined);
  const status = new StatusLine(context);
  const progressOf = progressOn(status, runs);
  const execute = createRunExecutor(context, { dataParent });
  const turns = runs.map((run) => ({
    isVirtual,
    run: async () => {
      const row = await execute(run, { signal, progress: progressOf(run) });
      if (row.invalid) throw new InvalidRowError(row);
      rows[run.index] = row;
    },
  }));
  try {
    return {
      rows,
      ...(await runPlan(turns, { signal, virtualAtOnce: os.availableParallelism() })),
    };
  } finally {
    status.clear();
  }
}

/** Shows the progress of all runs, since those in virtual time run concurrently. */
function progressOn(status: StatusLine, runs: readonly PlannedRun[]) {
  const total = runs.reduce((sum, { workload }) => sum + workload.operations, 0);
  /** Number of finished operations by run. */
  const finished = new Map<number, number>();
  let ended = 0;
  const text = () => {
    const done = [...finished.values()].reduce((sum, count) => sum + count, 0);
    const operations = `${formatCount(done)} of ${formatCount(total)} operations`;
    return `${ended} of ${runs.length} settings measured, ${operations}`;
  };
  return ({ index, workload }: PlannedRun): RunProgress => {
    let isTimed = false;
    return {
      begin: (_label, timed) => {
        isTimed = timed;
      },
      update: (progress) => {
        if (isTimed) finished.set(index, progress.finished);
        status.show(text);
      },
      end: (row) => {
        if (row === undefined) return;
        finished.set(index, workload.operations);
        ended++;
        status.show(text, true);
      },
      leftOut: () => {},
    };
  };
}

// The table and the advice below it

interface Column {
  readonly name: string;
  readonly text: (row: QuorumRow) => string;
}

const COSTS: readonly Column[] = [
  { name: "ops/s", text: ({ opsPerSec }) => formatRate(opsPerSec) },
  { name: "read p50", text: ({ readLatencyNs }) => formatNanoseconds(readLatencyNs.p50) },
  { name: "p99", text: ({ readLatencyNs }) => formatNanoseconds(readLatencyNs.p99) },
  { name: "write p50", text: ({ writeLatencyNs }) => formatNanoseconds(writeLatencyNs.p50) },
  { name: "p99", text: ({ writeLatencyNs }) => formatNanoseconds(writeLatencyNs.p99) },
  { name: "stale reads", text: ({ staleReadFraction }) => formatPercent(staleReadFraction) },
];
const PREDICTED: Column = {
  name: "predicted",
  text: ({ predictedStaleFraction: fraction }) =>
    fraction === null ? "–" : formatPercent(fraction),
};
const LOSSES: readonly Column[] = [
  { name: "lost", text: ({ lostUpdates }) => `${lostUpdates}` },
  { name: "available", text: ({ availability }) => formatPercent(availability) },
];

const AGE: Column = {
  name: "stale for",
  text: ({ staleForMs }) => (staleForMs === undefined ? "–" : formatDuration(staleForMs.p50)),
};
const AGE_MAX: Column = {
  name: "at most",
  text: ({ staleForMs }) => (staleForMs === undefined ? "–" : formatDuration(staleForMs.max)),
};
const PROMISED: Column = {
  name: "fresh reads",
  text: ({ promisesFresh, staleReadFraction }) => {
    if (promisesFresh === true) return "promised";
    return staleReadFraction === 0 ? "while all answer" : "no";
  },
};
const LOSS: Column = {
  name: "stale in a loss",
  text: ({ withLoss }) => {
    if (withLoss === undefined) return "–";
    const { staleReadFraction, staleForMs } = withLoss;
    const age = staleForMs === undefined ? "" : `, for ${formatDuration(staleForMs.p50)}`;
    return `${formatPercent(staleReadFraction)}${age}`;
  },
};

/** Returns the columns for rows of R and W, or for levels, which add the data centres. */
function columnsFor(rows: readonly QuorumRow[]): readonly Column[] {
  const seen = [
    ...(rows.some(({ staleForMs }) => staleForMs !== undefined) ? [AGE, AGE_MAX] : []),
    ...(rows.some(({ withLoss }) => withLoss !== undefined) ? [LOSS] : []),
  ];
  const [first] = rows;
  if (first?.readLevel === undefined) {
    const counts = [
      { name: "R", text: ({ r }: QuorumRow) => `${r}` },
      { name: "W", text: ({ w }: QuorumRow) => `${w}` },
    ];
    return [...counts, ...COSTS, PREDICTED, ...seen, ...LOSSES];
  }
  const levels = [
    { name: "reads", text: ({ readLevel }: QuorumRow) => readLevel! },
    { name: "writes", text: ({ writeLevel }: QuorumRow) => writeLevel! },
  ];
  const centres = Object.keys(first.centres ?? {}).map((dc) => ({
    name: `in ${dc}`,
    text: (row: QuorumRow) => formatPercent(row.centres![dc]!.staleReadFraction),
  }));
  const predicted = rows.some((row) => row.predictedStaleFraction !== null) ? [PREDICTED] : [];
  return [...levels, ...COSTS, ...predicted, ...centres, ...seen, PROMISED, ...LOSSES];
}

export const QUORUM_HINT =
  "For a recommendation, add limits: --p99 MS --staleness P --survive nodes=1";

/**
 * @param warnings go before the table, unless there is an answer, which contains them.
 * @param answer goes before the table; absent where nothing was asked for.
 */
export function quorumText(
  { checked }: Advice,
  warnings: readonly string[],
  answer?: Result["answer"],
): string {
  const table = formatTable(checked.map(({ row }) => row));
  if (answer === undefined) {
    return `${[...warnings, ...(warnings.length > 0 ? [""] : []), ...table].join("\n")}\n`;
  }
  const more = [...answer.about, ...answer.others].map((line) => `  ${line}`);
  return `${[answer.text, ...more, "", ...table].join("\n")}\n`;
}

/** Prints an interrupted sweep. @param rows the settings that were measured to their end */
export function formatPartialSweep(rows: readonly QuorumRow[], settings: number): string {
  const table = rows.length === 0 ? [] : [...formatTable(rows), ""];
  const said = `${rows.length} of ${settings} settings were measured: too few for advice`;
  return `${[...table, said].join("\n")}\n`;
}

function formatTable(rows: readonly QuorumRow[]): string[] {
  const columns = columnsFor(rows);
  const head = columns.map(({ name }) => name);
  return alignCells([head, ...rows.map((row) => columns.map(({ text }) => text(row)))]);
}
