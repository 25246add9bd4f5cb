// Measures the planned runs of a sweep over quorums, for `quorum` and `start`.

import { hashJsonValue } from "../../../reports/model/digest.ts";
import type { Row } from "../../../reports/model/result.ts";
import { InvalidRowError } from "../../measure/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { Session } from "../../run/benchmark.ts";
import type { ExecuteRun } from "../../run/execute-run.ts";
import type { LoadSource } from "../../run/execute-trial.ts";
import { createRunExecutor } from "../../run/executor.ts";
import type { Scheduler, Trial } from "../../run/scheduler.ts";
import { checkDataFolder } from "../../system/folders.ts";

export interface SweepOutcome {
  /** Rows by the index of their run; undefined for a run that did not start or produced no row. */
  readonly rows: readonly (Row | undefined)[];
  /** The error that ended the sweep early. An interrupt does not count as an error. */
  readonly failure?: unknown;
}

export interface SweepOptions {
  /**
   * The parent of the temporary data folders, already validated by the caller. Default: `results`.
   */
  readonly dataParent?: string;
  /** Distinguishes equal runs of several sweeps in one journal. */
  readonly scope?: string;
  /** The credentials for a running cluster. */
  readonly source?: LoadSource | undefined;
}

/** The first failure ends the sweep, since no quorum can be recommended from incomplete results. */
export async function measureSweep(
  runs: readonly PlannedRun[],
  scheduler: Scheduler,
  session: Session,
  options: SweepOptions = {},
): Promise<SweepOutcome> {
  const [first] = runs;
  if (first === undefined) return { rows: [] };
  const dataParent =
    options.dataParent ??
    (first.target === "sim" ? "" : checkDataFolder(session, "--dir", undefined));
  const execute = createRunExecutor(session, { dataParent, source: options.source });
  const trials = runs.map((run) => createTrial(run, execute, options.scope));
  const { results, failure } = await scheduler.run({ planRound: () => trials, stopsAtError: true });
  const rows: (Row | undefined)[] = runs.map(() => undefined);
  for (const result of results) rows[result.trial.run.index] = result.rows[0];
  return { rows, ...(failure !== undefined && { failure }) };
}

/** The key of a run in the journal. It covers all settings, but not the position in the sweep. */
export function identifyRun({ index: _, ...settings }: PlannedRun, scope = ""): string {
  return `quorum ${hashJsonValue([scope, JSON.stringify(settings)])}`;
}

function createTrial(
  run: PlannedRun,
  execute: ExecuteRun,
  scope: string | undefined,
): Trial & { readonly run: PlannedRun } {
  return {
    run,
    runs: [run],
    key: identifyRun(run, scope),
    async *execute(observer) {
      const row = await execute(run, observer);
      if (row.invalid) throw new InvalidRowError(row);
      yield row;
    },
  };
}
