// Checks the time slices of each engine against the unpaused stretch in the middle of every
// trial (run/measurement/steady-run.ts). One stretch is too short to decide, so the trials are
// compared together. Slices may cost all engines a little, but must not favour one over another.
//
// If the stretches of one engine contradict its slices, all engines do without slices in that
// workload, since a rate without a pause is not comparable with one in slices. Their trials so far
// get the rates of their stretches.

import { compare } from "../../../reports/analysis/compare.ts";
import { type Noise, poolNoise, type Samples } from "../../../reports/analysis/noise.ts";
import { formatDigits } from "../../../reports/format.ts";
import { CHOICE_ERROR_RATE } from "../../../reports/model/choice.ts";
import type { Row } from "../../../reports/model/result.ts";
import { addNotes, createNote } from "../../../reports/model/row-notes.ts";
import { AGREEMENT_FACTORS } from "../../run/slices/unpaused-check.ts";
import type { EngineRecord } from "./engine-record.ts";
import { getTitle } from "./experiment.ts";

const NOTE = createNote(
  "method",
  "measured without time slices, in which one of the engines had another rate than without a pause",
);

/** Returns why the slices of a workload do not count; undefined if the stretches agree. */
export function findContradiction(
  records: readonly EngineRecord[],
  workload: string,
): string | undefined {
  const ratios = records.map((record) => readRatios(record, workload));
  const { singleRun, pairedDifference } = poolNoise(ratios);
  const noise = { singleRun, pairedDifference: singleRun };
  const errorRate = CHOICE_ERROR_RATE;
  for (const [i, own] of ratios.entries()) {
    const ones = new Map([...own.keys()].map((repeat) => [repeat, 1]));
    const { verdict, ratio } = compare(own, ones, { errorRate, noise, isModerated: true });
    const isFaster = verdict === "better" && ratio > AGREEMENT_FACTORS.faster;
    const isSlower = verdict === "worse" && 1 / ratio > AGREEMENT_FACTORS.slower;
    if (!isFaster && !isSlower) continue;
    const title = getTitle(records[i]!.engine);
    return `in them ${title} had ${formatDigits(ratio)} times the rate that it has without a pause`;
  }
  return findFavoured(records, ratios, { singleRun, pairedDifference });
}

function findFavoured(
  records: readonly EngineRecord[],
  ratios: readonly Samples[],
  noise: Noise,
): string | undefined {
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

/** Returns the rate in slices over that without a pause, by trial. */
function readRatios({ starts }: EngineRecord, workload: string): Map<number, number> {
  const entries = starts.flatMap(({ rows }) => {
    const row = rows.get(workload);
    const { slicedOpsPerSec, unpausedOpsPerSec } = row?.slices ?? {};
    if (!slicedOpsPerSec || !unpausedOpsPerSec) return [];
    return [[row!.run, slicedOpsPerSec / unpausedOpsPerSec] as const];
  });
  return new Map(entries);
}

/** Gives the engine's trials of a workload the rates of their stretches. */
export function useStretches(record: EngineRecord, workload: string): void {
  for (const [i, sample] of record.starts.entries()) {
    const row = sample.rows.get(workload);
    if (!row?.slices?.unpausedOpsPerSec) continue;
    const rows = new Map(sample.rows).set(workload, withUnpausedRate(row));
    record.starts[i] = { ...sample, rows };
  }
}

function withUnpausedRate(row: Row): Row {
  const { operations, succeeded = operations, slices, settled } = row;
  const rateNs = Math.round((1e9 * operations) / slices!.unpausedOpsPerSec!);
  const computeRate = (ns: number) => (1e9 * succeeded) / ns;
  const changed: Row = {
    ...row,
    rateNs,
    opsPerSec: computeRate(rateNs),
    ...(settled && { settled: { ...settled, opsPerSec: computeRate(rateNs + 1e6 * settled.ms) } }),
    slices: { ...slices!, contradicted: true },
  };
  return addNotes(changed, [NOTE]);
}
