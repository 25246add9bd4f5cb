// Measures the read and write settings for one question of `quorum`. A question is one combination
// of the settings that the user listed (questions.ts), and a loss is a failure of replicas or data
// centres. search.ts chooses the settings.
//
//  1. Each setting is measured with all nodes reachable.
//  2. If it does not guarantee fresh reads, and the run was too short for the distance between its
//     replicas, it is measured again at a slower pace (pacing.ts).
//  3. If it then appears to meet the staleness limit, it is measured once more under each loss that
//     it must survive, because an isolated node or data centre serves stale reads.
//  4. If it still meets all requirements, it is measured with the lost nodes killed (losses.ts).
//  5. A setting that could win but is too slow (clients.ts) repeats these steps without digests,
//     and failing that with fan-out `r`.

import type { ReadMode } from "../../../../cluster/wire/message.ts";
import { getModelError } from "../../../../reports/analysis/metrics/model-error.ts";
import { isOverloaded } from "../../../../reports/analysis/overload.ts";
import { findWrongWork } from "../../../../reports/analysis/validity.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";
import type { Row } from "../../../../reports/model/result.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import { poolRows } from "../../../run/rounds/pool-rows.ts";
import {
  getReadMode,
  listClientCentres,
  type MeasuredCluster,
} from "../../../stores/cluster/measured-cluster.ts";
import { isDatabase, isSimulated } from "../../../targets.ts";
import {
  isUndecided,
  listMissed,
  listShortfalls,
  type QuorumRequirements,
  recommendQuorum,
  type Shortfall,
} from "../advice.ts";
import { listTradeoffs } from "../answer/tradeoffs.ts";
import { FAN_OUT_R, type FanOutRuns } from "../fan-out.ts";
import { getP99LimitNs } from "../latency-limits.ts";
import type { Quorum } from "../pairs.ts";
import { summarizeRun, summarizeSpeed } from "../summary.ts";
import type { SweepOutcome } from "../sweep.ts";
import { findAnswerSetting, findSettingWithoutClient } from "./clients.ts";
import { planKillRuns, planPartitionRuns } from "./losses.ts";
import { mergePacedRun, planPacedRun } from "./pacing.ts";

interface SurveyOptions {
  /** Measures a batch of runs. */
  readonly sweep: (runs: readonly PlannedRun[]) => Promise<SweepOutcome>;
  readonly signal: AbortSignal;
  readonly requirements: QuorumRequirements;
  readonly planRun: (quorum: Quorum) => PlannedRun;
  /** The number of rows that `sweep` returns for a complete run. */
  readonly repeats: number;
}

interface MeasuredSetting {
  readonly run: PlannedRun;
  /** One row for each repeat. */
  readonly rows: readonly Row[];
  /** The row that stands for all repeats; undefined if the run produced none. */
  readonly row: Row | undefined;
  readonly duringLoss?: QuorumRow["duringLoss"];
  readonly atHigherRate?: QuorumRow["atHigherRate"];
  readonly client?: QuorumRow["client"];
}

interface CompletedRun extends MeasuredSetting {
  readonly row: Row;
}

export class QuorumSurvey {
  readonly #options: SurveyOptions;
  /** In the order of the settings. */
  readonly #measured: MeasuredSetting[] = [];
  /** Whether a repeat, a paced run, or one with a loss is missing or incomplete. */
  #hasMissingRuns = false;
  /** The error that ended the survey early. An interrupt does not count as an error. */
  failure: unknown;
  /** The answer's setting with each fan-out; undefined unless both were measured completely. */
  fanOuts: FanOutRuns | undefined;

  constructor(options: SurveyOptions) {
    this.#options = options;
  }

