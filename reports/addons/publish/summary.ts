// The summary of a result that a site shows: a ranking of its stores for each question that it
// answers. A question is a workload on a kind of machine. A "choice" is the engine recommendation
// that the `choose` or `start` command stored in a result; it replaces the ranking computed here.
//
// Stores are ranked against each other only within one result, with equal settings. Different
// results for the same question are listed one after another.

import { getResultAddress } from "../../analysis/address.ts";
import { AGREEMENT_CLAIM } from "../../analysis/agreement.ts";
import { markSubjects } from "../../analysis/bindings.ts";
import { findLossBound } from "../../analysis/choice/lead.ts";
import {
  findDurabilityOverride,
  findRivalEngines,
  listNotMeasured,
  listPossibleBest,
} from "../../analysis/choice/rivals.ts";
import { withMedianChoices } from "../../analysis/choice/stored-means.ts";
import { computeRerunVerdict } from "../../analysis/claim-verdicts.ts";
import {
  buildComparisonSets,
  type ComparisonSet,
  computeSpread,
  type Group,
  listReportSubjects,
  measuresHarness,
  type Spread,
} from "../../analysis/groups.ts";
import { findMeasuredBy } from "../../analysis/measured-by.ts";
import { findDriverShare } from "../../analysis/metrics/driver-share.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { P99, readMedian } from "../../analysis/metrics/metrics.ts";
import { listWorkloadModules } from "../../analysis/metrics/steps.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import { fingerprintRows } from "../../analysis/provenance.ts";
import { getMetricTitle } from "../../analysis/unreclaimed.ts";
import { chooseRankingMetric, listContenders } from "../../analysis/verdict.ts";
import { formatCsv } from "../../files/csv-text.ts";
import { ABSENT, formatBytes } from "../../format.ts";
import type { Outcome } from "../../model/agreement.ts";
import type { Choice } from "../../model/choice.ts";
import { hashJsonValue } from "../../model/digest.ts";
import type { Published } from "../../model/published.ts";
import type { Environment, Result, Row } from "../../model/result.ts";
import { type ClientMethod, getClientMethod } from "../../stored/client-method.ts";
import { getConditionsKey, getMachineKey } from "../../stored/conditions.ts";
import { describeLeadObstacle, formatStoredChoice } from "../../text/choice/answer.ts";
import { explainRivals, formatEngineLabel, formatFactor } from "../../text/choice/sentences.ts";
import { describeRatio, describeRunsNeeded, EQUIVALENT } from "../../text/comparison-text.ts";
import {
  describeCostProfiles,
  OVERLOADED,
  showsMetric,
  showsOverload,
} from "../../text/quorum/simulated-values.ts";
import { warnOfUnequalThreads } from "../../text/thread-counts.ts";
import { type StatedVerdict, stateSetVerdict } from "../../text/verdict-text.ts";

export interface RankedStore extends Spread {
  /**
   * The store's name with its settings, and with its durability level if that differs from the
   * requested one.
   */
  readonly name: string;
  /** The store's name without settings or durability level. */
  readonly store: string;
  readonly version: string;
  /** The commit time, which orders the versions of the built-in engines within a release. */
  readonly committedAt: string | undefined;
  readonly p99Ns: number | undefined;
  /** The reason why the store's runs cannot be compared; undefined if they can. */
  readonly problem: string | undefined;
  /** Pages show this text in place of values that would mislead. */
  readonly placeholder?: string;
  /** From `findDriverShare`. */
  readonly driverShare?: number;
  /** Values are comparable between results only if this is equal. */
  readonly clientMethod?: ClientMethod;
}

export interface QuestionRanking {
  /** An id shared by all results that ran the same workload on the same kind of machine. */
  readonly question: string;
  /** The name of the workload. */
  readonly traffic: string;
  readonly size: string;
  readonly durability: string;
  readonly conditions: string;
  /** Whether the values are p99 response times rather than throughputs. */
  readonly isLatency: boolean;
  /** The title of the metric that ranks the stores. */
  readonly metric: string;
  /** The stores, best first. Stores with a problem come last. */
  readonly stores: readonly RankedStore[];
  /** The names of the stores that may be the best; empty if the stores are not ranked. */
  readonly leaders: readonly string[];
  /** The confidence in the leaders, as a short label. The field name is stored in `.built.json`. */
  readonly sure: string;
  /** Describes the model of a simulation, or unequal numbers of threads. */
  readonly note?: string | undefined;
  /** The full text of the verdict. */
  readonly text: string;
}

