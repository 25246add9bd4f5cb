// What a site shows of a result: for each question that it answers, the standing of its stores.
//
// Stores stand side by side only if one result has measured them, at equal settings. Results of the
// same question, which is the same work on the same kind of machine, stand below each other.

import { addressOf } from "../analysis/address.ts";
import { AGREEMENT_CLAIM } from "../analysis/agreement.ts";
import { countedRepeat } from "../analysis/claim-verdicts.ts";
import { describeRatio, describeRunsNeeded, EQUIVALENT } from "../analysis/comparison-text.ts";
import {
  type ComparisonSet,
  comparisonSets,
  conditionsKey,
  type Group,
  machineKey,
  measuresHarness,
  type Spread,
  spread,
  subjectsOf,
} from "../analysis/groups.ts";
import { findGroupProblem } from "../analysis/problems.ts";
import { fingerprintRows } from "../analysis/provenance.ts";
import {
  chooseRankingMetric,
  listContenders,
  rankingFigure,
  type SetVerdict,
  setVerdict,
} from "../analysis/verdict.ts";
import { formatCsv } from "../files/csv-text.ts";
import type { Outcome } from "../model/agreement.ts";
import type { Choice } from "../model/choice.ts";
import { digestOf } from "../model/digest.ts";
import type { Published } from "../model/published.ts";
import type { Environment, Result, Row } from "../model/result.ts";
import {
  describeStartsNeeded,
  findOpenPairs,
  labelOf,
  rangeOf,
  rivalsOf,
} from "../text/choice-sentences.ts";
import { formatBytes, formatDigits } from "../text/format.ts";

export interface StoreStanding extends Spread {
  /** With its settings, and its durability where that is not the one that was asked for. */
  readonly name: string;
  /** Without them. */
  readonly store: string;
  readonly version: string;
  /** The time of its commit, which orders the versions of our own engines within a release. */
  readonly committedAt: string | undefined;
  readonly p99Ns: number | undefined;
  /** Why its runs may not be compared; undefined if they may. */
  readonly problem: string | undefined;
}

export interface Standing {
  /** The same for results that have done the same work on the same kind of machine. */
  readonly question: string;
  readonly traffic: string;
  readonly size: string;
  readonly durability: string;
  readonly conditions: string;
  /** Whether the figures are the p99 of response times, and not rates. */
  readonly isLatency: boolean;
  /** The title of the metric that ranks the stores. */
  readonly metric: string;
  /** The best first, and those with a problem last. */
  readonly stores: readonly StoreStanding[];
  /** Those that may be first; none if the stores are not ranked. */
  readonly leaders: readonly string[];
  /** How sure that is, in a few words. */
  readonly sure: string;
  /** The verdict in sentences. */
  readonly text: string;
}

export interface Summary {
  readonly address: string;
  readonly title: string;
  readonly startedAt: string;
  readonly by: string | undefined;
  readonly makerOf: readonly string[];
  readonly machine: string;
  readonly standings: readonly Standing[];
  /** The result that this one has run again. */
  readonly repeats?: { readonly address: string; readonly outcome: Outcome };
  /** Hashes of its rows, which reveal a repeat that has copied them. */
  readonly fingerprints: readonly string[];
  /** Its lines of the table of all runs, without their first columns. */
  readonly csv: readonly string[];
}

export function summaryOf({ result, publisher }: Published): Summary {
  const { title, startedAt, environment, repeats } = result;
  const sets = comparisonSets([result], subjectsOf([result], [""]));
  const standings = sets.map((set) => standingOf(result, set));
  const machine = machineText(environment);
  const about = [startedAt, publisher.by, machine];
  return {
    address: addressOf(result),
    title,
    startedAt,
    machine,
    by: publisher.by,
    makerOf: publisher.makerOf,
    standings: standings.filter(({ stores }) => stores.length > 0),
    ...(repeats !== undefined && { repeats: { address: repeats, outcome: findOutcome(result) } }),
    fingerprints: fingerprintRows(result),
    csv: sets.flatMap((set, i) => csvLines(set, standings[i]!, about, environment)),
  };
}

/** Returns the more serious of the outcomes of its claims and of its pairs. */
function findOutcome({ claims = [], agreement }: Result): Outcome {
  const others = claims.filter(({ claim, verdict, before }) => {
    // A claim that neither result decides says nothing about their agreement.
    return claim !== AGREEMENT_CLAIM && !(verdict === "undecided" && before === verdict);
  });
  const [ofClaims, ofPairs] = [countedRepeat(others), agreement?.outcome];
  if (ofClaims === "fails") return "disagrees";
  if (ofPairs !== undefined && (ofPairs !== "agrees" || others.length === 0)) return ofPairs;
  return ofClaims === "holds" ? "agrees" : "inconclusive";
}

