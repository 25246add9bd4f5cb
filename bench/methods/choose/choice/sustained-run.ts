// Evaluates the sustained runs, in which the leaders of the trials run once for a longer time.
//
//  1. A run has a problem if its rate is below what the noise of the trials allows for one further
//     run, either overall or at its end. A mean alone would hide a fall that began late.
//  2. It also has one if an operation stalled for much longer than any in the trials.
//  3. The trials no longer describe the order of the leaders if the other one was faster in its
//     sustained run, and clearly more so than in the trials, or was faster even after its fall.

import { countSucceeded } from "../../../../reports/analysis/metrics/latencies.ts";
import type { Metric } from "../../../../reports/analysis/metrics/metric.ts";
import {
  CHOICE_OPS_PER_SEC,
  findMetric,
  OPS_PER_SEC,
  P99,
  readMedian,
  readSamples,
} from "../../../../reports/analysis/metrics/metrics.ts";
import {
  DEFAULT_MARGIN,
  predictInterval,
} from "../../../../reports/analysis/statistics/compare.ts";
import { poolNoise } from "../../../../reports/analysis/statistics/noise.ts";
import { formatNanoseconds, formatRate } from "../../../../reports/format.ts";
import {
  CHOICE_ERROR_RATE,
  SECONDS_WITH_SUSTAINED_RUN,
  type SustainedRun,
} from "../../../../reports/model/choice.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { countRowOperations, countWrites } from "../../../measure/result.ts";
import { findShortfall } from "./shortfall.ts";

/** The part of `--seconds` that the sustained runs share. */
export const SUSTAINED_FRACTION = 1 / 3;
export const LEADERS_MAX = 2;
/** A shorter run would be merely another trial. */
export const SUSTAINED_SECONDS_MIN =
  (SECONDS_WITH_SUSTAINED_RUN * SUSTAINED_FRACTION) / LEADERS_MAX;

/** The end of a run is this fraction of it, but at least as long as a trial. */
const END_FRACTION = 1 / 5;
/** A shorter part varies more than a trial, so its rate must be this many times too low. */
const LAST_MOMENT = { ms: 800, factor: 3 };
/** A busy machine pauses any process for a few tenths of a second. */
const STALL_NS_MIN = 5e8;
/** A stall is new if it is this many times as long as the slowest operation of the trials. */
const STALL_FACTOR = 3;

export const MAX_LATENCY = findMetric("max")!;

export interface Leader {
  readonly name: string;
  readonly trials: readonly Row[];
  readonly run: Row;
  /** For a trace: the operations of one pass, and the number of its keys. */
  readonly trace?: { readonly passOperations: number; readonly keyCount: number } | undefined;
  /** Whether a limit of the user decides which pauses are acceptable. */
  readonly hasStallLimit: boolean;
  /** Whether it is recommended only if no other engine qualifies. It then outruns only its kind. */
  readonly isLastResort?: boolean;
}

/** @param allTrials the trials of every ranked engine, whose noise is pooled */
export function evaluateSustainedRuns(
  leaders: readonly Leader[],
  allTrials: readonly (readonly Row[])[],
): Map<string, SustainedRun> {
  const predict = (trials: readonly Row[], metric: Metric) => {
    const noise = poolNoise(allTrials.map((rows) => readSamples(rows, metric)));
    // Each run is tested twice, overall and at its end.
    const errorRate = CHOICE_ERROR_RATE / 2;
    const [low, high] = predictInterval(readSamples(trials, metric), { errorRate, noise });
    return { low: low / (1 + DEFAULT_MARGIN), factor: Math.sqrt(high / low) + DEFAULT_MARGIN };
  };
  const evaluated = leaders.map((leader) => {
    const { name, isLastResort, trials, run } = leader;
    const isOpen = run.loop.kind === "open";
    const rateMetric = isOpen ? OPS_PER_SEC : CHOICE_OPS_PER_SEC;
    const fall = findFall(leader, rateMetric, predict(trials, rateMetric).low);
    const problem = findStall(leader) ?? describeShortfall(run) ?? fall?.text;
    const speed = isOpen ? 1 / P99.read(run)! : (fall?.opsPerSec ?? rateMetric.read(run)!);
    const { factor } = predict(trials, isOpen ? P99 : rateMetric);
    const trialSpeed = isOpen ? 1 / readMedian(trials, P99)! : readMedian(trials, rateMetric)!;
    const summary = summarize(leader, rateMetric);
    return { name, isLastResort, speed, trialSpeed, factor, summary, problem };
  });
  return new Map(
    evaluated.map(({ name, isLastResort, speed, trialSpeed, factor, summary, problem }) => {
      const outrunBy = evaluated.find((other) => {
        if (other.isLastResort && !isLastResort) return false;
        const needed = Math.max(1, factor * Math.min(1, other.trialSpeed / trialSpeed));
        return other.speed > (other.problem === undefined ? needed : 1) * speed;
      })?.name;
      return [name, { ...summary, ...(problem && { problem }), ...(outrunBy && { outrunBy }) }];
    }),
  );
}