  /** Measures the settings concurrently in virtual time. Does nothing once the survey has ended. */
  async measure(quorums: readonly Quorum[]): Promise<void> {
    const first = await this.#run(quorums.map(this.#options.planRun));
    const paced = await this.#followUp(first, planPacing, (setting, second) => {
      return this.#mergeRepeats(setting, second, mergePacedRun);
    });
    const { requirements } = this.#options;
    const planPartitions = ({ run, row }: CompletedRun) => {
      return this.#needsPartitionRun(run, row) ? planPartitionRuns(run, row, requirements) : [];
    };
    const partitioned = await this.#followUp(paced, planPartitions, (setting, loss) => {
      return this.#mergeRepeats(setting, loss, mergePartitionRun);
    });
    const candidates = this.#selectForKillRuns(partitioned);
    const planKills = ({ run }: CompletedRun) => {
      return candidates.includes(run) ? planKillRuns(run, requirements) : [];
    };
    this.#measured.push(...(await this.#followUp(partitioned, planKills, mergeKillRun)));
  }

  /** Measures whether the best setting has the capacity to cover the model's error. */
  async measureHeadroom(): Promise<void> {
    const { requirements } = this.#options;
    if (this.isPartial() || Object.keys(requirements).length === 0) return;
    const rows = this.summarize();
    const { best } = recommendQuorum(rows, requirements);
    if (best?.costProfile === undefined || best.unmodelledWork !== undefined) return;
    const index = rows.indexOf(best);
    const factor = 1 + getModelError(best.costProfile).throughput;
    const run = applyClient(this.#measured[index]!);
    if (run.offer.kind === "closed" || run.offer.speed !== undefined) return;
    const ratePerSec = Math.round(factor * run.offer.ratePerSec);
    const faster = { ...run, offer: { ...run.offer, ratePerSec } };
    const kills = planKillRuns(faster, requirements);
    const plan = () => (kills.length > 0 ? kills : [faster]);
    const [merged] = await this.#followUp([this.#measured[index]!], plan, (setting, { row }) => {
      if (setting.atHigherRate?.overloaded || setting.atHigherRate?.failedRequests) return setting;
      return { ...setting, atHigherRate: { ratePerSec, ...summarizeSpeed(row) } };
    });
    this.#measured[index] = merged!;
  }

  /** A trade-off promises all other requirements, so they are checked during the loss too. */
  async measureTradeoffs(): Promise<void> {
    const { requirements } = this.#options;
    const tried = new Set<number>();
    while (!this.isPartial()) {
      const rows = this.summarize();
      const untried = listTradeoffs(recommendQuorum(rows, requirements), requirements).find(
        (it) => {
          const isPromised = !listMissed(it).some((kind) => kind === "survival" || kind === "rate");
          return isPromised && !it.row.duringLoss && !tried.has(rows.indexOf(it.row));
        },
      );
      if (untried === undefined) return;
      const index = rows.indexOf(untried.row);
      tried.add(index);
      const plan = ({ run }: CompletedRun) => planKillRuns(run, requirements);
      this.#measured[index] = (
        await this.#followUp([this.#measured[index]!], plan, mergeKillRun)
      )[0]!;
    }
  }

  /** Performs step 5, and compares the fan-outs of the answer's setting if `triesFanOut`. */
  async measureClients(triesFanOut: boolean): Promise<void> {
    const { requirements } = this.#options;
    if (Object.keys(requirements).length === 0 || this.getReadMode() === undefined) return;
    const findIndex = (find: typeof findAnswerSetting) => {
      if (this.isPartial()) return -1;
      const rows = this.summarize();
      const found = find(rows, requirements);
      return found === undefined ? -1 : rows.indexOf(found);
    };
    const fanOutsByIndex = new Map<number, FanOutRuns | undefined>();
    for (;;) {
      const index = findIndex(findSettingWithoutClient);
      if (index < 0) break;
      const client = await this.#chooseClient(index);
      if (client === undefined) return;
      this.#measured[index] = { ...this.#measured[index]!, client };
      if (triesFanOut && this.#isTooSlow(client.row))
        fanOutsByIndex.set(index, await this.#measureFanOutR(index));
    }
    const index = findIndex(findAnswerSetting);
    if (index < 0 || !triesFanOut) return;
    // Fan-out `r` saves CPU time, which the model cannot price for such work.
    if (this.summarize()[index]!.unmodelledWork && !fanOutsByIndex.has(index)) return;
    this.fanOuts = fanOutsByIndex.get(index) ?? (await this.#measureFanOutR(index));
  }

  /** Resolves to undefined if the survey is cut short. */
  async #chooseClient(index: number): Promise<QuorumRow["client"]> {
    const mode = this.getReadMode()!;
    const row = this.summarize()[index]!;
    // A read of one replica has no digests to compare.
    if (!mode.digests || row.r === 1 || !this.#isTooSlow(row)) return { mode, row };
    const plain = await this.#measureVariant(index, { digests: false }, "no digests");
    if (plain === undefined) return undefined;
    if (!this.#qualifies(plain)) return { mode, row };
    return { mode: { ...mode, digests: false }, row: plain, rejected: row };
  }

  /** Fan-out `r` becomes part of the setting's client if the setting qualifies only with it. */
  async #measureFanOutR(index: number): Promise<FanOutRuns | undefined> {
    const client = this.#measured[index]!.client!;
    const { row: all, rejected = all } = client;
    if (all.r === all.n || all.readShare === 0) return undefined;
    const mode = { ...client.mode, ...FAN_OUT_R };
    const r = await this.#measureVariant(index, toClusterReads(mode), "fan-out r");
    if (r === undefined) return undefined;
    if (!this.#qualifies(all) && this.#qualifies(r))
      this.#measured[index] = { ...this.#measured[index]!, client: { mode, row: r, rejected } };
    return { all, r, mode };
  }

  #qualifies(row: QuorumRow): boolean {
    return recommendQuorum([row], this.#options.requirements).best !== undefined;
  }

  /** Another client cannot decide a limit that a run is too short or too inexact to decide. */
  #isTooSlow(row: QuorumRow): boolean {
    const { requirements } = this.#options;
    const shortfalls = listShortfalls(row, requirements);
    return !isUndecided({ row, shortfalls }, requirements);
  }

  /** Returns the mode of the reads in step 1. Cassandra and linearizable keyspaces have none. */
  getReadMode(): ReadMode | undefined {
    const [first] = this.listRuns();
    if (first === undefined || isDatabase(first.run)) return undefined;
    return first.row.cluster!.fanOut === undefined ? undefined : getReadMode(first.run.cluster!);
  }

  /**
   * Measures a setting with other reads, as a further run of that setting. Resolves to undefined if
   * the runs are incomplete, or if one has failed a check.
   */
  async #measureVariant(
    index: number,
    reads: Partial<MeasuredCluster>,
    progressNote: string,
  ): Promise<QuorumRow | undefined> {
    const setting = this.#measured[index] as CompletedRun;
    const cluster = { ...setting.run.cluster!, ...reads };
    const planRun = () => ({ ...setting.run, cluster, progressNote });
    const survey = new QuorumSurvey({ ...this.#options, planRun });
    await survey.measure([setting.run.cluster!]);
    this.failure = survey.failure;
    this.#hasMissingRuns ||= survey.isPartial();
    for (const further of survey.listRuns())
      this.#measured[index] = this.#mergeRepeats(setting, further, mergeFailedChecks);
    const [row] = survey.summarize();
    return survey.isPartial() || row!.failedCheck !== undefined ? undefined : row;
  }

  /** Measures those pairs of levels that have not been measured yet. */
  measureNew(quorums: readonly Quorum[]): Promise<void> {
    return this.measure(quorums.filter((quorum) => this.#find(quorum) === undefined));
  }

  /**
   * Summarizes the settings that produced rows. With `isCompleteOnly`, partial rows are skipped.
   */
  summarize(isCompleteOnly = false): QuorumRow[] {
    return this.#measured.flatMap(({ run, row, rows: _, ...further }) => {
      if (row === undefined || (isCompleteOnly && row.partial)) return [];
      return [{ ...summarizeRun(row, run), ...further }];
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
    return this.#measured.flatMap(({ run, rows, row }) => (row ? [{ run, rows, row }] : []));
  }

  /** The number of settings that were to be measured. */
  get settings(): number {
    return this.#measured.length;
  }

  /** Whether runs are missing or incomplete. */
  isPartial(): boolean {
    return this.#hasMissingRuns || this.#measured.some(({ row }) => row?.partial !== false);
  }

  #find({ read, write }: Quorum): MeasuredSetting | undefined {
    return this.#measured.find(({ run: { cluster } }) => {
      return (
        identify(cluster!.read) === identify(read) && identify(cluster!.write) === identify(write)
      );
    });
  }

  /**
   * Executes the follow-up runs for each completely measured setting, and merges them into its row.
   */
  async #followUp(
    settings: readonly MeasuredSetting[],
    plan: (setting: CompletedRun) => PlannedRun[],
    merge: (setting: CompletedRun, further: CompletedRun) => CompletedRun,
  ): Promise<MeasuredSetting[]> {
    const planned = settings.flatMap(({ run, rows, row }, setting) => {
      if (row?.partial !== false) return [];
      return plan({ run, rows, row }).map((next) => ({ setting, next }));
    });
    const executed = await this.#run(planned.map(({ next }) => next));
    const merged = [...settings];
    for (const [i, { run, rows, row }] of executed.entries()) {
      this.#hasMissingRuns ||= row?.partial !== false;
      if (row === undefined) continue;
      const { setting } = planned[i]!;
      const next = merge(merged[setting] as CompletedRun, { run, rows, row });
      merged[setting] = this.#mergeRepeats(next, { run, rows, row }, mergeFailedChecks);
    }
    return merged;
  }

  /** Merges each repeat of a further run into the same repeat of its setting. */
  #mergeRepeats(
    setting: CompletedRun,
    further: CompletedRun,
    merge: (row: Row, furtherRow: Row, furtherRun: PlannedRun) => Row,
  ): CompletedRun {
    const rows = setting.rows.map((row, i) => {
      return further.rows[i] ? merge(row, further.rows[i], further.run) : row;
    });
    return { ...setting, rows, row: poolRepeats(rows)! };
  }

  /** Without a limit on latency or a rate, only the best setting's latency is of interest. */
  #selectForKillRuns(settings: readonly MeasuredSetting[]): PlannedRun[] {
    const { requirements } = this.#options;
    const complete = settings.filter(({ row }) => row?.partial === false);
    const rows = complete.map(({ run, row }) => summarizeRun(row!, run));
    const { checked, best } = recommendQuorum(rows, requirements);
    const limitsNs = [getP99LimitNs("reads", requirements), getP99LimitNs("writes", requirements)];
    return complete.flatMap(({ run }, i) => {
      const hasLimit = run.offer.kind === "open" || limitsNs.some(Number.isFinite);
      return (hasLimit ? checked[i]!.shortfalls.length === 0 : rows[i] === best) ? [run] : [];
    });
  }

  async #run(runs: readonly PlannedRun[]): Promise<MeasuredSetting[]> {
    const { sweep, signal } = this.#options;
    const indexed = runs.map((run, index) => ({ ...run, index }));
    const hasEnded = this.failure !== undefined || signal.aborted;
    if (hasEnded || runs.length === 0)
      return indexed.map((run) => ({ run, rows: [], row: undefined }));
    const { rows, failure } = await sweep(indexed);
    this.failure = failure;
    return indexed.map((run, i) => {
      // An interrupted repeat would make the complete ones unusable.
      const complete = rows[i]!.filter(({ partial }) => !partial);
      const kept = complete.length > 0 ? complete : rows[i]!;
      this.#hasMissingRuns ||= complete.length < this.#options.repeats;
      return { run, rows: kept, row: poolRepeats(kept) };
    });
  }

  #findShortfalls(run: PlannedRun, row: Row): readonly Shortfall[] {
    return listShortfalls(summarizeRun(row, run), this.#options.requirements);
  }

  /**
   * Whether the setting must be measured in a partition to decide if it meets the staleness limit.
   * This is unnecessary if its quorums guarantee fresh reads (`promisesFresh`).
   */
  #needsPartitionRun(run: PlannedRun, row: Row): boolean {
    const { staleness = 1, isStalenessImplied } = this.#options.requirements;
    if (!isSimulated(run) || staleness === 1 || isStalenessImplied) return false;
    const { promisesFresh, staleReadFraction } = summarizeRun(row, run);
    if (promisesFresh || staleReadFraction === null || staleReadFraction > staleness) return false;
    const decisive = ["survive", "surviveCentres", "overloaded"];
    return this.#findShortfalls(run, row).every(({ kind }) => !decisive.includes(kind));
  }
}

