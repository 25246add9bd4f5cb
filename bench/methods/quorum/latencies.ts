// The latencies of reads and writes by which `quorum` judges a run.
//
//  1. Each data centre with clients has its own, and those of the run are the highest of them.
//  2. A write includes the read that its conflict policy needs: `dvv` reads the context, and
//     `linearizable` the value to compare. A read-modify-write includes its read and its retries.
//  3. Under `lww`, a YCSB update reads only to merge its field into the record. A database with
//     columns needs no such read, so only the write counts.

import { sum } from "../../../engines/sum.ts";
import { splitByCentre } from "../../../reports/analysis/metrics/centres.ts";
import { READ_MODIFY_WRITE, UPDATE_WRITE } from "../../../reports/analysis/metrics/latencies.ts";
import { hasSteps } from "../../../reports/analysis/metrics/steps.ts";
import { OPERATIONS_BY_SIDE } from "../../../reports/analysis/quorum/latency.ts";
import { decodeBase64 } from "../../../reports/hdr/codec.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import type { QuorumSpeed } from "../../../reports/model/commands/quorum-row.ts";
import type { Row } from "../../../reports/model/result.ts";
import { DEFAULT_CENTRE } from "../../measure/loops/centres.ts";
import { computePercentileRange } from "../../staleness/confidence.ts";

export type Latencies = QuorumSpeed["readLatencyNs"];
type RequestFields = "readLatencyNs" | "writeLatencyNs" | "updateLatencyNs" | "byCentre";

export function summarizeRequests(whole: Row): Pick<QuorumSpeed, RequestFields> {
  const split = splitByCentre(whole);
  const parts = split.length > 0 ? split : [{ centre: DEFAULT_CENTRE, row: whole }];
  const hasRead = whole.perOperation.some(({ operation }) => operation === UPDATE_WRITE);
  const update = hasRead && whole.cluster!.conflicts === "lww" ? UPDATE_WRITE : "UPDATE";
  const writes = [update, "INSERT", "DELETE", ...(split.length > 0 ? [READ_MODIFY_WRITE] : [])];
  const summarizeEach = (names: readonly string[]) => {
    return parts.map(({ row }) => summarizeLatencies(row, names));
  };
  const readsByCentre = summarizeEach(OPERATIONS_BY_SIDE.reads);
  const writesByCentre = summarizeEach(writes);
  const centres = parts.map(({ centre }, i) => {
    return [centre, { readLatencyNs: readsByCentre[i]!, writeLatencyNs: writesByCentre[i]! }];
  });
  const summarizeUpdates = (name: string) => takeHighest(summarizeEach([name]));
  return {
    readLatencyNs: takeHighest(readsByCentre),
    writeLatencyNs: takeHighest(writesByCentre),
    ...(hasRead && {
      updateLatencyNs: { whole: summarizeUpdates("UPDATE"), write: summarizeUpdates(UPDATE_WRITE) },
    }),
    ...(parts.length > 1 && { byCentre: Object.fromEntries(centres) }),
  };
}

function takeHighest(all: readonly Latencies[]): Latencies {
  const findMax = (read: (each: Latencies) => number) => Math.max(...all.map(read));
  return {
    ...all.reduce((a, b) => (b.p99 > a.p99 ? b : a)),
    p50: findMax(({ p50 }) => p50),
    p999: findMax(({ p999 }) => p999),
    p99Interval: [findMax((it) => it.p99Interval![0]), findMax((it) => it.p99Interval![1])],
    count: sum(all, ({ count }) => count!),
  };
}

/** Merges the latencies of the operations, or of all steps. An open loop has response times. */
function summarizeLatencies(row: Row, names: readonly string[]): Latencies {
  const isSelected = (operation: string) => hasSteps(row) || names.includes(operation);
  const all = new Histogram();
  for (const { operation, responseHistogram, serviceHistogram } of row.perOperation) {
    const text = responseHistogram ?? serviceHistogram;
    if (text !== undefined && isSelected(operation)) all.add(decodeBase64(text));
  }
  const [p50 = 0, p99 = 0, p999 = 0] = all.valuesAtPercentiles([50, 99, 99.9]);
  const [low, high] = all.valuesAtPercentiles(computePercentileRange(99, all.totalCount));
  const linkNs = estimateLinkNs(row, p50, p99);
  const count = all.totalCount;
  return { p50, p99, p999, p99Interval: [low!, high!], count, ...(linkNs > 0 && { linkNs }) };
}

/** A read and a write take at most two round trips each, unless they are retried. */
const ROUND_TRIPS_MAX = 4;

/**
 * Returns the part of the p99 that round trips between data centres explain. A slow request takes
 * at most one more than the median, so that a long queue is not mistaken for distance.
 */
function estimateLinkNs({ cluster }: Row, p50: number, p99: number): number {
  const { wanMs, wanPairsMs } = cluster!;
  const oneWayMs = wanPairsMs ? Object.values(wanPairsMs) : [wanMs ?? 0];
  const tripsNs = oneWayMs.filter((ms) => ms > 0).map((ms) => 2e6 * ms);
  const countTrips = (tripNs: number) => {
    return Math.min(Math.floor(p99 / tripNs), Math.floor(p50 / tripNs) + 1, ROUND_TRIPS_MAX);
  };
  return Math.max(0, ...tripsNs.map((tripNs) => tripNs * countTrips(tripNs)));
}
