// Runs the survey for one question of `quorum`: chooses which read and write settings to try, and
// measures them. A question is one combination of the settings that the user listed (questions.ts),
// and a loss is a failure of replicas or data centres.
//
//  1. Each setting is measured with all nodes reachable.
//  2. If it does not guarantee fresh reads, and the run was too short for the distance between its
//     replicas, it is measured again at a slower pace (pacing.ts).
//  3. If it then appears to meet the staleness limit, it is measured once more under each loss that
//     it must survive, because an isolated node or data centre serves stale reads.
//  4. With a staleness limit, the levels along the boundary of that limit are tried (pairs.ts).
//     Otherwise, commonly used levels are tried.
//  5. If the best pair can lose acknowledged writes during a loss, the cheapest pairs that cannot
//     are added.

import { LEVELS, type Level } from "../../../cluster/replication/consistency.ts";
import type { QuorumRow } from "../../../reports/model/quorum.ts";
import type { Row } from "../../../reports/model/result.ts";
import { ROUND_TRIPS_MIN } from "../../../reports/text/quorum-warnings.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { loadLatencyModel } from "../../spec/latency-model.ts";
import { type ByCentre, quorumsAlwaysOverlap } from "../../stores/measured-cluster.ts";
import {
  isDurable,
  type QuorumRequirements,
  recommendQuorum,
  requiresLossTolerance,
  type Shortfall,
} from "./advice.ts";
import { mergePacedRun, planPacedRun } from "./pacing.ts";
import {
  explainImpossibleLevel,
  listDurableLevels,
  listSurvivingLevels,
  planLosses,
  type Quorum,
  walkStalenessBoundary,
} from "./pairs.ts";
import type { GivenLevels, Question } from "./questions.ts";
import { summarizeRun } from "./summary.ts";
import type { SweepOutcome } from "./sweep.ts";

interface SurveyOptions {
  /** Measures a batch of runs. */
  readonly sweep: (runs: readonly PlannedRun[]) => Promise<SweepOutcome>;
  readonly signal: AbortSignal;
  readonly requirements: QuorumRequirements;
  readonly planRun: (quorum: Quorum) => PlannedRun;
}

/**
 * The minimum duration of a loss. Requests to an isolated node take a second to time out before
 * they are retried elsewhere.
 */
const LOSS_MS_MIN = 3000;

/**
 * Each client keeps the pace that it had without the loss. Otherwise isolated clients, whose writes
 * fail quickly, would finish almost at once, before there are many writes for their reads to miss.
 */
const PACED_LOAD = { kind: "open", arrivals: "constant", schedule: "client" } as const;

interface MeasuredSetting {
  readonly run: PlannedRun;
  /** Undefined if the run produced no row. */
  readonly row: Row | undefined;
}

interface CompletedRun extends MeasuredSetting {
  readonly row: Row;
}

export class QuorumSurvey {
  readonly #options: SurveyOptions;
  /** In the order of the settings. */
  readonly #measured: MeasuredSetting[] = [];
  /** Whether a paced run, or one with a loss, is missing or incomplete. */
  #hasMissingFollowUps = false;
  /** The error that ended the survey early. An interrupt does not count as an error. */
  failure: unknown;

  constructor(options: SurveyOptions) {
    this.#options = options;
  }

