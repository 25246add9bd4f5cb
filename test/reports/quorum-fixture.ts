// Synthetic cluster runs with staleness measurements. Histograms are slow to build, so all rows
// share those of one base row.

import type { Result, Row, Staleness } from "../../reports/model/result.ts";
import { makeComparison, makeResult, makeRow, seededRandom } from "./fixture.ts";

export interface QuorumOptions {
  readonly r: number;
  readonly w: number;
  readonly run?: number;
  /** The number of stale reads out of 100,000. */
  readonly staleReads?: number;
  /** The predicted fraction of stale reads. */
  readonly predicted?: number;
  /** Overrides for any field of the row. */
  readonly over?: Partial<Row>;
}

/** Without errors, so that the model decides no comparison. */
const EXACT_PROFILE = { name: "memory", digest: "0", error: { throughput: 0, p50: 0, p99: 0 } };

const base = makeRow({
  engine: "memory",
  benchmark: "write-read",
  intervals: 6,
  medianNs: 900_000,
});

export function makeQuorumRow(options: QuorumOptions): Row {
  const { r, w, run = 1, staleReads = 0, predicted } = options;
  const random = seededRandom(100 * r + 10 * w + run);
  const factor = 1 + 0.04 * (random() - 0.5);
  const opsPerSec = (60_000 / (r + w)) * factor;
  const intervals = base.intervals.map((each) => {
    return { ...each, operations: Math.round(opsPerSec * (0.95 + 0.1 * random())) };
  });
  const perOperation = base.perOperation.map((each) => {
    const replicas = each.operation === "READ" ? r : w;
    const service = Object.entries(each.service!).map(([name, ns]) => [name, ns * replicas]);
    return { ...each, service: Object.fromEntries(service) as typeof each.service };
  });
  return {
    ...base,
    run,
    opsPerSec,
    intervals,
    perOperation,
    target: "sim",
    stats: {},
    cluster: {
      nodes: 5,
      n: 3,
      r,
      w,
      conflicts: "dvv",
      fanOut: "all",
      latency: "wan",
      costProfile: EXACT_PROFILE,
    },
    factors: { r, w },
    staleness: makeStaleness(staleReads, predicted),
    availability: 1,
    ...options.over,
  };
}

function makeStaleness(staleReads: number, predicted: number | undefined): Staleness {
  const reads = 100_000;
  const staleFraction = staleReads / reads;
  const halfWidth = 1.96 * Math.sqrt((staleFraction * (1 - staleFraction)) / reads) + 2 / reads;
  return {
    reads,
    staleReads,
    writes: 50_000,
    versionsBehindMax: staleReads === 0 ? 0 : 3,
    interval: [Math.max(0, staleFraction - halfWidth), staleFraction + halfWidth],
    ...(staleReads === 0 ? {} : { behindMs: { p50: 4.5, p99: 31, max: 77 } }),
    // Acknowledged writes that a later read did not see.
    writesMissed: staleReads,
    lostUpdates: 0,
    // The numbers of violations of read-your-writes and of monotonic reads, respectively.
    ownWritesMissed: 0,
    readsGoneBack: 2,
    ...(predicted === undefined
      ? {}
      : { predicted: { staleFraction: predicted, from: "the one-way latencies of the run" } }),
  };
}

/** Returns runs for every 1 <= R, W <= 3 with N = 3. No read is stale where R + W > N. */
export function makeQuorumResult(runs: number, over: Partial<Result> = {}): Result {
  const rows: Row[] = [];
  for (const r of [1, 2, 3]) {
    for (const w of [1, 2, 3]) {
      const stale = r + w > 3 ? 0 : 9000 / (r * w) ** 2;
      for (let run = 1; run <= runs; run++) {
        const staleReads = Math.round(stale * (1 + 0.02 * run));
        rows.push(makeQuorumRow({ r, w, run, staleReads, predicted: stale / 1e5 }));
      }
    }
  }
  return makeResult(rows, { kind: "quorum", title: "Quorums of three replicas", ...over });
}

/**
 * Returns a result like that of `npm start`: six workloads on seven engines, then every R and W.
 */
export function makeStartResult(): Result {
  const { rows } = makeComparison(7, ["workloada"], 3);
  const engineRows = ["a", "b", "c", "d", "e", "f"].flatMap((letter) => {
    return rows.map((row) => ({ ...row, benchmark: `workload${letter}` }));
  });
  return makeResult([...engineRows, ...makeQuorumResult(1).rows]);
}

/** Returns 10 settings x 2 benchmarks x 5 repeats. Each run lasts a minute and has events. */
export function makeHundredRuns(): Result {
  const random = seededRandom(100);
  const latency = base.latencyNs!;
  const rows: Row[] = [];
  for (const benchmark of ["workloada", "workloadb"]) {
    for (let setting = 0; setting < 10; setting++) {
      for (let run = 1; run <= 5; run++) {
        const row = makeQuorumRow({ r: 1 + (setting % 3), w: 1 + (setting % 2), run });
        const cluster = { ...row.cluster!, nodes: 3 + setting };
        const intervals = Array.from({ length: 60 }, (_, i) => {
          const times = { startMs: 1000 * i, durationMs: 1000, warmup: i < 3 };
          const latencyNs = { ...latency, p99: latency.p99 * (1 + random()) };
          return { ...times, operations: Math.round(9000 * random()), errors: 0, latencyNs };
        });
        const events = Array.from({ length: 300 }, (_, i) => {
          const times = { startMs: 200 * i, endMs: 200 * i + 100 * random() };
          return { kind: i % 2 === 0 ? "flush" : "compaction", ...times, detail: `table ${i}` };
        });
        rows.push({ ...row, benchmark, cluster, intervals, events });
      }
    }
  }
  return makeResult(rows, { kind: "experiment", title: "A hundred runs" });
}