/** A repeat that went wrong stands for all, because an average would hide it. */
function poolRepeats(rows: readonly Row[]): Row | undefined {
  if (rows.length === 0) return undefined;
  return rows.find(findWrongWork) ?? rows.find(isOverloaded) ?? poolRows(rows);
}

function applyClient({ run, client }: MeasuredSetting): PlannedRun {
  if (client === undefined) return run;
  return { ...run, cluster: { ...run.cluster!, ...toClusterReads(client.mode) } };
}

function toClusterReads({ hedge, ...mode }: ReadMode): Partial<MeasuredCluster> {
  return { ...mode, ...(hedge && { hedge }) };
}

/** A result has only the first run of each setting, so its row takes over a later failure. */
function mergeFailedChecks(row: Row, further: Row): Row {
  if (findWrongWork(row) !== undefined || findWrongWork(further) === undefined) return row;
  const lost = (further.faults ?? []).flatMap(({ of }) => of);
  const where = lost.length === 0 ? "a further run" : `a run without ${lost.join(", ")}`;
  const failed = Object.entries(further.checks!).flatMap(([name, check]) => {
    if (check?.verdict !== "failed") return [];
    return [[name, { ...check, reason: `in ${where}, ${check.reason}` }]];
  });
  return { ...row, checks: { ...row.checks, ...Object.fromEntries(failed) } };
}