export interface Summary {
  /** The permanent ID of the result on the site. */
  readonly address: string;
  readonly title: string;
  readonly startedAt: string;
  /** The publisher's name. */
  readonly by: string | undefined;
  /** The stores that the publisher develops. */
  readonly makerOf: readonly string[];
  readonly machine: string;
  /** One ranking per question. The field name is stored in `.built.json`. */
  readonly standings: readonly QuestionRanking[];
  /** The earlier result that this result repeats, and the outcome of the comparison. */
  readonly repeats?: { readonly address: string; readonly outcome: Outcome };
  /** Hashes of the result's rows, used to detect a repeat that copied them. */
  readonly fingerprints: readonly string[];
  /** The result's lines in `all.csv`, without the address and status columns. */
  readonly csv: readonly string[];
}

export function summariseResult({ result, publisher }: Published): Summary {
  const { title, startedAt, environment, repeats } = result;
  const sets = buildComparisonSets([result], listReportSubjects([result], [""]));
  const rankings = sets.map((set) => buildRanking(result, set));
  const machine = describeMachine(environment);
  const resultCells = [startedAt, publisher.by, machine];
  return {
    address: getResultAddress(result),
    title,
    startedAt,
    machine,
    by: publisher.by,
    makerOf: publisher.makerOf,
    standings: rankings.filter(({ stores }) => stores.length > 0),
    ...(repeats !== undefined && { repeats: { address: repeats, outcome: findOutcome(result) } }),
    fingerprints: fingerprintRows(result),
    csv: sets.flatMap((set, i) => formatCsvLines(set, rankings[i]!, resultCells, environment)),
  };
}

/**
 * Returns the outcome of a repeat: the worse of the outcomes for its claims and for its pairs of
 * stores.
 */
function findOutcome({ claims = [], agreement }: Result): Outcome {
  const others = claims.filter(({ claim, verdict, before }) => {
    // A claim that is undecided in both results is no evidence for or against their agreement.
    return claim !== AGREEMENT_CLAIM && !(verdict === "undecided" && before === verdict);
  });
  const claimsOutcome = computeRerunVerdict(others);
  const pairsOutcome = agreement?.outcome;
  if (claimsOutcome === "fails") return "disagrees";
  if (pairsOutcome !== undefined && (pairsOutcome !== "agrees" || others.length === 0))
    return pairsOutcome;
  return claimsOutcome === "holds" ? "agrees" : "inconclusive";
}

function describeMachine({
  cpuModel,
  cores,
  memoryBytes,
  platform,
  fileSystem,
}: Environment): string {
  const memory = `${Math.round(memoryBytes / 2 ** 30)} GiB`;
  const parts = [`${cores} x ${cpuModel.replaceAll(/\((?:R|TM)\)/g, "")}`, memory, platform];
  return [...parts, ...(fileSystem === undefined ? [] : [fileSystem])].join(", ");
}

/**
 * Command settings that select the stores and the number of runs, and do not define the workload.
 */
const NON_WORKLOAD_SETTINGS = new Set([
  ...["engine", "engines", "engineSettings", "benchmarks", "repeat", "seed", "seconds"],
  "compression",
]);