  /** Measures the settings concurrently in virtual time. Does nothing once the survey has ended. */
  async measure(quorums: readonly Quorum[]): Promise<void> {
    const first = await this.#run(quorums.map(this.#options.planRun));
    const paced = await this.#followUp(first, planPacing, (row, second) => {
      return mergePacedRun(row, second.row);
    });
    const planLossRuns = (run: PlannedRun, row: Row) => this.#planLossRuns(run, row);
    this.#measured.push(...(await this.#followUp(paced, planLossRuns, mergeLoss)));
  }

  /** Measures those pairs of levels that have not been measured yet. */
  measureNew(quorums: readonly Quorum[]): Promise<void> {
    return this.measure(quorums.filter((quorum) => this.#find(quorum) === undefined));
  }

  /**
   * Summarizes the settings that produced rows. With `isCompleteOnly`, partial rows are skipped.
   */
  summarize(isCompleteOnly = false): QuorumRow[] {
    return this.#measured.flatMap(({ run, row }) => {
      return row === undefined || (isCompleteOnly && row.partial) ? [] : [summarizeRun(row, run)];
    });
  }

  /** Whether a pair of levels has few enough stale reads; false if it was not measured. */
  isFresh(quorum: Quorum): boolean {
    const { run, row } = this.#find(quorum)!;
    if (row === undefined) return false;
    return this.#findShortfalls(run, row).every(({ kind }) => kind !== "staleness");
  }

  /** Returns the runs that produced rows. */
  listRuns(): CompletedRun[] {
    return this.#measured.flatMap(({ run, row }) => (row === undefined ? [] : [{ run, row }]));
  }

  /** The number of settings that were to be measured. */
  get settings(): number {
    return this.#measured.length;
  }

  /** Whether runs are missing or incomplete. */
  isPartial(): boolean {
    return this.#hasMissingFollowUps || this.#measured.some(({ row }) => row?.partial !== false);
  }

  #find({ read, write }: Quorum): MeasuredSetting | undefined {
    return this.#measured.find(({ run: { cluster } }) => {
      return cluster!.read.level === read.level && cluster!.write.level === write.level;
    });
  }

  /**
   * Executes the follow-up runs for each completely measured setting, and merges them into its row.
   */
  async #followUp(
    settings: readonly MeasuredSetting[],
    plan: (run: PlannedRun, row: Row) => PlannedRun[],
    merge: (row: Row, further: CompletedRun) => Row,
  ): Promise<MeasuredSetting[]> {
    const planned = settings.flatMap(({ run, row }, setting) => {
      return row?.partial === false ? plan(run, row).map((next) => ({ setting, next })) : [];
    });
    const executed = await this.#run(planned.map(({ next }) => next));
    const merged = [...settings];
    for (const [i, { run, row }] of executed.entries()) {
      this.#hasMissingFollowUps ||= row?.partial !== false;
      if (row === undefined) continue;
      const { setting } = planned[i]!;
      merged[setting] = { ...merged[setting]!, row: merge(merged[setting]!.row!, { run, row }) };
    }
    return merged;
  }

  #planLossRuns(run: PlannedRun, row: Row): PlannedRun[] {
    if (!this.#needsLossRun(run, row)) return [];
    const roundTripsMs = ROUND_TRIPS_MIN * 2 * (row.staleness!.oneWayMs ?? 0);
    const forMs = Math.ceil(Math.max(LOSS_MS_MIN, row.elapsedNs / 1e6, roundTripsMs));
    const loadModel = { ...PACED_LOAD, ratePerSec: (1000 * row.operations) / forMs };
    const losses = planLosses(run.cluster!, this.#options.requirements, forMs);
    return losses.map((faults) => ({ ...run, faults, offer: loadModel }));
  }

  async #run(runs: readonly PlannedRun[]): Promise<MeasuredSetting[]> {
    const { sweep, signal } = this.#options;
    const indexed = runs.map((run, index) => ({ ...run, index }));
    const hasEnded = this.failure !== undefined || signal.aborted;
    if (hasEnded || runs.length === 0) return indexed.map((run) => ({ run, row: undefined }));
    const { rows, failure } = await sweep(indexed);
    this.failure = failure;
    return indexed.map((run, i) => ({ run, row: rows[i] }));
  }

  #findShortfalls(run: PlannedRun, row: Row): readonly Shortfall[] {
    return recommendQuorum([summarizeRun(row, run)], this.#options.requirements).checked[0]!
      .shortfalls;
  }

  /**
   * Whether the setting must be measured under a loss to decide if it meets the staleness limit.
   * This is unnecessary if its quorums guarantee fresh reads (`promisesFresh`).
   */
  #needsLossRun(run: PlannedRun, row: Row): boolean {
    const { staleness } = this.#options.requirements;
    if (run.target !== "sim" || staleness === undefined) return false;
    const { promisesFresh, staleReadFraction } = summarizeRun(row, run);
    if (promisesFresh || staleReadFraction === null || staleReadFraction > staleness) return false;
    const shortfalls = this.#findShortfalls(run, row);
    return shortfalls.every(({ kind }) => kind !== "survive" && kind !== "surviveCentres");
  }
}