function machineText({ cpuModel, cores, memoryBytes, platform, fileSystem }: Environment): string {
  const memory = `${Math.round(memoryBytes / 2 ** 30)} GiB`;
  const parts = [`${cores} x ${cpuModel.replaceAll(/\((?:R|TM)\)/g, "")}`, memory, platform];
  return [...parts, ...(fileSystem === undefined ? [] : [fileSystem])].join(", ");
}

/** Settings of a command that say which stores ran, and how often: not what they had to do. */
const NOT_THE_WORK = new Set([
  ...["engine", "engines", "engineSettings", "benchmarks", "repeat", "seed", "seconds"],
  "compression",
]);

function standingOf(result: Result, set: ComparisonSet): Standing {
  const { config, environment, choices = {} } = result;
  const row = set.groups[0]!.rows[0]!;
  const work = Object.entries(config).filter(([name]) => !NOT_THE_WORK.has(name));
  const key = [machineKey(environment), conditionsKey(row), Object.fromEntries(work)];
  const groups = set.groups.filter(({ subject }) => !measuresHarness(subject));
  const choice = Object.hasOwn(choices, set.benchmark) ? choices[set.benchmark] : undefined;
  // A choice ranks databases beside engines, which a set does not.
  const coversChoice = choice?.rows.every(({ engine, failure }) => {
    return failure !== undefined || groups.some(({ subject }) => subject.engine === engine);
  });
  const verdict = setVerdict(set);
  const { metric } = verdict;
  // An earlier release may have chosen among runs that are unusable by today's test.
  const isUsable = groups.every((group) => findGroupProblem(group, metric) === undefined);
  const isChosen = isUsable && coversChoice;
  const places = isChosen ? [] : verdict.places.flat().map(({ group }) => nameOf(group));
  const stores = groups.flatMap((group) => {
    // A choice ranks by the geometric mean.
    const chosen = isChosen
      ? choice!.rows.find(({ engine }) => engine === group.subject.engine)
      : undefined;
    return storeOf(verdict, group, environment).map((store) => {
      return { ...store, median: chosen?.opsPerSec ?? store.median };
    });
  });
  const traffic = typeof config.traffic === "string" ? config.traffic : undefined;
  return {
    question: digestOf(key).slice(0, 12),
    traffic:
      set.benchmark === "mix"
        ? (traffic ?? "mix")
        : [traffic ?? [], set.benchmark].flat().join(": "),
    size: formatBytes(sizeOf(row, Number(config.dataBytes))),
    durability: row.durability,
    conditions: set.conditions.replace(/^durability \w+ · /, ""),
    isLatency: set.open,
    metric: metric.title,
    stores: stores.sort((a, b) => {
      return (
        Number(a.problem !== undefined) - Number(b.problem !== undefined) ||
        places.indexOf(a.name) - places.indexOf(b.name) ||
        (set.open ? a.median - b.median : b.median - a.median)
      );
    }),
    ...(isChosen ? leadOfChoice(result, set, choice!) : leadOfSet(verdict)),
  };
}

/** That of the values; with their keys, as it was asked for, where the rows bear that out. */
function sizeOf({ records, valueBytes }: Row, askedBytes: number): number {
  const bytes = records * valueBytes;
  return askedBytes >= bytes && askedBytes <= 2 * bytes ? askedBytes : bytes;
}

