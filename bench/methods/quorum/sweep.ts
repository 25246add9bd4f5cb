// Measures the planned runs of a sweep over quorums, for `quorum` and `start`.

import { hashJsonValue } from "../../../reports/model/digest.ts";
import type { Row } from "../../../reports/model/result.ts";
import { toRedactedJson } from "../../../reports/redaction/commands.ts";
import { replaceSecrets } from "../../../reports/redaction/secrets.ts";
import type { PlannedRun, PlannedTrial } from "../../plan/planned-run.ts";
import { deriveSeed } from "../../plan/protocol.ts";
import { planSharedTrials, sumRounds } from "../../plan/rounds.ts";
import type { Session } from "../../run/benchmark.ts";
import type { LoadSource } from "../../run/execute-trial.ts";
import { createExecutor } from "../../run/executor.ts";
import { digestSecret } from "../../run/journal/journal-redaction.ts";
import type { Demand, Scheduler } from "../../run/scheduler.ts";
import { driveTrials, type TrialRequest } from "../../run/trial-driver.ts";
import { sumCentreCounts } from "../../stores/cluster/measured-cluster.ts";
import { isUnplannedExit } from "../../system/store-error.ts";
import { startsNodeProcesses } from "../../targets.ts";

export interface SweepOutcome {
  /** For each run, by its index, the rows of those repeats that produced one. */
  readonly rows: readonly (readonly Row[])[];
  /** The error that ended the sweep early. An interrupt does not count as an error. */
  readonly failure?: unknown;
}

export interface SweepOptions {
  /** The parent of the temporary data folders. */
  readonly dataParent: string;
  /** The credentials for a running cluster. */
  readonly source?: LoadSource | undefined;
  readonly stage?: string;
}

export interface Sweep {
  /** To be measured, they must have the indexes from 0, in any order. */
  readonly runs: readonly PlannedRun[];
  /** Distinguishes equal runs of several sweeps in one journal. */
  readonly scope?: string;
  /** How often each run is measured, each time on a fresh cluster. Default: 1. */
  readonly repeats?: number;
}

/** The first failure ends the sweep, since no quorum can be recommended from incomplete results. */
export async function measureSweep(
  runs: readonly PlannedRun[],
  scheduler: Scheduler,
  session: Session,
  options: SweepOptions,
): Promise<SweepOutcome> {
  if (runs.length === 0) return { rows: [] };
  return (await measureSweeps([{ runs }], scheduler, session, options))[0]!;
}

/**
 * Measures sweeps as one, so that their simulations share the threads, and their real clusters
 * alternate. None may be empty.
 */
async function measureSweeps(
  sweeps: readonly Sweep[],
  scheduler: Scheduler,
  session: Session,
  { dataParent, source, stage }: SweepOptions,
): Promise<SweepOutcome[]> {
  const execute = createExecutor(session, { dataParent, source });
  const onFailure = (error: unknown): never => {
    // The clusters that alternate with the damaged one would otherwise run to their end.
    if (isUnplannedExit(error)) session.fail(error);
    throw error;
  };
  const all = sweeps.map((sweep): TrialRequest[] => {
    return requestTrials(sweep).map((request) => ({ ...request, onFailure }));
  });
  const getRepeat = ({ planned }: TrialRequest) => planned.runs[0]!.repeat;
  const planRound = () => all.flat().sort((a, b) => getRepeat(a) - getRepeat(b));
  const schedule = { planRound, stopsAtError: true, stage };
  const outcome = await driveTrials(scheduler, execute, schedule);
  return sweeps.map(({ runs }, sweep) => {
    const rows = runs.map((): Row[] => []);
    for (const { trial, rows: measured } of outcome.results) {
      if (!all[sweep]!.includes(trial.request)) continue;
      for (const [i, row] of measured.entries())
        rows[trial.request.planned.runs[i]!.index]!.push(row);
    }
    const { failure } = outcome;
    return { rows, ...(failure !== undefined && { failure }) };
  });
}

/**
 * Runs the tasks side by side. The scheduler takes one schedule at a time, so a sweep waits until
 * every unfinished task has asked for one, and all are then measured together.
 */
export function runWithSharedSweeps<T>(
  tasks: readonly ((measure: (sweep: Sweep) => Promise<SweepOutcome>) => Promise<T>)[],
  scheduler: Scheduler,
  session: Session,
  options: SweepOptions,
): Promise<T[]> {
  let unfinished = tasks.length;
  const waiting: { sweep: Sweep; resolve: (outcome: Promise<SweepOutcome>) => void }[] = [];
  const startIfComplete = () => {
    if (waiting.length === 0 || waiting.length < unfinished) return;
    const batch = waiting.splice(0);
    const sweeps = batch.map(({ sweep }) => sweep);
    const outcomes = measureSweeps(sweeps, scheduler, session, options);
    for (const [i, { resolve }] of batch.entries()) resolve(outcomes.then((all) => all[i]!));
  };
  const measure = (sweep: Sweep) => {
    return new Promise<SweepOutcome>((resolve) => {
      waiting.push({ sweep, resolve });
      startIfComplete();
    });
  };
  const finish = () => {
    unfinished--;
    startIfComplete();
  };
  return Promise.all(tasks.map((task) => task(measure).finally(finish)));
}

export interface SweepTrial extends TrialRequest {
  readonly key: string;
  readonly estimated: readonly PlannedRun[];
}

/** Returns the trials of all repeats. */
export function requestTrials({ runs, scope = "", repeats = 1 }: Sweep): SweepTrial[] {
  const planRepeat = (repeat: number): PlannedTrial[] => {
    const repeated = runs.map((run) => {
      if (repeat === 1) return run;
      return { ...run, repeat, seed: deriveSeed("per-repeat", run.seed, repeat, 0) };
    });
    return planSharedTrials(repeated);
  };
  const trials = Array.from({ length: repeats }, (_, i) => planRepeat(i + 1)).flat();
  return trials.map((planned) => ({
    planned,
    key: identifyTrial(planned, scope),
    estimated: planned.rounds === undefined ? planned.runs : [sumRounds(planned)],
    demand: estimateClusterDemand(planned),
    rejectsInvalid: true,
  }));
}

/** The key of a trial in the journal. It covers all settings, but not the position in the sweep. */
function identifyTrial({ runs }: PlannedTrial, scope: string): string {
  const texts = replaceSecrets(runs, digestSecret).map(({ index: _, ...settings }) =>
    toRedactedJson(settings),
  );
  return `quorum ${hashJsonValue([scope, ...texts])}`;
}

/** The resident memory of a node's process without records. */
const NODE_BYTES = 128 * 2 ** 20;

/**
 * Lets the clusters of a repeat alternate. Those in this process would share its heap, and so pay
 * for each other's garbage.
 */
function estimateClusterDemand({ runs, rounds }: PlannedTrial): Demand | undefined {
  const { target, cluster, workload, repeat, cacheBytes, memoryBytes } = runs[0]!;
  if (rounds === undefined || !startsNodeProcesses(target)) return undefined;
  const nodes = sumCentreCounts(cluster!.nodes);
  const dataBytes = sumCentreCounts(cluster!.replicas) * workload.records * workload.valueBytes;
  const bytes = memoryBytes ? nodes * memoryBytes : nodes * NODE_BYTES + dataBytes + cacheBytes;
  return { group: JSON.stringify([repeat, workload]), bytes, diskBytes: dataBytes };
}
