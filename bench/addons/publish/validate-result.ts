// Finds inconsistencies and missing information in a result before it is published.
//
// Most values in a result are redundant: a rate follows from a count and a duration, a percentile
// from a histogram, and a verdict from the rows. Editing one of them makes it disagree with the
// others.

import { sum } from "../../../engines/sum.ts";
import { ROUNDING } from "../../../reports/addons/publish/published-text.ts";
import { buildComparisonSets, listReportSubjects } from "../../../reports/analysis/groups.ts";
import {
  decodeHistogram,
  decodeRowHistogram,
  getRowClock,
} from "../../../reports/analysis/metrics/latencies.ts";
import { RANKING_RUNS_MIN } from "../../../reports/analysis/verdict.ts";
import { formatDigits } from "../../../reports/format.ts";
import type { Publisher } from "../../../reports/model/published.ts";
import type { Latency, Result, Row } from "../../../reports/model/result.ts";
import { getConditionsKey, listRowConditions } from "../../../reports/stored/conditions.ts";
import { isCheckoutWarning } from "../../../reports/stored/rows.ts";
import { computeSha256 } from "../../system/package-info.ts";
import { checkAgreement } from "./validate-agreement.ts";
import { findChoiceContradictions } from "./validate-choice.ts";
import { findClaimContradictions } from "./validate-claims.ts";
import { findTuningContradictions } from "./validate-race.ts";

function differs(stored: number, expected: number, tolerance = ROUNDING): boolean {
  return !(Math.abs(stored - expected) <= tolerance * Math.abs(expected));
}

/**
 * Returns one message per reason to reject a result. Throws ReportError for a corrupt histogram.
 */
export function findResultContradictions(result: Result): string[] {
  const { rows, choices = {}, startedAt, finishedAt } = result;
  if (result.kind === "sim")
    return ["it is a correctness test by `sim`, not a measurement of a store"];
  const rowProblems = rows.flatMap((row) => {
    return checkRow(row).map((text) => `${describeRow(row)}: ${text}`);
  });
  const isInOrder = Date.parse(startedAt) <= Date.parse(finishedAt);
  return [
    ...(isInOrder
      ? []
      : [`its start time ${startedAt} and end time ${finishedAt} are invalid or out of order`]),
    ...(rows.length === 0 ? ["it has no rows: nothing was measured"] : []),
    ...rowProblems,
    ...findSuspectRows(result),
    ...findUnequalSettings(result),
    ...Object.entries(choices).flatMap(([name, choice]) => [
      ...findChoiceContradictions(name, choice, rows),
      ...findTuningContradictions(
        choice,
        rows.filter(({ benchmark }) => benchmark === name),
      ),
    ]),
    ...findClaimContradictions(result),
    ...checkAgreement(result),
    ...checkCode(result),
  ];
}

/** The page of a result presents its code as the code that ran. */
function checkCode({ modules = [] }: Result): string[] {
  return modules
    .filter(({ code, sha256 }) => code !== undefined && computeSha256(code) !== sha256)
    .map(({ path }) => `the code of ${path} does not match its SHA-256`);
}

function describeRow({ engine, benchmark, run }: Row): string {
  return `${engine}, ${benchmark}, run ${run}`;
}

function checkRow(row: Row): string[] {
  const { operations, succeeded, errors, elapsedNs, opsPerSec, settled, stats } = row;
  const found: string[] = row.invalid ? [`${row.failure}; measure it again`] : [];
  if (errors > operations) found.push(`the row has ${errors} errors in ${operations} operations`);
  else if (succeeded !== undefined && succeeded !== operations - errors) {
    found.push(
      `${succeeded} operations succeeded, but the row has ` +
        `${operations} operations and ${errors} errors`,
    );
  }
  const checkRate = (name: string, stored: number, ns: number): void => {
    // External programs print their elapsed time with few digits, so the tolerance is wider.
    const tolerance = row.latencyBuckets === undefined && row.costs !== undefined ? ROUNDING : 0.02;
    const expected = ((succeeded ?? 0) * 1e9) / ns;
    if (succeeded === undefined || ns <= 0 || !differs(stored, expected, tolerance)) return;
    const done = `${succeeded} operations in ${formatDigits(ns / 1e9)} s`;
    found.push(`${name} is ${stored}, but ${done} is ${Math.round(expected)} per second`);
  };
  const claimedNs = row.rateNs ?? elapsedNs;
  const { dropped, contradicted, slicedOpsPerSec } = row.slices ?? {};
  // An earlier release gave a trial of `choose` the rate of its slices, without its stretch.
  const slicedNs = slicedOpsPerSec ? (1e9 * operations) / slicedOpsPerSec : 0;
  // On a shared cluster, a rate includes the time in which the replicas caught up.
  const catchUpNs = 1e6 * sum(row.rounds?.slices ?? [], ({ catchUpMs }) => catchUpMs);
  const longestNs = Math.max(elapsedNs + catchUpNs, slicedNs);
  const rateNs = dropped || contradicted ? claimedNs : Math.min(longestNs, claimedNs);
  checkRate("opsPerSec", opsPerSec, rateNs);
  if (settled) checkRate("settled.opsPerSec", settled.opsPerSec, rateNs + settled.ms * 1e6);
  const { writeAmplification: stored, userBytesWritten, bytesWritten } = stats;
  if (
    typeof stored === "number" &&
    typeof userBytesWritten === "number" &&
    bytesWritten instanceof Object
  ) {
    const expected = sum(Object.values(bytesWritten)) / userBytesWritten;
    if (differs(stored, expected)) {
      found.push(
        `writeAmplification is ${stored}, but the byte counts give ${formatDigits(expected)}`,
      );
    }
  }
  return [...found, ...checkTotalLatency(row), ...checkOperations(row)];
}

