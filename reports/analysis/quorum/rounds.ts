// Reads the samples of settings that were measured in rounds (model/row/rounds.ts), for `compare`.
//
//  1. A round is a sample, and the slices of one round form a pair.
//  2. Settings on the same cluster need nothing more. Even equal clusters differ in speed, which
//     their rounds cannot show, so settings on two clusters get an allowance for that.
//  3. The rounds of clusters that did not alternate form no pairs. Each cluster is then one sample.

import type { Row } from "../../model/result.ts";
import type { RoundSlice } from "../../model/row/rounds.ts";
import type { Metric } from "../metrics/metric.ts";
import { OPS_PER_SEC, readSamples } from "../metrics/metrics.ts";
import { type Samples, STORE_DEVIATION } from "../statistics/noise.ts";
import { MEDIAN_LATENCY } from "./latency.ts";

/** No cluster has this many rounds, so that the rounds of all repeats get different keys. */
const KEYS_PER_REPEAT = 1000;

const SLICE_FIELDS = new Map<Metric, keyof RoundSlice>([
  [OPS_PER_SEC, "opsPerSec"],
  [MEDIAN_LATENCY, "latencyNs"],
]);

/**
 * Returns the samples of each entry for a comparison among all of them.
 *
 * @param entries the repeats of each entry
 */
export function readComparedSamples(
  entries: readonly (readonly Row[])[],
  metric: Metric,
): Samples[] {
  const field = SLICE_FIELDS.get(metric);
  const byRepeat = [...Map.groupBy(entries.flat(), ({ run }) => run).values()];
  const isShared = (name: "cluster" | "batch") => {
    return byRepeat.every((rows) => {
      return rows.every(({ rounds }) => rounds && rounds[name] === rows[0]!.rounds![name]);
    });
  };
  if (field === undefined || !isShared("batch"))
    return entries.map((rows) => readSamples(rows, metric));
  return entries.map((rows) => {
    // A cluster with one round has a whole run in it, which may have further allowances.
    if (rows.every(({ rounds }) => rounds!.slices.length === 1)) return readSamples(rows, metric);
    const samples = new Map(rows.flatMap((row) => listSamples(row, field)));
    if (isShared("cluster")) return samples;
    const repeats = rows.map(({ run }) => run * KEYS_PER_REPEAT);
    return Object.assign(samples, { loads: { repeats, deviation: STORE_DEVIATION } });
  });
}

function listSamples({ run, rounds }: Row, field: keyof RoundSlice): [number, number][] {
  return rounds!.slices.flatMap((slice, round) => {
    const value = slice[field];
    return value === undefined ? [] : [[run * KEYS_PER_REPEAT + round, value]];
  });
}

export function hasRounds({ rows }: { readonly rows: readonly Row[] }): boolean {
  return rows.some(({ rounds }) => rounds !== undefined);
}