export function buildRanking(result: Result, unmarked: ComparisonSet): QuestionRanking {
  const subjects = markSubjects(unmarked.groups.map(({ subject }) => subject));
  const set = {
    ...unmarked,
    groups: unmarked.groups.map((group, i) => ({ ...group, subject: subjects[i]! })),
  };
  const { config, environment, choices = {} } = withMedianChoices(result);
  const row = set.groups[0]!.rows[0]!;
  const workloadSettings = Object.entries(config).filter(
    ([name]) => !NON_WORKLOAD_SETTINGS.has(name),
  );
  const key = [
    getMachineKey(environment),
    getConditionsKey(row),
    Object.fromEntries(workloadSettings),
    // Two publishers may give different workload files the same name.
    ...listWorkloadModules([row], result.modules).map(({ sha256 }) => sha256),
  ];
  const groups = set.groups.filter(({ subject }) => !measuresHarness(subject));
  const choice = Object.hasOwn(choices, set.benchmark) ? choices[set.benchmark] : undefined;
  // A choice can rank external databases together with engines, whereas a comparison set cannot.
  const coversChoice = choice?.rows.every(({ engine, failure }) => {
    return failure !== undefined || groups.some(({ subject }) => subject.engine === engine);
  });
  // A race stops engines early, so a ranking of its rows could contradict its answer.
  const isRace = choice?.candidates !== undefined;
  const withheld = isRace && { places: [], text: formatStoredChoice(choice) };
  const verdict = { ...stateSetVerdict(set), ...withheld };
  // An earlier release may have based its choice on runs that the current checks reject.
  // At a fixed rate, only the choice knows which engines have sustained it.
  const isExcluded = ({ subject }: Group) =>
    isRace && choice.rows.some(({ engine, failure }) => failure && engine === subject.engine);
  const isUsable =
    set.open ||
    groups.every((group) => isExcluded(group) || !findGroupProblem(group, verdict.metric));
  const usesChoice = isUsable && coversChoice;
  const metric = chooseRankingMetric(set, usesChoice);
  const rankedNames = usesChoice
    ? []
    : verdict.places.flat().map(({ group }) => formatStoreName(group));
  const stores = groups.flatMap((group) => {
    const { shortfall } = choice?.rows.find(({ engine }) => engine === group.subject.engine) ?? {};
    const problem = shortfall && `did not sustain the rate: ${shortfall}`;
    return buildRankedStore(metric, group, environment).map((store) => ({
      ...store,
      problem: problem ?? store.problem,
    }));
  });
  const rows = groups.flatMap((group) => group.rows);
  const traffic = typeof config.traffic === "string" ? config.traffic : undefined;
  return {
    question: hashJsonValue(key).slice(0, 12),
    traffic: nameTraffic(set.benchmark, traffic),
    size: formatBytes(computeDataBytes(row, Number(config.dataBytes))),
    durability: row.durability,
    // The first condition is the durability.
    conditions: set.conditionList.slice(1).join(" · "),
    isLatency: set.open,
    metric: getMetricTitle(metric, groups),
    note: describeCostProfiles(rows) ?? warnOfUnequalThreads(rows, findMeasuredBy(result))[0],
    stores: stores.sort((a, b) => {
      return (
        Number(a.problem !== undefined) - Number(b.problem !== undefined) ||
        rankedNames.indexOf(a.name) - rankedNames.indexOf(b.name) ||
        (set.open ? a.median - b.median : b.median - a.median)
      );
    }),
    ...(usesChoice ? describeChoiceLead(result, set, choice!) : describeSetLead(verdict)),
  };
}

function nameTraffic(benchmark: string, traffic: string | undefined): string {
  return benchmark === "mix" ? (traffic ?? "mix") : [traffic ?? [], benchmark].flat().join(": ");
}

/**
 * Returns the requested data size (keys and values) if it is plausible for the row, otherwise the
 * total size of the values.
 */
function computeDataBytes(row: Row, requestedBytes: number): number {
  const bytes = row.records * (row.meanValueBytes ?? row.valueBytes);
  return requestedBytes >= bytes && requestedBytes <= 2 * bytes ? requestedBytes : bytes;
}