function summarize({ run, trace }: Leader, rateMetric: Metric): SustainedRun {
  const overwritten = countWrites(run) - countRowOperations(run, ["INSERT", "DELETE"]);
  const records = trace?.keyCount ?? run.records;
  const { p99: p99Ns, p999: p999Ns, max: maxNs } = run.latencyNs ?? {};
  return {
    seconds: run.elapsedNs / 1e9,
    opsPerSec: rateMetric.read(run)!,
    ...(run.latencyNs && { p99Ns, p999Ns, maxNs }),
    ...(records > 0 && { overwrites: overwritten / records }),
  };
}

/** Returns the lowest of the overall and the final rates that are too low. */
function findFall({ run, trials, trace }: Leader, rateMetric: Metric, lowOpsPerSec: number) {
  const overall = { opsPerSec: rateMetric.read(run)!, seconds: run.elapsedNs / 1e9 };
  const end = measureEnd(run, Math.max(END_FRACTION * run.elapsedNs, trials[0]!.elapsedNs) / 1e6);
  const last = measureEnd(run, LAST_MOMENT.ms);
  // The phases of a trace differ in speed, so only the passes that surely fit are expected.
  const pass = trace?.passOperations ?? 1;
  const [lowest] = [overall, end, last]
    .filter((part) => {
      const expected = (lowOpsPerSec * part.seconds) / (part === last ? LAST_MOMENT.factor : 1);
      return part.opsPerSec * part.seconds < pass * Math.floor(expected / pass);
    })
    .sort((a, b) => a.opsPerSec - b.opsPerSec);
  if (lowest === undefined) return undefined;
  const when = lowest === overall ? "in" : "by the end of";
  const rate = `${formatRate(lowest.opsPerSec)} operations/s`;
  const text = `its rate fell to ${rate} ${when} a run of ${formatNanoseconds(run.elapsedNs)}`;
  return { opsPerSec: lowest.opsPerSec, text };
}

/** Returns the rate over the last intervals that cover at least `minMs`. */
function measureEnd({ intervals }: Row, minMs: number) {
  let operations = 0;
  let ms = 0;
  for (const interval of intervals.toReversed()) {
    if (ms >= minMs) break;
    operations += countSucceeded(interval);
    ms += interval.durationMs;
  }
  return { opsPerSec: (1000 * operations) / ms, seconds: ms / 1000 };
}

function findStall({ run, trials, hasStallLimit }: Leader): string | undefined {
  const slowestNs = MAX_LATENCY.read(run) ?? 0;
  const knownNs = Math.max(0, ...readSamples(trials, MAX_LATENCY).values());
  if (hasStallLimit || slowestNs < Math.max(STALL_NS_MIN, STALL_FACTOR * knownNs)) return undefined;
  const [stall, length] = [slowestNs, run.elapsedNs].map((ns) => formatNanoseconds(ns));
  return `it stalled for ${stall} in a run of ${length}`;
}

function describeShortfall(run: Row): string | undefined {
  const shortfall = findShortfall([run]);
  return shortfall && `in a run of ${formatNanoseconds(run.elapsedNs)} ${shortfall}`;
}