function checkTotalLatency(row: Row): string[] {
  const { latencyNs, latencyHistogram, errors, perOperation } = row;
  if (latencyNs === undefined) return [];
  // The total counts a read-modify-write as one operation, whereas the per-operation histograms
  // also record its read and its write.
  const hasParts = perOperation.some(({ operation }) => operation === "READ-MODIFY-WRITE");
  const isRecorded = latencyHistogram !== undefined || (errors === 0 && !hasParts);
  const recorded = isRecorded ? decodeRowHistogram(row, getRowClock(row))?.summary() : undefined;
  return checkLatency("latencyNs", latencyNs, recorded);
}

function checkOperations(row: Row): string[] {
  return row.perOperation.flatMap((each) => {
    const { operation, count, returns } = each;
    const returned = sum(Object.values(returns));
    const isCounted = returned === 0 || returned === count || row.errors > 0;
    const latencyProblems = (["service", "response"] as const).flatMap((clock) => {
      const stored = each[clock];
      const encoded = each[`${clock}Histogram`];
      const name = `${operation} ${clock}`;
      if (stored === undefined) return [];
      if (encoded === undefined) return checkLatency(name, stored);
      const recorded = decodeHistogram(encoded, `${describeRow(row)}, ${name}`).summary();
      return checkLatency(name, stored, recorded);
    });
    const wrong = `${operation} has ${count} operations, but ${returned} return codes`;
    return isCounted ? latencyProblems : [wrong, ...latencyProblems];
  });
}

const PERCENTILES = ["p50", "p95", "p99", "p999", "max"] as const;

function checkLatency(name: string, stored: Latency, recorded?: Latency): string[] {
  if (recorded !== undefined && differs(stored.mean, recorded.mean, 0.01)) {
    return [
      `${name} mean is ${stored.mean} ns, but ${Math.round(recorded.mean)} ns in its histogram`,
    ];
  }
  return PERCENTILES.flatMap((percentile, i) => {
    const value = stored[percentile];
    const next = PERCENTILES[i + 1];
    if (recorded !== undefined && differs(value, recorded[percentile], 0.01)) {
      return [
        `${name} ${percentile} is ${value} ns, but ${recorded[percentile]} ns in its histogram`,
      ];
    }
    const isOrdered = value >= 0 && (next === undefined || value <= stored[next] * (1 + ROUNDING));
    return isOrdered
      ? []
      : [
          `${name} percentiles are negative or out of order: ${percentile} is ${value} ns, ` +
            `${next} is ${stored[next ?? percentile]} ns`,
        ];
  });
}

/**
 * Rows that are ranked together, or that repeat each other, must have had the same settings.
 * `choices` holds the engine ranking of each workload, and `factors` the settings that an
 * experiment varies.
 */
function findUnequalSettings({ rows, choices = {}, config }: Result): string[] {
  const together = Map.groupBy(rows, ({ engine, benchmark, target, cluster, factors }) => {
    const isRankedByChoose = Object.hasOwn(choices, benchmark) && target === undefined && !cluster;
    return JSON.stringify(
      isRankedByChoose ? [benchmark] : [engine, benchmark, target, cluster, factors],
    );
  });
  const unequal = [...together.values()].flatMap(([first, ...others]) => {
    const isRanked = Object.hasOwn(choices, first!.benchmark);
    const mismatch = others.find((row) => {
      // If rows have no factors, rows with the same run number come from different entries of a
      // list of runs, and are not repetitions.
      const isRepeat =
        isRanked || (row.run !== first!.run && others.every(({ run }) => run !== first!.run));
      return isRepeat && getConditionsKey(row) !== getConditionsKey(first!);
    });
    if (mismatch === undefined) return [];
    const ours = listRowConditions(mismatch);
    const theirs = listRowConditions(first!);
    const listDifference = (a: string[], b: string[]) =>
      a.filter((text) => !b.includes(text)).join(", ");
    const has = listDifference(ours, theirs) || "other settings";
    const other = listDifference(theirs, ours);
    return [
      `unequal settings: ${describeRow(mismatch)} has ${has}, but ${describeRow(first!)} ` +
        `${other === "" ? "does not" : `has ${other}`}`,
    ];
  });
  const { durability } = config;
  // `fillsync` is the benchmark that syncs each write, at any level.
  const localRows = rows.filter(
    (row) => !row.cluster && !row.target && row.benchmark !== "fillsync",
  );
  const mismatch = localRows.find((row) => row.durability !== durability);
  if (typeof durability !== "string" || mismatch === undefined) return unequal;
  const wrong =
    `${describeRow(mismatch)} has durability ` +
    `${mismatch.durability}, but ${durability} was requested`;
  return [...unequal, wrong];
}