function buildRankedStore(metric: Metric, group: Group, environment: Environment): RankedStore[] {
  const values = computeSpread(group.rows.map(metric.read));
  if (values === undefined) return [];
  const store = markExternal(group.subject.engine.split(/[ #]/)[0]!, group.rows);
  const p99Ns = readMedian(group.rows, P99);
  const version = formatVersion(group, environment);
  const committedAt = version === group.engineVersion ? undefined : environment.gitCommittedAt;
  const problem = findGroupProblem(group, metric)?.reason;
  const name = formatStoreName(group);
  const hidden = !showsMetric(group.rows, metric) && ABSENT;
  const placeholder = showsOverload(group.rows) ? OVERLOADED : hidden;
  const driverShare = findDriverShare(group.rows, metric);
  const measured = { ...values, p99Ns, ...(driverShare && { driverShare }) };
  const clientMethod = getClientMethod(group.rows[0]!);
  const ranked = { name, store, version, committedAt, ...measured, problem, clientMethod };
  return [placeholder ? { ...ranked, placeholder } : ranked];
}

function formatStoreName(group: Group): string {
  const { name } = group.subject;
  const { durability } = group.rows.at(-1)!.stats;
  return markExternal(
    typeof durability === "string" ? `${name} (${durability})` : name,
    group.rows,
  );
}

/**
 * A user module can have any name, such as `rocksdb`, so it is marked to distinguish it from the
 * built-in engine of that name.
 */
export function markExternal(name: string, rows: readonly Row[] = []): string {
  return rows.some(({ external }) => external) ? `${name} (not built in)` : name;
}

/**
 * Appends the commit to the version of a built-in engine, because that is the package version,
 * which stays the same over many commits.
 */
function formatVersion({ engineVersion }: Group, { ringbench, gitCommit }: Environment): string {
  const isBuiltIn = engineVersion === ringbench && gitCommit !== undefined;
  return isBuiltIn ? `${engineVersion}+${gitCommit.slice(0, 7)}` : engineVersion;
}

type Lead = Pick<QuestionRanking, "leaders" | "sure" | "text">;

function describeChoiceLead(
  { answer: resultAnswer }: Result,
  set: ComparisonSet,
  choice: Choice,
): Lead {
  const { answer, rows, pairs } = choice;
  const [best] = answer.engines;
  if (resultAnswer?.proved?.includes(set.benchmark) === false) {
    const text =
      "Tuned settings are ranked only after a confirmation run shows that they beat the defaults.";
    return { leaders: [], sure: "not ranked", text };
  }
  if (best === undefined || rows.length === 1) {
    return { leaders: [], sure: "not ranked", text: formatStoredChoice(choice) };
  }
  const undecidedEngines = findRivalEngines(choice, best);
  const isOpenRace = choice.candidates !== undefined && undecidedEngines.length > 0;
  const possible = isOpenRace
    ? listPossibleBest(choice, best)
    : [...answer.engines, ...undecidedEngines];
  const measured = possible.filter((name) => !listNotMeasured(rows).includes(name));
  const leaders = measured.map((name) => {
    const group = set.groups.find(({ subject }) => subject.engine === name);
    return markExternal(formatEngineLabel(name, rows), group?.rows);
  });
  const text = formatStoredChoice(choice);
  if (undecidedEngines.length > 0) {
    const { obstacle } = isOpenRace ? findLossBound(choice, best) : {};
    const reason = obstacle ? describeLeadObstacle(obstacle, rows) : explainRivals([choice]);
    return { leaders, sure: `inconclusive: ${reason}`, text };
  }
  if (leaders.length > 1) return { leaders, sure: EQUIVALENT, text };
  const [next] = pairs.filter(({ faster }) => faster === best).sort((a, b) => a.ratio - b.ratio);
  // The ratio is not meaningful if an engine ran at another durability level than requested.
  if (next === undefined || [best, next.slower].some((name) => findDurabilityOverride(name, rows)))
    return { leaders, sure: "high confidence", text };
  const [factor, range] = formatFactor(next, choice);
  const confidence = `high confidence: ${factor} x ${formatEngineLabel(next.slower, rows)}${range}`;
  return { leaders, sure: confidence, text };
}

function describeSetLead(verdict: StatedVerdict): Lead {
  const { set, places, text, compare } = verdict;
  const contenders = listContenders(verdict);
  const leaders = contenders.map(formatStoreName);
  if (leaders.length === 0) return { leaders, sure: "not ranked", text };
  const [best, ...others] = places.flat().map(({ group }) => group) as [Group, ...Group[]];
  if (leaders.length > 1) {
    const pairs = contenders.flatMap((other) => (other === best ? [] : [compare(best, other)!]));
    const inconclusive = pairs.filter(({ verdict }) => verdict === "inconclusive");
    const confidence =
      inconclusive.length === 0
        ? EQUIVALENT
        : `inconclusive: ${describeRunsNeeded(inconclusive, set.repeatSeconds)}`;
    return { leaders, sure: confidence, text };
  }
  const next = formatStoreName(others[0]!);
  const lead = describeRatio(compare(best, others[0]!)!, set.open ? `the p99 of ${next}` : next);
  return { leaders, sure: lead, text };
}

export const CSV_HEAD = [
  ...["address", "status", "startedAt", "by", "machine", "question", "traffic", "durability"],
  ...["conditions", "store", "version", "run", "records", "valueBytes", "clients", "operations"],
  ...["errors", "opsPerSec", "settledOpsPerSec", "p50Ns", "p99Ns", "p999Ns", "maxNs", "cpuNs"],
  ...["peakMemoryBytes", "diskBytes", "problem", "binding"],
].join(",");

function formatCsvLines(
  set: ComparisonSet,
  { question, traffic, durability, conditions }: QuestionRanking,
  resultCells: readonly (string | undefined)[],
  environment: Environment,
): string[] {
  const metric = chooseRankingMetric(set);
  return set.groups.flatMap((group) => {
    const store = [formatStoreName(group), formatVersion(group, environment)];
    const problem = findGroupProblem(group, metric)?.reason;
    return group.rows.map((row) => {
      const { p50, p99, p999, max } = row.latencyNs ?? {};
      const cells = [
        ...[
          ...resultCells,
          question,
          traffic,
          durability,
          conditions.replaceAll("\u202f", " "),
          ...store,
        ],
        ...[row.run, row.records, row.valueBytes, row.concurrency, row.operations, row.errors],
        ...[row.opsPerSec, row.settled?.opsPerSec, p50, p99, p999, max],
        ...[row.costs?.cpuNs, row.costs?.peakAnonymousBytes, row.stats.diskBytes, problem],
        row.binding,
      ];
      return formatCsv([cells]);
    });
  });
}