/** The length of one repeat decides, because each begins with a fresh cluster. */
function planPacing({ run, rows }: CompletedRun): PlannedRun[] {
  const row = rows[0]!;
  const paced = summarizeRun(row, run).promisesFresh === true ? undefined : planPacedRun(run, row);
  return paced === undefined ? [] : [paced];
}

/**
 * Merges a partition run into a row, as `withLoss`. Of several, the row keeps the one with the
 * highest upper bound on stale reads. `of` lists the isolated nodes or data centres, and `behindMs`
 * is how far out of date the stale reads were.
 */
function mergePartitionRun(row: Row, loss: Row, { faults }: PlannedRun): Row {
  const { reads, staleReads, interval, behindMs } = loss.staleness!;
  const earlier = row.staleness!.withLoss;
  if (earlier !== undefined && earlier.interval[1] >= interval[1]) return row;
  const of = faults.flatMap((fault) => fault.of);
  const withLoss = { of, reads, staleReads, interval, ...(behindMs && { behindMs }) };
  return { ...row, staleness: { ...row.staleness!, withLoss } };
}

function mergeKillRun(setting: CompletedRun, { run, row }: CompletedRun): CompletedRun {
  const of = run.faults.flatMap((fault) => fault.of);
  const haveMoved = listClientCentres(setting.run.cluster!).every((dc) => of.includes(dc));
  const standby = haveMoved && { standby: listClientCentres(run.cluster!)[0]! };
  const loss = { of, ...standby, ...summarizeSpeed(row) };
  return { ...setting, duringLoss: [...(setting.duringLoss ?? []), loss] };
}

function identify({ level, count }: Quorum["read"]) {
  return level ?? count;
}
