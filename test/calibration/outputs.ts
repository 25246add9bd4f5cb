// Extracts the ranking that each output of ringbench gives for a result, in one common form.

import { groupIntoCells } from "../../bench/addons/claims/cells.ts";
import { evaluateClaims } from "../../bench/addons/claims/evaluate-claims.ts";
import { findAgreement } from "../../bench/addons/claims/repeated.ts";
import { buildChoice } from "../../bench/methods/choose/choice/choice.ts";
import { STAGE_ERROR_FRACTION } from "../../bench/methods/choose/race/spending.ts";
import { formatPublishedResult } from "../../reports/addons/publish/published-text.ts";
import {
  buildRanking,
  type QuestionRanking,
  summariseResult,
} from "../../reports/addons/publish/summary.ts";
import {
  buildComparisonSets,
  type ComparisonSet,
  listReportSubjects,
} from "../../reports/analysis/groups.ts";
import { computeSetVerdict } from "../../reports/analysis/verdict.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { parsePublished } from "../../reports/stored/read.ts";
import { listRunAdvice } from "../../reports/text/quorum/run-advice.ts";
import { WORKLOAD } from "./stores.ts";

export interface Lead {
  readonly better: string;
  readonly worse: string;
  /** The factor by which `better` leads, at least 1. Absent if the output does not report it. */
  readonly factor?: number;
}

export interface Answer {
  /** The pairs of stores in which the output declares one store better than the other. */
  readonly leads: readonly Lead[];
  /** The stores whose rows the output uses. Absent if the output does not report them. */
  readonly used?: readonly string[];
  /** The displayed value of the ranking metric, by store. */
  readonly values?: ReadonlyMap<string, number>;
}

function listStores({ rows }: Result): string[] {
  return [...new Set(rows.map(({ engine }) => engine))];
}

function listPairs<T>(all: readonly T[]): [T, T][] {
  return all.flatMap((a, i) => all.slice(i + 1).map((b): [T, T] => [a, b]));
}

function isOpenLoop({ rows }: Result): boolean {
  return rows[0]!.loop.kind === "open";
}

function makeLead(a: string, b: string, isBetter: boolean, ratio: number): Lead {
  const factor = Math.max(ratio, 1 / ratio);
  return isBetter ? { better: a, worse: b, factor } : { better: b, worse: a, factor };
}

const firstSets = new WeakMap<Result, ComparisonSet>();

/** A generated result has one comparison set, which the report and a site build in the same way. */
function getSet(result: Result): ComparisonSet {
  if (!firstSets.has(result)) {
    firstSets.set(result, buildComparisonSets([result], listReportSubjects([result], [""]))[0]!);
  }
  return firstSets.get(result)!;
}

/** Returns the ranking of the report's verdict, which is also the last line in the terminal. */
export function queryReport(result: Result): Answer {
  const { places, compare } = computeSetVerdict(getSet(result));
  const ranked = places.flat();
  const leads = listPairs(ranked.map(({ group }) => group)).flatMap(([a, b]) => {
    const { verdict, ratio } = compare(a, b)!;
    if (verdict !== "better" && verdict !== "worse") return [];
    return [makeLead(a.subject.name, b.subject.name, verdict === "better", ratio)];
  });
  const values = new Map(ranked.map(({ group, summary }) => [group.subject.name, summary.median]));
  return { leads, values, ...(ranked.length > 0 && { used: [...values.keys()] }) };
}

/** `makerOf` lists the measured stores that the publisher develops (a conflict of interest). */
const PUBLISHER = { makerOf: [], licence: "CC0-1.0" };

/** Returns the ranking on a results site, whose lists name only the stores that may be first. */
export function querySite(result: Result): Answer {
  // A sealed result has a valid content hash. `standings` has one ranking per comparison set.
  const [ranking] = summariseResult({ result, publisher: PUBLISHER, isSealed: true }).standings;
  return toSiteAnswer(ranking);
}

/** Like `querySite`, but omits the CSV lines and hashes of the summary, which cost the most. */
export function querySiteRanking(result: Result): Answer {
  return toSiteAnswer(buildRanking(result, getSet(result)));
}

function toSiteAnswer(ranking: QuestionRanking | undefined): Answer {
  const { leaders = [], stores: all = [] } = ranking ?? {};
  const stores = all.filter(({ problem }) => problem === undefined);
  const others = stores.filter(({ name }) => !leaders.includes(name));
  return {
    leads: leaders.flatMap((better) => others.map(({ name }) => ({ better, worse: name }))),
    values: new Map(stores.map(({ name, median }) => [name, median])),
    used: stores.map(({ name }) => name),
  };
}

