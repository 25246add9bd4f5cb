// Checks the time slices of each engine against the unpaused stretch in the middle of every
// trial (run/measurement/steady-run.ts). One stretch is too short to decide, so the trials are
// compared together. Slices may cost all engines a little, but must not favour one over another.
//
// A stretch follows a pause, so it may be over before a rate limiter has spent the credit of that
// pause. The end of the warm-up has no such credit, however large the limiter's burst is, but a
// sound engine may still be slow in it. So if the slices are much faster than that, a whole trial
// without slices decides.
//
// If the slices of one engine are contradicted, all engines do without slices in that workload,
// since a rate without a pause is not comparable with one in slices. Their trials so far get the
// rates that they had without a pause.

import { type Comparison, compare } from "../../../../reports/analysis/statistics/compare.ts";
import { mean, poolNoise, type Samples } from "../../../../reports/analysis/statistics/noise.ts";
import { formatDigits } from "../../../../reports/format.ts";
import { CHOICE_ERROR_RATE } from "../../../../reports/model/choice.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { addNotes, createNote } from "../../../../reports/model/row/row-notes.ts";
import { AGREEMENT_FACTORS } from "../../../run/slices/unpaused-check.ts";
import type { EngineRecord } from "../engine-record.ts";
import { getTitle } from "../questions/experiment.ts";

const NOTE = createNote(
  "method",
  "measured without time slices, in which one of the engines had another rate than without a pause",
);

/** A false suspicion costs only the precision of one round. */
const SUSPICION_ERROR_RATE = 0.05;

type RateField = "slicedOpsPerSec" | "unpausedOpsPerSec" | "warmupOpsPerSec";

/** Returns why the slices of a workload do not count; undefined if nothing contradicts them. */
export function findContradiction(
  records: readonly EngineRecord[],
  workload: string,
): string | undefined {
  const describe = ({ engine }: EngineRecord, ratio: number) => {
    const title = getTitle(engine);
    return `in them ${title} had ${formatDigits(ratio)} times the rate that it has without a pause`;
  };
  for (const record of listSuspects(records, workload)) {
    const ratio =
      computeMeanRate(record, workload, "slicedOpsPerSec") / computePlainRate(record, workload);
    if (ratio > AGREEMENT_FACTORS.faster) return describe(record, ratio);
  }
  const ratios = records.map((record) => readRatios(record, workload, "unpausedOpsPerSec"));
  for (const [i, { verdict, ratio }] of compareWithOne(ratios, CHOICE_ERROR_RATE).entries()) {
    const isFaster = verdict === "better" && ratio > AGREEMENT_FACTORS.faster;
    const isSlower = verdict === "worse" && 1 / ratio > AGREEMENT_FACTORS.slower;
    if (isFaster || isSlower) return describe(records[i]!, ratio);
  }
  return findFavoured(records, ratios);
}

/** Whether the next round of a workload must do without slices, to check those of an engine. */
export function needsPlainRound(records: readonly EngineRecord[], workload: string): boolean {
  return listSuspects(records, workload).some((record) => {
    return !record.stopped?.has(workload) && Number.isNaN(computePlainRate(record, workload));
  });
}

/** Returns the engines whose slices are much faster than the ends of their warm-ups. */
function listSuspects(records: readonly EngineRecord[], workload: string): EngineRecord[] {
  const ratios = records.map((record) => readRatios(record, workload, "warmupOpsPerSec"));
  const comparisons = compareWithOne(ratios, SUSPICION_ERROR_RATE);
  return records.filter((_, i) => {
    const { verdict, ratio } = comparisons[i]!;
    return verdict === "better" && ratio > AGREEMENT_FACTORS.faster;
  });
}

function compareWithOne(ratios: readonly Samples[], errorRate: number): Comparison[] {
  const { singleRun } = poolNoise(ratios);
  const noise = { singleRun, pairedDifference: singleRun };
  return ratios.map((own) => {
    const ones = new Map([...own.keys()].map((repeat) => [repeat, 1]));
    return compare(own, ones, { errorRate, noise, isModerated: true });
  });
}