/**
 * Finds duplicate rows, and rows that are missing `succeeded` although other rows of the same
 * engine have it.
 */
function findSuspectRows({ rows }: Result): string[] {
  const same = Map.groupBy(rows, (row) => {
    const { engine, run, cluster, factors, engineSettings } = row;
    return JSON.stringify([engine, run, getConditionsKey(row), cluster, factors, engineSettings]);
  });
  const duplicates = [...same.values()].flatMap(([first, second]) => {
    return second !== undefined && first!.opsPerSec === second.opsPerSec && second.operations > 0
      ? [`${describeRow(second)} appears twice`]
      : [];
  });
  const uncounted = rows.filter(({ engine, succeeded, failure }) => {
    const hasOthers = rows.some((row) => row.engine === engine && row.succeeded !== undefined);
    return succeeded === undefined && failure === undefined && hasOthers;
  });
  return [
    ...duplicates,
    ...uncounted.map((row) => `${describeRow(row)} is missing the number of successful operations`),
  ];
}

/** Lists what a result is missing, each item with advice. These gaps do not prevent publishing. */
export function findResultGaps(result: Result, publisher: Publisher | undefined): string[] {
  const { experiment, partial, environment } = result;
  const sets = buildComparisonSets([result], listReportSubjects([result], [""]));
  const setsWithFewRuns = sets.filter(({ groups }) =>
    groups.some(({ rows }) => rows.length < RANKING_RUNS_MIN),
  );
  const setsWithOneStore = sets.filter(({ groups }) => groups.length === 1);
  const given = [experiment?.claims ?? []].flat().map((each) => Object(each).claim ?? each);
  const unevaluated = given.filter((text) => !result.claims?.some(({ claim }) => claim === text));
  const formatTitles = (some: typeof sets) => {
    return some.length === sets.length ? "" : ` in ${some.map(({ title }) => title).join("; ")}`;
  };
  const gaps: readonly (readonly [boolean, string])[] = [
    [publisher !== undefined && !publisher.by, "the publisher's name: publish it with --by NAME"],
    [
      experiment === undefined,
      "the experiment definition, which is required to repeat it: measure it again",
    ],
    [
      unevaluated.length > 0,
      `the verdict of the claim "${unevaluated[0]}": run the experiment again`,
    ],
    [partial, "the rest of its runs, which were interrupted: let them finish"],
    [
      setsWithFewRuns.length > 0,
      `${RANKING_RUNS_MIN} runs of each store${formatTitles(setsWithFewRuns)}: use --repeat`,
    ],
    [
      setsWithOneStore.length > 0,
      `a second store with the same settings${formatTitles(setsWithOneStore)}: add one`,
    ],
    [
      environment.gitDirty === true,
      "a commit of the code that ran, which had uncommitted changes: commit them first",
    ],
  ];
  const machineWarnings = environment.warnings.filter((text) => !isCheckoutWarning(text));
  return [
    ...gaps.flatMap(([isMissing, text]) => (isMissing ? [text] : [])),
    ...machineWarnings.map(
      (text) => `a machine suitable for benchmarking (${text}): see ringbench doctor`,
    ),
  ];
}

/**
 * Returns the reason why CI must not repeat the experiment, or undefined if it may. If a result
 * hides such a reason, `run` still rejects the experiment.
 */
export function findRepeatBlocker({ experiment, modules = [], rows }: Result): string | undefined {
  if (experiment === undefined) return "the result contains no experiment definition";
  if (modules.length > 0)
    return `the experiment runs custom modules: ${modules.map(({ path }) => path).join(", ")}`;
  const hasCommands = rows.some(({ faults = [] }) => faults.some(({ kind }) => kind === "command"));
  if (hasCommands || JSON.stringify(experiment).includes('"rival":'))
    return "the experiment runs external programs";
  const isElsewhere = rows.some(({ target }) => target === "store" || target === "remote");
  return isElsewhere ? "it requires an external database" : undefined;
}