/**
 * Returns the recommendation of `run`, treating each store as a cluster setting without stale
 * reads. A generated run has only one latency, so all its operations are given as reads.
 */
export function queryAdvice(result: Result): Answer {
  const staleness = { reads: 1000, staleReads: 0, interval: [0, 0.004], lostUpdates: 0 };
  const rows = result.rows.map((row) => {
    const count = row.operations;
    const perOperation = [
      { operation: "READ", count, returns: { OK: count }, service: row.latencyNs },
    ];
    const cluster = { nodes: 3, n: 3, r: 2, w: 2 };
    return { ...row, perOperation, staleness, cluster } as unknown as Row;
  });
  const advice = listRunAdvice({ ...result, rows });
  const [, better] = /Recommended: (\w+)[;,]/.exec(advice.at(-1)!) ?? [];
  if (better === undefined) return { leads: [] };
  const others = listStores(result).filter((name) => name !== better);
  return { leads: others.map((worse) => ({ better, worse })) };
}

/**
 * Returns the ranking of `ringbench run RESULT`, which repeats a saved result, assuming that the
 * repeat reproduced the original rows.
 */
export function queryRepeat(result: Result): Answer {
  const { pairs } = findAgreement(result, result.rows);
  const leads = pairs.flatMap(({ a, b, now: { verdict, ratio } }) => {
    if (verdict !== "better" && verdict !== "worse") return [];
    return [makeLead(a, b, verdict === "better", ratio)];
  });
  return { leads };
}

/** Returns the result as a results site stores it. */
export function toPublishedResult(result: Result): Result {
  return parsePublished(formatPublishedResult(result, PUBLISHER), "generated").result;
}

/**
 * Returns the ranking of the `choose` and `start` commands in a race with a single look, in which
 * each trial has a store of its own. race.test.ts simulates whole races.
 */
export function queryChoose(result: Result): Answer {
  const records = listStores(result).map((name) => {
    const rows = result.rows.filter(({ engine }) => engine === name);
    // `starts` are the engine's trials.
    const starts = rows.map((row) => ({ rows: new Map([[WORKLOAD, row]]) }));
    return { engine: { name, engine: name, settings: {} }, starts };
  });
  const { loop } = result.rows[0]!;
  const ratePerSec = loop.kind === "open" ? loop.ratePerSec : undefined;
  const { pairs, rows } = buildChoice(records, {
    workload: WORKLOAD,
    ratePerSec,
    errorFraction: STAGE_ERROR_FRACTION,
  });
  return {
    leads: pairs.map(({ faster, slower, ratio }) => makeLead(faster, slower, true, ratio)),
    used: rows.flatMap(({ engine, failure }) => (failure === undefined ? [engine] : [])),
  };
}

function getClaimTerms(result: Result): [metric: string, sign: string] {
  return isOpenLoop(result) ? ["p99", "<"] : ["settledOpsPerSec", ">"];
}

/**
 * Evaluates one claim (an assertion such as "a p99 < b") for each pair of stores. A failed claim
 * also identifies a winner.
 */
export function queryClaimLeads(result: Result): Answer {
  const [metric, sign] = getClaimTerms(result);
  const cells = groupIntoCells(result.rows);
  const pairs = listPairs(listStores(result));
  const given = pairs.map(([a, b]) => ({ claim: `${a} ${metric} ${sign} ${b}` }));
  const leads = evaluateClaims(given, cells).flatMap(({ verdict, measured }, i) => {
    return verdict === "undecided" ? [] : [makeLead(...pairs[i]!, verdict === "holds", measured!)];
  });
  return { leads };
}

/** Adds each store's value to `queryClaimLeads`. A claim against a constant reveals the value. */
export function queryClaims(result: Result): Answer {
  const [metric, sign] = getClaimTerms(result);
  const levels = evaluateClaims(
    listStores(result).map((name) => ({
      claim: `${name} ${metric} ${sign} 1${sign === "<" ? " s" : ""}`,
    })),
    groupIntoCells(result.rows),
  );
  const values = new Map(
    listStores(result).flatMap((name, i) => {
      const { measured } = levels[i]!;
      return measured === undefined ? [] : [[name, measured] as const];
    }),
  );
  return { ...queryClaimLeads(result), values, used: [...values.keys()] };
}