function planPacing(run: PlannedRun, row: Row): PlannedRun[] {
  const paced = summarizeRun(row, run).promisesFresh === true ? undefined : planPacedRun(run, row);
  return paced === undefined ? [] : [paced];
}

/**
 * Merges a loss run into a row, as `withLoss`. Of several losses, the row keeps the one with the
 * highest upper bound on stale reads. `of` lists the isolated nodes or data centres, and `behindMs`
 * is how far out of date the stale reads were.
 */
function mergeLoss(row: Row, loss: CompletedRun): Row {
  const { reads, staleReads, interval, behindMs } = loss.row.staleness!;
  const earlier = row.staleness!.withLoss;
  if (earlier !== undefined && earlier.interval[1] >= interval[1]) return row;
  const of = loss.run.faults.flatMap((fault) => fault.of);
  const withLoss = { of, reads, staleReads, interval, ...(behindMs && { behindMs }) };
  return { ...row, staleness: { ...row.staleness!, withLoss } };
}

/** Measures all settings that the answer to a question needs. */
export async function surveyQuestion(survey: QuorumSurvey, question: Question): Promise<void> {
  const {
    cluster: { replicas },
    levels,
    requirements,
  } = question;
  if (levels !== undefined && requirements.staleness !== undefined) {
    await surveyLevels(survey, replicas, requirements, levels);
  } else {
    await survey.measure((await planSurvey(question)).quorums);
  }
  if (levels !== undefined) await surveyDurableLevels(survey, replicas, requirements, levels);
}

export interface SurveyPlan {
  /** The settings that are measured whatever the results are. */
  readonly quorums: readonly Quorum[];
  /** Why some consistency levels are skipped. */
  readonly leftOut: readonly string[];
  /** Descriptions of the runs that may follow, depending on the results. */
  readonly possibleRuns: readonly string[];
}

export async function planSurvey(question: Question): Promise<SurveyPlan> {
  const {
    values,
    cluster: { replicas },
    levels,
    requirements,
  } = question;
  const further = describeFurtherRuns(question);
  if (levels === undefined)
    return { quorums: listCounts(Number(values.n)), leftOut: [], possibleRuns: further };
  if (requirements.staleness === undefined)
    return { ...listUsualPairs(replicas, levels), possibleRuns: further };
  // The search path is known in advance only up to the first pair whose staleness must be measured.
  const surviving = listSurvivingLevels(replicas, requirements);
  const quorums: Quorum[] = [];
  let isKnown = true;
  await walkStalenessBoundary(levels.reads ?? surviving, levels.writes ?? surviving, (quorum) => {
    if (isKnown) quorums.push(quorum);
    const isFresh = quorumsAlwaysOverlap(replicas, quorum);
    isKnown &&= isFresh || requirements.staleness === 0;
    return isFresh;
  });
  return { quorums, leftOut: [], possibleRuns: further };
}

function describeFurtherRuns({ run, cluster, levels, requirements }: Question): string[] {
  const hasLimit = requirements.staleness !== undefined;
  const hasLoss = requiresLossTolerance(requirements);
  const hasDistance =
    cluster.wanMs > 0 || (run.target === "sim" && loadLatencyModel(cluster.latency).remoteMs > 0);
  return [
    levels !== undefined &&
      hasLimit &&
      "other pairs of levels, until the cheapest one within the staleness limit is found",
    levels !== undefined &&
      hasLoss &&
      "the cheapest pairs that preserve acknowledged writes during a loss, if the best does not",
    hasDistance &&
      "a slower rerun of each setting that may read stale data, if its run was too short",
    run.target === "sim" &&
      hasLimit &&
      hasLoss &&
      "a run under each loss, for each setting that meets the staleness limit without a guarantee",
  ].filter((text) => text !== false);
}

/** Every R and W, ordered by R and then W. */
function listCounts(n: number): Quorum[] {
  const counts = Array.from({ length: n }, (_, i) => ({ count: i + 1 }));
  return counts.flatMap((read) => counts.map((write) => ({ read, write })));
}

