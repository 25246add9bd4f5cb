// Pools several rows of one setting, as if they had been measured in one run without a pause.

import type { EngineStats } from "../../../engines/engine.ts";
import { sum } from "../../../engines/sum.ts";
import {
  countSucceeded,
  getRowClock,
  mergeOperationHistograms,
} from "../../../reports/analysis/metrics/latencies.ts";
import type { Row, Staleness } from "../../../reports/model/result.ts";
import { mergeOperationFields } from "../../agents/merge-generators.ts";
import { mergeCosts } from "../../measure/costs/costs.ts";
import { addStatsDeltas } from "../../measure/record/stats-delta.ts";
import { toLatencyFields } from "../../measure/result.ts";
import { evaluateSteadiness } from "../../measure/steadiness/steady-state.ts";
import { computeWilsonInterval } from "../../staleness/confidence.ts";

/**
 * The fields that cannot be added up come from the last row. Samples of statistics are left out,
 * because their counters do not continue from one row to the next.
 *
 * @param rows at least one
 */
export function poolRows(rows: readonly Row[]): Row {
  if (rows.length === 1) return rows[0]!;
  const { samples: _, samplingMs: __, steady: ___, unsteady: ____, ...last } = rows.at(-1)!;
  const add = (read: (row: Row) => number | undefined) => sum(rows.map((row) => read(row) ?? 0));
  const succeeded = add(countSucceeded);
  const elapsedNs = add((row) => row.elapsedNs);
  const rateNs = add((row) => row.rateNs ?? row.elapsedNs);
  const errors = add((row) => row.errors);
  const latencies = mergeOperationHistograms(rows, getRowClock(last), undefined);
  const timeline = joinTimelines(rows);
  const invalid = rows.find((row) => row.invalid);
  const costs = rows.flatMap((row) => row.costs ?? []);
  const staleness = rows.flatMap((row) => row.staleness ?? []);
  return {
    ...last,
    operations: add((row) => row.operations),
    succeeded,
    errors,
    elapsedNs,
    ...(rows.some((row) => row.rateNs) && { rateNs }),
    opsPerSec: rateNs > 0 ? (succeeded * 1e9) / rateNs : 0,
    ...toLatencyFields({ latencyNs: latencies?.summary(), latencies, errors }),
    ...mergeOperationFields(rows),
    ...timeline,
    ...evaluateSteadiness(timeline),
    ...poolNotes(rows),
    partial: rows.some((row) => row.partial),
    ...(invalid && { invalid: true, failure: invalid.failure! }),
    ...(last.availability !== undefined && {
      availability: 1 - add((row) => (1 - (row.availability ?? 1)) * row.elapsedNs) / elapsedNs,
    }),
    ...(costs.length > 0 && { costs: mergeCosts(costs) }),
    ...(last.readRepairs !== undefined && { readRepairs: add((row) => row.readRepairs) }),
    ...(staleness.length > 0 && { staleness: poolStaleness(staleness) }),
    stats: { ...rows.map(({ stats }) => stats as EngineStats).reduce(addStatsDeltas) },
  };
}

/** Places the rows one after the other. */
function joinTimelines(rows: readonly Row[]): Pick<Row, "intervals" | "events"> {
  const intervals: Row["intervals"] = [];
  const events: NonNullable<Row["events"]> = [];
  let offsetMs = 0;
  for (const row of rows) {
    const durationMs = row.warmup.ms + row.elapsedNs / 1e6;
    for (const each of row.intervals) intervals.push({ ...each, startMs: offsetMs + each.startMs });
    for (const { startMs, endMs = durationMs, ...event } of row.events ?? [])
      events.push({ ...event, startMs: offsetMs + Math.max(0, startMs), endMs: offsetMs + endMs });
    offsetMs += durationMs;
  }
  return { intervals, ...(events.length > 0 && { events }) };
}

function poolNotes(rows: readonly Row[]): Pick<Row, "notes" | "typedNotes" | "errorSamples"> {
  const typed = new Map(
    rows.flatMap((row) => row.typedNotes ?? []).map((note) => [note.text, note]),
  );
  const errorSamples = [...new Set(rows.flatMap((row) => row.errorSamples ?? []))];
  return {
    notes: [...new Set(rows.flatMap((row) => row.notes))],
    ...(typed.size > 0 && { typedNotes: [...typed.values()] }),
    ...(errorSamples.length > 0 && { errorSamples }),
  };
}

/**
 * Percentiles cannot be added up, so those of the age of stale reads come from the run that had the
 * most. Of the runs in a partition, the worst is kept.
 */
function poolStaleness(all: readonly Staleness[]): Staleness {
  const add = (read: (each: Staleness) => number | undefined) =>
    sum(all.map((each) => read(each) ?? 0));
  const findMax = (read: (each: Staleness) => number | undefined) => {
    return all.reduce((a, b) => ((read(b) ?? -1) > (read(a) ?? -1) ? b : a));
  };
  const stalest = findMax((each) => each.staleReads);
  const reads = add((each) => each.reads);
  const staleReads = add((each) => each.staleReads);
  const centres = Object.keys(stalest.centres ?? {}).map((dc) => {
    const count = (name: "reads" | "staleReads") => add((each) => each.centres?.[dc]?.[name]);
    return [dc, { reads: count("reads"), staleReads: count("staleReads") }] as const;
  });
  const { behindMs } = stalest;
  const { withLoss } = findMax((each) => each.withLoss?.interval[1]);
  return {
    ...stalest,
    reads,
    staleReads,
    interval: computeWilsonInterval(staleReads, reads),
    ...(centres.length > 0 && { centres: Object.fromEntries(centres) }),
    ...(behindMs && {
      behindMs: { ...behindMs, max: findMax((each) => each.behindMs?.max).behindMs!.max },
    }),
    ...(withLoss && { withLoss }),
    writes: add((each) => each.writes),
    mergedWrites: add((each) => each.mergedWrites),
    siblingReads: add((each) => each.siblingReads),
    lostUpdates: add((each) => each.lostUpdates),
    gone: add((each) => each.gone),
  };
}