function findFavoured(
  records: readonly EngineRecord[],
  ratios: readonly Samples[],
): string | undefined {
  const noise = poolNoise(ratios);
  const pairs = Math.max(1, (ratios.length * (ratios.length - 1)) / 2);
  const options = { errorRate: CHOICE_ERROR_RATE / pairs, noise, isModerated: true };
  for (const [i, own] of ratios.entries()) {
    for (const [k, other] of ratios.entries()) {
      const { verdict, ratio } = compare(own, other, options);
      if (verdict !== "better") continue;
      const [favoured, rival] = [i, k].map((index) => getTitle(records[index]!.engine));
      return `they favoured ${favoured} over ${rival} by a factor of ${formatDigits(ratio)}`;
    }
  }
  return undefined;
}

function listRows({ starts }: EngineRecord, workload: string): Row[] {
  return starts.flatMap(({ rows }) => rows.get(workload) ?? []);
}

/** Returns the rate in slices over another rate of the same trial, by trial. */
function readRatios(record: EngineRecord, workload: string, other: RateField): Samples {
  const entries = listRows(record, workload).flatMap(({ run, slices }) => {
    const { slicedOpsPerSec: sliced, [other]: plain } = slices ?? {};
    return sliced && plain ? [[run, sliced / plain] as const] : [];
  });
  return new Map(entries);
}

/** This and the next function return NaN if no trial has such a rate. */
function computeMeanRate(record: EngineRecord, workload: string, field: RateField): number {
  return geometricMean(listRows(record, workload).flatMap(({ slices }) => slices?.[field] ?? []));
}

/** Returns the mean rate of the trials without slices. */
function computePlainRate(record: EngineRecord, workload: string): number {
  const rows = listRows(record, workload).filter(({ slices }) => slices === undefined);
  return geometricMean(rows.map(({ opsPerSec }) => opsPerSec));
}

function geometricMean(values: readonly number[]): number {
  return Math.exp(mean(values.map(Math.log)));
}

/**
 * Gives the sliced trials of an engine the rates of their stretches, or those of their warm-ups if
 * the trials without slices show that the stretches had credit.
 */
export function usePlainRates(record: EngineRecord, workload: string): void {
  const stretch = computeMeanRate(record, workload, "unpausedOpsPerSec");
  const warmup = computeMeanRate(record, workload, "warmupOpsPerSec");
  const isNearerWarmup = computePlainRate(record, workload) < Math.sqrt(stretch * warmup);
  const hasCredit = stretch > AGREEMENT_FACTORS.faster * warmup && isNearerWarmup;
  for (const [i, sample] of record.starts.entries()) {
    const row = sample.rows.get(workload);
    if (!row?.slices?.unpausedOpsPerSec) continue;
    const { unpausedOpsPerSec, warmupOpsPerSec = unpausedOpsPerSec } = row.slices;
    const changed = withRate(row, hasCredit ? warmupOpsPerSec : unpausedOpsPerSec);
    record.starts[i] = { ...sample, rows: new Map(sample.rows).set(workload, changed) };
  }
}

function withRate(row: Row, opsPerSec: number): Row {
  const { operations, succeeded = operations, slices, settled } = row;
  const rateNs = Math.round((1e9 * operations) / opsPerSec);
  const computeRate = (ns: number) => (1e9 * succeeded) / ns;
  const changed: Row = {
    ...row,
    rateNs,
    opsPerSec: computeRate(rateNs),
    ...(settled && { settled: { ...settled, opsPerSec: computeRate(rateNs + 1e6 * settled.ms) } }),
    slices: { ...slices!, contradicted: true },
  };
  return slices!.contradicted ? changed : addNotes(changed, [NOTE]);
}