/** Measures the pairs of levels that may meet the requirements at the lowest latency. */
async function surveyLevels(
  survey: QuorumSurvey,
  replicas: ByCentre,
  requirements: QuorumRequirements,
  given: GivenLevels,
): Promise<void> {
  const surviving = listSurvivingLevels(replicas, requirements);
  const { reads = surviving, writes = surviving } = given;
  await surveyBoundary(survey, replicas, requirements, { reads, writes });
  if (recommendQuorum(survey.summarize(), { ...requirements, durable: false }).best !== undefined)
    return;
  // A pair that guarantees fresh reads may violate fewer requirements, even though its requests
  // fail during a loss.
  const all = listSurvivingLevels(replicas, {});
  const alwaysFresh: Quorum[] = [];
  await walkStalenessBoundary(given.reads ?? all, given.writes ?? all, (quorum) => {
    const isFresh = quorumsAlwaysOverlap(replicas, quorum);
    if (isFresh) alwaysFresh.push(quorum);
    return isFresh;
  });
  await survey.measureNew(alwaysFresh);
}

/** Adds the cheapest pairs whose acknowledged writes survive the losses, if the best does not. */
async function surveyDurableLevels(
  survey: QuorumSurvey,
  replicas: ByCentre,
  required: QuorumRequirements,
  given: GivenLevels,
): Promise<void> {
  if (!requiresLossTolerance(required)) return;
  const { best } = recommendQuorum(survey.summarize(), { ...required, durable: false });
  if (best !== undefined && isDurable(best, required)) return;
  const reads = given.reads ?? listSurvivingLevels(replicas, required);
  const writes = listDurableLevels(replicas, required, given.writes);
  if (required.staleness !== undefined) {
    return surveyBoundary(survey, replicas, required, { reads, writes });
  }
  const [read, write] = [reads[0], writes[0]];
  if (read === undefined || write === undefined) return;
  await survey.measureNew([{ read: { level: read }, write: { level: write } }]);
}

/** Measures the pairs along the boundary of the staleness limit (see pairs.ts). */
async function surveyBoundary(
  survey: QuorumSurvey,
  replicas: ByCentre,
  { staleness }: QuorumRequirements,
  { reads, writes }: Readonly<Record<"reads" | "writes", readonly Level[]>>,
): Promise<void> {
  let next: Quorum[] = [];
  await walkStalenessBoundary(reads, writes, async (quorum) => {
    next.push(quorum);
    if (quorumsAlwaysOverlap(replicas, quorum)) return true;
    // No finite number of reads can prove that reads are never stale.
    if (staleness === 0) return false;
    await survey.measureNew(next);
    next = [];
    return survey.isFresh(quorum);
  });
  await survey.measureNew(next);
}

/**
 * Pairs with fast reads: the first guarantees fresh reads, and the second survives the loss of a
 * data centre.
 */
const MIXED_PAIRS: readonly Quorum[] = [
  { read: { level: "LOCAL_QUORUM" }, write: { level: "EACH_QUORUM" } },
  { read: { level: "LOCAL_QUORUM" }, write: { level: "QUORUM" } },
];

/**
 * Lists the pairs to measure without a staleness limit: each level for both reads and writes, plus
 * common mixed pairs.
 */
function listUsualPairs(
  replicas: ByCentre,
  { reads, writes }: GivenLevels,
): { readonly quorums: readonly Quorum[]; readonly leftOut: readonly string[] } {
  const all = listSurvivingLevels(replicas, {});
  if (reads !== undefined || writes !== undefined) {
    const quorums = (reads ?? all).flatMap((read) => {
      return (writes ?? all).map((write) => ({ read: { level: read }, write: { level: write } }));
    });
    return { quorums, leftOut: [] };
  }
  const leftOut: string[] = [];
  const symmetric = LEVELS.filter((level) => level !== "ANY").flatMap((level): Quorum[] => {
    const problem = explainImpossibleLevel(replicas, level, "read");
    if (problem === undefined) return [{ read: { level }, write: { level } }];
    leftOut.push(problem);
    return [];
  });
  const hasOneCentre = Object.keys(replicas).length === 1;
  return { quorums: hasOneCentre ? symmetric : [...symmetric, ...MIXED_PAIRS], leftOut };
}