function storeOf(
  { set, metric }: SetVerdict,
  group: Group,
  environment: Environment,
): StoreStanding[] {
  const figure = rankingFigure(set, group);
  if (figure === undefined) return [];
  const store = markExternal(group.subject.engine.split(/[ #]/)[0]!, group);
  const p99Ns = spread(group.rows.map(({ latencyNs }) => latencyNs?.p99))?.median;
  const version = versionOf(group, environment);
  const committedAt = version === group.engineVersion ? undefined : environment.gitCommittedAt;
  const problem = findGroupProblem(group, metric)?.reason;
  return [{ name: nameOf(group), store, version, committedAt, ...figure, p99Ns, problem }];
}

function nameOf(group: Group): string {
  const { name } = group.subject;
  const { durability } = group.rows.at(-1)!.stats;
  return markExternal(typeof durability === "string" ? `${name} (${durability})` : name, group);
}

/** Anybody can call a module `rocksdb`, so it must not pass for the engine of that name. */
function markExternal(name: string, group: Group | undefined): string {
  return group?.rows.some(({ external }) => external) ? `${name} (not built in)` : name;
}

/** Our own engines have the version of the package, which stays the same over many commits. */
function versionOf({ engineVersion }: Group, { ringbench, gitCommit }: Environment): string {
  const isOurs = engineVersion === ringbench && gitCommit !== undefined;
  return isOurs ? `${engineVersion}+${gitCommit.slice(0, 7)}` : engineVersion;
}

type Lead = Pick<Standing, "leaders" | "sure" | "text">;

function leadOfChoice({ answer: told }: Result, set: ComparisonSet, choice: Choice): Lead {
  const { answer, rows, pairs } = choice;
  const [best] = answer.engines;
  if (told?.proved?.includes(set.benchmark) === false) {
    const text = "Among settings, only a proof that they have passed names the best.";
    return { leaders: [], sure: "not ranked", text };
  }
  if (best === undefined || rows.length === 1) {
    return { leaders: [], sure: "not ranked", text: answer.text };
  }
  const rivals = rivalsOf(choice, best);
  const leaders = [...answer.engines, ...rivals].map((name) => {
    const group = set.groups.find(({ subject }) => subject.engine === name);
    return markExternal(labelOf(name, rows), group);
  });
  const { text } = answer;
  if (rivals.length > 0) {
    const sure = `inconclusive: ${describeStartsNeeded(findOpenPairs(choice, best))}`;
    return { leaders, sure, text };
  }
  if (leaders.length > 1) return { leaders, sure: EQUIVALENT, text };
  const [next] = pairs.filter(({ faster }) => faster === best).sort((a, b) => a.ratio - b.ratio);
  const isFair = next !== undefined && labelOf(next.slower, rows) === next.slower;
  if (!isFair || labelOf(best, rows) !== best) return { leaders, sure: "sure", text };
  const sure = `sure: ${formatDigits(next.ratio)} x ${next.slower} (${rangeOf(next)})`;
  return { leaders, sure, text };
}

function leadOfSet(verdict: SetVerdict): Lead {
  const { set, places, text, compare } = verdict;
  const contenders = listContenders(verdict);
  const leaders = contenders.map(nameOf);
  if (leaders.length === 0) return { leaders, sure: "not ranked", text };
  const [best, ...others] = places.flat().map(({ group }) => group) as [Group, ...Group[]];
  if (leaders.length > 1) {
    const pairs = contenders.flatMap((other) => (other === best ? [] : [compare(best, other)!]));
    const open = pairs.filter(({ verdict }) => verdict === "inconclusive");
    const sure = open.length === 0 ? EQUIVALENT : `inconclusive: ${describeRunsNeeded(open)}`;
    return { leaders, sure, text };
  }
  const next = nameOf(others[0]!);
  const lead = describeRatio(compare(best, others[0]!)!, set.open ? `the p99 of ${next}` : next);
  return { leaders, sure: lead, text };
}

export const CSV_HEAD = [
  ...["address", "status", "startedAt", "by", "machine", "question", "traffic", "durability"],
  ...["conditions", "store", "version", "run", "records", "valueBytes", "clients", "operations"],
  ...["errors", "opsPerSec", "settledOpsPerSec", "p50Ns", "p99Ns", "p999Ns", "maxNs", "cpuNs"],
  ...["peakMemoryBytes", "diskBytes", "problem"],
].join(",");

function csvLines(
  set: ComparisonSet,
  { question, traffic, durability, conditions }: Standing,
  about: readonly (string | undefined)[],
  environment: Environment,
): string[] {
  const metric = chooseRankingMetric(set);
  return set.groups.flatMap((group) => {
    const store = [nameOf(group), versionOf(group, environment)];
    const problem = findGroupProblem(group, metric)?.reason;
    return group.rows.map((row) => {
      const { p50, p99, p999, max } = row.latencyNs ?? {};
      const cells = [
        ...[
          ...about,
          question,
          traffic,
          durability,
          conditions.replaceAll("\u202f", " "),
          ...store,
        ],
        ...[row.run, row.records, row.valueBytes, row.concurrency, row.operations, row.errors],
        ...[row.opsPerSec, row.settled?.opsPerSec, p50, p99, p999, max],
        ...[row.costs?.cpuNs, row.costs?.peakAnonymousBytes, row.stats.diskBytes, problem],
      ];
      return formatCsv([cells]);
    });
  });
}
